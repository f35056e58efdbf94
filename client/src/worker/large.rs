//! Inputs and results of calls that involve file sets: those that are too large for the ledger, and those with files in them.

use std::sync::OnceLock;

use quorla_api::limits::SETS_REFERRED_MAX;
use quorla_api::{
    Call, FilesDigest, FilesFrom, JobFiles, LARGE_INPUT_PATH, LARGE_RESULT_PATH, Payload, Saved, ValueLimits, sets_in,
};

use super::failure::Failure;
use super::offer::unfit_result;
use crate::client::Client;

/// The file sets of one call.
#[derive(Debug)]
pub(super) struct CallFiles {
    /// Reaches any node, so a transfer outlives the node at which the worker is registered.
    pub(super) client: Client,
    pub(super) given: Vec<JobFiles>,
    pub(super) given_from: Vec<FilesFrom>,
    pub(super) limits: ValueLimits,
    large_input: Option<FilesDigest>,
    saved: OnceLock<Box<Saved>>,
}

impl CallFiles {
    pub(super) fn new(client: Client, call: &Call) -> Self {
        Self {
            client,
            given: call.files.clone(),
            given_from: call.files_from.clone(),
            limits: call.value_limits.unwrap_or_default(),
            large_input: call.large_input,
            saved: OnceLock::new(),
        }
    }

    /// The whole input.
    pub(super) async fn input(&self, inline: Payload) -> Result<Payload, Failure> {
        match self.large_input {
            Some(set) => match self.client.read_large(set, LARGE_INPUT_PATH).await {
                // It is the result of an earlier step.
                Err(error) if error.code() == quorla_api::ErrorCode::NotFound.as_str() => {
                    Ok(self.client.read_large(set, LARGE_RESULT_PATH).await.map_err(|_| error)?)
                }
                read => Ok(read?),
            },
            None => Ok(inline),
        }
    }

    /// What to report as the result.
    pub(super) async fn result(&self, result: Payload, state_bytes: usize) -> Result<Payload, Failure> {
        let bytes_max = self.limits.total();
        if state_bytes > bytes_max {
            let why = format!("write the state: it is {state_bytes} bytes, and at most {bytes_max} are kept");
            return Err(Failure::with_code(Failure::UNFIT, why).without_retry());
        }
        let (result, saved) = store_result(&self.client, result, self.limits.result_beside(state_bytes)).await?;
        if let Some(saved) = saved {
            self.saved.get_or_init(|| saved);
        }
        Ok(result)
    }

    /// The sets that the cluster must keep with the result.
    pub(super) fn saved(&self) -> Option<Box<Saved>> {
        self.saved.get().cloned()
    }
}

/// The result for the ledger, and the sets to keep with it. One of more than `room` bytes is uploaded, and then empty.
pub(crate) async fn store_result(
    client: &Client,
    result: Payload,
    room: usize,
) -> Result<(Payload, Option<Box<Saved>>), Failure> {
    let mut result_sets = sets_in(result.as_bytes());
    if result_sets.len() > SETS_REFERRED_MAX {
        return Err(unfit_result(&format!("it refers to more than {SETS_REFERRED_MAX} file sets (SETS_REFERRED_MAX)")));
    }
    let files = if result_sets.len() == 1 { result_sets.pop() } else { None };
    let mut saved = Saved { files, result_sets, ..Saved::default() };
    let result = if result.len() > room {
        let uploaded = Box::pin(client.upload_bytes(LARGE_RESULT_PATH, result.into_bytes())).await?;
        saved.large_result = Some(uploaded.digest);
        Payload::default()
    } else {
        result
    };
    Ok((result, (saved != Saved::default()).then(|| Box::new(saved))))
}
