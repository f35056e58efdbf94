//! Requests that are valid, but probably a mistake, get a warning. Output for programs says what it means.

use std::io::Write as _;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::trial::{Trial, program, settings, with};

use super::noticed::{applies, exits};

#[tokio::test]
async fn a_definition_that_does_not_mean_what_it_says_is_refused_or_gets_warnings() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let odd = "name = 'odd'\non.schedule = '*/90 * * * *'\ncommand = ['echo hi']";
    applies(&shell, 0, odd, &[]).await.has(&["every = \"90m\"", "is taken as the name of a program"]);
    let quartz = "name = 'quartz'\non.schedule = '0 0 9 ? * 2-6'\ncommand = ['true']";
    applies(&shell, 0, quartz, &[]).await.has(&["MON-FRI in Quartz"]);
    let steps = "name = 'never'\nsteps = [{ name = 'a', command = ['true'] },\n\
        { name = 'b', command = ['true'], when = 'failure', if = { step = 'a', contains = 'error' } },\n\
        { name = 'c', command = ['true'], if = { step = 'a', field = '.rows[0]', equals = 1 } },\n\
        { name = 'd', command = ['true'], if = { step = 'a', equals = 'yes ' } }]";
    applies(&shell, 2, steps, &[]).await.has(&[
        "step b: it never runs",
        "step c: the `field`",
        "never equals \"yes \"",
    ]);
    let day = "name = 'day'\ncommand = ['echo', '$QUORLA_DUE_DATE']";
    applies(&shell, 2, day, &[]).await.has(&["$QUORLA_DUE_DATE is not replaced"]);
    let typo = "name = 'typo'\non.every = '1h'\nfunction = 'absent'";
    applies(&shell, 0, typo, &[]).await.has(&["no worker offers the function absent", "`queue_timeout`"]);
    let port = "name = 'port'\ncommand = ['gunicorn', '-b', '127.0.0.1:$PORT']\ninstances = 0";
    applies(&shell, 0, port, &[]).await.has(&["$PORT is not replaced"]);
    let service = "name = 'web'\ncommand = ['true']\ninstances = 0\nbackoff = '5s'";
    let printed = applies(&shell, 0, service, &[]).await;
    assert!(![&printed.stdout, &printed.stderr].iter().any(|text| text.contains("no effect")), "{}", printed.stderr);
    trial.stop().await;
}

#[tokio::test]
async fn removing_a_secret_names_its_users() {
    let trial = Trial::start(with(settings(1), "QUORLA__NOTIFY__HOSTS", "localhost")).await;
    let shell = Shell::of(&trial);
    trial.client.set_secret("db", "correct horse", None).await.unwrap();
    applies(&shell, 0, "name = 'report'\ncommand = ['true']\nsecrets.DB = 'db'", &[]).await;
    exits(&shell, 0, "job submit --name later --delay 1h --secret DB=db -- true").await;
    for line in ["secret remove db --dry-run", "secret remove db"] {
        exits(&shell, 0, line).await.has(&["the definition report", "(later)"]);
    }
    exits(&shell, 3, "secret remove db").await.has(&["try:  See all of them: quorla secret list"]);
    trial.client.set_secret("notify", "correct horse", None).await.unwrap();
    exits(&shell, 0, "secret remove notify").await.has(&["signed notifications"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_retry_with_a_new_input_is_refused_while_a_step_would_keep_the_old_one() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let steps =
        "name = 'load'\nsteps = [{ name = 'first', command = ['cat'] }, { name = 'last', command = ['false'] }]";
    applies(&shell, 0, steps, &[]).await;
    exits(&shell, 10, "definition run load old --wait").await;
    exits(&shell, 2, "job retry load --input new").await.has(&["the step first has run with the old input"]);
    exits(&shell, 10, "job retry load --input new --from first --wait").await;
    assert_eq!(exits(&shell, 0, "job logs load/first").await.stdout, "new");
    trial.stop().await;
}

#[tokio::test]
async fn piped_input_that_is_not_passed_on_gets_a_warning() {
    const WARNING: &str = "standard input is not passed on";
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    shell.exits(0, &["job", "run", "--", "sh", "-c", "echo x | quorla step count -- wc -c"]).await.has(&[WARNING]);
    applies(&shell, 0, "name = 'copy'\ncommand = ['cat']", &[]).await;
    for (line, piped, warns) in [
        ("job submit -- cat", "1", true),
        ("job submit -- cat", "", false),
        ("job submit --from-file -", r#"{"command": ["true"]}"#, false),
        ("array submit --tasks 0-0 -- cat", "1", true),
        ("call absent --no-wait", "1", true),
        ("event publish news", "1", true),
        ("event publish news -", "1", false),
        ("definition run copy", "1", true),
    ] {
        let (input, mut writer) = std::io::pipe().unwrap();
        writer.write_all(piped.as_bytes()).unwrap();
        drop(writer);
        let output = shell.run(&line.split(' ').collect::<Vec<_>>()).stdin(input).output().await.unwrap();
        let has_warned = String::from_utf8_lossy(&output.stderr).contains(WARNING);
        assert!(output.status.success() && has_warned == warns, "{line}: {output:?}");
    }
    trial.stop().await;
}

#[tokio::test]
async fn settings_of_a_node_without_effect_get_a_warning() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "[retention]\nhot = '1d'\nlogs = '3d'").unwrap();
    let validated = Shell::of_nobody().exits(0, &["config", "validate", file.path().to_str().unwrap()]).await;
    validated.has(&["retention.logs is above retention.hot"]);
}

#[tokio::test]
async fn a_result_has_a_line_of_its_own_beside_messages() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let worker = Worker::new(trial.cluster.options()).handle("count", async |_: Job<()>| Ok::<_, Failure>(()));
    let calls = async {
        let both = tempfile::NamedTempFile::new().unwrap();
        let mut call = shell.run(&["call", "count", "--key", "ann"]);
        call.stdout(both.as_file().try_clone().unwrap()).stderr(both.as_file().try_clone().unwrap());
        assert!(call.status().await.unwrap().success());
        let printed = std::fs::read_to_string(both.path()).unwrap();
        assert_eq!(printed.split_inclusive('\n').next_back(), Some("null\n"));
        exits(&shell, 0, "job retry last --wait").await.has(&["changes it a second time"]);
    };
    worker.run(calls).await.unwrap();
    trial.stop().await;
}

#[tokio::test]
async fn yaml_has_no_raw_del() {
    let trial = Trial::start(settings(1)).await;
    let printed = exits(&Shell::of(&trial), 0, "job run -o yaml -- true a\u{7f}b").await;
    printed.has(&[r#""a\x7Fb""#]);
    trial.stop().await;
}

#[tokio::test]
async fn usual_mistakes_are_named() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    exits(&shell, 0, "job submit --attempt-timeout 0s -- true").await.has(&["is 0"]);
    exits(&shell, 0, "job submit --delay 1h --job-timeout 1m -- true").await.has(&["the job never starts"]);
    exits(&shell, 2, "job submit --retries 3 -- true").await.has(&["'--attempts'"]);
    exits(&shell, 2, "backup list file:///no/such/directory").await;
    exits(&shell, 125, "ask why").await.has(&["ask a question: only a script that runs as a job"]);
    let project = tempfile::tempdir().unwrap();
    std::fs::write(project.path().join("s.sh"), "").unwrap();
    for line in ["job run -- s.sh", "job run --files . -- s.sh"] {
        let output =
            shell.run(&line.split(' ').collect::<Vec<_>>()).current_dir(project.path()).output().await.unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains(" ./s.sh"), "{line}: {output:?}");
    }
    let empty = tempfile::tempdir().unwrap();
    shell.exits(3, &["backup", "verify", empty.path().to_str().unwrap()]).await.has(&["the target has none"]);

    let steps = "name = 'site'\nsteps = [{ name = 'check', command = ['cat'] },\n\
        { name = 'build', command = ['echo', 'built'], if = { step = 'check', equals = 'yes' } }]";
    applies(&shell, 0, steps, &[]).await;
    exits(&shell, 0, "definition run site yes --wait").await;
    exits(&shell, 0, "job logs site/build").await.has(&["built"]);
    exits(&shell, 0, "definition run site no --wait").await;
    exits(&shell, 3, "job logs site/build").await.has(&["its condition on check is false"]);

    let asks = format!("{} ask 'Deploy it?'", program().display());
    let asking = shell.exits(0, &["job", "submit", "--", "sh", "-c", &asks]).await.ids()[0];
    eventually_holds("the question is named", async || {
        trial.client.explain(asking).await.unwrap().why.contains("an answer to \"Deploy it?\": quorla job answer")
    })
    .await;
    trial.stop().await;
}
