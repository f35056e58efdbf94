//! The options of a program: their declaration, their check, and whether steps inherit them.
//!
//! Specifications, messages between nodes and requests to the warden hold the struct as a whole. Each function here names
//! every field, so the compiler lists what a new one needs.

use serde::{Deserialize, Serialize};

use super::check::{self, ProgramFault};
use crate::files::{FilesDigest, FilesFrom, FilesRef, JobFiles, path_fault};
use crate::job::workspace::name_fault;
use crate::job::{AllowedHost, Function, ImageRef, Isolation, JobRequest, Limits, Network, WorkspaceFiles};
use crate::limits::{ALLOWED_FUNCTIONS_MAX, ALLOWED_HOSTS_MAX, JOB_FILES_MAX, SAVE_PATHS_MAX, SETS_REFERRED_MAX};
use crate::payload::Payload;

/// How a program is run. Each field that users set has the same name in [`JobRequest`] and in [`JobTerms`](crate::JobTerms).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProgramOptions {
    /// Limits that the kernel enforces.
    pub limits: Limits,
    /// The user that it runs as: a name of the node's `/etc/passwd`, or `uid:gid`. `None`: the node's default.
    pub run_as: Option<String>,
    /// File sets that are copied into its directory. If several have the same path, the last one wins.
    pub files: Vec<JobFiles>,
    /// Files and directories that are kept when an attempt ends, relative to its directory.
    pub save: Vec<String>,
    /// For an input that is too large for `stdin`: a file set that holds the input as its file `input`.
    pub large_input: Option<FilesDigest>,
    /// File sets that its input refers to. The cluster keeps them as long as the job.
    pub input_sets: Vec<FilesDigest>,
    /// Whether it runs in a sandbox. Also set if one of the next two needs that.
    pub sandbox: bool,
    /// The network that it can use.
    pub network: Network,
    /// The image whose files it sees in place of the node's.
    pub image: Option<Box<ImageRef>>,
    /// Whether it gets `OPENAI_BASE_URL` and `OPENAI_API_KEY` for the models of the cluster.
    pub openai: bool,
    /// Which of its `files` earlier steps of its run have saved. Only the cluster sets this.
    pub files_from: Vec<FilesFrom>,
    /// Whether it gets `ANTHROPIC_BASE_URL` and `ANTHROPIC_API_KEY` for the models of the cluster.
    pub anthropic: bool,
    /// With [`Network::Cluster`]: the hosts that it reaches through its node's proxy.
    pub hosts: Vec<AllowedHost>,
    /// With a limited token: the functions that it may call as steps.
    pub allow_functions: Vec<String>,
    /// The named file set in which it starts, and which it saves (R145).
    pub workspace: Option<String>,
    /// Whether its system calls are filtered. `None`: as [`Self::is_filtered`] says.
    pub seccomp: Option<bool>,
    /// Whether it is not told the due time or the event of its run (R160).
    pub ignore_trigger: bool,
    /// What its files do if its workspace exists (R162).
    pub workspace_files: Option<WorkspaceFiles>,
    /// How far it is trusted (R205). Only nodes set this. `None` for a call, and for a command under the rules of version 0.4 (R206).
    pub isolation: Option<Isolation>,
    /// Whether the node that has accepted it has found code on a node's disk among its arguments (R160).
    pub names_code_on_node: bool,
}

impl ProgramOptions {
    /// The options of a request.
    #[must_use]
    pub fn of(job: &JobRequest) -> Self {
        Self {
            limits: job.limits,
            run_as: job.run_as.clone(),
            files: job.files.clone(),
            save: job.save.clone(),
            large_input: job.large_input,
            input_sets: job.input_sets.clone(),
            sandbox: job.is_sandboxed(),
            network: job.network,
            image: job.image.clone(),
            openai: job.openai,
            anthropic: job.anthropic,
            workspace: job.workspace.clone(),
            files_from: Vec::new(),
            hosts: job.hosts.clone(),
            allow_functions: job.allow_functions.clone(),
            seccomp: job.seccomp,
            ignore_trigger: job.ignore_trigger,
            workspace_files: job.workspace_files,
            isolation: None,
            names_code_on_node: false,
        }
    }

    /// Checks every option. Clients and the ledger both call this, so its result for a released value must never change.
    ///
    /// # Errors
    /// The first fault found.
    pub fn check(&self) -> Result<(), ProgramFault> {
        let Self {
            limits,
            run_as,
            files,
            save,
            large_input: _,
            input_sets,
            sandbox,
            network,
            image,
            openai,
            anthropic,
            files_from: _,
            hosts,
            allow_functions,
            workspace,
            seccomp,
            ignore_trigger: _,
            workspace_files: _,
            isolation: _,
            names_code_on_node: _,
        } = self;
        let may_call = self.has_limited_token() && *network != Network::None;
        if (!network.has_proxy() && !hosts.is_empty()) || (!may_call && !allow_functions.is_empty()) {
            let why = "it has hosts or `allow_functions`, and so needs a sandbox with the network `cluster` or a list of hosts";
            return Err(ProgramFault::SandboxIsInvalid(why));
        }
        if *openai && *network == Network::None {
            return Err(ProgramFault::SandboxIsInvalid("it has `openai`, but no network to reach models"));
        }
        if *anthropic && *network == Network::None {
            return Err(ProgramFault::SandboxIsInvalid("it has `anthropic`, but no network to reach models"));
        }
        if !sandbox && (image.is_some() || *network != Network::Host) {
            return Err(ProgramFault::SandboxIsInvalid("it has an image or no network, and no sandbox"));
        }
        if !sandbox && *seccomp == Some(true) {
            return Err(ProgramFault::SandboxIsInvalid("it has `seccomp`, and no sandbox"));
        }
        check::limits(limits)?;
        let counts = [
            ("files", files.len(), JOB_FILES_MAX),
            ("save", save.len(), SAVE_PATHS_MAX),
            ("input_sets", input_sets.len(), SETS_REFERRED_MAX),
            ("network", hosts.len(), ALLOWED_HOSTS_MAX),
            ("allow_functions", allow_functions.len(), ALLOWED_FUNCTIONS_MAX),
        ];
        let too_many = counts.into_iter().find(|(_, count, max)| count > max);
        let fault = too_many
            .map(|(field, count, max)| format!("{field} has {count} items, at most {max} are accepted"))
            .or_else(|| files.iter().find_map(|files| path_fault("files", files.under.as_deref()?)))
            .or_else(|| save.iter().find_map(|path| path_fault("save", path)))
            .or_else(|| allow_functions.iter().find_map(|name| Function::named(name).fault()))
            .or_else(|| name_fault(workspace.as_deref()?));
        if let Some(fault) = fault {
            return Err(ProgramFault::FilesAreInvalid(fault));
        }
        run_as.as_deref().map_or(Ok(()), check::user)
    }

    /// Checks the options about files and the sandbox against the other parts of the program.
    ///
    /// # Errors
    /// When they contradict each other.
    pub fn check_beside(&self, working_directory: Option<&str>, stdin: &Payload) -> Result<(), ProgramFault> {
        if self.sandbox && working_directory.is_some() {
            self.check_directory_in_sandbox()?;
        }
        let fault = if !self.files.is_empty() && working_directory.is_some() {
            "it has files and a working_directory, but files are only copied into a fresh directory"
        } else if self.workspace.is_some() && working_directory.is_some() {
            "it has a workspace and a working_directory, but it starts in its workspace"
        } else if self.large_input.is_some() && !stdin.is_empty() {
            "it has both stdin and large_input"
        } else {
            return Ok(());
        };
        Err(ProgramFault::FilesAreInvalid(fault.to_owned()))
    }

    /// R78: a directory of the node could hold its keys, or the files of other jobs. So the path is one in the image.
    const fn check_directory_in_sandbox(&self) -> Result<(), ProgramFault> {
        let why = match self.image {
            None => "it has a working_directory, but a sandbox sees no directory of the node; give it files instead",
            Some(_) if !self.save.is_empty() => "its working_directory is one of its image, which can't be saved",
            Some(_) => return Ok(()),
        };
        Err(ProgramFault::SandboxIsInvalid(why))
    }

    /// Whether its directory has files when it starts.
    #[must_use]
    pub const fn starts_with_files(&self) -> bool {
        !self.files.is_empty() || self.workspace.is_some()
    }

    /// Every file set that they refer to, with joined ones taken apart.
    pub fn sets(&self) -> impl Iterator<Item = FilesRef> + '_ {
        let inputs = self.large_input.iter().chain(&self.input_sets).map(|digest| FilesRef::Digest(*digest));
        let files = self.files.iter().flat_map(|files| match &files.set {
            FilesRef::Joined(digests) => digests.iter().copied().map(FilesRef::Digest).collect(),
            set => vec![set.clone()],
        });
        let removed = self.files_from.iter().flat_map(|from| &from.removed).copied().map(FilesRef::Digest);
        files.chain(removed).chain(inputs).chain(self.image.as_deref().map(ImageRef::set))
    }

    /// Its `files_from` for a step with these files, among which are the inherited ones.
    #[must_use]
    pub fn files_from_in(&self, files: &[JobFiles]) -> Vec<FilesFrom> {
        let moved = |layer: &u32| {
            let set = self.files.get(*layer as usize)?;
            let is_in_place = files.get(*layer as usize) == Some(set);
            if is_in_place { Some(*layer) } else { u32::try_from(files.iter().position(|other| other == set)?).ok() }
        };
        let inherited = |from: &FilesFrom| {
            let builds_on = from.builds_on.iter().filter_map(moved).collect();
            Some(FilesFrom { layer: moved(&from.layer)?, builds_on, ..from.clone() })
        };
        self.files_from.iter().filter_map(inherited).collect()
    }

    /// Fills in what a step leaves out from these options, which are those of the job that requests it.
    pub fn pass_to_step(self, step: &mut JobRequest) {
        let seccomp = self.seccomp_in_effect();
        let has_limited_token = self.has_limited_token();
        let Self {
            limits: _,
            run_as,
            files,
            save: _,
            large_input: _,
            input_sets: _,
            sandbox,
            network,
            image,
            openai,
            anthropic,
            files_from: _,
            hosts,
            allow_functions,
            workspace: _,
            seccomp: _,
            ignore_trigger: _,
            workspace_files: _,
            isolation: _,
            names_code_on_node: _,
        } = self;
        // Like secrets, functions are not for a step that asks for a sandbox itself.
        if has_limited_token && !step.is_sandboxed() {
            step.allow_functions = allow_functions;
        }
        // R79: `host` is also what a step has that names no network.
        if network.has_proxy() && step.network == Network::Host {
            step.network = network;
            step.hosts = hosts;
        } else if network == Network::Public && !step.hosts.is_empty() {
            step.network = network;
        }
        if step.working_directory.is_none() {
            // Its own sets are laid over the inherited ones.
            let inherited: Vec<JobFiles> = files.into_iter().filter(|files| !step.files.contains(files)).collect();
            step.files.splice(0..0, inherited);
        }
        step.run_as = step.run_as.take().or(run_as);
        // R79: no step leaves the sandbox. A job without a network requests no steps.
        step.sandbox |= sandbox;
        // R128: nor does it leave the filter.
        step.seccomp = seccomp.max(step.seccomp);
        step.image = step.image.take().or(image);
        step.openai |= openai && step.network != Network::None;
        step.anthropic |= anthropic && step.network != Network::None;
    }

    /// The name of the first option that is set, and that a call of a function can't have.
    pub(crate) fn only_for_commands(&self) -> Option<&'static str> {
        let Self {
            limits,
            run_as,
            files: _,
            save,
            large_input: _,
            input_sets: _,
            sandbox,
            network,
            image,
            openai,
            anthropic,
            files_from: _,
            hosts: _,
            allow_functions,
            workspace,
            seccomp,
            ignore_trigger: _,
            workspace_files: _,
            isolation: _,
            names_code_on_node: _,
        } = self;
        let options = [
            ("limits", *limits != Limits::default()),
            ("run_as", run_as.is_some()),
            ("save", !save.is_empty()),
            ("workspace", workspace.is_some()),
            ("image", image.is_some()),
            ("network", *network != Network::Host),
            ("seccomp", seccomp.is_some()),
            ("sandbox", *sandbox),
            ("openai", *openai),
            ("anthropic", *anthropic),
            ("allow_functions", !allow_functions.is_empty()),
        ];
        options.into_iter().find_map(|(name, is_set)| is_set.then_some(name))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::job::program::Program;
    use crate::view::JobTerms;

    fn job() -> JobRequest {
        let limits = Limits { open_files: Some(9), ..Limits::default() };
        JobRequest { limits, run_as: Some("web".into()), ..JobRequest::new(["true"]) }
    }

    #[test]
    fn each_option_keeps_its_name_and_value_from_the_request_to_the_terms() {
        let program = Program::take_from(&mut job());
        let Value::Object(options) = json!(program.options) else { panic!("options are an object in JSON") };
        let request = json!(job());
        let terms = json!(JobTerms::from(program));
        let not_of_users = ["files_from", "hosts", "isolation", "names_code_on_node"];
        for (name, value) in options.iter().filter(|(name, _)| !not_of_users.contains(&name.as_str())) {
            assert_eq!(request.get(name), Some(value), "{name} in the request");
            assert_eq!(terms.get(name), Some(value), "{name} in the terms");
        }
    }

    #[test]
    fn a_step_inherits_the_user_unless_it_names_one_and_inherits_no_limits() {
        for (own, expected) in [(None, "web"), (Some("db"), "db")] {
            let mut step = JobRequest { run_as: own.map(Into::into), ..JobRequest::new(["true"]) };
            ProgramOptions::of(&job()).pass_to_step(&mut step);
            assert_eq!(step, JobRequest { run_as: Some(expected.into()), ..JobRequest::new(["true"]) });
        }
    }
}
