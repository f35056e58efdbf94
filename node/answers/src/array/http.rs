//! Arrays: many tasks of one job.

use quorla_api::{
    ArrayView, ItemsPut, JobQuery, JobRequest, PutItems, ReadLevel, Reply, Request, SubmitArray, TaskSet,
};
use quorla_client::item_pieces;
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Json, Key},
    output::Found,
    problem::Problem,
    route::{Answer, GET, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{job_at::JobAt, submit::http::Accepted};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/arrays", "submit_array", "Submit an array", submit)
            .tried_with(r#"{"job": {"command": ["echo", "{}"]}, "items": ["a", "b"]}"#),
        Route::new(GET, "/v1/arrays/{id}", "get_array", "Read an array, with its tasks counted by state", status),
    ]
}

/// An array to submit: a job, and either `tasks` or `items`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewArray {
    /// The template for each task. `{}` in its command is replaced by the task's item or index.
    job: JobRequest,
    /// A task for each index.
    tasks: Option<Indices>,
    /// A task for each item.
    items: Option<Vec<String>>,
    /// The maximum number of tasks that run at once. Default: as many as the cluster has room for.
    running_max: Option<u32>,
}

/// A range of indices, including both ends.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Indices {
    /// The first index.
    first: u32,
    /// The last index.
    last: u32,
}

async fn submit(asked: RequestContext, (Key(key), Json(array)): (Key, Json<NewArray>)) -> Answer<Accepted> {
    let array_id = asked.front().draw_array();
    let NewArray { mut job, tasks, items, running_max } = array;
    job.idempotency_key = job.idempotency_key.or(key);
    let tasks = match (tasks, items) {
        (Some(Indices { first, last }), None) => TaskSet::Range { first, last },
        (None, Some(items)) => {
            // No task runs before all items are stored.
            let mut put = ItemsPut { items: 0, digest: [0; 16] };
            for piece in item_pieces(items) {
                let request = Request::PutItems(PutItems { array_id, first: put.items, items: piece });
                put = ask!(asked, request, Reply::ItemsPut);
            }
            TaskSet::Items { count: put.items, digest: put.digest }
        }
        _ => return Err(Problem::invalid("submit an array: it takes either `tasks` or `items`")),
    };
    let submit = SubmitArray { array_id, job, tasks, running_max };
    Ok(Accepted(ask!(asked, Request::SubmitArray(Box::new(submit)), Reply::Submitted)))
}

async fn status(asked: RequestContext, JobAt(job): JobAt) -> Answer<Found<Box<ArrayView>>> {
    let query = JobQuery { job, read: ReadLevel::Linearizable };
    Ok(Found(ask!(asked, Request::ArrayStatus(query), Reply::Array)))
}
