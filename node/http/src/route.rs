//! One route: its method and path, its handler, and its documentation.
//!
//! A handler is a function from an input to an output. These types both parse or write themselves and describe
//! themselves, so the document always matches the program.

use axum::extract::Request;
use axum::middleware::map_request;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodFilter, MethodRouter, on};

use super::context::RequestContext;
use super::document::Operation;
use super::input::Received;
use super::problem::Problem;

/// The result of a handler.
pub type Answer<T> = Result<T, Problem>;

/// The input of a handler.
pub trait Input: Sized + Send {
    /// Documents what it reads.
    fn describe(operation: &mut Operation<'_>);

    /// Removes its own parts from a request, and parses them.
    fn read(asked: &RequestContext, received: &mut Received) -> impl Future<Output = Answer<Self>> + Send;
}

/// The output of a handler.
pub trait Output {
    /// Documents its responses.
    fn describe(operation: &mut Operation<'_>);

    /// Turns it into an HTTP response.
    fn respond(self) -> Response;
}

/// An HTTP method, as a filter for the router and as a name for the document.
#[derive(Clone, Copy)]
pub struct Method(MethodFilter, &'static str);

/// The method `GET`.
pub const GET: Method = Method(MethodFilter::GET, "get");
/// The method `POST`.
pub const POST: Method = Method(MethodFilter::POST, "post");
/// The method `PUT`.
pub const PUT: Method = Method(MethodFilter::PUT, "put");
/// The method `DELETE`.
pub const DELETE: Method = Method(MethodFilter::DELETE, "delete");

/// An HTTP route: its method, path, handler and documentation.
pub struct Route {
    /// In lower case.
    pub(super) method: &'static str,
    pub(super) path: &'static str,
    /// Its name in clients that are generated from the document.
    pub(super) name: &'static str,
    pub(super) summary: &'static str,
    /// An example: a body, or query parameters for a GET.
    pub(super) example: &'static str,
    pub(super) describe: fn(&mut Operation<'_>),
    pub(super) serve: MethodRouter,
}

impl Route {
    /// A route whose documentation is derived from the input and output types of its handler.
    pub fn new<I, O, H, F>(
        method: Method,
        path: &'static str,
        name: &'static str,
        summary: &'static str,
        handler: H,
    ) -> Self
    where
        I: Input + 'static,
        O: Output + 'static,
        H: Fn(RequestContext, I) -> F + Clone + Send + Sync + 'static,
        F: Future<Output = Answer<O>> + Send + 'static,
    {
        let Method(filter, method) = method;
        let serve = on(filter, move |request: Request| respond(handler.clone(), request));
        Self { method, path, name, summary, example: "", describe: describe::<I, O>, serve }
    }

    /// Shows in the documentation what to send: a body, or parameters that begin with `?`.
    pub fn tried_with(mut self, example: &'static str) -> Self {
        self.example = example;
        self
    }

    /// Its name in clients that are generated from the document.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The same route under another path, where it reads jobs from the archive.
    pub fn in_archive(self, path: &'static str, name: &'static str, summary: &'static str) -> Self {
        let to_archive = |mut request: Request| async move {
            request.extensions_mut().get_mut::<RequestContext>().into_iter().for_each(RequestContext::turn_to_archive);
            request
        };
        Self { path, name, summary, example: "", serve: self.serve.layer(map_request(to_archive)), ..self }
    }

    /// An example command for a shell that has `$URL` and `$AUTH`, with the reader's `$ID`, `$NAME` or `$AGENT`.
    pub(super) fn command(&self) -> String {
        let path = self.path.replace("{id}", "$ID").replace("{name}", "$NAME").replace("{agent}", "$AGENT");
        match (self.method, self.example) {
            ("get", parameters) => format!("curl -H \"$AUTH\" \"$URL{path}{parameters}\""),
            (method, parameters) if parameters.starts_with('?') => {
                format!("curl -H \"$AUTH\" -X {} \"$URL{path}{parameters}\"", method.to_uppercase())
            }
            ("post", body) if !body.is_empty() => format!("curl -H \"$AUTH\" --json '{body}' \"$URL{path}\""),
            ("put", body) if !body.is_empty() => format!("curl -H \"$AUTH\" -X PUT --json '{body}' \"$URL{path}\""),
            (method, _) => format!("curl -H \"$AUTH\" -X {} \"$URL{path}\"", method.to_uppercase()),
        }
    }
}

fn describe<I: Input, O: Output>(operation: &mut Operation<'_>) {
    I::describe(operation);
    O::describe(operation);
}

async fn respond<I, O, H, F>(handler: H, request: Request) -> Response
where
    I: Input,
    O: Output,
    H: Fn(RequestContext, I) -> F + Send,
    F: Future<Output = Answer<O>> + Send,
{
    match answer(handler, request).await {
        Ok(output) => output.respond(),
        Err(problem) => problem.into_response(),
    }
}

async fn answer<I, O, H, F>(handler: H, mut request: Request) -> Answer<O>
where
    I: Input,
    H: Fn(RequestContext, I) -> F + Send,
    F: Future<Output = Answer<O>> + Send,
{
    let asked: RequestContext = request.extensions_mut().remove().expect("only who was let in gets to a route");
    let mut received = Received::of(request).await?;
    let input = I::read(&asked, &mut received).await?;
    received.refuse_the_rest()?;
    // Drops the body if no input has taken it.
    drop(received);
    handler(asked, input).await
}

/// Implements `Input` for tuples, whose inputs are read in order.
macro_rules! inputs {
    ($($input:ident),+) => {
        impl<$($input: Input),+> Input for ($($input,)+) {
            fn describe(operation: &mut Operation<'_>) {
                $($input::describe(operation);)+
            }

            async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
                Ok(($($input::read(asked, received).await?,)+))
            }
        }
    };
}
inputs!(A, B);
inputs!(A, B, C);
inputs!(A, B, C, D);

/// No input.
impl Input for () {
    fn describe(_: &mut Operation<'_>) {}

    async fn read(_: &RequestContext, _: &mut Received) -> Answer<Self> {
        Ok(())
    }
}
