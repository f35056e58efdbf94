//! Checks the models of a definition, and says which key is wrong. Apply does not call this, so it may become stricter.

use super::{ANY_MODEL_OR_TEAM, ModelProvider, Models};
use crate::cost::{Money, Price};
use crate::definition::check_short_name;
use crate::limits::{
    MODEL_NAME_BYTES_MAX, MODEL_PROVIDERS_MAX, MODELS_MAX, PROVIDER_RETRIES_MAX, PROVIDER_TEXT_BYTES_MAX,
    PROVIDER_TIME_MS_MAX,
};
use crate::refusal::{ErrorBody, ErrorCode};
use crate::secret::check_secret_name;
use crate::suggest::nearest;

/// A mistake in [`Models`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModelsFault {
    /// The part that has it.
    pub place: ModelsPlace,
    /// What is wrong.
    pub error: Box<ErrorBody>,
}

/// A part of [`Models`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ModelsPlace {
    /// The names as a whole.
    Names,
    /// This name.
    Name(String),
    /// A field of a provider.
    Provider {
        /// The name that it serves.
        name: String,
        /// Its position there, counted from 0.
        position: usize,
        /// The field.
        field: &'static str,
    },
    /// The entry of this team.
    Team(String),
}

type ModelsCheckResult = Result<(), ErrorBody>;

impl Models {
    /// Checks everything that needs no cluster.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> Result<(), ModelsFault> {
        let at = |place| move |error| ModelsFault { place, error: Box::new(error) };
        count("names of models", self.names.len(), MODELS_MAX).map_err(at(ModelsPlace::Names))?;
        for (name, providers) in &self.names {
            let checked = check_name(name).and_then(|()| count("providers", providers.len(), MODEL_PROVIDERS_MAX));
            checked.map_err(at(ModelsPlace::Name(name.clone())))?;
            for (position, provider) in providers.iter().enumerate() {
                for (field, checked) in provider.checked_fields() {
                    checked.map_err(at(ModelsPlace::Provider { name: name.clone(), position, field }))?;
                }
            }
        }
        self.teams
            .iter()
            .try_for_each(|(team, names)| self.check_team(team, names).map_err(at(ModelsPlace::Team(team.clone()))))
    }

    fn check_team(&self, team: &str, names: &[String]) -> ModelsCheckResult {
        if team != ANY_MODEL_OR_TEAM {
            check_short_name("a team", team)?;
        }
        let unknown = names.iter().find(|name| *name != ANY_MODEL_OR_TEAM && !self.names.contains_key(*name));
        let Some(name) = unknown else { return Ok(()) };
        let hint = match nearest(name, self.names.keys().map(String::as_str)) {
            Some(meant) => format!("Did you mean `{meant}`?"),
            None => "List names from `models`, or \"*\" for all.".to_owned(),
        };
        invalid(format!("no model is named {name:?}"), &hint)
    }
}

impl ModelProvider {
    fn checked_fields(&self) -> [(&'static str, ModelsCheckResult); 13] {
        let Self { url, model, secret, .. } = self;
        let is_text = (1..=PROVIDER_TEXT_BYTES_MAX).contains(&model.len()) && !model.contains(char::is_control);
        let retries = format!("Allow at most {PROVIDER_RETRIES_MAX}.");
        [
            ("url", check_url(url)),
            ("model", require(is_text, "this can't be a model", "Write the provider's name for it.")),
            ("secret", secret.as_deref().map_or(Ok(()), check_key_name)),
            ("price", self.check_price()),
            ("price_above", self.check_other_prices(self.price_above.iter().flat_map(|steps| steps.values()))),
            ("tier_prices", self.check_other_prices(self.tier_prices.values())),
            ("tool_reserve", require(self.tool_reserve <= Some(Money::MAX), "this amount is too high", "Lower it.")),
            ("timeout_ms", check_time(self.timeout_ms)),
            ("idle_timeout_ms", check_time(self.idle_timeout_ms)),
            ("retries", require(self.retries <= PROVIDER_RETRIES_MAX, "these are too many retries", &retries)),
            ("max_tokens", require(self.max_tokens > 0, "an answer needs tokens", "Allow at least 1.")),
            ("breaker_failures", require(self.breaker_failures > 0, "it would never be closed", "Allow at least 1.")),
            ("breaker_pause_ms", check_time(self.breaker_pause_ms)),
        ]
    }

    fn check_price(&self) -> ModelsCheckResult {
        let Self { price, cache_write_price, long_cache_write_price, audio_input_price, audio_output_price, .. } =
            *self;
        let special = [cache_write_price, long_cache_write_price, audio_input_price, audio_output_price];
        let of_tools = [self.image_input_price, self.image_output_price, self.web_search_price];
        let highest = special.into_iter().chain(of_tools).max().flatten();
        require(price.is_some() || highest.is_none(), "it lacks the price of other tokens", "Add `price`.")?;
        let fits = highest.max(price.map(|price| price.input.max(price.output))) <= Some(Money::MAX);
        require(fits, "this price is too high", "Write what a million tokens cost.")?;
        let is_cache_cheaper = self.cached_input_price <= price.map(|price| price.input);
        require(is_cache_cheaper, "cached input costs more than other input", "Check both prices.")
    }

    fn check_other_prices<'p>(&self, mut prices: impl Iterator<Item = &'p Price>) -> ModelsCheckResult {
        prices.try_for_each(|other| {
            require(self.price.is_some(), "it lacks the usual price", "Add `price`.")?;
            let lacks_output =
                other.output == Money::ZERO && self.price.is_some_and(|price| price.output > Money::ZERO);
            require(!lacks_output, "one of these prices lacks `output`", "Write both `input` and `output`.")?;
            let fits = other.input.max(other.output) <= Money::MAX;
            require(fits, "this price is too high", "Write what a million tokens cost.")
        })
    }
}

fn check_name(name: &str) -> ModelsCheckResult {
    let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-:/".contains(&byte));
    let fits = is_word && name.len() <= MODEL_NAME_BYTES_MAX && name.starts_with(char::is_alphanumeric);
    let hint = format!("Use 1 to {MODEL_NAME_BYTES_MAX} of a-z A-Z 0-9 . _ - : / and begin with a letter or digit.");
    require(fits, "this can't be the name of a model", &hint)
}

/// No message repeats the URL, which may have a password by mistake.
fn check_url(url: &str) -> ModelsCheckResult {
    const EXAMPLE: &str = "Write the base URL, such as https://api.openai.com/v1.";
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")).unwrap_or_default();
    let (address, _) = rest.split_once('?').unwrap_or((rest, ""));
    let (host, path) = address.split_once('/').unwrap_or((address, ""));
    let is_text =
        url.len() <= PROVIDER_TEXT_BYTES_MAX && url.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'#');
    require(is_text && !host.is_empty(), "this is no URL with http:// or https://", EXAMPLE)?;
    require(!host.contains('@'), "the URL has a user or a password", "Store the key as a secret, and name that.")?;
    let port = host.rsplit_once(':').map(|(_, port)| port).filter(|_| !host.ends_with(']'));
    require(
        port.is_none_or(|port| port.parse::<u16>().is_ok()),
        "the port of the URL is no number below 65536",
        EXAMPLE,
    )?;
    let is_endpoint = ["chat/completions", "embeddings", "v1/responses", "v1/messages"]
        .iter()
        .any(|end| path.trim_end_matches('/').ends_with(end));
    require(!is_endpoint, "the URL names one endpoint", EXAMPLE)
}

fn check_key_name(name: &str) -> ModelsCheckResult {
    let hint = "Store the key with `quorla secret set NAME`, and write that name.";
    require(!name.starts_with("sk-"), "this looks like a key, not like the name of a secret", hint)?;
    check_secret_name(name)
}

fn check_time(ms: u64) -> ModelsCheckResult {
    let hint = format!("Choose a time from 1ms to {}m.", PROVIDER_TIME_MS_MAX / 60_000);
    require((1..=PROVIDER_TIME_MS_MAX).contains(&ms), "this time is out of range", &hint)
}

fn count(what: &str, count: usize, max: usize) -> ModelsCheckResult {
    if count > max {
        let message = format!("there are {count} {what}, and the limit is {max}");
        return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Remove some."));
    }
    require(count > 0, &format!("there are no {what}"), "Add a table such as [[models.smart]], with `url` and `model`.")
}

fn require(holds: bool, otherwise: &str, hint: &str) -> ModelsCheckResult {
    if holds { Ok(()) } else { invalid(otherwise.to_owned(), hint) }
}

fn invalid(message: String, hint: &str) -> ModelsCheckResult {
    Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint))
}
