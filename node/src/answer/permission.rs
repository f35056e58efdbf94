//! Refuses requests that the role of the caller's token does not permit. `Operation::permits` says what each role permits.

use quorla_client::{Access, ErrorBody, ErrorCode, Request, TokenRole};

/// Refuses a request that this role does not permit.
pub(super) fn check(role: TokenRole, request: &Request) -> Result<(), ErrorBody> {
    let operation = request.operation();
    if operation.permits(role) {
        return Ok(());
    }
    let purpose = match role {
        TokenRole::Node => "add one node to the cluster",
        TokenRole::Worker => "run functions and look after jobs",
        TokenRole::Viewer => "look at jobs and the cluster",
        TokenRole::Operator => "look after jobs and keep the cluster running",
        TokenRole::Client | TokenRole::Admin => "submit and look after jobs",
    };
    let needed = match operation.access {
        Access::Anyone | Access::Clients | Access::Submitters => "client",
        Access::Observers => "viewer, operator or admin",
        Access::Operators => "operator or admin",
        Access::Workers => "worker",
        Access::Nodes | Access::Admins => "admin",
    };
    let hint = match role {
        TokenRole::Node => "Use it on the new machine: quorla node start --join TOKEN".to_owned(),
        _ => format!("Ask an administrator for a token with the role {needed}."),
    };
    let message = format!("{}: this token can only be used to {purpose}", operation.attempt);
    Err(ErrorBody::new(ErrorCode::Denied, message).hint(hint))
}

#[cfg(test)]
pub(super) mod tests;
