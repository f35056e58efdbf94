//! The schedules of functions, unique calls, and the last progress of a call.

use quorla_api::{FunctionDefaults, Missed, Schedule, Times};
use quorla_ledger::{
    command::Command,
    ids::{Fence, JobId, TeamId},
    outcome::{AttemptEnd, Progress},
    service::{DeclareSchedules, DefineSchedule, ServiceCommand},
    step::Requester,
};

use super::Golden;

#[test]
fn schedules_of_functions_and_the_last_progress_keep_their_bytes() {
    let mut golden = Golden::read("calls_v5.hex", include_str!("calls_v5.hex"));
    let schedule = Schedule { times: Times::EveryMs(7), timezone: None, missed: Missed::Once };
    let functions = [("f".to_owned(), Some(schedule)), ("g".to_owned(), None)].into();
    let declared = DeclareSchedules { instance: Requester { job: JobId(2), fence: Fence(3) }, functions };
    golden.check("DeclareSchedules", &Command::from(ServiceCommand::DeclareSchedules(declared)));
    let removal = DefineSchedule { team: TeamId(1), function: "f".to_owned(), template: None, first_due: None };
    golden.check("DefineSchedule", &Command::from(ServiceCommand::DefineSchedule(removal)));
    golden.check("FunctionDefaults", &FunctionDefaults { unique: true, ..FunctionDefaults::default() });
    let progress = Some(Box::new(Progress { permille: Some(5), message: "m".to_owned() }));
    golden.check("AttemptEnd", &AttemptEnd { progress, ..AttemptEnd::given_up() });
    golden.finish();
}
