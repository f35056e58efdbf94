//! What this node can enforce on attempts. A spec that demands more is refused.

use quorla_api::{
    TeamId,
    limits::{SANDBOX_MEMORY_BYTES_DEFAULT, SANDBOX_PROCESSES_DEFAULT},
    program::ProgramOptions,
};

use super::{Settings, SpecRefusal};
use crate::{
    cgroup::{Cgroups, Controller, Paging, Version, View},
    separation::{Confinement, Separation},
    spec::User,
    users::{self, DefaultUser, Users},
};

/// What this node can enforce, as it was tried when the agent started.
#[derive(Debug)]
pub struct Abilities {
    pub(super) cgroups: Cgroups,
    pub(super) cgroup_view: View,
    /// Rights that are missing to run attempts as other users.
    rights_lacking: Vec<&'static str>,
    users: Users,
    /// The user of attempts that name none, if that is not the node's own user.
    default_user: Option<User>,
    separation: Separation,
}

impl Abilities {
    /// Detects and tests all abilities.
    ///
    /// # Errors
    /// When nothing can run as the default user, so that no attempt without a named user would start.
    pub(super) fn find(settings: &Settings, separation: Separation) -> Result<Self, SpecRefusal> {
        let cgroups = Cgroups::open(&settings.cgroups);
        let mut found = Self {
            cgroup_view: View::of(&cgroups),
            cgroups,
            rights_lacking: users::lacking(),
            users: settings.users.clone(),
            default_user: None,
            separation,
        };
        found.default_user = match &settings.default_user {
            DefaultUser::Named(name) => Some(found.resolve(name)?),
            other => other.resolve(),
        };
        for controller in [Controller::Cpu, Controller::Memory, Controller::Processes] {
            match found.cgroups.place(controller) {
                Ok(place) => {
                    tracing::debug!(?controller, directory = %place.directory.display(), "limits can be enforced")
                }
                Err(why) => tracing::info!(?controller, why, "jobs that set this limit can't run on this node"),
            }
        }
        if !found.rights_lacking.is_empty() {
            tracing::info!(lacking = ?found.rights_lacking, "jobs that run as another user can't run on this node");
        }
        Ok(found)
    }

    /// The version of control groups that enforces this limit here, if any.
    #[must_use]
    pub fn limits(&self, controller: Controller) -> Option<Version> {
        self.cgroups.place(controller).as_ref().ok().map(|place| place.version)
    }

    /// Why this limit can't be enforced here. `None` if it can.
    #[must_use]
    pub fn why_unlimited(&self, controller: Controller) -> Option<&str> {
        self.cgroups.place(controller).as_ref().err().map(String::as_str)
    }

    /// How much an attempt with a memory limit pages. Blocks for a moment.
    #[must_use]
    pub fn paging(&self, fence: u64) -> Option<Paging> {
        self.cgroups.paging(fence)
    }

    /// Whether attempts can run as other users: the node has the rights, and at least one user is allowed.
    #[must_use]
    pub fn changes_users(&self) -> bool {
        self.rights_lacking.is_empty() && !self.users.are_none()
    }

    /// Whether attempts can run as root: the node has the same rights, and root is allowed.
    #[must_use]
    pub fn changes_to_root(&self) -> bool {
        self.changes_users() && self.users.allow_root()
    }

    /// The users that attempts may name.
    #[must_use]
    pub const fn users(&self) -> &Users {
        &self.users
    }

    /// How it keeps teams apart.
    #[must_use]
    pub const fn separation(&self) -> &Separation {
        &self.separation
    }

    /// R128: gives a sandbox that has default limits those that it has not named, as far as cgroups enforce them here.
    pub fn add_default_limits(&self, options: &mut ProgramOptions, reserved_memory_bytes: u64) {
        if !options.has_default_limits() {
            return;
        }
        // A limit above the node's memory would only exempt the job from being killed first (R100).
        let usual = self.cgroups.memory_of_node().map(|of_node| SANDBOX_MEMORY_BYTES_DEFAULT.min(of_node / 2));
        let limits = &mut options.limits;
        limits.memory_bytes = limits.memory_bytes.or(usual.map(|usual| usual.max(reserved_memory_bytes)));
        limits.processes = limits.processes.or(self.limits(Controller::Processes).map(|_| SANDBOX_PROCESSES_DEFAULT));
    }

    /// Refuses what can't be done here; gives the user to run as, and whether in a sandbox.
    pub fn check(&self, team: TeamId, options: &ProgramOptions) -> Result<Confinement, SpecRefusal> {
        if let Some((controller, why)) = self.cgroups.lacks(&options.limits) {
            return Err(SpecRefusal::LimitIsUnsupported { limit: controller.as_str(), why: why.to_owned() });
        }
        self.separation.confine(team, options, self.usual_user(options)?)
    }

    /// The user that the options name, or else the default.
    fn usual_user(&self, options: &ProgramOptions) -> Result<Option<User>, SpecRefusal> {
        let Some(name) = &options.run_as else {
            return Ok(self.default_user);
        };
        let user = self.resolve(name)?;
        if !self.users.allow(user) {
            return Err(SpecRefusal::UserIsNotAllowed(name.clone()));
        }
        Ok(Some(user))
    }

    /// Looks up a user, if attempts can run as other users at all.
    fn resolve(&self, name: &str) -> Result<User, SpecRefusal> {
        if !self.rights_lacking.is_empty() {
            return Err(SpecRefusal::UserCannotBeChanged { lacking: self.rights_lacking.join(", ") });
        }
        users::resolve(name).ok_or_else(|| SpecRefusal::UserIsUnknown(name.to_owned()))
    }
}

/// Only the node removes its directories. A warden that is still cleaning up after a killed node would remove those of
/// the node's next start.
impl Drop for Abilities {
    fn drop(&mut self) {
        self.cgroups.leave();
    }
}
