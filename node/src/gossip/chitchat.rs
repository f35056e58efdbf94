//! Gossip by chitchat: scuttlebutt reconciliation with a phi-accrual failure detector.
//!
//! Each member spreads pairs of a node's key and what that node says of itself: its own, and those that it speaks for.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use chitchat::{ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, NodeState, spawn_chitchat};
use tokio::sync::watch;

use super::spoken::{SPOKEN_MAX, Spoken};
use super::wire::QuicWire;
use super::{Company, GossipError, GossipSettings, Member};
use crate::identity::KeyId;

/// How long a deleted pair is remembered, and a dead member.
const TOMBSTONE_LIFE: Duration = Duration::from_secs(600);
const DEAD_MEMBER_LIFE: Duration = Duration::from_secs(3_600);
/// A member's heartbeat is heard this often in a round: as question, as answer and through others.
const HEARTBEATS_PER_ROUND: u32 = 3;
/// Heartbeats remembered for each member.
const SAMPLES: usize = 100;

type Live = BTreeMap<ChitchatId, NodeState>;

/// The gossip of a node.
pub(super) struct Gossip(ChitchatHandle);

impl Gossip {
    /// `address`: where this node is, in numbers.
    pub(super) async fn start(
        settings: &GossipSettings,
        address: SocketAddr,
        wire: &QuicWire,
    ) -> Result<Self, GossipError> {
        let said = vec![(settings.own.key.to_string(), settings.own.said.to_string())];
        let handle = spawn_chitchat(configuration(settings, address), said, wire).await;
        handle.map(Self).map_err(|error| GossipError::Start { reason: error.to_string() })
    }

    /// Begins to gossip with whoever is at this address.
    pub(super) async fn greet(&self, address: &str) {
        match tokio::net::lookup_host(address).await {
            // Fails only once gossip has ended.
            Ok(found) => found.for_each(|address| drop(self.0.gossip(address))),
            Err(error) => tracing::debug!(%address, %error, "the address of a member is not resolved"),
        }
    }

    /// Shows who is live until gossip stops.
    pub(super) async fn hear(&self, company: &Company) {
        let mut live = self.0.chitchat().lock().await.live_nodes_watcher();
        while live.changed().await.is_ok() {
            let heard = live.borrow_and_update().clone();
            company.see(|known| members(&heard, known));
            crate::metrics::set_members_live(company.members().borrow().len());
        }
    }

    /// Says what others say of themselves that this node speaks for.
    pub(super) async fn speak(&self, mut spoken: watch::Receiver<Spoken>) {
        let mut before = Spoken::default();
        loop {
            let now = spoken.borrow_and_update().clone();
            let say = |chitchat: &mut chitchat::Chitchat| {
                let own = chitchat.self_node_state();
                let new = now.iter().filter(|(key, said)| before.get(key) != Some(said));
                new.for_each(|(key, said)| own.set(key, said));
                before.keys().filter(|key| !now.contains_key(key)).for_each(|key| own.delete(&key.to_string()));
            };
            self.0.with_chitchat(say).await;
            before = now;
            if spoken.changed().await.is_err() {
                return;
            }
        }
    }

    /// Resolves when chitchat's own task has ended, for any reason.
    pub(super) async fn ended(&self) {
        // chitchat logs its errors itself.
        let _ = self.0.termination_watcher().await;
    }

    pub(super) async fn stop(&self) {
        // Fails only if it has ended already.
        let _ = self.0.initiate_shutdown();
        self.ended().await;
    }
}

/// One member for each key that live nodes speak of: what it said last, and by itself if it can.
fn members(live: &Live, known: &[Member]) -> Vec<Member> {
    let known: BTreeMap<KeyId, &Member> = known.iter().map(|member| (member.key, member)).collect();
    let mut newest: BTreeMap<KeyId, Member> = BTreeMap::new();
    for (id, state) in live {
        for (key, said) in state.key_values().take(SPOKEN_MAX + 1) {
            let Some(key) = KeyId::parse(key) else { continue };
            // Each signature is verified once.
            let before = known.get(&key).filter(|member| *member.said == *said).map(|member| Member::clone(member));
            let Some(member) = before.or_else(|| Member::read(said)).filter(|member| member.key == key) else {
                tracing::debug!(%key, "what a node did not say itself is ignored");
                continue;
            };
            let member = Member { is_told: *id.node_id != *key.to_string(), ..member };
            let rank = |member: &Member| (member.counter, !member.is_told);
            if newest.get(&key).is_none_or(|other| rank(other) < rank(&member)) {
                newest.insert(key, member);
            }
        }
    }
    newest.into_values().collect()
}

/// Without seeds: whom to look for is `seeking`'s.
fn configuration(settings: &GossipSettings, address: SocketAddr) -> ChitchatConfig {
    let rounds = settings.suspect_after.as_secs_f64() / settings.interval.as_secs_f64();
    ChitchatConfig {
        chitchat_id: ChitchatId::new(settings.own.key.to_string(), settings.own.counter, address),
        cluster_id: settings.cluster.clone(),
        gossip_interval: settings.interval,
        listen_addr: address,
        seed_nodes: Vec::new(),
        failure_detector_config: FailureDetectorConfig {
            // phi is the silence in units of the usual pause between two heartbeats.
            phi_threshold: rounds * f64::from(HEARTBEATS_PER_ROUND),
            sampling_window_size: SAMPLES,
            max_interval: settings.interval * 10,
            initial_interval: settings.interval / HEARTBEATS_PER_ROUND,
            dead_node_grace_period: DEAD_MEMBER_LIFE,
        },
        marked_for_deletion_grace_period: TOMBSTONE_LIFE,
        catchup_callback: None,
        extra_liveness_predicate: None,
    }
}
