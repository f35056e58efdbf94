//! `RecordOrder`: keeps the order in which a program has seen its steps end, and cancels the losers of its races (R106).
//! It also notes the failures that the program has acted on (R149).
//!
//! The order is a text that grows, until a retry from a step cuts it. The ledger does not read its entries: it belongs to the list, and is counted, taken over
//! and removed with it.

use quorla_api::limits::{LOSERS_MAX, ORDER_APPENDED_BYTES_MAX, ORDER_BYTES_MAX};

use crate::{
    apply::{Outcome, transaction::Transaction},
    command::RecordOrder,
    ids::JobId,
    ledger::Records,
    record::JobRecord,
    reply::{Refusal, Reply},
    spec::{Restart, check::SpecFault},
    step::{ORDER_PAGE_BYTES, StepList, StepRecord},
    tables,
    units::Bytes,
};

/// Why a step was stopped, for its history.
const LOST_RACE: &str = "it has lost a race, or the timeout around it is over";

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn record_order(&mut self, order: &RecordOrder) -> Outcome {
        let requester = self.requester(order.requester)?;
        if requester.restart() != Restart::OnFailure || requester.session().is_some() {
            return Err(Refusal::RequesterCannotHaveSteps);
        }
        let list = self.list_of(&requester);
        let length = list.order_bytes().unwrap_or(0);
        let Some(known) = length.checked_sub(order.offset) else {
            return Err(invalid(format!("the order has {length} bytes, so the offset can't be {}", order.offset)));
        };
        // R10: a repeated request adds nothing.
        let new = order.text.get(to_usize(known)..).unwrap_or_default();
        if to_usize(length) + new.len() > to_usize(ORDER_BYTES_MAX) {
            return Err(invalid(format!(
                "the order of a job's steps has at most {ORDER_BYTES_MAX} bytes; continue as a new job before that"
            )));
        }
        let id = requester.step_list();
        if !new.is_empty() {
            self.check_room_for_ended(Bytes::of(new.as_bytes()))?;
            self.append_to_order(requester, list, new);
        }
        for &step in &order.cancel {
            self.call_off_ended(id, step);
            self.cancel_loser(id, step);
        }
        order.keep.iter().for_each(|step| self.keep_failure(id, *step));
        Ok(Reply::Recorded)
    }

    /// Does nothing to a job that is not in this list, or has not failed.
    fn keep_failure(&mut self, list: JobId, step: JobId) {
        let failed = self.ended_job(step).filter(|step| !step.has_succeeded());
        let Some(of) = failed.and_then(|step| step.step_of().copied()).filter(|of| of.list == list) else { return };
        let mut record = self.step(list, of.number);
        record.marks.iter_mut().for_each(|marks| marks.kept_failure = Some(step));
        self.put(tables::step(list, of.number), record);
    }

    /// Removes the last page of the order of a list that has no steps left, and the list with its first page.
    pub(super) fn forget_end_of_order(&mut self, id: JobId, mut list: StepList) {
        let length = list.order_bytes().unwrap_or(0);
        let page = length.saturating_sub(1) / ORDER_PAGE_BYTES;
        let left = page * ORDER_PAGE_BYTES;
        self.delete(tables::step_order(id, page));
        self.meta().ended_bytes.0 -= u64::from(length - left);
        if left == 0 {
            self.delete(tables::step_list(id));
        } else {
            list.notes.get_or_insert_default().order_bytes = Some(left);
            self.put(tables::step_list(id), list);
        }
    }

    /// R63: forgets the choices that the program of an ended job has made since it first requested this step.
    pub(super) fn forget_order_since(&mut self, id: JobId, list: &mut StepList, number: u32) {
        // Those since a void step are forgotten already.
        let step = self.read::<StepRecord>(&tables::step(id, number)).filter(|step| !list.is_void(number, step));
        let length = list.order_bytes().unwrap_or(0);
        let Some(kept) = step.and_then(|step| step.marks).map(|marks| marks.order_bytes).filter(|kept| *kept < length)
        else {
            return;
        };
        let pages = kept.div_ceil(ORDER_PAGE_BYTES);
        if let Some(last) = pages.checked_sub(1) {
            let mut page: String = self.read(&tables::step_order(id, last)).unwrap_or_default();
            page.truncate(to_usize(kept - last * ORDER_PAGE_BYTES));
            // An earlier retry may have replaced that part of the text. No entry must be cut.
            if !page.ends_with(' ') {
                return;
            }
            self.put(tables::step_order(id, last), page);
        }
        (pages..length.div_ceil(ORDER_PAGE_BYTES)).for_each(|page| self.delete(tables::step_order(id, page)));
        list.notes.get_or_insert_default().order_bytes = Some(kept);
        list.bytes.0 -= u64::from(length - kept);
        self.meta().ended_bytes.0 -= u64::from(length - kept);
    }

    fn append_to_order(&mut self, mut requester: JobRecord, mut list: StepList, mut text: &str) {
        let id = requester.step_list();
        let added = Bytes::of(text.as_bytes());
        let mut length = list.order_bytes().unwrap_or(0);
        while !text.is_empty() {
            let key = tables::step_order(id, length / ORDER_PAGE_BYTES);
            let mut page: String = self.read(&key).unwrap_or_default();
            let (part, rest) = text.split_at(text.len().min(to_usize(ORDER_PAGE_BYTES) - page.len()));
            page.push_str(part);
            self.put(key, page);
            length += u32::try_from(part.len()).expect("at most a page");
            text = rest;
        }
        list.notes.get_or_insert_default().order_bytes = Some(length);
        list.bytes.0 += added.0;
        self.meta().live_bytes.0 += added.0;
        self.put(tables::step_list(id), list);
        // A timer can win against the first step before that is recorded.
        if requester.extras.get_or_insert_default().list.replace(id).is_none() {
            self.save_job(requester);
        }
    }

    /// Does nothing to a job that is not in this list, or that cleans up.
    fn cancel_loser(&mut self, list: JobId, step: JobId) {
        let is_own = |step: &JobRecord| {
            step.step_of().is_some_and(|of| of.list == list) && (step.clean_up().is_none() || step.is_announced())
        };
        if let Some(step) = self.live_job(step).filter(is_own) {
            self.stop_step_for(step, LOST_RACE);
        } else if self.ended_job(step).is_some_and(|step| is_own(&step)) {
            // R102: it may have got an event after the winner had ended.
            self.give_back_event(step);
        }
    }
}

/// The stateless checks of an order.
pub(crate) fn check_order(order: &RecordOrder) -> Result<(), Refusal> {
    if order.text.len() > ORDER_APPENDED_BYTES_MAX || !order.text.is_ascii() {
        return Err(invalid(format!("the text of an order is ASCII, of at most {ORDER_APPENDED_BYTES_MAX} bytes")));
    }
    if order.cancel.len() > LOSERS_MAX {
        return Err(invalid(format!("at most {LOSERS_MAX} steps can be cancelled at a time")));
    }
    if order.keep.len() > LOSERS_MAX {
        return Err(invalid(format!("at most {LOSERS_MAX} failures can be kept at a time")));
    }
    Ok(())
}

const fn invalid(why: String) -> Refusal {
    Refusal::SpecIsInvalid(SpecFault::Invalid(why))
}

fn to_usize(bytes: u32) -> usize {
    usize::try_from(bytes).expect("a u32 fits")
}
