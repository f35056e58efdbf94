//! `quorla job input` and `quorla job result`.

use std::io::BufWriter;

use quorla_client::amount::size;
use quorla_client::files::SetPath;
use quorla_client::{Client, Error, Files, JobState, JobValue, Transfer, ValueFile, ValuePart};

use super::outcome::print_result;
use super::which::ArchivableJobSelector;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, json, printed};
use crate::session::Session;

pub(super) const INPUT_EXAMPLES: &str = "Examples:\n  quorla job input last\n  quorla job input 3f2k | jq .messages\n\n\
    That is the input of a call, step or run, or the standard input of a command. `quorla job info` shows the ids of a job's \
    steps. Inputs of other people's jobs need a token with the permission for inputs: quorla token create --inputs";
pub(super) const RESULT_EXAMPLES: &str = "Examples:\n  quorla job result last\n  quorla job wait 3f2k >/dev/null && quorla job result 3f2k\n\n\
    That is what a call or step has returned, the answer to a question, or the recorded end of a command's standard output. \
    The exit code is 5 if the job has not ended, and that of `quorla job wait` if it has not succeeded.";

pub(super) async fn run(
    kept: &ArchivableJobSelector,
    part: ValuePart,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let connected = session.connect().await?.in_archive(kept.archive);
    let shown = connected.client.value(connected.job(&kept.which.job).await?, part).await?;
    if part == ValuePart::Result && shown.value.is_none() && shown.file.is_none() {
        return Err(no_result(&shown));
    }
    if part == ValuePart::Result && !shown.is_json {
        let logs = format!("`quorla job logs {}`", shown.job.short());
        connected.client.info(shown.job).await?.check_unmasked(&logs).map_err(Error::from)?;
    }
    if output.is_structured() {
        return printed(
            output,
            &Document { json: json(&shown), table: Table::pairs(), ids: vec![shown.job.to_string()] },
            Exit::OK,
        );
    }
    match (&shown.file, &shown.value) {
        (Some(file), _) => print_file(&connected.client, file, output).await?,
        (None, Some(value)) if !value.is_empty() => print_result(value, output)?,
        (None, _) => output.say(format!("quorla: the {} of job {} is empty", part.as_str(), shown.job.short())),
    }
    if shown.bytes_omitted > 0 {
        let message = format!("read a job's result: its first {} were not recorded", size(shown.bytes_omitted));
        let hint = format!("Its node may have all of the output: quorla job logs {}", shown.job.short());
        return Err(Fault::new(Exit::OTHER, "output_incomplete", message).hint(hint));
    }
    Ok(Exit::OK)
}

/// Prints a value that is stored as a file. A terminal must not get the raw bytes.
async fn print_file(client: &Client, ValueFile { set, path, .. }: &ValueFile, output: &Output) -> Result<(), Fault> {
    if output.on_screen() {
        return print_result(&client.read_file(&Files::from(*set).file(path)).await?.into(), output);
    }
    let list = client.file_list(*set).await?;
    let entry = list.resolve(&SetPath::new(path.as_str()).map_err(Error::from)?).cloned();
    let entry = entry.ok_or_else(|| Fault::other("read a large value", format!("the file set {set} has no {path}")))?;
    let stdout = BufWriter::with_capacity(64 * 1024, std::io::stdout());
    client.copy_file(*set, entry, stdout, &Transfer::default()).await?;
    Ok(())
}

fn no_result(JobValue { job, state, .. }: &JobValue) -> Fault {
    let job = job.short();
    let message = |why: &str| format!("read a job's result: job {job} {why}");
    let see_info = format!("See what it has done: quorla job info {job}");
    match state {
        JobState::Succeeded => {
            Fault::new(Exit::NOT_FOUND, "not_found", message("is an array, run or session, which has none"))
                .hint(see_info)
        }
        _ if state.is_ended() => {
            Fault::new(Exit::of_ended(*state), "job_not_succeeded", message(&format!("has ended as {state}")))
                .hint(see_info)
        }
        _ => Fault::new(Exit::CONFLICT, "job_has_not_ended", message(&format!("is {state}")))
            .hint(format!("Wait for its end: quorla job wait {job}")),
    }
}
