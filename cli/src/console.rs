//! `quorla console`: serves the console on a local port, and asks the cluster over the profile's own connection.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use async_trait::async_trait;
use axum::http::Extensions;
use clap::Args;
use quorla_client::{Client, Error, ErrorBody, ErrorCode, Reply, Request, Token};
use quorla_console::{ClusterConnection, Entrance, Settings, login_link};
use sha2::{Digest as _, Sha256};

use crate::{exit::Exit, fault::Fault, number::between, output::Output, session::Session, stop::Stop};
use tokio::{net::TcpListener, sync::Mutex};

pub(crate) const EXAMPLES: &str = "Examples:\n  quorla console\n  quorla --profile prod console --port 8080\n\n\
    Prints a link that logs in. The pages show and allow what your profile may see and do. Only this machine can open \
    them, and only while the command runs. The nodes need no HTTPS certificate for this.";

#[derive(Debug, Args)]
pub(crate) struct Console {
    /// Local port [default: a free one]
    #[arg(long, value_parser = between(0, u16::MAX))]
    port: Option<u16>,
}

/// Admits only the browser that opened the link, because other users of this machine can reach the port too.
struct Local {
    client: Client,
    /// A connection for each team that was selected in the team switcher.
    of_teams: Mutex<BTreeMap<String, Client>>,
    /// SHA-256 of the secret in the link. Comparing digests tells nothing about the secret by its timing.
    digest: [u8; 32],
}

/// Sends requests over the profile's own connection.
pub(crate) struct Forwarded(pub(crate) Client);

pub(crate) async fn run(arguments: &Console, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let mut stop = Stop::or_hangup()?;
    let connected = session.connect_to_serve().await?;
    let secret = Token::draw(false, [0; 32], Vec::new(), None).to_string();
    let digest: [u8; 32] = Sha256::digest(&secret).into();
    // Each run has its own cookie, so that consoles of several clusters can be open at once.
    let cookie = format!("quorla-{:02x}{:02x}", digest[0], digest[1]);
    let settings = Settings { cookie, is_https: false, is_forwarded: true, sessions: None, oidc: None };
    let routes =
        quorla_console::router(Local { client: connected.client, of_teams: Mutex::default(), digest }, settings);
    let bind = SocketAddr::from((Ipv4Addr::LOCALHOST, arguments.port.unwrap_or(0)));
    let failed = |error| Fault::other(format!("open the console on {bind}"), error).hint("Choose another --port.");
    let listener = TcpListener::bind(bind).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    output.say(format!("The console of {} is at this link. Ctrl-C closes it.", connected.profile));
    output.line(login_link(&format!("http://{address}"), &secret))?;
    tokio::select! {
        served = axum::serve(listener, routes).into_future() => served.map_err(failed)?,
        () = stop.asked() => {}
    }
    Ok(Exit::OK)
}

#[async_trait]
impl Entrance for Local {
    async fn enter(
        &self,
        token: &str,
        team: Option<&str>,
        _: &Extensions,
    ) -> Result<Box<dyn ClusterConnection>, ErrorBody> {
        if <[u8; 32]>::from(Sha256::digest(token)) != self.digest {
            return Err(ErrorBody::new(ErrorCode::Denied, "this is not the link that `quorla console` has printed"));
        }
        let Some(team) = team else { return Ok(Box::new(Forwarded(self.client.clone()))) };
        let mut of_teams = self.of_teams.lock().await;
        if !of_teams.contains_key(team) {
            of_teams.insert(team.to_owned(), self.client.in_team(team).await.map_err(refusal)?);
        }
        Ok(Box::new(Forwarded(of_teams[team].clone())))
    }
}

#[async_trait]
impl ClusterConnection for Forwarded {
    async fn ask(&self, request: Request) -> Result<Reply, ErrorBody> {
        self.0.ask(&request, None).await.map_err(refusal)
    }
}

fn refusal(error: Error) -> ErrorBody {
    match error {
        Error::Refused(body) | Error::NotNow(body) => *body,
        Error::OutcomeUnknown { .. } => ErrorBody::new(ErrorCode::OutcomeUnknown, error.to_string()),
        _ => ErrorBody { hint: error.hint(), ..ErrorBody::new(ErrorCode::NoQuorum, error.to_string()) },
    }
}
