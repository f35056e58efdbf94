//! `quorla job export`: a job with its steps as one JSON document, which the test clusters of the libraries replay.
//!
//! It is made of answers that the caller may read one by one, so it needs the permission for inputs. It leaves out environment
//! variables, the names of secrets and the URLs of notifications.

use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};
use quorla_client::limits::STEPS_LEFT_OUT_SHOWN;
use quorla_client::{
    Client, Error, Files, FilesDigest, FollowFrom, Followed, FunctionKey, JobFailure, JobId, JobState, JobView,
    OutputStream, Payload, StepKind, StepView, ValuePart, is_stop, names_step,
};
use serde::Serialize;
use serde_json::json;

use super::which::JobSelector;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, printed};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Example:\n  quorla job export 3f2k > tests/bad-refund.json\n\n\
    The file has the job's input and state, and the input and result of each step, with the answers of people and models. \
    `Cluster(worker).replay(FILE)` of the Python and TypeScript libraries runs today's code against it.\n\n\
    It has no environment variables, secrets or contents of file sets. Jobs of other people need a token with the permission for \
    inputs: quorla token create --inputs";

/// The version of the document. It rises if a reader of an earlier one would misread it.
const FORMAT: u32 = 1;
/// Steps of one job that are read at the same time.
const READ_AT_ONCE: usize = 8;

/// A job or a step.
#[derive(Serialize)]
struct ExportedJob {
    id: JobId,
    name: String,
    /// How many steps of this name came before.
    count: u32,
    kind: StepKind,
    function: Option<String>,
    /// For a question: its text.
    command: Vec<String>,
    key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    params: Option<serde_json::Value>,
    input: Payload,
    #[serde(skip_serializing_if = "Option::is_none")]
    large_input: Option<FilesDigest>,
    /// What the function remembered for its key when the job began.
    #[serde(skip_serializing_if = "Option::is_none")]
    state_before: Option<Payload>,
    state: JobState,
    ended_ms: Option<u64>,
    /// For a command: its standard output, also if it has failed.
    result: Option<Payload>,
    #[serde(skip_serializing_if = "Option::is_none")]
    large_result: Option<FilesDigest>,
    /// Whether it has gone on as a new job.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    continues: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    saved_files: Option<FilesDigest>,
    failure: Option<Box<JobFailure>>,
    /// Whether the last attempt of its job may not have requested it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    left_out: bool,
    /// The order in which its program has seen its steps end, and its own timers fire.
    #[serde(skip_serializing_if = "Option::is_none")]
    order: Option<String>,
    steps: Vec<Self>,
}

/// Reads jobs, and warns of what it can't get.
#[derive(Clone, Copy)]
struct Exporter<'a> {
    client: &'a Client,
    output: &'a Output,
}

pub(super) async fn run(which: &JobSelector, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let id = connected.job(&which.job).await?;
    let view = connected.client.info(id).await?;
    if view.tasks.is_some() || !view.run_steps.is_empty() {
        return Err(Fault::usage(
            "export a job: it is an array or a run of several jobs, and has no program of its own",
        )
        .hint(format!("Export one of its jobs; they are shown by: quorla job info {}", id.short())));
    }
    if !view.state.is_ended() {
        output.say("warning: the job has not ended; the export has its steps so far");
    }
    let job = Exporter { client: &connected.client, output }.job(view, None).await?;
    let json = json!({"quorla_export": FORMAT, "job": job});
    if output.is_structured() {
        let mut table = Table::pairs();
        table.pair("export", json.to_string());
        return printed(output, &Document { json, table, ids: vec![id.to_string()] }, Exit::OK);
    }
    output.line(format!("{json:#}")).map(|()| Exit::OK)
}

impl<'a> Exporter<'a> {
    fn job(self, view: JobView, step: Option<StepView>) -> BoxFuture<'a, Result<ExportedJob, Error>> {
        async move {
            let kind = step.as_ref().map_or(StepKind::Job, |step| step.kind);
            let is_program = step.is_none() || view.steps > 0;
            let terms = view.terms.as_deref();
            let (steps, order) = self.steps(&view).await?;
            Ok(ExportedJob {
                id: view.id,
                count: step.as_ref().map_or(0, |step| step.count),
                kind,
                function: view.function.as_ref().map(|function| function.name.clone()),
                key: terms.and_then(|terms| terms.key.clone()),
                params: view.origin.as_ref().map(|origin| json!(origin.params)),
                input: self.client.input(view.id).await?,
                large_input: terms.and_then(|terms| terms.large_input),
                state_before: if is_program { self.state_before(&view).await? } else { None },
                state: view.state,
                ended_ms: view.ended_ms,
                result: self.result(&view, kind).await?,
                large_result: view.saved.as_ref().and_then(|saved| saved.large_result),
                continues: view.continued_as.is_some(),
                saved_files: view.saved.as_ref().and_then(|saved| saved.files),
                left_out: false,
                order,
                steps,
                name: step.map_or(view.name, |step| step.name),
                command: view.command,
                failure: view.failure,
            })
        }
        .boxed()
    }

    async fn steps(self, job: &JobView) -> Result<(Vec<ExportedJob>, Option<String>), Error> {
        let mut listed = Vec::new();
        let mut order = None;
        let mut from = (job.steps > 0).then_some(0);
        while let Some(number) = from {
            let page = self.client.steps(job.id, number).await?;
            listed.extend(page.steps.into_iter().filter(|step| !is_stop(&step.name)));
            order = order.or(page.order);
            from = page.next;
        }
        if job.ended_ms.is_some_and(|ended_ms| listed.iter().any(|step| step.job.submitted_ms > ended_ms)) {
            self.warn(job, "was retried, and some of its steps are those of the retry; export that instead");
        }
        let read =
            |step: StepView| async move { self.job(self.client.info(step.job.id).await?, Some(step)).await }.boxed();
        let reads: Vec<BoxFuture<'a, Result<ExportedJob, Error>>> = listed.into_iter().map(read).collect();
        let mut steps: Vec<ExportedJob> = stream::iter(reads).buffered(READ_AT_ONCE).try_collect().await?;
        let left_out = &job.left_out_steps;
        for step in &mut steps {
            let is_named = left_out.iter().any(|text| names_step(text, &step.name, step.count));
            step.left_out = is_named || left_out.len() >= STEPS_LEFT_OUT_SHOWN;
        }
        Ok((steps, order))
    }

    async fn result(self, job: &JobView, kind: StepKind) -> Result<Option<Payload>, Error> {
        let is_command = job.function.is_none() && kind != StepKind::Local && job.attempts_total > 0;
        if job.state != JobState::Succeeded {
            return if is_command && job.state.is_ended() { self.printed(job).await } else { Ok(None) };
        }
        let result = self.client.value(job.id, ValuePart::Result).await?;
        match result.file {
            Some(file) => Ok(Some(self.client.read_file(&Files::from(file.set).file(&file.path)).await?.into())),
            None if result.bytes_omitted > 0 => self.printed(job).await,
            None => Ok(result.value),
        }
    }

    /// The standard output of a command's last attempt.
    async fn printed(self, job: &JobView) -> Result<Option<Payload>, Error> {
        let from = FollowFrom {
            attempt: Some(job.attempts_total),
            stream: Some(OutputStream::Stdout),
            ..FollowFrom::default()
        };
        let mut following = self.client.follow(job.id, from);
        let mut bytes = Vec::new();
        while let Some(followed) = following.next().await {
            match followed? {
                Followed::Record(record) => bytes.extend_from_slice(record.bytes.as_bytes()),
                Followed::Gap(_) => self.warn(job, "has output that is no longer kept, and is missing in the export"),
                Followed::AttemptEnded { .. } | Followed::CaughtUp | Followed::Ended(_) => {}
            }
        }
        Ok(Some(bytes.into()))
    }

    /// A call holds its key from its first attempt to its end, so no other call changes the state meanwhile.
    async fn state_before(self, job: &JobView) -> Result<Option<Payload>, Error> {
        let key = job.terms.as_ref().and_then(|terms| terms.key.clone());
        let (Some(function), Some(key), Some(started_ms)) = (&job.function, key, job.started_ms) else {
            return Ok(None);
        };
        let of = FunctionKey { queue: job.queue.clone(), function: function.name.clone(), key };
        let versions = match self.client.agent(of.clone()).await {
            Err(error) if error.code() == "not_found" => return Ok(None),
            agent => agent?.versions,
        };
        let before = versions.iter().filter(|version| version.at_ms <= started_ms && version.job != Some(job.id));
        if let Some(version) = before.map(|version| version.version).max() {
            return Ok(self.client.agent_state(of, Some(version)).await?.state);
        }
        if versions.iter().map(|version| version.version).min().is_some_and(|oldest| oldest > 1) {
            self.warn(job, "began with a state that is no longer kept; a replay begins with an empty one");
        }
        Ok(None)
    }

    fn warn(self, job: &JobView, what: &str) {
        self.output.say(format!("warning: job {} ({}) {what}", job.id.short(), job.name));
    }
}
