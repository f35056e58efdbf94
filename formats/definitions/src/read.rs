//! Turns a file into a checked definition, without a cluster. docs/reference/definition-keys.md describes the keys.

use std::collections::BTreeMap;

use quorla_api::limits::GRAPH_JOBS_MAX;
use quorla_api::{
    Condition, Definition, DefinitionFault, DefinitionStep, ErrorCode, FilesDigest, JobRequest, ResultTest, StepTasks,
    nearest,
};
use serde_json::Value;

use crate::mistake::{KeyLocation, Mistake, shortened};
use crate::overlay::{ADD, APPLIED_OVERLAYS, UNSET};
use crate::overrides::StepOverrides;
use crate::settings::{PROGRAM, Settings};
use crate::syntax::{self, Format};
use crate::tree::{Entry, Kind, Node};
use crate::value::{range, span_ms};
use crate::{files, service, trigger};

/// The keys that don't describe a job, at the top of a file and in a step.
pub(crate) const TOP_KEYS: [&str; 19] = [
    "name",
    "on",
    "steps",
    "tasks",
    "max_running",
    "job",
    "hook_options",
    "params",
    "needs",
    "instances",
    "health",
    "update",
    "route",
    "exclusive",
    "answers_questions",
    "models",
    "retention",
    "retention_ms",
    APPLIED_OVERLAYS,
];
pub(crate) const STEP_KEYS: [&str; 12] = [
    "name",
    "after",
    "when",
    "if",
    "tasks",
    "max_running",
    "job",
    "files_from",
    "input_from",
    "tasks_from",
    "items",
    "running_max",
];

/// `if` has exactly one of these keys.
pub(crate) const TESTS: [&str; 3] = ["equals", "not_equals", "contains"];

/// Fields at the top of a file that the steps don't inherit.
const OF_RUN_ALONE: [&str; 8] =
    ["key", "notify", "stdin", "timeouts.job_ms", "notify_format", "notify_on", "notify_secret", "budget"];
/// Fields at the top of a file that the run has, and the steps inherit.
const OF_RUN_AND_STEPS: [&str; 3] = ["queue", "priority", "labels"];

/// The name of the only step of a file that has `tasks` at its top.
pub(crate) const TASKS_STEP: &str = "tasks";

/// A definition, and where its file names it.
#[derive(Debug)]
pub struct Parsed {
    /// It has passed all checks that need no cluster.
    pub definition: Definition,
    /// The location of the key `name`.
    pub name_place: KeyLocation,
    /// The defaults that its steps replace.
    pub overrides: StepOverrides,
}

/// The top of a file or one of its steps, and the fields of its job.
struct Part<'a> {
    table: Entry<'a>,
    settings: Settings,
}

/// Reads and checks the content of a file. Without a format, the content decides.
///
/// # Errors
/// The first mistake that is found.
pub fn read_definition(saved: &[u8], format: Option<Format>) -> Result<Parsed, Mistake> {
    read_tree(&syntax::parse(saved, format)?)
}

/// As [`read_definition`], for a file whose `files` may be paths. `resolve` gives the digest that stands for each, or the reason why
/// it has none.
///
/// # Errors
/// The first mistake that is found.
pub fn read_definition_with(
    saved: &[u8],
    format: Option<Format>,
    resolve: &mut dyn FnMut(&str) -> Result<FilesDigest, String>,
) -> Result<Parsed, Mistake> {
    let mut root = syntax::parse(saved, format)?;
    files::replace_paths(&mut root, resolve)?;
    read_tree(&root)
}

pub(crate) fn read_tree(root: &Node) -> Result<Parsed, Mistake> {
    let top = Entry::root(root);
    if let Some(names) = top.find("models") {
        let definition = crate::models::read(&top, &names)?;
        let name_place = top.require("name", "the name of the definition")?.place;
        return Ok(Parsed { definition, name_place, overrides: StepOverrides::default() });
    }
    check_placement(&top, &TOP_KEYS)?;
    let shared = Settings::default().read(&top, &TOP_KEYS)?;
    let name = top.require("name", "the name of the definition")?;
    let on = top.find("on").map(|on| trigger::read(&on)).transpose()?;
    let hook_options = trigger::hook_options(&top)?;
    let params = params(&top)?;
    let mut steps = top.find("steps").map_or_else(|| Ok(Vec::new()), |steps| step_parts(&steps))?;
    let mut of_run = [&OF_RUN_ALONE[..], &OF_RUN_AND_STEPS].concat();
    if steps.is_empty() && tasks(&top)?.are_set() {
        steps.push(Part { table: top.clone(), settings: shared.only(&PROGRAM) });
    } else if let Some(entry) = top.find("tasks").or_else(|| top.find("max_running")) {
        return Err(entry.place.wrong("move this key into the step that has the tasks"));
    } else {
        // A program next to steps stays with the run, where the check of the definition refuses it.
        of_run.extend(PROGRAM);
    }
    let overrides = inherit(&mut steps, &shared.without(&OF_RUN_ALONE).without(&PROGRAM))?;
    let run = Part::new(top, if steps.is_empty() { shared } else { shared.only(&of_run) })?;
    let has_program = steps.is_empty() && hook_options.publish.is_none();
    let job = if has_program { run.program("`command`, `function` or `steps`")? } else { run.settings.job()? };
    let bare = Definition::new(name.text()?, job);
    let mut definition =
        Definition { on, steps: steps.iter().map(Part::step).collect::<Result<_, _>>()?, hook_options, params, ..bare };
    service::read(&run.table, &mut definition)?;
    definition.retention_ms = retention(&run.table)?;
    definition.needs = texts(&run.table, "needs")?;
    definition.applied_overlays = texts(&run.table, APPLIED_OVERLAYS)?;
    check_references(&steps, &definition)?;
    definition.check().map_err(|fault| fault.step.map_or(&run, |position| &steps[position]).locate(&fault))?;
    Ok(Parsed { definition, name_place: name.place, overrides })
}

/// Reads and checks a job from a JSON object with the keys that a job has in a file. It need not have a command or a function.
///
/// # Errors
/// The first mistake that is found. Its line is always 1.
pub fn read_job(keys: &Value) -> Result<JobRequest, Mistake> {
    // As text, so that the bounds of a file apply.
    let root = syntax::parse(keys.to_string().as_bytes(), Some(Format::Json))?;
    Settings::default().read(&Entry::root(&root), &[])?.job()
}

impl<'a> Part<'a> {
    /// Adds the keys under `job`, where the JSON of the API has them.
    fn new(table: Entry<'a>, settings: Settings) -> Result<Self, Mistake> {
        match table.find("job") {
            Some(job) => Ok(Self { settings: settings.read(&job, &[])?, table }),
            None => Ok(Self { table, settings }),
        }
    }

    /// Its job, which must have a program. `keys` names the keys that can set one.
    fn program(&self, keys: &str) -> Result<JobRequest, Mistake> {
        let missing = || match self.settings.place_of("command") {
            Some(place) => place.wrong("the list is empty; name a program"),
            None => self.table.place.wrong(format!("there is nothing to run; add {keys}")),
        };
        Some(self.settings.job()?).filter(JobRequest::has_program).ok_or_else(missing)
    }

    fn step(&self) -> Result<DefinitionStep, Mistake> {
        let table = &self.table;
        let is_top = table.place.key.is_empty();
        let name =
            if is_top { TASKS_STEP.to_owned() } else { table.require("name", "the name of the step")?.text()? };
        let job = self.program("`command` or `function`")?;
        let Tasks { range, items, from, running_max } = tasks(table)?;
        Ok(DefinitionStep {
            name,
            job,
            tasks: range,
            items,
            tasks_from: from,
            running_max,
            files_from: texts(table, "files_from")?,
            input_from: table.find("input_from").map(|entry| entry.text()).transpose()?,
            after: table.find("after").map(|after| after.items().iter().map(Entry::text).collect()).transpose()?,
            when: table.find("when").map(|when| when.read()).transpose()?.unwrap_or_default(),
            condition: table.find("if").map(|entry| condition(&entry)).transpose()?,
        })
    }

    fn locate(&self, fault: &DefinitionFault) -> Mistake {
        let place = fault.key.and_then(|key| match self.table.find(key) {
            Some(on) if key == "on" => Some(on.find("secret").or_else(|| on.find("event")).unwrap_or(on).place),
            Some(entry) => Some(entry.place),
            None => self.settings.place_of(key).or_else(|| service::place_of(&self.table, key)),
        });
        place.as_ref().unwrap_or(&self.table.place).refused(&fault.error)
    }
}

/// `retention`, or `retention_ms` as in the JSON of the API.
fn retention(top: &Entry<'_>) -> Result<Option<u64>, Mistake> {
    let (entry, retention_ms) = match (top.find("retention"), top.find("retention_ms")) {
        (None, None) => return Ok(None),
        (Some(_), Some(second)) => return Err(second.place.wrong("another key sets this too; keep one")),
        (Some(entry), None) => (entry.clone(), entry.parse(span_ms)?),
        (None, Some(entry)) => (entry.clone(), entry.read()?),
    };
    quorla_api::check_retention(retention_ms).map_err(|error| entry.place.refused(&error))?;
    Ok(Some(retention_ms))
}

fn step_parts<'a>(steps: &Entry<'a>) -> Result<Vec<Part<'a>>, Mistake> {
    let Kind::List(items) = &steps.node.kind else { return Err(steps.expected("a list of steps")) };
    if items.len() > GRAPH_JOBS_MAX {
        let reason = format!(
            "there are {} steps, and the limit is {GRAPH_JOBS_MAX}; `tasks` can replace similar steps",
            items.len()
        );
        return Err(steps.place.wrong(reason).code(ErrorCode::LimitExceeded));
    }
    let parts = steps.items().into_iter().map(|item| {
        let name = item.node.find("name").and_then(|name| name.text());
        let table = name.map(|name| steps.child(name, item.node)).unwrap_or(item);
        check_placement(&table, &STEP_KEYS)?;
        let settings = Settings::default().read(&table, &STEP_KEYS)?;
        Part::new(table, settings)
    });
    parts.collect()
}

fn inherit(steps: &mut [Part<'_>], defaults: &Settings) -> Result<StepOverrides, Mistake> {
    let mut overrides = StepOverrides::default();
    if steps.is_empty() {
        return Ok(overrides);
    }
    // A default must be valid even if every step replaces it. `backoff_max` depends on the `backoff` of each step.
    defaults.without(&["backoff_max"]).job()?;
    // Without commands, a default that only commands can have is not dropped, but refused.
    let has_commands = steps.iter().any(|step| !step.settings.is_function());
    let for_functions = if has_commands { defaults.for_functions() } else { defaults.clone() };
    for Part { table, settings } in steps {
        let defaults = if settings.is_function() { &for_functions } else { defaults };
        settings.check_gets_overlay(defaults)?;
        let step = table.node.find("name").and_then(Node::text).unwrap_or_default();
        overrides.0.extend(settings.replaced_variables(defaults).into_iter().map(|name| (step.to_owned(), name)));
        *settings = std::mem::take(settings).or(defaults);
    }
    Ok(overrides)
}

/// Refuses keys that exist, but not in this table. The nearest known key would be misleading advice for them.
fn check_placement(table: &Entry<'_>, own: &[&str]) -> Result<(), Mistake> {
    for entry in table.entries()?.iter().filter(|entry| !own.contains(&entry.name)) {
        let advice = match entry.name {
            key if trigger::KINDS.contains(&key) || trigger::OF_SCHEDULES.contains(&key) => "this key belongs in `on`",
            "old_secret" | "paused" | "publish" | "key_from" => "this key belongs in `on`",
            "needs" => {
                "a step waits for others with `after`; move `needs` above the steps if it names services or functions"
            }
            key if STEP_KEYS.contains(&key) => "only a step can have this key",
            key if TOP_KEYS.contains(&key) => "a step can't have this key; move it above the steps",
            UNSET | ADD => "only an overlay can have this key; name the file with --overlay",
            "cron" => "write the cron line as `schedule` in `on`",
            "delay" => "a definition has no delay; use `at` in `on` to start it later",
            _ => continue,
        };
        return Err(entry.place.wrong(advice).code(ErrorCode::UnknownField));
    }
    Ok(())
}

/// Finds misspelt names of steps. The check of the definition would refuse them too, but without a suggestion.
fn check_references(parts: &[Part<'_>], definition: &Definition) -> Result<(), Mistake> {
    let names: Vec<&str> = definition.steps.iter().map(|step| step.name.as_str()).collect();
    for (position, Part { table, .. }) in parts.iter().enumerate() {
        let keys = ["after", "files_from", "input_from", "tasks_from"];
        let after = keys.into_iter().filter_map(|key| table.find(key)).flat_map(|names| names.items());
        let mut references = after.chain(table.find("if").and_then(|condition| condition.find("step")));
        if let Some(unknown) = references.find(|entry| entry.node.text().is_some_and(|name| !names.contains(&name))) {
            let name = shortened(&unknown.text()?);
            let Some(meant) = nearest(&name, names[..position].iter().copied()) else { break };
            return Err(unknown.place.wrong(format!("no step is named {name:?}; did you mean `{meant}`?")));
        }
    }
    Ok(())
}

/// What makes a step an array. The check of the definition refuses more than one of these.
struct Tasks {
    range: Option<StepTasks>,
    items: Vec<String>,
    from: Option<String>,
    /// Unless it is part of `range`.
    running_max: Option<u32>,
}

impl Tasks {
    const fn are_set(&self) -> bool {
        self.range.is_some() || !self.items.is_empty() || self.from.is_some()
    }
}

fn tasks(table: &Entry<'_>) -> Result<Tasks, Mistake> {
    let mut tasks = Tasks {
        range: None,
        items: texts(table, "items")?,
        from: table.find("tasks_from").map(|entry| entry.text()).transpose()?,
        running_max: table.find("running_max").map(|entry| entry.read()).transpose()?,
    };
    if let Some(entry) = table.find("tasks") {
        match &entry.node.kind {
            Kind::Table(_) => tasks.range = Some(entry.read()?),
            Kind::List(items) if items.is_empty() => return Err(entry.place.wrong("the list is empty; name a task")),
            Kind::List(_) if !tasks.items.is_empty() => {
                return Err(entry.place.wrong("`items` sets this too; keep one"));
            }
            Kind::List(_) => tasks.items = texts(table, "tasks")?,
            _ => {
                tasks.range =
                    Some(entry.parse(range).map(|(first, last)| StepTasks { first, last, running_max: None })?)
            }
        }
    }
    if let Some(limit) = table.find("max_running") {
        if !tasks.are_set() {
            return Err(limit.place.wrong("it limits tasks, but `tasks` is missing"));
        }
        let running_max = Some(limit.read()?).filter(|max| *max > 0).ok_or_else(|| limit.expected("at least 1"))?;
        let (key, own) = match &mut tasks.range {
            Some(range) => ("tasks.running_max", &mut range.running_max),
            None => ("running_max", &mut tasks.running_max),
        };
        if own.replace(running_max).is_some() {
            return Err(limit.place.wrong(format!("`{key}` sets this too; keep one")));
        }
    }
    Ok(tasks)
}

/// The value of a key that has one text, or a list of them.
pub(crate) fn texts<'a>(table: &Entry<'a>, key: &'a str) -> Result<Vec<String>, Mistake> {
    table.find(key).map_or_else(|| Ok(Vec::new()), |entry| entry.items().iter().map(Entry::text).collect())
}

fn params(top: &Entry<'_>) -> Result<BTreeMap<String, String>, Mistake> {
    let entries = top.find("params").map(|params| params.entries()).transpose()?.unwrap_or_default();
    entries.iter().map(|param| Ok((param.name.to_owned(), param.text()?))).collect()
}

fn condition(table: &Entry<'_>) -> Result<Condition, Mistake> {
    if !table.is_table() {
        return Err(table.expected(&format!("a table with `step`, and one of {}", TESTS.join(", "))));
    }
    // The JSON of the API.
    if table.find("test").is_some() {
        return table.read();
    }
    table.check_keys(&[&["step", "field"][..], &TESTS].concat())?;
    let test = table.one_of(&TESTS)?;
    Ok(Condition {
        step: table.require("step", "the step whose result is tested")?.text()?,
        field: table.find("field").map(|field| field.text()).transpose()?,
        test: match test.name {
            "equals" => ResultTest::Equals(test.text()?),
            "not_equals" => ResultTest::NotEquals(test.text()?),
            _ => ResultTest::Contains(test.text()?),
        },
    })
}
