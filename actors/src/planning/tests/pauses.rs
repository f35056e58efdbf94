//! Retention of jobs, requests and events pauses once it has caught up, and only then.

use std::cell::Cell;

use quorla_ledger::{
    Command, Records,
    limits::{DEDUP_RECORDS_MAX, EXPIRED_JOBS_MAX, EXPIRED_RECORDS_MAX},
    memory::MemoryTables,
    record::MetaRecord,
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables::Table,
    units::Bytes,
};

use super::{Planner, Retention, Task, World, spec, tasks};
use crate::planning::retention::{History, ROUND_JOBS_MAX, Visit};

const FULL: usize = EXPIRED_RECORDS_MAX;

fn with_submits(retention: Retention, submits: usize) -> World {
    let mut world = World::new(retention);
    (1..=submits).for_each(|number| _ = world.submit(number as u128, None));
    world
}

#[test]
fn requests_are_removed_in_bounded_rounds_with_a_pause_after_the_last() {
    let world = with_submits(Retention::default(), 6 * FULL);
    for (surplus, expected, pauses) in
        [(5, vec![5], true), (4 * FULL + 10, vec![FULL, FULL, FULL, FULL, 10], true), (6 * FULL, vec![FULL; 5], false)]
    {
        let meta = MetaRecord { requests: DEDUP_RECORDS_MAX + surplus as u64, ..world.ledger.meta().clone() };
        let mut planner = Planner::new(Retention::default(), Default::default());
        let proposals = planner.retain(&meta, &world.tables, world.now);
        let sizes = proposals.iter().map(|proposal| match &proposal.command {
            Command::ExpireRequests { requests } => requests.len(),
            other => panic!("{other:?}"),
        });
        assert_eq!(sizes.collect::<Vec<_>>(), expected);
        // The ledger still has the surplus, because the commands are not applied yet.
        planner.end_retention_pauses(&meta);
        proposals.iter().for_each(|proposal| planner.settled(&proposal.ticket, None));
        assert_eq!(planner.retention_is_due(world.now), !pauses, "surplus {surplus}");
    }
}

#[test]
fn a_round_that_was_lost_is_repeated_at_once_if_the_surplus_is_large() {
    let mut world = with_submits(Retention::default(), 4 * FULL + 1);
    let meta = MetaRecord { requests: DEDUP_RECORDS_MAX + 4 * FULL as u64 + 1, ..world.ledger.meta().clone() };
    let proposals = world.planner.retain(&meta, &world.tables, world.now);
    proposals.iter().for_each(|proposal| world.planner.settled(&proposal.ticket, None));
    world.planner.end_retention_pauses(&meta);
    assert_eq!(world.planner.retain(&meta, &world.tables, world.now), proposals);
}

#[test]
fn events_are_removed_without_a_pause_until_a_command_is_not_full() {
    let mut world = with_submits(Retention { events_bytes_max: Bytes(0), ..Retention::default() }, FULL + 1);
    for _ in 0..2 {
        let expiry = world.retain();
        assert_eq!(tasks(&expiry), [Task::ExpireEvents]);
        world.carry_out(expiry);
    }
    world.submit(9_999_999, None);
    world.plan();
    assert!(!world.planner.retention_is_due(world.now));
}

fn with_ended_jobs(jobs_max: u64, jobs: usize) -> World {
    let mut world = World::new(Retention { jobs_max, ..Retention::default() });
    world.register();
    for number in 1..=jobs {
        let job = world.submit(number as u128, None);
        world.end(job);
    }
    world
}

#[test]
fn jobs_are_removed_without_a_pause_until_a_round_is_not_full() {
    let mut world = with_ended_jobs(0, ROUND_JOBS_MAX + 100);
    for (left, is_due) in [(100, true), (0, false)] {
        let expiry = world.retain();
        world.carry_out(expiry);
        assert_eq!((world.ledger.meta().ended_jobs, world.planner.retention_is_due(world.now)), (left, is_due));
    }
}

#[test]
fn there_is_no_pause_after_a_command_that_may_have_left_jobs() {
    let at_limit = Reply::Expired { records: EXPIRED_JOBS_MAX.try_into().unwrap() };
    for reply in [None, Some(Reply::Refused(Refusal::ExpiryIsStale)), Some(at_limit)] {
        let mut world = with_ended_jobs(0, 1);
        let expiry = world.retain();
        world.planner.settled(&expiry[0].ticket, reply.as_ref());
        assert_eq!(world.retain(), expiry, "after {reply:?}");
    }
}

#[test]
fn jobs_that_did_not_fit_into_their_command_are_removed_without_a_pause() {
    let mut world = with_ended_jobs(0, 0);
    // A job with a notification counts twice.
    for number in 1..=30 {
        let job = world.submit_spec(number, JobSpec { notify: Some("https://example.com".to_owned()), ..spec(None) });
        world.end(job);
    }
    for left in [6, 0] {
        let expiry = world.retain();
        world.carry_out(expiry);
        assert_eq!(world.ledger.meta().ended_jobs, left);
    }
}

/// Counts the records that scans visit.
struct Counted<'t>(&'t MemoryTables, Cell<usize>);

impl Records for Counted<'_> {
    fn read(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.0.read(key)
    }
}

impl History for Counted<'_> {
    fn scan_oldest(&self, table: Table, visit: Visit<'_>) {
        self.0.scan_oldest(table, &mut |key, value| {
            self.1.set(self.1.get() + 1);
            visit(key, value)
        });
    }
}

#[test]
fn a_scan_stops_at_the_first_record_that_stays() {
    let mut world = with_ended_jobs(90, 100);
    let counted = Counted(&world.tables, Cell::new(0));
    world.planner.retain(world.ledger.meta(), &counted, world.now);
    assert_eq!(counted.1.get(), 13, "ten jobs to remove, and one job, request and page of events that stay");
}
