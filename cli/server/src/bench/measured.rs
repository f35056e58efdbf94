//! The result of a workload, in the same form for all: a rate, the floor, the ratio of both, and figures of its own.

use std::time::Duration;

use quorla_client::Client;
use quorla_commands::fault::Fault;

use super::floor::Floor;
use crate::figures::{Amount, Bound, Figures, per_s};

const MIB: u64 = 1 << 20;

/// The resident memory of the node that uses the most.
pub async fn largest_rss_mib(client: &Client) -> Result<u64, Fault> {
    let status = client.status().await?;
    Ok(status.nodes.iter().filter_map(|node| node.rss_bytes).max().unwrap_or(0) / MIB)
}

/// The result of one workload.
pub struct Measured {
    /// The name in JSON.
    pub(super) workload: &'static str,
    /// What the rate counts, in words.
    things: &'static str,
    per_s: f64,
    /// The least ratio of the rate to the floor that is aimed at.
    pub ratio_goal: Option<f64>,
    /// The figures of its own.
    pub figures: Figures,
}

impl Measured {
    /// The rate of `count` operations in this time.
    pub fn new(workload: &'static str, things: &'static str, count: u64, elapsed: Duration) -> Self {
        let mut figures = Figures::new();
        figures.tell("count", things, Amount::Count(count));
        Self { workload, things, per_s: per_s(count, elapsed), ratio_goal: None, figures }
    }

    /// All figures, with the floor and the ratio.
    pub(super) fn beside(self, floor: &Floor, floor_per_s: f64) -> Figures {
        let mut all = Figures::new();
        all.field("workload", self.workload);
        all.field("floor_is", floor.name);
        all.tell("per_s", &format!("{} per second", self.things), Amount::PerSecond(self.per_s));
        all.tell("floor", floor.words, Amount::PerSecond(floor_per_s));
        let goal = self.ratio_goal.map(|ratio| Bound::AtLeast(Amount::Ratio(ratio)));
        all.aim("ratio", "ratio", Amount::Ratio(self.per_s / floor_per_s), goal);
        all.append(self.figures);
        all
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_ratio_is_to_what_the_machine_does_alone() {
        let mut measured = Measured::new("array", "tasks", 10, Duration::from_secs(2));
        measured.ratio_goal = Some(0.6);
        measured.figures.field("killed", vec!["n1"]);
        let document = measured.beside(&Floor::new("spawn", "processes", || Ok(10.0)), 10.0).document("array");
        let json = &document.json;
        assert_eq!((&json["per_s"], &json["floor"], &json["ratio"]), (&json!(5.0), &json!(10.0), &json!(0.5)));
        assert_eq!((&json["count"], &json["killed"], &json["floor_is"]), (&json!(10), &json!(["n1"]), &json!("spawn")));
        assert!(document.table.render(false, false).contains("below goal"));
    }
}
