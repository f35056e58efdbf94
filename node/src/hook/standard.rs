//! Signatures as in the Standard Webhooks specification. Notifications have them, and GitLab can send them.

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};

pub(crate) const ID: &str = "webhook-id";
pub(crate) const TIMESTAMP: &str = "webhook-timestamp";
pub(crate) const SIGNATURE: &str = "webhook-signature";

/// The value of the signature header. The secret is `whsec_` and the key in base64; any other secret is the key itself.
pub(crate) fn signature(secret: &[u8], id: &str, timestamp: &str, body: &[u8]) -> String {
    let encoded = str::from_utf8(secret).ok().and_then(|secret| secret.strip_prefix("whsec_"));
    let key = encoded.and_then(|key| STANDARD_NO_PAD.decode(key.trim_end().trim_end_matches('=')).ok());
    let tag = hmac_sha256(key.as_deref().unwrap_or(secret), &format!("{id}.{timestamp}."), body);
    format!("v1,{}", STANDARD.encode(tag))
}

/// The HMAC of a prefix followed by the body.
pub(super) fn hmac_sha256(key: &[u8], prefix: &str, body: &[u8]) -> hmac::Tag {
    let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
    context.update(prefix.as_bytes());
    context.update(body);
    context.sign()
}
