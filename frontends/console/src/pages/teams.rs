//! The teams, with what they use and their quotas. For people who see all teams, it is also the switch between them.

use maud::{Markup, html};
use quorla_client::{ErrorBody, Reply, Request, TeamQuota, TeamReply, TeamRequest, TeamView};

use crate::{
    layout::Page,
    parts::{address, columns, count, number, text},
    team::ALL,
    visit::{READ, Visit, ask},
};

pub(crate) const PATH: &str = "/console/teams";

pub(super) async fn page(visit: &Visit) -> Result<Page, ErrorBody> {
    let teams = list(visit).await?;
    let current = visit.welcome.team.as_deref();
    let may_switch = visit.welcome.sees_all_teams;
    let main = html! {
        @if may_switch {
            h1 { (count(teams.len(), "team")) }
            p.lead {
                @if let Some(team) = current {
                    "The pages in this tab show the team " b { (team) } ". Choose another one below, or "
                    a href=(address("/", &[("team", ALL)])) { "see all teams" } "."
                } @else if teams.len() > 1 {
                    "Pages show the jobs of all teams, and the queues, definitions and files of " b { "default" }
                    ". Choose a team to see only that one."
                } @else {
                    "Everything belongs to " b { "default" } ". " code { "quorla team create" } " adds a team."
                }
            }
        } @else {
            h1 { "Your team" }
            p.lead { "An administrator of the cluster sets its share and its quotas." }
        }
        table.stack id="teams" {
            (columns(&[
                "Team", "#Share", "#Running", "#Waiting", "#Live jobs", "#Slots", "#CPU", "#Memory", "#GPUs", "#Files",
            ]))
            tbody { @for team in &teams { (row(team, current, may_switch)) } }
        }
    };
    Ok(Page::new("", "Teams", main))
}

pub(super) async fn list(visit: &Visit) -> Result<Vec<TeamView>, ErrorBody> {
    Ok(ask!(visit, Request::Team(TeamRequest::List(READ)), Reply::Team(TeamReply::List(list)) => list.teams))
}

fn row(team: &TeamView, current: Option<&str>, may_switch: bool) -> Markup {
    let settings = &team.settings;
    let is_full = |quota| settings.quotas.of(quota).is_some_and(|max| max > 0 && team.usage.of(quota) >= max);
    html! {
        tr id={ "team-" (team.name) } {
            th scope="row" {
                @if may_switch {
                    @let is_current = (current == Some(&team.name)).then_some("true");
                    a href=(address("/", &[("team", &team.name)])) aria-current=[is_current] { (team.name) }
                } @else { (team.name) }
                @if settings.sandbox { " " small { "in sandboxes" } }
                @for constraint in &settings.nodes { " " small { "on " (text(&constraint.to_string())) } }
            }
            td.n data-label="Share" { (number(settings.share)) }
            td.n data-label="Running" { (number(team.running)) }
            td.n data-label="Waiting" { (number(team.waiting)) }
            @for quota in TeamQuota::ALL {
                td.n data-label=(quota.to_string()) { span.held[is_full(quota)] { (team.use_of(quota)) } }
            }
        }
    }
}
