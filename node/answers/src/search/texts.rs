//! The texts of a job, and where each is kept. They are numbered in the order in which they are searched.

use quorla_api::{FilesDigest, JobFailure, JobPart, JobSummary, OutputStream, SearchQuery};
use quorla_ledger::{
    ids::{Fence, JobId, NodeId},
    outcome::{Exit, Failure, Tail, Tails},
    record::{AttemptRecord, Course, JobRecord, JobState},
};
use quorla_node_base::identity::KeyId;
use quorla_node_network::search::{SearchPosition, StreamToSearch};
use quorla_output_store::Stream;
use quorla_search::{Text, unescaped};

use crate::{
    handle::LedgerHandle,
    reading::{NodeNames, Reading},
    result::ApiResult,
    step::run::output_of,
    value::InputAccess,
    view,
};

const NAME: u64 = 0;
const INPUT: u64 = 1;
const RESULT: u64 = 2;
const ERROR: u64 = 3;
/// From here on, each attempt has four numbers. This one stands for the attempts that the ledger has forgotten.
const ATTEMPTS: u64 = 4;

/// Finds the texts that a query wants.
pub(super) struct Texts<'t> {
    pub(super) ledger: &'t LedgerHandle,
    pub(super) reading: &'t Reading,
    pub(super) query: &'t SearchQuery,
    pub(super) access: InputAccess,
}

/// A text of a job, with its number.
pub(super) struct Slot {
    pub(super) number: u64,
    pub(super) text: Text,
    pub(super) source: Source,
}

/// Where a text is.
pub(super) enum Source {
    /// In the ledger; `is_cut` if that has only its end.
    Ledger { bytes: Vec<u8>, is_cut: bool },
    /// In a file set.
    Large(FilesDigest),
    /// On a node.
    Node(Box<NodeStream>),
    /// Nowhere: the ledger has forgotten this many attempts.
    Forgotten(u64),
    /// The caller may not read it.
    Withheld,
}

/// A stream of which the ledger has at most the end.
pub(super) struct NodeStream {
    /// `None` if the node has left the cluster.
    pub(super) node: Option<RecordingNode>,
    pub(super) sought: StreamToSearch,
    /// Its size, if the ledger knows that.
    pub(super) bytes: u64,
    /// Whether the attempt is known to have written to it.
    pub(super) is_expected: bool,
    /// The attempt whose tails have its end.
    pub(super) tails: Option<(JobId, Fence)>,
}

/// The node that has recorded a stream.
pub(super) struct RecordingNode {
    pub(super) key: KeyId,
    pub(super) name: String,
}

impl Texts<'_> {
    pub(super) fn of(&self, job: &JobSummary) -> ApiResult<Vec<Slot>> {
        let mut slots = Vec::new();
        // A task has the name of its array.
        if job.id.of_task().is_none() || self.query.jobs.array.is_some() {
            slots.push(in_ledger(NAME, Text::of(JobPart::Name), job.name.clone().into_bytes()));
        }
        if let Some(record) = self.reading.job(job.id)? {
            if self.query.wants(JobPart::Input) {
                slots.extend(self.input(&record)?);
            }
            if self.query.wants(JobPart::Result) {
                slots.extend(self.result(&record)?);
            }
            if self.query.wants(JobPart::Error) || self.query.wants(JobPart::Output) {
                slots.extend(self.error(&record)?);
                self.add_attempts(&record, &mut slots)?;
            }
        }
        let is_empty =
            |slot: &Slot| matches!(&slot.source, Source::Ledger { bytes, is_cut: false } if bytes.is_empty());
        slots.retain(|slot| self.query.wants(slot.text.part) && !is_empty(slot));
        Ok(slots)
    }

    fn input(&self, record: &JobRecord) -> ApiResult<Option<Slot>> {
        let Some(mut spec) = self.reading.spec_of(record.id)? else { return Ok(None) };
        let text = Text::of(JobPart::Input);
        let stdin = self.reading.take_input(&mut spec)?;
        let source = match spec.program.options.large_input {
            None if stdin.is_empty() => return Ok(None),
            _ if !self.access.covers(self.reading, record.id)? => Source::Withheld,
            Some(set) => Source::Large(set),
            None => return Ok(Some(in_ledger(INPUT, text, unescaped(stdin.as_bytes()).into_owned()))),
        };
        Ok(Some(Slot { number: INPUT, text, source }))
    }

    /// The result of a command is part of its output.
    fn result(&self, record: &JobRecord) -> ApiResult<Option<Slot>> {
        let is_answer = record.question().is_some_and(|question| question.answer.is_some());
        if !record.has_succeeded() || !(record.demand.calls_function() || record.is_local() || is_answer) {
            return Ok(None);
        }
        let text = Text::of(JobPart::Result);
        if let Some(set) = record.saved().and_then(|saved| saved.large_result) {
            return Ok(Some(Slot { number: RESULT, text, source: Source::Large(set) }));
        }
        let result = output_of(self.reading, record)?;
        Ok(result.map(|result| in_ledger(RESULT, text, unescaped(result.bytes.as_bytes()).into_owned())))
    }

    /// Why the job has ended without success. For a call that has failed, its last attempt says that.
    fn error(&self, record: &JobRecord) -> ApiResult<Option<Slot>> {
        let text = Text::of(JobPart::Error);
        let reason = match &record.state {
            state if !state.is_ended() || record.has_succeeded() => None,
            JobState::Failed { .. } if record.is_local() => {
                let tails = record.result_fence().map_or(Ok(None), |fence| self.reading.tails(record.id, fence))?;
                tails.map(message)
            }
            JobState::Failed { failure: Failure::Attempt(Exit::Code(_)), .. } if record.demand.calls_function() => None,
            _ => view::reason(record).map(String::into_bytes),
        };
        Ok(reason.map(|reason| in_ledger(ERROR, text, reason)))
    }

    fn add_attempts(&self, record: &JobRecord, slots: &mut Vec<Slot>) -> ApiResult<()> {
        let forgotten = u64::from(record.attempts_made).saturating_sub(record.attempts.len() as u64);
        if forgotten > 0 {
            slots.push(Slot {
                number: ATTEMPTS,
                text: Text::of(JobPart::Output),
                source: Source::Forgotten(forgotten),
            });
        }
        for attempt in &record.attempts {
            let mut tails = self.reading.tails(record.id, attempt.placed.fence)?.unwrap_or_default();
            let first = ATTEMPTS + 4 * u64::from(attempt.number);
            let error = Text::of(JobPart::Error).in_attempt(attempt.number);
            let [stdout, stderr] =
                [OutputStream::Stdout, OutputStream::Stderr].map(|it| Text::output(attempt.number, it));
            let mut add = |offset, text, source| slots.push(Slot { number: first + offset, text, source });
            if !record.demand.calls_function() {
                add(0, error, Source::Ledger { bytes: why_failed(record, attempt).into_bytes(), is_cut: false });
                add(1, stdout, self.stream(record, attempt, Stream::Stdout, tails.stdout)?);
                add(2, stderr, self.stream(record, attempt, Stream::Stderr, tails.stderr)?);
                continue;
            }
            let has_written = match &attempt.course {
                Course::Ended { end, .. } => {
                    let printed = std::mem::take(tails.printed(&end.exit));
                    add(0, error, Source::Ledger { bytes: message(tails), is_cut: false });
                    add(1, stderr, Source::Ledger { is_cut: printed.dropped.0 > 0, bytes: printed.bytes });
                    end.has_output && end.cached_from.is_none()
                }
                Course::Open => true,
                Course::Lost { .. } => false,
            };
            if has_written {
                let is_expected = attempt.course != Course::Open;
                let kept = self.kept(record.id, attempt.placed.fence, Some(attempt.placed.node), Stream::Stdout)?;
                add(2, stdout, Source::Node(Box::new(NodeStream { is_expected, ..kept })));
            }
        }
        Ok(())
    }

    /// A stream of a command. Most are short, and the ledger has all of them.
    fn stream(&self, record: &JobRecord, attempt: &AttemptRecord, stream: Stream, tail: Tail) -> ApiResult<Source> {
        let fence = attempt.placed.fence;
        let has_ended = matches!(attempt.course, Course::Ended { .. });
        if record.session().is_some() {
            return Ok(match stream {
                Stream::Stdout => {
                    Source::Node(Box::new(self.kept(record.id, fence, Some(attempt.placed.node), stream)?))
                }
                _ => Source::Ledger { bytes: Vec::new(), is_cut: false },
            });
        }
        if has_ended && tail.dropped.0 == 0 {
            return Ok(Source::Ledger { bytes: tail.bytes, is_cut: false });
        }
        let kept = match attempt.cache_source() {
            Some(source) => {
                let node = self.reading.job(source.job)?.and_then(|first| view::last_node(&first));
                self.kept(source.job, source.fence, node, stream)?
            }
            None => self.kept(record.id, fence, Some(attempt.placed.node), stream)?,
        };
        Ok(Source::Node(Box::new(NodeStream {
            sought: StreamToSearch { has_ended, ..kept.sought },
            bytes: tail.dropped.0 + tail.bytes.len() as u64,
            is_expected: has_ended,
            tails: has_ended.then_some((record.id, fence)),
            ..kept
        })))
    }

    /// What a worker's call writes is on the node that the worker is connected to.
    fn kept(&self, job: JobId, fence: Fence, place: Option<NodeId>, stream: Stream) -> ApiResult<NodeStream> {
        let host = place.map_or(Ok(None), |place| self.reading.host_of(place))?;
        let node = self.ledger.inspect(|ledger| {
            let node = match host {
                Some(host) => ledger.node_by_key(&host)?,
                None => ledger.node(place?)?,
            };
            Some(RecordingNode { key: KeyId(node.record().key.0), name: node.record().name.clone() })
        });
        let sought = StreamToSearch { job, fence, stream, from: SearchPosition::default(), has_ended: false };
        Ok(NodeStream { node, sought, bytes: 0, is_expected: false, tails: None })
    }
}

fn in_ledger(number: u64, text: Text, bytes: Vec<u8>) -> Slot {
    Slot { number, text, source: Source::Ledger { bytes, is_cut: false } }
}

/// What the node has said about the end of a command's attempt, unless the job's own reason repeats it.
fn why_failed(record: &JobRecord, attempt: &AttemptRecord) -> String {
    let is_last = matches!(record.state, JobState::Failed { .. }) && attempt.number == record.attempts_made;
    let has_failed = matches!(&attempt.course, Course::Ended { stopped: None, .. });
    let shown = (has_failed && !is_last).then(|| view::attempt(attempt, &record.state, &NodeNames::new()));
    shown.and_then(|shown| shown.reason).unwrap_or_default()
}

/// The message of a function's failure, and what else the function has said about it.
fn message(tails: Tails) -> Vec<u8> {
    let mut text = String::from_utf8_lossy(&tails.stderr.bytes).into_owned();
    let JobFailure { r#type, message, details, cause, .. } = tails.failure.map(|failure| *failure).unwrap_or_default();
    let details = details.map(|details| String::from_utf8_lossy(&unescaped(details.as_bytes())).into_owned());
    let own = (!message.is_empty()).then(|| format!("{type}: {message}"));
    let cause = cause.map(|cause| format!("{}: {}", cause.r#type, cause.message));
    for line in [own, cause, details].into_iter().flatten() {
        if line.ends_with(text.trim()) {
            text = line;
        } else if !text.contains(&line) {
            text = format!("{}\n{line}", text.trim_end());
        }
    }
    text.into_bytes()
}
