//! `quorla job search`.

use std::pin::pin;
use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use indicatif::{ProgressBar, ProgressDrawTarget};
use quorla_client::amount::size;
use quorla_client::limits::{LIST_ROWS_MAX, SEARCH_LINES_DEFAULT, SEARCH_LINES_MAX};
use quorla_client::plain::harmless;
use quorla_client::{JobId, JobPart, ListQuery, SearchMatch, SearchPage, SearchPattern, SearchQuery};
use tokio::time::{Instant, interval_at};

use super::filters::Filters;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::number::between;
use crate::output::{Document, Output, Table, date, json};
use crate::session::{Connected, Session};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla job search 'connection refused'\n  \
    quorla job search -i timeout --since 2h --queue reports\n  \
    quorla job search -e 'status=5[0-9]{2}' --in output\n  \
    quorla job search 'order 4711' --in input,result -o id\n  \
    quorla job search 'order 4711' --archive --since 90d\n\n\
    It searches all attempts, the newest job first, and prints matching lines as they are found. The tasks of arrays count as \
    jobs. Inputs of other people's jobs need a token with the permission for inputs.\n\n\
    The exit code is 1 if the archive lacks jobs, 3 if nothing matches, and 6 if output was not searched because its node did not answer.";

/// After this time, a terminal shows how far the search is.
const SILENT_MAX: Duration = Duration::from_secs(2);
const REDRAW_EVERY: Duration = Duration::from_millis(200);
const BOLD: &str = "1";
const DIM: &str = "2";
const MATCH: &str = "1;31";

#[derive(Debug, Args)]
pub(crate) struct Search {
    /// Text that a line must contain; write -- before one that begins with a dash
    #[arg(value_name = "TEXT")]
    text: String,
    /// Read the text as a regular expression, in the syntax of ripgrep
    #[arg(short = 'e', long)]
    regex: bool,
    /// Treat upper and lower case as the same
    #[arg(short, long)]
    ignore_case: bool,
    /// Only in these parts of jobs, separated by commas
    #[arg(long = "in", value_name = "PART", value_delimiter = ',', value_parser = parts())]
    parts: Vec<JobPart>,
    /// Maximum number of matching lines for each job, 1 to 1000
    #[arg(long, value_name = "N", default_value_t = SEARCH_LINES_DEFAULT, value_parser = between::<u32>(1, SEARCH_LINES_MAX))]
    lines_max: u32,
    #[command(flatten)]
    filters: Filters,
    /// Only the tasks of this array
    #[arg(long, value_name = "ARRAY")]
    array: Option<String>,
    /// Stop after this many jobs with matches, 1 to 100000
    #[arg(short, long, default_value_t = 100, value_parser = between::<u32>(1, 100_000))]
    limit: u32,
}

/// Prints matches as they arrive, where the format allows that.
struct Printer<'o> {
    output: &'o Output,
    /// All pages so far, without the matches that were printed.
    all: SearchPage,
    last: Option<JobId>,
    jobs: u32,
}

pub(super) async fn run(arguments: Search, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?.in_archive(arguments.filters.archive);
    let mut query = arguments.query(&connected).await?;
    let client = connected.client.reading(query.jobs.read);
    let mut printer = Printer { output, all: SearchPage::default(), last: None, jobs: 0 };
    let progress = ProgressBar::new_spinner();
    progress.set_draw_target(ProgressDrawTarget::hidden());
    let mut redraws = interval_at(Instant::now() + SILENT_MAX, REDRAW_EVERY);
    let searched = loop {
        query.jobs.limit = Some((arguments.limit - printer.jobs).min(LIST_ROWS_MAX));
        let mut asking = pin!(client.search_page(query.clone()));
        let page = loop {
            tokio::select! {
                page = &mut asking => break page.map_err(Fault::from),
                _ = redraws.tick() => {
                    if progress.is_hidden() {
                        progress.set_draw_target(ProgressDrawTarget::stderr());
                    }
                    progress.set_message(format!("{} so far", extent(&printer.all)));
                    progress.tick();
                }
            }
        };
        if let Err(fault) = page.and_then(|page| progress.suspend(|| printer.add(page))) {
            break Err(fault);
        }
        query.jobs.cursor.clone_from(&printer.all.next);
        if printer.all.next.is_none() || printer.jobs >= arguments.limit {
            break Ok(());
        }
    };
    progress.finish_and_clear();
    let is_incomplete = printer.all.incomplete.is_some();
    let exit = searched.and_then(|()| printer.finish(arguments.lines_max))?;
    Ok(arguments.filters.unless_incomplete(exit, is_incomplete, output))
}

impl Search {
    async fn query(&self, connected: &Connected) -> Result<SearchQuery, Fault> {
        let array = match &self.array {
            Some(text) => Some(connected.job(text).await?),
            None => None,
        };
        let jobs = ListQuery { array, ..self.filters.query(connected.client.server_ms()) };
        let pattern = SearchPattern { text: self.text.clone(), regex: self.regex, ignore_case: self.ignore_case };
        let parts = JobPart::ALL.into_iter().filter(|part| self.parts.contains(part)).collect();
        Ok(SearchQuery { pattern, parts, lines_max: Some(self.lines_max), jobs })
    }
}

impl Printer<'_> {
    fn add(&mut self, mut page: SearchPage) -> Result<(), Fault> {
        let mut ids = Vec::new();
        for matches in page.jobs() {
            let is_new = self.last.replace(matches[0].job) != Some(matches[0].job);
            ids.extend(is_new.then(|| matches[0].job.to_string()));
            self.jobs += u32::from(is_new);
            if self.output.on_screen() {
                self.show(matches, is_new)?;
            }
        }
        if self.output.takes_parts() {
            let matches = std::mem::take(&mut page.matches);
            let is_new = if self.output.is_ids() { !ids.is_empty() } else { !matches.is_empty() };
            if is_new && !self.output.on_screen() {
                self.output.document(&Document { json: json(&matches), table: rows(Table::pairs(), &matches), ids })?;
            }
        }
        self.all.append(page);
        Ok(())
    }

    /// The lines of one job, for a terminal.
    fn show(&self, matches: &[SearchMatch], is_new: bool) -> Result<(), Fault> {
        let output = self.output;
        let SearchMatch { job, name, state, team, submitted_ms, .. } = &matches[0];
        if is_new {
            let gap = if self.jobs > 1 { "\n" } else { "" };
            let team = team.as_ref().map_or_default(|team| format!(", team {team}"));
            let title = output.styled(BOLD, &format!("{}  {}", job.short(), harmless(name)));
            output.line(format!(
                "{gap}{title}  {}",
                output.styled(DIM, &format!("{state}, {}{team}", date(*submitted_ms)))
            ))?;
        }
        matches.iter().try_for_each(|found| {
            let [before, matched, after] = found.split().map(harmless);
            output.line(format!(
                "  {}  {before}{}{after}",
                output.styled(DIM, &found.place()),
                output.styled(MATCH, &matched)
            ))
        })
    }

    fn finish(self, lines_max: u32) -> Result<Exit, Fault> {
        let Self { output, all, jobs, .. } = self;
        if !output.takes_parts() {
            let table = rows(Table::new(["ID", "NAME", "PLACE", "LINE"]), &all.matches);
            output.document(&Document { json: json(&all), table, ids: Vec::new() })?;
        }
        all.warnings().iter().for_each(|warning| output.say(format!("quorla: {warning}")));
        match all.jobs_with_more[..] {
            [] => {}
            [job] => output.say(format!("quorla: job {} has more lines than --lines-max {lines_max}", job.short())),
            ref more => output.say(format!("quorla: {} jobs have more lines than --lines-max {lines_max}", more.len())),
        }
        if let Some(next) = &all.next {
            output.say(format!("there may be more: --cursor {next}"));
        } else if jobs == 0 {
            output.say(format!("quorla: nothing matches; {}", extent(&all)));
        }
        Ok(match all.silent_nodes.iter().any(|silent| silent.outputs_missing > 0) {
            true => Exit::UNAVAILABLE,
            false if jobs == 0 => Exit::NOT_FOUND,
            false => Exit::OK,
        })
    }
}

fn rows(mut table: Table, matches: &[SearchMatch]) -> Table {
    for found in matches {
        table.row([found.job.to_string(), found.name.clone(), found.place(), found.line.clone()]);
    }
    table
}

fn extent(all: &SearchPage) -> String {
    let noun = if all.jobs_searched == 1 { "job" } else { "jobs" };
    format!("searched {} in {} {noun}", size(all.bytes_searched), all.jobs_searched)
}

fn parts() -> impl TypedValueParser<Value = JobPart> {
    let known = PossibleValuesParser::new(JobPart::ALL.map(JobPart::as_str));
    known.map(|text| JobPart::named(&text).expect("only the texts of parts pass"))
}
