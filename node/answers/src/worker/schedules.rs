//! The schedules in the registration of a worker (R174). All are checked, and those of a service's instance are recorded.

use std::collections::BTreeMap;

use quorla_api::{ErrorBody, ErrorCode, Function, Schedule};
use quorla_calendar::Calendar;
use quorla_ledger::{
    Command,
    service::{ServiceCommand, check_schedule},
    step::Requester,
};

use crate::{result::ApiResult, worker::WorkerAnswers};

/// Each function of a worker, with its schedule if it has one.
pub(super) type Offered = BTreeMap<String, Option<Schedule>>;

/// Checks the schedules of any worker, so that a mistake shows on a laptop, and not first in an update.
pub(super) fn offered(
    attempt: &str,
    functions: &[Function],
    schedules: BTreeMap<String, Schedule>,
) -> ApiResult<Offered> {
    let invalid = |why: String| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"));
    let mut offered: Offered = functions.iter().map(|function| (function.name.clone(), None)).collect();
    for (name, schedule) in schedules {
        let Some(entry) = offered.get_mut(&name) else {
            return Err(invalid(format!("it has a schedule for {name:?}, and does not offer that function")));
        };
        check_schedule(&name, &schedule).map_err(|refusal| refusal.to_error(attempt))?;
        Calendar::new(&schedule).map_err(|error| invalid(format!("in the schedule of {name}, {error}")))?;
        *entry = Some(schedule);
    }
    Ok(offered)
}

impl WorkerAnswers {
    /// This comes before the registration, so the schedules of a version are known once it has a worker.
    pub(super) async fn declare_schedules(
        &self,
        attempt: &str,
        instance: Option<Requester>,
        offered: Offered,
    ) -> ApiResult<()> {
        let declared =
            instance.and_then(|instance| self.ledger.inspect(|ledger| ledger.schedules_to_declare(instance, offered)));
        if let Some(declared) = declared {
            self.ledger.change(attempt, &Command::from(ServiceCommand::DeclareSchedules(declared))).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::{Missed, Times};

    use super::*;

    #[test]
    fn a_wrong_schedule_is_refused_with_its_function() {
        let long = "x".repeat(64);
        let functions = ["tidy", "mail", long.as_str()].map(Function::named);
        let with = |name: &str, cron: &str| {
            let schedule = Schedule { times: Times::Cron(cron.to_owned()), timezone: None, missed: Missed::Once };
            offered("open a worker", &functions, BTreeMap::from([(name.to_owned(), schedule)]))
        };
        let accepted = with("tidy", "0 3 * * *").unwrap();
        assert!(accepted["tidy"].is_some() && accepted["mail"].is_none());
        for (name, cron) in [("tidy", "at three"), ("other", "0 3 * * *"), (long.as_str(), "0 3 * * *")] {
            let refused = with(name, cron).unwrap_err();
            assert!(refused.code == ErrorCode::InvalidRequest && refused.message.contains(name), "{refused}");
        }
    }
}
