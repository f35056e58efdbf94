//! JSON that Quorla keeps for its users: as they wrote it, and in one form for comparisons.

mod finite;

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;

pub use finite::Finite;

/// Levels of a value that [`canonical`] looks into. Each level reads its text once more.
const CANONICAL_DEPTH_MAX: u32 = 16;
/// Levels that [`laid_out`] indents further.
const INDENT_MAX: usize = 16;

/// A JSON value as text. In JSON it is written in place, not as a string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonText(String);

impl JsonText {
    /// The text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<Value> for JsonText {
    fn from(value: Value) -> Self {
        Self(value.to_string())
    }
}

impl From<Schema> for JsonText {
    fn from(schema: Schema) -> Self {
        schema.to_value().into()
    }
}

impl Serialize for JsonText {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return serializer.serialize_str(&self.0);
        }
        let raw: &RawValue = serde_json::from_str(&self.0).map_err(serde::ser::Error::custom)?;
        raw.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JsonText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            return String::deserialize(deserializer).map(Self);
        }
        Box::<RawValue>::deserialize(deserializer).map(|raw| Self(raw.get().to_owned()))
    }
}

impl JsonSchema for JsonText {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "JsonText".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "description": "Any JSON." })
    }
}

/// The text with one member on each line; `None` if it is not JSON. Reading and writing it would change the order of members,
/// and round long numbers.
#[must_use]
pub fn laid_out(json: &[u8]) -> Option<Vec<u8>> {
    serde_json::from_slice::<serde::de::IgnoredAny>(json).ok()?;
    let mut shown = Vec::with_capacity(json.len());
    let mut depth = 0_usize;
    let mut is_in_text = false;
    let mut is_escaped = false;
    let break_line = |shown: &mut Vec<u8>, depth: usize| {
        shown.push(b'\n');
        shown.resize(shown.len() + 2 * depth.min(INDENT_MAX), b' ');
    };
    for &byte in json {
        match byte {
            _ if is_in_text => {
                shown.push(byte);
                is_in_text = is_escaped || byte != b'"';
                is_escaped = !is_escaped && byte == b'\\';
            }
            b'{' | b'[' | b',' => {
                shown.push(byte);
                depth += usize::from(byte != b',');
                break_line(&mut shown, depth);
            }
            b'}' | b']' => {
                depth -= 1;
                shown.truncate(shown.trim_ascii_end().len());
                if !matches!(shown.last(), Some(b'{' | b'[')) {
                    break_line(&mut shown, depth);
                }
                shown.push(byte);
            }
            b':' => shown.extend(b": "),
            _ if byte.is_ascii_whitespace() => {}
            _ => {
                shown.push(byte);
                is_in_text = byte == b'"';
            }
        }
    }
    Some(shown)
}

/// The same value with sorted keys and without spaces; `None` if it is not JSON. Numbers and strings keep their spelling,
/// so two different values never get the same text.
#[must_use]
pub fn canonical(json: &[u8]) -> Option<String> {
    canonical_with(json, false)
}

/// As [`canonical`], and a reference to one file counts by its path and content, not by the set that it is in (R72).
#[must_use]
pub fn canonical_by_content(json: &[u8]) -> Option<String> {
    canonical_with(json, true)
}

fn canonical_with(json: &[u8], by_content: bool) -> Option<String> {
    let mut text = String::with_capacity(json.len());
    write_canonical(serde_json::from_slice(json).ok()?, CANONICAL_DEPTH_MAX, by_content, &mut text);
    Some(text)
}

fn write_canonical(value: &RawValue, depth: u32, by_content: bool, text: &mut String) {
    let written = value.get();
    let begins_with = |mark: char| depth > 0 && written.starts_with(mark);
    if begins_with('{')
        && let Ok(mut fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(written)
    {
        if by_content
            && fields.get("content").is_some_and(|content| content.get().starts_with('"'))
            && let Some(set) = fields.get_mut("$files")
        {
            *set = RawValue::NULL;
        }
        text.push('{');
        for (position, (name, field)) in fields.into_iter().enumerate() {
            text.extend((position > 0).then_some(','));
            text.push_str(&Value::String(name).to_string());
            text.push(':');
            write_canonical(field, depth - 1, by_content, text);
        }
        text.push('}');
    } else if begins_with('[')
        && let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(written)
    {
        text.push('[');
        for (position, item) in items.into_iter().enumerate() {
            text.extend((position > 0).then_some(','));
            write_canonical(item, depth - 1, by_content, text);
        }
        text.push(']');
    } else {
        text.push_str(written);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{Strategy, any, prop, prop_oneof, proptest};

    use super::*;
    use crate::codec::{decode_body, encode_body};

    #[test]
    fn the_order_of_keys_and_spaces_do_not_count_and_digits_do() {
        let of = |text: &str| canonical(text.as_bytes());
        assert_eq!(
            of(r#" {"b": [1, {"y": 2, "x": null}], "a": "c d"} "#).unwrap(),
            r#"{"a":"c d","b":[1,{"x":null,"y":2}]}"#
        );
        assert_ne!(of("[100000000000000000000001]"), of("[100000000000000000000002]"));
        assert_eq!(of("{"), None);
        let deep = format!("{}{}", "[".repeat(10_000), "]".repeat(10_000));
        assert_eq!(of(&deep), Some(deep));
    }

    #[test]
    fn json_is_laid_out_and_keeps_its_order_its_digits_and_its_texts() {
        let expected = "{\n  \"z\": [\n    100000000000000000000001,\n    {}\n  ],\n  \"a\": \"{, \\\"\\\\\"\n}";
        assert_eq!(laid_out(br#"{"z":[100000000000000000000001, { }],"a":"{, \"\\"}"#).unwrap(), expected.as_bytes());
        assert_eq!(laid_out(b"} no json"), None);
    }

    #[test]
    fn a_text_keeps_the_order_of_its_keys_in_both_encodings() {
        let written = r#"[{"z":1,"a":2}]"#;
        let read: Vec<JsonText> = serde_json::from_str(written).unwrap();
        let sent: Vec<JsonText> = decode_body(&encode_body(&read).unwrap()).unwrap();
        assert_eq!(serde_json::to_string(&sent).unwrap(), written);
    }

    fn values() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![any::<i64>().prop_map(Value::from), any::<String>().prop_map(Value::from)];
        leaf.prop_recursive(4, 24, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::vec((any::<String>(), inner), 0..4).prop_map(Value::from_iter),
            ]
        })
    }

    proptest! {
        #[test]
        fn the_canonical_form_is_the_same_value(value in values()) {
            let text = canonical(format!("{value:#}").as_bytes()).unwrap();
            assert_eq!(canonical(value.to_string().as_bytes()).as_ref(), Some(&text));
            assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), value);
        }
    }
}
