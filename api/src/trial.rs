//! Trials: past calls of a function run again on today's code and models, without effects (R235).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cost::{Budget, Money};
use crate::ids::JobId;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::payload::Payload;
use crate::request::ReadLevel;

/// The command of a trial's job.
pub const TRIAL_COMMAND: [&str; 4] = ["quorla", "job", "trial", "--advance"];
/// The lowest score that passes, in thousandths.
const PASSING_PERMILLE: u16 = 500;

/// A request about trials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrialRequest {
    /// Submits the job of a trial. The reply is `Submitted`.
    Start(Box<StartTrial>),
    /// Requests the next runs and scores of the trial whose job sends this, and waits briefly for them.
    Advance,
    /// Compares the runs of a trial with the past jobs.
    Report(TrialQuery),
}

/// A reply to a [`TrialRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrialReply {
    /// To `Advance`.
    Advanced {
        /// Whether all runs and scores have ended.
        is_done: bool,
    },
    /// To `Report`. `None` if the job is no trial.
    Report(Option<TrialReport>),
}

/// See [`TrialRequest::Start`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartTrial {
    /// The id of the trial's job.
    pub job_id: JobId,
    /// What is tried.
    pub plan: TrialPlan,
    /// The most that all runs and scores may spend.
    pub budget: Option<Budget>,
    /// Repeating the request with the same key returns the same trial.
    pub idempotency_key: Option<String>,
}

/// What a trial tries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TrialPlan {
    /// Calls that have ended; at most `limits::TRIAL_JOBS_MAX`.
    pub jobs: Vec<JobId>,
    /// For names that the function asks for: the models that answer instead.
    pub models: BTreeMap<String, String>,
    /// The function that judges each pair.
    pub score: Option<String>,
}

/// Which trial is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialQuery {
    /// The trial's job.
    pub job: JobId,
    /// Only the pair of this past job, with its calls and values.
    pub pair: Option<JobId>,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// The outcome of a trial so far.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialReport {
    /// As in [`TrialPlan`].
    pub models: BTreeMap<String, String>,
    /// As in [`TrialPlan`].
    pub score: Option<String>,
    /// One for each past job.
    pub pairs: Vec<TrialPair>,
}

/// A past job, and its run in a trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialPair {
    /// The past job.
    pub job: JobId,
    /// Its run, once that was requested.
    pub run: Option<JobId>,
    /// How they compare.
    pub outcome: TrialOutcome,
    /// Where they first differ, or why the outcome or the score is missing.
    pub detail: Option<String>,
    /// What the score function has said, from 0 to 1000.
    pub score_permille: Option<u16>,
    /// The input of both. Only in the report of one pair, for a caller that may read it.
    pub input: Option<Payload>,
    /// The past job.
    pub before: TrialSide,
    /// The run.
    pub after: TrialSide,
}

/// How a run compares with its past job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrialOutcome {
    /// The same calls, in any order, and the same result.
    Same,
    /// A call is new, or left out.
    OtherCalls,
    /// The same calls, and another result; or only one of the two has failed.
    OtherResult,
    /// The past job can't be tried.
    NotTried,
    /// The run has not ended, or was stopped by a budget, a timeout or a person.
    Unfinished,
}

/// One half of a pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialSide {
    /// Whether its job has succeeded.
    pub has_succeeded: bool,
    /// The cost of its own requests to models.
    pub cost: Money,
    /// Their durations together, in milliseconds.
    pub model_ms: u64,
    /// Its other steps. Only in the report of one pair.
    pub calls: Vec<TrialCall>,
    /// Its result. Only in the report of one pair.
    pub result: Option<Payload>,
}

/// A step of a past job or of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialCall {
    /// Its job.
    pub job: JobId,
    /// Its name, for a tool without the id of the call.
    pub name: String,
    /// Its arguments, for a caller that may read them.
    pub input: Option<Payload>,
    /// Whether the other side has an equal call.
    pub is_matched: bool,
}

impl TrialRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        let waits = Answered::Within { ms: 5_000, needs_majority: true };
        let (name, attempt, effect, answered) = match self {
            Self::Start(_) => ("start_trial", "start a trial", Effect::Changes, Answered::AtOnce),
            Self::Advance => ("wait_trial", "continue a trial", Effect::Changes, waits),
            Self::Report(_) => ("trial_report", "report on a trial", Effect::Repeatable, Answered::AtOnce),
        };
        Operation { name, attempt, effect, access: Access::Clients, answered, reach: Reach::Team }
    }
}

impl TrialOutcome {
    /// All of them, in the order of reports.
    pub const ALL: [Self; 5] = [Self::Same, Self::OtherCalls, Self::OtherResult, Self::NotTried, Self::Unfinished];

    /// For people.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::OtherCalls => "other calls",
            Self::OtherResult => "other result",
            Self::NotTried => "not tried",
            Self::Unfinished => "unfinished",
        }
    }

    /// Whether the two could be compared.
    #[must_use]
    pub const fn is_compared(self) -> bool {
        matches!(self, Self::Same | Self::OtherCalls | Self::OtherResult)
    }
}

impl TrialPair {
    /// Its score for people, such as `0.75`.
    #[must_use]
    pub fn score(&self) -> Option<String> {
        self.score_permille.map(|permille| (f64::from(permille) / 1000.0).to_string())
    }
}

impl TrialReport {
    /// With a score function, only that decides. `None` if the pair was not compared, or lacks its score.
    #[must_use]
    pub fn passes(&self, pair: &TrialPair) -> Option<bool> {
        match self.score {
            Some(_) => pair.score_permille.map(|permille| permille >= PASSING_PERMILLE),
            None => pair.outcome.is_compared().then_some(pair.outcome == TrialOutcome::Same),
        }
    }

    /// Such as `200 runs: 188 same, 12 other calls`.
    #[must_use]
    pub fn summary(&self) -> String {
        let count = |outcome: TrialOutcome| {
            let count = self.pairs.iter().filter(|pair| pair.outcome == outcome).count();
            (count > 0).then(|| format!("{count} {}", outcome.words()))
        };
        let counts: Vec<String> = TrialOutcome::ALL.into_iter().filter_map(count).collect();
        let passing = self.pairs.iter().filter(|pair| self.passes(pair) == Some(true)).count();
        let scored = self.score.as_ref().map_or_default(|score| format!("; {score} accepts {passing}"));
        let noun = if self.pairs.len() == 1 { "run" } else { "runs" };
        format!("{} {noun}: {}{scored}", self.pairs.len(), counts.join(", "))
    }

    /// A sentence about cost and time; `span` writes milliseconds. It leaves out the pairs of which one job may have ended early:
    /// those with other calls, or with only one failure.
    #[must_use]
    pub fn totals(&self, span: fn(u64) -> String) -> String {
        let is_whole = |pair: &&TrialPair| {
            matches!(pair.outcome, TrialOutcome::Same | TrialOutcome::OtherResult)
                && pair.before.has_succeeded == pair.after.has_succeeded
        };
        let total = |side: fn(&TrialPair) -> &TrialSide| {
            let sides = self.pairs.iter().filter(is_whole).map(side);
            let (cost, ms) = sides.fold((Money::ZERO, 0), |(cost, ms), side| (cost + side.cost, ms + side.model_ms));
            (cost.shown(), span(ms))
        };
        let (cost_before, time_before) = total(|pair| &pair.before);
        let (cost, time) = total(|pair| &pair.after);
        format!(
            "with the same calls, models cost {cost_before} before and {cost} after, and took {time_before} before and {time} after"
        )
    }
}
