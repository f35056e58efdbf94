//! Generates the OpenAPI 3.1 document from the input and output types of the routes.
//!
//! Answers and bodies of several values have `x-item`, the schema of one of them.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::api::RouteGroup;
use super::problem::Problem;
use super::route::Route;
use super::wording::reworded;
use super::{model_document, page};

/// The paths of the HTML page and of the JSON document.
pub const PATHS: [&str; 2] = ["/docs", "/v1/openapi.json"];

/// The error statuses that any request can get.
const ALWAYS: [StatusCode; 9] = [
    StatusCode::BAD_REQUEST,
    StatusCode::UNAUTHORIZED,
    StatusCode::FORBIDDEN,
    StatusCode::NOT_FOUND,
    StatusCode::UNPROCESSABLE_ENTITY,
    StatusCode::TOO_MANY_REQUESTS,
    StatusCode::INTERNAL_SERVER_ERROR,
    StatusCode::SERVICE_UNAVAILABLE,
    StatusCode::GATEWAY_TIMEOUT,
];

/// The documentation of some routes: the document, and the page for people. Each is made when it is first read.
pub struct Documentation {
    nouns: fn() -> Vec<RouteGroup>,
    document: OnceLock<Value>,
    page: OnceLock<String>,
}

impl Documentation {
    /// The documentation of the routes that this function returns.
    pub const fn of(nouns: fn() -> Vec<RouteGroup>) -> Self {
        Self { nouns, document: OnceLock::new(), page: OnceLock::new() }
    }

    /// The OpenAPI document.
    pub fn document(&self) -> &Value {
        self.document.get_or_init(|| document(&(self.nouns)()))
    }

    /// The document as a page of HTML.
    pub fn page(&self) -> &str {
        self.page.get_or_init(|| page::written(self.document()))
    }
}

/// Builds the OpenAPI operation of one route.
pub struct Operation<'d> {
    schemas: &'d mut SchemaGenerator,
    path: &'static str,
    parameters: Vec<Value>,
    body: Option<Value>,
    answers: BTreeMap<String, Value>,
}

impl Operation<'_> {
    /// The schema of a type, or a reference to it if it has a name.
    pub fn schema<T: JsonSchema>(&mut self) -> Value {
        self.schemas.subschema_for::<T>().to_value()
    }

    /// Adds the path parameter, which is the part of the path in braces.
    pub fn segment(&mut self, description: &str) {
        let name = self.path.split(['{', '}']).nth(1).unwrap_or_default();
        let schema = json!({ "type": "string", "minLength": 1 });
        self.parameters.push(
            json!({ "name": name, "in": "path", "required": true, "description": description, "schema": schema }),
        );
    }

    /// Adds a request header.
    pub fn header(&mut self, name: &str, description: &str) {
        let schema = json!({ "type": "string", "minLength": 1 });
        self.parameters.push(json!({ "name": name, "in": "header", "description": description, "schema": schema }));
    }

    /// A parameter that is a path in a file set.
    pub fn path_parameter(&mut self, name: &str, description: &str) {
        let schema = json!({ "type": "string" });
        self.parameters.push(json!({ "name": name, "in": "query", "description": description, "schema": schema }));
    }

    /// The fields of a type as parameters.
    pub fn query<T: JsonSchema>(&mut self) {
        let schema = T::json_schema(self.schemas).to_value();
        let fields = schema["properties"].as_object().into_iter().flatten();
        for (name, field) in fields {
            let mut schema = without_null(field.as_object().cloned().unwrap_or_default());
            let description = schema.remove("description").unwrap_or_default();
            self.parameters.push(json!({ "name": name, "in": "query", "description": description, "schema": schema }));
        }
    }

    /// Adds a media type of the request body.
    pub fn takes(&mut self, media_type: &str, schema: Value, required: bool) {
        let body = self.body.get_or_insert_with(|| json!({ "required": required, "content": {} }));
        body["content"][media_type] = json!({ "schema": schema });
        self.refuses(&[StatusCode::REQUEST_TIMEOUT, StatusCode::PAYLOAD_TOO_LARGE, StatusCode::UNSUPPORTED_MEDIA_TYPE]);
    }

    /// Adds a response without a body.
    pub fn ends(&mut self, status: StatusCode, description: &str) {
        self.answers.insert(status.as_str().to_owned(), json!({ "description": description }));
    }

    /// Adds a response with this media type.
    pub fn gives(&mut self, status: StatusCode, description: &str, media_type: &str, schema: Value) {
        let answer = self.answers.entry(status.as_str().to_owned());
        let answer = answer.or_insert_with(|| json!({ "description": description, "content": {} }));
        answer["content"][media_type] = json!({ "schema": schema });
    }

    /// Adds error responses with these statuses.
    pub fn refuses(&mut self, statuses: &[StatusCode]) {
        for status in statuses {
            let refusal = json!({ "$ref": "#/components/responses/Problem", "description": why(*status) });
            self.answers.entry(status.as_str().to_owned()).or_insert(refusal);
        }
    }

    fn written(mut self, noun: &RouteGroup, route: &Route) -> Value {
        self.refuses(&ALWAYS);
        self.header(super::team::HEADER, "The team to act in, for tokens that see all teams. `?team=` does the same.");
        if route.method != "get" {
            self.refuses(&[StatusCode::CONFLICT]);
        }
        let mut written = json!({
            "operationId": route.name,
            "tags": [noun.name],
            "summary": route.summary,
            "parameters": self.parameters,
            "responses": self.answers,
            "x-codeSamples": [{ "lang": "Shell", "source": route.command() }],
        });
        if let Some(mut body) = self.body {
            if let Ok(example) = serde_json::from_str::<Value>(route.example) {
                body["content"]["application/json"]["example"] = example;
            }
            written["requestBody"] = body;
        }
        written
    }
}

/// The general meaning of an error status; `detail` and `hint` say more.
fn why(status: StatusCode) -> &'static str {
    match status {
        StatusCode::BAD_REQUEST => "The request is wrong.",
        StatusCode::UNAUTHORIZED => "There is no token, or it is of no use.",
        StatusCode::PAYMENT_REQUIRED => "A budget has no room for it.",
        StatusCode::FORBIDDEN => "The token is not for this.",
        StatusCode::NOT_FOUND => "It is not there.",
        StatusCode::REQUEST_TIMEOUT => "The body did not come.",
        StatusCode::CONFLICT => "It can't be done as things stand, or the beginning of an id fits several.",
        StatusCode::GONE => "It is there no more.",
        StatusCode::PAYLOAD_TOO_LARGE => "The body is too large.",
        StatusCode::UNSUPPORTED_MEDIA_TYPE => "The body is of another type.",
        StatusCode::UNPROCESSABLE_ENTITY => "It is beyond a bound.",
        StatusCode::TOO_MANY_REQUESTS => "It is too much at once: ask again later.",
        StatusCode::SERVICE_UNAVAILABLE => "There is no majority, or the node is stopping: ask again, or another node.",
        StatusCode::GATEWAY_TIMEOUT => "It took too long, and may be done all the same.",
        _ => "This is a bug in Quorla.",
    }
}

/// Removes `null` from a field's schema, because a parameter is omitted instead.
fn without_null(mut field: Map<String, Value>) -> Map<String, Value> {
    let is_null = |form: &Value| form == "null" || form["type"] == "null";
    let types = field.get("type").and_then(Value::as_array).cloned().unwrap_or_default();
    if let Some(one) = types.into_iter().find(|one| !is_null(one)) {
        field.insert("type".to_owned(), one);
    }
    if let Some(Value::Array(forms)) = field.remove("anyOf")
        && let Some(Value::Object(form)) = forms.into_iter().find(|form| !is_null(form))
    {
        field.extend(form);
    }
    field.retain(|key, value| key != "default" || !value.is_null());
    field
}

fn document(nouns: &[RouteGroup]) -> Value {
    let settings =
        SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = "/components/schemas".into());
    let mut schemas = settings.into_generator();
    let problem = schemas.subschema_for::<Problem>().to_value();
    let mut paths = Map::new();
    for (noun, route) in nouns.iter().flat_map(|noun| noun.routes.iter().map(move |route| (noun, route))) {
        let (parameters, body, answers) = Default::default();
        let mut operation = Operation { schemas: &mut schemas, path: route.path, parameters, body, answers };
        (route.describe)(&mut operation);
        let written = operation.written(noun, route);
        paths.entry(route.path).or_insert_with(|| json!({}))[route.method] = written;
    }
    model_document::add_paths(&mut paths);
    let tags: Vec<Value> = nouns.iter().map(|noun| json!({ "name": noun.name, "description": noun.about })).collect();
    reworded(json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Quorla",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Any node answers for the whole cluster. Times are milliseconds since 1970.",
            "license": { "name": "Apache-2.0", "identifier": "Apache-2.0" },
        },
        "security": [{ "token": [] }],
        "tags": tags,
        "paths": paths,
        "components": {
            "schemas": schemas.take_definitions(true),
            "responses": {
                "Problem": {
                    "description": "It was not done; the document says why, and what to try.",
                    "headers": {
                        "Retry-After": {
                            "description": "Of what passes: the seconds after which to ask again.",
                            "schema": { "type": "integer" },
                        },
                    },
                    "content": { "application/problem+json": { "schema": problem } },
                },
            },
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
        },
    }))
}

pub(super) async fn serve(State(documentation): State<Arc<Documentation>>) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], documentation.document().to_string()).into_response()
}
