//! Runs `quorla dev` in a container, with Docker or podman, and logs in to it.
//!
//! Only TCP ports are published, on loopback, and with the numbers that the nodes have inside. The cluster stops when its standard
//! input ends, so also if this process is killed. Signals would not do: podman on macOS does not pass all of them on.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use clap::Args;
use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::clock::wall_ms;
use quorla_client::{Client, Options, Profile, Token};
use quorla_commands::dev::{
    self, GATEWAY_OFFSET, Greeting, NODES_MAX, READY, Signposts, refuse_other_profile, refuse_second,
};
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_commands::session::Session;
use quorla_commands::starting::Starting;
use quorla_commands::stop::{Stop, listen};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, ChildStdout, Command};
use tokio::signal::unix::SignalKind;
use tokio::time::timeout;

/// A release names its registry when it is built. Otherwise it is the name that `make image` gives.
const IMAGE: &str = match option_env!("QUORLA_DEV_IMAGE_DEFAULT") {
    Some(image) => image,
    None => concat!("localhost/quorla:", env!("CARGO_PKG_VERSION"), "-dev"),
};
const ENGINES: [&str; 2] = ["docker", "podman"];
/// Docker Desktop takes a while to answer after it has been idle.
const ENGINE_ANSWERS_WITHIN: Duration = Duration::from_secs(30);
/// After this time, the container is removed by force.
const STOPS_WITHIN: Duration = Duration::from_secs(20);
/// The image's volume.
const VOLUME: &str = "/var/lib/quorla";
/// The first of the container's ports that are published. Each node has two.
const RELAYS_FROM: u16 = 80;
/// Where free ports are looked for: below those that systems give to outgoing connections.
const PORTS_FROM: u16 = 20_000;
const PORTS: u16 = 10_000;

pub(crate) type Dev = dev::Dev<RunnerFlags>;

#[derive(Debug, Args)]
#[command(next_help_heading = "Container (this program runs the cluster in one)")]
pub(crate) struct RunnerFlags {
    /// Image with the same version of Quorla, and with the programs that your jobs need
    #[arg(long, env = "QUORLA_DEV_IMAGE", default_value = IMAGE, value_name = "IMAGE")]
    image: String,
    /// Program that runs the container [default: docker, or else podman]
    #[arg(long, env = "QUORLA_DEV_ENGINE", value_name = "PROGRAM")]
    engine: Option<String>,
    /// Run a privileged container, which sandboxes and images of jobs need
    #[arg(long)]
    privileged: bool,
}

/// What `--data-dir` holds. The data is in a volume: a shared directory of macOS would be slow, and ignore the case of names.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Kept {
    volume: Option<String>,
    nodes: u8,
    port: u16,
}

/// The engine's process for a container.
struct Container {
    engine: String,
    name: String,
    child: Child,
    is_ready: bool,
}

pub(crate) async fn run(arguments: &Dev, session: &Session, output: &Output) -> Result<Exit, Fault> {
    refuse_other_profile(session)?;
    let starting = Starting::begin()?;
    refuse_second()?;
    let engine = find_engine(arguments.runner.engine.as_deref()).await?;
    let kept = Kept::of(arguments, output)?;
    let mut stop = Stop::or_hangup()?;
    let mut container = Container::start(engine, arguments, &kept)?;
    let served = tokio::select! {
        served = container.serve(arguments, &kept, starting, output) => served,
        () = stop.asked() => Ok(Exit::OK),
    };
    container.stop().await;
    served
}

/// A client alone is not enough: its daemon or virtual machine must run.
async fn find_engine(named: Option<&str>) -> Result<String, Fault> {
    let mut details = Vec::new();
    for engine in named.map_or_else(|| ENGINES.to_vec(), |named| vec![named]) {
        let asking = Command::new(engine).args(["ps", "--quiet"]).stdin(Stdio::null()).kill_on_drop(true).output();
        let why = match timeout(ENGINE_ANSWERS_WITHIN, asking).await {
            Ok(Ok(answer)) if answer.status.success() => return Ok(engine.to_owned()),
            Ok(Ok(answer)) => String::from_utf8_lossy(&answer.stderr).split_whitespace().collect::<Vec<_>>().join(" "),
            Ok(Err(error)) if error.kind() == ErrorKind::NotFound => "it is not installed".to_owned(),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("it has not answered in {} s", ENGINE_ANSWERS_WITHIN.as_secs()),
        };
        details.push(format!("{engine}: {why}"));
    }
    let fault =
        Fault::other("start a dev cluster", "this program runs it in a container, and no engine for that works");
    let hint = "Start Docker, or run `podman machine start`. To use an existing cluster: quorla login";
    Err(Fault { details, ..fault.hint(hint) })
}

impl Kept {
    /// The flags, or else what the last run in this directory had.
    fn of(arguments: &Dev, output: &Output) -> Result<Self, Fault> {
        let file = arguments.data_dir.as_ref().map(|directory| directory.join("container.toml"));
        let earlier = file.as_deref().map(Self::read).transpose()?.unwrap_or_default();
        let nodes = arguments.nodes.unwrap_or(earlier.nodes).clamp(1, NODES_MAX);
        let port = match arguments.port {
            Some(port) => check_free(port, nodes).map(|()| port)?,
            None => free_port(earlier.port, nodes)?,
        };
        if port != earlier.port && earlier.port != 0 && arguments.port.is_none() {
            output.say(format!("the cluster gets new ports, because those from {} on are in use", earlier.port));
        }
        let Some(file) = file else { return Ok(Self { volume: None, nodes, port }) };
        let volume = earlier.volume.unwrap_or_else(|| format!("quorla-dev-{:x}-{}", wall_ms(), std::process::id()));
        output.say(format!("the cluster's data is in the volume {volume}, which stays if you remove the directory"));
        let kept = Self { volume: Some(volume), nodes, port };
        let text = toml::to_string(&kept).expect("numbers and texts are TOML");
        let written = std::fs::create_dir_all(file.with_file_name("")).and_then(|()| std::fs::write(&file, text));
        written.map(|()| kept).map_err(|error| Fault::other(format!("write {}", file.display()), error))
    }

    fn read(file: &Path) -> Result<Self, Fault> {
        let failed = |reason: String| Fault::other(format!("read {}", file.display()), reason);
        match bounded::read_text(file, SETTINGS_BYTES_MAX) {
            Ok(text) => toml::from_str(&text).map_err(|error| failed(error.message().to_owned())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(failed(error.to_string())),
        }
    }
}

/// The ports of the nodes and of their gateways. `None` if there is no room for them.
fn ports(first: u16, nodes: u8) -> Option<Vec<u16>> {
    (0..u16::from(nodes)).flat_map(|node| [node, node + GATEWAY_OFFSET]).map(|above| first.checked_add(above)).collect()
}

fn check_free(first: u16, nodes: u8) -> Result<(), Fault> {
    let too_high =
        || Fault::usage(format!("start a cluster: {nodes} nodes and their gateways do not fit above port {first}"));
    ports(first, nodes).ok_or_else(too_high)?.into_iter().try_for_each(|port| {
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map(drop).map_err(|error| {
            Fault::new(Exit::CONFLICT, "port_in_use", format!("start a cluster: use port {port}: {error}"))
                .hint("Stop the program that has it, or choose another one with --port.")
        })
    })
}

/// The earlier port, if there is one. The search begins elsewhere for each process, because tests start several clusters at once.
fn free_port(earlier: u16, nodes: u8) -> Result<u16, Fault> {
    let start = u16::try_from(std::process::id().wrapping_mul(NODES_MAX.into()) % u32::from(PORTS)).unwrap_or(0);
    let others = (start..start + PORTS).map(|offset| PORTS_FROM + offset % PORTS);
    let mut all = Some(earlier).filter(|port| *port != 0).into_iter().chain(others);
    all.find(|port| check_free(*port, nodes).is_ok())
        .ok_or_else(|| Fault::other("start a cluster", "no port is free").hint("Choose one with --port."))
}

/// The arguments of the engine.
fn run_arguments(name: &str, arguments: &Dev, kept: &Kept) -> Vec<String> {
    let mut outer = vec![format!("--name={name}")];
    let mut inner =
        vec![format!("--data-dir={VOLUME}/dev"), format!("--nodes={}", kept.nodes), format!("--port={}", kept.port)];
    for (port, relay) in ports(kept.port, kept.nodes).into_iter().flatten().zip(RELAYS_FROM..) {
        outer.push(format!("--publish=127.0.0.1:{port}:{relay}"));
        inner.push(format!("--relay=0.0.0.0:{relay}={port}"));
    }
    outer.extend(kept.volume.iter().map(|volume| format!("--volume={volume}:{VOLUME}")));
    outer.extend(arguments.runner.privileged.then(|| "--privileged".to_owned()));
    inner.extend(arguments.slots.map(|slots| format!("--slots={slots}")));
    inner.extend(arguments.voters.map(|voters| format!("--voters={voters}")));
    inner.extend(arguments.log_filter.iter().map(|filter| format!("--log-filter={filter}")));
    inner.extend(arguments.overrides.iter().map(|(key, value)| format!("--set={key}={value}")));
    inner.extend(arguments.forget_settings.then(|| "--forget-settings".to_owned()));
    let run = ["run", "--rm", "--interactive"].map(str::to_owned);
    let command = [arguments.runner.image.as_str(), "dev", "--in-container"].map(str::to_owned);
    run.into_iter().chain(outer).chain(command).chain(inner).collect()
}

impl Container {
    /// The engine has a process group of its own, so that Ctrl-C does not end it before the cluster.
    fn start(engine: String, arguments: &Dev, kept: &Kept) -> Result<Self, Fault> {
        let name = format!("quorla-dev-{}", kept.port);
        let mut command = Command::new(&engine);
        command.args(run_arguments(&name, arguments, kept)).process_group(0);
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn();
        let child = child.map_err(|error| Fault::other(format!("start {engine}"), error))?;
        Ok(Self { engine, name, child, is_ready: false })
    }

    /// Logs in, and waits until the container ends.
    async fn serve(
        &mut self,
        arguments: &Dev,
        kept: &Kept,
        starting: Starting,
        output: &Output,
    ) -> Result<Exit, Fault> {
        let mut restart = listen(SignalKind::user_defined1())?;
        let mut stdout = BufReader::new(self.child.stdout.take().expect("it is piped"));
        let Some(token) = read_token(&mut stdout).await else {
            let attempted = format!("start a dev cluster from {} with {}", arguments.runner.image, self.engine);
            return Err(Fault::other(attempted, "it has ended, with the messages above").hint(format!(
                "If the image is missing, load the file of the release ({} load --input FILE), or name another with --image.",
                self.engine
            )));
        };
        self.is_ready = true;
        let urls: Vec<String> = (kept.port..).take(kept.nodes.into()).map(url).collect();
        let http = Some(urls.join(","));
        let pid = Some(std::process::id());
        let profile = Profile { addresses: urls, http, pid, ..Profile::of_token(token.clone()) };
        // An engine in a virtual machine opens the ports a moment after the container has started.
        Client::connect(Options::from(&profile)).await?;
        let signposts = Signposts::of_profile(&profile)?;
        signposts.write_token(&token)?;
        starting.done();
        let greeting = Greeting {
            http: &url(kept.port),
            gateway: &url(kept.port + GATEWAY_OFFSET),
            place: format!("the container {}", self.name),
            suggestion: "quorla job run --files . -- ls      the container has none of your files",
        };
        greeting.print(&token, &signposts.token, output)?;
        loop {
            tokio::select! {
                // `Child::wait` would close standard input.
                _ = read_token(&mut stdout) => return Err(Fault::other("run the dev cluster", "its container has ended")),
                _ = restart.recv() => self.order(&["kill", "--signal=USR1"]).await,
            }
        }
    }

    async fn stop(mut self) {
        drop(self.child.stdin.take());
        // Before that, the engine may still be downloading the image.
        let patience = if self.is_ready { STOPS_WITHIN } else { Duration::from_secs(1) };
        if timeout(patience, self.child.wait()).await.is_err() {
            self.child.kill().await.ok();
            self.order(&["rm", "--force", "--volumes"]).await;
        }
    }

    /// Runs a command of the engine for this container, which may not exist.
    async fn order(&self, words: &[&str]) {
        let mut command = Command::new(&self.engine);
        command.args(words).arg(&self.name).stdin(Stdio::null()).kill_on_drop(true);
        timeout(ENGINE_ANSWERS_WITHIN, command.output()).await.ok();
    }
}

/// `None` at the end of the output.
async fn read_token(stdout: &mut BufReader<ChildStdout>) -> Option<Token> {
    let mut lines = stdout.lines();
    loop {
        if let Some(token) = lines.next_line().await.ok()??.strip_prefix(READY) {
            return token.parse().ok();
        }
    }
}

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}
