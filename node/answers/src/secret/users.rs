//! Finds the definitions and live jobs that name a secret, so that its removal is no surprise.

use std::ops::ControlFlow;

use quorla_api::{Definition, ListOrder, Trigger};
use quorla_ledger::tables::Table;

use crate::{
    reading::{Reading, Span},
    result::ApiResult,
};

/// How many users of a secret an answer names.
const NAMED_MAX: usize = 10;
/// How many definitions, and how many live jobs, are searched.
const LOOKED_AT_MAX: usize = 20_000;

/// Such as `the definition nightly`. If the search was incomplete, the last entry says so.
pub(crate) fn users(reading: &Reading, secret: &str) -> ApiResult<Vec<String>> {
    let mut users = Vec::new();
    let definitions = reading.definitions_after("", LOOKED_AT_MAX)?;
    for record in &definitions {
        let Some(version) = reading.definition_version(&record.name, record.version)? else { continue };
        if secrets_of(&version.template.definition).any(|name| name == secret) {
            users.push(format!("the definition {}", record.name));
        }
    }
    let mut jobs = Vec::new();
    let all = Span { low: 0, high: None, order: ListOrder::Oldest };
    reading.jobs_within(Table::Live, &all, |job| {
        jobs.push(job.id);
        if jobs.len() < LOOKED_AT_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    let is_incomplete = definitions.len().max(jobs.len()) == LOOKED_AT_MAX;
    reading.arrays_within(Table::LiveArrays, &all, |array| {
        jobs.push(array.record.id);
        ControlFlow::Continue(())
    })?;
    for job in jobs {
        if let Some(spec) = reading.spec(job)?.filter(|spec| needs(spec, secret)) {
            users.push(format!("the job {} ({})", job.short(), spec.name));
        }
    }
    let more = users.len().saturating_sub(NAMED_MAX);
    users.truncate(NAMED_MAX);
    users.extend((more > 0).then(|| format!("{more} more")));
    users.extend(is_incomplete.then(|| format!("perhaps some beyond the first {LOOKED_AT_MAX}")));
    Ok(users)
}

fn needs(spec: &quorla_ledger::spec::JobSpec, secret: &str) -> bool {
    let to_notify = spec.notify_options.as_ref().and_then(|options| options.secret.as_ref());
    spec.secrets.values().chain(to_notify).any(|name| name == secret)
}

/// The names of all secrets that a definition needs.
pub(crate) fn secrets_of(definition: &Definition) -> impl Iterator<Item = &String> {
    let hook = if let Some(Trigger::Hook(hook)) = &definition.on { Some(&hook.secret) } else { None };
    definition
        .jobs()
        .flat_map(|job| job.secrets.values().chain(&job.notify_secret))
        .chain(hook)
        .chain(&definition.hook_options.old_secret)
        .chain(definition.models.iter().flat_map(|models| models.providers()).flat_map(|provider| &provider.secret))
}
