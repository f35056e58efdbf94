//! At a limit, jobs with a promise stay, and the oldest of the others go (R167).

use quorla_ledger::{
    Command, Records as _, Reply,
    command::{Request, Submit},
    history::HistoryCommand,
    ids::{JobId, Principal, TeamId},
    promise::{Promises, RetentionLimit},
    spec::JobSpec,
    tables,
    units::Millis,
};

use super::{Retention, World, spec};
use crate::planning::eviction::PASSED_MAX;

impl World {
    /// The queue `kept` has a retention of a day.
    fn with_promise(jobs_max: u64) -> Self {
        let mut world = Self::new(Retention { jobs_max, ..Retention::default() });
        // This command raises the ledger to the version that has promises.
        world.apply(&HistoryCommand::NotePromises(Promises::default()).into());
        let request = world.later_request();
        let retention = Some(Millis(86_400_000));
        let retain = HistoryCommand::RetainQueue { request, queue: "kept".to_owned(), retention };
        assert_eq!(world.apply(&retain.into()), Reply::QueueLimitsSet);
        world
    }

    fn later_request(&mut self) -> Request {
        self.now = self.now.after(Millis(1));
        let id = JobId::from_parts(self.now.0, 1);
        Request { principal: Principal([0; 32]), id, key: None, team: TeamId::DEFAULT, trace: None }
    }

    fn ended_in(&mut self, queue: &str) -> JobId {
        let request = self.later_request();
        let job = request.id;
        let spec = JobSpec { queue: queue.to_owned(), ..spec(None) };
        assert_eq!(self.apply(&Command::Submit(Submit { request, spec, seed: 0 })), Reply::Submitted { job });
        let request = self.later_request();
        self.apply(&Command::Cancel { request, job, reason: None });
        job
    }

    /// Leads for some seconds. Returns which of these jobs are left.
    fn left_of<const N: usize>(&mut self, jobs: [JobId; N]) -> [bool; N] {
        for _ in 0..8 {
            self.now = self.now.after(Millis(1_000));
            let planned = self.plan();
            self.carry_out(planned);
            let expiry = self.retain();
            self.carry_out(expiry);
        }
        jobs.map(|job| self.tables.read(&tables::ended(job)).is_some())
    }
}

#[test]
fn the_oldest_jobs_without_a_promise_go_also_behind_many_with_one() {
    for promised in [1, 2 * PASSED_MAX + 1] {
        let mut world = World::with_promise(promised as u64 + 1);
        let oldest = world.ended_in("kept");
        (1..promised).for_each(|_| _ = world.ended_in("kept"));
        let [first, second] = [(); 2].map(|()| world.ended_in("default"));
        assert_eq!(world.left_of([oldest, first, second]), [true, false, true], "{promised}");
        let third = world.ended_in("default");
        assert_eq!(world.left_of([oldest, second, third]), [true, false, true], "{promised}");
    }
}

#[test]
fn promises_beyond_the_limit_leave_room_for_other_jobs() {
    let mut world = World::with_promise(5);
    let promised = [(); 6].map(|()| world.ended_in("kept"));
    let promises = Promises::measure(&world.tables, &[(RetentionLimit::Jobs, 5)]);
    world.apply(&HistoryCommand::NotePromises(promises).into());
    let others = [(); 2].map(|()| world.ended_in("default"));
    assert_eq!((world.left_of(others), world.left_of(promised)), ([false, true], [true; 6]));
}
