//! Every HTTP route, with every role.

use axum::http::StatusCode;
use quorla_api::TokenRole;

use super::{Site, bearer, every_route, example};
use crate::permission::tests::{ROLES, roles_for};

/// The roles that are permitted, and the routes by their names in the OpenAPI document.
const PERMITTED: &[(&str, &str)] = &[
    (
        "admin operator client worker viewer",
        "list_nodes get_node list_agents list_agent_keys get_agent get_agent_state get_array list_jobs get_job wait_for_job read_logs \
         explain_job get_job_history list_definitions get_definition get_definition_history list_due_times read_events \
         list_workers list_queues get_queue get_cluster list_steps list_stuck list_sessions list_functions get_function \
         list_kept_events",
    ),
    (
        "admin operator client worker",
        "change_agent_state submit_array answer_question submit_graph submit_job cancel_job retry_job pause_job \
         resume_job apply_definition remove_definition pause_definition resume_definition roll_back_definition \
         start_run rerun_job publish_event list_secrets call_function pause_queue resume_queue limit_queue run_step \
         share_queue retain_queue \
         replay_events await_steps record_step replay_steps leave_out_steps record_order",
    ),
    (
        "admin operator client worker viewer",
        "get_files list_files download_files list_file_names get_file_name get_file_store read_file_list read_pieces \
         read_file_times",
    ),
    (
        "admin operator client worker",
        "put_files keep_files sign_file_url set_file_name roll_back_file_name remove_file_name offer_files \
         find_missing_pieces put_pieces put_piece commit_files put_file_times",
    ),
    (
        "admin worker",
        "open_worker take_work report_work report_output write_output close_worker describe_functions renew_lease",
    ),
    ("admin operator client worker viewer", "list_providers get_job_input get_job_result search_jobs"),
    (
        "admin operator client worker viewer",
        "list_archived_jobs get_archived_job get_archived_input get_archived_result read_archived_logs \
         list_archived_steps search_archive",
    ),
    ("admin operator viewer", "list_members get_config list_audit get_archive"),
    ("admin operator", "drain_node undrain_node remove_function"),
    (
        "admin operator client worker viewer",
        "list_services get_service list_endpoints list_targets list_service_requests",
    ),
    ("admin operator client worker", "sign_job_url"),
    ("admin operator client worker", "open_exec exchange_exec"),
    ("admin operator client worker", "scale_service restart_service move_jobs"),
    ("admin operator client worker viewer", "report_costs list_budgets"),
    ("admin operator client worker", "spend"),
    ("admin", "set_budget remove_budget"),
    ("admin operator", "delete_job delete_jobs forget"),
    ("admin operator viewer", "get_erasure list_erasures"),
    ("admin", "set_secret remove_secret restrict_secret"),
    ("admin operator client worker", "cancel_jobs retry_jobs"),
    ("admin operator client worker viewer", "list_teams get_team"),
    ("admin", "create_team set_team remove_team"),
];

#[tokio::test]
async fn each_role_may_use_the_routes_of_the_table_and_no_others() {
    let site = Site::new();
    let mut wrong = Vec::new();
    for (method, _, route) in every_route() {
        let (path, body) = example(route);
        let mut permitted = Vec::new();
        for role in ROLES {
            let answered = site.ask(&method, &path, &[("authorization", &bearer(site.token(role)))], &body).await;
            permitted.extend((answered.status != StatusCode::FORBIDDEN).then_some(role.as_str()));
        }
        let name = route["operationId"].as_str().unwrap();
        let permitted = permitted.join(" ");
        if permitted != roles_for(PERMITTED, name) {
            wrong.push(format!("{method} {name}: {permitted}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test]
async fn the_token_of_a_joining_node_does_not_read_the_documentation() {
    let site = Site::new();
    let bearer = bearer(site.token(TokenRole::Node));
    let answered = site.ask("get", "/v1/openapi.json", &[("authorization", &bearer)], "").await;
    assert_eq!(answered.status, StatusCode::FORBIDDEN);
}
