//! Renders the OpenAPI document as one HTML page.
//!
//! The page has no scripts and loads nothing, which its content security policy enforces. So it works without internet
//! access.

use std::fmt::{Arguments, Write as _};
use std::sync::Arc;

use axum::extract::State;
use axum::http::header;
use axum::response::{Html, IntoResponse as _, Response};
use serde_json::{Map, Value};

use super::document::Documentation;

const STYLE: &str = include_str!("page.css");
const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// The shell setup that the example commands need.
const BEGIN: &str = "\
<p>Any node answers for the whole cluster. Every request takes a token; <code>quorla token create</code> makes one.</p>
<pre>URL=http://127.0.0.1:7711    # where this page is
AUTH=\"Authorization: Bearer $(quorla token create)\"
curl -H \"$AUTH\" \"$URL/v1/cluster\"</pre>
<p>What is not done is answered with a <a href=\"#Problem\">Problem</a>, which says why, and what to try.
Times are milliseconds since 1970. <a href=\"/v1/openapi.json\">openapi.json</a> is this page for programs.</p>";

pub(super) async fn serve(State(documentation): State<Arc<Documentation>>) -> Response {
    ([(header::CONTENT_SECURITY_POLICY, POLICY)], Html(documentation.page().to_owned())).into_response()
}

/// The HTML that is being built.
struct HtmlPage(String);

impl HtmlPage {
    fn add(&mut self, html: Arguments<'_>) {
        self.0.write_fmt(html).expect("a text takes whatever is written");
    }
}

pub(super) fn written(document: &Value) -> String {
    let mut page = HtmlPage(String::new());
    page.add(format_args!("<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Quorla's HTTP API</title>"));
    page.add(format_args!("<meta name=\"viewport\" content=\"width=device-width\"><style>{STYLE}</style>"));
    page.add(format_args!("<h1>Quorla {}</h1>{BEGIN}<nav>", text(&document["info"]["version"])));
    let nouns = || items(&document["tags"]).map(|noun| (text(&noun["name"]), words(&noun["description"])));
    for (noun, _) in nouns() {
        page.add(format_args!("<a href=\"#{noun}\">{noun}</a> "));
    }
    page.add(format_args!("<a href=\"#types\">types</a></nav>"));
    for (noun, about) in nouns() {
        page.add(format_args!("<h2 id=\"{noun}\">{noun}</h2><p>{about}</p>"));
        for (path, operations) in fields(&document["paths"]) {
            for (method, operation) in fields(operations).filter(|(_, operation)| operation["tags"][0] == *noun) {
                add_operation(&mut page, path, method, operation);
            }
        }
    }
    page.add(format_args!("<h2 id=\"types\">types</h2>"));
    for (name, schema) in fields(&document["components"]["schemas"]) {
        add_type(&mut page, name, schema);
    }
    page.0
}

fn add_operation(page: &mut HtmlPage, path: &str, method: &str, operation: &Value) {
    let path = escaped(path);
    let summary = text(&operation["summary"]);
    page.add(format_args!("<details><summary><b class={method}>{method}</b> <code>{path}</code> "));
    page.add(format_args!("<span>{summary}</span></summary>"));
    page.add(format_args!("<pre>{}</pre><table>", text(&operation["x-codeSamples"][0]["source"])));
    for parameter in items(&operation["parameters"]) {
        let name = format!("<code>{}</code> {}", text(&parameter["name"]), text(&parameter["in"]));
        add_row(page, &name, &kind(&parameter["schema"]), &words(&parameter["description"]));
    }
    for (form, body) in fields(&operation["requestBody"]["content"]) {
        add_row(page, "body", &kind(&body["schema"]), &escaped(form));
    }
    let (refused, given): (Vec<_>, Vec<_>) =
        fields(&operation["responses"]).partition(|(_, answer)| answer.get("$ref").is_some());
    for (status, answer) in given {
        let forms = fields(&answer["content"]).map(|(form, body)| {
            let kind = kind(&body["schema"]);
            format!("{kind} <small>{form}</small>")
        });
        add_row(page, status, &forms.collect::<Vec<_>>().join("<br>"), &words(&answer["description"]));
    }
    let refused = refused.into_iter().map(|(status, answer)| {
        let why = text(&answer["description"]);
        format!("<abbr title=\"{why}\">{status}</abbr>")
    });
    if operation.get("x-format").is_none() {
        add_row(page, "refused", "<a href=\"#Problem\">Problem</a>", &refused.collect::<Vec<_>>().join(" "));
    }
    page.add(format_args!("</table></details>"));
}

/// Not collapsed, because links would then lead to hidden content.
fn add_type(page: &mut HtmlPage, name: &str, schema: &Value) {
    let name = escaped(name);
    page.add(format_args!("<h3 id=\"{name}\">{name}</h3><p>{}</p><table>", words(&schema["description"])));
    for (field, schema) in fields(&schema["properties"]) {
        add_row(page, &format!("<code>{}</code>", escaped(field)), &kind(schema), &words(&schema["description"]));
    }
    for form in ["oneOf", "anyOf", "enum"].into_iter().flat_map(|forms| items(&schema[forms])) {
        add_row(page, &kind(form), "", &words(&form["description"]));
    }
    page.add(format_args!("</table>"));
}

fn add_row(page: &mut HtmlPage, name: &str, kind: &str, words: &str) {
    page.add(format_args!("<tr><td>{name}<td>{kind}<td>{words}"));
}

/// What a schema is, in a few words, with links to the types that it names.
fn kind(schema: &Value) -> String {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        let name = escaped(name);
        return format!("<a href=\"#{name}\">{name}</a>");
    }
    if let Some(one) = schema.as_str().or_else(|| schema["const"].as_str()) {
        return format!("<code>{}</code>", escaped(one));
    }
    if let Some(item) = schema.get("x-item") {
        return format!("many {}", kind(item));
    }
    if let Some(forms) = schema["anyOf"].as_array().or_else(|| schema["oneOf"].as_array()) {
        return forms.iter().map(kind).collect::<Vec<_>>().join(" or ");
    }
    match &schema["type"] {
        Value::Array(types) => types.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(" or "),
        Value::String(one) if one == "array" => format!("list of {}", kind(&schema["items"])),
        Value::String(one) if one == "object" && schema["properties"].is_object() => {
            let named =
                fields(&schema["properties"]).map(|(name, field)| format!("{}: {}", escaped(name), kind(field)));
            format!("{{ {} }}", named.collect::<Vec<_>>().join(", "))
        }
        Value::String(one) => escaped(one),
        _ => "anything".to_owned(),
    }
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flat_map(Map::iter)
}

/// Renders a text that has code between backquotes.
fn words(value: &Value) -> String {
    let text = text(value);
    let parts = text.split('`').enumerate().map(|(place, part)| match place % 2 {
        0 => part.to_owned(),
        _ => format!("<code>{part}</code>"),
    });
    parts.collect()
}

fn text(value: &Value) -> String {
    escaped(value.as_str().unwrap_or_default())
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
