//! How log lines look: text for people or one JSON object per line, chosen by a filter, on standard error or in a file.
//!
//! Fields of the surrounding spans (job, attempt) are part of every line: they are the correlation ids. A job's id is that of the
//! request that submitted it; at `debug` every step names it, from the submit on one node to the attempt on another.

mod journal;

use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use thiserror::Error;
use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::{SubscriberInitExt, TryInitError};
use tracing_subscriber::{Layer, Registry, fmt};

use crate::audit;
use crate::config::{Config, LogFormat};

pub use journal::report_to_journal;

/// Why logging did not start.
#[derive(Debug, Error)]
pub enum LogError {
    /// The filter is malformed. A validated configuration never has such a filter.
    #[error("read the log filter {filter:?}: {source}")]
    Filter {
        /// The filter.
        filter: String,
        /// What is wrong with it.
        source: ParseError,
    },
    /// The file can't be written.
    #[error("open the log file {path}: {source}")]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// Another logger is already installed.
    #[error("start logging: {0}")]
    Installed(#[from] TryInitError),
}

/// The log file. After it was moved away (rotated), it must be reopened.
#[derive(Clone, Debug)]
pub struct LogFile {
    path: PathBuf,
    /// The permissions of a new file, before the umask.
    mode: u32,
    file: Arc<RwLock<Arc<File>>>,
}

impl LogFile {
    fn open(path: &Path, mode: u32) -> Result<Self, LogError> {
        let file = appended(path, mode).map_err(|source| LogError::File { path: path.to_owned(), source })?;
        Ok(Self { path: path.to_owned(), mode, file: Arc::new(RwLock::new(Arc::new(file))) })
    }

    /// Reopens the path. If that fails, lines still go to the former file.
    pub fn reopen(&self) {
        match appended(&self.path, self.mode) {
            Ok(file) => *self.file.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(file),
            Err(error) => tracing::warn!(path = %self.path.display(), %error, "the log file can't be reopened"),
        }
    }

    fn current(&self) -> Arc<File> {
        Arc::clone(&self.file.read().unwrap_or_else(PoisonError::into_inner))
    }
}

fn appended(path: &Path, mode: u32) -> io::Result<File> {
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory)?;
    }
    File::options().create(true).append(true).mode(mode).open(path)
}

/// Starts logging for the whole process; call it once. Returns the files of the log and the audit, as far as they are configured.
pub fn start(whole: &Config) -> Result<Vec<LogFile>, LogError> {
    let config = &whole.log;
    let filter: Targets =
        config.filter.parse().map_err(|source| LogError::Filter { filter: config.filter.clone(), source })?;
    let file = config.file.as_deref().map(|path| LogFile::open(path, 0o666)).transpose()?;
    // Jobs of other users must not learn from it what other teams do.
    let audit_file = whole.audit.file.as_deref().map(|path| LogFile::open(path, 0o640)).transpose()?;
    let (to, style) = match file.clone() {
        Some(file) => (BoxMakeWriter::new(move || file.current()), Style::Plain),
        None if journal::is_standard_error() => (BoxMakeWriter::new(journal::Journal), Style::Untimed),
        None if io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none() => {
            (BoxMakeWriter::new(io::stderr), Style::Coloured)
        }
        None => (BoxMakeWriter::new(io::stderr), Style::Plain),
    };
    // Only `audit.level` decides which audit lines are written.
    let in_log = if audit_file.is_some() { LevelFilter::OFF } else { LevelFilter::INFO };
    let filter = without_noise(filter).with_target(audit::TARGET, in_log);
    let mut layers = vec![layer(config.format, to, style).with_filter(filter).boxed()];
    layers.extend(audit_file.clone().map(audit_layer));
    tracing_subscriber::registry().with(layers).try_init()?;
    audit::start(whole.audit.level, &whole.node.name);
    Ok(file.into_iter().chain(audit_file).collect())
}

/// A line that can't be written is reported on standard error.
fn audit_layer(file: LogFile) -> Box<dyn Layer<Registry> + Send + Sync> {
    let json = fmt::layer().json().flatten_event(true).with_current_span(false).with_span_list(false);
    let json = json.with_level(false).with_target(false).with_writer(move || file.current()).log_internal_errors(true);
    json.with_filter(Targets::new().with_target(audit::TARGET, LevelFilter::INFO)).boxed()
}

/// Verbose libraries, and the level that they log at unless the filter names them.
const TALKATIVE: [(&str, LevelFilter); 3] = [
    // Warns at the end of each link between nodes, although links are only made to answer a question and then closed.
    ("ractor_cluster", LevelFilter::ERROR),
    // Logs each heartbeat that a dead node does not answer, four a second. Our own lines report lost members.
    ("openraft", LevelFilter::ERROR),
    // Logs an error for each message that arrives while a node stops. If Raft fails, `openraft::core` logs the cause.
    ("openraft::raft::raft_inner", LevelFilter::OFF),
];

fn without_noise(filter: Targets) -> Targets {
    if filter.default_level() != Some(LevelFilter::INFO) {
        return filter;
    }
    let named: Vec<String> = filter.iter().map(|(target, _)| target.to_owned()).collect();
    let unnamed = |(library, _): &&(&str, LevelFilter)| {
        !named.iter().any(|target| target.starts_with(library) || library.starts_with(target))
    };
    TALKATIVE.iter().filter(unnamed).fold(filter, |filter, (library, level)| filter.with_target(*library, *level))
}

/// How lines of text look.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    Plain,
    Coloured,
    /// For the journal, which adds the time itself.
    Untimed,
}

fn layer(format: LogFormat, to: BoxMakeWriter, style: Style) -> Box<dyn Layer<Registry> + Send + Sync> {
    match format {
        LogFormat::Text if style == Style::Untimed => {
            fmt::layer().with_writer(to).with_ansi(false).without_time().boxed()
        }
        LogFormat::Text => fmt::layer().with_writer(to).with_ansi(style == Style::Coloured).boxed(),
        LogFormat::Json => fmt::layer().json().flatten_event(true).with_span_list(false).with_writer(to).boxed(),
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::{Arc, Mutex};

    use tracing::Level;
    use tracing_subscriber::Layer;
    use tracing_subscriber::filter::Targets;
    use tracing_subscriber::fmt::writer::BoxMakeWriter;
    use tracing_subscriber::layer::SubscriberExt;

    use super::{LogFile, LogFormat, Style, layer, without_noise};

    /// Where a test's lines go.
    #[derive(Clone, Default)]
    struct Lines(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Lines {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn logged(format: LogFormat, filter: &str) -> String {
        let lines = Lines::default();
        let to = lines.clone();
        let layer = layer(format, BoxMakeWriter::new(move || to.clone()), Style::Plain);
        let filter: Targets = filter.parse().unwrap();
        let subscriber = tracing_subscriber::registry().with(layer.with_filter(filter));
        tracing::subscriber::with_default(subscriber, || {
            let _span = tracing::info_span!("attempt", job = "0abc").entered();
            tracing::info!(fence = 7, "attempt started");
            tracing::debug!("detail");
        });
        let bytes = lines.0.lock().unwrap().clone();
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn json_lines_carry_fields_of_event_and_span() {
        let line: serde_json::Value = serde_json::from_str(&logged(LogFormat::Json, "info")).unwrap();
        assert_eq!(line["message"], "attempt started");
        assert_eq!(line["fence"], 7);
        assert_eq!(line["span"]["job"], "0abc");
    }

    #[test]
    fn text_lines_carry_fields_of_event_and_span() {
        let line = logged(LogFormat::Text, "info");
        assert!(line.contains("job=\"0abc\"") && line.contains("fence=7"), "{line}");
    }

    #[test]
    fn a_file_that_was_moved_away_is_opened_anew() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("node.log");
        let moved = directory.path().join("node.log.1");
        let file = LogFile::open(&path, 0o666).unwrap();
        let say = |words: &str| io::Write::write_all(&mut file.current(), words.as_bytes()).unwrap();
        say("one");
        std::fs::rename(&path, &moved).unwrap();
        say("two");
        file.reopen();
        say("three");
        let read = |path: &std::path::Path| std::fs::read_to_string(path).unwrap();
        assert_eq!((read(&moved), read(&path)), ("onetwo".to_owned(), "three".to_owned()));
    }

    #[test]
    fn talkative_libraries_are_heard_where_the_filter_asks_for_it() {
        for (filter, links, heartbeats) in [
            ("info", false, false),
            ("debug", true, true),
            ("info,ractor_cluster=info", true, false),
            ("info,openraft::core=warn", false, true),
        ] {
            let filter = without_noise(filter.parse().unwrap());
            assert_eq!(filter.would_enable("ractor_cluster::node", &Level::INFO), links, "{filter}");
            assert_eq!(filter.would_enable("ractor_cluster::node", &Level::WARN), links, "{filter}");
            assert_eq!(filter.would_enable("openraft::core", &Level::WARN), heartbeats, "{filter}");
            assert!(filter.would_enable("openraft::core", &Level::ERROR), "{filter}");
            assert!(filter.would_enable("quorla_node", &Level::INFO), "{filter}");
        }
        for (filter, is_heard) in [("info", false), ("debug", true), ("info,openraft=error", true)] {
            let filter = without_noise(filter.parse().unwrap());
            assert_eq!(filter.would_enable("openraft::raft::raft_inner", &Level::ERROR), is_heard, "{filter}");
        }
    }

    #[test]
    fn filter_decides_which_lines_are_written() {
        assert!(logged(LogFormat::Text, "warn").is_empty());
        assert!(logged(LogFormat::Text, "debug").contains("detail"));
    }
}
