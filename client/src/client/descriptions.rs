//! Calls about the descriptions of functions.

use quorla_api::limits::FUNCTIONS_DESCRIBED_MAX;
use quorla_api::{
    FunctionDescription, FunctionQuery, FunctionReply, FunctionRequest, FunctionSummary, FunctionView, FunctionsQuery,
    JsonText, RemoveFunction, Reply, Request,
};

use super::{Client, foreign};
use crate::error::Error;

/// Bytes of schemas after which another request begins.
const REQUEST_BYTES_ENOUGH: usize = 512 * 1024;

impl Client {
    /// All functions by name: those that are described, and those that a worker offers now.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn functions(&self) -> Result<Vec<FunctionSummary>, Error> {
        let mut functions = Vec::new();
        let mut after = None;
        loop {
            let request = Request::Function(FunctionRequest::List(FunctionsQuery { after, read: self.read }));
            let Reply::Function(FunctionReply::List(page)) = self.ask(&request, None).await? else {
                return Err(foreign(&request));
            };
            functions.extend(page.functions);
            after = page.next;
            if after.is_none() {
                return Ok(functions);
            }
        }
    }

    /// A function with its descriptions, schemas and defaults.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`.
    pub async fn function(&self, name: &str) -> Result<FunctionView, Error> {
        let request =
            Request::Function(FunctionRequest::Info(FunctionQuery { name: name.to_owned(), read: self.read }));
        match self.ask(&request, None).await? {
            Reply::Function(FunctionReply::Info(function)) => Ok(*function),
            _ => Err(foreign(&request)),
        }
    }

    /// Removes the description of one version of a function, or of all. New calls get no defaults from it.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`, or with `denied` if the caller is not an operator or administrator.
    pub async fn remove_function(&self, name: &str, version: Option<&str>) -> Result<(), Error> {
        let version = version.map(str::to_owned);
        let remove = RemoveFunction { request_id: self.draw_request_id(), name: name.to_owned(), version };
        let request = Request::Function(FunctionRequest::Remove(remove));
        match self.ask(&request, None).await? {
            Reply::Function(FunctionReply::Removed) => Ok(()),
            _ => Err(foreign(&request)),
        }
    }

    /// Stores descriptions, as a [`crate::worker::Worker`] does when it starts.
    ///
    /// # Errors
    /// [`Error::Refused`] with `schema_differs` if a version was described with another schema.
    pub async fn describe_functions(&self, functions: &[FunctionDescription]) -> Result<(), Error> {
        functions.iter().try_for_each(FunctionDescription::check)?;
        for part in parts(functions) {
            let request = Request::Function(FunctionRequest::Describe(part));
            match self.ask(&request, None).await? {
                Reply::Function(FunctionReply::Described(_)) => {}
                _ => return Err(foreign(&request)),
            }
        }
        Ok(())
    }
}

/// Splits descriptions into requests.
fn parts(functions: &[FunctionDescription]) -> Vec<Vec<FunctionDescription>> {
    let mut parts = Vec::<Vec<FunctionDescription>>::new();
    let mut bytes = 0;
    for function in functions.iter().cloned() {
        let schemas = function.input_schema.iter().chain(&function.result_schema);
        let added: usize = schemas.map(JsonText::as_str).map(str::len).sum();
        match parts.last_mut().filter(|part| part.len() < FUNCTIONS_DESCRIBED_MAX && bytes < REQUEST_BYTES_ENOUGH) {
            Some(part) => part.push(function),
            None => {
                parts.push(vec![function]);
                bytes = 0;
            }
        }
        bytes += added;
    }
    parts
}
