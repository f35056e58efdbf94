//! The endpoints that generate no text: embeddings, and counts of tokens.

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{Format, Size, required};
use crate::error::ModelError;
use crate::fields::{Fields, count};

pub(super) struct Embeddings;

/// For requests in this format.
pub(super) struct TokenCount(pub(super) &'static dyn Format);

#[derive(Deserialize)]
struct Vector {
    embedding: Option<IgnoredAny>,
}

impl Format for Embeddings {
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError> {
        // Any other input, such as a list of token ids, gives at least one vector.
        let texts = serde_json::from_str::<Vec<String>>(required(request, "input")?);
        Ok(Size { results: texts.map_or(1, |texts| count(texts.len())), ..Size::of(bytes) })
    }

    fn is_complete(&self, answer: &Fields, results: u64) -> bool {
        let vectors = serde_json::from_str::<Vec<Vector>>(answer.raw("data").unwrap_or_default());
        vectors.is_ok_and(|vectors| count(vectors.iter().filter(|one| one.embedding.is_some()).count()) >= results)
    }
}

impl Format for TokenCount {
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError> {
        self.0.measure(request, bytes).map(|size| Size { containers: size.containers, ..Size::of(0) })
    }

    fn is_complete(&self, answer: &Fields, _: u64) -> bool {
        answer.value("input_tokens").is_u64()
    }
}
