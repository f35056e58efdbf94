//! Calls functions over HTTP: a call is a job, and the request's body is its input.

use quorla_api::{Budget, CallSetting, JobRequest, Submit};
use quorla_node_http::{
    context::RequestContext,
    document::Operation,
    input::{Key, PathName, Query, Received, json_body, read_json},
    live::ResponseFormat,
    route::{Answer, Input, POST, Route},
};
use schemars::JsonSchema;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::json;

use crate::submit::http::JobResponse;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/functions/{name}/calls", "call_function", "Call a function", call)
            .tried_with(r#"{"width": 100}"#),
    ]
}

/// Options for the call.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CallQuery {
    /// This version of the function only.
    version: Option<String>,
    /// The queue it waits in. Default: that of the function, or `default`.
    queue: Option<String>,
    /// 0 (last) to 100 (first). Default: that of the function, or 50.
    priority: Option<u8>,
    /// Calls with the same key run one at a time, and can keep state.
    key: Option<String>,
    /// Wait this many milliseconds, and replace the debounced call with the same key that has not started.
    debounce_ms: Option<u64>,
    /// Cancel the running call of this function with the same key, and take its place.
    replace: Option<bool>,
    /// Reply with the equal call that waits or runs, if there is one, and create no job. Default: that of the function.
    unique: Option<bool>,
    /// Reuse the result of an equal call that is at most this many milliseconds old. Default: that of the function.
    cache_ms: Option<u64>,
    /// Run even if the cache has a result.
    no_cache: Option<bool>,
    /// The most that it may spend, with its steps. Default: that of the function.
    budget: Option<Budget>,
    /// Reply with the job when it ends, or after this many milliseconds (at most 30,000).
    wait_ms: Option<u64>,
}

/// Any JSON, kept as it was written.
struct CallInput(Vec<u8>);

impl Input for CallInput {
    fn describe(operation: &mut Operation<'_>) {
        operation.takes(
            ResponseFormat::Json.media_type(),
            json!({ "description": "The input, whatever the function takes." }),
            true,
        );
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        let body = json_body(asked, received).await?;
        read_json::<IgnoredAny>(&body)?;
        Ok(Self(body.into()))
    }
}

async fn call(
    asked: RequestContext,
    (PathName(function), Query(how), Key(key), CallInput(input)): (PathName, Query<CallQuery>, Key, CallInput),
) -> Answer<JobResponse> {
    let mut job = JobRequest::call(function, &()).expect("nothing has a form in JSON").stdin(input);
    if let Some(version) = how.version {
        job = job.version(version);
    }
    if let Some(queue) = how.queue {
        job.queue = queue;
        job.insist_on(CallSetting::Queue);
    }
    if let Some(priority) = how.priority {
        job.priority = priority;
        job.insist_on(CallSetting::Priority);
    }
    job.key = how.key;
    job.debounce_ms = how.debounce_ms;
    job.replace = how.replace.unwrap_or(false);
    job.unique = how.unique;
    job.budget = how.budget.map(Box::new);
    (job.cache_ms, job.no_cache) = (how.cache_ms, how.no_cache.unwrap_or(false));
    let job_id = asked.front().draw_job();
    JobResponse::submit(&asked, key, Submit { job_id, job }, how.wait_ms).await
}
