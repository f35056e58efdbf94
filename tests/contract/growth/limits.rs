//! Samples of what has come with limits for each customer, `needs`, `update.on_change` and unique calls.

use quorla_client::growth::Sample;
use quorla_client::{DefinitionView, FunctionDefaults, QueueLimits};
use quorla_ledger::service::{Change, PendingChanges, ServiceRecord, Watched};

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let view = r#"{"summary": {"name": "d", "version": 1}, "version": 1, "applied_ms": 1, "applied_by": "ann",
        "definition": {"name": "d"}, "warnings": [], "needed_by": ["e"]}"#;
    let mut service = service();
    service.changed = Some(PendingChanges::default());
    service.target.watched = vec![Watched::Secret("key".to_owned())];
    vec![
        Box::new(QueueLimits { running_each: Some(1), ..QueueLimits::default() }),
        Box::new(serde_json::from_str::<DefinitionView>(view).unwrap()),
        Box::new(Change::FollowChanges),
        Box::new(service),
        Box::new(FunctionDefaults { unique: true, ..FunctionDefaults::default() }),
    ]
}

/// From the bytes that the ledger's own tests keep.
fn service() -> ServiceRecord {
    let kept = include_str!("../../../ledger/tests/ledger/golden/services_v3.hex");
    let digits = kept.lines().find_map(|line| line.strip_prefix("ServiceRecord ")).unwrap();
    let bytes = (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap());
    quorla_ledger::codec::decode(&bytes.collect::<Vec<_>>()).unwrap()
}
