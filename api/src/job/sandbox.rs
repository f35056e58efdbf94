//! What puts the program of a job into a sandbox: the options `sandbox`, `network` and `image`, and their rules (R78).
//!
//! Nodes make the sandboxes. This module knows only what a job may ask for.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::check::invalid;
use super::{GPU, JobRequest, Network};
use crate::files::{FilesDigest, FilesRef};
use crate::limits::{IMAGES_LABEL, SANDBOX_LABEL};
use crate::refusal::ErrorBody;
use crate::{Constraint, ImageName, LabelRule};

/// The image that a job runs in. As text: `NAME`, a digest, or `NAME@DIGEST`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum ImageRef {
    /// The image that has this name. The cluster pins it when it accepts the job or the definition.
    Name(ImageName),
    /// The image that is stored as exactly this file set.
    Pinned {
        /// The name that it had then. It is only shown.
        name: Option<ImageName>,
        /// The file set.
        digest: FilesDigest,
    },
}

impl ImageRef {
    /// The file set that holds it.
    #[must_use]
    pub fn set(&self) -> FilesRef {
        match self {
            Self::Name(name) => FilesRef::Name { name: name.files_name(), version: None },
            Self::Pinned { digest, .. } => FilesRef::Digest(*digest),
        }
    }

    /// Its name, if it was given by one.
    #[must_use]
    pub const fn name(&self) -> Option<&ImageName> {
        match self {
            Self::Name(name) => Some(name),
            Self::Pinned { name, .. } => name.as_ref(),
        }
    }

    /// The digest of its file set, once it is pinned.
    #[must_use]
    pub const fn digest(&self) -> Option<FilesDigest> {
        match self {
            Self::Name(_) => None,
            Self::Pinned { digest, .. } => Some(*digest),
        }
    }
}

impl From<ImageName> for ImageRef {
    fn from(name: ImageName) -> Self {
        Self::Name(name)
    }
}

impl From<FilesDigest> for ImageRef {
    fn from(digest: FilesDigest) -> Self {
        Self::Pinned { name: None, digest }
    }
}

impl FromStr for ImageRef {
    type Err = ErrorBody;

    fn from_str(text: &str) -> Result<Self, ErrorBody> {
        if let Ok(digest) = text.parse::<FilesDigest>() {
            return Ok(digest.into());
        }
        if let Some((name, digest)) = text.rsplit_once('@')
            && let Ok(digest) = digest.parse()
        {
            return Ok(Self::Pinned { name: Some(name.parse()?), digest });
        }
        text.parse().map(Self::Name)
    }
}

impl TryFrom<String> for ImageRef {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse().map_err(|error: ErrorBody| error.message)
    }
}

impl From<ImageRef> for String {
    fn from(image: ImageRef) -> Self {
        image.to_string()
    }
}

impl fmt::Display for ImageRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => write!(f, "{name}"),
            Self::Pinned { name: Some(name), digest } => write!(f, "{name}@{digest}"),
            Self::Pinned { name: None, digest } => write!(f, "{digest}"),
        }
    }
}

impl JsonSchema for ImageRef {
    fn schema_name() -> Cow<'static, str> {
        "ImageRef".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "An image of the cluster: its name, the digest of its file set, or NAME@DIGEST.",
            "examples": ["python:3.12"],
        })
    }
}

impl Constraint {
    /// Whether this is one of the constraints that a job gets for its sandbox. The ledger recognizes sandboxed jobs by
    /// them.
    #[must_use]
    pub fn is_for_sandbox(&self) -> bool {
        self.rule == LabelRule::Exists && (self.label == SANDBOX_LABEL || self.label == IMAGES_LABEL)
    }
}

impl JobRequest {
    /// Runs it in a sandbox, as code that is not trusted. Unless it names a network, it has [`Network::Cluster`].
    #[must_use]
    pub const fn sandbox(mut self) -> Self {
        self.sandbox = true;
        self
    }

    /// Gives it this network. Without the node's, it runs in a sandbox.
    #[must_use]
    pub const fn network(mut self, network: Network) -> Self {
        self.network = network;
        self.names_host_network = matches!(network, Network::Host);
        self
    }

    /// Runs it in a sandbox that has the files of this image. With an empty command, it runs the image's own.
    ///
    /// ```
    /// # use quorla_api as quorla_client;
    /// use quorla_client::{JobRequest, Network};
    ///
    /// let job = JobRequest::new(["python3", "untrusted.py"]).image("python:3.12".parse()?).network(Network::None);
    /// assert!(job.is_sandboxed());
    /// # Ok::<(), quorla_client::ErrorBody>(())
    /// ```
    #[must_use]
    pub fn image(mut self, image: ImageRef) -> Self {
        self.image = Some(Box::new(image));
        self
    }

    /// Whether it asks for a sandbox, or for something that needs one.
    #[must_use]
    pub const fn is_sandboxed(&self) -> bool {
        self.is_untrusted() || self.image.is_some()
    }

    /// Whether it says what to run: a command, a function, or an image.
    #[must_use]
    pub const fn has_program(&self) -> bool {
        !self.command.is_empty() || self.function.is_some() || self.image.is_some()
    }

    /// Checks that it asks for nothing that its sandbox can't have.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check_sandbox(&self) -> Result<(), ErrorBody> {
        if self.image.is_some() && self.counted_resources.of(GPU) > 0 {
            let why = "a job with an image can't use GPUs, because the image lacks the libraries of the node's driver";
            return Err(invalid(why, "Use a sandbox without an image: it has the node's /usr."));
        }
        if self.is_sandboxed() && self.runs_as_root() {
            return Err(invalid("a sandbox never runs as root", "Leave out run_as, or name another user."));
        }
        if !self.is_sandboxed() && self.constraints.iter().any(Constraint::is_for_sandbox) {
            let hint = "Add the option sandbox. To choose only the node, name a value: quorla.sandbox=bubblewrap";
            return Err(invalid("a constraint does not give the job a sandbox", hint));
        }
        Ok(())
    }

    /// Whether `run_as` names root on every machine. Only a node knows its other names for uid 0.
    #[must_use]
    pub fn runs_as_root(&self) -> bool {
        let is_zero = |user: &str| user.split_once(':').is_some_and(|(uid, _)| uid.parse() == Ok(0_u32));
        self.run_as.as_deref().is_some_and(|user| user == "root" || is_zero(user))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::ProgramOptions;

    fn in_image() -> JobRequest {
        JobRequest::new(["true"]).image("python:3.12".parse().unwrap())
    }

    #[test]
    fn each_kind_of_image_reference_survives_its_text() {
        let digest = "ab".repeat(32);
        for (text, is_pinned) in [("python:3.12", false), (&digest, true), (&format!("ghcr.io/a/b:1@{digest}"), true)] {
            let image: ImageRef = text.parse().unwrap();
            assert_eq!((image.to_string().as_str(), image.digest().is_some()), (text, is_pinned));
        }
        for text in ["", "a b", &format!("@{digest}")] {
            assert!(text.parse::<ImageRef>().is_err(), "{text}");
        }
    }

    #[test]
    fn an_image_and_a_missing_network_imply_a_sandbox() {
        let plain = || JobRequest::new(["true"]);
        let jobs = [plain().network(Network::Host), plain().sandbox(), plain().network(Network::None), in_image()];
        assert_eq!(jobs.map(|job| ProgramOptions::of(&job).sandbox), [false, true, true, true]);
    }

    #[test]
    fn what_a_sandbox_can_not_have_is_refused_with_the_reason() {
        let sandboxed = || JobRequest::new(["true"]).sandbox();
        let directory = Some("/srv".to_owned());
        let constraints = vec!["quorla.sandbox exists".parse().unwrap()];
        assert_eq!(JobRequest { command: Vec::new(), ..in_image() }.check(), Ok(()));
        assert_eq!(JobRequest { working_directory: directory.clone(), ..in_image() }.check(), Ok(()));
        for (job, expected) in [
            (JobRequest { command: Vec::new(), ..sandboxed() }, "the command is empty"),
            (JobRequest { command: vec![String::new()], ..in_image() }, "the command is empty"),
            (JobRequest { working_directory: directory.clone(), ..sandboxed() }, "no directory of the node"),
            (JobRequest { working_directory: directory, ..in_image().save("out") }, "can't be saved"),
            (JobRequest { run_as: Some("0:5".into()), ..sandboxed() }, "never runs as root"),
            (JobRequest { counted_resources: "gpu=1".parse().unwrap(), ..in_image() }, "GPUs"),
            (JobRequest { constraints, ..JobRequest::new(["true"]) }, "does not give the job a sandbox"),
            (JobRequest::call("f", &1).unwrap().sandbox(), "sandbox is only for commands"),
            (JobRequest::call("f", &1).unwrap().network(Network::None), "network is only for commands"),
        ] {
            let error = job.check().unwrap_err();
            assert!(error.message.contains(expected), "{error}");
        }
    }

    #[test]
    fn a_step_stays_in_the_sandbox_and_may_name_another_image() {
        let other: ImageRef = "node:22".parse().unwrap();
        let plain = || JobRequest::new(["true"]);
        for (requester, mut step, expected) in [
            (plain().sandbox(), plain(), plain().sandbox()),
            (in_image(), plain(), in_image().sandbox()),
            (in_image(), plain().image(other.clone()), plain().image(other).sandbox()),
            (plain(), plain(), plain()),
        ] {
            ProgramOptions::of(&requester).pass_to_step(&mut step);
            assert_eq!(step, expected);
        }
    }
}
