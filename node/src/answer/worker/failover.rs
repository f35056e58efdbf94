//! Workers that lost the node that spoke for them, and turn up here. Their epochs may be good for a while.
//!
//! Whoever knows a worker's id is that worker, and nobody else is told it. Its former place gets nothing more, the ends
//! that it brings along count, what it says that it never got is given up, and once nothing of it runs there it is
//! forgotten: so neither jobs nor its name wait for the end of a lease.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use quorla_actors::workers::CallEnded;
use quorla_client::{ErrorBody, ReadLevel};
use quorla_consensus::Lane;
use quorla_ledger::{
    Command, Ledger,
    codec::encode_command_of,
    command::EndAttempt,
    ids::{Fence, NodeKey},
    outcome::{AttemptEnd, Tails},
    reply,
};

use crate::{answer::Dispatch, version};

impl Dispatch {
    /// Ends what can be ended at a worker's former place: the calls whose ends it brings, and all others but those that it
    /// keeps, where it says which. Returns once the ledger has that, or wants to hear no more of it.
    pub(super) async fn release_former_session(
        &self,
        attempt: &str,
        worker: &NodeKey,
        ends: Vec<CallEnded>,
        keeps: Option<Vec<u64>>,
    ) -> Result<(), ErrorBody> {
        self.read(attempt, ReadLevel::Linearizable).await?;
        let find = |ledger: &Ledger| ledger.node_by_key(worker).map(|place| (place.record().id, place.record().epoch));
        // Where its epoch is over, all that it had runs elsewhere.
        let Some((node, epoch)) = self.consensus.inspect(find) else { return Ok(()) };
        self.record(attempt, &Command::RetireNode { node, epoch }).await?;
        // What it holds from here on only becomes less.
        self.read(attempt, ReadLevel::Linearizable).await?;
        let held = self.consensus.inspect(|ledger| ledger.node(node).map(|place| place.held().clone()));
        let held = held.unwrap_or_default();
        let ended = ends.into_iter().filter(|end| held.get(&end.fence) == Some(&end.job));
        let mut ended: BTreeMap<Fence, CallEnded> = ended.map(|end| (end.fence, end)).collect();
        if let Some(keeps) = keeps {
            let keeps: BTreeSet<Fence> = keeps.into_iter().map(Fence).chain(ended.keys().copied()).collect();
            let never_came = held.iter().filter(|(fence, _)| !keeps.contains(fence));
            ended.extend(never_came.map(|(&fence, &job)| {
                (fence, CallEnded { job, fence, end: AttemptEnd::given_up(), tails: Tails::default() })
            }));
        }
        // I5: only the end of its lease ends what may run there.
        let is_idle = ended.len() == held.len();
        try_join_all(ended.into_values().map(|end| self.end_call(attempt, end))).await?;
        if is_idle {
            self.record(attempt, &Command::LapseNode { node, epoch }).await?;
        }
        Ok(())
    }

    async fn end_call(&self, attempt: &str, ended: CallEnded) -> Result<(), ErrorBody> {
        let CallEnded { job, fence, end, tails } = ended;
        let command = Command::EndAttempt(EndAttempt { job, fence, end, tails, refill: false, asked: false });
        self.record(attempt, &command).await
    }

    /// Proposes as the owners of attempts do, whom overload does not refuse (R21). What the ledger refuses is over already.
    async fn record(&self, attempt: &str, command: &Command) -> Result<(), ErrorBody> {
        match self.consensus.propose(Lane::Owner, encode_command_of(version::build(), command)).await {
            Ok(reply::Reply::Refused(refusal)) => {
                tracing::debug!(?refusal, "of a worker's former place the ledger knows better");
                Ok(())
            }
            Ok(_) => Ok(()),
            Err(error) => Err(self.not_proposed(attempt, &error)),
        }
    }
}
