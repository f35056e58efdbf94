//! `quorla array submit`: returns once a majority of the voters has the array on disk, or with `--wait` once its last
//! task has ended.

use std::path::PathBuf;

use clap::Args;
use quorla_client::{ArrayRequest, Error, PLACEHOLDER, TaskItems};
use quorla_definitions::value::range;
use serde_json::json;

use super::{counted, items, wait};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::file::send::Sender;
use crate::job::after::AfterFlags;
use crate::job::request::RequestFlags;
use crate::job::{advice, input};
use crate::number::between;
use crate::output::{Document, Output, Table, printed};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla array submit --tasks 0-9999 -- factor {}\n  \
    find /usr/bin -name 'z*' | quorla array submit --from-file - --max-running 8 --wait -- sha256sum {}\n  \
    quorla array submit --tasks 1-100 --files . --save out --wait -- ./render.sh {}\n  \
    quorla array submit --tasks 1-5 --attempts 3 -- sh -c 'echo task $QUORLA_ARRAY_INDEX'\n\n\
    Each {} in the command is replaced with the task's line of the file, or with its index. The index is also in \
    QUORLA_ARRAY_INDEX. With --from-file the first line has index 0, and blank lines are skipped. ARRAY/INDEX names a \
    task wherever a command takes a job: `quorla job logs last/3`. Retries and timeouts apply to each task \
    separately.\n\n\
    Inside a script, {} takes only indexes and plain names, because other lines would become code. Pass it as an \
    argument instead:\n  sh -c 'wc -l < \"$1\"' sh {}\nTo keep a literal {}, put it into a variable: --env 'EMPTY={}', \
    and use \"$EMPTY\" in the shell.";

#[derive(Debug, Args)]
pub(crate) struct Submit {
    /// Run a task for each index of this range
    #[arg(long, value_name = "FIRST-LAST", value_parser = range, required_unless_present = "from_file",
          conflicts_with = "from_file")]
    tasks: Option<(u32, u32)>,
    /// Run a task for each line of this file; `-` reads standard input
    #[arg(long, value_name = "FILE")]
    from_file: Option<PathBuf>,
    /// Items of the file end with NUL bytes instead of line feeds, as from find -print0
    #[arg(short = '0', long, requires = "from_file")]
    null: bool,
    /// Maximum number of tasks that run at the same time [default: as many as the nodes have room for]
    #[arg(long, value_name = "N", value_parser = between(1, u32::MAX))]
    max_running: Option<u32>,
    /// Wait until the last task has ended; the exit code (0, 10, 11 or 12) is that of the worst one. Ctrl-C leaves the array
    /// running
    #[arg(long)]
    wait: bool,
    /// Check the request without a cluster, and submit nothing
    #[arg(long)]
    dry_run: bool,
    /// Program and its arguments
    #[arg(required_unless_present = "image", trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    after: AfterFlags,
    #[command(flatten)]
    request: RequestFlags,
}

pub(super) async fn run(arguments: Submit, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Submit { tasks, from_file, null, max_running, wait, dry_run, after, request, command } = arguments;
    let end = if null { items::End::Null } else { items::End::Line };
    // Read before connecting, so that a wrong file is reported at once.
    let tasks = match (tasks, from_file) {
        (Some((first, last)), _) => {
            input::warn_if_piped("for a task for each of its lines, use --from-file -", output);
            TaskItems::Range(first, last)
        }
        (None, Some(path)) => items::read(&path, end)?,
        (None, None) => return Err(Fault::usage("submit an array: name its tasks with --tasks or --from-file")),
    };
    if matches!(tasks, TaskItems::Items(_)) && !command.iter().any(|word| word.contains(PLACEHOLDER)) {
        output.say(format!(
            "quorla: the command has no {PLACEHOLDER}: every task runs the same command, without its line"
        ));
    }
    let count = match &tasks {
        TaskItems::Range(first, last) => u64::from(last - first) + 1,
        TaskItems::Items(items) => u64::try_from(items.len()).unwrap_or(u64::MAX),
    };
    let files = request.files.clone();
    if dry_run {
        files.scans(output).await?;
        let job = request.request(command, quorla_client::clock::wall_ms())?;
        advice::warn(&job, output);
        ArrayRequest { job, tasks, running_max: max_running }.check().map_err(Error::from)?;
        let mut table = Table::pairs();
        table.pair("well-formed tasks", count);
        output.document(&Document { json: json!({"well_formed": count}), table, ids: Vec::new() })?;
        output.say(after.dry_run_remark());
        return Ok(Exit::OK);
    }
    let connected = session.connect().await?;
    let mut job = request.request(command, connected.client.server_ms())?;
    job.after = after.find(&connected).await?;
    files.fill(vec![&mut job], Sender::new(&connected, output)).await?;
    let is_temporary = job.working_directory.is_none() && job.save.is_empty();
    advice::warn(&job, output);
    let submitted = connected.client.submit_array(ArrayRequest { job, tasks, running_max: max_running }).await?;
    let array = submitted.job_id;
    connected.remember(array);
    if wait {
        output.say(format!("array {array}: {}", counted(count)));
        let ended = wait::until_ended(&connected.client, array, output);
        let exit = session.patiently(&format!("wait for array {array}"), ended).await?;
        if is_temporary && !output.is_structured() {
            advice::tell_of_files(output);
        }
        return Ok(exit);
    }
    let mut table = Table::pairs();
    table.pair(&array.to_string(), if submitted.existing { "existing" } else { "accepted" });
    let json = json!({"array_id": array, "tasks": count, "existing": submitted.existing});
    printed(&output.of_submitted(), &Document { json, table, ids: vec![array.to_string()] }, Exit::OK)
}
