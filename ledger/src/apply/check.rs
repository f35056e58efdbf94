//! The checks of commands that need no state.

use crate::{
    apply::{
        array, cluster, definition, drain, graph, job, label, limit, node, pause, request, secret, step, token, trust,
        upload,
    },
    command::Command,
    reply::Refusal,
};

/// The stateless half of every command's checks: what the proposer runs before it proposes (R8).
///
/// # Errors
/// What apply would refuse whatever its state.
pub fn check_stateless(command: &Command) -> Result<(), Refusal> {
    match command {
        Command::Submit(submit) => {
            request::check_key(&submit.request)?;
            submit.spec.check().map_err(Refusal::SpecIsInvalid)
        }
        Command::Cancel { request, reason, .. } => {
            request::check_key(request)?;
            job::check_reason(reason.as_deref())
        }
        Command::SubmitArray(submit) => {
            request::check_key(&submit.request)?;
            array::check(submit)
        }
        Command::PutItems(put) => upload::check(put),
        Command::RequestStep(request) => step::check(request),
        Command::AwaitSteps(awaited) => step::check_awaited(awaited),
        Command::AnswerQuestion(given) => request::check_key(&given.request),
        Command::ChangeState(change) => request::check_key(&change.request),
        Command::LimitQueue { request, queue, limits } => limit::check(request, queue, limits),
        Command::PauseJob { request, job, reason, .. } => pause::check_job(request, *job, reason.as_deref()),
        Command::PauseQueue { request, queue, reason, .. } => pause::check_queue(request, queue, reason.as_deref()),
        Command::Retry { request, .. } => request::check_key(request),
        Command::DrainNode(drain) => {
            request::check_key(&drain.request)?;
            drain::check(drain)
        }
        Command::SetVoters { request, voters } => {
            request::check_key(request)?;
            cluster::check_voters(*voters)
        }
        Command::ExpelNode { request, reason, .. } => {
            request::check_key(request)?;
            job::check_reason(reason.as_deref())
        }
        Command::LabelNode(label) => {
            request::check_key(&label.request)?;
            label::check(label)
        }
        Command::FoundCluster(founding) => {
            cluster::check_voters(founding.voters)?;
            trust::check_root(&founding.root)
        }
        Command::StageRoot(stage) => trust::check_stage(stage),
        Command::RevokeKey(revoke) => job::check_reason(revoke.reason.as_deref()),
        Command::CreateToken(create) => token::check(create),
        Command::RegisterNode(registration) => node::check(registration).map_err(Refusal::SpecIsInvalid),
        Command::Definition(command) => definition::check(command),
        Command::SubmitGraph(jobs) => graph::check(jobs),
        Command::Secret(command) => secret::check(command),
        _ => Ok(()),
    }
}
