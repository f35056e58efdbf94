//! Checks the whole command tree: the library's commands with those of the server.

use std::collections::BTreeSet;

use quorla_commands::{Program as _, arguments};

use crate::WithServer;

fn tree() -> clap::Command {
    arguments::tree(&WithServer.commands())
}

/// This command and all below it.
fn all(command: &clap::Command) -> Vec<&clap::Command> {
    let below = command.get_subcommands().filter(|below| below.get_name() != "help");
    std::iter::once(command).chain(below.flat_map(all)).collect()
}

fn help(command: &clap::Command) -> String {
    command.get_after_help().map(ToString::to_string).unwrap_or_default()
}

/// The words of the first command in a line, split as a shell does. Text after two blanks is an explanation for
/// people.
fn words(line: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut is_quoted = false;
    for letter in line.split("  ").next().unwrap_or_default().chars() {
        match letter {
            '\'' => is_quoted = !is_quoted,
            '|' | ';' | '<' | '>' | '&' | '#' if !is_quoted => break,
            ' ' if !is_quoted => words.push(String::new()),
            letter => words.last_mut().unwrap().push(letter),
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// All example command lines in the help of all commands.
fn examples() -> Vec<String> {
    let root = tree();
    let helps: Vec<String> = all(&root).into_iter().map(help).collect();
    let lines = helps.iter().flat_map(|help| help.lines()).map(str::trim);
    lines.filter(|line| line.starts_with("quorla ")).map(str::to_owned).collect()
}

#[test]
fn every_command_has_examples_and_takes_the_form_of_its_output() {
    let mut root = tree();
    root.build();
    for command in all(&root).into_iter().filter(|command| !command.has_subcommands()) {
        let name = command.get_bin_name().unwrap_or_default();
        assert!(help(command).contains("Example"), "{name} has no example in its help");
        assert!(command.get_arguments().any(|argument| argument.get_id() == "output"), "{name} takes no -o");
    }
}

/// Each command line must be refused with an error that contains the advice beside it.
fn check_refused(rows: &[(&str, &str)]) {
    for (line, advice) in rows {
        let said = arguments::read(tree, words(line)).unwrap_err().to_string();
        assert!(said.contains(advice), "{line}: {said}");
    }
}

#[test]
fn a_negative_number_is_a_value_only_where_a_number_is_expected() {
    check_refused(&[
        ("quorla job submit --priority -1 -- true", "write a whole number from 0 to 100"),
        ("quorla job logs 3f2k --tail -5", "write a whole number without a sign, such as 3"),
        ("quorla definition info nightly -1", "write a whole number without a sign, such as 3"),
        ("quorla job submit --name -1 -- true", "unexpected argument '-1'"),
    ]);
}

#[test]
fn a_negative_value_with_a_unit_gets_the_advice_of_its_option() {
    check_refused(&[
        ("quorla job submit --delay -5s -- true", "\"-5s\" is not a duration"),
        ("quorla job submit --memory -10GiB -- true", "\"-10GiB\" is not a size"),
        ("quorla job list --since -1h", "write an age (90s, 2h)"),
        ("quorla job submit --wait -5s -- true", "unexpected argument '-5'"),
        ("quorla job submit --memory=1GiB -1 -- true", "unexpected argument '-1'"),
        ("quorla job submit -p5 -1 -- true", "unexpected argument '-1'"),
        ("quorla job submit --delay --wait -- true", "a value is required for '--delay"),
    ]);
}

#[test]
fn mistyped_numbers_get_advice_instead_of_a_rust_error() {
    let rust_error = "many".parse::<u8>().unwrap_err().to_string();
    let root = tree();
    for command in all(&root) {
        for argument in command.get_arguments() {
            let alone = clap::Arg::new("value").value_parser(argument.get_value_parser().clone());
            let read = clap::Command::new("quorla").arg(alone).try_get_matches_from(["quorla", "many"]);
            let said = read.err().map(|error| error.to_string()).unwrap_or_default();
            assert!(!said.contains(&rust_error), "{} of {}: {said}", argument.get_id(), command.get_name());
        }
    }
}

#[test]
fn help_leaves_out_the_benchmarks() {
    let help = tree().render_help().to_string();
    assert!(help.contains("  drill ") && !help.contains("  bench "), "{help}");
}

#[test]
fn every_command_of_the_server_replaces_a_placeholder() {
    let paths = |mut root: clap::Command| -> BTreeSet<String> {
        root.build();
        all(&root).iter().filter_map(|command| command.get_bin_name()).map(str::to_owned).collect()
    };
    let missing = &paths(WithServer.commands()) - &paths(tree());
    assert!(missing.is_empty(), "{missing:?}");
    for command in all(&tree()) {
        assert!(!help(command).contains("without the server, and can't"), "{}", command.get_name());
    }
}

#[test]
fn every_example_is_a_line_that_can_be_typed() {
    for example in examples() {
        let read = arguments::read(tree, words(&example));
        assert!(read.is_ok(), "{example}: {}", read.unwrap_err());
    }
}
