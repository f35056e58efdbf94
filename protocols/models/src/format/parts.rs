//! The parts and tools of a request in the format of Responses or of Anthropic: what they can cost, and which of them
//! refer to state at the provider. All teams share the provider's account, so such state is refused. Containers are only
//! noted here, and checked later (R232).

use serde_json::Value;

use super::{MEDIA_TOKENS, Size, TEMPLATE_TOKENS};
use crate::error::ModelError;
use crate::fields::{Fields, count, is_set, items};

const IMAGES: [&str; 3] = ["image", "input_image", "computer_screenshot"];
const FILES: [&str; 4] = ["document", "input_file", "input_audio", "input_video"];
/// What a provider may add to the prompt to explain tools, and again for each tool that it defines itself.
const TOOL_TOKENS: u64 = 1_024;
/// How the types of tools begin that the provider defines, and whose results are in the request. Any other type counts
/// as a tool whose results the provider adds to the prompt.
const CALLER_TOOLS: [&str; 9] =
    ["apply_patch", "bash_", "computer", "local_shell", "memory_", "namespace", "text_editor_", "tool_search", "wait_"];
/// Fields of a part, a tool or their settings that name something in the provider's account.
const STORED: [&str; 6] = ["file_id", "file_ids", "vector_store_ids", "collection_ids", "skill_id", "tunnel_id"];

/// Measures a request whose messages are in this field.
pub(super) fn measure(request: &Fields, field: &str, bytes: u64) -> Result<Size, ModelError> {
    let mut size = Size::of(bytes + TEMPLATE_TOKENS);
    add_parts(field, &checked(request, field)?, &mut size)?;
    add_tools(items(&checked(request, "tools")?), &mut size)?;
    if is_set(&checked(request, "mcp_servers")?) {
        size.input_tokens += MEDIA_TOKENS;
        size.is_unbounded = true;
    }
    let container = checked(request, "container")?;
    add_container(if container.is_object() { &container["id"] } else { &container }, &mut size);
    if is_set(&container["skills"]) {
        return Err(ModelError::of_state("container", "skills", "Send their content with the request."));
    }
    Ok(size)
}

/// Refuses the first of these fields that is set. Each comes with what to do instead.
pub(super) fn refuse_state(request: &Fields, fields: &[(&str, &str)]) -> Result<(), ModelError> {
    for (field, instead) in fields {
        if is_set(&checked(request, field)?) {
            return Err(ModelError::of_state(field, field, instead));
        }
    }
    Ok(())
}

/// Null if it is missing. A provider may read JSON that we can't, so that must not count as missing.
pub(super) fn checked(request: &Fields, field: &str) -> Result<Value, ModelError> {
    let expected = "JSON without half of a surrogate pair, a number out of range, or more than 127 levels";
    Ok(request.read(field, expected)?.unwrap_or_default())
}

fn add_parts(field: &str, part: &Value, size: &mut Size) -> Result<(), ModelError> {
    if let Value::Array(parts) = part {
        return parts.iter().try_for_each(|part| add_parts(field, part, size));
    }
    if !part.is_object() {
        return Ok(());
    }
    refuse_stored(field, part)?;
    add_container(&part["container_id"], size);
    add_container(&part["environment"]["container_id"], size);
    let kind = part["type"].as_str().unwrap_or_default();
    if IMAGES.contains(&kind) {
        let data = part["image_url"].as_str().or(part["source"]["data"].as_str()).unwrap_or_default();
        size.input_tokens = (size.input_tokens + MEDIA_TOKENS).saturating_sub(count(data.len()));
    } else if FILES.contains(&kind) {
        size.input_tokens += MEDIA_TOKENS;
        size.sends_audio |= matches!(kind, "input_audio" | "input_video");
    }
    // Both formats can add tools in the middle of a conversation.
    add_tools(items(&part["tools"]), size)?;
    add_tools(part.pointer("/tool/definition").map_or(&[], std::slice::from_ref), size)?;
    ["content", "output", "source"].into_iter().try_for_each(|inner| add_parts(field, &part[inner], size))
}

fn add_tools(tools: &[Value], size: &mut Size) -> Result<(), ModelError> {
    size.input_tokens += if tools.is_empty() { 0 } else { TOOL_TOKENS };
    for tool in tools.iter().filter(|tool| !is_function(tool)) {
        check_settings(tool, size)?;
        // After its own search for tools, a provider asks the model again.
        let searches_tools = tool["type"].as_str().is_some_and(|kind| kind.starts_with("tool_search"));
        size.is_unbounded |= is_run_by_provider(tool) || (searches_tools && tool["execution"] != "client");
        size.input_tokens += if is_run_by_provider(tool) { MEDIA_TOKENS } else { TOOL_TOKENS };
    }
    Ok(())
}

/// Whether the provider runs the tool, and not the caller.
pub(crate) fn is_run_by_provider(tool: &Value) -> bool {
    let kind = tool["type"].as_str().unwrap_or_default();
    let is_local_shell = kind == "shell" && tool["environment"]["type"].as_str().is_none_or(|place| place == "local");
    !is_function(tool) && !is_local_shell && !CALLER_TOOLS.iter().any(|start| kind.starts_with(start))
}

/// Whether the caller defines the tool. Then its fields are the caller's own, whatever their names.
pub(super) fn is_function(tool: &Value) -> bool {
    matches!(tool["type"].as_str(), None | Some("function" | "custom"))
}

/// Checks a tool that the provider defines, at any depth.
fn check_settings(settings: &Value, size: &mut Size) -> Result<(), ModelError> {
    let Value::Object(fields) = settings else {
        return items(settings).iter().try_for_each(|inner| check_settings(inner, size));
    };
    if settings["type"].is_string() && is_function(settings) {
        return Ok(());
    }
    // R92: only the administrator says for which models a provider's key is used.
    if is_name(&settings["model"]) {
        return Err(ModelError::invalid("tools", "a tool can't choose another model: leave its `model` out"));
    }
    add_container(&settings["container"], size);
    add_container(&settings["container_id"], size);
    refuse_stored("tools", settings)?;
    fields.values().try_for_each(|inner| check_settings(inner, size))
}

fn add_container(id: &Value, size: &mut Size) {
    if is_name(id) {
        size.containers.push(id.as_str().map_or_else(|| id.to_string(), str::to_owned));
    }
}

fn refuse_stored(field: &str, part: &Value) -> Result<(), ModelError> {
    let found = STORED.into_iter().find(|name| is_name(&part[name]));
    found.map_or(Ok(()), |name| Err(ModelError::of_state(field, name, "Send the content with the request.")))
}

/// An object is none: it has settings, or describes a property in a schema.
fn is_name(value: &Value) -> bool {
    is_set(value) && !value.is_object()
}
