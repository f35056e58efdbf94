//! The steps of a script: which recorded step a request of `quorla step`, `quorla ask` or `quorla event receive` stands for (R178).
//!
//! Each request is a step of its own. `&` and `xargs -P` change their order, so a request takes the first recorded step that is
//! equal to it, and that this attempt has not used. The cluster decides what happens to that step.

mod event;
mod journal;
mod processes;
mod surroundings;

use std::time::Duration;

use quorla_client::clock::boot_ms;
use quorla_client::{
    Error, JobRequest, JobView, Question, RecordedStep, ReplayPage, StepEnd, StepTerms, Steps, When, join_fingerprint,
    split_fingerprint,
};
use serde_json::json;
use sha2::{Digest as _, Sha256};

pub(crate) use self::event::ScriptEvent;
use self::journal::{Choice, Fact, Journal};
use crate::exit::Exit;
use crate::fault::Fault;

/// A fingerprint is this prefix, a digest of the name, a dash, and a digest of the request. The code follows.
const PREFIX: &str = "sh";
const NAME_DIGEST_BYTES: usize = 8;
const REQUEST_DIGEST_BYTES: usize = 14;
const CODE_DIGEST_BYTES: usize = 6;
/// In the journal, this takes the place of a name for facts about the whole attempt.
const ATTEMPT: &str = "attempt";

/// A request without an equal waits this long for the script to start a process that uses a recorded step of its name,
const ALONE_MS: u64 = 2_000;
/// and this long while the script has other processes.
const WAIT_MS_MAX: u64 = 60_000;
const PAUSE: Duration = Duration::from_millis(200);

/// The attempt that this process is part of.
pub(crate) struct Script {
    pub(crate) steps: Steps,
    pub(crate) job: JobView,
    journal: Journal,
    /// Stands for the script's text. `None` if its steps began before 0.5.0: each name then has only one.
    code: Option<String>,
}

/// What a script requests.
pub(crate) struct ScriptStep {
    /// It has the name of the step, unless its command is the text of a question.
    pub(crate) job: JobRequest,
    pub(crate) question: Option<Question>,
    pub(crate) terms: StepTerms,
}

impl Script {
    /// The first process of an attempt that gets here fetches the recorded steps for all.
    pub(crate) async fn from_env() -> Result<Self, Fault> {
        let steps = Steps::from_env().await?;
        let job = patiently(async || Ok(steps.client().info(steps.job()).await?)).await?;
        let journal = Journal::of_attempt()?;
        let locked = journal.lock().await?;
        let code = match locked.facts(ATTEMPT).pop() {
            Some(Fact::Began { code }) => code,
            _ => {
                let is_first = std::env::var("QUORLA_ATTEMPT").is_ok_and(|number| number == "1");
                let is_new = is_first && job.steps == 0 && job.retry_of.is_none();
                let recorded = if is_new { ReplayPage::default() } else { steps.recorded_for_script(is_own).await? };
                let code =
                    (!began_before(&recorded)).then(|| digest(&surroundings::text_of_script(&job), CODE_DIGEST_BYTES));
                let began = (ATTEMPT, Fact::Began { code: code.clone() });
                journal.add(recorded.steps.iter().filter_map(fact_of).chain([began]))?;
                journal.remove_ended();
                code
            }
        };
        drop(locked);
        Ok(Self { steps, job, journal, code })
    }

    /// R179: gives a command the script's directory, or refuses it if it would not see what the script sees.
    pub(crate) fn share_surroundings(
        &self,
        name: &str,
        step: &mut JobRequest,
        ignored: &[String],
    ) -> Result<(), Fault> {
        if self.code.is_none() {
            return Ok(());
        }
        surroundings::check_variables(&self.job, name, step, ignored)?;
        surroundings::share_directory(&self.job, name, step)
    }

    /// Runs the step, or finds how it ended. The outer error is that of this process, the inner one that of the step.
    pub(crate) async fn finish(&self, step: ScriptStep) -> Result<Result<StepEnd, Error>, Fault> {
        let request = step.request_digest();
        let shown = step.job.name.clone().unwrap_or_else(|| step.job.command.concat());
        let ScriptStep { job, question, terms } = step;
        let Some(code) = &self.code else {
            return Ok(self.steps.finish_for_script(0, request, job, question, terms).await);
        };
        // A question is recorded without its question mark.
        let name = digest(shown.trim().trim_end_matches('?').as_bytes(), NAME_DIGEST_BYTES);
        let (count, renamed_from) = self.take(&name, &request).await?.ok_or_else(|| open_twice(&shown))?;
        // New code may add steps, but this may be a recorded one under a new name. As a request of the code that has recorded
        // that, it stops the job (R148).
        let code = renamed_from.as_ref().unwrap_or(code);
        let fingerprint = join_fingerprint(&format!("{PREFIX}{name}-{request}"), Some(code.as_str()));
        let end = self.steps.finish_for_script(count, fingerprint, job, question, terms).await;
        let is_seen = matches!(end, Ok(_) | Err(Error::CallFailed { .. }));
        let fact = if is_seen { Fact::Ended { count } } else { Fact::GivenBack { count } };
        // The script must get the step's end even so. The end of this process closes the request too.
        self.journal.add([(name.as_str(), fact)]).ok();
        Ok(end)
    }

    /// Takes a count for a request. A new step also gets the code of an unused, equal one of another name. `None` if an equal
    /// request is open.
    async fn take(&self, name: &str, request: &str) -> Result<Option<(u32, Option<String>)>, Fault> {
        let began_ms = boot_ms();
        let mut alone_since_ms = began_ms;
        loop {
            let locked = self.journal.lock().await?;
            let is_late = boot_ms() - alone_since_ms >= ALONE_MS || boot_ms() - began_ms >= WAIT_MS_MAX;
            let facts = locked.facts(name);
            let (count, change) = match journal::choose(&facts, request, processes::is_alive) {
                Choice::OpenAlready => return Ok(None),
                Choice::Count(count) => (count, None),
                Choice::Perhaps(count) if is_late => (count, Some(Fact::Changed)),
                Choice::Perhaps(_) => {
                    drop(locked);
                    if processes::has_company() {
                        alone_since_ms = boot_ms();
                    }
                    tokio::time::sleep(PAUSE).await;
                    continue;
                }
            };
            let taken = Fact::Taken { count, request: request.to_owned(), process: std::process::id() };
            self.journal.add(change.into_iter().chain([taken]).map(|fact| (name, fact)))?;
            let is_recorded = facts.iter().any(|fact| matches!(fact, Fact::Recorded { count: it, .. } if *it == count));
            return Ok(Some((count, if is_recorded { None } else { locked.code_of_unused(request) })));
        }
    }
}

impl ScriptStep {
    /// A question, or a wait for an event.
    pub(crate) fn question(job: JobRequest, question: Question) -> Self {
        Self { job, question: Some(question), terms: StepTerms::default() }
    }

    /// Covers what the step does, and not how it runs, such as its attempts or its delay. Recorded steps have it, so it must
    /// never change.
    fn request_digest(&self) -> String {
        let job = &self.job;
        let files: Vec<_> = job.files.iter().map(|files| json!([files.set, files.under])).collect();
        let constraints: Vec<String> = job.constraints.iter().map(ToString::to_string).collect();
        let when = self.terms.when.map(|when| when == When::End);
        let does = json!([job.command, job.env, job.secrets, job.key, job.save, job.run_as, when]);
        let place = json!([job.working_directory, files, job.workspace, job.image, constraints]);
        let asks = self.question.as_ref().map(|it| {
            json!([it.answers, it.answered_by, it.event.as_ref().map(|event| json!([event.name, event.key]))])
        });
        let text = json!([does, place, asks, digest(job.stdin.as_bytes(), REQUEST_DIGEST_BYTES)]).to_string();
        digest(text.as_bytes(), REQUEST_DIGEST_BYTES)
    }
}

/// R40: a script waits while the cluster is out of reach, and does not fail.
pub(crate) async fn patiently<T>(mut work: impl AsyncFnMut() -> Result<T, Fault>) -> Result<T, Fault> {
    loop {
        match work().await {
            Err(fault) if matches!(fault.exit, Exit::UNAVAILABLE | Exit::UNKNOWN) || fault.code == "overloaded" => {}
            done => return done,
        }
    }
}

/// The digest of a recorded step's name, and what the journal says about it. `None` if no script has requested it.
fn fact_of(step: &RecordedStep) -> Option<(&str, Fact)> {
    let (digests, code) = split_fingerprint(step.requested.as_deref()?);
    let (name, request) = digests.strip_prefix(PREFIX)?.split_once('-')?;
    Some((name, Fact::Recorded { count: step.count, request: request.to_owned(), code: code.map(str::to_owned) }))
}

/// Whether the steps began under a release before 0.5.0. Requests to models may have no fingerprint, and nor have the steps of
/// releases that kept no order.
fn began_before(recorded: &ReplayPage) -> bool {
    match recorded.steps.iter().find(|step| step.requested.is_some()) {
        Some(first) => fact_of(first).is_none() && !has_code(first),
        None => !recorded.steps.is_empty() && recorded.order.is_none(),
    }
}

/// Other steps are those of a library in the same program, which tells the cluster itself which ones it has used.
fn is_own(step: &RecordedStep) -> bool {
    fact_of(step).is_some() || !has_code(step)
}

fn has_code(step: &RecordedStep) -> bool {
    step.requested.as_deref().is_some_and(|fingerprint| split_fingerprint(fingerprint).1.is_some())
}

fn open_twice(name: &str) -> Fault {
    Fault::usage(format!("run the step {name}: an equal one has not ended, and a replay could not tell them apart"))
        .hint("Give each its own name, argument or input, or run them one after the other.")
}

/// The first bytes of a hash, in hexadecimal.
fn digest(bytes: &[u8], length: usize) -> String {
    let parts: Vec<String> = Sha256::digest(bytes).iter().take(length).map(|byte| format!("{byte:02x}")).collect();
    parts.concat()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use quorla_client::JobId;
    use quorla_client::limits::FINGERPRINT_BYTES_MAX;

    use super::*;

    #[test]
    fn requests_differ_by_what_they_do_and_not_by_how_they_run() {
        let of = |job| ScriptStep { job, question: None, terms: StepTerms::default() }.request_digest();
        let job = || JobRequest::new(["pay"]);
        let others = [job(), JobRequest::new(["pay", "1"]), job().stdin("1"), job().env("A", "1"), job().key("ann")];
        assert_eq!(BTreeSet::from(others.map(of)).len(), 5);
        assert_eq!(of(JobRequest { not_before_ms: Some(7), priority: 1, ..job() }), of(job()));
        let digests = 2 * (NAME_DIGEST_BYTES + REQUEST_DIGEST_BYTES + CODE_DIGEST_BYTES);
        assert!(format!("{PREFIX}-@").len() + digests <= FINGERPRINT_BYTES_MAX);
    }

    #[test]
    fn the_first_fingerprint_says_whether_a_script_began_under_an_older_release() {
        let check = |fingerprints: &[Option<&str>], order: Option<&str>, expected: bool| {
            let step = |it: &Option<&str>| json!({"number": 0, "name": "a", "count": 0, "job": JobId::from_parts(1, 1), "requested": it});
            let steps: Vec<_> = fingerprints.iter().map(step).collect();
            let page: ReplayPage = serde_json::from_value(json!({"steps": steps, "order": order})).unwrap();
            assert_eq!(began_before(&page), expected, "{fingerprints:?} {order:?}");
        };
        check(&[], None, false);
        check(&[None], None, true);
        check(&[None], Some(""), false);
        check(&[None, Some("0f3a"), Some("sh01-0f3a@c0de")], Some(""), true);
        check(&[None, Some("sh01-0f3a@c0de")], Some(""), false);
        check(&[Some("0f3a@c0de")], Some(""), false);
    }
}
