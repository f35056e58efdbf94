//! The workloads that `quorla bench` does not have. They report their results in its form.

mod agents;
mod array;
mod calls;
mod cancel;
mod echo;
mod files;
mod growth;
mod idle;
mod nodes;
mod process;
mod sandbox;
mod schedules;
mod sessions;
mod spawn;
mod workspace;

use std::path::Path;

use clap::{Args, Subcommand};
use quorla_cli::bench::floor::{Floor, LASTS};
use quorla_cli::bench::load::Pacing;
use quorla_cli::bench::measured::Measured;
use quorla_cli::bench::{BenchClusterFlags, Paced, beside_floor};
use quorla_cli::local::{LocalCluster, Settings};
use quorla_client::clock::Stopwatch;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;

#[derive(Debug, Subcommand)]
pub(crate) enum BenchCommand {
    /// Measure calls of a function that does nothing
    #[command(
        after_help = "Examples:\n  quorla-bench noop --in-flight 1 -o json\n  quorla-bench noop --in-flight 256\n  \
        quorla-bench noop --rate 500 --seconds 30\n\n\
        Each call is a job that is submitted to a worker and waited for. The worker has 160 slots. It runs in this \
        process, with its own connection, because another process would compete for the processors. With --rate, the \
        latency of a call counts from when it was due, so that a stall is measured in full. The floor is appends of 4 \
        KiB with fdatasync: each call needs two, one for its submit and one for its end."
    )]
    Noop(Paced),
    /// Measure calls of a function that returns its input
    #[command(
        after_help = "Examples:\n  quorla-bench echo\n  quorla-bench echo --size 32KiB --in-flight 256 -o json\n\n\
        Like noop, but each call has an input and a result, which the cluster stores. The input is a JSON string \
        of made-up words, which compresses like English text. A result that differs from its input is a failure. Each node stores every input and \
        result, so a long run needs gigabytes of space. Use --data-dir to choose the disk."
    )]
    Echo(echo::Echo),
    /// Measure how soon a waiting client learns that a job has ended
    #[command(after_help = "Examples:\n  quorla-bench wait -o json\n  quorla-bench wait --in-flight 160\n\n\
        Like noop, but each call takes 100 ms, so that the cluster is almost idle. The result is the time from the \
        end of the function until the waiting client has the answer.")]
    Wait(Paced),
    /// Measure calls with keys, whose function keeps state for each key
    #[command(after_help = "Example:\n  quorla-bench keys --calls 1000000 --keys 10000 --in-flight 256 -o json\n\n\
        The keys take turns. Each call adds one to the state of its key, and a wrong number is a \
        failure. The last tenth of the calls should be as fast as the first. Compare the rate with that of the workload noop.")]
    Keys(Keys),
    /// Measure the time between two steps of a function
    #[command(after_help = "Example:\n  quorla-bench steps --steps 1000 -o json\n\n\
        The steps are calls of a function that does nothing, one after the other. As many calls without steps are \
        measured first. The pause between two steps should be at most twice as long as such a call.")]
    Steps(Chain),
    /// Measure single jobs per second from submit to end, and the latency of lists meanwhile
    #[command(
        after_help = "Examples:\n  quorla-bench process --jobs 10000 -o json\n  quorla-bench process --in-flight 16\n  \
        quorla-bench process --rate 200 --seconds 30\n\n\
        The jobs are /bin/true. By default, --jobs of them are submitted in batches. With --in-flight or --rate, jobs are \
        submitted one by one for --seconds, and each is timed to its end. The floor is how many such processes this \
        machine starts per second in two threads. Meanwhile a client keeps requesting lists of 100 jobs and measures how \
        long they take. A job without exactly one result is a failure."
    )]
    Process(Process),
    /// Measure tasks per second of one large array, optionally while leaders are killed
    #[command(after_help = "Example:\n  quorla-bench array --tasks 100000 --kills 2 -o json\n\n\
        The tasks are /bin/true, so that only scheduling and starting are measured; the floor is that of the workload \
        process. At the end every task is read again, and one without exactly one result is a failure.")]
    Array(Array),
    /// Measure how long it takes to cancel many jobs by a filter
    #[command(after_help = "Example:\n  quorla-bench cancel --jobs 50000 -o json\n\n\
        The jobs wait in a paused queue, and are cancelled as by `quorla job cancel --queue`. Each gets its row in the \
        audit log. The goal is 5 s for 50,000 jobs. A job that is still live afterwards is a failure.")]
    Cancel(cancel::CancelWorkload),
    /// Measure how submits, lists, memory and a restart change with the number of jobs
    #[command(after_help = "Example:\n  quorla-bench growth --jobs 1000000 -o json\n\n\
        Submits and lists are measured with 1,000 waiting jobs, with a tenth of --jobs, and with 99 % of them. Then --jobs \
        calls of an empty function run, and both are measured again. The report begins with the rate of these calls. At the \
        end, a node is killed and restarted.\n\n\
        The speed of a machine changes, so each measurement alternates ten times between this cluster and a new one with \
        1,000 waiting jobs. In the first measurement both have 1,000 jobs, so its ratios should be near 1. In the last two, \
        the ratios should be at least 0.8. With a million jobs, these two run three times as long, to include the rare \
        moments in which a large database rewrites its files.\n\n\
        While one cluster is measured, the other one is frozen with SIGSTOP; both have an election timeout of 10 s for that \
        reason. With --data-dir, the files of the new clusters stay there, too.\n\n\
        The goals in the report are for a million jobs, which take four to fifteen minutes. With few jobs, the database's \
        buffers make the memory for each job look much larger.")]
    Growth(growth::Growth),
    /// Measure the time to the first job of a new cluster, and what idle nodes use
    #[command(
        after_help = "Examples:\n  quorla-bench idle --nodes 3 -o json\n  quorla-bench idle --nodes 3 --workers 50\n\n\
        The nodes are idle for a minute before they are measured. The report has the highest use of any node. The rate \
        is how many nodes were started per second until the first job was done; its floor is processes of /bin/true."
    )]
    Idle(Idle),
    /// Measure the cost of idle schedules, and the delay of runs when many schedules are due at once
    #[command(after_help = "Example:\n  quorla-bench schedules --idle 100000 --due 10000 -o json\n\n\
        First the CPU use of the nodes is measured while no schedule is due. Then more schedules are applied, all due \
        in the same second. The report has the time from that second until a majority has stored all their runs. Their \
        queue is paused, so the runs start no processes. The goals are 2 % of a core and 5 s.")]
    Schedules(Schedules),
    /// Measure what busy sessions cost, and how soon a key is echoed
    #[command(after_help = "Example:\n  quorla-bench sessions --sessions 50 -o json\n\n\
        Each session runs `top`, and has a viewer. The CPU use is that of the nodes, without `top` itself. Then keys are \
        typed in further sessions, one on each node.")]
    Sessions(sessions::Sessions),
    /// Measure a large upload, the start of a changed project, and an array with files
    #[command(after_help = files::EXAMPLES)]
    Files(files::FilesWorkload),
    /// Measure what a sandbox, an image and a list of hosts add to a job, and the proxy to a download
    #[command(after_help = sandbox::EXAMPLES)]
    Sandbox(sandbox::SandboxWorkload),
    /// Measure what a large workspace adds to a job that changes one file
    #[command(after_help = workspace::EXAMPLES)]
    Workspace(workspace::WorkspaceWorkload),
    /// Measure a cluster with a thousand light nodes, which simulate their jobs: leases, lists, tasks and files
    #[command(after_help = nodes::EXAMPLES)]
    Nodes(nodes::NodesWorkload),
}

#[derive(Debug, Args)]
pub(crate) struct Process {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// Number of jobs, submitted in batches as fast as they are accepted
    #[arg(long, default_value_t = 10_000, value_parser = between::<u32>(1, 500_000))]
    #[arg(conflicts_with_all = ["in_flight", "rate"])]
    jobs: u32,
    #[command(flatten)]
    pacing: Pacing,
}

#[derive(Debug, Args)]
pub(crate) struct Keys {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// Number of calls
    #[arg(long, default_value_t = 100_000, value_parser = between::<u32>(10, 10_000_000))]
    calls: u32,
    /// Number of keys
    #[arg(long, default_value_t = 10_000, value_parser = between::<u32>(1, 1_000_000))]
    keys: u32,
    /// Number of calls at once
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = between::<u32>(1, 4096))]
    in_flight: u32,
}

#[derive(Debug, Args)]
pub(crate) struct Chain {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// Number of steps
    #[arg(long, default_value_t = 1_000, value_parser = between::<u32>(2, 2_000))]
    steps: u32,
}

#[derive(Debug, Args)]
pub(crate) struct Array {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// Number of tasks
    #[arg(long, default_value_t = 100_000, value_parser = between::<u32>(1, 1_000_000))]
    tasks: u32,
    /// How many times to kill and restart the leader meanwhile
    #[arg(long, default_value_t = 0, value_parser = between::<u32>(0, 100))]
    kills: u32,
    /// Slots of each node; with few slots, nodes spend most of the time waiting for the next short task
    #[arg(long, default_value_t = 32, value_parser = between::<u32>(1, 160))]
    slots: u32,
}

#[derive(Debug, Args)]
pub(crate) struct Idle {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// Number of additional nodes, which run jobs but do not hold the ledger
    #[arg(long, default_value_t = 0, value_parser = between::<u8>(0, 200))]
    workers: u8,
    /// Seconds to measure, after the idle minute
    #[arg(long, default_value_t = 30, value_parser = between::<u32>(1, 3600))]
    seconds: u32,
}

#[derive(Debug, Args)]
pub(crate) struct Schedules {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// Number of schedules that are not due
    #[arg(long, default_value_t = 100_000, value_parser = between::<u32>(100, 200_000))]
    idle: u32,
    /// Number of schedules that are due in the same second
    #[arg(long, default_value_t = 10_000, value_parser = between::<u32>(1, 50_000))]
    due: u32,
    /// Seconds to measure the idle nodes, after a pause of the same length
    #[arg(long, default_value_t = 30, value_parser = between::<u32>(1, 3600))]
    seconds: u32,
}

impl BenchCommand {
    fn place(&self) -> &BenchClusterFlags {
        match self {
            Self::Noop(arguments) | Self::Wait(arguments) => &arguments.place,
            Self::Echo(arguments) => &arguments.paced.place,
            Self::Keys(arguments) => &arguments.place,
            Self::Steps(arguments) => &arguments.place,
            Self::Process(arguments) => &arguments.place,
            Self::Array(arguments) => &arguments.place,
            Self::Cancel(arguments) => &arguments.place,
            Self::Growth(arguments) => &arguments.place,
            Self::Idle(arguments) => &arguments.place,
            Self::Schedules(arguments) => &arguments.place,
            Self::Sessions(arguments) => &arguments.place,
            Self::Files(arguments) => &arguments.place,
            Self::Sandbox(arguments) => &arguments.place,
            Self::Workspace(arguments) => &arguments.place,
            Self::Nodes(arguments) => &arguments.place,
        }
    }

    fn settings(&self, program: &Path) -> Settings {
        let mut settings = self.place().settings(Some(program));
        let mut overrides = Vec::new();
        match self {
            Self::Idle(arguments) => settings.nodes += usize::from(arguments.workers),
            Self::Files(_) => settings.nodes += files::WORKERS,
            Self::Growth(_) => overrides = growth::overrides(),
            Self::Sandbox(_) => overrides = sandbox::overrides(),
            Self::Array(arguments) => settings.slots = Some(arguments.slots),
            Self::Sessions(arguments) => settings.slots = Some(arguments.sessions + 1),
            _ => {}
        }
        // The user's keys come last, so that they count.
        overrides.append(&mut settings.overrides);
        Settings { overrides, ..settings }
    }

    fn floor(&self) -> Result<Floor, Fault> {
        Ok(match self {
            Self::Process(_) | Self::Array(_) | Self::Idle(_) | Self::Sandbox(_) => {
                Floor::new("spawn", "without a cluster: /bin/true in two threads", || spawn::measure(LASTS))
            }
            Self::Files(terms) => {
                let directory = terms.place.directory()?;
                let mebibytes = terms.mebibytes();
                let copies = terms.place.nodes;
                let words = "without a cluster: hash, write and sync a copy for each voter";
                Floor::new("copies", words, move || files::content::floor(&directory, mebibytes, copies))
            }
            _ => Floor::fdatasync(self.place().directory()?),
        })
    }
}

pub(crate) async fn run(command: &BenchCommand, program: &Path, output: &Output) -> Result<Exit, Fault> {
    if matches!(command, BenchCommand::Nodes(terms) if terms.host) {
        return nodes::host::run().await;
    }
    let work = async |cluster: &mut LocalCluster, since: Stopwatch| measure(cluster, since, command, output).await;
    beside_floor(command.settings(program), &command.floor()?, output, work).await
}

async fn measure(
    cluster: &mut LocalCluster,
    since: Stopwatch,
    command: &BenchCommand,
    output: &Output,
) -> Result<Measured, Fault> {
    match command {
        BenchCommand::Noop(Paced { pacing, .. }) => calls::noop(cluster, pacing, output).await,
        BenchCommand::Echo(terms) => echo::measure(cluster, terms, output).await,
        BenchCommand::Wait(Paced { pacing, .. }) => calls::wait(cluster, pacing, output).await,
        BenchCommand::Keys(Keys { calls, keys, in_flight, .. }) => {
            let terms = agents::KeysWorkload { calls: *calls, keys: *keys, in_flight: *in_flight };
            agents::keys(cluster, terms, output).await
        }
        BenchCommand::Steps(Chain { steps, .. }) => agents::steps(cluster, *steps).await,
        BenchCommand::Process(Process { jobs, pacing, .. }) => process::measure(cluster, *jobs, pacing, output).await,
        BenchCommand::Array(Array { tasks, kills, .. }) => array::measure(cluster, *tasks, *kills, output).await,
        BenchCommand::Cancel(terms) => cancel::measure(cluster, terms, output).await,
        BenchCommand::Idle(Idle { seconds, .. }) => idle::measure(cluster, since, *seconds, output).await,
        BenchCommand::Growth(terms) => growth::measure(cluster, terms, output).await,
        BenchCommand::Files(terms) => files::measure(cluster, terms, output).await,
        BenchCommand::Sandbox(terms) => sandbox::measure(cluster, terms).await,
        BenchCommand::Workspace(terms) => workspace::measure(cluster, terms, output).await,
        BenchCommand::Nodes(terms) => nodes::measure(cluster, terms, output).await,
        BenchCommand::Sessions(terms) => sessions::measure(cluster, terms).await,
        BenchCommand::Schedules(terms) => schedules::measure(cluster, terms, output).await,
    }
}
