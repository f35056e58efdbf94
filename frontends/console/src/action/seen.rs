//! The version of each thing that a form changes, and who has changed it since a page has shown it (R220).

use maud::{Markup, html};
use quorla_client::{
    AuditQuery, AuditReply, AuditRequest, DefinitionReply, DefinitionRequest, DefinitionView, ErrorBody, FunctionKey,
    JobId, JobQuery, JobState, JobView, KeyReply, KeyRequest, NodeView, Noted, PauseView, QueueLimits, QueueReply,
    QueueRequest, QueueView, ReadLevel, Reply, Request, ServiceReply, ServiceRequest, ServiceSummary, ServiceView,
    StateVersion, words::who,
};

use super::{Action, inputs::typed_limits};
use crate::{
    parts::{job_link, paused, text},
    visit::{Visit, ask},
};

/// The version that a page has shown. `None` fits every version.
pub(crate) type Seen = Option<String>;

const NONE: &str = "none";

/// Reads what a form is about.
#[derive(Clone, Copy)]
pub(super) struct Reader<'v> {
    pub(super) visit: &'v Visit,
    pub(super) read: ReadLevel,
}

/// A definition, a service or the state of an agent.
pub(crate) fn of_number(version: impl Into<u64>) -> Seen {
    Some(version.into().to_string())
}

pub(crate) fn of_pause(pause: Option<&PauseView>) -> Seen {
    Some(pause.map_or_else(|| NONE.to_owned(), |pause| pause.since_ms.to_string()))
}

pub(crate) fn of_drain(node: &NodeView) -> Seen {
    Some(node.drain.as_ref().map_or_else(|| NONE.to_owned(), |drain| drain.since_ms.to_string()))
}

/// A second cancel stops the clean-up steps of a job, so it matters whether the job was stopping.
pub(crate) fn of_stop(state: JobState) -> Seen {
    Some(if state == JobState::Stopping { state.as_str() } else { NONE }.to_owned())
}

pub(crate) fn of_limits(limits: &QueueLimits) -> Seen {
    let typed = typed_limits(limits);
    let mut all: Vec<String> = typed.with_prefix("").map(|(name, value)| format!("{name} {value}")).collect();
    all.sort();
    Some(if all.is_empty() { NONE.to_owned() } else { all.join(", ") })
}

/// A restart makes an update, but no new version.
pub(crate) fn of_update(service: &ServiceSummary) -> Seen {
    Some(service.update.as_ref().map_or_else(|| NONE.to_owned(), |update| update.job.to_string()))
}

/// Who has made a version of a state, and how.
pub(crate) fn state_change(version: &StateVersion) -> Markup {
    let by = version.by_name.clone().or_else(|| version.by.as_deref().map(who)).unwrap_or_default();
    html! {
        @match (version.job, version.rollback_to) {
            (Some(job), _) => { "Call " (job_link(job, &job.short())) " saved the state" }
            (None, Some(to)) => { (text(&by)) " rolled the state back to version " (to) }
            (None, None) => { (text(&by)) " reset the state" }
        }
    }
}

impl Action {
    /// Whether the request itself has the condition. The cluster checks it after it has looked for a repetition.
    pub(super) const fn is_conditional(&self) -> bool {
        matches!(
            self,
            Self::Retry { .. }
                | Self::RetryStep { .. }
                | Self::Reset { .. }
                | Self::RollBack { .. }
                | Self::RollBackService { .. }
        )
    }
}

impl Reader<'_> {
    /// Says who has changed what since the form was shown. `None` if it still applies.
    pub(super) async fn change(self, action: &Action) -> Result<Option<Markup>, ErrorBody> {
        let visit = self.visit;
        Ok(match action {
            Action::Retry { job } | Action::RetryStep { job, .. } => self.retry(*job).await?,
            Action::Cancel { job, seen: seen @ Some(_) } => {
                let state = self.job(*job).await?.state;
                let news = html! { "The job is " (state.as_str()) " now." };
                self.audited(of_stop(state) != *seen && !state.is_ended(), news, "job.cancel", &job.to_string()).await
            }
            Action::PauseJob { job, seen: seen @ Some(_) } | Action::ResumeJob { job, seen: seen @ Some(_) } => {
                self.pause(self.job(*job).await?.paused, seen, "job", &job.to_string()).await
            }
            Action::PauseQueue { queue, seen: seen @ Some(_) }
            | Action::ResumeQueue { queue, seen: seen @ Some(_) } => {
                self.pause(self.queue(queue).await?.paused, seen, "queue", queue).await
            }
            Action::PauseDefinition { definition, seen: seen @ Some(_) }
            | Action::ResumeDefinition { definition, seen: seen @ Some(_) } => {
                self.pause(self.definition(definition).await?.summary.paused, seen, "definition", definition).await
            }
            Action::LimitQueue { queue, seen: seen @ Some(before) } => {
                let now = of_limits(&self.queue(queue).await?.limits);
                let news = html! { "Its limits were: " (text(before)) ". Now they are: " (now.as_deref().unwrap_or(NONE)) "." };
                self.audited(now != *seen, news, "queue.set", queue).await
            }
            Action::Drain { node, seen: seen @ Some(_) } | Action::Undrain { node, seen: seen @ Some(_) } => {
                let nodes = ask!(visit, Request::Nodes(self.read), Reply::Nodes(nodes) => nodes);
                let Some(view) = nodes.into_iter().find(|view| view.name == *node) else { return Ok(None) };
                let news = html! { "The node is " @if view.drain.is_none() { "no longer " } "being drained." };
                self.audited(of_drain(&view) != *seen, news, "node.", node).await
            }
            Action::RestartService { service, seen: seen @ Some(_) } => {
                let summary = self.service(service).await?.summary;
                // An update that has expired is no change.
                let newer = summary.update.as_ref().filter(|_| of_update(&summary) != *seen);
                let Some(update) = newer else { return Ok(None) };
                let by = self.job(update.job).await?.submitted_by.unwrap_or_default();
                Some(
                    html! { (text(&who(&by))) " has begun " (job_link(update.job, "an update")) " to version " (update.version) "." },
                )
            }
            Action::Run { definition: name, seen: seen @ Some(_) }
            | Action::ScaleService { service: name, seen: seen @ Some(_) }
            | Action::RollBackService { service: name, seen: seen @ Some(_) }
            | Action::MoveJobs { service: name, seen: seen @ Some(_), .. } => self.new_version(name, seen).await?,
            Action::Reset { queue, function, key, seen: seen @ Some(_) }
            | Action::RollBack { queue, function, key, seen: seen @ Some(_), .. } => {
                let of = FunctionKey { queue: queue.clone(), function: function.clone(), key: key.clone() };
                self.new_state(of, seen).await?
            }
            _ => None,
        })
    }

    pub(super) async fn job(self, job: JobId) -> Result<JobView, ErrorBody> {
        Ok(ask!(self.visit, Request::Info(JobQuery { job, read: self.read }), Reply::Job(job) => *job))
    }

    pub(super) async fn queue(self, name: &str) -> Result<QueueView, ErrorBody> {
        let request = Request::Queue(QueueRequest::Info { queue: name.to_owned(), read: self.read });
        Ok(ask!(self.visit, request, Reply::Queue(QueueReply::Info(queue)) => *queue))
    }

    pub(super) async fn definition(self, name: &str) -> Result<DefinitionView, ErrorBody> {
        let request = DefinitionRequest::Info { name: name.to_owned(), version: None, read: self.read };
        Ok(ask!(self.visit, Request::Definition(request), Reply::Definition(DefinitionReply::Info(view)) => *view))
    }

    pub(super) async fn service(self, name: &str) -> Result<ServiceView, ErrorBody> {
        let request = Request::Service(ServiceRequest::Info { name: name.to_owned(), read: self.read });
        Ok(ask!(self.visit, request, Reply::Service(ServiceReply::Info(view)) => *view))
    }

    async fn retry(self, job: JobId) -> Result<Option<Markup>, ErrorBody> {
        let Some(retry) = self.job(job).await?.retried_by else { return Ok(None) };
        let retry = self.job(retry).await?;
        Ok(Some(html! {
            "It was retried " (self.visit.clock.since(retry.submitted_ms)) " ago, as " (job_link(retry.id, "a new job"))
            @if let Some(by) = &retry.submitted_by { " of " (text(&who(by))) } "."
        }))
    }

    /// `noun` and `target` are those of the audit log.
    async fn pause(self, pause: Option<PauseView>, seen: &Seen, noun: &str, target: &str) -> Option<Markup> {
        let differs = of_pause(pause.as_ref()) != *seen;
        match pause {
            Some(pause) => differs.then(|| paused(&self.visit.clock, &pause, &format!("the {noun}"))),
            None => {
                self.audited(differs, html! { "The " (noun) " was resumed." }, &format!("{noun}.resume"), target).await
            }
        }
    }

    async fn new_version(self, name: &str, seen: &Seen) -> Result<Option<Markup>, ErrorBody> {
        let current = self.definition(name).await?.version;
        if of_number(current) == *seen {
            return Ok(None);
        }
        let request = DefinitionRequest::History { name: name.to_owned(), before: None, read: self.read };
        let history =
            ask!(self.visit, Request::Definition(request), Reply::Definition(DefinitionReply::History(it)) => it);
        let note = history.notes.iter().find_map(|note| match note.what {
            Noted::Applied { version, rollback_to } if version == current => Some((note, rollback_to)),
            _ => None,
        });
        Ok(Some(html! {
            (text(name)) " is at version " (current) " now. "
            @if let Some((note, rollback_to)) = note {
                (text(&note.by.as_deref().map_or_else(|| "The cluster".to_owned(), who)))
                @if let Some(to) = rollback_to { " rolled it back to version " (to) " " } @else { " applied that version " }
                (self.visit.clock.since(note.at_ms)) " ago."
            }
        }))
    }

    async fn new_state(self, of: FunctionKey, seen: &Seen) -> Result<Option<Markup>, ErrorBody> {
        let request = Request::Key(KeyRequest::State { of, version: None, read: self.read });
        let state = ask!(self.visit, request, Reply::Key(KeyReply::State(state)) => state);
        Ok(match state.version {
            Some(newest) if of_number(newest.version) == *seen => None,
            Some(newest) => Some(html! { (state_change(&newest)) " " (self.visit.clock.since(newest.at_ms)) " ago." }),
            None => Some(html! { "All versions of the state were removed." }),
        })
    }

    /// For changes whose author only the audit log knows. People who may not read it learn only what has changed.
    async fn audited(self, differs: bool, news: Markup, action: &str, target: &str) -> Option<Markup> {
        if !differs {
            return None;
        }
        let query = AuditQuery {
            action: Some(action.to_owned()),
            target: Some(target.to_owned()),
            read: self.read,
            ..AuditQuery::default()
        };
        let request = Request::Audit(AuditRequest::List(query));
        let reply = if self.visit.may(&request) { self.visit.cluster.ask(request).await.ok() } else { None };
        let rows = if let Some(Reply::Audit(AuditReply::List(page))) = reply { page.rows } else { Vec::new() };
        let team = self.visit.welcome.team.as_deref().filter(|team| *team != quorla_client::DEFAULT_TEAM);
        let row = rows
            .iter()
            .filter(|row| row.target == target && row.team.as_deref() == team)
            .max_by_key(|row| row.sequence);
        Some(html! {
            (news)
            @if let Some((by, at_ms)) = row.and_then(|row| Some((row.by_name.as_deref()?, row.at_ms))) {
                " " (text(by)) " changed that " (self.visit.clock.since(at_ms)) " ago."
            }
        })
    }
}
