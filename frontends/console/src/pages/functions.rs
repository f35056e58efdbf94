//! The list of functions, and the page of one with its description, schemas, defaults and workers.

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, FunctionDefaults, FunctionQuery, FunctionReply, FunctionRequest, FunctionSummary, FunctionVersion,
    FunctionsQuery, JsonText, Reply, Request,
};
use serde_json::Value;

use crate::{
    layout::Page,
    parts::{
        address, block, columns, count, fact, folded, function_link, json_block, next_page, number, queue_link, text,
    },
    site::Fields,
    time::span,
    visit::{READ, Visit, ask},
};

const WORKERS_SHOWN_MAX: usize = 20;
const NO_VERSION: &str = "no version";

pub(super) async fn list(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let request = Request::Function(FunctionRequest::List(FunctionsQuery { after: query.owned("after"), read: READ }));
    let page = ask!(visit, request, Reply::Function(FunctionReply::List(page)) => page);
    let main = html! {
        h1 { "Functions" }
        p.lead {
            "Workers offer functions. The cluster keeps what they say about each one, also after they have gone."
            @if page.functions.is_empty() { " There are none yet." }
        }
        @if !page.functions.is_empty() {
            table.stack {
                (columns(&["Function", "Description", "Versions", "#Workers"]))
                tbody { @for function in &page.functions { (row(function)) } }
            }
        }
        (next_page("Next functions", "/console/functions", &[], page.next.as_deref()))
    };
    Ok(Page::new("Functions", "Functions", main))
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let request = Request::Function(FunctionRequest::Info(FunctionQuery { name: query.required("name")?, read: READ }));
    let view = ask!(visit, request, Reply::Function(FunctionReply::Info(view)) => view);
    // Without a choice, or if that version is not described, the page shows the newest one and says which that is.
    let asked = query.text("version");
    let is_asked = |one: &&FunctionVersion| asked.is_some() && Some(version_of(one)) == asked;
    let shown = view.versions.iter().find(is_asked).or(view.versions.first());
    let main = html! {
        h1 {
            (text(&view.name))
            @if view.workers.is_empty() { " has " span.held { "no worker" } }
            @else { " has " (count(view.workers.len(), "worker")) }
        }
        p.lead {
            @if view.workers.is_empty() { "Its calls wait until a worker offers it. " }
            @match shown {
                Some(shown) => {
                    "This is its description "
                    @if let Some(version) = &shown.function.version { "for version " (text(version)) " " }
                    "from " (visit.clock.at(shown.described_ms)) "."
                }
                None => "No worker has described it.",
            }
            " See " a href=(address("/console/jobs", &[("function", &view.name), ("steps", "1")])) { "its calls" } "."
        }
        @if let Some(FunctionVersion { function, .. }) = shown {
            @if let Some(description) = &function.description {
                section id="description" { h2 { "Description" } (block("Description", description.as_bytes())) }
            }
            (schema("Input", function.input_schema.as_ref()))
            (schema("Result", function.result_schema.as_ref()))
        }
    };
    let aside = html! {
        @if let Some(shown) = shown.filter(|shown| shown.function.defaults != FunctionDefaults::default()) {
            section id="defaults" { h2 { "Defaults of its calls" } dl { (defaults(&shown.function.defaults)) } }
        }
        @if view.versions.len() > 1 {
            section id="versions" {
                h2 { "Versions" }
                dl {
                    @for one in &view.versions {
                        @let link = address("/console/function", &[("name", &view.name), ("version", version_of(one))]);
                        dt { a href=(link) { (version_of(one)) } } dd { (visit.clock.at(one.described_ms)) }
                    }
                }
            }
        }
        @if !view.workers.is_empty() {
            section id="workers" {
                h2 { "Workers" }
                (folded(&view.workers, WORKERS_SHOWN_MAX, |workers| html! { @for worker in workers { p { (text(worker)) } } }))
                p { a href="/console/nodes" { "All workers" } }
            }
        }
    };
    Ok(Page::new("Functions", view.name.as_str(), main).with_aside(aside))
}

fn version_of(described: &FunctionVersion) -> &str {
    described.function.version.as_deref().unwrap_or(NO_VERSION)
}

fn row(function: &FunctionSummary) -> Markup {
    let versions: Vec<&str> = function.versions.iter().flatten().map(String::as_str).collect();
    html! {
        tr id={ "function-" (function.name) } {
            th scope="row" { (function_link(&function.name, None)) }
            td { @if let Some(description) = &function.description { (text(description)) } }
            td.dim { @if !versions.is_empty() { (text(&versions.join(", "))) } }
            td.n.top { @if function.workers == 0 { span.held { "no worker" } } @else { (number(function.workers)) } }
        }
    }
}

/// The fields of an object as a table, and the whole schema below it.
fn schema(name: &str, schema: Option<&JsonText>) -> Markup {
    let Some(schema) = schema else { return html! {} };
    let read: Value = serde_json::from_str(schema.as_str()).unwrap_or_default();
    let is_required = |field: &str| read["required"].as_array().is_some_and(|all| all.iter().any(|one| one == field));
    let whole = json_block(&format!("JSON Schema: {name}"), schema.as_str().as_bytes());
    html! {
        section id=(name) {
            h2 { (name) }
            @if let Some(fields) = read["properties"].as_object().filter(|fields| !fields.is_empty()) {
                table.stack {
                    (columns(&["Field", "Type", "Description"]))
                    tbody {
                        @for (field, about) in fields {
                            tr {
                                th scope="row" { (text(field)) }
                                td { (text(&type_of(about))) @if !is_required(field) { span.dim { ", optional" } } }
                                td { @if let Some(about) = about["description"].as_str() { (text(about)) } }
                            }
                        }
                    }
                }
                details { summary { "JSON Schema" } (whole) }
            } @else { (whole) }
        }
    }
}

/// A type in a few words, such as `list of string` or `Address or null`. JSON has a bounded depth, so this ends.
fn type_of(schema: &Value) -> String {
    let either =
        |choices: &[Value], word: fn(&Value) -> String| choices.iter().map(word).collect::<Vec<_>>().join(" or ");
    if let Some(values) = schema["enum"].as_array() {
        return either(values, Value::to_string);
    }
    if let Some(choices) = schema["anyOf"].as_array().or(schema["oneOf"].as_array()) {
        return either(choices, type_of);
    }
    if let Some(name) = schema["$ref"].as_str().and_then(|reference| reference.rsplit('/').next()) {
        return name.to_owned();
    }
    match &schema["type"] {
        Value::String(name) if name == "array" => format!("list of {}", type_of(&schema["items"])),
        Value::String(name) => {
            schema["format"].as_str().map_or_else(|| name.clone(), |format| format!("{name} ({format})"))
        }
        Value::Array(names) => either(names, |name| name.as_str().unwrap_or_default().to_owned()),
        _ => "any".to_owned(),
    }
}

fn defaults(defaults: &FunctionDefaults) -> Markup {
    let timeouts = defaults.timeouts.unwrap_or_default();
    let spans = [
        ("Queue timeout", timeouts.queue_ms),
        ("Timeout", timeouts.attempt_ms),
        ("Job timeout", timeouts.job_ms),
        ("Kill grace", defaults.kill_grace_ms),
        ("Debounce", defaults.debounce_ms),
        ("Cache", defaults.cache_ms),
    ];
    html! {
        @if let Some(queue) = &defaults.queue { (fact("Queue", queue_link(queue))) }
        @if let Some(priority) = defaults.priority { (fact("Priority", priority)) }
        @if let Some(retry) = &defaults.retry { (fact("Attempts", retry.attempts_max)) }
        @if let Some(restart) = defaults.restart { (fact("Restart", restart.as_str())) }
        @if defaults.unique { (fact("Unique", "yes")) }
        @for (name, ms) in spans { @if let Some(ms) = ms { (fact(name, span(ms))) } }
        @for (name, value) in &defaults.labels { (fact("Label", text(&format!("{name}={value}")))) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::type_of;

    #[test]
    fn a_type_is_told_in_a_few_words() {
        for (schema, expected) in [
            (json!({"type": "array", "items": {"$ref": "#/$defs/Seat"}}), "list of Seat"),
            (json!({"anyOf": [{"type": "string", "format": "date"}, {"type": "null"}]}), "string (date) or null"),
            (json!({"type": ["integer", "null"]}), "integer or null"),
            (json!({"type": "string", "enum": ["a", "b"]}), r#""a" or "b""#),
            (json!({"type": "array"}), "list of any"),
            (json!(true), "any"),
        ] {
            assert_eq!(type_of(&schema), expected);
        }
    }
}
