//! The tools that look at jobs and at the cluster: `find`, `explain` and `overview`.

use quorla_client::find::Jobs as _;
use quorla_client::{
    ErrorCode, JobQuery, JobSummary, ListQuery, ModelReply, ModelRequest, OverviewReply, OverviewRequest, QueuesQuery,
    Reply, Request,
};
use serde_json::{Value, json};

use super::{CURSOR, Call, Effect, JOB, Outcome, Tool, WAIT_SECONDS_MAX};
use crate::arguments::{Kind, optional, required};
use crate::caller::{Caller, READ, ask, invalid};
use crate::data::Report;
use crate::job::{Progress, QUESTIONS_MAX, question, steps};

const ROWS_DEFAULT: u32 = 20;
/// This many rows fit into one result.
const ROWS_MAX: u64 = 50;
/// The latest attempts that `explain` shows.
const ATTEMPTS_MAX: usize = 3;

pub(super) const FIND: Tool = Tool {
    name: "find",
    description: "List jobs, newest first, or search them for a text. All given conditions must hold.",
    effect: Effect::Reads,
    parameters: &[
        optional(
            "text",
            Kind::Text,
            "Show lines with this in names, errors, inputs, results and output of all attempts",
        ),
        optional("regex", Kind::Flag, ""),
        optional("ignore_case", Kind::Flag, ""),
        optional("states", Kind::States, ""),
        optional("name_prefix", Kind::Text, ""),
        optional("queue", Kind::Text, ""),
        optional("node", Kind::Text, ""),
        optional("labels", Kind::TextsByName, ""),
        optional("array", Kind::Text, "List the tasks of this array job"),
        optional("limit", Kind::Number(1, ROWS_MAX), "Default 20"),
        CURSOR,
    ],
    perform: |call| Box::pin(find(call)),
};

pub(super) const EXPLAIN: Tool = Tool {
    name: "explain",
    description: "Show one job: why it waits, where it runs or how it ended, with its steps and open questions.",
    effect: Effect::Reads,
    parameters: &[
        JOB,
        optional("wait_seconds", Kind::Number(0, WAIT_SECONDS_MAX), "First wait until it ends or asks a question"),
        optional("values", Kind::Flag, "Show only its input and its result"),
        optional("first_step", Kind::Number(0, u32::MAX as u64), "Show 40 steps from this number on, not the last 40"),
    ],
    perform: |call| Box::pin(explain(call)),
};

pub(super) const OVERVIEW: Tool = Tool {
    name: "overview",
    description: "Show the cluster: jobs that are stuck until a person acts, open questions, nodes, queues, workers, services, models, costs, \
                  or the functions that run can call, with their descriptions and schemas.",
    effect: Effect::Reads,
    parameters: &[
        required(
            "of",
            Kind::Choice(&[
                "stuck",
                "questions",
                "nodes",
                "queues",
                "workers",
                "services",
                "models",
                "costs",
                "functions",
            ]),
            "",
        ),
        optional("function", Kind::Text, "Of functions: show this one in full; NAME or NAME@VERSION"),
        optional("service", Kind::Text, "Of services: show this one in full"),
        optional("by", Kind::Text, "Of costs: model, team, token, queue, key, job or label:NAME"),
        optional("since", Kind::Text, "Of costs: 30d, today, month or a date"),
        CURSOR,
    ],
    perform: |call| Box::pin(overview(call)),
};

async fn find(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    let array = match arguments.text("array") {
        Some(array) => Some(caller.resolve(&array, false).await?),
        None => None,
    };
    let query = ListQuery {
        states: serde_json::from_value(arguments.value("states").clone()).unwrap_or_default(),
        labels: serde_json::from_value(arguments.value("labels").clone()).unwrap_or_default(),
        name_prefix: arguments.text("name_prefix"),
        queue: arguments.text("queue"),
        node: arguments.text("node"),
        limit: arguments.number("limit").and_then(|limit| u32::try_from(limit).ok()).or(Some(ROWS_DEFAULT)),
        cursor: arguments.text("cursor"),
        array,
        read: READ,
        ..ListQuery::default()
    };
    if let Some(text) = arguments.text("text") {
        return super::search::search(call, text, query).await;
    }
    if arguments.flag("regex") || arguments.flag("ignore_case") {
        return Err(invalid("`regex` and `ignore_case` need `text`").into());
    }
    let page = caller.page(query).await?;
    let more = if page.next.is_some() { " There may be more: pass `next` as cursor." } else { "" };
    let data = json!({"jobs": page.jobs.iter().map(row).collect::<Value>(), "next": page.next});
    Ok(Report::new(format!("Jobs found: {}.{more}", page.jobs.len()), data).result())
}

fn row(job: &JobSummary) -> Value {
    json!({
        "id": job.id, "name": job.name, "state": job.state, "phase": job.phase, "queue": job.queue, "node": job.node,
        "exit_code": job.exit_code, "submitted_ms": job.submitted_ms, "paused": job.paused.then_some(true),
        "team": job.team,
    })
}

/// The environment of the job is left out: it is rarely the reason, and may hold what a model should not be sent.
async fn explain(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    let job = caller.resolve(arguments.required("job"), false).await?;
    let Progress { questions, .. } =
        Progress::awaited(caller, job, arguments.number("wait_seconds").unwrap_or(0)).await?;
    if arguments.flag("values") {
        return super::search::values(caller, job).await;
    }
    let told = ask!(caller, Request::Explain(JobQuery { job, read: READ }), Reply::Explained(told) => *told);
    let progress = Progress { job: told.job, questions };
    let job = &progress.job;
    let terms = job.terms.as_deref();
    let nodes = told.nodes.iter().map(|node| json!({"node": node.node, "why_not": node.detail}));
    let first_step = arguments.number("first_step").and_then(|number| u32::try_from(number).ok());
    let steps = steps(caller, job, first_step).await?;
    let mut data = json!({
        "id": job.id, "name": job.name, "state": job.state, "phase": job.phase, "why": told.why,
        "command": job.command, "team": job.team, "queue": job.queue, "priority": job.priority, "labels": job.labels,
        "resources": terms.map(|terms| &terms.resources), "after": terms.map(|terms| &terms.after),
        "submitted_by": job.submitted_by, "submitted_ms": job.submitted_ms, "ended_ms": job.ended_ms,
        "now_ms": told.now_ms, "deadlines": told.deadlines, "ahead": told.ahead, "nodes": nodes.collect::<Value>(),
        "paused": job.paused, "queue_paused": told.queue_paused, "attempts_total": job.attempts_total,
        "attempts": job.attempts[job.attempts.len().saturating_sub(ATTEMPTS_MAX)..], "tasks": job.tasks,
        "steps": steps, "step_of": job.step_of, "retry_of": job.retry_of, "origin": job.origin,
        "questions": progress.questions(), "result": job.result,
    });
    if let Some(diagnosis) = &told.diagnosis {
        data["diagnosis"] = json!(diagnosis);
    }
    if let Some(terms) = terms.filter(|terms| terms.sandbox) {
        data["sandbox"] = json!({"network": terms.network.text(&terms.hosts), "image": terms.image});
    }
    progress.add_outcome(&mut data);
    Ok(Report::new(progress.sentence(), data).result())
}

async fn overview(call: &Call<'_>) -> Outcome {
    let caller = &call.caller;
    let has_only = |own: &str| call.arguments.0.keys().all(|name| ["of", "cursor", own].contains(&name.as_str()));
    let report = match call.arguments.required("of") {
        "functions" if has_only("function") => return super::functions::read(call).await,
        "services" if has_only("service") => return super::services::read(call).await,
        "costs" => return super::costs::read(call).await,
        _ if call.arguments.0.len() > 1 => return Err(invalid("`function` is only for functions, `service` only for services, `cursor` for both, and `by` and `since` for costs").into()),
        "stuck" => {
            let request = Request::Overview(OverviewRequest::Stuck(READ));
            let stuck = ask!(caller, request, Reply::Overview(OverviewReply::Stuck(stuck)) => stuck);
            Report::new(format!("Groups of stuck jobs: {}.", stuck.groups.len()), json!(stuck))
        }
        "questions" => return questions(caller).await,
        "nodes" => {
            let mut nodes = ask!(caller, Request::Nodes(READ), Reply::Nodes(nodes) => nodes);
            // A long list is cut, so the nodes with the ledger come first, and then those that are down.
            nodes.sort_by_key(|node| (node.raft_id.is_none(), node.reachable));
            Report::new(format!("Nodes: {}.", nodes.len()), json!({"nodes": nodes}))
        }
        "queues" => {
            let request = Request::Queues(QueuesQuery { after: None, read: READ });
            let page = ask!(caller, request, Reply::Queues(page) => page);
            let data = json!({"queues": page.queues, "more": page.next.is_some()});
            Report::new(format!("Queues: {}.", page.queues.len()), data)
        }
        "workers" => {
            let workers = ask!(caller, Request::Workers(READ), Reply::Workers(workers) => workers);
            Report::new(format!("Workers: {}.", workers.len()), json!({"workers": workers}))
        }
        "models" => {
            let request = Request::Model(ModelRequest::List { with_health: true, read: READ });
            let list = ask!(caller, request, Reply::Model(ModelReply::List(list)) => list);
            Report::new(format!("Language models: {}.", list.models.len()), json!(list))
        }
        other => unreachable!("{other} is not a choice of the parameter"),
    };
    Ok(report.result())
}

async fn questions(caller: &Caller) -> Outcome {
    let request = Request::Overview(OverviewRequest::Questions(READ));
    let open = ask!(caller, request, Reply::Overview(OverviewReply::Questions(open)) => open);
    let mut oldest = Vec::new();
    for id in open.oldest.into_iter().take(QUESTIONS_MAX) {
        match caller.job(id).await {
            Ok(job) => oldest.push(question(&job)),
            Err(error) if error.code == ErrorCode::NotFound => {}
            Err(error) => return Err(error.into()),
        }
    }
    let sentence = format!("Open questions: {}. The oldest {} are shown.", open.count, oldest.len());
    Ok(Report::new(sentence, json!({"questions": oldest})).result())
}
