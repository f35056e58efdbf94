//! The client that applies definitions, triggers them, interferes with their runs, and submits graphs.

use quorla_api::DefinitionChange;
use quorla_ledger::{
    Tables, codec,
    command::{DefinitionCommand, Delivery, Publish, Request, RetryFrom},
    ids::{JobId, TeamId},
    record::{JobRecord, Stored},
    spec::{After, JobSpec},
    tables::Table,
};

use super::Wishes;
use crate::{
    dice::Dice,
    messages::{Caller, ClientRequest, PauseTarget},
    workload::{
        self,
        definitions::{self, EVENT, HOOK, ON_FAILURE, ON_LOSS, READERS, SCHEDULE},
    },
    world::World,
};

impl Wishes {
    pub(crate) fn with_definitions(dice: &mut Dice) -> Self {
        let optional = [ON_FAILURE, ON_LOSS, READERS[1]].into_iter().filter(|_| dice.chance(500));
        let to_apply = optional.chain([READERS[0], HOOK, SCHEDULE]).collect();
        Self { to_apply, has_schedule: true, ..Self::new(dice.between(12, 24), 4, None) }
    }
}

impl World {
    pub(super) fn wish_about_definitions(&mut self, caller: Caller) -> ClientRequest {
        let request = self.request(caller, None);
        let now = self.agenda.now();
        let to_apply = self.callers[caller.0].wishes.to_apply.pop();
        let name = to_apply.unwrap_or([SCHEDULE, SCHEDULE, HOOK, READERS[0]][self.dice.index(4)]).to_owned();
        let command = match if to_apply.is_some() { 0 } else { self.dice.between(0, 19) } {
            0 => {
                let template = Box::new(definitions::template(&mut self.dice, &name, now));
                DefinitionCommand::Apply { request: request.clone(), template, first_due: None, if_version: None }
            }
            1 => return change(request, &name, DefinitionChange::Pause { reason: None }),
            2..=3 => return change(request, &name, DefinitionChange::Resume),
            4..=6 => {
                let id = Some(format!("delivery-{}", self.dice.between(1, 3)));
                DefinitionCommand::Deliver(Delivery {
                    large_input: None,
                    name: HOOK.to_owned(),
                    id,
                    event: None,
                    input: vec![],
                    seed: 0,
                    team: TeamId::DEFAULT,
                    trace: None,
                    publishes: None,
                })
            }
            7..=8 => DefinitionCommand::Publish(Publish {
                request: request.clone(),
                event: EVENT.to_owned(),
                input: request.id.to_string().into_bytes(),
                from: None,
                seed: 0,
                key: None,
            }),
            9 => return ClientRequest::SubmitGraph { request, jobs: definitions::graph(&mut self.dice, now) },
            10 => return self.wish_array_after(caller),
            _ => match self.wish_about_run(caller) {
                Some(wish) => return wish,
                None => {
                    DefinitionCommand::Start { request: request.clone(), name, input: None, seed: 0, options: None }
                }
            },
        };
        ClientRequest::Definition { request, command: Box::new(command) }
    }

    /// Its last request: the simulation ends only when no more jobs arrive.
    pub(super) fn wish_end_of_schedule(&mut self, caller: Caller) -> ClientRequest {
        change(self.request(caller, None), SCHEDULE, DefinitionChange::Remove)
    }

    fn wish_array_after(&mut self, caller: Caller) -> ClientRequest {
        let jobs = self.callers[caller.0].wishes.jobs.iter().rev().take(2);
        let after = jobs.map(|job| After { job: *job, when: definitions::when(&mut self.dice) }).collect();
        let spec = Box::new(JobSpec { after, ..workload::spec_of_tasks(&mut self.dice, self.agenda.now()) });
        let (tasks, running_max) = workload::tasks(&mut self.dice);
        ClientRequest::SubmitArray { request: self.request_of_array(caller), spec, tasks, running_max }
    }

    fn wish_about_run(&mut self, caller: Caller) -> Option<ClientRequest> {
        let request = self.request(caller, None);
        if self.dice.chance(350) {
            let job = self.pick_run(caller, Table::Ended)?.id;
            let from = self.dice.chance(300).then(|| "step-1".to_owned());
            let retry = RetryFrom { from, ..RetryFrom::new(request.clone(), job, 0) };
            return Some(ClientRequest::Definition { request, command: Box::new(DefinitionCommand::Retry(retry)) });
        }
        let run = self.pick_run(caller, Table::Live)?;
        let steps: Vec<JobId> = run.run()?.steps.iter().filter_map(|step| step.job).collect();
        let job = self.dice.pick(&steps).filter(|_| self.dice.chance(250)).unwrap_or(run.id);
        Some(match self.calm_since.is_none() && self.dice.chance(400) {
            true => ClientRequest::Pause { request, what: PauseTarget::Job(job), paused: true },
            false => ClientRequest::Cancel { request, job },
        })
    }

    /// A run with steps, as a list of jobs from the client's node would show it.
    fn pick_run(&mut self, caller: Caller, table: Table) -> Option<JobRecord> {
        let mut runs = Vec::new();
        self.node(self.callers[caller.0].server)?.replica.tables.scan(&table.prefix(), &mut |_, bytes| {
            let Stored::<JobRecord>::V1(record) = codec::decode(bytes).expect("the table has jobs");
            runs.extend(record.run().is_some().then_some(record));
        });
        (!runs.is_empty()).then(|| runs.swap_remove(self.dice.index(runs.len())))
    }
}

fn change(request: Request, name: &str, change: DefinitionChange) -> ClientRequest {
    let command = DefinitionCommand::Change {
        request: request.clone(),
        name: name.to_owned(),
        change,
        first_due: None,
        if_version: None,
    };
    ClientRequest::Definition { request, command: Box::new(command) }
}
