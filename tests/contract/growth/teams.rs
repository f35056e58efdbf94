//! Samples of what commands and records have gained with teams.

use quorla_client::growth::Sample;
use quorla_client::{AuditRow, FunctionDescription, QueueRequest, ShareQueue, SkipReason, TokenLimits, TokenRole};
use quorla_ledger::array::UploadRecord;
use quorla_ledger::command::{CreateToken, DefinitionCommand, Due, PutItems, RegisterNode, Request};
use quorla_ledger::definition::ClusterEventPage;
use quorla_ledger::event::EventPage;
use quorla_ledger::function::FunctionRecord;
use quorla_ledger::ids::{BootId, JobId, NodeId, NodeKey, Principal, TeamId, TokenId};
use quorla_ledger::record::{DepartedRecord, Drain, NodeRecord, Pause, QueueLimitsRecord, QueueRecord};
use quorla_ledger::spec::Resources;
use quorla_ledger::units::{Bytes, Millis};

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let team = TeamId(1);
    let id = JobId::from_parts(1, 1);
    let principal = Principal([1; 32]);
    let at = Millis(1);
    let name = || "a".to_owned();
    let row = r#"{"sequence": 1, "at_ms": 1, "action": "a", "target": "t", "detail": "", "hash": "", "team": "red"}"#;
    let drain = Drain { since: at, until: None, reason: None, leaves: true, shrinks: false, by: None };
    vec![
        Box::new(Request { principal, id, key: None, team, trace: None }),
        Box::new(PutItems { principal, upload: id, first: 0, items: Vec::new(), team }),
        Box::new(Due { name: name(), version: 1, due: at, last_missed: None, run: None, next: None, team }),
        Box::new(DefinitionCommand::NoteDropped { name: name(), reason: SkipReason::Paused, more: 0, team }),
        Box::new(CreateToken {
            id: TokenId([1; 32]),
            name: name(),
            role: TokenRole::Client,
            by: None,
            life: None,
            replaces: false,
            person: None,
            limits: TokenLimits::default(),
            team: Some(team),
            inputs: false,
            pool: None,
        }),
        Box::new(UploadRecord {
            id,
            principal,
            items: 0,
            bytes: Bytes(0),
            item_bytes_max: 0,
            digest: [0; 16],
            latest: (0, [0; 16]),
            touched_at: at,
            expiring: false,
            team,
            special_item: Some(0),
        }),
        Box::new(RegisterNode {
            key: NodeKey([1; 32]),
            name: name(),
            capacity: Resources::default(),
            labels: [].into(),
            boot: BootId(1),
            command_version: 3,
            host: None,
            team,
            instance: None,
            survivors: Vec::new(),
            pool_token: None,
            sources: None,
        }),
        Box::new(NodeRecord { team, ..super::kept("Node ") }),
        Box::new(DepartedRecord { id: NodeId(1), key: NodeKey([1; 32]), name: name(), at, drain, host: None, team }),
        Box::new(QueueRecord { name: name(), pause: Pause { by: principal, since: at, reason: None }, team }),
        Box::new(QueueLimitsRecord { team, ..QueueLimitsRecord::default() }),
        Box::new(FunctionRecord { function: FunctionDescription::new("f"), at, number: 1, team }),
        Box::new(EventPage { first: 1, at, events: Vec::new(), teams: vec![team] }),
        Box::new(ClusterEventPage { number: 1, events: Vec::new(), teams: vec![team] }),
        Box::new(serde_json::from_str::<AuditRow>(row).unwrap()),
        Box::new(quorla_client::JobPage { jobs: Vec::new(), next: None, examined: 0, incomplete: Some(name()) }),
        Box::new(QueueRequest::Share(ShareQueue {
            request_id: id.into(),
            queue: name(),
            fair_by: None,
            idempotency_key: None,
        })),
    ]
}
