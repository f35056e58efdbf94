//! The routes for models in the OpenAPI document. Their bodies are those of OpenAI and Anthropic, so only the fields that
//! Quorla needs are described.

use quorla_api::ModelEndpoint;
use serde_json::{Map, Value, json};

/// Adds them to the paths of the document. Each has `x-format`, because its errors have the shape of that format.
pub(super) fn add_paths(paths: &mut Map<String, Value>) {
    for endpoint in ModelEndpoint::ALL {
        paths.insert(format!("/v1/{}", endpoint.path()), json!({ "post": asking(endpoint) }));
    }
    let list = operation("list_models", "List the models, as OpenAI and Anthropic do", "openai", "\"$URL/v1/models\"");
    let mut one =
        operation("get_model", "Show a model, as OpenAI and Anthropic do", "openai", "\"$URL/v1/models/$NAME\"");
    let name = json!({ "type": "string", "minLength": 1 });
    one["parameters"] =
        json!([{ "name": "name", "in": "path", "required": true, "description": "Its name.", "schema": name }]);
    paths.insert("/v1/models".to_owned(), json!({ "get": list }));
    paths.insert("/v1/models/{name}".to_owned(), json!({ "get": one }));
}

fn asking(endpoint: ModelEndpoint) -> Value {
    let (name, summary, field) = match endpoint {
        ModelEndpoint::Chat => ("create_chat_completion", "Ask a model, with OpenAI's chat completions", "messages"),
        ModelEndpoint::Embeddings => ("create_embeddings", "Get embeddings, in OpenAI's format", "input"),
        ModelEndpoint::Responses => ("create_response", "Ask a model, with OpenAI's Responses", "input"),
        ModelEndpoint::ResponseTokens => ("count_response_tokens", "Count the input tokens of a response", "input"),
        ModelEndpoint::Compaction => ("compact_response", "Shorten a conversation of Responses", "input"),
        ModelEndpoint::Messages => ("create_message", "Ask a model, with Anthropic's messages", "messages"),
        ModelEndpoint::CountTokens => ("count_message_tokens", "Count the input tokens of a message", "messages"),
    };
    let mut example = json!({ "model": "smart" });
    example[field] = if field == "input" { json!("Hello") } else { json!([{ "role": "user", "content": "Hello" }]) };
    if endpoint == ModelEndpoint::Messages {
        example["max_tokens"] = json!(100);
    }
    let arguments = format!("--json '{example}' \"$URL/v1/{}\"", endpoint.path());
    let mut written =
        operation(name, summary, if endpoint.is_anthropic() { "anthropic" } else { "openai" }, &arguments);
    let model = json!({ "type": "string", "description": "The cluster's name of the model." });
    let schema = json!({ "type": "object", "required": ["model", field], "properties": { "model": model } });
    written["requestBody"] =
        json!({ "required": true, "content": { "application/json": { "schema": schema, "example": example } } });
    let labels = "Labels of the request's job, such as `customer=acme, plan=pro`.";
    written["parameters"] =
        json!([{ "name": "Quorla-Labels", "in": "header", "description": labels, "schema": { "type": "string" } }]);
    written["description"] =
        json!("All other fields pass through. Beneath `/v1/jobs/JOB/attempts/FENCE`, it is a step of that job.");
    if matches!(endpoint, ModelEndpoint::Chat | ModelEndpoint::Responses | ModelEndpoint::Messages) {
        written["responses"]["200"]["content"]["text/event-stream"] = json!({ "schema": { "type": "string" } });
    }
    written
}

/// `arguments` are those of curl in its example.
fn operation(name: &str, summary: &str, format: &str, arguments: &str) -> Value {
    let content = |schema: Value| json!({ "application/json": { "schema": schema } });
    let error = json!({ "type": "object", "properties": { "message": { "type": "string" }, "code": {} } });
    let refused = json!({ "type": "object", "required": ["error"], "properties": { "error": error } });
    json!({
        "operationId": name,
        "tags": ["models"],
        "summary": summary,
        "parameters": [],
        "responses": {
            "200": { "description": "The answer, in the format of the route.", "content": content(json!({ "type": "object" })) },
            "default": { "description": "An error, in the format of the route.", "content": content(refused) },
        },
        "x-format": format,
        "x-codeSamples": [{ "lang": "Shell", "source": format!("curl -H \"$AUTH\" {arguments}") }],
    })
}
