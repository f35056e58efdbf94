//! The commands that `job exec` runs inside the attempts of this node (R127).
//!
//! ```text
//! state    what a command and its client have sent each other, by offsets. Pure
//! run      starts a command, and moves bytes between its streams and that state
//! ```
//!
//! Input and output stay in memory (R23). This module does not check who may open a command: the node that was asked has
//! done that. Afterwards only that principal can use it.

mod run;
mod state;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_api::{
    ExecCommand, ExecInput, ExecOutput, RequestId,
    limits::{EXEC_ABANDONED_MS, EXEC_WAIT_MS, EXECS_PER_ATTEMPT_MAX, EXECS_PER_NODE_MAX},
    words::shell_words,
};
use quorla_ledger::ids::{Fence, JobId, Principal};
use quorla_processes::agent::Door;
use serde::{Deserialize, Serialize};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, timeout, timeout_at},
};

use state::State;

/// Ended commands whose last answer is kept, in case it was lost.
const ENDED_KEPT_MAX: usize = 2_048;
/// How long the answer to keystrokes waits for their echo, which saves a round trip.
const ECHO_WITHIN: Duration = Duration::from_millis(20);
/// Bytes of a command in the audit log.
const SHOWN_BYTES_MAX: usize = 800;

/// All such commands of a node. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Execs {
    doors: watch::Sender<BTreeMap<Fence, Door>>,
    all: Arc<Mutex<BTreeMap<RequestId, Exec>>>,
}

/// Who uses a command, and in which job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecOwner {
    /// The sender of its requests.
    pub principal: Principal,
    /// The job.
    pub job: JobId,
}

/// What a node is asked about its commands. New variants come last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExecQuestion {
    /// Prepares a command, which starts with its first exchange.
    Open {
        /// Its id, which can't be guessed.
        exec: RequestId,
        /// Who may use it.
        owner: ExecOwner,
        /// The attempt.
        fence: Fence,
        /// The command, which has passed its check.
        command: ExecCommand,
        /// How long to wait for the attempt's start.
        within_ms: u64,
    },
    /// Takes input, and waits for output.
    Exchange(ExecOwner, ExecInput),
}

/// The answer to an [`ExecQuestion`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExecAnswer {
    /// To `Open`: the command for the audit log, with the attempt's secrets masked.
    Opened(String),
    /// To `Open`: the attempt has no process yet, or none any more.
    AttemptIsNotRunning,
    /// To `Open`: it has as many commands as allowed.
    AttemptIsFull,
    /// To `Open`: so has the node.
    NodeIsFull,
    /// To `Exchange`.
    Output(ExecOutput),
    /// To `Exchange`: this owner has no such command here.
    ExecIsUnknown,
    /// To `Exchange`: an offset is not one that the node has given.
    OffsetIsWrong,
}

/// One command. Dropping it kills it by force.
struct Exec {
    owner: ExecOwner,
    fence: Fence,
    /// Until its first exchange.
    unstarted: Option<(Door, ExecCommand)>,
    has_terminal: bool,
    state: watch::Sender<State>,
    asked_at: Instant,
    task: JoinSet<()>,
}

impl ExecQuestion {
    /// For how long the node may wait before it answers.
    #[must_use]
    pub const fn within_ms(&self) -> u64 {
        match self {
            Self::Open { within_ms, .. } => *within_ms,
            Self::Exchange(..) => EXEC_WAIT_MS,
        }
    }
}

impl Execs {
    /// Lets commands enter an attempt that has started.
    pub(crate) fn admit(&self, fence: Fence, door: Door) {
        self.doors.send_modify(|doors| drop(doors.insert(fence, door)));
    }

    /// The attempt has ended. Clients can still fetch the last output of its commands.
    pub(crate) fn close(&self, fence: Fence) {
        self.doors.send_modify(|doors| drop(doors.remove(&fence)));
    }

    /// Kills and forgets the commands whose clients are gone.
    pub(crate) fn forget_abandoned(&self) {
        self.all().retain(|_, exec| exec.asked_at.elapsed() < Duration::from_millis(EXEC_ABANDONED_MS));
    }

    /// Cancelling it loses nothing.
    pub(crate) async fn answer(&self, question: ExecQuestion) -> ExecAnswer {
        let within = Duration::from_millis(question.within_ms().min(EXEC_WAIT_MS));
        match question {
            ExecQuestion::Open { exec, owner, fence, command, .. } => match self.door(fence, within).await {
                Some(door) => self.open(exec, Exec::new(owner, fence, door, command)),
                None => ExecAnswer::AttemptIsNotRunning,
            },
            ExecQuestion::Exchange(owner, input) => match self.touch(owner, input.exec) {
                Some((state, linger)) => exchange(&state, &input, within, linger).await,
                None => ExecAnswer::ExecIsUnknown,
            },
        }
    }

    /// The ledger has an attempt before its node has fetched its files.
    async fn door(&self, fence: Fence, within: Duration) -> Option<Door> {
        let mut doors = self.doors.subscribe();
        let doors = timeout(within, doors.wait_for(|doors| doors.contains_key(&fence))).await.ok()?.ok()?;
        doors.get(&fence).cloned()
    }

    fn open(&self, id: RequestId, exec: Exec) -> ExecAnswer {
        let shown = exec.unstarted.as_ref().map(|(door, command)| shown(door, command)).unwrap_or_default();
        let mut all = self.all();
        // A question that was given up can arrive after its repetition, when the command has already started.
        if all.get(&id).is_some_and(|known| known.fence >= exec.fence) {
            return ExecAnswer::Opened(shown);
        }
        all.remove(&id);
        let open: Vec<Fence> = all.values().filter(|other| !other.is_over()).map(|other| other.fence).collect();
        if open.iter().filter(|fence| **fence == exec.fence).count() >= EXECS_PER_ATTEMPT_MAX {
            return ExecAnswer::AttemptIsFull;
        }
        if open.len() >= EXECS_PER_NODE_MAX {
            return ExecAnswer::NodeIsFull;
        }
        if all.len() - open.len() >= ENDED_KEPT_MAX
            && let Some(oldest) = all.iter().find(|(_, other)| other.is_over()).map(|(id, _)| *id)
        {
            all.remove(&oldest);
        }
        all.insert(id, exec);
        ExecAnswer::Opened(shown)
    }

    /// Starts the command unless it has started. Returns its state, and how long to wait for output once input is taken.
    fn touch(&self, owner: ExecOwner, id: RequestId) -> Option<(watch::Sender<State>, Duration)> {
        let mut all = self.all();
        let exec = all.get_mut(&id).filter(|exec| exec.owner == owner)?;
        exec.asked_at = Instant::now();
        if let Some((door, command)) = exec.unstarted.take() {
            exec.task.spawn(run::run(door, command, exec.state.clone()));
        }
        Some((exec.state.clone(), if exec.has_terminal { ECHO_WITHIN } else { Duration::ZERO }))
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<RequestId, Exec>> {
        self.all.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Exec {
    fn new(owner: ExecOwner, fence: Fence, door: Door, command: ExecCommand) -> Self {
        Self {
            owner,
            fence,
            has_terminal: command.tty.is_some(),
            unstarted: Some((door, command)),
            state: watch::Sender::default(),
            asked_at: Instant::now(),
            task: JoinSet::new(),
        }
    }

    fn is_over(&self) -> bool {
        self.state.borrow().is_over()
    }
}

/// Answers once there is output or the end, once the client can send more input, or when a newer exchange has come.
async fn exchange(state: &watch::Sender<State>, input: &ExecInput, within: Duration, linger: Duration) -> ExecAnswer {
    let mut deadline = Instant::now() + within;
    let mut changes = state.subscribe();
    let mut turn = None;
    state.send_modify(|state| turn = state.begin_exchange(input));
    let Some(turn) = turn else { return ExecAnswer::OffsetIsWrong };
    loop {
        state.send_if_modified(|state| state.take_input(input));
        {
            let state = changes.borrow_and_update();
            let is_due =
                if input.write_only { state.has_taken(input) } else { state.has_news() || state.turn() != turn };
            if is_due {
                break;
            }
            if !input.stdin.is_empty() && !input.stdin_ends && state.has_taken(input) {
                deadline = deadline.min(Instant::now() + linger);
            }
        }
        if Instant::now() >= deadline || timeout_at(deadline, changes.changed()).await.is_err() {
            break;
        }
    }
    let output = state.borrow().output(input);
    output.map_or(ExecAnswer::OffsetIsWrong, ExecAnswer::Output)
}

/// Each word is masked by itself, because quoting would change how a secret is written.
fn shown(door: &Door, command: &ExecCommand) -> String {
    let mut words = command.command.clone();
    if let Some(mask) = door.mask() {
        words.iter_mut().for_each(|word| mask.hide_in(word));
    }
    let mut shown = shell_words(&words);
    if shown.len() > SHOWN_BYTES_MAX {
        shown.truncate(shown.floor_char_boundary(SHOWN_BYTES_MAX));
        shown.push_str(" [cut]");
    }
    shown
}
