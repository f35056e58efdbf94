//! Lists the definitions and live jobs whose sandboxes keep the weaker defaults of version 0.4 (R209).

use quorla_client::{Client, Error, JobState, ListOrder, ListQuery};

use super::finding::Finding;
use crate::survey;

/// Each job costs a request. Those of an earlier version are the oldest ones.
const JOBS_READ_MAX: u32 = 100;
const NAMED_MAX: usize = 20;
const LIVE: [JobState; 5] =
    [JobState::Delayed, JobState::Queued, JobState::Running, JobState::Stopping, JobState::BackingOff];

/// Reports nothing if there are none.
pub(super) async fn finding(client: &Client) -> Result<Option<Finding>, Error> {
    let mut old = Vec::new();
    for (client, of_team) in survey::teams(client).await? {
        let definitions = survey::definitions(&client).await?.views.into_iter().filter(|view| view.has_old_sandbox);
        old.extend(definitions.map(|view| format!("the definition {}{of_team}", view.definition.name)));
        let query = ListQuery {
            states: LIVE.to_vec(),
            limit: Some(JOBS_READ_MAX),
            order: ListOrder::Oldest,
            ..ListQuery::default()
        };
        for job in client.list(query).await?.jobs {
            let terms = survey::unless_gone(client.info(job.id).await)?.and_then(|view| view.terms);
            if terms.is_some_and(|terms| terms.sandbox && terms.isolation.is_none()) {
                old.push(format!("the job {} ({}){of_team}", job.name, job.id.short()));
            }
        }
    }
    Ok(of_old(&old))
}

fn of_old(old: &[String]) -> Option<Finding> {
    let named = match old.len() {
        0 => return None,
        1..=NAMED_MAX => old.join(", "),
        all => format!("{} and {} more", old[..NAMED_MAX].join(", "), all - NAMED_MAX),
    };
    Some(Finding::warning(
        "old sandboxes",
        format!("these keep the network, limits and token of version 0.4: {named}"),
        "after quorla cluster upgrade finish, submit such a job again, and apply such a definition with a change, such as \
         the network that it needs",
    ))
}
