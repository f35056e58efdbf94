//! Amounts of money and prices of tokens, as integers. Quorla knows no currency: all amounts of a cluster are in the same one.

use std::borrow::Cow;
use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign};
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::limits::AMOUNT_MAX;

/// Digits after the decimal point. With 12, the cost of one token is exact for any six-digit fraction in a price per
/// million tokens.
const DECIMALS: usize = 12;
const PARTS_OF_ONE: u128 = 1_000_000_000_000;
const TOKENS_PRICED: u128 = 1_000_000;

/// An amount of money, exact to twelve digits after the point, and never negative.
///
/// In JSON it is a string, such as `"0.0042"`. A number is read too.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Money(u128);

/// What a million tokens cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Price {
    /// For prompt tokens.
    pub input: Money,
    /// For answer tokens. Default: 0, as for embeddings.
    #[serde(default)]
    pub output: Money,
}

/// Why a text is not a valid amount.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} is not a valid amount: write a number from 0 to {AMOUNT_MAX} without a currency, with at most {DECIMALS} digits \
     after the point, such as 5 or 0.25"
)]
pub struct ParseMoneyError(String);

impl Money {
    /// No money.
    pub const ZERO: Self = Self(0);
    /// The largest amount of one charge, price or budget. Sums may be larger.
    pub const MAX: Self = Self::whole(AMOUNT_MAX);

    /// This many whole units, such as dollars.
    #[must_use]
    pub const fn whole(units: u64) -> Self {
        Self(units as u128 * PARTS_OF_ONE)
    }

    /// This many millionths of a unit.
    #[must_use]
    pub const fn millionths(millionths: u64) -> Self {
        Self(millionths as u128 * (PARTS_OF_ONE / 1_000_000))
    }

    /// Subtracts `other`, stopping at zero.
    #[must_use]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }

    /// This amount as a percentage of `whole`, rounded down. Returns 100 if `whole` is zero.
    #[must_use]
    pub fn percent_of(self, whole: Self) -> u64 {
        self.0.saturating_mul(100).checked_div(whole.0).map_or(100, |part| u64::try_from(part).unwrap_or(u64::MAX))
    }

    /// This amount, changed in the proportion in which `from` changes to `to`. If `from` is zero, `to` is added.
    #[must_use]
    pub fn scaled(self, from: Self, to: Self) -> Self {
        if from == Self::ZERO {
            return self + to;
        }
        let rough = || self.0.div_ceil(from.0).saturating_mul(to.0);
        Self(self.0.checked_mul(to.0).map_or_else(rough, |product| product.div_ceil(from.0)))
    }

    /// The nearest floating-point number, for charts and metrics.
    #[must_use]
    pub fn to_f64(self) -> f64 {
        self.0 as f64 / PARTS_OF_ONE as f64
    }

    /// For people: with at least two digits after the point, and all further ones that are not zero.
    #[must_use]
    pub fn shown(self) -> String {
        let exact = self.to_string();
        let (whole, decimals) = exact.split_once('.').unwrap_or((&exact, ""));
        format!("{whole}.{decimals:0<2}")
    }

    /// Reads an amount of any size, as sums may have.
    fn read(text: &str) -> Option<Self> {
        let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
        let digits = format!("{whole}{decimals}");
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let significant = digits.trim_end_matches('0');
        let zeros = DECIMALS + digits.len() - significant.len();
        let zeros = zeros.checked_add_signed(exponent.parse().ok()?);
        if significant.is_empty() {
            return Some(Self::ZERO);
        }
        let zeros = u32::try_from(zeros?.checked_sub(decimals.len())?).ok()?;
        significant.parse::<u128>().ok()?.checked_mul(10_u128.checked_pow(zeros)?).map(Self)
    }
}

impl Price {
    /// What this many tokens cost. Only a price with more than six digits after the point leads to rounding, which is
    /// upwards.
    #[must_use]
    pub fn of(self, input_tokens: u64, output_tokens: u64) -> Money {
        let part = |price: Money, tokens: u64| price.0.saturating_mul(tokens.into());
        Money(part(self.input, input_tokens).saturating_add(part(self.output, output_tokens)).div_ceil(TOKENS_PRICED))
    }
}

impl FromStr for Money {
    type Err = ParseMoneyError;

    fn from_str(text: &str) -> Result<Self, ParseMoneyError> {
        Self::read(text.trim()).filter(|money| *money <= Self::MAX).ok_or_else(|| ParseMoneyError(text.to_owned()))
    }
}

/// Takes the shortest decimal number that gives this one, and rounds it to twelve digits: `0.1 + 0.2` is 0.3.
impl TryFrom<f64> for Money {
    type Error = ParseMoneyError;

    fn try_from(number: f64) -> Result<Self, ParseMoneyError> {
        number.to_string().parse().or_else(|error| format!("{number:.DECIMALS$}").parse().map_err(|_| error))
    }
}

/// Exact, without zeros at the end.
impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:0DECIMALS$}", self.0 / PARTS_OF_ONE, self.0 % PARTS_OF_ONE);
        f.pad(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl fmt::Debug for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Add for Money {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

impl AddAssign for Money {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sum for Money {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        amounts.fold(Self::ZERO, Add::add)
    }
}

impl Serialize for Money {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() { serializer.collect_str(self) } else { serializer.serialize_u128(self.0) }
    }
}

impl<'de> Deserialize<'de> for Money {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            return u128::deserialize(deserializer).map(Self);
        }
        let text = deserializer.deserialize_any(TextOrNumberVisitor("an amount, such as 0.25"))?;
        Self::read(text.trim()).ok_or_else(|| de::Error::custom(ParseMoneyError(text)))
    }
}

/// A visitor that reads a string, or a number as its text. Holds the description of the expected value.
pub(super) struct TextOrNumberVisitor(pub(super) &'static str);

impl Visitor<'_> for TextOrNumberVisitor {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<String, E> {
        Ok(text.to_owned())
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<String, E> {
        Money::try_from(number).map(|money| money.to_string()).map_err(E::custom)
    }
}

impl JsonSchema for Money {
    fn schema_name() -> Cow<'static, str> {
        "Money".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "An exact amount of money, with at most 12 digits after the point.",
            "pattern": "^[0-9]{1,12}(\\.[0-9]{1,12})?$",
            "examples": ["0.0042"],
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::proptest;

    use super::*;
    use crate::codec::{decode_body, encode_body};

    fn money(text: &str) -> Money {
        text.parse().unwrap()
    }

    #[test]
    fn an_amount_is_read_exactly_or_refused() {
        for (text, exact, shown) in [
            ("5", "5", "5.00"),
            (" 010.50 ", "10.5", "10.50"),
            (".25", "0.25", "0.25"),
            ("0", "0", "0.00"),
            ("1e-3", "0.001", "0.001"),
            ("2.50E+2", "250", "250.00"),
            ("100e-14", "0.000000000001", "0.000000000001"),
            ("0.0000000000010", "0.000000000001", "0.000000000001"),
        ] {
            assert_eq!((money(text).to_string(), money(text).shown()), (exact.to_owned(), shown.to_owned()));
        }
        for text in [
            "",
            ".",
            "-1",
            "+1",
            "1e",
            "e3",
            "1e-13",
            "1e99",
            "$5",
            "1,5",
            "1.2.3",
            "0.0000000000001",
            "1000000000000.1",
            "NaN",
        ] {
            assert!(text.parse::<Money>().is_err(), "{text}");
        }
    }

    #[test]
    fn json_may_have_a_number_and_gets_a_string() {
        let read: Vec<Money> = serde_json::from_str(r#"[30, 0.15, 0.30000000000000004, 1e-7, "1234567.1"]"#).unwrap();
        assert_eq!(serde_json::to_string(&read).unwrap(), r#"["30","0.15","0.3","0.0000001","1234567.1"]"#);
        for json in ["-1", "-0.5", "1e300", "true"] {
            assert!(serde_json::from_str::<Money>(json).is_err(), "{json}");
        }
    }

    #[test]
    fn one_cheap_token_costs_its_exact_price() {
        let price = Price { input: money("0.0375"), output: money("60") };
        assert_eq!(price.of(1, 0), money("0.0000000375"));
        assert_eq!(price.of(1_000_000, 500), money("0.0675"));
        assert_eq!(Price { input: money("0.0000001"), ..price }.of(1, 0), money("0.000000000001"));
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_back(parts in 0..=Money::MAX.0, zeros in 0..24_u32) {
            let amount = Money(parts - parts % 10_u128.pow(zeros));
            assert_eq!((money(&amount.to_string()), money(&amount.shown())), (amount, amount));
            assert_eq!(decode_body::<(u8, Money)>(&encode_body(&(0_u8, amount)).unwrap()).unwrap().1, amount);
        }

        #[test]
        fn no_text_makes_the_reader_panic(text in "[0-9.e \\PC-]{0,50}") {
            let _ = text.parse::<Money>();
        }
    }
}
