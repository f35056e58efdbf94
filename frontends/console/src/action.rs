//! The forms that change something. Each is one [`Action`], which stands for one request to the cluster.
//!
//! R220: a form names its object and the version of it that the page has shown. If that has changed, nothing is done. Each
//! rendered form also has its own idempotency key, so sending it twice takes effect once.

pub(crate) mod inputs;
mod outcome;
mod question;
pub(crate) mod seen;

use maud::{Markup, html};
use quorla_client::{
    AnswerQuestion, Cancel, ChangeDefinition, ChangeState, DefinitionChange, DefinitionRequest, DrainNode, ErrorBody,
    ErrorCode, FunctionKey, JobId, KeyRequest, LimitQueue, MoveJobs, PauseJob, PauseQueue, QueueRequest, Reply,
    Request, RequestId, RestartService, RetryOptions, RetryRun, ScaleService, ServiceRequest, StartRun, StepRequest,
};
use serde::{Deserialize, Serialize};

use crate::{login::derived, parts::hidden, site::Fields, visit::Visit};

pub(crate) use outcome::perform;
pub(crate) use question::confirm;
use seen::Seen;

pub(crate) const PATH: &str = "/console/do";
pub(crate) const CONFIRM: &str = "/console/confirm";

/// The hidden fields of a form. What a person types, such as a reason or an answer, is in further fields.
///
/// Those without `seen` need none: an id is answered, retried or dismissed only once.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub(crate) enum Action {
    Retry { job: JobId },
    RetryStep { job: JobId, step: String },
    Dismiss { job: JobId },
    Answer { job: JobId },
    Cancel { job: JobId, seen: Seen },
    PauseJob { job: JobId, seen: Seen },
    ResumeJob { job: JobId, seen: Seen },
    PauseQueue { queue: String, seen: Seen },
    ResumeQueue { queue: String, seen: Seen },
    LimitQueue { queue: String, seen: Seen },
    Run { definition: String, seen: Seen },
    PauseDefinition { definition: String, seen: Seen },
    ResumeDefinition { definition: String, seen: Seen },
    Reset { queue: String, function: String, key: String, seen: Seen },
    RollBack { queue: String, function: String, key: String, version: String, seen: Seen },
    Drain { node: String, seen: Seen },
    Undrain { node: String, seen: Seen },
    ScaleService { service: String, seen: Seen },
    RestartService { service: String, seen: Seen },
    RollBackService { service: String, seen: Seen },
    MoveJobs { service: String, version: String, seen: Seen },
}

impl Action {
    pub(crate) fn is_permitted(&self, visit: &Visit) -> bool {
        self.request(visit, &Fields::parse(b""), None).is_ok_and(|request| visit.may(&request))
    }

    /// A form around these fields and buttons. Empty if the person may not send it.
    pub(crate) fn form(&self, visit: &Visit, content: &Markup) -> Markup {
        self.form_back_to(visit, &visit.here, content)
    }

    /// The same, if another page is to follow.
    pub(crate) fn form_back_to(&self, visit: &Visit, back: &str, content: &Markup) -> Markup {
        html! {
            @if self.is_permitted(visit) {
                form id=(self.element_id()) method="post" action=(PATH) {
                    (self.fields())
                    (hidden("csrf", &visit.csrf()))
                    (hidden("once", &format!("console-{:x}", rand::random::<u128>())))
                    (hidden("back", back))
                    (content)
                }
            }
        }
    }

    /// A form with one button.
    pub(crate) fn button(&self, visit: &Visit, label: &str, is_main: bool) -> Markup {
        self.form(visit, &html! { button.main[is_main] { (label) } })
    }

    /// A button that leads to a page of its own, for actions that can't be undone or need more input.
    pub(crate) fn confirmed(&self, visit: &Visit, label: &str) -> Markup {
        html! {
            @if self.is_permitted(visit) {
                form id=(self.element_id()) action=(CONFIRM) {
                    (self.fields()) (hidden("back", &visit.here)) button { (label) }
                }
            }
        }
    }

    /// Asks the cluster, with this idempotency key. `typed` has the further fields of the form.
    pub(crate) async fn send(&self, visit: &Visit, typed: &Fields, key: Option<String>) -> Result<Reply, ErrorBody> {
        visit.cluster.ask(self.request(visit, typed, key)?).await
    }

    fn parse(encoded: &[u8]) -> Result<Self, ErrorBody> {
        let invalid = |error| ErrorBody::new(ErrorCode::InvalidRequest, format!("the form can't be read: {error}"));
        serde_urlencoded::from_bytes(encoded).map_err(invalid)
    }

    fn encoded(&self) -> String {
        serde_urlencoded::to_string(self).expect("an action has only text fields")
    }

    /// With an id, the script replaces a form instead of changing it. So a button never changes its meaning under a click.
    fn element_id(&self) -> String {
        let encoded = self.encoded();
        derived("form", encoded.split("&seen=").next().unwrap_or_default())[..12].to_owned()
    }

    fn fields(&self) -> Markup {
        html! {
            @for (name, value) in url::form_urlencoded::parse(self.encoded().as_bytes()) { (hidden(&name, &value)) }
        }
    }

    fn request(&self, visit: &Visit, typed: &Fields, idempotency_key: Option<String>) -> Result<Request, ErrorBody> {
        let now_ms = visit.clock.now_ms;
        let random = rand::random();
        let request_id = RequestId::from_parts(now_ms, random);
        let reason = typed.owned("reason");
        let sender = Sender { now_ms, random, idempotency_key: idempotency_key.clone() };
        Ok(match self.clone() {
            Self::Retry { job } => sender.retry(job, None),
            Self::RetryStep { job, step } => sender.retry(job, Some(step)),
            Self::Cancel { job, .. } | Self::Dismiss { job } => {
                Request::Cancel(Cancel { request_id, job, reason, idempotency_key })
            }
            Self::PauseJob { job, .. } | Self::ResumeJob { job, .. } => {
                let paused = matches!(self, Self::PauseJob { .. });
                Request::PauseJob(PauseJob { request_id, job, paused, reason, idempotency_key })
            }
            Self::Answer { job } => {
                let answer = typed.owned("answer").unwrap_or_default();
                Request::Step(StepRequest::Answer(AnswerQuestion { request_id, job, answer, idempotency_key }))
            }
            Self::PauseQueue { queue, .. } | Self::ResumeQueue { queue, .. } => {
                let paused = matches!(self, Self::PauseQueue { .. });
                Request::PauseQueue(PauseQueue { request_id, queue, paused, reason, idempotency_key })
            }
            Self::LimitQueue { queue, .. } => {
                let limits = inputs::limits(typed)?;
                Request::Queue(QueueRequest::Limit(LimitQueue { request_id, queue, limits, idempotency_key }))
            }
            Self::Run { definition: name, .. } => {
                let run = StartRun::new(JobId::from_parts(now_ms, random), name, None, idempotency_key);
                Request::Definition(DefinitionRequest::Run(StartRun { params: inputs::params(typed), ..run }))
            }
            Self::PauseDefinition { definition, .. } => {
                sender.change(definition, DefinitionChange::Pause { reason }, None)
            }
            Self::ResumeDefinition { definition, .. } => sender.change(definition, DefinitionChange::Resume, None),
            Self::RollBackService { service, seen } => {
                sender.change(service, DefinitionChange::Rollback { to: None }, number(seen)?)
            }
            Self::ScaleService { service: name, .. } => {
                let instances = inputs::instances(typed)?;
                Request::Service(ServiceRequest::Scale(ScaleService { request_id, name, instances, idempotency_key }))
            }
            Self::RestartService { service: name, .. } => {
                Request::Service(ServiceRequest::Restart(RestartService { request_id, name, idempotency_key }))
            }
            Self::MoveJobs { service: name, version, .. } => {
                let version = number(Some(version))?;
                Request::Service(ServiceRequest::Move(MoveJobs { request_id, name, version, idempotency_key }))
            }
            Self::Reset { queue, function, key, seen } => {
                sender.restore(FunctionKey { queue, function, key }, None, seen)?
            }
            Self::RollBack { queue, function, key, version, seen } => {
                sender.restore(FunctionKey { queue, function, key }, Some(version), seen)?
            }
            Self::Drain { node, .. } | Self::Undrain { node, .. } => {
                sender.drain(node, matches!(self, Self::Drain { .. }), reason)
            }
        })
    }
}

/// What identifies a request.
struct Sender {
    now_ms: u64,
    random: u128,
    idempotency_key: Option<String>,
}

impl Sender {
    fn retry(self, of: JobId, from: Option<String>) -> Request {
        let Self { now_ms, random, idempotency_key } = self;
        let job_id = if of.is_array() { JobId::array_from_parts } else { JobId::from_parts }(now_ms, random);
        let retry = RetryRun { job_id, of, from, input: None, idempotency_key, options: RetryOptions::default() };
        Request::Definition(DefinitionRequest::Retry(retry))
    }

    fn change(self, name: String, change: DefinitionChange, if_version: Option<u32>) -> Request {
        let request_id = RequestId::from_parts(self.now_ms, self.random);
        let change = ChangeDefinition { request_id, name, change, idempotency_key: self.idempotency_key, if_version };
        Request::Definition(DefinitionRequest::Change(change))
    }

    fn restore(self, of: FunctionKey, to: Option<String>, seen: Seen) -> Result<Request, ErrorBody> {
        Ok(Request::Key(KeyRequest::Change(ChangeState {
            request_id: RequestId::from_parts(self.now_ms, self.random),
            of,
            to: number(to)?,
            idempotency_key: self.idempotency_key,
            if_version: number(seen)?,
        })))
    }

    fn drain(self, node: String, draining: bool, reason: Option<String>) -> Request {
        Request::DrainNode(DrainNode {
            request_id: RequestId::from_parts(self.now_ms, self.random),
            node,
            draining,
            idempotency_key: self.idempotency_key,
            deadline_ms: None,
            reason,
            leaves: false,
            shrinks: false,
        })
    }
}

fn number<T: std::str::FromStr>(version: Option<String>) -> Result<Option<T>, ErrorBody> {
    let invalid = |_| ErrorBody::new(ErrorCode::InvalidRequest, "a version in this form is no number");
    version.map(|version| version.parse().map_err(invalid)).transpose()
}
