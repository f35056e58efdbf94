//! The context of a job: texts that travel from its submit to its function, and on to its steps (R173).

use std::collections::BTreeMap;

use crate::limits::CONTEXT_BYTES_MAX;

/// The bytes of its names and values together.
#[doc(hidden)]
#[must_use]
pub fn context_bytes(context: &BTreeMap<String, String>) -> usize {
    context.iter().map(|(name, value)| name.len() + value.len()).sum()
}

/// What is wrong with a context, if anything.
#[doc(hidden)]
#[must_use]
pub fn context_fault(context: &BTreeMap<String, String>) -> Option<String> {
    if context.contains_key("") {
        return Some("its context has an empty name".to_owned());
    }
    let bytes = context_bytes(context);
    (bytes > CONTEXT_BYTES_MAX).then(|| format!("its context has {bytes} bytes, and the limit is {CONTEXT_BYTES_MAX}"))
}
