//! What the command line adds to definition files: directories, warnings, and flags that mean the same as keys.

use clap::{Args as _, FromArgMatches as _};
use quorla_client::Definition;
use quorla_definitions::read_definition_with;

use super::{EXAMPLES, files, relative_program};
use crate::job::request::RequestFlags;
use crate::output::Output;

#[track_caller]
fn accepted(text: &str) -> Definition {
    let mut resolve = |_: &str| Ok(quorla_client::FilesDigest([0; 32]));
    read_definition_with(text.as_bytes(), None, &mut resolve)
        .unwrap_or_else(|mistake| panic!("{mistake}\n{text}"))
        .definition
}

#[test]
fn the_example_of_the_help_is_accepted() {
    let example = EXAMPLES.split("\n\n").find_map(|part| Some(&part[part.find("  name =")?..])).unwrap();
    assert_eq!(accepted(example).steps.len(), 3);
}

/// A new flag fails this test until it is a key too.
#[test]
fn each_flag_of_a_job_is_a_key_with_the_same_meaning() {
    let values = ["7", "7s", "7KiB", "7MiB", "0.25", "/srv", "never", "usr1", "gpu=2", "https://example.com/"];
    let flags = RequestFlags::augment_args(clap::Command::new("submit"));
    let names = flags.get_arguments().filter_map(clap::Arg::get_long);
    let without_key = ["files", "no-ignore", "partial", "save", "name", "delay", "idempotency-key"];
    for flag in names.filter(|flag| !without_key.contains(flag)) {
        let is_switch = ["no-cache", "replace", "sandbox", "openai", "anthropic"].contains(&flag);
        let needed = match flag {
            "debounce" | "replace" => Some("key=k"),
            "workspace-files" => Some("workspace=w"),
            "allow-functions" => Some("network=cluster"),
            "notify-format" | "notify-on" => Some("notify=https://example.com/"),
            _ => None,
        };
        let job_with = |value: &str| {
            let given = if is_switch { format!("--{flag}") } else { format!("--{flag}={value}") };
            let words = ["submit".to_owned(), given].into_iter().chain(needed.map(|other| format!("--{other}")));
            let matches = flags.clone().try_get_matches_from(words).ok()?;
            let job = RequestFlags::from_arg_matches(&matches).unwrap().request(vec!["true".into()], 0).ok()?;
            job.check().is_ok().then_some(job)
        };
        let is_table = ["env", "label", "secret", "resource"].contains(&flag);
        let fitting: &[&str] = match flag {
            "working-directory" => &["/srv"],
            "notify-format" => &["teams"],
            "notify-on" => &["failure"],
            "network" => &["none", "host", "cluster", "a.example,b.example:22"],
            "image" => &["python:3.12"],
            "workspace-files" => &["update", "initial"],
            "seccomp" | "unique" => &["true", "false"],
            _ if is_table => &["gpu=2"],
            _ if is_switch => &["true"],
            _ => &values,
        };
        let jobs: Vec<_> = fitting.iter().filter_map(|value| Some((*value, job_with(value)?))).collect();
        assert!(!jobs.is_empty(), "--{flag} accepts none of the values");
        for (value, job) in jobs {
            let value = if is_table { "{gpu: 2}" } else { value };
            let trigger = if flag == "unique" { "on: {every: 1h}" } else { "" };
            let other = needed.unwrap_or(trigger).replace('=', ": ");
            let text = format!("name: a\n{other}\ncommand: [true]\n{}: {value}", flag.replace('-', "_"));
            assert_eq!(accepted(&text).job, job, "{text}");
        }
    }
}

#[test]
fn a_relative_program_without_a_directory_gets_a_warning() {
    let warns = |keys: &str| relative_program(&accepted(&format!("name: a\n{keys}"))).is_some();
    assert!(warns("command: [./x]") && warns("steps: [{name: b, command: [bin/x]}]"));
    assert!(!warns("command: [x]") && !warns("command: [./x]\nworking_directory: /srv"));
}

#[test]
fn each_wrong_file_of_a_directory_is_reported() {
    let directory = tempfile::tempdir().unwrap();
    let save = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    let read_all = || files::read_all(&[directory.path().to_owned()], &[], &Output::new(None));
    save("README.md", "not a definition");
    save("pyproject.toml", "[project]");
    for name in ["package.json", "package-lock.json", "tsconfig.json", "definition.schema.json"] {
        save(name, r#"{"name": "shop", "type": "module"}"#);
    }
    save(".hidden.toml", "not a definition");
    std::fs::create_dir(directory.path().join("below.toml")).unwrap();
    assert!(read_all().unwrap_err().message.contains("has no .toml"));
    save("2.YML", "name: b\ncommand: [x]");
    save("1.toml", "name = 'a'\ncommand = ['x']");
    assert_eq!(read_all().unwrap().iter().map(|file| &file.definition.name).collect::<Vec<_>>(), ["a", "b"]);
    save("3.yaml", "command: [y]\nname: a");
    save("4.json", "{\"nme\": \"c\"}");
    let details = read_all().unwrap_err().details.join("\n").replace(&format!("{}/", directory.path().display()), "");
    let expected = "3.yaml: line 2: name: 1.toml defines a too; rename or remove one\n\
        4.json: line 1: nme: unknown key; did you mean `name`?";
    assert_eq!(details, expected);
}

#[test]
fn each_overlay_changes_the_definition_with_its_name() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    let save = |name: &str, text: &str| std::fs::write(at(name), text).unwrap();
    let read = |first: &str| files::read_all(&[at(first)], &[at("production")], &Output::new(None));
    let mistakes = |first| read(first).unwrap_err().details.join("\n").replace(&format!("{}", at("").display()), "");
    std::fs::create_dir_all(at("production/conf")).unwrap();
    save("a.toml", "name = 'a'\ncommand = ['x']");
    save("b.toml", "name = 'shop'\ncommand = ['x']\nfiles = '.'");

    save("production/1.yaml", "name: shop\npriority: 7\nfiles: conf");
    let files = read("").unwrap();
    assert_eq!(files.iter().map(|file| file.definition.job.priority).collect::<Vec<_>>(), [50, 7]);
    assert_eq!(files[1].definition.applied_overlays, ["production/1.yaml"]);
    assert_eq!(files[1].paths.iter().collect::<Vec<_>>(), [at("production/conf")]);

    save("production/1.yaml", "priority: 7");
    assert_eq!(read("a.toml").unwrap()[0].definition.job.priority, 7);
    assert!(mistakes("").starts_with("production/1.yaml: `name` is missing"));

    save("production/1.yaml", "priority: 7\nname: shp");
    let expected =
        r#"production/1.yaml: line 2: name: no definition of this command is named "shp"; did you mean `shop`?"#;
    assert_eq!(mistakes(""), expected);
}

#[test]
fn an_overlay_has_one_name_however_it_is_reached_and_is_no_definition() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    std::fs::create_dir(at("app")).unwrap();
    std::fs::write(at("app/a.toml"), "name = 'a'\ncommand = ['x']").unwrap();
    std::fs::write(at("app/live.toml"), "priority = 7").unwrap();
    std::fs::write(at("above.toml"), "priority = 7").unwrap();
    for (definition, overlay, expected) in [
        ("app", "app/live.toml", "live.toml"),
        ("app/a.toml", "app/../app/live.toml", "live.toml"),
        ("app/a.toml", "above.toml", "above.toml"),
    ] {
        let files = files::read_all(&[at(definition)], &[at(overlay)], &Output::new(None)).unwrap();
        assert_eq!(files.iter().map(|file| file.definition.applied_overlays.clone()).collect::<Vec<_>>(), [[expected]]);
    }
}
