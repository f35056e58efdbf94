//! `quorla login`: stores a token in a profile, so that other commands find the cluster.

mod browser;

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use clap::Args;
use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::{Client, Error, ErrorBody, ErrorCode, Options, Profile, profile};
use quorla_websocket::{ClusterUrl, OpenError, is_url};

use crate::carried;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Output, date};
use crate::profile::choose;
use crate::session::Session;

pub(crate) const EXAMPLES: &str = "Examples:\n  quorla login https://quorla.example.com\n  quorla login quorla-token_…\n  \
    quorla login - < token.txt\n  quorla --profile staging login token.txt --address https://staging.example.com\n\n\
    With a URL, you log in at the cluster's identity provider, in a browser. The token is checked, and kept in a profile \
    that only you can read: `default`, or the one that --profile names. A profile with a URL uses only HTTPS; others use \
    UDP, and learn the addresses of all nodes by themselves. Programs can use QUORLA_TOKEN instead of a profile; \
    QUORLA_ADDR and QUORLA_CA_CERT replace the addresses and the CA of the token.";

#[derive(Debug, Args)]
pub(crate) struct Login {
    /// URL of the cluster; or a token, a file that holds it, or - for standard input
    #[arg(value_name = "URL|TOKEN|FILE")]
    token: String,
    /// Address of a node or URL of the cluster, instead of the addresses in the token; repeatable
    #[arg(long = "address", value_name = "HOST:PORT|URL")]
    addresses: Vec<String>,
}

pub(crate) async fn run(login: Login, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let name = session.asked_for().unwrap_or(profile::DEFAULT_PROFILE);
    let directory = profile::directory();
    let url = std::iter::once(&login.token).chain(&login.addresses).find(|address| is_url(address)).cloned();
    let ca_of_url = url.as_deref().and_then(|url| ca_file_of(url, &directory, name));
    let private_ca = ca_of_url.as_deref().map(read_ca).transpose()?;
    let mut entered = Profile { ca: ca_of_url, ..profile_of(login, private_ca.as_deref(), session, output).await? };
    let expires_ms = entered.token.as_ref().and_then(|token| token.expires_ms);
    let client = Client::connect(Options::from(&entered)).await?;
    let welcome = client.welcome().await?;
    entered.addresses = client.addresses();
    let roots = if url.is_some() { private_ca } else { Some(client.roots().await?) };
    // The profile comes first, because this creates the directory. It also works without the file of root certificates.
    entered.write(&directory, name).map_err(Error::from)?;
    if let Some(roots) = roots {
        let ca = roots_of(&directory, name);
        write_private(&ca, &roots).map_err(|error| Fault::other(format!("write {}", ca.display()), error))?;
        entered.ca = Some(ca);
    }
    let path = entered.write(&directory, name).map_err(Error::from)?;
    let until = expires_ms.map_or_default(|until_ms| format!(" until {}", date(until_ms)));
    output.say(format!(
        "quorla: logged in to the cluster {}{until}; the profile is {}",
        welcome.cluster_id,
        path.display()
    ));
    if let Some(team) = &welcome.team {
        output.say(format!("quorla: you act in the team {team}"));
    }
    let was_chosen = Profile::chosen(&directory).is_some_and(|chosen| chosen == name);
    if was_chosen || session.asked_for().is_none() {
        choose(name, session, output)?;
    } else {
        output.say(format!("quorla: to use this cluster without --profile: quorla profile use {name}"));
    }
    Ok(Exit::OK)
}

/// The token and the addresses that the arguments give.
async fn profile_of(login: Login, ca: Option<&str>, session: &Session, output: &Output) -> Result<Profile, Fault> {
    if is_url(&login.token) {
        if !login.addresses.is_empty() {
            return Err(Fault::usage("log in: --address is for a token; a login at a URL uses that URL"));
        }
        let url =
            ClusterUrl::new(&login.token, ca.map(str::as_bytes)).map_err(|error| url_error(&login.token, error))?;
        let token = browser::token(&url, session.team(), output).await?;
        return Ok(Profile { addresses: vec![url.as_str().to_owned()], ..Profile::of_token(token) });
    }
    let may_be_host = login.token.contains('.') && matches!(Path::new(&login.token).try_exists(), Ok(false));
    let token = carried::token(&login.token).map_err(|fault| match may_be_host {
        true => fault.hint("Check the path. The URL of a cluster begins with https://"),
        false => fault,
    })?;
    if token.joins {
        return Err(Fault::usage("log in: this token is for a node that joins the cluster, not for a user")
            .hint("Use it on the new machine: quorla node start --join TOKEN"));
    }
    let of_token = Profile::of_token(token);
    Ok(if login.addresses.is_empty() { of_token } else { Profile { addresses: login.addresses, ..of_token } })
}

/// The private CA of a URL: that of `QUORLA_CA_CERT`, or else that of this profile's last login at the same URL.
fn ca_file_of(url: &str, directory: &Path, name: &str) -> Option<PathBuf> {
    let is_same = |address: &String| address.trim_end_matches('/') == url.trim_end_matches('/');
    let of_last_login = || Profile::read(directory, name).ok().filter(|last| last.addresses.iter().any(is_same))?.ca;
    std::env::var_os("QUORLA_CA_CERT").filter(|file| !file.is_empty()).map(PathBuf::from).or_else(of_last_login)
}

fn read_ca(file: &Path) -> Result<String, Fault> {
    let read = bounded::read_text(file, SETTINGS_BYTES_MAX);
    read.map_err(|error| Fault::other(format!("read the CA's certificate {}", file.display()), error))
}

fn url_error(url: &str, error: OpenError) -> Error {
    match error {
        OpenError::Unreachable(reason) => {
            Error::Unavailable { attempted: "log in", addresses: url.to_owned(), reason, has_failed_handshake: false }
        }
        OpenError::Denied(reason) => ErrorBody::new(ErrorCode::Denied, format!("log in at {url}: {reason}")).into(),
        OpenError::Unusable { reason, hint } => {
            ErrorBody::new(ErrorCode::InvalidRequest, format!("log in at {url}: {reason}")).hint(hint).into()
        }
    }
}

/// The file with the root certificates of a profile's cluster.
pub(crate) fn roots_of(directory: &Path, name: &str) -> PathBuf {
    directory.join(format!("{name}.ca.crt"))
}

/// Writes a file that only this user can read.
pub fn write_private(path: &Path, text: &str) -> std::io::Result<()> {
    let mut options = std::fs::OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600).open(path)?.write_all(text.as_bytes())
}
