//! Tests of definition files, from their bytes to the definition and back.

mod data;
mod drafts;
mod meaning;
mod mistakes;
mod overlays;
mod random;
mod services;
mod values;

use proptest::prelude::{ProptestConfig, Strategy};
use proptest::test_runner::{RngSeed, TestRunner};
use quorla_api::{Definition, FilesDigest};

use crate::read::{STEP_KEYS, TOP_KEYS};
use crate::{keys, read_definition_with};

const NIGHTLY: &str = include_str!("../../../tests/cluster/apply/nightly.toml");
const BUILD: &str = include_str!("../../../tests/cluster/apply/build.toml");
const REFERENCE: &str = include_str!("../../../docs/reference/definition-files.md");
const PIPELINES: &str = include_str!("../../../docs/reference/pipelines.md");
const SEED: u64 = 20_270_131;

/// Checks random values. `PROPTEST_RNG_SEED` replaces the seed.
fn for_all<S: Strategy>(cases: u32, strategy: &S, check: impl Fn(S::Value)) {
    let mut config = ProptestConfig { cases, failure_persistence: None, ..ProptestConfig::default() };
    if config.rng_seed == RngSeed::Random {
        config.rng_seed = RngSeed::Fixed(SEED);
    }
    println!("seed: {:?}", config.rng_seed);
    let outcome = TestRunner::new(config).run(strategy, |value| {
        check(value);
        Ok(())
    });
    outcome.unwrap();
}

#[track_caller]
fn accepted(text: &str) -> Definition {
    let mut resolve = |path: &str| Ok(FilesDigest([u8::try_from(path.len()).unwrap_or(0); 32]));
    read_definition_with(text.as_bytes(), None, &mut resolve)
        .unwrap_or_else(|mistake| panic!("{mistake}\n{text}"))
        .definition
}

/// The code blocks of a page that are in this language.
fn blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    page.split("```").skip(1).step_by(2).filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}

#[test]
fn the_examples_of_the_docs_are_accepted() {
    let of_manual = blocks(PIPELINES, "toml").into_iter().filter(|block| block.starts_with("name =")).collect();
    let of_reference = ["toml", "yaml", "json"].map(|language| blocks(REFERENCE, language));
    for examples in of_reference.into_iter().chain([of_manual]) {
        assert!(!examples.is_empty());
        let is_overlay = |example: &&str| example.contains("\nunset =");
        examples.into_iter().filter(|example| !is_overlay(example)).for_each(|example| drop(accepted(example)));
    }
}

#[test]
fn the_schema_describes_every_key() {
    let schema = crate::schema();
    let top = &schema["properties"];
    let step = &top["steps"]["items"]["properties"];
    let of_job = keys::all().map(|key| (key, &schema["definitions"][key]));
    let others = TOP_KEYS.map(|key| (key, &top[key])).into_iter().chain(STEP_KEYS.map(|key| (key, &step[key])));
    let condition = &step["if"]["properties"];
    let price = &top["models"]["anyOf"][0]["additionalProperties"]["anyOf"][0]["properties"]["price"]["properties"];
    let tests = crate::read::TESTS.map(|key| (key, &condition[key]));
    let prices = crate::models::PRICE_KEYS.map(|key| (key, &price[key]));
    for (key, described) in of_job.chain(others).chain(tests).chain(prices).filter(|(key, _)| *key != "job") {
        assert!(described["description"].as_str().is_some_and(|text| text.len() > 5), "{key}: {described}");
    }
}

#[test]
fn each_example_in_the_table_of_keys_changes_the_job() {
    let (_, section) = REFERENCE.split_once("\n## Examples of values").unwrap();
    let rows: Vec<Vec<&str>> =
        section.lines().filter(|line| line.starts_with("| `")).map(|row| row.split('|').collect()).collect();
    assert!(rows.len() > 20);
    for cells in rows {
        for key in cells[1].split('`').skip(1).step_by(2) {
            let program = if ["command", "function"].contains(&key) { "" } else { "command = ['true']" };
            let needed = match key {
                "allow_functions" => "network = 'cluster'",
                "debounce" | "replace" => "key = 'k'",
                "unique" => "on = { every = '1h' }",
                "notify_format" | "notify_on" => "notify = 'https://example.com/'",
                _ => "",
            };
            let text = format!("name = 'a'\n{needed}\n{program}\n{key} = {}", cells[2].trim_matches([' ', '`']));
            assert_ne!(accepted(&text), accepted(&format!("name = 'a'\n{needed}\ncommand = ['true']")), "{key}");
        }
    }
}
