//! Finds the definitions that this program would refuse, or run in another way, when they are applied again (R209).
//!
//! Their stored versions keep running as they do, so nothing here speaks against a restart.

use quorla_client::{Client, Definition, Error, Isolation, JobRequest, Network};

use crate::survey::{self, DEFINITIONS_READ_MAX};

/// One sentence for each such definition and reason.
pub(super) async fn changes(client: &Client) -> Result<Vec<String>, Error> {
    let mut found = Vec::new();
    for (client, of_team) in survey::teams(client).await? {
        let read = survey::definitions(&client).await?;
        for definition in read.views.iter().map(|view| &view.definition) {
            found.extend(of_definition(definition).map(|what| format!("{}{of_team} {what}", definition.name)));
        }
        found.extend(read.is_cut.then(|| format!("only {DEFINITIONS_READ_MAX} definitions{of_team} were checked")));
    }
    Ok(found)
}

fn of_definition(definition: &Definition) -> impl Iterator<Item = String> {
    let refusal = definition.check_new().err().map(|fault| fault.error.message);
    let refusal = refusal.or_else(|| definition.jobs().find_map(JobRequest::shell_syntax));
    let is_closed = |job: &JobRequest| job.network == Network::Host && job.isolation() == Isolation::Untrusted;
    let sandbox = if definition.jobs().any(is_closed) {
        Some("loses the node's network, unless its file has network = \"host\"; its sandbox gets default limits")
    } else {
        let is_tightened = |job: &JobRequest| job.is_untrusted() && !job.network.has_proxy();
        definition.jobs().any(is_tightened).then_some("gets the filter and default limits in its sandbox")
    };
    refusal.map(|why| format!("is refused: {why}")).into_iter().chain(sandbox.map(str::to_owned))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_and_closed_sandboxes_are_named_and_nothing_else() {
        let plain = || JobRequest::new(["true"]);
        for (job, expected) in [
            (plain(), ""),
            (plain().network(Network::Cluster), ""),
            (plain().sandbox(), "loses the node's network"),
            (plain().network(Network::None), "gets the filter"),
            (JobRequest::new(["make", "&&", "ls"]), "is refused: `&&`"),
            (JobRequest::new(["/srv/s.sh"]).cache_ms(1), "the cache can't notice"),
        ] {
            let said: String = of_definition(&Definition::new("a", job)).collect();
            assert!(said.contains(expected) && said.is_empty() == expected.is_empty(), "{expected}: {said}");
        }
    }
}
