//! Searches jobs for a text, a page at a time (R94).
//!
//! ```text
//! plan   takes the next jobs, searches what the ledger has of them, and notes where the rest is
//! nodes  has all nodes search their part at the same time
//! page   joins the answers in order, searches saved copies and large values, and ends where the first text is unfinished
//! ```
//!
//! Nothing is kept between pages: the cursor names a byte of a text, so any node can go on. Each step has a bounded time.
//! A node that is busy with other searches makes a page end early, perhaps where it began; the client simply asks again.

mod cursor;
pub(super) mod http;
mod nodes;
mod page;
mod plan;
mod texts;

use std::sync::Arc;

use quorla_api::{ErrorBody, ErrorCode, JobPart, JobSummary, Reply, SearchPage, SearchQuery, limits::SEARCH_LINES_MAX};
use quorla_node_data::files::Files;
use quorla_node_http::front::Caller;
use quorla_node_network::search::Permit;

use super::{job::list::searched, reading::Reading, refuse::bounded, value::InputAccess};
use crate::{
    About,
    handle::LedgerHandle,
    node::drain::place_named,
    parts::{Parts, inspections::Inspections},
    result::{ApiResult, IndexedResult},
    scope::Scope,
    value::input_access,
};

use cursor::Cursor;
use page::SearchPageBuilder;

const ATTEMPT: &str = "search jobs";

/// Answers searches in jobs.
#[derive(Clone)]
pub(crate) struct SearchAnswers {
    ledger: LedgerHandle,
    inspections: Arc<Inspections>,
    files: Files,
    about: Arc<About>,
}

impl SearchAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            inspections: Arc::clone(&parts.inspections),
            files: parts.files.clone(),
            about: Arc::clone(&parts.about),
        }
    }

    pub(super) async fn search(&self, caller: &Caller, scope: Scope, mut query: SearchQuery) -> IndexedResult {
        let cursor = query.jobs.cursor.take().map_or(Ok(Cursor::FIRST), |text| Cursor::read(&text))?;
        check(&query)?;
        let reading = Arc::new(self.ledger.read(scope, ATTEMPT, query.jobs.read).await?);
        let applied_index = reading.applied_index();
        let node = query
            .jobs
            .node
            .as_deref()
            .map(|name| place_named(&self.ledger, scope, ATTEMPT, name, |_| true))
            .transpose()?;
        let access = input_access(&self.ledger, caller);
        // One more line shows whether there are more.
        let room = query.job_lines_max() as usize + 1;
        let query = Arc::new(query);

        let Some(permit) = Permit::soon().await else {
            let page = SearchPage { next: Some(cursor.to_string()), ..SearchPage::default() };
            return Ok((applied_index, Reply::Search(Box::new(page))));
        };
        let planning = permit.run(query.pattern.clone(), room, {
            let ledger = self.ledger.clone();
            let reading = Arc::clone(&reading);
            let query = Arc::clone(&query);
            move |turn| {
                let batch = searched::batch(&reading, &query.jobs, node, cursor.start)?;
                let texts = texts::Texts { ledger: &ledger, reading: &reading, query: &query, access };
                plan::make(&texts, batch, cursor, turn)
            }
        });
        let mut plan = planning.await??;
        self.search_on_nodes(&mut plan, &query.pattern, room).await;
        let files = self.files.clone();
        let permit = Permit::next().await;
        let joining = permit.run(query.pattern.clone(), room, move |turn| {
            SearchPageBuilder::new(&reading, &files, &query, turn).join(plan, cursor)
        });
        Ok((applied_index, Reply::Search(Box::new(joining.await??))))
    }
}

/// The errors of a job that a search looks at, each with its attempt. The archive keeps them.
pub(super) fn error_texts(
    ledger: &LedgerHandle,
    reading: &Reading,
    job: &JobSummary,
) -> ApiResult<Vec<(Option<u32>, String)>> {
    let query = SearchQuery { parts: vec![JobPart::Error], ..SearchQuery::default() };
    let texts = texts::Texts { ledger, reading, query: &query, access: InputAccess::All };
    let error = |slot: texts::Slot| match slot.source {
        texts::Source::Ledger { bytes, .. } => Some((slot.text.attempt, String::from_utf8_lossy(&bytes).into_owned())),
        _ => None,
    };
    Ok(texts.of(job)?.into_iter().filter_map(error).collect())
}

pub(super) fn check(query: &SearchQuery) -> ApiResult<()> {
    if query.job_lines_max() == 0 {
        return Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{ATTEMPT}: the number of lines is 0")));
    }
    let lengths = [
        ("number of parts", query.parts.len(), JobPart::ALL.len()),
        ("number of lines", query.job_lines_max() as usize, SEARCH_LINES_MAX as usize),
    ];
    bounded(ATTEMPT, &lengths).and_then(|()| searched::check(ATTEMPT, &query.jobs))
}
