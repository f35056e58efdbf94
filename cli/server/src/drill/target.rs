//! The cluster that a drill runs on: its own, or the running dev cluster.

use std::path::Path;
use std::time::Duration;

use quorla_client::clock::Stopwatch;
use quorla_client::{Options, Profile, profile::DEV_PROFILE};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use rustix::process::Signal;

use super::harm::Harm;
use crate::local::{CUT_OFF, Control, LocalCluster};

const RESTART_TIMEOUT: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

pub(crate) enum Target<'a> {
    /// Started by this process.
    Own(&'a mut LocalCluster),
    /// Started by `quorla dev`.
    Dev(Box<DevTarget>),
}

pub(crate) struct DevTarget {
    control: Control,
    options: Options,
    down: Option<Down>,
}

/// A node that the drill has yet to restart or resume.
enum Down {
    Killed { name: String, pid: u32 },
    Frozen { name: String },
}

impl Target<'_> {
    /// The dev cluster of a profile.
    pub(super) fn dev(name: &str, profile: &Profile, harm: Harm) -> Result<Self, Fault> {
        let Some(path) = &profile.control else {
            let attempt = harm.attempt();
            let message = format!(
                "{attempt}: the profile {name} is not that of a dev cluster, and drills run only on dev clusters"
            );
            return Err(Fault::usage(message).hint(format!("Use --profile {DEV_PROFILE}, or: quorla demo")));
        };
        let control = Control::read(path)?;
        Ok(Self::Dev(Box::new(DevTarget { control, options: Options::from(profile), down: None })))
    }

    pub(super) fn names(&self) -> Vec<String> {
        match self {
            Self::Own(cluster) => cluster.nodes().iter().map(|node| node.name.clone()).collect(),
            Self::Dev(dev) => dev.control.nodes.iter().map(|node| node.name.clone()).collect(),
        }
    }

    pub(super) fn options(&self) -> Options {
        match self {
            Self::Own(cluster) => cluster.options(),
            Self::Dev(dev) => dev.options.clone(),
        }
    }

    /// The address of one node. `None` if it does not run.
    pub(super) fn address(&self, name: &str) -> Option<String> {
        match self {
            Self::Own(cluster) => {
                let position = cluster.position(name)?;
                cluster.nodes()[position].ready().map(|ready| ready.quic.clone())
            }
            Self::Dev(dev) => dev.control.ready(name).map(|ready| ready.quic),
        }
    }

    pub(super) async fn hurt(&mut self, harm: Harm, name: &str) -> Result<(), Fault> {
        match (self, harm) {
            (Self::Own(cluster), _) => {
                let position = position(cluster, name)?;
                let node = cluster.node(position);
                match harm {
                    Harm::Kill => node.kill().await,
                    Harm::Pause => node.freeze(),
                    Harm::Partition => node.cut_off(),
                }
            }
            (Self::Dev(dev), Harm::Kill) => {
                dev.down = Some(Down::Killed { name: name.to_owned(), pid: dev.control.send(name, Signal::KILL)? });
                Ok(())
            }
            (Self::Dev(dev), Harm::Pause) => {
                dev.control.send(name, Signal::STOP)?;
                dev.down = Some(Down::Frozen { name: name.to_owned() });
                Ok(())
            }
            (Self::Dev(dev), Harm::Partition) => dev.control.send(name, CUT_OFF).map(drop),
        }
    }

    /// Resumes a frozen node.
    pub(super) async fn thaw(&mut self, name: &str) -> Result<(), Fault> {
        match self {
            Self::Own(cluster) => {
                let position = position(cluster, name)?;
                cluster.node(position).thaw()
            }
            Self::Dev(dev) => dev.bring_back().await,
        }
    }

    /// Restarts a killed node, and waits until it is ready.
    pub(super) async fn restart(&mut self, name: &str) -> Result<(), Fault> {
        match self {
            Self::Own(cluster) => {
                let position = position(cluster, name)?;
                cluster.restart(position).await
            }
            Self::Dev(dev) => {
                dev.bring_back().await?;
                until(name, || dev.control.ready(name).is_some()).await
            }
        }
    }

    /// Restarts or resumes the node that an unfinished drill has left killed or frozen.
    pub(super) async fn restore(&mut self, output: &Output) -> Result<(), Fault> {
        let Self::Dev(dev) = self else { return Ok(()) };
        match &dev.down {
            Some(Down::Killed { name, .. }) => output.say(format!("the drill did not finish: restarting {name}")),
            Some(Down::Frozen { name }) => output.say(format!("the drill did not finish: resuming {name}")),
            None => {}
        }
        dev.bring_back().await
    }
}

impl DevTarget {
    /// Resumes the frozen node, or asks the dev process to restart the killed one. Does not wait until the node is ready.
    async fn bring_back(&mut self) -> Result<(), Fault> {
        if let Some(Down::Killed { name, pid }) = &self.down {
            // The dev process restarts only nodes whose exit status it has collected.
            until(name, || matches!(Path::new("/proc").join(pid.to_string()).try_exists(), Ok(false))).await?;
        }
        match self.down.take() {
            Some(Down::Killed { .. }) => self.control.restart_ended(),
            Some(Down::Frozen { name }) => self.control.send(&name, Signal::CONT).map(drop),
            None => Ok(()),
        }
    }
}

async fn until(name: &str, holds: impl Fn() -> bool) -> Result<(), Fault> {
    let since = Stopwatch::start();
    while !holds() {
        if since.elapsed() > RESTART_TIMEOUT {
            return Err(Fault::other(format!("start {name} again"), "it is not ready in time"));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Ok(())
}

fn position(cluster: &LocalCluster, name: &str) -> Result<usize, Fault> {
    cluster
        .position(name)
        .ok_or_else(|| Fault::other(format!("find the node {name}"), "it does not belong to this cluster"))
}
