//! Days in UTC, by which costs are summed up. Reads no clock.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use jiff::SignedDuration;
use jiff::civil::{Date, date};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::amount::span_ms;

const DAY_MS: u64 = 86_400_000;
const FIRST_DATE: Date = date(1970, 1, 1);

/// A day in UTC: the number of days since 1970. In JSON it is a date, such as `"2027-01-31"`.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Day(pub u32);

/// The first day of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Since {
    /// The day that contains the time this many milliseconds ago.
    AgoMs(u64),
    /// The first day of this month.
    Month,
    /// This day.
    Day(Day),
}

/// Why a text is not a valid day.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not valid: write {expected}")]
pub struct ParseDayError {
    text: String,
    expected: &'static str,
}

impl Day {
    /// The day of a time in milliseconds since 1970.
    #[must_use]
    pub fn at(ms: u64) -> Self {
        Self(u32::try_from(ms / DAY_MS).unwrap_or(u32::MAX))
    }

    /// When it begins, in milliseconds since 1970.
    #[must_use]
    pub fn start_ms(self) -> u64 {
        u64::from(self.0) * DAY_MS
    }

    /// The day after it.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The first day of its month.
    #[must_use]
    pub fn first_of_month(self) -> Self {
        Self::of(self.date().first_of_month())
    }

    /// The first day of the next month.
    #[must_use]
    pub fn first_of_next_month(self) -> Self {
        Self::of(self.date().last_of_month()).next()
    }

    /// All days from this one to `last`, both included.
    pub fn to(self, last: Self) -> impl Iterator<Item = Self> {
        (self.0..=last.0).map(Self)
    }

    /// The calendar ends with the year 9999, so later days have its last date.
    fn date(self) -> Date {
        FIRST_DATE.saturating_add(SignedDuration::from_hours(24 * i64::from(self.0)))
    }

    /// An earlier date than 1970 gives the first day.
    fn of(date: Date) -> Self {
        Self(u32::try_from(date.duration_since(FIRST_DATE).as_hours() / 24).unwrap_or(0))
    }
}

impl Since {
    /// The day, at this time.
    #[must_use]
    pub fn day(self, now_ms: u64) -> Day {
        match self {
            Self::AgoMs(ms) => Day::at(now_ms.saturating_sub(ms)),
            Self::Month => Day::at(now_ms).first_of_month(),
            Self::Day(day) => day,
        }
    }
}

impl FromStr for Day {
    type Err = ParseDayError;

    fn from_str(text: &str) -> Result<Self, ParseDayError> {
        // The comparison refuses dates before 1970, and a time of day, which the parser would drop.
        let day = text.trim().parse().ok().map(Self::of).filter(|day| day.to_string() == text.trim());
        day.ok_or_else(|| ParseDayError { text: text.to_owned(), expected: "a date such as 2027-01-31" })
    }
}

impl FromStr for Since {
    type Err = ParseDayError;

    fn from_str(text: &str) -> Result<Self, ParseDayError> {
        let since = match text.trim() {
            "today" => Some(Self::AgoMs(0)),
            "month" => Some(Self::Month),
            other => other.parse().ok().map(Self::Day).or_else(|| span_ms(other).map(Self::AgoMs)),
        };
        let expected = "a span such as 30d, a date such as 2027-01-31, today, or month";
        since.ok_or_else(|| ParseDayError { text: text.to_owned(), expected })
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.date())
    }
}

impl fmt::Debug for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Day {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() { serializer.collect_str(self) } else { serializer.serialize_u32(self.0) }
    }
}

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match deserializer.is_human_readable() {
            true => String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom),
            false => u32::deserialize(deserializer).map(Self),
        }
    }
}

impl JsonSchema for Day {
    fn schema_name() -> Cow<'static, str> {
        "Day".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "format": "date", "description": "A day in UTC.", "examples": ["2027-01-31"] })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_follow_the_calendar() {
        let mut day = Day(0);
        for year in 1970..2401 {
            let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
            for (month, length) in (1..).zip([31, 28 + u32::from(is_leap), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]) {
                let last = Day(day.0 + length - 1);
                let text = format!("{year}-{month:02}-{length}");
                assert_eq!((text.parse(), last.to_string()), (Ok(last), text));
                assert_eq!((last.first_of_month(), day.first_of_next_month()), (day, last.next()));
                day = last.next();
            }
        }
    }

    #[test]
    fn what_is_no_date_is_refused() {
        for text in ["", "2027-02-29", "2027-13-01", "2027-00-10", "2027-01-00", "1969-12-31", "0000-01-01", "27-1-1"] {
            assert!(text.parse::<Day>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_time_of_day_is_not_dropped() {
        assert!("2027-01-31T23:00-08:00".parse::<Day>().is_err());
    }

    #[test]
    fn a_day_beyond_the_calendar_has_its_last_date() {
        assert_eq!(Day(u32::MAX).to_string(), "9999-12-31");
    }

    #[test]
    fn a_report_begins_with_a_whole_day() {
        let now_ms = "2027-03-15".parse::<Day>().unwrap().start_ms() + 1;
        for (text, first) in [("today", "03-15"), ("1h", "03-14"), ("30d", "02-13"), ("month", "03-01")] {
            assert_eq!(text.parse::<Since>().unwrap().day(now_ms).to_string(), format!("2027-{first}"));
        }
    }
}
