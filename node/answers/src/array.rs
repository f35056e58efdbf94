//! Accepts arrays with their items, and looks them up.

pub(super) mod http;

use quorla_api::{ErrorBody, ErrorCode, ItemsPut, JobQuery, PutItems, Reply, Restart, SubmitArray, TaskSet};
use quorla_ledger::{
    Ledger,
    command::{self, Command},
    reply,
};

use crate::{
    convert,
    handle::LedgerHandle,
    parts::Parts,
    people::name_of,
    refuse,
    result::IndexedResult,
    scope::Scope,
    submit::{check_new_job, seed, submitted},
    view::array::{status, why_array_waits},
};

/// Answers requests about arrays.
#[derive(Clone)]
pub(crate) struct ArrayAnswers {
    ledger: LedgerHandle,
}

impl ArrayAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone() }
    }

    pub(super) async fn submit_array(&self, scope: Scope, mut submit: SubmitArray) -> IndexedResult {
        let attempt = "submit an array";
        let key = submit.job.idempotency_key.take();
        let request = scope.traced_request(submit.array_id, key, submit.job.traceparent);
        let tasks = match submit.tasks {
            TaskSet::Range { first, last } => command::Tasks::Range { first, last },
            TaskSet::Items { count, digest } => command::Tasks::Items { count, digest },
        };
        check_new_job(&submit.job)?;
        if submit.job.restart != Restart::OnFailure || submit.job.key.is_some() {
            let message = "submit an array: it can't have a `key`, or another `restart` than `on_failure`";
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint("Submit each task as a job."));
        }
        let spec = convert::new_spec(submit.job, self.ledger.inspect(Ledger::command_version));
        let running_max = submit.running_max;
        let mut command =
            Command::SubmitArray(command::SubmitArray { request, spec, tasks, running_max, seed: seed() });
        let (applied_index, reply) = self.ledger.applied_after(self.ledger.change_once(attempt, &mut command)).await?;
        Ok((applied_index, Reply::Submitted(submitted(attempt, submit.array_id, reply)?)))
    }

    pub(super) async fn put_items(&self, scope: Scope, put: PutItems) -> IndexedResult {
        let attempt = "upload an array's items";
        let PutItems { array_id, first, items } = put;
        let command = Command::PutItems(command::PutItems {
            principal: scope.principal,
            upload: array_id,
            first,
            items,
            team: scope.team,
        });
        let (applied_index, reply::Reply::ItemsPut { items, digest }) = self.ledger.write(attempt, &command).await?
        else {
            return Err(refuse::unexpected(attempt));
        };
        Ok((applied_index, Reply::ItemsPut(ItemsPut { items, digest })))
    }

    pub(super) async fn array_status(&self, scope: Scope, query: JobQuery) -> IndexedResult {
        let attempt = "look up an array";
        if !query.job.is_array() {
            return Err(ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: {} is no array", query.job))
                .hint("`quorla job info` shows a job or a task."));
        }
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let kept = reading.array(query.job)?.ok_or_else(|| refuse::unknown_job(attempt, query.job))?;
        let mut shown = status(&kept, reading.spec(kept.record.id)?);
        shown.team = reading.team_name(kept.record.team());
        shown.now_ms = self.ledger.time().0;
        shown.cost = reading.cost_of(query.job)?;
        shown.submitted_by = Some(name_of(&self.ledger, kept.record.principal));
        shown.reason = shown.reason.or_else(|| why_array_waits(&self.ledger, &kept));
        Ok((reading.applied_index(), Reply::Array(Box::new(shown))))
    }
}
