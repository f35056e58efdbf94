//! Decides whether a verified token was issued for a route's application (R218).

use serde_json::Value;

use crate::token::{TokenFault, invalid, names};

/// The claims in which providers name the client. Okta has `cid`.
const CLIENT_CLAIMS: [&str; 3] = ["azp", "client_id", "cid"];

/// The application whose users a route admits.
#[derive(Clone, Copy, Debug)]
pub struct Application<'a> {
    /// Its name in the claim `aud`, or else its client.
    pub audience: &'a str,
    /// The audience that the provider gives to the tokens of all its clients. It must depend only on the provider.
    pub shared_audience: Option<&'a str>,
}

impl Application<'_> {
    /// The client counts only where the audience identifies nothing. Otherwise another API could use the tokens that it gets.
    pub(crate) fn check(self, claims: &Value) -> Result<(), TokenFault> {
        let Self { audience, shared_audience } = self;
        if shared_audience == Some(audience) {
            return Err(invalid(&format!(
                "can't be checked, because all applications of the provider have the audience {audience}; \
                 the route must name the id of its client instead"
            )));
        }
        let given = &claims["aud"];
        if names(given, audience) {
            return Ok(());
        }
        if !given.is_null() && !shared_audience.is_some_and(|shared| names(given, shared)) {
            return Err(TokenFault::OtherAudience(audience.to_owned()));
        }
        match CLIENT_CLAIMS.into_iter().find_map(|name| claims[name].as_str()) {
            Some(client) if client == audience => Ok(()),
            Some(_) => Err(invalid(&format!("is for another client than {audience}"))),
            None => Err(invalid("has no claim aud that names an application, and names no client")),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_client_counts_only_where_the_audience_identifies_nothing() {
        for (audience, claims, is_admitted) in [
            ("chat", json!({"aud": ["chat", "other"], "azp": "page"}), true),
            ("chat", json!({"client_id": "chat"}), true),
            ("chat", json!({"aud": ["other", "account"], "azp": "chat"}), true),
            ("chat", json!({"aud": "account", "azp": "wiki"}), false),
            ("chat", json!({"aud": "account"}), false),
            ("chat", json!({"aud": "other", "azp": "chat"}), false),
            ("chat", json!({"azp": "wiki", "client_id": "chat"}), false),
            ("chat", json!({}), false),
            ("account", json!({"aud": "account", "azp": "chat"}), false),
        ] {
            let application = Application { audience, shared_audience: Some("account") };
            assert_eq!(application.check(&claims).is_ok(), is_admitted, "{audience} {claims}");
        }
    }
}
