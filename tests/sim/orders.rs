//! Simulates programs that act on what they see, in a separate small world with the real ledger (R147, R149).
//!
//! An order tries a card, sends an invoice if that fails, and ships at a price that changes. It fails at any point, and is
//! retried. The check only counts effects.

use quorla_api::{CHECK_AGAIN, CONTINUE, USE_RECORDED};
use quorla_ledger::command::{
    AnswerQuestion, COMMAND_VERSION, Command, EndAttempt, LocalEnd, RecordOrder, Request, RequestStep, StepKind,
    StepTerms, Submit,
};
use quorla_ledger::ids::{JobId, Principal, TeamId};
use quorla_ledger::memory::MemoryTables;
use quorla_ledger::outcome::{AttemptEnd, Exit, Tails, Usage};
use quorla_ledger::record::{JobRecord, Stored};
use quorla_ledger::step::{RecordedSteps, Requester};
use quorla_ledger::units::Millis;
use quorla_ledger::{Batch, BatchBuilder, Defect, Entry, Ledger, Records, Refusal, Reply, codec, tables};

use super::dice::Dice;
use super::{budgets, workload};

const SEEDS: u64 = 40;
const RETRIES: usize = 8;
const NOW: Millis = Millis(1_801_267_200_000);

const PAID_TWICE: &str = "an order was paid by card and by invoice";
const SHIPPED_TWICE: &str = "an order was shipped again, and no person has agreed";

struct World {
    dice: Dice,
    ledger: Ledger,
    tables: MemoryTables,
    /// The names of the steps that have run and succeeded.
    effects: Vec<&'static str>,
    /// How often a person has let the order ship again.
    consents: usize,
}

impl World {
    fn run(&mut self, command: &Command) -> Reply {
        let mut bytes = codec::encode_command(command);
        codec::raise_version(&mut bytes, COMMAND_VERSION);
        let mut builder = BatchBuilder::default();
        builder.push(&bytes);
        let payload = builder.seal(NOW);
        let batch = Batch::parse(&payload).expect("it was just made");
        let mut applied = self.ledger.apply(&Entry { index: self.ledger.meta().index + 1, batch }, &self.tables);
        self.tables.absorb(&applied.changes);
        applied.replies.remove(0)
    }

    fn job(&self, job: JobId) -> JobRecord {
        let bytes = self.tables.read(&tables::live(job)).or_else(|| self.tables.read(&tables::ended(job)));
        bytes.and_then(|bytes| codec::decode(&bytes)).map(|Stored::V1(record)| record).expect("no job expires")
    }

    fn request(&mut self) -> Request {
        let id = JobId::from_parts(NOW.0, self.dice.wide_bits());
        Request { principal: Principal([1; 32]), id, key: None, team: TeamId::DEFAULT, trace: None }
    }

    fn asking(&mut self, requester: Requester, name: &str, kind: StepKind) -> RequestStep {
        RequestStep {
            request: self.request(),
            requester,
            name: name.to_owned(),
            count: 0,
            input: [0; 16],
            spec: workload::short_step(&mut self.dice, NOW, false),
            seed: 0,
            question: None,
            terms: Some(Box::new(StepTerms { kind, ..StepTerms::default() })),
        }
    }

    /// The job of a step. `None` if the attempt fails first, or has stopped.
    fn step(&mut self, requester: Requester, name: &'static str, input: u8, code: u8) -> Option<JobRecord> {
        if self.dice.chance(150) {
            return None;
        }
        let kind = StepKind::Local(Some(Box::new(LocalEnd { code, ..LocalEnd::default() })));
        let asked = RequestStep { input: [input; 16], ..self.asking(requester, name, kind) };
        let id = asked.request.id;
        match self.run(&Command::RequestStep(Box::new(asked))) {
            Reply::Submitted { job } => {
                self.effects.extend((job == id && code == 0).then_some(name));
                Some(self.job(job))
            }
            Reply::Refused(Refusal::StepDiffers { step }) => {
                self.stop(requester, step);
                None
            }
            other => panic!("{name} got {other:?}"),
        }
    }

    /// Asks as a node does, and answers as a person might.
    fn stop(&mut self, requester: Requester, step: JobId) {
        let read = |key: &[u8]| self.tables.read(key);
        let stop = RecordedSteps::of(&read, &self.job(requester.job)).expect("it has steps").stop_for_change(step);
        let asked = self.asking(requester, &stop.name, StepKind::Job);
        let job = asked.request.id;
        let asked = RequestStep { count: stop.count, question: Some(Box::default()), ..asked };
        assert_eq!(self.run(&Command::RequestStep(Box::new(asked))), Reply::Submitted { job });
        let answer = [CONTINUE, USE_RECORDED, CHECK_AGAIN][self.dice.index(3)];
        self.consents += usize::from(answer == CONTINUE);
        let given = AnswerQuestion { request: self.request(), job, answer: answer.to_owned(), above: None };
        assert_eq!(self.run(&Command::AnswerQuestion(given)), Reply::Answered);
    }

    fn order(&mut self, requester: Requester) -> Option<JobRecord> {
        let code = u8::from(self.dice.chance(500));
        let card = self.step(requester, "card", 1, code)?;
        if !card.has_succeeded() {
            let keep =
                RecordOrder { requester, offset: 0, text: String::new(), cancel: Vec::new(), keep: vec![card.id] };
            assert_eq!(self.run(&Command::RecordOrder(keep)), Reply::Recorded);
            self.step(requester, "invoice", 1, 0)?;
        }
        let price = u8::from(self.dice.chance(300));
        self.step(requester, "ship", price, 0)
    }

    fn check(&self) -> Result<(), &'static str> {
        let count = |name: &str| self.effects.iter().filter(|effect| **effect == name).count();
        if count("card") + count("invoice") > 1 {
            return Err(PAID_TWICE);
        }
        if count("ship") > 1 + self.consents { Err(SHIPPED_TWICE) } else { Ok(()) }
    }
}

/// Returns how often a person has agreed.
fn run_seed(seed: u64, defect: Defect) -> Result<usize, &'static str> {
    let mut world = World {
        dice: Dice::new(seed),
        ledger: Ledger::founding(defect),
        tables: MemoryTables::default(),
        effects: Vec::new(),
        consents: 0,
    };
    world.run(&budgets::registration(4));
    let spec = workload::short_step(&mut world.dice, NOW, false);
    let mut command = Command::Submit(Submit { request: world.request(), spec, seed: 0 });
    for _ in 0..RETRIES {
        let Reply::Submitted { job } = world.run(&command) else { panic!("the order is not accepted") };
        for assign in world.ledger.plan(1) {
            world.run(&Command::Assign(assign));
        }
        let fence = world.job(job).state.placed().expect("the node is free").fence;
        world.order(Requester { job, fence });
        world.check()?;
        let end = AttemptEnd::new(Exit::Code(1), Usage::default());
        world.run(&Command::EndAttempt(EndAttempt {
            job,
            fence,
            end,
            tails: Tails::default(),
            refill: false,
            asked: false,
        }));
        command = Command::Retry { request: world.request(), job, seed: 0 };
    }
    Ok(world.consents)
}

#[test]
fn no_retry_repeats_an_effect_or_takes_the_other_branch() {
    let run = |seed| run_seed(seed, Defect::None).unwrap_or_else(|broken| panic!("seed {seed}: {broken}"));
    let consents: usize = (0..SEEDS).map(run).sum();
    assert!(consents > 3, "a person has agreed only {consents} times, so little was tested");
}

#[test]
fn each_planted_defect_of_replays_is_caught() {
    for (defect, broken) in [(Defect::KeptFailureRunsAgain, PAID_TWICE), (Defect::ChangedStepRunsAgain, SHIPPED_TWICE)]
    {
        assert!((0..SEEDS).any(|seed| run_seed(seed, defect).err() == Some(broken)), "{defect:?} was not caught");
    }
}
