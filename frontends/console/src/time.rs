//! Times and durations, in the time zone of the browser. Ongoing things show a duration, finished ones a time.

use jiff::{Timestamp, ZonedDateTime, tz::TimeZone};
use maud::{Markup, html};
use quorla_client::amount::exact_span;

const DAY_MS: u64 = 86_400_000;

/// The cluster's time of a page. All times are milliseconds since 1970.
#[derive(Clone)]
pub(crate) struct Clock {
    pub(crate) now_ms: u64,
    zone: TimeZone,
}

impl Clock {
    pub(crate) const fn new(now_ms: u64, zone: TimeZone) -> Self {
        Self { now_ms, zone }
    }

    /// The same time in the zone with this name, if there is one.
    pub(crate) fn in_zone(&self, name: &str) -> Option<Self> {
        Some(Self::new(self.now_ms, TimeZone::get(name).ok()?))
    }

    pub(crate) fn zone(&self) -> &str {
        self.zone.iana_name().unwrap_or("UTC")
    }

    /// `08:09` today, `Tue 17:20` in the last days, else with the date.
    pub(crate) fn at(&self, ms: u64) -> Markup {
        let pattern = match self.now_ms.checked_sub(ms) {
            _ if self.local(ms).date() == self.local(self.now_ms).date() => "%H:%M",
            Some(ago) if ago < 5 * DAY_MS => "%a %H:%M",
            _ if self.now_ms.abs_diff(ms) < 180 * DAY_MS => "%a %-d %b %H:%M",
            _ => "%-d %b %Y %H:%M",
        };
        let exact = self.format(ms, "%Y-%m-%dT%H:%M:%S%:z");
        html! { time datetime=(exact) title=(exact) { (self.format(ms, pattern)) } }
    }

    /// The same with the zone of the page, for times next to a schedule, which may have another one.
    pub(crate) fn at_with_zone(&self, ms: u64) -> Markup {
        html! { (self.at(ms)) " " (self.zone()) }
    }

    /// The time elapsed since `ms`. The script keeps it up to date.
    pub(crate) fn since(&self, ms: u64) -> Markup {
        let lasted = span(self.now_ms.saturating_sub(ms) / 1_000 * 1_000);
        html! { time datetime=(self.format(ms, "%Y-%m-%dT%H:%M:%S%:z")) data-since=(ms) { (lasted) } }
    }

    /// How long something took, or has taken so far.
    pub(crate) fn took(&self, started_ms: Option<u64>, ended_ms: Option<u64>) -> Markup {
        match (started_ms, ended_ms) {
            (Some(started), Some(ended)) => html! { (span(ended.saturating_sub(started))) },
            (Some(started), None) => self.since(started),
            (None, _) => html! { "–" },
        }
    }

    pub(crate) fn format(&self, ms: u64, pattern: &str) -> String {
        self.local(ms).strftime(pattern).to_string()
    }

    /// Reads a local time such as `2027-01-31T08:00`.
    pub(crate) fn read(&self, text: &str) -> Option<u64> {
        let moment = self.zone.to_timestamp(text.parse().ok()?).ok()?;
        Some(u64::try_from(moment.as_millisecond()).unwrap_or(0))
    }

    fn local(&self, ms: u64) -> ZonedDateTime {
        let moment = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        moment.unwrap_or(Timestamp::MAX).to_zoned_datetime(self.zone.clone())
    }
}

/// `40 ms`, `3.4 s`, `3 min 10 s`, `5 h 33 min`. The script uses the same units from one second up.
pub(crate) fn span(ms: u64) -> String {
    let seconds = ms / 1_000;
    let two = |large: u64, large_unit: &str, small: u64, small_unit: &str| match small {
        0 => format!("{large} {large_unit}"),
        _ => format!("{large} {large_unit} {small} {small_unit}"),
    };
    match seconds {
        0 if ms > 0 => format!("{ms} ms"),
        0..10 if ms % 1_000 >= 100 => format!("{seconds}.{} s", ms % 1_000 / 100),
        0..60 => format!("{seconds} s"),
        60..900 => two(seconds / 60, "min", seconds % 60, "s"),
        900..3_600 => format!("{} min", seconds / 60),
        3_600..86_400 => two(seconds / 3_600, "h", seconds / 60 % 60, "min"),
        _ => two(seconds / 86_400, "d", seconds / 3_600 % 24, "h"),
    }
}

/// The detail of an audit row for people. The row has durations in milliseconds, and its hash covers that text.
#[must_use]
pub fn readable_audit_detail(detail: &str) -> String {
    let readable = |part: &str| {
        let (name, ms) = part.strip_suffix(" ms")?.rsplit_once(' ')?;
        let ms = ms.parse().ok()?;
        ["valid for", "deadline"].contains(&name).then(|| format!("{name} {}", exact_span(ms)))
    };
    detail.split("; ").map(|part| readable(part).unwrap_or_else(|| part.to_owned())).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_at_most_two_units() {
        let shown = [0, 40, 3_450, 17_900, 190_000, 2_465_000, 19_980_000, 2 * DAY_MS].map(span);
        assert_eq!(shown, ["0 s", "40 ms", "3.4 s", "17 s", "3 min 10 s", "41 min", "5 h 33 min", "2 d"]);
    }

    #[test]
    fn a_time_has_as_much_of_its_date_as_is_needed() {
        let now_ms = 1_700_000_000_000;
        let clock = Clock::new(now_ms, TimeZone::get("Asia/Tokyo").unwrap());
        for (ms, expected) in [
            (now_ms - 60_000, ">07:12<"),
            (now_ms - DAY_MS, ">Tue 07:13<"),
            (now_ms + DAY_MS, ">Thu 16 Nov 07:13<"),
            (0, ">1 Jan 1970 09:00<"),
        ] {
            assert!(clock.at(ms).0.contains(expected), "{}", clock.at(ms).0);
            assert!(clock.at_with_zone(ms).0.ends_with("</time> Asia/Tokyo"));
        }
    }
}
