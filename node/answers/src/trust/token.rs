//! Tokens for clients and nodes, and the certificate of a node that joins.

mod revoke;

use std::sync::Arc;

use quorla_api::{
    CreateToken, CreatedToken, ErrorBody, ErrorCode, Join, LoginRequest, ReadLevel, Reply, TokenRole, TokenView,
};
use quorla_ledger::{
    Command, Ledger,
    audit::AuditCommand,
    command::{CreateToken as Create, RedeemToken},
    ids::{NodeKey, Principal, TokenId},
    reply,
    token::Token,
    trust::Trust as LedgerTrust,
    units::Millis,
    version::LOGINS,
};
use quorla_node_base::identity::{KeyId, Role, is_certifiable};
use quorla_node_http::{front::Caller, is_session_name};
use quorla_node_network::{
    endpoint::ClientCredential,
    trust::{Subject, Trust},
};

use crate::{
    About, handle::LedgerHandle, parts::Parts, reading::REMOVED_TEAM, refuse, result::IndexedResult, scope::Scope,
    trust,
};

/// The maximum number of addresses in a token. People have to copy it, so it should be short.
const ADDRESSES_TOLD: usize = 3;
/// How many digits of a token's digest its default name has.
const NAME_DIGITS: usize = 6;
/// The hint for a caller that would remove its own token: if the reply were lost, it would be left without any.
const OWN_TOKEN: &str = "Make another one that lasts long enough (quorla token create --role admin --expires 90d), log \
                         in with it, then revoke this one.";

/// Answers requests about tokens, and lets nodes join with one.
#[derive(Clone)]
pub(crate) struct TokenAnswers {
    ledger: LedgerHandle,
    about: Arc<About>,
    trust: Trust,
}

impl TokenAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), about: Arc::clone(&parts.about), trust: parts.trust.clone() }
    }

    pub(crate) async fn create_token(&self, caller: &Caller, scope: Scope, asked: CreateToken) -> IndexedResult {
        let attempt = "make a token";
        let CreateToken { id: digest, name, role, life_ms, replaces, person, limits, inputs, pool } = asked;
        let person = person.or_else(|| name.clone().filter(|name| name.contains('@')));
        let id = KeyId::parse(&digest).map(|key| TokenId(key.0)).ok_or_else(|| {
            ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {digest:?} is not a SHA-256 digest"))
        })?;
        let name = name.unwrap_or_else(|| format!("{role}-{}", &digest[..NAME_DIGITS]));
        // R76: such tokens would end the sessions of people in other teams, and use up the limit of all sessions.
        if scope.has_team && is_session_name(&name) {
            let message = format!("{attempt}: names such as {name} are reserved for logins to the console");
            return Err(ErrorBody::new(ErrorCode::Denied, message).hint("Use another name."));
        }
        // This replica may lag, and a revoked caller must not be able to create a new token for itself.
        self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        if !self.trust.lets_stay(&caller.peer) {
            let message = format!("{attempt}: your token or key is no longer valid");
            return Err(ErrorBody::new(ErrorCode::Denied, message));
        }
        // A node that joins belongs to no team, whichever one the environment of its administrator names.
        let has_team = scope.has_team || (caller.chosen_team.is_some() && role != TokenRole::Node);
        let team = has_team.then_some(scope.team);
        let former = self.trust.ledger().tokens().named(team.unwrap_or_default(), &name).map(|token| token.id);
        if replaces && former.is_some_and(|former| former.0 == caller.principal.0) {
            let message = format!("{attempt}: a token can't replace itself");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(OWN_TOKEN));
        }
        let life = life_ms.map(Millis);
        let create =
            Create { id, name, role, by: Some(caller.principal), life, replaces, person, limits, team, inputs, pool };
        let (applied, reply::Reply::TokenCreated) =
            self.ledger.write_visibly(attempt, &Command::CreateToken(create)).await?
        else {
            return Err(refuse::unexpected(attempt));
        };
        let trust = self.trust.ledger();
        let token =
            trust.tokens().find(id).map(|token| show(&trust, token)).ok_or_else(|| refuse::unexpected(attempt))?;
        let authority = trust.active().map(|root| KeyId(root.root.id.0).to_string()).unwrap_or_default();
        let created = CreatedToken { token, authority, addresses: self.token_addresses() };
        Ok((applied, Reply::TokenCreated(Box::new(created))))
    }

    pub(crate) async fn tokens(&self, scope: Scope) -> IndexedResult {
        let reading = self.ledger.read(scope, "list the tokens", ReadLevel::Linearizable).await?;
        let trust = self.trust.ledger();
        let tokens =
            trust.tokens().iter().filter(|token| is_seen(scope, token)).map(|token| show(&trust, token)).collect();
        Ok((reading.applied_index(), Reply::Tokens(tokens)))
    }

    /// R223: only a token itself begins logins, so that none outlives the logout of another.
    pub(crate) async fn change_login(&self, caller: &Caller, asked: LoginRequest) -> IndexedResult {
        let attempt = "log in or out";
        let refused = |code, why: &str| ErrorBody::new(code, format!("{attempt}: {why}"));
        let token = TokenId(caller.principal.0);
        let shown = if let ClientCredential::Token(secret) = &caller.peer.shown { Some(secret.token()) } else { None };
        let command = match (asked, shown) {
            (LoginRequest::Close, Some(login)) if login != token => {
                AuditCommand::ChangeLogin { token, login, is_open: false }
            }
            (LoginRequest::Close, _) => return Ok((self.ledger.applied_index(), Reply::LoginChanged(false))),
            // A login must not end the way back from an upgrade.
            (LoginRequest::Open(_), _) if self.ledger.inspect(Ledger::command_version) < LOGINS => {
                return Err(refused(ErrorCode::VersionUnsupported, "the upgrade of the cluster is not finished"));
            }
            (LoginRequest::Open(digest), Some(own)) if own == token => {
                let login = KeyId::parse(&digest);
                let login = login.ok_or_else(|| refused(ErrorCode::InvalidRequest, "that is not a SHA-256 digest"))?;
                AuditCommand::ChangeLogin { token, login: TokenId(login.0), is_open: true }
            }
            (LoginRequest::Open(_), _) => return Err(refused(ErrorCode::Denied, "only a token can have logins")),
        };
        let (applied_index, _) = self.ledger.write_visibly(attempt, &command.into()).await?;
        Ok((applied_index, Reply::LoginChanged(true)))
    }

    /// Certifies the node that the caller's token is for. R27: the node's identity is committed before anything is
    /// signed.
    pub(crate) async fn join(&self, principal: Principal, asked: Join) -> IndexedResult {
        let attempt = "join the cluster";
        let spki = asked.public_key.into_bytes();
        let name = asked.name;
        if !is_certifiable(&spki) {
            let message = format!("{attempt}: the public key is of a kind that the cluster does not certify");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message));
        }
        let key = NodeKey(KeyId::of_spki(&spki).0);
        let token = TokenId(principal.0);
        // R89: this is read before the command. A token that is gone after it must not count as one without a pool.
        let pool_token = self.trust.ledger().tokens().find(token).map(|known| known.pool.is_some().then_some(token));
        let pool_token = pool_token.ok_or_else(|| reply::Refusal::TokenIsUnknown.to_error(attempt))?;
        let redeem = RedeemToken { token, key, name: name.clone() };
        let reply::Reply::TokenRedeemed = self.ledger.change(attempt, &Command::RedeemToken(redeem)).await? else {
            return Err(refuse::unexpected(attempt));
        };
        let subject = Subject { spki, role: Role::Node, name, pool_token };
        let signed = self.trust.sign(&subject).await.map_err(|error| trust::not_signed(attempt, &error))?;
        tracing::info!(node = %subject.name, key = %KeyId(key.0), "a node is certified and may join");
        Ok((self.ledger.applied_index(), Reply::Certificate(trust::show_signed(&signed))))
    }

    /// The configured addresses, or else those of members of the ledger, this node first.
    fn token_addresses(&self) -> Vec<String> {
        if !self.about.token_addresses.is_empty() {
            return self.about.token_addresses.clone();
        }
        let status = self.ledger.consensus().status().borrow().clone();
        let members = status.members().filter(|peer| peer.node_key != self.about.key.0);
        let others = members.map(|peer| match self.ledger.member(&KeyId(peer.node_key)) {
            Some(member) => member.address,
            None => peer.address.clone(),
        });
        std::iter::once(self.about.address.clone()).chain(others).take(ADDRESSES_TOLD).collect()
    }
}

/// Tokens without a team have their names in `default`. But they include those of the cluster's administrators, so a token that
/// is confined to `default` does not see them.
fn is_seen(scope: Scope, token: &Token) -> bool {
    scope.sees(token.team.unwrap_or_default()) && (token.team.is_some() || !scope.has_team)
}

fn show(trust: &LedgerTrust, token: &Token) -> TokenView {
    TokenView {
        name: token.name.clone(),
        role: token.role,
        since_ms: token.at.0,
        until_ms: token.until.map(|until| until.0),
        by: token.by.map(|by| KeyId(by.0).to_string()),
        node: token.joined.as_ref().map(|joined| joined.name.clone()),
        person: token.person.clone(),
        by_name: None,
        limits: token.limits.clone(),
        team: token.team.map(|team| trust.teams().name(team).unwrap_or(REMOVED_TEAM).to_owned()),
        inputs: token.inputs,
        pool: token.pool.clone(),
    }
}
