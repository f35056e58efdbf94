//! The failure that a function or a local step has reported, and steps that a job has left out.

use maud::{Markup, html};
use quorla_client::{JobFailure, JobView};

use crate::{
    parts::{block, job_link, json_block, text},
    time::span,
};

/// Empty if the failure has only what the job's reason says already.
pub(super) fn section(job: &JobView) -> Markup {
    let is_plain = |failure: &JobFailure| {
        let has_usual_type = ["failed", "deadline_exceeded", "cancelled"].contains(&failure.r#type.as_str());
        has_usual_type && failure.details.is_none() && failure.cause.is_none() && failure.job.is_none() && failure.retry
    };
    let Some(failure) = job.failure.as_deref().filter(|failure| !is_plain(failure)) else { return html! {} };
    html! {
        section id="failure" {
            h2 { "Failure: " (text(&failure.r#type)) @if failure.code != 1 { ", code " (failure.code) } }
            (block("Message", failure.message.as_bytes()))
            p {
                @if let Some(step) = failure.job { "It began in " (job_link(step, "one of its steps")) ". " }
                @if let Some(cause) = &failure.cause {
                    "It was caused by " b { (text(&cause.r#type)) } ": “" (text(&cause.message)) "”. "
                }
                @if !failure.retry { "It says that another attempt is useless." }
                @else if let Some(ms) = failure.retry_after_ms { "It asks to wait " (span(ms)) " for the next attempt." }
            }
            @if let Some(details) = &failure.details { (json_block("Details of the failure", details.as_bytes())) }
        }
    }
}

pub(super) fn left_out(job: &JobView) -> Markup {
    html! {
        @if !job.left_out_steps.is_empty() {
            p.notice id="left-out" {
                "Its last attempt " b.held { "left out" } " steps that an earlier one had requested: "
                (text(&job.left_out_steps.join(", "))) ". What they did still stands."
            }
        }
        @if !job.kept_failures.is_empty() {
            p.notice id="kept-failures" {
                "It has acted on the failure of " (text(&job.kept_failures.join(", "))) ", so a retry gets the same failure. "
                "To run such steps again: " code { "quorla job retry " (job.id.short()) " --rerun-failures" }
            }
        }
        @if job.has_reused_turns {
            p.notice id="reused-turns" { "Its agent got recorded answers, although its instructions or tools had changed." }
        }
    }
}
