//! The leader's task that keeps a definition for each schedule that deployed workers declare (R174).

use std::{collections::BTreeMap, time::Duration};

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{Definition, JobRequest, TeamId, Trigger};
use quorla_ledger::{
    Command, Refusal, Reply,
    service::{DefineSchedule, ScheduleChange, ServiceCommand, ServiceRefusal},
};
use tokio::time::{Instant, sleep};

use super::template::template;
use crate::{definition::DefinitionAnswers, result::ApiResult};

const ATTEMPT: &str = "define the schedule of a function";
const PAUSE: Duration = Duration::from_secs(1);
/// The pause after a refusal that lasts until a person acts, such as a name that is taken.
const REFUSED_PAUSE: Duration = Duration::from_secs(60);

/// Stores and removes the definitions of the schedules of functions.
pub(crate) struct DeclaredSchedules(pub(crate) DefinitionAnswers);

impl DeclaredSchedules {
    async fn follow(&self) {
        let ledger = &self.0.ledger;
        let mut refused: BTreeMap<(TeamId, String), Instant> = BTreeMap::new();
        loop {
            sleep(PAUSE).await;
            refused.retain(|_, at| at.elapsed() < REFUSED_PAUSE);
            let now = ledger.time();
            let changes = ledger.inspect(|ledger| ledger.schedule_changes(now));
            for change in changes {
                let key = (change.team, change.function.clone());
                if refused.contains_key(&key) {
                    continue;
                }
                match self.propose(change).await {
                    Ok(Reply::Refused(refusal)) if refusal != Refusal::Service(ServiceRefusal::HasChanged) => {
                        tracing::error!(function = key.1, "{}", refusal.to_error(ATTEMPT).message);
                        refused.insert(key, Instant::now());
                    }
                    Ok(_) => {}
                    Err(error) => tracing::debug!(function = key.1, error = error.message, "a schedule is tried again"),
                }
            }
        }
    }

    async fn propose(&self, change: ScheduleChange) -> ApiResult<Reply> {
        let ScheduleChange { team, function, schedule } = change;
        let on = schedule.map(Trigger::Schedule);
        let first_due = self.0.first_due(ATTEMPT, on.as_ref())?;
        let call = JobRequest::call(&function, &()).expect("null is JSON");
        let definition = on.map(|on| Definition::new(&function, call).on(on));
        let version = self.0.ledger.inspect(quorla_ledger::Ledger::command_version);
        let template = definition.map(|definition| Box::new(template(&definition, version)));
        let command =
            Command::from(ServiceCommand::DefineSchedule(DefineSchedule { team, function, template, first_due }));
        self.0.ledger.propose(ATTEMPT, &command).await
    }
}

impl LeaderTask for DeclaredSchedules {
    fn name(&self) -> &'static str {
        "schedules of functions"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.follow())
    }
}
