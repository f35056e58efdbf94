//! Calls about the audit log.

use quorla_api::{AuditPage, AuditQuery, AuditReply, AuditRequest, Reply, Request};

use super::{Client, foreign};
use crate::error::Error;

impl Client {
    /// A page of the audit log. For the next one, ask again with its `next` as `from`.
    ///
    /// # Errors
    /// [`Error::Refused`] with `denied` if the caller is not an administrator, operator or viewer.
    pub async fn audit(&self, query: AuditQuery) -> Result<AuditPage, Error> {
        let request = Request::Audit(AuditRequest::List(query));
        match self.ask(&request, None).await? {
            Reply::Audit(AuditReply::List(page)) => Ok(page),
            _ => Err(foreign(&request)),
        }
    }

    /// Adds the row `audit.start` to a log that has no row yet. The cluster always writes its audit log.
    ///
    /// # Errors
    /// [`Error::Refused`] with `denied` if the caller is not an administrator.
    pub async fn start_audit(&self) -> Result<(), Error> {
        let request = Request::Audit(AuditRequest::Start);
        match self.ask(&request, None).await? {
            Reply::Audit(AuditReply::Started) => Ok(()),
            _ => Err(foreign(&request)),
        }
    }
}
