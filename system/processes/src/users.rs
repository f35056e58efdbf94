//! The users that attempts may run as: whether this process can change users, which ones are allowed, and the ids of a
//! name.
//!
//! Names come only from `/etc/passwd`. The system's name services may wait for the network, and a node has leases to
//! renew.

use std::ops::RangeInclusive;

use super::spec::User;

/// The capabilities that are needed to change users, give directories to them, and still kill their processes and
/// remove their files: CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_KILL, CAP_SETGID, CAP_SETUID.
const CAPABILITIES: [(u8, &str); 5] =
    [(0, "CAP_CHOWN"), (1, "CAP_DAC_OVERRIDE"), (5, "CAP_KILL"), (6, "CAP_SETGID"), (7, "CAP_SETUID")];

/// The user of attempts, unless an administrator has chosen one.
pub const NOBODY: &str = "nobody";
/// Its user and group id on a machine without that account.
const NOBODY_ID: u32 = 65_534;

/// The users that a spec may name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Users {
    /// Any user of the machine with their own group, except root, members of root's group, and the node's user. Their
    /// attempts could change the node and its limits.
    AnyButRoot,
    /// These users, each a name or `uid:gid`. Users are compared by their ids, however they are written.
    Listed(Vec<String>),
}

/// The user of attempts that name none (R200).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum DefaultUser {
    /// `nobody`. On a node that can't change users, each attempt gets a sandbox instead.
    #[default]
    Unprivileged,
    /// The node's own user, who can read its keys.
    Own,
    /// A name or `uid:gid`.
    Named(String),
}

impl DefaultUser {
    /// From the value of `resources.run_as_default`, in which an empty text is the node's own user.
    #[must_use]
    pub fn of_setting(setting: Option<String>) -> Self {
        setting.map_or(Self::Unprivileged, |name| if name.is_empty() { Self::Own } else { Self::Named(name) })
    }

    /// That value.
    #[must_use]
    pub fn setting(&self) -> Option<&str> {
        match self {
            Self::Unprivileged => None,
            Self::Own => Some(""),
            Self::Named(name) => Some(name),
        }
    }

    /// Its ids. `None` is the node's own user.
    pub(super) fn resolve(&self) -> Option<User> {
        match self {
            Self::Own => None,
            Self::Named(name) => resolve(name),
            Self::Unprivileged => {
                let nobody = resolve(NOBODY).unwrap_or(User { uid: NOBODY_ID, gid: NOBODY_ID });
                let can_change = lacking().is_empty() && are_mapped(&(nobody.uid..=nobody.uid));
                Some(nobody).filter(|nobody| can_change && !nobody.is_privileged())
            }
        }
    }
}

impl Users {
    pub(super) fn allow(&self, user: User) -> bool {
        match self {
            Self::AnyButRoot => !user.is_privileged() && user.gid != 0 && is_one_of(&passwd(), user),
            Self::Listed(names) => names.iter().any(|name| resolve(name) == Some(user)),
        }
    }

    /// Whether one of them is root.
    pub(super) fn allow_root(&self) -> bool {
        match self {
            Self::AnyButRoot => false,
            Self::Listed(names) => names.iter().any(|name| resolve(name).is_some_and(|user| user.uid == 0)),
        }
    }

    /// Whether no user is allowed.
    pub(super) const fn are_none(&self) -> bool {
        matches!(self, Self::Listed(names) if names.is_empty())
    }
}

/// Which of the rights to change users this process lacks.
pub(super) fn lacking() -> Vec<&'static str> {
    lacking_of(&std::fs::read_to_string("/proc/self/status").unwrap_or_default())
}

/// Whether this process has CAP_SYS_ADMIN, which mounting needs.
pub(super) fn may_mount() -> bool {
    rustix::thread::capabilities(None)
        .is_ok_and(|sets| sets.effective.contains(rustix::thread::CapabilitySet::SYS_ADMIN))
}

/// Whether the user namespace of this process has these user and group ids.
pub(super) fn are_mapped(ids: &RangeInclusive<u32>) -> bool {
    let read = |map| std::fs::read_to_string(map).unwrap_or_else(|_| format!("0 0 {}", u32::MAX));
    ["/proc/self/uid_map", "/proc/self/gid_map"].into_iter().all(|map| is_mapped(&read(map), ids))
}

/// Whether one line of a user namespace's map has all these ids. See user_namespaces(7).
fn is_mapped(map: &str, ids: &RangeInclusive<u32>) -> bool {
    map.lines().any(|line| {
        let numbers: Vec<u64> = line.split_whitespace().filter_map(|number| number.parse().ok()).collect();
        matches!(numbers[..], [first, _, count] if first <= u64::from(*ids.start()) && u64::from(*ids.end()) < first + count)
    })
}

/// All users of the machine.
pub(super) fn accounts() -> Vec<User> {
    passwd().lines().filter_map(of_line).collect()
}

fn lacking_of(status: &str) -> Vec<&'static str> {
    let line = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    let held = line.and_then(|bits| u64::from_str_radix(bits.trim(), 16).ok()).unwrap_or(0);
    CAPABILITIES.iter().filter(|(bit, _)| held >> bit & 1 == 0).map(|(_, name)| *name).collect()
}

/// The user of this name, or of these two numbers.
pub(super) fn resolve(name: &str) -> Option<User> {
    numbers(name).or_else(|| named(&passwd(), name))
}

/// `USER`, `LOGNAME` and `SHELL` of a session that runs as this user; `None` is the node's own.
pub(super) fn login_variables(user: Option<User>) -> [(&'static str, String); 3] {
    let uid = user.map_or_else(|| rustix::process::geteuid().as_raw(), |user| user.uid);
    let (name, shell) = login(&passwd(), uid, |shell| std::path::Path::new(shell).is_file());
    [("USER", name.clone()), ("LOGNAME", name), ("SHELL", shell)]
}

/// The name and shell of a user. Accounts of services have a shell that exits at once, and tmux would exit with it.
fn login(passwd: &str, uid: u32, exists: impl Fn(&str) -> bool) -> (String, String) {
    let line = passwd.lines().find(|line| of_line(line).is_some_and(|user| user.uid == uid));
    let field = |place: usize| line?.split(':').nth(place);
    let is_shell =
        |shell: &&str| !["/nologin", "/false", "/true"].iter().any(|end| shell.ends_with(end)) && exists(shell);
    let shell = field(6).into_iter().chain(["/bin/bash"]).find(is_shell).unwrap_or("/bin/sh");
    (field(0).map_or_else(|| uid.to_string(), str::to_owned), shell.to_owned())
}

/// An unreadable file counts as empty.
fn passwd() -> String {
    std::fs::read_to_string("/etc/passwd").unwrap_or_default()
}

/// Whether a user of the machine has these ids.
fn is_one_of(passwd: &str, user: User) -> bool {
    passwd.lines().filter_map(of_line).any(|known| known == user)
}

/// Parses `uid:gid`. The largest number is invalid, because it means "unchanged" to the kernel.
fn numbers(name: &str) -> Option<User> {
    let (uid, gid) = name.split_once(':')?;
    let number = |text: &str| text.parse().ok().filter(|number| *number != u32::MAX);
    Some(User { uid: number(uid)?, gid: number(gid)? })
}

/// The user of this name.
fn named(passwd: &str, name: &str) -> Option<User> {
    let is_named = |line: &&str| line.split(':').next() == Some(name) && !name.is_empty();
    passwd.lines().filter(is_named).find_map(of_line)
}

/// `name:password:uid:gid:...`
fn of_line(line: &str) -> Option<User> {
    let mut fields = line.split(':');
    let uid = fields.nth(2)?;
    let gid = fields.next()?;
    numbers(&format!("{uid}:{gid}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_a_name_of_the_machine_or_two_numbers() {
        let passwd = "root:x:0:0:root:/root:/bin/sh\n# odd\nweb:x:33:34::/:/bin/false\nbroken:x:a:1::/:\n";
        assert_eq!(named(passwd, "web"), Some(User { uid: 33, gid: 34 }));
        assert_eq!(named(passwd, "broken"), None);
        assert_eq!(named(passwd, "nobody-here"), None);
        assert_eq!(named(passwd, ""), None);
        assert_eq!(numbers("12:13"), Some(User { uid: 12, gid: 13 }));
        for wrong in ["12", "12:", ":13", "4294967295:0", "-1:0", "a:b"] {
            assert_eq!(numbers(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn numbers_are_somebodys_only_together() {
        let passwd = "root:x:0:0:root:/root:/bin/sh\nweb:x:33:34::/:/bin/false\n";
        let of = |uid, gid| is_one_of(passwd, User { uid, gid });
        assert_eq!([of(33, 34), of(33, 0), of(33, 33), of(35, 34)], [true, false, false, false]);
    }

    #[test]
    fn only_who_is_listed_is_allowed_and_root_never_by_default() {
        let user = |uid, gid| User { uid, gid };
        let listed = |names: &[&str]| Users::Listed(names.iter().map(|name| (*name).to_owned()).collect());
        for (users, allowed, refused) in [
            (
                Users::AnyButRoot,
                vec![user(65_534, 65_534)],
                vec![user(0, 0), user(0, 5), user(65_534, 0), user(65_534, 1)],
            ),
            (listed(&["12:13", "root"]), vec![user(12, 13), user(0, 0)], vec![user(12, 0), user(0, 5), user(1, 1)]),
            (listed(&[]), vec![], vec![user(0, 0), user(12, 13)]),
        ] {
            assert!(allowed.iter().all(|user| users.allow(*user)), "{users:?}");
            assert!(!refused.iter().any(|user| users.allow(*user)), "{users:?}");
        }
        let root = [Users::AnyButRoot, listed(&["12:13"]), listed(&["0:5"]), listed(&["root"])];
        assert_eq!(root.map(|users| users.allow_root()), [false, false, true, true]);
    }

    #[test]
    fn what_is_missing_to_change_users_is_named() {
        assert_eq!(lacking_of("CapEff:\t000001ffffffffff\n"), [""; 0]);
        assert_eq!(lacking_of("CapEff:\t0000000000000043\n"), ["CAP_KILL", "CAP_SETUID"]);
        assert_eq!(lacking_of("").len(), 5);
    }

    #[test]
    fn a_session_gets_a_shell_that_works() {
        let passwd = "ann:x:7:7::/:/bin/zsh\nweb:x:8:8::/:/usr/sbin/nologin\nbob:x:9:9::/:/gone";
        let found = |uid| login(passwd, uid, |shell| shell != "/gone");
        let expected = [("ann", "/bin/zsh"), ("web", "/bin/bash"), ("bob", "/bin/bash"), ("10", "/bin/bash")];
        assert_eq!([7, 8, 9, 10].map(found), expected.map(|(name, shell)| (name.to_owned(), shell.to_owned())));
        assert_eq!(login(passwd, 7, |_| false).1, "/bin/sh");
    }

    #[test]
    fn ids_that_a_container_lacks_are_not_used() {
        assert!(is_mapped("  0  0 4294967295\n", &(2_000_000_000..=2_000_050_000)));
        let container = "0 1000 1\n1 100000 65536\n";
        let ranges = [10_000..=65_536, 10_000..=65_537, 2_000_000_000..=2_000_050_000];
        assert_eq!(ranges.map(|ids| is_mapped(container, &ids)), [true, false, false]);
    }
}
