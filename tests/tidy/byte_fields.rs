//! Finds byte vectors that serde would handle one byte at a time. For large values, that is many times slower than copying.

use super::findings::Finding;
use super::source::Source;
use super::tokens::{Token, occurrences};

/// Each `Vec<u8>` in a type that derives `Serialize` or `Deserialize` uses `serde_bytes`.
///
/// This does not check `api/`, where bytes are a `Payload` and a `Vec<u8>` is a list of numbers. Nor does it check bytes that are
/// passed directly to `encode`, or `Vec<Vec<u8>>`, which `serde_bytes` does not support.
pub(super) fn bytes_are_serialized_in_one_piece(source: &Source) -> Vec<Finding> {
    if !source.ships() || source.package() == "api" {
        return Vec::new();
    }
    let mut findings = Vec::new();
    for start in source.find(&["derive", "("]) {
        let Some(item) = serialized_item(&source.tokens[start..]) else { continue };
        for at in occurrences(item, &["Vec", "<", "u8", ">"]) {
            let is_nested = item[at - 2].text == "Vec";
            let mut field = item[..at].iter().rev().take_while(|token| token.text != ",");
            if !is_nested && !field.any(|token| token.as_string() == Some("serde_bytes")) {
                let advice = r#"`Vec<u8>` needs `with = "serde_bytes"`, as the last option of its `#[serde(...)]`"#;
                findings.push(source.finding("byte-fields", start + at, advice));
            }
        }
    }
    findings
}

/// `tokens` starts at a `derive`. Returns the type's tokens if it derives `Serialize` or `Deserialize` outside tests.
fn serialized_item(tokens: &[Token]) -> Option<&[Token]> {
    let mut derived = tokens.iter().take_while(|token| token.text != ")");
    derived.find(|token| !token.in_tests && matches!(token.text.as_str(), "Serialize" | "Deserialize"))?;
    // The first token is inside the attribute's square brackets.
    let mut depth = 1;
    let end = tokens.iter().position(|token| {
        match token.text.as_str() {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth -= 1,
            _ => {}
        }
        depth == 0 && matches!(token.text.as_str(), "}" | ";")
    })?;
    Some(&tokens[..end])
}

#[cfg(test)]
mod tests {
    use super::{Source, bytes_are_serialized_in_one_piece};

    fn found(item: &str) -> usize {
        let text = format!("#[derive(Clone, Serialize)] {item} #[derive(Clone)] struct NotSerialized(Vec<u8>);");
        bytes_are_serialized_in_one_piece(&Source::parse("ledger/src/a.rs", &text)).len()
    }

    #[test]
    fn a_plain_byte_vector_is_found() {
        for item in [
            "struct A(Vec<u8>);",
            "struct A { a: [u8; 4], #[serde(default)] b: Option<Vec<u8>> }",
            "enum A { B { c: u8 }, D(Vec<u8>) }",
            r#"struct A { #[serde(with = "serde_bytes")] a: Vec<u8>, b: Vec<u8> }"#,
        ] {
            assert_eq!(found(item), 1, "{item}");
        }
    }

    #[test]
    fn marked_and_nested_vectors_pass() {
        for item in [
            r#"struct A(#[serde(with = "serde_bytes")] pub Vec<u8>);"#,
            r#"struct A { #[serde(default, with = "serde_bytes")] pub(crate) a: Option<Vec<u8>> }"#,
            "struct A { a: Vec<Vec<u8>> }",
        ] {
            assert_eq!(found(item), 0, "{item}");
        }
    }
}
