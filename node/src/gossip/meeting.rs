//! What two nodes say when one of them looks for members: the asker what it says of itself, where it gossips, and the other
//! whom it knows to gossip, in their own words, one a line.
//!
//! Every node answers, whether or not it holds the ledger: so any of them can be a seed, and members that all moved find each
//! other by one that stayed.

use std::net::SocketAddr;
use std::time::Duration;

use quinn::{Connection, RecvStream, SendStream};
use tokio::time::timeout;

use super::member::SAID_BYTES_MAX;
use super::{Company, Member};
use crate::endpoint::{GOSSIP_CHANNEL, RawStream};
use crate::frames::StreamHeader;

/// How long it may take.
const MEETING_MAX: Duration = Duration::from_secs(3);
/// Members that are named.
const NAMED_MAX: usize = 32;

impl Company {
    /// Takes in whom whoever answers at this address knows.
    pub(super) async fn meet(&self, address: SocketAddr) {
        let asked = timeout(MEETING_MAX, self.ask_for_members(address)).await;
        let named = asked.ok().flatten().unwrap_or_default();
        // First, because a node asks to join as soon as it has found a member.
        for own in named.iter().filter(|member| member.key == self.own().key) {
            self.look_into(own).await;
        }
        for member in named {
            self.find(member).await;
        }
    }

    /// Nothing where nobody answers, who may do so the next time.
    async fn ask_for_members(&self, address: SocketAddr) -> Option<Vec<Member>> {
        let connected = self.shared.endpoint.connect_any(address).await;
        let connection = connected.inspect_err(|error| tracing::debug!(%address, %error, "nobody is met")).ok()?;
        self.exchange(&connection).await
    }

    /// Asks the other side for the members that it knows. A node that gossips introduces itself.
    pub(super) async fn exchange(&self, connection: &Connection) -> Option<Vec<Member>> {
        let (mut send, mut recv) = connection.open_bi().await.ok()?;
        send.write_all(&StreamHeader { group: 0, channel: GOSSIP_CHANNEL }.encode()).await.ok()?;
        let own = self.shared.gossip.get().map(|_| self.own());
        say(&mut send, own.into_iter()).await?;
        hear(&mut recv, NAMED_MAX).await
    }

    /// Answers whoever asks.
    pub(super) fn serve(&self) {
        let company = self.clone();
        self.shared.endpoint.routes().to_meetings(move |stream: RawStream| {
            let answering = company.clone().answer(stream);
            company.spawn_exchange(async { drop(timeout(MEETING_MAX, answering).await) });
        });
    }

    async fn answer(self, RawStream { from, mut send, mut recv }: RawStream) -> Option<()> {
        let asker = hear(&mut recv, 1).await?;
        let known = self.members().borrow().clone();
        let is_own = from.key == self.own().key;
        // The member with the asker's key is included, so that a second process with that key hears of the first one.
        let own = is_own.then(|| self.own());
        let askers = known.iter().filter(|member| member.key == from.key && !is_own);
        let others = known.iter().filter(|member| !member.is_told && member.key != from.key);
        say(&mut send, own.into_iter().chain(askers).chain(others).take(NAMED_MAX)).await?;
        for asker in asker.into_iter().filter(|asker| asker.key == from.key) {
            match is_own {
                true => self.is_asked_by(&asker),
                false => self.find(asker).await,
            }
        }
        Some(())
    }
}

async fn say(send: &mut SendStream, members: impl Iterator<Item = &Member>) -> Option<()> {
    let said: Vec<&str> = members.map(|member| &*member.said).collect();
    send.write_all(said.join("\n").as_bytes()).await.ok()?;
    send.finish().ok()
}

async fn hear(recv: &mut RecvStream, members_max: usize) -> Option<Vec<Member>> {
    let said = recv.read_to_end(members_max * (SAID_BYTES_MAX + 1)).await.ok()?;
    Some(str::from_utf8(&said).ok()?.lines().filter_map(Member::read).collect())
}
