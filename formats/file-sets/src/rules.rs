//! What a scan of a project skips, and the report of it.
//!
//! `.quorlaignore` decides first, so `!name` in it sends what would be skipped. Then `.git`, `.env*`, `.DS_Store` and credentials
//! are skipped (R212), and then what git ignores: by `.gitignore`, by `.git/info/exclude`, and by the user's global rules. Among files of
//! one name, the deepest decides. Git's rules begin again at a repository inside of the project.
//!
//! A line that can't do what it seems to is never silent: in `.quorlaignore` it is refused, and in git's files it has a warning.

use std::ffi::OsStr;
use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use gix_glob::Pattern;
use quorla_api::text::{decode_lossy, is_blank};
use rustix::fs::{Mode, OFlags};

use crate::credentials;
use crate::error::Error;
use crate::path::{SetPath, shown};
use crate::pattern::{fits, malformed, mistake, parse, parse_own};

/// Maximum size of one ignore file.
const RULES_BYTES_MAX: u64 = 1024 * 1024;

/// Maximum number of skipped paths that are named for each reason, and of warnings.
const NAMED_MAX: usize = 5;

/// What a scan has skipped, by reason. A skipped directory counts as one path.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Skipped {
    groups: [Group; 6],
    warnings: Vec<String>,
}

#[derive(Clone, Default, PartialEq, Eq, Debug)]
struct Group {
    count: usize,
    named: Vec<SetPath>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    Default,
    Credentials,
    Gitignore,
    Exclude,
    Global,
    Quorlaignore,
}

/// The rules of a directory and of those above it.
pub(crate) struct Rules {
    /// The scanned directory, without links.
    root: PathBuf,
    files: Vec<RuleFile>,
    /// The user's global rules of git.
    global: Vec<Pattern>,
    warnings: Vec<String>,
}

struct RuleFile {
    reason: Reason,
    directory: PathBuf,
    /// In the order of the lines.
    patterns: Vec<Pattern>,
}

impl Skipped {
    /// How many paths were skipped.
    #[must_use]
    pub fn count(&self) -> usize {
        self.groups.iter().map(|group| group.count).sum()
    }

    /// Lines of git's files that hardly do what their authors think, at most one for each file; and files that will not work on
    /// Linux.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    pub(crate) fn warn(&mut self, warnings: Vec<String>) {
        self.warnings.extend(warnings);
    }

    pub(crate) fn add(&mut self, path: SetPath, reason: Reason) {
        let group = &mut self.groups[reason as usize];
        group.count += 1;
        group.named.push(path);
        let depth = |path: &SetPath| path.as_path().components().count();
        group.named.sort_by(|left, right| (depth(left), left).cmp(&(depth(right), right)));
        group.named.truncate(NAMED_MAX);
    }
}

impl fmt::Display for Skipped {
    /// For example `.env, .git (by default); target (.gitignore)`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reasons = [
            Reason::Default,
            Reason::Credentials,
            Reason::Gitignore,
            Reason::Exclude,
            Reason::Global,
            Reason::Quorlaignore,
        ];
        let mut separator = "";
        for (group, reason) in self.groups.iter().zip(reasons).filter(|(group, _)| group.count > 0) {
            let named: Vec<String> = group.named.iter().map(SetPath::to_string).collect();
            write!(f, "{separator}{}", named.join(", "))?;
            if group.count > named.len() {
                write!(f, " and {} more", group.count - named.len())?;
            }
            write!(f, " ({})", reason.name())?;
            separator = "; ";
        }
        Ok(())
    }
}

impl Reason {
    const fn name(self) -> &'static str {
        match self {
            Self::Default => "by default",
            Self::Credentials => "credentials",
            Self::Gitignore => ".gitignore",
            Self::Exclude => ".git/info/exclude",
            Self::Global => "git's global rules",
            Self::Quorlaignore => ".quorlaignore",
        }
    }
}

impl Rules {
    /// Git's global rules, and those of the directories above `root` if it is inside of a git repository.
    pub(crate) fn above(root: &Path) -> Result<Self, Error> {
        let root = root.canonicalize().map_err(|cause| invalid(root, &cause))?;
        let mut rules = Self { root: root.clone(), files: Vec::new(), global: Vec::new(), warnings: Vec::new() };
        let ancestors: Vec<&Path> = root.ancestors().collect();
        let top = ancestors.iter().position(|directory| directory.join(".git").symlink_metadata().is_ok()).unwrap_or(0);
        if let Some(path) = global_rules(ancestors[top]).filter(|path| path.is_file()) {
            let saved = read_bounded(&path).map_err(|cause| invalid(&path, &cause))?;
            rules.global = rules.git_patterns(&path, &saved);
        }
        rules.begin_repository(ancestors[top]);
        for pair in ancestors[..=top].windows(2).rev() {
            rules.read(pair[1])?;
            // A user who names a directory that git ignores, such as `dist`, wants all of it.
            if rules.git_skips(pair[0], true).is_some() {
                rules.files.retain(|file| file.reason == Reason::Quorlaignore);
            }
        }
        Ok(rules)
    }

    /// Adds the rules of a directory, and reports their warnings. Pass the result to [`Rules::leave`].
    pub(crate) fn enter(&mut self, directory: Option<&SetPath>, report: &mut Skipped) -> Result<usize, Error> {
        let before = self.files.len();
        let directory = directory.map_or_else(|| self.root.clone(), |path| self.root.join(path.as_path()));
        self.read(&directory)?;
        report.warnings.append(&mut self.warnings);
        report.warnings.truncate(NAMED_MAX);
        Ok(before)
    }

    pub(crate) fn leave(&mut self, before: usize) {
        self.files.truncate(before);
    }

    /// Why `path` is skipped, if it is.
    pub(crate) fn skips(&self, path: &SetPath, is_directory: bool) -> Option<Reason> {
        let absolute = self.root.join(path.as_path());
        let mut own = self.files.iter().rev().filter(|file| file.reason == Reason::Quorlaignore);
        match own.find_map(|file| file.verdict(&absolute, is_directory)) {
            Some(skips) => skips.then_some(Reason::Quorlaignore),
            None if matches!(path.name(), b".git" | b".DS_Store") || path.name().starts_with(b".env") => {
                Some(Reason::Default)
            }
            // The path is relative, so a user who names `.aws` gets its files.
            None if credentials::is_known(path.as_path()) || (path.name() == b".npmrc" && has_npm_login(&absolute)) => {
                Some(Reason::Credentials)
            }
            None => self.git_skips(&absolute, is_directory),
        }
    }

    /// The global rules are the first file of each repository, even if there are none.
    fn begin_repository(&mut self, directory: &Path) {
        let patterns = self.global.clone();
        self.files.push(RuleFile { reason: Reason::Global, directory: directory.to_owned(), patterns });
    }

    fn git_skips(&self, absolute: &Path, is_directory: bool) -> Option<Reason> {
        let top = self.files.iter().rposition(|file| file.reason == Reason::Global).unwrap_or(0);
        let mut files = self.files[top..].iter().rev().filter(|file| file.reason != Reason::Quorlaignore);
        files.find_map(|file| Some(file.verdict(absolute, is_directory)?.then_some(file.reason))).flatten()
    }

    fn read(&mut self, directory: &Path) -> Result<(), Error> {
        let exclude = repository(directory).map(|git| (Reason::Exclude, git.join("info/exclude")));
        if exclude.is_some() {
            self.begin_repository(directory);
        }
        let named = [Reason::Gitignore, Reason::Quorlaignore].map(|reason| (reason, directory.join(reason.name())));
        for (reason, path) in exclude.into_iter().chain(named) {
            let is_own = reason == Reason::Quorlaignore;
            let saved = match read_bounded(&path) {
                Err(cause) if cause.kind() == io::ErrorKind::NotFound => Vec::new(),
                Err(cause) if cause.kind() == io::ErrorKind::IsADirectory && !is_own => Vec::new(),
                read => read.map_err(|cause| invalid(&path, &cause))?,
            };
            let patterns = match is_own {
                true => own_patterns(&saved).map_err(|why| invalid(&path, &why))?,
                false => self.git_patterns(&path, &saved),
            };
            if !patterns.is_empty() {
                self.files.push(RuleFile { reason, directory: directory.to_owned(), patterns });
            }
        }
        Ok(())
    }

    fn git_patterns(&mut self, path: &Path, saved: &[u8]) -> Vec<Pattern> {
        let mut patterns = Vec::new();
        let mut first_mistake = None;
        // Git matches bytes, and knows only the byte-order mark of UTF-8.
        for (line, number) in saved.trim_prefix(b"\xef\xbb\xbf").split(|byte| *byte == b'\n').zip(1..) {
            let line = line.trim_suffix(b"\r");
            if !line.is_empty() && !line.starts_with(b"#") {
                first_mistake = first_mistake.or_else(|| Some((number, mistake(line).or_else(|| malformed(line))?)));
                patterns.extend(parse(line));
            }
        }
        let path = shown(path.as_os_str().as_bytes());
        self.warnings.extend(first_mistake.map(|(number, why): (usize, _)| {
            format!("line {number} of \"{path}\" may not skip what it should, also in git: {why}")
        }));
        patterns
    }
}

impl RuleFile {
    /// Whether it skips a path; `None` if none of its rules fits it.
    fn verdict(&self, absolute: &Path, is_directory: bool) -> Option<bool> {
        let relative = absolute.strip_prefix(&self.directory).ok()?.as_os_str().as_bytes();
        let last = self.patterns.iter().rfind(|pattern| fits(pattern, relative, is_directory))?;
        Some(!last.is_negative())
    }
}

/// Reads a `.quorlaignore` as editors save it, and as people type it.
fn own_patterns(saved: &[u8]) -> Result<Vec<Pattern>, String> {
    let text = decode_lossy(saved);
    let is_unseen = |letter: char| is_blank(letter.encode_utf8(&mut [0; 4]));
    let mut patterns = Vec::new();
    for (written, number) in text.replace("\r\n", "\n").split(['\n', '\r']).zip(1_usize..) {
        let refused = |why: &str| format!("line {number}: {why}");
        let written = written.trim_start_matches(is_unseen);
        let mut line = written.trim_end_matches(is_unseen).to_owned();
        if line.is_empty() || (line.starts_with('#') && !line.contains('\0')) {
            continue;
        }
        if line.contains(char::REPLACEMENT_CHARACTER) {
            return Err(refused("it is not UTF-8; save the file as UTF-8"));
        }
        // It counts if it follows a backslash.
        if written[line.len()..].starts_with(' ') {
            line.push(' ');
        }
        if line.starts_with("./") || line.starts_with("!./") {
            line = line.replacen("./", "/", 1);
        }
        let parsed = mistake(line.as_bytes()).map_or_else(|| parse_own(line.as_bytes()), Err);
        patterns.extend(parsed.map_err(refused)?);
    }
    Ok(patterns)
}

fn has_npm_login(npmrc: &Path) -> bool {
    read_bounded(npmrc).is_ok_and(|text| credentials::has_npm_login(&String::from_utf8_lossy(&text)))
}

/// The file with the user's global rules. Git itself is asked, because its configuration has several files, with conditions.
fn global_rules(directory: &Path) -> Option<PathBuf> {
    let asked = Command::new("git").args(["config", "--path", "core.excludesFile"]).current_dir(directory).output();
    if let Some(answer) = asked.ok().filter(|answer| answer.status.success()) {
        return Some(directory.join(OsStr::from_bytes(answer.stdout.trim_ascii_end())));
    }
    let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let config = variable("XDG_CONFIG_HOME").or_else(|| variable("HOME").map(|home| home.join(".config")))?;
    Some(config.join("git/ignore"))
}

/// Where git keeps `info/` for the repository that begins at this directory. A submodule or a linked work tree has a file
/// `.git` that says where.
fn repository(directory: &Path) -> Option<PathBuf> {
    let named_in = |file: &Path, label: &[u8]| {
        let text = read_bounded(file).ok()?;
        Some(file.parent()?.join(OsStr::from_bytes(text.strip_prefix(label)?.trim_ascii_end())))
    };
    let git = directory.join(".git");
    let git = named_in(&git, b"gitdir: ").unwrap_or(git);
    // If it can't be read, the rules of the outer repository go on.
    git.join("HEAD").try_exists().ok()?.then(|| named_in(&git.join("commondir"), b"").unwrap_or(git))
}

/// Rules are used only for a user's own project, so a link to them is followed.
fn read_bounded(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::from(rustix::fs::open(path, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?);
    let mut text = Vec::new();
    file.take(RULES_BYTES_MAX + 1).read_to_end(&mut text)?;
    if text.len() as u64 > RULES_BYTES_MAX {
        return Err(io::Error::other(format!("it has more than {RULES_BYTES_MAX} bytes")));
    }
    Ok(text)
}

fn invalid(path: &Path, cause: &dyn fmt::Display) -> Error {
    Error::Rules { path: shown(path.as_os_str().as_bytes()), why: cause.to_string() }
}
