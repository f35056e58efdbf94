//! The connection of a command to its cluster: the profile, the client, and the jobs that it names.

mod job;

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use quorla_client::DEFAULT_TEAM;
use quorla_client::{Client, Error, Options, Profile, profile};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Output, span};
use crate::stall::Stalls;
use crate::starting::awaited;

/// Timeout for screens that are updated every second. A user wants to know soon that no node answers.
const LOOK_MS_MAX: u64 = 1_000;

/// Timeout for the requests of the console: longer than an election.
const SERVE_MS_MAX: u64 = 5_000;

/// Minimum time to connect for commands that wait, even if their timeout is shorter.
const CONNECT_TO_WAIT_MS: u64 = 3_000;

/// Selects the cluster for a command.
#[derive(Clone, Debug)]
pub struct Session {
    name: Option<String>,
    team: Option<String>,
    timeout_ms: Option<u64>,
    /// All connections of the command. Before it ends, their new certificates and addresses are stored.
    entered: Arc<Mutex<Vec<ProfileClient>>>,
}

/// A client, and the profile that it uses.
#[derive(Debug)]
struct ProfileClient {
    client: Client,
    name: String,
    profile: Profile,
    /// The name that the cluster has given itself.
    cluster: Option<String>,
}

/// A session with its client.
pub struct Connected {
    /// The client, which has reached a node.
    pub client: Client,
    /// The name of the profile.
    pub(crate) profile: String,
    /// Whether `quorla dev` runs the cluster. A login at another cluster can also have the name `dev`.
    pub(crate) is_dev: bool,
    last: PathBuf,
}

impl Session {
    /// A session with the profile of this name, or else with the default one. It does not connect yet.
    pub fn new(name: Option<String>, timeout_ms: Option<u64>) -> Self {
        Self { name, team: None, timeout_ms, entered: Arc::default() }
    }

    /// The same session in the team that a flag or the environment names. An empty variable counts as not set.
    pub(crate) fn in_team(self, team: Option<String>) -> Self {
        Self { team: team.filter(|team| !team.is_empty()), ..self }
    }

    /// The team that a flag or the environment names.
    pub(crate) fn team(&self) -> Option<&str> {
        self.team.as_deref()
    }

    /// Runs a command. Then names the cluster that it has changed, and gives its client a moment to store a renewed certificate.
    pub async fn settling<T>(&self, command: impl Future<Output = T>) -> T {
        let done = command.await;
        self.keep_addresses();
        let entered = std::mem::take(&mut *self.entered());
        if let Some(changed) = entered.iter().find(|it| it.client.has_sent_change()) {
            self.tell_cluster(changed);
        }
        for ProfileClient { client, .. } in entered {
            client.finish_renewal().await;
        }
        done
    }

    /// Says where a change went, unless the command line shows that, or there is no other cluster that it could have meant.
    fn tell_cluster(&self, ProfileClient { name, profile, cluster, .. }: &ProfileClient) {
        let has_others = Profile::names(&profile::directory()).iter().any(|other| other != name);
        let is_wanted = if std::io::stderr().is_terminal() {
            // A variable that was exported an hour ago is easily forgotten.
            let is_flag = self.name.is_some() && self.name != std::env::var("QUORLA_PROFILE").ok();
            let is_in_job = name == profile::OF_ENVIRONMENT && std::env::var_os("QUORLA_TOKEN").is_none();
            !is_flag && !is_in_job && (has_others || profile.pid.is_none())
        } else {
            has_others && self.name.is_none() && name != profile::OF_ENVIRONMENT
        };
        if is_wanted {
            let cluster = cluster.as_ref().map_or_default(|cluster| format!(" {cluster}"));
            Output::new(None).say(format!("quorla: this went to the cluster{cluster} (profile {name})"));
        }
    }

    /// Stores all known addresses of nodes, because the first one may be down at the next command.
    pub(crate) fn keep_addresses(&self) {
        for ProfileClient { client, name, profile, .. } in self.entered().iter() {
            // If the profile can't be written, it keeps its old addresses. `quorla doctor` warns if these are too few.
            profile.keep_addresses(&profile::directory(), name, &client.addresses()).ok();
        }
    }

    fn entered(&self) -> MutexGuard<'_, Vec<ProfileClient>> {
        self.entered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The profile that a flag or the environment names.
    pub(crate) fn asked_for(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// The profile that this session uses, and its name.
    pub fn profile(&self) -> Result<(String, Profile), Fault> {
        Profile::find(self.name.as_deref()).map_err(|error| Error::from(error).into())
    }

    /// The same for commands that need a running cluster. If `quorla dev` is just starting one that will be used, waits
    /// for it.
    pub async fn awaited_profile(&self) -> Result<(String, Profile), Fault> {
        match self.name.as_deref() {
            None | Some(profile::DEV_PROFILE) => {
                let goes_before_dev = |(name, _): &(String, Profile)| {
                    [profile::DEV_PROFILE, profile::OF_ENVIRONMENT].contains(&name.as_str())
                };
                awaited(self.timeout_ms, || self.profile(), goes_before_dev).await
            }
            Some(_) => self.profile(),
        }
    }

    /// Connects for short requests. `--timeout` limits how long each is retried.
    pub async fn connect(&self) -> Result<Connected, Fault> {
        let found = self.awaited_profile().await?;
        let options = self.hurried(options_of(&found.1));
        self.connect_by(found, options, self.timeout_ms, Stalls::of_terminal()).await
    }

    /// Connects for a screen that is updated regularly: requests have a short timeout, and stalls are not reported
    /// separately.
    pub(crate) async fn connect_to_look(&self) -> Result<Connected, Fault> {
        let found = self.awaited_profile().await?;
        let mut options = options_of(&found.1);
        (options.rules.give_up_after_ms, options.cuts_last_try) = (LOOK_MS_MAX, true);
        self.connect_by(found, options, self.timeout_ms, None).await
    }

    /// Connects for the console. Its pages say themselves when no node answers.
    pub(crate) async fn connect_to_serve(&self) -> Result<Connected, Fault> {
        let found = self.awaited_profile().await?;
        let mut options = options_of(&found.1);
        (options.rules.give_up_after_ms, options.cuts_last_try) = (self.timeout_ms.unwrap_or(SERVE_MS_MAX), true);
        self.connect_by(found, options, self.timeout_ms, None).await
    }

    /// Connects for a command that waits itself, for as long as `--timeout` allows.
    pub(crate) async fn connect_to_wait(&self) -> Result<Connected, Fault> {
        let found = self.awaited_profile().await?;
        let options = options_of(&found.1);
        let connect_ms_max = self.timeout_ms.map(|timeout_ms| timeout_ms.max(CONNECT_TO_WAIT_MS));
        self.connect_by(found, options, connect_ms_max, Stalls::of_terminal()).await
    }

    /// The value of `--timeout`.
    pub(crate) const fn timeout_ms(&self) -> Option<u64> {
        self.timeout_ms
    }

    /// Waits for something, at most as long as `--timeout` allows.
    pub(crate) async fn patiently<T>(
        &self,
        attempt: &str,
        waiting: impl Future<Output = Result<T, Fault>>,
    ) -> Result<T, Fault> {
        let Some(timeout_ms) = self.timeout_ms else { return waiting.await };
        let waited = tokio::time::timeout(Duration::from_millis(timeout_ms), waiting).await;
        waited.unwrap_or_else(|_| {
            let message = format!("{attempt}: not done after {}", span(timeout_ms));
            Err(Fault::new(Exit::WAIT_TIMED_OUT, "wait_timed_out", message)
                .hint("It continues in the cluster; to keep waiting, use a longer --timeout."))
        })
    }

    /// Applies `--timeout` to the connection options.
    fn hurried(&self, mut options: Options) -> Options {
        if let Some(timeout_ms) = self.timeout_ms {
            options.rules.give_up_after_ms = timeout_ms;
            options.connect_timeout_ms = options.connect_timeout_ms.max(timeout_ms);
            options.cuts_last_try = true;
        }
        options
    }

    async fn connect_by(
        &self,
        (name, profile): (String, Profile),
        mut options: Options,
        connect_ms_max: Option<u64>,
        stalls: Option<Stalls>,
    ) -> Result<Connected, Fault> {
        options.team.clone_from(&self.team);
        options.on_stall = stalls.as_ref().map(Stalls::hook);
        let client = match connect_ms_max {
            None => Client::connect(options).await?,
            Some(timeout_ms) => Client::connect_within(options, timeout_ms).await?,
        };
        if let Some(stalls) = stalls {
            stalls.tell(client.clone());
        }
        // R76: each team has its own last job, also where one profile serves several of them.
        let welcome = client.welcome().await?;
        let team = welcome.team.filter(|team| team != DEFAULT_TEAM);
        let file = team.map_or_else(|| name.clone(), |team| format!("{name}.{team}"));
        let last = profile::state_directory().join("last").join(file);
        let is_dev = name == profile::DEV_PROFILE && profile.pid.is_some();
        self.entered().push(ProfileClient {
            client: client.clone(),
            name: name.clone(),
            profile,
            cluster: welcome.cluster_name,
        });
        Ok(Connected { client, profile: name, is_dev, last })
    }
}

/// For lists of things with names. Without `--team`, these show only `default`, although the list of jobs shows all teams.
pub(crate) async fn tell_of_other_teams(client: &Client, output: &Output) -> Result<(), Fault> {
    let welcome = client.welcome().await?;
    if output.on_screen() && welcome.has_teams && welcome.sees_all_teams && welcome.team.is_none() {
        output.say("quorla: this list has only the team default; for another team, add --team NAME");
    }
    Ok(())
}

fn options_of(profile: &Profile) -> Options {
    let mut options = Options::from(profile).in_span_of_env();
    concat!("quorla-cli/", env!("CARGO_PKG_VERSION")).clone_into(&mut options.agent);
    options
}
