//! Attempts that do what the test says, in the place of processes.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use futures::{FutureExt, future::BoxFuture};
use quorla_actors::{
    holdings::KillHow,
    kind::{Attempt, Killer, Kind},
    messages::Start,
};
use quorla_ledger::{
    ids::{Fence, TeamId},
    outcome::{AttemptEnd, Exit, Tails, Usage},
    spec::{Backoff, Demand, JobSpec, Kill, Program, Resources, RetryPolicy, Timeouts},
    units::Millis,
};
use tokio::sync::{oneshot, watch};

/// The program that makes the Agent fail, on its first attempt only.
pub(crate) const CRASHES_AGENT: &str = "crash-agent";
/// The program that makes the Agent fail, always.
pub(crate) const ALWAYS_CRASHES_AGENT: &str = "always-crash-agent";
/// The program that makes the Executor fail, on its first attempt only.
pub(crate) const CRASHES_EXECUTOR: &str = "crash-executor";

/// What was seen of one attempt.
#[derive(Clone, Debug)]
pub(crate) struct ObservedAttempt {
    pub(crate) start: Start,
    pub(crate) node: String,
    pub(crate) kills: Vec<KillHow>,
}

/// The kind of a node.
#[derive(Clone, Default)]
pub(crate) struct Scripted {
    shared: Arc<ScriptedInner>,
}

#[derive(Default)]
struct ScriptedInner {
    running: Mutex<BTreeMap<Fence, oneshot::Sender<Exit>>>,
    seen: watch::Sender<BTreeMap<Fence, ObservedAttempt>>,
}

impl Scripted {
    /// Waits until an attempt was seen that is as asked for.
    pub(crate) async fn until(&self, mut wanted: impl FnMut(&ObservedAttempt) -> bool) -> ObservedAttempt {
        let mut watched = self.shared.seen.subscribe();
        let seen = watched.wait_for(|seen| seen.values().any(&mut wanted)).await.unwrap().clone();
        seen.into_values().find(wanted).unwrap()
    }

    /// The attempt ends like this.
    pub(crate) fn finish(&self, fence: Fence, exit: Exit) {
        let running = self.shared.running.lock().unwrap().remove(&fence);
        running.expect("it runs").send(exit).unwrap();
    }
}

impl Kind for Scripted {
    fn start(&self, start: Box<Start>, node: &str) -> Box<dyn Attempt> {
        let program = start.work.program.command[0].as_str();
        assert!(program != ALWAYS_CRASHES_AGENT, "scripted");
        assert!(program != CRASHES_AGENT || start.number > 1, "scripted");
        let panics = program == CRASHES_EXECUTOR && start.number == 1;
        let (sender, receiver) = oneshot::channel();
        let fence = start.order.fence;
        self.shared.running.lock().unwrap().insert(fence, sender);
        let seen = ObservedAttempt { start: *start, node: node.to_owned(), kills: Vec::new() };
        self.shared.seen.send_modify(|all| drop(all.insert(fence, seen)));
        Box::new(ScriptedAttempt { fence, shared: Arc::clone(&self.shared), receiver: Some(receiver), panics })
    }

    fn lease_until(&self, _: Millis) {}

    fn running(&self) -> usize {
        self.shared.running.lock().unwrap().len()
    }

    fn gone(&self) -> BoxFuture<'static, ()> {
        std::future::pending().boxed()
    }
}

struct ScriptedAttempt {
    fence: Fence,
    shared: Arc<ScriptedInner>,
    receiver: Option<oneshot::Receiver<Exit>>,
    panics: bool,
}

impl Attempt for ScriptedAttempt {
    fn killer(&self) -> Box<dyn Killer> {
        Box::new(ScriptedKiller { fence: self.fence, shared: Arc::clone(&self.shared) })
    }

    fn wait(mut self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        async move {
            assert!(!self.panics, "scripted");
            let receiver = self.receiver.take().unwrap();
            let exit = receiver.await.unwrap();
            Some((AttemptEnd::new(exit, Usage::default()), Tails::default()))
        }
        .boxed()
    }
}

impl Drop for ScriptedAttempt {
    fn drop(&mut self) {
        self.shared.running.lock().unwrap().remove(&self.fence);
    }
}

struct ScriptedKiller {
    fence: Fence,
    shared: Arc<ScriptedInner>,
}

impl Killer for ScriptedKiller {
    fn kill(&self, how: KillHow) {
        self.shared.seen.send_modify(|all| all.get_mut(&self.fence).unwrap().kills.push(how));
        if let Some(running) = self.shared.running.lock().unwrap().remove(&self.fence) {
            let _ = running.send(Exit::Signal(15));
        }
    }

    fn is_alive(&self) -> bool {
        self.shared.running.lock().unwrap().contains_key(&self.fence)
    }
}

/// A job that runs this scripted program in one slot.
pub(crate) fn spec(program: &str) -> JobSpec {
    JobSpec {
        name: "job".to_owned(),
        queue: "default".to_owned(),
        priority: 50,
        program: Program { stdin: "input".into(), ..Program::new([program]) },
        demand: Demand {
            resources: Resources { slots: 1, ..Resources::default() },
            constraints: Vec::new(),
            node: None,
            code: None,
            is_suspect: false,
            team: TeamId::DEFAULT,
        },
        retry: RetryPolicy {
            attempts_max: 1,
            backoff: Backoff::Fixed { delay_ms: 0 },
            jitter_percent: 0,
            retryable_exit_codes: Vec::new(),
        },
        timeouts: Timeouts { attempt_ms: Some(3_600_000), ..Timeouts::default() },
        not_before_ms: None,
        kill: Kill { signal: 15, grace: Millis(1_000) },
        output_tail_bytes: 8_192,
        ..JobSpec::default()
    }
}
