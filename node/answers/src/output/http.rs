//! Streams a job's output across its attempts until the job ends, in the format that the client asks for.

use std::{collections::BTreeSet, time::Duration};

use axum::{
    http::StatusCode,
    response::{IntoResponse as _, Response},
};
use bytes::Bytes;
use futures::stream::try_unfold;
use quorla_api::{
    ErrorCode, FollowQuery, OutputGap, OutputPage, OutputPiece, OutputPlace, OutputStream, ReadLevel, Reply, Request,
    limits::FOLLOW_MS_MAX,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::Query,
    live::{HEARTBEAT, Live, ResponseFormat, StreamHeaders, event, line},
    problem::Problem,
    route::{Answer, Output},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::OwnedSemaphorePermit;

use crate::job_at::JobAt;

/// The pause before an unreachable node is asked again.
const AWAY_PAUSE: Duration = Duration::from_millis(500);
/// Errors that are temporary.
const NOT_NOW: [ErrorCode; 2] = [ErrorCode::NodeIsAway, ErrorCode::Overloaded];

/// The part of the output to return, and whether to follow it.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LogsQuery {
    /// Only this attempt, 1 for the first.
    attempt: Option<u32>,
    /// Only this stream.
    stream: Option<OutputStream>,
    /// The first record to return, as `ATTEMPT.SEQUENCE`.
    from: Option<String>,
    /// Whether to keep streaming new output until the job ends.
    follow: Option<bool>,
    /// Whether the result of a call is part of its output, if the function has not written any. Default: true.
    result: Option<bool>,
}

/// The output, or no content if a client reconnects after the end.
pub(crate) enum Logs {
    Live(Live),
    Over,
}

impl Output for Logs {
    fn describe(operation: &mut Operation<'_>) {
        let piece = operation.schema::<OutputPiece>();
        let pieces = |words: &str| json!({ "type": "string", "description": words, "x-item": piece });
        let bytes = json!({ "type": "string", "description": "Only the bytes; gaps are not marked." });
        let forms = [
            (
                ResponseFormat::Lines,
                pieces(
                    "One piece per line. `restarted` means that a call's output starts over: discard earlier pieces.",
                ),
            ),
            (ResponseFormat::Text, bytes),
            (ResponseFormat::Events, pieces("One piece per event; the last one, `ended`, has the job.")),
        ];
        for (form, schema) in forms {
            operation.gives(StatusCode::OK, "The output, as it comes.", form.media_type(), schema);
        }
        operation.ends(StatusCode::NO_CONTENT, "There are no events after the last one received.");
    }

    fn respond(self) -> Response {
        match self {
            Self::Live(live) => live.respond(),
            // This status stops a browser from reconnecting.
            Self::Over => StatusCode::NO_CONTENT.into_response(),
        }
    }
}

pub(crate) async fn read(
    asked: RequestContext,
    (JobAt(job), Query(wanted), wish): (JobAt, Query<LogsQuery>, StreamHeaders),
) -> Answer<Logs> {
    let form = wish.form.filter(|form| *form != ResponseFormat::Json).unwrap_or(ResponseFormat::Lines);
    let from = match (&wish.last_event, &wanted.from) {
        (Some(last), _) => after(place("Last-Event-ID", last)?),
        (None, Some(from)) => place("from", from)?,
        (None, None) => OutputPlace::START,
    };
    let from = wanted.attempt.map_or(from, |attempt| from.max(OutputPlace::of_attempt(attempt)));
    let query = FollowQuery {
        job,
        from,
        attempt: wanted.attempt,
        stream: wanted.stream,
        since_ms: 0,
        timeout_ms: 0,
        read: ReadLevel::Linearizable,
    };
    let _stream = asked.stream()?;
    let has_results = wanted.result != Some(false);
    let follows = wanted.follow == Some(true);
    let restarts = BTreeSet::new();
    let has_told = from != OutputPlace::START;
    let mut reader =
        OutputReader { asked, query, form, follows, is_over: false, restarts, has_told, has_results, _stream };
    let page = reader.next_page().await?;
    if wish.last_event.is_some() && form == ResponseFormat::Events && page.ended.is_some() && page.pieces.is_empty() {
        return Ok(Logs::Over);
    }
    let first = reader.write(page);
    // The response has begun, so later pages may wait for output.
    reader.query.timeout_ms = if reader.follows { FOLLOW_MS_MAX } else { 0 };
    let rest = try_unfold(reader, |mut reader| async move {
        if reader.is_over {
            return Ok(None);
        }
        let page = reader.next_page().await?;
        Ok::<_, Problem>(Some((reader.write(page), reader)))
    });
    Ok(Logs::Live(Live::new(form, first, rest)))
}

/// Precedes the output of a call that starts over after a failure: discard the earlier output.
#[derive(Serialize)]
struct Restarted {
    restarted: Attempt,
}

#[derive(Serialize)]
struct Attempt {
    attempt: u32,
}

/// The position of a stream's reader.
struct OutputReader {
    asked: RequestContext,
    query: FollowQuery,
    form: ResponseFormat,
    follows: bool,
    is_over: bool,
    /// Where the output of a call starts over. Its next output may come in a later page.
    restarts: BTreeSet<OutputPlace>,
    /// Whether the client has received output, which a restart would invalidate.
    has_told: bool,
    /// Whether the result of a call is part of it.
    has_results: bool,
    _stream: OwnedSemaphorePermit,
}

impl OutputReader {
    async fn page(&self) -> Answer<OutputPage> {
        Ok(ask!(self.asked, Request::Follow(self.query), Reply::Output))
    }

    /// The next page. While following, an unreachable node gives an empty page, because it may come back with its
    /// output.
    async fn next_page(&self) -> Answer<OutputPage> {
        match self.page().await {
            Err(problem) if self.follows && NOT_NOW.iter().any(|code| problem.is(*code)) => {
                tokio::time::sleep(AWAY_PAUSE).await;
                Ok(OutputPage {
                    pieces: Vec::new(),
                    next: self.query.from,
                    caught_up: false,
                    ended: None,
                    restarts: Vec::new(),
                    result: None,
                })
            }
            page => page,
        }
    }

    /// Formats the page for the client, and advances the reader past it.
    fn write(&mut self, page: OutputPage) -> Bytes {
        let OutputPage { mut pieces, next, caught_up, ended, restarts, result } = page;
        if let Some(result) = result.filter(|_| !self.has_results) {
            pieces.retain(|piece| !matches!(piece, OutputPiece::Record(record) if record.place() == result));
        }
        self.restarts.extend(restarts);
        self.query.from = next;
        self.is_over = ended.is_some() || caught_up && !self.follows;
        if self.form == ResponseFormat::Text {
            let records = pieces.iter().filter_map(|piece| match piece {
                OutputPiece::Record(record) => Some(record.bytes.as_bytes()),
                _ => None,
            });
            return records.collect::<Vec<_>>().concat().into();
        }
        let mut restart_before = |piece: &OutputPiece| {
            let OutputPiece::Record(record) = piece else { return None };
            let place = record.place();
            let later = self.restarts.split_off(&OutputPlace { sequence: place.sequence + 1, ..place });
            let restart = std::mem::replace(&mut self.restarts, later).pop_last();
            let had_output = std::mem::replace(&mut self.has_told, true);
            let restart = restart.filter(|_| had_output)?;
            Some((restart, Restarted { restarted: Attempt { attempt: record.attempt } }))
        };
        if self.form == ResponseFormat::Lines {
            let lines = pieces.iter().map(|piece| {
                let restart = restart_before(piece).map_or_default(|(_, restart)| line(&restart));
                restart + &line(piece)
            });
            return lines.collect::<String>().into();
        }
        let events = pieces.iter().map(|piece| {
            let restart =
                restart_before(piece).map_or_default(|(place, restart)| event(&written(place), None, &restart));
            restart + &event(&id(piece), None, piece)
        });
        let mut events: String = events.collect();
        match ended {
            Some(job) => events.push_str(&event(&written(next), Some("ended"), &job)),
            None if pieces.is_empty() => events.push_str(HEARTBEAT),
            None => {}
        }
        events.into()
    }
}

/// The event id with which a client resumes after this piece.
fn id(piece: &OutputPiece) -> String {
    written(match piece {
        OutputPiece::Record(record) => OutputPlace { attempt: record.attempt, sequence: record.sequence + 1 },
        OutputPiece::Gap(OutputGap { attempt, until: Some(until), .. }) => {
            OutputPlace { attempt: *attempt, sequence: *until }
        }
        OutputPiece::Gap(OutputGap { attempt, until: None, .. }) | OutputPiece::AttemptEnded { attempt } => {
            OutputPlace::of_attempt(attempt.saturating_add(1))
        }
    })
}

/// The position before `next`: that of the last record sent.
fn written(next: OutputPlace) -> String {
    format!("{}.{}", next.attempt, next.sequence.saturating_sub(1))
}

fn place(what: &str, text: &str) -> Answer<OutputPlace> {
    let place = text.split_once('.').and_then(|(attempt, sequence)| {
        Some(OutputPlace { attempt: attempt.parse().ok()?, sequence: sequence.parse().ok()? })
    });
    place.ok_or_else(|| {
        Problem::invalid(format!("read {what}: {text:?} is not a position of the form ATTEMPT.SEQUENCE, such as 1.20"))
    })
}

const fn after(place: OutputPlace) -> OutputPlace {
    OutputPlace { attempt: place.attempt, sequence: place.sequence.saturating_add(1) }
}

#[cfg(test)]
mod tests {
    use quorla_api::OutputRecord;

    use super::*;

    #[test]
    fn a_reader_goes_on_behind_the_last_event_that_came() {
        let record = OutputRecord {
            attempt: 2,
            fence: 9,
            sequence: 5,
            at_ms: 0,
            stream: OutputStream::Stdout,
            bytes: "x".into(),
        };
        let gap =
            |until| OutputPiece::Gap(OutputGap { attempt: 2, from: 6, until, reason: quorla_api::GapReason::Expired });
        for (piece, attempt, sequence) in [
            (OutputPiece::Record(record), 2, 6),
            (gap(Some(8)), 2, 8),
            (gap(None), 3, 1),
            (OutputPiece::AttemptEnded { attempt: 2 }, 3, 1),
        ] {
            assert_eq!(
                after(place("Last-Event-ID", &id(&piece)).unwrap()),
                OutputPlace { attempt, sequence },
                "{piece:?}"
            );
        }
    }

    #[test]
    fn what_is_no_place_is_refused() {
        for text in ["", "1", "a.b", "1.-2"] {
            assert!(place("from", text).is_err(), "{text}");
        }
    }
}
