//! Closes the ports of instances to other teams (R202), with one table of nftables. It never touches other ports or hosts.
//!
//! The table belongs to a netlink socket: the kernel removes it when the node ends, and `nft flush ruleset` leaves it alone.
//! The program `nft` can't make such a table for another process. `nft list ruleset` shows it as:
//!
//! ```text
//! output: oiftype loopback tcp dport @of_teams tcp dport . skuid != @allowed reject with tcp reset
//! output: oiftype loopback tcp dport @of_default skuid FIRST-LAST reject with tcp reset
//! input:  iiftype != loopback tcp dport @of_teams reject with tcp reset
//! ```

mod netlink;

use std::{
    collections::BTreeSet,
    hash::{BuildHasher as _, RandomState},
    io,
    ops::RangeInclusive,
    sync::Arc,
};

use netlink::{Attributes, Message, Socket};

// Each number below is a constant of the kernel's header `nf_tables.h`.
const NEW_TABLE: u8 = 0;
const NEW_CHAIN: u8 = 3;
const NEW_RULE: u8 = 6;
const NEW_SET: u8 = 9;
const NEW_ELEMENTS: u8 = 12;
const DELETE_ELEMENTS: u8 = 14;
/// Since Linux 5.12.
const TABLE_HAS_OWNER: u32 = 2;
const HOOK_INPUT: u32 = 1;
const HOOK_OUTPUT: u32 = 3;
const META_INPUT_TYPE: u32 = 8;
const META_OUTPUT_TYPE: u32 = 9;
const META_USER: u32 = 10;
const META_PROTOCOL: u32 = 16;
const EQUAL: u32 = 0;
const UNEQUAL: u32 = 1;
/// Two registers of 32 bits that follow each other, so that a key can span both.
const FIRST: u32 = 8;
const SECOND: u32 = 9;
/// The types of keys, which only `nft list` uses.
const TYPE_PORT: u32 = 13;
const TYPE_PORT_AND_USER: u32 = TYPE_PORT << 6 | 24;
const TCP: [u8; 1] = [6];

const OF_TEAMS: &str = "of_teams";
const OF_DEFAULT: &str = "of_default";
const ALLOWED: &str = "allowed";

/// The table of one node.
#[derive(Debug)]
pub(super) struct Firewall {
    socket: Socket,
    table: String,
}

/// A port that is closed to other teams until this is dropped.
#[derive(Debug)]
pub struct ClosedPort {
    firewall: Arc<Firewall>,
    /// Each with the name of its set.
    keys: Vec<(&'static str, Vec<u8>)>,
}

impl Firewall {
    /// `team_uids` are the users of all teams but `default`. With `admits_other_machines`, it has no rule for input.
    pub(super) fn open(team_uids: &RangeInclusive<u32>, admits_other_machines: bool) -> io::Result<Arc<Self>> {
        let table = format!("quorla-{:016x}", RandomState::new().hash_one(0));
        let of_table = || Attributes::default().text(1, &table);
        let set = |name, id, key_type, key_bytes| {
            Message(NEW_SET, of_table().text(2, name).number(4, key_type).number(5, key_bytes).number(10, id))
        };
        let chain = |name, hook| {
            let hook = Attributes::default().number(1, hook).number(2, 0);
            Message(NEW_CHAIN, of_table().text(3, name).nested(4, &hook).text(7, "filter"))
        };
        let rule = |chain, rule: Rule| Message(NEW_RULE, of_table().text(2, chain).nested(4, &rule.reject()));
        let local = |set| Rule::to_port_in(set, META_OUTPUT_TYPE, EQUAL).load(META_USER, SECOND);
        let socket = Socket::open()?;
        socket.commit(&[
            Message(NEW_TABLE, of_table().number(2, TABLE_HAS_OWNER)),
            set(OF_TEAMS, 1, TYPE_PORT, 2),
            set(OF_DEFAULT, 2, TYPE_PORT, 2),
            set(ALLOWED, 3, TYPE_PORT_AND_USER, 8),
            chain("output", HOOK_OUTPUT),
            rule("output", local(OF_TEAMS).look_up(ALLOWED, UNEQUAL)),
            rule("output", local(OF_DEFAULT).second_is_in(team_uids)),
        ])?;
        if !admits_other_machines {
            socket.commit(&[
                chain("input", HOOK_INPUT),
                rule("input", Rule::to_port_in(OF_TEAMS, META_INPUT_TYPE, UNEQUAL)),
            ])?;
        }
        Ok(Arc::new(Self { socket, table }))
    }

    /// Closes the port of an instance. `team_uid` is the user of its team; `None` for the team `default`, whose jobs have many.
    pub(super) fn close(self: &Arc<Self>, port: u16, team_uid: Option<u32>) -> io::Result<ClosedPort> {
        let port = port.to_be_bytes();
        let mut keys = vec![(if team_uid.is_some() { OF_TEAMS } else { OF_DEFAULT }, port.to_vec())];
        let users = team_uid.into_iter().flat_map(|uid| BTreeSet::from([uid, 0, rustix::process::geteuid().as_raw()]));
        keys.extend(users.map(|uid| (ALLOWED, [&port[..], &[0, 0], &uid.to_ne_bytes()].concat())));
        self.change(NEW_ELEMENTS, &keys)?;
        Ok(ClosedPort { firewall: Arc::clone(self), keys })
    }

    fn change(&self, kind: u8, keys: &[(&str, Vec<u8>)]) -> io::Result<()> {
        let message = |(set, key): &(&str, Vec<u8>)| {
            let elements = Attributes::default().nested(1, &Attributes::default().value(1, key));
            Message(kind, Attributes::default().text(1, &self.table).text(2, set).nested(3, &elements))
        };
        self.socket.commit(&keys.iter().map(message).collect::<Vec<_>>())
    }
}

impl Drop for ClosedPort {
    fn drop(&mut self) {
        if let Err(error) = self.firewall.change(DELETE_ELEMENTS, &self.keys) {
            tracing::warn!(%error, "open the port of an instance that has ended");
        }
    }
}

/// The expressions of a rule. Each method adds a step or a condition.
#[derive(Default)]
struct Rule(Attributes);

impl Rule {
    /// TCP to a port of this set, on loopback or not. It leaves the port in the first register.
    fn to_port_in(set: &str, interface: u32, is_loopback: u32) -> Self {
        let destination_port = Attributes::default().number(1, FIRST).number(2, 2).number(3, 2).number(4, 2);
        Self::default()
            .load(interface, FIRST)
            .compare(is_loopback, &libc::ARPHRD_LOOPBACK.to_ne_bytes())
            .load(META_PROTOCOL, FIRST)
            .compare(EQUAL, &TCP)
            .then("payload", &destination_port)
            .look_up(set, EQUAL)
    }

    fn load(self, key: u32, register: u32) -> Self {
        self.then("meta", &Attributes::default().number(1, register).number(2, key))
    }

    fn compare(self, how: u32, value: &[u8]) -> Self {
        self.then("cmp", &Attributes::default().number(1, FIRST).number(2, how).value(3, value))
    }

    fn look_up(self, set: &str, how: u32) -> Self {
        self.then("lookup", &Attributes::default().text(1, set).number(2, FIRST).number(5, how))
    }

    /// Ranges compare bytes, so the number must be big-endian first.
    fn second_is_in(self, range: &RangeInclusive<u32>) -> Self {
        let to_big_endian =
            Attributes::default().number(1, SECOND).number(2, SECOND).number(3, 1).number(4, 4).number(5, 4);
        let bounds = Attributes::default().number(1, SECOND).number(2, EQUAL);
        let bounds = bounds.value(3, &range.start().to_be_bytes()).value(4, &range.end().to_be_bytes());
        self.then("byteorder", &to_big_endian).then("range", &bounds)
    }

    /// Ends the rule with a reset of the connection.
    fn reject(self) -> Attributes {
        self.then("reject", &Attributes::default().number(1, 1)).0
    }

    fn then(self, name: &str, arguments: &Attributes) -> Self {
        Self(self.0.nested(1, &Attributes::default().text(1, name).nested(2, arguments)))
    }
}
