//! `quorla profile`: manages the clusters that the user is logged in to, and which of them commands use.

use clap::{Args, Subcommand};
use quorla_client::{Profile, profile};
use serde::Serialize;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::login::roots_of;
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::Session;

const LIST_EXAMPLES: &str = "Examples:\n  quorla profile list\n  quorla profile list -o json\n\n\
    Commands use the profile that --profile or QUORLA_PROFILE names, else the token in QUORLA_TOKEN. Without these \
    they use the cluster that was started or chosen last: by `quorla dev`, by `quorla profile use`, or by \
    `quorla login`. After `quorla dev` has stopped, they fail until you choose a cluster.";

#[derive(Debug, Subcommand)]
pub(crate) enum ProfileCommand {
    /// List the profiles, and show which one commands use now
    #[command(after_help = LIST_EXAMPLES)]
    List,
    /// Choose the profile that commands use by default
    #[command(after_help = "Example:\n  quorla profile use staging")]
    Use(ProfileSelector),
    /// Show the addresses and the kind of credentials of a profile, without the secret
    #[command(after_help = "Examples:\n  quorla profile show\n  quorla profile show staging")]
    Show(ShowProfile),
    /// Remove a profile from this machine, with its token, which stays valid in the cluster
    #[command(after_help = "Example:\n  quorla profile remove staging")]
    Remove(ProfileSelector),
}

#[derive(Debug, Args)]
pub(crate) struct ProfileSelector {
    /// Name of the profile
    #[arg(value_name = "PROFILE")]
    name: String,
}

#[derive(Debug, Args)]
pub(crate) struct ShowProfile {
    /// Name of the profile [default: the one that commands use now]
    #[arg(value_name = "PROFILE")]
    name: Option<String>,
}

/// A profile without its secrets.
#[derive(Debug, Serialize)]
#[serde(rename = "Known")]
struct ProfileSummary {
    name: String,
    /// Whether commands use it now.
    used: bool,
    addresses: Vec<String>,
    http: Option<String>,
    /// `token` or `certificate`.
    enters_with: Option<&'static str>,
    /// Expiry of the token, in milliseconds since 1970.
    until_ms: Option<u64>,
    /// Why the profile can't be used.
    problem: Option<String>,
}

impl ProfileSummary {
    fn of(name: &str, profile: Profile, used: bool) -> Self {
        Self {
            name: name.to_owned(),
            used,
            addresses: profile.addresses,
            http: profile.http,
            enters_with: Some(if profile.token.is_some() { "token" } else { "certificate" }),
            until_ms: profile.token.and_then(|token| token.expires_ms),
            problem: None,
        }
    }

    fn unusable(name: &str, used: bool, problem: String) -> Self {
        Self {
            name: name.to_owned(),
            used,
            addresses: Vec::new(),
            http: None,
            enters_with: None,
            until_ms: None,
            problem: Some(problem),
        }
    }

    fn entry(&self) -> String {
        let until = self.until_ms.map_or_default(|until_ms| format!(" until {}", date(until_ms)));
        self.enters_with.map_or_else(|| "-".to_owned(), |with| format!("{with}{until}"))
    }
}

pub(crate) fn run(command: ProfileCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        ProfileCommand::List => list(session, output),
        ProfileCommand::Use(ProfileSelector { name }) => choose(&name, session, output).map(|()| Exit::OK),
        ProfileCommand::Show(ShowProfile { name }) => show(name, session, output),
        ProfileCommand::Remove(ProfileSelector { name }) => remove(&name, output),
    }
}

fn list(session: &Session, output: &Output) -> Result<Exit, Fault> {
    let directory = profile::directory();
    let used = session.profile().ok().map(|(name, _)| name);
    let known = |name: &String| {
        let is_used = used.as_ref() == Some(name);
        match Profile::read(&directory, name) {
            Ok(profile) => ProfileSummary::of(name, profile, is_used),
            Err(error) => ProfileSummary::unusable(name, is_used, error.to_string()),
        }
    };
    let all: Vec<ProfileSummary> = Profile::names(&directory).iter().map(known).collect();
    let mut table = Table::new(["NAME", "USED", "LOGIN BY", "ADDRESSES"]);
    for one in &all {
        let addresses = one.problem.clone().unwrap_or_else(|| one.addresses.join(", "));
        table.row([one.name.clone(), if one.used { "now" } else { "-" }.to_owned(), one.entry(), addresses]);
    }
    let ids = all.iter().map(|one| one.name.clone()).collect();
    printed(output, &Document { json: json(&all), table, ids }, Exit::OK)
}

/// Makes a profile the default. Says so if commands still use another one.
pub(crate) fn choose(name: &str, session: &Session, output: &Output) -> Result<(), Fault> {
    Profile::choose(&profile::directory(), name).map_err(unknown)?;
    let is_used = session.profile().is_ok_and(|(used, _)| used == name);
    output.say(format!("quorla: commands use the profile {name} from now on"));
    if !is_used {
        output.say("quorla: but not while --profile, QUORLA_PROFILE or QUORLA_TOKEN names another cluster, as now");
    }
    Ok(())
}

fn show(name: Option<String>, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let used = session.profile();
    let known = match name {
        None => {
            let (name, profile) = used?;
            ProfileSummary::of(&name, profile, true)
        }
        Some(name) => {
            let profile = Profile::read(&profile::directory(), &name).map_err(unknown)?;
            let is_used = used.is_ok_and(|(used, _)| used == name);
            ProfileSummary::of(&name, profile, is_used)
        }
    };
    let mut table = Table::pairs();
    table.pair("name", &known.name);
    table.pair("used now", if known.used { "yes" } else { "no" });
    table.pair("login by", known.entry());
    for address in &known.addresses {
        table.pair("address", address);
    }
    table.maybe("http", known.http.as_ref());
    let ids = vec![known.name.clone()];
    printed(output, &Document { json: json(&known), table, ids }, Exit::OK)
}

fn remove(name: &str, output: &Output) -> Result<Exit, Fault> {
    let directory = profile::directory();
    if Profile::read(&directory, name).is_ok_and(|profile| profile.pid.is_some()) {
        let message = format!("remove a profile: {name} belongs to a running process");
        return Err(Fault::new(Exit::CONFLICT, "profile_in_use", message)
            .hint("Stop that process: it removes the profile itself."));
    }
    Profile::remove(&directory, name).map_err(unknown)?;
    // Otherwise a later profile of this name would trust the roots of another cluster.
    std::fs::remove_file(roots_of(&directory, name)).ok();
    output.say(format!("quorla: the profile {name} is removed"));
    Ok(Exit::OK)
}

fn unknown(error: quorla_client::SetupError) -> Fault {
    Fault::from(quorla_client::Error::from(error)).hint("List the profiles: quorla profile list")
}

#[cfg(test)]
mod tests {
    use quorla_client::Token;

    use super::{Profile, ProfileSummary, json};

    #[test]
    fn a_profile_is_shown_without_its_secret() {
        let token = Token::draw(false, [7; 32], vec!["192.0.2.1:7".into()], Some(1_000));
        let known = ProfileSummary::of("ops", Profile::of_token(token.clone()), true);
        assert_eq!(known.entry(), "token until 1970-01-01 00:00:01+00:00");
        assert!(!json(&known).to_string().contains(&token.to_string()));
    }
}
