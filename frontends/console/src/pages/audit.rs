//! The audit log: who did what, the newest first.

use maud::html;
use quorla_client::{AuditQuery, AuditReply, AuditRequest, ErrorBody, JobId, ListOrder, Reply, Request, words::who};

use crate::{
    layout::Page,
    parts::{columns, job_link, next_page, text},
    site::Fields,
    time::readable_audit_detail,
    visit::{READ, Visit, ask},
};

pub(super) const PATH: &str = "/console/audit";
const ROWS: u32 = 100;

pub(super) fn is_permitted(visit: &Visit) -> bool {
    visit.may(&request(None))
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let page = ask!(visit, request(query.optional("after")?), Reply::Audit(AuditReply::List(page)) => page);
    let main = html! {
        h1 { "Audit log" }
        p.lead {
            "Who did what, the newest first. " code { "quorla audit verify" } " checks that no row was changed."
        }
        @if !page.rows.is_empty() {
            table.stack {
                (columns(&["Who", "Action", "Target", "Details", "#Time"]))
                tbody {
                    @for row in &page.rows {
                        tr id={ "row-" (row.sequence) } {
                            th scope="row" {
                                @let name = row.by_name.clone().or(row.by.as_deref().map(who));
                                (text(name.as_deref().unwrap_or("the cluster")))
                            }
                            td { (row.action) }
                            td {
                                @if let Ok(job) = row.target.parse::<JobId>() { (job_link(job, &job.short())) }
                                @else { (text(&row.target)) }
                            }
                            td { (text(&readable_audit_detail(&row.detail))) }
                            td.n.top { (visit.clock.at(row.at_ms)) }
                        }
                    }
                }
            }
        }
        (next_page("Older rows", PATH, &[], page.next.map(|next| next.to_string()).as_deref()))
    };
    Ok(Page::new("", "Audit log", main))
}

fn request(from: Option<u64>) -> Request {
    let query = AuditQuery { from, limit: Some(ROWS), order: ListOrder::Newest, read: READ, ..AuditQuery::default() };
    Request::Audit(AuditRequest::List(query))
}
