//! Tests the real program without a cluster: its messages and exit codes.
#![allow(clippy::unwrap_used)]

use std::fs::Permissions;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

/// A user without any profile.
struct User {
    state: TempDir,
}

impl User {
    fn new() -> Self {
        Self { state: tempfile::tempdir().unwrap() }
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorla"));
        command.args(arguments).env("XDG_STATE_HOME", self.state.path()).stdin(Stdio::null());
        for name in ["QUORLA_PROFILE", "QUORLA_OUTPUT", "QUORLA_ADDR", "QUORLA_CA_CERT"] {
            command.env_remove(name);
        }
        command
    }

    fn run(&self, arguments: &[&str]) -> (i32, String, String) {
        told(&self.command(arguments).output().unwrap())
    }

    /// The completions for the last of these words.
    fn complete(&self, words: &[&str]) -> Vec<String> {
        let mut command = self.command(&[&["--", "quorla"][..], words].concat());
        command.env("QUORLA_COMPLETE", "bash").env("_CLAP_COMPLETE_INDEX", words.len().to_string());
        let (code, stdout, stderr) = told(&command.output().unwrap());
        assert_eq!((code, stderr.as_str()), (0, ""), "{words:?}");
        stdout.lines().map(str::to_owned).collect()
    }

    fn run_with(&self, arguments: &[&str], stdin: &str) -> (i32, String, String) {
        let mut command = self.command(arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        // The command may exit before it has read all of its input.
        child.stdin.take().unwrap().write_all(stdin.as_bytes()).ok();
        told(&child.wait_with_output().unwrap())
    }
}

fn told(output: &Output) -> (i32, String, String) {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    (output.status.code().unwrap(), text(&output.stdout), text(&output.stderr))
}

#[test]
fn version_is_data_in_every_form() {
    let user = User::new();
    let version = env!("CARGO_PKG_VERSION");
    let format = quorla_node::version::DATA_FORMAT;
    let protocol = quorla_client::PROTOCOL_VERSION;
    let text = format!("quorla\t{version}\nclient protocol\t{protocol}\ndata format\t{format}\n");
    assert_eq!(user.run(&["version"]), (0, text, String::new()));
    assert_eq!(user.run(&["version", "-o", "id"]).1, format!("{version}\n"));
    let json: serde_json::Value = serde_json::from_str(&user.run(&["version", "-o", "json"]).1).unwrap();
    assert_eq!(json["version"], version);
    assert_eq!(
        user.run(&["version", "-o", "yaml"]).1,
        format!("client_protocol: {protocol}\ndata_format: {format}\nversion: '{version}'\n")
    );
}

#[test]
fn what_is_said_without_a_cluster_is_what_is_written_down() {
    let user = User::new();
    let cases = trycmd::TestCases::new();
    cases.register_bin("quorla", Path::new(env!("CARGO_BIN_EXE_quorla")));
    cases.env("XDG_STATE_HOME", user.state.path().to_str().unwrap());
    cases.case("tests/commands/*.md").run();
}

#[test]
fn without_a_cluster_every_command_says_what_to_try() {
    let user = User::new();
    for arguments in [
        &["job", "list"][..],
        &["cluster", "status"],
        &["node", "list"],
        &["queue", "list"],
        &["worker", "list"],
        &["event", "tail"],
        &["top"],
        &["drill", "kill-leader"],
    ] {
        let (code, stdout, stderr) = user.run(arguments);
        assert_eq!((code, stdout.as_str()), (6, ""), "{arguments:?}");
        assert!(stderr.contains("error: find a cluster"), "{stderr}");
        assert!(stderr.contains("Or start one here: quorla dev"), "{stderr}");
        assert!(stderr.contains("code: no_profile"), "{stderr}");
    }
}

#[test]
fn run_tells_its_own_failure_from_the_jobs() {
    let user = User::new();
    for arguments in [
        &["job", "run", "--", "true"][..],
        &["job", "run"],
        &["job", "run", "--priority", "101", "--", "true"],
        &["--profile", "x", "job", "-o", "json", "run", "--frobnicate"],
        &["job", "run", "-o", "nonsense", "--", "true"],
    ] {
        assert_eq!(user.run(arguments).0, 125, "{arguments:?}");
    }
    assert_eq!(user.run(&["job", "run", "--help"]).0, 0);
    assert_eq!(user.run(&["job", "submit", "--frobnicate", "job", "run"]).0, 2);
}

#[test]
fn run_says_that_it_waits_for_the_end_of_its_input() {
    let user = User::new();
    let mut command = user.command(&["job", "run", "--", "true"]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    let mut said = String::new();
    stderr.read_line(&mut said).unwrap();
    assert!(said.contains("reading standard input") && said.contains("--no-stdin leaves it out"), "{said}");
    drop(child.stdin.take());
    stderr.read_to_string(&mut said).unwrap();
    assert!(said.contains("code: no_profile"), "then it goes on: {said}");
    assert_eq!(child.wait().unwrap().code(), Some(125));
}

#[test]
fn submit_reads_its_input_when_asked_to() {
    let user = User::new();
    let input = "x".repeat(128 * 1024 * 1024 + 1);
    let submit = |flag| user.run_with(&["job", "submit", "--dry-run", flag, "--", "cat"], &input);
    let (code, _, stderr) = submit("--stdin");
    assert!(code == 8 && stderr.contains("stdin bytes exceed the bound"), "{stderr}");
    assert_eq!(submit("--name=cat").0, 0);
}

#[test]
fn a_retry_says_that_it_changes_nothing() {
    let (code, _, stderr) = User::new().run(&["job", "retry", "last", "--backoff", "10m"]);
    assert_eq!(code, 2);
    assert!(stderr.contains("a retry repeats the job as it was") && !stderr.contains("as a value"), "{stderr}");
}

#[test]
fn states_are_listed_where_one_is_wrong_and_to_the_shell() {
    let user = User::new();
    let states = quorla_client::JobState::ALL.map(quorla_client::JobState::as_str);
    let (code, _, stderr) = user.run(&["job", "list", "--state", "ended"]);
    assert!(code == 2 && stderr.contains(&states.join(", ")), "{stderr}");
    assert_eq!(user.complete(&["job", "list", "--state", "b"]), ["backing_off"]);
}

#[test]
fn a_shell_completes_profiles_and_hears_nothing_of_a_cluster_that_is_not_there() {
    let user = User::new();
    let profiles = user.state.path().join("quorla/profiles");
    std::fs::create_dir_all(&profiles).unwrap();
    std::fs::write(profiles.join("staging.toml"), "").unwrap();
    assert_eq!(user.complete(&["profile", "use", "st"]), ["staging"]);
    assert_eq!(user.complete(&["node", "info", "n"]), Vec::<String>::new());
}

#[test]
fn a_configuration_that_is_here_is_not_overlooked() {
    let user = User::new();
    std::fs::write(user.state.path().join("cluster.toml"), "").unwrap();
    let output = user.command(&["cluster", "init"]).current_dir(user.state.path()).output().unwrap();
    let (code, stdout, stderr) = told(&output);
    assert_eq!((code, stdout.as_str()), (2, ""));
    assert!(stderr.contains("quorla cluster init --config cluster.toml"), "{stderr}");
}

#[test]
fn a_node_without_keys_says_how_it_gets_some() {
    let user = User::new();
    let data_dir = format!("node.data_dir={}", user.state.path().join("data").display());
    let (code, _, stderr) = user.run(&["node", "start", "--set", &data_dir]);
    assert_eq!(code, 1);
    for words in ["this node has no keys yet", "quorla cluster init", "quorla node start --join TOKEN"] {
        assert!(stderr.contains(words), "{stderr}");
    }
}

#[test]
fn a_shell_completes_names_of_files() {
    let user = User::new();
    std::fs::write(user.state.path().join("hello.sh"), "").unwrap();
    std::fs::create_dir(user.state.path().join("sub")).unwrap();
    for (words, expected) in [
        (&["quorla", "job", "run", "./he"][..], "./hello.sh"),
        (&["quorla", "job", "run", "--", "cat", "he"], "hello.sh"),
        (&["quorla", "job", "run", "-C", "su"], "sub/"),
    ] {
        let mut asked = user.command(&[&["--"][..], words].concat());
        let completed = told(&asked.current_dir(user.state.path()).env("QUORLA_COMPLETE", "fish").output().unwrap());
        let values: Vec<&str> = completed.1.lines().filter_map(|line| line.split('\t').next()).collect();
        assert_eq!(values, [expected], "{words:?}");
    }
    assert!(user.run(&["completion", "bash"]).1.contains(" -o default "), "Bash does it itself");
}

#[test]
fn a_wrong_command_line_is_usage() {
    let user = User::new();
    assert_eq!(user.run(&["job", "frobnicate"]).0, 2);
    assert_eq!(user.run(&["job", "submit", "--priority", "101", "--", "true"]).0, 2);
    assert_eq!(user.run(&["--help"]).0, 0);
    for keyed in [
        &["job", "submit"][..],
        &["job", "retry"],
        &["job", "cancel"],
        &["job", "pause"],
        &["array", "resume"],
        &["queue", "pause"],
        &["node", "drain"],
        &["node", "undrain"],
    ] {
        assert_eq!(user.run(&[keyed, &["--idempotency-key", "", "x"]].concat()).0, 2, "{keyed:?}");
    }
    assert_eq!(user.run(&["--profile", "other", "dev"]).0, 2);
}

#[test]
fn help_says_what_a_pause_leaves_alone() {
    let user = User::new();
    for (arguments, words) in [
        (&["job", "pause", "--help"][..], &["A running attempt continues", "keep counting", "quorla job cancel"][..]),
        (&["queue", "pause", "--help"], &["New jobs are still accepted", "keep counting", "after restarts"]),
        (&["queue", "list", "--help"], &["since the last change of leader"]),
        (&["job", "list", "--help"], &["use an index", "20000 records per request"]),
    ] {
        let (code, stdout, _) = user.run(arguments);
        let plain = stdout.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(code == 0 && words.iter().all(|words| plain.contains(words)), "{arguments:?}: {stdout}");
    }
    assert_eq!(user.run(&["job", "list", "--since", "yesterday"]).0, 2);
}

#[test]
fn flags_are_checked_with_the_lines_that_they_hold_for() {
    let user = User::new();
    let submit = |flag: [&str; 2]| {
        let arguments = [&["job", "submit", "--dry-run", "--from-file", "-"][..], &flag].concat();
        user.run_with(&arguments, "{\"command\": [\"true\"]}\n")
    };
    for flag in [["--priority", "90"], ["--run-as", "nobody"], ["--memory-limit", "512MiB"], ["--delay", "1h"]] {
        assert_eq!(submit(flag).0, 0, "{flag:?}");
    }
    let (code, _, stderr) = submit(["--memory-limit", "1KiB"]);
    assert!(code == 8 && stderr.contains("line 1: ") && stderr.contains("limits.memory_bytes"), "{stderr}");
    assert!(submit(["--function", "resize"]).2.contains("cannot be used with"));
}

#[test]
fn a_wrong_line_of_a_file_is_told_with_its_number_before_anything_is_submitted() {
    let lines = "{\"command\": [\"true\"]}\n{\"command\": [\"true\"], \"quue\": \"x\"}\n";
    let (code, stdout, stderr) = User::new().run_with(&["job", "submit", "--from-file", "-"], lines);
    assert_eq!((code, stdout.as_str()), (2, ""));
    assert!(stderr.contains("line 2, column ") && stderr.contains("did you mean `queue`"), "{stderr}");
    assert!(stderr.contains("code: unknown_field"), "{stderr}");
}

#[test]
fn a_dry_run_needs_no_cluster() {
    let (code, stdout, stderr) = User::new().run(&["job", "submit", "--dry-run", "-o", "json", "--", "true"]);
    assert_eq!((code, stderr.as_str()), (0, "nothing was submitted\n"));
    let json: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!(json, serde_json::json!({"well_formed": 1}));
}

#[test]
fn a_configuration_is_checked_as_a_whole() {
    let user = User::new();
    let (code, stdout, stderr) = user.run_with(&["config", "validate", "-", "-o", "json"], "[nod]\nname = \"a\"\n");
    assert_eq!(code, 2, "{stderr}");
    let json: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!(json["valid"], false);
    assert!(stderr.contains("code: config_invalid"), "{stderr}");
}

#[test]
fn a_key_file_that_a_node_would_refuse_gets_a_warning() {
    let user = User::new();
    let (file, key) = (user.state.path().join("cluster.toml"), user.state.path().join("backup.key"));
    let warnings = |key: &Path| {
        std::fs::write(&file, format!("[backup]\nkey = '{}'\n", key.display())).unwrap();
        let (code, _, stderr) = user.run(&["config", "validate", file.to_str().unwrap()]);
        assert_eq!(code, 0, "{stderr}");
        stderr.lines().filter(|line| line.starts_with("warning: backup.key: ")).collect::<String>()
    };
    assert!(warnings(&key).contains("No such file"), "{}", warnings(&key));
    std::fs::write(&key, "ab".repeat(32)).unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o644)).unwrap();
    assert!(warnings(&key).contains("chmod 600"), "{}", warnings(&key));
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    assert_eq!(warnings(&key), "");
    assert_eq!(warnings(Path::new("/dev/null")), "", "only regular files are read");
}

#[test]
fn a_reader_that_goes_away_is_no_panic() {
    let user = User::new();
    let mut command = user.command(&["completion", "bash"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    let (code, _, stderr) = told(&child.wait_with_output().unwrap());
    assert_eq!((code, stderr.as_str()), (1, ""));
}

#[test]
fn a_profile_that_outlived_its_process_is_none() {
    let user = User::new();
    let profile = quorla_client::Profile {
        addresses: vec!["127.0.0.1:1".into()],
        ca: Some("/none".into()),
        cert: Some("/none".into()),
        key: Some("/none".into()),
        token: None,
        http: None,
        pid: Some(u32::MAX),
        control: None,
    };
    profile.write(&user.state.path().join("quorla/profiles"), "dev").unwrap();
    let (code, _, stderr) = user.run(&["job", "list"]);
    assert_eq!(code, 6);
    assert!(stderr.contains("is gone"), "{stderr}");
}

#[test]
fn without_a_chosen_profile_the_error_names_the_existing_ones() {
    let user = User::new();
    let token = quorla_client::Token::draw(false, [7; 32], vec!["127.0.0.1:1".into()], None);
    quorla_client::Profile::of_token(token).write(&user.state.path().join("quorla/profiles"), "staging").unwrap();
    let (code, _, stderr) = user.run(&["job", "list"]);
    assert_eq!(code, 6);
    assert!(stderr.contains("none of your profiles: staging\n") && stderr.contains("profile use NAME"), "{stderr}");
}

#[test]
fn an_empty_variable_of_the_environment_is_none() {
    let user = User::new();
    let [ca, cert, key] = ["/none/ca", "/none/cert", "/none/key"].map(|path| Some(path.into()));
    let addresses = vec!["127.0.0.1:1".into()];
    let token = None;
    let http = None;
    let profile = quorla_client::Profile { addresses, ca, cert, key, token, http, pid: None, control: None };
    profile.write(&user.state.path().join("quorla/profiles"), "default").unwrap();
    let mut command = user.command(&["job", "list"]);
    let (code, _, stderr) = told(&command.env("QUORLA_ADDR", "").env("QUORLA_CA_CERT", "").output().unwrap());
    assert!(code == 1 && stderr.contains("/none/ca"), "{stderr}");
}
