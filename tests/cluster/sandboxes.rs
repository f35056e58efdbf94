//! Sandboxes, images and the users of teams on real nodes (R77 to R80), and what these tests share.

mod hosts;
mod images;
mod inside;
mod reach;
mod teams;
mod wall;

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use quorla_cli::local::Settings;
use quorla_client::{JobId, JobRequest};
use quorla_tests::children;
use quorla_tests::command::{Printed, Shell};
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::left_out::{Needs, leave_out};
use quorla_tests::program_file::write_program;
use quorla_tests::trial::{Trial, program, settings, with};
use serde_json::Value;
use tempfile::TempDir;

/// A cluster of one node, and a user in a project directory.
struct Site {
    trial: Trial,
    shell: Shell,
    home: TempDir,
}

impl Site {
    async fn start(settings: Settings) -> Self {
        let trial = Trial::start(settings).await;
        Self { shell: Shell::of(&trial), trial, home: tempfile::tempdir().unwrap() }
    }

    /// Runs a shell script, in which `quorla` is the program under test.
    async fn exits(&self, code: i32, script: &str) -> Printed {
        let quorla = self.shell.run(&[]);
        let mut command = tokio::process::Command::new("sh");
        for (name, value) in quorla.as_std().get_envs() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        command.args(["-ec", &format!("quorla() {{ \"$0\" \"$@\"; }}\n{script}")]).arg(program());
        let output = command.current_dir(&self.home).stdin(Stdio::null()).output().await.unwrap();
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        assert_eq!(output.status.code(), Some(code), "{script}:\n{stdout}\n{stderr}");
        Printed { stdout, stderr }
    }

    async fn prints(&self, script: &str) -> String {
        self.exits(0, script).await.stdout.trim_end().to_owned()
    }

    fn write(&self, name: &str, content: &str) {
        write_program(self.home.path().join(name), content);
    }

    /// The directory with the node's keys, data and jobs.
    fn node_directory(&self) -> String {
        self.trial.cluster.nodes()[0].data_dir.parent().unwrap().display().to_string()
    }

    /// Returns when the job has printed this.
    async fn until_printed(&self, job: JobId, text: &str) {
        eventually_holds(&format!("it prints {text}"), async || {
            self.shell
                .run(&["job", "logs", &job.to_string()])
                .output()
                .await
                .is_ok_and(|output| String::from_utf8_lossy(&output.stdout).contains(text))
        })
        .await;
    }
}

fn sh(script: &str) -> JobRequest {
    JobRequest::new(["sh", "-c", script])
}

/// Whether bubblewrap works here. It is asked directly, so that a node that wrongly finds none fails the tests.
fn has_sandboxes() -> bool {
    let arguments = ["--unshare-user", "--unshare-pid", "--ro-bind", "/", "/", "--proc", "/proc", "true"];
    let works = Command::new("bwrap").args(arguments).output().is_ok_and(|output| output.status.success());
    if !works {
        leave_out(Needs::Sandbox, "bubblewrap is missing, or can't create namespaces");
    }
    works
}

/// A program that runs its node as an ordinary user, also if the test is root.
fn as_ordinary_user(directory: &Path) -> Settings {
    let partial = with(settings(1), "QUORLA__RESOURCES__TEAM_SEPARATION", "partial");
    if !rustix::process::geteuid().is_root() {
        return partial;
    }
    // That user may not reach the directory of the build.
    let reachable = directory.join("quorla");
    fs::hard_link(program(), &reachable).or_else(|_| fs::copy(program(), &reachable).map(drop)).unwrap();
    let script = format!(
        "#!/bin/sh\nchown -R 65534:65534 \"$(dirname \"$4\")\"\n\
         exec setpriv --reuid 65534 --regid 65534 --clear-groups {reachable:?} \"$@\"\n"
    );
    Settings { binary: Some(write_program(directory.join("ordinary"), script)), ..partial }
}

/// The processes of a sandbox end with the warden, even if they ignore signals or leave their session (R17).
async fn nothing_survives_the_node(site: &mut Site) {
    let script = "setsid env -i sleep 1000 & (trap '' TERM HUP; sleep 1000) & echo started; wait";
    let job = site.trial.client.submit(sh(script).image("tool:1".parse().unwrap())).await.unwrap().job_id;
    site.until_printed(job, "started").await;
    site.exits(0, &format!("quorla job exec {job} -- sh -c 'cat /etc/version && {{ setsid sleep 1000 & }}'")).await;
    let namespace = |process: &str| fs::read_link(format!("/proc/{process}/ns/pid")).ok();
    let own = eventually("it has a process", async || namespace(&children::of_job(job).first()?.to_string())).await;
    let inside = || {
        let processes =
            fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| entry.file_name().into_string().ok());
        processes.filter(|process| namespace(process).as_ref() == Some(&own)).count()
    };
    // While this is open, no other sandbox gets the number of the namespace.
    let _held = fs::File::open(format!("/proc/{}/ns/pid", children::of_job(job)[0])).unwrap();
    assert!(inside() >= 4, "the init, the shell and its children are found");
    site.trial.node(0).kill().await.unwrap();
    eventually_holds("the sandbox is empty", async || inside() == 0).await;
}

#[tokio::test]
async fn a_sandbox_hides_the_node_and_jobs_work_in_it_as_outside() {
    if !has_sandboxes() {
        return;
    }
    let site = Site::start(settings(1)).await;
    inside::nothing_of_the_node_is_found(&site).await;
    inside::ends_are_told_apart(&site).await;
    inside::a_stopped_program_gets_its_signal_and_its_grace(&site).await;
    inside::files_secrets_and_limits_work(&site).await;
    inside::a_shell_has_its_terminal(&site).await;
    inside::the_token_allows_only_steps_which_stay_inside(&site).await;
    site.trial.stop().await;
}

#[tokio::test]
async fn commands_enter_a_sandbox_and_stay_behind_its_filter() {
    if !has_sandboxes() {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    for settings in [settings(1), as_ordinary_user(place.path())] {
        let site = Site::start(settings).await;
        wall::a_command_is_confined_like_the_program(&site).await;
        wall::the_filter_is_an_option_that_steps_keep(&site).await;
        wall::the_default_limits_can_be_raised(&site).await;
        site.trial.stop().await;
    }
}

#[tokio::test]
async fn jobs_run_in_images_that_the_node_unpacks_once() {
    if !has_sandboxes() {
        return;
    }
    let mut site = Site::start(Settings { slots: Some(4), ..settings(1) }).await;
    images::each_job_has_a_layer_of_its_own(&site).await;
    images::the_settings_of_the_image_apply(&site).await;
    images::a_directory_is_saved_as_the_job_saw_it(&site).await;
    images::a_workspace_begins_with_the_files_of_the_image_and_no_step_chooses_one(&site).await;
    images::the_home_is_that_of_the_user_of_the_image(&site).await;
    images::a_name_is_resolved_once(&site).await;
    images::what_can_not_run_is_refused(&site).await;
    reach::an_image_and_a_sandbox_reach_what_the_manual_says(&site).await;
    nothing_survives_the_node(&mut site).await;
}

#[tokio::test]
async fn a_node_of_an_ordinary_user_has_images_and_puts_teams_into_sandboxes() {
    if !has_sandboxes() {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let mut site = Site::start(as_ordinary_user(place.path())).await;
    inside::nothing_of_the_node_is_found(&site).await;
    images::each_job_has_a_layer_of_its_own(&site).await;
    images::the_settings_of_the_image_apply(&site).await;
    images::a_directory_is_saved_as_the_job_saw_it(&site).await;
    images::a_workspace_begins_with_the_files_of_the_image_and_no_step_chooses_one(&site).await;
    teams::one_team_finds_nothing_of_another(&site).await;
    site.exits(126, "quorla job run --team red -C /tmp -- true").await.has(&["runs jobs in sandboxes"]);
    nothing_survives_the_node(&mut site).await;
}

#[tokio::test]
async fn the_benchmark_runs_each_kind_of_job() {
    if !has_sandboxes() {
        return;
    }
    let bench = ["sandbox", "--nodes", "1", "--rounds", "2", "--download", "1", "-o", "json"];
    let report: Value = serde_json::from_str(&Shell::of_nobody().with_bench().exits(0, &bench).await.stdout).unwrap();
    assert!(report["count"] == 12 && report["image_hosts_added_ms"].is_number(), "{report}");
}
