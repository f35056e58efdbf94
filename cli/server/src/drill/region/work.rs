//! The jobs of `drill region`.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use quorla_client::{Client, JobId, JobRequest};
use quorla_commands::fault::Fault;

use super::{LATE_MAX, Region, until};

const WAITS_IN_FLIGHT: usize = 256;
/// Runs until the first region is lost. In the second one, it compares the file that it got with the original.
const INTERRUPTED: &str = r#"test -e "$PLACE/lost" && exec cmp data "$PLACE/project/data"
    touch "$PLACE/begun"; exec sleep 86400"#;

/// The jobs that were submitted to the first region before the steady load.
pub(super) struct Work {
    /// Jobs that have ended.
    pub(super) earlier: Vec<JobId>,
    /// A job with a large file, which is running when the region is lost.
    pub(super) interrupted: JobId,
    place: PathBuf,
}

impl Work {
    pub(super) async fn begin(client: &Client, place: &Path, arguments: &Region) -> Result<Self, Fault> {
        let project = place.join("project");
        write_noise(&project, arguments.mebibytes).map_err(|error| Fault::other("write a file to upload", error))?;
        let job = JobRequest::new(["sh", "-c", INTERRUPTED]).env("PLACE", place.display().to_string());
        let interrupted = client.submit(job.files(client.upload(&project).await?)).await?.job_id;
        let has_begun = async || place.join("begun").try_exists().map_err(|error| Fault::other("look at a job", error));
        until("a job with the file runs", Duration::ZERO, has_begun).await?;
        let submitted = client.submit_many((0..arguments.jobs).map(|_| JobRequest::new(["true"]))).await;
        let earlier = submitted.into_iter().map(|one| one.map(|one| one.job_id)).collect::<Result<Vec<_>, _>>()?;
        wait_for(client, &earlier).await?;
        Ok(Self { earlier, interrupted, place: place.to_owned() })
    }

    /// A job of the steady load. Each saves another file set.
    pub(super) fn saving() -> JobRequest {
        JobRequest::new(["sh", "-c", "head -c 1024 /dev/urandom > out"]).save("out")
    }

    /// Lets the next attempt of the interrupted job end.
    pub(super) fn let_end(&self) -> Result<(), Fault> {
        std::fs::write(self.place.join("lost"), []).map_err(|error| Fault::other("write a file for a job", error))
    }
}

/// Waits until all these jobs have ended.
pub(super) async fn wait_for(client: &Client, jobs: &[JobId]) -> Result<(), Fault> {
    let waits = jobs.iter().map(|job| client.wait(*job, Some(LATE_MAX.as_secs() * 1_000)));
    Ok(futures::stream::iter(waits).buffered(WAITS_IN_FLIGHT).try_for_each(async |_| Ok(())).await?)
}

fn write_noise(directory: &Path, mebibytes: u32) -> io::Result<()> {
    std::fs::create_dir(directory)?;
    let mut noise = File::open("/dev/urandom")?.take(u64::from(mebibytes) << 20);
    io::copy(&mut noise, &mut File::create(directory.join("data"))?).map(drop)
}
