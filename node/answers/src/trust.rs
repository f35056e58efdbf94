//! Requests about trust: a client's own certificate, the cluster's root certificates, and revoked keys.

pub(super) mod token;

use std::{collections::BTreeMap, time::Duration};

use quorla_api::{
    AuthorityView, Certificate, ErrorBody, ErrorCode, NodeCertificate, ReadLevel, Reply, RevokeKey, RevokedKey,
    RootState, RootView, RotateAuthority, TeamId, Trusted, limits::REASON_BYTES_MAX,
};
use quorla_ledger::{
    Command,
    audit::AuditCommand,
    command,
    ids::{self, Principal, RootId},
    limits::REVOKED_FOR_MAX,
    reply, trust as ledger,
    units::Millis,
};
use quorla_node_base::{
    clock::millis,
    identity::{KeyId, PeerCertificate, Role, subject_of},
};
use quorla_node_http::front::Caller;
use quorla_node_network::trust::{Due, NodeProgress, Signed, Subject, Trust, TrustError, renewable};

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    refuse::{self, bounded},
    result::IndexedResult,
    scope::Scope,
};

/// A client refreshes its trusted roots after this fraction of a certificate's lifetime, within the bounds below.
const ASK_AGAIN_PART: u32 = 6;
const ASK_AGAIN_MIN: Duration = Duration::from_secs(1);
const ASK_AGAIN_MAX: Duration = Duration::from_secs(60);

/// Answers requests about certificates and the cluster's CA.
#[derive(Clone)]
pub(crate) struct CertificateAnswers {
    ledger: LedgerHandle,
    trust: Trust,
}

impl CertificateAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), trust: parts.trust.clone() }
    }

    /// Uses a linearizable read: a client that gets an incomplete list of roots would lock itself out.
    pub(super) async fn trusted(&self, caller: &Caller, shown: Option<String>) -> IndexedResult {
        let reading = self.ledger.read(Scope::NODE, "read whom the cluster trusts", ReadLevel::Linearizable).await?;
        let trust = self.trust.ledger();
        let active = trust.active().and_then(|root| subject_of(&root.root.certificate).ok());
        let now = self.ledger.time();
        // A certificate that can't be renewed stays usable for as long as it is trusted.
        let shown = caller.certificate().zip(shown);
        let renewable = shown.and_then(|(proved, shown)| renewable(&shown, proved.key, &trust, now).ok());
        let due = |certificate| Due::of(certificate, active.as_deref(), now.0).within;
        let trusted = Trusted {
            roots_pem: trust
                .roots()
                .iter()
                .map(|root| quorla_node_base::identity::pem(&root.root.certificate))
                .collect(),
            expires_ms: renewable.as_ref().map(|certificate| ends_ms(certificate.not_after_s)),
            renew_in_ms: renewable.as_ref().map(|certificate| millis(due(certificate))),
            ask_again_ms: millis(ask_again(self.trust.certificate_life())),
        };
        Ok((reading.applied_index(), Reply::Trusted(trusted)))
    }

    /// The connection has proved that the caller has the key. The presented certificate is checked against the current
    /// state: the connection may have begun long ago, with another certificate, and under another root.
    pub(super) async fn renew_certificate(&self, caller: &Caller, shown: &str) -> IndexedResult {
        let attempt = "renew a certificate";
        let Some(key) = caller.certificate().map(|certificate| certificate.key) else {
            return Err(ErrorBody::new(
                ErrorCode::InvalidRequest,
                format!("{attempt}: the client did not present a certificate"),
            ));
        };
        self.ledger.read(Scope::NODE, attempt, ReadLevel::Linearizable).await?;
        let ledger = self.trust.ledger();
        let now = self.ledger.time();
        let renewable = renewable(shown, key, &ledger, now);
        let PeerCertificate { spki, name, .. } = renewable.map_err(|error| not_signed(attempt, &error))?;
        let subject = Subject { spki, role: Role::Client, name, pool_token: None };
        let signed = self.trust.sign(&subject).await.map_err(|error| not_signed(attempt, &error))?;
        tracing::info!(client = %subject.name, %key, "a client's certificate is renewed");
        Ok((self.ledger.applied_index(), Reply::Certificate(show_signed(&signed))))
    }

    pub(super) async fn authority(&self) -> IndexedResult {
        let reading = self.ledger.read(Scope::NODE, "look at the CA", ReadLevel::Linearizable).await?;
        Ok((reading.applied_index(), self.show_authority().await))
    }

    pub(super) async fn rotate_authority(&self, principal: Principal, asked: RotateAuthority) -> IndexedResult {
        let attempt = "rotate the CA";
        let RotateAuthority { request_id, overlap_ms, idempotency_key: key } = asked;
        let request = command::Request { principal, id: request_id.into(), key, team: TeamId::DEFAULT, trace: None };
        let root = self.trust.draw_root().await.map_err(|error| not_signed(attempt, &error))?;
        let drawn = root.id;
        let stage = command::StageRoot { request, root, overlap: Millis(overlap_ms) };
        let staged = self.ledger.write(attempt, &Command::StageRoot(stage)).await;
        let is_in_the_ledger = match &staged {
            Ok((_, reply::Reply::RootStaged { root })) => *root == drawn,
            // The root may still be committed, so keep the means to open its key.
            Err(error) => error.code == ErrorCode::OutcomeUnknown,
            Ok(_) => false,
        };
        if !is_in_the_ledger {
            self.trust.forget_root(drawn).await;
        }
        let (applied_index, reply::Reply::RootStaged { .. }) = staged? else { return Err(refuse::unexpected(attempt)) };
        Ok((applied_index, self.show_authority().await))
    }

    pub(super) async fn abort_rotation(&self, by: Principal) -> IndexedResult {
        let attempt = "take back a new CA";
        self.ledger.read(Scope::NODE, attempt, ReadLevel::Linearizable).await?;
        let trust = self.trust.ledger();
        let is_staged = |root: &&ledger::Root| matches!(root.state, ledger::RootState::Staged { .. });
        let Some(root) = trust.roots().iter().find(is_staged) else {
            if trust.roots().len() > 1 {
                let message = format!("{attempt}: the new CA is already in use");
                return Err(ErrorBody::new(ErrorCode::InvalidRequest, message)
                    .hint("It can't be withdrawn. Rotate again once the old CA is removed: see `quorla cluster ca`."));
            }
            // No root is staged, or it was just withdrawn and the reply was lost.
            return Ok((self.ledger.applied_index(), self.show_authority().await));
        };
        let root = root.root.id;
        let abort = AuditCommand::AbortRotation { by, root }.into();
        let (applied_index, removed) = self.ledger.write(attempt, &abort).await?;
        let reply::Reply::RootRemoved = removed else { return Err(refuse::unexpected(attempt)) };
        Ok((applied_index, self.show_authority().await))
    }

    /// Revokes a client's key. A node's key is revoked by removing the node, so that a voter can't be cut off by
    /// mistake.
    pub(super) async fn revoke_key(&self, principal: Principal, asked: RevokeKey) -> IndexedResult {
        let attempt = "revoke a key";
        let RevokeKey { key: text, reason, .. } = asked;
        bounded(attempt, &[("reason", reason.as_ref().map_or(0, String::len), REASON_BYTES_MAX)])?;
        let invalid = |why: String| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"));
        let Some(key) = KeyId::parse(&text) else {
            return Err(invalid(format!("{text:?} is not a key id: expected 64 hexadecimal digits"))
                .hint("It is SHA-256 of the public key; the command line takes a certificate's file, too."));
        };
        self.ledger.read(Scope::NODE, attempt, ReadLevel::Linearizable).await?;
        let node = self
            .ledger
            .inspect(|ledger| ledger.node_by_key(&ids::NodeKey(key.0)).map(|node| node.record().name.clone()));
        if let Some(node) = node {
            return Err(invalid(format!("it is the key of the node {node}"))
                .hint(format!("Remove the node from the cluster instead: quorla node leave {node}")));
        }
        if key.0 == principal.0 {
            return Err(invalid("a client can't revoke its own key".to_owned()).hint("Revoke it from another client."));
        }
        let revoke = self.revocation(ids::KeyId(key.0), Some(principal), reason);
        let (applied, reply::Reply::KeyRevoked) = self.ledger.write(attempt, &revoke).await? else {
            return Err(refuse::unexpected(attempt));
        };
        let trust = self.trust.ledger();
        let record = trust.revocations().find(|record| record.key.0 == key.0).map(show_revoked);
        record.map(|record| (applied, Reply::KeyRevoked(record))).ok_or_else(|| refuse::unexpected(attempt))
    }

    /// The command that refuses a key for as long as any certificate of it could be valid.
    pub(super) fn revocation(&self, key: ids::KeyId, by: Option<Principal>, reason: Option<String>) -> Command {
        let until = self.ledger.time().after(REVOKED_FOR_MAX);
        Command::RevokeKey(command::RevokeKey { key, by, reason, until })
    }

    async fn show_authority(&self) -> Reply {
        let nodes = self.trust.survey().await;
        let trust = self.trust.ledger();
        let waits: BTreeMap<String, String> =
            self.trust.waiting(&nodes).into_iter().map(|waiting| (waiting.name, waiting.why)).collect();
        let show = |seen: &NodeProgress| show_certificate(seen, waits.get(&seen.name));
        Reply::Authority(Box::new(AuthorityView {
            roots: trust.roots().iter().map(show_root).collect(),
            nodes: nodes.iter().map(show).collect(),
            revoked: trust.revocations().map(show_revoked).collect(),
        }))
    }
}

pub(super) fn show_signed(signed: &Signed) -> Certificate {
    let read = signed.chain.first().and_then(|der| PeerCertificate::parse(der).ok());
    let expires_ms = ends_ms(read.map_or(0, |certificate| certificate.not_after_s));
    Certificate { chain_pem: signed.chain_pem(), roots_pem: signed.roots_pem(), expires_ms }
}

fn show_root(root: &ledger::Root) -> RootView {
    let (state, until) = match root.state {
        ledger::RootState::Staged { .. } => (RootState::Staged, None),
        ledger::RootState::Active => (RootState::Active, None),
        ledger::RootState::Retiring { until } => (RootState::Retiring, Some(until)),
    };
    let certificate = PeerCertificate::validity_end_s(&root.root.certificate);
    RootView {
        fingerprint: name_of(root.root.id),
        state,
        since_ms: root.since.0,
        expires_ms: ends_ms(certificate.unwrap_or(0)),
        until_ms: until.map(|until| until.0),
    }
}

fn show_certificate(seen: &NodeProgress, waits: Option<&String>) -> NodeCertificate {
    let certificate = seen.certificate();
    NodeCertificate {
        node: seen.name.clone(),
        root: certificate.and_then(|(root, _)| root).map(name_of),
        expires_ms: certificate.map(|(_, ends_s)| ends_ms(ends_s)),
        waits: waits.cloned(),
    }
}

fn show_revoked(record: &ledger::Revocation) -> RevokedKey {
    RevokedKey {
        key: KeyId(record.key.0).to_string(),
        since_ms: record.at.0,
        by: record.by.map(|by| KeyId(by.0).to_string()),
        reason: record.reason.clone(),
        by_name: None,
    }
}

fn name_of(root: RootId) -> String {
    KeyId(root.0).to_string()
}

pub(super) fn not_signed(attempt: &str, error: &TrustError) -> ErrorBody {
    let message = format!("{attempt}: {error}");
    match error {
        TrustError::Denied(_) => ErrorBody::new(ErrorCode::Denied, message),
        TrustError::NotKept | TrustError::NoRoot | TrustError::NobodySigns(_) | TrustError::NotConfirmed(_) => {
            ErrorBody::new(ErrorCode::NoQuorum, message)
                .hint("Try again: the node fetches missing keys and certificates automatically.")
        }
        _ => ErrorBody::new(ErrorCode::Internal, message).hint("See the node's log."),
    }
}

/// The interval at which a client refreshes its roots: short enough to learn of a new root long before the old one is
/// removed.
fn ask_again(life: Duration) -> Duration {
    (life / ASK_AGAIN_PART).clamp(ASK_AGAIN_MIN, ASK_AGAIN_MAX)
}

fn ends_ms(not_after_s: i64) -> u64 {
    u64::try_from(not_after_s).unwrap_or(0).saturating_mul(1_000)
}
