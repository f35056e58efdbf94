//! Updates of services: they begin, ask for promotion, succeed or roll back. The service's record has the progress of
//! an update, and users wait for the update's job.

use quorla_api::limits::{REASON_BYTES_MAX, SERVICE_VERSIONS_KEPT_MAX};

use super::DONE;
use crate::{
    apply::{
        audit::decision::Decision,
        definition::NewVersion,
        job::{AssignTiming, NewJob},
        transaction::Transaction,
    },
    defect::Defect,
    definition::{Cause, ClusterEvent, Origin},
    ids::{JobId, Principal},
    ledger::Records,
    limits::DEFINITION_VERSIONS_KEPT,
    outcome::{Failure, StopCause},
    question::Question,
    record::{JobExtras, JobRecord, JobState},
    reply::Refusal,
    service::{
        CountReason, KeptCode, Release, ServiceId, ServicePart, ServiceRecord, Update, UpdateJob, UpdateStage,
        UpdateVerdict,
    },
    spec::{Demand, JobSpec, Program, Resources, Restart},
    version::{CHANGES_AS_SEEN, KEEPS_VERSIONS, ROLLBACKS_EXPLAINED},
};

/// The answers to the question whether an update is promoted.
const YES: &str = "yes";
const NO: &str = "no";

impl<R: Records> Transaction<'_, R> {
    /// Makes this the version that should run. R82: it replaces an update that is running.
    pub(super) fn begin_update(
        &mut self,
        mut record: ServiceRecord,
        target: Release,
        by: Principal,
        is_rollback: bool,
    ) {
        let now = self.now();
        let version = target.version;
        let replaced = record.update.take();
        let former = std::mem::replace(&mut record.target, target);
        let code = record.target.code;
        record.kept.retain(|kept| kept.code != code);
        record.troubles.retain(|trouble| trouble.code != code);
        if former.code != code && !record.target.policy.stop_first {
            record.kept.push(KeptCode { code: former.code, version: former.version, since: now });
        }
        let most = if self.replays_before(KEEPS_VERSIONS) {
            DEFINITION_VERSIONS_KEPT as usize
        } else {
            SERVICE_VERSIONS_KEPT_MAX
        };
        // R105: with `until-done`, the update that would exceed the limit was refused.
        if record.kept.len() > most && !record.target.policy.keep_until_done {
            let is_good = record.good.as_ref().is_some_and(|good| good.code == record.kept[0].code);
            record.kept.remove(is_good.into());
        }
        if former.instances != record.target.instances {
            record.fit_count(now);
        }
        let has_canary = !is_rollback && record.good.as_ref().is_some_and(|good| good.code != code);
        let stage = if has_canary { UpdateStage::Canary } else { UpdateStage::Rest };
        let job = self.accept_part(&record, by, ServicePart::Update(record.id), None).ok();
        record.update = Some(Update { job, is_rollback, stage, since: now, verdict: None });
        record.last_update =
            job.map(|job| UpdateJob { job, version, is_rollback, failed_instance: None }).or(record.last_update);
        self.save_service(record);
        self.cancel_update(replaced, format!("a newer update, to version {version}, has replaced it"));
    }

    /// Ends the jobs of an update that its service no longer names.
    pub(super) fn cancel_update(&mut self, update: Option<Update>, reason: String) {
        let end = JobState::Cancelled { at: self.now() };
        update.into_iter().for_each(|update| self.end_update(&update, end.clone(), Some(reason.clone())));
    }

    pub(super) fn ask_to_promote(&mut self, mut record: ServiceRecord) {
        let Some(update) = record.update.clone().filter(|update| update.stage == UpdateStage::Canary) else { return };
        let by = match update.job.and_then(|job| self.live_job(job)) {
            Some(job) => job.principal,
            None => self.template_of(&record, record.target.version).0,
        };
        match self.accept_part(&record, by, ServicePart::Question(record.id), update.job) {
            Ok(question) => {
                record.update = Some(Update { stage: UpdateStage::Asking { question }, ..update });
                self.save_service(record);
            }
            Err(refusal) => self.fail_update(record, &refusal.to_error("ask whether to promote it").message, None),
        }
    }

    pub(super) fn promote_update(&mut self, mut record: ServiceRecord) {
        let may_go_on = |update: &&mut Update| match update.stage {
            UpdateStage::Canary => !record.target.policy.ask && update.verdict.is_none(),
            UpdateStage::Asking { .. } => update.verdict == Some(UpdateVerdict::Promoted),
            UpdateStage::Rest => false,
        };
        let Some(update) = record.update.as_mut().filter(may_go_on) else { return };
        *update = Update { stage: UpdateStage::Rest, since: self.now(), verdict: None, ..update.clone() };
        self.save_service(record);
    }

    pub(super) fn complete_update(&mut self, mut record: ServiceRecord) {
        // R81: an instance may have failed its health check since the leader looked.
        if !self.hot().service(record.id).is_some_and(|service| service.is_deployed()) {
            return;
        }
        let now = self.now();
        let is_rollback = record.is_rolling_back() && !self.replays_before(CHANGES_AS_SEEN);
        let update = record.update.take();
        if let Some(good) = record.good.replace(record.target.clone()) {
            if good.version != record.target.version {
                // R221: a person has rolled that version back, so it is not good.
                record.former = (!is_rollback).then_some(good.version);
            }
            record.kept.iter_mut().filter(|kept| kept.code == good.code).for_each(|kept| kept.since = now);
        }
        // The instance that has checked the version stays for one cooldown: work often follows an update.
        if record.count == 0 && record.scales() {
            record.set_count(1, CountReason::Update, now);
        }
        self.save_service(record);
        update.into_iter().for_each(|update| self.end_update(&update, JobState::Succeeded { at: now }, None));
    }

    /// R82: returns to the last good version, unless this was a rollback already.
    pub(super) fn fail_update(&mut self, mut record: ServiceRecord, why: &str, instance: Option<JobId>) {
        let Some(update) = record.update.take() else { return };
        let id = record.id;
        let bad = record.target.clone();
        let good =
            record.good.clone().filter(|_| !update.is_rollback && !self.hot().defect.is(Defect::RollbackForgotten));
        self.save_service(record.clone());
        let at = self.now();
        let is_decided = update.verdict.is_some_and(|verdict| verdict != UpdateVerdict::Promoted);
        let told = good
            .as_ref()
            .map_or_else(|| why.to_owned(), |good| format!("{why}; rolled back to version {}", good.version));
        self.end_update(&update, JobState::Failed { at, failure: Failure::Update { why: told } }, None);
        if let Some(good) = good {
            self.raise_rolled_back(&record, good.version, why);
            self.explain_rollback(instance, why);
            // The policy table can't express this: only apply knows whether there is a version to return to.
            let decision = Decision::new(None, "definition.rollback", &record.name).in_team(record.team);
            let detail = format!("to version {}; the update to version {} has failed", good.version, bad.version);
            self.record_decision(decision.with(detail), &DONE);
            self.roll_back(record, good);
        }
        let mut record = self.service(id);
        // Calls do not stay on code that fails. R105: with `until-done`, a person decides that.
        let stay = is_decided || record.target.policy.keep_until_done;
        record.kept.retain(|kept| kept.code != bad.code || stay);
        record.last_update.iter_mut().for_each(|last| last.failed_instance = instance);
        self.save_service(record);
    }

    /// Notes why the instance that has failed an update will be stopped, if it still runs.
    fn explain_rollback(&mut self, instance: Option<JobId>, why: &str) {
        let live = instance.and_then(|job| self.live_job(job)).filter(|_| !self.replays_before(ROLLBACKS_EXPLAINED));
        if let Some(job) = live.filter(|job| job.cancel_reason.is_none()) {
            let mut reason = format!("its version was rolled back: {why}");
            reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
            self.save_job(JobRecord { cancel_reason: Some(reason), ..job });
        }
    }

    /// After the job of an update, or its question, has ended: notes what a person has decided with that.
    pub(super) fn note_verdict(&mut self, service: ServiceId, ended: &JobRecord) {
        let Some(mut record) = self.hot().services.find(service).cloned() else { return };
        let Some(update) = &mut record.update else { return };
        if update.job == Some(ended.id) {
            update.verdict = Some(UpdateVerdict::Cancelled);
        } else if update.stage == (UpdateStage::Asking { question: ended.id }) {
            let is_yes =
                ended.question().and_then(|question| question.answer.as_ref()).is_some_and(|answer| answer.text == YES);
            update.verdict.get_or_insert(if is_yes { UpdateVerdict::Promoted } else { UpdateVerdict::Rejected });
        } else {
            return;
        }
        self.save_service(record);
    }

    /// Stores the good version again as the newest one, so that the definition says what runs.
    fn roll_back(&mut self, record: ServiceRecord, good: Release) {
        let (by, template) = self.template_of(&record, good.version);
        let mut definition =
            self.definition(record.team, &record.name).expect("a service that updates has a definition");
        let new = NewVersion { by, template, first_due: None, rollback_to: Some(good.version), is_automatic: true };
        // A restart has made no new version. And a rollback must happen even if there is no room for one.
        if good.version == record.target.version || self.add_version(&mut definition, new).is_err() {
            self.begin_update(self.service(record.id), good, by, true);
        }
    }

    fn end_update(&mut self, update: &Update, end: JobState, cancel_reason: Option<String>) {
        if let UpdateStage::Asking { question } = update.stage
            && let Some(job) = self.live_job(question)
        {
            self.stop_job(
                JobRecord { cancel_reason: Some("its update has ended".to_owned()), ..job },
                StopCause::Cancel,
            );
        }
        if let Some(job) = update.job.and_then(|job| self.live_job(job)) {
            self.save_job(JobRecord { state: end, cancel_reason, ..job });
        }
    }

    /// Accepts the job of an update, or the question of the update `run`. Neither has a program.
    fn accept_part(
        &mut self,
        record: &ServiceRecord,
        by: Principal,
        part: ServicePart,
        run: Option<JobId>,
    ) -> Result<JobId, Refusal> {
        let name = &record.name;
        let version = record.target.version;
        let (_, template) = self.template_of(record, version);
        let resources = Resources { slots: 1, ..Resources::default() };
        let mut spec = JobSpec {
            program: Program::new([name]),
            demand: Demand { resources, team: record.team, ..Demand::default() },
            restart: Restart::OnFailure,
            secrets: Default::default(),
            origin: Some(Box::new(Origin { run, ..Origin::new(name, version, Cause::Manual) })),
            ..template.spec
        };
        let mut extras = JobExtras::default();
        if matches!(part, ServicePart::Question(_)) {
            spec.name = format!("{name}/promote");
            spec.program = Program::new([format!("Promote version {version} of {name}? With no, it is rolled back.")]);
            // The receivers of its update are notified, if they want questions.
            (spec.notify, spec.notify_options) = (None, None);
            extras.question =
                Some(Box::new(Question { answers: vec![YES.to_owned(), NO.to_owned()], ..Question::default() }));
        }
        extras.service = Some(part);
        let own = self.own_request(by, record.team, record.revision, JobId::from_parts);
        let new = NewJob { extras: Some(Box::new(extras)), ..NewJob::new(&own.request, own.digest, spec, own.seed) };
        self.accept(new, AssignTiming::ByPlanner).map(|_| own.request.id)
    }

    fn raise_rolled_back(&mut self, record: &ServiceRecord, to: u32, why: &str) {
        let event = ClusterEvent::ServiceRolledBack;
        if self.is_read(record.team, event) {
            let name = &record.name;
            let version = record.target.version;
            let why = super::instance::json_text(why);
            let input = format!(r#"{{"service":"{name}","version":{version},"rolled_back_to":{to},"why":{why}}}"#);
            self.cluster_events.push((record.team, (event, input)));
        }
    }
}
