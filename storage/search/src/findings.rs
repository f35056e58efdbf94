//! The matches of one job, up to the number of lines that is wanted of each.

use quorla_api::{JobPart, JobSummary, OutputStream, SearchMatch, SearchPage};

use crate::{json::unescaped, line::Line, pattern::Pattern, scanner::Scanner};

/// One of the texts of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Text {
    /// The part that it belongs to.
    pub part: JobPart,
    /// The attempt that it belongs to.
    pub attempt: Option<u32>,
    /// The stream, for output.
    pub stream: Option<OutputStream>,
}

/// The lines of one job that match a search.
#[derive(Debug)]
pub struct Findings<'j> {
    job: &'j JobSummary,
    lines_max: usize,
    matches: Vec<SearchMatch>,
    has_more: bool,
}

impl Text {
    /// A text of the job as a whole.
    #[must_use]
    pub const fn of(part: JobPart) -> Self {
        Self { part, attempt: None, stream: None }
    }

    /// The same text of one attempt.
    #[must_use]
    pub const fn in_attempt(self, attempt: u32) -> Self {
        Self { attempt: Some(attempt), ..self }
    }

    /// What an attempt has printed to one stream.
    #[must_use]
    pub const fn output(attempt: u32, stream: OutputStream) -> Self {
        Self { part: JobPart::Output, attempt: Some(attempt), stream: Some(stream) }
    }

    /// Whether it may be JSON, whose escapes are resolved first.
    #[must_use]
    pub const fn is_value(self) -> bool {
        matches!(self.part, JobPart::Input | JobPart::Result)
    }
}

impl<'j> Findings<'j> {
    /// Keeps at most `lines_max` lines of this job.
    #[must_use]
    pub const fn new(job: &'j JobSummary, lines_max: u32) -> Self {
        Self { job, lines_max: lines_max as usize, matches: Vec::new(), has_more: false }
    }

    /// How many more lines are needed: the wanted ones, and one that shows that there are more.
    #[must_use]
    pub const fn room(&self) -> usize {
        if self.has_more { 0 } else { self.lines_max - self.matches.len() + 1 }
    }

    /// Searches a whole text.
    pub fn search(&mut self, pattern: &Pattern, text: Text, bytes: &[u8]) {
        let mut scanner = Scanner::new(pattern, self.room());
        scanner.feed(&if text.is_value() { unescaped(bytes) } else { bytes.into() });
        self.add(text, scanner.finish());
    }

    /// Takes lines that a [`Scanner`] has found in a text.
    pub fn add(&mut self, Text { part, attempt, stream }: Text, lines: Vec<Line>) {
        let job = self.job;
        let wanted = self.lines_max - self.matches.len();
        self.has_more |= lines.len() > wanted;
        self.matches.extend(lines.into_iter().take(wanted).map(|line| SearchMatch {
            job: job.id,
            name: job.name.clone(),
            state: job.state,
            team: job.team.clone(),
            submitted_ms: job.submitted_ms,
            part,
            attempt,
            stream,
            line_number: line.number,
            line: line.text,
            start: line.matched.start,
            end: line.matched.end,
        }));
    }

    /// Appends the matches to a page, and returns their number.
    pub fn add_to(self, page: &mut SearchPage) -> usize {
        let lines = self.matches.len();
        page.matches.extend(self.matches);
        page.jobs_with_more.extend(self.has_more.then_some(self.job.id));
        lines
    }
}
