//! Sessions: jobs with a terminal.

use quorla_ledger::{
    command::Command,
    outcome::{Exit, Failure},
    record::JobState,
    reply::Refusal,
    spec::{JobSpec, Tty, check::SpecFault},
};

use crate::{build::spec, world::World};

fn session(resume: &[&str]) -> JobSpec {
    let resume = resume.iter().map(|word| (*word).to_owned()).collect();
    spec(|spec| spec.tty = Some(Box::new(Tty { resume, ..Tty::default() })))
}

#[test]
fn only_a_session_with_a_resume_command_outlives_its_node() {
    for is_given_up in [false, true] {
        let (mut world, node, _) = World::with_node(2);
        let plain = world.running(session(&[]));
        let resuming = world.running(session(&["bash"]));
        assert_eq!(world.ledger.sessions().count(), 2);
        if is_given_up {
            world.end(plain, Exit::GivenUp);
        }
        world.lapse(node);
        assert!(matches!(world.state(plain), JobState::Failed { failure: Failure::SessionLost, .. }));
        assert!(matches!(world.state(resuming), JobState::Queued { .. }));
        assert_eq!(world.ledger.sessions().collect::<Vec<_>>(), [resuming]);
    }
}

#[test]
fn an_idle_session_is_not_resumed() {
    let (mut world, ..) = World::with_node(1);
    let job = world.running(session(&["bash"]));
    world.end(job, Exit::Idle);
    assert!(matches!(world.state(job), JobState::Failed { failure: Failure::Attempt(Exit::Idle), .. }));
}

#[test]
fn a_session_requests_no_steps_and_is_none() {
    let (mut world, ..) = World::with_node(2);
    let job = world.running(session(&[]));
    let asked = world.step(job, "plan");
    assert_eq!(world.refused(Command::RequestStep(Box::new(asked))), Refusal::RequesterCannotHaveSteps);
    let script = world.running(spec(|_| {}));
    let mut asked = world.step(script, "shell");
    asked.spec = session(&[]);
    assert_eq!(world.refused(Command::RequestStep(Box::new(asked))), Refusal::SpecIsInvalid(SpecFault::TtyIsInvalid));
}
