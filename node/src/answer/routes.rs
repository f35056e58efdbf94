//! Lists the HTTP routes of all concepts.

use super::{
    array, audit, cluster, definition, event, job, key, node, overview, queue, secret, step, terminal, worker,
};
use crate::http::api::Noun;

/// The routes of each concept, in the order of the documentation.
pub(crate) fn nouns() -> Vec<Noun> {
    let noun = |name, about, routes| Noun { name, about, routes };
    vec![
        noun("jobs", "Commands, each run on whichever node has room for it.", job::http::routes()),
        noun("graphs", "Several jobs in one request, of which later ones wait for earlier ones.", job::graph::routes()),
        noun(
            "definitions",
            "Named jobs and pipelines, started by schedules, webhooks, events or by hand.",
            definition::http::routes(),
        ),
        noun("steps", "Jobs that a running job requests, so that its program can begin again.", step::routes()),
        noun("sessions", "Jobs with a terminal. A job with `tty` is one.", terminal::routes()),
        noun("questions", "What running jobs ask people.", job::question::routes()),
        noun(
            "arrays",
            "Many tasks of one job. Each task is a job, too: its id is `ARRAY/INDEX`.",
            array::http::routes(),
        ),
        noun("functions", "What workers offer. A call of one is a job.", worker::http::functions::routes()),
        noun(
            "agents",
            "Functions with keys. Calls with a key run one at a time, and can remember something.",
            key::routes(),
        ),
        noun("queues", "Where jobs wait. A queue is there while it has jobs, or is paused.", queue::routes()),
        noun("overview", "What needs the attention of a person.", overview::routes()),
        noun("secrets", "Passwords and tokens that jobs use by name. No answer has a value.", secret::routes()),
        noun("nodes", "The machines, and taking one out of work.", node::http::routes()),
        noun("events", "What happens in the cluster, in its order and without a gap.", event::http::routes()),
        noun("audit", "Who did what, and when. For administrators, operators and viewers.", audit::routes()),
        noun("cluster", "How the cluster stands, and who keeps its ledger.", cluster::http::routes()),
        noun("workers", "Programs that run functions. Each keeps to one node.", worker::http::routes()),
    ]
}

#[cfg(test)]
mod tests;
