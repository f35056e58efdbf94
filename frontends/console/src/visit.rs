//! One request of a person who is logged in.
//!
//! Pages read the local state of the answering node, without a quorum, so that they also work without a leader.

use std::sync::Arc;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::http::request::Parts;
use jiff::tz::TimeZone;
use quorla_client::{
    ErrorBody, ErrorCode, EventsQuery, Hello, JobId, JobQuery, JobView, PROTOCOL_VERSION, ReadLevel, Reply, Request,
    Welcome,
};

use crate::team;
use crate::{
    ClusterConnection,
    login::{cookie, derived},
    notice,
    site::{Fields, Site},
    time::Clock,
};

pub(crate) const READ: ReadLevel = ReadLevel::Stale;
/// The script stores the browser's time zone in this cookie.
const ZONE_COOKIE: &str = "quorla-zone";

/// One request of a logged-in person, with their connection to the cluster.
pub(crate) struct Visit {
    pub(crate) site: Arc<Site>,
    pub(crate) cluster: Box<dyn ClusterConnection>,
    pub(crate) token: String,
    /// What the form before this page has done.
    pub(crate) notice: Option<String>,
    pub(crate) welcome: Welcome,
    pub(crate) clock: Clock,
    /// The path and query of the page, without what the script adds.
    pub(crate) here: String,
}

/// Sends a request, and unwraps the expected kind of reply.
macro_rules! ask {
    ($visit:expr, $request:expr, $reply:pat => $value:expr) => {
        match $visit.cluster.ask($request).await? {
            $reply => $value,
            _ => return Err($crate::visit::unexpected()),
        }
    };
}
pub(crate) use ask;

impl Visit {
    /// `None` if the request has no valid token.
    pub(crate) async fn begin(site: &Arc<Site>, request: &Parts) -> Result<Option<Self>, ErrorBody> {
        let Some(session) = cookie(request, &site.cookie) else { return Ok(None) };
        let token = site.local_sessions.credential(session);
        let team = team::chosen(request);
        let Some((cluster, welcome)) = enter(site, request, &token, team.as_deref()).await? else { return Ok(None) };
        let zone = cookie(request, ZONE_COOKIE).and_then(|name| TimeZone::get(name).ok());
        let here = request.uri.path_and_query().map_or("/", |here| here.as_str());
        Ok(Some(Self {
            site: Arc::clone(site),
            cluster,
            token,
            notice: notice::of(site, request),
            clock: Clock::new(welcome.server_time_ms, zone.unwrap_or(TimeZone::UTC)),
            welcome,
            here: here.split("&shown=").next().unwrap_or(here).to_owned(),
        }))
    }

    /// The value of the CSRF field. Other sites can't compute it, because they can't read the cookie. It depends on the
    /// team, so that a form about one team's queue never changes that of another team.
    pub(crate) fn csrf(&self) -> String {
        derived(&format!("csrf{}", self.welcome.team.as_deref().unwrap_or_default()), &self.token)
    }

    /// Whether a form is from a page of this login.
    pub(crate) fn has_sent(&self, form: &Fields) -> bool {
        verify_slices_are_equal(form.text("csrf").unwrap_or_default().as_bytes(), self.csrf().as_bytes()).is_ok()
    }

    /// Whether the person's role permits a request. This only decides which buttons are shown.
    pub(crate) fn may(&self, request: &Request) -> bool {
        let operation = request.operation();
        self.welcome.role.is_none_or(|role| operation.permits(role))
            && operation.check_team(self.welcome.has_team()).is_ok()
    }

    pub(crate) fn name(&self) -> &str {
        self.welcome.name.as_deref().unwrap_or("You")
    }

    pub(crate) async fn job(&self, job: JobId) -> Result<JobView, ErrorBody> {
        Ok(ask!(self, Request::Info(JobQuery { job, read: READ }), Reply::Job(job) => *job))
    }

    /// Those of these jobs that still exist.
    pub(crate) async fn jobs(&self, ids: Vec<JobId>) -> Result<Vec<JobView>, ErrorBody> {
        let found = futures::future::join_all(ids.into_iter().map(|id| self.job(id))).await;
        found.into_iter().filter(|job| !job.as_ref().is_err_and(|error| error.code == ErrorCode::NotFound)).collect()
    }

    /// Waits for an event from this sequence on, or from now on. Returns the sequence after it.
    pub(crate) async fn next_event(&self, from: Option<u64>, timeout_ms: u64) -> Result<u64, ErrorBody> {
        let query = EventsQuery { from, limit: Some(1), timeout_ms, read: READ };
        Ok(ask!(self, Request::Events(query), Reply::Events(page) => page.next))
    }
}

/// `None` if the token is not valid.
async fn enter(
    site: &Site,
    request: &Parts,
    token: &str,
    team: Option<&str>,
) -> Result<Option<(Box<dyn ClusterConnection>, Welcome)>, ErrorBody> {
    let cluster = match site.entrance.enter(token, team, &request.extensions).await {
        Err(error) if error.code == ErrorCode::Denied => return Ok(None),
        entered => entered?,
    };
    let hello = Hello { version: PROTOCOL_VERSION, agent: "quorla-console".to_owned(), team: None };
    let Reply::Welcome(welcome) = cluster.ask(Request::Hello(hello)).await? else { return Err(unexpected()) };
    Ok(Some((cluster, welcome)))
}

pub(crate) fn unexpected() -> ErrorBody {
    ErrorBody::new(ErrorCode::Internal, "the cluster's reply does not match the request")
        .hint("This is a bug in Quorla.")
}
