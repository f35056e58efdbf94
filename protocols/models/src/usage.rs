//! The tokens that a provider reports, in any of the known spellings.

use quorla_api::limits::CHARGED_TOKENS_MAX;
use serde_json::Value;

use crate::fields::items;

/// The fields that OpenAI has beside `usage`, and that decide the cost too.
pub(crate) const BESIDE_USAGE: [&str; 2] = ["service_tier", "tool_usage"];

/// The tokens that a provider has reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Of the prompt, with the next four.
    pub input_tokens: u64,
    /// Read from its cache.
    pub cached_tokens: u64,
    /// Written to its cache, with the next.
    pub cache_write_tokens: u64,
    /// Written for an hour or longer.
    pub long_cache_write_tokens: u64,
    /// Of audio in the prompt.
    pub audio_input_tokens: u64,
    /// Of the answer, with the next two.
    pub output_tokens: u64,
    /// Of reasoning.
    pub reasoning_tokens: u64,
    /// Of audio in the answer.
    pub audio_output_tokens: u64,
    /// What its tool for images has read, beside the prompt.
    pub image_input_tokens: u64,
    /// What that tool has made, beside the answer.
    pub image_output_tokens: u64,
    /// How many web searches it bills.
    pub searches: u64,
}

/// The usage of a try so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reported {
    pub(crate) usage: Usage,
    /// The `speed` or `service_tier` that has served it.
    pub(crate) tier: Option<String>,
    /// Otherwise only its input is known.
    pub(crate) is_final: bool,
}

impl Usage {
    /// From the field `usage`. `None` if a number is missing, or if all are 0, which some servers send for "unknown".
    /// Embeddings have no output, and may name only their total.
    #[must_use]
    pub fn read(usage: &Value, has_output: bool) -> Option<Self> {
        let first = |paths: &[&str]| paths.iter().find_map(|path| usage.pointer(path)?.as_u64());
        let any = |paths: &[&str]| paths.iter().filter_map(|path| usage.pointer(path)?.as_u64()).max().unwrap_or(0);
        let detail = |side: [&str; 2], name: &str| side.map(|side| any(&[&format!("/{side}_tokens_details/{name}")]));
        let input_detail = |name| detail(["prompt", "input"], name).into_iter().max().unwrap_or(0);
        let output_detail = |name| detail(["completion", "output"], name).into_iter().max().unwrap_or(0);
        // Anthropic counts its cache beside the input, and all others within it.
        let [read, written] = ["/cache_read_input_tokens", "/cache_creation_input_tokens"].map(|path| any(&[path]));
        let uncached = first(&["/input_tokens"]).map(|tokens| tokens.saturating_add(read).saturating_add(written));
        let total = first(&["/total_tokens"]);
        let input_tokens = first(&["/prompt_tokens"]).or(uncached).or(total.filter(|_| !has_output))?;
        // Some providers count reasoning only in the total.
        let rest = total.map(|total| total.saturating_sub(input_tokens));
        let output_tokens = first(&["/completion_tokens", "/output_tokens"]).max(rest).or((!has_output).then_some(0))?;
        let long = any(&["/cache_creation/ephemeral_1h_input_tokens"]);
        let mut all = Self {
            input_tokens,
            cached_tokens: any(&["/prompt_cache_hit_tokens", "/cached_tokens"])
                .max(read)
                .max(input_detail("cached_tokens")),
            cache_write_tokens: written.max(input_detail("cache_write_tokens")),
            long_cache_write_tokens: long.max(input_detail("cache_write_tokens_details/ttl_12h_tokens")),
            audio_input_tokens: input_detail("audio_tokens"),
            output_tokens,
            reasoning_tokens: output_detail("reasoning_tokens").max(output_detail("thinking_tokens")),
            audio_output_tokens: output_detail("audio_tokens"),
            image_input_tokens: any(&["/tool_usage/image_gen/input_tokens"]),
            image_output_tokens: any(&["/tool_usage/image_gen/output_tokens"]),
            searches: any(&["/tool_usage/web_search/num_requests", "/server_tool_use/web_search_requests"]),
        };
        // Anthropic bills the summary of a long conversation beside its totals.
        let summaries = items(&usage["iterations"]).iter().filter(|iteration| iteration["type"] == "compaction");
        for summary in summaries.filter_map(|iteration| Self::read(iteration, true)) {
            all.input_tokens = all.input_tokens.saturating_add(summary.input_tokens);
            all.cached_tokens = all.cached_tokens.saturating_add(summary.cached_tokens);
            all.cache_write_tokens = all.cache_write_tokens.saturating_add(summary.cache_write_tokens);
            all.long_cache_write_tokens = all.long_cache_write_tokens.saturating_add(summary.long_cache_write_tokens);
            all.output_tokens = all.output_tokens.saturating_add(summary.output_tokens);
        }
        (1..=CHARGED_TOKENS_MAX).contains(&all.all_input_tokens().max(all.all_output_tokens())).then_some(all)
    }

    /// Of the prompt and of tools.
    #[must_use]
    pub const fn all_input_tokens(self) -> u64 {
        self.input_tokens.saturating_add(self.image_input_tokens)
    }

    /// Of the answer and of tools.
    #[must_use]
    pub const fn all_output_tokens(self) -> u64 {
        self.output_tokens.saturating_add(self.image_output_tokens)
    }
}

impl Reported {
    /// From the field `usage`, to which the fields [`BESIDE_USAGE`] were added.
    pub(crate) fn read(usage: &Value, has_output: bool, is_final: bool) -> Option<Self> {
        let speed = usage["speed"].as_str().filter(|speed| *speed != "standard");
        let tier = speed.or(usage["service_tier"].as_str()).filter(|tier| !tier.is_empty());
        Usage::read(usage, has_output).map(|usage| Self { usage, tier: tier.map(str::to_owned), is_final })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_complete_usage_replaces_the_worst_case() {
        for (has_output, usage, tokens) in [
            (true, json!({"prompt_tokens": 3, "completion_tokens": 4}), Some([3, 4])),
            (true, json!({"prompt_tokens": 3, "completion_tokens": 4, "total_tokens": 20}), Some([3, 17])),
            (true, json!({"input_tokens": 3, "output_tokens": 4, "cache_read_input_tokens": null}), Some([3, 4])),
            (true, json!({"prompt_tokens": 3}), None),
            (true, json!({"prompt_tokens": 0, "completion_tokens": 0}), None),
            (true, json!({"prompt_tokens": -3, "completion_tokens": 4}), None),
            (true, json!({"prompt_tokens": u64::MAX, "completion_tokens": 4}), None),
            (false, json!({"total_tokens": 5}), Some([5, 0])),
            (false, Value::Null, None),
        ] {
            let read = Usage::read(&usage, has_output);
            assert_eq!(read.map(|read| [read.input_tokens, read.output_tokens]), tokens, "{usage}");
        }
    }
}
