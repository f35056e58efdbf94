//! Suggests a command if the user typed an unknown one: a verb without its noun, a plural, or a word that other
//! programs use.

use clap::Command;

/// Words that other programs use for lists and status.
const ELSEWHERE: [(&str, &str); 3] = [("status", "cluster status"), ("ps", "job list"), ("events", "event tail")];

/// Our flags, and what other programs call them. The most similar name would be misleading for these.
const FLAGS: [(&str, &[&str]); 6] = [
    ("attempts", &["retries", "retry", "max-retries", "max-attempts", "tries"]),
    ("working-directory", &["cwd", "workdir", "dir", "chdir"]),
    ("resource", &["gpu", "gpus", "gres"]),
    ("after", &["depends-on", "dependency", "needs"]),
    ("attempt-timeout", &["time", "time-limit"]),
    ("run-as", &["user"]),
];

/// Tasks are jobs, so `job logs` prints their output.
const OUTPUT_OF_ARRAY: ([&str; 2], &str) = (["array", "logs"], "job logs ARRAY/INDEX");

/// The suggested command. `words` are the first words that were typed, without flags.
pub(crate) fn meant(tree: &Command, words: &[String]) -> Option<String> {
    let word = words.first()?.as_str();
    let (typed, command) = OUTPUT_OF_ARRAY;
    let output = (words == typed).then(|| command.to_owned());
    let elsewhere = || ELSEWHERE.iter().find(|(known, _)| *known == word).map(|(_, command)| (*command).to_owned());
    let of_job = || verb(tree, "job", word).map(|verb| format!("job {verb}"));
    let of_session =
        || verb(tree, "job", words.get(1).filter(|_| word == "session")?).map(|verb| format!("job {verb}"));
    let plural =
        || word.strip_suffix('s').filter(|noun| verb(tree, noun, "list").is_some()).map(|noun| format!("{noun} list"));
    output
        .or_else(elsewhere)
        .or_else(of_job)
        .or_else(of_session)
        .or_else(plural)
        .map(|command| format!("quorla {command}"))
}

/// The flag of this command that does what the typed one does in other programs.
pub(crate) fn flag(tree: &Command, words: &[String], typed: &str) -> Option<&'static str> {
    let (ours, _) = FLAGS.iter().find(|(_, others)| others.contains(&typed.trim_start_matches('-')))?;
    let command = words.iter().fold(tree, |command, word| command.find_subcommand(word).unwrap_or(command));
    command.get_arguments().any(|argument| argument.get_long() == Some(*ours)).then_some(*ours)
}

/// Finds a verb of this noun. Returns its main name if an alias was typed.
fn verb<'t>(tree: &'t Command, noun: &str, verb: &str) -> Option<&'t str> {
    Some(tree.find_subcommand(noun)?.find_subcommand(verb)?.get_name())
}

#[cfg(test)]
mod tests {
    use super::{Command, ELSEWHERE};

    fn tree() -> Command {
        crate::arguments::tree(&Command::default())
    }

    fn meant(typed: &str) -> Option<String> {
        super::meant(&tree(), &typed.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn flags_of_other_programs_lead_to_ours_where_it_exists() {
        let flag = |noun: &str, verb: &str| super::flag(&tree(), &[noun.to_owned(), verb.to_owned()], "--retries");
        assert_eq!(
            [flag("job", "run"), flag("call", "resize"), flag("job", "list")],
            [Some("attempts"), Some("attempts"), None]
        );
    }

    #[test]
    fn words_that_are_no_command_lead_to_the_one_that_was_meant() {
        for (words, command) in [
            ("run", "quorla job run"),
            ("logs", "quorla job logs"),
            ("jobs", "quorla job list"),
            ("nodes", "quorla node list"),
            ("status", "quorla cluster status"),
            ("kill", "quorla job cancel"),
            ("array logs", "quorla job logs ARRAY/INDEX"),
        ] {
            assert_eq!(meant(words).as_deref(), Some(command));
        }
        assert_eq!((meant("frobnicate"), meant("job")), (None, None));
        for (word, command) in ELSEWHERE {
            let (noun, verb) = command.split_once(' ').unwrap();
            assert!(super::verb(&tree(), noun, verb).is_some(), "{word}: {command}");
        }
    }
}
