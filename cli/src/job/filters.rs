//! The flags that choose jobs: for `job list` and `job search`, and for the commands that change many jobs.

use clap::Args;
use quorla_client::{JobState, ListOrder, ListQuery, ReadLevel};

use super::list::states;
use super::moment::Moment;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::label;
use crate::output::Output;

/// Which jobs are meant. A job must match all flags.
#[derive(Debug, Args)]
pub(crate) struct Selection {
    /// Only jobs in these states, separated by commas
    #[arg(short, long, value_delimiter = ',', value_parser = states(|_| true))]
    pub(super) state: Vec<JobState>,
    /// Only jobs in this queue
    #[arg(short, long)]
    queue: Option<String>,
    /// Only jobs whose name begins with this
    #[arg(short, long, value_name = "PREFIX")]
    name: Option<String>,
    /// Only jobs with this label; repeatable, all must match
    #[arg(long, value_name = "NAME=VALUE", value_parser = label)]
    label: Vec<(String, String)>,
    /// Only jobs submitted since then: an age (90s, 2h), or a local time (2026-01-31, '2026-01-31 12:00')
    #[arg(long, value_name = "TIME", value_parser = Moment::read)]
    since: Option<Moment>,
    /// Only jobs submitted before this age or time
    #[arg(long, value_name = "TIME", value_parser = Moment::read)]
    until: Option<Moment>,
    /// Only jobs whose latest attempt is or was on this node
    #[arg(long, value_name = "NODE")]
    node: Option<String>,
    /// Only calls of this function
    #[arg(long, value_name = "NAME")]
    function: Option<String>,
    /// Leave out the steps of jobs and runs
    #[arg(long)]
    without_steps: bool,
}

/// Which jobs are read, from where, and in which order.
#[derive(Debug, Args)]
pub(super) struct Filters {
    #[command(flatten)]
    selection: Selection,
    /// Begin with the oldest jobs
    #[arg(long)]
    oldest: bool,
    /// Continue after an earlier page: its value of `next`
    #[arg(long)]
    cursor: Option<String>,
    /// Read from one node without asking a quorum; the answer may be out of date
    #[arg(long)]
    stale: bool,
    /// Read the archive, in the order in which jobs ended
    #[arg(long)]
    pub(super) archive: bool,
    /// With --archive: succeed even if the archive lacks jobs of that time
    #[arg(long, requires = "archive")]
    partial: bool,
}

impl Selection {
    /// Whether it chooses no jobs in particular.
    pub(crate) fn is_empty(&self) -> bool {
        !self.query(0).has_filter()
    }

    /// Refuses two values for one label. A query has only the last, so it would change jobs that don't match all flags.
    pub(crate) fn check(&self, attempt: &str) -> Result<(), Fault> {
        let last = self.query(0).labels;
        let Some((name, _)) = self.label.iter().find(|(name, value)| last.get(name) != Some(value)) else {
            return Ok(());
        };
        Err(Fault::usage(format!("{attempt}: --label gives {name:?} two values, but a job has only one"))
            .hint("Run the command once for each value."))
    }

    /// Ages count back from this time of the cluster.
    pub(crate) fn query(&self, now_ms: u64) -> ListQuery {
        ListQuery {
            states: self.state.clone(),
            queue: self.queue.clone(),
            name_prefix: self.name.clone(),
            labels: self.label.iter().cloned().collect(),
            since_ms: self.since.map(|since| since.at_ms(now_ms)),
            until_ms: self.until.map(|until| until.at_ms(now_ms)),
            node: self.node.clone(),
            function: self.function.clone(),
            without_steps: self.without_steps,
            ..ListQuery::default()
        }
    }
}

impl Filters {
    /// The exit code, unless the archive lacks jobs and that was not accepted.
    pub(super) fn unless_incomplete(&self, exit: Exit, is_incomplete: bool, output: &Output) -> Exit {
        if !is_incomplete || self.partial {
            return exit;
        }
        output.say("quorla: jobs may be missing; to accept that, add --partial");
        Exit::OTHER
    }

    pub(super) const fn read(&self) -> ReadLevel {
        if self.stale { ReadLevel::Stale } else { ReadLevel::Linearizable }
    }

    /// Ages count back from this time of the cluster.
    pub(super) fn query(&self, now_ms: u64) -> ListQuery {
        ListQuery {
            order: if self.oldest { ListOrder::Oldest } else { ListOrder::Newest },
            cursor: self.cursor.clone(),
            read: self.read(),
            ..self.selection.query(now_ms)
        }
    }
}
