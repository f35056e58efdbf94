//! The worker process of drills: a hidden command of this program. It offers one function, which adds a line to a file
//! at each call. The drill checks that file, because it is outside of the cluster.

use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use quorla_cli::local::die_with_parent;
use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{JobRequest, Options};
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::whole;
use quorla_commands::session::Session;
use quorla_commands::stop::Stop;
use serde::{Deserialize, Serialize};

/// The function's name.
const FUNCTION: &str = "mark";
/// The label that selects one worker for a call. Its value is the worker's name.
pub(super) const LABEL: &str = "drill";
/// Number of calls that each worker of a drill runs at the same time.
const SLOTS: u32 = 16;

/// The input of the function.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Mark {
    lasts_ms: u64,
}

/// A job that calls the function, which then takes this long.
pub(super) fn call(lasts_ms: u64) -> JobRequest {
    let call = JobRequest::call(FUNCTION, &Mark { lasts_ms }).expect("a number has a form in JSON");
    call.name("drill").queue("drill")
}

#[derive(Debug, Args)]
pub(crate) struct MarkWorker {
    /// Name of the worker
    #[arg(long)]
    name: String,
    /// The file that each call adds a line to: its job, its fence and the worker
    #[arg(long, value_name = "FILE")]
    record: PathBuf,
    /// End when the process with this id ends
    #[arg(long, value_name = "PID", value_parser = whole::<u32>)]
    parent: Option<u32>,
    /// Profile of the cluster
    #[arg(long, env = "QUORLA_PROFILE")]
    profile: Option<String>,
}

pub(crate) async fn run(arguments: &MarkWorker) -> Result<Exit, Fault> {
    if let Some(parent) = arguments.parent {
        die_with_parent(parent).map_err(|error| Fault::other("work for a drill", error))?;
    }
    let mut stop = Stop::new()?;
    let path = &arguments.record;
    let name = arguments.name.clone();
    let record = File::options()
        .create(true)
        .append(true)
        .open(path)
        .map_err(|error| Fault::other(format!("open {}", path.display()), error))?;
    let record = Arc::new(record);
    let options = Options::from(&Session::new(arguments.profile.clone(), None).profile()?.1);
    let worker = Worker::new(options).name(&name).label(LABEL, &name).slots(SLOTS);
    let worker = worker.handle(FUNCTION, move |job: Job<Mark>| {
        let line = format!("{} {} {name}\n", job.id(), job.fence());
        mark(Arc::clone(&record), line, job.input)
    });
    worker.run(stop.asked()).await?;
    Ok(Exit::OK)
}

async fn mark(record: Arc<File>, line: String, Mark { lasts_ms }: Mark) -> Result<(), Failure> {
    // Each line is a single write, so that lines of several processes do not mix.
    (&*record).write_all(line.as_bytes())?;
    if lasts_ms > 0 {
        tokio::time::sleep(Duration::from_millis(lasts_ms)).await;
    }
    Ok(())
}
