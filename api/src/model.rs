//! Language models: the names that a cluster offers, the providers behind each, and requests to them.
//!
//! The administrator describes them in the definition `models`. A request is a call of [`MODEL_FUNCTION`], which only the
//! workers inside of nodes offer (R92).

mod check;
mod request;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use check::{ModelsFault, ModelsPlace};
pub use request::{
    AskModel, BreakerState, CallingAttempt, ModelEndpoint, ModelHead, ModelList, ModelPage, ModelPart, ModelReply,
    ModelRequest, ModelStep, ModelTranscript, ModelView, NotRecorded, ProviderHealth, ProviderView, ReadModel,
    Recorded,
};

use crate::cost::{Money, Price};
use crate::team::DEFAULT_TEAM;

/// The name of the definition that has the models. It belongs to the team `default`.
pub const MODELS_DEFINITION: &str = "models";
/// The function that requests to models call. No user can offer or call it, because their names have no colon. Its
/// version is the name of the node that has the request.
pub const MODEL_FUNCTION: &str = "quorla:model";
/// The queue of requests to models. Each team has its own.
pub const MODEL_QUEUE: &str = "models";
/// In [`Models::teams`]: every name, or every team that is not listed.
pub const ANY_MODEL_OR_TEAM: &str = "*";

/// The models of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Models {
    /// The providers of each name, in the order in which they are tried.
    pub names: BTreeMap<String, Vec<ModelProvider>>,
    /// The names that each team may use. `*` stands for all names, or for all other teams. Default: only the team
    /// `default` uses models.
    #[serde(default)]
    pub teams: BTreeMap<String, Vec<String>>,
    /// Keeps prompts and answers out of the ledger. Default: false.
    #[serde(default)]
    pub private: bool,
}

/// A server that answers requests to models, and one of its models.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ModelProvider {
    /// Its base URL, such as `https://api.openai.com/v1`.
    pub url: String,
    /// Its own name for the model.
    pub model: String,
    /// The secret that has its key. No job gets this secret. Default: it needs no key.
    pub secret: Option<String>,
    /// What a million tokens cost. Default: unknown, so it can't be used under a budget.
    pub price: Option<Price>,
    /// What a million tokens of the prompt cost that it reports as cached. Default: as other input.
    pub cached_input_price: Option<Money>,
    /// Milliseconds until its answer, or the first event of its stream. Default: 5 minutes.
    pub timeout_ms: u64,
    /// Milliseconds between two events of a stream. Default: 2 minutes.
    pub idle_timeout_ms: u64,
    /// How often a request is repeated here. Default: 2.
    pub retries: u32,
    /// The output tokens of a request under a budget that names no maximum itself. Default: 4,096.
    pub max_tokens: u32,
    /// Failures in a row that open its breaker. Default: 5.
    pub breaker_failures: u32,
    /// Milliseconds from then until a trial request. Default: 30 seconds.
    pub breaker_pause_ms: u64,
    /// The field in which it gets the limit of an answer under a budget. Default: `max_completion_tokens` at OpenAI and
    /// Azure, and `max_tokens` elsewhere.
    pub limit_field: Option<LimitField>,
    /// The formats that it speaks. Default: `openai`.
    pub format: Vec<ModelFormat>,
    /// What a million tokens of the prompt cost that it writes to its cache. Default: as other input.
    pub cache_write_price: Option<Money>,
    /// The same if it keeps them for an hour or longer. Default: as other writes.
    pub long_cache_write_price: Option<Money>,
    /// What a million tokens of audio in the prompt cost. Default: as other input.
    pub audio_input_price: Option<Money>,
    /// What a million tokens of audio in the answer cost. Default: as other output.
    pub audio_output_price: Option<Money>,
    /// Tokens of reasoning that it may bill beyond the limit of an answer. Budgets count them in advance. Default: 65,536
    /// at xAI, and 0 elsewhere.
    pub reasoning_reserve: Option<u32>,
    /// Whether its embeddings can stand in for those of the first provider, although its `model` differs. Default: false.
    pub same_embeddings: bool,
    /// The prices of a request whose prompt has more than so many tokens. Empty if they are the same for all. Default:
    /// budgets count twice the price above 200,000 tokens.
    #[schemars(with = "Option<BTreeMap<String, Price>>")]
    pub price_above: Option<BTreeMap<u32, Price>>,
    /// The prices of each `service_tier` or `speed` that has its own. Default: budgets refuse those that cost extra.
    pub tier_prices: BTreeMap<String, Price>,
    /// What a million tokens of the input of its tool for images cost. Default: as other input.
    pub image_input_price: Option<Money>,
    /// What a million tokens of the output of that tool cost. Default: as other output.
    pub image_output_price: Option<Money>,
    /// What a thousand of its web searches cost. Default: unknown.
    pub web_search_price: Option<Money>,
    /// The most that its own tools, or a compaction, may add to the cost of a request. Budgets count it in advance.
    /// Default: they refuse such requests.
    pub tool_reserve: Option<Money>,
}

/// A format of requests and answers. None is ever translated into another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ModelFormat {
    /// Both `chat` and `responses`.
    Openai,
    /// OpenAI's chat completions and embeddings.
    Chat,
    /// OpenAI's Responses.
    Responses,
    /// Anthropic's messages.
    Anthropic,
}

/// A field of a request that limits the tokens of its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LimitField {
    /// Most servers obey it. OpenAI's newer models refuse it.
    MaxTokens,
    /// Its successor, which some servers ignore.
    MaxCompletionTokens,
}

impl Models {
    /// Whether the team with this name may use a name.
    #[must_use]
    pub fn allows(&self, team: &str, name: &str) -> bool {
        let is_default = team == DEFAULT_TEAM;
        match self.teams.get(team).or_else(|| self.teams.get(ANY_MODEL_OR_TEAM).filter(|_| !is_default)) {
            Some(names) => names.iter().any(|allowed| allowed == name || allowed == ANY_MODEL_OR_TEAM),
            None => is_default,
        }
    }

    /// The providers of all names.
    pub fn providers(&self) -> impl Iterator<Item = &ModelProvider> {
        self.names.values().flatten()
    }

    /// The names of the secrets that have keys of providers.
    pub fn secrets(&self) -> impl Iterator<Item = &str> {
        self.providers().filter_map(|provider| provider.secret.as_deref())
    }
}

impl ModelProvider {
    /// Whether it gets requests to this endpoint.
    #[must_use]
    pub fn speaks(&self, endpoint: ModelEndpoint) -> bool {
        let format = match endpoint {
            ModelEndpoint::Chat | ModelEndpoint::Embeddings => ModelFormat::Chat,
            ModelEndpoint::Responses | ModelEndpoint::ResponseTokens | ModelEndpoint::Compaction => {
                ModelFormat::Responses
            }
            ModelEndpoint::Messages | ModelEndpoint::CountTokens => ModelFormat::Anthropic,
        };
        let speaks_openai = self.format.is_empty() || self.format.contains(&ModelFormat::Openai);
        self.format.contains(&format) || (speaks_openai && !endpoint.is_anthropic())
    }

    /// The host in its URL, without a port.
    #[must_use]
    pub fn host(&self) -> &str {
        let address = self.url.split(['/', '?']).nth(2).unwrap_or_default();
        address.rsplit_once(':').filter(|_| !address.ends_with(']')).map_or(address, |(host, _)| host)
    }
}

impl ModelFormat {
    /// Its name in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Openai => "openai",
            Self::Chat => "chat",
            Self::Responses => "responses",
            Self::Anthropic => "anthropic",
        }
    }
}

impl Default for ModelProvider {
    fn default() -> Self {
        Self {
            url: String::new(),
            model: String::new(),
            secret: None,
            price: None,
            cached_input_price: None,
            timeout_ms: 5 * 60 * 1_000,
            idle_timeout_ms: 2 * 60 * 1_000,
            retries: 2,
            max_tokens: 4_096,
            breaker_failures: 5,
            breaker_pause_ms: 30_000,
            limit_field: None,
            format: Vec::new(),
            cache_write_price: None,
            long_cache_write_price: None,
            audio_input_price: None,
            audio_output_price: None,
            reasoning_reserve: None,
            same_embeddings: false,
            price_above: None,
            tier_prices: BTreeMap::new(),
            image_input_price: None,
            image_output_price: None,
            web_search_price: None,
            tool_reserve: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_team_uses_only_the_names_that_it_was_given() {
        let with = |teams: &str| Models { teams: serde_json::from_str(teams).unwrap(), ..Models::default() };
        for (teams, team, is_allowed) in [
            ("{}", "default", true),
            ("{}", "shop", false),
            (r#"{"shop": ["smart"]}"#, "shop", true),
            (r#"{"shop": ["fast"]}"#, "shop", false),
            (r#"{"shop": ["*"]}"#, "shop", true),
            (r#"{"*": ["smart"]}"#, "shop", true),
            (r#"{"*": ["smart"], "shop": []}"#, "shop", false),
            (r#"{"*": ["fast"]}"#, "default", true),
            (r#"{"default": ["fast"]}"#, "default", false),
        ] {
            assert_eq!(with(teams).allows(team, "smart"), is_allowed, "{team} with {teams}");
        }
    }
}
