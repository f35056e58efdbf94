//! Takes and returns the times of a set's files (R161).

use quorla_api::{
    ErrorBody, ErrorCode, FilePart, FilesDigest, Payload, limits::SET_TIMES_BYTES_MAX, version::FILE_TIMES,
};
use quorla_file_sets::{Layer, Times};
use quorla_ledger::Ledger;

use crate::{files::FileAnswers, refuse::bounded, result::ApiResult, scope::Scope};

const ATTEMPT: &str = "upload files";

impl FileAnswers {
    pub(super) async fn put_times(&self, scope: Scope, digest: FilesDigest, times: Payload) -> ApiResult<()> {
        self.ledger.refuse_after_takeover(ATTEMPT)?;
        bounded(ATTEMPT, &[("bytes of times", times.len(), SET_TIMES_BYTES_MAX)])?;
        self.file_set(scope, &digest.into()).await?;
        let list = self.files.list(digest).await?;
        let check = move || Times::default().add(Layer { list: &list, under: None }, times.as_bytes()).then_some(times);
        let Some(times) = tokio::task::spawn_blocking(check).await.expect("decoding times does not panic") else {
            let message = format!("{ATTEMPT}: the times are not one number for each file of the set");
            return Err(
                ErrorBody::new(ErrorCode::InvalidRequest, message).hint("PROTOCOL.md describes their encoding.")
            );
        };
        // R31: an upload must not end the way back from an upgrade.
        if self.ledger.inspect(Ledger::command_version) < FILE_TIMES {
            return Ok(());
        }
        self.files.note_times(scope.team, digest, times).await
    }

    pub(super) async fn read_times(&self, scope: Scope, digest: FilesDigest) -> ApiResult<FilePart> {
        let (team, _) = self.owned_file_set(scope, &digest.into()).await?;
        let bytes = self.files.times(team, digest).await?;
        Ok(FilePart { total_bytes: bytes.len() as u64, bytes })
    }
}
