//! The tools for definitions: `definition` reads them, and `apply` writes one. Neither opens a file.

use quorla_client::{
    ApplyDefinition, DefinitionApplied, DefinitionReply, DefinitionRequest, ErrorBody, ErrorCode, Reply, Request,
};
use quorla_definitions::{Parsed, applied_changes, as_toml, read_definition};
use serde_json::json;

use super::{CURSOR, Call, Effect, KEY, Outcome, Tool, services};
use crate::arguments::{Kind, optional};
use crate::caller::{READ, ask, invalid, unexpected};
use crate::data::{BYTES_MAX, Report, escaped};

/// Rows of one result; a page of the cluster can have more.
const LISTED_MAX: usize = 40;
/// Leaves room for the other fields of the result.
const TEXT_BYTES_MAX: usize = BYTES_MAX - (4 << 10);

pub(super) const DEFINITION: Tool = Tool {
    name: "definition",
    description: "List the definitions (pipelines, schedules, webhooks), or read one as TOML.",
    effect: Effect::Reads,
    parameters: &[optional("name", Kind::Text, ""), CURSOR],
    perform: |call| Box::pin(read(call)),
};

pub(super) const APPLY: Tool = Tool {
    name: "apply",
    description: "Create or replace a definition. Example:\nname = \"nightly\"\n\
                  on = { schedule = \"30 2 * * *\", timezone = \"UTC\" }\n\
                  steps = [{ name = \"fetch\", command = [\"/srv/fetch\"], attempts = 3 }, \
                  { name = \"load\", command = [\"/srv/load\"] }]\n\
                  Steps run in order, unless they have `after`. `on` is optional, or { every = \"5m\" } or \
                  { event = \"NAME\" }. One `command` can replace `steps`. Jobs take the options of run. \
                  `instances = 2` makes it a service; cancel rolls back its update.",
    effect: Effect::Destroys,
    parameters: &[
        optional("text", Kind::Text, "TOML, YAML or JSON"),
        optional("dry_run", Kind::Flag, "Only show what would change"),
        optional("keep_step_values", Kind::Flag, ""),
        optional("service", Kind::Text, "Instead of text: the service for `action`"),
        optional("action", Kind::Choice(services::ACTIONS), ""),
        optional("instances", Kind::Number(0, u32::MAX as u64), "For scale. Default: as its definition says"),
        optional("version", Kind::Number(1, u32::MAX as u64), "move: old one, default all; rollback: current one"),
        KEY,
    ],
    perform: |call| Box::pin(apply(call)),
};

async fn read(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    if let Some(name) = arguments.text("name") {
        let request = Request::Definition(DefinitionRequest::Info { name, version: None, read: READ });
        let view = ask!(caller, request, Reply::Definition(DefinitionReply::Info(view)) => view);
        let text = as_toml(&view.definition);
        // A text that is cut could still be valid, and replace the whole definition.
        if escaped(&json!(text)).len() > TEXT_BYTES_MAX {
            let message = format!("read a definition: it is longer than {TEXT_BYTES_MAX} bytes");
            let error = ErrorBody::new(ErrorCode::LimitExceeded, message);
            return Err(error.hint("A person can read it with `quorla definition info`.").into());
        }
        let data = json!({
            "summary": view.summary, "applied_ms": view.applied_ms, "applied_by": view.applied_by,
            "declared_by": view.declared_by, "warnings": view.warnings, "text": text,
        });
        return Ok(Report::new(format!("This is version {} of the definition.", view.version), data).result());
    }
    let request = Request::Definition(DefinitionRequest::List { after: arguments.text("cursor"), read: READ });
    let mut page = ask!(caller, request, Reply::Definition(DefinitionReply::List(page)) => page);
    if page.definitions.len() > LISTED_MAX {
        page.definitions.truncate(LISTED_MAX);
        page.next = page.definitions.last().map(|last| last.name.clone());
    }
    let rows = page.definitions.iter().map(|one| {
        let last_run = one.last_run.as_ref().map(|run| json!({"id": run.id, "state": run.state}));
        json!({
            "name": one.name, "version": one.version, "paused": one.paused.is_some().then_some(true),
            "next_due_ms": one.next_due_ms, "last_run": last_run,
        })
    });
    let data = json!({"definitions": rows.collect::<Vec<_>>(), "next": page.next});
    Ok(Report::new(format!("Definitions listed: {}.", page.definitions.len()), data).result())
}

async fn apply(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    if arguments.one_of(&["text", "service"])? == "service" {
        return services::change(call).await;
    }
    if arguments.text("action").is_some() || arguments.number("instances").or(arguments.number("version")).is_some() {
        return Err(invalid("`action` and `instances` are only for `service`").into());
    }
    let Parsed { definition, overrides, .. } = read_definition(arguments.required("text").as_bytes(), None)
        .map_err(|mistake| ErrorBody::new(mistake.code, format!("read the definition: {mistake}")))?;
    let request = |dry_run: bool, pins| {
        Request::Definition(DefinitionRequest::Apply(Box::new(ApplyDefinition {
            request_id: caller.draw_request_id(),
            definition: definition.clone(),
            dry_run,
            idempotency_key: call.key().filter(|_| !dry_run),
            if_version: None,
            drop_overlays: false,
            pins,
        })))
    };
    // The dry run tells the person who approves what is replaced.
    let mut applied =
        ask!(caller, request(true, Vec::new()), Reply::Definition(DefinitionReply::Applied(applied)) => applied);
    if let Some(previous) = applied.previous.as_ref().filter(|_| !arguments.flag("keep_step_values")) {
        overrides.check(previous, &definition)?;
    }
    let changes: Vec<String> = applied_changes(&applied, &definition).iter().map(ToString::to_string).collect();
    let is_dry_run = arguments.flag("dry_run");
    if !is_dry_run {
        let reply = call
            .change(request(false, applied.pins.clone()), json!({"definition": definition.name, "changes": changes}))
            .await?;
        let Reply::Definition(DefinitionReply::Applied(done)) = reply else { return Err(unexpected().into()) };
        applied = done;
    }
    let DefinitionApplied { name, version, changed, next_due_ms, warnings, update, versions, .. } = *applied;
    let sentence = match (changed, is_dry_run) {
        (false, _) => format!("The definition is the same as its version {version}."),
        (true, true) => format!("Nothing was changed. The definition would get version {version}."),
        (true, false) => format!("The definition is applied as version {version}."),
    };
    let data = json!({"name": name, "version": version, "changes": changes, "next_due_ms": next_due_ms, "warnings": warnings, "update": update, "versions": versions});
    Ok(Report::new(sentence, data).result())
}
