//! The key bytes of every table.

use quorla_ledger::{
    ids::{Fence, JobId, KeyId, NodeId, StorageId, TeamId, TokenId},
    key::FunctionKey,
    tables::{self, CLUSTER, Key, META, Table},
    units::Millis,
};

use super::{Golden, commands::job};

const ANN: FunctionKey<'_> = FunctionKey { queue: "batch", function: "chat", key: "ann", team: TeamId::DEFAULT };

/// Adding a table breaks this match: give it a key below and a line in the file.
fn name(table: Table) -> &'static str {
    match table {
        Table::Meta => "Meta",
        Table::Cluster => "Cluster",
        Table::Nodes => "Nodes",
        Table::Storages => "Storages",
        Table::Live => "Live",
        Table::Ended => "Ended",
        Table::EndedAt => "EndedAt",
        Table::Specs => "Specs",
        Table::Tails => "Tails",
        Table::Requests => "Requests",
        Table::Keys => "Keys",
        Table::Events => "Events",
        Table::Arrays => "Arrays",
        Table::LiveArrays => "LiveArrays",
        Table::EndedArrays => "EndedArrays",
        Table::ArrayEndedAt => "ArrayEndedAt",
        Table::LiveTasks => "LiveTasks",
        Table::EndedTasks => "EndedTasks",
        Table::Holes => "Holes",
        Table::Unsucceeded => "Unsucceeded",
        Table::Items => "Items",
        Table::Uploads => "Uploads",
        Table::Queues => "Queues",
        Table::Revocations => "Revocations",
        Table::Tokens => "Tokens",
        Table::Departed => "Departed",
        Table::StepLists => "StepLists",
        Table::Steps => "Steps",
        Table::StepNumbers => "StepNumbers",
        Table::StepOrders => "StepOrders",
        Table::QueueLimits => "QueueLimits",
        Table::FunctionKeys => "FunctionKeys",
        Table::KeyedCalls => "KeyedCalls",
        Table::States => "States",
        Table::Definitions => "Definitions",
        Table::DefinitionVersions => "DefinitionVersions",
        Table::DefinitionNotes => "DefinitionNotes",
        Table::Runs => "Runs",
        Table::RunPlans => "RunPlans",
        Table::Deliveries => "Deliveries",
        Table::DeliveredAt => "DeliveredAt",
        Table::ClusterEvents => "ClusterEvents",
        Table::Secrets => "Secrets",
        Table::Functions => "Functions",
        Table::Cached => "Cached",
        Table::CachedUntil => "CachedUntil",
        Table::Services => "Services",
        Table::Budgets => "Budgets",
        Table::BudgetRechecks => "BudgetRechecks",
        Table::CostSums => "CostSums",
        Table::Spending => "Spending",
        Table::OpenCharges => "OpenCharges",
        Table::Keyring => "Keyring",
        Table::Notifications => "Notifications",
        Table::NotificationTries => "NotificationTries",
        Table::Principals => "Principals",
        Table::Audit => "Audit",
        Table::AuditHead => "AuditHead",
        Table::FilesHead => "FilesHead",
        Table::FileSets => "FileSets",
        Table::FilesNames => "FilesNames",
        Table::FilesCharged => "FilesCharged",
        Table::SavedOutputs => "SavedOutputs",
        Table::Teams => "Teams",
        Table::TeamTallies => "TeamTallies",
        Table::SetTeams => "SetTeams",
        Table::SetTimes => "SetTimes",
        Table::Archive => "Archive",
        Table::Unarchived => "Unarchived",
        Table::FailedUndos => "FailedUndos",
        Table::Topics => "Topics",
        Table::KeptEntries => "KeptEntries",
        Table::KeptHeads => "KeptHeads",
        Table::TopicPasses => "TopicPasses",
        Table::NamedJobs => "NamedJobs",
        Table::OverdueJobs => "OverdueJobs",
        Table::SourceNotices => "SourceNotices",
        Table::InputParts => "InputParts",
        Table::PartUsers => "PartUsers",
        Table::Erasures => "Erasures",
        Table::Tombstones => "Tombstones",
        Table::Promises => "Promises",
        Table::QueueStarts => "QueueStarts",
        Table::Retries => "Retries",
    }
}

#[test]
fn keys_keep_their_bytes() {
    let mut golden = Golden::read("keys_v1.hex", include_str!("keys_v1.hex"));
    for (table, key) in [
        (Table::Meta, Key::from(META)),
        (Table::Cluster, Key::from(CLUSTER)),
        (Table::Nodes, tables::node(NodeId(0x0102_0304))),
        (Table::Storages, tables::storage(StorageId(5))),
        (Table::Live, tables::live(job())),
        (Table::Ended, tables::ended(job())),
        (Table::EndedAt, tables::ended_at(Millis(0x0102), job())),
        (Table::Specs, tables::spec(job())),
        (Table::Tails, tables::tails(job(), Fence::new(1, 2))),
        (Table::Requests, tables::request(job())),
        (Table::Keys, tables::idempotency_key(&[6; 16])),
        (Table::StepLists, tables::step_list(job())),
        (Table::Steps, tables::step(job(), 0x0102)),
        (Table::StepNumbers, tables::step_number(job(), &[6; 16])),
        (Table::QueueLimits, tables::queue_limits(TeamId::DEFAULT, "batch")),
        (Table::FunctionKeys, tables::function_key(ANN)),
        (Table::KeyedCalls, tables::keyed_call(ANN, job())),
        (Table::States, tables::state(ANN, 0x0102)),
        (Table::Definitions, tables::definition(TeamId::DEFAULT, "d")),
        (Table::DefinitionVersions, tables::definition_version(TeamId::DEFAULT, "d", 300)),
        (Table::DefinitionNotes, tables::definition_note(TeamId::DEFAULT, "d", 300)),
        (Table::Runs, tables::run(TeamId::DEFAULT, "d", job())),
        (Table::RunPlans, tables::run_plan(job())),
        (Table::Deliveries, tables::delivery(&[5; 16])),
        (Table::DeliveredAt, tables::delivered_at(Millis(9), &[5; 16])),
        (Table::ClusterEvents, tables::cluster_events(300)),
        (Table::Notifications, tables::notification(job())),
        (Table::NotificationTries, tables::notification_tries(job())),
        (Table::Events, tables::event_page(0x0102)),
        (Table::Arrays, tables::array(array())),
        (Table::LiveArrays, tables::live_array(array())),
        (Table::EndedArrays, tables::ended_array(array())),
        (Table::ArrayEndedAt, tables::array_ended_at(Millis(0x0102), array())),
        (Table::LiveTasks, tables::live_task(array().task_at(9))),
        (Table::EndedTasks, tables::ended_task(array().task_at(9))),
        (Table::Holes, tables::holes(array(), 0x0102)),
        (Table::Unsucceeded, tables::unsucceeded(array(), 0x0102)),
        (Table::Items, tables::items(array(), 0x0102)),
        (Table::Uploads, tables::upload(array())),
        (Table::Queues, tables::queue(TeamId::DEFAULT, "batch")),
        (Table::Revocations, tables::revocation(KeyId([5; 32]))),
        (Table::Tokens, tables::token(TokenId([7; 32]))),
        (Table::Departed, tables::departed(NodeId(0x0102_0304))),
    ] {
        assert!(key.starts_with(&table.prefix()));
        assert!(table.prefix() < [0xf0], "tags from 0xf0 on belong to the storage");
        golden.check_bytes(name(table), &key);
    }
    golden.finish();
}

#[test]
fn keys_say_what_they_are_of() {
    assert_eq!(tables::job_of_ended_at(&tables::ended_at(Millis(9), job())), Some((Millis(9), job())));
    assert_eq!(tables::job_of_spec(&tables::spec(job())), Some(job()));
    assert_eq!(tables::request_of(&tables::request(job())), Some(job()));
    assert_eq!(tables::array_of_ended_at(&tables::array_ended_at(Millis(9), array())), Some((Millis(9), array())));
    assert_eq!(tables::task_of_live(&tables::live_task(array().task_at(9))), Some(array().task_at(9)));
    assert_eq!(tables::function_key_of(&tables::function_key(ANN)), Some(ANN));
    assert_eq!(tables::job_of_keyed_call(&tables::keyed_call(ANN, job())), Some(job()));
    for foreign in [tables::live(job()), Key::new()] {
        assert_eq!(tables::function_key_of(&foreign), None);
        assert_eq!(tables::array_of_ended_at(&foreign), None);
        assert_eq!(tables::task_of_live(&foreign), None);
        assert_eq!(tables::job_of_ended_at(&foreign), None);
        assert_eq!(tables::job_of_spec(&foreign), None);
        assert_eq!(tables::request_of(&foreign), None);
    }
}

#[test]
fn an_ids_text_begins_with_its_random_part() {
    let text = job().to_string();
    assert_eq!(text, "04hmasw9nf6yy093-01hf7yat00");
    assert_eq!(text.split_once('-').map(|(random, time)| (random.len(), time.len())), Some((16, 10)));
    assert_eq!(JobId::from_parts(job().time_ms(), job().random()), job());
}

fn array() -> JobId {
    JobId::array_from_parts(job().time_ms(), job().random())
}

#[test]
fn a_tasks_id_is_its_arrays_and_its_index() {
    let task = array().task_at(17);
    assert_eq!(task.to_string(), format!("{}/17", array()));
    assert_eq!(task.of_task(), Some((array(), 17)));
    assert!(array().is_array() && !task.is_array() && !task.is_plain());
    assert_eq!((array().of_task(), job().of_task()), (None, None));
    assert!(job().is_plain() && JobId::from_parts(1, u128::MAX).is_plain());
}
