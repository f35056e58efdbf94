//! Who is there, as this node knows: by gossip where it holds the ledger, by what a member tells where it does not, and by
//! looking for somebody where it knows nobody.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{SetOnce, watch};

use super::chitchat::Gossip;
use super::spoken::Spoken;
use super::wire::QuicWire;
use super::{GossipError, GossipSettings, Member, Members};
use crate::clock::SystemClock;
use crate::endpoint::{Endpoint, PeerAddress};
use crate::tasks::Tasks;

/// Members that a node has found and remembers, until one of them tells it who there is.
const FOUND_MAX: usize = 32;
const STOP_MAX: Duration = Duration::from_secs(1);

/// See the module. Clones share it.
#[derive(Clone)]
pub struct Company {
    pub(super) shared: Arc<Shared>,
}

pub(super) struct Shared {
    pub(super) settings: GossipSettings,
    pub(super) endpoint: Endpoint,
    /// Where this node is.
    address: SocketAddr,
    /// Those that this node speaks for.
    pub(super) spoken: watch::Sender<Spoken>,
    members: watch::Sender<Members>,
    /// The address of another process with this node's key, once one is found.
    pub(super) twin: watch::Sender<Option<String>>,
    pub(super) gossip: SetOnce<Gossip>,
    tasks: Tasks,
}

impl Company {
    /// Knows nobody yet, and answers whoever looks for members. Once for each endpoint.
    ///
    /// # Errors
    /// When others can't dial the address that this node advertises.
    pub async fn start(settings: GossipSettings, endpoint: Endpoint) -> Result<Self, GossipError> {
        let address = resolve(&settings.own.address).await?;
        let (spoken, members, twin, gossip, tasks) = Default::default();
        let shared = Shared { settings, endpoint, address, spoken, members, twin, gossip, tasks };
        let company = Self { shared: Arc::new(shared) };
        company.serve();
        Ok(company)
    }

    /// This node.
    pub fn own(&self) -> &Member {
        &self.shared.settings.own
    }

    /// Usual silence after which a node is no longer shown as live.
    pub fn suspect_after(&self) -> Duration {
        self.shared.settings.suspect_after
    }

    /// Who is there; changes when one comes, goes or says something else. Those that gossip themselves come first.
    pub fn members(&self) -> watch::Receiver<Members> {
        self.shared.members.subscribe()
    }

    /// Gossips from now on, as who holds the ledger does.
    ///
    /// # Errors
    /// When gossip does not start.
    ///
    /// # Panics
    /// The second time.
    pub async fn gossip(&self) -> Result<(), GossipError> {
        let Shared { settings, endpoint, address, gossip, tasks, .. } = &*self.shared;
        let wire = QuicWire::new(endpoint.clone(), tasks.clone());
        let started = Gossip::start(settings, *address, &wire).await?;
        assert!(gossip.set(started).is_ok(), "a node begins to gossip once");
        self.see(|_| vec![self.own().clone()]);
        let company = self.clone();
        tasks.supervise("gossip", async move {
            let gossip = company.shared.gossip.wait().await;
            tokio::select! {
                () = gossip.ended() => {}
                () = gossip.hear(&company) => {}
                () = gossip.speak(company.shared.spoken.subscribe()) => {}
                () = company.seek() => {}
            }
        });
        Ok(())
    }

    /// Stops to gossip; the others will see this node as gone.
    pub async fn stop(&self) {
        let Shared { gossip, tasks, .. } = &*self.shared;
        tasks.stop();
        let stopped = async {
            if let Some(gossip) = gossip.get() {
                gossip.stop().await;
            }
            tasks.wait().await;
        };
        if tokio::time::timeout(STOP_MAX, stopped).await.is_err() {
            tracing::warn!("gossip did not stop in time");
        }
    }

    /// Runs one exchange with another node, until it is done or this node stops.
    pub(super) fn spawn_exchange(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.shared.tasks.spawn_for_request(self.shared.tasks.until_stopped(work));
    }

    /// Takes in whom a member tells to be there, in their own words. Who gossips itself knows better.
    pub(crate) fn told(&self, said: &[String]) {
        if self.shared.gossip.get().is_none() {
            self.see(|known| {
                let known = |said: &str| known.iter().find(|member| *member.said == *said).cloned();
                said.iter().filter_map(|said| known(said).or_else(|| Member::read(said))).collect()
            });
        }
    }

    /// Somebody was found that gossips.
    pub(super) async fn find(&self, found: Member) {
        let known = self.members().borrow().clone();
        if found.key == self.own().key || known.iter().any(|member| member.said == found.said) {
            return;
        }
        match self.shared.gossip.get() {
            Some(gossip) => {
                // Gossip shows it in some seconds; whoever ends before then is to find it again.
                self.note(&found);
                self.save_book();
                gossip.greet(&found.address).await;
            }
            None => {
                self.see(|known| {
                    let others = known.iter().filter(|member| member.key != found.key).take(FOUND_MAX - 1);
                    others.chain([&found]).cloned().collect()
                });
            }
        }
    }

    /// Changes who is there. What they said is written down, and the newest of it holds.
    pub(super) fn see(&self, look: impl FnOnce(&[Member]) -> Vec<Member>) {
        let has_changed = self.shared.members.send_if_modified(|known| {
            let mut seen = look(known);
            for member in &mut seen {
                member.address = self.note(member);
            }
            seen.sort_by_key(|member| (member.is_told, member.key));
            let has_changed = **known != seen;
            if has_changed {
                *known = Arc::new(seen);
            }
            has_changed
        });
        if has_changed {
            self.save_book();
            let own = self.members().borrow().iter().find(|member| member.key == self.own().key).cloned();
            if let Some(said) = own.filter(|said| said.said != self.own().said) {
                let company = self.clone();
                self.spawn_exchange(async move { company.look_into(&said).await });
            }
        }
    }

    /// Notes where a member says that it is, and gives the address that holds.
    pub(super) fn note(&self, member: &Member) -> String {
        let Member { key, name, counter, address, .. } = member;
        let book = &self.shared.settings.book;
        let before = book.address(*key);
        let holds = book.hear(*key, name, *counter, address, SystemClock.wall_ms());
        if before.is_some_and(|before| before != holds) {
            self.shared.endpoint.peer_moved(&PeerAddress { key: *key, address: holds.clone() });
        }
        holds
    }

    pub(super) fn save_book(&self) {
        let book = self.shared.settings.book.clone();
        // A panic in there costs no more than the file.
        self.shared.tasks.spawn_blocking(move || book.save());
    }
}

async fn resolve(address: &str) -> Result<SocketAddr, GossipError> {
    let refused = |reason| GossipError::Advertise { address: address.to_owned(), reason };
    let mut found = tokio::net::lookup_host(address).await.map_err(|error| refused(error.to_string()))?;
    let first = found.next().ok_or_else(|| refused("no address".to_owned()))?;
    if first.ip().is_unspecified() || first.port() == 0 {
        return Err(refused("others can't dial it; set node.advertise".to_owned()));
    }
    Ok(first)
}
