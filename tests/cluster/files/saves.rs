//! What `--save` keeps, and what the next job or a download gets of it (R104, R164, R165).

use quorla_cli::local::Settings;
use quorla_tests::trial::{Trial, settings};

use super::User;

async fn start() -> (Trial, User) {
    let trial = Trial::start(Settings { voters: Some(1), ..settings(1) }).await;
    let user = User::new(&trial, tempfile::tempdir().unwrap());
    (trial, user)
}

#[tokio::test]
async fn a_saved_link_gives_its_content() {
    let (trial, user) = start().await;
    let script = r#"quorla job run --save best.pt --save latest --save out -- sh -ec 'echo nine > epoch9.pt
            ln -s epoch9.pt best.pt; mkdir run9 out; echo log > run9/log; ln -s "$PWD/run9" latest; ln -s ../run9 out/run'
        quorla file get last best.pt; quorla file get last latest; quorla file get last out/run
        cat best.pt latest/log run/log"#;
    assert_eq!(user.prints(script).await, "nine\nlog\nlog");
    let script = "quorla job run --save . -- sh -ec 'echo ten > e10; mkdir all; ln -s ../e10 all/best'
        quorla file get last all; cat all/best; quorla file get last all --to - | tar -xO";
    assert_eq!(user.prints(script).await, "ten\nten");
    let script = "quorla job run --save . -- sh -ec 'mkdir up; ln -s .. up/link'; quorla file get last up";
    user.exits(2, script).await.has(&["leads out of", "a directory further up"]);
    user.exits(125, "quorla job run --save best -- ln -s gone best").await.has(&["a link to something that does not"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_save_names_what_it_leaves_out_and_keeps_the_rest() {
    let (trial, user) = start().await;
    let make =
        "mkdir -p .venv/bin; ln -s /usr/bin/python3 .venv/bin/python3; ln -s python3 .venv/bin/python; mkfifo pipe
        echo kept > kept";
    let said = ["warning", "not saved: .venv/bin/python (", "a link to /usr/bin/python3", "pipe (a named pipe)"];
    user.exits(0, &format!("quorla job run --save . -- sh -ec '{make}'")).await.has(&said);
    user.exits(0, "quorla job info last").await.has(&said);
    let got = user.exits(0, "quorla file get last --to got; cat got/kept").await;
    assert_eq!(got.stdout, "kept\n");
    got.has(&["has warnings about these files"]);
    let script = format!("quorla job run -- quorla step s --save . -- sh -ec '{make}'");
    user.exits(0, &script).await.has(&said);
    let script = format!("quorla array submit --tasks 4-5 --save . --wait -- sh -ec '{make}'; quorla file list last");
    user.exits(0, &script).await.has(&["tasks with warnings about their files: 2", "ARRAY/4"]);
    trial.stop().await;
}

#[tokio::test]
async fn content_that_is_not_saved_fails_the_job_and_costs_no_other_file() {
    let (trial, user) = start().await;
    let script = r#"quorla job run $(test "$(id -u)" != 0 || echo --run-as nobody) --save out -- sh -ec 'mkdir -p out/shut
            echo kept > out/kept; touch out/key; chmod 0 out/key out/shut'"#;
    user.exits(125, script).await.has(&["out/key (the job's user can't read it)", "out/shut ("]);
    assert_eq!(user.prints("quorla file get last out/kept --partial --to -").await, "kept");
    let script = r#"quorla job run --save out -- sh -ec 'mkdir out; ln -s "$XDG_CACHE_HOME/model" out/model'"#;
    user.exits(125, script).await.has(&["must be readable copies", "out/model (a link to"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_step_can_make_a_directory_in_the_place_of_a_file() {
    let (trial, user) = start().await;
    user.write("in/x", "file");
    let script = r#"quorla job run --files in -- sh -ec \
        "quorla step s --save x -- sh -ec 'rm x; mkdir x; echo new > x/y'; cat x/y""#;
    assert_eq!(user.prints(script).await, "new");
    trial.stop().await;
}

#[tokio::test]
async fn neither_the_home_of_a_job_nor_its_secrets_are_saved() {
    let (trial, user) = start().await;
    let long = "printf '%s\\n' first-line-of-the-key second-line-of-the-key | quorla secret set long";
    user.exits(0, &format!("{long} && printf short-word | quorla secret set short")).await;
    let logs_in = r#"-- sh -ec 'echo "$LONG" > ~/.netrc; echo "$SHORT" > short; echo "$LONG" | head -n 1 > line'"#;
    let leaks = r#"-- sh -ec 'echo "$LONG" > plain; printf %s "$LONG" | base64 > encoded; ls > result'"#;
    for saves in ["--save .", "--workspace w"] {
        let run = format!("quorla job run --secret LONG=long --secret SHORT=short {saves}");
        let set = if saves == "--save ." { "last" } else { "w" };
        let saved = format!("rm -rf got; quorla file get {set} --to got >&2; echo $(ls -A got)");
        // The second job finds a workspace that exists.
        for _ in 0..2 {
            assert_eq!(user.prints(&format!("{run} {logs_in} && {{ {saved}; }}")).await, "line short");
        }
        let failed = user.exits(0, &format!("! {run} {leaks}")).await;
        failed.has(&["the value of a secret, and are left out: encoded, plain"]);
        let rest = user.prints(&saved.replace("--to", "--partial --to")).await;
        assert!(rest.contains("result") && !rest.contains("plain") && !rest.contains("encoded"), "{rest}");
    }
    let script = "quorla job run --env HOME=. --save . -- sh -c 'cd /; echo password > ~/.netrc'";
    user.exits(0, script).await.has(&["may contain credentials", ".netrc"]);
    trial.stop().await;
}

#[tokio::test]
async fn what_a_step_has_removed_stays_removed() {
    let (trial, user) = start().await;
    for name in ["bad", "good", "t1", "t2"] {
        user.write(&format!("data/{name}"), name);
    }
    let definition = r#"name = "tidy"
files = "."
steps = [
  { name = "clean", command = ["rm", "data/bad"], save = ["data"] },
  { name = "again", command = ["touch", "data/new"], files_from = "clean", save = ["data"] },
  { name = "tasks", command = ["sh", "-c", "rm data/t{}; touch data/u{}"], tasks = "1-2", after = [], save = ["data"] },
  { name = "one", command = ["sh", "-c", "quorla step inner -- ls data"], files_from = "again" },
  { name = "both", command = ["ls", "data"], files_from = ["again", "tasks"] },
]"#;
    user.write("tidy.toml", definition);
    let script = "quorla apply tidy.toml >&2; run=$(quorla definition run tidy -o id); quorla job wait $run >&2
        echo $(quorla job logs $run/one); echo $(quorla job logs $run/both)
        echo $(quorla job run --files . -- sh -ec 'quorla step clean --save data -- rm data/bad; ls data')";
    let printed = user.exits(0, script).await;
    assert_eq!(printed.stdout, "good new t1 t2\ngood new u1 u2\ngood t1 t2\n");
    assert!(!printed.stderr.contains("warning"), "{}", printed.stderr);
    trial.stop().await;
}

#[tokio::test]
async fn steps_that_save_one_path_with_two_contents_fail_the_step_that_takes_both() {
    let (trial, user) = start().await;
    let definition = r#"name = "two"
steps = [
  { name = "a", command = ["sh", "-c", "echo a > x"], save = ["x"] },
  { name = "b", command = ["sh", "-c", "echo b > x"], save = ["x"] },
  { name = "c", command = ["cat", "x"], files_from = ["a", "b"] },
]"#;
    user.write("two.toml", definition);
    user.exits(10, "quorla apply two.toml; quorla definition run two --wait").await;
    user.exits(0, "quorla job info two/c").await.has(&["the steps a and b have saved different files: x"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_part_of_the_files_of_a_job_is_refused_unless_it_is_asked_for() {
    let (trial, user) = start().await;
    let script =
        "! quorla array submit --tasks 1-3 --save p --wait -- sh -c 'mkdir p; touch p/{}; test {} != 2 -o -e '$PWD/ok
        quorla job info last -o id";
    let array = user.prints(script).await.lines().last().unwrap().to_owned();
    let run =
        async |code: i32, command: &str| user.exits(code, &format!("quorla {}", command.replace("ID", &array))).await;
    // The second lookup of an array is answered from memory.
    for (code, command, rest) in [
        (2, "file get ID", ""),
        (2, "file list ID", ""),
        (2, "file url ID", ""),
        (2, "file put job:ID --name part", ""),
        (125, "job run --files job:ID", "-- true"),
        (126, "job run --after ID:end --files job:ID", "-- true"),
    ] {
        run(code, &format!("{command} {rest}")).await.has(&["only 2 of 3 tasks", "--partial"]);
        run(0, &format!("{command} --partial {rest}")).await;
    }
    run(0, "file info ID").await.has(&["only 2 of 3 tasks"]);
    let script = format!(
        "touch ok; again=$(quorla array retry {array} -o id); quorla job wait $again >&2; quorla file list $again -o id"
    );
    assert_eq!(user.prints(&script).await, "p/1\np/2\np/3");
    let script = "! quorla job run --save half -- sh -c 'touch half; false'; quorla file get last";
    user.exits(2, script).await.has(&["has not succeeded, so its files may be incomplete", "--partial"]);
    trial.stop().await;
}

#[tokio::test]
async fn make_builds_exactly_what_it_would_build_at_home() {
    let (trial, user) = start().await;
    // In the order of their names, the results would be newer than their sources.
    user.write("Makefile", "include rules.mk\nall: $(patsubst %.in,%.out,$(wildcard *.in))\n");
    user.write("rules.mk", "%.out: %.in\n\t@cp $< $@; echo built $@\n");
    let script = "echo old | tee a.in a.out b.in b.out >/dev/null
        touch -d 2020-01-01 b.in; touch -d 2021-01-01 a.out b.out; echo new > a.in
        quorla job run --files . -- make
        quorla file put . --name project >/dev/null
        quorla job run --files project --save . -- touch passed-on
        quorla job run --files job:last --save a.out -- make
        quorla job run --files . --files job:last -- make -s";
    assert_eq!(user.prints(script).await, "built a.out\nbuilt a.out");
    // Equal content is the same set for the cache, and gets the times of its last upload.
    let script = "quorla job run --cache 1h --files . -- make; touch b.in
        quorla job run --cache 1h --files . -- make; quorla job run --files . -- make";
    assert_eq!(user.prints(script).await, "built a.out\nbuilt a.out\nbuilt a.out\nbuilt b.out");
    trial.stop().await;
}
