//! Calls about secrets.

use quorla_api::{
    RemoveSecret, Reply, Request, RestrictSecret, SecretChanged, SecretReply, SecretRequest, SecretUsers, SecretValue,
    SecretView, SetSecret,
};

use super::{Client, foreign};
use crate::error::Error;

impl Client {
    /// All secrets by name, without their values.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn secrets(&self) -> Result<Vec<SecretView>, Error> {
        let request = Request::Secret(SecretRequest::List(self.read));
        match self.ask(&request, None).await? {
            Reply::Secret(SecretReply::List(list)) => Ok(list.secrets),
            _ => Err(foreign(&request)),
        }
    }

    /// Creates a secret, or replaces its value. Attempts that start from now on get the new value.
    ///
    /// # Errors
    /// [`Error::Refused`] for an invalid name or value, and with `denied` if the caller is not an administrator.
    pub async fn set_secret(
        &self,
        name: &str,
        value: &str,
        idempotency_key: Option<String>,
    ) -> Result<SecretChanged, Error> {
        self.put_secret(name, value, idempotency_key, false, None).await
    }

    /// Like [`Client::set_secret`], but the value is not masked in the output and results of jobs. For values that other text
    /// contains too, such as the name of an account.
    ///
    /// # Errors
    /// As [`Client::set_secret`].
    pub async fn set_unmasked_secret(
        &self,
        name: &str,
        value: &str,
        idempotency_key: Option<String>,
    ) -> Result<SecretChanged, Error> {
        self.put_secret(name, value, idempotency_key, true, None).await
    }

    /// Like [`Client::set_secret`], with all options. `allow` replaces its users in the same step, and `None` keeps them.
    ///
    /// # Errors
    /// As [`Client::set_secret`].
    pub async fn put_secret(
        &self,
        name: &str,
        value: &str,
        idempotency_key: Option<String>,
        no_mask: bool,
        allow: Option<SecretUsers>,
    ) -> Result<SecretChanged, Error> {
        let request_id = self.draw_request_id();
        let set = SetSecret {
            request_id,
            name: name.to_owned(),
            value: SecretValue::new(value),
            idempotency_key,
            no_mask,
            allow,
        };
        self.change_secret(SecretRequest::Set(set)).await
    }

    /// Replaces the definitions and tokens that may use a secret. Without any, all of its team may. It holds for attempts that
    /// start from now on.
    ///
    /// # Errors
    /// As [`Client::remove_secret`].
    pub async fn restrict_secret(
        &self,
        name: &str,
        allow: SecretUsers,
        idempotency_key: Option<String>,
    ) -> Result<SecretChanged, Error> {
        let asked =
            RestrictSecret { request_id: self.draw_request_id(), name: name.to_owned(), allow, idempotency_key };
        self.change_secret(SecretRequest::Restrict(asked)).await
    }

    /// Removes a secret. Jobs that name it can no longer start.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`, or with `denied` if the caller is not an administrator.
    pub async fn remove_secret(&self, name: &str, idempotency_key: Option<String>) -> Result<SecretChanged, Error> {
        let remove =
            RemoveSecret { request_id: self.draw_request_id(), name: name.to_owned(), idempotency_key, dry_run: false };
        self.change_secret(SecretRequest::Remove(remove)).await
    }

    /// Says what [`Client::remove_secret`] would do, and changes nothing.
    ///
    /// # Errors
    /// As [`Client::remove_secret`].
    pub async fn check_secret_removal(&self, name: &str) -> Result<SecretChanged, Error> {
        let request_id = self.draw_request_id();
        let remove = RemoveSecret { request_id, name: name.to_owned(), idempotency_key: None, dry_run: true };
        self.change_secret(SecretRequest::Remove(remove)).await
    }

    async fn change_secret(&self, request: SecretRequest) -> Result<SecretChanged, Error> {
        let request = Request::Secret(request);
        match self.ask(&request, None).await? {
            Reply::Secret(SecretReply::Changed(changed)) => Ok(changed),
            _ => Err(foreign(&request)),
        }
    }
}
