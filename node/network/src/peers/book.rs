//! The content of the peer book, and its expiry. Pure: time and text are passed in.

use std::collections::BTreeMap;

use quorla_node_base::identity::KeyId;
use serde::{Deserialize, Serialize};

/// The most peers that are remembered; the one that was silent longest is dropped first. A full cluster also needs room
/// for former nodes.
const PEERS_MAX: usize = 2 * quorla_ledger::limits::NODES_MAX;
/// Addresses of one peer, the latest first: it may be back at an earlier one.
const ADDRESSES_MAX: usize = 4;
/// How long a silent peer is remembered.
const LIFE_MS: u64 = 30 * 24 * 3_600_000;
/// The resolution of the time at which a peer was last heard. It limits how often the file is rewritten for that.
const HEARD_EVERY_MS: u64 = 24 * 3_600_000;

/// The addresses in the peer book, with their expiry.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Book {
    /// The number of this node's latest start.
    counter: u64,
    /// By key, in hexadecimal.
    peers: BTreeMap<String, Peer>,
    #[serde(skip)]
    changed: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct Peer {
    name: String,
    counter: u64,
    heard_ms: u64,
    addresses: Vec<String>,
}

impl Book {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        toml::from_str(text).map_err(|error| error.message().to_owned())
    }

    pub(super) fn copy_if_changed(&mut self) -> Option<Self> {
        std::mem::take(&mut self.changed).then(|| self.clone())
    }

    pub(super) fn text(&self) -> String {
        toml::to_string(self).expect("names, numbers and addresses are TOML")
    }

    pub(super) fn begin(&mut self, now_ms: u64) -> u64 {
        self.counter = now_ms.max(self.counter + 1);
        self.changed = true;
        self.counter
    }

    pub(super) fn hear(&mut self, key: KeyId, name: &str, (counter, address): (u64, &str), now_ms: u64) -> String {
        let peer = self.peers.entry(key.to_string()).or_default();
        let is_new = peer.addresses.is_empty() || counter > peer.counter;
        if is_new {
            (peer.counter, peer.name) = (counter, name.to_owned());
            peer.addresses.retain(|known| known != address);
            peer.addresses.insert(0, address.to_owned());
            peer.addresses.truncate(ADDRESSES_MAX);
        }
        if is_new || now_ms.abs_diff(peer.heard_ms) > HEARD_EVERY_MS {
            peer.heard_ms = now_ms;
            self.changed = true;
        }
        let holds = peer.addresses[0].clone();
        if is_new {
            self.forget(now_ms);
        }
        holds
    }

    pub(super) fn address(&self, key: KeyId) -> Option<String> {
        self.peers.get(&key.to_string())?.addresses.first().cloned()
    }

    pub(super) fn everybody(&self) -> Vec<(KeyId, Vec<String>)> {
        let peers = self.peers.iter();
        peers.filter_map(|(key, peer)| Some((KeyId::parse(key)?, peer.addresses.clone()))).collect()
    }

    fn forget(&mut self, now_ms: u64) {
        self.peers.retain(|_, peer| now_ms.saturating_sub(peer.heard_ms) < LIFE_MS);
        if self.peers.len() > PEERS_MAX {
            let silent = self.peers.iter().min_by_key(|(_, peer)| peer.heard_ms).map(|(key, _)| key.clone());
            silent.and_then(|key| self.peers.remove(&key));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ADDRESSES_MAX, Book, KeyId, LIFE_MS, PEERS_MAX};

    const KEY: KeyId = KeyId([1; 32]);

    #[test]
    fn an_earlier_announcement_does_not_come_back() {
        let mut book = Book::default();
        assert_eq!(book.hear(KEY, "n1", (5, "a:1"), 0), "a:1");
        assert_eq!(book.hear(KEY, "n1", (6, "b:1"), 0), "b:1");
        assert_eq!(book.hear(KEY, "n1", (5, "a:1"), 0), "b:1");
        assert_eq!(book.everybody(), [(KEY, vec!["b:1".to_owned(), "a:1".to_owned()])]);
    }

    #[test]
    fn a_book_changes_with_what_is_new_only() {
        let mut book = Book::default();
        book.hear(KEY, "n1", (5, "a:1"), 0);
        let text = book.copy_if_changed().unwrap().text();
        book.hear(KEY, "n1", (5, "a:1"), 1);
        assert_eq!(book.copy_if_changed(), None);
        assert_eq!(Book::parse(&text).unwrap(), book);
    }

    #[test]
    fn a_book_stays_small() {
        let mut book = Book::default();
        for counter in 1..=10 {
            book.hear(KEY, "n1", (counter, &format!("a:{counter}")), 0);
        }
        assert_eq!(book.everybody()[0].1.len(), ADDRESSES_MAX);
        for number in 0..u16::try_from(PEERS_MAX).unwrap() + 10 {
            let mut key = [2; 32];
            key[..2].copy_from_slice(&number.to_le_bytes());
            book.hear(KeyId(key), "other", (1, "c:1"), 1);
        }
        assert_eq!((book.peers.len(), book.address(KEY)), (PEERS_MAX, None), "the one that was silent longest went");
        book.hear(KEY, "n1", (11, "a:1"), LIFE_MS + 1);
        assert_eq!(book.peers.len(), 1);
    }
}
