//! Checks a JWT of a provider: an ID token (OpenID Connect Core 1.0, section 3.1.3.7), an access token, or signed UserInfo.
//!
//! Only algorithms with a public key are accepted. So neither `none` nor a shared secret can pass. `jsonwebtoken` lacks ES512, and
//! checks claims only together with a signature. So it verifies the other signatures, and this module checks the claims.

use std::time::Duration;

use aws_lc_rs::signature::{ECDSA_P521_SHA512_FIXED, UnparsedPublicKey};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, get_current_timestamp};
use serde::Deserialize;
use serde_json::Value;

/// How much the clocks of provider and node may differ.
pub(crate) const SKEW_SECONDS: u64 = 60;
/// Google's tokens name their issuer in either of two ways.
const GOOGLE: [&str; 2] = ["https://accounts.google.com", "accounts.google.com"];
/// Bytes of a coordinate on the curve P-521.
const P521_BYTES: usize = 66;

/// The provider's public keys, as a JWK Set (RFC 7517). Keys of unknown types are ignored.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Keys {
    keys: Vec<Value>,
}

/// What a token must say.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'a> {
    /// The claim `iss`.
    pub issuer: &'a str,
    /// One value of the claim `aud`.
    pub audience: &'a str,
    /// The claims that it must have. The others are checked only if it has them.
    pub required: &'a [&'a str],
}

/// Why a token is refused: the rest of a sentence about it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenFault {
    /// No key has its key id and type.
    #[error("is signed with a key that the provider does not publish")]
    UnknownKey,
    /// The keys that might fit don't.
    #[error("has a wrong signature")]
    WrongSignature,
    /// It is for another audience than this one.
    #[error("is for another audience than {0}")]
    OtherAudience(String),
    /// Any other reason.
    #[error("{0}")]
    Invalid(String),
}

/// How a token is signed.
#[derive(Clone, Copy)]
enum Signing {
    Es512,
    Other(Algorithm),
}

impl Keys {
    /// The claims of a token that one of the keys has signed.
    pub fn verify(&self, token: &str, expected: Expected<'_>) -> Result<Value, TokenFault> {
        let claims = self.claims(token, expected.issuer, expected.required)?;
        if claims["aud"].is_null() || names(&claims["aud"], expected.audience) {
            Ok(claims)
        } else {
            Err(TokenFault::OtherAudience(expected.audience.to_owned()))
        }
    }

    /// The same for any audience.
    pub(crate) fn claims(&self, token: &str, issuer: &str, required: &[&str]) -> Result<Value, TokenFault> {
        if token.split('.').count() == 5 {
            return Err(invalid("is encrypted; turn that off at the provider"));
        }
        let malformed = || invalid("is malformed");
        let (message, signature) = token.rsplit_once('.').ok_or_else(malformed)?;
        let (header, claims) = message.split_once('.').ok_or_else(malformed)?;
        let header = object(header).ok_or_else(malformed)?;
        let signing = Signing::of(&header)?;
        let is_named = |key: &&Value| header["kid"].is_null() || key["kid"] == header["kid"];
        let named = self.keys.iter().filter(|key| key["use"] != "enc").filter(is_named);
        // Without a key id in the token, any key may fit.
        let mut verdicts = named.filter_map(|key| signing.verifies(key, message, signature)).peekable();
        if verdicts.peek().is_none() {
            return Err(TokenFault::UnknownKey);
        }
        if !verdicts.any(|fits| fits) {
            return Err(TokenFault::WrongSignature);
        }
        let claims = object(claims).ok_or_else(malformed)?;
        check_purpose(&header, &claims)?;
        check_claims(&claims, issuer, required, get_current_timestamp())?;
        Ok(claims)
    }
}

impl Signing {
    fn of(header: &Value) -> Result<Self, TokenFault> {
        // RFC 7515, section 4.1.11.
        if !header["crit"].is_null() {
            return Err(invalid("needs an extension (crit) that is not supported"));
        }
        let name = header["alg"].as_str().unwrap_or_default();
        match name.parse::<Algorithm>() {
            Ok(algorithm) if algorithm.family() == AlgorithmFamily::Hmac => {
                Err(invalid(&format!("is signed with a shared secret ({name}); choose a signing key at the provider")))
            }
            Ok(algorithm) => Ok(Self::Other(algorithm)),
            Err(_) if name == "ES512" => Ok(Self::Es512),
            Err(_) => Err(invalid("is malformed, or its algorithm is not supported")),
        }
    }

    /// Whether this key has made the signature. `None` if the key is of another type.
    fn verifies(self, key: &Value, message: &str, signature: &str) -> Option<bool> {
        match self {
            Self::Es512 => {
                let key = UnparsedPublicKey::new(&ECDSA_P521_SHA512_FIXED, p521_point(key)?);
                let signature = URL_SAFE_NO_PAD.decode(signature).unwrap_or_default();
                Some(key.verify(message.as_bytes(), &signature).is_ok())
            }
            Self::Other(algorithm) => {
                let key = decoding_key(key, algorithm.family())?;
                Some(jsonwebtoken::crypto::verify(signature, message.as_bytes(), &key, algorithm).unwrap_or(false))
            }
        }
    }
}

/// Whether a claim is this text, or a list that has it.
pub(crate) fn names(claim: &Value, text: &str) -> bool {
    *claim == text || claim.as_array().is_some_and(|all| all.iter().any(|one| *one == text))
}

/// A claim that is a time, in seconds since 1970.
pub(crate) fn seconds(claims: &Value, name: &str) -> Result<Option<u64>, TokenFault> {
    if claims[name].is_null() {
        return Ok(None);
    }
    let time = claims[name].as_f64().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.map(|time| Some(time.as_secs())).ok_or_else(|| invalid(&format!("has a malformed claim {name}")))
}

pub(crate) fn invalid(fault: &str) -> TokenFault {
    TokenFault::Invalid(fault.to_owned())
}

/// A provider signs its notices of logouts and other events (RFC 8417) with the same keys, and for the same audience.
fn check_purpose(header: &Value, claims: &Value) -> Result<(), TokenFault> {
    let kind = header["typ"].as_str().unwrap_or_default().to_ascii_lowercase();
    // Events are named by URIs, unlike the fields of an application's own claim with this name.
    let has_events = claims["events"].as_object().is_some_and(|events| events.keys().any(|name| name.contains(':')));
    if has_events || kind.ends_with("logout+jwt") || kind.ends_with("secevent+jwt") {
        return Err(invalid("reports a logout or another event, and is not a login"));
    }
    Ok(())
}

fn check_claims(claims: &Value, issuer: &str, required: &[&str], now_seconds: u64) -> Result<(), TokenFault> {
    if let Some(name) = required.iter().copied().find(|name| claims[*name].is_null()) {
        return Err(invalid(&format!("has no claim {name}")));
    }
    if seconds(claims, "exp")?.is_some_and(|until| until.saturating_add(SKEW_SECONDS) < now_seconds) {
        return Err(invalid("has expired; check the clocks of this node and the provider"));
    }
    if seconds(claims, "nbf")?.is_some_and(|from| from > now_seconds.saturating_add(SKEW_SECONDS)) {
        return Err(invalid("is not valid yet; check the clocks of this node and the provider"));
    }
    let given = &claims["iss"];
    if given.is_null() || *given == issuer || (issuer == GOOGLE[0] && *given == GOOGLE[1]) {
        Ok(())
    } else {
        Err(invalid(&format!("is from another issuer than {issuer}")))
    }
}

fn object(encoded: &str) -> Option<Value> {
    serde_json::from_slice::<Value>(&URL_SAFE_NO_PAD.decode(encoded).ok()?).ok().filter(Value::is_object)
}

/// Some providers pad their base64, against RFC 7515.
fn key_part<'k>(key: &'k Value, name: &str) -> Option<&'k str> {
    Some(key[name].as_str()?.trim_end_matches('='))
}

fn decoding_key(key: &Value, family: AlgorithmFamily) -> Option<DecodingKey> {
    let part = |name: &str| key_part(key, name);
    match (family, key["kty"].as_str()?) {
        (AlgorithmFamily::Rsa, "RSA") => DecodingKey::from_rsa_components(part("n")?, part("e")?).ok(),
        (AlgorithmFamily::Ec, "EC") => DecodingKey::from_ec_components(part("x")?, part("y")?).ok(),
        (AlgorithmFamily::Ed, "OKP") => DecodingKey::from_ed_components(part("x")?).ok(),
        _ => None,
    }
}

/// The uncompressed form of SEC 1. Half of all coordinates begin with a zero byte, which some providers leave out.
fn p521_point(key: &Value) -> Option<Vec<u8>> {
    if key["kty"] != "EC" || key["crv"] != "P-521" {
        return None;
    }
    let mut point = vec![4];
    for name in ["x", "y"] {
        let coordinate = URL_SAFE_NO_PAD.decode(key_part(key, name)?).ok()?;
        point.resize(point.len() + P521_BYTES.checked_sub(coordinate.len())?, 0);
        point.extend(coordinate);
    }
    Some(point)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_token_that_node_has_signed_with_es512_is_verified() {
        let x = "AfvpAdNrgWO4toSCMZr954L_FHltPc_sjSMVnJc8AWg2XsTTfgSVA_qP61tmdGA-0_TCibfZBdNzWwGflMOt4WBF";
        let y = "AT122gVTooMaaa3-G2VPv0Kb7tMvbuLCRr8KmmyZND0rw7LJpht37doNlO78GcD07D4lXNWH5CL8RUrCwwT-24yf";
        let signature = "ATeSAwxADTUEF2ExfFTncaz9ggBg4pC-GWRAB-oGu2ZgN5hlFag3LhLoeC9aoVywgiWl5ulOo0OjYlwMCQqvPV3c\
                         AR3hadoQXZ81ETePdnx6fnePc5fiiY00V-Uz1-4TnoFuneWYvwRQftFdCynjxBA89oUC9Bjjp9x49_9GzdC6OXUI";
        let keys = Keys { keys: vec![json!({"kty": "EC", "crv": "P-521", "x": x, "y": y})] };
        let verified = |claims: &str| {
            let [header, claims] = [r#"{"alg":"ES512"}"#, claims].map(|part| URL_SAFE_NO_PAD.encode(part));
            keys.verify(
                &format!("{header}.{claims}.{signature}"),
                Expected { issuer: "i", audience: "a", required: &[] },
            )
        };
        assert_eq!(verified(r#"{"iss":"i","aud":"a"}"#), Ok(json!({"iss": "i", "aud": "a"})));
        assert_eq!(verified(r#"{"aud":"a","iss":"i"}"#), Err(TokenFault::WrongSignature));
    }

    #[test]
    fn a_notice_of_a_logout_is_no_login() {
        let logout = json!({"events": {"http://schemas.openid.net/event/backchannel-logout": {}}});
        for (header, claims, is_login) in [
            (json!({"typ": "JWT"}), logout, false),
            (json!({"typ": "application/Logout+JWT"}), json!({}), false),
            (json!({"typ": "at+jwt"}), json!({"events": {"concerts": 2}}), true),
        ] {
            assert_eq!(check_purpose(&header, &claims).is_ok(), is_login, "{header} {claims}");
        }
    }
}
