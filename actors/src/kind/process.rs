//! Attempts as processes of the operating system, through the node's warden.
//!
//! Translates between the ledger's words and the process agent's; decides nothing.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, PoisonError},
};

use futures::{FutureExt, future::BoxFuture};
use quorla_api::{ChosenResources, SecretValue};
use quorla_ledger::{
    ids::{Fence, JobId},
    outcome::{AttemptEnd, Exit, StartFailure, Tail, Tails, Usage},
    spec::Kill,
    units::{Bytes, Millis},
};

use super::{Attempt, Killer, Kind};
use crate::{
    holdings::KillHow,
    messages::Start,
    output::OutputStore,
    process::{
        agent::{self, ProcessAgent, ProcessError, SpecRefusal},
        mask::Mask,
        outcome::{self, ProcessOutcome, SpawnFailureKind},
        spec::{Identity, ProcessSpec},
    },
    terminal::{self, Terminals},
};

use postponed::Postponed;
use session::Session;

mod postponed;
mod session;

const FORCE: i32 = libc::SIGKILL;

/// What lets the program of an attempt reach the cluster.
pub trait Access: fmt::Debug + Send + Sync {
    /// Opens it for an attempt that has these secrets. Returns the variables that tell the program how to connect.
    fn open(&self, job: JobId, fence: Fence, secrets: Vec<SecretValue>) -> Vec<(String, String)>;

    /// The attempt is over.
    fn close(&self, fence: Fence);
}

/// Where attempts get their secrets.
pub trait Secrets: fmt::Debug + Send + Sync {
    /// The variables that the job of this attempt names in `secrets`, with their values.
    fn fetch(&self, job: JobId, fence: Fence) -> BoxFuture<'_, Result<Vec<(String, SecretValue)>, NoSecrets>>;
}

/// Why an attempt did not get its secrets, with a message for users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoSecrets {
    /// One does not exist, or can't be decrypted. The attempt fails.
    Missing(String),
    /// They can't be fetched now. Asking again may help.
    Unavailable(String),
}

/// The `process` kind. Clones share it.
#[derive(Clone, Debug)]
pub struct Processes {
    agent: Arc<ProcessAgent>,
    output: Arc<OutputStore>,
    terminals: Terminals,
    chosen: Arc<Mutex<BTreeMap<Fence, ChosenResources>>>,
    access: Arc<dyn Access>,
    secrets: Arc<dyn Secrets>,
}

impl Processes {
    /// Runs attempts through this agent, keeps their output there, and lets their programs reach the cluster like this.
    pub fn new(
        agent: Arc<ProcessAgent>,
        output: Arc<OutputStore>,
        access: Arc<dyn Access>,
        secrets: Arc<dyn Secrets>,
    ) -> Self {
        Self { agent, output, terminals: Terminals::default(), chosen: Arc::default(), access, secrets }
    }

    /// The terminals of its sessions.
    #[must_use]
    pub fn terminals(&self) -> Terminals {
        self.terminals.clone()
    }

    /// Gives an attempt counted resources that no other one has, and access to the cluster. The ledger assigns no more resources
    /// than there are.
    fn provide(&self, start: &Start, secrets: &[(String, SecretValue)]) -> Provided {
        let (all, fence) = (Arc::clone(&self.chosen), start.order.fence);
        let mut others = all.lock().unwrap_or_else(PoisonError::into_inner);
        let chosen = start.work.counted_resources.choose(others.values());
        let mut variables: Vec<(String, String)> = chosen.variables().collect();
        others.insert(fence, chosen);
        drop(others);
        let values = secrets.iter().map(|(_, value)| value.clone()).collect();
        variables.extend(self.access.open(start.order.job, fence, values));
        Provided { all, access: Arc::clone(&self.access), fence, variables }
    }

    fn run(
        &self,
        start: &Start,
        node: &str,
        secrets: &[(String, SecretValue)],
    ) -> Result<Box<dyn Attempt>, ProcessError> {
        let provided = self.provide(start, secrets);
        let Start { order, work, .. } = start;
        let mut spec = spec(start, node, &provided.variables, secrets);
        let mut pump = None;
        if let Some(tty) = &work.tty {
            let mask = Mask::new(secrets.iter().map(|(_, value)| value));
            let (opened, of_program) = self.terminals.open(order.fence, tty, mask).map_err(ProcessError::MakePipes)?;
            for (name, value) in terminal::VARIABLES {
                spec.program.env.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
            spec.tty = Some(Arc::new(of_program));
            pump = Some(opened);
        }
        let attempt = match self.agent.run(spec) {
            Ok(attempt) => attempt,
            Err(error @ ProcessError::MakePipes(_)) => return Err(error),
            Err(ProcessError::WardenIsGone) => return Ok(Box::new(NeverStarted { end: None })),
            Err(error) => return Ok(Box::new(NeverStarted { end: Some(not_started(&error)) })),
        };
        if let Some((pump, tty)) = pump.zip(work.tty.as_ref()) {
            let recorder = tty.record.then(|| self.output.begin(order.job, order.fence));
            return Ok(Box::new(Session { attempt, kill: work.kill, pump, recorder, provided }));
        }
        let recorder = self.output.begin(order.job, order.fence);
        let unwritten = recorder.failed().boxed();
        Ok(Box::new(Process { attempt: attempt.recorded_by(recorder), kill: work.kill, unwritten, provided }))
    }
}

impl Kind for Processes {
    fn start(&self, start: Box<Start>, node: &str) -> Box<dyn Attempt> {
        if start.work.has_secrets {
            return Box::new(Postponed::new(self.clone(), start, node));
        }
        self.run(&start, node, &[]).unwrap_or_else(|error| {
            tracing::warn!(job = %start.order.job, %error, "an attempt waits until it can be started");
            Box::new(Postponed::new(self.clone(), start, node))
        })
    }

    fn lease_until(&self, boot_time: Millis) {
        self.agent.set_lease_deadline(boot_time.0);
        // Renewals come every few seconds, so this needs no timer of its own.
        self.terminals.forget_ended();
    }

    fn running(&self) -> usize {
        self.agent.running()
    }

    fn gone(&self) -> BoxFuture<'static, ()> {
        self.agent.gone().boxed()
    }
}

struct Process {
    attempt: agent::Attempt,
    kill: Kill,
    /// Resolves when its output can't be written any more.
    unwritten: BoxFuture<'static, String>,
    provided: Provided,
}

/// What an attempt has until this is dropped: counted resources, and access to the cluster.
struct Provided {
    all: Arc<Mutex<BTreeMap<Fence, ChosenResources>>>,
    access: Arc<dyn Access>,
    fence: Fence,
    /// What tells its program about them.
    variables: Vec<(String, String)>,
}

impl Drop for Provided {
    fn drop(&mut self) {
        self.access.close(self.fence);
        self.all.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.fence);
    }
}

impl Attempt for Process {
    fn killer(&self) -> Box<dyn Killer> {
        Box::new(ProcessKiller { killer: self.attempt.killer(), kill: self.kill })
    }

    fn wait(self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        let killer = ProcessKiller { killer: self.attempt.killer(), kill: self.kill };
        let Self { attempt, unwritten, provided, .. } = *self;
        async move {
            let _provided = provided;
            let waiting = attempt.wait();
            tokio::pin!(waiting);
            tokio::select! {
                outcome = &mut waiting => ended(outcome),
                // R22: it ends the attempt, never the node.
                _ = unwritten => {
                    killer.kill(KillHow::WithGrace);
                    ended(waiting.await)
                }
            }
        }
        .boxed()
    }
}

struct ProcessKiller {
    killer: agent::Killer,
    kill: Kill,
}

impl Killer for ProcessKiller {
    fn kill(&self, how: KillHow) {
        let (signal, grace) = match how {
            KillHow::WithGrace => (i32::from(self.kill.signal), self.kill.grace),
            KillHow::WithoutGrace | KillHow::Now => (FORCE, Millis(0)),
        };
        if self.killer.kill(signal, grace.0).is_err() {
            self.killer.kill(FORCE, grace.0).expect("every system knows SIGKILL");
        }
    }

    fn is_alive(&self) -> bool {
        self.killer.is_out()
    }
}

struct NeverStarted {
    /// `None` if no attempt can be started any more.
    end: Option<AttemptEnd>,
}

impl Attempt for NeverStarted {
    fn killer(&self) -> Box<dyn Killer> {
        Box::new(NothingToKill)
    }

    fn wait(self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        std::future::ready(self.end.map(|end| (end, Tails::default()))).boxed()
    }
}

struct NothingToKill;

impl Killer for NothingToKill {
    fn kill(&self, _: KillHow) {}

    fn is_alive(&self) -> bool {
        false
    }
}

fn spec(start: &Start, node: &str, variables: &[(String, String)], secrets: &[(String, SecretValue)]) -> ProcessSpec {
    let (order, work) = (&start.order, &start.work);
    let mut program = work.program.clone();
    program.env.extend(variables.iter().cloned());
    ProcessSpec {
        identity: Identity {
            job_id: order.job.to_string(),
            attempt: start.number,
            fence: order.fence.0,
            array_index: work.array_index.map(u64::from),
            deadline_unix_ms: start.deadline.map(|deadline| deadline.0),
            node: node.to_owned(),
        },
        program,
        secrets: secrets.to_vec(),
        output_tail_bytes: work.output_tail_bytes,
        tty: None,
    }
}

/// What could not even be handed to the warden. A machine short of something is no verdict on the job.
fn not_started(error: &ProcessError) -> AttemptEnd {
    let exit = match error {
        ProcessError::Refused(refusal) => {
            let cause = match refusal {
                SpecRefusal::LimitIsUnsupported { .. } => StartFailure::Limit,
                SpecRefusal::UserCannotBeChanged { .. }
                | SpecRefusal::UserIsUnknown(_)
                | SpecRefusal::UserIsNotAllowed(_) => StartFailure::User,
                _ => StartFailure::Machine,
            };
            Exit::NotStarted { cause, message: error.to_string() }
        }
        _ => Exit::GivenUp,
    };
    AttemptEnd::new(exit, Usage::default())
}

fn ended(outcome: ProcessOutcome) -> Option<(AttemptEnd, Tails)> {
    let wall = outcome.ended_boot_ms.zip(outcome.started_boot_ms).map(|(end, start)| Millis(end).since(Millis(start)));
    let usage = Usage {
        wall: wall.unwrap_or_default(),
        user: Millis(outcome.usage.user_ms),
        system: Millis(outcome.usage.system_ms),
        rss_max: Bytes(outcome.usage.max_rss_bytes),
    };
    let tails = Tails { stdout: tail(outcome.stdout), stderr: tail(outcome.stderr) };
    let exit = match (exit(outcome.exit)?, outcome.unrecorded) {
        (exit @ (Exit::GivenUp | Exit::DirectoryFull { .. }), _) => exit,
        (_, Some(message)) => Exit::OutputFailed { message },
        (exit, None) => exit,
    };
    Some((AttemptEnd::new(exit, usage), tails))
}

/// `None` if the attempt ended together with the warden.
fn exit(exit: outcome::Exit) -> Option<Exit> {
    let byte = |number: i32| u8::try_from(number).unwrap_or(u8::MAX);
    Some(match exit {
        outcome::Exit::Exited(code) => Exit::Code(byte(code)),
        outcome::Exit::Signaled(signal) => Exit::Signal(byte(signal)),
        outcome::Exit::SpawnFailed(failure) => {
            let cause = match failure.kind {
                SpawnFailureKind::NotFound => StartFailure::NotFound,
                SpawnFailureKind::NotExecutable => StartFailure::NotExecutable,
                SpawnFailureKind::WorkingDirectory => StartFailure::WorkingDir,
                SpawnFailureKind::Resources => StartFailure::Machine,
                SpawnFailureKind::Limit => StartFailure::Limit,
                SpawnFailureKind::User => StartFailure::User,
            };
            Exit::NotStarted { cause, message: failure.message }
        }
        outcome::Exit::OutOfMemory => Exit::OutOfMemory,
        outcome::Exit::MachineOutOfMemory => {
            tracing::warn!("an attempt was killed because the machine ran out of memory; its job runs again");
            Exit::GivenUp
        }
        outcome::Exit::DirectoryFull(message) => Exit::DirectoryFull { message },
        outcome::Exit::Lapsed => Exit::GivenUp,
        outcome::Exit::WardenGone => return None,
    })
}

fn tail(tail: outcome::Tail) -> Tail {
    let dropped = Bytes(tail.dropped_bytes());
    Tail { bytes: tail.bytes, dropped }
}
