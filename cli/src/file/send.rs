//! `--files`: uploads or looks up the sources that a user names, and turns them into file sets.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use quorla_client::files::{Layer, Links, List, Overlap, Scan, SetPath, merge};
use quorla_client::{Client, Error, ErrorCode, FilesDigest, FilesRef, JobFiles, JobRequest, Transfer};
use tokio::time::Instant;

use super::bar::showing;
use super::source::{self, Source, SourceLocation};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;
use crate::session::Connected;

/// R68: the cluster keeps an unused set for an hour. After uploads that took longer than this, all are offered again.
const OFFER_AGAIN_AFTER: Duration = Duration::from_secs(10 * 60);

/// The placeholder for a set while a job is checked before the upload.
const NOT_YET_SENT: FilesDigest = FilesDigest([0; 32]);

/// The flags that give files to a job.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Files")]
pub(crate) struct FileFlags {
    /// Start in a copy of this directory, file, named set or job:JOB; NAME= puts it into a subdirectory; repeatable
    #[arg(long, value_name = "[NAME=]DIR", value_parser = source::parser())]
    files: Vec<Source>,
    /// Also upload .git, .env*, credentials, and files that git or .quorlaignore excludes
    #[arg(long, requires = "files")]
    no_ignore: bool,
    #[arg(long, requires = "files", help = super::PARTIAL_HELP)]
    partial: bool,
}

/// The destination of uploads.
#[derive(Clone, Copy)]
pub(crate) struct Sender<'a> {
    client: &'a Client,
    /// `None` inside of a job, where `last` has no meaning.
    connected: Option<&'a Connected>,
    output: &'a Output,
}

impl<'a> Sender<'a> {
    pub(crate) const fn new(connected: &'a Connected, output: &'a Output) -> Self {
        Self { client: &connected.client, connected: Some(connected), output }
    }

    pub(crate) const fn in_job(client: &'a Client, output: &'a Output) -> Self {
        Self { client, connected: None, output }
    }

    /// Uploads with a progress bar, which names `path`.
    pub(crate) async fn upload(self, scan: Arc<Scan>, path: &Path) -> Result<FilesDigest, Fault> {
        let transfer = Transfer::default();
        let uploading = self.client.upload_scan(scan, &transfer);
        Ok(showing(&transfer, &path.to_string_lossy(), self.output, uploading).await?.digest)
    }

    /// A name stays a name, so that the cluster records the version that it has when it accepts the job.
    async fn checked(self, set: &FilesRef) -> Result<FilesRef, Fault> {
        match self.client.file_set(set.clone()).await {
            Err(Error::Refused(body)) if body.code == ErrorCode::NotFound => {
                let message =
                    format!("find the files {set}: there is no such path here, and no such set in the cluster");
                Err(Fault::new(Exit::NOT_FOUND, "not_found", message)
                    .hint("See the named sets: quorla file list. For the files that a job has saved, write job:JOB."))
            }
            found => Ok(found.map(|_| set.clone())?),
        }
    }

    /// A digest keeps the set from expiring with its job. If the new job waits for others, the set may not exist yet.
    async fn job(self, text: &str, waits: bool, partial: bool) -> Result<FilesRef, Fault> {
        let saved = FilesRef::SavedBy(match self.connected {
            Some(connected) => connected.job(text).await?,
            None => self.client.resolve(text).await?,
        });
        if waits {
            return Ok(saved);
        }
        let set = self.client.partial_file_set(saved).await?;
        Ok(super::usable(text, set, partial, self.output)?.digest.into())
    }
}

impl FileFlags {
    pub(super) const fn new(files: Vec<Source>, no_ignore: bool, partial: bool) -> Self {
        Self { files, no_ignore, partial }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// Placeholders for the sets, so that a mistake in a job is found before a long upload. [`Self::fill`] replaces them.
    pub(crate) fn placeholders(&self) -> Vec<JobFiles> {
        self.files.iter().map(|source| self.job_files(NOT_YET_SENT.into(), source.under.as_ref())).collect()
    }

    /// Uploads the files, and gives them to each job that has their placeholders.
    pub(crate) async fn fill(&self, jobs: Vec<&mut JobRequest>, sender: Sender<'_>) -> Result<(), Fault> {
        if self.is_empty() {
            return Ok(());
        }
        let placeholders = self.placeholders();
        let jobs: Vec<&mut JobRequest> = jobs.into_iter().filter(|job| job.files == placeholders).collect();
        if let Some(job) = jobs.first() {
            check(job)?;
        }
        let sets = self.send(sender, jobs.iter().any(|job| !job.after.is_empty())).await?;
        let files: Vec<JobFiles> = sets.into_iter().map(|(set, under)| self.job_files(set, under.as_ref())).collect();
        jobs.into_iter().for_each(|job| job.files.clone_from(&files));
        Ok(())
    }

    /// Uploads the files, and joins them into one set.
    pub(crate) async fn joined(&self, sender: Sender<'_>) -> Result<FilesDigest, Fault> {
        let mut sets = Vec::new();
        for (set, under) in self.send(sender, false).await? {
            let digest = match set.digest() {
                Some(digest) => digest,
                None => sender.client.file_set(set).await?.digest,
            };
            sets.push((digest, under));
        }
        match sets.as_slice() {
            [(digest, None)] => Ok(*digest),
            sets => Ok(sender.client.merge_files(sets).await?.digest),
        }
    }

    /// Reads the local files, as a dry run does. Returns them in the order of the flags.
    pub(crate) async fn scans(&self, output: &Output) -> Result<Vec<(&Path, Arc<Scan>)>, Fault> {
        let mut scans = Vec::new();
        for source in &self.files {
            if let SourceLocation::Here(path) = &source.place {
                scans.push((path.as_path(), scan(path, !self.no_ignore, output).await?));
            }
        }
        Ok(scans)
    }

    /// The local files as one list, for a dry run.
    pub(super) async fn local_list(&self, output: &Output) -> Result<List, Fault> {
        let scans = self.scans(output).await?;
        let local = self.files.iter().filter(|source| matches!(source.place, SourceLocation::Here(_)));
        let layers =
            local.zip(&scans).map(|(source, (_, scan))| Layer { list: scan.list(), under: source.under.as_ref() });
        Ok(merge(&layers.collect::<Vec<_>>(), Overlap::LaterWins, Links::Inside).map_err(Error::from)?)
    }

    fn job_files(&self, set: FilesRef, under: Option<&SetPath>) -> JobFiles {
        let under = under.map(|under| under.as_path().to_string_lossy().into_owned());
        JobFiles { partial: self.partial && matches!(set, FilesRef::SavedBy(_)), set, under }
    }

    /// Everything is read and looked up before the first byte is sent.
    async fn send(&self, sender: Sender<'_>, waits: bool) -> Result<Vec<(FilesRef, Option<SetPath>)>, Fault> {
        let scans = self.scans(sender.output).await?;
        let mut digests = scans.iter().map(|(_, scan)| scan.list().digest());
        let mut sets = Vec::new();
        for Source { under, place } in &self.files {
            let set = match place {
                SourceLocation::Here(_) => digests.next().expect("each local source has a scan").into(),
                SourceLocation::Job(job) => sender.job(job, waits, self.partial).await?,
                SourceLocation::Set(set) => sender.checked(set).await?,
            };
            sets.push((set, under.clone()));
        }
        loop {
            let began = Instant::now();
            for (path, scan) in &scans {
                sender.upload(Arc::clone(scan), path).await?;
            }
            if scans.len() < 2 || began.elapsed() < OFFER_AGAIN_AFTER {
                return Ok(sets);
            }
        }
    }
}

/// Checks a job as the cluster will. An input that will be uploaded as a set has no limit here.
pub(crate) fn check(job: &JobRequest) -> Result<(), Error> {
    if job.stdin.len() <= quorla_client::limits::STDIN_BYTES_MAX {
        return Ok(job.check()?);
    }
    Ok(job.clone().stdin(Vec::new()).check()?)
}

/// Lists and hashes a directory or file, and says what is skipped.
pub(crate) async fn scan(path: &Path, ignore: bool, output: &Output) -> Result<Arc<Scan>, Fault> {
    let transfer = Transfer::default();
    let scan = showing(&transfer, &path.to_string_lossy(), output, transfer.scan(path, ignore)).await?;
    for warning in scan.skipped().warnings() {
        output.say(format!("warning: {warning}"));
    }
    if scan.skipped().count() > 0 && !output.is_watched() {
        let within = if path == Path::new(".") { String::new() } else { format!(" in {}", path.display()) };
        output.say(format!("quorla: not sent{within}: {}", scan.skipped()));
    }
    Ok(scan)
}
