//! A root takes another's place: staged until everybody trusts it, then it signs and everybody renews, then the former one
//! goes. The leader asks all nodes how far they are and proposes the next step; the step itself is pure.
//!
//! Waited for are nodes whose lease holds, and voters, up or not: a voter that misses it would have to join anew. With the
//! cross certificate between the roots, whoever knows only the former one goes on until that is gone.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::{self, StreamExt as _};
use quorla_consensus::{Consensus, Lane};
use quorla_ledger::Command;
use quorla_ledger::codec::encode_command;
use quorla_ledger::ids::RootId;
use quorla_ledger::trust::{RootState, Trust as LedgerTrust};
use quorla_ledger::units::Millis;
use quorla_platform::transport::Peer;

use super::channel::Shown;
use super::{Trust, TrustError, votes};
use crate::identity::KeyId;

/// Between two looks of the leader while a rotation is under way.
const PAUSE: Duration = Duration::from_millis(500);
/// Between two looks whether this node leads.
const IDLE_PAUSE: Duration = Duration::from_secs(2);
/// The longest pause while only time is waited for.
const REST_MAX: Duration = Duration::from_secs(60);
/// Nodes that are asked at once.
const ASKED_AT_ONCE: usize = 32;

/// A node, as far as a rotation goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    /// Its name.
    pub name: String,
    /// Its key.
    pub key: KeyId,
    /// Whether it votes, and so keeps wrapping keys.
    votes: bool,
    /// What it answered, or why there is no answer.
    shown: Result<Shown, String>,
}

/// A node that a rotation waits for, and what for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waiting {
    /// Its name.
    pub name: String,
    /// What is missing.
    pub why: String,
}

/// What is to be proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Activate(RootId),
    Remove(RootId),
}

impl Seen {
    /// The root that signed its certificate, and the end of that, in seconds since the Unix epoch.
    pub fn certificate(&self) -> Option<(Option<RootId>, i64)> {
        self.shown.as_ref().ok().map(|shown| (shown.certified_by, shown.not_after_s))
    }
}

/// Who is waited for as things stand, whether or not a step could be taken already.
fn waiting(ledger: &LedgerTrust, nodes: &[Seen]) -> Vec<Waiting> {
    type Lacks = Box<dyn Fn(&Seen, &Shown) -> Option<&'static str>>;
    let lacks: Lacks = match pending(ledger) {
        Some((root, RootState::Staged { .. })) => Box::new(move |seen, shown| {
            if !shown.trusts.contains(&root) {
                return Some("does not trust the new root yet");
            }
            let keeps = !seen.votes || shown.keeps.contains(&root);
            (!keeps).then_some("does not keep the new root's wrapping key yet")
        }),
        Some(_) => {
            let active = ledger.active().map(|root| root.root.id);
            Box::new(move |_, shown| {
                (shown.certified_by != active).then_some("has not had its certificate renewed by the new root yet")
            })
        }
        None => return Vec::new(),
    };
    let wait = |seen: &Seen| {
        let why = match &seen.shown {
            Ok(shown) => lacks(seen, shown)?.to_owned(),
            Err(why) => format!("does not answer: {why}"),
        };
        Some(Waiting { name: seen.name.clone(), why })
    };
    nodes.iter().filter_map(wait).collect()
}

/// The root that is on its way in, or else out.
fn pending(ledger: &LedgerTrust) -> Option<(RootId, RootState)> {
    let is = |staged: bool| {
        move |root: &&quorla_ledger::trust::Root| match root.state {
            RootState::Staged { .. } => staged,
            RootState::Retiring { .. } => !staged,
            RootState::Active => false,
        }
    };
    let roots = ledger.roots();
    let found = roots.iter().find(is(true)).or_else(|| roots.iter().find(is(false)))?;
    Some((found.root.id, found.state))
}

/// The next step, once nobody is waited for and the time has come.
fn next_step(ledger: &LedgerTrust, now: Millis, nodes: &[Seen]) -> Option<Step> {
    if !waiting(ledger, nodes).is_empty() {
        return None;
    }
    match pending(ledger)? {
        (root, RootState::Staged { .. }) => Some(Step::Activate(root)),
        (root, RootState::Retiring { until }) if until <= now => Some(Step::Remove(root)),
        _ => None,
    }
}

/// How long nobody is to be asked, because only time is waited for; looked at anew before long, for who leads may change.
fn rest(ledger: &LedgerTrust, now: Millis) -> Option<Duration> {
    match pending(ledger)? {
        (_, RootState::Retiring { until }) if until > now => Some(Duration::from_millis(until.0 - now.0).min(REST_MAX)),
        _ => None,
    }
}

impl Trust {
    /// Every node that a rotation has to do with, asked how far it is.
    pub async fn survey(&self) -> Vec<Seen> {
        let asked = self.nodes().into_iter().map(|(key, (name, votes))| async move {
            let shown = match key == self.shared.key {
                true => Ok(self.how_far().await),
                false => self.ask_how_far(&Peer { raft_id: 0, node_key: key.0, address: String::new() }).await,
            };
            Seen { name, key, votes, shown: shown.map_err(|error: TrustError| error.to_string()) }
        });
        let mut seen: Vec<Seen> = stream::iter(asked).buffer_unordered(ASKED_AT_ONCE).collect().await;
        seen.sort_by(|one, other| one.name.cmp(&other.name));
        seen
    }

    /// Who is waited for, of those that were asked.
    pub fn waiting(&self, nodes: &[Seen]) -> Vec<Waiting> {
        waiting(&self.ledger(), nodes)
    }

    /// Nodes whose lease holds, and voters: their names, and whether they vote.
    fn nodes(&self) -> BTreeMap<KeyId, (String, bool)> {
        let status = self.source().status();
        let status = status.borrow().clone();
        let votes = |key: &KeyId| votes(&status, key);
        let known: BTreeMap<KeyId, (String, bool)> = self.source().inspect(|ledger| {
            let records = ledger.nodes().map(|node| node.record());
            records.map(|record| (KeyId(record.key.0), (record.name.clone(), record.up))).collect()
        });
        let mut nodes: BTreeMap<KeyId, (String, bool)> = known
            .iter()
            .filter(|(key, (_, is_up))| *is_up || votes(key))
            .map(|(key, (name, _))| (*key, (name.clone(), votes(key))))
            .collect();
        for voter in &status.voters {
            nodes.entry(KeyId(voter.node_key)).or_insert_with(|| (format!("member {}", voter.raft_id), true));
        }
        nodes
    }

    /// Takes the next step of a rotation again and again while this node leads. Never returns.
    pub(super) async fn rotate(&self) {
        let mut seen = self.shared.seen.subscribe();
        loop {
            let ledger = seen.borrow_and_update().clone();
            if pending(&ledger).is_none() {
                if seen.changed().await.is_err() {
                    return;
                }
                continue;
            }
            if !self.source().status().borrow().is_leader() {
                tokio::time::sleep(IDLE_PAUSE).await;
                continue;
            }
            let pause = match (rest(&ledger, self.source().ledger_time()), self.source().held()) {
                (Some(rest), _) => rest,
                (None, Some(consensus)) => {
                    self.step(consensus, &ledger).await;
                    PAUSE
                }
                (None, None) => PAUSE,
            };
            tokio::time::sleep(pause).await;
        }
    }

    async fn step(&self, consensus: &Consensus, ledger: &LedgerTrust) {
        let nodes = self.survey().await;
        let now = self.source().ledger_time();
        for Waiting { name, why } in waiting(ledger, &nodes) {
            tracing::debug!(node = %name, why, "the rotation of the CA waits");
        }
        let Some(step) = next_step(ledger, now, &nodes) else { return };
        if let Step::Activate(staged) = step
            && let Some(staged) = ledger.root(staged)
            && let Err(error) = self.hand_over_keys(consensus, &staged.root).await
        {
            return tracing::warn!(%error, "the rotation of the CA waits until the new root can open the secrets");
        }
        let command = match step {
            Step::Activate(root) => Command::ActivateRoot { root },
            Step::Remove(root) => Command::RemoveRoot { root },
        };
        match consensus.propose(Lane::Owner, encode_command(&command)).await {
            Ok(reply) => tracing::info!(?step, ?reply, "the rotation of the CA goes on"),
            Err(error) => tracing::info!(?step, %error, "the rotation of the CA goes on later"),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use quorla_ledger::batch::{Batch, BatchBuilder};
    use quorla_ledger::command::{FoundCluster, Request, StageRoot};
    use quorla_ledger::ids::{self, JobId, NodeKey, Principal, StorageId};
    use quorla_ledger::memory::MemoryTables;
    use quorla_ledger::trust::NewRoot;
    use quorla_ledger::{Entry, Ledger};

    use super::*;

    const OVERLAP: Millis = Millis(60_000);
    const OLD: RootId = RootId([1; 32]);
    const NEW: RootId = RootId([2; 32]);

    fn root(id: RootId) -> NewRoot {
        NewRoot { id, certificate: vec![], cross: None, wrapped_key: vec![] }
    }

    fn ledger(more: Vec<Command>) -> LedgerTrust {
        ledger_of(root(OLD), more)
    }

    /// What a ledger with this first root says after these commands, all at time zero.
    pub(crate) fn ledger_of(root: NewRoot, more: Vec<Command>) -> LedgerTrust {
        let (cluster, node, storage) = (ids::ClusterId(1), NodeKey([1; 32]), StorageId(1));
        let mut builder = BatchBuilder::default();
        let found = Command::FoundCluster(FoundCluster { cluster, root, admin: None, node, storage, voters: 3 });
        [vec![found], more].concat().iter().for_each(|command| builder.push(&encode_command(command)));
        let payload = builder.seal(Millis(0));
        let mut ledger = Ledger::default();
        ledger.apply(&Entry { index: 2, batch: Batch::parse(&payload).unwrap() }, &MemoryTables::default());
        LedgerTrust::clone(ledger.trust())
    }

    fn stage() -> Command {
        let request = Request { principal: Principal([0; 32]), id: JobId(0), key: None };
        Command::StageRoot(StageRoot { request, root: root(NEW), overlap: OVERLAP })
    }

    fn node(name: &str, votes: bool, trusts: &[RootId], keeps: &[RootId], by: RootId) -> Seen {
        let shown = Shown { trusts: trusts.to_vec(), keeps: keeps.to_vec(), certified_by: Some(by), not_after_s: 0 };
        Seen { name: name.into(), key: KeyId([0; 32]), votes, shown: Ok(shown) }
    }

    fn silent(name: &str) -> Seen {
        Seen { name: name.into(), key: KeyId([0; 32]), votes: true, shown: Err("it is frozen".into()) }
    }

    fn names(waiting: &[Waiting]) -> Vec<&str> {
        waiting.iter().map(|waiting| waiting.name.as_str()).collect()
    }

    const BOTH: [RootId; 2] = [OLD, NEW];

    #[test]
    fn a_staged_root_signs_once_all_trust_it_and_voters_keep_its_key() {
        let staged = ledger(vec![stage()]);
        let ready = [node("voter", true, &BOTH, &BOTH, OLD), node("worker", false, &BOTH, &[], OLD)];
        assert_eq!(next_step(&staged, Millis(0), &ready), Some(Step::Activate(NEW)));
        for lagging in [node("x", false, &[OLD], &[], OLD), node("x", true, &BOTH, &[OLD], OLD), silent("x")] {
            let nodes = [ready[0].clone(), lagging];
            assert_eq!(names(&waiting(&staged, &nodes)), ["x"]);
            assert_eq!(next_step(&staged, Millis(0), &nodes), None);
        }
    }

    #[test]
    fn the_former_root_goes_once_all_are_renewed_and_its_time_is_over() {
        let retiring = ledger(vec![stage(), Command::ActivateRoot { root: NEW }]);
        let renewed = [node("a", true, &BOTH, &BOTH, NEW), node("b", false, &BOTH, &[], NEW)];
        assert_eq!(next_step(&retiring, Millis(OVERLAP.0 - 1), &renewed), None, "clients may need it");
        assert_eq!(next_step(&retiring, OVERLAP, &renewed), Some(Step::Remove(OLD)));
        for lagging in [node("x", true, &BOTH, &BOTH, OLD), silent("x")] {
            let nodes = [renewed[0].clone(), lagging];
            assert_eq!(names(&waiting(&retiring, &nodes)), ["x"]);
            assert_eq!(next_step(&retiring, OVERLAP, &nodes), None);
        }
    }

    #[test]
    fn nobody_is_asked_while_only_time_is_waited_for() {
        let retiring = ledger(vec![stage(), Command::ActivateRoot { root: NEW }]);
        assert_eq!(rest(&retiring, Millis(OVERLAP.0 - 1_000)), Some(Duration::from_secs(1)));
        assert_eq!(rest(&retiring, OVERLAP), None);
        assert_eq!(rest(&ledger(vec![stage()]), Millis(0)), None);
    }

    #[test]
    fn without_a_rotation_nobody_is_waited_for() {
        let at_rest = ledger(vec![]);
        assert_eq!(waiting(&at_rest, &[silent("x")]), []);
        assert_eq!(next_step(&at_rest, Millis(u64::MAX), &[]), None);
    }
}
