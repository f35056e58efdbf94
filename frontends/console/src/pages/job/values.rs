//! The input and the result of a job, and the details and the answer of a question.

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, ErrorCode, FileRange, FilesReply, FilesRequest, JobId, JobValue, JobView, Reply, Request, ValueFile,
    ValuePart, ValueQuery, amount::size, json,
};

use crate::{
    download,
    pages::files::file_link,
    parts::{BLOCK_BYTES_MAX, address, block, block_or_download},
    visit::{READ, Visit, ask},
};

/// `None` if the person may not read it.
pub(in crate::pages) async fn input(visit: &Visit, job: JobId) -> Result<Option<JobValue>, ErrorBody> {
    match value(visit, job, ValuePart::Input).await {
        Err(error) if error.code == ErrorCode::Denied => Ok(None),
        input => input.map(Some),
    }
}

/// The placeholder for an input that the person may not read.
pub(in crate::pages) fn withheld() -> Markup {
    html! { p.dim { "You need the permission for inputs to see this. An administrator can give it." } }
}

/// The sections of a job's page. `focus` is the step or task that has failed or runs, with its title.
pub(super) async fn sections(
    visit: &Visit,
    job: &JobView,
    focus: Option<(&str, &JobView)>,
) -> Result<Markup, ErrorBody> {
    if let Some(question) = job.question.as_deref().filter(|_| job.attempts_total == 0) {
        let details = question.details.as_ref().map(|details| details.as_bytes()).filter(|details| !details.is_empty());
        let topic = question.event.as_ref().map(ToString::to_string);
        let answer = if topic.is_some() { "Received" } else { "Answer" };
        let values = [
            ("Details", details),
            ("Event", topic.as_ref().map(String::as_bytes)),
            (answer, question.answer.as_ref().map(String::as_bytes)),
        ];
        return Ok(html! {
            @for (name, bytes) in values {
                @if let Some(bytes) = bytes { section id=(name) { h2 { (name) } (block(name, bytes)) } }
            }
        });
    }
    let own = input_section(visit, job, "Input", "Input").await?;
    // A job with a program of its own has no focus, but its failure names the step in which it began.
    let began_in = job.failure.as_ref().and_then(|failure| failure.job).filter(|_| focus.is_none());
    let failed = visit.jobs(began_in.into_iter().collect()).await?.pop();
    let of_focus = match focus.or(failed.as_ref().map(|step| (step.name.as_str(), step))) {
        Some((title, step)) => input_section(visit, step, "step-input", &format!("Input of {title}")).await?,
        None => html! {},
    };
    let result = match job.saved.as_ref().and_then(|saved| saved.large_result) {
        Some(_) => {
            Some(shown(visit, "Result", download::RESULT, &value(visit, job.id, ValuePart::Result).await?).await)
        }
        None => {
            let result = job.result.as_ref().filter(|result| !result.is_empty());
            result.map(|result| laid_out("Result", result.as_bytes(), download::RESULT, job.id))
        }
    };
    Ok(html! {
        (own) (of_focus)
        @if let Some(result) = result { section id="Result" { h2 { "Result" } (result) } }
        @if let Some(warning) = job.masking_warning() { p { "Note: " (warning) } }
    })
}

async fn input_section(visit: &Visit, job: &JobView, id: &str, title: &str) -> Result<Markup, ErrorBody> {
    // The terms name a large input only to those who may read it.
    let has_input = job.terms.as_ref().is_some_and(|terms| terms.stdin_bytes > 0 || terms.large_input.is_some());
    let is_question = job.question.is_some() && job.attempts_total == 0;
    if is_question || !(has_input || job.function.is_some()) {
        return Ok(html! {});
    }
    let content = match input(visit, job.id).await? {
        Some(input) if has_input => shown(visit, title, download::INPUT, &input).await,
        Some(_) => return Ok(html! {}),
        None => withheld(),
    };
    Ok(html! { section id=(id) { h2 { bdi { (title) } } (content) } })
}

async fn value(visit: &Visit, job: JobId, part: ValuePart) -> Result<JobValue, ErrorBody> {
    Ok(ask!(visit, Request::Value(ValueQuery { job, part, read: READ }), Reply::Value(value) => *value))
}

/// Shows the beginning of a large value, and a link. While its file can't be read, only the link is shown.
async fn shown(visit: &Visit, label: &str, download: &str, value: &JobValue) -> Markup {
    let Some(ValueFile { set, path, bytes }) = &value.file else {
        return laid_out(label, value.value.as_ref().map_or(&[][..], |value| value.as_bytes()), download, value.job);
    };
    let bytes_max = u32::try_from(BLOCK_BYTES_MAX).expect("a block is small");
    let range = FileRange { digest: *set, path: path.as_str().into(), offset: 0, bytes_max };
    let read = visit.cluster.ask(Request::Files(FilesRequest::ReadFile(range))).await;
    html! {
        @if let Ok(Reply::Files(FilesReply::Part(part))) = &read { (block(label, part.bytes.as_bytes())) }
        p { small { "It has " (size(*bytes)) ". " (file_link(*set, path, "Download all of it")) } }
    }
}

/// `download` is the path at which all of it can be downloaded.
fn laid_out(label: &str, bytes: &[u8], download: &str, job: JobId) -> Markup {
    let short = Some(bytes).filter(|bytes| bytes.len() <= BLOCK_BYTES_MAX);
    let laid_out = short.and_then(json::laid_out);
    let bytes = laid_out.as_deref().unwrap_or(bytes);
    block_or_download(label, bytes, &address(download, &[("job", &job.to_string())]))
}
