//! Creates, changes, removes and shows teams. `choice` finds the team in which any request is made.

pub(super) mod choice;
mod http;

use std::time::Duration;

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{
    ChangeTeam, ReadLevel, Reply, TeamChange, TeamId, TeamList, TeamReply, TeamRequest, TeamView, check_team_name,
};
use quorla_ledger::{Ledger, reply, team::TeamCommand};
use quorla_node_base::metrics;
use quorla_node_http::front::Caller;

use super::{reading::Reading, refuse};
use crate::{handle::LedgerHandle, parts::Parts, reading::REMOVED_TEAM, result::ApiResult, scope::Scope};

use choice::team_named;

pub(super) use http::routes;

const MEASURE_EVERY: Duration = Duration::from_secs(2);

/// Answers requests about teams.
#[derive(Clone)]
pub(crate) struct TeamAnswers {
    ledger: LedgerHandle,
}

impl TeamAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone() }
    }

    /// The team that the caller has chosen hides no other one here, or there would be no way to switch.
    pub(super) async fn answer_team(&self, caller: &Caller, request: TeamRequest) -> ApiResult<(u64, Reply)> {
        let scope = Scope::of(&caller.peer);
        let attempt = request.operation().attempt;
        let reply = match request {
            TeamRequest::List(read) => {
                let reading = self.ledger.read(scope, attempt, read).await?;
                TeamReply::List(TeamList { teams: self.seen_teams(reading).await })
            }
            TeamRequest::Info { name, read } => self.team_info(scope, attempt, &name, read).await?,
            TeamRequest::Change(asked) => self.change_team(scope, attempt, asked).await?,
        };
        Ok((self.ledger.applied_index(), Reply::Team(reply)))
    }

    async fn measure_teams(&self) {
        loop {
            tokio::time::sleep(MEASURE_EVERY).await;
            let reading = match has_teams(&self.ledger) {
                true => self.ledger.read(Scope::NODE, "measure teams", ReadLevel::Stale).await.ok(),
                false => None,
            };
            metrics::set_teams(match reading {
                Some(reading) => self.seen_teams(reading).await,
                None => Vec::new(),
            });
        }
    }

    async fn seen_teams(&self, reading: Reading) -> Vec<TeamView> {
        self.ledger
            .look_with(self, move |answers| {
                let teams: Vec<TeamId> =
                    answers.ledger.inspect(|ledger| ledger.trust().teams().iter().map(|team| team.id).collect());
                // The ledger is held for one team at a time, because the size of its files is read from the disk.
                teams
                    .into_iter()
                    .filter_map(|team| answers.ledger.inspect(|ledger| shown(ledger, &reading, team)))
                    .collect()
            })
            .await
    }

    async fn team_info(&self, scope: Scope, attempt: &str, name: &str, read: ReadLevel) -> ApiResult<TeamReply> {
        check_team_name(name)?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let team = self.ledger.inspect(|ledger| shown(ledger, &reading, ledger.team_named(name)?));
        team.map(|team| TeamReply::Info(Box::new(team))).ok_or_else(|| choice::unknown(attempt, name))
    }

    async fn change_team(&self, scope: Scope, attempt: &str, asked: ChangeTeam) -> ApiResult<TeamReply> {
        let ChangeTeam { request_id, name, change, idempotency_key } = asked;
        check_team_name(&name)?;
        let request = scope.request(request_id, idempotency_key);
        let is_removal = change == TeamChange::Remove;
        let command = match change {
            TeamChange::Create(settings) => TeamCommand::Create { request, name: name.clone(), settings: *settings },
            TeamChange::Set(changes) => {
                TeamCommand::Set { request, team: team_named(&self.ledger, scope, attempt, &name).await?, changes }
            }
            TeamChange::Remove => TeamCommand::Remove { request, name: name.clone() },
        };
        let (applied_index, reply::Reply::Team(_)) = self.ledger.write_visibly(attempt, &command.into()).await? else {
            return Err(refuse::unexpected(attempt));
        };
        match is_removal {
            true => Ok(TeamReply::Removed),
            false => self.team_info(scope, attempt, &name, ReadLevel::AtLeast(applied_index)).await,
        }
    }
}

impl LeaderTask for TeamAnswers {
    fn name(&self) -> &'static str {
        "team metrics"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.measure_teams())
    }

    fn reset(&self) {
        metrics::set_teams(Vec::new());
    }
}

/// Whether there is any team beside `default`.
pub(super) fn has_teams(ledger: &LedgerHandle) -> bool {
    ledger.inspect(|ledger| ledger.trust().teams().are_used())
}

/// The name of a team, as views have it: `None` for `default`.
pub(super) fn team_name(ledger: &LedgerHandle, team: TeamId) -> Option<String> {
    (!team.is_default()).then(|| any_team_name(ledger, team))
}

/// As [`team_name`], but also names `default`, to distinguish it from no team.
pub(super) fn any_team_name(ledger: &LedgerHandle, team: TeamId) -> String {
    ledger.inspect(|ledger| ledger.team_name(team).unwrap_or(REMOVED_TEAM).to_owned())
}

fn shown(ledger: &Ledger, reading: &Reading, team: TeamId) -> Option<TeamView> {
    let record = ledger.trust().teams().find(team).filter(|_| reading.scope().sees(team))?;
    let counts = ledger.team_counts(team);
    Some(TeamView {
        name: record.name.clone(),
        number: team.0,
        settings: record.settings.clone(),
        usage: ledger.team_usage(team, reading.records()),
        running: counts.running + counts.stopping,
        waiting: counts.waiting,
        retention: ledger.promises().of(team).cloned().collect(),
    })
}
