//! Teams as tables.

use quorla_client::{Network, TeamQuota, TeamView};
use serde_json::json;

use crate::output::{Document, Table, json};

pub(super) fn list(teams: &[TeamView]) -> Document {
    let mut table = Table::new(["NAME", "SHARE", "RUNNING", "WAITING"]);
    for team in teams {
        table.row([
            team.name.clone(),
            team.settings.share.to_string(),
            team.running.to_string(),
            team.waiting.to_string(),
        ]);
    }
    for quota in TeamQuota::ALL {
        table.column(&quota.to_string().to_uppercase(), teams.iter().map(|team| team.use_of(quota)));
    }
    Document { json: json(&teams), table, ids: teams.iter().map(|team| team.name.clone()).collect() }
}

pub(super) fn one(team: &TeamView) -> Document {
    let settings = &team.settings;
    let listed = |items: &[String]| (!items.is_empty()).then(|| items.join(", "));
    let nodes: Vec<String> = settings.nodes.iter().map(ToString::to_string).collect();
    let mut table = Table::pairs();
    table.pair("team", &team.name);
    table.pair("share", settings.share);
    table.pair("running", team.running);
    table.pair("waiting", team.waiting);
    TeamQuota::ALL.into_iter().for_each(|quota| table.pair(&quota.to_string(), team.use_of(quota)));
    team.retention.iter().for_each(|share| table.pair("retention", share));
    table.pair("nodes", listed(&nodes).as_deref().unwrap_or("all"));
    table.pair("sandboxes", if settings.sandbox { "required" } else { "optional" });
    table.maybe("network", settings.network.as_deref().map(|hosts| Network::Cluster.text(hosts)));
    table.maybe("groups", listed(&settings.groups));
    table.maybe("admin groups", listed(&settings.admin_groups));
    Document { json: json(team), table, ids: vec![team.name.clone()] }
}

/// Only the name of a removed team is known.
pub(super) fn removed(name: String) -> Document {
    let mut table = Table::pairs();
    table.pair("team", &name);
    Document { json: json!({"name": name}), table, ids: vec![name] }
}
