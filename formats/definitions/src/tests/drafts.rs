//! Changes to a draft touch only what they name.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::{any, prop};
use proptest::sample::Index;
use quorla_api::{Definition, JobRequest};
use serde_json::{Value, json};

use super::{accepted, for_all};
use crate::{After, Draft, Setting};

const TABLES: &str = r#"# The nightly build.
name = "d"
timeout = "1h" # for each step

[[steps]]
name = "a"
command = ["a"]

[steps.env]
OF = "a"

# It is slow.
[[steps]]
name = "b"
command = ["b"]
retry.jitter_percent = 0

[[steps]]
name = "c"
function = "c@1"
after = []

[steps.labels]
of = "c"

[[steps]]
name = "end"
command = ["end"]
when = "end"

[params]
region = "eu"
"#;

const INLINE: &str = r#"# The nightly build.
name = "d"
timeout = "1h" # for each step
steps = [
  { name = "a", command = ["a"], env = { OF = "a" } },
  { name = "b", command = ["b"], retry.jitter_percent = 0 },
  { name = "c", function = "c@1", after = [], labels = { of = "c" } },
  { name = "end", command = ["end"], when = "end" },
]
params = { region = "eu" }
"#;

type StepDependencies = BTreeMap<String, BTreeSet<String>>;

fn awaited(definition: &Definition) -> StepDependencies {
    let name = |position: usize| definition.steps[position].name.clone();
    (0..).zip(definition.awaited()).map(|(at, all)| (name(at), all.into_iter().map(name).collect())).collect()
}

fn jobs(definition: &Definition) -> BTreeMap<String, JobRequest> {
    definition.steps.iter().map(|step| (step.name.clone(), step.job.clone())).collect()
}

/// Makes one change, and checks what the steps wait for afterwards.
fn change(draft: &mut Draft, kind: u8, one: &str, other: &str) {
    let before = accepted(&draft.to_string());
    let mut waits = awaited(&before);
    let mut kept = jobs(&before);
    match kind {
        0 => {
            let new = draft.add_step(After::Step(one)).unwrap();
            draft.set(Some(&new), "command", json!([new])).unwrap();
            let after = accepted(&draft.to_string());
            assert_eq!(awaited(&after)[&new], waits[one].iter().cloned().chain([one.to_owned()]).collect());
            kept.insert(new.clone(), jobs(&after)[&new].clone());
            waits = awaited(&after);
        }
        1 if before.steps.len() > 1 => {
            draft.remove_step(one).unwrap();
            kept.remove(one);
            waits.remove(one);
            waits.values_mut().for_each(|all| all.retain(|name| name != one));
        }
        2 if one == other || waits[one].contains(other) => assert!(draft.connect(one, other).is_err()),
        2 => {
            draft.connect(one, other).unwrap();
            let added: Vec<String> = waits[one].iter().cloned().chain([one.to_owned()]).collect();
            let behind = waits.iter_mut().filter(|(name, all)| *name == other || all.contains(other));
            behind.for_each(|(_, all)| all.extend(added.clone()));
        }
        _ => {
            draft.disconnect(one, other).unwrap();
            let after = accepted(&draft.to_string());
            let position = |name: &str| after.steps.iter().position(|step| step.name == name).unwrap();
            assert!(!crate::links(&after)[position(other)].contains(&position(one)));
            waits = awaited(&after);
        }
    }
    let text = draft.to_string();
    let after = accepted(&text);
    assert_eq!((awaited(&after), jobs(&after)), (waits, kept), "{text}");
    assert_eq!(awaited(&draft.sketch()), awaited(&after), "{text}");
    assert_eq!((after.params, after.job), (before.params, before.job), "{text}");
    assert!(text.starts_with("# The nightly build.\n") && text.contains("\"1h\" # for each step\n"), "{text}");
}

#[test]
fn random_changes_keep_all_other_keys_and_dependencies() {
    let changes = prop::collection::vec((0..4_u8, any::<Index>(), any::<Index>()), 1..10);
    for_all(60, &(prop::sample::select(vec![TABLES, INLINE]), changes), |(text, changes)| {
        let mut draft = Draft::parse(text).unwrap();
        for (kind, one, other) in changes {
            let names = draft.names();
            change(&mut draft, kind, &names[one.index(names.len())], &names[other.index(names.len())]);
            draft = Draft::parse(&draft.to_string()).unwrap();
        }
    });
}

#[test]
fn a_change_rewrites_only_its_own_value() {
    let mut draft = Draft::parse(INLINE).unwrap();
    draft.set(None, "timeout", json!("2h")).unwrap();
    draft.set(Some("end"), "if.step", json!("a")).unwrap();
    draft.set(Some("end"), "if.equals", json!("say \"yes\"")).unwrap();
    draft.set(Some("c"), "labels", Value::Null).unwrap();
    draft.rename_step("a", "first").unwrap();
    let expected = (INLINE.replace("1h", "2h").replace("name = \"a\"", "name = \"first\""))
        .replace(", labels = { of = \"c\" }", "")
        .replace("when = \"end\"", "when = \"end\", if = { step = \"first\", equals = 'say \"yes\"' }");
    assert_eq!(draft.to_string(), expected);
    assert_eq!(draft.setting(Some("b"), "retry.jitter_percent"), Setting::Text("0".into()));
    assert_eq!((&draft.lines()["b"], &Draft::parse(TABLES).unwrap().lines()["a"]), (&(6..=6), &(5..=10)));

    assert!(draft.remove_step("first").unwrap_err().contains("end names it in `if`"));
    assert!(draft.rename_step("b", "c").is_err() && draft.rename_step("b", "no name").is_err());
    assert_eq!(draft.to_string(), expected);
}

#[test]
fn a_step_that_is_added_to_a_stored_definition_gets_its_defaults() {
    let text = r#"
        name = "d"
        files = "set:code"
        timeout = "1h"
        steps = [
          { name = "a", command = ["x"], attempts = 2 },
          { name = "b", command = ["x"], attempts = 2, timeout = "5m" },
          { name = "c", command = ["y"] },
        ]
    "#;
    let stored = accepted(text);
    let mut draft = Draft::parse(&crate::as_file(&stored).unwrap()).unwrap();
    assert_eq!(accepted(&draft.to_string()), stored);
    let new = draft.add_step(After::All).unwrap();
    draft.set(Some(&new), "command", json!(["y"])).unwrap();
    assert_eq!(accepted(&draft.to_string()).steps[3].job, stored.steps[2].job, "{draft}");
}

#[test]
fn a_default_is_found_beside_the_values_that_steps_have_of_their_own() {
    let text = r#"
        name = "d"
        secrets = { PAY = "test" }
        timeout = "1h"
        steps = [
          { name = "a", command = ["a"], timeout = "5m", secrets = { MAIL = "mail" } },
          { name = "b", command = ["b"] },
          { name = "c", command = ["c"] },
        ]
    "#;
    let stored = accepted(text);
    let mut draft = Draft::parse(&crate::as_file(&stored).unwrap()).unwrap();
    draft.set(None, "secrets.PAY", json!("live")).unwrap();
    assert_eq!(accepted(&draft.to_string()), accepted(&text.replace("test", "live")), "{draft}");
    let new = draft.add_step(After::All).unwrap();
    draft.set(Some(&new), "command", json!(["c"])).unwrap();
    let next = accepted(&draft.to_string());
    assert_eq!(next.steps[3].job, next.steps[2].job, "{draft}");
    assert!(crate::keys_that_new_steps_lack(&stored, &next).is_empty());
}

#[test]
fn a_new_step_that_lacks_what_all_others_have_is_named() {
    let steps = "{ name = 'a', command = ['a'], timeout = '5m' }, { name = 'b', command = ['b'], timeout = '1h' }";
    let stored = accepted(&format!("name = 'd'\nsteps = [{steps}]"));
    let next = accepted(&format!("name = 'd'\nsteps = [{steps}, {{ name = 'c', command = ['c'] }}]"));
    assert_eq!(crate::keys_that_new_steps_lack(&stored, &next), [("c".to_owned(), vec!["timeout".to_owned()])]);
}

#[test]
fn the_program_of_a_file_becomes_its_first_step() {
    let mut draft = Draft::parse("name = 'd'\ncommand = ['x', '{}']\ntasks = '1-3'\nattempts = 2\n").unwrap();
    let before = accepted(&draft.to_string());
    let new = draft.add_step(After::All).unwrap();
    draft.set(Some(&new), "command", json!(["y"])).unwrap();
    let after = accepted(&draft.to_string());
    assert_eq!((&after.steps[0], after.awaited()[1].len()), (&before.steps[0], 1));
}
