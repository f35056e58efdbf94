//! What can fail while the archive is written or read.

use std::time::Duration;

use quorla_api::{ErrorBody, ErrorCode, JobId};
use thiserror::Error;

/// A failure to write or read the archive.
#[derive(Debug, Error)]
pub enum ArchiveError {
    /// The directory or bucket has failed.
    #[error("{attempt} {place}: {source}")]
    Target {
        /// What was attempted.
        attempt: &'static str,
        /// The path in the archive.
        place: String,
        /// Why it failed.
        source: Box<object_store::Error>,
    },
    /// The directory or bucket hangs, or is too slow.
    #[error("the target of the archive did not answer within {0:?}")]
    Late(Duration),
    /// A file is not as it was written.
    #[error("the file {place} of the archive is damaged: {reason}")]
    Damaged {
        /// The path in the archive.
        place: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The output of a job can't be read now.
    #[error("read the output of job {job}: {reason}")]
    Output {
        /// The job.
        job: JobId,
        /// Why.
        reason: String,
    },
    /// The cluster has refused, or the request is invalid.
    #[error("{}", .0.message)]
    Refused(Box<ErrorBody>),
}

impl ArchiveError {
    pub(crate) fn target(attempt: &'static str, place: impl ToString) -> impl FnOnce(object_store::Error) -> Self {
        let place = place.to_string();
        move |source| Self::Target { attempt, place, source: Box::new(source) }
    }

    pub(crate) fn damaged(place: &impl ToString, reason: &impl ToString) -> Self {
        Self::Damaged { place: place.to_string(), reason: reason.to_string() }
    }

    /// The error for a client.
    #[must_use]
    pub fn to_error(self, attempt: &str) -> ErrorBody {
        match self {
            Self::Refused(error) => ErrorBody { message: format!("{attempt}: {}", error.message), ..*error },
            other => ErrorBody::new(ErrorCode::Internal, format!("{attempt}: {other}"))
                .hint("An administrator can check the archive: quorla doctor"),
        }
    }
}

impl From<ErrorBody> for ArchiveError {
    fn from(error: ErrorBody) -> Self {
        Self::Refused(Box::new(error))
    }
}
