//! How a running job reaches the language models of its cluster.

use super::{Steps, patiently};
use crate::{
    Anthropic, Error, OpenAi,
    worker::{Failure, Job},
};

impl Steps {
    /// The settings for any client of OpenAI's API. Each request that it makes is a step of this job, so it is paid once, however
    /// often the program begins again.
    ///
    /// # Errors
    /// As [`crate::Client::openai`].
    pub async fn openai(&self) -> Result<OpenAi, Error> {
        self.replay.report_now(&self.client).await?;
        patiently(|| self.client.openai_of(self.job, self.fence)).await
    }

    /// The same for a client of Anthropic's API.
    ///
    /// # Errors
    /// As [`crate::Client::openai`].
    pub async fn anthropic(&self) -> Result<Anthropic, Error> {
        self.openai().await.map(Anthropic::beside)
    }
}

impl<I> Job<I> {
    /// The settings for a client of OpenAI's API, as [`Steps::openai`] gives them.
    ///
    /// ```no_run
    /// # async fn example(job: quorla_client::worker::Job<()>) -> Result<(), quorla_client::worker::Failure> {
    /// let quorla_client::OpenAi { base_url, api_key } = job.openai().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// A failure if the worker has a certificate, and no token.
    pub async fn openai(&self) -> Result<OpenAi, Failure> {
        Ok(Steps::of(self.client().clone(), self).openai().await?)
    }

    /// The same for a client of Anthropic's API.
    ///
    /// # Errors
    /// A failure if the worker has a certificate, and no token.
    pub async fn anthropic(&self) -> Result<Anthropic, Failure> {
        Ok(Steps::of(self.client().clone(), self).anthropic().await?)
    }
}
