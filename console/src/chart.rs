//! Charts of the last hour, as SVG. Sizes are attributes and colours are classes, because no style may be inline.

use maud::{Markup, html};
use quorla_client::{Activity, Minute};

use crate::{
    parts::{count, number},
    time::Clock,
};

const MINUTE_MS: u64 = 60_000;
/// A small chart is empty below this many jobs, and its scale has at least ten times as many.
const SMALL_PEAK_MIN: u64 = 10;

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

/// Starts a second, over the last full minute and the current one: `0.2`.
pub(crate) fn start_rate(clock: &Clock, minutes: &[Minute]) -> String {
    let started: u64 = minutes.iter().rev().take(2).map(|minute| minute.started).sum();
    match started * 10_000 / (MINUTE_MS + clock.now_ms % MINUTE_MS) {
        0 if started > 0 => "< 0.1".to_owned(),
        tenths if tenths >= 100 || tenths % 10 == 0 => number(tenths / 10),
        tenths => format!("{}.{}", tenths / 10, tenths % 10),
    }
}
