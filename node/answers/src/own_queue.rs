//! Puts the jobs of a token with exactly one queue into that queue, unless they name another one than `default`.

use quorla_api::{CallSetting, DefinitionRequest, JobRequest, Request, StepRequest, TokenRole};
use quorla_node_http::front::Caller;

use crate::handle::LedgerHandle;

pub(super) fn fill_in_queue(ledger: &LedgerHandle, caller: &Caller, request: &mut Request) {
    // Only clients have limits.
    if caller.peer.role != TokenRole::Client {
        return;
    }
    let queues = queues_of(request);
    if queues.is_empty() {
        return;
    }
    ledger.inspect(|ledger| {
        let Some(limits) = ledger.token_limits(caller.principal) else { return };
        queues.into_iter().for_each(|queue| limits.fill_in(queue));
    });
}

fn queues_of(request: &mut Request) -> Vec<&mut String> {
    let jobs: Vec<&mut JobRequest> = match request {
        Request::Submit(submit) | Request::Run(submit) => vec![&mut submit.job],
        Request::SubmitMany(submits) => submits.iter_mut().map(|submit| &mut submit.job).collect(),
        Request::SubmitArray(submit) => vec![&mut submit.job],
        Request::SubmitGraph(graph) => graph.jobs.iter_mut().map(|wanted| &mut wanted.job).collect(),
        Request::Definition(DefinitionRequest::Apply(apply)) => apply.definition.jobs_mut().collect(),
        Request::Step(StepRequest::Run(step)) if step.question.is_none() => vec![&mut step.job],
        _ => Vec::new(),
    };
    jobs.into_iter().filter(|job| !job.explicit.contains(&CallSetting::Queue)).map(|job| &mut job.queue).collect()
}
