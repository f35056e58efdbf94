//! The output of one attempt, from the node that ran it, or from the saved copy if that node does not have it.

use std::time::Duration;

use quorla_actors::kind::process::take_not_saved;
use quorla_api::{GapReason, OutputPiece, OutputRecord, OutputStream};
use quorla_ledger::{
    outcome::Exit,
    record::{AttemptRecord, Course, NodeRecord},
};
use quorla_node_base::identity::KeyId;
use quorla_node_data::output::NotRead;
use quorla_output_store::{PAGE_BYTES_MAX, Page, Rest};
use tokio::time::{Instant, timeout};

use super::{OutputPageBuilder, PageStep, missing_of, not_read};
use crate::{output::OutputAnswers, parts::waiters::Listener, reading::Reading, result::ApiResult, view::stranded};

/// The pause between tries to reach an unreachable node.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// The outcome of reading an attempt's output.
enum AttemptRead {
    Page(Page),
    NotRead(NotRead),
    /// The ledger changed meanwhile.
    Changed,
}

impl OutputAnswers {
    /// Adds the available output of one attempt to the page, and returns the next step.
    pub(super) async fn tell_attempt(
        &self,
        telling: &mut OutputPageBuilder,
        reading: &Reading,
        (attempt, node): (&AttemptRecord, Option<NodeRecord>),
        changed: &mut Listener<'_>,
        deadline: Instant,
    ) -> ApiResult<PageStep> {
        let is_up = node.as_ref().is_some_and(|node| node.up);
        // Trying to reach a node that is down would delay each page.
        if !is_up
            && node.as_ref().is_none_or(|node| self.ledger.member(&KeyId(node.key.0)).is_none())
            && let Some(onward) = self.tell_saved(telling, attempt).await?
        {
            return Ok(onward);
        }
        let came = match &node {
            // Trying to reach it would only delay the output of later attempts.
            Some(node)
                if stranded::is_given_up(attempt, node.up) && self.ledger.member(&KeyId(node.key.0)).is_none() =>
            {
                AttemptRead::NotRead(NotRead::Unreached("its lease ran out".to_owned()))
            }
            Some(node) => self.read_attempt(telling, attempt, node, changed, deadline).await,
            None => AttemptRead::NotRead(NotRead::Unreached("it was removed".to_owned())),
        };
        let is_open = attempt.course == Course::Open;
        let is_missing = match &came {
            AttemptRead::Page(page) => page.rest == Rest::Nothing && !is_open,
            AttemptRead::NotRead(why) => !matches!(why, NotRead::TooMany),
            AttemptRead::Changed => false,
        };
        if is_missing && let Some(onward) = self.tell_saved(telling, attempt).await? {
            return Ok(onward);
        }
        let page = match came {
            AttemptRead::Page(page) => page,
            AttemptRead::Changed => return Ok(PageStep::Again),
            AttemptRead::NotRead(NotRead::Unreached(_)) if stranded::is_gone(attempt, is_up, self.ledger.time()) => {
                telling.end_without_node(reading, attempt)?;
                return Ok(PageStep::Again);
            }
            AttemptRead::NotRead(why) => {
                let name = node.as_ref().map_or("a node", |node| node.name.as_str());
                return self.wait_for(name, &why, telling, changed, deadline).await;
            }
        };
        telling.tell_page(reading, attempt, page, changed, deadline).await
    }

    /// Asks the attempt's node. Waits for output only if the page is still empty.
    async fn read_attempt(
        &self,
        telling: &OutputPageBuilder,
        attempt: &AttemptRecord,
        node: &NodeRecord,
        changed: &mut Listener<'_>,
        deadline: Instant,
    ) -> AttemptRead {
        let query = telling.query_of(attempt);
        let may_wait = telling.pieces.is_empty() && attempt.course == Course::Open;
        let within = if may_wait { deadline.saturating_duration_since(Instant::now()) } else { Duration::ZERO };
        tokio::select! {
            page = self.output.read(KeyId(node.key.0), query, within) => match page {
                Ok(page) => AttemptRead::Page(page),
                Err(why) => AttemptRead::NotRead(why),
            },
            () = changed.changed(), if may_wait => AttemptRead::Changed,
        }
    }

    /// An unreachable node may come back. Replies with the pieces so far, or else pauses before the next try.
    async fn wait_for(
        &self,
        name: &str,
        why: &NotRead,
        telling: &OutputPageBuilder,
        changed: &mut Listener<'_>,
        deadline: Instant,
    ) -> ApiResult<PageStep> {
        if !telling.pieces.is_empty() {
            return Ok(PageStep::Answer { caught_up: false });
        }
        if matches!(why, NotRead::Unreadable(_)) || Instant::now() + RETRY_PAUSE >= deadline {
            return Err(not_read(name, why));
        }
        // Read again after a change or the timeout.
        let _ = timeout(RETRY_PAUSE, changed.changed()).await;
        Ok(PageStep::Again)
    }
}

impl OutputPageBuilder {
    /// Adds a page from the attempt's node, and returns the next step.
    async fn tell_page(
        &mut self,
        reading: &Reading,
        attempt: &AttemptRecord,
        page: Page,
        changed: &mut Listener<'_>,
        deadline: Instant,
    ) -> ApiResult<PageStep> {
        let is_open = attempt.course == Course::Open;
        let rest = page.rest;
        let next = page.next;
        self.take(attempt, page);
        self.next.sequence = next;
        Ok(match rest {
            // The deadline also bounds the scan. The reply's position has still advanced.
            Rest::More if self.bytes < PAGE_BYTES_MAX && Instant::now() < deadline => PageStep::Again,
            Rest::More => PageStep::Answer { caught_up: false },
            Rest::Live if is_open => PageStep::Answer { caught_up: true },
            // The ledger has the attempt as lost, but its node still runs it. Pause, or the client would poll in a
            // tight loop.
            Rest::Live => {
                let _ = timeout(RETRY_PAUSE, changed.changed()).await;
                PageStep::Answer { caught_up: true }
            }
            // The ledger is about to learn of the attempt's end, or its node of its start.
            Rest::Complete | Rest::Unknown | Rest::Nothing if is_open => PageStep::Wait,
            Rest::Complete => {
                self.tell_not_saved(reading, attempt)?;
                self.end_attempt(None);
                PageStep::Again
            }
            Rest::Unknown => {
                self.end_attempt(Some(GapReason::EndUnknown));
                PageStep::Again
            }
            Rest::Nothing => {
                self.tell_not_saved(reading, attempt)?;
                self.end_attempt(missing_of(reading, self.query.job, attempt)?);
                PageStep::Again
            }
        })
    }

    /// Ends the output of an attempt with the reason why files were not saved, which only the ledger has.
    fn tell_not_saved(&mut self, reading: &Reading, attempt: &AttemptRecord) -> ApiResult<()> {
        let Course::Ended { at, end, .. } = &attempt.course else { return Ok(()) };
        if (end.exit == Exit::Code(0) && end.saved.is_none()) || !self.last.is_empty() {
            return Ok(());
        }
        let fence = attempt.placed.fence;
        if let Some(line) = reading.tails(self.query.job, fence)?.and_then(|mut tails| take_not_saved(&mut tails)) {
            let record = OutputRecord {
                attempt: attempt.number,
                fence: fence.0,
                sequence: self.next.sequence,
                at_ms: at.0,
                stream: OutputStream::Stderr,
                bytes: line.into(),
            };
            self.last = self.wanted(vec![OutputPiece::Record(record)]);
        }
        Ok(())
    }
}
