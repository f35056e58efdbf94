//! Configurations that a release accepted are accepted, from a file and from the environment, after the upgrade steps.

use quorla_node::config::{Config, Sources};
use toml::{Table, Value};

use super::files_of_releases;

#[test]
fn configurations_of_released_versions_are_accepted() {
    for file in files_of_releases("config") {
        let name = file.display().to_string();
        let settings: Table = std::fs::read_to_string(&file).unwrap().parse().unwrap();
        let upgraded = || Sources { overrides: upgrade_steps(&settings), ..Sources::default() };
        let from_file = Config::load(&Sources { file: Some(file), ..upgraded() });
        let from_file =
            from_file.unwrap_or_else(|problems| panic!("{name} was valid when it was released: {problems}"));
        let from_environment = Config::load(&Sources { environment: variables(&settings), ..upgraded() });
        let from_environment = from_environment.unwrap_or_else(|problems| panic!("{name} as variables: {problems}"));
        assert_eq!(from_environment, from_file, "{name} means the same as variables");
    }
}

/// The settings that CHANGELOG.md tells users of this configuration to add.
fn upgrade_steps(settings: &Table) -> Vec<(String, String)> {
    let is_needed = settings.contains_key("encryption") && settings.contains_key("archive");
    is_needed.then(|| ("archive.encryption".to_owned(), "none".to_owned())).into_iter().collect()
}

/// `QUORLA__SECTION__KEY` for each key.
fn variables(settings: &Table) -> Vec<(String, String)> {
    let sections = settings.iter().map(|(section, keys)| (section, keys.as_table().unwrap()));
    let keys = sections.flat_map(|(section, keys)| keys.iter().map(move |(key, value)| (section, key, value)));
    keys.map(|(section, key, value)| (format!("QUORLA__{section}__{key}").to_uppercase(), text(value))).collect()
}

/// A value as a variable has it.
fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(","),
        Value::Table(pairs) => {
            pairs.iter().map(|(name, value)| format!("{name}={}", text(value))).collect::<Vec<_>>().join(",")
        }
        other => other.to_string(),
    }
}
