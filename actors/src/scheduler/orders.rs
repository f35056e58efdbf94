//! Completes the orders of `dispatch` with what an executor needs, read from the ledger's records.

use std::sync::Arc;

use jiff::Timestamp;
use quorla_api::{
    JobFiles, Sampler, TRACEPARENT_VARIABLE, ValueLimits,
    limits::{RESULT_BYTES_MAX, VALUE_BYTES_MAX},
    version::FILE_TIMES,
};
use quorla_ledger::{
    array, codec,
    definition::{Cause, Origin},
    files::NameRecord,
    ids::{Fence, JobId},
    key::{FunctionKey, KeyRecord, StateRecord},
    ledger::Records,
    record::{JobRecord, MetaRecord, Stored},
    spec::{JobSpec, ProgramOptions},
    step::StepList,
    tables,
    units::Millis,
    version::SEPARATE_HOME,
};

use crate::{
    dispatch::Dispatched,
    messages::{Order, Start, ToAgent, Work},
};

/// Where a job that repeats a task keeps its index.
const ARRAY_INDEX: &str = "QUORLA_ARRAY_INDEX";

/// A job that runs, and whether its queue has a rate.
pub(super) struct RunningJob {
    pub(super) record: Arc<JobRecord>,
    pub(super) is_rated: bool,
    /// Set if spans are sent.
    pub(super) sampler: Option<Sampler>,
    /// Set if its worker offers several versions of its function.
    pub(super) version: Option<String>,
}

/// The message for an agent. `None` if the attempt has ended meanwhile. `job` is the currently running job.
pub(super) fn message(dispatched: Dispatched, job: Option<RunningJob>, records: &dyn Records) -> Option<ToAgent> {
    match dispatched {
        Dispatched::Start(order) => start(order, job?, records).map(|start| ToAgent::Start(Box::new(start))),
        Dispatched::Stop(stop) => Some(ToAgent::Stop(stop)),
        Dispatched::Desired(desired) => Some(ToAgent::Desired(desired)),
    }
}

fn start(
    order: Order,
    RunningJob { record: job, is_rated, sampler, version }: RunningJob,
    records: &dyn Records,
) -> Option<Start> {
    let mut spec = match order.job.is_plain() {
        true => {
            let Stored::V1(spec) = codec::decode::<Stored<JobSpec>>(&records.read(&tables::spec(order.job))?)?;
            spec
        }
        false => array::task_work(&|key| records.read(key), order.job)?.1,
    };
    let placed = job.state.placed().filter(|placed| placed.fence == order.fence)?;
    let attempt = job.timeouts.attempt_ms.map(|ms| placed.at.after(Millis(ms)));
    let whole = job.job_deadline();
    let deadline: Option<Millis> = [attempt, whole].into_iter().flatten().min();
    // R160: the key of its cached result lacks the trigger, so it must not learn of it.
    if spec.program.options.ignore_trigger {
        spec.origin.iter_mut().for_each(|origin| origin.forget_trigger());
    }
    let of_origin = spec.origin.as_ref().map(|origin| variables(order.job, origin));
    let has_details =
        |origin: &&Origin| !origin.params.is_empty() || !origin.failed_steps.is_empty() || origin.timezone.is_some();
    let origin = spec.origin.as_deref().filter(has_details).filter(|_| job.demand.calls_function());
    let value_limits = job.demand.calls_function().then(|| value_limits(&job, &spec));
    let trial = spec.trial_run().cloned();
    let mut work = Work { origin: origin.cloned().map(Box::new), value_limits, ..Work::from(spec) };
    work.program.env.extend(of_origin.into_iter().flatten());
    // A job that repeats a task has its index among its variables, where no client can put one.
    let index = work.program.env.remove(ARRAY_INDEX).and_then(|index| index.parse().ok());
    work.array_index = order.job.of_task().map(|(_, index)| index).or(index);
    work.state = job.function_key().and_then(|name| state(name, records));
    if let Some(run) = trial {
        work = Work { key: run.key, state: run.state, origin: run.origin, is_trial: true, ..work };
    }
    work.is_rated = is_rated;
    work.version = version;
    work.workspace_start = job.workspace_start();
    work.workspace_given = workspace_given(&job, &work.program.options, records);
    work.has_file_times = !job.demand.calls_function() && has_file_times(&work.program.options, records);
    work.has_separate_home = !job.demand.calls_function() && has_separate_home(&job, &work.program.options, records);
    work.instance = job.instance().map(|instance| Box::new(instance.terms.clone()));
    work.has_steps = has_steps(&job, records);
    let lineage = job.lineage(&|key| records.read(key));
    work.traceparent = lineage.and_then(|lineage| lineage.of_attempt(order.job, order.fence.0, sampler));
    if let Some(parent) = work.traceparent.filter(|_| !job.demand.calls_function()) {
        work.program.env.entry(TRACEPARENT_VARIABLE.to_owned()).or_insert_with(|| parent.to_string());
    }
    if let Some(tty) = work.tty.as_ref().filter(|tty| job.attempts_made > 1 && !tty.resume.is_empty()) {
        work.program.command.clone_from(&tty.resume);
    }
    if let Some(extras) = job.extras.as_ref().filter(|_| job.attempts.last().is_some_and(|attempt| attempt.resumes)) {
        work.awaited.clone_from(&extras.awaited);
    }
    log(order.job, order.fence);
    Some(Start { order, number: job.attempts_made, deadline, work })
}

/// R162: the files that a job's workspace was last given, if its own differ. A workspace of an older release has not recorded them,
/// and a job of that time starts in it as it is.
fn workspace_given(job: &JobRecord, options: &ProgramOptions, records: &dyn Records) -> Option<Vec<JobFiles>> {
    let workspace = job.workspace()?;
    let start = workspace.start?;
    let name = records.read(&tables::files_name(job.team(), &workspace.name))?;
    let Stored::V1(name) = codec::decode::<Stored<NameRecord>>(&name)?;
    let is_checked = name.given_to(start.version).is_some() || options.workspace_files.is_some();
    (is_checked && name.lacks_files_of(start, options)).then(|| name.last_given(start))
}

/// R31: while a node of an older release may be in the cluster, none is asked about times.
fn has_file_times(options: &ProgramOptions, records: &dyn Records) -> bool {
    let has_files = !options.files.is_empty() || !options.save.is_empty();
    has_files && uses_version(FILE_TIMES, records)
}

/// R210: whether the job saves its whole directory. A workspace of an older release has its users' settings, and stays their `HOME`.
fn has_separate_home(job: &JobRecord, options: &ProgramOptions, records: &dyn Records) -> bool {
    let is_directory = |path: &String| path.split('/').all(|name| matches!(name, "" | "."));
    let is_new = |name: &String| {
        let named = records.read(&tables::files_name(job.team(), name));
        let named = named.and_then(|named| codec::decode::<Stored<NameRecord>>(&named));
        named.is_none_or(|Stored::V1(named)| named.has_separate_home)
    };
    let is_wanted = options.workspace.as_ref().map_or_else(|| options.save.iter().any(is_directory), is_new);
    is_wanted && uses_version(SEPARATE_HOME, records)
}

fn uses_version(version: u8, records: &dyn Records) -> bool {
    let meta = records.read(&tables::META).and_then(|meta| codec::decode::<Stored<MetaRecord>>(&meta));
    meta.is_some_and(|Stored::V1(meta)| meta.command_version >= version)
}

/// An array, a run and the cache each have one budget for all their results, so a large result among those is better a file set.
fn value_limits(job: &JobRecord, spec: &JobSpec) -> ValueLimits {
    let is_of_run = spec.origin.as_ref().is_some_and(|origin| origin.run.is_some());
    let is_cached = job.extras.as_ref().is_some_and(|extras| extras.cache.is_some());
    let shares_budget = !job.id.is_plain() || is_of_run || is_cached;
    ValueLimits::new(VALUE_BYTES_MAX, if shares_budget { RESULT_BYTES_MAX } else { VALUE_BYTES_MAX })
}

/// Whether a call has steps to fetch.
fn has_steps(job: &JobRecord, records: &dyn Records) -> bool {
    let list = job.extras.as_ref().and_then(|extras| extras.list).filter(|_| job.demand.calls_function());
    let list = list.and_then(|list| codec::decode::<Stored<StepList>>(&records.read(&tables::step_list(list))?));
    list.is_some_and(|Stored::V1(list)| list.notes.is_some())
}

/// The variables that tell the job of a definition what has started it.
fn variables(job: JobId, origin: &Origin) -> Vec<(String, String)> {
    let mut variables = vec![
        ("QUORLA_DEFINITION", Some(origin.definition.clone())),
        ("QUORLA_RUN", Some(origin.run.unwrap_or(job).to_string())),
        ("QUORLA_FAILED_STEP", origin.failed_steps.first().cloned()),
        ("QUORLA_FAILED_STEPS", (!origin.failed_steps.is_empty()).then(|| origin.failed_steps.join(" "))),
    ];
    if let Some(due_ms) = origin.due_ms() {
        let due = i64::try_from(due_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        variables.push(("QUORLA_DUE", due.map(|due| format!("{due:.0}"))));
        let local = origin.timezone.as_deref().and_then(|zone| quorla_calendar::local_time(due_ms, zone));
        variables.push(("QUORLA_DUE_DATE", local.and_then(|local| Some(local.split_once('T')?.0.to_owned()))));
    }
    match origin.cause.clone() {
        Cause::Manual | Cause::Schedule { .. } => {}
        Cause::Hook { delivery, event } => variables.extend([("QUORLA_DELIVERY", delivery), ("QUORLA_EVENT", event)]),
        Cause::Event(event) => variables.push(("QUORLA_EVENT", Some(event))),
    }
    let params = origin.params.iter().map(|(name, value)| (quorla_api::param_variable(name), value.clone()));
    variables.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).chain(params).collect()
}

/// What a function remembers for a key. Nothing changes it while a call with this key runs.
fn state(name: FunctionKey<'_>, records: &dyn Records) -> Option<Vec<u8>> {
    let Stored::V1(known) = codec::decode::<Stored<KeyRecord>>(&records.read(&tables::function_key(name))?)?;
    let Stored::V1(state) = codec::decode::<Stored<StateRecord>>(&records.read(&tables::state(name, known.version))?)?;
    state.state
}

fn log(job: JobId, fence: Fence) {
    tracing::debug!(%job, fence = fence.0, "an attempt is sent to its node");
}
