//! Lists the HTTP routes of all concepts.

use quorla_node_http::api::RouteGroup;

use super::{
    archive, array, audit, cluster, cost, definition, event, files, function, job, key, node, overview, queue, secret,
    service, step, submit, team, terminal, worker,
};

/// The routes of each concept, in the order of the documentation.
pub fn nouns() -> Vec<RouteGroup> {
    let noun = |name, about, routes| RouteGroup { name, about, routes };
    vec![
        noun("jobs", "Commands that run on any node with enough free resources.", job::http::routes()),
        noun(
            "search",
            "Finds jobs by a text in them. Each node searches its own output.",
            super::search::http::routes(),
        ),
        noun(
            "graphs",
            "Several jobs in one request, of which later ones wait for earlier ones.",
            submit::graph::routes(),
        ),
        noun(
            "definitions",
            "Named jobs and pipelines, started by schedules, webhooks, events or by hand.",
            definition::http::routes(),
        ),
        noun(
            "services",
            "Definitions with `instances`: workers and web servers that keep running.",
            service::http::routes(),
        ),
        noun("steps", "Jobs that a running job requests, so that its program can begin again.", step::http::routes()),
        noun("sessions", "Jobs with a terminal. A job with `tty` is one.", terminal::routes()),
        noun("exec", "Commands inside a running job: open one, then exchange input and output.", super::exec::routes()),
        noun("questions", "What running jobs ask people.", step::question::routes()),
        noun(
            "arrays",
            "Many tasks of one job. Each task is a job, too: its id is `ARRAY/INDEX`.",
            array::http::routes(),
        ),
        noun("functions", "What workers offer. A call of one is a job.", function::routes()),
        noun(
            "agents",
            "Functions with keys. Calls with a key run one at a time, and can remember something.",
            key::routes(),
        ),
        noun("files", "Unchangeable directories that jobs start in, and leave behind.", files::http::routes()),
        noun("pieces", "For libraries: sends and receives only the content that is missing.", files::pieces::routes()),
        noun("queues", "Where jobs wait. A queue exists while it has jobs or limits, or is paused.", queue::routes()),
        noun("archive", "Ended jobs and their output, kept beyond their retention.", archive::http::routes()),
        noun("erasures", "Deletes jobs, or the data of a customer, also from the disks.", super::erasure::routes()),
        noun("costs", "What jobs spend on models and other services, and budgets that limit it.", cost::routes()),
        noun("overview", "What needs the attention of a person.", overview::routes()),
        noun("secrets", "Passwords and tokens that jobs use by name. No answer has a value.", secret::routes()),
        noun("teams", "Owners of jobs and of all that has a name. A team sees nothing of another.", team::routes()),
        noun(
            "models",
            "Language models. Requests use the routes of OpenAI and Anthropic beneath `/v1`.",
            super::model::list::routes(),
        ),
        noun("nodes", "The machines of the cluster, and draining them.", node::http::routes()),
        noun("events", "The cluster's events, in order and without gaps.", event::http::routes()),
        noun("audit", "Who did what, and when. For administrators, operators and viewers.", audit::routes()),
        noun("cluster", "The cluster's status and members.", cluster::http::routes()),
        noun("workers", "Programs that run functions. Each is connected to one node.", worker::http::routes()),
    ]
}

#[cfg(test)]
mod tests;
