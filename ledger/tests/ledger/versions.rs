//! Commands while nodes know different versions of them (R8).

use quorla_ledger::{
    Ledger, codec,
    command::{COMMAND_VERSION, Command, RegisterNode},
    defect::Defect,
    ids::NodeId,
    outcome::{Exit, StartFailure},
    record::JobState,
    reply::{Refusal, Reply},
    version::CODES_AS_REPORTED,
};

use crate::{
    build::{plain, registration, retried, slots},
    world::World,
};

const NEXT: u8 = COMMAND_VERSION + 1;

/// A registration of a node that knows commands up to this version.
fn knowing(node: u8, boot: u128, command_version: u8) -> Command {
    Command::RegisterNode(RegisterNode { command_version, ..registration(node, boot, slots(1)) })
}

/// A command that only the next version has.
fn new_command(world: &mut World) -> Vec<u8> {
    let request = world.request();
    let pause = Command::PauseQueue { request, queue: "q".into(), paused: true, reason: None };
    codec::encode_command_of(Defect::NextVersion, &pause)
}

#[test]
fn a_command_waits_for_every_node_that_does_not_know_it() {
    let mut world = World::new();
    world.run(knowing(1, 1, NEXT));
    world.run(knowing(2, 2, COMMAND_VERSION));
    let lacks = |world: &World| world.ledger.node_without(NEXT).map(|node| node.record().id);
    assert_eq!((lacks(&world), world.ledger.node_without(COMMAND_VERSION).is_none()), (Some(NodeId(2)), true));
    world.lapse(NodeId(2));
    assert_eq!(lacks(&world), Some(NodeId(2)), "it may come back as it was");
    world.run(knowing(2, 3, NEXT));
    assert_eq!(lacks(&world), None);
}

#[test]
fn from_the_first_new_command_on_older_nodes_stay_out() {
    let mut world = World::with(Defect::NextVersion);
    let register = |version, boot| codec::encode_command(&knowing(1, boot, version));
    world.apply_bytes(&[register(NEXT, 1)]);
    assert_eq!(Ledger::command_version_of(&world.tables), Some(1));
    let command = new_command(&mut world);
    assert_eq!(command[0], NEXT);
    assert!(!matches!(world.apply_bytes(&[command]).replies[0], Reply::Refused(_)));
    assert_eq!(Ledger::command_version_of(&world.tables), Some(NEXT), "a build that does not know it reads it here");
    let refused = world.apply_bytes(&[register(COMMAND_VERSION, 2)]).replies.remove(0);
    assert_eq!(refused, Reply::Refused(Refusal::NodeIsOutdated { needed: NEXT }));
}

#[test]
fn an_older_build_stops_at_a_new_command() {
    let mut world = World::new();
    let command = new_command(&mut world);
    assert_eq!(world.apply_bytes(&[command]).signals.unknown_version, Some(NEXT));
}

/// Whether a job with these retryable codes gets another attempt after this exit, or after a timeout if there is none.
fn runs_again(version: u8, codes: &[u8], exit: Option<Exit>) -> bool {
    let (mut world, ..) = World::with_node(1);
    world.change_counters(|meta| meta.command_version = version);
    let mut spec = retried(2, 0);
    spec.retry.retryable_exit_codes = codes.to_vec();
    spec.timeouts.attempt_ms = Some(10);
    let job = world.running(spec);
    if exit.is_none() {
        world.pass(10);
        world.fire(1);
    }
    world.end(job, exit.unwrap_or(Exit::Signal(15)));
    matches!(world.state(job), JobState::Queued { .. })
}

#[test]
fn named_codes_are_those_that_clients_report_once_all_nodes_know_that() {
    let absent = Exit::NotStarted { cause: StartFailure::NotFound, message: String::new() };
    for (codes, exit, before, now) in [
        (&[137][..], Some(Exit::Signal(9)), false, true),
        (&[137], Some(Exit::OutOfMemory), false, true),
        (&[137], Some(Exit::Code(137)), true, true),
        (&[127], Some(absent), false, true),
        (&[124], None, true, true),
        (&[75], None, true, false),
        (&[75], Some(Exit::Signal(9)), false, false),
        (&[], None, true, true),
    ] {
        assert_eq!(runs_again(1, codes, exit.clone()), before, "before: {codes:?} {exit:?}");
        assert_eq!(runs_again(CODES_AS_REPORTED, codes, exit.clone()), now, "now: {codes:?} {exit:?}");
    }
}

#[test]
fn a_new_option_of_a_program_adds_bytes_only_to_the_jobs_that_set_it() {
    let mut with_option = plain();
    with_option.program.options.openai = true;
    let mut world = World::new();
    let [plain, with_option] =
        [plain(), with_option].map(|spec| codec::encode_command(&Command::Submit(world.submission(spec))));
    assert_eq!((plain[0], with_option[0]), (1, 3));
    assert!(plain.len() < with_option.len());
}
