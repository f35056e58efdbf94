//! What stays the same in a turn of an agent while its instructions and its tools change (R150).

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::fields::Fields;

/// The fields with instructions or tools, in all formats.
const CHANGING: [&str; 3] = ["instructions", "system", "tools"];
/// The fields with the conversation.
const CONVERSATIONS: [&str; 2] = ["messages", "input"];

#[derive(Deserialize)]
struct Message {
    role: String,
}

/// The fields without instructions and tools.
pub(crate) fn of(mut fields: Fields) -> Fields {
    CHANGING.iter().for_each(|field| fields.remove(field));
    for field in CONVERSATIONS {
        let items = fields.raw(field).and_then(|json| serde_json::from_str::<Vec<Box<RawValue>>>(json).ok());
        if let Some(mut items) = items {
            items.retain(|item| !is_instruction(item));
            fields.set(field, items);
        }
    }
    fields
}

fn is_instruction(item: &RawValue) -> bool {
    serde_json::from_str::<Message>(item.get())
        .is_ok_and(|message| matches!(message.role.as_str(), "system" | "developer"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn turn(body: &Value) -> Vec<u8> {
        of(serde_json::from_str(&body.to_string()).unwrap()).to_json()
    }

    #[test]
    fn only_instructions_and_tools_may_change_in_a_turn() {
        let message = |role: &str, content: &str| json!({"role": role, "content": content});
        let chat = |system: &str, user: &str| json!({"messages": [message("system", system), message("user", user)]});
        assert_eq!(turn(&chat("It is 9:00", "Refund 7")), turn(&chat("It is 9:05", "Refund 7")));
        assert_ne!(turn(&chat("It is 9:00", "Refund 7")), turn(&chat("It is 9:00", "Refund 8")));
        let plain = json!({"input": [{"type": "function_call_output", "output": "7"}]});
        let items = json!([{"role": "developer", "content": "Be brief"}, plain["input"][0]]);
        assert_eq!(turn(&plain), turn(&json!({"input": items, "instructions": "a", "system": "b", "tools": [{}]})));
        assert_ne!(turn(&json!({"input": "a"})), turn(&json!({"input": "b"})));
        assert_ne!(turn(&json!({"temperature": 0})), turn(&json!({"temperature": 1})));
    }
}
