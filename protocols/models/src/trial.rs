//! Requests from the runs of trials: they may go to another model, and must not let a provider act (R237).

use std::collections::BTreeMap;

use serde_json::Value;

use crate::error::ModelError;
use crate::fields::{Fields, is_set, items};
use crate::format::is_run_by_provider;

/// Fields that turn a provider's own tools on, outside of `tools`.
const PROVIDER_FIELDS: [&str; 5] = ["mcp_servers", "container", "web_search_options", "search_parameters", "plugins"];

/// The body with the model that `models` puts in the place of its own.
///
/// # Errors
/// Status 400, if it has a tool that the provider runs, or can't be read.
pub fn body_in_trial(body: &[u8], models: &BTreeMap<String, String>) -> Result<Vec<u8>, ModelError> {
    let unread = |_| ModelError::new(400, "invalid_request", "the body must be a JSON object");
    let request: Value = serde_json::from_slice(body).map_err(unread)?;
    let mut fields: Fields = serde_json::from_slice(body).map_err(unread)?;
    let field = PROVIDER_FIELDS.into_iter().find(|field| is_set(&request[*field]) || request[*field].is_object());
    if let Some(field) = field.or_else(|| has_provider_tool(&request).then_some("tools")) {
        return Err(ModelError::invalid(field, "a trial has no effects, so it can't use tools that the provider runs"));
    }
    if let Some(other) = request["model"].as_str().and_then(|name| models.get(name)) {
        fields.set("model", other);
    }
    Ok(fields.to_json())
}

/// Messages can add tools too.
fn has_provider_tool(part: &Value) -> bool {
    let mut tools = items(&part["tools"]).iter().chain(part.pointer("/tool/definition"));
    let mut inner = ["input", "messages", "content", "output"].into_iter().flat_map(|field| items(&part[field]));
    tools.any(is_run_by_provider) || inner.any(has_provider_tool)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trial_changes_only_the_model_and_refuses_tools_of_the_provider() {
        let models = BTreeMap::from([("smart".to_owned(), "cheap".to_owned())]);
        let changed =
            |body: &str| body_in_trial(body.as_bytes(), &models).ok().map(|it| String::from_utf8(it).unwrap());
        let own = r#"{"model":"smart","tools":[{"type":"function","z":1,"a":1.10},{"name":"f"},{"type":"bash_1"}]}"#;
        assert_eq!(changed(own), Some(own.replace("smart", "cheap")));
        assert_eq!(changed(r#"{"model":"other"}"#).as_deref(), Some(r#"{"model":"other"}"#));
        for more in [
            r#""tools": [{"type": "mcp"}]"#,
            r#""input": [{"tools": [{"type": "code_interpreter"}]}]"#,
            r#""mcp_servers": [{"name": "shop"}]"#,
            r#""web_search_options": {}"#,
        ] {
            assert_eq!(changed(&format!(r#"{{"model": "smart", {more}}}"#)), None, "{more}");
        }
    }
}
