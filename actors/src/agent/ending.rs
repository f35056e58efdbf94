//! Ends a node's epoch: the node takes no new jobs, running attempts get time to finish, and the rest are moved.
//!
//! The node is excluded from placement first. As with a drain, a moved attempt counts neither as failed nor as lost.

use std::{sync::Arc, time::Duration};

use futures::future::BoxFuture;
use quorla_ledger::{
    codec::encode_command,
    command::Command,
    ids::Fence,
    ledger::Ledger,
    outcome::{AttemptEnd, Exit, Tails},
    units::Millis,
};
use ractor::{ActorRef, RpcReplyPort, rpc::CallResult};
use tokio::time::{Instant, sleep, timeout};

use super::{AgentMessage, AgentState, Draining};
use crate::{
    holdings::{KillHow, Output},
    replica::{Leader, inspect},
};

/// How long the ledger may take to record that the running attempts are moved.
const YIELD_MAX: Duration = Duration::from_secs(2);
/// How long killing the last attempts, reporting them and ending the epoch may take.
const FORCE_MAX: Duration = Duration::from_secs(2);
/// The pause before an unanswered `RetireNode` is proposed again.
const RETIRE_PAUSE: Duration = Duration::from_millis(100);
/// How long a call that its worker gave back waits for `RetireNode` to be recorded.
const GIVE_BACK_MAX: Duration = Duration::from_secs(1);

/// Tells an Agent to accept no new attempts, and gives the running ones time to finish. Then it waits for `before_move`, and
/// moves the rest. All waiting ends at `deadline`.
pub(crate) async fn rest(agent: &ActorRef<AgentMessage>, deadline: Instant, before_move: impl Future<Output = ()>) {
    let time_left = || Some(deadline.saturating_duration_since(Instant::now())).filter(|left| !left.is_zero());
    if let Some(left) = time_left()
        && !is_done(agent, AgentMessage::Rest, left).await
    {
        tracing::info!("attempts that still run are moved to other nodes");
    }
    if let Some(left) = time_left() {
        // At the deadline, the attempts are moved in any case.
        let _ = timeout(left, before_move).await;
    }
    if !is_done(agent, AgentMessage::Yield, YIELD_MAX).await {
        tracing::warn!("the moved attempts count as lost, because the ledger did not answer");
    } else if let Some(left) = time_left() {
        // R83: instances that have stayed until now get their grace period.
        is_done(agent, AgentMessage::Rest, left).await;
    }
}

/// Tells an Agent to stop all its attempts and end its epoch. Returns whether it finished in time.
pub(crate) async fn drain(agent: &ActorRef<AgentMessage>, patience: Duration) -> bool {
    is_done(agent, AgentMessage::Drain, patience).await
}

/// After a [`drain`] that took too long: kills the attempts without grace. Returns whether that has ended the epoch. Their jobs
/// then move at once, and not only when the lease has expired.
pub(crate) async fn force(agent: &ActorRef<AgentMessage>) -> bool {
    is_done(agent, AgentMessage::Force, FORCE_MAX).await
}

/// Tells an Agent once no attempt can run any more.
pub(super) async fn follow_kind(agent: ActorRef<AgentMessage>, gone: BoxFuture<'static, ()>) {
    gone.await;
    // An Agent that has stopped needs no notice.
    let _ = agent.cast(AgentMessage::Gone(None));
}

async fn is_done(
    agent: &ActorRef<AgentMessage>,
    ask: fn(RpcReplyPort<()>) -> AgentMessage,
    patience: Duration,
) -> bool {
    matches!(agent.call(ask, Some(patience)).await, Ok(CallResult::Success(())))
}

impl AgentState {
    /// Stops accepting attempts, and answers once none is running.
    pub(super) fn rest(&mut self, reply: RpcReplyPort<()>) {
        self.resting.push(reply);
        self.retire();
    }

    /// Answers the waiting caller once the ledger assigns nothing more to this node. That is also true if there is no
    /// leader or the node has no epoch. A leader without a majority still considers itself the leader, and loses its
    /// epoch when its lease expires. Instances that the node must stop itself are not waited for (R83).
    pub(super) fn answer_when_idle(&mut self) {
        if self.resting.is_empty() {
            return;
        }
        let key = self.arguments.settings.key;
        let is_idle = |ledger: &Ledger| {
            let node = ledger.node_by_key(&key);
            node.is_none_or(|node| node.record().retiring && node.held().is_empty())
        };
        let replica = &*self.arguments.replica;
        let gets_nothing = self.holdings.tenure().is_none() || replica.leadership().borrow().leader == Leader::Nobody;
        let has_rested = match self.holdings.is_empty() {
            true => gets_nothing || inspect(replica, is_idle),
            false => inspect(replica, |ledger| ledger.leaves_instances_to(&key)),
        };
        if has_rested {
            for reply in self.resting.drain(..) {
                let _ = reply.send(());
            }
        }
    }

    /// Stops and requeues the running attempts. Answers once the ledger has recorded that, or can't record it.
    pub(super) fn yield_all(&mut self, reply: RpcReplyPort<()>) {
        let Some((node, epoch)) = self.holdings.tenure() else {
            let _ = reply.send(());
            return;
        };
        let replica = Arc::clone(&self.arguments.replica);
        self.tasks.spawn(async move {
            for command in [Command::RetireNode { node, epoch }, Command::StopDrained { node }] {
                if replica.propose(encode_command(&command)).await.is_err() {
                    tracing::debug!(node = node.0, "the request to move this node's attempts got no answer");
                }
            }
            let _ = reply.send(());
        });
    }

    /// Excludes this epoch from placement, because jobs that are assigned while it ends would be lost.
    pub(super) fn retire(&mut self) {
        let Some((node, epoch)) = self.holdings.tenure() else { return };
        let replica = Arc::clone(&self.arguments.replica);
        let retired = self.retired.clone();
        self.tasks.spawn(async move {
            // A refusal means that the epoch is already over.
            while replica.propose(encode_command(&Command::RetireNode { node, epoch })).await.is_err() {
                tracing::debug!(node = node.0, "the request to retire this node got no answer, and is repeated");
                sleep(RETIRE_PAUSE).await;
            }
            retired.send_replace(true);
        });
    }

    /// Kills an attempt.
    pub(super) fn kill(&self, fence: Fence, how: KillHow) {
        if let Some(executing) = self.executing.get(&fence) {
            executing.kill(how);
        }
    }

    /// Handles the end of an attempt. A call that a worker gave back unasked is reported after a short wait. The worker
    /// is probably about to leave. Until the ledger knows that, it would reassign the job to it at once, repeatedly,
    /// until the job fails as lost too often.
    pub(super) fn exited(
        &mut self,
        myself: &ActorRef<AgentMessage>,
        fence: Fence,
        (end, tails): (AttemptEnd, Tails),
        now: Millis,
    ) -> Vec<Output> {
        self.executing.remove(&fence);
        let is_given_back = self.arguments.host.is_some() && end.exit == Exit::GivenUp;
        if !is_given_back || !self.holdings.runs_undisturbed(fence) {
            return self.holdings.exited(fence, end, tails, now);
        }
        let agent = myself.clone();
        let mut retired = self.retired.subscribe();
        self.tasks.spawn(async move {
            // After the timeout it is reported anyway.
            let _ = timeout(GIVE_BACK_MAX, retired.wait_for(|retired| *retired)).await;
            let _ = agent.cast(AgentMessage::GivenBack { fence, end, tails });
        });
        Vec::new()
    }

    /// Ends the epoch soon, and then answers. Unless `waits` is set, running attempts are not reported: they count as
    /// lost when the epoch ends.
    pub(super) fn end(&mut self, reply: RpcReplyPort<()>, waits: bool) {
        self.arguments.kind.hurry();
        self.draining = Some(Draining { reply: Some(reply), waits, leaving: false });
        self.retire();
    }

    /// Stops all attempts with their grace, and ends the epoch when they are reported.
    pub(super) fn drain(&mut self, reply: RpcReplyPort<()>) -> Vec<Output> {
        self.end(reply, true);
        self.holdings.drain()
    }

    /// If nothing runs, it is the ledger that the drain waits for. More time would not help, so the reply is dropped.
    pub(super) fn force(&mut self, reply: RpcReplyPort<()>) -> Vec<Output> {
        let kills = self.holdings.kill_all(KillHow::WithoutGrace);
        if let Some(draining) = self.draining.as_mut().filter(|_| !kills.is_empty()) {
            draining.reply = Some(reply);
        }
        kills
    }

    /// Ends the epoch, because nothing can run here any more: that tells the ledger at once that all attempts are lost.
    /// If they were reported one by one, each job would be assigned here again, and be lost again, until the node has
    /// stopped.
    pub(super) fn gone(&mut self, attempt: Option<Fence>) {
        self.holdings.close();
        if let Some(fence) = attempt {
            self.executing.remove(&fence);
            self.holdings.vanished(fence);
        }
        if self.draining.is_none() {
            self.draining = Some(Draining { reply: None, waits: true, leaving: false });
            self.retire();
        }
    }

    /// Once nothing is left to report, ends the epoch, so that nothing is assigned to a node that is about to go.
    pub(super) fn leave_when_empty(&mut self, myself: &ActorRef<AgentMessage>) {
        let Some(draining) = self.draining.as_mut().filter(|draining| !draining.leaving) else { return };
        let is_done = match draining.waits {
            true => self.holdings.is_empty(),
            false => self.holdings.unrecorded().next().is_none(),
        };
        if !is_done {
            return;
        }
        draining.leaving = true;
        let agent = myself.clone();
        let replica = Arc::clone(&self.arguments.replica);
        let tenure = self.holdings.tenure();
        self.tasks.spawn(async move {
            if let Some((node, epoch)) = tenure {
                let _ = replica.propose(encode_command(&Command::LapseNode { node, epoch })).await;
            }
            let _ = agent.cast(AgentMessage::Left);
        });
    }

    /// A worker's Agent stops when its only epoch ends.
    pub(super) fn end_with_epoch(&self, myself: &ActorRef<AgentMessage>) {
        if self.draining.is_none() && self.holdings.is_closed() {
            myself.stop(Some("its epoch is over".to_owned()));
        }
    }

    pub(super) fn left(&mut self, myself: &ActorRef<AgentMessage>) {
        // Without a caller the Agent keeps running, or Root would start it again.
        if let Some(reply) = self.draining.as_mut().and_then(|draining| draining.reply.take()) {
            let _ = reply.send(());
            myself.stop(Some("drained".to_owned()));
        }
    }
}
