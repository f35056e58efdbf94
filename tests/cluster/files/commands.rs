//! Files on the command line, with nodes that see neither the user's directory nor each other's.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, symlink};

use quorla_cli::local::Settings;
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::left_out::{Needs, leave_out};
use quorla_tests::program_file::write_program;
use quorla_tests::trial::settings;
use serde_json::Value;

use super::{User, isolated};

#[tokio::test]
async fn files_reach_jobs_and_come_back_without_a_shared_disk() {
    let Some((trial, user)) = isolated(Settings { voters: Some(1), ..settings(2) }).await else { return };
    let nodes = trial.cluster.directory().display();
    assert_eq!(user.prints(&format!("quorla job run -- sh -c 'ls -d {nodes}/n?/data | wc -l'")).await, "1");
    user.write("data.txt", "seven\n");
    user.exits(1, "quorla job run -- test -e \"$PWD/data.txt\"").await;

    a_project_runs_and_its_result_is_fetched(&user).await;
    odd_files_return_as_they_were(&user).await;
    names_have_versions(&user).await;
    tasks_save_into_one_set(&user).await;
    saved_files_of_steps_appear_in_each_attempt(&user).await;
    mistakes_are_refused_by_name(&user).await;
    a_job_saves_only_what_its_user_may_read(&user).await;
    assert_eq!(user.prints("head -c 3000000 /dev/urandom | quorla job run -- wc -c").await, "3000000");
    trial.stop().await;
}

async fn a_project_runs_and_its_result_is_fetched(user: &User) {
    for (path, content) in [(".git/HEAD", "x"), (".env", "KEY=1"), (".gitignore", "*.log\n"), ("old.log", "")] {
        user.write(path, content);
    }
    write_program(
        user.home.join("train.sh"),
        "#!/bin/sh\nLC_ALL=C ls -A; mkdir out; tr a-z A-Z < data.txt > out/model.bin\n",
    );
    let ran = user.exits(0, "quorla job run --files . --save out -- ./train.sh").await;
    assert_eq!(ran.stdout, ".gitignore\ndata.txt\ntrain.sh\n");
    ran.has(&["not sent: .env, .git (by default); old.log (.gitignore)"]);
    assert_eq!(user.prints("quorla file get last out/model.bin; cat model.bin").await, "SEVEN");
    user.exits(0, "quorla job info last").await.has(&["saves", "saved files"]);
    assert_eq!(user.prints("quorla file list last -o id").await, "out/model.bin");
    for (typed, expected) in [("o", "out/"), ("out/m", "out/model.bin")] {
        // A shell is told nothing if the answer takes long.
        let script = format!("export QUORLA_COMPLETE=fish; quorla -- quorla file get last {typed}");
        eventually_holds("the path is completed", async || user.prints(&script).await == expected).await;
    }

    user.write("model.bin", "mine");
    user.exits(5, "quorla file get last out/model.bin").await.has(&["model.bin", "--force", "file_exists"]);
    assert_eq!(user.prints("cat model.bin; quorla file get last out/model.bin -f; cat model.bin").await, "mineSEVEN");
    assert_eq!(user.prints("quorla file get last --to - | tar -xO out/model.bin").await, "SEVEN");
    assert_eq!(user.prints("quorla job run --files in=job:last -- cat in/out/model.bin").await, "SEVEN");
    user.exits(3, "quorla job submit --files job:last -- true").await.has(&["has saved no files", "--after"]);
    let script = "quorla queue pause held >&2
        first=$(quorla job submit --queue held --save late -- sh -c 'echo made > late')
        second=$(quorla job submit --after $first --files job:$first -- cat late)
        quorla queue resume held >&2; quorla job wait $second >&2; quorla job logs $second";
    assert_eq!(user.prints(script).await, "made");
}

async fn odd_files_return_as_they_were(user: &User) {
    let odd = user.home.join("../odd");
    fs::create_dir_all(odd.join("empty directory")).unwrap();
    for name in [&b"a b"[..], "\u{e9}".as_bytes(), "e\u{301}".as_bytes(), b"\xff\xfe", b"line\nbreak", b"-r"] {
        fs::write(odd.join(OsStr::from_bytes(name)), name).unwrap();
    }
    fs::write(odd.join("empty"), "").unwrap();
    symlink("./a b", odd.join("link")).unwrap();
    let script =
        "head -c 5000000 /dev/urandom > ../odd/random; truncate -s 20M ../odd/sparse; echo end >> ../odd/sparse
        quorla job run --files ../odd --save . -- true
        quorla file get last --to ../back
        diff -r --no-dereference ../odd ../back";
    user.exits(0, script).await;
    assert!(user.home.join("../back/sparse").metadata().unwrap().blocks() < 1024);
}

async fn names_have_versions(user: &User) {
    let script = "mkdir ../etc
        for level in info debug; do echo $level > ../etc/level; quorla file put ../etc --name config > /dev/null; done
        quorla job run --files . --files etc=config -- cat data.txt etc/level
        quorla file rollback config --dry-run > /dev/null
        quorla file get config level --to -
        quorla file rollback config > /dev/null
        quorla file get config level --to -
        quorla file get config@2 level --to -
        quorla file list -o id
        quorla file list $(quorla file put a=config b=data.txt) -o id";
    assert_eq!(user.prints(script).await, "seven\ndebug\ndebug\ninfo\ndebug\nconfig\na/level\nb/data.txt");
    assert_eq!(user.prints("quorla file put b=data.txt --dry-run -o id").await, "b/data.txt");
    user.exits(0, "quorla file info config").await.has(&["version 3", "a rollback to version 1"]);
    user.exits(0, "quorla file info").await.has(&["voter n1"]);
    user.exits(3, "quorla file remove config; quorla file info config").await.has(&["no such named set"]);
}

async fn tasks_save_into_one_set(user: &User) {
    let script = "quorla array submit --tasks 1-3 --files data.txt --save parts --wait -- \
            sh -c 'mkdir parts; cp data.txt parts/{}' > /dev/null
        quorla file get last parts; ls parts; quorla file get last parts/3 --to -";
    assert_eq!(user.prints(script).await, "1\n2\n3\nseven");
}

async fn saved_files_of_steps_appear_in_each_attempt(user: &User) {
    let script = "#!/bin/sh -e
        quorla step build --save dist -- ./build.sh
        test $(quorla step long -- seq 30000 | wc -l) = 30000
        test $QUORLA_ATTEMPT != 1
        quorla step check --files dist=dist -- cat data.txt dist/attempt
        cat dist/attempt\n";
    write_program(user.home.join("release.sh"), script);
    write_program(user.home.join("build.sh"), "#!/bin/sh\nmkdir dist; echo built > dist/attempt\n");
    let printed = user.prints("quorla job run --files . --attempts 2 --backoff 1ms -- ./release.sh").await;
    assert!(printed.ends_with("seven\nbuilt\nbuilt"), "{printed}");
}

async fn mistakes_are_refused_by_name(user: &User) {
    for (code, script, said) in [
        (125, "mkdir ../l; ln -s ../x ../l/up; quorla job run --files ../l -- true", "\"up\" to \"../x\" leaves"),
        (2, "mkdir ../p; mkfifo ../p/pipe; quorla file put ../p", "pipe\" is a named pipe"),
        (125, "quorla job run --save out -- true", "the job has not created out"),
        (7, "quorla job run --save p -- sh -c 'echo x; mkfifo p; exit 7'", "not saved: \"p\" is a named pipe"),
        (125, "quorla job run --save up/cache -- ln -s .. up", "leads outside of the job's directory"),
        (3, "quorla job submit --files no-such -- true", "no such path here"),
        (3, "quorla job submit --files no/such -- true", "no/such"),
        (2, "quorla job submit --files . --save ../x -- true", "../x"),
        (2, "quorla job submit --files . -C /srv -- true", "cannot be used with"),
        (125, "quorla call review '{}' --files .", "cannot be used with"),
        (3, "quorla file get $(quorla file put data.txt) other.txt", "other.txt"),
        (2, "quorla file get $(quorla file put data.txt) data.txt --to ../p/pipe -f", "not a regular file"),
    ] {
        user.exits(code, script).await.has(&[said]);
    }
}

/// A node that runs as root must not lend its rights to a job's saves (R71).
async fn a_job_saves_only_what_its_user_may_read(user: &User) {
    if !rustix::process::geteuid().is_root() {
        return leave_out(Needs::Root, "to run a job as another user");
    }
    let script = "quorla job run --run-as nobody --files data.txt --save . -- sh -c 'echo more >> data.txt'
        quorla file get last data.txt --to -";
    assert_eq!(user.prints(script).await, "seven\nmore");
    let script = "quorla job run --run-as nobody --save private -- sh -c 'echo x > private; chmod 0 private'";
    user.exits(125, script).await.has(&["private", "Permission denied"]);
}

#[tokio::test]
async fn the_benchmark_counts_one_fetch_for_each_node() {
    let bench = ["files", "--nodes", "1", "--size", "3MiB", "--project-files", "20", "--tasks", "40", "-o", "json"];
    let report: Value = serde_json::from_str(&Shell::of_nobody().with_bench().exits(0, &bench).await.stdout).unwrap();
    assert_eq!((&report["count"], &report["array_fetches_max"]), (&3.into(), &1.into()), "{report}");
}
