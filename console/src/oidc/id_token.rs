//! Checks an ID token (OpenID Connect Core 1.0, section 3.1.3.7), and finds the person and role that it stands for.
//!
//! Only RS256 and ES256 are accepted, each with a key of its own type. So neither `none` nor a shared secret can pass.

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use quorla_client::TokenRole;
use serde::Deserialize;
use serde_json::Value;

use super::OidcSettings;

/// How much the clocks of provider and node may differ.
const SKEW_SECONDS: f64 = 60.0;

/// The provider's public keys, as a JWK Set (RFC 7517).
#[derive(Deserialize)]
pub(super) struct Keys {
    keys: Vec<Value>,
}

/// What a token must say.
pub(super) struct Expected<'e> {
    pub(super) settings: &'e OidcSettings,
    pub(super) nonce: &'e str,
    /// Seconds since 1970.
    pub(super) now_s: f64,
}

/// Checks the signature of some bytes with a key.
type Verify = fn(key: &Value, signed: &[u8], signature: &[u8]) -> Option<()>;

/// The name and role of the token's person, or why the token is refused.
pub(super) fn person(token: &str, keys: &Keys, expected: &Expected<'_>) -> Result<(String, TokenRole), String> {
    let claims = signed_claims(token, keys)?;
    check(&claims, expected)?;
    let OidcSettings { name_claim, role_claim, roles, .. } = expected.settings;
    let name = *values(&claims, name_claim).first().ok_or_else(|| format!("the ID token has no claim {name_claim}"))?;
    if name_claim == "email" && (claims["email_verified"] == false || claims["email_verified"] == "false") {
        return Err(format!("the provider has not verified the address {name}"));
    }
    let held = values(&claims, role_claim);
    let role = roles.iter().find(|(_, giving)| giving.iter().any(|value| held.contains(&value.as_str())));
    let role =
        role.ok_or_else(|| format!("no value of the claim {role_claim} gives {name} a role; ask an administrator"))?;
    Ok((name.to_owned(), role.0))
}

fn signed_claims(token: &str, keys: &Keys) -> Result<Value, String> {
    let malformed = || "the ID token is malformed".to_owned();
    let json = |part: &str| decode(part).and_then(|bytes| serde_json::from_slice::<Value>(&bytes).ok());
    let (signed, signature) = token.rsplit_once('.').ok_or_else(malformed)?;
    let (header, claims) = signed.split_once('.').ok_or_else(malformed)?;
    let header = json(header).filter(|header| header["crit"].is_null()).ok_or_else(malformed)?;
    let (key_type, verify): (_, Verify) = match header["alg"].as_str() {
        Some("RS256") => ("RSA", verify_rs256),
        Some("ES256") => ("EC", verify_es256),
        _ => {
            return Err(format!("the ID token has the algorithm {}; only RS256 and ES256 are accepted", header["alg"]));
        }
    };
    let is_named = |key: &&Value| header["kid"].is_null() || key["kid"] == header["kid"];
    let mut named =
        keys.keys.iter().filter(|key| key["kty"] == key_type && key["use"] != "enc").filter(is_named).peekable();
    if named.peek().is_none() {
        return Err("the ID token is signed with a key that the provider does not publish".to_owned());
    }
    let signature = decode(signature).ok_or_else(malformed)?;
    named.find_map(|key| verify(key, signed.as_bytes(), &signature)).ok_or("the signature of the ID token is wrong")?;
    json(claims).ok_or_else(malformed)
}

fn verify_rs256(key: &Value, signed: &[u8], signature: &[u8]) -> Option<()> {
    let key = RsaPublicKeyComponents { n: decode(key["n"].as_str()?)?, e: decode(key["e"].as_str()?)? };
    key.verify(&RSA_PKCS1_2048_8192_SHA256, signed, signature).ok()
}

fn verify_es256(key: &Value, signed: &[u8], signature: &[u8]) -> Option<()> {
    const UNCOMPRESSED: u8 = 4;
    let point = [vec![UNCOMPRESSED], decode(key["x"].as_str()?)?, decode(key["y"].as_str()?)?].concat();
    UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point).verify(signed, signature).ok()
}

fn check(claims: &Value, expected: &Expected<'_>) -> Result<(), String> {
    let OidcSettings { issuer, client_id, .. } = expected.settings;
    let is_for_us = values(claims, "aud").contains(&client_id.as_str());
    let seconds_until = |claim: &str| Some(claims[claim].as_f64()? - expected.now_s);
    let faults = [
        (claims["iss"] != **issuer, "is from another issuer"),
        (!is_for_us || !(claims["azp"].is_null() || claims["azp"] == **client_id), "is for another audience"),
        (seconds_until("exp").is_none_or(|seconds| seconds < -SKEW_SECONDS), "has expired"),
        (seconds_until("nbf").is_some_and(|seconds| seconds > SKEW_SECONDS), "is not valid yet"),
        (claims["nonce"] != expected.nonce, "belongs to another login"),
    ];
    faults.into_iter().find(|(is_wrong, _)| *is_wrong).map_or(Ok(()), |(_, fault)| Err(format!("the ID token {fault}")))
}

/// The texts of a claim, which is one text or a list. A name such as `realm_access.roles` can also mean a nested claim.
fn values<'c>(claims: &'c Value, name: &str) -> Vec<&'c str> {
    match claims.get(name).unwrap_or_else(|| name.split('.').fold(claims, |outer, part| &outer[part])) {
        Value::Array(list) => list.iter().filter_map(Value::as_str).collect(),
        one => one.as_str().into_iter().collect(),
    }
}

fn decode(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()
}
