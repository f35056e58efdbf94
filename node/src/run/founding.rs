//! Proposes the command that founds a cluster, and creates the node's `Trust`.

use quorla_consensus::{Consensus, Storage};
use quorla_ledger::{
    codec::{encode_command, raise_version},
    command::{COMMAND_VERSION, Command, FoundCluster},
    ids,
};
use quorla_node_base::{
    config::Config,
    identity::{Custody, Founding},
};
use quorla_node_network::{
    source::Source,
    trust::{JobTokens, Trust, TrustParts},
};

use super::{NodeError, cluster_of, network::Network};

impl Network {
    /// Proposes the founding command if its data is still in `keys/`: the cluster's first root certificate and its
    /// sealed key. That file is deleted as soon as the ledger has it. After a crash in between, the command is proposed
    /// again and the ledger refuses it.
    pub(super) async fn found_once(
        &self,
        config: &Config,
        consensus: &Consensus,
        storage: &Storage,
    ) -> Result<(), NodeError> {
        let failed = |reason: String| NodeError::Found { reason };
        let custody = Custody::beside(&config.transport.files);
        let certificate = self.credentials.ca.first().map(|der| der.to_vec()).unwrap_or_default();
        let Some(Founding { root, admin }) = custody.founding(&certificate)? else {
            let missing =
                "the sealed key of its CA is not in keys/ (founding-root.key): this node was not made to found one";
            return if consensus.is_new() { Err(failed(missing.to_owned())) } else { Ok(()) };
        };
        let command = Command::FoundCluster(FoundCluster {
            cluster: cluster_of(&self.credentials),
            root,
            admin,
            node: ids::NodeKey(self.own.key.0),
            storage: storage.identity().storage,
            voters: config.cluster.voters,
        });
        let mut command = encode_command(&command);
        // R59: a new cluster uses the newest version from the start.
        raise_version(&mut command, COMMAND_VERSION);
        consensus.found(command).await.map_err(|error| failed(error.to_string()))?;
        // With a key, it is encrypted before it takes any data.
        consensus.use_wanted_key().await.map_err(|error| failed(error.to_string()))?;
        Ok(custody.forget_founding()?)
    }

    /// Creates the part that keeps certificates, roots, revocations and tokens up to date.
    pub(super) fn trust(&self, config: &Config, ledger: &Source, jobs: JobTokens) -> Trust {
        Trust::new(TrustParts {
            endpoint: self.endpoint.clone(),
            transport: self.transport.clone(),
            ledger: ledger.clone(),
            files: config.transport.files.clone(),
            certificate_life: config.trust.certificate_life,
            readiness: self.readiness.clone(),
            jobs,
        })
    }
}
