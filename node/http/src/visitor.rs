//! Lets the console ask the cluster for people in a browser, with the same checks and limits as the HTTP API.

use std::{cmp::Reverse, time::Duration};

use axum::http::Extensions;
use quorla_api::{
    CreateToken, ErrorBody, ErrorCode, LoginRequest, ReadLevel, Reply, Request, RevokeToken, TeamReply, TeamRequest,
    TeamView, TokenLimits, TokenRole, TokenView,
};
use quorla_client::Token;
use quorla_ledger::limits::TOKENS_MAX;
use quorla_node_base::{audit, clock::millis, identity::KeyId};
use quorla_node_network::endpoint::{ClientCredential, ClientPeer};

use super::{
    context::{ApiState, RequestContext},
    entry,
};
use crate::front::Caller;

/// Digits of a token's digest in the name of a session.
const NAME_DIGITS: usize = 12;
const SESSION_PREFIX: &str = "login-";
/// The token of a session is only for a browser, so it names no CA.
const NO_AUTHORITY: [u8; 32] = [0; 32];
/// A further login of a person ends the oldest one.
const SESSIONS_OF_ONE_MAX: usize = 4;
/// Sessions must leave room for other tokens.
const SESSIONS_MAX: usize = TOKENS_MAX * 3 / 4;

/// The way from the console to the cluster, on this node.
#[derive(Clone)]
pub struct ConsoleGate {
    gateway: ApiState,
    node: Caller,
    /// The way of its requests, in audit lines.
    way: &'static str,
}

/// A person whose token was accepted.
pub struct Visitor(RequestContext);

impl ConsoleGate {
    /// The node with this key and name creates and revokes the tokens of sessions.
    pub fn new(gateway: ApiState, key: KeyId, name: String) -> Self {
        let peer =
            ClientPeer { principal: key, name, role: TokenRole::Admin, shown: ClientCredential::Member, team: None };
        Self { gateway, node: Caller::new(peer), way: "console" }
    }

    /// The same for the route of MCP.
    #[must_use]
    pub fn for_mcp(self) -> Self {
        Self { way: "mcp", ..self }
    }

    /// Writes the audit line of a login that has failed before there was a token to check.
    pub fn audit_login(&self, request: &Extensions, error: &ErrorBody) {
        audit::login_failed(&entry::via(self.way, request), "unauthorized", &error.message);
    }

    /// Checks the token of an HTTP request with these extensions. The team is checked with each request of the visitor.
    ///
    /// # Errors
    /// With `denied` if the token is not valid; with another code if that can't be decided now.
    pub async fn enter(&self, token: &Token, team: Option<&str>, request: &Extensions) -> Result<Visitor, ErrorBody> {
        let asked = entry::let_in(self.gateway.clone(), token, self.way, entry::address_of(request)).await;
        asked.map(|asked| Visitor(asked.in_team(team))).map_err(super::problem::Problem::into_refusal)
    }

    /// All teams, with the groups of the identity provider that give them.
    ///
    /// # Errors
    /// As [`Self::open_session`].
    pub async fn teams(&self) -> Result<Vec<TeamView>, ErrorBody> {
        match self.ask(Request::Team(TeamRequest::List(ReadLevel::Linearizable))).await? {
            Reply::Team(TeamReply::List(list)) => Ok(list.teams),
            _ => Err(ErrorBody::new(ErrorCode::Internal, "log in: the cluster did not list its teams")),
        }
    }

    /// Creates a token for a person whom an identity provider has named, in a team or without one.
    ///
    /// # Errors
    /// With `denied` on a node without the ledger, which may not create tokens; or why the cluster did not do it.
    pub async fn open_session(
        &self,
        person: String,
        role: TokenRole,
        inputs: bool,
        team: Option<&str>,
        life: Duration,
    ) -> Result<Token, ErrorBody> {
        let mut sessions = self.sessions().await?;
        sessions.sort_by_key(|token| Reverse(token.since_ms));
        let own = sessions.iter().filter(|token| token.person.as_ref() == Some(&person));
        let replaced: Vec<&TokenView> = own.skip(SESSIONS_OF_ONE_MAX - 1).collect();
        if sessions.len() - replaced.len() >= SESSIONS_MAX {
            let message = format!("log in: the cluster has {SESSIONS_MAX} sessions, which is the limit");
            return Err(
                ErrorBody::new(ErrorCode::Overloaded, message).hint("A shorter oidc.session frees them sooner.")
            );
        }
        for session in replaced {
            self.revoke(session).await?;
        }
        let token = Token::draw(false, NO_AUTHORITY, Vec::new(), None);
        let create = CreateToken {
            id: KeyId(token.id()).to_string(),
            name: Some(session_name(&token)),
            role,
            life_ms: Some(millis(life)),
            replaces: false,
            person: Some(person),
            limits: TokenLimits::default(),
            inputs,
            pool: None,
        };
        self.in_team(team).ask(Request::CreateToken(create)).await.map(|_| token)
    }

    /// Returns a new secret that stands for a token, at every node, until it is closed (R223).
    ///
    /// # Errors
    /// Why the cluster did not record it.
    pub async fn open_login(&self, token: &Token, request: &Extensions) -> Result<Token, ErrorBody> {
        let login = Token::draw(false, NO_AUTHORITY, Vec::new(), None);
        let open = Request::Login(LoginRequest::Open(KeyId(login.id()).to_string()));
        let visitor = self.enter(token, None, request).await?;
        visitor.ask(open).await.map(|_| login)
    }

    /// Ends what [`Self::open_login`] or [`Self::open_session`] created. Other tokens stay valid, because people use them
    /// elsewhere.
    ///
    /// # Errors
    /// As [`Self::open_session`].
    pub async fn close_session(&self, token: &Token, request: &Extensions) -> Result<(), ErrorBody> {
        if token.authority != NO_AUTHORITY {
            return Ok(());
        }
        let visitor = self.enter(token, None, request).await?;
        if visitor.ask(Request::Login(LoginRequest::Close)).await? == Reply::LoginChanged(true) {
            return Ok(());
        }
        match self.sessions().await?.iter().find(|session| session.name == session_name(token)) {
            Some(session) => self.revoke(session).await,
            None => Ok(()),
        }
    }

    async fn sessions(&self) -> Result<Vec<TokenView>, ErrorBody> {
        let Reply::Tokens(mut tokens) = self.ask(Request::Tokens).await? else {
            return Err(ErrorBody::new(ErrorCode::Internal, "log in: the cluster did not list its tokens"));
        };
        tokens.retain(|token| is_session_name(&token.name));
        Ok(tokens)
    }

    fn in_team(&self, team: Option<&str>) -> Self {
        Self { node: self.node.clone().in_team(team), ..self.clone() }
    }

    async fn revoke(&self, session: &TokenView) -> Result<(), ErrorBody> {
        let revoke = Request::RevokeToken(RevokeToken {
            name: session.name.clone(),
            keeps_work: true,
            ..RevokeToken::default()
        });
        match self.in_team(session.team.as_deref()).ask(revoke).await {
            Err(error) if error.code != ErrorCode::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    async fn ask(&self, request: Request) -> Result<Reply, ErrorBody> {
        self.gateway.parts.front.ask(&self.node, request).await.map_err(|error| match error.code {
            ErrorCode::Denied => {
                ErrorBody::new(ErrorCode::Denied, "only a node that holds the ledger can begin or end a session")
                    .hint("Use the console of such a node.")
            }
            _ => error,
        })
    }
}

impl Visitor {
    /// Asks the cluster, as the holder of the token.
    ///
    /// # Errors
    /// What the cluster refuses, or why it does not answer.
    pub async fn ask(&self, request: Request) -> Result<Reply, ErrorBody> {
        self.0.answer(request).await
    }
}

/// Whether a token with this name counts as the session of a person.
pub fn is_session_name(name: &str) -> bool {
    let is_digest = |digits: &str| digits.len() == NAME_DIGITS && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    name.strip_prefix(SESSION_PREFIX).is_some_and(is_digest)
}

fn session_name(token: &Token) -> String {
    format!("{SESSION_PREFIX}{}", &KeyId(token.id()).to_string()[..NAME_DIGITS])
}
