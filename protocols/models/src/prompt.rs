//! A request to a model. Only the fields that decide its route and its cost are read; all others reach the provider as
//! they were written.

use std::borrow::Cow;
use std::collections::BTreeMap;

use quorla_api::limits::CHARGED_TOKENS_MAX;
use quorla_api::{ModelEndpoint, ModelProvider, Money, Price};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::error::ModelError;
use crate::fields::{Fields, count};
use crate::format::{self, Format, Size};
use crate::price;

/// The fields by which OpenRouter, LiteLLM and Anthropic let a request choose other models, at other prices.
const OTHER_MODELS: [&str; 2] = ["models", "fallbacks"];
/// Fields that choose a price.
const TIER_FIELDS: [&str; 2] = ["service_tier", "speed"];
/// xAI's limit of an answer does not count reasoning.
const XAI_HOST: &str = "api.x.ai";
const XAI_REASONING_RESERVE: u32 = 65_536;

/// A request to a model.
#[derive(Debug)]
pub struct Prompt {
    /// The caller's headers that choose a version or features of the format. Providers get them too.
    pub headers: BTreeMap<String, String>,
    endpoint: ModelEndpoint,
    name: String,
    is_stream: bool,
    stream_options: Map<String, Value>,
    size: Size,
    /// The limits that the request sets for the output of one choice, by their fields.
    limits: BTreeMap<&'static str, u64>,
    fields: Fields,
}

/// The most that one try can be billed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WorstCase {
    /// One for each byte of the request, since no token is shorter.
    pub input_tokens: u64,
    /// Of all choices together, with the provider's reserve for reasoning.
    pub output_tokens: u64,
    /// The highest of the provider's prices that can apply. `None` if it has none.
    pub price: Option<Price>,
    /// What the provider's own tools may add.
    pub reserve: Money,
}

/// How the body for a provider is made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BodyTerms {
    /// Whether a budget applies, so that the answer must stay within the worst case (R90).
    pub(crate) is_limited: bool,
    /// Whether `stream_options` asks for the usage.
    pub(crate) adds_usage: bool,
}

impl Prompt {
    /// Reads the body of a request.
    ///
    /// # Errors
    /// Status 400, if it is no JSON object, or a field that matters here is wrong. The provider checks the rest.
    pub fn read(endpoint: ModelEndpoint, body: &[u8]) -> Result<Self, ModelError> {
        let fields: Fields = serde_json::from_slice(body).map_err(|error| {
            let at = format!("line {}, column {}", error.line(), error.column());
            ModelError::new(400, "invalid_request", format!("the body must be a JSON object; see {at}"))
        })?;
        let name = fields.read("model", "the name of a model")?;
        let name = name.ok_or_else(|| ModelError::invalid("model", "the request needs `model`"))?;
        // R92: only the administrator says for which models a provider's key is used.
        if let Some(field) = OTHER_MODELS.into_iter().find(|field| fields.has(field)) {
            let message = format!("a request can't choose models with `{field}`: an administrator lists the fallbacks");
            return Err(ModelError::invalid(field, message));
        }
        let format = format::of(endpoint);
        let size = format.measure(&fields, count(body.len()))?;
        let mut limits = BTreeMap::new();
        for field in format.limit_fields() {
            // A negative number means "no limit".
            let limit = fields.read::<i64>(field, "a whole number")?.and_then(|limit| u64::try_from(limit).ok());
            limits.extend(limit.map(|limit| (*field, limit)));
        }
        Ok(Self {
            headers: BTreeMap::new(),
            endpoint,
            name,
            is_stream: format.assembly(1).is_some() && fields.read("stream", "true or false")?.unwrap_or(false),
            stream_options: fields.read("stream_options", "an object")?.unwrap_or_default(),
            size,
            limits,
            fields,
        })
    }

    /// The cluster's name of the model.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the caller wants server-sent events.
    #[must_use]
    pub const fn is_stream(&self) -> bool {
        self.is_stream
    }

    /// What it asks for.
    #[must_use]
    pub const fn endpoint(&self) -> ModelEndpoint {
        self.endpoint
    }

    /// What makes it the same request as another: its `body`, without the fields that only name a session.
    #[must_use]
    pub fn identity<'a>(&self, body: &'a [u8]) -> Cow<'a, [u8]> {
        let incidental = self.format().incidental_fields();
        if incidental.is_empty() {
            return body.into();
        }
        let mut fields = self.fields.clone();
        incidental.iter().for_each(|field| fields.remove(field));
        fields.to_json().into()
    }

    /// What makes it the same turn of an agent as another request: its identity, without instructions and tools.
    #[must_use]
    pub fn turn(&self) -> Vec<u8> {
        let mut fields = crate::turn::of(self.fields.clone());
        self.format().incidental_fields().iter().for_each(|field| fields.remove(field));
        fields.to_json()
    }

    /// Those of its model's providers that speak its format.
    ///
    /// # Errors
    /// Status 400 if there is none, with what helps.
    pub fn providers_among(&self, mut providers: Vec<ModelProvider>) -> Result<Vec<ModelProvider>, ModelError> {
        providers.retain(|provider| provider.speaks(self.endpoint));
        if providers.is_empty() { Err(self.wrong_format("")) } else { Ok(providers) }
    }

    /// `reason` is empty, or what a provider has said.
    pub(crate) fn wrong_format(&self, reason: &str) -> ModelError {
        let (what, format, switch) = match self.endpoint {
            ModelEndpoint::Chat => ("chat completions", "chat", "Use a client for the format that they speak"),
            ModelEndpoint::Embeddings => ("OpenAI's embeddings", "chat", "Use another model"),
            ModelEndpoint::Responses | ModelEndpoint::ResponseTokens | ModelEndpoint::Compaction => (
                "OpenAI's Responses",
                "responses",
                "Let the client use chat completions: set_default_openai_api(\"chat_completions\") in OpenAI's Agents \
                 SDK, OpenAIChatModel in Pydantic AI, openai.chat(NAME) in Vercel's AI SDK",
            ),
            ModelEndpoint::Messages | ModelEndpoint::CountTokens => {
                ("Anthropic's format", "anthropic", "Use a client for OpenAI's format, with job.openai or --openai")
            }
        };
        let message = format!(
            "no provider of {} speaks {what}{reason}, and requests are not translated. {switch}. Or an administrator \
             adds a provider with format = \"{format}\" to the models; `quorla model list` shows the formats.",
            self.name
        );
        ModelError::new(400, "wrong_format", message)
    }

    pub(crate) const fn format(&self) -> &'static dyn Format {
        format::of(self.endpoint)
    }

    pub(crate) const fn fields(&self) -> &Fields {
        &self.fields
    }

    pub(crate) const fn size(&self) -> &Size {
        &self.size
    }

    pub(crate) fn has_output(&self) -> bool {
        !self.format().limit_fields().is_empty()
    }

    /// Changes a field, and measures the request again.
    pub(crate) fn replace(&mut self, field: &str, value: impl Serialize) -> Result<(), ModelError> {
        self.fields.set(field, value);
        self.size = self.format().measure(&self.fields, count(self.fields.to_json().len()))?;
        Ok(())
    }

    /// Whether the caller wants the event with the usage.
    pub(crate) fn wants_usage(&self) -> bool {
        self.stream_options.get("include_usage") == Some(&Value::Bool(true))
    }

    /// Whether its stream has no usage unless the node asks for that.
    pub(crate) fn lacks_usage(&self) -> bool {
        self.endpoint == ModelEndpoint::Chat && self.is_stream && !self.wants_usage()
    }

    pub(crate) fn worst_case(&self, provider: &ModelProvider) -> WorstCase {
        let usual_reserve = if provider.host().ends_with(XAI_HOST) { XAI_REASONING_RESERVE } else { 0 };
        let reserve = provider.reasoning_reserve.unwrap_or(usual_reserve);
        let of_choice = if self.has_output() { self.limit_at(provider).saturating_add(reserve.into()) } else { 0 };
        let tiers = TIER_FIELDS.into_iter().filter_map(|field| self.fields.value(field).as_str().map(str::to_owned));
        let price = price::highest(provider, &self.size, &tiers.collect::<Vec<_>>());
        WorstCase {
            input_tokens: self.size.input_tokens.min(CHARGED_TOKENS_MAX),
            output_tokens: of_choice.saturating_mul(self.size.results).min(CHARGED_TOKENS_MAX),
            price: if self.endpoint.counts_tokens() { Some(Price::default()) } else { price },
            reserve: provider.tool_reserve.filter(|_| self.size.is_unbounded).unwrap_or_default(),
        }
    }

    /// R231: refuses what could cost more than the worst case at this provider.
    pub(crate) fn check_under_budget(&self, provider: &ModelProvider) -> Result<(), ModelError> {
        let refuse = |field: &str, why: &str| Err(ModelError::invalid(field, format!("a budget applies, and {why}")));
        for field in TIER_FIELDS {
            if self.fields.read::<String>(field, "a text")?.is_some_and(|tier| !price::knows_tier(provider, &tier)) {
                let cure = "Leave it out, or ask an administrator to add it to the model's `tier_prices`";
                return refuse(field, &format!("the price of this `{field}` is not known. {cure}"));
            }
        }
        // In Anthropic's format, such a request only fills the cache.
        if let Some((field, _)) = self.limits.iter().find(|(_, limit)| **limit == 0 && !self.endpoint.is_anthropic()) {
            return refuse(field, &format!("some servers take 0 in `{field}` as no limit. Ask for at least 1 token"));
        }
        if self.size.is_unbounded && provider.tool_reserve.is_none() {
            let why = "nothing limits the cost of a tool that the provider runs, or of a compaction. Leave it out, or ask an \
                       administrator to give the model a `tool_reserve`";
            return refuse("tools", why);
        }
        Ok(())
    }

    pub(crate) fn body_for(&self, provider: &ModelProvider, terms: BodyTerms) -> Vec<u8> {
        let mut fields = self.fields.clone();
        fields.set("model", &provider.model);
        self.format().prepare(&mut fields);
        if terms.adds_usage {
            let mut options = self.stream_options.clone();
            options.insert("include_usage".to_owned(), true.into());
            fields.set("stream_options", options);
        }
        if terms.is_limited && self.has_output() {
            self.limit(&mut fields, provider);
        }
        fields.to_json()
    }

    /// Keeps each limit that the caller has set. Any that is added is the lowest of those.
    fn limit(&self, fields: &mut Fields, provider: &ModelProvider) {
        let names = self.format().limit_fields();
        let lowest = self.limits.values().copied().min().unwrap_or(provider.max_tokens.into());
        let lifted = names.iter().filter(|field| self.fields.has(field) && !self.limits.contains_key(**field));
        lifted.for_each(|field| fields.set(field, lowest));
        // A server may ignore all limits but the first.
        if !self.fields.has(names[0]) {
            // Some servers refuse a request that has both.
            fields.remove("max_completion_tokens");
            fields.set(self.format().limit_field(provider), lowest);
        }
    }

    fn limit_at(&self, provider: &ModelProvider) -> u64 {
        self.limits.values().copied().max().unwrap_or(provider.max_tokens.into())
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::{LimitField, ModelFormat};
    use serde_json::json;

    use super::*;

    const MEDIA_TOKENS: u64 = 50_000;
    const LIMITED: BodyTerms = BodyTerms { is_limited: true, adds_usage: false };

    fn other(endpoint: ModelEndpoint, more: &str) -> Result<Prompt, ModelError> {
        Prompt::read(endpoint, format!(r#"{{"model": "smart", "messages": [], "input": [], {more}}}"#).as_bytes())
    }

    fn chat(more: &str) -> Result<Prompt, ModelError> {
        Prompt::read(ModelEndpoint::Chat, format!(r#"{{"model": "smart", "messages": [] {more}}}"#).as_bytes())
    }

    fn provider(url: &str) -> ModelProvider {
        ModelProvider { url: url.to_owned(), model: "own".to_owned(), max_tokens: 100, ..ModelProvider::default() }
    }

    fn sent(more: &str, url: &str, is_limited: bool) -> String {
        let prompt = chat(more).unwrap();
        let terms = BodyTerms { is_limited, adds_usage: prompt.lacks_usage() };
        String::from_utf8(prompt.body_for(&provider(url), terms)).unwrap()
    }

    #[test]
    fn unknown_fields_pass_through_as_they_were_written() {
        let own = r#""x":{"z": 1.10, "a": 123456789012345678901234567890}"#;
        assert_eq!(sent(&format!(", {own}"), "http://a", false), format!(r#"{{"messages":[],"model":"own",{own}}}"#));
    }

    #[test]
    fn under_a_budget_no_answer_can_exceed_the_worst_case() {
        for (more, url, output_tokens, limit) in [
            ("", "http://a", 100, r#""max_tokens":100"#),
            ("", "https://api.openai.com/v1", 100, r#""max_completion_tokens":100"#),
            (r#", "max_tokens": null, "n": 3"#, "http://a", 300, r#""max_tokens":100"#),
            (r#", "max_tokens": 7"#, "http://a", 7, r#""max_tokens":7"#),
            (r#", "max_tokens": 7, "max_completion_tokens": 900"#, "http://a", 900, r#""max_tokens":7"#),
            (r#", "max_completion_tokens": 7"#, "http://a", 7, r#"{"max_tokens":7,"messages""#),
            (r#", "max_completion_tokens": 7"#, "https://api.openai.com", 7, r#"{"max_completion_tokens":7,"me"#),
            (r#", "n_predict": 1"#, "http://a", 1, r#""max_tokens":1,"#),
            (
                r#", "max_tokens": 7, "n_predict": -1"#,
                "http://a",
                7,
                r#""max_tokens":7,"messages":[],"model":"own","n_predict":7"#,
            ),
            (r#", "max_tokens": -1"#, "http://a", 100, r#""max_tokens":100"#),
        ] {
            assert_eq!(chat(more).unwrap().worst_case(&provider(url)).output_tokens, output_tokens, "{more}");
            assert!(sent(more, url, true).contains(limit), "{more}: {}", sent(more, url, true));
        }
        assert!(!sent("", "http://a", false).contains("max_"), "without a budget, nothing is cut");
    }

    #[test]
    fn the_setting_of_a_provider_wins_over_its_host() {
        for (url, field, expected) in [
            ("http://proxy", LimitField::MaxCompletionTokens, r#"{"max_completion_tokens":100,"me"#),
            ("https://own.azure.com", LimitField::MaxTokens, r#"{"max_tokens":100,"me"#),
        ] {
            let body =
                chat("").unwrap().body_for(&ModelProvider { limit_field: Some(field), ..provider(url) }, LIMITED);
            assert!(body.starts_with(expected.as_bytes()), "{url}");
        }
    }

    #[test]
    fn a_request_chooses_no_other_models_and_under_a_budget_no_higher_price() {
        assert!(chat(r#", "models": ["dear"]"#).unwrap_err().message().contains("`models`"));
        for (tier, fits) in [("null", true), (r#""flex""#, true), (r#""priority""#, false), ("1", false)] {
            let prompt = chat(&format!(r#", "service_tier": {tier}"#)).unwrap();
            assert_eq!(prompt.check_under_budget(&provider("http://a")).is_ok(), fits, "{tier}");
        }
    }

    #[test]
    fn a_limit_of_zero_is_kept_where_it_fills_a_cache_and_refused_elsewhere() {
        let plain = provider("http://a");
        let warming = other(ModelEndpoint::Messages, r#""max_tokens": 0"#).unwrap();
        assert_eq!((warming.check_under_budget(&plain), warming.worst_case(&plain).output_tokens), (Ok(()), 0));
        assert!(String::from_utf8(warming.body_for(&plain, LIMITED)).unwrap().contains(r#""max_tokens":0"#));
        assert!(chat(r#", "max_tokens": 0"#).unwrap().check_under_budget(&plain).is_err());
    }

    #[test]
    fn under_a_budget_the_providers_own_tools_need_a_reserve() {
        use ModelEndpoint::{Chat, Compaction, CountTokens, Messages, Responses};
        let plain = provider("http://a");
        let reserving = ModelProvider { tool_reserve: Some(Money::whole(1)), ..plain.clone() };
        for (endpoint, more, is_unbounded) in [
            (Chat, r#""web_search_options": {}"#, true),
            (Chat, r#""tools": [{"type": "browser_search"}]"#, true),
            (Chat, r#""tools": [{"type": "function"}]"#, false),
            (Responses, r#""tools": [{"type": "image_generation"}]"#, true),
            (Responses, r#""tools": [{"type": "shell", "environment": {"type": "container_auto"}}]"#, true),
            (Responses, r#""tools": [{"type": "shell"}, {"type": "tool_search", "execution": "client"}]"#, false),
            (Compaction, r#""tools": []"#, true),
            (Messages, r#""mcp_servers": [{"url": "a"}]"#, true),
            (Messages, r#""tools": [{"type": "web_search_20260318"}]"#, true),
            (Messages, r#""tools": [{"type": "bash_20250124"}, {"name": "own"}]"#, false),
            (CountTokens, r#""tools": [{"type": "web_search_20260318"}]"#, false),
        ] {
            let prompt = other(endpoint, more).unwrap();
            assert_eq!(prompt.check_under_budget(&plain).is_err(), is_unbounded, "{more}");
            assert_eq!(prompt.check_under_budget(&reserving), Ok(()));
            assert_eq!(prompt.worst_case(&reserving).reserve, Money::whole(is_unbounded.into()), "{more}");
        }
    }

    #[test]
    fn an_image_counts_the_same_whatever_its_bytes() {
        let tokens = |data: &str| {
            let part = json!({"type": "image_url", "image_url": {"url": data}});
            let body = json!({"model": "smart", "messages": [{"content": [part]}, {"content": "hi"}]}).to_string();
            Prompt::read(ModelEndpoint::Chat, body.as_bytes()).unwrap().size.input_tokens
        };
        assert_eq!(tokens("https://a/b.png"), tokens(&"A".repeat(1 << 20)));
        assert!(tokens("").abs_diff(MEDIA_TOKENS) < 200);
    }

    #[test]
    fn an_image_counts_in_each_form_that_a_provider_may_take() {
        for message in [
            r#"{"content": [{"image_url": "https://a"}]}"#,
            r#"{"content": [{"type": "text", "type": "image_url"}]}"#,
            r#"{"content": "", "content": [{"type": "image_url"}]}"#,
        ] {
            let prompt = chat(&format!(r#", "messages": [{message}]"#)).unwrap();
            assert!(prompt.size.input_tokens > MEDIA_TOKENS, "{message}");
        }
    }

    #[test]
    fn a_stream_always_asks_the_provider_for_its_usage() {
        let body = sent(r#", "stream": true, "stream_options": {"other": 1}"#, "http://a", false);
        assert!(body.contains(r#""include_usage":true"#) && body.contains(r#""other":1"#), "{body}");
    }

    #[test]
    fn the_worst_case_has_the_reserve_for_reasoning_and_the_highest_price_that_can_apply() {
        let limited = chat(r#", "max_tokens": 7, "n": 2"#).unwrap();
        let reserving = ModelProvider { reasoning_reserve: Some(1_000), ..provider("https://api.x.ai/v1") };
        assert_eq!(limited.worst_case(&reserving).output_tokens, 2_014);
        assert!(limited.worst_case(&provider("https://api.x.ai/v1")).output_tokens > 100_000);
        let price = |input, output| Some(Price { input: Money::whole(input), output: Money::whole(output) });
        let priced = ModelProvider {
            price: price(1, 2),
            cache_write_price: Some(Money::whole(3)),
            audio_input_price: Some(Money::whole(4)),
            audio_output_price: Some(Money::whole(5)),
            ..provider("http://a")
        };
        let spoken =
            chat(r#", "modalities": ["audio"], "messages": [{"content": [{"type": "input_audio"}]}]"#).unwrap();
        assert_eq!([limited, spoken].map(|prompt| prompt.worst_case(&priced).price), [price(3, 2), price(4, 5)]);
    }

    #[test]
    fn a_response_is_never_stored_and_under_a_budget_has_a_limit() {
        let body =
            other(ModelEndpoint::Responses, r#""store": true"#).unwrap().body_for(&provider("http://a"), LIMITED);
        let body: Value = serde_json::from_slice(&body).unwrap();
        assert_eq!([&body["store"], &body["max_output_tokens"]], [&json!(false), &json!(100)]);
    }

    #[test]
    fn state_at_the_provider_is_refused() {
        use ModelEndpoint::{CountTokens, Messages, Responses};
        let result = r#"[{"content": [{"type": "tool_result", "content": [{"source": {"file_id": "f"}}]}]}]"#;
        let added = r#"[{"content": [{"tool": {"definition": {"type": "advisor", "model": "dear"}}}]}]"#;
        for (endpoint, more, named) in [
            (Responses, r#""previous_response_id": "r""#, "previous_response_id"),
            (Responses, r#""conversation": {"id": "c"}"#, "conversation"),
            (Responses, r#""background": true"#, "background"),
            (Responses, r#""input": [{"content": [{"type": "input_file", "file_id": "f"}]}]"#, "file_id"),
            (Responses, r#""tools": [{"type": "file_search", "vector_store_ids": ["v"]}]"#, "vector_store_ids"),
            (Messages, r#""container": {"skills": [{"type": "custom", "skill_id": "s"}]}"#, "skills"),
            (ModelEndpoint::Compaction, r#""previous_response_id": "r""#, "previous_response_id"),
            (ModelEndpoint::ResponseTokens, r#""conversation": "c""#, "conversation"),
            (Messages, r#""tools": [{"type": "advisor", "model": "dear"}]"#, "another model"),
            (Responses, r#""tools": [{"type": "shell", "environment": {"skills": [{"skill_id": "s"}]}}]"#, "skill_id"),
            (Responses, r#""tools": [{"type": "image_generation", "input_image_mask": {"file_id": "f"}}]"#, "file_id"),
            (Responses, r#""tools": [{"type": "image_generation", "svg": {"model": "dear"}}]"#, "another model"),
            (Responses, r#""tools": [{"type": "mcp", "tunnel_id": "t"}]"#, "tunnel_id"),
            (Responses, r#""tools": [{"vector_store_ids": ["v"], "description": "\ud83d"}]"#, "surrogate"),
            (Responses, r#""conversation": {"id": "c", "other": 1e999}"#, "conversation"),
            (Messages, &format!(r#""messages": {added}"#), "another model"),
            (CountTokens, &format!(r#""messages": {result}"#), "file_id"),
        ] {
            assert!(other(endpoint, more).unwrap_err().message().contains(named), "{more}");
        }
        let defaults = r#""background": false, "previous_response_id": null, "tools": [{"type": "web_search"}]"#;
        assert!(other(Responses, defaults).unwrap().size.input_tokens > MEDIA_TOKENS);
    }

    #[test]
    fn the_fields_of_the_callers_own_tools_are_no_state() {
        let own = json!({"type": "function", "parameters": {"default": {"model": "a", "file_id": "b"}}});
        let search = json!({"type": "tool_search", "parameters": {"properties": {"model": {}, "file_id": {"a": 1}}}});
        let tools = json!([own, {"type": "namespace", "tools": [own]}, search]);
        assert!(other(ModelEndpoint::Responses, &format!(r#""tools": {tools}"#)).unwrap().size.input_tokens < 5_000);
    }

    #[test]
    fn results_that_the_provider_adds_and_audio_are_in_the_worst_case() {
        for more in [r#""mcp_servers": [{"url": "a"}]"#, r#""tools": [{"type": "not_known_yet"}]"#] {
            assert!(other(ModelEndpoint::Messages, more).unwrap().size.input_tokens > MEDIA_TOKENS, "{more}");
        }
        let spoken = other(ModelEndpoint::Responses, r#""input": [{"content": [{"type": "input_audio"}]}]"#);
        assert!(spoken.unwrap().size.sends_audio);
    }

    #[test]
    fn an_image_in_the_result_of_a_tool_counts_the_same_whatever_its_bytes() {
        let tokens = |data: &str| {
            let image = json!({"type": "image", "source": {"data": data}});
            let messages = json!([{"content": [{"type": "tool_result", "content": [image]}]}]);
            other(ModelEndpoint::Messages, &format!(r#""messages": {messages}"#)).unwrap().size.input_tokens
        };
        assert!(tokens("") > MEDIA_TOKENS && tokens("") == tokens(&"A".repeat(1 << 20)));
    }

    #[test]
    fn a_request_goes_only_to_providers_of_its_format() {
        let speaking = |format: &[ModelFormat]| ModelProvider { format: format.to_vec(), ..provider("http://a") };
        let all = vec![speaking(&[ModelFormat::Anthropic]), speaking(&[ModelFormat::Chat]), speaking(&[])];
        let responses = other(ModelEndpoint::Responses, r#""a": 1"#).unwrap();
        assert_eq!(responses.providers_among(all.clone()).unwrap(), all[2..]);
        assert_eq!(chat("").unwrap().providers_among(all.clone()).unwrap(), all[1..]);
        let error = responses.providers_among(all[..2].to_vec()).unwrap_err();
        assert!(error.message().contains("OpenAIChatModel") && error.message().contains(r#"format = "responses""#));
    }

    #[test]
    fn a_wrong_field_is_named() {
        for (more, field) in
            [(r#", "model": 7"#, "model"), (r#", "stream": "yes""#, "stream"), (r#", "n": 1.5"#, "`n`"), (",", "JSON")]
        {
            let error = chat(more).unwrap_err();
            assert!(error.status == 400 && error.message().contains(field), "{error:?}");
        }
        assert!(
            Prompt::read(ModelEndpoint::Embeddings, br#"{"model": "a"}"#).unwrap_err().message().contains("`input`")
        );
    }
}
