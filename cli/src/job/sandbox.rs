//! The flags that put a job into a sandbox.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Args, Command};
use quorla_client::{ImageRef, JobRequest, Network, NetworkValue};

/// The sandbox, network and image of a job.
#[derive(Debug, Args)]
#[command(next_help_heading = "Sandbox")]
pub(super) struct SandboxFlags {
    /// Run code that you don't trust: it sees only its directory and processes and the node's /usr, has default limits, and
    /// can use only what it was given
    #[arg(long)]
    sandbox: bool,
    /// What the job reaches: host, none, cluster (its own steps, files and models), or that and public (all hosts that are
    /// not private) or hosts such as pypi.org,*.example.com:8443; all but host imply --sandbox [default: cluster with
    /// --sandbox, otherwise host]
    #[arg(long, value_parser = NetworkParser, hide_possible_values = true, value_name = "NETWORK")]
    network: Option<NetworkValue>,
    /// Functions that a job in a sandbox may call as steps, with commas between them
    #[arg(long, value_delimiter = ',', value_name = "FUNCTION")]
    allow_functions: Vec<String>,
    /// Run with the files of this image (see `quorla image list`); without a command, run the image's
    /// default command
    #[arg(long, value_parser = image, value_name = "NAME")]
    image: Option<ImageRef>,
    /// Filter system calls; true implies --sandbox [default: in a sandbox or an image]
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    seccomp: Option<bool>,
}

/// Takes any list of hosts, and lets shells complete the names.
#[derive(Clone)]
struct NetworkParser;

impl SandboxFlags {
    pub(super) fn apply(self, job: &mut JobRequest) {
        job.sandbox = self.sandbox;
        let is_named = self.network.is_some();
        let NetworkValue { network, hosts } = self.network.unwrap_or_default();
        job.network = network;
        job.hosts = hosts;
        job.allow_functions = self.allow_functions;
        job.seccomp = self.seccomp;
        job.image = self.image.map(Box::new);
        // For other jobs it is the default, and older nodes can read them.
        job.names_host_network = is_named && network == Network::Host && job.is_untrusted();
    }
}

impl TypedValueParser for NetworkParser {
    type Value = NetworkValue;

    fn parse_ref(&self, command: &Command, flag: Option<&Arg>, value: &OsStr) -> Result<NetworkValue, clap::Error> {
        let parse = |text: &str| text.parse::<NetworkValue>().map_err(|error| error.message);
        parse.parse_ref(command, flag, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Network::NAMES.iter().map(|(name, _)| PossibleValue::new(*name))))
    }
}

fn image(text: &str) -> Result<ImageRef, String> {
    ImageRef::try_from(text.to_owned())
}
