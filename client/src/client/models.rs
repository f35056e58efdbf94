//! Calls about language models. Requests to a model use the HTTP routes of OpenAI or Anthropic, with any client for those.

use std::fmt;

use quorla_api::{
    ErrorBody, ErrorCode, JobId, ModelList, ModelReply, ModelRequest, ModelView, ReadLevel, Reply, Request,
};

use super::{Client, foreign};
use crate::{Entry, Profile, error::Error};

/// What a client for OpenAI's API needs to use the models of a cluster.
#[derive(Clone, PartialEq, Eq)]
pub struct OpenAi {
    /// The base URL of `/chat/completions`, `/responses`, `/embeddings` and `/models`.
    pub base_url: String,
    /// The bearer token.
    pub api_key: String,
}

/// What a client for Anthropic's API needs to use the models of a cluster.
#[derive(Clone, PartialEq, Eq)]
pub struct Anthropic {
    /// The base URL of `/v1/messages`.
    pub base_url: String,
    /// The token, for `x-api-key` or as a bearer token.
    pub api_key: String,
}

impl Client {
    /// The models that the client's team may use, with the health of their providers.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn models(&self) -> Result<Vec<ModelView>, Error> {
        Ok(self.model_list(true).await?.models)
    }

    /// How to make requests to models with this client's token. They belong to no job.
    ///
    /// # Errors
    /// [`Error::Refused`] if the client has a certificate, and no token; as [`Client::models`].
    pub async fn openai(&self) -> Result<OpenAi, Error> {
        let Entry::Token { token, .. } = &self.inner.options.entry else {
            let error = ErrorBody::new(
                ErrorCode::InvalidRequest,
                "reach the models: HTTP needs a token, and this client has a certificate",
            );
            return Err(Error::Refused(
                error.hint("Create one with `quorla token create`, and put it into QUORLA_TOKEN.").into(),
            ));
        };
        // The token of a job works only at its own node.
        let of_job = Profile::of_job().and_then(Result::ok).filter(|profile| profile.token.as_ref() == Some(token));
        let base_url = match of_job.and_then(|profile| profile.http) {
            Some(node) => format!("{node}/v1"),
            None => self.reachable_url(self.model_list(false).await?.base_url, "/v1"),
        };
        Ok(OpenAi { base_url, api_key: token.to_string() })
    }

    /// The same as [`Client::openai`], for Anthropic's format.
    ///
    /// # Errors
    /// As that.
    pub async fn anthropic(&self) -> Result<Anthropic, Error> {
        self.openai().await.map(Anthropic::beside)
    }

    pub(crate) async fn openai_of(&self, job: JobId, fence: u64) -> Result<OpenAi, Error> {
        let plain = self.openai().await?;
        // The id of a task has a slash.
        let job = job.to_string().replace('/', "%2F");
        Ok(OpenAi { base_url: format!("{}/jobs/{job}/attempts/{fence}", plain.base_url), ..plain })
    }

    async fn model_list(&self, with_health: bool) -> Result<ModelList, Error> {
        let request = Request::Model(ModelRequest::List { with_health, read: ReadLevel::Linearizable });
        match self.ask(&request, None).await? {
            Reply::Model(ModelReply::List(list)) => Ok(list),
            _ => Err(foreign(&request)),
        }
    }
}

impl Anthropic {
    /// Anthropic's clients add `/v1` themselves.
    pub(crate) fn beside(OpenAi { base_url, api_key }: OpenAi) -> Self {
        Self { base_url: base_url.trim_suffix("/v1").to_owned(), api_key }
    }
}

impl fmt::Debug for Anthropic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Anthropic").field("base_url", &self.base_url).finish_non_exhaustive()
    }
}

impl fmt::Debug for OpenAi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OpenAi").field("base_url", &self.base_url).finish_non_exhaustive()
    }
}
