//! Archives: our own, those of the program `tar`, and invalid ones.

use std::collections::HashSet;
use std::io::{self, Read as _, Write as _};
use std::process::Command;

use proptest::prelude::{ProptestConfig, any, prop};
use proptest::proptest;
use tar::{EntryType, Header};

use super::{Sample, any_sample, list, sample};
use crate::{Error, Links, List, Root, ScanOptions, from_tar, scan, to_tar};

fn packed(sample: &Sample) -> Vec<u8> {
    let mut archive = Vec::new();
    to_tar(&sample.list, &mut sample.source(), &mut archive).unwrap();
    archive
}

/// Also checks that exactly the pieces of the list arrive.
fn unpacked(archive: &[u8], links: Links) -> Result<List, Error> {
    let mut arrived = HashSet::new();
    let (list, _) = from_tar(archive, links, &mut |piece, bytes| {
        assert!(piece.matches(bytes));
        arrived.insert(piece);
        Ok(())
    })?;
    assert_eq!(arrived, list.pieces().collect::<HashSet<_>>());
    Ok(list)
}

fn header(name: &str, kind: EntryType, target: &str, bytes: u64) -> Vec<u8> {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_link_name_literal(target).unwrap();
    header.set_entry_type(kind);
    header.set_mode(0o644);
    header.set_size(bytes);
    header.set_cksum();
    header.as_bytes().to_vec()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_set_survives_its_archive_and_a_cut_is_noticed(sample in any_sample(), at in any::<prop::sample::Index>()) {
        let archive = packed(&sample);
        assert_eq!(unpacked(&archive, Links::Any).unwrap(), sample.list);
        let cut = at.index(archive.len() - 512);
        for cut in [cut, cut / 512 * 512] {
            assert!(unpacked(&archive[..cut], Links::Any).is_err(), "{cut}");
        }
    }
}

#[test]
fn the_program_tar_agrees_in_both_directions() {
    let directory = tempfile::tempdir().unwrap();
    let long = format!("{}/{}=1", "d".repeat(200), "f".repeat(200));
    let ours = sample(&[&long, "a b=2", "link->./a b", "empty"]);
    std::fs::write(directory.path().join("ours.tar"), packed(&ours)).unwrap();
    let run = |script: &str| {
        let output = Command::new("sh").args(["-ec", script]).current_dir(directory.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        output.stdout
    };
    let on_disk = || {
        let scan = scan(&Root::open(&directory.path().join("x")).unwrap(), &ScanOptions::default(), &mut |_| true);
        List::clone(scan.unwrap().list())
    };
    run("mkdir x; tar -xf ours.tar -C x");
    assert_eq!(on_disk(), ours.list);
    run("cd x; ln 'a b' hard; truncate -s 3M sparse; echo end >> sparse; chmod +x sparse");
    for flags in ["--format=gnu --sparse", "--format=pax", "--sparse -z"] {
        assert_eq!(unpacked(&run(&format!("tar -c {flags} -C x .")), Links::Inside).unwrap(), on_disk(), "{flags}");
    }
    let refused = unpacked(&run("tar -c --format=pax --sparse -C x ."), Links::Inside).unwrap_err();
    assert!(refused.to_string().contains("sparse"), "{refused}");
}

#[test]
fn an_invalid_archive_is_refused_by_name() {
    let file = |name| header(name, EntryType::Regular, "", 0);
    let link = |name, target| header(name, EntryType::Symlink, target, 0);
    for (members, said) in [
        (vec![file("../x")], "../x"),
        (vec![file("/etc/x")], "absolute"),
        (vec![link("up", "..")], "leaves"),
        (vec![link("a", "b"), file("a/x")], "\"a/x\" is beneath a link"),
        (vec![header("h", EntryType::Link, "none", 0)], "\"h\" is a hard link"),
        (vec![header("null", EntryType::Char, "", 0)], "a device"),
        (vec![header("huge", EntryType::Regular, "", 1 << 40)], "SET_BYTES_MAX"),
        (vec![file("a"), vec![0; 1024], file("b")], "follows its end"),
        (vec![b"this is no archive".to_vec()], "tar archive"),
    ] {
        let error = unpacked(&[members.concat(), vec![0; 1024]].concat(), Links::Inside).unwrap_err();
        assert!(error.is_refusal() && error.to_string().contains(said), "{said}: {error}");
    }
    let image = [link("sh", "/bin/dash"), vec![0; 1024]].concat();
    assert_eq!(unpacked(&image, Links::Any).unwrap(), list(&["sh->/bin/dash"]));

    let long_name = header("././@LongLink", EntryType::GNULongName, "", 1 << 32);
    let endless = long_name.as_slice().chain(io::repeat(b'n'));
    assert!(from_tar(endless, Links::Inside, &mut |_, _| Ok(())).unwrap_err().to_string().contains("too long"));
}

#[test]
fn a_wrong_checksum_of_gzip_is_noticed() {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(&packed(&sample(&["a=1"]))).unwrap();
    let mut archive = encoder.finish().unwrap();
    assert_eq!(unpacked(&archive, Links::Inside).unwrap(), list(&["a=1"]));
    let checksum = archive.len() - 8;
    archive[checksum] ^= 1;
    assert!(unpacked(&archive, Links::Inside).is_err());
}
