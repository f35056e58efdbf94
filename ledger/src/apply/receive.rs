//! Gives kept events to the steps that wait for them: each job gets each event of a topic once, and in order (R102).
//!
//! A step looks for its event when it is accepted. Later, each event begins a pass over the waiting steps of its topic, which
//! the leader continues with further commands (R8).

use quorla_api::{EventPublished, ReceivedEvent, as_json};

use crate::{
    apply::{Outcome, definition::DONE, transaction::Transaction},
    defect::Defect,
    ids::JobId,
    kept_event::{EventReceipt, KeptEntry, KeptEvent, Topic, TopicCursor, TopicPass, TopicSpan},
    ledger::Records,
    limits::{EVENTS_PASSED_MAX, RECEIVERS_WOKEN_AT_ONCE, RECEIVERS_WOKEN_MAX},
    question::Answer,
    record::{JobRecord, JobState},
    reply::Refusal,
    tables,
    units::to_u64,
    version::SEEN_IS_FINAL,
};

/// What a topic has for a step.
enum Finding {
    Nothing,
    Event(KeptEvent),
    /// Many events that may not wake it, of which this is the last that was read. More may follow.
    Passed(KeptEvent),
}

impl<R: Records> Transaction<'_, R> {
    /// Lets a step take an event that has come before it. Does nothing for other steps.
    pub(super) fn begin_receive(&mut self, step: JobId) {
        let Some(topic) = self.live_job(step).and_then(|step| step.topic()) else { return };
        if !self.settle_receiver(&topic, step) {
            self.ask_for_pass(&topic);
        }
    }

    /// Offers a new event to the waiting steps, and tells the publisher of them.
    pub(super) fn offer_event(&mut self, topic: &Topic, event: &KeptEvent, published: &mut EventPublished) {
        let first = self.hot().receivers.after(topic, None, RECEIVERS_WOKEN_AT_ONCE);
        published.number = Some(event.number);
        published.waiting = to_u64(self.hot().receivers.count(topic));
        published.leaves_steps_out = first.iter().any(|place| !self.may_wake(topic.team, event, place.step));
        if self.hot().receivers.passes.contains_key(topic) {
            self.ask_for_pass(topic);
        } else {
            self.advance_pass(TopicPass { topic: topic.clone(), after: None, repeats: false }, RECEIVERS_WOKEN_AT_ONCE);
        }
    }

    pub(super) fn wake_receivers(&mut self, topic: &Topic) -> Outcome {
        let pass = self.hot().receivers.passes.get(topic).cloned().ok_or(Refusal::ExpiryIsStale)?;
        self.advance_pass(pass, RECEIVERS_WOKEN_MAX);
        Ok(DONE)
    }

    /// Lets a later step of the same job get the event of an ended step, whose result the program does not use. Does nothing
    /// for other steps, and the second time.
    pub(crate) fn give_back_event(&mut self, step: JobId) {
        let Some(mut record) = self.ended_job(step) else { return };
        let Some(topic) = record.topic() else { return };
        let receipt = record.question_mut().and_then(|question| question.event.as_mut()?.receipt.as_mut());
        let Some(receipt) = receipt.filter(|receipt| !receipt.is_given_back) else { return };
        receipt.is_given_back = true;
        let EventReceipt { reader, position, .. } = *receipt;
        // The record keeps its size, so no count of bytes changes.
        self.put(tables::ended(step), &record);
        let key = tables::topic_cursor(&topic, reader);
        if let Some(mut cursor) = self.read::<TopicCursor>(&key) {
            cursor.returned.insert(position);
            self.put(key, cursor);
            self.ask_for_pass(&topic);
        }
    }

    /// Makes sure that all waiting steps of a topic are looked at after this command.
    fn ask_for_pass(&mut self, topic: &Topic) {
        let pass = match self.hot().receivers.passes.get(topic) {
            // A pass is not begun again, or the last steps would starve while events keep coming.
            Some(pass) => TopicPass { repeats: pass.after.is_some(), ..pass.clone() },
            None if self.hot().receivers.count(topic) == 0 => return,
            None => TopicPass { topic: topic.clone(), after: None, repeats: false },
        };
        self.save_pass(pass);
    }

    fn advance_pass(&mut self, pass: TopicPass, max: usize) {
        let TopicPass { topic, after, mut repeats } = pass;
        let places = self.hot().receivers.after(&topic, after, max);
        for place in &places {
            repeats |= !self.settle_receiver(&topic, place.step);
        }
        let has_more = |last| !self.hot().receivers.after(&topic, Some(last), 1).is_empty();
        let after = places.last().copied().filter(|last| has_more(*last));
        let after = after.filter(|_| !self.hot().defect.is(Defect::EventWakesOnlyFirst));
        if after.is_some() || repeats {
            self.save_pass(TopicPass { topic, after, repeats: repeats && after.is_some() });
        } else if self.hot_mut().receivers.passes.remove(&topic).is_some() {
            self.delete(tables::topic_pass(&topic));
        }
    }

    fn save_pass(&mut self, pass: TopicPass) {
        self.put(tables::topic_pass(&pass.topic), &pass);
        self.hot_mut().receivers.passes.insert(pass.topic.clone(), pass);
    }

    /// Ends a waiting step if it has an event, or if its time is over. False if it must be looked at again.
    fn settle_receiver(&mut self, topic: &Topic, step: JobId) -> bool {
        let record = self.live_job(step).expect("R5: a waiting step is live");
        let requester = record.step_of().and_then(|of| self.live_job(of.job)).expect("R35: a job ends after its steps");
        let reader = requester.event_reader();
        let cursor: TopicCursor = self.read(&tables::topic_cursor(topic, reader)).unwrap_or_default();
        // A step that is about to be stopped would take the event from the continuation of its job.
        let finding =
            if requester.needs_no_steps() { Finding::Nothing } else { self.find_event(topic, &cursor, &record) };
        match finding {
            Finding::Nothing if record.due().is_some_and(|due| due <= self.now()) => self.answer_by_default(record),
            Finding::Nothing => {}
            _ if self.hot().receivers.is_behind(step) && !self.hot().defect.is(Defect::ReceiversOvertake) => {
                return false;
            }
            Finding::Passed(event) => {
                self.move_cursor(topic, reader, cursor, &event);
                return false;
            }
            Finding::Event(event) => {
                self.move_cursor(topic, reader, cursor, &event);
                self.end_with_event(record, reader, &event);
            }
        }
        true
    }

    fn find_event(&self, topic: &Topic, cursor: &TopicCursor, step: &JobRecord) -> Finding {
        let Some(span) = self.read::<TopicSpan>(&tables::topic_span(topic)) else { return Finding::Nothing };
        let positions = cursor.returned.range(span.first..).copied().chain(cursor.next.max(span.first)..span.next);
        for (position, read) in positions.zip(1..) {
            let number = self.read::<u64>(&tables::topic_position(topic, position));
            let event = number.and_then(|number| self.kept_event(topic.team, number));
            let event = event.expect("R102: a topic has no gaps");
            // R52
            if step.due().is_some_and(|due| due < event.at) {
                break;
            }
            if self.may_wake(topic.team, &event, step.id) {
                return Finding::Event(event);
            }
            if read == EVENTS_PASSED_MAX {
                return Finding::Passed(event);
            }
        }
        Finding::Nothing
    }

    /// Moves a cursor past an event, and its entry with it.
    fn move_cursor(&mut self, topic: &Topic, reader: JobId, mut cursor: TopicCursor, event: &KeptEvent) {
        cursor.returned.retain(|position| *position > event.position);
        if event.number > cursor.number {
            let entry = KeptEntry::Cursor(topic.of.clone());
            if cursor.number == 0 {
                let mut head = self.kept_head(topic.team);
                head.bytes.0 += entry.bytes().0;
                self.put(tables::kept_head(topic.team), head);
            } else {
                self.delete(tables::kept_entry(topic.team, cursor.number, Some(reader)));
            }
            self.put(tables::kept_entry(topic.team, event.number, Some(reader)), entry);
            cursor.number = event.number;
            cursor.next = event.position + 1;
        }
        self.put(tables::topic_cursor(topic, reader), cursor);
    }

    fn end_with_event(&mut self, mut step: JobRecord, reader: JobId, event: &KeptEvent) {
        let input = self.kept_input(step.team(), event);
        let json = as_json(&input, str::from_utf8(&input).is_ok());
        let received = ReceivedEvent { at_ms: event.at.0, number: event.number };
        let received = (!self.replays_before(SEEN_IS_FINAL)).then_some(received);
        let question = step.question_mut().expect("a step that waits for an event is a question");
        question.answer = Some(Answer { text: String::from_utf8(json).expect("JSON is UTF-8"), by: Some(event.by) });
        if let Some(awaited) = &mut question.event {
            awaited.receipt =
                Some(EventReceipt { reader, position: event.position, is_given_back: false, event: received });
        }
        step.state = JobState::Succeeded { at: self.now() };
        self.save_job(step);
    }
}
