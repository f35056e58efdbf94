//! The input of a task that calls a function: `{}` within the strings of the array's input is replaced with the task's
//! item.
//!
//! The input is JSON, so the item is escaped as part of a string, and `{}` outside of strings is an empty object.

use quorla_api::PLACEHOLDER;

use crate::units::to_u64;

/// The longest escape of one character: `\u` and four digits.
const ESCAPED_BYTES_MAX: u64 = 6;

/// The input of the task with this item.
pub(crate) fn expand_input(input: Vec<u8>, item: &str) -> Vec<u8> {
    let places = places(&input);
    if places.is_empty() {
        return input;
    }
    let item = escaped(item);
    let mut expanded = Vec::with_capacity(input.len() + places.len() * item.len());
    let mut from = 0;
    for place in places {
        expanded.extend_from_slice(&input[from..place]);
        expanded.extend_from_slice(item.as_bytes());
        from = place + PLACEHOLDER.len();
    }
    expanded.extend_from_slice(&input[from..]);
    expanded
}

/// An upper bound of the input's bytes, for items of this size.
pub(crate) fn widest_input(input: &[u8], item_bytes_max: u32) -> u64 {
    let [places, input] = [places(input).len(), input.len()].map(to_u64);
    input + places * ESCAPED_BYTES_MAX * u64::from(item_bytes_max)
}

/// The offset of each `{}` that is within a string.
fn places(input: &[u8]) -> Vec<usize> {
    let mut places = Vec::new();
    let mut in_text = false;
    let mut index = 0;
    while index < input.len() {
        match input[index] {
            // The escaped character is part of the string.
            b'\\' if in_text => index += 1,
            b'"' => in_text = !in_text,
            _ if in_text && input[index..].starts_with(PLACEHOLDER.as_bytes()) => {
                places.push(index);
                index += 1;
            }
            _ => {}
        }
        index += 1;
    }
    places
}

/// An item, escaped as part of a JSON string.
fn escaped(item: &str) -> String {
    let mut escaped = String::with_capacity(item.len());
    for character in item.chars() {
        match character {
            '"' | '\\' => escaped.extend(['\\', character]),
            '\0'..='\u{1f}' => escaped.push_str(&format!("\\u{:04x}", u32::from(character))),
            _ => escaped.push(character),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_is_put_into_texts_and_stays_one() {
        for (input, item, expected) in [
            (r#""{}""#, "a.png", r#""a.png""#),
            (r#"{"from":"in/{}","to":"{}.{}","more":{}}"#, "ä", r#"{"from":"in/ä","to":"ä.ä","more":{}}"#),
            (r#"["{}"]"#, "say \"a\\b\"\n", r#"["say \"a\\b\"\u000a"]"#),
            (r#"["\"{}",{}]"#, "x", r#"["\"x",{}]"#),
            ("{}", "x", "{}"),
            (r#""\"#, "x", r#""\"#),
        ] {
            let expanded = expand_input(input.as_bytes().to_vec(), item);
            assert_eq!(String::from_utf8(expanded.clone()).unwrap(), expected);
            let widest = widest_input(input.as_bytes(), u32::try_from(item.len()).unwrap());
            assert!(u64::try_from(expanded.len()).unwrap() <= widest, "{input}");
        }
    }
}
