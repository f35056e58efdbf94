//! The nodes of the cluster, and the workers that are connected to them.

use maud::{Markup, html};
use quorla_client::{ErrorBody, GPU, NodeDisk, NodeRole, NodeView, Reply, Request, WorkerView, words::who};

use crate::team;
use crate::{
    action::{Action, seen},
    layout::Page,
    parts::{address, columns, count, next_page, number, text},
    site::Fields,
    visit::{READ, Visit, ask},
};

const NODES_PER_PAGE: usize = 100;
const WORKERS_SHOWN_MAX: usize = 200;

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let mut nodes = ask!(visit, Request::Nodes(READ), Reply::Nodes(nodes) => nodes);
    let has_pages = nodes.len() > NODES_PER_PAGE;
    if has_pages {
        nodes.sort_by_key(|node| (node.raft_id.is_none(), is_usual(node)));
    }
    let skipped = query.optional::<usize>("after")?.unwrap_or(0).min(nodes.len());
    let next = Some(skipped + NODES_PER_PAGE).filter(|next| *next < nodes.len()).map(|next| next.to_string());
    let workers = ask!(visit, Request::Workers(READ), Reply::Workers(workers) => workers);
    let up = nodes.iter().filter(|node| is_up(node)).count();
    let has_gpus = nodes.iter().any(|node| node.counted_resources.of(GPU) > 0);
    let mut names = vec!["Node", "State", "Role", "Version", "#Slots in use"];
    names.extend(has_gpus.then_some("#GPUs in use"));
    names.push("");
    let main = html! {
        h1 { (up) " of " (count(nodes.len(), "node")) @if up == 1 { " is" } @else { " are" } " up" }
        p.lead {
            @if let Some(leader) = nodes.iter().find(|node| node.role == NodeRole::Leader) {
                (text(&leader.name)) " is the leader. "
            }
            "A node that is drained gets no new jobs, and finishes those that it has."
            @if has_pages { " Nodes with the ledger come first, and then those that need attention." }
        }
        table.stack id="nodes" {
            (columns(&names))
            tbody { @for node in nodes.iter().skip(skipped).take(NODES_PER_PAGE) { (row(visit, node, has_gpus)) } }
        }
        (next_page("More nodes", "/console/nodes", &[], next.as_deref()))
        section id="workers" {
            h2 { (count(workers.len(), "worker")) }
            @if workers.is_empty() { p { "A worker is a program of yours that offers functions. None is connected." } }
            @else { (worker_table(visit, &workers)) }
        }
    };
    Ok(Page::new("Nodes", "Nodes", main))
}

/// `3 up, 1 draining, 1 down`.
pub(super) fn summary(nodes: &[NodeView]) -> Markup {
    let up = nodes.iter().filter(|node| is_up(node)).count();
    let draining = nodes.iter().filter(|node| is_up(node) && node.draining).count();
    html! {
        a href="/console/nodes" { (up) " up" }
        @if draining > 0 { ", " span.held { (draining) " draining" } }
        @if up < nodes.len() { ", " span.failed { (nodes.len() - up) " down" } }
    }
}

fn is_up(node: &NodeView) -> bool {
    node.role != NodeRole::Gone && node.reachable
}

fn is_usual(node: &NodeView) -> bool {
    is_up(node) && !node.stopping && node.drain.is_none() && node.disk == NodeDisk::Fine
}

fn row(visit: &Visit, node: &NodeView, shows_gpus: bool) -> Markup {
    let name = node.name.clone();
    let gpus = node.counted_resources.of(GPU);
    let gpus_used = gpus.saturating_sub(node.counted_resources_free.of(GPU));
    html! {
        tr id={ "node-" (node.name) } {
            th scope="row" { a href=(address("/console/jobs", &[("node", &node.name), ("steps", "1")])) { (node.name) } }
            td.top {
                @if node.role == NodeRole::Gone { span.failed { "down" } }
                @else if !node.reachable { span.failed { "not answering" } }
                @else if node.stopping { span.held { "stopping" } }
                @else if let Some(drain) = &node.drain {
                    span.held { "draining" } " for " (visit.clock.since(drain.since_ms))
                    @if let Some(by) = &drain.by { ", by " (text(&who(by))) }
                    @if let Some(reason) = &drain.reason { ": “" (text(reason)) "”" }
                }
                @else if node.disk != NodeDisk::Fine { span.held { "disk nearly full" } }
                @else { span.dim { "up" } }
            }
            td data-label="Role" {
                @match node.role {
                    NodeRole::Gone => "–", NodeRole::Worker => "without ledger", role => (role.to_string())
                }
            }
            td data-label="Version" { (text(node.version.as_deref().unwrap_or("–"))) }
            td.n data-label="Slots in use" { (number(node.slots_used)) " of " (number(node.slots_total)) }
            @if shows_gpus { td.n data-label="GPUs in use" { (gpus_used) " of " (gpus) } }
            td.n {
                @if node.drain.is_some() {
                    (Action::Undrain { node: name, seen: seen::of_drain(node) }.button(visit, &format!("Undrain {}", node.name), false))
                }
                @else { (Action::Drain { node: name, seen: seen::of_drain(node) }.button(visit, &format!("Drain {}", node.name), false)) }
            }
        }
    }
}

fn worker_table(visit: &Visit, workers: &[WorkerView]) -> Markup {
    html! {
        table.stack {
            (columns(&["Worker", "Functions", "Node", "#Calls", "#Connected for"]))
            tbody {
                @for worker in workers.iter().take(WORKERS_SHOWN_MAX) {
                    tr id={ "worker-" (worker.name) } {
                        th scope="row" {
                            (text(&worker.name)) (team::mark(visit, worker.team.as_deref()))
                            @if worker.closing { " " span.held { "stopping" } }
                        }
                        td {
                            @let names = worker.functions.iter().map(|function| function.name.as_str());
                            (text(&names.collect::<Vec<_>>().join(", ")))
                        }
                        td data-label="Node" { (text(&worker.node)) }
                        td.n data-label="Calls" { (number(worker.running)) " of " (number(worker.slots)) }
                        td.n.top { (visit.clock.since(worker.since_ms)) }
                    }
                }
            }
        }
        @if workers.len() > WORKERS_SHOWN_MAX {
            p { small { "The first " (WORKERS_SHOWN_MAX) " are shown; " code { "quorla worker list" } " shows all." } }
        }
    }
}
