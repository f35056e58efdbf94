//! Every request, with every role.

use std::{collections::BTreeSet, fmt::Debug};

use quorla_api::{
    AuditRequest, DefinitionRequest, KeyRequest, OverviewRequest, QueueRequest, Request, SecretRequest, StepRequest,
    TerminalRequest, TokenRole, WorkerRequest,
    codec::{decode_body, encode_body},
};
use serde::de::DeserializeOwned;

use super::check;

/// One request of each variant, one a line: a name, its bytes, and its JSON.
const REQUESTS: &str = include_str!("../../../../client/tests/client/golden/requests_v1.txt");
/// The same for lists of nested variants.
const WORDS: &str = include_str!("../../../../client/tests/client/golden/words_v1.txt");

/// The nested requests that those files lack, and requests whose permissions depend on their fields.
const MORE: &str = r#"
{"Queue":{"Limit":{"request_id":"$ID","queue":"q","limits":{}}}}
{"Queue":{"Share":{"request_id":"$ID","queue":"q"}}}
{"Queue":{"Retain":{"request_id":"$ID","queue":"q"}}}
{"Erasure":"List"}
{"Trial":"Advance"}
{"Trial":{"Start":{"job_id":"$ID","plan":{}}}}
{"Trial":{"Report":{"job":"$ID","read":"stale"}}}
{"Erasure":{"Info":"$ID"}}
{"Erasure":{"Erase":{"request_id":"$ID","target":{"Jobs":[]},"dry_run":true}}}
{"Erasure":{"Erase":{"request_id":"$ID","target":{"Forget":{}},"dry_run":true}}}
{"Archive":"Status"}
{"Archive":{"Find":{"text":"a"}}}
{"Archive":{"List":{"states":[],"labels":{},"order":"newest","read":"stale"}}}
{"Archive":{"Info":{"job":"$ID","read":"stale"}}}
{"Archive":{"Follow":{"job":"$ID","from":{"attempt":1,"sequence":1},"since_ms":0,"timeout_ms":0,"read":"stale"}}}
{"Archive":{"Logs":{"job":"$ID","read":"stale"}}}
{"Archive":{"Steps":{"job":"$ID","from":0,"read":"stale"}}}
{"Archive":{"Value":{"job":"$ID","part":"input","read":"stale"}}}
{"Archive":{"Search":{"pattern":{"text":"a","regex":false,"ignore_case":false},"parts":[],"jobs":{"states":[],"labels":{},"order":"newest","read":"stale"}}}}
{"Step":{"Run":{"step_id":"$ID","requester":"$ID","fence":1,"count":0,"job":{"command":["a"]},"timeout_ms":0}}}
{"Step":{"Local":{"step_id":"$ID","requester":"$ID","fence":1,"name":"a","count":0,"input":"","wall_ms":0}}}
{"Step":{"Replay":{"requester":"$ID","fence":1,"from":0,"with_views":false}}}
{"Step":{"ReplayInputs":{"requester":"$ID","fence":1,"from":0,"with_views":false}}}
{"Step":{"LeaveOut":{"requester":"$ID","fence":1,"unused":[]}}}
{"Step":{"Order":{"requester":"$ID","fence":1,"offset":0,"text":"","cancel":[],"required":false}}}
{"Step":{"List":{"job":"$ID","from":0,"read":"stale"}}}
{"Step":{"Answer":{"request_id":"$ID","job":"$ID","answer":"yes"}}}
{"Definition":{"KeptEvents":{"range":{},"read":"stale"}}}
{"Definition":{"ReplayEvents":{"request_id":"$ID","definition":"d","range":{},"dry_run":false}}}
{"Key":{"List":{"read":"stale"}}}
{"Key":{"State":{"of":{"queue":"q","function":"f","key":"k"},"read":"stale"}}}
{"Key":{"Change":{"request_id":"$ID","of":{"queue":"q","function":"f","key":"k"}}}}
{"Worker":{"Renew":"$ID"}}
{"Function":{"Describe":[]}}
{"Function":{"List":{"read":"stale"}}}
{"Function":{"Info":{"name":"f","read":"stale"}}}
{"Function":{"Remove":{"request_id":"$ID","name":"f"}}}
{"Files":{"Offer":{"digest":"$SET","bytes":1}}}
{"Files":{"Missing":[]}}
{"Files":{"Put":[]}}
{"Files":{"Commit":[]}}
{"Files":{"Info":"config"}}
{"Files":{"ReadList":{"digest":"$SET","offset":0}}}
{"Files":{"ReadPieces":{"digest":"$SET","pieces":[]}}}
{"Files":{"PutTimes":{"digest":"$SET","times":""}}}
{"Files":{"ReadTimes":"$SET"}}
{"Files":{"Entries":{"set":"config","under":"","from":0,"limit":1}}}
{"Files":{"ReadFile":{"digest":"$SET","path":"a","offset":0,"bytes_max":1}}}
{"Files":{"ChangeName":{"request_id":"$ID","name":"config","change":"Remove"}}}
{"Files":{"Name":"config"}}
{"Files":{"Names":{"read":"stale"}}}
{"Files":{"Sign":{"set":"config","path":"","expires_in_ms":1}}}
{"Files":"Status"}
{"Files":"Hold"}
{"Files":{"HoldForBackup":{"backup":1,"holds":true}}}
{"Files":{"Sets":{}}}
{"Team":{"List":"stale"}}
{"Team":{"Info":{"name":"red","read":"stale"}}}
{"Team":{"Change":{"request_id":"$ID","name":"red","change":{"Create":{}}}}}
{"Team":{"Change":{"request_id":"$ID","name":"red","change":{"Set":[]}}}}
{"Team":{"Change":{"request_id":"$ID","name":"red","change":"Remove"}}}
{"Model":{"List":{"with_health":true}}}
{"Model":{"Send":{"id":"$ID","from":0,"bytes":""}}}
{"Model":{"Ask":{"part":{"id":"$ID","from":0,"bytes":""},"endpoint":"Chat","retries":0,"labels":{}}}}
{"Model":{"Read":{"id":"$ID","from":0,"timeout_ms":0}}}
{"Model":{"Leave":{"id":"$ID","has_answer":true}}}
{"Model":{"Show":"$ID"}}
{"Service":{"List":{"read":"stale"}}}
{"Service":{"Info":{"name":"web","read":"stale"}}}
{"Service":{"Endpoints":{"read":"stale"}}}
{"Service":{"Requests":{"name":"web","errors":false,"read":"stale"}}}
{"JobUrl":{"Questions":"$ID"}}
{"Exec":{"Exchange":["$ID",{"exec":"$ID"}]}}
{"Service":{"Scale":{"request_id":"$ID","name":"web"}}}
{"Service":{"Restart":{"request_id":"$ID","name":"web"}}}
{"Service":{"Move":{"request_id":"$ID","name":"web"}}}
{"Cost":{"Spend":{"request_id":"$ID","job":"$ID","fence":1,"expense":{"amount":"1","input_tokens":0,"output_tokens":0,"paid":false}}}}
{"Cost":{"Report":{"by":"Team","since":"Month","daily":false,"read":"stale"}}}
{"Cost":{"RemoveBudget":{"request_id":"$ID","scope":"team"}}}
{"Cost":{"Budgets":{"from":0,"read":"stale"}}}
{"Value":{"job":"$ID","part":"input","read":"stale"}}
{"Value":{"job":"$ID","part":"result","read":"stale"}}
{"Search":{"pattern":{"text":"a","regex":false,"ignore_case":false},"parts":[],"jobs":{"states":[],"labels":{},"order":"newest","read":"stale"}}}
{"Audit":"Start"}
"FinishUpgrade"
{"Login":"Close"}
{"Overview":{"StuckLike":{"job":"$ID","read":"stale"}}}
{"Overview":{"Questions":"stale"}}
{"Overview":{"Activity":{"by_queue":true}}}
{"Terminal":{"List":"stale"}}
{"Terminal":{"Watch":{"job":"$ID","viewer":"$ID","attempt":0,"version":0,"read":"stale"}}}
{"Secret":{"List":"stale"}}
{"Secret":{"Restrict":{"request_id":"$ID","name":"db","allow":{}}}}
{"ChangeJobs":{"request_id":"$ID","change":"Retry","filter":{"states":[],"labels":{},"order":"newest","read":"stale"},"dry_run":true}}
{"Secret":{"Remove":{"request_id":"$ID","name":"db"}}}
{"DrainNode":{"request_id":"$ID","node":"n","draining":true,"leaves":true,"shrinks":false}}
{"DrainNode":{"request_id":"$ID","node":"n","draining":true,"leaves":false,"shrinks":true}}
{"DrainNode":{"request_id":"$ID","node":"n","draining":true,"leaves":false,"shrinks":false}}
{"DrainNode":{"request_id":"$ID","node":"n","draining":false,"leaves":false,"shrinks":false}}"#;

pub(crate) const ROLES: [TokenRole; 6] =
    [TokenRole::Admin, TokenRole::Operator, TokenRole::Client, TokenRole::Worker, TokenRole::Viewer, TokenRole::Node];

/// The roles that are permitted, and the operations.
const PERMITTED: &[(&str, &str)] = &[
    ("admin operator client worker viewer node", "hello trust change_login"),
    (
        "admin operator client worker viewer",
        "wait_files_info read_file_list read_file_times read_pieces list_files read_file files_name list_files_names \
         files_status",
    ),
    (
        "admin operator client worker",
        "offer_files missing_pieces put_pieces wait_commit_files put_file_times change_files_name sign_file_url",
    ),
    ("admin operator client worker viewer", "list_models show_model_request"),
    ("admin operator client worker", "send_to_model ask_model wait_model leave_model"),
    ("admin", "hold_files list_file_sets"),
    (
        "admin operator client worker viewer",
        "wait_job job_info list_jobs resolve_prefix job_history job_logs explain_job wait_output array_status \
         queue_info list_queues list_steps list_agents agent_info agent_state list_definitions \
         definition_info definition_history list_kept_events due_times wait_events list_workers list_nodes node_info wait_node \
         cluster_status list_stuck list_questions activity list_sessions wait_screen list_functions function_info",
    ),
    (
        "admin operator client worker",
        "submit_job submit_jobs submit_graph wait_run cancel_job retry_job pause_job submit_array put_items \
         pause_queue limit_queue share_queue retain_queue \
         wait_step await_steps record_step replay_steps leave_out_steps record_order \
         answer_question change_state check_definition apply_definition \
         change_definition start_run publish_event replay_events list_secrets type_keys",
    ),
    (
        "admin worker",
        "open_worker wait_work report_work report_output close_worker write_output describe_functions renew_lease",
    ),
    ("admin operator viewer", "members wait_content_hash authority list_tokens list_audit"),
    ("admin operator", "drain_node label_node transfer_leader remove_function"),
    ("admin operator client worker viewer", "list_teams team_info"),
    ("admin", "create_team set_team remove_team"),
    ("admin operator client worker viewer", "list_services service_info service_endpoints list_service_requests"),
    ("admin operator client worker", "sign_job_url job_url_questions"),
    ("admin operator client worker", "wait_open_exec wait_exec"),
    ("admin operator client worker", "start_trial wait_trial"),
    ("admin operator client worker viewer", "trial_report"),
    ("admin operator client worker", "scale_service restart_service move_jobs"),
    ("admin operator client worker viewer", "report_costs list_budgets"),
    ("admin operator client worker", "spend"),
    ("admin", "set_budget remove_budget"),
    ("admin", "restrict_secret"),
    ("admin operator client worker", "cancel_jobs retry_jobs"),
    ("admin operator client worker viewer", "job_input job_result search_jobs"),
    (
        "admin operator client worker viewer",
        "find_archived_job list_archived_jobs archived_job_info archived_job_logs list_archived_steps \
         archived_job_value search_archive",
    ),
    ("admin operator viewer", "archive_status"),
    ("admin operator", "delete_jobs forget"),
    ("admin operator viewer", "erasure_info list_erasures"),
    ("admin node", "join"),
    (
        "admin",
        "finish_upgrade leave_node remove_node set_voters mark_content_hash copy_ledger read_copy renew_certificate rotate_authority \
         abort_rotation revoke_key create_token revoke_token set_secret remove_secret start_audit",
    ),
];

/// The roles in the row of a table that has this name.
pub(crate) fn roles_for(table: &[(&'static str, &str)], name: &str) -> &'static str {
    let row = table.iter().find(|(_, names)| names.split_whitespace().any(|listed| listed == name));
    row.map_or("(it is not in the table)", |(roles, _)| *roles)
}

fn every_request() -> Vec<Request> {
    let json = |line: &'static str| line.splitn(3, ' ').nth(2).unwrap();
    let more = MORE.replace("$ID", "0123456789abcdef-0hjkmnpqrs").replace("$SET", &"0".repeat(64));
    let read = |text: &str| serde_json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    let mut requests: Vec<Request> = REQUESTS.lines().map(json).chain(more.trim().lines()).map(read).collect();
    for line in WORDS.lines().filter(|line| line.starts_with("DefinitionRequest")) {
        for nested in serde_json::from_str::<Vec<DefinitionRequest>>(json(line)).unwrap() {
            if let DefinitionRequest::Apply(mut other) = nested.clone() {
                other.dry_run = !other.dry_run;
                requests.push(Request::Definition(DefinitionRequest::Apply(other)));
            }
            requests.push(Request::Definition(nested));
        }
    }
    requests
}

/// How many variants an enum has, as its decoder says about one that does not exist.
fn variants<T: DeserializeOwned + Debug>() -> usize {
    let refused = decode_body::<T>(&[250; 64]).unwrap_err().to_string();
    refused.rsplit_once("< ").unwrap().1.trim_end_matches(|end: char| !end.is_ascii_digit()).parse().unwrap()
}

#[test]
fn each_role_may_make_the_requests_of_the_table_and_no_others() {
    for request in every_request() {
        let name = match &request {
            Request::DrainNode(drain) if drain.leaves || drain.shrinks => "leave_node",
            other => other.operation().name,
        };
        let permitted = ROLES.into_iter().filter(|role| check(*role, &request).is_ok());
        let permitted: Vec<&str> = permitted.map(TokenRole::as_str).collect();
        assert_eq!(permitted.join(" "), roles_for(PERMITTED, name), "{name}");
    }
}

#[test]
fn the_table_is_tested_with_every_role_and_every_nested_request() {
    assert_eq!(ROLES.len(), variants::<TokenRole>());
    let requests = every_request();
    for (outer, nested) in [
        ("Queue(", variants::<QueueRequest>()),
        ("Archive(", variants::<quorla_api::ArchiveRequest>()),
        ("Erasure(", variants::<quorla_api::ErasureRequest>()),
        ("Step(", variants::<StepRequest>()),
        ("Trial(", variants::<quorla_api::TrialRequest>()),
        ("Key(", variants::<KeyRequest>()),
        ("Function(", variants::<quorla_api::FunctionRequest>()),
        ("Worker(", variants::<WorkerRequest>()),
        ("Definition(", variants::<DefinitionRequest>()),
        ("Secret(", variants::<SecretRequest>()),
        ("Audit(", variants::<AuditRequest>()),
        ("Overview(", variants::<OverviewRequest>()),
        ("Files(", variants::<quorla_api::FilesRequest>()),
        ("Team(", variants::<quorla_api::TeamRequest>()),
        ("Model(", variants::<quorla_api::ModelRequest>()),
        ("Service(", variants::<quorla_api::ServiceRequest>()),
        ("Cost(", variants::<quorla_api::CostRequest>()),
        ("Terminal(", variants::<TerminalRequest>()),
    ] {
        let within = requests.iter().filter(|request| format!("{request:?}").starts_with(outer));
        // The nested variant follows the mark, the version and the outer variant.
        let tested: BTreeSet<u8> = within.map(|request| encode_body(request).unwrap()[3]).collect();
        assert_eq!(tested.len(), nested, "{outer}");
    }
}
