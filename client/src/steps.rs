//! Steps of the job that a program runs for. Each runs once, however often the program begins again.

mod clean_up;
mod failures;
mod files;
mod local;
mod map;
mod models;
mod receive;
mod replay;
mod script;
mod sleep;
mod spend;

use std::{
    collections::HashMap,
    fs::File,
    io::Read as _,
    sync::{Arc, LazyLock, Mutex, PoisonError},
    time::Duration,
};

use quorla_api::{
    AWAKE, AwaitSteps, ErrorBody, ErrorCode, Function, JobId, JobRequest, JobState, JobView, Payload, Question,
    RunStep, StepRun, Tail, ValueLimits, When, is_stop, join_fingerprint,
    limits::{OUTPUT_TAIL_BYTES_DEFAULT, OUTPUT_TAIL_BYTES_MAX, STEP_WAIT_MS_MAX},
};
use serde::{Serialize, de::DeserializeOwned};

pub use self::clean_up::Done;
use self::replay::Found;
pub(crate) use self::replay::Replay;
use crate::{
    Client, Error, Options, Profile,
    client::calling,
    worker::{CallContext, Job, Writer},
};

/// How long to wait for the output of an ended step to be copied.
const ECHO_MAX: Duration = Duration::from_secs(5);
/// How long one request of [`Steps::start`] waits for the step that it replaces.
const START_WAIT_MS: u64 = 1_000;
/// The beginning of a program's file has its headers, and the id that the linker has given it.
const PROGRAM_HEAD_BYTES: u64 = 4_096;
/// The length of the code's part of a fingerprint.
const CODE_CHARS: usize = 12;

/// Stands for the code of this program.
static OWN_CODE: LazyLock<Option<String>> = LazyLock::new(|| {
    let file = File::open(std::env::current_exe().ok()?).ok()?;
    let length = file.metadata().ok()?.len();
    let mut head = Vec::new();
    file.take(PROGRAM_HEAD_BYTES).read_to_end(&mut head).ok()?;
    Some(code_of(&(length, head)))
});

/// Runs steps for the attempt that this program is, or for a call that its worker runs.
///
/// A step is known by its name and by how many steps of that name the attempt has run before. A program that begins again asks
/// for the same steps in the same order, and gets the results that are recorded. While a step waits for a free slot, or takes
/// long, the attempt is stopped, and the program begins again when the step has ended.
///
/// What the program has acted on is final. If it changes a recorded step, or passes over one, the job stops and asks a person. A
/// failed step runs again in a later attempt, unless the program has started another effect after it has seen the failure.
///
/// ```no_run
/// # async fn example() -> Result<(), quorla_client::Error> {
/// use quorla_client::{JobRequest, Steps};
///
/// let steps = Steps::from_env().await?;
/// let plan: String = steps.call("plan", "release 2.0").await?;
/// steps.run("deploy", JobRequest::new(["/srv/deploy.sh", &plan])).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Steps {
    client: Client,
    job: JobId,
    fence: u64,
    /// The job that runs this program, if that is not the one whose steps these are.
    inherits: Option<JobId>,
    /// How many steps of each name the attempt has run.
    counts: Mutex<HashMap<String, u32>>,
    /// The output of the call whose steps these are.
    writer: Option<Writer>,
    replay: Arc<Replay>,
    limits: ValueLimits,
    /// Stands for the program's code, in fingerprints.
    code: Option<String>,
}

/// When a step runs, and what undoes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StepTerms {
    /// As in [`Steps::run_when`]. Default: it runs now.
    pub when: Option<When>,
    /// As in [`Steps::run_with_undo`].
    pub undo: Option<JobRequest>,
}

/// The result of one request for a step.
enum StepStatus {
    Ended(Box<StepEnd>),
    /// It must be sent again when this job has ended.
    Waits(JobId),
}

impl StepStatus {
    const fn awaited(&self) -> Option<JobId> {
        if let Self::Waits(job) = self { Some(*job) } else { None }
    }
}

/// A step that has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepEnd {
    /// Its job.
    pub job: JobView,
    /// The end of its standard output, if it succeeded.
    pub output: Tail,
}

impl Steps {
    /// For a program that a node of the cluster runs as a job. It authenticates with the token that the node gave it.
    ///
    /// # Errors
    /// [`Error::Refused`] if no cluster runs this program as a job; as [`Client::connect`].
    pub async fn from_env() -> Result<Self, Error> {
        let (job, fence) = own_attempt()?;
        let profile = Profile::of_job().ok_or_else(no_token)??;
        let connecting = || Client::connect(Options::from(&profile));
        Ok(Self::new(patiently(connecting).await?, job, fence))
    }

    /// For any attempt that runs: in a worker, [`crate::worker::Job::id`] and [`crate::worker::Job::fence`] name it.
    #[must_use]
    pub fn new(client: Client, job: JobId, fence: u64) -> Self {
        let inherits = own_attempt().ok().map(|(own, _)| own).filter(|own| *own != job);
        let replay = Arc::new(Replay::new(job, fence, None));
        let limits = ValueLimits::default();
        let steps = Self {
            client,
            job,
            fence,
            inherits,
            counts: Mutex::default(),
            writer: None,
            replay,
            limits,
            code: OWN_CODE.clone(),
        };
        match CallContext::current(job, fence) {
            Some(ticket) => steps.with(&ticket),
            None => steps,
        }
    }

    /// For a call that a worker runs.
    #[must_use]
    pub fn of<I>(client: Client, job: &Job<I>) -> Self {
        Self::new(client, job.id(), job.fence()).with(&job.ticket)
    }

    fn with(self, ticket: &CallContext) -> Self {
        Self {
            writer: Some(ticket.writer.clone()),
            replay: Arc::clone(&ticket.replay),
            limits: ticket.value_limits(),
            ..self
        }
    }

    /// Call this at the end of a program that is not a function of a worker. Returns the names of recorded steps that
    /// this attempt has left out, warns of them, and lets `quorla job info` show them. Workers do this by themselves.
    ///
    /// # Errors
    /// [`Error::Refused`] with `attempt_is_over` when the job no longer runs here.
    pub async fn close(self) -> Result<Vec<String>, Error> {
        self.replay.close(&self.client).await
    }

    /// Runs a command, or finds how it ended. It runs in the directory of this job, as its user, with its variables and
    /// constraints, unless it names others.
    ///
    /// # Errors
    /// [`Error::CallFailed`] when the step does not succeed; [`Error::Refused`] with `attempt_is_over` when the job no longer
    /// runs here, and with `invalid_request` when masking has changed its output.
    pub async fn run(&self, name: &str, job: JobRequest) -> Result<StepEnd, Error> {
        whole(name, self.finish(name, self.count(name), with_whole_output(job)).await?)
    }

    /// As [`Steps::run`], but the output may have `***` in place of a secret.
    ///
    /// # Errors
    /// As [`Steps::run`].
    pub async fn run_masked(&self, name: &str, job: JobRequest) -> Result<StepEnd, Error> {
        uncut(name, self.finish(name, self.count(name), with_whole_output(job)).await?)
    }

    /// As [`Steps::run`], and what the step writes to its standard output is part of the output of this call. It needs
    /// [`Steps::of`].
    ///
    /// # Errors
    /// As [`Steps::run`].
    pub async fn run_with_echo(&self, name: &str, job: JobRequest) -> Result<StepEnd, Error> {
        let Some(writer) = self.writer.as_ref().filter(|writer| !writer.repeats()) else {
            return self.run(name, job).await;
        };
        let count = self.count(name);
        let named = self.with_input(with_whole_output(job).name(name)).await?;
        let step = self.request(count, named, None, StepTerms::default());
        let status = self.begin(RunStep { timeout_ms: 0, ..step.clone() }).await?;
        let job = match &status {
            StepStatus::Ended(end) => end.job.id,
            StepStatus::Waits(job) => *job,
        };
        let copying = writer.echo(job).await;
        let status = if status.awaited().is_some() { self.ask_once(step.clone()).await? } else { status };
        let end = self.follow(step, status).await?;
        // Output that comes later is not lost: the step has ended, and its own output is kept.
        tokio::time::timeout(ECHO_MAX, copying).await.ok();
        whole(name, end)
    }

    /// Starts a command as a step, or finds it, and returns its job without waiting for the end. With [`Client::exec`], this
    /// keeps one sandbox for many commands. If the step still runs when this job ends, it is cancelled.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`].
    pub async fn start(&self, name: &str, job: JobRequest) -> Result<JobId, Error> {
        let count = self.count(name);
        let step = self.request(count, self.with_input(job.name(name)).await?, None, StepTerms::default());
        let mut status = self.begin(RunStep { timeout_ms: 0, ..step.clone() }).await?;
        loop {
            let job = match status {
                StepStatus::Ended(end) => return Ok(end.job.id),
                StepStatus::Waits(job) => job,
            };
            // R63: an earlier step in its place is stopped first.
            if job == step.step_id || patiently(|| self.client.info(job)).await?.state != JobState::Stopping {
                return Ok(job);
            }
            status = self.ask_once(RunStep { timeout_ms: START_WAIT_MS, ..step.clone() }).await?;
        }
    }

    /// Calls a function, or finds its result.
    ///
    /// # Errors
    /// As [`Steps::run`], and [`Error::ForeignResult`] when the result is not an `O`.
    pub async fn call<O: DeserializeOwned>(
        &self,
        function: impl Into<Function>,
        input: &(impl Serialize + ?Sized),
    ) -> Result<O, Error> {
        let (name, job) = calling(function, input)?;
        result_of(name.clone(), self.run(&name, job).await?)
    }

    /// As [`Steps::call`], and what the function writes with [`Job::write`] is part of the output of this call. It needs
    /// [`Steps::of`].
    ///
    /// # Errors
    /// As [`Steps::call`].
    pub async fn call_with_echo<O: DeserializeOwned>(
        &self,
        function: impl Into<Function>,
        input: &(impl Serialize + ?Sized),
    ) -> Result<O, Error> {
        let (name, job) = calling(function, input)?;
        result_of(name.clone(), self.run_with_echo(&name, job).await?)
    }

    /// Asks people, and returns the answer. `quorla job answer` gives it. The job needs no slot while it waits.
    ///
    /// # Errors
    /// [`Error::CallFailed`] when the question expires and there is no default; as [`Steps::run`].
    pub async fn ask(&self, text: &str, question: Question) -> Result<String, Error> {
        self.ask_with(text, Vec::new(), question).await
    }

    /// The same, with details for the person who answers.
    ///
    /// # Errors
    /// As [`Steps::ask`].
    pub async fn ask_with(&self, text: &str, details: impl Into<Payload>, question: Question) -> Result<String, Error> {
        self.answer_to(text, self.count(text), JobRequest::new([text]).stdin(details), Some(question)).await
    }

    async fn answer_to(
        &self,
        text: &str,
        count: u32,
        job: JobRequest,
        question: Option<Question>,
    ) -> Result<String, Error> {
        let end = self.see_through(self.request(count, job, question, StepTerms::default())).await?;
        match end.job.state {
            JobState::Succeeded => Ok(String::from_utf8_lossy(end.output.bytes.as_bytes()).into_owned()),
            _ => Err(Error::call_failed(text.to_owned(), end.job)),
        }
    }

    /// As [`Steps::run`], but the caller gives the count, and a step that did not succeed, or whose output is cut or
    /// masked, is returned too.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`].
    pub async fn finish(&self, name: &str, count: u32, job: JobRequest) -> Result<StepEnd, Error> {
        self.finish_with(name, count, job, StepTerms::default()).await
    }

    /// The same with an undo, or for a step that runs later. A step that runs later has not ended when this returns.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`].
    pub async fn finish_with(
        &self,
        name: &str,
        count: u32,
        job: JobRequest,
        terms: StepTerms,
    ) -> Result<StepEnd, Error> {
        let job = self.with_input(job.name(name)).await?;
        self.see_through(self.request(count, job, None, terms)).await
    }

    /// As [`Steps::finish_with`]. A failure is also kept if another process of this job starts an effect after it.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`].
    pub async fn finish_keeping_failure(
        &self,
        name: &str,
        count: u32,
        job: JobRequest,
        terms: StepTerms,
    ) -> Result<StepEnd, Error> {
        let job = self.with_input(job.name(name)).await?;
        self.see_through(RunStep { keeps_failure: true, ..self.request(count, job, None, terms) }).await
    }

    async fn see_through(&self, step: RunStep) -> Result<StepEnd, Error> {
        let status = self.begin(step.clone()).await?;
        self.follow(step, status).await
    }

    /// Waits for the end of a step that has begun, and hands it to the program.
    async fn follow(&self, step: RunStep, mut status: StepStatus) -> Result<StepEnd, Error> {
        loop {
            match status {
                StepStatus::Ended(end) => {
                    let end = self.with_result(*end).await?;
                    self.note_end(&step, &end);
                    return Ok(end);
                }
                StepStatus::Waits(job) => self.wait_for(vec![job]).await?,
            }
            status = self.ask_once(step.clone()).await?;
        }
    }

    fn note_end(&self, step: &RunStep, end: &StepEnd) {
        if end.job.state != JobState::Succeeded && is_effect(step) {
            self.replay.failures.note(&end.job, &call_of(step));
        }
    }

    /// Takes a step from those that were fetched, or sends the first request for it.
    async fn begin(&self, step: RunStep) -> Result<StepStatus, Error> {
        match self.replay.take(&self.client, step.fingerprint.as_deref()).await? {
            Found::Ended(end) => {
                self.pass(end.job.id, true).await;
                return Ok(StepStatus::Ended(end));
            }
            Found::Nothing if is_effect(&step) => self.replay.report_unused(&self.client).await?,
            Found::Nothing | Found::Open => {}
        }
        if is_effect(&step) && !self.replay.failures.is_empty() {
            self.keep_failures(&call_of(&step)).await?;
        }
        self.ask_once(step).await
    }

    /// Sends one request for a step, and another after each stop.
    async fn ask_once(&self, step: RunStep) -> Result<StepStatus, Error> {
        let StepRun { job, output, must_wait, replayed } = loop {
            let run = patiently(|| self.client.run_step(step.clone())).await?;
            if !(run.must_wait && is_stop(&run.job.name)) {
                break run;
            }
            self.wait_for(vec![run.job.id]).await?;
        };
        if replayed {
            self.replay.note_replayed();
        }
        if !replayed || !must_wait {
            self.pass(job.id, replayed).await;
        }
        let id = job.id;
        let end = || StepStatus::Ended(Box::new(StepEnd { job, output: output.unwrap_or_default() }));
        Ok(if must_wait { StepStatus::Waits(id) } else { end() })
    }

    /// Returns only if these steps have ended.
    async fn wait_for(&self, steps: Vec<JobId>) -> Result<(), Error> {
        let awaited = AwaitSteps { requester: self.job, fence: self.fence, steps, any: false };
        if patiently(|| self.client.await_steps(awaited.clone())).await? {
            // The node or the worker ends this program now.
            std::future::pending::<()>().await;
        }
        Ok(())
    }

    async fn pass(&self, step: JobId, is_replayed: bool) {
        if let Some(writer) = &self.writer {
            writer.pass(step, is_replayed).await;
        }
    }

    fn request(&self, count: u32, job: JobRequest, question: Option<Question>, terms: StepTerms) -> RunStep {
        let fingerprint = self.with_code(&request_fingerprint(count, &job, question.as_ref(), &terms));
        let StepTerms { when, undo } = terms;
        RunStep {
            step_id: self.client.draw_job_id(),
            requester: self.job,
            fence: self.fence,
            count,
            inherits: self.inherits,
            fingerprint: Some(fingerprint),
            job,
            timeout_ms: STEP_WAIT_MS_MAX,
            question,
            when,
            undo: undo.map(Box::new),
            keeps_failure: false,
        }
    }

    fn with_code(&self, request: &str) -> String {
        join_fingerprint(request, self.code.as_deref())
    }

    fn count(&self, name: &str) -> u32 {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        let count = counts.entry(name.to_owned()).or_default();
        *count += 1;
        *count - 1
    }
}

fn request_fingerprint(count: u32, job: &JobRequest, question: Option<&Question>, terms: &StepTerms) -> String {
    replay::fingerprint(&(count, job, question, terms.when, &terms.undo))
}

fn code_of(code: &impl Serialize) -> String {
    replay::fingerprint(code).chars().take(CODE_CHARS).collect()
}

/// It is the same for further tries of a step.
fn call_of(step: &RunStep) -> String {
    replay::fingerprint(&(&step.job, &step.question))
}

/// Sleeps and clean-up steps are no effects.
fn is_effect(step: &RunStep) -> bool {
    step.when.is_none() && step.question.as_ref().is_none_or(|question| question.answers != [AWAKE])
}

/// Makes the job keep as much output as possible, unless it sets its own limit.
fn with_whole_output(job: JobRequest) -> JobRequest {
    match job.output_tail_bytes {
        OUTPUT_TAIL_BYTES_DEFAULT => JobRequest { output_tail_bytes: OUTPUT_TAIL_BYTES_MAX, ..job },
        _ => job,
    }
}

fn result_of<O: DeserializeOwned>(function: String, end: StepEnd) -> Result<O, Error> {
    // A call that a person has settled with `done` has no result.
    let json = if end.output.bytes.is_empty() { b"null".as_slice() } else { end.output.bytes.as_bytes() };
    let result = serde_json::from_slice(json);
    let job = end.job.id;
    result.map_err(|source| Error::ForeignResult { function, job, source })
}

/// Checks that the step has succeeded, and that its output is complete and unchanged.
fn whole(name: &str, end: StepEnd) -> Result<StepEnd, Error> {
    let end = uncut(name, end)?;
    end.job.check_unmasked("Steps::run_masked")?;
    Ok(end)
}

/// Checks that the step has succeeded, and that its output is complete.
fn uncut(name: &str, end: StepEnd) -> Result<StepEnd, Error> {
    match end.job.state {
        JobState::Succeeded if end.output.bytes_omitted > 0 => {
            let message = format!("read the output of the step {name}: it is too long, and only its end is kept");
            let hint = "Let the step write a file, and keep it with JobRequest::save.";
            Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint(hint).into())
        }
        JobState::Succeeded => Ok(end),
        _ => Err(Error::call_failed(name.to_owned(), end.job)),
    }
}

/// R40: a program waits while the cluster is unreachable. Repeating the request finds the same step.
async fn patiently<T, F: Future<Output = Result<T, Error>>>(ask: impl Fn() -> F) -> Result<T, Error> {
    loop {
        match ask().await {
            Err(Error::Unavailable { .. } | Error::NotNow(_) | Error::OutcomeUnknown { .. }) => {}
            answer => return answer,
        }
    }
}

/// The attempt that runs this program.
fn own_attempt() -> Result<(JobId, u64), Error> {
    let read = |name| std::env::var(name).ok();
    let job = read("QUORLA_JOB_ID").and_then(|id| id.parse().ok());
    let fence = read("QUORLA_FENCE").and_then(|fence| fence.parse().ok());
    job.zip(fence).ok_or_else(no_job)
}

fn no_token() -> Error {
    let error =
        ErrorBody::new(ErrorCode::InvalidRequest, "run a step: this job has no token to reach the cluster with");
    error.hint("Run the job without --network none, and give that option to its steps.").into()
}

fn no_job() -> Error {
    let message = "run a step: steps belong to a job, and no cluster runs this program as a job";
    ErrorBody::new(ErrorCode::InvalidRequest, message).hint("Start it as one: quorla job run -- PROGRAM").into()
}
