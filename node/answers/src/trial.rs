//! Trials (R235): starts one, and requests its runs and scores as steps of its job.
//!
//! That job only repeats `Advance`. So inputs are copied inside the node, and its token needs no permission for them.

mod compare;
mod run;

use std::{collections::BTreeMap, sync::Arc};

use quorla_api::{
    ErrorBody, ErrorCode, JobId, JobRequest, ReadLevel, Reply, StartTrial, TRIAL_COMMAND, TrialPlan, TrialQuery,
    TrialReply, TrialReport, TrialRequest, Wait,
    limits::{FUNCTION_LABEL_PREFIX, TRIAL_JOBS_MAX, TRIAL_RUNS_AT_ONCE},
};
use quorla_ledger::{
    command::{self, Command, RequestStep, StepKind, StepTerms},
    record::JobRecord,
    spec::JobSpec,
    step::Requester,
    trial::TrialTerms,
    version::TRIALS,
};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::ClientCredential;

use crate::{
    convert,
    handle::LedgerHandle,
    parts::{
        Parts,
        models::{ModelCatalog, current_models},
    },
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    step::calls::failed_with,
    submit::{seed, submitted},
    value::{self, input_access},
    wait::JobWaits,
};

/// Runs share their workers with the calls of customers, which come first.
const PRIORITY: u8 = 10;
/// The attempts of a trial's job. One fails if the cluster does not answer for long.
const ATTEMPTS: u32 = 5;
/// How long a run or a score may take, with its wait for a worker.
const STEP_MS_MAX: u64 = 3_600_000;
const WAIT_MS: u64 = 1_000;

/// Answers requests about trials.
#[derive(Clone)]
pub(crate) struct TrialAnswers {
    ledger: LedgerHandle,
    models: Arc<ModelCatalog>,
    waits: Arc<JobWaits>,
}

/// A trial, as one view of the ledger has it.
struct Trial {
    record: JobRecord,
    plan: TrialPlan,
    /// Its runs and scores, by their names.
    steps: BTreeMap<String, JobRecord>,
}

/// The next step of a trial, or why that can't run.
struct NextStep {
    name: String,
    spec: Result<JobSpec, String>,
}

impl TrialAnswers {
    pub(crate) fn new(parts: &Parts, waits: &Arc<JobWaits>) -> Self {
        Self { ledger: parts.ledger.clone(), models: Arc::clone(&parts.models), waits: Arc::clone(waits) }
    }

    pub(super) async fn answer_trial(&self, caller: &Caller, scope: Scope, request: TrialRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        match request {
            TrialRequest::Start(start) => self.start(caller, scope, attempt, *start).await,
            TrialRequest::Advance => self.advance(caller, scope, attempt).await,
            TrialRequest::Report(query) => self.report(caller, scope, attempt, query).await,
        }
    }

    async fn start(&self, caller: &Caller, scope: Scope, attempt: &'static str, start: StartTrial) -> IndexedResult {
        let StartTrial { job_id, plan, budget, idempotency_key } = start;
        let jobs_max = usize::try_from(TRIAL_JOBS_MAX).expect("the ids of a trial fit memory");
        refuse::bounded(attempt, &[("number of jobs", plan.jobs.len(), jobs_max)])?;
        let reading = self.ledger.read(scope.in_team(scope.team), attempt, ReadLevel::Linearizable).await?;
        let access = input_access(&self.ledger, caller);
        let checked = self.ledger.look_with(self, move |answers| {
            let mut function = None;
            for job in &plan.jobs {
                let record = reading.job(*job)?.ok_or_else(|| refuse::unknown_job(attempt, *job))?;
                // R238
                if !access.covers(&reading, *job)? {
                    return Err(value::denied(attempt));
                }
                function = Some(answers.allowing_function(&reading, attempt, &record)?);
            }
            answers.check_names(&reading, attempt, &plan)?;
            Ok((function.ok_or_else(|| invalid(attempt, "it names no job"))?, plan))
        });
        let (function, plan) = checked.await?;
        // A token may be limited to names that begin as that of the function.
        let mut job = JobRequest::new(TRIAL_COMMAND).name(format!("{function} trial")).priority(PRIORITY);
        job.retry.attempts_max = ATTEMPTS;
        job.budget = budget.map(Box::new);
        self.ledger.inspect(|ledger| {
            ledger.token_limits(caller.principal).into_iter().for_each(|limits| limits.fill_in(&mut job.queue));
        });
        let mut spec = JobSpec { trial: Some(Box::new(TrialTerms::Plan(plan))), ..convert::new_spec(job, TRIALS) };
        spec.demand.team = scope.team;
        let request = scope.request(job_id, idempotency_key);
        let command = Command::Submit(command::Submit { request, spec, seed: seed() });
        let (applied_index, reply) = self.ledger.write(attempt, &command).await?;
        Ok((applied_index, Reply::Submitted(submitted(attempt, job_id, reply)?)))
    }

    /// R236: the function of a past job, if its newest version allows trials.
    fn allowing_function(&self, reading: &Reading, attempt: &str, record: &JobRecord) -> ApiResult<String> {
        let is_past = record.id.is_plain() && record.state.is_ended() && record.trial_of().is_none();
        let function = record.demand.function().filter(|_| is_past);
        let function = function.ok_or_else(|| invalid(attempt, &format!("job {} is no ended call", record.id)))?;
        let newest = self.ledger.inspect(|ledger| ledger.function_versions(record.team(), function)).into_iter().next();
        let described = newest.map(|version| reading.function(function, version.as_deref())).transpose()?.flatten();
        if described.is_some_and(|described| described.function.trials) {
            return Ok(function.to_owned());
        }
        Err(invalid(attempt, &format!("the function {function} does not allow trials")).hint(
            "If its code outside of steps has no effects, offer it with trials=True in Python, or trials: true in TypeScript.",
        ))
    }

    /// A misspelled model would change nothing, and all runs would pass.
    fn check_names(&self, reading: &Reading, attempt: &str, plan: &TrialPlan) -> ApiResult<()> {
        let models = current_models(&self.models, reading)?.models;
        if let Some(name) = plan.models.keys().chain(plan.models.values()).find(|it| !models.names.contains_key(*it)) {
            return Err(
                invalid(attempt, &format!("there is no model {name:?}")).hint("`quorla model list` shows them.")
            );
        }
        let Some(score) = &plan.score else { return Ok(()) };
        let label = format!("{FUNCTION_LABEL_PREFIX}{score}");
        let is_described = !self.ledger.inspect(|ledger| ledger.function_versions(reading.team(), score)).is_empty();
        if is_described || reading.workers()?.iter().any(|worker| worker.labels.contains_key(&label)) {
            return Ok(());
        }
        Err(invalid(attempt, &format!("there is no function {score:?}")).hint("`quorla function list` shows them."))
    }

    async fn advance(&self, caller: &Caller, scope: Scope, attempt: &'static str) -> IndexedResult {
        let denied = || ErrorBody::new(ErrorCode::Denied, format!("{attempt}: only the job of a trial does this"));
        let ClientCredential::Job(own) = &caller.peer.shown else { return Err(denied()) };
        let requester = own.requester;
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let planned = self.ledger.look(move || {
            let trial = Trial::read(&reading, attempt, requester.job)?;
            trial.map(|trial| -> ApiResult<_> { Ok((trial.next_steps(&reading)?, trial.live().next())) }).transpose()
        });
        let (next, live) = planned.await?.ok_or_else(denied)?;
        let is_done = next.is_empty() && live.is_none();
        if let Some(job) = live.filter(|_| next.is_empty()) {
            self.waits.wait(scope, Wait { job, timeout_ms: WAIT_MS, read: ReadLevel::Stale }).await?;
        }
        for step in next {
            self.request(scope, attempt, requester, step).await?;
        }
        Ok((self.ledger.applied_index(), Reply::Trial(TrialReply::Advanced { is_done })))
    }

    /// A step that can't run is recorded as a local one that has failed, with the reason.
    async fn request(&self, scope: Scope, attempt: &str, requester: Requester, next: NextStep) -> ApiResult<()> {
        let NextStep { name, spec } = next;
        let command = |spec: JobSpec, kind: StepKind| {
            Command::RequestStep(Box::new(RequestStep {
                request: scope.request(JobId::from_parts(self.ledger.time().0, rand::random()), None),
                requester,
                name: name.clone(),
                count: 0,
                input: [0; 16],
                spec: JobSpec { name: name.clone(), ..spec },
                seed: seed(),
                question: None,
                terms: Some(Box::new(StepTerms { kind, ..StepTerms::default() })),
            }))
        };
        let why = match spec {
            Ok(spec) => match self.ledger.change(attempt, &command(spec, StepKind::Job)).await {
                Err(error) if matches!(error.code, ErrorCode::InvalidRequest | ErrorCode::LimitExceeded) => {
                    error.message
                }
                outcome => return outcome.map(drop),
            },
            Err(why) => why,
        };
        let failed = command(convert::spec(JobRequest::new([&name])), failed_with(&why));
        self.ledger.change(attempt, &failed).await.map(drop)
    }

    async fn report(&self, caller: &Caller, scope: Scope, attempt: &'static str, query: TrialQuery) -> IndexedResult {
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let access = input_access(&self.ledger, caller);
        let report = self.ledger.look(move || -> ApiResult<Option<TrialReport>> {
            let Some(trial) = Trial::read(&reading, attempt, query.job)? else { return Ok(None) };
            let mut pairs = Vec::new();
            for job in trial.plan.jobs.iter().filter(|job| query.pair.is_none_or(|wanted| wanted == **job)) {
                let values = match query.pair {
                    Some(_) => compare::Values::Shown { has_inputs: access.covers(&reading, *job)? },
                    None => compare::Values::None,
                };
                pairs.push(compare::pair(&reading, &trial, *job, values)?);
            }
            Ok(Some(TrialReport { models: trial.plan.models, score: trial.plan.score, pairs }))
        });
        Ok((applied_index, Reply::Trial(TrialReply::Report(report.await?))))
    }
}

impl Trial {
    /// `None` if the job is no trial.
    fn read(reading: &Reading, attempt: &str, job: JobId) -> ApiResult<Option<Self>> {
        let record = reading.job(job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?;
        let terms = reading.spec_of(job)?.and_then(|spec| spec.trial);
        let Some(TrialTerms::Plan(plan)) = terms.map(|terms| *terms) else { return Ok(None) };
        let mut steps = BTreeMap::new();
        for step in reading.steps_from(record.step_list(), 0, usize::MAX)? {
            steps.extend(reading.job(step.job)?.map(|record| (step.name, record)));
        }
        Ok(Some(Self { record, plan, steps }))
    }

    fn live(&self) -> impl Iterator<Item = JobId> {
        self.steps.values().filter(|step| !step.state.is_ended()).map(|step| step.id)
    }

    /// Few run at once, because a budget must have room for the worst cases of all their requests.
    fn next_steps(&self, reading: &Reading) -> ApiResult<Vec<NextStep>> {
        let room = TRIAL_RUNS_AT_ONCE.saturating_sub(self.live().count());
        let mut next = Vec::new();
        for job in &self.plan.jobs {
            if next.len() >= room {
                break;
            }
            match (self.steps.get(&run_name(*job)), &self.plan.score) {
                (None, _) => next.push(NextStep { name: run_name(*job), spec: run::run(reading, self, *job)? }),
                (Some(ran), Some(score)) if ran.state.is_ended() && !self.steps.contains_key(&score_name(*job)) => {
                    next.push(NextStep { name: score_name(*job), spec: run::score(reading, self, *job, score)? });
                }
                (Some(_), _) => {}
            }
        }
        Ok(next)
    }
}

fn run_name(job: JobId) -> String {
    format!("run/{job}")
}

fn score_name(job: JobId) -> String {
    format!("score/{job}")
}

fn invalid(attempt: &str, why: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"))
}
