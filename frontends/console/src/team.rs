//! The team that a page shows. It is part of the page's address, and of every address on the page (R222).
//!
//! Pages write their links and forms without it; [`in_html`] adds it to all of them.

use axum::{
    http::{HeaderValue, header, request::Parts},
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use quorla_client::{DEFAULT_TEAM, ErrorBody, JobQuery, Reply, Request};

use crate::{
    login,
    pages::teams,
    parts::{address, hidden},
    site::Fields,
    visit::{READ, Visit},
};

/// The value of `team` that stands for all teams. No team can have this name.
pub(crate) const ALL: &str = "*";

/// The team that the address of a request names.
pub(crate) fn chosen(request: &Parts) -> Option<String> {
    Fields::parse(request.uri.query().unwrap_or_default().as_bytes()).owned("team").filter(|team| team != ALL)
}

/// Adds the team of a page to its links and forms. Text from users is not taken for one, because its quotes are escaped.
pub(crate) fn in_html(visit: &Visit, page: Markup) -> Markup {
    match &visit.welcome.team {
        Some(team) => maud::PreEscaped(with_team(&page.0, team)),
        None => page,
    }
}

/// Adds the team of a request to the address that it is redirected to.
pub(crate) fn in_redirect(request: &Parts, response: &mut Response) {
    let Some(team) = chosen(request) else { return };
    let Some(location) = response.headers_mut().get_mut(header::LOCATION) else { return };
    let next = location.to_str().ok().and_then(|address| added(address, &team, "&"));
    if let Some(next) = next.and_then(|next| HeaderValue::try_from(next).ok()) {
        *location = next;
    }
}

/// The page of a job links to its queue and definition, whose names mean something only in the job's team. So it
/// redirects to that team.
pub(crate) async fn of_job(visit: &Visit, request: &Parts, query: &Fields) -> Result<Option<Response>, ErrorBody> {
    if request.uri.path() != "/console/job" || !visit.welcome.sees_all_teams || !visit.welcome.has_teams {
        return Ok(None);
    }
    let query = JobQuery { job: query.required("id")?, read: READ };
    let everywhere = visit.site.entrance.enter(&visit.token, None, &request.extensions).await?;
    let Ok(Reply::Job(job)) = everywhere.ask(Request::Info(query)).await else { return Ok(None) };
    let team = job.team.unwrap_or_else(|| DEFAULT_TEAM.to_owned());
    if team == visit.welcome.team.as_deref().unwrap_or(DEFAULT_TEAM) {
        return Ok(None);
    }
    let others = request.uri.query().unwrap_or_default().split('&').filter(|pair| !pair.starts_with("team="));
    let here = format!("{}?{}", request.uri.path(), others.collect::<Vec<_>>().join("&"));
    Ok(added(&here, &team, "&").filter(|next| next.is_ascii()).map(|next| Redirect::to(&next).into_response()))
}

/// The link to the page of teams in the header of each page. It names the team that the page shows.
pub(crate) fn current(visit: &Visit) -> Markup {
    html! {
        @if let Some(team) = &visit.welcome.team { a id="team" href=(teams::PATH) { "Team " b { (team) } } }
        @else if visit.welcome.has_teams && visit.welcome.sees_all_teams { a id="team" href=(teams::PATH) { "All teams" } }
    }
}

/// An address in an object's team, for pages that show the objects of all teams.
pub(crate) fn address_in(visit: &Visit, team: Option<&str>, path: &str, query: &[(&str, &str)]) -> String {
    address(path, &[query, &[("team", other(visit, team).unwrap_or_default())]].concat())
}

/// The team of an object, if the page shows all teams and the team is not `default`. Such a page looks names up in
/// `default`.
pub(crate) fn other<'t>(visit: &Visit, team: Option<&'t str>) -> Option<&'t str> {
    team.filter(|_| visit.welcome.team.is_none())
}

/// Says after a name which team it is in, on a page that shows all teams.
pub(crate) fn mark(visit: &Visit, team: Option<&str>) -> Markup {
    html! { @if let Some(team) = other(visit, team) { " " small { "team " (team) } } }
}

fn with_team(page: &str, team: &str) -> String {
    let mut page = page.to_owned();
    for attribute in [" href=\"", " action=\""] {
        let mut parts = page.split(attribute);
        let mut written = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (address, rest) = part.split_once('"').unwrap_or((part, ""));
            let own = added(address, team, "&amp;");
            written.extend([attribute, own.as_deref().unwrap_or(address), "\""]);
            // A form that is sent with GET replaces the query of its address with its fields.
            match rest.split_once('>').filter(|_| own.is_some() && attribute.contains("action")) {
                Some((tag, content)) => written.extend([tag, ">", hidden("team", team).0.as_str(), content]),
                None => written.push_str(rest),
            }
        }
        page = written;
    }
    page
}

/// `None` if the address names a team already, or is of no page that has one.
fn added(address: &str, team: &str, and: &str) -> Option<String> {
    let (page, fragment) = address.split_at(address.find('#').unwrap_or(address.len()));
    let (path, query) = page.split_once('?').unwrap_or((page, ""));
    let is_page = path == "/" || (path.starts_with("/console/") && path != login::PATH);
    let has_team = query.split(and).any(|pair| pair.starts_with("team="));
    let team: String = url::form_urlencoded::byte_serialize(team.as_bytes()).collect();
    (is_page && !has_team)
        .then(|| format!("{path}?{query}{}team={team}{fragment}", if query.is_empty() { "" } else { and }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_and_forms_get_the_team_and_text_does_not() {
        let page = html! {
            a href="/" {} a href="/console/nodes?a=1&b=2#w" {} a href="/?team=*" {} a href="/docs" {}
            form action="/console/jobs" id="f" { " href=\"/\"" }
        };
        let expected = html! {
            a href="/?team=red" {} a href="/console/nodes?a=1&b=2&team=red#w" {} a href="/?team=*" {} a href="/docs" {}
            form action="/console/jobs?team=red" id="f" { (hidden("team", "red")) " href=\"/\"" }
        };
        assert_eq!(with_team(&page.0, "red"), expected.0);
    }
}
