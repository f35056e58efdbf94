//! Versions of workspaces: their encoding, what they keep, and how a directory is used again.

use std::fs::{self, File, FileTimes, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use proptest::prelude::{ProptestConfig, any};
use proptest::proptest;
use rustix::fs::{XattrFlags, setxattr};
use tempfile::TempDir;

use super::{Sample, any_sample, entries, list, path, sample};
use crate::job::{JobDirectory, Known, Processes, Snapshot, clear_for, snapshot, update};
use crate::{Attributes, Kind, Links, List, Piece, Root, WriteOptions, write};

const ANY_LINKS: WriteOptions = WriteOptions { replace: false, owner: None, links: Links::Any };

/// Gives the files these times, in their order.
fn with_times(list: &List, times_ns: &[i64]) -> List {
    let mut entries = list.entries().to_vec();
    let files = entries.iter_mut().filter_map(|entry| match &mut entry.kind {
        Kind::File(content) => Some(content),
        _ => None,
    });
    for (content, modified_ns) in files.zip(times_ns.iter().cycle()) {
        let mode = if content.executable { 0o700 } else { 0o600 };
        content.attributes = Some(Attributes { modified_ns: *modified_ns, mode });
    }
    List::new(entries).unwrap()
}

/// On the disk of the build, because `/tmp` may be a tmpfs, where no file counts as unchanged.
fn written(sample: &Sample) -> (TempDir, Root) {
    let place = tempfile::tempdir_in(std::env::current_exe().unwrap().parent().unwrap()).unwrap();
    let root = Root::open(place.path()).unwrap();
    write(&root, &sample.list, &ANY_LINKS, &mut sample.source()).unwrap();
    (place, root)
}

/// Also returns the bytes that were read. The job knows the directory as `/job`.
fn saved(root: &Root, known: &Known) -> (Snapshot, u64) {
    let mut read = 0;
    let mut count = |bytes| {
        read += bytes;
        true
    };
    let directory = JobDirectory::new(root.clone(), vec!["/job".into()]);
    let saved = snapshot(&directory, known, Processes::Ended, &mut count).unwrap();
    (saved, read)
}

/// Writes a version, and notes its files as a node does.
fn started(sample: &Sample) -> (TempDir, Root, Known) {
    let (place, root) = written(sample);
    let known = Known::of_written(&root, Arc::new(sample.list.clone()));
    (place, root, known)
}

fn with_time(sample: Sample) -> Sample {
    Sample { list: with_times(&sample.list, &[7]), ..sample }
}

#[test]
fn the_encoding_with_attributes_never_changes() {
    let list = with_times(&list(&["a=hi", "l->/bin"]), &[258]);
    let file = [&b"F\x01\0a\x02\0\0\0\0\0\0\0"[..], &Piece::of(b"hi").hash.0, b"\x02\x01\0\0\0\0\0\0\x80\x01"].concat();
    let expected = [&b"quorla-files-2\n\x02\0\0\0"[..], &file, b"l\x01\0l\x04\0/bin"].concat();
    assert_eq!(list.encode(), expected);
    assert_eq!(List::decode(&expected).unwrap(), list);
    let changed = |at: usize, byte: u8| [&expected[..at], &[byte], &expected[at + 1..]].concat();
    assert!(List::decode(&changed(13, b'1')).is_err(), "a list has only one encoding");
    assert!(List::decode(&changed(19 + file.len() - 1, 0x09)).is_err(), "a set has no setuid file");
}

#[test]
fn links_are_kept_wherever_they_lead_and_those_into_the_directory_become_relative() {
    let lines = ["v/bin/python->/usr/bin/python3", "up->../x", "loop->loop", "a/b/in->/job/c", "top->/job"];
    let (place, root) = written(&sample(&lines));
    let _socket = std::os::unix::net::UnixListener::bind(place.path().join("s"));
    let (saved, _) = saved(&root, &Known::default());
    let expected = entries(&[lines[0], lines[1], lines[2], "a/b/in->../../c", "top->."]);
    assert_eq!(**saved.scan.list(), List::new(expected).unwrap());
    assert_eq!(saved.warnings.len(), usize::from(place.path().join("s").exists()));
}

#[test]
fn times_of_a_clock_that_is_ahead_keep_their_order_and_are_older_than_the_next_edit() {
    let mut sample = sample(&["a=1", "b=2", "c=3", "d=4"]);
    sample.list = with_times(&sample.list, &[i64::MAX, 1_500_000_000, i64::MAX - 7, i64::MAX]);
    let (place, _) = written(&sample);
    fs::write(place.path().join("edited"), "").unwrap();
    let time = |name: &str| place.path().join(name).metadata().unwrap().modified().unwrap();
    assert_eq!(time("b"), SystemTime::UNIX_EPOCH + Duration::from_millis(1_500));
    assert!(time("b") < time("c") && time("c") < time("a") && time("a") == time("d") && time("d") < time("edited"));
}

#[test]
fn only_changed_files_are_read_also_if_their_size_and_time_are_as_before() {
    let (place, root, known) = started(&sample(&["same=123456", "edited=ab", "closed=x"]));
    assert_eq!(saved(&root, &known).1, 0);
    let edited = place.path().join("edited");
    let time = edited.metadata().unwrap().modified().unwrap();
    fs::write(&edited, "cd").unwrap();
    File::open(&edited).unwrap().set_modified(time).unwrap();
    fs::set_permissions(place.path().join("closed"), Permissions::from_mode(0o400)).unwrap();
    let (saved, read) = saved(&root, &known);
    let content = |name| saved.scan.list().get(&path(name)).unwrap().content().unwrap();
    assert_eq!(read, 3);
    assert_eq!(*content("edited").hashes, [Piece::of(b"cd").hash]);
    assert_eq!(content("closed").attributes.unwrap().mode, 0o400);
}

#[test]
fn a_directory_is_used_again_without_following_its_links_or_rewriting_equal_files() {
    let outside = tempfile::tempdir().unwrap();
    fs::write(outside.path().join("f"), "outside").unwrap();
    let link = format!("d->{}", outside.path().display());
    let (place, root, known) = started(&with_time(sample(&["same=1", "touched=2", link.as_str()])));
    let inode = place.path().join("same").metadata().unwrap().ino();
    fs::write(place.path().join("touched"), "3").unwrap();
    let wanted = with_time(sample(&["same=1", "touched=2", "d/f=4"]));
    let lacking = Sample { list: clear_for(&root, &wanted.list, &known, None).unwrap(), ..wanted };
    assert_eq!(lacking.list, with_times(&list(&["touched=2", "d/f=4"]), &[7]));
    write(&root, &lacking.list, &ANY_LINKS, &mut lacking.source()).unwrap();
    assert_eq!(place.path().join("same").metadata().unwrap().ino(), inode);
    assert_eq!(fs::read_to_string(outside.path().join("f")).unwrap(), "outside");
}

#[test]
fn a_directory_that_is_used_again_has_nothing_that_its_version_lacks() {
    let version = with_time(sample(&["a=1", "b=1", "d/read=2", "setuid=3"]));
    let (place, root, known) = started(&version);
    let at = |name: &str| place.path().join(name);
    fs::remove_file(at("b")).unwrap();
    fs::hard_link(at("a"), at("b")).unwrap();
    fs::set_permissions(at("setuid"), Permissions::from_mode(0o4600)).unwrap();
    fs::read(at("d/read")).unwrap();
    File::open(at("d")).unwrap().set_times(FileTimes::new().set_modified(SystemTime::UNIX_EPOCH)).unwrap();
    let lacking = Sample { list: clear_for(&root, &version.list, &known, None).unwrap(), ..version.clone() };
    assert_eq!(lacking.list, with_times(&list(&["a=1", "b=1", "setuid=3"]), &[7]));
    let read = at("d/read").metadata().unwrap();
    assert_eq!(read.accessed().unwrap(), read.modified().unwrap());
    assert!(at("d").metadata().unwrap().mtime() > 0);

    // Not every file system has extended attributes.
    let is_marked = setxattr(at("d"), "user.mark", b"1", XattrFlags::empty()).is_ok();
    assert_eq!(clear_for(&root, &version.list, &known, None).is_err(), is_marked);
    let (_place, root, known) = started(&version);
    assert!(clear_for(&root, &version.list, &known, Some((12_345, 12_345))).is_err(), "it has another owner");
}

#[test]
fn an_update_brings_only_the_files_that_have_changed() {
    let before = list(&["edited=1", "of_job=1", "removed_by_job=1", "both=1", "gone=1"]);
    let given = list(&["edited=2", "of_job=1", "removed_by_job=1", "both=2", "new=2", "downloaded=3"]);
    let version = with_times(&list(&["edited=1", "of_job=3", "both=3", "gone=1", "downloaded=3"]), &[7]);
    let kept = with_times(&list(&["of_job=3", "gone=1", "downloaded=3"]), &[7]);
    let expected = [kept.entries(), &entries(&["edited=2", "both=2", "new=2"])[..]].concat();
    assert_eq!(update(&version, &before, &given).unwrap(), List::new(expected).unwrap());
    assert_eq!(update(&version, &given, &given).unwrap(), version);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn any_directory_becomes_any_version(first in any_sample(), second in any_sample(), times in any::<[u32; 3]>()) {
        let times = times.map(i64::from);
        let (_place, root, known) = started(&Sample { list: with_times(&first.list, &times), ..first });
        let wanted = with_times(&second.list, &times);
        assert_eq!(List::decode(&wanted.encode()).unwrap(), wanted);
        let lacking = Sample { list: clear_for(&root, &wanted, &known, None).unwrap(), ..second };
        write(&root, &lacking.list, &ANY_LINKS, &mut lacking.source()).unwrap();
        assert_eq!(**saved(&root, &Known::default()).0.scan.list(), wanted);
    }
}
