//! Lists jobs a page at a time, and finds jobs by a prefix of their id.
//!
//! A page merges ordered tables, and reads at most `LIST_RECORDS_MAX` records, matching or not. A page that reaches
//! this limit is short, and says where the next one begins. It reads a view of the stored tables, never the ledger's
//! memory.

pub(crate) mod searched;
mod walked;

use std::ops::ControlFlow;

use quorla_api::{
    ErrorBody, ErrorCode, JobId, JobPage, JobState, JobSummary, ListOrder, ListQuery, PrefixMatch, PrefixQuery, Reply,
    canonical_prefix,
    limits::{
        LABEL_NAME_BYTES_MAX, LIST_LABELS_MAX, LIST_RECORDS_MAX, LIST_ROWS_DEFAULT, LIST_ROWS_MAX, NAME_BYTES_MAX,
        PREFIX_CANDIDATES_MAX, QUEUE_BYTES_MAX,
    },
    text,
};
use quorla_ledger::{array::StoredArray, ids::NodeId, record::JobRecord, tables::Table};

use crate::{
    handle::LedgerHandle,
    job::JobAnswers,
    node::drain::place_named,
    reading::{Reading, ScannedRecord, Span},
    refuse::{self, bounded},
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::{self, array, list_row, summary_of},
};

use walked::{TableScan, first_of};

/// Characters of an id's text that are its random part.
const RANDOM_CHARS: usize = 16;
/// Bytes of an id's text: the random part, a dash and the time.
const ID_BYTES: usize = RANDOM_CHARS + 1 + 10;
/// The extra bytes of a task's id: a slash and an index.
const INDEX_BYTES: usize = 1 + 7;

impl JobAnswers {
    pub(crate) async fn list(&self, scope: Scope, query: ListQuery) -> IndexedResult {
        let (applied_index, page) = matching(&self.ledger, scope, "list jobs", query).await?;
        Ok((applied_index, Reply::Jobs(page)))
    }

    pub(crate) async fn resolve(&self, scope: Scope, query: PrefixQuery) -> IndexedResult {
        let attempt = "look up a job by its prefix";
        bounded(attempt, &[("prefix", query.prefix.len(), ID_BYTES)])?;
        let prefix = canonical_prefix(&query.prefix).filter(|prefix| !prefix.is_empty());
        let prefix = prefix.ok_or_else(|| {
            ErrorBody::new(
                ErrorCode::InvalidRequest,
                format!("{attempt}: {:?} is not the start of a job id", query.prefix),
            )
            .hint("Ids are digits and letters without i, l, o and u.")
        })?;
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        // Among the jobs of many teams, a short prefix can take a while.
        let found = match scope.sees_all() {
            true => matches(&reading, &prefix),
            false => self.ledger.look(move || matches(&reading, &prefix)).await,
        };
        Ok((applied_index, Reply::Prefix(found?)))
    }
}

/// One page of the jobs that a query names. Whatever lists or changes jobs by a filter walks them with this, so a filter
/// means the same everywhere. A page can be empty although `next` says that more follow.
pub(crate) async fn matching(
    ledger: &LedgerHandle,
    scope: Scope,
    attempt: &str,
    query: ListQuery,
) -> IndexedResult<JobPage> {
    bounded(attempt, &lengths(&query))?;
    let cursor = cursor(query.cursor.as_deref())?;
    let rows =
        usize::try_from(query.limit.unwrap_or(LIST_ROWS_DEFAULT).clamp(1, LIST_ROWS_MAX)).expect("a page fits memory");
    let reading = ledger.read(scope, attempt, query.read).await?;
    let applied_index = reading.applied_index();
    let node = query.node.as_deref().map(|name| place_named(ledger, scope, attempt, name, |_| true)).transpose()?;
    let page = ledger.look(move || {
        let wanted = JobPageSelector { reading: &reading, query: &query, node, rows, opens_arrays: false };
        match query.array {
            Some(array) => wanted.tasks(array, cursor),
            None => wanted.page(&span(&query, cursor)),
        }
    });
    Ok((applied_index, page.await?))
}

/// Selects the rows of one page.
struct JobPageSelector<'q> {
    reading: &'q Reading,
    query: &'q ListQuery,
    node: Option<NodeId>,
    rows: usize,
    /// Whether the tasks of the arrays will be looked at. They have states and nodes of their own.
    opens_arrays: bool,
}

impl JobPageSelector<'_> {
    fn page(&self, span: &Span) -> ApiResult<JobPage> {
        let [live, ended] = self.halves();
        let [has_live_arrays, has_ended_arrays] = [live, ended].map(|wanted| wanted || self.opens_arrays);
        let tables: usize = [live, ended, has_live_arrays, has_ended_arrays].map(usize::from).iter().sum();
        let most = LIST_RECORDS_MAX / tables;
        let jobs = |wanted: bool, table, span| if wanted { self.walk(table, span, most) } else { Ok(TableScan::new()) };
        let arrays =
            |wanted: bool, table| if wanted { self.walk_arrays(table, span, most) } else { Ok(TableScan::new()) };
        let ended_jobs = jobs(ended, Table::Ended, span)?;
        // Each ended job has left a deleted record among the live ones. So this scan stops where the other one stopped.
        let reached = span.until(ended_jobs.cut);
        let live_jobs = jobs(live, Table::Live, &reached)?;
        let live_arrays = arrays(has_live_arrays, Table::LiveArrays)?;
        let ended_arrays = arrays(has_ended_arrays, Table::EndedArrays)?;
        let cuts = [live_jobs.cut, ended_jobs.cut, live_arrays.cut, ended_arrays.cut].into_iter().flatten();
        // Beyond the point at which any walk was cut, the other tables' rows would be out of order.
        let (cut, newest) = match span.order {
            ListOrder::Newest => (cuts.max(), true),
            ListOrder::Oldest => (cuts.min(), false),
        };
        let examined = live_jobs.examined + ended_jobs.examined + live_arrays.examined + ended_arrays.examined;
        let records: Vec<JobRecord> = live_jobs.found.into_iter().chain(ended_jobs.found).collect();
        let arrays = live_arrays.found.iter().chain(&ended_arrays.found).map(|kept| array::summary(self.reading, kept));
        let mut found: Vec<JobSummary> = self.rows_of(&records)?.into_iter().chain(arrays).collect();
        found.sort_unstable_by_key(|row| if newest { u128::MAX - row.id.as_u128() } else { row.id.as_u128() });
        found
            .retain(|row| cut.is_none_or(|cut| if newest { row.id.as_u128() >= cut } else { row.id.as_u128() <= cut }));
        let more = found.len() > self.rows;
        found.truncate(self.rows);
        let last = if more { found.last().map(|row| row.id) } else { cut.map(JobId::from_u128) };
        Ok(JobPage { jobs: found, next: last.map(|job| job.to_string()), examined: wide(examined), incomplete: None })
    }

    /// A page of an array's tasks, by index.
    fn tasks(&self, array: JobId, after: Option<JobId>) -> ApiResult<JobPage> {
        let attempt = "list an array's tasks";
        let kept = self.reading.array(array)?.ok_or_else(|| refuse::unknown_job(attempt, array))?;
        let span = span(self.query, None);
        let in_time = span.low <= array.as_u128() && span.high.is_none_or(|high| array.as_u128() < high);
        let mut page = JobPage { jobs: Vec::new(), next: None, examined: 0, incomplete: None };
        if !in_time || !self.is_labelled(kept.record.id)? {
            return Ok(page);
        }
        let after = after.and_then(JobId::of_task).map(|(_, index)| index);
        let from = after.map_or(kept.record.first, |after| after.saturating_add(1));
        let mut records = Vec::new();
        for (looked_at, index) in (from..=kept.record.last).enumerate() {
            let Some(task) = array.task(index) else { break };
            page.examined = wide(looked_at + 1);
            let record = self.reading.job(task)?.filter(|record| self.is_wanted(record));
            records.extend(record);
            if (records.len() == self.rows || looked_at + 1 == LIST_RECORDS_MAX) && index < kept.record.last {
                page.next = Some(task.to_string());
                break;
            }
        }
        page.jobs = self.rows_of(&records)?;
        Ok(page)
    }

    fn rows_of(&self, records: &[JobRecord]) -> ApiResult<Vec<JobSummary>> {
        let names = self.reading.names_of(records.iter().filter_map(view::last_node))?;
        Ok(records.iter().map(|record| list_row(self.reading, record, &names)).collect())
    }

    /// Whether live jobs can match, and whether ended jobs can.
    fn halves(&self) -> [bool; 2] {
        let states = &self.query.states;
        let any = |ended: bool| states.is_empty() || states.iter().any(|state| state.is_ended() == ended);
        [any(false), any(true)]
    }

    fn walk(&self, table: Table, span: &Span, most: usize) -> ApiResult<TableScan<JobRecord>> {
        let mut walked = TableScan::new();
        let mut failed = None;
        self.reading.walk_jobs(table, span, |met| {
            let record = match met {
                ScannedRecord::Seen(record) => record,
                ScannedRecord::Hidden { time_ms } => return walked.pass(time_ms, span.order, most),
            };
            let id = record.id;
            let matches = if self.is_wanted(&record) { self.is_labelled(id) } else { Ok(false) };
            walked.note(record, id, matches, &mut failed, [self.rows, most])
        })?;
        failed.map_or(Ok(walked), Err)
    }

    fn walk_arrays(&self, table: Table, span: &Span, most: usize) -> ApiResult<TableScan<StoredArray>> {
        let mut walked = TableScan::new();
        let mut failed = None;
        self.reading.walk_arrays(table, span, |met| {
            let kept = match met {
                ScannedRecord::Seen(kept) => kept,
                ScannedRecord::Hidden { time_ms } => return walked.pass(time_ms, span.order, most),
            };
            let id = kept.record.id;
            let matches = if self.is_wanted_array(&kept) { self.is_labelled(id) } else { Ok(false) };
            walked.note(kept, id, matches, &mut failed, [self.rows, most])
        })?;
        failed.map_or(Ok(walked), Err)
    }

    fn is_wanted(&self, record: &JobRecord) -> bool {
        let on_node = self.node.is_none_or(|node| view::last_node(record) == Some(node));
        let is_step = self.query.array.is_none() && record.parent().is_some();
        on_node
            // The run of a trial does not count as a call of its function.
            && self.is_of_kind(record.demand.function().filter(|_| record.trial_of().is_none()), is_step)
            && self.fits(view::state(&record.state), &record.queue, &record.name)
    }

    /// An array runs nowhere; its tasks do.
    fn is_wanted_array(&self, kept: &StoredArray) -> bool {
        let any_wanted = self.query.states.first().copied().filter(|_| self.opens_arrays);
        (self.node.is_none() || self.opens_arrays)
            && self.is_of_kind(kept.record.demand.function(), kept.record.run.is_some())
            && self.fits(
                any_wanted.unwrap_or_else(|| array::state(&kept.progress)),
                &kept.record.queue,
                &kept.record.name,
            )
    }

    fn is_of_kind(&self, function: Option<&str>, is_step: bool) -> bool {
        !(is_step && self.query.without_steps)
            && self.query.function.as_deref().is_none_or(|wanted| function == Some(wanted))
    }

    fn fits(&self, state: JobState, queue: &str, name: &str) -> bool {
        let query = self.query;
        (query.states.is_empty() || query.states.contains(&state))
            && query.queue.as_deref().is_none_or(|wanted| text::name(wanted) == text::name(queue))
            && query.name_prefix.as_ref().is_none_or(|prefix| name.starts_with(prefix))
    }

    /// Labels are in the specification, which is read only for this check.
    fn is_labelled(&self, id: JobId) -> ApiResult<bool> {
        if self.query.labels.is_empty() {
            return Ok(true);
        }
        let Some(spec) = self.reading.spec(id)? else { return Ok(false) };
        Ok(self.query.labels.iter().all(|(label, value)| spec.labels.get(label) == Some(value)))
    }
}

/// The range of ids that a query covers after its cursor.
fn span(query: &ListQuery, cursor: Option<JobId>) -> Span {
    let low = query.since_ms.map_or(0, first_of);
    let high = query.until_ms.map(first_of);
    let cursor = cursor.map(|cursor| cursor.0);
    match query.order {
        ListOrder::Newest => Span { low, high: [high, cursor].into_iter().flatten().min(), order: query.order },
        ListOrder::Oldest => {
            let low = cursor.map_or(low, |cursor| low.max(cursor.saturating_add(1)));
            Span { low, high, order: query.order }
        }
    }
}

fn wide(number: usize) -> u64 {
    u64::try_from(number).expect("a length fits 64 bits")
}

/// The filters of a query, each with its length and the greatest length that can match.
pub(crate) fn lengths(query: &ListQuery) -> [(&'static str, usize, usize); 8] {
    let text = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    [
        ("number of states", query.states.len(), JobState::ALL.len()),
        ("queue", text(&query.queue), QUEUE_BYTES_MAX),
        ("name prefix", text(&query.name_prefix), NAME_BYTES_MAX),
        ("cursor", text(&query.cursor), ID_BYTES + INDEX_BYTES),
        ("number of labels", query.labels.len(), LIST_LABELS_MAX),
        (
            "longest label",
            query.labels.iter().flat_map(|(name, value)| [name.len(), value.len()]).max().unwrap_or(0),
            LABEL_NAME_BYTES_MAX,
        ),
        ("node's name", text(&query.node), NAME_BYTES_MAX),
        ("function's name", text(&query.function), NAME_BYTES_MAX),
    ]
}

fn cursor(cursor: Option<&str>) -> ApiResult<Option<JobId>> {
    let Some(text) = cursor else { return Ok(None) };
    let job: JobId = text.parse().map_err(|error| {
        ErrorBody::new(ErrorCode::InvalidRequest, format!("list jobs: the cursor is invalid: {error}"))
            .hint("Use the cursor of the previous page.")
    })?;
    Ok(Some(job))
}

fn matches(reading: &Reading, prefix: &str) -> ApiResult<PrefixMatch> {
    let most = usize::try_from(PREFIX_CANDIDATES_MAX).expect("a few");
    let mut found = Vec::new();
    reading.ids_from(&random_bits(prefix), |job| {
        if !job.to_string().starts_with(prefix) {
            return ControlFlow::Break(());
        }
        found.extend(summary_of(reading, job).transpose());
        if found.len() > most { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    let more = found.len() > most;
    Ok(PrefixMatch { jobs: found.into_iter().take(most).collect::<Result<_, _>>()?, more })
}

/// The smallest random part whose text begins with this prefix: five bits a character, 80 in all.
fn random_bits(prefix: &str) -> Vec<u8> {
    let padded: String = prefix.chars().chain(std::iter::repeat('0')).take(RANDOM_CHARS).collect();
    let id: Result<JobId, _> = format!("{padded}-0000000000").parse();
    let random = id.map_or(0, JobId::as_u128);
    random.to_be_bytes()[6..].to_vec()
}

#[cfg(test)]
mod tests {
    use super::walked::RANDOM_BITS;
    use super::*;

    fn labels(count: usize, bytes: usize) -> std::collections::BTreeMap<String, String> {
        (0..count).map(|n| (n.to_string(), "x".repeat(bytes))).collect()
    }

    #[test]
    fn a_query_is_about_the_ids_of_its_time_beyond_its_cursor() {
        let drawn = |ms: u64| u128::from(ms) << RANDOM_BITS;
        let query = |order| ListQuery { since_ms: Some(5), until_ms: Some(9), order, ..ListQuery::default() };
        for (order, cursor, low, high) in [
            (ListOrder::Newest, None, drawn(5), drawn(9)),
            (ListOrder::Newest, Some(drawn(7)), drawn(5), drawn(7)),
            (ListOrder::Newest, Some(drawn(20)), drawn(5), drawn(9)),
            (ListOrder::Oldest, Some(drawn(7)), drawn(7) + 1, drawn(9)),
            (ListOrder::Oldest, Some(drawn(1)), drawn(5), drawn(9)),
        ] {
            let span = span(&query(order), cursor.map(JobId));
            assert_eq!((span.low, span.high), (low, Some(high)), "{order:?} {cursor:?}");
        }
    }

    #[test]
    fn questions_are_bounded_before_anything_is_read() {
        let long = Some("x".repeat(NAME_BYTES_MAX + 1));
        let states = vec![JobState::Queued; JobState::ALL.len() + 1];
        for (query, what) in [
            (ListQuery { states, ..ListQuery::default() }, "number of states"),
            (ListQuery { queue: long.clone(), ..ListQuery::default() }, "queue"),
            (ListQuery { name_prefix: long.clone(), ..ListQuery::default() }, "name prefix"),
            (ListQuery { cursor: long.clone(), ..ListQuery::default() }, "cursor"),
            (ListQuery { node: long, ..ListQuery::default() }, "node's name"),
            (ListQuery { labels: labels(LIST_LABELS_MAX + 1, 1), ..ListQuery::default() }, "number of labels"),
            (ListQuery { labels: labels(1, LABEL_NAME_BYTES_MAX + 1), ..ListQuery::default() }, "longest label"),
        ] {
            let refused = bounded("list jobs", &lengths(&query)).unwrap_err();
            assert!(refused.message.contains(what), "{refused:?}");
        }
        let id = JobId::from_u128(u128::MAX).to_string();
        assert_eq!(id.len(), ID_BYTES + INDEX_BYTES);
        let query = ListQuery { cursor: Some(id), states: JobState::ALL.to_vec(), ..ListQuery::default() };
        assert!(bounded("list jobs", &lengths(&query)).is_ok());
    }
}
