//! Where the program of an attempt finds itself: its directory, its environment, and its sandbox if it has one.

use std::path::{Path, PathBuf};

use super::{Abilities, SpecRefusal, directories};
use crate::{
    environment::{self, environment},
    sandbox::{self, Plan, Preparation, Sandbox},
    separation::Confinement,
    spec::{ProcessSpec, User},
    users,
};

/// The directory, environment and sandbox of an attempt's program.
pub(super) struct Surroundings {
    /// `None`: the node's own user.
    pub(super) user: Option<User>,
    /// The job's directory on the node.
    pub(super) directory: PathBuf,
    /// Whether the node has chosen that directory, and the job has not named it.
    pub(super) fresh: bool,
    /// `NAME=value`, with the secrets.
    pub(super) environment: Vec<Vec<u8>>,
    /// What lets its user reach its directory, if it has no sandbox.
    pub(super) passage: Vec<Preparation>,
    pub(super) sandbox: Option<Box<Plan>>,
    /// The directory with what it changes in its image, which must be removed afterwards.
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
        let mut variables = program.env.clone();
        variables.extend(spec.secrets.iter().map(|(name, value)| (name.clone(), value.expose().to_owned())));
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
            let environment = environment(&spec.identity, &variables, &directory, environment::own_directory());
            let passage = abilities.separation().passage(spec.team, user);
            return Ok(Self { user, directory, fresh, environment, passage, sandbox: None, layer: None });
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
            has_gpus: spec.has_gpus,
            cgroups: &abilities.cgroup_view.of_attempt(fence),
        };
        let has_bash = image.map_or_else(|| Path::new("/bin/bash").is_file(), |image| image.has_bash());
        let name = sandbox::USER_NAME;
        let shell = if has_bash { "/bin/bash" } else { "/bin/sh" };
        add_defaults([("USER", name.into()), ("LOGNAME", name.into()), ("SHELL", shell.into())]);
        variables.insert(sandbox::VARIABLE.to_owned(), "1".to_owned());
        let home = Path::new(image.map_or(sandbox::WORK, |image| image.home()));
        let environment = environment(&spec.identity, &variables, home, Some(sandbox::BIN));
        let uses_files = program.options.starts_with_files() || !program.options.save.is_empty();
        let start = program.working_directory.as_deref().or(image.map(|image| image.start(uses_files)));
        let plan = sandboxes.plan(&sandbox, start.unwrap_or(sandbox::WORK));
        let sandbox = Some(Box::new(plan));
        let layer = image.map(|_| layer);
        Ok(Self { user, directory, fresh, environment, passage: Vec::new(), sandbox, layer })
    }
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
