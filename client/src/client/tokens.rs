//! Calls about tokens, and the join request of a node that has no certificate yet.

use quorla_api::{
    Certificate, CreateToken, CreatedToken, Join, Payload, Pool, Reply, Request, RevokeToken, TokenLimits, TokenRole,
    TokenView, TokenWork, Trusted,
};

use super::{Client, call_for};
use crate::error::Error;
use crate::token::{Secret, Token, from_hex, hex};

/// The settings of a new token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenTerms {
    /// Its name. `None`: the server chooses one.
    pub name: Option<String>,
    /// What its holder may do.
    pub role: TokenRole,
    /// Its lifetime in milliseconds. `None`: valid until it is revoked.
    pub life_ms: Option<u64>,
    /// Whether it replaces an existing token with the same name.
    pub replaces: bool,
}

/// More settings of a new token. They need a cluster whose nodes all know them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TokenOptions {
    /// The person who holds it, such as an e-mail address. It is shown instead of the token's name.
    pub person: Option<String>,
    /// Limits of a token with the role client.
    pub limits: TokenLimits,
    /// Whether its holder may read and search the inputs of all jobs that it sees, and not only of its own.
    pub inputs: bool,
}

impl Client {
    /// Creates a token. Its secret is generated here, and only this call returns it: the cluster stores just its
    /// digest. It belongs to the team that this client acts in ([`Client::in_team`]), if there is one.
    ///
    /// # Errors
    /// [`Error::Refused`] when another token has the name, or there are too many; otherwise as for every mutating call.
    pub async fn create_token(&self, terms: TokenTerms) -> Result<(Token, TokenView), Error> {
        self.create_token_with(terms, TokenOptions::default()).await
    }

    /// The same, with more settings.
    ///
    /// # Errors
    /// As [`Self::create_token`]; and with `version_unsupported` while a node runs a version that lacks them.
    pub async fn create_token_with(
        &self,
        terms: TokenTerms,
        options: TokenOptions,
    ) -> Result<(Token, TokenView), Error> {
        self.draw_token(terms, options, None).await
    }

    /// Makes a reusable join token. The nodes that join with it only run jobs, and have the labels of the pool.
    /// The role in `terms` must be [`TokenRole::Node`].
    ///
    /// # Errors
    /// As [`Self::create_token_with`].
    pub async fn create_pool_token(&self, terms: TokenTerms, pool: Pool) -> Result<(Token, TokenView), Error> {
        self.draw_token(terms, TokenOptions::default(), Some(Box::new(pool))).await
    }

    async fn draw_token(
        &self,
        terms: TokenTerms,
        options: TokenOptions,
        pool: Option<Box<Pool>>,
    ) -> Result<(Token, TokenView), Error> {
        let secret = Secret::draw();
        let TokenOptions { person, limits, inputs } = options;
        let TokenTerms { name, role, life_ms, replaces } = terms;
        let create = Request::CreateToken(CreateToken {
            id: hex(&secret.id()),
            name,
            role,
            life_ms,
            replaces,
            person,
            limits,
            pool,
            inputs,
        });
        let created: Result<Box<CreatedToken>, Error> = call_for!(self, create.clone(), None, Reply::TokenCreated);
        let CreatedToken { token, authority, addresses } = *created?;
        let authority = from_hex(&authority).ok_or_else(|| super::foreign(&create))?;
        let joins = role == TokenRole::Node;
        Ok((Token::with(secret, joins, authority, addresses, token.until_ms), token))
    }

    /// The certificates of all CAs that the cluster trusts, PEM.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn roots(&self) -> Result<String, Error> {
        let trusted: Result<Trusted, Error> = call_for!(self, Request::Trust(None), None, Reply::Trusted);
        trusted.map(|trusted| trusted.roots_pem)
    }

    /// Every token, by name.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn tokens(&self) -> Result<Vec<TokenView>, Error> {
        call_for!(self, Request::Tokens, None, Reply::Tokens)
    }

    /// Revokes a token, and closes its connections at every node. Its jobs lose their tokens and secrets, and its definitions are paused.
    ///
    /// # Errors
    /// [`Error::Refused`] when there is none of that name, and for the caller's own.
    pub async fn revoke_token(&self, name: &str) -> Result<TokenView, Error> {
        self.revoke_token_with(RevokeToken { name: name.to_owned(), ..RevokeToken::default() }).await
    }

    /// Revokes a token, and hands its jobs and definitions to the token `to`. It may have expired or been revoked before.
    ///
    /// # Errors
    /// As [`Self::revoke_token`], and when `to` can't take them.
    pub async fn transfer_token(&self, name: &str, to: &str) -> Result<TokenView, Error> {
        let transfer_to = Some(to.to_owned());
        self.revoke_token_with(RevokeToken { name: name.to_owned(), transfer_to, ..RevokeToken::default() }).await
    }

    /// What [`Self::revoke_token`] would stop, or what [`Self::transfer_token`] would hand to `to`.
    ///
    /// # Errors
    /// As these.
    pub async fn token_work(&self, name: &str, to: Option<&str>) -> Result<TokenWork, Error> {
        let transfer_to = to.map(str::to_owned);
        let asked =
            Request::RevokeToken(RevokeToken { name: name.to_owned(), keeps_work: false, transfer_to, dry_run: true });
        let work: Result<Box<TokenWork>, Error> = call_for!(self, asked, None, Reply::TokenWork);
        work.map(|work| *work)
    }

    async fn revoke_token_with(&self, asked: RevokeToken) -> Result<TokenView, Error> {
        let revoke = Request::RevokeToken(asked);
        let revoked: Result<Box<TokenView>, Error> = call_for!(self, revoke, None, Reply::TokenRevoked);
        revoked.map(|token| *token)
    }

    /// Gets a certificate for a node. The client must use a join token. A repeated call with the same key gets the same
    /// answer.
    ///
    /// # Errors
    /// [`Error::Refused`] when the token was used with another key, or another node has the name.
    pub async fn join(&self, public_key: Vec<u8>, name: &str) -> Result<Certificate, Error> {
        let join = Join { public_key: Payload::from(public_key), name: name.to_owned() };
        call_for!(self, Request::Join(join), None, Reply::Certificate)
    }
}
