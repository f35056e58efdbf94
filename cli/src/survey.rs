//! Reads the definitions of all teams that the caller sees, for `doctor` and `cluster upgrade check`.

use quorla_client::{Client, DEFAULT_TEAM, DefinitionView, Error, ErrorCode};

/// Each definition costs a request, so no more of one team are read.
pub(crate) const DEFINITIONS_READ_MAX: usize = 1_000;

/// The first definitions of a team.
pub(crate) struct TeamDefinitions {
    pub(crate) views: Vec<DefinitionView>,
    /// Whether the team has more.
    pub(crate) is_cut: bool,
}

/// A client for each team, with the words that name that team after a name. They are empty for the caller's own team.
pub(crate) async fn teams(client: &Client) -> Result<Vec<(Client, String)>, Error> {
    let mut found = vec![(client.clone(), String::new())];
    let welcome = client.welcome().await?;
    if welcome.has_teams && welcome.sees_all_teams {
        let own = welcome.team.as_deref().unwrap_or(DEFAULT_TEAM);
        for team in client.teams().await?.into_iter().filter(|team| team.name != own) {
            found.push((client.in_team(&team.name).await?, format!(" of team {}", team.name)));
        }
    }
    Ok(found)
}

/// The current versions of the definitions of the client's team.
pub(crate) async fn definitions(client: &Client) -> Result<TeamDefinitions, Error> {
    let mut views = Vec::new();
    let mut after = None;
    loop {
        let page = client.definitions(after).await?;
        for summary in page.definitions {
            if views.len() == DEFINITIONS_READ_MAX {
                return Ok(TeamDefinitions { views, is_cut: true });
            }
            views.extend(unless_gone(client.definition(&summary.name, None).await)?);
        }
        after = page.next;
        if after.is_none() {
            return Ok(TeamDefinitions { views, is_cut: false });
        }
    }
}

/// `None` for something that was removed after it was listed.
pub(crate) fn unless_gone<T>(read: Result<T, Error>) -> Result<Option<T>, Error> {
    match read {
        Err(Error::Refused(body)) if body.code == ErrorCode::NotFound => Ok(None),
        other => other.map(Some),
    }
}
