//! Authenticates clients that connect with a token or with a node's certificate, and decides when a client's access ends.
//!
//! A token that is valid in this node's view of the ledger is accepted at once, after the node's first confirmed read (R115).
//! Any other token may have been created a moment
//! ago, so it is looked up again after a linearizable read. Failed lookups are limited for each source address, so that guessing
//! tokens puts little load on the cluster.

use std::{collections::HashMap, net::IpAddr, sync::PoisonError, time::Duration};

use quorla_ledger::{
    ids::{self, TokenId},
    token::{Token, TokenRole},
    trust::Trust as LedgerTrust,
    units::Millis,
};
use quorla_node_base::identity::KeyId;
use tokio::time::Instant;

use super::Trust;
use crate::endpoint::{ClientCredential, ClientPeer, EntryProof, EntryRequest, Refusal, Secret};

/// After this many invalid tokens from one address within a window, its unknown tokens are refused without a lookup.
const FAILURES_MAX: u32 = 10;
const WINDOW: Duration = Duration::from_secs(60);
/// The pause between two checks whether the attempt of a connected job still runs.
const JOB_LOOK_PAUSE: Duration = Duration::from_secs(2);
/// The most addresses that are counted in one window. Unknown tokens from further addresses are refused until the next
/// window.
const ADDRESSES_MAX: usize = 1_024;

/// The number of invalid tokens in the current window, by source address.
#[derive(Debug, Default)]
pub(super) struct Failures {
    since: Option<Instant>,
    counts: HashMap<IpAddr, u32>,
}

impl Failures {
    /// Whether an unknown token from this address may be looked up at `now`.
    fn may_try(&mut self, from: IpAddr, now: Instant) -> bool {
        if self.since.is_none_or(|since| now >= since + WINDOW) {
            (self.since, self.counts) = (Some(now), HashMap::new());
        }
        match self.counts.get(&from) {
            Some(failures) => *failures < FAILURES_MAX,
            None => self.counts.len() < ADDRESSES_MAX,
        }
    }

    fn note(&mut self, from: IpAddr) {
        *self.counts.entry(from).or_default() += 1;
    }
}

impl Trust {
    /// Authenticates a client, and returns its identity and role.
    ///
    /// # Errors
    /// When its token is not valid or can't be checked now, or its certificate is not that of a node that holds the
    /// ledger.
    pub async fn let_in(&self, entrant: EntryRequest) -> Result<ClientPeer, Refusal> {
        let (principal, name, role) = match entrant.brings {
            EntryProof::Secret(secret) => {
                if let Some(peer) = self.job_with(secret.token()).await {
                    return peer;
                }
                let token = self.look_up(secret.token(), entrant.from).await?;
                return Ok(holder(token, secret));
            }
            EntryProof::Node(node) => (node.key, node.name, node.role),
        };
        // The key of a node that holds the ledger counts as an administrator's, because that key gives full control
        // anyway.
        if principal != self.shared.key {
            self.confirm_once().await.map_err(|_| Refusal::Unavailable)?;
        }
        match self.is_member(&principal) {
            true => {
                Ok(ClientPeer { principal, name, role: TokenRole::Admin, shown: ClientCredential::Member, team: None })
            }
            false => Err(Refusal::WrongRole { role }),
        }
    }

    /// The holder of a token that is valid in this state, which is from [`Self::recent`] after [`Self::caught_up`].
    pub fn holder_in(&self, recent: &LedgerTrust, secret: Secret) -> Option<ClientPeer> {
        let token = recent.tokens().find(secret.token()).filter(|token| is_in_place(recent, token.team))?;
        // Reading the time takes locks, and most tokens don't need it.
        let is_over = token.until.is_some() && token.is_over(self.source().clock_time());
        (!is_over).then(|| holder(token.clone(), secret))
    }

    /// Resolves when the token of a client from [`Self::holder_in`] is revoked. It never waits for the ledger.
    pub async fn revokes(&self, peer: &ClientPeer) {
        let mut seen = self.shared.seen.subscribe();
        drop(seen.wait_for(|recent| !may_stay(peer, recent, |_| false)).await.expect("this has the sender"));
    }

    /// Whether an authenticated client still has access, in this node's view of the ledger.
    pub fn lets_stay(&self, peer: &ClientPeer) -> bool {
        match &peer.shown {
            ClientCredential::Job(job) => self.still_runs(job.requester),
            _ => may_stay(peer, &self.ledger(), |key| self.is_member(key)),
        }
    }

    /// Resolves when a client's access has ended.
    pub async fn shuts_out(&self, peer: &ClientPeer) {
        let mut seen = self.shared.seen.subscribe();
        let mut status = self.source().status();
        // `seen` only wakes this loop. Its value may be older than the token, so the check reads the ledger itself.
        while self.lets_stay(peer) {
            let changed = match peer.shown {
                ClientCredential::Member => status.changed().await,
                ClientCredential::Job(_) => {
                    tokio::time::sleep(JOB_LOOK_PAUSE).await;
                    Ok(())
                }
                _ => seen.changed().await,
            };
            if changed.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Authenticates a token that another node relays. `None` if it is not valid, or can't be checked now.
    pub async fn holder_of(&self, secret: Secret) -> Option<ClientPeer> {
        let id = secret.token();
        let token = match self.valid_token(id).or_else(|| self.finishing_token(id)) {
            Some(token) => token,
            None => self.confirmed_token(id).await.ok()??,
        };
        Some(holder(token, secret))
    }

    /// The holder of a token that has expired, and whose workers may still finish their calls. The answers permit it nothing else.
    pub fn finishing(&self, secret: Secret) -> Option<ClientPeer> {
        self.finishing_token(secret.token()).map(|token| holder(token, secret))
    }

    /// Whether the token of an authenticated client has expired since, and is still kept.
    pub fn has_expired(&self, peer: &ClientPeer) -> bool {
        let is_over = |token: &Token| token.until.is_some() && token.is_over(self.source().ledger_time());
        matches!(peer.shown, ClientCredential::Token(_))
            && self.ledger().tokens().find(TokenId(peer.principal.0)).is_some_and(is_over)
    }

    fn finishing_token(&self, id: TokenId) -> Option<Token> {
        let ledger = self.is_confirmed().then(|| self.ledger())?;
        ledger.tokens().find(id).filter(|token| token.may_finish(self.source().ledger_time())).cloned()
    }

    async fn look_up(&self, id: TokenId, from: IpAddr) -> Result<Token, Refusal> {
        if let Some(token) = self.valid_token(id) {
            return Ok(token);
        }
        // A worker that finishes its calls is not guessing.
        if self.finishing_token(id).is_some() {
            return Err(Refusal::BadToken);
        }
        let failures = || self.shared.failures.lock().unwrap_or_else(PoisonError::into_inner);
        if !failures().may_try(from, Instant::now()) {
            return Err(Refusal::TooManyTokens);
        }
        self.confirmed_token(id).await?.ok_or_else(|| {
            failures().note(from);
            Refusal::BadToken
        })
    }

    /// Looks a token up after a linearizable read.
    async fn confirmed_token(&self, id: TokenId) -> Result<Option<Token>, Refusal> {
        self.confirm().await.map_err(|_| Refusal::Unavailable)?;
        Ok(self.valid_token(id))
    }

    fn valid_token(&self, id: TokenId) -> Option<Token> {
        let ledger = self.is_confirmed().then(|| self.ledger())?;
        valid(&ledger, ledger.tokens().behind(id), self.source().ledger_time())
    }
}

/// The token with this digest, unless it is unknown or has expired.
pub fn valid(ledger: &LedgerTrust, id: TokenId, now: Millis) -> Option<Token> {
    ledger.tokens().find(id).filter(|token| !token.is_over(now) && is_in_place(ledger, token.team)).cloned()
}

/// The tokens of a team end with it, also those that the ledger has not removed yet.
fn is_in_place(ledger: &LedgerTrust, team: Option<ids::TeamId>) -> bool {
    team.is_none_or(|team| ledger.teams().find(team).is_some())
}

fn may_stay(peer: &ClientPeer, ledger: &LedgerTrust, is_member: impl Fn(&KeyId) -> bool) -> bool {
    match &peer.shown {
        // R223: the secret may be that of a login.
        ClientCredential::Token(secret) => {
            ledger.tokens().find(ledger.tokens().behind(secret.token())).is_some() && is_in_place(ledger, peer.team)
        }
        ClientCredential::Certificate(_) => !ledger.is_revoked(ids::KeyId(peer.principal.0)),
        ClientCredential::Member => is_member(&peer.principal),
        // A URL is checked again for each request.
        ClientCredential::Job(_) | ClientCredential::JobUrl(_) => true,
    }
}

/// The identity of a client that has this token.
pub fn holder(token: Token, secret: Secret) -> ClientPeer {
    let name = token.holder_name().to_owned();
    ClientPeer {
        principal: KeyId(token.id.0),
        name,
        role: token.role,
        shown: ClientCredential::Token(secret),
        team: token.team,
    }
}

#[cfg(test)]
mod tests {
    use quorla_ledger::Command;
    use quorla_ledger::command::CreateToken;
    use quorla_ledger::ids::RootId;
    use quorla_ledger::trust::NewRoot;
    use quorla_platform::codec::decode;

    use super::super::rotation::tests::ledger_of;
    use super::*;

    #[test]
    fn a_client_stays_while_what_it_has_shown_is_good() {
        let secret: Secret = decode(&[7; 32]).unwrap();
        let id = secret.token();
        let role = TokenRole::Admin;
        let create = CreateToken {
            id,
            name: "ci".into(),
            role,
            by: None,
            life: None,
            replaces: false,
            person: None,
            limits: Default::default(),
            team: None,
            inputs: false,
            pool: None,
        };
        let root = NewRoot { id: RootId([1; 32]), certificate: vec![], cross: None, wrapped_key: vec![] };
        let [with, without] =
            [vec![Command::CreateToken(create)], vec![]].map(|commands| ledger_of(root.clone(), commands));
        let peer = |shown| ClientPeer { principal: KeyId(id.0), name: "ci".into(), role, shown, team: None };
        let holder = peer(ClientCredential::Token(secret));
        let member = peer(ClientCredential::Member);
        assert!(may_stay(&holder, &with, |_| false) && !may_stay(&holder, &without, |_| true));
        assert!(may_stay(&member, &without, |_| true) && !may_stay(&member, &with, |_| false));
    }

    #[test]
    fn many_invalid_tokens_block_only_their_address() {
        let mut failures = Failures::default();
        let start = Instant::now();
        let [guesser, other] = [1, 2].map(|last| IpAddr::from([10, 0, 0, last]));
        for _ in 0..FAILURES_MAX {
            assert!(failures.may_try(guesser, start));
            failures.note(guesser);
        }
        assert!(!failures.may_try(guesser, start) && failures.may_try(other, start));
        assert!(failures.may_try(guesser, start + WINDOW));
    }

    #[test]
    fn many_addresses_are_not_remembered_without_end() {
        let mut failures = Failures::default();
        let start = Instant::now();
        for number in 0..u32::try_from(ADDRESSES_MAX).unwrap() {
            assert!(failures.may_try(IpAddr::from(number.to_be_bytes()), start));
            failures.note(IpAddr::from(number.to_be_bytes()));
        }
        assert!(!failures.may_try(IpAddr::from([255; 4]), start));
        assert!(failures.may_try(IpAddr::from([0; 4]), start), "one that is counted goes on");
    }
}
