//! Calls about functions with keys, which users know as agents.

use quorla_api::{
    ChangeState, FunctionKey, KeyPage, KeyReply, KeyRequest, KeyView, KeysQuery, Reply, Request, StateView,
};

use super::{Client, foreign};
use crate::error::Error;

impl Client {
    /// A page of functions with their keys, as fresh as this client's reads are.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn agents(&self, query: KeysQuery) -> Result<KeyPage, Error> {
        match self.ask_of_keys(KeyRequest::List(KeysQuery { read: self.read, ..query })).await? {
            (_, KeyReply::List(page)) => Ok(page),
            (request, _) => Err(foreign(&request)),
        }
    }

    /// A function with one of its keys: its last calls, and the versions of its state.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when no call of it is known.
    pub async fn agent(&self, of: FunctionKey) -> Result<KeyView, Error> {
        self.ask_for_key(KeyRequest::Info { of, read: self.read, before: None }).await
    }

    /// What a function remembers for a key; with a number, an earlier version of it.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is none.
    pub async fn agent_state(&self, of: FunctionKey, version: Option<u64>) -> Result<StateView, Error> {
        match self.ask_of_keys(KeyRequest::State { of, version, read: self.read }).await? {
            (_, KeyReply::State(view)) => Ok(view),
            (request, _) => Err(foreign(&request)),
        }
    }

    /// Lets the next call with a key begin with an earlier version of its state, or without any.
    ///
    /// # Errors
    /// [`Error::Refused`] with `job_has_not_ended` while a call has begun and not ended, and `not_found` for a version that is not
    /// kept.
    pub async fn change_agent_state(
        &self,
        of: FunctionKey,
        to: Option<u64>,
        idempotency_key: Option<String>,
    ) -> Result<KeyView, Error> {
        self.change_agent_state_at(of, to, None, idempotency_key).await
    }

    /// As [`Client::change_agent_state`], but only if `if_version`, where given, is the newest version of the state.
    ///
    /// # Errors
    /// Also [`Error::Refused`] with `invalid_request` if it is not.
    pub async fn change_agent_state_at(
        &self,
        of: FunctionKey,
        to: Option<u64>,
        if_version: Option<u64>,
        idempotency_key: Option<String>,
    ) -> Result<KeyView, Error> {
        let request_id = self.draw_request_id();
        self.ask_for_key(KeyRequest::Change(ChangeState { request_id, of, to, idempotency_key, if_version })).await
    }

    async fn ask_for_key(&self, request: KeyRequest) -> Result<KeyView, Error> {
        match self.ask_of_keys(request).await? {
            (_, KeyReply::Info(view)) => Ok(*view),
            (request, _) => Err(foreign(&request)),
        }
    }

    async fn ask_of_keys(&self, request: KeyRequest) -> Result<(Request, KeyReply), Error> {
        let request = Request::Key(request);
        match self.ask(&request, None).await? {
            Reply::Key(reply) => Ok((request, reply)),
            _ => Err(foreign(&request)),
        }
    }
}
