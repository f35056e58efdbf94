//! What a running job pays for services other than the cluster's models.

use quorla_api::{Expense, Spend};

use super::{Steps, patiently};
use crate::{
    Error,
    worker::{Failure, Job},
};

impl Steps {
    /// Adds an expense to the cost of this attempt. Call it before you pay: if a budget has no room, nothing is recorded, and
    /// this fails, or the job is stopped and begins again when there is room. Each call counts, also in a program that has begun
    /// again, so call it where the money is spent.
    ///
    /// # Errors
    /// [`Error::Refused`] with `budget_exceeded`, and with `attempt_is_over` when the job no longer runs here.
    pub async fn spend(&self, expense: impl Into<Expense>) -> Result<(), Error> {
        self.spend_once(expense, None).await
    }

    /// The same with an idempotency key: the job's same expense with the same key counts once, in all attempts of a day.
    ///
    /// # Errors
    /// As [`Steps::spend`].
    pub async fn spend_once(&self, expense: impl Into<Expense>, idempotency_key: Option<String>) -> Result<(), Error> {
        let request_id = self.client.draw_request_id();
        let spend = Spend { request_id, job: self.job, fence: self.fence, expense: expense.into(), idempotency_key };
        if patiently(|| self.client.spend(spend.clone())).await?.waits {
            // The node or the worker ends this program now.
            std::future::pending::<()>().await;
        }
        Ok(())
    }
}

impl<I> Job<I> {
    /// Adds an expense to the cost of this call, as [`Steps::spend`] does.
    ///
    /// ```no_run
    /// # async fn example(job: quorla_client::worker::Job<()>) -> Result<(), quorla_client::worker::Failure> {
    /// job.spend(quorla_client::Expense::new("0.02".parse()?, "search")).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// A failure of the type `BudgetExceeded` if a budget has no room. It is not retried.
    pub async fn spend(&self, expense: impl Into<Expense>) -> Result<(), Failure> {
        Steps::of(self.client().clone(), self).spend(expense).await.map_err(|error| match error.code() {
            "budget_exceeded" => Failure::from(error).with_type("BudgetExceeded").without_retry(),
            _ => error.into(),
        })
    }
}
