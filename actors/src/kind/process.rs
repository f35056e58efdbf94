//! Attempts as processes of the operating system, through the node's warden.
//!
//! Translates between the types of the ledger and those of the process agent. It decides nothing.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, PoisonError},
};

use futures::{FutureExt, future::BoxFuture};
use quorla_api::{ChosenResources, GPU, Network, SecretValue};
use quorla_ledger::{
    ids::{Fence, JobId},
    outcome::{AttemptEnd, Tails},
    spec::Kill,
    units::Millis,
};
use quorla_output_store::OutputStore;
use quorla_processes::{
    agent::{self, Cache, Caches, ProcessAgent, ProcessError},
    mask::Mask,
    sandbox,
    spec::{Identity, ProcessSpec},
};

use super::{Attempt, Killer, Kind};
use crate::{
    exec::Execs,
    holdings::KillHow,
    instances::{Instances, instance::Launch},
    messages::{Start, Work},
    terminal::{self, Terminals},
};

use end::{ended, not_started};
pub use files::{
    AttemptFiles, LaidOut, NoFiles, SavedPaths, SavedWorkspace, Saver, WantedFiles, WorkspaceUpdate, take_not_saved,
};
pub use gpus::Gpus;
pub use images::{AttemptImages, UnpackedImage};
pub(crate) use network::AttemptNetwork;
pub use network::{ClusterPort, JOB_TOKEN, NetworkParts, RunningNetworks, cluster_url};
pub(crate) use never_started::NeverStarted;
use postponed::{Postponed, Prepared};
use session::Session;
pub use stalls::{Stall, Stalls};

mod end;
mod files;
mod gpus;
mod images;
mod network;
mod never_started;
mod postponed;
mod session;
mod stalls;

const FORCE: i32 = libc::SIGKILL;
const CACHE_HOME: &str = "XDG_CACHE_HOME";
/// npm ignores the variable above, and would keep its cache in `HOME`.
const NPM_CACHE: &str = "npm_config_cache";

/// Gives the program of an attempt access to the cluster.
pub trait Access: fmt::Debug + Send + Sync {
    /// Opens it for an attempt that has these secrets. Returns the variables that tell the program how to connect.
    /// They include those that the clients of OpenAI or Anthropic read, if its options ask for them.
    fn open(
        &self,
        job: JobId,
        fence: Fence,
        team: quorla_api::TeamId,
        secrets: Vec<SecretValue>,
        options: &quorla_api::program::ProgramOptions,
    ) -> Vec<(String, String)>;

    /// The attempt is over.
    fn close(&self, fence: Fence);
}

/// Where attempts get their secrets.
pub trait Secrets: fmt::Debug + Send + Sync {
    /// The variables that the job of this attempt names in `secrets`, with their values.
    fn fetch(&self, job: JobId, fence: Fence) -> BoxFuture<'_, Result<SecretVariables, NoSecrets>>;
}

/// The secrets of an attempt, by the names of their variables.
#[derive(Clone, Debug, Default)]
pub struct SecretVariables {
    /// Those that are hidden in what it prints and sends.
    pub masked: Vec<(String, SecretValue)>,
    /// Those that were set without masking.
    pub unmasked: Vec<(String, SecretValue)>,
}

/// Why an attempt did not get its secrets, with a message for users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoSecrets {
    /// One does not exist, or can't be decrypted. The attempt fails.
    Missing(String),
    /// They can't be fetched now. Asking again may help.
    Unavailable(String),
}

/// The `process` kind. Clones share it.
#[derive(Clone, Debug)]
pub struct Processes {
    agent: Arc<ProcessAgent>,
    output: Arc<OutputStore>,
    terminals: Terminals,
    chosen: Arc<Mutex<BTreeMap<Fence, ChosenResources>>>,
    gpus: Arc<Gpus>,
    stalls: Stalls,
    instances: Instances,
    caches: Option<Arc<Caches>>,
    network: Option<NetworkParts>,
    access: Arc<dyn Access>,
    secrets: Arc<dyn Secrets>,
    files: Arc<dyn AttemptFiles>,
    images: Arc<dyn AttemptImages>,
}

impl Processes {
    /// Runs attempts through this agent, keeps their output there, and lets their programs reach the cluster like this.
    pub fn new(
        agent: Arc<ProcessAgent>,
        output: Arc<OutputStore>,
        access: Arc<dyn Access>,
        secrets: Arc<dyn Secrets>,
        files: Arc<dyn AttemptFiles>,
        images: Arc<dyn AttemptImages>,
    ) -> Self {
        Self {
            agent,
            output,
            terminals: Terminals::default(),
            chosen: Arc::default(),
            gpus: Arc::default(),
            stalls: Stalls::default(),
            instances: Instances::default(),
            caches: None,
            network: None,
            access,
            secrets,
            files,
            images,
        }
    }

    /// The same for a node that may use only these GPUs.
    #[must_use]
    pub fn with_gpus(self, gpus: Gpus) -> Self {
        Self { gpus: Arc::new(gpus), ..self }
    }

    /// The same with cache directories for its jobs.
    #[must_use]
    pub fn with_caches(self, caches: Option<Arc<Caches>>) -> Self {
        Self { caches, ..self }
    }

    /// The same with a proxy for its sandboxes. Without one, a list of hosts reaches nothing.
    #[must_use]
    pub fn with_network(self, network: NetworkParts) -> Self {
        Self { network: Some(network), ..self }
    }

    /// Adds the tracker in which attempts with a memory limit are registered.
    #[must_use]
    pub fn with_stalls(self, stalls: Stalls) -> Self {
        Self { stalls, ..self }
    }

    /// Adds the instances that are told about their processes.
    #[must_use]
    pub(crate) fn with_instances(self, instances: Instances) -> Self {
        Self { instances, ..self }
    }

    /// What runs its processes.
    pub(crate) fn agent(&self) -> Arc<ProcessAgent> {
        Arc::clone(&self.agent)
    }

    /// Gives an attempt counted resources that no other one has, and access to the cluster. The ledger assigns no more resources
    /// than there are.
    fn provide(&self, start: &Start, secrets: &[(String, SecretValue)]) -> AttemptResources {
        let all = Arc::clone(&self.chosen);
        let fence = start.order.fence;
        let mut others = all.lock().unwrap_or_else(PoisonError::into_inner);
        let chosen = start.work.counted_resources.choose(others.values());
        let mut variables: Vec<(String, String)> = chosen.variables().collect();
        others.insert(fence, chosen);
        drop(others);
        self.gpus.translate(&mut variables);
        let values = secrets.iter().map(|(_, value)| value.clone()).collect();
        // R79
        if start.work.program.options.network != Network::None {
            variables.extend(self.access.open(
                start.order.job,
                fence,
                start.work.team,
                values,
                &start.work.program.options,
            ));
        }
        let cache = self.cache_of(&start.work);
        if let Some(path) = cache.as_ref().map(|(_, path)| path) {
            variables.push((CACHE_HOME.to_owned(), path.to_owned()));
            if !start.work.program.env.keys().any(|name| name.eq_ignore_ascii_case(NPM_CACHE)) {
                variables.push((NPM_CACHE.to_owned(), format!("{path}/npm")));
            }
        }
        if let Some(limit_bytes) = start.work.program.options.limits.memory_bytes {
            self.stalls.watch(start.order.job, fence, limit_bytes);
        }
        let cache = cache.map(|(cache, _)| cache);
        let execs = self.terminals.execs.clone();
        AttemptResources {
            all,
            access: Arc::clone(&self.access),
            stalls: self.stalls.clone(),
            execs,
            fence,
            variables,
            cache,
        }
    }

    /// The cache of the program's user and the path under which the program finds it, unless the program names its own. A job
    /// also runs without one. Without the node's network it gets none, because it could pass data through it to jobs that have that.
    /// Nor does code that is not trusted, which could leave files there for the next job (R205).
    fn cache_of(&self, Work { program, team, .. }: &Work) -> Option<(Cache, String)> {
        let may_share = program.options.network == Network::Host && !program.options.is_untrusted();
        let is_wanted = may_share && !program.env.contains_key(CACHE_HOME);
        let caches = self.caches.as_ref().filter(|_| is_wanted)?;
        let confinement = self.agent.abilities().check(*team, &program.options).ok()?;
        let cache = caches.of(confinement.user, confinement.is_sandboxed.then_some(*team));
        let cache =
            cache.inspect_err(|error| tracing::warn!(%error, "an attempt starts without a cache directory")).ok()?;
        let path = if confinement.is_sandboxed { sandbox::CACHE } else { cache.path().to_str()? }.to_owned();
        Some((cache, path))
    }

    fn run(&self, start: &Start, node: &str, prepared: &Prepared) -> Result<Box<dyn Attempt>, ProcessError> {
        let secrets = &prepared.secrets;
        let provided = self.provide(start, secrets);
        let Start { order, work, .. } = start;
        let mut spec = spec(start, node, &provided, prepared);
        let mut pump = None;
        if let Some(tty) = &work.tty {
            let mask = Mask::new(secrets.iter().map(|(_, value)| value));
            let (opened, of_program) = self.terminals.open(order.fence, tty, mask).map_err(ProcessError::MakePipes)?;
            for (name, value) in terminal::VARIABLES {
                spec.program.env.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
            spec.tty = Some(Arc::new(of_program));
            pump = Some(opened);
        }
        let parts = self.network.as_ref().filter(|_| work.program.options.network.has_proxy());
        let network = parts.map(|parts| parts.provide(&mut spec));
        let instance = self.instances.of_attempt(order.fence).map(|instance| (instance, spec.clone()));
        let attempt = match self.agent.run(spec) {
            Ok(attempt) => attempt,
            Err(error @ ProcessError::MakePipes(_)) => return Err(error),
            Err(ProcessError::WardenIsGone) => return Ok(Box::new(NeverStarted { end: None })),
            Err(error) => return Ok(Box::new(NeverStarted { end: Some(not_started(&error)) })),
        };
        let network = network.zip(attempt.network()).map(|(served, sandbox)| AttemptNetwork { served, sandbox });
        self.terminals.execs.admit(order.fence, attempt.door());
        if let Some((instance, spec)) = instance {
            instance.note_launch(Launch { spec, process: attempt.killer(), network: network.clone() });
        }
        let served = |attempt: Box<dyn Attempt>| match network {
            Some(network) => network.serve_beside(attempt, order.fence),
            None => attempt,
        };
        if let Some((pump, tty)) = pump.zip(work.tty.as_ref()) {
            let recorder = tty.record.then(|| self.output.begin(order.job, order.fence));
            return Ok(served(Box::new(Session { attempt, kill: work.kill, pump, recorder, provided })));
        }
        let recorder = self.output.begin(order.job, order.fence).with_tails(work.output_tail_bytes);
        let unwritten = recorder.failed().boxed();
        Ok(served(Box::new(Process { attempt: attempt.recorded_by(recorder), kill: work.kill, unwritten, provided })))
    }
}

impl Kind for Processes {
    fn start(&self, mut start: Box<Start>, node: &str) -> Box<dyn Attempt> {
        let work = &mut start.work;
        self.agent.abilities().add_default_limits(&mut work.program.options, work.reserved_memory_bytes);
        if start.work.has_secrets || files::are_used(&start.work.program.options) {
            return Box::new(Postponed::new(self.clone(), start, node));
        }
        self.run(&start, node, &Prepared::default()).unwrap_or_else(|error| {
            tracing::warn!(job = %start.order.job, %error, "an attempt waits until it can be started");
            Box::new(Postponed::new(self.clone(), start, node))
        })
    }

    fn lease_until(&self, boot_time: Millis) {
        self.agent.set_lease_deadline(boot_time.0);
        // Renewals come every few seconds, so this needs no timer of its own.
        self.terminals.forget_ended();
    }

    fn running(&self) -> usize {
        self.agent.running_under_lease()
    }

    fn gone(&self) -> BoxFuture<'static, ()> {
        self.agent.gone().boxed()
    }

    fn terminals(&self) -> Terminals {
        self.terminals.clone()
    }
}

struct Process {
    attempt: agent::Attempt,
    kill: Kill,
    /// Resolves when its output can't be written any more.
    unwritten: BoxFuture<'static, String>,
    provided: AttemptResources,
}

/// What an attempt has until this is dropped: counted resources, access to the cluster, and its cache.
struct AttemptResources {
    all: Arc<Mutex<BTreeMap<Fence, ChosenResources>>>,
    access: Arc<dyn Access>,
    stalls: Stalls,
    execs: Execs,
    fence: Fence,
    /// The variables that describe them to the program.
    variables: Vec<(String, String)>,
    cache: Option<Cache>,
}

impl Drop for AttemptResources {
    fn drop(&mut self) {
        self.access.close(self.fence);
        self.stalls.forget(self.fence);
        self.execs.close(self.fence);
        self.all.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.fence);
    }
}

impl Attempt for Process {
    fn killer(&self) -> Box<dyn Killer> {
        Box::new(ProcessKiller { killer: self.attempt.killer(), kill: self.kill })
    }

    fn wait(self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        let killer = ProcessKiller { killer: self.attempt.killer(), kill: self.kill };
        let Self { attempt, unwritten, provided, .. } = *self;
        async move {
            let _provided = provided;
            let waiting = attempt.wait();
            tokio::pin!(waiting);
            tokio::select! {
                outcome = &mut waiting => ended(outcome),
                // R22: it ends the attempt, never the node.
                _ = unwritten => {
                    killer.kill(KillHow::WithGrace);
                    ended(waiting.await)
                }
            }
        }
        .boxed()
    }
}

struct ProcessKiller {
    killer: agent::Killer,
    kill: Kill,
}

impl Killer for ProcessKiller {
    fn kill(&self, how: KillHow) {
        let (signal, grace) = match how {
            KillHow::WithGrace => (i32::from(self.kill.signal), self.kill.grace),
            KillHow::WithoutGrace | KillHow::Now => (FORCE, Millis(0)),
        };
        if self.killer.kill(signal, grace.0).is_err() {
            self.killer.kill(FORCE, grace.0).expect("every system knows SIGKILL");
        }
    }

    fn is_alive(&self) -> bool {
        self.killer.is_out()
    }

    fn pid(&self) -> Option<u32> {
        self.killer.pid()
    }
}

fn spec(start: &Start, node: &str, provided: &AttemptResources, prepared: &Prepared) -> ProcessSpec {
    let order = &start.order;
    let work = &start.work;
    let mut program = work.program.clone();
    program.env.extend(provided.variables.iter().cloned());
    // A worker lets its calls finish for this long.
    program.env.insert("QUORLA_KILL_GRACE_MS".to_owned(), work.kill.grace.0.to_string());
    ProcessSpec {
        identity: Identity {
            job_id: order.job.to_string(),
            attempt: start.number,
            fence: order.fence.0,
            array_index: work.array_index.map(u64::from),
            deadline_unix_ms: start.deadline.map(|deadline| deadline.0),
            node: node.to_owned(),
        },
        program,
        secrets: prepared.secrets.clone(),
        output_tail_bytes: work.output_tail_bytes,
        tty: None,
        stdin_file: prepared.stdin_file.clone(),
        has_workspace: prepared.workspace.is_some(),
        home: prepared.workspace.as_ref().and_then(|workspace| workspace.home()).map(Into::into),
        outlives_lease: work.instance.as_ref().is_some_and(|instance| instance.outlives_lease),
        team: work.team,
        directory_of: None,
        image: prepared.image.clone(),
        cache: provided.cache.as_ref().map(|cache| cache.path().to_owned()),
        has_gpus: work.counted_resources.of(GPU) > 0,
        ports: Vec::new(),
    }
}
