//! A checker that was never seen to go red proves nothing: each planted bug must be caught, by the invariant that is there
//! for it, within a bounded number of seeds.

use quorla_ledger::Defect;

use super::campaign::run_seeds;

/// Other invariants may break too; that does not count.
fn must_be_caught(defect: Defect, by: &str, seeds_max: u64) {
    let (failure, _) = run_seeds(seeds_max, defect, |failure| failure.broken == by);
    let Some(failure) = failure else { panic!("{by} did not catch {defect:?} within {seeds_max} seeds") };
    println!("{defect:?} was caught at seed {}: {}", failure.seed, failure.what);
}

#[test]
fn a_fence_check_that_is_off_is_caught() {
    must_be_caught(Defect::FenceCheckOff, "I3", 200);
}

#[test]
fn a_slot_freed_at_cancel_is_caught() {
    must_be_caught(Defect::SlotFreedAtCancel, "I7", 200);
}

#[test]
fn a_dispatch_never_sent_again_is_caught() {
    must_be_caught(Defect::DispatchNeverSentAgain, "I16", 200);
}

#[test]
fn a_stale_leader_that_acknowledges_is_caught() {
    must_be_caught(Defect::StaleLeaderAcknowledges, "I5", 2_000);
}

#[test]
fn a_cap_that_forgets_what_is_being_stopped_is_caught() {
    must_be_caught(Defect::CapForgetsStopping, "I8", 500);
}

#[test]
fn a_queue_that_stays_paused_is_caught() {
    must_be_caught(Defect::QueueStaysPaused, "I16", 200);
}

#[test]
fn a_paused_queue_whose_jobs_start_is_caught() {
    must_be_caught(Defect::PausedQueueStarts, "I6", 200);
}

#[test]
fn an_expiry_that_is_forgotten_is_caught() {
    must_be_caught(Defect::ExpiryForgotten, "R24", 200);
}

#[test]
fn a_guard_that_is_forgotten_is_caught() {
    must_be_caught(Defect::GuardForgotten, "R22", 200);
}

#[test]
fn a_limit_that_nobody_enforces_is_caught() {
    must_be_caught(Defect::AbilityForgotten, "R19", 200);
}

#[test]
fn a_memory_kill_that_counts_as_a_loss_is_caught() {
    must_be_caught(Defect::MemoryKillIsALoss, "R19", 200);
}

#[test]
fn a_digest_with_jitter_is_caught() {
    must_be_caught(Defect::DigestWithJitter, "I2", 200);
}

#[test]
fn an_early_reassignment_is_caught() {
    must_be_caught(Defect::EarlyReassignment, "I5", 200);
}

#[test]
fn a_step_that_ends_as_its_job_begins_to_wait_and_is_missed_is_caught() {
    must_be_caught(Defect::WaitMissesEnd, "I16", 2_000);
}

#[test]
fn a_job_that_starts_after_the_first_of_several_is_caught() {
    must_be_caught(Defect::FirstDependencyIsEnough, "I10", 500);
}

#[test]
fn a_step_of_a_job_that_is_being_stopped_is_caught() {
    must_be_caught(Defect::StepOfStoppedJob, "I17", 2_000);
}

#[test]
fn a_step_that_is_removed_before_its_job_ends_is_caught() {
    must_be_caught(Defect::StepExpiresAlone, "I17", 500);
}

#[test]
fn a_key_that_passes_on_with_a_lost_node_is_caught() {
    must_be_caught(Defect::KeyPassesOnLoss, "I11", 500);
}

#[test]
fn a_state_that_is_kept_with_a_cancelled_call_is_caught() {
    must_be_caught(Defect::StateOfCancelled, "I11", 2_000);
}

#[test]
fn a_due_time_that_is_not_checked_is_caught() {
    must_be_caught(Defect::DueTimeUnchecked, "I12", 500);
}

#[test]
fn a_delivery_that_is_forgotten_is_caught() {
    must_be_caught(Defect::DeliveryForgotten, "I12", 200);
}

#[test]
fn a_job_that_must_not_run_twice_and_does_is_caught() {
    must_be_caught(Defect::NeverRunsAgain, "R42", 500);
}

#[test]
fn permits_that_a_new_leader_forgets_are_caught() {
    must_be_caught(Defect::PermitsForgotten, "I9", 2_000);
}

#[test]
fn a_drain_that_costs_an_attempt_is_caught() {
    must_be_caught(Defect::DrainCostsAttempt, "R18", 200);
}

#[test]
fn a_drains_deadline_that_is_forgotten_is_caught() {
    must_be_caught(Defect::DrainDeadlineForgotten, "R18", 4_000);
}
