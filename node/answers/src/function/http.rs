//! Descriptions of functions over HTTP, and the route that calls a function.

use quorla_api::{
    FunctionDescription, FunctionPage, FunctionQuery, FunctionReply, FunctionRequest, FunctionView, FunctionsDescribed,
    FunctionsQuery, ReadLevel, RemoveFunction, Reply, Request,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Json, PathName, Query},
    output::{Done, Found},
    problem::Problem,
    route::{Answer, DELETE, GET, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

const READ: ReadLevel = ReadLevel::Linearizable;

pub(crate) fn routes() -> Vec<Route> {
    let mut routes = vec![
        Route::new(GET, "/v1/functions", "list_functions", "List the functions by name", list),
        Route::new(POST, "/v1/functions", "describe_functions", "Store descriptions, schemas and defaults", describe)
            .tried_with(r#"{"functions": [{"name": "resize", "description": "Scales an image."}]}"#),
        Route::new(GET, "/v1/functions/{name}", "get_function", "Show a function and its versions", info),
        Route::new(DELETE, "/v1/functions/{name}", "remove_function", "Remove its descriptions and defaults", remove),
    ];
    routes.extend(super::calls::routes());
    routes
}

/// Paging for the list of functions.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FunctionsAfter {
    /// `next` of the previous page.
    after: Option<String>,
}

async fn list(
    asked: RequestContext,
    Query(FunctionsAfter { after }): Query<FunctionsAfter>,
) -> Answer<Found<FunctionPage>> {
    let request = FunctionRequest::List(FunctionsQuery { after, read: READ });
    match ask!(asked, Request::Function(request), Reply::Function) {
        FunctionReply::List(page) => Ok(Found(page)),
        _ => Err(Problem::unexpected()),
    }
}

/// The descriptions of its functions that a worker sends before it registers.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Descriptions {
    /// At most 100.
    functions: Vec<FunctionDescription>,
}

async fn describe(asked: RequestContext, Json(said): Json<Descriptions>) -> Answer<Found<FunctionsDescribed>> {
    match ask!(asked, Request::Function(FunctionRequest::Describe(said.functions)), Reply::Function) {
        FunctionReply::Described(described) => Ok(Found(described)),
        _ => Err(Problem::unexpected()),
    }
}

async fn info(asked: RequestContext, PathName(name): PathName) -> Answer<Found<FunctionView>> {
    match ask!(asked, Request::Function(FunctionRequest::Info(FunctionQuery { name, read: READ })), Reply::Function) {
        FunctionReply::Info(function) => Ok(Found(*function)),
        _ => Err(Problem::unexpected()),
    }
}

/// A filter by version.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct VersionQuery {
    /// Only this version. Default: all.
    version: Option<String>,
}

async fn remove(
    asked: RequestContext,
    (PathName(name), Query(which)): (PathName, Query<VersionQuery>),
) -> Answer<Done> {
    let remove = RemoveFunction { request_id: asked.front().draw_request(), name, version: which.version };
    match ask!(asked, Request::Function(FunctionRequest::Remove(remove)), Reply::Function) {
        FunctionReply::Removed => Ok(Done),
        _ => Err(Problem::unexpected()),
    }
}
