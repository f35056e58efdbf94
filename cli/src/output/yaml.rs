//! Writes JSON values as YAML in block style. Every string value is quoted, so that no reader takes it for another type.

use serde_json::Value;

pub(super) fn render(value: &Value) -> String {
    let options = serde_saphyr::ser_options! { quote_all: true, compact_list_indent: false };
    serde_saphyr::to_string_with_options(value, options).expect("YAML can hold every JSON value")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::render;

    #[test]
    fn characters_that_yaml_forbids_or_folds_are_escaped_in_keys_and_values() {
        let value = json!({"a\u{7f}": "\u{1b}\u{7f}\u{85}\u{9f}\u{2028}\u{feff}\u{ffff}é"});
        assert_eq!(render(&value).trim_end(), r#""a\x7F": "\e\x7F\N\x9F\L\uFEFF\uFFFFé""#);
    }

    #[test]
    fn strings_stay_strings_in_yaml_1_1_and_1_2() {
        for text in ["no", "on", "y", "1e3", "0o17", "1_000", "1:30", "2027-01-31", "~", "null", "<<", ""] {
            assert_eq!(render(&json!({text: text})), format!("\"{text}\": '{text}'\n"));
        }
    }

    #[test]
    fn numbers_with_an_exponent_stay_numbers() {
        assert_eq!(render(&json!([1e21, 1.5e-9, 2])), "- 1.0e+21\n- 1.5e-9\n- 2\n");
    }

    #[test]
    fn nested_values_are_indented_blocks() {
        let value =
            json!([{"id": "a", "tags": ["x", "y"], "more": {"count": 1, "none": null}}, {"id": "b: c", "tags": []}]);
        let expected = concat!(
            "- id: 'a'\n  more:\n    count: 1\n    none: null\n  tags:\n    - 'x'\n    - 'y'\n",
            "- id: 'b: c'\n  tags: []\n",
        );
        assert_eq!(render(&value), expected);
    }
}
