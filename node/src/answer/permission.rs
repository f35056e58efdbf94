//! Refuses requests that the role of the caller's token does not permit. `quorla_api::Access` says what each role permits.

use quorla_client::{Access, ErrorBody, ErrorCode, Request, TokenRole};

/// What to do about a request that only administrators may make.
const FOR_ADMINS: &str = "Ask an administrator for a token with the role admin.";

/// Refuses a request that this role does not permit.
pub(super) fn check(role: TokenRole, request: &Request) -> Result<(), ErrorBody> {
    let operation = request.operation();
    if operation.access.permits(role) {
        return Ok(());
    }
    let (what, hint) = match role {
        TokenRole::Node => ("have one node certified", "Use it on the new machine: quorla node start --join TOKEN"),
        _ if operation.access == Access::Workers => {
            ("submit and look after jobs", "Ask an administrator for a token with the role worker.")
        }
        TokenRole::Worker => ("run functions and look after jobs", FOR_ADMINS),
        _ => ("submit and look after jobs", FOR_ADMINS),
    };
    let message = format!("{}: the token is there to {what}, and for nothing else", operation.attempt);
    Err(ErrorBody::new(ErrorCode::Denied, message).hint(hint))
}

#[cfg(test)]
mod tests {
    use super::{Request, TokenRole, check};

    /// The requests of the client plane, one a line: a name, its bytes, and its JSON.
    const EVERY: &str = include_str!("../../../client/tests/client/golden/requests_v1.txt");

    /// What only an administrator may ask for.
    const ADMINS: [&str; 19] = [
        "MarkContentHash",
        "ContentHash",
        "DrainNode",
        "LabelNode",
        "RenewCertificate",
        "Authority",
        "RotateAuthority",
        "AbortRotation",
        "RevokeKey",
        "CreateToken",
        "Tokens",
        "RevokeToken",
        "Members",
        "SetVoters",
        "TransferLeader",
        "RemoveNode",
        "CopyLedger",
        "ReadCopy",
        "Secret",
    ];

    /// What it takes to run functions.
    const WORKERS: [&str; 6] = ["OpenWorker", "TakeWork", "ReportWork", "ReportOutput", "CloseWorker", "Worker"];

    #[test]
    fn each_role_may_ask_for_what_is_its_and_no_more() {
        for line in EVERY.lines() {
            let (name, rest) = line.split_once(' ').unwrap();
            let request: Request = serde_json::from_str(rest.split_once(' ').unwrap().1).unwrap();
            let may = |role, request| check(role, request).is_ok();
            let enters = ["Hello", "Trust"].contains(&name);
            let is_of_admins = ADMINS.contains(&name);
            assert!(may(TokenRole::Admin, &request), "{name}");
            let may_worker = name != "Join" && !is_of_admins;
            assert_eq!(may(TokenRole::Worker, &request), may_worker, "{name}");
            assert_eq!(may(TokenRole::Client, &request), may_worker && !WORKERS.contains(&name), "{name}");
            assert_eq!(may(TokenRole::Node, &request), name == "Join" || enters, "{name}");
        }
    }
}
