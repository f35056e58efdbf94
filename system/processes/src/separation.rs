//! Keeps the processes of teams apart (R77): decides as which user an attempt runs, and whether in a sandbox.
//!
//! What this machine can do is tested once, when the node starts. An attempt that needs more is refused; none falls back to
//! running with less.

use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorla_api::limits::TEAM_ID_MAX;
use quorla_api::{TeamId, program::ProgramOptions};

use super::agent::SpecRefusal;
use super::enclosure::Enclosures;
use super::firewall::{ClosedPort, Firewall};
use super::sandbox::{ClosedDirectory, Preparation, Sandboxes, passage};
use super::spec::User;
use super::users::{self, DefaultUser};

/// How a node separates teams.
#[derive(Debug, Clone)]
pub struct SeparationSettings {
    /// The user and group id of the team with the id 0. The other teams have the following ones.
    pub team_uids_from: u32,
    /// The node's own directories. A sandbox does not see them even if they are below `/usr`.
    pub hidden: Vec<PathBuf>,
    /// Whether it takes jobs of teams even if they would share the ports of instances, or temporary files.
    pub may_be_partial: bool,
}

/// Decides as which user an attempt runs, and whether in a sandbox. Each field has the ability, or the reason why it is
/// missing.
#[derive(Debug)]
pub struct Separation {
    team_uids: Result<RangeInclusive<u32>, String>,
    sandboxes: Result<Sandboxes, String>,
    /// What lets another user than the node's reach its directories.
    passage: Vec<Preparation>,
    /// The closed directories above the working directories.
    closed_above_work: Vec<ClosedDirectory>,
    /// Those above this program.
    closed_above_program: Vec<ClosedDirectory>,
    default_user: Option<User>,
    /// R200: attempts would run as the node's user, and no administrator has allowed that.
    sandboxes_all: bool,
    pub(super) enclosures: Option<Enclosures>,
    firewall: Result<Arc<Firewall>, String>,
    may_be_partial: bool,
}

/// The user of an attempt, and whether it has a sandbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Confinement {
    /// `None`: the node's own user.
    pub user: Option<User>,
    /// Whether it gets a sandbox, also one that it has not asked for.
    pub is_sandboxed: bool,
}

impl Separation {
    /// Tests this machine by making sandboxes in `directory`. `wanted_user` is the user of jobs that name none. Blocks.
    #[must_use]
    pub fn test(settings: &SeparationSettings, directory: &Path, wanted_user: &DefaultUser) -> Self {
        let default_user = wanted_user.resolve();
        let team_uids = team_uids(settings.team_uids_from, default_user);
        let program = std::env::current_exe().unwrap_or_default();
        let enclosures = Enclosures::test(directory, &program);
        let may_mount = enclosures.may_mount;
        let mut found = Self {
            firewall: team_uids.clone().and_then(|uids| firewall(&uids, settings.may_be_partial)),
            team_uids,
            sandboxes_all: default_user.is_none() && *wanted_user == DefaultUser::Unprivileged,
            enclosures: Some(enclosures),
            may_be_partial: settings.may_be_partial,
            closed_above_work: ClosedDirectory::all_above(directory),
            closed_above_program: ClosedDirectory::all_above(&program),
            default_user,
            ..Self::none()
        };
        if users::lacking().is_empty() && may_mount {
            found.passage = passage(&[directory.to_owned(), program]);
        }
        let user = found.user_in_sandbox(TeamId::DEFAULT, default_user);
        found.sandboxes = user.and_then(|user| Sandboxes::test(&settings.hidden, directory, user));
        found
    }

    /// A machine that was not tested, and so runs only plain jobs of the team `default`.
    pub(super) fn none() -> Self {
        let why = || "it is turned off".to_owned();
        Self {
            team_uids: Err(why()),
            sandboxes: Err(why()),
            passage: Vec::new(),
            closed_above_work: Vec::new(),
            closed_above_program: Vec::new(),
            default_user: None,
            sandboxes_all: false,
            enclosures: None,
            firewall: Err(why()),
            may_be_partial: true,
        }
    }

    /// The user ids of teams.
    ///
    /// # Errors
    /// Why teams get no users of their own.
    pub fn team_uids(&self) -> Result<&RangeInclusive<u32>, &str> {
        self.team_uids.as_ref().map_err(String::as_str)
    }

    /// What makes sandboxes.
    ///
    /// # Errors
    /// Why there are none.
    pub fn sandboxes(&self) -> Result<&Sandboxes, &str> {
        self.sandboxes.as_ref().map_err(String::as_str)
    }

    /// Whether jobs that name no user run as root or as the node's user, and so can read its keys.
    #[must_use]
    pub fn is_default_user_privileged(&self) -> bool {
        !self.sandboxes_all && self.default_user.is_none_or(User::is_privileged)
    }

    /// Whether every attempt gets a sandbox, because it would otherwise run as the node's user.
    #[must_use]
    pub const fn sandboxes_all(&self) -> bool {
        self.sandboxes_all
    }

    /// R200: why it can run no attempt at all, with the remedy after a semicolon. `None` if it can.
    #[must_use]
    pub fn why_no_jobs(&self) -> Option<String> {
        let why = self.sandboxes().err().filter(|_| self.sandboxes_all)?.replace("; ", ", ");
        Some(format!(
            "the node takes no jobs, because they could read its keys: it can't change users, and has no sandboxes ({why}); \
             start it as root, or remove that cause, or allow jobs as its own user with resources.run_as_default = \"\""
        ))
    }

    /// R201: whether attempts of one user can read each other's processes, because the kernel has no Landlock.
    #[must_use]
    pub fn lacks_landlock(&self) -> bool {
        !self.sandboxes_all && self.enclosures.as_ref().is_none_or(|enclosures| enclosures.landlock.is_none())
    }

    /// What jobs of different teams would share here, and why. `None` if nothing.
    #[must_use]
    pub fn what_teams_share(&self) -> Option<String> {
        let ports = self.firewall.as_ref().err().map(|why| format!("the ports of instances ({why})"));
        let may_mount = self.enclosures.as_ref().is_some_and(|enclosures| enclosures.may_mount);
        let files = (self.team_uids.is_ok() && !may_mount).then(|| "/tmp and /dev/shm (it may not mount)".to_owned());
        ports.into_iter().chain(files).reduce(|first, second| format!("{first}, and {second}"))
    }

    /// R77: what teams would share, if that is why it takes only jobs of the team `default`.
    #[must_use]
    pub fn why_one_team(&self) -> Option<String> {
        self.what_teams_share().filter(|_| !self.may_be_partial)
    }

    /// R202: closes the port of a team's instance to other teams. `None` if this node has no firewall.
    ///
    /// # Errors
    /// If the kernel refuses. The instance must not start then.
    pub fn close_port(&self, port: u16, team: TeamId) -> io::Result<Option<ClosedPort>> {
        let team_uid = self.user_of(team).filter(|_| !team.is_default()).map(|user| user.uid);
        self.firewall.as_ref().ok().map(|firewall| firewall.close(port, team_uid)).transpose()
    }

    /// A directory that keeps the default user from the working directories, if no passage leads through it.
    #[must_use]
    pub fn closed_to_default_user(&self) -> Option<&Path> {
        let user = self.default_user.filter(|user| self.passage(TeamId::DEFAULT, Some(*user)).is_empty())?;
        self.closed_above_work.iter().rfind(|closed| !closed.may_admit(user)).map(|closed| closed.path.as_path())
    }

    /// What the warden does for an attempt that has no sandbox. A user of the machine gets no passage that could hide a
    /// directory which is open to that user, such as its home.
    pub(super) fn passage(&self, team: TeamId, user: Option<User>) -> Vec<Preparation> {
        let closed = || self.closed_above_work.iter().chain(&self.closed_above_program);
        let loses_nothing = |user: User| !team.is_default() || !closed().any(|closed| closed.may_admit(user));
        if user.is_some_and(loses_nothing) { self.passage.clone() } else { Vec::new() }
    }

    /// Decides for an attempt of this team. `usual` is the user that it names, or else the node's default.
    pub(super) fn confine(
        &self,
        team: TeamId,
        options: &ProgramOptions,
        usual: Option<User>,
    ) -> Result<Confinement, SpecRefusal> {
        if let Some(shared) = (!team.is_default()).then(|| self.why_one_team()).flatten() {
            return Err(SpecRefusal::TeamsWouldShare(shared));
        }
        let confinement = self.choose(team, options, usual)?;
        if confinement.is_sandboxed {
            let refused = |why: &str| SpecRefusal::SandboxIsUnavailable(why.to_owned());
            let sandboxes = self.sandboxes().map_err(refused)?;
            sandboxes.why_no_images().filter(|_| options.image.is_some()).map_or(Ok(()), |why| Err(refused(why)))?;
        }
        Ok(confinement)
    }

    fn choose(&self, team: TeamId, options: &ProgramOptions, usual: Option<User>) -> Result<Confinement, SpecRefusal> {
        if let Some(name) = &options.run_as {
            // R77: a named user could be that of another team's processes.
            if !team.is_default() {
                return Err(SpecRefusal::TeamNamesUser(name.clone()));
            }
            if usual.is_some_and(|user| options.sandbox && is_root(user)) {
                return Err(SpecRefusal::SandboxNamesRoot(name.clone()));
            }
            if usual.is_some_and(|user| self.team_uids().is_ok_and(|uids| uids.contains(&user.uid))) {
                return Err(SpecRefusal::UserIsNotAllowed(name.clone()));
            }
        }
        let own = self.user_of(team).filter(|_| !team.is_default());
        let needs_sandbox = options.sandbox || (self.sandboxes_all && own.or(usual).is_none());
        if !needs_sandbox && (team.is_default() || own.is_some()) {
            return Ok(Confinement { user: own.or(usual), is_sandboxed: false });
        }
        let user = self.user_in_sandbox(team, own.or(usual)).map_err(SpecRefusal::SandboxIsUnavailable)?;
        Ok(Confinement { user, is_sandboxed: true })
    }

    /// R78: a sandbox is never root. Where the job would be, it gets the user of its team.
    fn user_in_sandbox(&self, team: TeamId, user: Option<User>) -> Result<Option<User>, String> {
        if !user.map_or_else(|| rustix::process::geteuid().is_root(), is_root) {
            return Ok(user);
        }
        let why = |why| format!("its jobs run as root, a sandbox never does, and it has no users for teams: {why}");
        self.team_uids().map(|_| self.user_of(team)).map_err(why)
    }

    fn user_of(&self, team: TeamId) -> Option<User> {
        let uids = self.team_uids().ok()?;
        let uid = uids.start().checked_add(team.0).filter(|uid| uids.contains(uid))?;
        Some(User { uid, gid: uid })
    }
}

const fn is_root(user: User) -> bool {
    user.uid == 0 || user.gid == 0
}

fn firewall(team_uids: &RangeInclusive<u32>, may_be_partial: bool) -> Result<Arc<Firewall>, String> {
    let without_default = team_uids.start().saturating_add(1)..=*team_uids.end();
    Firewall::open(&without_default, may_be_partial)
        .map_err(|error| format!("closing them needs CAP_NET_ADMIN and the nftables of Linux 5.12: {error}"))
}

/// The ids for teams, if this process can change to them and no account has one.
fn team_uids(first: u32, default_user: Option<User>) -> Result<RangeInclusive<u32>, String> {
    let lacking = users::lacking();
    if !lacking.is_empty() {
        return Err(format!("it is not root, and lacks {}", lacking.join(", ")));
    }
    let last = first.saturating_add(TEAM_ID_MAX);
    let uids = first..=last;
    if !users::are_mapped(&uids) {
        return Err(format!("its container does not have the ids {first} to {last} (resources.team_uids_from)"));
    }
    let is_among = |user: &User| uids.contains(&user.uid) || uids.contains(&user.gid);
    match users::accounts().into_iter().chain(default_user).find(is_among) {
        Some(User { uid, gid }) => {
            Err(format!("the user {uid}:{gid} has one of the ids {first} to {last} (resources.team_uids_from)"))
        }
        None => Ok(uids),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOP: TeamId = TeamId(3);

    const fn user(id: u32) -> Option<User> {
        Some(User { uid: id, gid: id })
    }

    fn options(sandbox: bool, run_as: Option<&str>) -> ProgramOptions {
        ProgramOptions { sandbox, run_as: run_as.map(Into::into), ..ProgramOptions::default() }
    }

    #[test]
    fn a_team_gets_its_own_user_or_else_a_sandbox_and_no_sandbox_is_root() {
        let with_users = Separation { team_uids: Ok(9_000..=9_999), ..Separation::none() };
        let without = Separation::none();
        for (node, team, sandbox, usual, expected) in [
            (&with_users, TeamId::DEFAULT, false, user(0), (user(0), false)),
            (&with_users, TeamId::DEFAULT, true, user(0), (user(9_000), true)),
            (&with_users, TeamId::DEFAULT, true, user(7), (user(7), true)),
            (&with_users, SHOP, false, user(7), (user(9_003), false)),
            (&with_users, SHOP, true, user(0), (user(9_003), true)),
            (&without, TeamId::DEFAULT, false, user(7), (user(7), false)),
            (&without, SHOP, false, user(7), (user(7), true)),
        ] {
            let chosen = node.choose(team, &options(sandbox, None), usual).unwrap();
            assert_eq!((chosen.user, chosen.is_sandboxed), expected, "{team:?} {sandbox} {usual:?}");
        }
    }

    #[test]
    fn what_would_share_a_user_or_leave_out_the_sandbox_is_refused() {
        let with_users = Separation { team_uids: Ok(9_000..=9_999), ..Separation::none() };
        let without = Separation::none();
        let strict = Separation { team_uids: Ok(9_000..=9_999), may_be_partial: false, ..Separation::none() };
        let own_user = Separation { sandboxes_all: true, ..Separation::none() };
        for (node, team, options, usual, expected) in [
            (&strict, SHOP, options(false, None), user(7), "teams would share the ports of instances"),
            (&own_user, TeamId::DEFAULT, options(false, None), None, "cannot make the sandbox"),
            (&with_users, SHOP, options(false, Some("web")), user(7), "run as the user of their team"),
            (&with_users, TeamId::DEFAULT, options(false, Some("9003:9003")), user(9_003), "does not allow"),
            (&with_users, TeamId::DEFAULT, options(true, Some("toor")), user(0), "never runs as root"),
            (&with_users, TeamId::DEFAULT, options(true, None), user(7), "cannot make the sandbox"),
            (&without, SHOP, options(false, None), user(7), "cannot make the sandbox"),
            (&without, SHOP, options(false, None), user(0), "run as root"),
        ] {
            let refusal = node.confine(team, &options, usual).unwrap_err().to_string();
            assert!(refusal.contains(expected), "{refusal}");
        }
    }
}
