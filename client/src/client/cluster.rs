//! Calls about the cluster: nodes, status and the hashes that show that replicas agree.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::{
    ClusterStatus, ContentHash, ContentHashQuery, DrainNode, LabelNode, NodeDetail, NodeLabels, NodeQuery, NodeView,
    NodeWait, NodeWork, OpenQuestions, OverviewReply, OverviewRequest, Reply, Request, Stuck,
};

use super::{Client, call_for, patience::Patience};
use crate::error::Error;

/// The settings of a drain. If the node is draining already, settings that are left out keep their values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DrainTerms {
    /// Attempts that still run there after this many milliseconds are stopped, and run again elsewhere. `None`: they
    /// may finish.
    pub deadline_ms: Option<u64>,
    /// The reason, for people.
    pub reason: Option<String>,
    /// Whether the node is removed from the cluster once it is idle and its process has stopped.
    pub leaves: bool,
    /// Whether the cluster may continue with fewer voters if no node can replace a voter that leaves.
    pub shrinks: bool,
}

impl Client {
    /// The oldest questions that wait for a person.
    ///
    /// # Errors
    /// As [`Client::stuck`].
    pub async fn open_questions(&self) -> Result<OpenQuestions, Error> {
        let request = Request::Overview(OverviewRequest::Questions(self.read));
        match self.ask(&request, None).await? {
            Reply::Overview(OverviewReply::Questions(open)) => Ok(open),
            _ => Err(super::foreign(&request)),
        }
    }

    /// The jobs that can't continue until a person acts, grouped by reason.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn stuck(&self) -> Result<Stuck, Error> {
        let request = Request::Overview(OverviewRequest::Stuck(self.read));
        match self.ask(&request, None).await? {
            Reply::Overview(OverviewReply::Stuck(stuck)) => Ok(stuck),
            _ => Err(super::foreign(&request)),
        }
    }

    /// Every node.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn nodes(&self) -> Result<Vec<NodeView>, Error> {
        call_for!(self, Request::Nodes(self.read), None, Reply::Nodes)
    }

    /// The cluster as the node that this client is connected to sees it; works without a quorum.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when no node answers.
    pub async fn status(&self) -> Result<ClusterStatus, Error> {
        let status: Result<Box<ClusterStatus>, Error> = call_for!(self, Request::Status, None, Reply::Status);
        status.map(|status| *status)
    }

    /// Turns on the features of the nodes' version that need no request, such as saved output. After this, no node can go
    /// back to an older version. Repeating it changes nothing.
    ///
    /// # Errors
    /// [`Error::Refused`] with `denied` if the caller is not an administrator, and with `version_unsupported` while a
    /// node runs an older version.
    pub async fn finish_upgrade(&self) -> Result<ClusterStatus, Error> {
        let status: Result<Box<ClusterStatus>, Error> = call_for!(self, Request::FinishUpgrade, None, Reply::Status);
        status.map(|status| *status)
    }

    /// Drains a node: it gets no new work, and its running attempts continue. Returns those attempts.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such node; otherwise as for every mutating call.
    pub async fn drain_node(&self, node: &str, idempotency_key: Option<String>) -> Result<NodeWork, Error> {
        self.drain_node_on(node, DrainTerms::default(), idempotency_key).await
    }

    /// Drains a node with these settings. Returns its running attempts.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such node, with `node_votes` when a voter should leave and
    /// no node can replace it; otherwise as for every mutating call.
    pub async fn drain_node_on(
        &self,
        node: &str,
        terms: DrainTerms,
        idempotency_key: Option<String>,
    ) -> Result<NodeWork, Error> {
        let DrainTerms { deadline_ms, reason, leaves, shrinks } = terms;
        let request_id = self.draw_request_id();
        let node = node.to_owned();
        let draining = true;
        let asked = DrainNode { request_id, node, draining, idempotency_key, deadline_ms, reason, leaves, shrinks };
        self.ask_to_drain(asked).await
    }

    /// Ends the drain of a node, and cancels its leaving. Succeeds if it is not draining.
    ///
    /// # Errors
    /// As [`Client::drain_node`].
    pub async fn undrain_node(&self, node: &str, idempotency_key: Option<String>) -> Result<NodeWork, Error> {
        let request_id = self.draw_request_id();
        let node = node.to_owned();
        let draining = false;
        let deadline_ms = None;
        let reason = None;
        let leaves = false;
        let shrinks = false;
        let asked = DrainNode { request_id, node, draining, idempotency_key, deadline_ms, reason, leaves, shrinks };
        self.ask_to_drain(asked).await
    }

    /// One node with the first page of its running attempts; see [`Client::node_page`].
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such node.
    pub async fn node(&self, node: &str) -> Result<NodeDetail, Error> {
        self.node_page(node, None, None).await
    }

    /// One node with a page of its running attempts. `after` is `next` of the previous page.
    ///
    /// # Errors
    /// As [`Client::node`].
    pub async fn node_page(&self, node: &str, after: Option<u64>, limit: Option<u32>) -> Result<NodeDetail, Error> {
        let query = NodeQuery { node: node.to_owned(), after, limit, read: self.read };
        let detail: Result<Box<NodeDetail>, Error> = call_for!(self, Request::NodeInfo(query), None, Reply::Node);
        detail.map(|detail| *detail)
    }

    /// Sets and removes labels of a node. Returns its new labels.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such node, with `invalid_request` for a label that is the
    /// node's own; otherwise as for every mutating call.
    pub async fn label_node(
        &self,
        node: &str,
        set: BTreeMap<String, String>,
        remove: BTreeSet<String>,
        idempotency_key: Option<String>,
    ) -> Result<NodeLabels, Error> {
        let request_id = self.draw_request_id();
        let node = node.to_owned();
        let asked = LabelNode { request_id, node, set, remove, idempotency_key };
        call_for!(self, Request::LabelNode(asked), None, Reply::NodeLabels)
    }

    /// The attempts that run on a node.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such node.
    pub async fn node_work(&self, node: &str) -> Result<NodeWork, Error> {
        self.node_work_within(node, 0).await
    }

    /// Waits until nothing runs on a draining node, or for this many milliseconds.
    ///
    /// # Errors
    /// [`Error::NodeWaitTimedOut`] when the time is up; [`Error::NodeUndrained`] when it is given work again meanwhile;
    /// [`Error::Refused`] when there is no such node.
    pub async fn wait_for_drained(&self, node: &str, timeout_ms: Option<u64>) -> Result<NodeWork, Error> {
        let patience = Patience::new(timeout_ms);
        let timed_out = |attempts, timeout_ms| Error::NodeWaitTimedOut { node: node.to_owned(), attempts, timeout_ms };
        let mut attempts = None;
        loop {
            let asking = self.node_work_within(node, patience.round_ms());
            let work = patience.ask(asking).await.map_err(|timeout_ms| timed_out(attempts, timeout_ms))??;
            attempts = Some(work.attempts);
            if !work.draining {
                return Err(Error::NodeUndrained { node: node.to_owned() });
            }
            if work.attempts == 0 {
                return Ok(work);
            }
            if let Some(timeout_ms) = patience.passed() {
                return Err(timed_out(attempts, timeout_ms));
            }
        }
    }

    async fn node_work_within(&self, node: &str, timeout_ms: u64) -> Result<NodeWork, Error> {
        let wait = NodeWait { node: node.to_owned(), timeout_ms, read: self.read };
        call_for!(self, Request::WaitForNode(wait), None, Reply::NodeWork)
    }

    async fn ask_to_drain(&self, asked: DrainNode) -> Result<NodeWork, Error> {
        call_for!(self, Request::DrainNode(asked), None, Reply::NodeWork)
    }

    /// Makes every replica hash all its tables at one index, which is returned.
    ///
    /// # Errors
    /// As for every mutating call.
    pub async fn mark_content_hash(&self) -> Result<u64, Error> {
        let request = Request::MarkContentHash(self.draw_request_id());
        call_for!(self, request, None, Reply::ContentHashMarked)
    }

    /// The hash that the connected node computed for a mark; see [`crate::Options::pinned_to`].
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when the node has no hash of that index in time.
    pub async fn content_hash(&self, index: u64, timeout_ms: u64) -> Result<ContentHash, Error> {
        let query = ContentHashQuery { index, timeout_ms };
        call_for!(self, Request::ContentHash(query), None, Reply::ContentHash)
    }
}
