//! Refuses requests that the role of the caller's token does not permit. `Operation::permits` says what each role permits.

use quorla_api::{ErrorBody, ErrorCode, Request, TokenRole};
use quorla_node_network::endpoint::{ClientCredential, ClientPeer};

use crate::{handle::LedgerHandle, result::ApiResult};

/// Refuses a request that this role does not permit.
pub(super) fn check(role: TokenRole, request: &Request) -> ApiResult<()> {
    request.operation().check(role)
}

/// R213: refuses every request of a job whose submitter is revoked. Its connection stays open, because it may get its rights back.
pub(super) fn check_not_revoked(ledger: &LedgerHandle, peer: &ClientPeer, request: &Request) -> ApiResult<()> {
    let ClientCredential::Job(job) = &peer.shown else { return Ok(()) };
    if !ledger.inspect(|ledger| ledger.has_lost_rights(job.requester.job)) {
        return Ok(());
    }
    let message = format!("{}: the token that has submitted this job is revoked", request.describe());
    Err(ErrorBody::new(ErrorCode::Denied, message)
        .hint("An administrator can hand its jobs to another token: quorla token revoke NAME --transfer-to OTHER"))
}

#[cfg(test)]
pub(super) mod tests;
