//! Samples of what came with Responses and Anthropic's messages.

use quorla_client::growth::Sample;
use quorla_client::{AskModel, ModelEndpoint, ModelFormat, ModelPart, ModelProvider, Money, ProviderView, RequestId};
use quorla_ledger::cost::{BudgetId, BudgetScope, Period, Recheck, Used};
use quorla_ledger::ids::TeamId;

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let view = r#"{"model": "a", "health": {"breaker": "closed", "tries": 0, "failures": 0}, "open_on": [], "format": ["chat"]}"#;
    let id = BudgetId { team: TeamId::DEFAULT, scope: BudgetScope::Team, period: Period::Day };
    vec![
        Box::new(Recheck { id: id.clone(), promised: Money::ZERO, after: Some(Box::new(id)) }),
        Box::new(AskModel {
            part: ModelPart { id: RequestId::from_u128(1), from: 0, bytes: "{}".into() },
            endpoint: ModelEndpoint::Chat,
            attempt: None,
            retries: 0,
            labels: [].into(),
            traceparent: None,
            headers: [("a".to_owned(), "b".to_owned())].into(),
            step: Some(Default::default()),
        }),
        Box::new(ModelEndpoint::Messages),
        Box::new(ModelProvider { format: vec![ModelFormat::Anthropic], ..ModelProvider::default() }),
        Box::new(serde_json::from_str::<ProviderView>(view).unwrap()),
        Box::new(Used::AtMost { amount: Money::ZERO, input_tokens: 1, output_tokens: 1 }),
    ]
}
