//! Masking covers what shells print, passes on no changed result, and can be turned off for one secret.

use quorla_client::{JobRequest, MaskedPart};
use quorla_tests::command::Shell;
use quorla_tests::trial::{Trial, settings};

use super::run;

#[tokio::test]
async fn a_secret_is_masked_as_shells_urls_and_base64_spell_it() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    assert!(!run(&shell, &["secret", "set", "key"], "it's-Secret/123").await.stderr.contains("short"));
    let script = r#"set -x; : "$KEY"; set +x; echo "$KEY" | base64; echo "db://u:${KEY//\//%2F}@host""#;
    let job = ["--secret", "KEY=key", "--", "bash", "-c", script];
    shell.exits(125, &[&["job", "run"][..], &job[..]].concat()).await.has(&["was replaced with ***", "--masked"]);
    let printed = shell.exits(0, &[&["job", "run", "--masked"][..], &job[..]].concat()).await;
    printed.has(&["+ : '***'\n", "***\ndb://u:***@host\n"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_masked_result_is_refused_and_no_mask_leaves_it_whole() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let set = run(&shell, &["secret", "set", "org"], "acme").await;
    run(&shell, &["secret", "set", "key"], "it's-Secret/123").await;

    let script = r#"set -x; : "$KEY"; set +x; quorla step image -- sh -c 'echo "registry/$ORG/app"'"#;
    let job = ["job", "run", "--secret", "ORG=org", "--secret", "KEY=key", "--", "bash", "-c", script];
    let refused = shell.exits(125, &job).await;
    assert_eq!(refused.stdout, "");
    refused.has(&["read the output of image: the value of a secret", "--masked"]);
    let asking = script.replace("image", "image --masked");
    let asking = ["job", "run", "--secret", "ORG=org", "--", "bash", "-c", &asking];
    assert_eq!(shell.exits(0, &asking).await.stdout, "registry/***/app\n");
    assert!(set.stderr.contains("the value is short") && !set.stderr.contains("acme"), "{set:?}");

    let prints = async || {
        let job = JobRequest::new(["printenv", "ORG"]).secret("ORG", "org");
        trial.ended(trial.client.submit(job).await.unwrap().job_id).await
    };
    let ended = prints().await;
    assert_eq!(ended.masked, [MaskedPart::Result]);
    shell.exits(0, &["job", "info", &ended.id.to_string()]).await.has(&["masked\tthe result of"]);
    shell.exits(2, &["job", "result", &ended.id.to_string()]).await.has(&["was replaced with ***"]);

    for tasks in ["", ", tasks = '0-1'"] {
        let pipeline = format!(
            "name = 'push'\nsteps = [{{ name = 'tag', command = ['printenv', 'ORG'], secrets.ORG = 'org'{tasks} }},\n\
             {{ name = 'send', command = ['cat'], input_from = 'tag' }}]"
        );
        run(&shell, &["apply", "-"], &pipeline).await;
        shell.exits(10, &["definition", "run", "push", "--wait"]).await.has(&["the result of tag has *** in place"]);
    }

    assert!(!run(&shell, &["secret", "set", "org", "--no-mask"], "acme").await.stderr.contains("short"));
    shell.exits(0, &["secret", "list"]).await.has(&["org\tnot masked", "key\tok"]);
    let whole = shell.exits(0, &job).await;
    assert_eq!(whole.stdout, "registry/acme/app\n");
    assert!(whole.stderr.contains("+ : '***'"), "{whole:?}");
    assert_eq!(prints().await.masked, []);
    trial.stop().await;
}
