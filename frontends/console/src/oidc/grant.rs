//! Finds the role and the team that a person's groups give.

use quorla_client::{TeamView, TokenRole};

/// The permissions of a login's token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// What its holder may do.
    pub role: TokenRole,
    /// The team that it is confined to.
    pub team: Option<String>,
    /// Whether it has the permission for inputs.
    pub inputs: bool,
}

/// The grants for a person with these groups. Several grants are for several teams, of which the person chooses one.
///
/// Administrators and operators of the cluster have no team. A team comes before the other roles, so that a group of all
/// employees in `oidc.viewers` or `oidc.clients` does not keep the members of a team from working in it.
pub(super) fn grants(groups: &[&str], roles: &[(TokenRole, Vec<String>)], teams: &[TeamView]) -> Vec<Grant> {
    let is_in = |giving: &[String]| giving.iter().any(|group| groups.contains(&group.as_str()));
    let role = roles.iter().find(|(_, giving)| is_in(giving)).map(|(role, _)| *role);
    let of_team = |team: &TeamView| {
        let roles = [(TokenRole::Admin, &team.settings.admin_groups), (TokenRole::Client, &team.settings.groups)];
        let (role, _) = roles.into_iter().find(|(_, giving)| is_in(giving))?;
        Some(Grant { role, team: Some(team.name.clone()), inputs: false })
    };
    let of_teams: Vec<Grant> = teams.iter().filter_map(of_team).collect();
    match role {
        Some(role) if of_teams.is_empty() || matches!(role, TokenRole::Admin | TokenRole::Operator) => {
            vec![Grant { role, team: None, inputs: false }]
        }
        _ => of_teams,
    }
}

#[cfg(test)]
mod tests {
    use quorla_client::TeamSettings;

    use super::*;

    fn team(name: &str) -> TeamView {
        let groups = vec![name.to_owned()];
        let admin_groups = vec![format!("{name}-leads")];
        let settings = TeamSettings { groups, admin_groups, ..TeamSettings::default() };
        TeamView {
            name: name.to_owned(),
            number: 1,
            settings,
            usage: Default::default(),
            running: 0,
            waiting: 0,
            retention: Vec::new(),
        }
    }

    #[test]
    fn a_team_comes_after_administrators_and_before_viewers() {
        let roles = [(TokenRole::Admin, vec!["ops".to_owned()]), (TokenRole::Viewer, vec!["all".to_owned()])];
        for (groups, expected) in [
            (&["all"][..], "viewer"),
            (&["all", "red"], "client of red"),
            (&["red", "red-leads"], "admin of red"),
            (&["ops", "red"], "admin"),
            (&["red", "blue-leads"], "admin of blue, client of red"),
            (&["guests"], ""),
        ] {
            let shown = |Grant { role, team, .. }| team.map_or(role.to_string(), |team| format!("{role} of {team}"));
            let found: Vec<String> =
                grants(groups, &roles, &[team("blue"), team("red")]).into_iter().map(shown).collect();
            assert_eq!(found.join(", "), expected, "{groups:?}");
        }
    }
}
