//! The line of a job, array or task. Users read these lines with other tools, so a column keeps its name and meaning.
//!
//! Every line has all columns, and each column has one type. Nested values are JSON in a string: DuckDB guesses a schema from the
//! first lines, and fails at a later object with other keys.

use std::collections::BTreeMap;

use quorla_api::{
    DEFAULT_TEAM, JobId, JobLogs, JobState, JobSummary, JobValue, JobView, OutputPlace, StepView, TeamId,
};
use serde::{Deserialize, Serialize};

use crate::names::time_text;

/// What the archive keeps of a job, without its output.
#[derive(Clone, Debug)]
pub struct EndedJob {
    /// The job, as `job info` shows it.
    pub view: JobView,
    /// Its team. Unlike a name, the number is never given again.
    pub team: TeamId,
    /// If it is a step of a program: the list that it is in.
    pub in_list: Option<JobId>,
    /// The rest.
    pub details: Details,
}

/// The fields of a job that only Quorla itself reads.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Details {
    /// The job as a row of a list.
    pub summary: JobSummary,
    /// The fingerprint of the identity that may read its input without the permission for inputs.
    pub input_owner: Option<String>,
    /// Its input.
    pub input: JobValue,
    /// Its result.
    pub result: JobValue,
    /// The reasons why it or its attempts failed, for searches: each is an attempt and a text.
    pub errors: Vec<(Option<u32>, String)>,
    /// The recorded end of the output of each attempt.
    pub tails: Vec<JobLogs>,
    /// Set if it is a step of a program.
    pub step: Option<StepView>,
    /// The list of its own steps.
    pub steps_list: Option<JobId>,
}

/// Where the output of a job is.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OutputIndex {
    /// Whether it has lines in the file that its batch shares.
    pub(crate) is_short: bool,
    /// Otherwise: the first position in each of its own files.
    pub(crate) parts: Vec<OutputPlace>,
}

/// The line of a job, array or task in the archive. docs/reference/history.md describes the columns.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct JobLine {
    pub(crate) id: JobId,
    pub(crate) name: String,
    pub(crate) state: JobState,
    team: String,
    pub(crate) team_id: TeamId,
    pub(crate) queue: String,
    #[serde(with = "crate::blank")]
    definition: Option<String>,
    #[serde(with = "crate::blank")]
    pub(crate) function: Option<String>,
    #[serde(with = "crate::blank")]
    pub(crate) step_of: Option<JobId>,
    #[serde(with = "crate::blank")]
    task_of: Option<JobId>,
    labels: String,
    #[serde(with = "crate::blank")]
    submitted_by: Option<String>,
    submitted: String,
    started: Option<String>,
    ended: Option<String>,
    #[serde(with = "crate::blank")]
    pub(crate) node: Option<String>,
    attempts: u32,
    exit_code: Option<i32>,
    #[serde(with = "crate::blank")]
    reason: Option<String>,
    #[serde(with = "crate::blank")]
    input: Option<String>,
    #[serde(with = "crate::blank")]
    result: Option<String>,
    output_bytes: u64,
    /// A [`JobView`].
    info: String,
    #[serde(with = "crate::blank")]
    pub(crate) in_list: Option<JobId>,
    /// [`Details`], without the values that `input` and `result` have exactly.
    details: String,
    /// An [`OutputIndex`].
    output_index: String,
}

type Parsed<T> = Result<T, serde_json::Error>;

impl JobLine {
    pub(crate) fn new(job: EndedJob, output: &OutputIndex, output_bytes: u64) -> Self {
        let EndedJob { view, team, in_list, mut details } = job;
        let input = take_text(&mut details.input);
        let result = take_text(&mut details.result);
        Self {
            info: json(&view),
            id: view.id,
            name: view.name,
            state: view.state,
            team: view.team.unwrap_or_else(|| DEFAULT_TEAM.to_owned()),
            team_id: team,
            queue: view.queue,
            definition: view.origin.map(|origin| origin.definition),
            function: view.function.map(|function| function.name),
            step_of: details.summary.step_of,
            task_of: view.id.of_task().map(|(array, _)| array),
            labels: json(&view.labels),
            submitted_by: view.submitted_by,
            submitted: time_text(view.submitted_ms),
            started: view.started_ms.map(time_text),
            ended: view.ended_ms.map(time_text),
            node: view.node,
            attempts: view.attempts_total,
            exit_code: details.summary.exit_code,
            reason: view.reason,
            input,
            result,
            output_bytes,
            in_list,
            details: json(&details),
            output_index: json(output),
        }
    }

    pub(crate) fn view(&self) -> Parsed<JobView> {
        serde_json::from_str(&self.info)
    }

    pub(crate) fn details(&self) -> Parsed<Details> {
        let mut details: Details = serde_json::from_str(&self.details)?;
        for (value, text) in [(&mut details.input, &self.input), (&mut details.result, &self.result)] {
            value.value = value.value.take().or_else(|| text.as_deref().map(Into::into));
        }
        Ok(details)
    }

    pub(crate) fn output_index(&self) -> Parsed<OutputIndex> {
        serde_json::from_str(&self.output_index)
    }

    pub(crate) fn has_labels(&self, wanted: &BTreeMap<String, String>) -> bool {
        if wanted.is_empty() {
            return true;
        }
        let labels: BTreeMap<String, String> = serde_json::from_str(&self.labels).unwrap_or_default();
        wanted.iter().all(|(name, value)| labels.get(name) == Some(value))
    }
}

/// Takes the value as text. The value is also kept if the text can't represent it: if it is empty, or not UTF-8.
fn take_text(value: &mut JobValue) -> Option<String> {
    let text = String::from_utf8_lossy(value.value.as_ref()?.as_bytes()).into_owned();
    value.value.take_if(|bytes| !bytes.is_empty() && bytes.as_bytes() == text.as_bytes());
    Some(text)
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("views have only text as keys")
}
