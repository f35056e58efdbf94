//! Checks a definition as far as that needs no cluster and no calendar, and says which key is wrong.

use std::collections::BTreeSet;

use super::{
    ClusterEvent, Definition, DefinitionKindRef, DefinitionStep, HookOptions, StepTasks, Trigger, check_params,
    without_program,
};
use crate::codec::encode_body;
use crate::job::{JobRequest, Restart, Timeouts};
use crate::kept_event::EventTopic;
use crate::limits::{ARRAY_TASKS_MAX, DEFINITION_BYTES_MAX, GRAPH_EDGES_MAX, GRAPH_JOBS_MAX, SHORT_NAME_BYTES_MAX};
use crate::refusal::{ErrorBody, ErrorCode};
use crate::route::IdentityProvider;
use crate::secret::check_secret_name;
use crate::text;

/// A mistake in a definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DefinitionFault {
    /// The position of the step that has it, counted from 0.
    pub step: Option<usize>,
    /// The key that has it, if it is a single one.
    pub key: Option<&'static str>,
    /// What is wrong.
    pub error: Box<ErrorBody>,
}

pub(super) type DefinitionCheckResult = Result<(), DefinitionFault>;

/// Checks the name of a definition, a step, an event or a secret. `what` says which, such as "a step".
///
/// # Errors
/// `invalid_request`.
pub fn check_short_name(what: &str, name: &str) -> Result<(), ErrorBody> {
    let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    if is_word && name.len() <= SHORT_NAME_BYTES_MAX && name.starts_with(char::is_alphanumeric) {
        return Ok(());
    }
    let shown = &name[..name.floor_char_boundary(2 * SHORT_NAME_BYTES_MAX)];
    let hint = format!("Use 1 to {SHORT_NAME_BYTES_MAX} of a-z A-Z 0-9 . _ - and begin with a letter or digit.");
    Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{shown:?} can't be the name of {what}")).hint(hint))
}

impl Definition {
    /// Checks everything but the times of its schedule.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> DefinitionCheckResult {
        check_short_name("a definition", &self.name).map_err(at(Some("name")))?;
        self.on.as_ref().map_or(Ok(()), check_trigger)?;
        self.check_hook_options()?;
        self.check_needs()?;
        self.check_unique()?;
        self.check_overlays()?;
        check_params(&self.params).map_err(at(Some("params")))?;
        self.retention_ms.map_or(Ok(()), crate::archive::check_retention).map_err(at(Some("retention")))?;
        self.check_size()?;
        match self.kind() {
            DefinitionKindRef::Models(models) => self.check_models(models),
            DefinitionKindRef::Job(_) | DefinitionKindRef::Service(_) => {
                self.check_service().and_then(|()| check_job(&self.job))
            }
            DefinitionKindRef::Pipeline(_) => self.check_service().and_then(|()| self.check_pipeline()),
            DefinitionKindRef::Publisher(_) => self.check_service(),
        }
    }

    /// Checks what would give later runs stale results, or a route no users. Stored definitions may have these mistakes, and still run.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check_new(&self) -> DefinitionCheckResult {
        if self.route.iter().flat_map(|route| &route.provider).any(IdentityProvider::has_shared_audience) {
            let message = "all applications of the identity provider have the audience of its route";
            return wrong("route", message, "Set `audience` to the id of your client.");
        }
        check_new_job(&self.job, false)?;
        self.steps.iter().enumerate().try_for_each(|(position, step)| {
            let checked = check_new_job(&step.job, !step.files_from.is_empty());
            checked.map_err(|fault| DefinitionFault { step: Some(position), ..fault })
        })
    }

    /// For each step, the positions of all steps that it waits for, directly or not.
    #[must_use]
    pub fn awaited(&self) -> Vec<BTreeSet<usize>> {
        let mut all: Vec<BTreeSet<usize>> = Vec::new();
        for (position, step) in self.steps.iter().enumerate() {
            let is_named = |other: &usize| {
                let name = &self.steps[*other].name;
                step.after.as_ref().is_none_or(|after| after.contains(name))
                    || step.sources().any(|(_, from)| from == name)
            };
            let direct = (0..position).filter(is_named);
            let awaited = direct.flat_map(|other| all[other].iter().copied().chain([other])).collect();
            all.push(awaited);
        }
        all
    }

    /// R172: other triggers and steps would ignore it.
    fn check_unique(&self) -> DefinitionCheckResult {
        let may_be_unique = self.steps.is_empty() && matches!(self.on, Some(Trigger::Schedule(_)));
        if !may_be_unique && self.jobs().any(|job| job.unique == Some(true)) {
            let hint = "Use a key, so that runs wait for each other.";
            return wrong("unique", "only a definition with a schedule and without steps can be unique", hint);
        }
        Ok(())
    }

    fn check_hook_options(&self) -> DefinitionCheckResult {
        if self.hook_options != HookOptions::default() && !matches!(self.on, Some(Trigger::Hook(_))) {
            return wrong("hook_options", "no webhook starts this definition", "Leave `hook_options` out.");
        }
        self.hook_options.old_secret.as_deref().map_or(Ok(()), check_secret_name).map_err(at(Some("on")))?;
        self.check_published_event()
    }

    fn check_published_event(&self) -> DefinitionCheckResult {
        let HookOptions { publish, key_from, .. } = &self.hook_options;
        let Some(event) = publish else {
            let hint = "Name the event, such as publish = \"paid\", or leave `key_from` out.";
            return key_from.as_ref().map_or(Ok(()), |_| wrong("on", "`key_from` needs `publish`", hint));
        };
        EventTopic::new(event, None).check().map_err(at(Some("on")))?;
        if key_from.as_ref().is_some_and(|path| path.split('.').any(str::is_empty)) {
            return wrong("on", "`key_from` names no field", "Separate the names of fields with dots: data.object.id");
        }
        if self.job != without_program() || !self.steps.is_empty() || !self.params.is_empty() {
            let hint = format!("Move them to another definition, with on = {{ event = \"{event}\" }}.");
            return wrong(
                "on",
                "a webhook with `publish` runs nothing, so it has no keys of a job, steps or params",
                &hint,
            );
        }
        Ok(())
    }

    fn check_size(&self) -> DefinitionCheckResult {
        let edges = self.steps.iter().map(|step| step.after.as_ref().map_or(0, Vec::len) + step.files_from.len()).sum();
        let bytes = encode_body(self).map_or(usize::MAX, |body| body.len());
        let sizes = [
            ("steps", self.steps.len(), GRAPH_JOBS_MAX),
            ("names in `after`", edges, GRAPH_EDGES_MAX),
            ("bytes", bytes, DEFINITION_BYTES_MAX),
        ];
        let Some((what, _, max)) = sizes.into_iter().find(|(_, actual, max)| actual > max) else { return Ok(()) };
        let error = ErrorBody::new(ErrorCode::LimitExceeded, format!("a definition can have at most {max} {what}"));
        Err(at(None)(error.hint("Split it, or move some of its work into a program.")))
    }

    fn check_pipeline(&self) -> DefinitionCheckResult {
        check_run(&self.job)?;
        self.awaited().iter().enumerate().try_for_each(|(position, awaited)| {
            self.check_step(position, awaited).map_err(|fault| DefinitionFault { step: Some(position), ..fault })
        })
    }

    fn check_step(&self, position: usize, awaited: &BTreeSet<usize>) -> DefinitionCheckResult {
        let step = &self.steps[position];
        let earlier = &self.steps[..position];
        let find = |name: &str| earlier.iter().position(|other| other.name == name);
        check_short_name("a step", &step.name).map_err(at(Some("name")))?;
        if find(&step.name).is_some() {
            return wrong("name", format!("two steps are named {}", step.name), "Give each step its own name.");
        }
        if let Some(name) = step.after.iter().flatten().find(|name| find(name).is_none()) {
            return wrong("after", format!("no earlier step is named {name:?}"), &earlier_names(earlier));
        }
        if let Some(name) = step.condition.as_ref().map(|condition| &condition.step) {
            let Some(source) = find(name) else {
                return wrong("if", format!("no earlier step is named {name:?}"), &earlier_names(earlier));
            };
            if !awaited.contains(&source) {
                return wrong("if", format!("this step does not wait for {name}"), "Add that step to `after`.");
            }
            if earlier[source].indices().is_some() {
                let hint = "Add a step that sums up the tasks, and test its result.";
                return wrong("if", format!("{name} has tasks, and so no single result"), hint);
            }
        }
        if step.job.key.is_some()
            && step.job.key == self.job.key
            && text::name(&step.job.queue) == text::name(&self.job.queue)
        {
            return wrong("key", "the run holds this key, so the step could never start", "Leave it out here.");
        }
        if step.job.restart == Restart::Always {
            return wrong("restart", "a step with `restart = always` would never end", "Use `attempts` instead.");
        }
        step.check_data(earlier)?;
        step.indices().map_or(Ok(()), |tasks| check_tasks(tasks, &step.job))?;
        check_job(&step.job)
    }
}

fn check_trigger(trigger: &Trigger) -> DefinitionCheckResult {
    let known: Vec<&str> = ClusterEvent::ALL.iter().copied().map(ClusterEvent::as_str).collect();
    match trigger {
        Trigger::Schedule(_) => Ok(()),
        Trigger::Hook(hook) => check_secret_name(&hook.secret).map_err(at(Some("on"))),
        Trigger::Event(name) if name.starts_with(ClusterEvent::PREFIX) && !known.contains(&name.as_str()) => {
            wrong("on", format!("the cluster has no event {name:?}"), &format!("It has {}.", known.join(", ")))
        }
        Trigger::Event(name) => check_short_name("an event", name).map_err(at(Some("on"))),
    }
}

fn check_job(job: &JobRequest) -> DefinitionCheckResult {
    let of_one_job = [
        ("name", job.name.is_some()),
        ("after", !job.after.is_empty()),
        ("not_before_ms", job.not_before_ms.is_some()),
        ("idempotency_key", job.idempotency_key.is_some()),
        ("tty", job.tty.is_some()),
        ("traceparent", job.traceparent.is_some()),
        ("context", !job.context.is_empty()),
    ];
    match of_one_job.into_iter().find(|(_, is_set)| *is_set) {
        Some((key, _)) => wrong(key, format!("the job of a definition can't have `{key}`"), "Leave it out."),
        None => job.check().map_err(at(None)),
    }
}

/// R162: no person watches a run, so the choice is made before its files can differ.
fn check_new_job(job: &JobRequest, has_files_from: bool) -> DefinitionCheckResult {
    if job.workspace.is_some() && job.workspace_files.is_none() && (has_files_from || !job.files.is_empty()) {
        let hint = "Add workspace_files = \"update\" to lay changed files over the workspace, or \"initial\" if they only \
                    fill a new one.";
        return wrong("workspace", "it has files and a workspace, and does not say what later files do", hint);
    }
    job.check_cached_code().map_err(at(Some("cache")))
}

/// Checks the job that stands for a whole run with steps.
fn check_run(job: &JobRequest) -> DefinitionCheckResult {
    if !job.command.is_empty() || job.function.is_some() {
        let message = "a definition has either steps, or one command or function";
        return wrong("steps", message, "Make the command or function one of the steps.");
    }
    let JobRequest { queue, priority, key, labels, stdin, notify, timeouts, .. } = job.clone();
    let timeouts = Timeouts { job_ms: timeouts.job_ms, ..Timeouts::default() };
    let allowed = JobRequest { queue, priority, key, labels, stdin, notify, timeouts, ..without_program() };
    let JobRequest { notify_format, notify_on, notify_secret, budget, .. } = job.clone();
    let allowed = JobRequest { notify_format, notify_on, notify_secret, budget, ..allowed };
    if allowed != *job {
        let message =
            "a run with steps can only have queue, priority, key, labels, stdin, notify, budget and timeouts.job_ms";
        return wrong("job", message, "Set the other fields in each step.");
    }
    JobRequest { command: vec!["steps".to_owned()], ..allowed }.check().map_err(at(None))
}

fn check_tasks(tasks: StepTasks, job: &JobRequest) -> DefinitionCheckResult {
    if tasks.first > tasks.last || tasks.last >= ARRAY_TASKS_MAX {
        let hint = format!("Write the lower index first, and keep both below {ARRAY_TASKS_MAX}.");
        return wrong("tasks", format!("{}-{} is not a valid range of tasks", tasks.first, tasks.last), &hint);
    }
    if tasks.running_max == Some(0) {
        return wrong("tasks", "with a limit of 0 running tasks, none would start", "Allow at least 1.");
    }
    let of_one_job = [
        ("key", job.key.is_some()),
        ("workspace", job.workspace.is_some()),
        ("notify", job.notify.is_some()),
        ("notify_secret", job.notify_secret.is_some()),
        ("restart", job.restart != Restart::OnFailure),
    ];
    match of_one_job.into_iter().find(|(_, is_set)| *is_set) {
        Some((key, _)) => wrong(key, format!("a step with tasks can't have `{key}`"), "Leave it out."),
        None => Ok(()),
    }
}

pub(super) fn earlier_names(earlier: &[DefinitionStep]) -> String {
    let names: Vec<&str> = earlier.iter().map(|step| step.name.as_str()).collect();
    match names.is_empty() {
        true => "This is the first step. Write it below the steps that it waits for.".to_owned(),
        false => format!("The earlier steps are {}.", names.join(", ")),
    }
}

pub(super) fn at(key: Option<&'static str>) -> impl Fn(ErrorBody) -> DefinitionFault {
    move |error| DefinitionFault { step: None, key, error: Box::new(error) }
}

pub(super) fn wrong(key: &'static str, message: impl Into<String>, hint: &str) -> DefinitionCheckResult {
    Err(at(Some(key))(ErrorBody::new(ErrorCode::InvalidRequest, message.into()).hint(hint)))
}
