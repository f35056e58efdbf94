//! The schedule that a function declares comes and goes with the deployed worker.

use quorla_client::JobState;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::trial::Trial;

use super::{QUICK_UPDATE, User, with_gateways, workers};

#[tokio::test]
async fn a_function_runs_on_its_schedule_until_an_update_drops_that() {
    let trial = Trial::start(with_gateways(1)).await;
    let user = User::of(&trial);
    let keys = format!("instances = 1\n{QUICK_UPDATE}");
    user.applies(0, &[workers("timed", &keys)], &["--wait"]).await;
    let defined = eventually("it has a definition", async || trial.client.definition("tick", None).await.ok()).await;
    assert_eq!(defined.declared_by.as_deref(), Some("workers"));
    eventually_holds("a run has succeeded", async || {
        let history = trial.client.definition_history("tick", None).await.unwrap();
        history.runs.iter().any(|run| run.job.state == JobState::Succeeded)
    })
    .await;

    user.applies(0, &[workers("plain", &keys)], &["--wait"]).await;
    eventually_holds("the definition is gone", async || {
        trial.client.definitions(None).await.unwrap().definitions.iter().all(|definition| definition.name != "tick")
    })
    .await;
    trial.stop().await;
}
