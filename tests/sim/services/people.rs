//! What people do to the two services: they apply good and bad versions, decide about updates, and send calls and requests.

use quorla_api::{DefinitionChange, HealthCheck, Instances, JobRequest, Route, UpdatePolicy};
use quorla_ledger::Reply;
use quorla_ledger::command::{AnswerQuestion, Command, DefinitionCommand, Submit};
use quorla_ledger::definition::{Definition, Template};
use quorla_ledger::limits::FUNCTION_LABEL_PREFIX;
use quorla_ledger::service::ServiceCommand;
use quorla_ledger::spec::{Constraint, Demand, JobSpec, LabelRule, Program, Resources, RetryPolicy, Timeouts};

use super::World;
use crate::workload;

pub(super) const WEB: &str = "web";
pub(super) const WORK: &str = "work";
pub(super) const FUNCTION: &str = "review";
pub(super) const COOLDOWN_MS: u64 = 8_000;

/// What the instances of a version do. It is the first word of their command.
pub(super) const GOOD: &str = "good";
pub(super) const CRASHES: &str = "crashes";
pub(super) const NEVER_READY: &str = "never-ready";
pub(super) const FAILS_LATER: &str = "fails-later";
pub(super) const ANSWERS_ERRORS: &str = "answers-errors";

impl World {
    pub(super) fn apply_first_versions(&mut self) {
        self.apply(WEB, GOOD);
        self.apply(WORK, GOOD);
    }

    pub(super) fn people_act(&mut self) {
        let name = if self.dice.chance(500) { WEB } else { WORK };
        let request = self.request();
        let change = |change| DefinitionCommand::Change {
            request: request.clone(),
            name: name.into(),
            change,
            first_due: None,
            if_version: None,
        };
        match self.dice.between(0, 999) {
            0..14 => self.apply(name, GOOD),
            14..22 => {
                let kinds: &[&str] = if name == WEB {
                    &[CRASHES, NEVER_READY, FAILS_LATER, ANSWERS_ERRORS]
                } else {
                    &[CRASHES, NEVER_READY]
                };
                let kind = self.dice.pick(kinds).expect("there are some");
                self.apply(name, kind);
            }
            22..25 => _ = self.run(change(DefinitionChange::Rollback { to: None })),
            25..27 => _ = self.run(ServiceCommand::Restart { request, name: name.into() }),
            27..31 => {
                if let Some(job) = self.service(name).record().update.as_ref().and_then(|update| update.job) {
                    self.run(Command::Cancel { request, job, reason: None });
                }
            }
            31..60 => self.requests = self.dice.pick(&[0, 0, 5, 20, 45]).expect("there are some"),
            60..100 => (0..self.dice.between(1, 8)).for_each(|_| self.call()),
            100..108 => self.move_jobs(),
            _ => self.answer_questions(100),
        }
    }

    pub(super) fn answer_questions(&mut self, permille: u64) {
        let open = self.replica.ledger.open_questions().next();
        if let Some(job) = open.filter(|_| self.dice.chance(permille)) {
            self.census.count("update was asked about");
            let request = self.request();
            let answer = if self.dice.chance(800) { "yes" } else { "no" };
            self.run(Command::AnswerQuestion(AnswerQuestion { request, job, answer: answer.to_owned(), above: None }));
        }
    }

    /// A call of the workers' function.
    pub(super) fn call_spec(&mut self) -> JobSpec {
        let mut spec = self.spec(WORK, Program::new([FUNCTION]));
        spec.demand
            .constraints
            .push(Constraint { label: format!("{FUNCTION_LABEL_PREFIX}{FUNCTION}"), rule: LabelRule::Exists });
        JobSpec { queue: WORK.to_owned(), ..spec }
    }

    fn move_jobs(&mut self) {
        let old: Vec<_> = self.service(WORK).record().kept.iter().map(|kept| kept.code).collect();
        let request = self.request();
        if let Reply::Service(_) = self.run(ServiceCommand::Move { request, name: WORK.into(), version: None }) {
            if self.calls.values().flatten().any(|code| old.contains(code)) {
                self.census.count("jobs were moved");
            }
            self.failed.extend(old);
        }
    }

    fn call(&mut self) {
        let submit = Submit { request: self.request(), spec: self.call_spec(), seed: 0 };
        let Reply::Submitted { job } = self.run(Command::Submit(submit)) else { panic!("a call is accepted") };
        self.calls.insert(job, None);
    }

    fn apply(&mut self, name: &str, kind: &str) {
        let command = [kind.to_owned(), self.now.0.to_string()];
        let mut definition = Definition::new(name, JobRequest::new(command.clone()));
        let bounds = Instances { max: 5, cooldown_ms: COOLDOWN_MS, ..Instances::default() };
        definition.health = Some(HealthCheck { start_ms: 9_000, ..HealthCheck::default() });
        if name == WEB {
            let count = self.dice.pick(&[1, 2, 3]).expect("there are some");
            let by_requests = Instances { min: count, requests: Some(10), ..bounds };
            definition.instances = Some(if self.dice.chance(600) { by_requests } else { Instances::exactly(count) });
            definition.route = Some(Route::default());
        } else {
            definition.instances = Some(Instances { min: 0, queue: Some(WORK.to_owned()), jobs: Some(2), ..bounds });
        }
        definition.update = Some(UpdatePolicy {
            canary: self.dice.chance(300).then_some(2),
            all_at_once: self.dice.chance(250),
            ask: self.dice.chance(200),
            watch_ms: if name == WEB { 8_000 } else { 1_000 },
            deadline_ms: 20_000,
            keep_until_done: name == WORK && self.keeps_until_done,
            ..UpdatePolicy::default()
        });
        let template =
            Box::new(Template { definition, spec: self.spec(name, Program::new(command)), plan: Vec::new() });
        let request = self.request();
        let reply = self.run(DefinitionCommand::Apply { request, template, first_due: None, if_version: None });
        assert!(matches!(reply, Reply::Definition(_)), "{reply:?}");
    }

    fn spec(&mut self, name: &str, program: Program) -> JobSpec {
        JobSpec {
            name: name.to_owned(),
            queue: "default".to_owned(),
            priority: 50,
            program,
            demand: Demand { resources: Resources { slots: 1, ..Resources::default() }, ..Demand::default() },
            retry: RetryPolicy::default(),
            timeouts: Timeouts::default(),
            not_before_ms: None,
            ..workload::plain_spec(&mut self.dice, self.now)
        }
    }
}
