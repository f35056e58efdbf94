//! Where the program of an attempt finds itself: its directory, its environment, and its sandbox if it has one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{Abilities, SpecRefusal, directories};
use crate::{
    enclosure::Enclosure,
    environment::{self, environment},
    sandbox::{self, Plan, Preparation, Sandbox},
    separation::Confinement,
    spec::{ProcessSpec, User},
    users,
};

/// The directory, environment and sandbox of an attempt's program.
#[derive(Default)]
pub(super) struct Surroundings {
    /// `None`: the node's own user.
    pub(super) user: Option<User>,
    /// The job's directory on the node.
    pub(super) directory: PathBuf,
    /// Whether the node has chosen that directory, and the job has not named it.
    pub(super) fresh: bool,
    /// `NAME=value`, with the secrets.
    pub(super) environment: Vec<Vec<u8>>,
    /// What lets its user reach its directory, and encloses it, if it has no sandbox.
    pub(super) passage: Vec<Preparation>,
    pub(super) sandbox: Option<Box<Plan>>,
    /// The directory with its temporary files or what it changes in its image, which must be removed afterwards.
    pub(super) layer: Option<PathBuf>,
}

impl Surroundings {
    /// `base` has the fresh directories. `path` is its `PATH`, unless it has a sandbox or sets one.
    pub(super) fn of(
        spec: &ProcessSpec,
        abilities: &Abilities,
        base: &Path,
        path: Option<&str>,
    ) -> Result<Self, SpecRefusal> {
        let program = &spec.program;
        let confinement = abilities.check(spec.team, &program.options)?;
        let named = named_directory(program, confinement)?;
        let user = confinement.user;
        let fresh = named.is_none();
        let fence = spec.identity.fence;
        let lasting = program.options.workspace.as_ref().map(|name| directories::of_workspace(base, spec.team, name));
        let directory =
            named.or(lasting).unwrap_or_else(|| directories::of_attempt(base, spec.directory_of.unwrap_or(fence)));
        let mut variables = variables_of(spec);
        let mut add_defaults = |defaults: [(&str, String); 3]| {
            for (name, value) in defaults {
                variables.entry(name.to_owned()).or_insert(value);
            }
        };
        let Some(sandboxes) = abilities.separation().sandboxes().ok().filter(|_| confinement.is_sandboxed) else {
            // The user of a team has no account in which programs could look up its name.
            if spec.tty.is_some() || !spec.team.is_default() {
                add_defaults(users::login_variables(user));
            }
            if let Some(path) = path {
                variables.entry("PATH".to_owned()).or_insert_with(|| path.to_owned());
            }
            return Ok(Self { user, directory, fresh, ..Self::default() }.enclosed(spec, abilities, base, variables));
        };
        let image = spec.image.as_ref();
        let layer = directories::layer_of(base, fence);
        if image.is_none() && program.options.image.is_some() {
            return Err(SpecRefusal::SandboxIsUnavailable("its image was not unpacked".to_owned()));
        }
        let sandbox = Sandbox {
            user,
            directory: &directory,
            is_guest: spec.directory_of.is_some(),
            layer: &layer,
            image,
            network: program.options.network,
            ports: &spec.ports,
            cache: spec.cache.as_deref(),
            home: separate_home(spec),
            has_gpus: spec.has_gpus,
            cgroups: &abilities.cgroup_view.of_attempt(fence),
        };
        let has_bash = image.map_or_else(|| Path::new("/bin/bash").is_file(), |image| image.has_bash());
        let name = sandbox::USER_NAME;
        let shell = if has_bash { "/bin/bash" } else { "/bin/sh" };
        add_defaults([("USER", name.into()), ("LOGNAME", name.into()), ("SHELL", shell.into())]);
        variables.insert(sandbox::VARIABLE.to_owned(), "1".to_owned());
        let home =
            Path::new(sandbox.home_inside(image.filter(|_| !has_home_in_directory(spec)).map(|image| image.home())));
        let environment = environment(&spec.identity, &variables, home, Some(sandbox::BIN));
        let uses_files = program.options.starts_with_files() || !program.options.save.is_empty();
        let start = program.working_directory.as_deref().or(image.map(|image| image.start(uses_files)));
        let plan = sandboxes.plan(&sandbox, start.unwrap_or(sandbox::WORK));
        let sandbox = Some(Box::new(plan));
        let layer = image.map(|_| layer);
        Ok(Self { user, directory, fresh, environment, passage: Vec::new(), sandbox, layer })
    }

    /// Adds the environment and the enclosure of an attempt without a sandbox.
    fn enclosed(
        mut self,
        spec: &ProcessSpec,
        abilities: &Abilities,
        base: &Path,
        mut variables: BTreeMap<String, String>,
    ) -> Self {
        let separation = abilities.separation();
        self.passage = separation.passage(spec.team, self.user);
        // Nothing can be hidden from root or from the node's user.
        if let Some((enclosures, user)) =
            separation.enclosures.as_ref().zip(self.user.filter(|user| !user.is_privileged()))
        {
            let layer = directories::layer_of(base, spec.directory_of.unwrap_or(spec.identity.fence));
            let others: Vec<&Path> = spec.cache.as_deref().into_iter().chain(separate_home(spec)).collect();
            let enclosure = Enclosure {
                user,
                directory: &self.directory,
                is_named: !self.fresh,
                others: &others,
                layer: &layer,
                has_gpus: spec.has_gpus,
            };
            self.passage = enclosures.prepare(&enclosure, self.passage);
            if let Some(path) = enclosures.temporary_directory(&layer) {
                variables.entry("TMPDIR".to_owned()).or_insert_with(|| path.to_string_lossy().into_owned());
            }
            self.layer = spec.directory_of.is_none().then_some(layer);
        }
        let home = separate_home(spec).unwrap_or(&self.directory);
        self.environment = environment(&spec.identity, &variables, home, environment::own_directory());
        self
    }
}

/// Those of the job, and its secrets.
fn variables_of(spec: &ProcessSpec) -> BTreeMap<String, String> {
    let mut variables = spec.program.env.clone();
    if has_home_in_directory(spec) {
        variables.remove("HOME");
    }
    variables.extend(spec.secrets.iter().map(|(name, value)| (name.clone(), value.expose().to_owned())));
    variables
}

/// R210: a job can't know the path of its directory, so `HOME=.` stands for it.
fn has_home_in_directory(spec: &ProcessSpec) -> bool {
    spec.program.env.get("HOME").is_some_and(|home| home == ".")
}

/// The directory that replaces the job's own as its `HOME`.
fn separate_home(spec: &ProcessSpec) -> Option<&Path> {
    spec.home.as_deref().filter(|_| !has_home_in_directory(spec))
}

/// The directory of the node that a program names. R78: a sandbox sees none; with an image, the name is one in the image.
pub(super) fn named_directory(
    program: &quorla_api::program::Program,
    confinement: Confinement,
) -> Result<Option<PathBuf>, SpecRefusal> {
    match &program.working_directory {
        Some(path) if confinement.is_sandboxed && program.options.image.is_none() => {
            Err(SpecRefusal::DirectoryIsOutsideOfSandbox(path.into()))
        }
        Some(path) if !confinement.is_sandboxed => Ok(Some(path.into())),
        _ => Ok(None),
    }
}
