//! `quorla-bench renewal`: puts load on a cluster whose certificates are valid for minutes only, until each was renewed
//! several times.

mod verdict;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use futures::future::try_join_all;
use quorla_cli::drill::probe::Probe;
use quorla_cli::local::{LocalCluster, Settings};
use quorla_cli::temporary_cluster;
use quorla_client::clock::{Stopwatch, wall_ms};
use quorla_client::{Client, JobRequest};
use quorla_commands::dev::NODES_MAX;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::{Output, span};
use quorla_commands::stop::Stop;
use quorla_definitions::value::span_ms;

use super::soak::Load;
use verdict::{CertificateHistory, Verdict};

const LOOK_EVERY: Duration = Duration::from_secs(1);
const TOLD_EVERY_MS: u64 = 60_000;
/// The shortest validity that a node accepts.
const LIFE_MS_MIN: u64 = 60_000;

/// Arguments of `quorla-bench renewal`.
#[derive(Debug, Args)]
pub(crate) struct Renewal {
    /// Minutes of load
    #[arg(long, default_value_t = 10, value_parser = between::<u32>(1, 10_080))]
    minutes: u32,
    /// How long each certificate is valid
    #[arg(long, default_value = "2m", value_parser = life_ms, value_name = "DURATION")]
    life: u64,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = between(1, NODES_MAX))]
    nodes: u8,
}

pub(crate) async fn run(arguments: &Renewal, program: &Path, output: &Output) -> Result<Exit, Fault> {
    let settings = Settings {
        nodes: usize::from(arguments.nodes),
        log_filter: "warn".to_owned(),
        certificate_life: Some(Duration::from_millis(arguments.life)),
        binary: Some(program.to_owned()),
        ..Settings::default()
    };
    let work = async |cluster: &mut LocalCluster| drill(cluster, arguments, output).await;
    let Some(verdict) = temporary_cluster::run(settings, &mut Stop::or_hangup()?, output, work).await? else {
        return Ok(Exit::INTERRUPTED);
    };
    output.document(&verdict.document())?;
    if verdict.holds() {
        output.say("verdict: every certificate was renewed, and no client noticed");
        return Ok(Exit::OK);
    }
    let attempted = "renew certificates under load: a check failed";
    Err(Fault::new(Exit::OTHER, "drill_failed", attempted).hint("See the rows marked FAILED."))
}

async fn drill(cluster: &LocalCluster, arguments: &Renewal, output: &Output) -> Result<Verdict, Fault> {
    output.say(format!("the certificates of this cluster are valid for {}", span(arguments.life)));
    let lasts = Duration::from_secs(60 * u64::from(arguments.minutes));
    // One client stays connected to each node. If its connection is dropped, it has to connect a second time.
    let pinned = cluster.addresses().into_iter().map(|address| Client::connect(cluster.options().pinned_to(address)));
    let pinned = try_join_all(pinned).await?;
    let observer = cluster.client().await?;
    let term = observer.status().await?.term;
    let probe = Probe::start(cluster.client().await?);
    let load = Load::start(cluster.options()).await?;
    let since = Stopwatch::start();
    let mut watched = BTreeMap::new();
    let mut told_ms = 0;
    let mut ticks = tokio::time::interval(LOOK_EVERY);
    while since.elapsed() < lasts {
        ticks.tick().await;
        look(cluster, &observer, &mut watched).await?;
        if since.elapsed_ms().saturating_sub(told_ms) >= TOLD_EVERY_MS {
            told_ms = since.elapsed_ms();
            let renewals: u64 = watched.values().map(|watched: &CertificateHistory| watched.renewals).sum();
            output.say(format!("{}: {renewals} renewals; {}", span(told_ms), load.told()));
        }
    }
    let outages = probe.stop().await?;
    let told = load.stop().await;
    // The clients that stayed connected must still get answers.
    for client in &pinned {
        client.submit(JobRequest::new(["true"])).await?;
    }
    Ok(Verdict {
        lasts_ms: since.elapsed_ms(),
        life_ms: arguments.life,
        watched,
        reconnects: pinned.iter().map(|client| client.connects().saturating_sub(1)).sum(),
        outages,
        told,
        elections: observer.status().await?.term.saturating_sub(term),
    })
}

/// Records each certificate that has changed since the last look, and how long the old one was still valid.
async fn look(
    cluster: &LocalCluster,
    observer: &Client,
    watched: &mut BTreeMap<String, CertificateHistory>,
) -> Result<(), Fault> {
    let now_ms = wall_ms();
    for node in observer.authority().await?.nodes {
        // A busy node may fail to answer once.
        if let Some(expires_ms) = node.expires_ms {
            watched.entry(node.node).or_default().note(expires_ms.to_string(), Some(expires_ms), now_ms);
        }
    }
    let cert = cluster.profile().cert.unwrap_or_default();
    let text =
        std::fs::read_to_string(&cert).map_err(|error| Fault::other(format!("read {}", cert.display()), error))?;
    watched.entry("client's file".to_owned()).or_default().note(text, None, now_ms);
    Ok(())
}

fn life_ms(text: &str) -> Result<u64, String> {
    let life_ms = span_ms(text)?;
    if life_ms < LIFE_MS_MIN { Err(format!("at least {}", span(LIFE_MS_MIN))) } else { Ok(life_ms) }
}
