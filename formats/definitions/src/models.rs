//! Reads and writes the definition with `models`. docs/reference/models.md describes its keys.

use std::collections::BTreeMap;
use std::str::FromStr;

use quorla_api::amount::exact_span;
use quorla_api::{Definition, ModelProvider, Models, ModelsFault, ModelsPlace, Money, Price};
use serde_json::{Value, json};

use crate::mistake::{KeyLocation, Mistake};
use crate::overlay::APPLIED_OVERLAYS;
use crate::read::texts;
use crate::tree::{Entry, Kind, Node};
use crate::value::span_ms;
use crate::write::{Pairs, inline, key};

/// The keys at the top of the file, beside [`SHARED_KEYS`].
pub(crate) const TOP_KEYS: [&str; 5] = ["name", "models", "teams", "private", APPLIED_OVERLAYS];
/// The keys of a provider, beside [`SHARED_KEYS`].
pub(crate) const PROVIDER_KEYS: [&str; 7] = ["url", "model", "format", "secret", "price", "price_above", "tier_prices"];
/// Keys of a provider that can also be at the top, as defaults.
pub(crate) const SHARED_KEYS: [&str; 9] = [
    "timeout",
    "idle_timeout",
    "retries",
    "max_tokens",
    "limit_field",
    "reasoning_reserve",
    "tool_reserve",
    "same_embeddings",
    "breaker",
];
/// The keys of `breaker`.
pub(crate) const BREAKER_KEYS: [&str; 2] = ["failures", "pause"];
/// The keys of `price`.
pub(crate) const PRICE_KEYS: [&str; 10] = [
    "input",
    "output",
    "cached_input",
    "cache_write",
    "long_cache_write",
    "audio_input",
    "audio_output",
    "image_input",
    "image_output",
    "web_search",
];
/// The keys of each price in `price_above` and `tier_prices`.
pub(crate) const OTHER_PRICE_KEYS: [&str; 2] = ["input", "output"];

/// Reads and checks a file that has the key `models`.
pub(crate) fn read(top: &Entry<'_>, names: &Entry<'_>) -> Result<Definition, Mistake> {
    let name = top.require("name", "write name = \"models\"")?;
    // The JSON of the API.
    let definition = match names.find("names").is_some_and(|names| names.is_table() && names.find("url").is_none()) {
        true => top.read()?,
        false => Definition {
            name: name.text()?,
            applied_overlays: texts(top, APPLIED_OVERLAYS)?,
            ..Definition::of_models(models(top, names)?)
        },
    };
    let place = |key| if key == Some("name") { &name.place } else { &names.place };
    definition.check().map_err(|fault| place(fault.key).refused(&fault.error))?;
    Ok(definition)
}

/// The keys beside `name`, without defaults.
pub(crate) fn keys(models: &Models) -> Pairs {
    let listed = |providers: &[ModelProvider]| {
        Kind::List(providers.iter().map(|provider| Kind::Table(provider_keys(provider)).into()).collect())
    };
    let names = models.names.iter().map(|(name, providers)| (name.clone(), listed(providers).into()));
    let mut keys = settings(models);
    keys.push(("models".to_owned(), Kind::Table(names.collect()).into()));
    keys
}

/// The same as TOML, with a table for each provider.
pub(crate) fn as_toml(models: &Models) -> String {
    let lines = |pairs: Pairs| -> String {
        pairs.iter().map(|(name, value)| format!("{} = {}\n", key(name), inline(value))).collect()
    };
    let mut text = lines(settings(models));
    for (name, providers) in &models.names {
        for provider in providers {
            text.push_str(&format!("\n[[models.{}]]\n{}", key(name), lines(provider_keys(provider))));
        }
    }
    text
}

fn models(top: &Entry<'_>, names: &Entry<'_>) -> Result<Models, Mistake> {
    top.check_keys(&[&TOP_KEYS[..], &SHARED_KEYS].concat())?;
    if !names.is_table() {
        return Err(names.expected("tables such as [[models.smart]], with the name that requests use"));
    }
    let defaults = with_settings(ModelProvider::default(), top)?;
    let mut models = Models { teams: teams(top)?, ..Models::default() };
    models.private = top.find("private").map(|private| private.read()).transpose()?.unwrap_or_default();
    for name in names.entries()? {
        check_dots(&name)?;
        let providers = name.items().iter().map(|table| provider(table, &defaults)).collect::<Result<_, _>>()?;
        models.names.insert(name.name.to_owned(), providers);
    }
    match models.check() {
        Ok(()) => Ok(models),
        Err(ModelsFault { place, error }) => Err(locate(top, &place).unwrap_or(names.place.clone()).refused(&error)),
    }
}

/// TOML reads `[[models.gpt-4.1]]` as the list `1` in the table `gpt-4`.
fn check_dots(name: &Entry<'_>) -> Result<(), Mistake> {
    let mut whole = name.name.to_owned();
    let mut entry = name.clone();
    let is_part = |inner: &Entry<'_>| {
        let is_key = PROVIDER_KEYS.contains(&inner.name) || SHARED_KEYS.contains(&inner.name);
        !is_key && inner.items().first().is_some_and(Entry::is_table)
    };
    while let Some(inner) = entry.entries().unwrap_or_default().into_iter().find(is_part) {
        whole = format!("{whole}.{}", inner.name);
        entry = inner;
    }
    if whole == name.name || entry.items().iter().all(|table| table.find("url").is_none()) {
        return Ok(());
    }
    Err(entry.place.wrong(format!("a name with a dot needs quotes: write [[models.{}]]", key(&whole))))
}

fn teams(top: &Entry<'_>) -> Result<BTreeMap<String, Vec<String>>, Mistake> {
    let teams = top.find("teams").map(|teams| teams.entries()).transpose()?.unwrap_or_default();
    let names = |team: &Entry<'_>| team.items().iter().map(Entry::text).collect::<Result<_, _>>();
    teams.iter().map(|team| Ok((team.name.to_owned(), names(team)?))).collect()
}

fn provider(table: &Entry<'_>, defaults: &ModelProvider) -> Result<ModelProvider, Mistake> {
    if !table.is_table() {
        return Err(table.expected("a provider with `url` and `model`, in a table such as [[models.smart]]"));
    }
    if let Some(key) = ["key", "api_key", "token"].into_iter().find_map(|key| table.find(key)) {
        return Err(key.place.wrong("store the key with `quorla secret set NAME`, and write secret = \"NAME\""));
    }
    table.check_keys(&[&PROVIDER_KEYS[..], &SHARED_KEYS].concat())?;
    let prices = table.find("price");
    let special =
        |key: &'static str| prices.as_ref().and_then(|prices| prices.find(key)).as_ref().map(money).transpose();
    let formats = table.find("format").map(|format| format.items()).unwrap_or_default();
    Ok(ModelProvider {
        url: table.require("url", "the provider's base URL, such as https://api.openai.com/v1")?.text()?,
        model: table.require("model", "the provider's own name for the model")?.text()?,
        secret: table.find("secret").map(|secret| secret.text()).transpose()?,
        price: prices.as_ref().map(|prices| price(prices, &PRICE_KEYS)).transpose()?,
        cached_input_price: special("cached_input")?,
        cache_write_price: special("cache_write")?,
        long_cache_write_price: special("long_cache_write")?,
        audio_input_price: special("audio_input")?,
        audio_output_price: special("audio_output")?,
        image_input_price: special("image_input")?,
        image_output_price: special("image_output")?,
        web_search_price: special("web_search")?,
        price_above: table.find("price_above").map(|steps| other_prices(&steps)).transpose()?,
        tier_prices: table.find("tier_prices").map(|tiers| other_prices(&tiers)).transpose()?.unwrap_or_default(),
        format: formats.iter().map(Entry::read).collect::<Result<_, _>>()?,
        ..with_settings(defaults.clone(), table)?
    })
}

fn with_settings(mut provider: ModelProvider, table: &Entry<'_>) -> Result<ModelProvider, Mistake> {
    for entry in SHARED_KEYS.into_iter().filter_map(|key| table.find(key)) {
        match entry.name {
            "timeout" => provider.timeout_ms = entry.parse(span_ms)?,
            "idle_timeout" => provider.idle_timeout_ms = entry.parse(span_ms)?,
            "retries" => provider.retries = entry.read()?,
            "max_tokens" => provider.max_tokens = entry.read()?,
            "limit_field" => provider.limit_field = Some(entry.read()?),
            "reasoning_reserve" => provider.reasoning_reserve = Some(entry.read()?),
            "tool_reserve" => provider.tool_reserve = Some(money(&entry)?),
            "same_embeddings" => provider.same_embeddings = entry.read()?,
            "breaker" => {
                entry.check_keys(&BREAKER_KEYS)?;
                if let Some(failures) = entry.find("failures") {
                    provider.breaker_failures = failures.read()?;
                }
                if let Some(pause) = entry.find("pause") {
                    provider.breaker_pause_ms = pause.parse(span_ms)?;
                }
            }
            other => unreachable!("{other} is not among the shared keys"),
        }
    }
    Ok(provider)
}

/// Prices by a number of tokens, or by the name of a tier.
fn other_prices<K: FromStr + Ord>(table: &Entry<'_>) -> Result<BTreeMap<K, Price>, Mistake> {
    let read = |entry: &Entry<'_>| -> Result<(K, Price), Mistake> {
        let wrong = |_| entry.place.wrong("write a number of tokens, as in { 200000 = { input = 5, output = 20 } }");
        Ok((entry.name.parse::<K>().map_err(wrong)?, price(entry, &OTHER_PRICE_KEYS)?))
    };
    table.entries()?.iter().map(read).collect()
}

fn price(table: &Entry<'_>, keys: &[&str]) -> Result<Price, Mistake> {
    if !table.is_table() {
        return Err(table.expected("the prices of a million tokens, such as { input = 2.5, output = 10 }"));
    }
    table.check_keys(keys)?;
    Ok(Price {
        input: money(&table.require("input", "the price of a million tokens of the prompt")?)?,
        output: table.find("output").map(|entry| money(&entry)).transpose()?.unwrap_or_default(),
    })
}

/// Reads a number as it was written, so that nothing is rounded.
fn money(entry: &Entry<'_>) -> Result<Money, Mistake> {
    entry.parse(|text| text.parse::<Money>().map_err(|error| error.to_string()))
}

fn locate(top: &Entry<'_>, place: &ModelsPlace) -> Option<KeyLocation> {
    let member =
        |table: &'static str, name: &str| top.find(table)?.entries().ok()?.into_iter().find(|entry| entry.name == name);
    match place {
        ModelsPlace::Names => None,
        ModelsPlace::Name(name) => Some(member("models", name)?.place),
        ModelsPlace::Team(team) => Some(member("teams", team)?.place),
        ModelsPlace::Provider { name, position, field } => {
            let key = if field.starts_with("breaker") { "breaker" } else { field.trim_end_matches("_ms") };
            let provider = member("models", name)?.items().into_iter().nth(*position)?;
            Some(provider.find(key).or_else(|| top.find(key))?.place)
        }
    }
}

fn settings(models: &Models) -> Pairs {
    let teams = Some(&models.teams).filter(|teams| !teams.is_empty());
    present([("private", json!(models.private.then_some(true)).into()), ("teams", json!(teams).into())])
}

fn provider_keys(provider: &ModelProvider) -> Pairs {
    let usual = all_keys(&ModelProvider::default());
    let changed = all_keys(provider).into_iter().zip(usual).filter(|(own, usual)| own.1.json() != usual.1.json());
    present(changed.map(|(own, _)| own))
}

fn all_keys(provider: &ModelProvider) -> [(&'static str, Node); 16] {
    let breaker = json!({"failures": provider.breaker_failures, "pause": exact_span(provider.breaker_pause_ms)});
    [
        ("url", json!(provider.url).into()),
        ("model", json!(provider.model).into()),
        ("format", if let [one] = provider.format[..] { json!(one) } else { json!(provider.format) }.into()),
        ("secret", json!(provider.secret).into()),
        ("price", provider.price.map_or(Kind::Null, |price| price_keys(price, provider)).into()),
        ("price_above", provider.price_above.as_ref().map_or(Kind::Null, other_price_keys).into()),
        ("tier_prices", other_price_keys(&provider.tier_prices).into()),
        ("tool_reserve", provider.tool_reserve.map_or(Kind::Null, number).into()),
        ("timeout", json!(exact_span(provider.timeout_ms)).into()),
        ("idle_timeout", json!(exact_span(provider.idle_timeout_ms)).into()),
        ("retries", json!(provider.retries).into()),
        ("max_tokens", json!(provider.max_tokens).into()),
        ("limit_field", json!(provider.limit_field).into()),
        ("reasoning_reserve", json!(provider.reasoning_reserve).into()),
        ("same_embeddings", json!(provider.same_embeddings).into()),
        ("breaker", breaker.into()),
    ]
}

fn number(money: Money) -> Kind {
    let written = money.to_string();
    Kind::Literal { value: serde_json::from_str(&written).unwrap_or(Value::Null), written }
}

fn other_price_keys<K: ToString>(prices: &BTreeMap<K, Price>) -> Kind {
    let plain = ModelProvider::default();
    Kind::Table(prices.iter().map(|(key, price)| (key.to_string(), price_keys(*price, &plain).into())).collect())
}

fn price_keys(price: Price, provider: &ModelProvider) -> Kind {
    let prices = [
        Some(price.input),
        Some(price.output),
        provider.cached_input_price,
        provider.cache_write_price,
        provider.long_cache_write_price,
        provider.audio_input_price,
        provider.audio_output_price,
        provider.image_input_price,
        provider.image_output_price,
        provider.web_search_price,
    ];
    Kind::Table(present(PRICE_KEYS.into_iter().zip(prices.map(|price| Node::from(price.map_or(Kind::Null, number))))))
}

fn present(pairs: impl IntoIterator<Item = (&'static str, Node)>) -> Pairs {
    let set = pairs.into_iter().filter(|(_, node)| !matches!(node.kind, Kind::Null));
    set.map(|(key, node)| (key.to_owned(), node)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read_definition;

    const MANUAL: &str = include_str!("../../../docs/reference/models.md");
    const FULL: &str = r#"
name = "models"
private = true
timeout = "20s"
retries = 0
teams = { shop = ["smart"], "*" = "org/small:1" }

[[models.smart]]
url = "https://api.openai.com/v1"
model = "gpt-4"
secret = "openai"
price = { input = 0.15, output = 60, cached_input = 0.000001 }
timeout = "90s"
breaker = { pause = "1s" }
limit_field = "max_completion_tokens"

[[models.smart]]
url = "http://[::1]:8080/v1?api-version=2"
model = "llama"
price = { input = 0, output = 10 }

[models."org/small:1"]
url = "http://gpu-1"
model = "small"
format = ["chat", "anthropic"]
price = { input = 1e-3, cache_write = 2, long_cache_write = 3, audio_input = 4, audio_output = 5 }
reasoning_reserve = 9000
same_embeddings = true
price_above = {}

[[models.tooled]]
url = "http://gpu-2"
model = "tooled"
price = { input = 1, output = 2, image_input = 8, image_output = 30, web_search = 10 }
price_above = { 200000 = { input = 2, output = 3 } }
tier_prices = { priority = { input = 2, output = 4 } }
tool_reserve = 0.5
"#;

    fn read(text: &str) -> Result<Definition, String> {
        read_definition(text.as_bytes(), None).map(|parsed| parsed.definition).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn providers_keep_their_order_and_take_defaults_from_the_top() {
        let models = read(FULL).unwrap().models.unwrap();
        let [first, second] = &models.names["smart"][..] else { panic!("{models:?}") };
        let price = Price { input: Money::millionths(150_000), output: Money::whole(60) };
        assert_eq!(first.cached_input_price, Some(Money::millionths(1)));
        assert_eq!((first.price, first.timeout_ms, first.breaker_pause_ms), (Some(price), 90_000, 1_000));
        assert_eq!((second.model.as_str(), second.timeout_ms, second.retries), ("llama", 20_000, 0));
        assert_eq!([first.limit_field, second.limit_field], [Some(quorla_api::LimitField::MaxCompletionTokens), None]);
        assert!(models.private && models.allows("lab", "org/small:1") && !models.allows("lab", "smart"));
    }

    #[test]
    fn models_are_read_back_from_their_toml_and_from_their_json() {
        let definition = read(FULL).unwrap();
        for text in [crate::as_toml(&definition), json!(definition).to_string()] {
            assert_eq!(read(&text).as_ref(), Ok(&definition), "{text}");
        }
    }

    #[test]
    fn a_mistake_has_its_line_and_repeats_no_key() {
        for (right, wrong, expected) in [
            (r#"name = "models""#, r#"name = "llm""#, "line 2: name: a cluster has one definition with models"),
            ("private = true", "command = ['true']", "line 3: command: unknown key"),
            (r#""20s""#, r#""2h""#, "line 4: timeout: this time is out of range"),
            (r#"shop = ["smart"]"#, r#"shop = ["smrt"]"#, "line 6: teams.shop: no model is named \"smrt\". Did you"),
            ("https://api", "https://ann:hunter2@api", "line 9: models.smart.url: the URL has a user"),
            ("com/v1", "com/v1/chat/completions", "line 9: models.smart.url: the URL names one endpoint"),
            ("http://gpu-1", "gpu-1", "line 23: models.org/small:1.url: this is no URL"),
            (r#"model = "gpt-4""#, "", "`model` is missing"),
            (r#"secret = "openai""#, r#"secret = "sk-hunter2""#, "line 11: models.smart.secret: this looks like a key"),
            (r#"secret = "openai""#, r#"api_key = "hunter2""#, "line 11: models.smart.api_key: store the key"),
            ("input = 0.15", "input = -1", "line 12: models.smart.price.input: \"-1\" is not a valid amount"),
            ("input = 0.15", "input = 0", "line 12: models.smart.price: cached input costs more"),
            ("_completion_tokens", "_output_tokens", "line 15: models.smart.limit_field: "),
            ("input = 0.15", "input = 0,50", "write 0.50 for a fraction"),
            (
                r#""org/small:1"]"#,
                "gpt-4.1]",
                r#"line 22: models.gpt-4.1: a name with a dot needs quotes: write [[models."gpt-4.1"]]"#,
            ),
            (r#""anthropic"]"#, r#""antropic"]"#, "`anthropic`"),
            ("200000 =", "200k =", "write a number of tokens"),
            ("input = 2, output = 4", "input = 2", "models.tooled.tier_prices: one of these prices lacks `output`"),
            ("output = 60", "ouput = 60", "did you mean `output`?"),
        ] {
            let mistake = read(&FULL.replacen(right, wrong, 1)).unwrap_err();
            assert!(mistake.contains(expected) && !mistake.contains("hunter2"), "{wrong}: {mistake}");
        }
    }

    #[test]
    fn the_examples_of_the_manual_are_accepted() {
        let examples: Vec<&str> = MANUAL.split("```").filter_map(|block| block.strip_prefix("toml\n")).collect();
        assert!(!examples.is_empty());
        examples.into_iter().for_each(|example| drop(read(example).unwrap()));
    }
}
