//! Mistakes in a valid definition. Those with which a run could succeed wrongly are refused, and the others get a warning.

use std::collections::BTreeSet;

use quorla_api::{
    Definition, DefinitionStep, ErrorBody, ErrorCode, FilesRef, ImageName, JobRequest, PLACEHOLDER, Restart,
    ResultTest, TeamId, Trigger, When,
};
use quorla_ledger::{Ledger, files::NameRecord, ids::Principal, service::Watched, tables, units::Millis};

use crate::{
    definition::DefinitionAnswers, model::definition::model_warnings, notify::notify_warnings, reading::Reading,
    result::ApiResult, secret::users::secrets_of,
};

/// The state of the definition that the warnings are about.
#[derive(Clone, Copy)]
pub(super) struct DefinitionStatus {
    pub(super) is_paused: bool,
    pub(super) next_due: Option<Millis>,
    /// The principal whose quota the triggered runs count toward.
    pub(super) owner: Principal,
}

impl DefinitionAnswers {
    pub(super) fn definition_warnings(
        &self,
        reading: &Reading,
        definition: &Definition,
        standing: DefinitionStatus,
    ) -> ApiResult<Vec<String>> {
        let mut warnings = of_content(definition).into_iter().collect::<BTreeSet<_>>();
        for secret in secrets_of(definition) {
            if !reading.has_secret(secret)? {
                warnings.insert(format!("the secret {secret} is not set: quorla secret set {secret}"));
            }
        }
        warnings.extend(missing_sets(reading, definition)?);
        if let Some(models) = &definition.models {
            warnings.extend(model_warnings(&self.ledger, &self.models, reading, models)?);
        }
        for job in definition.jobs() {
            warnings.extend(notify_warnings(&self.about, reading, job)?);
        }
        if standing.is_paused {
            warnings.insert(format!("it is paused: quorla definition resume {}", definition.name));
        } else if matches!(definition.on, Some(Trigger::Schedule(_))) && standing.next_due.is_none() {
            warnings.insert("all due times of its schedule have passed".to_owned());
        }
        warnings.extend(self.ledger.inspect(|ledger| of_cluster(ledger, reading.team(), definition, standing.owner)));
        Ok(warnings.into_iter().collect())
    }
}

/// The named images and file sets that don't exist. They may still be stored before a job needs them.
fn missing_sets(reading: &Reading, definition: &Definition) -> ApiResult<Vec<String>> {
    let mut missing = Vec::new();
    for job in definition.jobs() {
        let files = job.files.iter().map(|files| files.set.clone());
        for set in files.chain(job.image.as_ref().map(|image| image.set())) {
            let FilesRef::Name { name, version } = &set else { continue };
            let record: Option<NameRecord> = reading.record(&tables::files_name(reading.team(), name))?;
            if record.is_none_or(|record| record.version(*version).is_none()) {
                missing.push(match ImageName::of_files_name(name) {
                    Some(image) => format!("the image {} does not exist: quorla image list", image.as_str()),
                    None => format!("the file set {set} does not exist: quorla file list"),
                });
            }
        }
    }
    Ok(missing)
}

/// R176: refuses a new version whose runs would succeed without doing what it says. Stored versions only get the warning.
pub(super) fn check_meaning(attempt: &str, definition: &Definition) -> ApiResult<()> {
    let of_steps = definition.steps.iter().zip(definition.awaited()).filter_map(|(step, awaited)| {
        let mistake = step.job.shell_syntax().or_else(|| step_mistake(step, awaited.len()))?;
        Some(format!("step {}: {mistake}", step.name))
    });
    let mistakes: Vec<String> = definition.job.shell_syntax().into_iter().chain(of_steps).collect();
    if mistakes.is_empty() {
        return Ok(());
    }
    Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {}", mistakes.join(". "))))
}

/// Why a step never runs, or runs without its items. `awaited` counts the steps that it waits for.
fn step_mistake(step: &DefinitionStep, awaited: usize) -> Option<String> {
    if step.when == When::Failure && awaited == 0 {
        return Some("it never runs, because it waits for no step that could fail".to_owned());
    }
    hopeless_condition(step, awaited).or_else(|| unused_item(step))
}

/// The warnings that need no cluster.
fn of_content(definition: &Definition) -> Vec<String> {
    let schedule = definition.on.as_ref().and_then(Trigger::schedule);
    let mut found = schedule.map(quorla_calendar::warnings).unwrap_or_default();
    // Instances are replaced for ever, whatever `restart` says.
    let restart = if definition.is_service() { Restart::Always } else { definition.job.restart };
    found.extend(JobRequest { restart, ..definition.job.clone() }.warnings());
    if definition.is_service() && has_unreplaced_port(&definition.job) {
        found.push(r#"$PORT is not replaced in `command`; for a shell, use ["sh", "-c", "exec ..."]"#.to_owned());
    }
    if definition.update.as_ref().is_some_and(|update| update.on_change) && Watched::all_of(definition).is_empty() {
        found.push(r#"`update.on_change` has no effect without a secret, an image or files = "set:NAME""#.to_owned());
    }
    if definition.on.is_some() && definition.job.restart == Restart::Always {
        found.push(
            match definition.job.key {
                Some(_) => {
                    "with `restart = always`, the first run never ends and keeps its key, so no later one starts"
                }
                None => "with `restart = always`, no run ends, so each start adds one more for ever",
            }
            .to_owned(),
        );
    }
    for (step, awaited) in definition.steps.iter().zip(definition.awaited()) {
        let own = step.job.warnings().into_iter().chain(step_mistake(step, awaited.len())).chain(equal_inputs(step));
        found.extend(own.map(|warning| format!("step {}: {warning}", step.name)));
    }
    found
}

/// Words after `-c`, and words with spaces, are probably a script for a shell.
fn has_unreplaced_port(job: &JobRequest) -> bool {
    let mut words = job.command.iter().take_while(|word| *word != "-c");
    words.any(|word| !word.contains(char::is_whitespace) && (word.ends_with("$PORT") || word.contains("${PORT}")))
}

/// Such a step would be skipped in every run, and the run would succeed.
fn hopeless_condition(step: &DefinitionStep, awaited: usize) -> Option<String> {
    let condition = step.condition.as_ref()?;
    if step.when == When::Failure && awaited == 1 {
        return Some(format!("it never runs: `when` needs {} to fail, and `if` needs it to succeed", condition.step));
    }
    match (&condition.field, &condition.test) {
        (Some(field), _) if field.starts_with(['.', '/']) || field.starts_with("$.") || field.contains('[') => {
            Some(format!("the `field` {field:?} is taken literally; write a path such as \"rows.0.ok\""))
        }
        (None, ResultTest::Equals(text) | ResultTest::NotEquals(text)) if text.trim() != text => {
            Some(format!("output is compared without the white space around it, so it never equals {text:?}"))
        }
        _ => None,
    }
}

/// A command finds its index in a variable too, but not its item.
fn unused_item(step: &DefinitionStep) -> Option<String> {
    let has_items = step.tasks_from.is_some() || !step.items.is_empty();
    (has_items && step.job.function.is_none() && !step.job.command.iter().any(|word| word.contains(PLACEHOLDER)))
        .then(|| format!("its `command` has no {PLACEHOLDER}, so its tasks don't get their items"))
}

/// Equal calls can be meant, as for several samples of one prompt.
fn equal_inputs(step: &DefinitionStep) -> Option<String> {
    let input = String::from_utf8_lossy(step.job.stdin.as_bytes());
    let is_unused =
        step.indices().is_some() && step.job.function.is_some() && !input.is_empty() && !input.contains(PLACEHOLDER);
    is_unused.then(|| format!("its `input` has no {PLACEHOLDER}, so all its tasks get the same"))
}

fn of_cluster(ledger: &Ledger, team: TeamId, definition: &Definition, owner: Principal) -> Vec<String> {
    let mut found = Vec::new();
    if let Some(max) = ledger.token_limits(owner).and_then(|limits| limits.live_jobs_max) {
        for step in &definition.steps {
            let tasks = step.indices().map_or(1, |tasks| u64::from(tasks.last - tasks.first) + 1);
            found.extend((tasks > max).then(|| {
                format!(
                    "no run can start: step {} has {tasks} tasks, and its token may have {max} live jobs",
                    step.name
                )
            }));
        }
    }
    let pending = ledger.service(team, &definition.name).and_then(|service| service.record().changed.as_ref());
    found.extend(pending.and_then(|pending| pending.obstacle.clone()));
    let unmet = definition.needs.iter().filter(|name| !ledger.provides(team, name));
    found.extend(unmet.map(|name| Definition::unmet_need(name)));
    // No person watches a run that a trigger has started, and a run that only waits sends no notification.
    let unwatched = definition.jobs().filter(|job| definition.on.is_some() && job.timeouts.queue_ms.is_none());
    for name in unwatched.filter_map(|job| job.function.as_ref()).map(|function| &function.name) {
        if !definition.needs.contains(name) && !ledger.provides(team, name) {
            found.push(format!(
                "no worker offers the function {name} now, so runs will wait; to make them fail, set `queue_timeout`"
            ));
        }
    }
    for job in definition.jobs().filter(|job| ledger.queue_pause(team, &job.queue).is_some()) {
        found.push(format!("its queue {0} is paused: quorla queue resume {0}", job.queue));
    }
    found
}
