//! Definition files: reads TOML, YAML or JSON into a checked definition, writes a definition as TOML, and compares two.
//!
//! ```text
//! bytes -> syntax -> tree -> read (trigger, settings, keys, value) -> Definition -> write -> changes
//! ```
//!
//! `overlay` merges two trees before they are read, `schema` describes the keys for editors, and `draft` changes the text of a
//! file for the console's editor.
//!
//! It opens no file, reads neither the environment nor the clock, and prints nothing. So a file means the same on the command
//! line and on a node. A [`Mistake`] has its line and its key; the caller adds the name of the file.
//!
//! Each field of a job's JSON is a key without any code here. A key that is written differently, such as `timeout = "10m"`,
//! is one row of `FLAGS` in `keys.rs`, which both reading and writing use.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod changes;
mod draft;
mod files;
mod keys;
mod mistake;
mod models;
mod overlay;
mod overrides;
mod read;
mod route;
mod schema;
mod service;
mod settings;
mod syntax;
#[cfg(test)]
mod tests;
mod tree;
mod trigger;
pub mod value;
mod write;

pub use changes::{Change, applied_changes, changes, keys_that_new_steps_lack};
pub use draft::{After, Draft, Setting, links};
pub use mistake::{KeyLocation, Mistake};
pub use overlay::DefinitionFile;
pub use overrides::StepOverrides;
pub use read::{Parsed, read_definition, read_definition_with, read_job};
pub use schema::{overlay_schema, schema};
pub use syntax::Format;
pub use write::{as_file, as_toml};
