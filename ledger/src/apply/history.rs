//! Notes which ended jobs wait for the archive, hands them over in batches, and counts those that are removed before
//! they are archived (R95).

use quorla_api::{
    check_retention,
    limits::{ARCHIVE_BATCH_JOBS_MAX, NAME_BYTES_MAX},
};
use serde_bytes::ByteBuf;

use crate::{
    apply::{Outcome, request, transaction::Transaction},
    defect::Defect,
    history::{ArchiveHead, ArchiveWriter, End, HistoryCommand, PlannedBatch, WRITERS_MAX},
    ledger::Records,
    promise::{Promises, RETAINERS_MAX, SHARES_MAX},
    reply::{Refusal, Reply},
    spec::check::{self as spec_check, SpecFault},
    tables::{self, ARCHIVE_BATCH, ARCHIVE_HEAD, Key},
    units::to_u64,
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_history(&mut self, command: HistoryCommand) -> Outcome {
        check(&command)?;
        let head: Option<ArchiveHead> = self.read(&ARCHIVE_HEAD);
        let head = match (command, head) {
            (HistoryCommand::RetainQueue { request, queue, retention }, _) => {
                return self.retain_queue(&request, &queue, retention);
            }
            (HistoryCommand::NotePromises(promises), _) => return Ok(self.note_promises(promises)),
            (HistoryCommand::Switch { is_on }, Some(head)) => ArchiveHead { is_on, ..head },
            (HistoryCommand::Switch { is_on: true }, None) => {
                self.meta().unarchived = Some(0);
                ArchiveHead { is_on: true, backfill: Some(ByteBuf::new()), ..ArchiveHead::default() }
            }
            (_, None) => return Err(Refusal::ExpiryIsStale),
            (HistoryCommand::Backfill { from, jobs, next }, Some(head)) => {
                // Afterwards, a job without a key may be archived already.
                if head.backfill != Some(from) {
                    return Err(Refusal::ExpiryIsStale);
                }
                self.backfill(jobs);
                ArchiveHead { backfill: next, ..head }
            }
            (HistoryCommand::Plan { number, jobs }, Some(head)) => return self.plan_batch(&head, number, jobs),
            (HistoryCommand::Commit { number, node, missing }, Some(head)) => {
                self.commit_batch(head, ArchiveWriter { node, batch: number }, &missing)?
            }
        };
        self.put(Key::from(ARCHIVE_HEAD), head);
        Ok(Reply::Recorded)
    }

    /// Marks an ended job as waiting for the archive, if there is one. The mark is written with the job's own record,
    /// on top of the bound of R8.
    pub(crate) fn await_archive(&mut self, end: End) {
        if let Some(waiting) = &mut self.meta().unarchived {
            *waiting += 1;
            self.put_uncounted(tables::unarchived(end), ());
        }
    }

    /// For a job that is being removed. If it still waits, it is a gap in the archive, unless it is erased.
    pub(crate) fn forget_unarchived(&mut self, end: End) {
        let Some(waiting) = self.meta().unarchived else { return };
        let waits = self.exists(&tables::unarchived(end));
        if waits {
            self.meta().unarchived = Some(waiting - 1);
            self.delete_uncounted(tables::unarchived(end));
        }
        let mut head: ArchiveHead = self.read(&ARCHIVE_HEAD).expect("an archive that was started has a head");
        let is_gap = head.is_on && (waits || head.backfill.is_some()) && !self.is_erasing;
        if is_gap && !self.hot().defect.is(Defect::GapUncounted) {
            head.note_lost(end.at, self.now());
            self.put_uncounted(Key::from(ARCHIVE_HEAD), head);
        }
    }

    fn backfill(&mut self, jobs: Vec<End>) {
        for end in jobs {
            if self.exists(&end.record_key()) && !self.exists(&tables::unarchived(end)) {
                self.await_archive(end);
            }
        }
    }

    fn plan_batch(&mut self, head: &ArchiveHead, number: u64, mut jobs: Vec<End>) -> Outcome {
        // Those that were removed meanwhile are counted already.
        jobs.retain(|end| self.exists(&tables::unarchived(*end)));
        let is_next = head.backfill.is_none() && number == head.batches + 1 && !self.exists(&ARCHIVE_BATCH);
        if !is_next || jobs.is_empty() {
            return Err(Refusal::ExpiryIsStale);
        }
        jobs.iter().for_each(|end| self.delete(tables::unarchived(*end)));
        let meta = self.meta();
        meta.unarchived = meta.unarchived.map(|waiting| waiting - to_u64(jobs.len()));
        self.put(Key::from(ARCHIVE_BATCH), PlannedBatch { number, jobs });
        Ok(Reply::Recorded)
    }

    fn commit_batch(
        &mut self,
        mut head: ArchiveHead,
        writer: ArchiveWriter,
        missing: &[End],
    ) -> Result<ArchiveHead, Refusal> {
        let planned = self.read::<PlannedBatch>(&ARCHIVE_BATCH).filter(|planned| planned.number == writer.batch);
        let planned = planned.ok_or(Refusal::ExpiryIsStale)?;
        self.delete(Key::from(ARCHIVE_BATCH));
        for end in &planned.jobs {
            match missing.binary_search(end) {
                Ok(_) => head.note_lost(end.at, self.now()),
                Err(_) => head.jobs += 1,
            }
        }
        head.batches = planned.number;
        head.writers.retain(|known| known.node != writer.node);
        head.writers.push(writer);
        head.writers.drain(..head.writers.len().saturating_sub(WRITERS_MAX));
        Ok(head)
    }
}

/// The checks that need no state.
pub(crate) fn check(command: &HistoryCommand) -> Result<(), Refusal> {
    let are_ordered = |jobs: &[End]| jobs.len() <= ARCHIVE_BATCH_JOBS_MAX && jobs.is_sorted_by(|one, next| one < next);
    let fits = match command {
        HistoryCommand::RetainQueue { request, queue, retention } => {
            request::check_key(request)?;
            spec_check::name(queue).map_err(Refusal::SpecIsInvalid)?;
            let checked = retention.map_or(Ok(()), |retention| check_retention(retention.0));
            return checked.map_err(|error| Refusal::SpecIsInvalid(SpecFault::Invalid(error.message)));
        }
        HistoryCommand::Switch { .. } => true,
        HistoryCommand::NotePromises(Promises { shares, .. }) => {
            shares.len() <= SHARES_MAX && shares.iter().all(|(_, share)| share.retainers.len() <= RETAINERS_MAX)
        }
        HistoryCommand::Backfill { jobs, .. } => jobs.len() <= ARCHIVE_BATCH_JOBS_MAX,
        HistoryCommand::Plan { jobs, .. } => are_ordered(jobs),
        HistoryCommand::Commit { node, missing, .. } => node.len() <= NAME_BYTES_MAX && are_ordered(missing),
    };
    if fits { Ok(()) } else { Err(Refusal::CommandIsTooLarge) }
}
