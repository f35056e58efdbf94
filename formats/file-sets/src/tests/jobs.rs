//! What jobs start with, and what is saved of their directories.

use std::fs;
use std::sync::Arc;

use proptest::prelude::{ProptestConfig, Strategy as _, prop};
use proptest::proptest;
use quorla_api::FilesFrom;
use quorla_api::limits::PIECE_BYTES_MAX;
use rustix::fs::{CWD, FileType, Mode, mknodat};
use tempfile::TempDir;

use super::{list, path, sample};
use crate::job::{Given, JobDirectory, Known, Processes, Saving, Secrets, read_removed, save, snapshot, start};
use crate::{Links, Root, Scan, WriteOptions, write};

/// The job knows the directory as `/job`.
fn directory(lines: &[&str]) -> (TempDir, JobDirectory) {
    let place = tempfile::tempdir().unwrap();
    let root = Root::open(place.path()).unwrap();
    let sample = sample(lines);
    let options = WriteOptions { links: Links::Any, ..WriteOptions::default() };
    write(&root, &sample.list, &options, &mut sample.source()).unwrap();
    (place, JobDirectory::new(root, vec!["/job".into()]))
}

fn saved(directory: &JobDirectory, named: &[&str], given: &[&str]) -> Saving {
    let named: Vec<_> = named.iter().copied().map(path).collect();
    let saving = save(directory, &named, &list(given), &mut |_| true).unwrap();
    let scan = &saving.scan;
    assert!(scan.list().pieces().all(|piece| piece.matches(&scan.read(piece.hash).unwrap())));
    saving
}

#[test]
fn a_saved_link_leads_to_what_it_led_to() {
    type Lines = &'static [&'static str];
    let rows: [(Lines, Lines, Lines); 10] = [
        (&["best->e9", "e9=9"], &["best"], &["best=9"]),
        (&["best->e9", "e9=9"], &["best", "e9"], &["best->e9", "e9=9"]),
        (&["best->/job/e9", "e9=9"], &["best"], &["best=9"]),
        (&["out/best->/job/out/e9", "out/e9=9"], &["out"], &["out/best->e9", "out/e9=9"]),
        (&["out/a->../b", "b->out/c", "out/c=1"], &["out"], &["out/a->c", "out/c=1"]),
        (
            &["out/d->../d", "d/f=1", "d/l->f", "d/up->../g", "g=2"],
            &["out"],
            &["out/d/f=1", "out/d/l->f", "out/d/up=2"],
        ),
        (&["now->v/2", "v/2/m=1", "v/2/n=2"], &["now/m"], &["now/m=1"]),
        (&["now->v/2", "v/2/m=1"], &["now", "now/m"], &["now/m=1"]),
        (&["out/up->..", "other=1"], &["out"], &["out/up->.."]),
        (&["out/a->../a", "a/b->../b", "b/a->../a", "b/f=1"], &["out"], &["out/a/b/a->..", "out/a/b/f=1"]),
    ];
    for (lines, named, expected) in rows {
        let saving = saved(&directory(lines).1, named, &[]);
        assert_eq!(**saving.scan.list(), list(expected), "{lines:?}");
        assert_eq!([saving.faults, saving.warnings].concat(), [""; 0], "{lines:?}");
    }
}

#[test]
fn what_a_set_can_not_have_is_named_and_the_rest_is_saved() {
    let lines =
        ["out/kept=1", "out/bin/a->b", "out/bin/b->/usr/bin/sh", "out/gone->no", "out/o->o", "out/x->no/../../.."];
    let (place, directory) = directory(&lines);
    mknodat(CWD, place.path().join("out/pipe"), FileType::Fifo, Mode::RWXU, 0).unwrap();
    let saving = saved(&directory, &["out"], &[]);
    assert_eq!(**saving.scan.list(), list(&["out/kept=1", "out/bin", "out/gone->no"]));
    let [left_out, dangling] = &saving.warnings[..] else { panic!("{:?}", saving.warnings) };
    for named in ["out/bin/a (a link to b, outside", "out/bin/b (", "out/o (", "out/pipe (a named pipe)", "out/x ("] {
        assert!(left_out.contains(named), "{left_out}");
    }
    assert!(dangling.ends_with(": out/gone") && saving.faults.is_empty(), "{dangling}");

    let saving = saved(&directory, &["out/bin/a", "out/gone", "out/kept", "out/pipe", "no"], &[]);
    assert_eq!((&**saving.scan.list(), saving.faults.len()), (&list(&["out/kept=1"]), 4), "{:?}", saving.faults);
}

#[test]
fn a_link_to_content_outside_of_the_directory_is_a_fault() {
    let lines =
        ["env/bin/python->/opt/python", "env/pyvenv.cfg=1", "out/kept=1", "out/model->/cache/m", "out/up->../.."];
    let (_place, directory) = directory(&lines);
    let saving = saved(&directory, &[], &[]);
    assert!(saving.scan.list().get(&path("out/kept")).is_some());
    let [fault] = &saving.faults[..] else { panic!("{:?}", saving.faults) };
    assert!(fault.contains("out/model (a link to /cache/m") && fault.contains("out/up ("), "{fault}");
    assert!(!fault.contains("python") && saving.warnings.concat().contains("env/bin/python"), "{saving:?}");
}

#[test]
fn files_with_credentials_are_named_unless_the_job_was_given_them() {
    let lines = [
        ".gitconfig=1",
        ".netrc=given",
        ".ssh/id_rsa=1",
        ".ssh/id_rsa.pub=1",
        "a/.git/config=url https://x:token@host/a",
        "b/.git/config=url https://host/@b",
        "node_modules/p/.npmrc=1",
        "my.npmrc=1",
    ];
    let (_place, directory) = directory(&lines);
    let warnings = saved(&directory, &[], &[".netrc=given"]).warnings;
    assert!(warnings.concat().ends_with(": .gitconfig, .ssh/id_rsa, a/.git/config"), "{warnings:?}");
}

#[derive(Debug)]
struct Password;

impl Secrets for Password {
    fn are_in(&self, bytes: &[u8]) -> bool {
        String::from_utf8_lossy(bytes).contains("sesame")
    }

    fn bytes_max(&self) -> usize {
        "sesame".len()
    }
}

#[test]
fn files_in_which_the_job_has_written_a_secret_are_left_out_and_named() {
    let (place, directory) = directory(&["changed=open sesame", "given=sesame", "out/log=a sesame b", "result=1"]);
    fs::write(place.path().join("large"), format!("{}sesame", "x".repeat(PIECE_BYTES_MAX - 3))).unwrap();
    let directory = directory.with_secrets(Some(Arc::new(Password)));
    let paths = |scan: &Scan| scan.list().entries().iter().map(|entry| entry.path.to_string()).collect::<Vec<_>>();

    let saving = saved(&directory, &[], &["changed=closed", "given=sesame"]);
    assert_eq!(paths(&saving.scan), ["given", "out", "result"]);
    assert!(saving.faults.concat().ends_with("left out: changed, large, out/log"), "{:?}", saving.faults);
    assert!(saving.removed.is_none(), "a later step keeps the file that this one was given");

    let known = Known::of_written(&Root::open(place.path()).unwrap(), Arc::new(list(&["given=sesame"])));
    let version = snapshot(&directory, &known, Processes::Ended, &mut |_| true).unwrap();
    assert_eq!(paths(&version.scan), ["given", "out", "result"]);
    assert_eq!(version.fault.as_ref(), saving.faults.first());
}

#[test]
fn only_files_that_are_gone_from_saved_paths_count_as_removed() {
    let (_place, directory) = directory(&["data/good=new"]);
    let given = ["data/good=1", "data/bad=2", "other=3"];
    let removed = saved(&directory, &["data"], &given).removed.unwrap();
    let read = read_removed(removed.list(), &mut |piece| Ok(removed.read(piece.hash).unwrap()));
    assert_eq!(read.unwrap(), list(&["data/bad=2"]));
    assert!(saved(&directory, &["data/good"], &given).removed.is_none());
    assert!(saved(&directory, &["data"], &["data"]).removed.is_none());
    assert!(saved(&directory, &["data"], &["data=was a file"]).removed.is_some());
}

#[test]
fn a_directory_that_is_too_deep_costs_no_other_file() {
    let (place, directory) = directory(&["out/kept=1"]);
    fs::create_dir_all(place.path().join("out").join("d/".repeat(140))).unwrap();
    let saving = saved(&directory, &["out"], &[]);
    assert!(saving.scan.list().get(&path("out/kept")).is_some());
    assert!(saving.faults.concat().contains("too deep"), "{:?}", saving.faults);
}

#[test]
fn removed_files_stay_removed_and_steps_that_disagree_are_refused() {
    /// What a step has saved and removed, and the layers that it builds on.
    type Step = (&'static [&'static str], &'static [&'static str], &'static [u32]);
    let remover: Step = (&["d/a=1"], &["d/bad=1"], &[]);
    let rows: [(&[Step], &[&str], &str); 8] = [
        (&[remover], &["d/a=1", "d/own=1"], ""),
        (&[remover, (&["d/b=1", "d/bad=1"], &[], &[])], &["d/a=1", "d/b=1", "d/own=1"], ""),
        (&[remover, (&["d/bad=2"], &[], &[])], &[], "s2 has changed files that s1 has removed: d/bad"),
        (&[remover, (&["d/bad=1"], &[], &[1])], &["d/a=1", "d/bad=1", "d/own=1"], ""),
        (&[(&["d/bad=2"], &[], &[]), (&["d"], &["d/bad=2"], &[1])], &["d/own=1"], ""),
        (&[(&["x=1"], &[], &[]), (&["x=2"], &[], &[])], &[], "s1 and s2 have saved different files: x;"),
        (&[(&["x/y=1"], &[], &[]), (&["x=2"], &[], &[])], &[], "s1 and s2 have saved different files: x/y;"),
        (&[(&["x=1"], &[], &[]), (&["x=2"], &[], &[1])], &["d/bad=1", "d/own=1", "x=2"], ""),
    ];
    for (steps, expected, refusal) in rows {
        let own = Arc::new(list(&["bad=1", "own=1"]));
        let under = path("d");
        let from = |(layer, (saved, _, builds_on)): (u32, &Step)| {
            let from =
                FilesFrom { step: format!("s{layer}"), layer, removed: Vec::new(), builds_on: builds_on.to_vec() };
            (Arc::new(list(saved)), from)
        };
        let saved: Vec<_> = (1..).zip(steps).map(from).collect();
        let mut sets = vec![Given { list: &own, under: Some(&under), from: None, removed: Vec::new() }];
        for ((set, from), (_, removed, _)) in saved.iter().zip(steps) {
            sets.push(Given { list: set, under: None, from: Some(from), removed: vec![list(removed)] });
        }
        match start(&sets) {
            Ok(start) => {
                assert_eq!((&*start.list, refusal), (&list(expected), ""), "{steps:?}");
                assert!(start.with_removed.get(&path("d/bad")).is_some());
            }
            Err(error) => assert!(!refusal.is_empty() && error.to_string().contains(refusal), "{steps:?}: {error}"),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// The kernel is the judge of where a link leads.
    #[test]
    fn every_saved_link_is_sound_or_named(targets in prop::collection::vec(
        prop::collection::vec(prop::sample::select(vec!["..", "out", "in", "f", "l", "m"]), 1..4).prop_map(|it| it.join("/")),
        4,
    )) {
        let links = ["out/l", "out/m", "in/l", "l"].into_iter().zip(&targets).map(|(link, to)| format!("{link}->{to}"));
        let lines: Vec<String> = links.chain(["f=top", "in/f=in", "out/f=out"].map(String::from)).collect();
        let (place, directory) = directory(&lines.iter().map(String::as_str).collect::<Vec<_>>());
        let saving = saved(&directory, &["out"], &[]);
        let list = saving.scan.list();
        list.check_links().unwrap();
        let named = saving.warnings.concat() + &saving.faults.concat();
        for link in ["out/l", "out/m"].into_iter().filter(|link| !named.contains(link)) {
            let real = place.path().join(link);
            if real.is_dir() {
                assert!(list.is_directory(&path(link)), "{lines:?}");
            } else {
                let content = crate::Content::of(&fs::read(real).unwrap());
                assert_eq!(list.resolve(&path(link)).and_then(crate::Entry::content), Some(&content), "{lines:?}");
            }
        }
    }
}
