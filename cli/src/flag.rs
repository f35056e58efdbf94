//! Parsers for values of flags. Those that definition files have too are in [`quorla_definitions::value`].

use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser};
use quorla_client::Constraint;
use quorla_definitions::value::choice;

/// Reads a key, such as an idempotency key. An empty one is refused: it is probably an unset variable, and would be the same
/// for all requests.
pub(crate) fn key() -> NonEmptyStringValueParser {
    NonEmptyStringValueParser::new()
}

/// Reads one name for a flag that can be repeated. A list in its place would be a name that never matches.
pub(crate) fn item(text: &str) -> Result<String, String> {
    let inside = text.trim().strip_circumfix('[', ']');
    match inside.is_some_and(|inside| inside.trim().is_empty() || inside.trim().starts_with(['"', '\''])) {
        true => Err("this looks like a list; repeat the flag for each of its items".to_owned()),
        false => Ok(text.to_owned()),
    }
}

/// Reads one of these names. The help lists them.
pub(crate) fn one_of<T: Copy + Send + Sync>(choices: &'static [(&'static str, T)]) -> impl TypedValueParser<Value = T> {
    let names = PossibleValuesParser::new(choices.iter().map(|(name, _)| *name));
    names.map(move |name| choice(choices, &name).expect("only these names are possible"))
}

/// Reads a label, `name=value`. Blanks around name and value are ignored, as in constraints.
pub(crate) fn label(text: &str) -> Result<(String, String), String> {
    match item(text)?.split_once('=').map(|(name, value)| (name.trim(), value.trim())) {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err(format!("{text:?} is not of the form name=value")),
    }
}

/// Reads a condition on the labels of nodes.
pub(crate) fn constraint(text: &str) -> Result<Constraint, String> {
    item(text)?.parse::<Constraint>().map_err(|error| error.to_string())
}

/// Reads an environment variable, `NAME=VALUE`. The value is kept as it is.
pub(crate) fn variable(text: &str) -> Result<(String, String), String> {
    match item(text)?.split_once('=') {
        Some((name, _)) if name.contains(char::is_whitespace) => {
            Err(format!("the name {name:?} contains a blank: write NAME=VALUE, without blanks around the ="))
        }
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err(format!("{text:?} is not of the form NAME=VALUE")),
    }
}

/// Reads a key of a node's configuration with its value, `KEY=VALUE`.
pub fn assignment(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write it as key=value, for example retention.jobs=1000")?;
    Ok((key.to_owned(), value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::{constraint, item, label, variable};

    #[test]
    fn a_list_is_no_name() {
        assert!([r#"["a"]"#, "[ 'a', 'b' ]", "[]"].into_iter().all(|text| item(text).is_err()));
        let pairs = r#"["a=b"]"#;
        assert!(label(pairs).is_err() && variable(pairs).is_err() && constraint(pairs).is_err());
        assert!(["cn=a,dc=b", "[prod]", "[prod] web"].into_iter().all(|text| item(text).as_deref() == Ok(text)));
    }

    #[test]
    fn a_pair_is_split_at_the_first_equals_sign_and_needs_a_name() {
        for pair in [label, variable] {
            assert_eq!(pair("a=b=c"), Ok(("a".into(), "b=c".into())));
            assert!(pair("=b").is_err() && pair(" =b").is_err());
        }
    }

    #[test]
    fn blanks_belong_to_no_label_and_to_the_value_of_a_variable() {
        assert_eq!(label(" rack = 7 "), Ok(("rack".into(), "7".into())));
        assert_eq!(variable("A= b "), Ok(("A".into(), " b ".into())));
        assert!(variable("A = b").unwrap_err().contains("blank"));
    }
}
