//! R168: keeps the items of an array from becoming code, as they would in `sh -c 'gzip {}'`.
//!
//! No quoting is right in every script, so such a command takes only items that need none. The ledger calls these functions, so their
//! results must never change (R8).

use crate::refusal::{ErrorBody, ErrorCode};

/// What stands for the item or index of a task in its command.
pub const PLACEHOLDER: &str = "{}";
/// What is wrong with an item that [`check_items_stay_text`] refuses, and what to do.
#[doc(hidden)]
pub const ITEM_WOULD_BE_CODE: &str = "has a space or another special character, and would become code because {} is inside a \
    script; pass it to the script as an argument: sh -c 'gzip \"$1\"' sh {}";
/// Interpreters, and the letters of the options that make them take a script from the command line.
const INTERPRETERS: [(&[&str], &[char]); 3] = [
    (&["sh", "ash", "bash", "dash", "ksh", "zsh", "fish", "python"], &['c']),
    (&["perl", "ruby"], &['e', 'E']),
    (&["node", "bun"], &['e', 'p']),
];
/// Besides letters and digits, these mean nothing to a shell, and end no string in any of the languages.
const PLAIN: &str = "_-./+,:@";

/// The position of the first item that could change the meaning of a script.
#[doc(hidden)]
#[must_use]
pub fn first_special_item(items: &[String]) -> Option<u32> {
    // Which characters beyond ASCII are letters depends on the version of Unicode, in which two nodes may differ.
    let is_plain = |it: char| match it.is_ascii() {
        true => it.is_ascii_alphanumeric() || PLAIN.contains(it),
        false => !it.is_whitespace() && !it.is_control(),
    };
    items.iter().zip(0_u32..).find(|(item, _)| !item.chars().all(is_plain)).map(|(_, position)| position)
}

/// Checks that no item becomes code in this command. `special` is the result of [`first_special_item`].
///
/// # Errors
/// `invalid_request`, with the safe form of the command.
#[doc(hidden)]
pub fn check_items_stay_text(command: &[String], special: Option<u32>) -> Result<(), ErrorBody> {
    let Some(position) = special else { return Ok(()) };
    // If the placeholder is the whole script, the items are meant as code.
    let has_placeholder = |script: &str| script.contains(PLACEHOLDER) && script.trim() != PLACEHOLDER;
    if !(0..command.len()).filter_map(|start| script_of(&command[start..])).any(has_placeholder) {
        return Ok(());
    }
    let message = format!("item {} {ITEM_WOULD_BE_CODE}", u64::from(position) + 1);
    Err(ErrorBody::new(ErrorCode::InvalidRequest, message))
}

/// The script, if these words are an interpreter, its options and a script.
fn script_of(words: &[String]) -> Option<&str> {
    let (program, arguments) = words.split_first()?;
    let name = program.rsplit('/').next()?.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
    let (_, letters) = INTERPRETERS.iter().find(|(names, _)| names.contains(&name))?;
    let mut arguments = arguments.iter();
    let mut takes_script = false;
    while let Some(word) = arguments.next() {
        match word.strip_prefix('-') {
            None => return takes_script.then_some(word),
            Some(long) if long.starts_with('-') => takes_script |= matches!(long, "-eval" | "-print"),
            Some(short) => {
                takes_script |= short.contains(*letters);
                // As in `bash -o pipefail`.
                if short.ends_with('o') {
                    arguments.next();
                }
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{check_items_stay_text, first_special_item};

    /// The command's words are separated by `|`.
    fn is_accepted(command: &str, item: &str) -> bool {
        let command: Vec<String> = command.split('|').map(str::to_owned).collect();
        check_items_stay_text(&command, first_special_item(&["a".to_owned(), item.to_owned()])).is_ok()
    }

    #[test]
    fn a_script_with_the_placeholder_takes_only_plain_items() {
        for command in [
            "sh|-c|gzip {}",
            "/bin/bash|-euo|pipefail|-c|gzip '{}'",
            "timeout|5|sh|-ce|gzip {}",
            "python3.12|-u|-c|open('{}')",
            "node|--eval|read('{}')",
        ] {
            for item in ["17", "logs/2027-01-09_a.log", "Grüße.txt"] {
                assert!(is_accepted(command, item), "{command} {item}");
            }
            for item in ["a b", "$(reboot)", "a;b", "it's", "*", "a\nb", "`a`"] {
                assert!(!is_accepted(command, item), "{command} {item}");
            }
        }
    }

    #[test]
    fn an_argument_takes_any_item() {
        for command in ["gzip|-c|{}.log", "sh|-c|gzip \"$1\"|sh|{}.log", "sh|pack.sh|-c|{}.log", "sh|-c|{}"] {
            assert!(is_accepted(command, "$(a b)"), "{command}");
        }
    }
}
