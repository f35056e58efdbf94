//! Continuations: a function continues as a new job, which starts without steps. So an endless loop never reaches the
//! limit on steps.

use std::{iter::successors, mem::replace};

use quorla_api::Saved;

use crate::{
    apply::{
        job::{AssignTiming, NewJob},
        transaction::Transaction,
    },
    defect::Defect,
    ids::JobId,
    ledger::Records,
    outcome::{AttemptEnd, Exit, RetryAdvice, StopCause, Tail, Tails},
    record::{JobExtras, JobRecord},
    spec::{After, Restart, When},
    step::Flow,
    version::KEPT_EVENTS,
};

/// The exit code of a call whose continuation can't be accepted.
const UNFIT: u8 = 65;
/// The most ended jobs that one command follows along a chain of continuations. For a longer chain, the node finds its
/// end first.
const PASSED_MAX: usize = 256;
const NOT_THIS_JOB: &str = "steps, tasks of arrays and jobs with `restart: always` can't go on as a new job";

impl<R: Records> Transaction<'_, R> {
    /// Accepts the next job, with the result of this attempt as its input. If it can't, the attempt has failed.
    pub(super) fn accept_continuation(&mut self, record: &mut JobRecord, end: &mut AttemptEnd, tails: &mut Tails) {
        let input = replace(&mut tails.stdout, Tail { bytes: "null".into(), ..Tail::default() }).bytes;
        let accepted = if record.id.is_plain() && record.parent().is_none() && record.restart() != Restart::Always {
            self.accept_next(record, input, end.saved.as_deref())
        } else {
            end.advice = RetryAdvice::Never;
            Err(format!("go on as a new job: {NOT_THIS_JOB}"))
        };
        match accepted {
            Ok(next) => record.flow_mut().continued_as = Some(next),
            Err(message) => {
                end.exit = Exit::Code(UNFIT);
                // The call's printed output is in the tail that does not hold its result or failure message.
                tails.stdout = replace(&mut tails.stderr, Tail { bytes: message.into_bytes(), ..Tail::default() });
            }
        }
    }

    fn accept_next(&mut self, record: &JobRecord, input: Vec<u8>, saved: Option<&Saved>) -> Result<JobId, String> {
        let mut spec = self.spec(record.id);
        (spec.not_before_ms, spec.after) = (None, Vec::new());
        spec.set_input(input);
        spec.program.options.large_input = None;
        spec.set_input_sets(saved.map(|saved| saved.sets().collect()).unwrap_or_default());
        let keeps_cursors =
            !self.replays_before(KEPT_EVENTS) && !self.hot().defect.is(Defect::ContinuationForgetsEvents);
        let reader = keeps_cursors.then(|| record.event_reader());
        let flow = Some(Box::new(Flow { continues: Some(record.id), reader, ..Flow::default() }));
        // It starts after the clean-up steps of this job.
        let after = vec![After { job: record.id, when: When::End }];
        let unique = record.extras.as_ref().and_then(|extras| extras.unique);
        let extras = Some(Box::new(JobExtras { flow, after, unique, ..JobExtras::default() }));
        let own = self.own_request(record.principal, record.team(), record.seed, JobId::from_parts);
        let new = NewJob { extras, ..NewJob::new(&own.request, own.digest, spec, own.seed) };
        self.accept(new, AssignTiming::ByPlanner).map_err(|refusal| refusal.to_error("go on as a new job").message)?;
        self.pass_budgets_on(record.team(), record.id, own.request.id);
        // A pause applies to the whole loop, so the next job inherits it.
        if let Some(next) = record.paused.as_ref().and_then(|_| self.live_job(own.request.id)) {
            self.save_job(JobRecord { paused: record.paused.clone(), ..next });
        }
        Ok(own.request.id)
    }

    /// The live continuation of an ended job. Without this, a cancel or a pause would keep missing a fast loop.
    pub(super) fn live_continuation(&self, job: JobId) -> Option<JobRecord> {
        let next = |job: &JobId| self.ended_job(*job)?.flow()?.continued_as;
        self.live_job(successors(Some(job), next).take(PASSED_MAX).last()?)
    }

    /// Cancelling a job that still waits for its steps also cancels its continuation.
    pub(super) fn cancel_next(&mut self, record: &JobRecord) {
        if let Some(next) = record.flow().and_then(|flow| self.live_job(flow.continued_as?)) {
            self.stop_job(JobRecord { cancel_reason: record.cancel_reason.clone(), ..next }, StopCause::Cancel);
        }
    }
}
