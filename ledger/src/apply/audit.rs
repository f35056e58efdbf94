//! Writes and expires the rows of the audit log. A row is written in the same entry as its change, or not at all.

pub(super) mod decision;

use self::decision::Decision;
use crate::{
    apply::{Outcome, token::check_person, transaction::Transaction},
    audit::{self, AuditCommand, AuditHead, AuditLink, AuditRow},
    definition::DefinitionOutcome,
    ledger::Records,
    limits::{AUDIT_TEXT_BYTES_MAX, EXPIRED_RECORDS_MAX},
    principal::PrincipalRecord,
    reply::{Refusal, Reply},
    tables::{self, AUDIT_HEAD, Key},
    token::TokenLimits,
    units::Bytes,
};

impl<R: Records> Transaction<'_, R> {
    pub(super) fn dispatch_audit(&mut self, command: AuditCommand) -> Outcome {
        match command {
            AuditCommand::Start { .. } => {
                if !self.exists(&AUDIT_HEAD) {
                    self.put(Key::from(AUDIT_HEAD), AuditHead::default());
                }
                Ok(Reply::Recorded)
            }
            AuditCommand::Expire { last } => self.expire_audit(last),
            AuditCommand::Introduce { principal, name } => {
                check_person(&name)?;
                // The record of a token, and with it the rights of its jobs, is never replaced.
                if self.hot().name_of(principal).is_none() {
                    let limits = TokenLimits::default();
                    self.save_principal(PrincipalRecord::new(principal, name, None, limits, self.now()));
                }
                Ok(Reply::Recorded)
            }
            AuditCommand::RevokeToken { by, token } => {
                let team = self.hot().trust.tokens().find(token).and_then(|token| token.team);
                if self.may_manage(Some(by), team) { self.revoke_token(token) } else { Ok(Reply::TokenRevoked) }
            }
            AuditCommand::ChangeLogin { token, login, is_open } => self.change_login(token, login, is_open),
            AuditCommand::RevokeWithWork(revocation) => self.revoke_with_work(&revocation),
            AuditCommand::AbortRotation { root, .. } => self.remove_root(root),
            AuditCommand::TakeKeyboard { by, team, job, from } => {
                let spec = self.kept_spec(job).filter(|spec| spec.team() == team).ok_or(Refusal::JobIsUnknown)?;
                let decision = Decision::new(Some(by), "session.take", job).in_team(team);
                let decision = decision.with(format!("{} in queue {}", spec.name, spec.queue)).maybe("from", from);
                self.record_decision(decision, &Reply::Recorded);
                Ok(Reply::Recorded)
            }
            AuditCommand::Exec { by, team, job, detail } => {
                let decision = Decision::new(Some(by), "job.exec", job).in_team(team).with(detail);
                self.record_decision(decision, &Reply::Recorded);
                Ok(Reply::Recorded)
            }
        }
    }

    /// Appends the row of a decision that has taken effect with this reply.
    pub(super) fn record_decision(&mut self, decision: Decision, reply: &Reply) {
        let Decision { by, action, target, mut details, team } = decision;
        let team = self.hot().trust.teams().name(team).filter(|_| !team.is_default()).map(str::to_owned);
        details.splice(..0, team.iter().map(|team| format!("team {team}")));
        match reply {
            Reply::Definition(DefinitionOutcome::Applied { changed: false, .. }) => return,
            Reply::Definition(DefinitionOutcome::Applied { version, .. }) => details.push(format!("version {version}")),
            _ => {}
        }
        details.retain(|detail| !detail.is_empty());
        let mut head: AuditHead = self.read(&AUDIT_HEAD).unwrap_or_default();
        let mut row = AuditRow {
            sequence: head.newest.sequence + 1,
            at_ms: self.now().0,
            by: by.map(|by| hex(&by.0)),
            by_name: by.and_then(|by| self.hot().name_of(by)).map(str::to_owned),
            action: action.to_owned(),
            target: printable(&target),
            detail: printable(&details.join("; ")),
            hash: String::new(),
            team,
        };
        row.hash = audit::hash(&head.newest.hash, &row);
        head.bytes.0 += self.put(tables::audit_row(row.sequence), &row).0;
        head.newest = AuditLink { sequence: row.sequence, hash: row.hash };
        self.put(Key::from(AUDIT_HEAD), head);
    }

    fn expire_audit(&mut self, last: u64) -> Outcome {
        let row: AuditRow = self.read(&tables::audit_row(last)).ok_or(Refusal::ExpiryIsStale)?;
        let mut head: AuditHead = self.read(&AUDIT_HEAD).ok_or(Refusal::ExpiryIsStale)?;
        let rows = usize::try_from(last.saturating_sub(head.anchor.sequence)).unwrap_or(usize::MAX);
        if rows > EXPIRED_RECORDS_MAX {
            return Err(Refusal::CommandIsTooLarge);
        }
        for key in (head.anchor.sequence + 1..=last).map(tables::audit_row) {
            head.bytes.0 = head.bytes.0.saturating_sub(Bytes::of(&self.read_bytes(&key).unwrap_or_default()).0);
            self.delete(key);
        }
        head.anchor = AuditLink { sequence: last, hash: row.hash };
        self.put(Key::from(AUDIT_HEAD), head);
        Ok(Reply::Expired { records: u32::try_from(rows).expect("bounded above") })
    }
}

pub(super) fn hex(digest: &[u8; 32]) -> String {
    blake3::Hash::from_bytes(*digest).to_string()
}

/// Cuts a text to its bound, and replaces control characters, with which a reason could look like another row.
fn printable(text: &str) -> String {
    let kept = text.char_indices().take_while(|(at, c)| at + c.len_utf8() <= AUDIT_TEXT_BYTES_MAX);
    kept.map(|(_, c)| if c.is_control() { ' ' } else { c }).collect()
}
