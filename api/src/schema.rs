//! JSON schemas of the types whose serde implementations are written by hand. Each must agree with its implementation.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::ids::{JobId, RequestId};
use crate::payload::Payload;

impl JsonSchema for JobId {
    fn schema_name() -> Cow<'static, str> {
        "JobId".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "The id of a job, an array, or a task of an array: that is its array's, `/` and its index.",
            "pattern": "^[0-9a-hjkmnp-tv-z]{16}-[0-9a-hjkmnp-tv-z]{10}(/[0-9]{1,7})?$",
            "examples": ["7k3v9x2m4p8q1r5t-01jd2x4k7m"],
        })
    }
}

impl JsonSchema for RequestId {
    fn schema_name() -> Cow<'static, str> {
        "RequestId".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "128 bits that the caller generates: 48 of milliseconds since 1970, then random ones. The text \
                            has the random part first: 16 characters of base 32, a dash, and 10 for the time.",
            "pattern": "^[0-9a-hjkmnp-tv-z]{16}-[0-9a-hjkmnp-tv-z]{10}$",
            "examples": ["7k3v9x2m4p8q1r5t-01jd2x4k7m"],
        })
    }
}

impl JsonSchema for Payload {
    fn schema_name() -> Cow<'static, str> {
        "Payload".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "Bytes: a string where they are UTF-8, else an object with their base64.",
            "oneOf": [
                { "type": "string" },
                {
                    "type": "object",
                    "properties": { "base64": { "type": "string", "contentEncoding": "base64" } },
                    "required": ["base64"],
                    "additionalProperties": false,
                },
            ],
        })
    }
}

#[cfg(test)]
mod tests {
    use schemars::{JsonSchema as _, SchemaGenerator, schema_for};

    use super::Payload;
    use crate::job::JobRequest;

    #[test]
    fn the_schema_of_a_job_has_its_fields_with_defaults_and_bounds() {
        let schema = schema_for!(JobRequest);
        let priority = schema.pointer("/properties/priority").unwrap();
        assert_eq!(priority["default"], 50, "{priority}");
        assert_eq!(priority["maximum"], 100, "{priority}");
        let network = schema.pointer("/properties/network").unwrap();
        assert_eq!(network.get("default"), None, "it depends on `sandbox`");
        assert_eq!(schema.pointer("/additionalProperties"), Some(&false.into()), "unknown fields are refused");
    }

    #[test]
    fn both_forms_of_a_payload_are_told_as_they_are_written() {
        let schema = Payload::json_schema(&mut SchemaGenerator::default());
        for (bytes, form) in [(&b"text"[..], "/oneOf/0/type"), (&[0xff][..], "/oneOf/1/type")] {
            let written = serde_json::to_value(Payload::from(bytes)).unwrap();
            let expected = if written.is_string() { "string" } else { "object" };
            assert_eq!(schema.pointer(form), Some(&expected.into()), "{written}");
        }
    }
}
