//! What each command does, one file per noun. Every precondition is checked before anything is changed.

pub(crate) mod after;
pub(crate) mod array;
pub(crate) mod array_end;
pub(crate) mod array_expiry;
pub(crate) mod assign;
pub(crate) mod attempt;
pub(crate) mod audit;
pub(crate) mod cache;
pub(crate) mod cluster;
pub(crate) mod continuation;
pub(crate) mod cost;
pub(crate) mod definition;
pub(crate) mod drain;
mod encryption;
pub(crate) mod erasure;
pub(crate) mod expire;
pub(crate) mod files;
pub(crate) mod function;
pub(crate) mod graph;
pub(crate) mod health;
pub(crate) mod history;
pub(crate) mod job;
pub(crate) mod kept_event;
pub(crate) mod key;
pub(crate) mod label;
pub(crate) mod limit;
mod named_jobs;
pub(crate) mod node;
pub(crate) mod notification;
pub(crate) mod pause;
pub(crate) mod policy;
pub(crate) mod pool;
mod promise;
pub(crate) mod question;
mod receive;
pub(crate) mod request;
mod restore;
pub(crate) mod retry;
pub(crate) mod run;
mod run_data;
pub(crate) mod scope;
pub(crate) mod secret;
pub(crate) mod service;
mod shared_input;
mod source;
pub(crate) mod step;
pub(crate) mod takeover;
pub(crate) mod task;
pub(crate) mod team;
pub(crate) mod timer;
pub(crate) mod token;
pub(crate) mod transaction;
pub(crate) mod trigger;
pub(crate) mod trust;
mod unique;
pub(crate) mod upload;

use self::{policy::Policy, transaction::Transaction};
use crate::{
    command::{Command, RetryFrom},
    files::FilesRef,
    ledger::Records,
    limits::RECORDS_TOUCHED_MAX,
    reply::{Refusal, Reply},
    version::RECORDS_PEOPLE,
};

type Outcome = Result<Reply, Refusal>;

impl<R: Records> Transaction<'_, R> {
    /// Applies one command, or refuses it and changes nothing. `version` is the command version that it was proposed
    /// with.
    pub(crate) fn run(&mut self, mut command: Command, version: u8) -> Reply {
        command.stamp_team();
        // R31: entries from before the audit log have no rows.
        let is_audited = version >= RECORDS_PEOPLE || !self.replays_before(RECORDS_PEOPLE);
        let Policy { audit, sender, adds_work, .. } = command.policy();
        let decision = audit.filter(|_| is_audited).map(|describe| describe(&*self));
        let before = self.records_touched();
        let allowed = self.check_separation(&sender).and_then(|()| self.check_scope(&sender).map_err(Refusal::from));
        let allowed = allowed.and_then(|()| self.check_takes_work(adds_work));
        let sets = command.sets(&sender);
        let allowed = allowed.and_then(|()| self.check_sets(sender.team(), &sets, command.submission()));
        let outcome = allowed.and_then(|()| self.dispatch(command));
        self.save_arrays();
        self.load_starts();
        self.save_cluster_events();
        let touched = self.records_touched() - before;
        assert!(touched <= RECORDS_TOUCHED_MAX, "R8: a command touched {touched} records");
        assert!(outcome.is_ok() || touched == 0, "a refusal changes nothing");
        if touched > 0 {
            self.stamp_sets(sets.iter().filter_map(FilesRef::digest));
        }
        // A repeated request touches nothing, and gets no second row. The two records of a row come on top of the bound.
        if let (Some(decision), Ok(reply), 1..) = (decision, &outcome, touched) {
            self.record_decision(decision, reply);
        }
        outcome.unwrap_or_else(Reply::Refused)
    }

    fn dispatch(&mut self, command: Command) -> Outcome {
        match command {
            Command::FoundCluster(founding) => self.found_cluster(founding),
            Command::AdmitStorage(admission) => self.admit_storage(&admission),
            Command::RegisterNode(registration) => self.register_node(registration),
            Command::LapseNode { node, epoch } => self.lapse_node(node, epoch),
            Command::DrainNode(drain) => self.drain_node(drain),
            Command::Submit(submit) => self.submit(submit),
            Command::Retry { request, job, seed } => self.retry_from(RetryFrom::new(request, job, seed)),
            Command::Cancel { request, job, reason } => self.cancel(&request, job, reason),
            Command::Assign(assign) => self.assign(&assign),
            Command::EndAttempt(end) => self.end_attempt(end),
            Command::FireTimers { upto, max } => self.fire_timers(upto, max),
            Command::ExpireJobs { jobs } => self.expire_jobs(&jobs),
            Command::ExpireRequests { requests } => self.expire_requests(&requests),
            Command::ExpireEvents { pages } => self.expire_events(&pages),
            Command::AssertHash { index, hash } => Ok(self.assert_hash(index, hash)),
            Command::MarkContentHash => Ok(self.mark_content_hash()),
            Command::RetireNode { node, epoch } => self.retire_node(node, epoch),
            Command::SubmitArray(submit) => self.submit_array(&submit),
            Command::PutItems(put) => self.put_items(&put),
            Command::StopTasks { array } => self.stop_tasks(array),
            Command::ExpireArray { array } => self.expire_array(array),
            Command::ExpireUpload { upload } => self.expire_upload(upload),
            Command::PauseJob { request, job, paused, reason } => self.pause_job(&request, job, paused, reason),
            Command::PauseQueue { request, queue, paused, reason } => self.pause_queue(&request, queue, paused, reason),
            Command::GuardNode { node, epoch, level } => self.guard_node(node, epoch, level),
            Command::StopDrained { node } => self.stop_drained(node),
            Command::LabelNode(label) => self.label_node(&label),
            Command::RemoveNode { node } => self.remove_node(node),
            Command::StageRoot(stage) => self.stage_root(stage),
            Command::ActivateRoot { root } => self.activate_root(root),
            Command::RemoveRoot { root } => self.remove_root(root),
            Command::RevokeKey(revoke) => self.revoke_key(revoke),
            Command::ExpireRevocations { keys } => self.expire_revocations(&keys),
            Command::BeginGeneration(begin) => self.begin_generation(begin),
            Command::CreateToken(create) => self.create_token(create),
            Command::RedeemToken(redeem) => self.redeem_token(redeem),
            Command::RevokeToken { token } => self.revoke_token(token),
            Command::ExpireTokens { tokens } => self.expire_tokens(&tokens),
            Command::SetVoters { request, voters } => self.set_voters(&request, voters),
            Command::FinishUpgrade { version, .. } => self.finish_upgrade(version),
            Command::ExpelNode { request, node, reason, force } => self.expel_node(&request, node, reason, force),
            Command::NoteProgress { job, fence, progress } => self.note_progress(job, fence, progress),
            Command::RequestStep(request) => self.request_step(*request),
            Command::AwaitSteps(awaited) => self.await_steps(&awaited),
            Command::ReplaySteps(replay) => self.replay_steps(replay),
            Command::RecordOrder(order) => self.record_order(&order),
            Command::StopSteps { requester } => self.stop_steps(requester),
            Command::AnswerQuestion(given) => self.answer(given),
            Command::ChangeState(change) => self.change_state(change),
            Command::Notification(tried) => Ok(self.note_try(tried)),
            Command::LimitQueue { request, queue, limits } => self.limit_queue(&request, queue, limits),
            Command::Definition(command) => self.dispatch_definition(*command),
            Command::SubmitGraph(graph) => self.submit_graph(graph),
            Command::Secret(command) => self.dispatch_secret(command),
            Command::Function(command) => self.dispatch_function(command),
            Command::Cache(command) => self.dispatch_cache(command),
            Command::Service(command) => self.dispatch_service(*command),
            Command::Cost(command) => self.dispatch_cost(*command),
            Command::Audit(command) => self.dispatch_audit(command),
            Command::Files(command) => self.dispatch_files(*command),
            Command::Team(command) => self.dispatch_team(*command),
            Command::History(command) => self.dispatch_history(*command),
            Command::Pool(command) => self.dispatch_pool(command),
            Command::Takeover(command) => self.dispatch_takeover(command),
            Command::Erasure(command) => self.dispatch_erasure(*command),
            Command::WrapDataKey(wrapped) => self.wrap_data_key(wrapped),
        }
    }
}
