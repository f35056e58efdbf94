//! `quorla job run`: submits a job, prints its output, and exits with its exit code. Ctrl-C or SIGTERM cancels the job;
//! a second one detaches from it. `quorla call` uses the same code, and prints the result of its function.

use std::io::IsTerminal as _;

use clap::Args;
use futures::StreamExt as _;
use quorla_client::{Client, Error, ErrorCode, FollowFrom, Followed, JobId, JobRequest, JobState, JobView, Restart};

use super::after::AfterFlags;
use super::one_run::OneRun;
use super::outcome::{KEEP_MORE, explain_end, own_failure, passes_by_waiting, print_result, warn_of_end};
use super::printing::{PrintOptions, Printer};
use super::request::RequestFlags;
use super::waiting::{saying_why, with_reason};
use super::{advice, input, show};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::file::send::Sender;
use crate::output::Output;
use crate::session::{Connected, Session};
use crate::stop::Stop;
use crate::terminal::{TtyFlags, attach};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla job run -- echo hi\n  quorla job run -- sh -c 'exit 7'; echo $?\n  \
    quorla job run --files . --save out -- python3 train.py\n  quorla file get last out/model.bin\n  \
    echo some input | quorla job run -- wc -c\n  quorla job run --tty --name dev -- bash\n  \
    quorla job run --attempt-timeout 10s --attempts 3 -- \
    sh -c 'echo attempt $QUORLA_ATTEMPT; test $QUORLA_ATTEMPT = 3'\n\n\
    Exit codes: the job's own; 124 a deadline passed, 125 this command failed, 126 or 127 the job's command could not \
    be started, 128+n signal n ended it, 130 cancelled. If the job succeeded but some of its output is lost, the exit \
    code is 125.\n\n\
    A file or pipe gets the standard output of one whole run: what a later attempt prints again is left out. If the last attempt \
    prints something else, the exit code is 125. Use --all-attempts for a log.\n\n\
    Standard input is read to its end before the job is submitted: use --no-stdin in a loop that reads standard input \
    itself. With -o json the command shows the job and not its output, which `quorla job logs` prints. When --timeout \
    expires, this command ends with 125 and the job continues; --attempt-timeout and --job-timeout end the job.";

#[derive(Debug, Args)]
pub(crate) struct Run {
    /// Give the job no standard input
    #[arg(long)]
    no_stdin: bool,
    /// Succeed even if the value of a secret was replaced with *** in output that goes to a file or pipe
    #[arg(long)]
    masked: bool,
    /// Write the standard output of every attempt to a file or pipe, as to a terminal [default: that of one whole run]
    #[arg(long)]
    all_attempts: bool,
    /// Program and its arguments
    #[arg(required_unless_present = "image", trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    after: AfterFlags,
    #[command(flatten)]
    request: RequestFlags,
    #[command(flatten)]
    tty: TtyFlags,
}

/// What to print for a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PrintMode {
    /// Its output, as it arrives.
    Output,
    /// The same, with the standard output of only one run (R180).
    OneRun,
    /// The result of its function.
    Result,
}

pub(super) async fn run(arguments: Run, session: &Session, output: &Output) -> Result<Exit, Fault> {
    if arguments.tty.tty().is_some() {
        return in_terminal(arguments, session, output).await.map_err(own_failure);
    }
    let refuses_masked = !arguments.masked && !output.on_screen();
    let shows = if arguments.all_attempts || output.on_screen() { PrintMode::Output } else { PrintMode::OneRun };
    see_through(prepare(arguments, session, output), shows, refuses_masked, session, output).await
}

async fn in_terminal(arguments: Run, session: &Session, output: &Output) -> Result<Exit, Fault> {
    attach::require_terminal()?;
    let connected = session.connect_to_serve().await?;
    let job = arguments.job(&connected, output).await?;
    attach::start(&connected, job, output).await
}

impl Run {
    async fn job(self, connected: &Connected, output: &Output) -> Result<JobRequest, Fault> {
        let files = self.request.files.clone();
        let job = self.request.request(self.command, connected.client.server_ms())?;
        let mut job = JobRequest { after: self.after.find(connected).await?, tty: self.tty.tty(), ..job };
        files.fill(vec![&mut job], Sender::new(connected, output)).await?;
        Ok(job)
    }
}

/// Submits a job and waits for its end. Ctrl-C works from the beginning.
pub(super) async fn see_through(
    preparing: impl Future<Output = Result<(Connected, JobRequest), Fault>>,
    shows: PrintMode,
    refuses_masked: bool,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let mut stop = Stop::new().map_err(own_failure)?;
    let (connected, job) = tokio::select! {
        prepared = preparing => prepared.map_err(own_failure)?,
        () = stop.asked() => return Ok(Exit::INTERRUPTED),
    };
    advice::warn(&job, output);
    // The id is generated before the submit, so that all later messages can name the job.
    let id = connected.client.draw_job_id();
    let directory = job.working_directory.clone();
    // Such a job never succeeds, and each of its attempts is a whole run.
    let shows = if shows == PrintMode::OneRun && job.restart == Restart::Always { PrintMode::Output } else { shows };
    let mut run = Running {
        client: &connected.client,
        id,
        is_shared: false,
        directory,
        shows,
        refuses_masked,
        stop,
        session,
        output,
    };
    run.submit_and_follow(job, &connected).await.map_err(own_failure)
}

async fn prepare(arguments: Run, session: &Session, output: &Output) -> Result<(Connected, JobRequest), Fault> {
    let stdin = match arguments.no_stdin || std::io::stdin().is_terminal() {
        true => Vec::new(),
        false => input::read_large(output, Some("--no-stdin leaves it out")).await?,
    };
    let connected = session.connect().await?;
    let job = arguments.job(&connected, output).await?.stdin(stdin);
    Ok((connected, job))
}

/// A job from its submit to its end.
struct Running<'a> {
    client: &'a Client,
    id: JobId,
    /// Whether it is the unique job of another caller, which this command never cancels.
    is_shared: bool,
    /// The working directory of the request. `None` is a new directory, which is deleted with its files.
    directory: Option<String>,
    shows: PrintMode,
    /// R166: whether a program reads the output, and has not agreed to `***` in it.
    refuses_masked: bool,
    stop: Stop,
    session: &'a Session,
    output: &'a Output,
}

impl Running<'_> {
    async fn submit_and_follow(&mut self, job: JobRequest, connected: &Connected) -> Result<Exit, Fault> {
        let client = self.client;
        let output = self.output;
        let asked = self.id;
        // A refused job does not exist, so errors do not name its id. If the outcome is unknown, the error itself names
        // it.
        let submitting = client.submit_as(asked, job);
        tokio::pin!(submitting);
        let (submitted, interrupted) = tokio::select! {
            submitted = &mut submitting => (submitted?, false),
            () = self.stop.asked() => {
                // Only an accepted job can be cancelled, so wait for the answer.
                output.say(format!("job {asked} will be cancelled once it is accepted; press Ctrl-C again to let it run"));
                tokio::select! {
                    submitted = submitting => (submitted?, true),
                    () = self.stop.asked() => {
                        output.say(format!("not cancelled; it may have been accepted: quorla job info {asked}"));
                        return Ok(Exit::INTERRUPTED);
                    }
                }
            }
        };
        self.id = submitted.job_id;
        let is_own = |job: JobView| job.terms.is_some_and(|terms| !terms.unique);
        self.is_shared = submitted.existing && !client.info(self.id).await.is_ok_and(is_own);
        connected.remember(self.id);
        let session = self.session;
        let attempt = format!("wait for job {}", self.id);
        let ended = session.patiently(&attempt, self.follow(interrupted)).await;
        with_reason(client, self.id, ended).await.map_err(|fault| fault.about(self.id))
    }

    /// Prints until the end. The first Ctrl-C cancels the job, the second one detaches from it.
    async fn follow(&mut self, mut interrupted: bool) -> Result<Exit, Fault> {
        loop {
            match self.follow_one(&mut interrupted).await? {
                None => return Ok(Exit::INTERRUPTED),
                Some(JobView { continued_as: Some(next), .. }) => self.id = next,
                Some(view) => return self.finish(&view).await,
            }
        }
    }

    /// Follows one job of the chain in which a function continues. `None` if the user has detached.
    async fn follow_one(&mut self, interrupted: &mut bool) -> Result<Option<JobView>, Fault> {
        let client = self.client;
        let output = self.output;
        let id = self.id;
        let ended = watch(client, output, id, self.shows, self.is_shared);
        tokio::pin!(ended);
        if !*interrupted {
            tokio::select! {
                view = &mut ended => return view.map(Some),
                () = self.stop.asked() => {}
            }
        }
        if self.is_shared {
            output.say(format!("not cancelled, because an earlier call has started it: quorla job cancel {id}"));
            return Ok(None);
        }
        if !*interrupted {
            output.say(format!("cancelling {id}; press Ctrl-C again to detach from it"));
        }
        *interrupted = true;
        tokio::select! {
            ((), view) = futures::future::join(cancel(client, output, id, "interrupted"), ended) => view.map(Some),
            () = self.stop.asked() => {
                output.say(format!("detached; it is being cancelled: quorla job wait {id}"));
                Ok(None)
            }
        }
    }

    async fn finish(&self, job: &JobView) -> Result<Exit, Fault> {
        let output = self.output;
        warn_of_end(job, output);
        if output.is_structured() {
            let document = show::document(job, output);
            return output.document(&document).map(|()| Exit::of_run(job));
        }
        if self.shows == PrintMode::Result
            && let Some(result) = self.client.result_of(job).await?
        {
            print_result(&result, output)?;
        }
        if let Some(first) = job.cached_from.filter(|_| output.draws_progress()) {
            output.say(format!("quorla: not run again: this is the cached result of job {}", first.short()));
        }
        if let Some(words) = explain_end(job) {
            output.say(format!("quorla: job {} {words}", job.id));
        }
        if self.shows != PrintMode::Result {
            self.advise(job);
        }
        if self.refuses_masked && Exit::of_run(job) == Exit::OK {
            job.check_unmasked("--masked").map_err(Error::from)?;
        }
        Ok(Exit::of_run(job))
    }

    fn advise(&self, job: &JobView) {
        if job.saved.as_ref().is_some_and(|saved| saved.files.is_some()) && self.output.draws_progress() {
            self.output.say(format!("quorla: its files are saved: quorla file get {}", crate::file::set_of(job)));
        }
        if let Some(workspace) = job.workspace.as_deref().filter(|_| self.output.draws_progress())
            && let Some(saved) = workspace.saved
        {
            self.output.say(format!("quorla: its workspace is saved as {}@{}", workspace.name, saved.version));
        }
        let is_empty = self.directory.is_none() && !job.starts_with_files();
        let here = std::env::current_dir().unwrap_or_default();
        match advice::after_failure(job, self.directory.as_deref(), &here) {
            Some(advice) => self.output.say(advice),
            None if is_empty && job.state == JobState::Succeeded && job.saved.is_none() => {
                advice::tell_of_files(self.output)
            }
            None => {}
        }
    }
}

/// Prints the job's output until it has ended. If the reader of a pipe exits, the job is cancelled, as a local program
/// would end, unless it is shared.
async fn watch(
    client: &Client,
    output: &Output,
    job: JobId,
    shows: PrintMode,
    is_shared: bool,
) -> Result<JobView, Fault> {
    if output.is_structured() || shows == PrintMode::Result {
        let ended = patiently(output, job, async || client.wait(job, None).await);
        return Ok(saying_why(client, output, job, ended).await?);
    }
    let mut printer = Printer::new(*output, PrintOptions::default());
    printer.one_run = (shows == PrintMode::OneRun).then(OneRun::default);
    let printed = saying_why(client, output, job, print_all(client, output, &mut printer, job)).await;
    if let Err(fault) = &printed
        && fault.silent
        && !is_shared
    {
        cancel(client, output, job, "the reader of its output has exited").await;
    }
    printed
}

async fn print_all(client: &Client, output: &Output, printer: &mut Printer, job: JobId) -> Result<JobView, Fault> {
    let mut following = client.follow(job, FollowFrom::default());
    let mut told = false;
    let mut lacking = None;
    while let Some(followed) = following.next().await {
        match followed {
            Ok(Followed::Record(record)) => printer.record(&record).await?,
            Ok(Followed::Gap(gap)) => {
                if printer.gap(client, job, &gap).await? {
                    lacking = Some(gap.attempt);
                }
            }
            Ok(Followed::AttemptEnded { attempt }) => printer.attempt_ended(client, job, attempt).await,
            Ok(Followed::CaughtUp) => {}
            Ok(Followed::Ended(view)) => {
                let view = complete(*view, lacking)?;
                if let Some(run) = &mut printer.one_run {
                    check_one_run(run, &view, output)?;
                }
                return Ok(view);
            }
            Err(error) if passes_by_waiting(&error) => {
                if !std::mem::replace(&mut told, true) {
                    output.say(format!("quorla: still waiting for job {job}: {error}"));
                }
            }
            Err(error) => return Err(error.into()),
        }
    }
    unreachable!("following a job ends with its end or with an error")
}

/// Fails if the job succeeded but some of its output is missing, because a script that reads a pipe relies on the exit
/// code. Gaps in earlier attempts are only reported.
fn complete(job: JobView, lacking: Option<u32>) -> Result<JobView, Fault> {
    let succeeded = Exit::of_run(&job) == Exit::OK;
    if !succeeded || lacking.is_none_or(|attempt| attempt != job.attempts_total) {
        return Ok(job);
    }
    let message = format!("print the output of job {}: it succeeded, and some of its output is missing", job.id);
    let hint = if job.cached_from.is_some() {
        "Its result is from the cache. Run it again with --no-cache."
    } else {
        KEEP_MORE
    };
    Err(Fault::new(Exit::RUN_FAILED, "output_incomplete", message).hint(hint))
}

/// R180: fails if the job succeeded, but its last attempt has not printed what was written. A failed job keeps its exit code.
fn check_one_run(run: &mut OneRun, job: &JobView, output: &Output) -> Result<(), Fault> {
    if job.cached_from.is_none() {
        run.turn_to(job.attempts_total);
    }
    let Some(attempt) = run.differing_attempt() else { return Ok(()) };
    let why =
        format!("attempt {attempt} has printed something else than an earlier one, whose output was already written");
    let command = format!("quorla job logs {} --attempt {attempt}", job.id);
    if Exit::of_run(job) != Exit::OK {
        output.say(format!("quorla: {why}; see {command}"));
        return Ok(());
    }
    let message = format!("print the output of job {}: it succeeded, but {why}", job.id);
    Err(Fault::new(Exit::RUN_FAILED, "output_incomplete", message)
        .hint(format!("Get the whole output with: {command}. For a log of every attempt, add --all-attempts.")))
}

async fn cancel(client: &Client, output: &Output, job: JobId, why: &str) {
    let cancel = async || client.cancel_with(job, Some(why.to_owned()), None).await;
    match patiently(output, job, cancel).await {
        // The job has ended before it could be cancelled.
        Err(Error::Refused(body)) if body.code == ErrorCode::JobHasEnded => {}
        Err(error) => output.fault(&Fault::from(error).about(job)),
        Ok(_) => {}
    }
}

/// Repeats a request while the cluster can't be reached or has no quorum. The job continues meanwhile.
async fn patiently<T>(output: &Output, job: JobId, ask: impl AsyncFn() -> Result<T, Error>) -> Result<T, Error> {
    let mut told = false;
    loop {
        match ask().await {
            Err(error) if passes_by_waiting(&error) => {
                if !std::mem::replace(&mut told, true) {
                    output.say(format!("quorla: still waiting for job {job}: {error}"));
                }
            }
            answer => return answer,
        }
    }
}

#[cfg(test)]
mod tests {
    use quorla_client::{Error, ErrorBody, ErrorCode, JobId};

    use super::{Exit, Fault, Output, own_failure, patiently};

    #[test]
    fn own_failures_end_with_125() {
        assert_eq!(own_failure(Fault::usage("x")).exit, Exit(125));
    }

    #[tokio::test]
    async fn an_outage_is_waited_through_and_a_refusal_is_not() {
        let job = JobId::from_parts(1, 1);
        let outage = || Error::Unavailable {
            attempted: "wait",
            addresses: String::new(),
            reason: String::new(),
            has_failed_handshake: false,
        };
        let quorum = || Error::NotNow(Box::new(ErrorBody::new(ErrorCode::NoQuorum, "no majority")));
        let answers = std::cell::RefCell::new(vec![Ok(7), Err(quorum()), Err(outage())]);
        let ask = async || answers.borrow_mut().pop().unwrap();
        assert_eq!(patiently(&Output::new(None), job, ask).await.unwrap(), 7);

        let gone = async || Err::<(), _>(ErrorBody::new(ErrorCode::NotFound, "no such job").into());
        assert!(matches!(patiently(&Output::new(None), job, gone).await, Err(Error::Refused(_))));
    }

    #[test]
    fn a_failure_names_its_job_once() {
        let job = JobId::from_parts(1, 1);
        assert_eq!(Fault::usage("x").about(job).details, [format!("job {job}")]);
        assert_eq!(Fault::usage(format!("wait for {job}")).about(job).details, Vec::<String>::new());
    }
}
