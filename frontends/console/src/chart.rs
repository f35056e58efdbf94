//! Charts, as SVG. Sizes are attributes and colours are classes, because no style may be inline.

use maud::{Markup, html};
use quorla_client::{Activity, Minute, Money, TrafficGap, TrafficMinute};

use crate::{
    parts::{count, number, text},
    time::Clock,
};

const MINUTE_MS: u64 = 60_000;
/// A small chart is empty below this many jobs, and its scale has at least ten times as many.
const SMALL_PEAK_MIN: u64 = 10;
const MINUTES_OF_REQUESTS: u64 = 60;
/// The height of a chart of stacked bars and the width of a share, in the units of their paths.
const SIZE: f64 = 1_000.0;

const REQUESTS: Responses =
    Responses { name: "requests", class: None, count: |minute| minute.succeeded + minute.refused + minute.failed };
const FAILED: Responses = Responses { name: "failed", class: Some("failed"), count: |minute| minute.failed };
const REFUSED: Responses = Responses { name: "refused", class: Some("held"), count: |minute| minute.refused };

/// One colour of a stacked bar.
pub(crate) struct Segment {
    pub(crate) size: f64,
    pub(crate) class: Option<&'static str>,
    pub(crate) title: String,
}

/// One kind of responses of a service.
struct Responses {
    name: &'static str,
    class: Option<&'static str>,
    count: fn(&TrafficMinute) -> u64,
}

/// A sentence, and a bar for each minute with the jobs that ended in it. Failures are at the bottom.
pub(crate) fn ends(clock: &Clock, activity: &Activity, minutes: &[Minute], failed_jobs: &str) -> Markup {
    let succeeded: u64 = minutes.iter().map(|minute| minute.succeeded).sum();
    let failed: u64 = minutes.iter().map(|minute| minute.failed).sum();
    let peak = minutes.iter().map(|minute| minute.succeeded + minute.failed).max().unwrap_or(0);
    // Each bar reaches from the first number to the second.
    let bars = |bar: fn(&Minute) -> (u64, u64)| -> String {
        let shown = minutes.iter().map(bar).enumerate().filter(|(_, (low, high))| high > low);
        shown.map(|(x, (low, high))| format!("M{x} {}V{}h.7V{0}z", peak - low, peak - high)).collect()
    };
    html! {
        p {
            @if peak == 0 { "No job has succeeded or failed" } @else { (count(succeeded, "job")) " succeeded" }
            @if failed > 0 { ", " a.failed href=(failed_jobs) { (number(failed)) " failed" } }
            @if let Some(since) = activity.complete_since_ms { " since " (clock.at(since)) }
        }
        @if peak > 0 {
            svg viewBox={ "0 0 " (minutes.len()) " " (peak) } preserveAspectRatio="none" height="64" role="img"
                aria-label={ "Jobs that ended in each minute, at most " (number(peak)) } {
                path d=(bars(|minute| (minute.failed, minute.failed + minute.succeeded))) {}
                path.failed d=(bars(|minute| (0, minute.failed))) {}
            }
            p.axis { span { (clock.format(activity.from_ms, "%H:%M")) } span { (clock.format(clock.now_ms, "%H:%M")) } }
        }
    }
}

/// The requests of a service in each minute, and its errors on a scale of their own, so that a few of them show.
pub(crate) fn requests(clock: &Clock, minutes: &[TrafficMinute], gaps: &[TrafficGap]) -> Markup {
    let [all, failed, refused] = [REQUESTS, FAILED, REFUSED].map(|kind| minutes.iter().map(kind.count).sum::<u64>());
    html! {
        section id="requests" {
            h2 { "Requests" }
            @if !minutes.is_empty() {
                p {
                    @if !gaps.is_empty() { "At least " } (count(all, "request")) " in the last hour"
                    @if failed + refused == 0 && gaps.is_empty() { ", without errors" }
                }
                (by_minute(clock, minutes, "Requests", &[REQUESTS]))
            }
            @else if gaps.is_empty() { p { "There were none in the last hour." } }
            @else { p { "None are known." } }
            @for gap in gaps {
                p { small {
                    @if let Some(ms) = gap.until_ms {
                        "Requests to " (text(&gap.node)) " before its start at " (clock.at(ms)) " are not counted."
                    } @else { "Requests to " (text(&gap.node)) " are not counted, because it does not answer." }
                } }
            }
        }
        @if failed + refused > 0 {
            section id="errors" {
                h2 { "Errors" }
                p { span.failed[failed > 0] { (number(failed)) " failed (5xx)" } ", " span.held[refused > 0] { (number(refused)) " refused (4xx)" } }
                (by_minute(clock, minutes, "Errors", &[FAILED, REFUSED]))
            }
        }
        (latency(clock, minutes))
    }
}

/// `0.4 ms`, `12 ms` or `1.5 s`.
pub(crate) fn response_time(micros: u64) -> String {
    match micros {
        ..10_000 => format!("{}.{} ms", micros / 1_000, micros / 100 % 10),
        10_000..1_000_000 => format!("{} ms", micros / 1_000),
        _ => format!("{}.{} s", micros / 1_000_000, micros / 100_000 % 10),
    }
}

/// A time that responses have not exceeded. It is rounded up, so that this stays true.
fn time_bound(micros: u64) -> String {
    match micros {
        ..10_000 => response_time(micros.next_multiple_of(100)),
        10_000..=999_000 => response_time(micros.next_multiple_of(1_000)),
        _ => format!("{}.{:02} s", micros.div_ceil(10_000) / 100, micros.div_ceil(10_000) % 100),
    }
}

/// For each minute, the times within which half of the responses began, and 99 % of them.
fn latency(clock: &Clock, minutes: &[TrafficMinute]) -> Markup {
    let times = |minute: &TrafficMinute| minute.p50_us.zip(minute.p99_us);
    let latest = minutes.iter().rev().find_map(|minute| Some((minute.start_ms, times(minute)?)));
    let Some((latest_ms, (half, most))) = latest else { return Markup::default() };
    let peak = minutes.iter().filter_map(|minute| minute.p99_us).max().unwrap_or(most);
    let bar = |start_ms: u64| {
        let minute = minutes.iter().find(|minute| minute.start_ms == start_ms);
        let (half, most) = minute.and_then(times).unwrap_or_default();
        let title = |share, time| format!("{}: {share} within {}", clock.format(start_ms, "%H:%M"), time_bound(time));
        vec![
            Segment { size: half as f64, class: None, title: title("half", half) },
            Segment { size: most.saturating_sub(half) as f64, class: Some("held"), title: title("99 %", most) },
        ]
    };
    let bars: Vec<Vec<Segment>> = last_hour(clock).map(bar).collect();
    html! {
        section id="latency" {
            h2 { "Latency" }
            p {
                "In the minute of " (clock.at(latest_ms)) ", half of the responses began within " (time_bound(half)) ", and "
                span.held { "99 % within " (time_bound(most)) }
            }
            (stacked(&bars, 64, &format!("Response times in each minute, 99 % within {}", time_bound(peak))))
            (hour_axis(clock, &format!("up to {}", time_bound(peak))))
        }
    }
}

/// Bars from left to right, each with its first segment at the bottom. The highest one fills the chart.
pub(crate) fn stacked(bars: &[Vec<Segment>], height_px: u32, label: &str) -> Markup {
    let peak = bars.iter().map(|bar| total(bar)).fold(0.0, f64::max);
    html! {
        svg.bars viewBox={ "0 0 " (bars.len()) " " (SIZE) } preserveAspectRatio="none" height=(height_px) role="img"
            aria-label=(label) {
            @for (x, bar) in bars.iter().enumerate() {
                @for (place, segment) in bar.iter().enumerate().filter(|(_, segment)| segment.size > 0.0) {
                    @let bottom = SIZE - part(total(&bar[..place]), peak);
                    @let top = SIZE - part(total(&bar[..=place]), peak);
                    path class=[segment.class] d=(format!("M{x} {bottom:.1}V{top:.1}h.8V{bottom:.1}z")) {
                        title { (segment.title) }
                    }
                }
            }
        }
    }
}

/// A bar whose length shows `amount` as a share of `whole`.
pub(crate) fn share(amount: Money, whole: Money, class: &str) -> Markup {
    let width = if amount == Money::ZERO { 0.0 } else { part(amount.to_f64(), whole.to_f64()).max(SIZE / 100.0) };
    html! {
        svg viewBox={ "0 0 " (SIZE) " 1" } preserveAspectRatio="none" role="img" {
            title { (amount.percent_of(whole)) " %" }
            path.track d={ "M0 0H" (SIZE) "v1H0z" } {}
            path class=(class) d=(format!("M0 0H{width:.1}v1H0z")) {}
        }
    }
}

/// How many jobs waited, for a row of a table.
pub(crate) fn waiting(minutes: &[Minute]) -> Markup {
    let peak = minutes.iter().map(|minute| minute.waiting).max().unwrap_or(0);
    let height = peak.max(10 * SMALL_PEAK_MIN);
    let steps = minutes.iter().enumerate().map(|(x, minute)| format!("H{x}V{}", height - minute.waiting));
    html! {
        @if peak >= SMALL_PEAK_MIN {
            svg viewBox={ "0 0 " (minutes.len()) " " (height) } preserveAspectRatio="none" role="img" {
                title { "at most " (number(peak)) }
                path d={ "M0 " (height) (steps.collect::<String>()) "h1V" (height) "z" } {}
            }
        }
    }
}

/// Starts per second, over the last full minute and the current one: `0.2`.
pub(crate) fn start_rate(clock: &Clock, minutes: &[Minute]) -> String {
    let started: u64 = minutes.iter().rev().take(2).map(|minute| minute.started).sum();
    match started * 10_000 / (MINUTE_MS + clock.now_ms % MINUTE_MS) {
        0 if started > 0 => "< 0.1".to_owned(),
        tenths if tenths >= 100 || tenths % 10 == 0 => number(tenths / 10),
        tenths => format!("{}.{}", tenths / 10, tenths % 10),
    }
}

/// A stacked bar for each minute of the last hour.
fn by_minute(clock: &Clock, minutes: &[TrafficMinute], what: &str, kinds: &[Responses]) -> Markup {
    let mut bars: Vec<Vec<Segment>> = Vec::new();
    let mut peak: u64 = 0;
    for start_ms in last_hour(clock) {
        let minute = minutes.iter().find(|minute| minute.start_ms == start_ms);
        let size = |kind: &Responses| minute.map_or(0, kind.count);
        let segment = |kind: &Responses| Segment {
            size: size(kind) as f64,
            class: kind.class,
            title: format!("{}: {} {}", clock.format(start_ms, "%H:%M"), number(size(kind)), kind.name),
        };
        bars.push(kinds.iter().map(segment).collect());
        peak = peak.max(kinds.iter().map(size).sum::<u64>());
    }
    html! {
        (stacked(&bars, 64, &format!("{what} in each minute, at most {}", number(peak))))
        (hour_axis(clock, &format!("at most {} a minute", number(peak))))
    }
}

/// The starts of its minutes.
fn last_hour(clock: &Clock) -> impl Iterator<Item = u64> + use<> {
    let from_ms = (clock.now_ms / MINUTE_MS + 1).saturating_sub(MINUTES_OF_REQUESTS) * MINUTE_MS;
    (0..MINUTES_OF_REQUESTS).map(move |x| from_ms + x * MINUTE_MS)
}

fn hour_axis(clock: &Clock, scale: &str) -> Markup {
    html! {
        p.axis {
            span { (clock.format(last_hour(clock).next().unwrap_or_default(), "%H:%M")) }
            span { (scale) }
            span { (clock.format(clock.now_ms, "%H:%M")) }
        }
    }
}

fn total(segments: &[Segment]) -> f64 {
    segments.iter().map(|segment| segment.size).sum()
}

/// The length that stands for this part of the whole.
fn part(size: f64, whole: f64) -> f64 {
    if size > 0.0 { (SIZE * size / whole).min(SIZE) } else { 0.0 }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_bound_is_rounded_up() {
        let shown = [401, 9_999, 12_001, 999_500, 1_040_001].map(super::time_bound);
        assert_eq!(shown, ["0.5 ms", "10 ms", "13 ms", "1.00 s", "1.05 s"]);
    }
}
