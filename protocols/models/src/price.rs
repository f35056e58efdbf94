//! What a try can cost, and what it has cost (R231). It has no list of prices: those are the administrator's.
//!
//! A long prompt and a tier change the prices of all kinds of tokens in the proportion of their `input` and `output`.

use quorla_api::{ModelProvider, Money, Price};

use crate::format::Size;
use crate::usage::{Reported, Usage};

/// Several providers charge about twice as much for a longer prompt.
const LONG_PROMPT_TOKENS: u64 = 200_000;
/// Values of `service_tier` and `speed` that cost no more than leaving them out.
const USUAL_TIERS: [&str; 7] = ["auto", "batch", "default", "flex", "on_demand", "standard", "standard_only"];
/// The tiers that the settings of an account can give to a request that names none.
const ACCOUNT_TIERS: [&str; 2] = ["priority", "scale"];
/// The price of searches is that of a thousand, and prices of tokens are those of a million.
const TOKENS_OF_SEARCH: u64 = 1_000;

/// What a try has used, and what that costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bill {
    /// What the provider has reported.
    pub usage: Usage,
    /// Nothing if the provider has no price.
    pub amount: Money,
    /// Whether the models lack a price that it needs, so that a higher one is assumed.
    pub is_guess: bool,
}

impl Bill {
    /// `is_limited`: a budget applies, so nothing that lacks a price counts as cheap.
    pub(crate) fn of(provider: &ModelProvider, reported: &Reported, is_limited: bool) -> Self {
        let usage = reported.usage;
        let Some(usual) = provider.price else { return Self { usage, amount: Money::ZERO, is_guess: false } };
        let tier = reported.tier.as_deref();
        let guesses_tier = tier.is_some_and(|tier| !knows_tier(provider, tier));
        let guesses_length = is_limited && guesses_length(provider, usage.input_tokens);
        let of_tier = tier.and_then(|tier| provider.tier_prices.get(tier).copied());
        let of_length = steps(provider, usage.input_tokens).last();
        let changes = [
            if guesses_tier { Some(doubled(usual)) } else { of_tier },
            if guesses_length { Some(doubled(usual)) } else { of_length },
        ];
        let input = |price: Money| changes.iter().flatten().fold(price, |it, to| it.scaled(usual.input, to.input));
        let output = |price: Money| changes.iter().flatten().fold(price, |it, to| it.scaled(usual.output, to.output));
        let long_price = provider.long_cache_write_price.or(provider.cache_write_price);
        let inputs = [
            (usage.cached_tokens, provider.cached_input_price),
            (usage.long_cache_write_tokens, long_price),
            (usage.cache_write_tokens.saturating_sub(usage.long_cache_write_tokens), provider.cache_write_price),
            (usage.audio_input_tokens, provider.audio_input_price),
        ];
        let inputs = inputs.map(|(tokens, price)| (tokens, price.map(input)));
        let outputs = [(usage.audio_output_tokens, provider.audio_output_price.map(output))];
        let of_tools = [
            (usage.image_input_tokens, provider.image_input_price.or(Some(usual.input))),
            (usage.image_output_tokens, provider.image_output_price.or(Some(usual.output))),
            (usage.searches.saturating_mul(TOKENS_OF_SEARCH), provider.web_search_price),
        ];
        let lacks_tool_price = (usage.image_output_tokens > 0 && provider.image_output_price.is_none())
            || (usage.searches > 0 && provider.web_search_price.is_none());
        let reserve = provider.tool_reserve.filter(|_| is_limited && lacks_tool_price);
        let of_tools: Money = of_tools.into_iter().map(|(tokens, price)| of(tokens, price.unwrap_or_default())).sum();
        let amount = cost(usage.input_tokens, input(usual.input), &inputs)
            + cost(usage.output_tokens, output(usual.output), &outputs)
            + of_tools.max(reserve.unwrap_or_default());
        let is_guess = amount > Money::ZERO && (guesses_tier || guesses_length || reserve.is_some());
        Self { usage, amount: amount.min(Money::MAX), is_guess }
    }
}

/// Whether the price of this `service_tier` or `speed` is known.
pub(crate) fn knows_tier(provider: &ModelProvider, tier: &str) -> bool {
    USUAL_TIERS.contains(&tier) || provider.tier_prices.contains_key(tier)
}

/// The highest prices that can apply to a request that names these tiers.
pub(crate) fn highest(provider: &ModelProvider, size: &Size, tiers: &[String]) -> Option<Price> {
    let usual = provider.price?;
    let named = tiers.iter().map(String::as_str);
    let of_account =
        ACCOUNT_TIERS.into_iter().filter(|_| tiers.iter().all(|tier| tier == "auto" || tier == "standard"));
    let of_tiers = named.chain(of_account).filter_map(|tier| provider.tier_prices.get(tier).copied());
    let guessed = guesses_length(provider, size.input_tokens).then(|| doubled(usual));
    let changes = [of_tiers.fold(usual, higher), steps(provider, size.input_tokens).chain(guessed).fold(usual, higher)];
    let inputs = [
        provider.cache_write_price,
        provider.long_cache_write_price,
        provider.audio_input_price.filter(|_| size.sends_audio),
    ];
    let plain = Price {
        input: inputs.into_iter().flatten().fold(usual.input, Money::max),
        output: provider.audio_output_price.filter(|_| size.wants_audio).unwrap_or_default().max(usual.output),
    };
    Some(changes.into_iter().fold(plain, |price, to| Price {
        input: price.input.scaled(usual.input, to.input),
        output: price.output.scaled(usual.output, to.output),
    }))
}

/// The prices of the steps that a prompt has passed, in their order.
fn steps(provider: &ModelProvider, input_tokens: u64) -> impl Iterator<Item = Price> {
    let all = provider.price_above.iter().flatten();
    all.filter(move |(above, _)| u64::from(**above) < input_tokens).map(|(_, price)| *price)
}

/// A model without a price for output makes embeddings. Its large requests are batches of short texts.
fn guesses_length(provider: &ModelProvider, input_tokens: u64) -> bool {
    let has_output = provider.price.is_some_and(|price| price.output > Money::ZERO);
    has_output && provider.price_above.is_none() && input_tokens > LONG_PROMPT_TOKENS
}

fn doubled(price: Price) -> Price {
    Price { input: price.input + price.input, output: price.output + price.output }
}

fn higher(one: Price, other: Price) -> Price {
    Price { input: one.input.max(other.input), output: one.output.max(other.output) }
}

fn of(tokens: u64, price: Money) -> Money {
    Price { input: price, output: Money::ZERO }.of(tokens, 0)
}

/// The cost of all tokens, of which some have prices of their own. None is counted twice.
fn cost(mut tokens: u64, usual: Money, special: &[(u64, Option<Money>)]) -> Money {
    let mut sum = Money::ZERO;
    for (some, price) in special.iter().filter_map(|(some, price)| Some((*some, (*price)?))) {
        sum += of(some.min(tokens), price);
        tokens = tokens.saturating_sub(some);
    }
    sum + of(tokens, usual)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn billed(provider: &ModelProvider, usage: &str, is_limited: bool) -> Bill {
        Bill::of(provider, &Reported::read(&serde_json::from_str(usage).unwrap(), true, true).unwrap(), is_limited)
    }

    fn priced(more: &str) -> ModelProvider {
        serde_json::from_str(&format!(r#"{{"price": {{"input": "5", "output": "20"}} {more}}}"#)).unwrap()
    }

    #[test]
    fn steps_tiers_and_tools_are_charged_and_missing_prices_are_not_cheap() {
        let step = r#", "price_above": {"100000": {"input": "10", "output": "30"}}, "cached_input_price": "1""#;
        let tier = r#", "tier_prices": {"priority": {"input": "15", "output": "60"}}"#;
        let both = format!("{step}{tier}");
        let tools = r#", "image_output_price": "40", "web_search_price": "10", "tool_reserve": "1""#;
        let dear = r#", "service_tier": "priority""#;
        let used = r#", "tool_usage": {"image_gen": {"output_tokens": 1000}, "web_search": {"num_requests": 3}}"#;
        for (prices, input, more, is_limited, amount, is_guess) in [
            ("", 400_000, "", false, "2.02", false),
            ("", 400_000, "", true, "4.04", true),
            (r#", "price_above": {}"#, 400_000, "", true, "2.02", false),
            (step, 100_000, "", true, "0.52", false),
            (step, 400_000, "", true, "4.03", false),
            (step, 400_000, r#", "cached_tokens": 400000"#, true, "0.83", false),
            (tier, 1_000, dear, true, "0.075", false),
            (both.as_str(), 400_000, dear, true, "12.09", false),
            ("", 1_000, dear, false, "0.05", true),
            ("", 1_000, r#", "service_tier": "default""#, true, "0.025", false),
            (tools, 1_000, used, true, "0.095", false),
            ("", 1_000, used, false, "0.045", false),
            (r#", "tool_reserve": "1""#, 1_000, used, true, "1.025", true),
        ] {
            let usage = format!(r#"{{"input_tokens": {input}, "output_tokens": 1000 {more}}}"#);
            let bill = billed(&priced(prices), &usage, is_limited);
            assert_eq!((bill.amount.to_string().as_str(), bill.is_guess), (amount, is_guess), "{prices} {usage}");
        }
    }

    #[test]
    fn a_large_batch_of_embeddings_has_the_usual_price() {
        let price = Some(Price { input: Money::whole(5), output: Money::ZERO });
        let provider = ModelProvider { price, ..ModelProvider::default() };
        let bill = billed(&provider, r#"{"input_tokens": 400000, "output_tokens": 0}"#, true);
        assert_eq!((bill.amount, bill.is_guess), (Money::whole(2), false));
    }

    #[test]
    fn the_worst_case_has_the_step_and_the_tier_that_can_apply() {
        let step = r#", "price_above": {"100000": {"input": "25", "output": "30"}}"#;
        let tiers = r#", "tier_prices": {"priority": {"input": "10", "output": "40"}, "fast": {"input": "30", "output": "99"}}"#;
        for (prices, tokens, tier, input) in [
            ("", 200_000, "auto", 5),
            ("", 400_000, "auto", 10),
            (step, 400_000, "auto", 25),
            (tiers, 1, "auto", 10),
            (tiers, 1, "default", 5),
            (tiers, 1, "fast", 30),
        ] {
            let price = highest(&priced(prices), &Size::of(tokens), &[tier.to_owned()]).unwrap();
            assert_eq!(price.input, Money::whole(input), "{prices} {tokens} {tier}");
        }
    }

    #[test]
    fn each_kind_of_token_has_its_price_in_each_spelling() {
        let price = |whole| Some(Money::whole(whole));
        let plain = ModelProvider {
            price: Some(Price { input: Money::whole(10), output: Money::whole(100) }),
            ..ModelProvider::default()
        };
        let provider = ModelProvider {
            cached_input_price: price(1),
            cache_write_price: price(12),
            long_cache_write_price: price(20),
            audio_input_price: price(40),
            audio_output_price: price(300),
            ..plain.clone()
        };
        let chat = |more: &str| format!(r#"{{"prompt_tokens": 10, "completion_tokens": 1, {more}}}"#);
        let other = |more: &str| format!(r#"{{"input_tokens": 10, "output_tokens": 1, {more}}}"#);
        let written = r#""cache_creation_input_tokens": 5, "cache_creation": {"ephemeral_1h_input_tokens": 2}"#;
        let summary = r#""iterations": [{"type": "compaction", "input_tokens": 10, "output_tokens": 1}]"#;
        for (usage, millionths, at_plain_prices) in [
            (chat(r#""prompt_tokens_details": {"cached_tokens": 4}"#), 164, 200),
            (chat(r#""prompt_cache_hit_tokens": 4, "prompt_cache_miss_tokens": 6"#), 164, 200),
            (chat(r#""prompt_tokens_details": {"cached_tokens": 99}"#), 110, 200),
            (chat(r#""prompt_tokens_details": {"audio_tokens": 1}"#), 230, 200),
            (chat(r#""completion_tokens_details": {"audio_tokens": 1}"#), 400, 200),
            (other(r#""input_tokens_details": {"cached_tokens": 4, "cache_write_tokens": 1}"#), 166, 200),
            (other(r#""cache_read_input_tokens": 4"#), 204, 240),
            (other(written), 276, 250),
            (other(summary), 400, 400),
            (other(&summary.replace("}]", &format!(", {written}}}]"))), 476, 450),
        ] {
            let expected = [millionths, at_plain_prices].map(Money::millionths);
            assert_eq!([&provider, &plain].map(|at| billed(at, &usage, false).amount), expected, "{usage}");
        }
    }
}
