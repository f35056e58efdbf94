//! Formats and reads times and durations. Times are local and show their time zone, like `date --rfc-3339`.

use jiff::fmt::temporal::Pieces;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

/// `2026-11-21 10:24:11+09:00`, from milliseconds since 1970.
pub fn date(ms: u64) -> String {
    local(ms).strftime("%Y-%m-%d %H:%M:%S%:z").to_string()
}

/// `2026-11-21 01:24:11Z`, from milliseconds since 1970.
pub(crate) fn date_in_utc(ms: u64) -> String {
    local(ms).timestamp().to_zoned_datetime(TimeZone::UTC).strftime("%Y-%m-%d %H:%M:%SZ").to_string()
}

/// `2026-11-21 10:24:11.007+09:00`, from milliseconds since 1970.
pub(crate) fn date_with_ms(ms: u64) -> String {
    local(ms).strftime("%Y-%m-%d %H:%M:%S%.3f%:z").to_string()
}

/// Reads a time, as this program and `date -Is` print it, in milliseconds since 1970: `2026-11-21T10:24:11Z`,
/// `2026-11-21 10:24:11`, `2026-11-21`, `2026-11-21T10:24[Asia/Tokyo]`. Without a time zone, it is local time.
pub(crate) fn moment_ms(text: &str) -> Option<u64> {
    moment_in(text, zone())
}

fn moment_in(text: &str, local: TimeZone) -> Option<u64> {
    let moment = match text.parse::<Timestamp>() {
        Ok(moment) => moment,
        Err(_) => {
            let pieces = Pieces::parse(text).ok()?;
            let zone = match pieces.time_zone_annotation() {
                Some(_) => pieces.to_time_zone().ok()??,
                None => pieces.to_numeric_offset().map_or(local, TimeZone::fixed),
            };
            let civil = pieces.date().to_datetime(pieces.time().unwrap_or_default());
            civil.to_zoned_datetime(zone).ok()?.timestamp()
        }
    };
    u64::try_from(moment.as_millisecond()).ok()
}

fn local(ms: u64) -> ZonedDateTime {
    let moment = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    moment.unwrap_or(Timestamp::MAX).to_zoned_datetime(zone())
}

/// The user's time zone: `TZ`, or else that of the machine. In tests it is UTC.
fn zone() -> TimeZone {
    if cfg!(test) { TimeZone::UTC } else { TimeZone::system() }
}

/// `850ms`, `3.2s`, `5m12s`, `2h03m`, `4d07h`.
pub fn span(ms: u64) -> String {
    match ms {
        0..1_000 => format!("{ms}ms"),
        1_000..60_000 => format!("{}.{}s", ms / 1_000, ms % 1_000 / 100),
        60_000..3_600_000 => format!("{}m{:02}s", ms / 60_000, ms / 1_000 % 60),
        3_600_000..86_400_000 => format!("{}h{:02}m", ms / 3_600_000, ms / 60_000 % 60),
        _ => format!("{}d{:02}h", ms / 86_400_000, ms / 3_600_000 % 24),
    }
}

/// The time since something happened, in words.
pub fn ago(ms: u64, now_ms: u64) -> String {
    format!("{} ago", span(now_ms.saturating_sub(ms)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_printed_is_read_back() {
        for (ms, expected) in [(0, "1970-01-01 00:00:00+00:00"), (951_782_400_000, "2000-02-29 00:00:00+00:00")] {
            assert_eq!(date(ms), expected);
            assert_eq!(moment_ms(expected), Some(ms));
        }
        assert_eq!(date_with_ms(1_007), "1970-01-01 00:00:01.007+00:00");
        assert_eq!(moment_ms("1970-01-01 00:00:01.007+00:00"), Some(1_007));
        assert!(date(u64::MAX).starts_with("9999"), "what no calendar has is no panic");
    }

    #[test]
    fn a_time_without_a_zone_is_local() {
        let tokyo = || TimeZone::fixed(jiff::tz::offset(9));
        let rows = [
            ("2023-11-14T22:13:20Z", 1_700_000_000_000),
            ("2023-11-14T22:13:20+00:00", 1_700_000_000_000),
            ("2023-11-15 07:13:20", 1_700_000_000_000),
            ("2023-11-15T07:13:20+09:00", 1_700_000_000_000),
            ("2000-02-29", 951_750_000_000),
            ("2000-02-29[UTC]", 951_782_400_000),
            ("2023-11-14T17:13:20[America/New_York]", 1_700_000_000_000),
            ("2023-11-14T17:13:20-05:00[America/New_York]", 1_700_000_000_000),
        ];
        for (text, expected) in rows {
            assert_eq!(moment_in(text, tokyo()), Some(expected), "{text}");
        }
        for text in [
            "",
            "2000",
            "2000-13-01",
            "1969-12-31",
            "2000-01-01T25:00:00",
            "2000-+1-01",
            "10:00:00",
            "2000-01-01-05:00",
            "2000-01-01Z",
            "2000-01-01[No/Where]",
        ] {
            assert_eq!(moment_in(text, tokyo()), None, "{text}");
        }
    }

    #[test]
    fn spans_are_short() {
        let rows = [(5, "5ms"), (3_250, "3.2s"), (312_000, "5m12s"), (7_380_000, "2h03m"), (371_000_000, "4d07h")];
        for (ms, expected) in rows {
            assert_eq!(span(ms), expected);
        }
    }
}
