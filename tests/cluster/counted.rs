//! Counted resources as a user meets them: each job has its own, and never more of them run than there are.

use quorla_cli::local::Settings;
use quorla_client::JobRequest;
use quorla_tests::command::Shell;
use quorla_tests::trial::{Trial, settings, with};

/// Takes a directory with the number of its GPU for a while. It fails if another job has that number.
const ALONE: &str = "mkdir \"$1/$QUORLA_RESOURCE_GPU\" && sleep 0.1 && rmdir \"$1/$CUDA_VISIBLE_DEVICES\"";

#[tokio::test]
async fn each_job_has_gpus_of_its_own() {
    let trial = Trial::start(with(settings(1), "QUORLA__RESOURCES__GPU", "2")).await;
    let taken = tempfile::tempdir().unwrap();
    let job = || {
        let mut job = JobRequest::new(["sh", "-c", ALONE, "sh", taken.path().to_str().unwrap()]);
        job.counted_resources = "gpu=1".parse().unwrap();
        job
    };
    let mut jobs = Vec::new();
    for _ in 0..12 {
        jobs.push(trial.client.submit(job()).await.unwrap().job_id);
    }
    for id in jobs {
        let ended = trial.ended(id).await;
        assert_eq!(ended.attempts[0].exit_code, Some(0), "{ended:?}");
    }
    trial.stop().await;
}

#[tokio::test]
async fn a_job_that_needs_more_gpus_than_any_node_has_waits_and_says_so() {
    let trial = Trial::start(with(settings(1), "QUORLA__RESOURCES__GPU", "2")).await;
    let shell = Shell::of(&trial);
    let told = async |arguments: &[&str]| {
        let output = shell.run(arguments).output().await.unwrap();
        assert_eq!(output.status.code(), Some(0), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let job = told(&["job", "submit", "--resource", "gpu=3", "--", "true"]).await;
    let words = told(&["job", "explain", job.trim()]).await;
    assert!(words.contains("gpu: needs 3, has 2 in all"), "{words}");
    let words = told(&["job", "info", job.trim()]).await;
    assert!(words.contains("reserves\t1 slot, 3 gpu"), "{words}");
    assert!(told(&["node", "info", "n1"]).await.contains("gpu\t2 of 2 free"));
    assert_eq!(told(&["job", "run", "--resource", "gpu", "--", "sh", "-c", "echo $CUDA_VISIBLE_DEVICES"]).await, "0\n");
    trial.client.cancel(job.trim().parse().unwrap()).await.unwrap();
    trial.stop().await;
}

#[tokio::test]
async fn jobs_get_only_the_gpus_that_their_node_was_given() {
    check_gpus_in("CUDA_VISIBLE_DEVICES", with(settings(1), "QUORLA__RESOURCES__GPU", "8")).await;
    check_gpus_in("ROCR_VISIBLE_DEVICES", settings(1)).await;
}

async fn check_gpus_in(variable: &str, settings: Settings) {
    let trial = Trial::start(with(settings, variable, "2,GPU-8f6a")).await;
    let shell = Shell::of(&trial);
    for (flags, devices) in
        [(&["--resource", "gpu=1"][..], "2\n"), (&["--resource", "gpu=2"], "2,GPU-8f6a\n"), (&[], "\n")]
    {
        let arguments = [&["job", "run"], flags, &["--", "printenv", "CUDA_VISIBLE_DEVICES"]].concat();
        assert_eq!(shell.exits(0, &arguments).await.stdout, devices);
    }
    assert!(shell.exits(0, &["node", "list"]).await.stdout.ends_with("\t0/2\n"));
    shell.exits(0, &["top"]).await.has(&["0 of 2 GPUs"]);
    trial.stop().await;
}

#[test]
fn a_function_takes_no_counted_resources() {
    let mut call = JobRequest::call("resize", &1).unwrap();
    call.counted_resources = "gpu=1".parse().unwrap();
    assert!(call.check().unwrap_err().message.contains("counted_resources"));
}
