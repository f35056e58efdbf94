//! How far a program is trusted (R205), and so which sandboxes get a filter of system calls and default limits (R128).
//!
//! Nodes apply both. The defaults are no constraints, so such a job also runs on a node without cgroups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::program::ProgramOptions;
use super::{JobRequest, Network};

/// How far a program is trusted. The cluster derives it from `sandbox`, `network` and `seccomp`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Isolation {
    /// It has asked for no sandbox, or only for an image. If it gets a sandbox, that has the filter.
    Trusted,
    /// It has the filter, default limits, no shared cache, a token for what it was given, and never the node's network.
    Untrusted,
    /// The same, but it has asked for the node's network.
    UntrustedOnHost,
}

impl ProgramOptions {
    /// Whether it has asked for a sandbox, or is a step of a job that has.
    #[must_use]
    pub const fn is_untrusted(&self) -> bool {
        matches!(self.isolation, Some(Isolation::Untrusted | Isolation::UntrustedOnHost))
    }

    /// Whether it has a sandbox with the weaker defaults of version 0.4 (R206).
    #[must_use]
    pub const fn has_old_sandbox(&self) -> bool {
        self.sandbox && self.isolation.is_none()
    }

    /// Its network once the ledger has accepted it, unless its team has a list of hosts.
    #[must_use]
    pub const fn network_in_effect(&self) -> Network {
        match (self.isolation, self.network) {
            (Some(Isolation::Untrusted), Network::Host) => Network::Cluster,
            (_, named) => named,
        }
    }

    /// Whether its token may name only what it was given (R79).
    #[must_use]
    pub const fn has_limited_token(&self) -> bool {
        self.is_untrusted() || self.network.has_proxy()
    }

    /// Whether it has limits on memory and processes, unless it names its own.
    #[must_use]
    pub const fn has_default_limits(&self) -> bool {
        let is_named = matches!(self.seccomp, Some(true)) || self.workspace.is_some();
        self.has_limited_token() || (self.has_old_sandbox() && is_named)
    }

    /// Whether its system calls are filtered.
    #[must_use]
    pub fn is_filtered(&self) -> bool {
        self.sandbox && self.is_filtered_in_sandbox()
    }

    /// The same if it runs in a sandbox, which its node may have added.
    #[must_use]
    pub fn is_filtered_in_sandbox(&self) -> bool {
        self.seccomp.unwrap_or_else(|| self.isolation.is_some() || self.has_default_limits())
    }

    /// The `seccomp` that has the same effect in any sandbox.
    pub(crate) fn seccomp_in_effect(&self) -> Option<bool> {
        self.seccomp.or_else(|| self.is_filtered().then_some(true))
    }

    /// Takes from these options of a job what a step of it doesn't get, and returns the isolation of that step (R207).
    pub fn withhold_from(&mut self, step: &JobRequest) -> Option<Isolation> {
        if self.isolation.is_none() || !step.is_untrusted() {
            return self.isolation;
        }
        self.files.clear();
        self.files_from.clear();
        self.openai = false;
        self.anthropic = false;
        // A job without the filter passes that on only to a step that turns it off too.
        self.seccomp = self.seccomp.filter(|is_on| *is_on || step.seccomp.is_some());
        if step.network == Network::Host && self.network.has_proxy() && !step.names_host_network {
            self.network = Network::Cluster;
            self.hosts.clear();
        }
        Some(step.isolation())
    }
}

impl JobRequest {
    /// Turns the filter of system calls on, which implies a sandbox, or off.
    #[must_use]
    pub const fn seccomp(mut self, is_on: bool) -> Self {
        self.seccomp = Some(is_on);
        self
    }

    /// Whether it asks for a sandbox by more than an image.
    #[must_use]
    pub const fn is_untrusted(&self) -> bool {
        self.sandbox || !matches!(self.network, Network::Host) || matches!(self.seccomp, Some(true))
    }

    /// How far it asks to be trusted.
    #[must_use]
    pub const fn isolation(&self) -> Isolation {
        match self.network {
            _ if !self.is_untrusted() => Isolation::Trusted,
            Network::Host if self.names_host_network => Isolation::UntrustedOnHost,
            _ => Isolation::Untrusted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FilesDigest, FilesRef, JobFiles};

    fn plain() -> JobRequest {
        JobRequest::new(["true"])
    }

    fn accepted(job: &JobRequest) -> ProgramOptions {
        ProgramOptions { isolation: Some(job.isolation()), ..ProgramOptions::of(job) }
    }

    #[test]
    fn a_sandbox_that_a_job_asks_for_gets_every_protection_and_an_image_only_the_filter() {
        let image = || plain().image("python:3.12".parse().unwrap());
        for (job, network, is_filtered, is_limited) in [
            (plain(), Network::Host, false, false),
            (plain().network(Network::Host), Network::Host, false, false),
            (image(), Network::Host, true, false),
            (image().seccomp(false), Network::Host, false, false),
            (image().sandbox(), Network::Cluster, true, true),
            (plain().sandbox(), Network::Cluster, true, true),
            (plain().seccomp(true), Network::Cluster, true, true),
            (plain().sandbox().seccomp(false), Network::Cluster, false, true),
            (plain().network(Network::Host).sandbox(), Network::Host, true, true),
            (plain().network(Network::None), Network::None, true, true),
            (plain().network(Network::Public), Network::Public, true, true),
        ] {
            let options = accepted(&job);
            assert_eq!((options.network_in_effect(), options.is_filtered()), (network, is_filtered), "{job:?}");
            assert_eq!([options.has_default_limits(), options.has_limited_token()], [is_limited; 2], "{job:?}");
        }
        assert!(accepted(&plain()).is_filtered_in_sandbox(), "its node or its team may add one");
    }

    #[test]
    fn a_job_from_before_version_5_keeps_its_network_filter_and_limits() {
        for (job, expected) in [
            (plain(), (false, false)),
            (plain().sandbox(), (false, false)),
            (plain().network(Network::None), (false, false)),
            (plain().seccomp(false), (false, false)),
            (plain().seccomp(true), (true, true)),
            (plain().network(Network::Cluster), (true, true)),
            (JobRequest { workspace: Some("a".into()), ..plain().sandbox() }, (true, true)),
            (plain().network(Network::Cluster).seccomp(false), (false, true)),
        ] {
            let options = ProgramOptions::of(&job);
            assert_eq!((options.is_filtered_in_sandbox(), options.has_default_limits()), expected, "{job:?}");
            assert_eq!(options.network_in_effect(), job.network);
        }
    }

    #[test]
    fn a_step_that_asks_for_a_sandbox_gets_only_what_it_names_unless_its_job_is_older() {
        let files = vec![JobFiles::from(FilesRef::Digest(FilesDigest([1; 32])))];
        let job = JobRequest { files, openai: true, ..plain().hosts(["a.example".parse().unwrap()]) };
        for (mut options, mut step, isolation, inherits) in [
            (accepted(&job), plain(), Some(Isolation::Untrusted), true),
            (accepted(&job), plain().sandbox(), Some(Isolation::Untrusted), false),
            (ProgramOptions::of(&job), plain().sandbox(), None, true),
        ] {
            assert_eq!(options.withhold_from(&step), isolation);
            options.pass_to_step(&mut step);
            assert_eq!([!step.files.is_empty(), !step.hosts.is_empty(), step.openai], [inherits; 3]);
            assert_eq!(step.network, Network::Cluster);
        }
    }

    #[test]
    fn a_step_can_add_the_filter_and_never_remove_it() {
        for (requester, step, expected) in [
            (plain().seccomp(true), plain(), Some(true)),
            (plain().seccomp(true), plain().seccomp(false), Some(true)),
            (plain().network(Network::Cluster), plain().seccomp(false), Some(true)),
            (plain().seccomp(false), plain().seccomp(true), Some(true)),
            (plain().seccomp(false), plain(), Some(false)),
            (plain().sandbox(), plain(), None),
        ] {
            let mut step = step;
            ProgramOptions::of(&requester).pass_to_step(&mut step);
            assert_eq!(step.seccomp, expected, "{requester:?}");
        }
    }
}
