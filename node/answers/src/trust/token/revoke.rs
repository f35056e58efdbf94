//! Revokes a token, and finds the jobs and definitions that lose their rights with it (R213, R214).
//!
//! A name also stands for the expired and replaced tokens that had it, because their work is what people know under that name.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use quorla_api::{
    ErrorBody, ErrorCode, JobId, ListOrder, ReadLevel, Reply, RevokeToken, TeamId, TokenView, TokenWork, WorkNames,
};
use quorla_ledger::{
    Command, Ledger,
    audit::{AuditCommand, WorkRevocation},
    definition::VersionRecord,
    ids::{Principal, TokenId},
    limits::REVOKED_TOKENS_MAX,
    principal::PrincipalRecord,
    reply,
    tables::{self, Table},
    token::Token,
    version::REVOCATIONS_STOP_WORK,
};

use super::{OWN_TOKEN, TokenAnswers, is_seen, show};
use crate::{
    handle::LedgerHandle,
    reading::{Reading, Span},
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    team::has_teams,
};

const ATTEMPT: &str = "revoke a token";
/// How many of each kind of work a reply names.
const NAMED_MAX: usize = 10;
/// How many definitions are read at once.
const DEFINITIONS_PAGE: usize = 1_000;

/// Collects the work of some tokens.
struct WorkSearch<'a> {
    ledger: &'a LedgerHandle,
    tokens: &'a BTreeSet<Principal>,
    /// For each submitter that was met: which of the tokens answers for it.
    owners: BTreeMap<Principal, Option<Principal>>,
}

impl TokenAnswers {
    pub(crate) async fn revoke_token(&self, scope: Scope, asked: RevokeToken) -> IndexedResult {
        let reading = self.ledger.read(scope, ATTEMPT, ReadLevel::Linearizable).await?;
        let mut index = reading.applied_index();
        let valid = self.named(scope, &asked.name);
        if valid.as_ref().is_some_and(|token| token.id.0 == scope.principal.0) {
            let message = format!("{ATTEMPT}: a token can't revoke itself");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(OWN_TOKEN));
        }
        let former = self.former_tokens(scope, &asked);
        let Some(shown) = valid.as_ref().or(former.first()) else { return Err(self.unknown(scope, &asked.name)) };
        // A revocation must not end the way back from an upgrade.
        let is_revocable = self.ledger.inspect(Ledger::command_version) >= REVOCATIONS_STOP_WORK;
        let successor = match &asked.transfer_to {
            Some(name) => Some(self.successor(scope, name, valid.iter().chain(&former), is_revocable)?),
            None => None,
        };
        if asked.dry_run {
            let (work, _) = self.work_of(reading, principals(valid.iter().chain(&former))).await?;
            return Ok((index, Reply::TokenWork(Box::new(TokenWork { is_revocable, ..work }))));
        }
        let by = scope.principal;
        let with_work = |tokens: &[TokenId]| {
            let revocation =
                WorkRevocation { by, team: scope.team, name: asked.name.clone(), tokens: tokens.to_vec(), successor };
            AuditCommand::RevokeWithWork(Box::new(revocation))
        };
        // The valid token comes first, because the search may take seconds.
        if let Some(token) = &valid {
            let stops_work = is_revocable && !asked.keeps_work;
            let command =
                if stops_work { with_work(&[token.id]) } else { AuditCommand::RevokeToken { by, token: token.id } };
            index = self.propose_revocation(command).await?;
        }
        if !former.is_empty() {
            // R24: a person has a token for each login, and those without work would push out the records that matter.
            let (_, owners) = self.work_of(reading, principals(former.iter())).await?;
            for tokens in owners.chunks(REVOKED_TOKENS_MAX) {
                index = self.propose_revocation(with_work(tokens)).await?;
            }
        }
        tracing::info!(token = %asked.name, "a token is revoked");
        let view = TokenView { name: asked.name.clone(), ..show(&self.trust.ledger(), shown) };
        Ok((index, Reply::TokenRevoked(Box::new(view))))
    }

    fn named(&self, scope: Scope, name: &str) -> Option<Token> {
        self.trust.ledger().tokens().named(scope.team, name).filter(|token| is_seen(scope, token)).cloned()
    }

    /// The removed tokens of this name or person whose work the request would change.
    fn former_tokens(&self, scope: Scope, asked: &RevokeToken) -> Vec<Token> {
        if asked.keeps_work {
            return Vec::new();
        }
        let would_change = |record: &&PrincipalRecord| record.revoked_by.is_none() || asked.transfer_to.is_some();
        self.ledger.inspect(|ledger| {
            let records = ledger.former_tokens(scope.team, &asked.name).filter(would_change);
            records.filter_map(as_token).filter(|token| is_seen(scope, token)).collect()
        })
    }

    /// The token with this name, if it can take the work of the revoked ones.
    fn successor<'t>(
        &self,
        scope: Scope,
        name: &str,
        mut revoked: impl Iterator<Item = &'t Token>,
        is_revocable: bool,
    ) -> ApiResult<TokenId> {
        let token = self.named(scope, name).ok_or_else(|| self.unknown(scope, name))?;
        let why = if !is_revocable {
            "that needs `quorla cluster upgrade finish`"
        } else if !token.role.can_own_work() {
            "its role does not submit jobs"
        } else if revoked.any(|old| old.id == token.id || token.team.is_some_and(|team| old.team != Some(team))) {
            "it must be another token, and reach all teams that the revoked one reaches"
        } else {
            return Ok(token.id);
        };
        Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{ATTEMPT}: its work can't go to {name}: {why}")))
    }

    fn unknown(&self, scope: Scope, name: &str) -> ErrorBody {
        let hint = match scope.sees_all() && has_teams(&self.ledger) {
            true => "List the tokens: quorla token list. For the token of a team, add --team.",
            false => "List the tokens: quorla token list",
        };
        ErrorBody::new(ErrorCode::NotFound, format!("{ATTEMPT}: there is no token named {name:?}")).hint(hint)
    }

    /// Returns the applied index.
    async fn propose_revocation(&self, command: AuditCommand) -> ApiResult<u64> {
        match self.ledger.write(ATTEMPT, &Command::from(command)).await? {
            (index, reply::Reply::TokenRevoked) => Ok(index),
            _ => Err(refuse::unexpected(ATTEMPT)),
        }
    }

    /// The work of these tokens, and those of them that have any.
    async fn work_of(&self, reading: Reading, tokens: BTreeSet<Principal>) -> ApiResult<(TokenWork, Vec<TokenId>)> {
        let found = self.ledger.look_with(self, move |answers| -> ApiResult<(TokenWork, Vec<TokenId>)> {
            let mut search = WorkSearch { ledger: &answers.ledger, tokens: &tokens, owners: BTreeMap::new() };
            let mut work = TokenWork { jobs: search.jobs(&reading)?, ..TokenWork::default() };
            search.add_definitions(&reading, &mut work)?;
            let owners: BTreeSet<Principal> = search.owners.into_values().flatten().collect();
            Ok((work, owners.into_iter().map(|owner| TokenId(owner.0)).collect()))
        });
        found.await
    }
}

impl WorkSearch<'_> {
    fn is_theirs(&mut self, submitter: Principal) -> bool {
        let owner = self.owners.entry(submitter).or_insert_with(|| {
            Some(self.ledger.inspect(|ledger| ledger.owner_of(submitter))).filter(|owner| self.tokens.contains(owner))
        });
        owner.is_some()
    }

    fn jobs(&mut self, reading: &Reading) -> ApiResult<WorkNames> {
        let mut jobs: Vec<JobId> = Vec::new();
        let all = Span { low: 0, high: None, order: ListOrder::Oldest };
        reading.jobs_within(Table::Live, &all, |job| {
            if self.is_theirs(job.principal) && job.instance().is_none() && job.step_of().is_none() {
                jobs.push(job.id);
            }
            ControlFlow::Continue(())
        })?;
        reading.arrays_within(Table::LiveArrays, &all, |array| {
            jobs.extend(self.is_theirs(array.record.principal).then_some(array.record.id));
            ControlFlow::Continue(())
        })?;
        let mut names = Vec::new();
        for job in jobs.iter().take(NAMED_MAX) {
            names.extend(reading.spec(*job)?.map(|spec| format!("{} ({})", job.short(), spec.name)));
        }
        Ok(WorkNames { count: jobs.len() as u64, names })
    }

    fn add_definitions(&mut self, reading: &Reading, work: &mut TokenWork) -> ApiResult<()> {
        let mut team: TeamId = reading.team();
        let mut after = String::new();
        loop {
            let page = reading.seen_definitions_after(team, &after, DEFINITIONS_PAGE)?;
            for record in &page {
                let key = tables::definition_version(record.team, &record.name, record.version);
                let Some(current) = reading.record::<VersionRecord>(&key)? else { continue };
                let kind = match (current.template.definition.is_service(), &record.on) {
                    (true, _) => &mut work.services,
                    (false, Some(_)) => &mut work.triggers,
                    (false, None) => continue,
                };
                if self.is_theirs(current.by) {
                    kind.count += 1;
                    if kind.names.len() < NAMED_MAX {
                        kind.names.push(record.name.clone());
                    }
                }
            }
            let Some(last) = page.last().filter(|_| page.len() == DEFINITIONS_PAGE) else { return Ok(()) };
            team = last.team;
            after.clone_from(&last.name);
        }
    }
}

fn principals<'t>(tokens: impl Iterator<Item = &'t Token>) -> BTreeSet<Principal> {
    tokens.map(|token| Principal(token.id.0)).collect()
}

/// A removed token, with what is still known of it.
fn as_token(record: &PrincipalRecord) -> Option<Token> {
    let token = record.token.as_ref()?;
    Some(Token {
        id: TokenId(record.principal.0),
        name: token.name.clone(),
        role: record.role?,
        by: None,
        at: record.at,
        until: Some(record.at),
        joined: None,
        person: Some(record.name.clone()).filter(|holder| *holder != token.name),
        limits: record.limits.clone(),
        team: token.team,
        inputs: false,
        pool: None,
        logins: Vec::new(),
    })
}
