//! The key `files`: `[SUBDIRECTORY=]PATH` for a path beside the file, or `[SUBDIRECTORY=]set:NAME` for a set in the cluster.
//!
//! Only the caller can read paths. It gives a digest for each, which replaces the path before the keys are read.

use quorla_api::{FilesDigest, FilesRef};
use serde_json::{Value, json};

use crate::mistake::{KeyLocation, Mistake};
use crate::tree::{Entry, Kind, Node};

const SET: &str = "set:";

/// Gives the digest that stands for a path, or says what is wrong with the path.
pub(crate) type Resolve<'a> = &'a mut dyn FnMut(&str) -> Result<FilesDigest, String>;

/// Replaces the paths in this table, in its `job`, and in its steps.
pub(crate) fn replace_paths(node: &mut Node, resolve: Resolve<'_>) -> Result<(), Mistake> {
    let Kind::Table(pairs) = &mut node.kind else { return Ok(()) };
    for (key, value) in pairs {
        let items = match value {
            Node { kind: Kind::List(items), .. } => items.as_mut_slice(),
            _ => std::slice::from_mut(value),
        };
        for item in items {
            match key.as_str() {
                "steps" | "job" => replace_paths(item, resolve)?,
                "files" => replace_path(item, resolve)?,
                _ => {}
            }
        }
    }
    Ok(())
}

fn replace_path(item: &mut Node, resolve: Resolve<'_>) -> Result<(), Mistake> {
    let Some((under, path)) = item.text().map(split).filter(|(_, source)| !source.starts_with(SET)) else {
        return Ok(());
    };
    let digest = if path.is_empty() { Err("name a path, such as \".\"".to_owned()) } else { resolve(path) };
    let digest = digest.map_err(|why| KeyLocation::line(item.line).below("files", item.line).wrong(why))?;
    let under = under.map_or_default(|under| format!("{under}="));
    item.kind = Kind::Text(format!("{under}{SET}{digest}"));
    Ok(())
}

/// One item as in the JSON of a job.
pub(crate) fn read(item: &Entry<'_>) -> Result<Value, Mistake> {
    if item.is_table() {
        return Ok(item.node.json());
    }
    item.parse(|text| {
        let (under, source) = split(text);
        let elsewhere = "only `quorla apply` can send a path; name a set in the cluster, as in \"set:NAME\"";
        let set: FilesRef =
            source.strip_prefix(SET).ok_or(elsewhere)?.parse().map_err(|error: quorla_api::ErrorBody| error.message)?;
        Ok(json!({"set": set, "under": under}))
    })
}

/// The opposite of [`read`].
pub(crate) fn write(item: &Value) -> Value {
    let mut item = item.clone();
    if let Some(fields) = item.as_object_mut() {
        fields.retain(|name, value| name != "partial" || *value == true);
    }
    match (item["set"].as_str(), &item["under"], &item["partial"]) {
        (Some(set), Value::Null, Value::Null) => format!("{SET}{set}").into(),
        _ => item,
    }
}

/// The subdirectory and the source. A text that begins like a path is a path, so `./year=2027` can be a directory.
fn split(text: &str) -> (Option<&str>, &str) {
    let is_path = ["/", "./", "../"].iter().any(|start| text.starts_with(start));
    text.split_once('=').filter(|_| !is_path).map_or((None, text), |(under, source)| (Some(under), source))
}
