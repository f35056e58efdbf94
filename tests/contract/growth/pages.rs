//! Samples of what the pages of the console need to be complete.

use quorla_client::growth::Sample;
use quorla_client::{BudgetScope, BudgetView, FunctionKey, JobId, KeyRequest, ModelRequest, Money, ReadLevel};

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let of = FunctionKey { queue: "default".to_owned(), function: "chat".to_owned(), key: "ann".to_owned() };
    vec![
        Box::new(KeyRequest::Info { of, read: ReadLevel::Stale, before: Some(JobId::from_parts(1, 1)) }),
        Box::new(ModelRequest::List { with_health: true, read: ReadLevel::Stale }),
        Box::new(BudgetView {
            from_each: true,
            scope: BudgetScope::Team,
            budget: "5/day".parse().unwrap(),
            spent: Money::ZERO,
            reserved: Money::ZERO,
            unassigned: Money::ZERO,
            until_ms: None,
            waiting: 0,
            fixed: false,
            set_by: "ann".to_owned(),
            set_ms: 1,
            team: Some("shop".to_owned()),
        }),
    ]
}
