//! What the ledger keeps of a request to a model: the prompt as its job's input, and the answer as its result.
//!
//! With `private`, it keeps no prompt. A step must still get its answer again, so that is encrypted with a key that is
//! derived from the prompt: a function that restarts sends the same prompt, and so has the key.

use std::sync::Arc;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use quorla_api::{
    ErrorBody, ErrorCode, FilesDigest, JobFailure, JobId, JobView, LARGE_RESULT_PATH, ModelEndpoint, NotRecorded,
    Saved, json,
    limits::{MODEL_ANSWER_BYTES_MAX, RESULT_BYTES_MAX, STDIN_BYTES_MAX},
};
use quorla_file_sets::{Scan, SetPath};
use quorla_ledger::files::Owner;
use quorla_models::{Answer, ModelError};
use quorla_node_data::files::Files;
use serde::{Deserialize, Serialize};

use super::{
    ATTEMPT,
    workers::{End, ModelCall},
};
use crate::result::ApiResult;

/// The type of a failure whose details are a [`ModelError`], which a replay gets again.
const MODEL_ERROR: &str = "ModelError";

/// How one request is recorded.
pub(super) struct Recorder {
    is_private: bool,
    /// Set if the request may be a step. Equal requests have the same one.
    identity: Option<blake3::Hash>,
}

/// What stands in place of a prompt or an answer. No answer of a provider has this form.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Placeholder {
    pub(super) not_recorded: NotRecorded,
    /// The nonce and the encrypted answer, in base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    encrypted: Option<String>,
}

impl Recorder {
    /// `body` is what identifies the request.
    pub(super) fn new(endpoint: ModelEndpoint, body: &[u8], is_private: bool, may_be_step: bool) -> Self {
        let identity = may_be_step.then(|| {
            let canonical = json::canonical(body);
            let mut hasher = blake3::Hasher::new();
            hasher
                .update(endpoint.path().as_bytes())
                .update(canonical.as_ref().map_or(body, String::as_bytes))
                .finalize()
        });
        Self { is_private, identity }
    }

    /// Makes it another step than equal requests with another scope.
    pub(super) fn within(self, scope: &str) -> Self {
        let scoped = |identity: blake3::Hash| blake3::keyed_hash(identity.as_bytes(), scope.as_bytes());
        Self { identity: if scope.is_empty() { self.identity } else { self.identity.map(scoped) }, ..self }
    }

    /// The digest that identifies the step. It does not reveal the key of the answer.
    pub(super) fn step_digest(&self) -> Option<[u8; 16]> {
        blake3::derive_key("quorla model step", self.identity?.as_bytes()).first_chunk().copied()
    }

    /// The input of its job.
    pub(super) fn input(&self, body: Vec<u8>) -> Vec<u8> {
        match self.is_private {
            true => Placeholder::json(NotRecorded::Private, None),
            false if body.len() > STDIN_BYTES_MAX => Placeholder::json(NotRecorded::TooLarge, None),
            false => body,
        }
    }

    /// The end of its job. Only a step needs its answer again, so only that is worth its events, or a file set.
    pub(super) async fn answered(&self, files: &Files, call: &ModelCall, answer: &Answer, is_step: bool) -> End {
        let recording = if is_step { recording(answer.clone()).await } else { answer.body.clone() };
        let kept: Bytes = match self.is_private {
            true => Placeholder::json(NotRecorded::Private, is_step.then(|| self.encrypt(&recording)).flatten()).into(),
            false if !is_step && answer.body.len() > RESULT_BYTES_MAX => {
                Placeholder::json(NotRecorded::TooLarge, None).into()
            }
            false => recording,
        };
        if kept.len() <= call.result_bytes_max {
            return End::Answered { result: kept.to_vec().into(), saved: None };
        }
        match store(files, call.job, kept).await {
            Ok(set) => End::Answered {
                result: "".into(),
                saved: Some(Box::new(Saved { large_result: Some(set), ..Saved::default() })),
            },
            Err(error) => {
                let message = format!("its caller got the answer, but that could not be recorded: {}", error.message);
                End::Failed(JobFailure { message, ..JobFailure::default() })
            }
        }
    }

    /// The end of its job. An error that the caller's library repeats is not kept for replays, so that the retry runs.
    pub(super) fn failed(&self, error: &ModelError) -> End {
        let kept = if self.is_private { error.without_details() } else { error.clone() };
        let failure = JobFailure { message: kept.message().to_owned(), ..JobFailure::default() };
        let details = serde_json::to_vec(&kept).ok().filter(|_| !error.should_retry);
        End::Failed(match details {
            Some(details) => JobFailure { r#type: MODEL_ERROR.to_owned(), details: Some(details.into()), ..failure },
            None => failure,
        })
    }

    /// What the caller of an ended job got. `None` if it got nothing that counts: the job was cancelled or lost.
    pub(super) async fn replay(&self, files: &Files, job: &JobView) -> ApiResult<Option<Result<Answer, ModelError>>> {
        if let Some(failure) = &job.failure {
            let details = failure.details.as_ref().filter(|_| failure.r#type == MODEL_ERROR);
            return Ok(details.and_then(|details| serde_json::from_slice(details.as_bytes()).ok()).map(Err));
        }
        let kept = kept_answer(files, job, 2 * MODEL_ANSWER_BYTES_MAX).await?;
        let body = match Placeholder::read(&kept) {
            Some(placeholder) => placeholder.encrypted.and_then(|text| self.decrypt(&text)),
            None => Some(kept).filter(|kept| !kept.is_empty()),
        };
        Ok(body.map(|body| Ok(Answer::from_recording(body))))
    }

    fn key(&self) -> Option<LessSafeKey> {
        let key = blake3::derive_key("quorla model answer", self.identity?.as_bytes());
        UnboundKey::new(&AES_256_GCM, &key).ok().map(LessSafeKey::new)
    }

    fn encrypt(&self, answer: &[u8]) -> Option<String> {
        let nonce: [u8; NONCE_LEN] = rand::random();
        let mut sealed = answer.to_vec();
        self.key()?.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut sealed).ok()?;
        Some(STANDARD.encode([&nonce[..], &sealed].concat()))
    }

    fn decrypt(&self, text: &str) -> Option<Vec<u8>> {
        let mut bytes = STANDARD.decode(text).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk_mut()?;
        Some(self.key()?.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), sealed).ok()?.to_vec())
    }
}

impl Placeholder {
    pub(super) fn read(kept: &[u8]) -> Option<Self> {
        serde_json::from_slice(kept).ok()
    }

    fn json(not_recorded: NotRecorded, encrypted: Option<String>) -> Vec<u8> {
        serde_json::to_vec(&Self { not_recorded, encrypted }).expect("it has a form in JSON")
    }
}

/// The first bytes of a job's result, wherever it is kept.
pub(super) async fn kept_answer(files: &Files, job: &JobView, bytes_max: usize) -> ApiResult<Vec<u8>> {
    match job.saved.as_ref().and_then(|saved| saved.large_result) {
        Some(set) => files.read_range(set, &result_path(), 0, bytes_max).await,
        None => Ok(job.result.clone().unwrap_or_default().into_bytes()),
    }
}

async fn recording(answer: Answer) -> Bytes {
    tokio::task::spawn_blocking(move || answer.recording()).await.expect("compressing does not panic")
}

async fn store(files: &Files, job: JobId, answer: Bytes) -> ApiResult<FilesDigest> {
    let scan = tokio::task::spawn_blocking(move || Scan::of_bytes(vec![(result_path(), answer)])).await;
    let scan = scan
        .expect("hashing does not panic")
        .map_err(|error| ErrorBody::new(ErrorCode::Internal, format!("{ATTEMPT}: {error}")))?;
    files.put(Arc::new(scan), Owner::Job(job)).await
}

fn result_path() -> SetPath {
    SetPath::new(LARGE_RESULT_PATH).expect("it is a path")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn private(body: &str) -> Recorder {
        Recorder::new(ModelEndpoint::Chat, body.as_bytes(), true, true)
    }

    #[test]
    fn only_the_same_request_opens_a_private_answer() {
        let encrypted = private(r#"{"a": 1, "b": 2}"#).encrypt(b"forty-two").unwrap();
        assert_eq!(private(r#"{"b":2,"a":1}"#).decrypt(&encrypted), Some(b"forty-two".to_vec()));
        assert_eq!(private(r#"{"a": 1, "b": 3}"#).decrypt(&encrypted), None);
        assert_eq!(private("{}").decrypt("AAAA"), None);
    }

    #[test]
    fn equal_requests_inside_different_steps_are_different_steps() {
        let digest = |scope: &str| private("{}").within(scope).step_digest();
        assert_eq!(digest(""), private("{}").step_digest());
        assert!(digest("a") != digest("") && digest("a") != digest("b"));
    }

    #[test]
    fn a_private_error_keeps_no_message_of_the_provider() {
        let End::Failed(failure) = private("{}").failed(&ModelError::new(400, "too_long", "hunter2 is too long"))
        else {
            panic!()
        };
        let details = String::from_utf8(failure.details.unwrap().into_bytes()).unwrap();
        assert!(!failure.message.contains("hunter2") && !details.contains("hunter2") && details.contains("too_long"));
    }
}
