//! The body of a notification, in the format of its receiver.
//!
//! Names, reasons, items, errors and questions come from users. In a chat they stay text: they make no markup, and mention no person.

use std::time::{Duration, UNIX_EPOCH};

use quorla_api::{Diagnosis, JobId, JobPhase, JobState, JobView, NotifyFormat};
use quorla_ledger::record::JobRecord;
use serde_json::{Value, json};

use crate::{reading::NodeNames, view};

/// A reason or a question in a chat. Escaped, two of them still fit Discord's 2,000 characters, the lowest limit.
const TEXT_CHARACTERS_MAX: usize = 300;
/// An item and an error in a chat. Together they are no longer than one such text.
const ITEM_CHARACTERS_MAX: usize = 100;
const ERROR_CHARACTERS_MAX: usize = TEXT_CHARACTERS_MAX - ITEM_CHARACTERS_MAX;
/// PagerDuty's limit is 1,024 characters.
const SUMMARY_CHARACTERS_MAX: usize = 1_000;
/// Discord's flag that keeps links from getting a preview.
const SUPPRESS_EMBEDS: u32 = 4;

/// What a notification is about.
pub(super) struct Message<'m> {
    pub(super) record: &'m JobRecord,
    /// The text of the question, if it is about one.
    pub(super) question: Option<&'m str>,
    /// Set if it is about a failure.
    pub(super) diagnosis: Option<&'m Diagnosis>,
    pub(super) cluster: &'m str,
    /// The address of the console, for a link.
    pub(super) console: Option<&'m str>,
}

impl Message<'_> {
    /// `key` is the routing key for PagerDuty.
    pub(super) fn body(&self, format: NotifyFormat, key: &str) -> String {
        let job = view::job(self.record, None, &NodeNames::new());
        let body = match format {
            NotifyFormat::Json => self.json(&job),
            NotifyFormat::Slack => self.slack(&job),
            NotifyFormat::Discord => self.discord(&job),
            NotifyFormat::Teams => self.teams(&job),
            NotifyFormat::Pagerduty => self.pagerduty(&job, key),
        };
        body.to_string()
    }

    fn json(&self, job: &JobView) -> Value {
        let kind = if self.question.is_some() { "question.asked" } else { "job.ended" };
        json!({"type": kind, "timestamp": timestamp(job), "data": self.data(job)})
    }

    fn data(&self, job: &JobView) -> Value {
        if let Some((text, question)) = self.question.zip(self.record.question()) {
            return json!({
                "id": job.id,
                "asked_by": self.record.step_of().map(|of| of.job),
                "text": text,
                "answers": question.answers,
                "answered_by": question.answered_by,
                "until_ms": question.within.map(|within| job.submitted_ms.saturating_add(within.0)),
                "otherwise": question.otherwise,
            });
        }
        json!({
            "id": job.id,
            "name": job.name,
            "queue": job.queue,
            "state": job.state,
            "skipped": job.phase == Some(JobPhase::Skipped),
            "reason": job.reason,
            "exit_code": job.attempts.last().and_then(|attempt| attempt.exit_code),
            "attempts_total": job.attempts_total,
            "submitted_ms": job.submitted_ms,
            "ended_ms": job.ended_ms,
            "retry_of": job.retry_of,
            "origin": self.record.origin(),
            "diagnosis": self.diagnosis,
        })
    }

    /// The sentence that says what has happened.
    fn headline(&self, job: &JobView) -> String {
        if let Some(text) = self.question {
            return format!("A job asks: {}", shortened(text, TEXT_CHARACTERS_MAX));
        }
        let happened = match job.state {
            _ if job.phase == Some(JobPhase::Skipped) => "was skipped",
            JobState::Succeeded => "succeeded",
            JobState::Cancelled => "was cancelled",
            JobState::DeadlineExceeded => "exceeded its deadline",
            _ => "failed",
        };
        let reason = job.reason.as_deref().filter(|_| job.state != JobState::Succeeded);
        let reason = reason.map_or_default(|reason| format!(": {}", shortened(reason, TEXT_CHARACTERS_MAX)));
        format!("Job {} {happened}{reason}", job.name)
    }

    /// The headline, where it happened, and the command to continue with.
    fn lines(&self, job: &JobView) -> Vec<String> {
        let mut lines = vec![self.headline(job)];
        let answers = self.record.question().map(|question| question.answers.join(", ")).unwrap_or_default();
        if self.question.is_some() && !answers.is_empty() {
            lines.push(format!("Answers: {}", shortened(&answers, TEXT_CHARACTERS_MAX)));
        }
        if let Some(Diagnosis { due, item, error, command, .. }) = self.diagnosis {
            let error = error.as_ref().filter(|error| job.reason.as_ref() != Some(*error));
            lines.extend(due.as_ref().map(|due| format!("Due: {due}")));
            lines.extend(item.as_ref().map(|item| format!("Item: {}", shortened(item, ITEM_CHARACTERS_MAX))));
            lines.extend(error.map(|error| format!("Error: {}", shortened(error, ERROR_CHARACTERS_MAX))));
            lines.extend(command.as_ref().map(|command| format!("To repeat it: {command}")));
        }
        lines.push(match self.question {
            Some(_) => format!("Cluster {}: quorla job answer {} ANSWER", self.cluster, job.id),
            None => format!("Cluster {}, queue {}: quorla job info {}", self.cluster, job.queue, job.id),
        });
        lines
    }

    fn link(&self, job: JobId) -> Option<String> {
        self.console.map(|console| format!("{}/console/job?id={job}", console.trim_end_matches('/')))
    }

    fn slack(&self, job: &JobView) -> Value {
        let text = self.lines(job).join("\n").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let link = self.link(job.id).map_or_default(|link| format!("\n{link}"));
        json!({"text": text + &link, "mrkdwn": false, "unfurl_links": false})
    }

    fn discord(&self, job: &JobView) -> Value {
        let mut text = String::new();
        for letter in self.lines(job).join("\n").chars() {
            text.extend("\\*_~`|<>[]#@".contains(letter).then_some('\\'));
            text.push(letter);
        }
        text.extend(self.link(job.id).map(|link| format!("\n{link}")));
        json!({"content": text, "allowed_mentions": {"parse": []}, "flags": SUPPRESS_EMBEDS})
    }

    /// An Adaptive Card, as the Workflows of Teams expect it. Unlike a `TextBlock`, a `TextRun` has no Markdown.
    fn teams(&self, job: &JobView) -> Value {
        let paragraph = |(at, line): (usize, String)| {
            let weight = if at == 0 { "Bolder" } else { "Default" };
            json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line, "weight": weight}]})
        };
        let open =
            self.link(job.id).map(|url| json!({"type": "Action.OpenUrl", "title": "Open in Quorla", "url": url}));
        let card = json!({
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
            "type": "AdaptiveCard",
            "version": "1.2",
            "body": self.lines(job).into_iter().enumerate().map(paragraph).collect::<Value>(),
            "actions": open.into_iter().collect::<Value>(),
        });
        let attachment =
            json!({"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card});
        json!({"type": "message", "attachments": [attachment]})
    }

    /// An event of the Events API v2. With the job's id as the key, a repeated try opens no second alert.
    fn pagerduty(&self, job: &JobView, key: &str) -> Value {
        if let Some(failed) = job.retry_of.filter(|_| job.state == JobState::Succeeded) {
            return json!({"routing_key": key, "event_action": "resolve", "dedup_key": failed});
        }
        let payload = json!({
            "summary": shortened(&self.headline(job), SUMMARY_CHARACTERS_MAX),
            "source": self.cluster,
            "severity": if self.question.is_some() { "warning" } else { "error" },
            "timestamp": timestamp(job),
            "component": job.name,
            "group": job.queue,
            "custom_details": self.data(job),
        });
        let links: Value =
            self.link(job.id).iter().map(|href| json!({"href": href, "text": "Open in Quorla"})).collect();
        json!({"routing_key": key, "event_action": "trigger", "dedup_key": job.id, "payload": payload, "links": links})
    }
}

/// When the job ended, or when the question was asked.
fn timestamp(job: &JobView) -> String {
    let at = UNIX_EPOCH + Duration::from_millis(job.ended_ms.unwrap_or(job.submitted_ms));
    humantime::format_rfc3339_millis(at).to_string()
}

/// One line, so that a text can't imitate the lines after it.
fn shortened(text: &str, characters_max: usize) -> String {
    let mut letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let mut line: String = letters.by_ref().take(characters_max).collect();
    line.extend(letters.next().map(|_| '…'));
    line
}
