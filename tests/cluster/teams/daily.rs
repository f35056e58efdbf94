//! Teams as people and programs use them. `blue` now has a secret, a queue and a definition with the names of `ruby`'s.

use quorla_client::{JobRequest, JobState, ListQuery, Profile, Token};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::http;
use quorla_tests::trial::Trial;

use super::doors::{Outcome, Port};
use super::things::Things;
use super::{Team, http_address};

const USAGE: i32 = 2;
const NOT_FOUND: i32 = 3;
const DENIED: i32 = 4;
/// Of the body `hi`, with the secret of `ruby`.
const SIGNATURE: &str =
    "X-Hub-Signature-256: sha256=03c53d65cc6c9aeb90370e67bb30299ff9ffbf6039cb4446cc5bc8149c8e4198\r\n";

pub(super) async fn check(trial: &Trial, things: &Things, ruby: &Team, blue: &Team) {
    let admin = Shell::of(trial);
    an_administrator_of_default_does_not_change_the_key_of_a_provider(&admin).await;
    // It belongs to `default`, and names the team.
    admin.exits(0, &["definition", "remove", "models"]).await;
    jobs_get_the_secrets_and_the_sight_of_their_team(trial, things, blue).await;
    webhooks_have_the_team_in_their_path(trial, ruby).await;
    administrators_of_the_cluster_see_all_or_choose(trial, things, &admin).await;
    tokens_without_a_team_or_confined_to_default_see_no_other(things, &admin).await;
    metrics_name_teams_and_keep_their_names_from_each_other(trial, blue, &admin).await;
    a_removed_team_leaves_nothing_to_its_successor(trial, blue, &admin).await;
    ruby.shell.exits(0, &["definition", "remove", "scarlet-web"]).await;
    for job in ["$RUNNING", "$SESSION"] {
        // An administrator of the cluster needs no --team for a job's id.
        admin.exits(0, &["job", "cancel", &things.job(job).to_string()]).await;
    }
}

async fn an_administrator_of_default_does_not_change_the_key_of_a_provider(admin: &Shell) {
    let create = ["token", "create", "--team", "default", "--role", "admin", "--name", "confined"];
    let token: Token = admin.exits(0, &create).await.stdout.trim().parse().unwrap();
    Shell::with(&Profile::of_token(token)).exits(DENIED, &["secret", "remove", "provider-key"]).await;
    admin.exits(0, &["token", "revoke", "confined"]).await;
}

async fn jobs_get_the_secrets_and_the_sight_of_their_team(trial: &Trial, things: &Things, blue: &Team) {
    let script = "echo ${VALUE%% *} $QUORLA_JOB_URL $QUORLA_JOB_TOKEN; exec sleep 600";
    let mut job = JobRequest::new(["sh", "-c", script]);
    job.secrets.insert("VALUE".to_owned(), "scarlet".to_owned());
    // Its submitter sees all teams. The job does not.
    let job = trial.client.in_team("blue").await.unwrap().submit(job).await.unwrap().job_id;
    let printed = eventually("it has printed", async || {
        Some(blue.shell.exits(0, &["job", "logs", &job.to_string()]).await.stdout).filter(|text| text.ends_with('\n'))
    })
    .await;
    let [value, url, token] = printed.split_whitespace().collect::<Vec<_>>()[..] else { panic!("{printed}") };
    assert_eq!(value, "azure");
    let port = Port { address: url.trim_start_matches("http://").to_owned(), token: token.parse().unwrap() };
    let foreign = port.api("GET", &format!("/v1/jobs/{}", things.job("$ENDED")), "").await;
    assert_ne!(foreign.outcome, Outcome::Done);
    assert_eq!(port.api("GET", "/v1/jobs?team=ruby", "").await.outcome, Outcome::Refused);
    assert_eq!(things.found_in(&port.api("GET", "/v1/jobs?state=running", "").await.text), None);
    blue.client.cancel(job).await.unwrap();
    trial.ended(job).await;
}

async fn webhooks_have_the_team_in_their_path(trial: &Trial, ruby: &Team) {
    let address = http_address(trial, trial.workers().await[0]);
    let deliver = async |path| http::post(&address, path, SIGNATURE, b"hi").await.unwrap();
    let unknown = deliver("/hooks/nobody/scarlet-hook").await;
    for path in ["/hooks/scarlet-hook", "/hooks/blue/scarlet-hook"] {
        let answer = deliver(path).await;
        assert_eq!((answer.status, &answer.body), (404, &unknown.body), "{path}");
    }
    assert_eq!(deliver("/hooks/ruby/scarlet-hook").await.status, 200);
    ruby.shell.exits(0, &["job", "wait", "scarlet-hook"]).await;
}

async fn administrators_of_the_cluster_see_all_or_choose(trial: &Trial, things: &Things, admin: &Shell) {
    let ended = things.job("$ENDED").to_string();
    admin.exits(0, &["job", "list"]).await.has(&["\truby", "\tblue"]);
    admin.exits(0, &["file", "get", &format!("job:{ended}"), "out", "--to", "-"]).await.has(&["crimson"]);
    admin.exits(NOT_FOUND, &["definition", "info", "scarlet"]).await;
    admin.exits(0, &["definition", "info", "scarlet", "--team", "ruby"]).await.has(&["crimson"]);
    admin.exits(NOT_FOUND, &["job", "info", &ended, "--team", "blue"]).await;
    admin.exits(NOT_FOUND, &["job", "list", "--team", "green"]).await.has(&["there is no team \"green\""]);
    admin.exits(0, &["team", "set", "ruby", "--slots-max", "7"]).await.has(&[" of 7"]);
    admin.exits(0, &["audit", "list", "--team", "ruby"]).await.has(&["team.set", "secret.set"]);
    admin.exits(0, &["doctor"]).await.has(&["jobs of default can run as root or as the node's user"]);

    let token: Token = admin.exits(0, &["token", "create", "--role", "viewer"]).await.stdout.trim().parse().unwrap();
    let port = Port { address: http_address(trial, trial.workers().await[0]), token };
    assert!(port.api("GET", "/v1/definitions/scarlet?team=ruby", "").await.text.contains("crimson"));
    let page = async |path: &str| port.page("GET", path, "", "").await.text;
    assert!(page("/console/queues?team=ruby").await.contains("/console/queue?name=scarlet&amp;team=ruby"));
    assert!(page("/console/definition?name=scarlet&team=ruby").await.contains("crimson"));
    assert!(page(&format!("/console/job?id={ended}&team=blue")).await.contains(&format!("?id={ended}&team=ruby")));
    assert!(page("/console/teams?team=removed").await.contains("there is no team"));
    assert!(page("/console/teams").await.contains(" of 7"));
}

async fn tokens_without_a_team_or_confined_to_default_see_no_other(things: &Things, admin: &Shell) {
    let shell = async |flags: &[&str]| {
        let token = admin.exits(0, &[&["token", "create"], flags].concat()).await.stdout;
        Shell::with(&Profile::of_token(token.trim().parse().unwrap()))
    };
    let client = shell(&["--name", "plain"]).await;
    let confined = shell(&["--team", "default", "--role", "admin"]).await;
    for list in ["job", "queue", "definition", "secret", "file", "agent", "function", "team"] {
        assert_eq!(things.found_in(&client.exits(0, &[list, "list", "-o", "json"]).await.stdout), None, "{list}");
    }
    client.exits(NOT_FOUND, &["job", "list", "--team", "ruby"]).await;
    confined.exits(NOT_FOUND, &["token", "revoke", "plain"]).await;
    confined.exits(DENIED, &["team", "create", "green"]).await;
    assert_eq!(confined.exits(0, &["token", "list", "-o", "id"]).await.stdout.lines().count(), 1);
}

async fn metrics_name_teams_and_keep_their_names_from_each_other(trial: &Trial, blue: &Team, admin: &Shell) {
    let address = http_address(trial, trial.leader().await);
    let token = admin.exits(0, &["token", "create", "--role", "viewer"]).await.stdout.trim().parse().unwrap();
    let viewer = Port { address: address.clone(), token };
    let series = [
        r#"quorla_team_quota{team="ruby",resource="slots"} 7"#,
        r#"quorla_jobs{queue="scarlet",state="running",team="ruby"} 2"#,
        r#"quorla_definition_failed{definition="scarlet",team="ruby"} 0"#,
        r#"quorla_team_jobs_ended_total{team="blue",state="cancelled"} 1"#,
    ];
    eventually_holds("the leader has measured", async || {
        let metrics = viewer.api("GET", "/metrics", "").await.text;
        series.iter().all(|line| metrics.contains(line))
    })
    .await;
    let open = http::get(&address, "/metrics").await.unwrap().body;
    assert!(open.contains(series[0]) && !open.contains("scarlet"), "{open}");
    assert_eq!(Port { address, token: blue.token.clone() }.api("GET", "/metrics", "").await.outcome, Outcome::Denied);
}

async fn a_removed_team_leaves_nothing_to_its_successor(trial: &Trial, blue: &Team, admin: &Shell) {
    blue.shell.exits(USAGE, &["token", "create", "--role", "operator"]).await;
    blue.shell.exits(0, &["definition", "remove", "scarlet"]).await;
    let live = ListQuery {
        states: JobState::ALL.into_iter().filter(|state| !state.is_ended()).collect(),
        ..ListQuery::default()
    };
    for job in blue.client.list(live).await.unwrap().jobs {
        blue.client.cancel(job.id).await.ok();
        trial.ended(job.id).await;
    }
    admin.exits(0, &["team", "remove", "blue", "--dry-run"]).await.has(&["would be removed", "secrets: 1"]);
    admin.exits(2, &["team", "remove", "blue"]).await.has(&["add --yes"]);
    for said in ["is removed", "was removed before"] {
        admin.exits(0, &["team", "remove", "blue", "--yes", "--idempotency-key", "once"]).await.has(&[said]);
    }
    admin.exits(3, &["team", "remove", "blue", "--idempotency-key", "other"]).await.has(&["no such team"]);
    admin.exits(0, &["team", "create", "blue"]).await;
    assert_ne!(blue.shell.run(&["--timeout", "2s", "job", "list"]).output().await.unwrap().status.code(), Some(0));
    for list in ["job", "secret", "token"] {
        assert_eq!(admin.exits(0, &[list, "list", "--team", "blue", "-o", "id"]).await.stdout, "", "{list}");
    }
    let rows = admin.exits(0, &["audit", "list", "--team", "blue"]).await.stdout;
    assert!(!rows.contains("secret.set"), "{rows}");
}
