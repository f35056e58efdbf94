//! Runs the nodes of `quorla dev` as child processes.

mod kept;
mod relay;

use std::path::Path;

use clap::Args;
use quorla_client::{Profile, Token, TokenRole, TokenTerms, profile};
use quorla_commands::dev::{self, Greeting, NODES_MAX, READY, Signposts, refuse_other_profile, refuse_second};
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_commands::session::Session;
use quorla_commands::starting::Starting;
use quorla_commands::stop::{Stop, listen};
use quorla_commands::token::terms_of;
use quorla_processes::environment::{PATH_DEFAULT, own_directory};
use tokio::io::AsyncReadExt as _;
use tokio::signal::unix::{Signal, SignalKind};

use crate::local::{Control, ControlledNode, LocalCluster, NodeEnd, NodeProcess, Ready, Settings, created_nodes};
use kept::Flags;
use relay::Relay;

pub(crate) type Dev = dev::Dev<RunnerFlags>;

/// What the program without the server passes to the one in its container.
#[derive(Debug, Args)]
pub(crate) struct RunnerFlags {
    /// Print only the token, and stop when standard input ends. Not all engines pass on signals
    #[arg(long, hide = true)]
    in_container: bool,
    /// Accept connections at the address FROM, and pass them to the port TO of loopback; repeatable
    #[arg(long = "relay", hide = true, requires = "in_container", value_name = "FROM=TO")]
    relays: Vec<Relay>,
}

impl RunnerFlags {
    /// Waits for the request to stop.
    async fn stopped(&self, stop: &mut Stop) {
        let mut stdin = tokio::io::stdin();
        tokio::select! {
            () = stop.asked() => {}
            _ = stdin.read_u8(), if self.in_container => {}
        }
    }
}

fn flags_of(arguments: &Dev) -> Flags {
    Flags {
        nodes: arguments.nodes,
        port: arguments.port,
        slots: arguments.slots,
        log_filter: arguments.log_filter.clone(),
        set: arguments.overrides.clone(),
    }
}

pub(crate) async fn run(arguments: &Dev, session: &Session, output: &Output) -> Result<Exit, Fault> {
    refuse_other_profile(session)?;
    let runner = &arguments.runner;
    let given = flags_of(arguments);
    let directory = arguments.data_dir.as_deref();
    let flags = match directory.filter(|_| !arguments.forget_settings) {
        Some(directory) => given.over(Flags::read(directory)?),
        None => given.clone(),
    };
    let nodes = flags.nodes.or_else(|| created_nodes(directory?)).unwrap_or(1).clamp(1, NODES_MAX);
    if let Some(voters) = arguments.voters.filter(|voters| *voters > nodes) {
        let message = format!("start a cluster: {voters} voters need at least {voters} nodes, not {nodes}");
        return Err(Fault::usage(message).hint(format!("Run again with --nodes {voters}, or leave out --voters.")));
    }
    let starting = Starting::begin()?;
    refuse_second()?;
    let mut stop = Stop::or_hangup()?;
    let restart = listen(SignalKind::user_defined1())?;
    if let Some(directory) = directory {
        tell_continued(directory, nodes, &flags.beyond(&given), output);
    }
    let ports = match flags.port {
        Some(first) => kept::ports_from(first, nodes)?,
        None => directory.map(|directory| kept::former_ports(directory, nodes, output)).unwrap_or_default(),
    };
    let settings = Settings {
        nodes: usize::from(nodes),
        directory: arguments.data_dir.clone(),
        slots: flags.slots,
        log_filter: flags.log_filter.clone().unwrap_or_else(|| "info".to_owned()),
        voters: arguments.voters.map(usize::from),
        overrides: flags.set.clone(),
        environment: vec![
            ("QUORLA__RESOURCES__PATH".to_owned(), path_of_jobs(&std::env::var("PATH").unwrap_or_default())),
            ("QUORLA__RESOURCES__TEAM_SEPARATION".to_owned(), "partial".to_owned()),
        ],
        ports,
        wants_cgroups: true,
        gateways: kept::gateways(flags.port, directory, nodes),
        ..Settings::default()
    };
    let Some(cluster) = LocalCluster::start_unless(settings, runner.stopped(&mut stop)).await? else {
        return Ok(Exit::INTERRUPTED);
    };
    if directory.is_some() {
        flags.write(cluster.directory())?;
    }
    let signposts = write_profile(&cluster)?;
    starting.done();
    let token = create_token(&cluster).await?;
    signposts.write_token(&token)?;
    if let Some(asked) = arguments.voters
        && let Some(kept) = cluster.other_voters()
    {
        output.say(format!(
            "--voters is ignored: this cluster's number of voters is {kept}; to change it, run: quorla cluster voters {asked}"
        ));
    }
    cluster.nodes().iter().for_each(|node| tell_start(node, "", output));
    if runner.in_container {
        runner.relays.iter().try_for_each(Relay::start)?;
        output.line(format_args!("{READY}{token}"))?;
    } else {
        greet(&cluster, &signposts, &token, output)?;
    }
    serve(cluster, signposts, runner, stop, restart, output).await
}

/// An active virtual environment comes first. The rest of the developer's `PATH` comes last, because the shims of
/// version managers fail with a job's `HOME`.
fn path_of_jobs(own: &str) -> String {
    let absolute = own.split(':').filter(|directory| directory.starts_with('/'));
    let (first, last): (Vec<_>, Vec<_>) = absolute.partition(|bin| Path::new(bin).join("../pyvenv.cfg").is_file());
    first.into_iter().chain([PATH_DEFAULT]).chain(own_directory()).chain(last).collect::<Vec<_>>().join(":")
}

async fn serve(
    mut cluster: LocalCluster,
    signposts: Signposts,
    runner: &RunnerFlags,
    mut stop: Stop,
    mut restart: Signal,
    output: &Output,
) -> Result<Exit, Fault> {
    let mut stopped = std::pin::pin!(runner.stopped(&mut stop));
    loop {
        tokio::select! {
            () = &mut stopped => break,
            end = cluster.next_end() => tell_end(&cluster, &end, runner, output),
            _ = restart.recv() => restart_ended(&mut cluster, output).await,
        }
    }
    drop(signposts);
    output.say(format!("stopping {}; running jobs get their kill signal, and a second to end", names(&cluster)));
    cluster.stop_telling(|left| output.say(format!("waiting for {} to end", left.join(", ")))).await.map(|()| Exit::OK)
}

/// Too few nodes get only a warning: the others may have been removed, and only the running cluster knows that.
fn tell_continued(directory: &Path, nodes: u8, kept: &[String], output: &Output) {
    let Some(created) = created_nodes(directory) else { return };
    output.say(format!("starting the existing cluster in {}, with its jobs", directory.display()));
    if !kept.is_empty() {
        output.say(format!("it keeps {}; --forget-settings drops that", kept.join(" ")));
    }
    if nodes < created {
        output.say(format!(
            "starting only {nodes} of its {created} nodes: this fails after a minute, unless the others were removed; \
             press Ctrl-C, and run again with --nodes {created}"
        ));
    }
}

fn tell_end(cluster: &LocalCluster, end: &NodeEnd, runner: &RunnerFlags, output: &Output) {
    let node = &cluster.nodes()[end.position];
    output.say(format!("{}: process {} ended: {}; its log: {}", node.name, end.pid, end.how, node.log.display()));
    // Outside of the container, this process id belongs to another process.
    let process = if runner.in_container { "PID_OF_QUORLA_DEV".to_owned() } else { std::process::id().to_string() };
    output.say(format!("start it again: kill -USR1 {process}"));
}

/// Starts the nodes that have ended, one by one. Reports the first one that does not start, and stops there.
async fn restart_ended(cluster: &mut LocalCluster, output: &Output) {
    loop {
        match cluster.restart_one_ended().await {
            Ok(Some(position)) => tell_start(&cluster.nodes()[position], " again", output),
            Ok(None) => return,
            Err(fault) => return output.fault(&fault),
        }
    }
}

fn tell_start(node: &NodeProcess, how: &str, output: &Output) {
    if let Some(ready) = node.ready() {
        let Ready { name, pid, quic, gateway, .. } = ready;
        output.say(format!("{name}: process {pid}{how}, quic {quic}, {}", ready.url()));
        if let Some(gateway) = gateway.as_ref().filter(|_| how.is_empty()) {
            output.say(format!("gateway of {name}: {gateway}"));
        }
        if let Some(warning) = ready.environment.as_ref().and_then(|found| found.closed_directory.as_ref()) {
            output.say(format!("warning: on {name}, {warning}"));
        }
    }
}

fn names(cluster: &LocalCluster) -> String {
    cluster.nodes().iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(", ")
}

fn write_profile(cluster: &LocalCluster) -> Result<Signposts, Fault> {
    let control = Control {
        pid: std::process::id(),
        nodes: cluster
            .nodes()
            .iter()
            .map(|node| ControlledNode { name: node.name.clone(), data_dir: node.data_dir.clone() })
            .collect(),
    };
    let control_path = cluster.nodes()[0].config.with_file_name("control.toml");
    control.write(&control_path)?;
    // With the addresses of all nodes, HTTP clients also continue when one is killed.
    let nodes = cluster.nodes().iter().filter_map(NodeProcess::ready);
    let http = nodes.map(Ready::url).collect::<Vec<_>>().join(",");
    let profile = Profile { http: Some(http), control: Some(control_path), ..cluster.profile() };
    Signposts::of_profile(&profile)
}

async fn create_token(cluster: &LocalCluster) -> Result<Token, Fault> {
    let name = Some(profile::DEV_PROFILE.to_owned());
    // If the directory is used again, the cluster still has the token of its last run, which is replaced.
    let terms = TokenTerms { name, replaces: true, ..terms_of(TokenRole::Admin, None) };
    Ok(cluster.client().await?.create_token(terms).await?.0)
}

fn greet(cluster: &LocalCluster, signposts: &Signposts, token: &Token, output: &Output) -> Result<(), Fault> {
    let greeting = Greeting {
        http: &cluster.profile().http.unwrap_or_default(),
        gateway: &cluster.nodes().iter().find_map(|node| node.ready()?.gateway.clone()).unwrap_or_default(),
        place: cluster.directory().display().to_string(),
        suggestion: if cluster.nodes().len() > 2 { "quorla drill kill-leader" } else { "quorla job list" },
    };
    greeting.print(token, &signposts.token, output)
}
