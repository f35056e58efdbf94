//! What the tests of this crate share: sets that are written down or drawn at random, with their pieces.

mod archives;
mod directories;
#[cfg(target_os = "linux")]
mod jobs;
mod lists;
#[cfg(target_os = "linux")]
mod times;
#[cfg(target_os = "linux")]
mod workspaces;

use std::collections::HashMap;
use std::io;

use bytes::Bytes;
use proptest::prelude::{Just, Strategy, any, prop};
use proptest::prop_oneof;
use quorla_api::limits::PIECE_BYTES_MAX;

use crate::merge::Tree;
use crate::{Content, Entry, Kind, Links, List, Overlap, Piece, SetPath};

/// A set with its content.
#[derive(Clone, Debug)]
struct Sample {
    list: List,
    files: Vec<Vec<u8>>,
}

impl Sample {
    /// Insists on the order that the callers of `write` and `to_tar` rely on.
    fn source(&self) -> impl FnMut(Piece) -> io::Result<Bytes> {
        let parts = self.files.iter().flat_map(|file| file.chunks(PIECE_BYTES_MAX));
        let stored: HashMap<Piece, &[u8]> = parts.map(|part| (Piece::of(part), part)).collect();
        let mut expected = self.list.pieces();
        move |piece| {
            assert_eq!(expected.next(), Some(piece));
            Ok(Bytes::copy_from_slice(stored[&piece]))
        }
    }
}

fn path(text: &str) -> SetPath {
    SetPath::new(text).unwrap()
}

/// `a=text` is a file, `a->b` a link, and `a` a directory.
fn entries(lines: &[&str]) -> Vec<Entry> {
    let entry = |line: &&str| match (line.split_once("->"), line.split_once('=')) {
        (Some((link, target)), _) => Entry { path: path(link), kind: Kind::Link(target.as_bytes().into()) },
        (_, Some((file, text))) => Entry { path: path(file), kind: Kind::File(Content::of(text.as_bytes())) },
        _ => Entry { path: path(line), kind: Kind::Directory },
    };
    lines.iter().map(entry).collect()
}

fn list(lines: &[&str]) -> List {
    List::new(entries(lines)).unwrap()
}

fn sample(lines: &[&str]) -> Sample {
    let files = lines.iter().filter_map(|line| Some(line.split_once('=')?.1.as_bytes().to_vec()));
    Sample { list: list(lines), files: files.collect() }
}

fn any_path() -> impl Strategy<Value = SetPath> {
    let odd = [&b"a"[..], b"a b", b"a-", b"a.b", b"\xc3\xa9", b"e\xcc\x81", b"\xff", b"\n", b"...", &[b'n'; 255]];
    let name = prop::sample::select(odd.map(<[u8]>::to_vec).to_vec());
    prop::collection::vec(name, 1..4).prop_map(|names| SetPath::new(names.join(&b'/')).unwrap())
}

/// Mostly small. The large ones end near the end of a piece, and have holes.
fn any_bytes() -> impl Strategy<Value = Vec<u8>> {
    let large = (1..3_usize, 0..3_usize, prop::collection::vec(any::<prop::sample::Index>(), 0..3));
    let large = large.prop_map(|(pieces, beyond, marks)| {
        let mut bytes = vec![0; pieces * PIECE_BYTES_MAX + beyond - 1];
        for mark in marks {
            *mark.get_mut(&mut bytes) = 1;
        }
        bytes
    });
    prop_oneof![8 => prop::collection::vec(any::<u8>(), 0..20), 1 => large]
}

/// Its links may lead anywhere.
fn any_sample() -> impl Strategy<Value = Sample> {
    let target = prop::sample::select(["a", "./a//b/", "../a", "/etc", "."].map(str::to_owned).to_vec());
    let kind = prop_oneof![
        4 => (any_bytes(), any::<bool>())
            .prop_map(|(bytes, executable)| (Kind::File(Content { executable, ..Content::of(&bytes) }), bytes)),
        1 => (target, 1..40_usize).prop_map(|(target, times)| (Kind::Link(target.repeat(times).as_bytes().into()), Vec::new())),
        1 => Just((Kind::Directory, Vec::new())),
    ];
    prop::collection::vec((any_path(), kind), 0..8).prop_map(|drawn| {
        let mut tree = Tree::default();
        let mut files = Vec::new();
        for (path, (kind, bytes)) in drawn {
            tree.insert(path, kind, Overlap::LaterWins).unwrap();
            files.push(bytes);
        }
        Sample { list: tree.into_list(Links::Any).unwrap(), files }
    })
}
