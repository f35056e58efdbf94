//! `quorla job info`.

use quorla_client::limits::{POOL_LABEL, RESERVED_LABEL_PREFIX, RESULT_BYTES_MAX};
use quorla_client::words::{shell_words, who};
use quorla_client::{
    AttemptOutcome, AttemptView, JobRequest, JobState, JobView, PauseView, Payload, Progress, QuestionView, Usage,
};
use quorla_definitions::value::function_name;

use super::explain::with_units;
use super::rows::{cause, stands, took};
use super::which::ArchivableJobSelector;
use super::{terms, tree};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, date, json, printed, span};
use crate::session::Session;

/// Maximum length of a result in the table. JSON has all of it.
const RESULT_CHARS_SHOWN: usize = 200;

pub(super) async fn run(kept: &ArchivableJobSelector, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?.in_archive(kept.archive);
    let job = connected.job(&kept.which.job).await?;
    let job = connected.client.info(job).await?;
    let mut document = document(&job, output);
    if kept.archive {
        document.table.pair("archived", "add --archive to the commands that read it; its files are not archived");
    }
    if job.steps > 0 {
        tree::add_to(&mut document.table, &connected.client, job.id).await?;
    }
    printed(output, &document, Exit::OK)
}

/// One job in full.
pub(super) fn document(job: &JobView, output: &Output) -> Document {
    let mut table = table(job, output.on_screen());
    if output.on_screen() {
        remove_internals(&mut table, job);
        table.reword("state", |_| state_on_screen(job));
        table.reword("reason", with_units);
        if let Some(cache_ms) = job.terms.as_ref().and_then(|terms| terms.cache_ms) {
            table.reword("cache", |_| quorla_client::amount::exact_span(cache_ms));
        }
    }
    Document { json: json(job), table, ids: vec![job.id.to_string()] }
}

fn table(job: &JobView, on_screen: bool) -> Table {
    let mut table = Table::pairs();
    table.pair("id", job.id);
    table.pair("name", &job.name);
    match &job.function {
        _ if job.question.as_ref().is_some_and(|question| question.event.is_some()) => {}
        _ if job.question.is_some() && job.attempts_total == 0 => table.pair("question", job.question_text()),
        Some(function) => table.pair("function", function_name(function)),
        None if !job.run_steps.is_empty() => {}
        None if job.command.is_empty() && job.terms.as_ref().is_some_and(|terms| terms.image.is_some()) => {
            table.pair("command", "that of its image");
        }
        None if job.command.is_empty() => {}
        None => table.pair("command", shell_words(&job.command)),
    }
    table.pair("state", stands(job.phase, job.state));
    if let Some(question) = &job.question {
        add_question(&mut table, question);
    }
    table.maybe("paused", job.paused.as_ref().map(held));
    table.maybe("until", job.until_ms.map(date));
    table.maybe("reason", job.reason.as_ref());
    table.maybe("progress", job.progress.as_ref().map(how_far).filter(|text| !text.is_empty()));
    add_failure(&mut table, job);
    add_origin(&mut table, job);
    table.maybe("team", job.team.as_ref());
    table.pair("queue", &job.queue);
    table.pair("priority", job.priority);
    for (name, value) in &job.labels {
        table.pair("label", format!("{name}={value}"));
    }
    if let Some(terms) = &job.terms {
        terms::add_to(&mut table, terms);
    }
    if !job.run_steps.is_empty() {
        // Only the steps of a run need slots.
        table.remove("reserves");
    }
    add_relations(&mut table, job);
    table.pair("submitted", date(job.submitted_ms));
    table.maybe("submitted by", job.submitted_by.as_deref().map(who));
    table.maybe("started", job.started_ms.map(date));
    table.maybe("ended", job.ended_ms.map(date));
    table.maybe("node", job.node.as_ref());
    table.maybe("cost", job.cost.as_ref());
    match &job.tasks {
        Some(tasks) => table.pair("tasks", format!("{} of {} have ended", tasks.ended(), tasks.all())),
        None if !job.run_steps.is_empty() => tree::add_run_steps(&mut table, &job.run_steps),
        None => table.pair("attempts", job.attempts_total),
    }
    job.attempts.iter().for_each(|attempt| add_attempt(&mut table, attempt, on_screen));
    if job.question.is_none() && job.terms.as_ref().is_some_and(|terms| terms.stdin_bytes > 0) {
        table.pair("input", format!("quorla job input {}", job.id.short()));
    }
    table.maybe("masked", job.masking_warning());
    match job.saved.as_ref().and_then(|saved| saved.large_result) {
        Some(set) => table.pair("result", format!("large: quorla file get {set}")),
        None => table.maybe("result", job.result.as_ref().map(beginning)),
    }
    let saved = job.saved.as_ref().and_then(|saved| match saved.file_sets().count() {
        0 => None,
        sets => Some(saved.files.map_or_else(|| format!("{sets} sets"), |set| set.to_string())),
    });
    table.maybe("saved files", saved.map(|sets| format!("{sets} (quorla file list {})", crate::file::set_of(job))));
    table.maybe("workspace", job.workspace.as_ref());
    job.files_warnings().iter().for_each(|warning| table.pair("warning", warning));
    table
}

/// Removes the rows that the submitter has not chosen, and those that repeat another row.
fn remove_internals(table: &mut Table, job: &JobView) {
    table.remove_if("constraint", |constraint| {
        let label = constraint.strip_suffix(" exists").unwrap_or_default();
        label.starts_with(RESERVED_LABEL_PREFIX) && label != POOL_LABEL
    });
    table.remove_if("priority", |_| job.priority == JobRequest::new([""]).priority);
    table.remove_if("reserves", |reserved| reserved == "1 slot");
    table.remove_if("attempts", |total| total == job.attempts.len().to_string());
    table.remove("stdin");
    let tail_bytes = job.terms.as_ref().and_then(|terms| usize::try_from(terms.output_tail_bytes).ok());
    table.remove_if("output kept", |_| job.function.is_some() && tail_bytes == Some(RESULT_BYTES_MAX));
}

/// The state for people. A job that waits for a budget has not failed, although it is `backing_off`.
pub(super) fn state_on_screen(job: &JobView) -> String {
    match job.state == JobState::BackingOff && job.attempts.last().and_then(awaited).is_some() {
        true => "waiting".to_owned(),
        false => stands(job.phase, job.state),
    }
}

/// What the job waits for, if the attempt was stopped for that. A drain has the same outcome.
fn awaited(attempt: &AttemptView) -> Option<&'static str> {
    if attempt.outcome != AttemptOutcome::Moved {
        return None;
    }
    let has_steps = attempt.reason.as_ref().is_some_and(|reason| reason.starts_with("the job waits"));
    if attempt.budget_met.is_some() { Some("a budget") } else { has_steps.then_some("its steps") }
}

/// On a screen, an attempt that was stopped to wait is not called `moved`.
pub(super) fn attempt_words(attempt: &AttemptView, on_screen: bool) -> String {
    let Some(awaited) = awaited(attempt).filter(|_| on_screen) else { return describe(attempt) };
    let cost = attempt.cost.as_ref().map_or_default(|cost| format!(", cost {}", cost.amount.shown()));
    let took = took(Some(attempt.assigned_ms), attempt.ended_ms);
    format!("stopped on {} to wait for {awaited}, took {took}{cost}", attempt.node)
}

fn add_attempt(table: &mut Table, attempt: &AttemptView, on_screen: bool) {
    table.pair(&format!("attempt {}", attempt.number), attempt_words(attempt, on_screen));
    if let Some(used) = &attempt.network {
        table.maybe("traffic", (used.connections > 0).then_some(used));
        used.refusal_lines().iter().for_each(|line| table.pair("refused", line));
    }
}

/// Adds the related jobs and the trace.
fn add_relations(table: &mut Table, job: &JobView) {
    table.maybe("retry of", job.retry_of);
    table.maybe("retried by", job.retried_by);
    table.maybe("replaced by", job.replaced_by);
    table.maybe("cached from", job.cached_from);
    table.maybe("cached tasks", job.cached_tasks);
    table.maybe("not cached", job.not_cached.as_ref());
    table.maybe("step of", job.step_of);
    if let Some(trace) = &job.trace {
        table.pair("trace", format!("{}{}", trace.id, if trace.sampled { "" } else { " (not sampled)" }));
        table.maybe("trace page", trace.url.as_ref());
    }
}

fn add_origin(table: &mut Table, job: &JobView) {
    let Some(origin) = &job.origin else { return };
    table.pair("definition", format!("{}, version {}", origin.definition, origin.version));
    table.maybe("cause", (!job.is_instance() && !job.is_update()).then(|| cause(&origin.cause)));
    origin.params.iter().for_each(|(name, value)| table.pair("param", format!("{name}={value}")));
    table.maybe("after failure of", (!origin.failed_steps.is_empty()).then(|| origin.failed_steps.join(", ")));
}

/// Adds the details of a failure that its reason lacks, the steps that were left out, and the jobs before and after
/// this one.
fn add_failure(table: &mut Table, job: &JobView) {
    if let Some(failure) =
        job.failure.as_ref().filter(|failure| failure.r#type != job.state.as_str() && failure.r#type != "failed")
    {
        let useless = if failure.retry { "" } else { ", no retry" };
        table.pair("failure", format!("{}, code {}{useless}", failure.r#type, failure.code));
        table.maybe("failure details", failure.details.as_ref().map(beginning));
    }
    if let Some(failure) = &job.failure {
        let cause = failure.cause.as_ref().map(|cause| format!("{}: {}", cause.r#type, cause.message));
        table.maybe("caused by", cause.map(|cause| beginning(&cause.as_str().into())));
        table.maybe("failed in step", failure.job);
    }
    if !job.left_out_steps.is_empty() {
        let steps = job.left_out_steps.join(", ");
        table.pair("left out", format!("{steps} (recorded, but not requested by its last attempt)"));
    }
    if !job.kept_failures.is_empty() {
        let steps = job.kept_failures.join(", ");
        table.pair("kept failures", format!("{steps} (acted on, so a retry runs them only with --rerun-failures)"));
    }
    if job.has_reused_turns {
        table.pair("reused turns", "its agent got recorded answers, although its instructions or tools had changed");
    }
    table.maybe("continues", job.continues);
    table.maybe("continued as", job.continued_as);
}

fn add_question(table: &mut Table, question: &QuestionView) {
    if let Some(topic) = &question.event {
        table.pair("event", topic);
        table.maybe("deadline", question.until_ms.map(date));
        table.maybe("otherwise", question.otherwise.as_ref());
        table.maybe("received", question.answer.as_deref().map(|input| beginning(&input.into())));
        return table.maybe("published by", question.answer_by.as_deref().map(who));
    }
    table.maybe("details", question.details.as_ref().map(beginning));
    table.maybe(
        "allowed answers",
        Some(&question.answers).filter(|answers| !answers.is_empty()).map(|answers| shell_words(answers)),
    );
    table.maybe("answer deadline", question.until_ms.map(date));
    table.maybe("default answer", question.otherwise.as_ref());
    table.maybe("who may answer", Some(question.answered_by.join(", ")).filter(|names| !names.is_empty()));
    table.maybe("answer", question.answer.as_ref());
    table.maybe("answered by", question.answer_by.as_deref().map(who));
}

/// Since when something is paused, by whom, and why.
pub(crate) fn held(pause: &PauseView) -> String {
    let reason = pause.reason.as_ref().map_or_default(|reason| format!(": {reason}"));
    format!("since {}, by {}{reason}", date(pause.since_ms), pause.who())
}

/// The beginning of a result, for a table.
fn beginning(result: &Payload) -> String {
    let text = String::from_utf8_lossy(result.as_bytes());
    match text.char_indices().nth(RESULT_CHARS_SHOWN) {
        Some((end, _)) => format!("{}… ({} bytes in all)", &text[..end], result.len()),
        None => text.into_owned(),
    }
}

/// Describes one attempt in a line.
pub(super) fn describe(attempt: &AttemptView) -> String {
    let place = if attempt.outcome == AttemptOutcome::Moved { "away from" } else { "on" };
    let mut text = format!("{} {place} {}", attempt.outcome, attempt.node);
    if let Some(code) = attempt.exit_code {
        text.push_str(&format!(", exit code {code}"));
    }
    if let Some(signal) = attempt.signal {
        text.push_str(&format!(", signal {signal}"));
    }
    if attempt.ended_ms.is_some() {
        text.push_str(&format!(", took {}", took(Some(attempt.assigned_ms), attempt.ended_ms)));
    }
    if let Some(usage) = attempt.usage.as_ref().filter(|usage| **usage != Usage::default()) {
        text.push_str(&format!(", {}", used(usage)));
    }
    if let Some(cost) = &attempt.cost {
        text.push_str(&format!(", cost {}", cost.amount.shown()));
    }
    if let Some(reason) = &attempt.reason {
        text.push_str(&format!(" ({reason})"));
    }
    text
}

/// The progress of a call: `62.5 % done, half of the pages`.
fn how_far(progress: &Progress) -> String {
    let share = progress.permille.map(|permille| format!("{}.{} % done", permille / 10, permille % 10));
    let words = Some(progress.message.clone()).filter(|words| !words.is_empty());
    share.into_iter().chain(words).collect::<Vec<_>>().join(", ")
}

/// The resources that the attempt used. For a call, only the time is known, because it runs inside its worker.
fn used(usage: &Usage) -> String {
    let cpu = usage.cpu_user_ms + usage.cpu_system_ms;
    let wall = usage.wall_ms;
    match usage.memory_bytes_max.div_ceil(1_024) {
        0 => format!("ran {}", span(wall)),
        memory_kib => format!("ran {} with {} of CPU and at most {memory_kib} KiB", span(wall), span(cpu)),
    }
}

#[cfg(test)]
mod tests {
    use super::{Payload, Progress, Usage, beginning, how_far, used};

    #[test]
    fn a_call_says_how_far_it_is_and_what_it_gave() {
        let progress = |permille, message: &str| how_far(&Progress { permille, message: message.to_owned() });
        assert_eq!(progress(Some(625), "page 5"), "62.5 % done, page 5");
        assert_eq!((progress(Some(7), ""), progress(None, "page 5")), ("0.7 % done".to_owned(), "page 5".to_owned()));
        assert_eq!(beginning(&Payload::from("[1,2]")), "[1,2]");
        let long = beginning(&Payload::from(&*"é".repeat(300)));
        assert!(long.starts_with("éé") && long.ends_with("… (600 bytes in all)"), "{long}");
    }

    #[test]
    fn of_a_call_only_the_time_is_told() {
        let call = Usage { wall_ms: 2, ..Usage::default() };
        assert_eq!(used(&call), "ran 2ms");
        let process = Usage { cpu_user_ms: 1, memory_bytes_max: 1_025, ..call };
        assert_eq!(used(&process), "ran 2ms with 1ms of CPU and at most 2 KiB");
    }
}
