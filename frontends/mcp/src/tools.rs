//! The list of tools, and what all calls share: the check of arguments, approval, and the idempotency key.
//!
//! An assistant reads the whole list before it answers, so each description is as short as possible.

mod change;
mod costs;
mod definition;
mod files;
mod functions;
mod look;
mod output;
mod search;
mod services;
mod start;

use futures::future::BoxFuture;
use quorla_client::{Approval, ErrorBody, ErrorCode, JobView, Reply, Request, nearest};
use serde_json::{Value, json};

use crate::approval::{Form, key_of_form};
use crate::arguments::{self, Arguments, Kind, Parameter, optional, required};
use crate::caller::Caller;
use crate::data::Report;
use crate::message::{Failure, INVALID_PARAMS, shortened};
use crate::server::Answer;

static TOOLS: [Tool; 12] = [
    start::RUN,
    look::FIND,
    look::EXPLAIN,
    output::OUTPUT,
    files::FILES,
    look::OVERVIEW,
    change::ANSWER,
    start::RETRY,
    change::CANCEL,
    change::PAUSE,
    definition::DEFINITION,
    definition::APPLY,
];

/// A node's HTTP port allows a request 45 seconds, and an election may take some of them.
const WAIT_SECONDS_MAX: u64 = 25;

const JOB: Parameter = required("job", Kind::Text, "Id, unique prefix of an id, or name");
const CURSOR: Parameter = optional("cursor", Kind::Text, "`next` of the previous result");
const KEY: Parameter =
    optional("idempotency_key", Kind::Text, "A new unique text. A call repeated with the same key takes effect once");

pub(crate) struct Tool {
    name: &'static str,
    description: &'static str,
    effect: Effect,
    parameters: &'static [Parameter],
    perform: for<'a> fn(&'a Call<'a>) -> BoxFuture<'a, Outcome>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// It starts a job.
    Starts,
    /// It changes or ends something that exists.
    Destroys,
    /// It decides what a job has asked a person.
    Answers,
}

/// One call of a tool.
struct Call<'a> {
    tool: &'a Tool,
    caller: Caller,
    params: &'a Value,
    arguments: Arguments,
    /// The caller's idempotency key, or a new one.
    key: String,
}

/// The result of a call in JSON.
type Outcome = Result<Value, Halt>;

/// Why a call has no result.
enum Halt {
    Refused(ErrorBody),
    NeedsApproval(Form),
}

/// The tools that a caller may use.
pub(crate) fn list(caller: &Caller) -> Vec<Value> {
    TOOLS.iter().filter(|tool| tool.is_offered(caller)).map(Tool::declaration).collect()
}

/// The tool that the parameters of `tools/call` name.
pub(crate) fn find(params: &Value) -> Result<&'static Tool, Failure> {
    let name = shortened(params["name"].as_str().unwrap_or_default());
    TOOLS.iter().find(|tool| tool.name == name).ok_or_else(|| {
        let meant = nearest(name, TOOLS.iter().map(|tool| tool.name)).map(|meant| format!("; did you mean `{meant}`?"));
        Failure::new(INVALID_PARAMS, format!("there is no tool {name:?}{}", meant.unwrap_or_default()))
    })
}

impl Tool {
    /// Refusals are results, so that the assistant sees them and can correct its call.
    pub(crate) async fn call(&self, caller: Result<Caller, ErrorBody>, params: &Value) -> Answer {
        match self.outcome(caller, params).await {
            Ok(result) => Answer::Result(result),
            Err(Halt::Refused(error)) => Answer::Result(Report::refused(&error).result()),
            Err(Halt::NeedsApproval(form)) => Answer::NeedsApproval(form),
        }
    }

    async fn outcome(&self, caller: Result<Caller, ErrorBody>, params: &Value) -> Outcome {
        let arguments = Arguments::check(&params["arguments"], self.parameters)?;
        let key = arguments.text("idempotency_key").or_else(|| key_of_form(params));
        let key = key.unwrap_or_else(|| format!("mcp-{:032x}", rand::random::<u128>()));
        let call = Call { tool: self, caller: caller?, params, arguments, key };
        if !self.is_offered(&call.caller) {
            let why = if call.caller.settings.is_read_only {
                "this server is read-only"
            } else {
                "the role viewer does not allow it"
            };
            return Err(ErrorBody::new(ErrorCode::Denied, format!("use the tool {}: {why}", self.name)).into());
        }
        (self.perform)(&call).await
    }

    fn is_offered(&self, caller: &Caller) -> bool {
        self.effect == Effect::Reads || caller.may_change()
    }

    /// Without further hints, clients assume that a tool is destructive. That holds for `run`, too: a command can do
    /// anything.
    fn declaration(&self) -> Value {
        json!({
            "name": self.name,
            "description": self.description,
            "inputSchema": arguments::schema(self.parameters),
            "annotations": {"readOnlyHint": self.effect == Effect::Reads},
        })
    }
}

impl Effect {
    pub(crate) fn needs(self, approval: Approval) -> bool {
        match approval {
            Approval::None => false,
            Approval::Answers => self == Self::Answers,
            Approval::Destructive => matches!(self, Self::Destroys | Self::Answers),
            Approval::Changes => self != Self::Reads,
        }
    }
}

impl Call<'_> {
    fn key(&self) -> Option<String> {
        Some(self.key.clone())
    }

    /// The job that the argument `job` names, for a change.
    async fn target(&self) -> Result<JobView, ErrorBody> {
        self.caller.job(self.caller.resolve(self.arguments.required("job"), true).await?).await
    }

    /// Sends a change, after approval if it needs one. The person sees the arguments and `target`. Approval is tied to
    /// their digest, so `target` must hold only fields that stay the same.
    async fn change(&self, request: Request, target: Value) -> Result<Reply, Halt> {
        self.caller.check(&request)?;
        if self.tool.effect.needs(self.caller.settings.approval) {
            self.approve(request.describe(), &target)?;
        }
        self.caller.ask(request).await.map_err(|error| match error.code {
            ErrorCode::OutcomeUnknown | ErrorCode::NoQuorum | ErrorCode::NotLeader | ErrorCode::ShuttingDown => error
                .hint(format!("It may have been done. Repeat the call with idempotency_key {:?}.", self.key))
                .into(),
            _ => error.into(),
        })
    }

    fn approve(&self, attempt: &'static str, target: &Value) -> Result<(), Halt> {
        let denied = |why: &str| ErrorBody::new(ErrorCode::Denied, format!("{attempt}: {why}"));
        if !self.caller.client.has_forms {
            let error = denied("it needs a person's approval, and this client can't ask for one (elicitation)");
            return Err(error.hint("A person can do it in the console or on the command line.").into());
        }
        let welcome = &self.caller.welcome;
        let mut details = json!({"cluster": welcome.cluster_name.as_ref().unwrap_or(&welcome.cluster_id), "arguments": self.arguments.0});
        if !target.is_null() {
            details["target"] = target.clone();
        }
        let form = Form::new(attempt, &details, &self.key)?;
        match form.verdict(self.params) {
            Some(true) => Ok(()),
            Some(false) => Err(denied("the person has not approved it, or not in time, so nothing was done").into()),
            None => Err(Halt::NeedsApproval(form)),
        }
    }
}

impl From<ErrorBody> for Halt {
    fn from(error: ErrorBody) -> Self {
        Self::Refused(error)
    }
}

/// What a person needs to recognise a job.
fn identity(job: &JobView) -> Value {
    json!({"id": job.id, "name": job.name, "queue": job.queue, "command": job.command, "submitted_by": job.submitted_by})
}
