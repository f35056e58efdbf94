//! `quorla job logs` for a service: the output of its instances, with the name of the instance in front of each line.
//!
//! With `--follow`, instances that start later are followed too, until the service is removed.

use std::collections::BTreeSet;
use std::io::IsTerminal as _;
use std::time::Duration;

use futures::{StreamExt as _, stream::FuturesUnordered};
use quorla_client::plain::Plain;
use quorla_client::{
    Client, Error, Followed, InstanceView, JobId, OutputPiece, OutputRecord, OutputStream, check_short_name,
};

use super::{Logs, passes_by_waiting};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::job::printing::LastLines;
use crate::output::{Document, Output, Table, date_with_ms, json, printed};

/// How often a followed service is checked for new instances.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The same under `quorla apply --watch`, where a new instance may crash within a moment.
const WATCHED_LOOK_EVERY: Duration = Duration::from_millis(200);
/// A longer line is printed in parts, each with its prefix.
const LINE_BYTES_MAX: usize = 64 << 10;

/// A service, or its instances with one number.
pub(super) struct InstanceSelection {
    service: String,
    number: Option<u32>,
    instances: Vec<InstanceView>,
    look_every: Duration,
}

impl InstanceSelection {
    /// All instances of a service that is being changed. They are not known until it is followed.
    pub(super) fn watched(service: &str) -> Self {
        Self { service: service.to_owned(), number: None, instances: Vec::new(), look_every: WATCHED_LOOK_EVERY }
    }

    /// What `web` or `web/2` names. `None` if the text is not the name of a service.
    pub(super) async fn find(client: &Client, text: &str) -> Result<Option<Self>, Fault> {
        let (service, number) = match text.split_once('/').map(|(service, number)| (service, number.parse())) {
            None => (text, None),
            Some((service, Ok(number))) => (service, Some(number)),
            Some((_, Err(_))) => return Ok(None),
        };
        if service == "last" || service.parse::<JobId>().is_ok() || check_short_name("a service", service).is_err() {
            return Ok(None);
        }
        let mut chosen = Self { service: service.to_owned(), number, instances: Vec::new(), look_every: LOOK_EVERY };
        match chosen.refresh(client).await {
            Ok(()) => Ok(Some(chosen)),
            Err(error) if passes_by_waiting(&error) => Err(error.into()),
            // There is no such service.
            Err(_) => Ok(None),
        }
    }

    /// Whether the text stands for one job, which is then printed like any other.
    pub(super) const fn is_one_job(&self, arguments: &Logs) -> bool {
        self.number.is_some() && (!arguments.follow || arguments.attempt.is_some())
    }

    /// The newest instance with the chosen number.
    pub(super) fn newest(&self) -> Option<JobId> {
        self.instances.iter().max_by_key(|instance| (instance.version, instance.job)).map(|instance| instance.job)
    }

    async fn refresh(&mut self, client: &Client) -> Result<(), Error> {
        self.instances = client.service(&self.service).await?.instances;
        self.instances.retain(|instance| self.number.is_none_or(|number| instance.number == number));
        Ok(())
    }

    fn name_of(&self, instance: &InstanceView) -> String {
        format!("{}/{}", self.service, instance.number)
    }
}

pub(super) async fn print(
    arguments: &Logs,
    client: &Client,
    chosen: InstanceSelection,
    output: &Output,
) -> Result<Exit, Fault> {
    let service = &chosen.service;
    if arguments.attempt.is_some() {
        return Err(Fault::usage(format!("print an attempt of {service}: only its instances have attempts"))
            .hint(format!("Name one of them: {service}/1.")));
    }
    if chosen.instances.is_empty() {
        output.say(format!("quorla: no instance runs now; for one that has ended: quorla job logs {service}/1"));
    }
    if output.is_structured() && !output.is_lines() {
        return recorded(client, &chosen, output).await;
    }
    if arguments.follow {
        return follow(arguments, client, chosen, output).await;
    }
    for instance in &chosen.instances {
        Reader::new(arguments, &chosen, instance, *output).print(client).await?;
    }
    Ok(Exit::OK)
}

pub(super) async fn follow(
    arguments: &Logs,
    client: &Client,
    mut chosen: InstanceSelection,
    output: &Output,
) -> Result<Exit, Fault> {
    let mut followed = BTreeSet::new();
    let mut readers = FuturesUnordered::new();
    loop {
        for instance in chosen.instances.iter().filter(|instance| !followed.contains(&instance.job)) {
            readers.push(Reader::new(arguments, &chosen, instance, *output).print(client));
        }
        followed = chosen.instances.iter().map(|instance| instance.job).collect();
        let refreshing = async {
            tokio::time::sleep(chosen.look_every).await;
            chosen.refresh(client).await
        };
        tokio::pin!(refreshing);
        let refreshed = loop {
            tokio::select! {
                refreshed = &mut refreshing => break refreshed,
                Some(printed) = readers.next() => printed?,
            }
        };
        match refreshed {
            Err(error) if error.code() == "not_found" => break,
            Err(error) if !passes_by_waiting(&error) => return Err(error.into()),
            _ => {}
        }
    }
    while let Some(printed) = readers.next().await {
        printed?;
    }
    Ok(Exit::OK)
}

/// Prints the recorded end of the output of each instance, as one list.
async fn recorded(client: &Client, chosen: &InstanceSelection, output: &Output) -> Result<Exit, Fault> {
    let mut all = Vec::new();
    let mut ids = Vec::new();
    for instance in chosen.instances.iter().filter(|instance| instance.node.is_some()) {
        let logs = client.logs(instance.job, None).await?;
        all.push(serde_json::json!({"instance": chosen.name_of(instance), "logs": json(&logs)}));
        ids.push(instance.job.to_string());
    }
    printed(output, &Document { json: all.into(), table: Table::pairs(), ids }, Exit::OK)
}

/// Prints the output of one instance.
struct Reader<'a> {
    arguments: &'a Logs,
    output: Output,
    name: String,
    job: JobId,
    stdout: Lines,
    stderr: Lines,
}

impl<'a> Reader<'a> {
    fn new(arguments: &'a Logs, chosen: &InstanceSelection, instance: &InstanceView, output: Output) -> Self {
        let name = chosen.name_of(instance);
        let lines = |on_terminal: bool| Lines {
            prefix: if chosen.number.is_some() { String::new() } else { format!("{name} | ") },
            has_timestamps: arguments.timestamps,
            plain: (on_terminal && !arguments.raw).then(Plain::default),
            ..Lines::default()
        };
        let stdout = lines(std::io::stdout().is_terminal());
        let stderr = lines(std::io::stderr().is_terminal());
        Self { arguments, output, name, job: instance.job, stdout, stderr }
    }

    async fn print(mut self, client: &Client) -> Result<(), Fault> {
        let from = self.arguments.from(client, &client.info(self.job).await?);
        let mut following = client.follow(self.job, from);
        let mut last = self.arguments.tail.map(LastLines::new);
        while let Some(followed) = following.next().await {
            match followed {
                Ok(Followed::Record(record)) => match &mut last {
                    Some(last) => last.push(record),
                    None => self.record(record).await?,
                },
                Ok(Followed::Gap(gap)) if self.output.is_lines() => self.line(&OutputPiece::Gap(gap))?,
                Ok(Followed::Gap(gap)) => {
                    self.output.say(format!(
                        "quorla: some output of {} is missing ({})",
                        self.name,
                        gap.reason.describe()
                    ));
                }
                Ok(Followed::AttemptEnded { .. }) => self.end_lines().await?,
                Ok(Followed::CaughtUp | Followed::Ended(_)) => {
                    for record in last.take().map(|mut last| last.take()).unwrap_or_default() {
                        self.record(record).await?;
                    }
                    if !self.arguments.follow {
                        break;
                    }
                }
                Err(error) if self.arguments.follow && passes_by_waiting(&error) => {
                    self.output.say(format!("quorla: still following {}: {error}", self.name));
                }
                Err(error) => return Err(error.into()),
            }
        }
        self.end_lines().await
    }

    async fn record(&mut self, record: OutputRecord) -> Result<(), Fault> {
        if self.output.is_lines() {
            return self.line(&OutputPiece::Record(record));
        }
        let lines = if record.stream == OutputStream::Stdout { &mut self.stdout } else { &mut self.stderr };
        write(self.output, record.stream, lines.push(record.bytes.as_bytes(), record.at_ms)).await
    }

    async fn end_lines(&mut self) -> Result<(), Fault> {
        write(self.output, OutputStream::Stdout, self.stdout.end()).await?;
        write(self.output, OutputStream::Stderr, self.stderr.end()).await
    }

    fn line(&self, piece: &OutputPiece) -> Result<(), Fault> {
        let mut line = json(piece);
        line["instance"] = self.name.clone().into();
        line["job"] = json(&self.job);
        self.output.line(line)
    }
}

/// On a separate thread, so that Ctrl-C works while the reader is slow.
async fn write(output: Output, stream: OutputStream, bytes: Vec<u8>) -> Result<(), Fault> {
    let write = move || match stream {
        OutputStream::Stdout => output.raw(&bytes),
        OutputStream::Stderr => {
            output.raw_stderr(&bytes);
            Ok(())
        }
    };
    tokio::task::spawn_blocking(write).await.expect("writing does not panic")
}

/// Turns one stream into whole lines, so that the lines of different instances don't mix.
#[derive(Default)]
struct Lines {
    prefix: String,
    has_timestamps: bool,
    plain: Option<Plain>,
    /// The line that has not ended yet, with its prefix.
    open: Vec<u8>,
    /// The first bytes of the character at which a long line was cut.
    begun: Vec<u8>,
}

impl Lines {
    /// Returns the lines that these bytes complete.
    fn push(&mut self, bytes: &[u8], at_ms: u64) -> Vec<u8> {
        let shown = self.plain.as_mut().map_or_else(|| bytes.to_vec(), |plain| plain.text(bytes).into_bytes());
        let mut complete = Vec::new();
        for part in shown.split_inclusive(|byte| *byte == b'\n') {
            if self.open.is_empty() {
                let time = if self.has_timestamps { format!("{} ", date_with_ms(at_ms)) } else { String::new() };
                self.open = format!("{}{time}", self.prefix).into_bytes();
                self.open.append(&mut self.begun);
            }
            self.open.extend_from_slice(part);
            if part.ends_with(b"\n") || self.open.len() >= LINE_BYTES_MAX {
                self.begun = self.open.split_off(self.open.len() - quorla_client::text::unfinished_bytes(&self.open));
                complete.extend(self.end_line());
            }
        }
        complete
    }

    /// Returns all that is left, with a newline at its end.
    fn end(&mut self) -> Vec<u8> {
        self.open.append(&mut self.begun);
        self.end_line()
    }

    fn end_line(&mut self) -> Vec<u8> {
        let mut line = std::mem::take(&mut self.open);
        if line.last().is_some_and(|last| *last != b'\n') {
            line.push(b'\n');
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use super::Lines;

    #[test]
    fn a_long_line_is_cut_between_characters() {
        let long = "€".repeat(super::LINE_BYTES_MAX);
        let mut lines = Lines::default();
        let mut printed: Vec<u8> = long.as_bytes().chunks(1 << 14).flat_map(|piece| lines.push(piece, 0)).collect();
        printed.extend(lines.end());
        assert!(String::from_utf8(printed).unwrap().replace('\n', "") == long);
    }

    #[test]
    fn only_whole_lines_are_printed_and_each_has_the_prefix() {
        let mut lines = Lines { prefix: "web/2 | ".to_owned(), ..Lines::default() };
        assert_eq!(lines.push(b"one\ntw", 0), b"web/2 | one\n");
        assert_eq!(lines.push(b"o\n\nthr", 0), b"web/2 | two\nweb/2 | \n");
        assert_eq!(lines.end(), b"web/2 | thr\n");
        assert_eq!(lines.end(), b"");
    }
}
