//! Steps with an undo that are stopped or interrupted, and undos that fail (R62).

use quorla_ledger::{
    command::{Command, LocalEnd, RecordOrder, RequestStep, StepKind},
    ids::JobId,
    limits::UNDO_GRACE,
    outcome::Exit,
    record::JobState,
    reply::{Refusal, Reply},
    spec::JobSpec,
    step::{FailedUndo, Requester, StepList, StepOutcome},
    tables::{self, Table},
    version::{EFFECTS_UNDONE, MASKED_RESULTS_REFUSED, RETRIES_CONTINUE},
};

use crate::{
    build::{call, plain, retried, spec, worker},
    world::World,
};

impl World {
    /// A world with one node, in which the version with these rules is in use.
    pub(crate) fn that_undoes(slots: u32) -> Self {
        let (mut world, ..) = Self::with_node(slots);
        world.change_counters(|meta| meta.command_version = EFFECTS_UNDONE);
        world
    }

    fn book(&mut self, job: JobId, spec: JobSpec) -> JobId {
        let asked = RequestStep { spec, ..self.step_with_undo(job, "book", plain()) };
        self.accepted(asked)
    }

    /// Announces the local step `book`, or reports its end.
    fn book_here(&mut self, job: JobId, code: Option<u8>) -> JobId {
        let mut book = self.step_with_undo(job, "book", plain());
        book.terms.as_mut().unwrap().kind =
            StepKind::Local(code.map(|code| Box::new(LocalEnd { code, ..LocalEnd::default() })));
        self.accepted(book)
    }

    /// The listed undos, and whether the effects of their steps are unknown.
    fn failed_undos(&self) -> Vec<(JobId, bool)> {
        self.all::<FailedUndo>(Table::FailedUndos).iter().map(|undo| (undo.job, undo.is_unknown)).collect()
    }

    /// A job that has failed, and the undo of its booking, which has failed too.
    fn with_failed_undo(&mut self) -> (JobId, JobId, JobId) {
        let job = self.running(plain());
        let book = self.book(job, plain());
        self.end(book, Exit::Code(0));
        self.end(job, Exit::Code(1));
        let undo = self.lead()[0];
        self.end(undo, Exit::Code(1));
        assert_eq!(self.failed_undos(), [(undo, false)]);
        (job, book, undo)
    }
}

#[test]
fn a_running_step_with_an_undo_may_finish_and_is_undone_however_its_job_ends() {
    for exit in [Exit::Signal(15), Exit::Code(1), Exit::Code(0)] {
        let mut world = World::that_undoes(9);
        let job = world.running(plain());
        let book = world.book(job, plain());
        let other = world.request_kind(job, "other", StepKind::Job);
        (exit == Exit::Signal(15)).then(|| world.cancel(job));
        world.end(job, exit.clone());
        assert_eq!(world.lead(), [book], "{exit:?}");
        world.end(other, Exit::Signal(15));
        world.end(book, Exit::Code(0));
        let undo = world.undo_of(book);
        assert_eq!(world.lead(), [undo], "{exit:?}");
        world.end(undo, Exit::Code(0));
        assert_eq!((world.state(job).is_ended(), world.failed_undos()), (true, vec![]));
        world.check_all_is_removed();
    }
}

#[test]
fn before_version_4_such_a_step_is_stopped_at_once() {
    let (mut world, ..) = World::with_node(9);
    let job = world.running(plain());
    let book = world.book(job, plain());
    world.end(job, Exit::Code(1));
    assert_eq!(world.lead(), []);
    world.end(book, Exit::Signal(15));
    world.lead();
    assert_eq!((world.state(job).is_ended(), world.failed_undos()), (true, vec![]));
}

#[test]
fn a_step_that_was_called_off_gets_no_other_attempt_and_is_listed_if_it_was_interrupted() {
    for (end, is_listed) in [("fails", false), ("is lost", true), ("takes too long", true), ("is killed", true)] {
        let mut world = World::that_undoes(9);
        let job = world.running(plain());
        let book = world.book(job, retried(9, 0));
        world.end(job, Exit::Code(1));
        world.lead();
        if end == "takes too long" {
            world.pass(UNDO_GRACE.0);
            assert_eq!(world.lead(), []);
        }
        let exit = match end {
            "fails" => Exit::Code(1),
            "is lost" => Exit::GivenUp,
            "is killed" => Exit::OutOfMemory,
            _ => Exit::Code(0),
        };
        world.end(book, exit);
        assert_eq!(world.lead(), [], "{end}");
        let listed = Vec::from_iter(is_listed.then(|| (world.undo_of(book), true)));
        assert_eq!((world.state(job).is_ended(), world.failed_undos()), (true, listed), "{end}");
        world.check_all_is_removed();
    }
}

#[test]
fn a_function_that_returns_after_it_was_stopped_is_undone_before_it_runs_again() {
    let mut world = World::that_undoes(9);
    world.run(Command::RegisterNode(worker(1, 1, 4, &[("book", "")])));
    let job = world.running(retried(9, 0));
    let book = world.book(job, call("book"));
    world.cancel(book);
    world.end(book, Exit::Code(0));
    assert!(matches!(world.state(book), JobState::Cancelled { .. }));
    world.end(job, Exit::Code(1));
    world.lead();
    let undo = world.undo_of(book);
    let again = RequestStep { spec: call("book"), ..world.step_with_undo(job, "book", plain()) };
    assert_eq!(world.run(Command::RequestStep(Box::new(again))), Reply::Step(StepOutcome::MustWait { job: undo }));
    world.end(undo, Exit::Code(0));
    assert_ne!(world.book(job, call("book")), book);
}

#[test]
fn an_interrupted_step_is_listed_unless_its_repetition_succeeds() {
    for code in [0, 1] {
        let mut world = World::that_undoes(9);
        let job = world.running(retried(2, 0));
        let book = world.book(job, spec(|spec| spec.timeouts.attempt_ms = Some(5)));
        world.pass(5);
        world.lead();
        world.end(book, Exit::Signal(15));
        world.end(job, Exit::Code(1));
        world.lead();
        let again = world.book(job, plain());
        world.end(again, Exit::Code(code));
        world.end(job, Exit::Code(0));
        assert_eq!(world.lead(), []);
        assert_eq!(world.failed_undos(), Vec::from_iter((code == 1).then(|| (world.undo_of(again), true))));
    }
}

#[test]
fn a_local_step_with_an_undo_is_recorded_while_its_job_is_being_stopped() {
    let mut world = World::that_undoes(9);
    let job = world.running(plain());
    let mut book = world.step_with_undo(job, "book", plain());
    book.terms.as_mut().unwrap().kind = StepKind::Local(Some(Box::new(LocalEnd::default())));
    let other = world.step_of_kind(job, "other", StepKind::Local(Some(Box::default())));
    world.cancel(job);
    assert_eq!(world.refused(Command::RequestStep(Box::new(other))), Refusal::AttemptIsStale);
    let book = world.accepted(book);
    world.end(job, Exit::Signal(15));
    assert_eq!(world.lead(), [world.undo_of(book)]);
}

#[test]
fn an_announced_step_is_listed_unless_its_only_run_fails_or_its_last_one_succeeds() {
    // In each attempt, the step's code ends with this code, or its process dies.
    let cases: [(&[Option<u8>], bool); 6] = [
        (&[None], true),
        (&[Some(0)], false),
        (&[Some(1)], false),
        (&[None, Some(0)], false),
        (&[None, Some(1)], true),
        (&[Some(1), None], true),
    ];
    for (ends, is_listed) in cases {
        let mut world = World::that_undoes(9);
        let job = world.running(retried(2, 0));
        for (place, end) in ends.iter().enumerate() {
            let book = world.book_here(job, None);
            assert!(world.job(book).is_announced() && !world.state(book).is_ended(), "{ends:?}");
            if end.is_some() {
                assert_eq!(world.book_here(job, *end), book);
                assert_eq!(world.job(book).has_succeeded(), *end == Some(0));
            }
            world.end(job, Exit::Code(u8::from(place + 1 < ends.len())));
            world.lead();
        }
        assert!(world.job(job).has_succeeded(), "{ends:?}");
        let unknown: Vec<bool> = world.failed_undos().into_iter().map(|(_, is_unknown)| is_unknown).collect();
        assert_eq!(unknown, Vec::from_iter(is_listed.then_some(true)), "{ends:?}");
        world.check_all_is_removed();
    }
}

#[test]
fn an_announced_step_may_finish_after_a_cancel_or_a_lost_race_and_is_then_undone() {
    for is_cancelled in [true, false] {
        let mut world = World::that_undoes(9);
        let job = world.running(plain());
        let book = world.book_here(job, None);
        if is_cancelled {
            world.cancel(job);
        } else {
            let requester = Requester { job, fence: world.fence(job) };
            world.run(Command::RecordOrder(RecordOrder {
                requester,
                offset: 0,
                text: "x ".into(),
                cancel: vec![book],
                keep: Vec::new(),
            }));
        }
        world.lead();
        assert_eq!(world.book_here(job, Some(0)), book);
        world.end(job, Exit::Code(0));
        assert_eq!(world.lead(), [world.undo_of(book)]);
    }
}

#[test]
fn a_failed_undo_is_listed_until_it_is_cancelled_or_its_step_is_used_again() {
    let mut world = World::that_undoes(9);
    let (_, _, undo) = world.with_failed_undo();
    assert_eq!((world.cancel(undo), world.failed_undos()), (Reply::Cancelled, vec![]));
    assert!(matches!(world.cancel(undo), Reply::Refused(Refusal::JobHasEnded(_))));
    let (job, book, _) = world.with_failed_undo();
    let retry = world.retried(job);
    assert_eq!((world.book(retry, plain()), world.failed_undos()), (book, vec![]));
}

#[test]
fn the_retry_of_a_failed_undo_takes_its_place_and_undoes_the_step() {
    let mut world = World::that_undoes(9);
    let (job, book, undo) = world.with_failed_undo();
    let second = world.retried(undo);
    assert_eq!(world.failed_undos(), []);
    world.end(second, Exit::Code(1));
    assert_eq!(world.failed_undos(), [(second, false)]);
    let third = world.retried(second);
    world.end(third, Exit::Code(0));
    assert_eq!(world.failed_undos(), []);
    let retry = world.retried(job);
    assert_ne!(world.book(retry, plain()), book);
}

#[test]
fn a_job_knows_the_failed_undos_of_its_steps() {
    let mut world = World::that_undoes(9);
    let job = world.running(plain());
    let inner = world.request_kind(job, "inner", StepKind::Job);
    let book = world.book(inner, plain());
    world.end(book, Exit::Code(0));
    world.end(inner, Exit::Code(1));
    let undo = world.undo_of(book);
    world.lead();
    world.end(undo, Exit::Code(1));
    world.lead();
    let notes = world.stored::<StepList>(&tables::step_list(job)).notes.unwrap();
    assert_eq!(notes.failed_undos.iter().map(|failed| failed.job).collect::<Vec<_>>(), [undo]);
}

#[test]
fn an_undo_does_not_run_with_a_result_that_masking_has_changed() {
    let mut world = World::that_undoes(9);
    world.use_version(MASKED_RESULTS_REFUSED);
    let job = world.running(plain());
    let book = world.book(job, plain());
    let mut report = world.report(book, Exit::Code(0));
    report.end.masked.result = true;
    world.run(Command::EndAttempt(report));
    world.end(job, Exit::Code(1));
    assert_eq!(world.lead(), []);
    assert_eq!(world.failed_undos(), [(world.undo_of(book), false)]);
}

#[test]
fn an_undo_takes_effect_once_however_often_it_is_retried() {
    let mut world = World::that_undoes(9).at_version(RETRIES_CONTINUE);
    let (job, _, undo) = world.with_failed_undo();
    world.lead();
    let first = world.retried(undo);
    for other in [undo, job] {
        assert_eq!(world.retry_job(other), Reply::Refused(Refusal::RetryIsLive { job: first }));
    }
    world.end(first, Exit::Code(1));
    assert!(
        matches!(world.retry_job(undo), Reply::Refused(Refusal::SpecIsInvalid(_))),
        "only its latest retry is retried"
    );
    let second = world.retried(first);
    world.end(second, Exit::Code(0));
    for done in [undo, first, second] {
        assert!(matches!(world.retry_job(done), Reply::Refused(Refusal::SpecIsInvalid(_))));
    }
}
