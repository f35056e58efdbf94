//! The parts of a node that several concepts use. Each concept takes those that it needs when it is built.
//!
//! The modules below have the state that concepts share. They use no concept.

pub(super) mod archive;
pub(super) mod hosts;
pub(super) mod inspections;
pub(super) mod models;
pub(super) mod sightings;
pub(super) mod waiters;

use std::sync::Arc;

use quorla_actors::workers::Workers;
use quorla_consensus::Consensus;
use quorla_node_base::config::Config;
use quorla_node_data::{files::Files, guard::SubmitGate, output::Output};
use quorla_node_network::{gossip::Members, link::ClusterLink, terminal::AllTerminals, trust::Trust};
use tokio::sync::watch;

use crate::{About, handle::LedgerHandle, parts::models::ModelCatalog};

use self::{
    archive::ArchiveAccess, hosts::WorkerHosts, inspections::Inspections, sightings::Sightings, waiters::JobWaiters,
};

/// What the answers need from the rest of the node.
pub struct RouterParts {
    /// This node's replica of the ledger.
    pub consensus: Consensus,
    /// The live nodes.
    pub members: watch::Receiver<Members>,
    /// Asks other nodes about their processes.
    pub link: ClusterLink,
    /// The running attempts.
    pub attempts: Attempts,
    /// Refuses new jobs while the disks are nearly full.
    pub room: SubmitGate,
    /// Tokens, certificates and secrets.
    pub trust: Trust,
    /// This node's names and settings.
    pub about: About,
}

/// Access to the output, terminals and workers of running attempts.
#[derive(Clone)]
pub struct Attempts {
    /// Their output.
    pub output: Output,
    /// The file sets that they start in, and save.
    pub files: Files,
    /// The terminals of sessions.
    pub terminals: Arc<AllTerminals>,
    /// The workers that are connected here.
    pub workers: Workers,
    /// The nodes that the other workers are connected to.
    pub hosts: Arc<WorkerHosts>,
}

pub(crate) struct Parts {
    pub(crate) ledger: LedgerHandle,
    pub(crate) about: Arc<About>,
    pub(crate) trust: Trust,
    pub(crate) members: watch::Receiver<Members>,
    pub(crate) inspections: Arc<Inspections>,
    pub(crate) sightings: Arc<Sightings>,
    pub(crate) ended: Arc<JobWaiters>,
    pub(crate) output: Output,
    pub(crate) files: Files,
    pub(crate) terminals: Arc<AllTerminals>,
    pub(crate) workers: Workers,
    pub(crate) hosts: Arc<WorkerHosts>,
    pub(crate) models: Arc<ModelCatalog>,
    pub(crate) archive: Arc<ArchiveAccess>,
}

impl Parts {
    pub(crate) fn new(parts: RouterParts, config: &Config) -> Self {
        let RouterParts { consensus, members, link, attempts, room, trust, about } = parts;
        let Attempts { output, files, terminals, workers, hosts } = attempts;
        Self {
            ledger: LedgerHandle::new(consensus, room, about.key, members.clone()),
            models: Arc::new(ModelCatalog::new(link.providers().clone())),
            archive: Arc::new(ArchiveAccess::new(config, &about.cluster_id)),
            inspections: Arc::new(Inspections::new(about.key, link, members.clone())),
            sightings: Arc::default(),
            ended: Arc::default(),
            about: Arc::new(about),
            trust,
            members,
            output,
            files,
            terminals,
            workers,
            hosts,
        }
    }
}
