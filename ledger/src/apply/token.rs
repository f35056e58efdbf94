//! Creates, redeems, revokes and expires tokens: `CreateToken` to `ExpireTokens`.
//!
//! These commands are naturally idempotent: a token is identified by the digest of its random secret, so a repeated
//! request finds it. Authorization is checked before a command is proposed.

use std::{collections::BTreeSet, sync::Arc};

use quorla_api::limits::{PERSON_BYTES_MAX, TOKEN_SCOPES_MAX};

use crate::{
    apply::{Outcome, pool, transaction::Transaction},
    audit::WorkRevocation,
    command::{CreateToken, RedeemToken},
    ids::{KeyId, NodeKey, Principal, TeamId, TokenId},
    ledger::Records,
    limits::{EXPIRED_RECORDS_MAX, EXPIRED_TOKENS_MAX, Limit, REVOKED_TOKENS_MAX, TOKEN_LOGINS_MAX, TOKENS_MAX},
    principal::{PrincipalRecord, TokenName},
    reply::{Refusal, Reply},
    spec::check::{self, SpecFault, within},
    tables,
    team::TeamRefusal,
    token::{ADMIN, JoinedNode, Token, TokenLimits, TokenRefusal, TokenRole},
    units::to_u64,
    version::{RECORDS_PEOPLE, REVOCATIONS_STOP_WORK},
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn create_token(&mut self, create: CreateToken) -> Outcome {
        check(&create)?;
        let tokens = self.hot().trust.tokens();
        if tokens.find(create.id).is_some_and(|known| self.may_manage(create.by, known.team)) {
            return Ok(Reply::TokenCreated);
        }
        let CreateToken { id, name, role, by, life, replaces, person, limits, team, pool, inputs } = create;
        pool.as_deref().map_or(Ok(()), |pool| self.check_room_for_pool(pool))?;
        self.check_team(team.unwrap_or_default())?;
        if !self.may_manage(by, team) {
            return Err(TeamRefusal::IsUnknown.into());
        }
        // R76: the sender chooses the id. With the id of another principal, that principal would get this team and these
        // limits. The cluster's own principal is all zeros.
        let is_id_in_use = id.0 == [0; 32] || self.hot().name_of(Principal(id.0)).is_some();
        if is_id_in_use && !self.may_manage(by, None) {
            return Err(Refusal::SpecIsInvalid(SpecFault::Invalid("the id of the token is in use".to_owned())));
        }
        let former = tokens.named(team.unwrap_or_default(), &name);
        let replaces = replaces && former.is_some_and(|former| self.may_manage(by, former.team));
        let former = former.map(|token| token.id);
        if former.is_some() && !replaces {
            return Err(Refusal::TokenNameIsTaken);
        }
        if former.is_none() && tokens.len() >= TOKENS_MAX {
            return Err(Refusal::TokensAreExhausted);
        }
        if former.is_none() && team.is_some() {
            let own = || to_u64(tokens.iter().filter(|token| token.team == team).count());
            self.hot().check_part("tokens", to_u64(tokens.len()), to_u64(TOKENS_MAX), own)?;
        }
        if let Some(former) = former {
            self.remove_token(former);
        }
        let at = self.now();
        let until = life.map(|life| self.now().after(life));
        self.save_token(Token {
            id,
            name,
            role,
            by,
            at,
            until,
            joined: None,
            person,
            limits,
            team,
            pool,
            inputs,
            logins: Vec::new(),
        });
        Ok(Reply::TokenCreated)
    }

    /// Creates the administrator's token when the cluster is founded.
    pub(crate) fn create_admin_token(&mut self, id: TokenId) {
        let at = self.now();
        self.save_token(Token {
            id,
            name: ADMIN.to_owned(),
            role: TokenRole::Admin,
            by: None,
            at,
            until: None,
            joined: None,
            person: None,
            limits: TokenLimits::default(),
            team: None,
            pool: None,
            inputs: false,
            logins: Vec::new(),
        });
    }

    /// R27: a token is bound to the first key that redeems it, unless it is the token of a pool.
    pub(crate) fn redeem_token(&mut self, redeem: RedeemToken) -> Outcome {
        check::name(&redeem.name).map_err(Refusal::SpecIsInvalid)?;
        let RedeemToken { token, key, name } = redeem;
        self.refuse_revoked(KeyId(key.0))?;
        let known = self.hot().trust.tokens().find(token);
        let known = known.filter(|token| token.role == TokenRole::Node && !token.is_over(self.now()));
        let mut record = known.ok_or(Refusal::TokenIsUnknown)?.clone();
        if let Some(pool) = &record.pool {
            return self.check_joins_pool(pool, key, &name).map(|()| Reply::TokenRedeemed);
        }
        if let Some(joined) = record.joined.take().filter(|joined| joined.key != key) {
            return Err(Refusal::TokenIsUsed { node: joined.name });
        }
        if self.is_name_of_another(&name, key) {
            return Err(Refusal::NodeNameIsTaken);
        }
        record.joined = Some(JoinedNode { key, name });
        if self.hot().trust.tokens().find(token) != Some(&record) {
            self.save_token(record);
        }
        Ok(Reply::TokenRedeemed)
    }

    pub(crate) fn revoke_token(&mut self, token: TokenId) -> Outcome {
        if self.hot().trust.tokens().find(token).is_some() {
            self.remove_token(token);
        }
        Ok(Reply::TokenRevoked)
    }

    /// R223: logins are part of their token's record, so they end with it.
    pub(crate) fn change_login(&mut self, token: TokenId, login: TokenId, is_open: bool) -> Outcome {
        let tokens = self.hot().trust.tokens();
        let mut record = tokens.find(token).ok_or(Refusal::TokenIsUnknown)?.clone();
        if !is_open {
            record.logins.retain(|known| *known != login);
        } else if !tokens.has_login(login) {
            if record.logins.len() >= TOKEN_LOGINS_MAX {
                record.logins.remove(0);
            }
            record.logins.push(login);
        }
        self.save_token(record);
        Ok(Reply::Recorded)
    }

    /// Passes over tokens that the sender may not manage, or whose work was handed on before.
    pub(super) fn revoke_with_work(&mut self, revocation: &WorkRevocation) -> Outcome {
        let WorkRevocation { by, tokens, successor, .. } = revocation;
        if tokens.len() > REVOKED_TOKENS_MAX {
            return Err(Refusal::CommandIsTooLarge);
        }
        let may_succeed = |token: &Token| {
            token.role.can_own_work() && self.may_manage(Some(*by), token.team) && !tokens.contains(&token.id)
        };
        if successor.is_some_and(|id| !self.hot().trust.tokens().find(id).is_some_and(may_succeed)) {
            return Err(Refusal::TokenIsUnknown);
        }
        let successor = successor.map(|id| Principal(id.0));
        for id in tokens {
            let valid = self.hot().trust.tokens().find(*id);
            let is_valid = valid.is_some();
            let record = match valid {
                Some(token) => Some(self.record_of(token, true)),
                None => self.hot().principals.find(Principal(id.0)).cloned(),
            };
            let is_managed = |token: &TokenName| self.may_manage(Some(*by), token.team);
            let Some(record) = record.filter(|it| it.successor.is_none() && it.token.as_ref().is_some_and(is_managed))
            else {
                continue;
            };
            if is_valid {
                self.forget_token(*id);
            }
            if record.role.is_some_and(TokenRole::can_own_work) {
                self.save_principal(PrincipalRecord { at: self.now(), revoked_by: Some(*by), successor, ..record });
            }
        }
        Ok(Reply::TokenRevoked)
    }

    /// R76: the holder of a team's token creates, replaces and revokes only tokens of that team.
    pub(super) fn may_manage(&self, by: Option<Principal>, team: Option<TeamId>) -> bool {
        by.and_then(|by| self.hot().team_of_token(by)).is_none_or(|own| Some(own) == team)
    }

    pub(crate) fn expire_tokens(&mut self, ids: &[TokenId]) -> Outcome {
        if ids.len() > if self.replays_before(RECORDS_PEOPLE) { EXPIRED_RECORDS_MAX } else { EXPIRED_TOKENS_MAX } {
            return Err(Refusal::CommandIsTooLarge);
        }
        let now = self.now();
        let tokens = self.hot().trust.tokens();
        let is_over = |id: &TokenId| tokens.find(*id).is_some_and(|token| token.is_over(now));
        let different: BTreeSet<&TokenId> = ids.iter().collect();
        if !ids.iter().all(is_over) || different.len() < ids.len() {
            return Err(Refusal::ExpiryIsStale);
        }
        ids.iter().for_each(|id| self.remove_token(*id));
        Ok(Reply::Expired { records: u32::try_from(ids.len()).expect("bounded above") })
    }

    /// Removes the join tokens of a node that has left, as many as one command may. There is rarely more than one.
    pub(crate) fn forget_tokens_of(&mut self, key: NodeKey) {
        let is_its = |token: &&Token| token.joined.as_ref().is_some_and(|joined| joined.key == key);
        let its = self.hot().trust.tokens().iter().filter(is_its).take(EXPIRED_RECORDS_MAX);
        let its: Vec<TokenId> = its.map(|token| token.id).collect();
        its.into_iter().for_each(|id| self.remove_token(id));
    }

    /// Whether a node with another key has this name, or is about to join with it. Workers don't count: they give up
    /// their names to nodes.
    pub(super) fn is_name_of_another(&self, name: &str, key: NodeKey) -> bool {
        let namesake = self.hot().nodes.by_name(name).map(|node| &node.record);
        let works = namesake.is_some_and(|node| node.key != key && !node.is_worker());
        let mut joining = self.hot().trust.tokens().iter().filter_map(|token| token.joined.as_ref());
        works || joining.any(|joined| joined.name == name && joined.key != key)
    }

    pub(super) fn save_principal(&mut self, record: PrincipalRecord) {
        if let Some(oldest) = self.hot().principals.displaced_by(&record) {
            self.delete(tables::principal(oldest));
            self.hot_mut().principals.forget(oldest);
        }
        self.put(tables::principal(record.principal), &record);
        self.hot_mut().principals.put(record);
    }

    fn save_token(&mut self, token: Token) {
        self.put(tables::token(token.id), &token);
        Arc::make_mut(&mut self.hot_mut().trust).tokens_mut().put(token);
    }

    pub(crate) fn remove_token(&mut self, id: TokenId) {
        let token = self.hot().trust.tokens().find(id).expect("the caller looked");
        if token.role.can_own_work() && !self.replays_before(RECORDS_PEOPLE) {
            let record = self.record_of(token, !self.replays_before(REVOCATIONS_STOP_WORK));
            self.save_principal(record);
        }
        self.forget_token(id);
    }

    /// What is kept of a token that is removed now.
    fn record_of(&self, token: &Token, keeps_name: bool) -> PrincipalRecord {
        let holder = token.holder_name().to_owned();
        PrincipalRecord {
            token: keeps_name.then(|| TokenName { name: token.name.clone(), team: token.team }),
            ..PrincipalRecord::new(Principal(token.id.0), holder, Some(token.role), token.limits.clone(), self.now())
        }
    }

    fn forget_token(&mut self, id: TokenId) {
        self.delete(tables::token(id));
        Arc::make_mut(&mut self.hot_mut().trust).tokens_mut().forget(id);
    }
}

/// The stateless checks of a new token.
pub(crate) fn check(create: &CreateToken) -> Result<(), Refusal> {
    create.person.as_deref().map_or(Ok(()), check_person)?;
    check_limits(create.role, &create.limits)?;
    pool::check_token(create)?;
    if create.team.is_some() && matches!(create.role, TokenRole::Node | TokenRole::Operator) {
        return Err(TeamRefusal::RoleHasNoTeam(create.role).into());
    }
    // Only a token with a person can have such a name: older versions refuse it, and can't read that command (R8).
    let is_address = create.person.as_ref() == Some(&create.name) && create.name.contains('@');
    if !is_address {
        check::name(&create.name).map_err(Refusal::SpecIsInvalid)?;
    }
    create.life.map_or(Ok(()), |life| within(Limit::SpanMs, life.0)).map_err(Refusal::SpecIsInvalid)
}

fn check_limits(role: TokenRole, limits: &TokenLimits) -> Result<(), Refusal> {
    let TokenLimits { queues, name_prefixes, live_jobs_max, live_bytes_max, files_bytes_max, rate } = limits;
    // The other roles reach jobs in ways that no limit covers: a worker gets the calls of all queues.
    if role != TokenRole::Client && !limits.is_empty() {
        return Err(TokenRefusal::RoleHasNoLimits.into());
    }
    if queues.len().max(name_prefixes.len()) > TOKEN_SCOPES_MAX
        || [live_jobs_max, live_bytes_max, files_bytes_max].contains(&&Some(0))
        || rate.is_some_and(|rate| rate.fault().is_some())
    {
        return Err(TokenRefusal::LimitsAreInvalid.into());
    }
    queues.iter().chain(name_prefixes).try_for_each(|name| check::name(name)).map_err(Refusal::SpecIsInvalid)
}

pub(super) fn check_person(person: &str) -> Result<(), Refusal> {
    let is_valid = (1..=PERSON_BYTES_MAX).contains(&person.len()) && !person.chars().any(char::is_control);
    if is_valid { Ok(()) } else { Err(Refusal::Token(TokenRefusal::PersonIsInvalid)) }
}
