//! Jobs from a JSON file: one per line, or a single one over several lines. The whole file is checked before the first
//! job is submitted, so that a mistake never leaves some of them submitted.

use std::io::{BufRead, Read as _};
use std::path::Path;

use quorla_client::{GraphJob, text};
use serde::de::IgnoredAny;

use super::defaults::Defaults;
use super::graph::{self, Split};
use crate::exit::Exit;
use crate::fault::Fault;

/// Maximum number of jobs in one file.
pub(super) const JOBS_MAX: usize = 100_000;
/// Maximum size of a line. The largest valid job fits, even if every byte of its input is escaped.
const LINE_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Maximum number of invalid lines to report.
const FAULTS_TOLD_MAX: usize = 20;

/// A job and the number of its line.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) number: usize,
    pub(super) wanted: GraphJob,
}

/// The flags, which apply to every line that does not set the field itself.
pub(super) struct LineDefaults {
    pub(super) defaults: Defaults,
    /// Jobs without an idempotency key get this one with their number. The number counts jobs, not lines, so that blank
    /// lines change no key. If jobs wait for earlier ones by name, they get none: it is the key of their common request.
    pub(super) key: Option<String>,
}

impl LineDefaults {
    fn key_of(&self, nth: usize) -> Option<String> {
        self.key.as_ref().map(|key| format!("{key}-{nth}"))
    }
}

pub(super) fn read(path: &Path, common: &LineDefaults) -> Result<Vec<Line>, Fault> {
    if path == Path::new("-") {
        return parse("standard input", std::io::stdin().lock(), common);
    }
    let name = path.display().to_string();
    let file = std::fs::File::open(path).map_err(|error| {
        Fault::other(format!("open {name}"), error).hint("Check the path, or write - for standard input.")
    })?;
    parse(&name, std::io::BufReader::new(file), common)
}

fn parse(name: &str, reader: impl BufRead, common: &LineDefaults) -> Result<Vec<Line>, Fault> {
    let unread = |error| Fault::other(format!("read {name}"), error);
    let mut reader = text::stream(reader).map_err(unread)?;
    let mut jobs = Vec::new();
    let mut wrong = Vec::new();
    let mut codes = Vec::new();
    let mut text = Vec::new();
    for number in 1_usize.. {
        text.clear();
        let read = read_line(&mut reader, &mut text).map_err(unread)?;
        if jobs.is_empty() && wrong.is_empty() && ends_in_the_middle(&text) {
            read_rest(&mut reader, &mut text).map_err(unread)?;
        }
        if text.len() > LINE_BYTES_MAX {
            return Err(too_long(name, number));
        }
        if read == 0 {
            break;
        }
        if jobs.is_empty()
            && wrong.is_empty()
            && let Some(reason) = foreign(number, &text)
        {
            return Err(refuse(name, "invalid_request", Exit::USAGE, vec![reason]));
        }
        match line(number, jobs.len() + wrong.len() + 1, &text, common) {
            Ok(None) => {}
            Ok(Some(wanted)) if jobs.len() < JOBS_MAX => jobs.push(Line { number, wanted }),
            Ok(Some(_)) => return Err(too_many(name)),
            Err(fault) => {
                codes.push((fault.code, fault.exit));
                wrong.push(fault.message);
                // The stream may never end.
                if wrong.len() > JOBS_MAX {
                    break;
                }
            }
        }
    }
    match codes.first() {
        None if jobs.is_empty() => Err(Fault::usage(format!("submit the jobs of {name}: there are no jobs in it"))),
        None if jobs.iter().any(|line| !line.wanted.after.is_empty()) => as_graph(name, jobs, common),
        None => Ok(jobs),
        Some((code, exit)) => Err(refuse(name, code, *exit, wrong)),
    }
}

/// Checks the lines of a file that is submitted as one request.
fn as_graph(name: &str, mut lines: Vec<Line>, common: &LineDefaults) -> Result<Vec<Line>, Fault> {
    for (nth, line) in (1..).zip(&mut lines) {
        line.wanted.job.idempotency_key.take_if(|key| common.key_of(nth).as_ref() == Some(key));
    }
    let jobs: Vec<&GraphJob> = lines.iter().map(|line| &line.wanted).collect();
    graph::check_size(name, &jobs)?;
    let mistakes = lines.iter().enumerate().filter_map(|(position, line)| {
        Some(format!("line {}: {}", line.number, graph::mistake(&line.wanted, &jobs[..position])?))
    });
    let wrong: Vec<String> = mistakes.collect();
    let hint = "Give each job its own name, and write it below the jobs that it waits for.";
    if wrong.is_empty() { Ok(lines) } else { Err(refuse(name, "invalid_request", Exit::USAGE, wrong).hint(hint)) }
}

fn read_line(reader: &mut impl BufRead, text: &mut Vec<u8>) -> std::io::Result<usize> {
    let bound = u64::try_from(LINE_BYTES_MAX).unwrap_or(u64::MAX);
    reader.by_ref().take(bound + 1).read_until(b'\n', text)
}

/// Whether the JSON value that begins here ends in a later line, as in files that `jq` or an editor has formatted.
fn ends_in_the_middle(text: &[u8]) -> bool {
    let Ok(text) = text::utf8(1, text) else { return false };
    !text.trim_ascii().is_empty() && serde_json::from_str::<IgnoredAny>(&text).is_err_and(|error| error.is_eof())
}

fn read_rest(reader: &mut impl BufRead, text: &mut Vec<u8>) -> std::io::Result<usize> {
    let left = u64::try_from((LINE_BYTES_MAX + 1).saturating_sub(text.len())).unwrap_or(0);
    reader.take(left).read_to_end(text)
}

/// If the first line shows that the whole file has another format, the reason. One error is clearer than one for each
/// line.
fn foreign(number: usize, text: &[u8]) -> Option<String> {
    let is_fenced = text::utf8(number, text).is_ok_and(|text| text.starts_with("```"));
    is_fenced.then(|| format!("line {number}: this is Markdown: remove the lines with ```"))
}

/// Reads the job in a line; `nth` counts the jobs. `None` for a blank line.
fn line(number: usize, nth: usize, text: &[u8], common: &LineDefaults) -> Result<Option<GraphJob>, Fault> {
    let text =
        text::utf8(number, text).map_err(|error| Fault::new(Exit::USAGE, "invalid_request", error.to_string()))?;
    let text: &str = &text;
    if text::is_blank(text) {
        return Ok(None);
    }
    let split = graph::split(text).transpose().map_err(|error| {
        Fault::new(Exit::USAGE, "invalid_request", format!("line {number}: the field `after`: {error}"))
    })?;
    let text = split.as_ref().map_or(text, |split| &split.rest);
    let mut job = common.defaults.read(number - 1, text.trim_end()).map_err(|error| {
        let message = error.told();
        Fault { message, ..Fault::from(quorla_client::Error::from(error)) }
    })?;
    let mut after = Vec::new();
    if let Some(Split { by_id, by_name, .. }) = split {
        job.after = by_id;
        after = by_name;
    }
    job.idempotency_key = job.idempotency_key.take().or_else(|| common.key_of(nth));
    let checked = job.check().map_err(|refusal| Fault::from(quorla_client::Error::from(refusal)));
    checked.map_err(|fault| {
        let hint = fault.hint.as_ref().map_or_default(|hint| format!(". {hint}"));
        Fault { message: format!("line {number}: {}{hint}", fault.message), ..fault }
    })?;
    Ok(Some(GraphJob { job, after }))
}

fn refuse(name: &str, code: &'static str, exit: Exit, mut wrong: Vec<String>) -> Fault {
    let count = wrong.len();
    if count > FAULTS_TOLD_MAX {
        wrong.truncate(FAULTS_TOLD_MAX);
        wrong.push(format!("and {} more", count - FAULTS_TOLD_MAX));
    }
    let lines = if count == 1 { "1 line is".to_owned() } else { format!("{count} lines are") };
    let message = format!("submit the jobs of {name}: {lines} wrong, and nothing was submitted");
    let mut fault = Fault::new(exit, code, message)
        .hint("Write one JSON object per line, or a single one in the file: {\"command\": [\"true\"]}; fields: quorla job submit --help");
    fault.details = wrong;
    fault
}

fn too_long(name: &str, number: usize) -> Fault {
    let message = format!(
        "submit the jobs of {name}: the job in line {number} exceeds {LINE_BYTES_MAX} bytes, and nothing was submitted"
    );
    Fault::new(Exit::LIMITED, "limit_exceeded", message).hint("Write each job on a line of its own.")
}

fn too_many(name: &str) -> Fault {
    let message = format!("submit the jobs of {name}: it has more than {JOBS_MAX} jobs, and nothing was submitted");
    Fault::new(Exit::LIMITED, "limit_exceeded", message).hint("Split it: split -l 100000")
}

#[cfg(test)]
mod tests {
    use quorla_client::{After, AfterEarlier, JobId, JobRequest, When};

    use super::{Defaults, Exit, LineDefaults, parse};

    fn common(key: Option<&str>) -> LineDefaults {
        let defaults = Defaults::of(&JobRequest::new(Vec::<String>::new()));
        LineDefaults { defaults, key: key.map(str::to_owned) }
    }

    const BUILD: &str = "{\"name\": \"build\", \"command\": [\"a\"]}\n";

    #[test]
    fn a_job_waits_for_earlier_lines_by_name_and_for_other_jobs_by_id() {
        let job = JobId::from_parts(1, 1);
        let line = r#"{"name": "after", "command": ["b"], "after": [{"name": "build", "when": "end"}, {"job": "ID"}]}"#;
        let text = BUILD.to_owned() + &line.replace("ID", &job.to_string());
        let lines = parse("x", text.as_bytes(), &common(Some("key"))).unwrap();
        assert_eq!(lines[1].wanted.after, [AfterEarlier { name: "build".into(), when: When::End }]);
        assert_eq!(lines[1].wanted.job.after, [After { job, when: When::Success }]);
        assert!(lines.iter().all(|line| line.wanted.job.idempotency_key.is_none()));
    }

    #[test]
    fn mistakes_in_a_file_with_dependencies_are_explained() {
        for (builds, fields, expected) in [
            (1, r#""after": [{"name": "biuld"}]"#, "did you mean \"build\"?"),
            (1, r#""after": [{"name": "me"}], "name": "me""#, "line 2: `after` names \"me\", but no earlier"),
            (2, r#""after": [{"name": "build"}]"#, "2 earlier lines"),
            (1, r#""after": [{"name": "build", "when": "later"}]"#, "line 2: the field `after`"),
            (1, r#""after": [{"name": "build"}], "qeue": "a""#, "line 2, column 37: unknown field `qeue`"),
            (1, r#""after": [{"name": "build"}], "idempotency_key": "k""#, "--idempotency-key"),
            (100, r#""after": [{"name": "build"}]"#, "it has 101 and 1"),
        ] {
            let text = format!("{}{{{fields}, \"command\": [\"b\"]}}", BUILD.repeat(builds));
            let said = parse("x", text.as_bytes(), &common(None)).unwrap_err().lines().join("\n");
            assert!(said.contains(expected), "{said}");
        }
    }

    #[test]
    fn one_job_may_take_several_lines() {
        let text = "\u{feff}{\r\n  \"command\": [\r\n    \"a\"\r\n  ]\r\n}\r\n";
        let jobs = parse("x", text.as_bytes(), &common(None)).unwrap();
        assert_eq!((jobs.len(), jobs[0].wanted.job.command.as_slice()), (1, ["a".to_owned()].as_slice()));
        let misspelt = parse("x", "{\n  \"comand\": []\n}".as_bytes(), &common(None)).unwrap_err();
        assert!(misspelt.details[0].starts_with("line 2, column ") && misspelt.details[0].contains("`command`"));
    }

    #[test]
    fn lines_keep_their_numbers_and_blank_ones_are_none() {
        let text = "{\"command\": [\"a\"]}\n\n{\"command\": [\"b\"]}";
        let numbers: Vec<usize> =
            parse("x", text.as_bytes(), &common(None)).unwrap().iter().map(|line| line.number).collect();
        assert_eq!(numbers, [1, 3]);
    }

    #[test]
    fn one_wrong_line_refuses_all_with_its_number() {
        let text = "{\"command\": [\"a\"]}\n{\"command\": [\"b\"], \"prioriti\": 1}\n{\"command\": []}\n";
        let fault = parse("x", text.as_bytes(), &common(None)).unwrap_err();
        assert_eq!((fault.code, fault.exit), ("unknown_field", Exit::USAGE));
        assert!(fault.details[0].starts_with("line 2, column ") && fault.details[0].contains("priority"), "{fault:?}");
        assert!(fault.details[1].starts_with("line 3: "), "{fault:?}");
    }

    #[test]
    fn a_key_of_a_line_is_checked_with_its_number() {
        let text = "{\"command\": [\"a\"]}\n".repeat(10);
        let key = "k".repeat(quorla_client::limits::IDEMPOTENCY_KEY_BYTES_MAX - 2);
        let fault = parse("x", text.as_bytes(), &common(Some(&key))).unwrap_err();
        assert_eq!((fault.code, fault.details.len()), ("limit_exceeded", 1));
        assert!(fault.details[0].starts_with("line 10: "), "{fault:?}");
        let jobs = parse("x", text.as_bytes(), &common(Some("night"))).unwrap();
        assert_eq!(jobs[9].wanted.job.idempotency_key.as_deref(), Some("night-10"));
    }

    #[test]
    fn keys_count_jobs_and_not_lines() {
        let keys = |text: &str| {
            let jobs = parse("x", text.as_bytes(), &common(Some("dd"))).unwrap();
            jobs.into_iter().map(|line| line.wanted.job.idempotency_key.unwrap()).collect::<Vec<_>>()
        };
        let one = r#"{"command": ["a"]}"#;
        let two = r#"{"command": ["b"]}"#;
        for text in [format!("{one}\n{two}\n"), format!("\n{one}\n\u{a0}\n\n{two}\n\u{1a}")] {
            assert_eq!(keys(&text), ["dd-1", "dd-2"], "{text:?}");
        }
    }

    #[test]
    fn a_file_without_a_job_is_refused() {
        for text in ["", "\n \n"] {
            let fault = parse("x", text.as_bytes(), &common(None)).unwrap_err();
            assert_eq!(fault.exit, Exit::USAGE);
            assert!(fault.message.contains("no jobs"), "{fault:?}");
        }
    }

    #[test]
    fn a_file_in_utf16_is_read() {
        let text = "\u{feff}{\"command\": [\"é\"]}\r\n".repeat(3);
        let saved: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let jobs = parse("x", saved.as_slice(), &common(None)).unwrap();
        assert_eq!((jobs.len(), jobs[2].wanted.job.command[0].as_str()), (3, "é"));
    }

    #[test]
    fn markdown_is_told_once() {
        let fault = parse("x", "```json\n{\"command\": [\"a\"]}\n```\n".as_bytes(), &common(None)).unwrap_err();
        assert!(fault.details.len() == 1 && fault.details[0].contains("```"), "{fault:?}");
    }

    #[test]
    fn a_wrong_name_is_told_with_the_rule() {
        let text = r#"{"command": ["a"], "name": "a;b"}"#;
        let fault = parse("x", text.as_bytes(), &common(None)).unwrap_err();
        assert!(fault.details[0].contains("letters, digits"), "{fault:?}");
    }
}
