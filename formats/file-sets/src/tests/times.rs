//! The times that travel beside a set, and the order in which a job finds its files (R161).

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use proptest::prelude::{any, prop};
use proptest::proptest;

use super::{Sample, list, path, sample};
use crate::job::{self, JobDirectory};
use crate::{Layer, Links, List, Overlap, Root, ScanOptions, Times, WriteOptions, from_tar, merge, scan};

fn times_of(list: &List, encoded: &[u8]) -> Times {
    let mut times = Times::default();
    assert!(times.add(Layer { list, under: None }, encoded));
    times
}

/// The paths of the files in a directory, the oldest first. No two have the same time.
fn by_age(directory: &Path, list: &List) -> Vec<String> {
    let time = |name: &String| directory.join(name).metadata().unwrap().modified().unwrap();
    let mut names: Vec<String> = list.entries().iter().map(|entry| entry.path.to_string()).collect();
    names.sort_by_key(time);
    assert!(names.is_sorted_by(|older, newer| time(older) < time(newer)), "{names:?}");
    names
}

#[test]
fn the_encoding_never_changes() {
    let list = list(&["a=1", "b->a", "c=1", "d=1", "e=1"]);
    let mut times = Times::default();
    [("a", 300), ("c", 299), ("d", 299)].into_iter().for_each(|(name, time_us)| times.note(path(name), time_us));
    assert_eq!(times.encode(&list).unwrap(), [0xd8, 0x04, 1, 0, 4], "a file without a time is the newest");
    assert_eq!(Times::default().encode(&list), None);
    for wrong in [&[][..], &[0, 0, 0], &[0; 5], &[0, 0, 0, 0x80], &[1, 0, 0, 0], &[0xff; 40]] {
        assert!(!times.add(Layer { list: &list, under: None }, wrong), "{wrong:?}");
    }
}

#[test]
fn files_keep_their_order_through_an_upload_a_job_and_its_save_and_their_digest_whatever_their_times() {
    let sample = sample(&["a=1", "b=2", "c=3"]);
    let home = tempfile::tempdir().unwrap();
    let root = Root::open(home.path()).unwrap();
    crate::write(&root, &sample.list, &WriteOptions::default(), &mut sample.source()).unwrap();
    for (name, seconds) in [("b", 1), ("c", 2), ("a", 3)] {
        let file = File::open(home.path().join(name)).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)).unwrap();
    }
    let mut found = scan(&root, &ScanOptions::default(), &mut |_| true).unwrap();
    for _ in 0..2 {
        assert_eq!(**found.list(), sample.list);
        let place = tempfile::tempdir().unwrap();
        let root = Root::open(place.path()).unwrap();
        let ordered = times_of(&sample.list, found.times().unwrap()).order(&sample.list);
        job::write(&root, &ordered, &WriteOptions::default(), &mut sample.source()).unwrap();
        assert_eq!(by_age(place.path(), &sample.list), ["b", "c", "a"]);
        let time = |name: &str| place.path().join(name).metadata().unwrap().modified().unwrap();
        fs::write(place.path().join("edited"), "").unwrap();
        assert!(time("b") > SystemTime::UNIX_EPOCH + Duration::from_secs(3) && time("a") < time("edited"));
        fs::remove_file(place.path().join("edited")).unwrap();
        found = job::save(&JobDirectory::new(root, Vec::new()), &[], &List::default(), &mut |_| true).unwrap().scan;
    }
}

#[test]
fn the_files_of_several_sets_are_ordered_together() {
    let under = path("out");
    let lists = [list(&["m.c=1", "z.c=2"]), list(&["m.o=3"]), list(&["a=4"])];
    let layers = [
        Layer { list: &lists[0], under: None },
        Layer { list: &lists[1], under: Some(&under) },
        Layer { list: &lists[2], under: None },
    ];
    let mut times = Times::default();
    // 9 and 2; 5; and none.
    for (layer, encoded) in layers.into_iter().zip([&[18, 13][..], &[10], &[]]) {
        times.add(layer, encoded);
    }
    let merged = merge(&layers, Overlap::LaterWins, Links::Inside).unwrap();
    let all = Sample { list: times.order(&merged), ..sample(&["1=1", "2=2", "3=3", "4=4"]) };
    let place = tempfile::tempdir().unwrap();
    job::write(&Root::open(place.path()).unwrap(), &all.list, &WriteOptions::default(), &mut all.source()).unwrap();
    assert_eq!(by_age(place.path(), &merged), ["z.c", "out/m.o", "m.c", "a"]);
}

#[test]
fn an_archive_has_the_times_of_its_members() {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, seconds) in [("a", 2), ("b", 1)] {
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o644);
        header.set_size(0);
        header.set_mtime(seconds);
        archive.append_data(&mut header, name, std::io::empty()).unwrap();
    }
    let (_, times) = from_tar(&archive.into_inner().unwrap()[..], Links::Inside, &mut |_, _| Ok(())).unwrap();
    let mut expected = Times::default();
    expected.note(path("a"), 2_000_000);
    expected.note(path("b"), 1_000_000);
    assert_eq!(times, expected);
}

proptest! {
    #[test]
    fn any_times_survive_their_encoding(drawn in any::<[i64; 3]>(), bytes in prop::collection::vec(any::<u8>(), 0..30)) {
        let list = list(&["a=1", "b=2", "c=3"]);
        let mut times = Times::default();
        for (entry, time_us) in list.entries().iter().zip(drawn) {
            times.note(entry.path.clone(), time_us >> (time_us & 63));
        }
        assert_eq!(times_of(&list, &times.encode(&list).unwrap()), times);
        times.add(Layer { list: &list, under: None }, &bytes);
    }
}
