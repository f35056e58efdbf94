//! File sets: unchangeable directories that are named by the digest of their content.
//!
//! A set is a [`List`] of files, links and empty directories, and the [`Piece`]s into which its files are cut. [`scan()`]
//! makes one from a directory and [`write()`] makes a directory from one; [`from_tar`] and [`to_tar`] do the same with
//! archives, and [`merge()`] joins several sets. The [`Times`] of its files travel beside it.
//!
//! All functions block. They keep one piece of content in memory at a time, and know nothing of where pieces are stored.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod archive;
mod batch;
mod compare;
mod credentials;
mod encoding;
mod entry;
mod error;
mod inside;
#[doc(hidden)]
pub mod job;
mod links;
mod list;
mod merge;
mod other_systems;
mod path;
mod pattern;
mod read;
mod root;
mod rules;
mod scan;
mod times;
mod walk;
mod write;

pub use archive::{Sink, from_tar, to_tar, write_content};
pub use batch::{batches, read_ahead};
pub use compare::{Comparison, compare};
pub use entry::{Attributes, Content, Entry, Kind, Part, Piece, Source};
pub use error::Error;
pub use links::Links;
pub use list::List;
pub use merge::{Layer, Overlap, Tree, merge};
pub use other_systems::check_names;
pub use path::SetPath;
pub use root::Root;
pub use rules::Skipped;
pub use scan::{Scan, ScanOptions, paths_to_scan, scan};
pub use times::Times;
pub use write::{WriteOptions, write};

#[cfg(test)]
mod tests;
