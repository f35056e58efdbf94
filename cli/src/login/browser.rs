//! Gets a token from the cluster's identity provider. The browser brings the provider's code to a local port.

use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::time::Duration;

use axum::Router;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::routing::get;
use quorla_client::{Error, ErrorBody, Token, clock::wall_ms};
use quorla_console::{LOGIN_FINISH, LOGIN_START, LoginStart, LoginToken};
use quorla_websocket::{ClusterUrl, OpenError};
use reqwest::{Method, header};
use serde::de::DeserializeOwned;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use url::form_urlencoded;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;

/// How long a person may take at the provider.
const LOGIN_MAX: Duration = Duration::from_secs(600);
/// A node makes up to four requests to the provider, of at most 10 s each.
const ANSWER_MAX: Duration = Duration::from_secs(45);

/// Passes on the query of an address, if it belongs to this login.
#[derive(Clone)]
struct Callback {
    state: String,
    queries: mpsc::Sender<String>,
}

/// Logs in at the provider of this cluster, in this team if the person has several.
pub(super) async fn token(cluster: &ClusterUrl, team: Option<&str>, output: &Output) -> Result<Token, Fault> {
    let no_port = |error| Fault::other("open a local port for the login", error);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(no_port)?;
    let port = listener.local_addr().map_err(no_port)?.port();
    let start: LoginStart = post(cluster, LOGIN_START, format!("port={port}")).await?;
    // The browser's program would also open a file, or take this as a flag.
    let page = url::Url::parse(&start.url).ok().filter(|page| ["https", "http"].contains(&page.scheme()));
    let page = page.ok_or_else(|| Fault::other("log in", "the cluster names no web page of its provider"))?;
    output.say(format!("quorla: log in with your browser at this address:\n\n{page}\n"));
    output.say("quorla: a browser on another machine ends at 127.0.0.1 with an error; then paste its address here");
    open_browser(page.as_str());

    let (queries, mut received) = mpsc::channel(1);
    let callback = Callback { state: start.state, queries };
    let pasted = callback.clone();
    // Reading standard input can't be cancelled, so it has a thread that ends with the program.
    std::thread::spawn(move || pasted.read_pasted());
    let server = axum::serve(listener, Router::new().route("/", get(called_back)).with_state(callback));
    let finishing = async {
        let query = tokio::time::timeout(LOGIN_MAX, received.recv()).await.ok().flatten().ok_or_else(|| {
            Fault::new(Exit::WAIT_TIMED_OUT, "wait_timed_out", "log in: the browser did not come back in 10 minutes")
        })?;
        let mut form = form_urlencoded::Serializer::new(query);
        form.append_pair("verifier", &start.verifier).append_pair("team", team.unwrap_or_default());
        post::<LoginToken>(cluster, LOGIN_FINISH, form.finish()).await
    };
    let granted = tokio::select! {
        granted = finishing => granted?,
        Err(error) = server.into_future() => return Err(no_port(error)),
    };
    let mut token: Token = granted.token.parse().map_err(|error| Fault::other("read the cluster's token", error))?;
    token.expires_ms = Some(wall_ms().saturating_add(granted.life_ms));
    Ok(token)
}

async fn called_back(State(callback): State<Callback>, RawQuery(query): RawQuery) -> (StatusCode, &'static str) {
    match callback.accept(&query.unwrap_or_default()) {
        true => (StatusCode::OK, "You can close this page. Your terminal shows whether you are logged in to Quorla."),
        false => (StatusCode::BAD_REQUEST, "This address belongs to another login."),
    }
}

impl Callback {
    fn accept(&self, query: &str) -> bool {
        let fits = form_urlencoded::parse(query.as_bytes()).any(|(name, value)| name == "state" && value == self.state);
        if fits {
            // Only the first one counts.
            self.queries.try_send(query.to_owned()).ok();
        }
        fits
    }

    fn read_pasted(&self) {
        for line in std::io::stdin().lines().map_while(Result::ok).filter(|line| !line.trim().is_empty()) {
            if self.accept(line.trim().split_once('?').unwrap_or_default().1) {
                return;
            }
            eprintln!("quorla: that is not the address of this login; paste all of it, from http://127.0.0.1");
        }
    }
}

async fn post<T: DeserializeOwned>(cluster: &ClusterUrl, path: &str, form: String) -> Result<T, Fault> {
    let failed = |error: OpenError| Fault::from(super::url_error(cluster.as_str(), error));
    let request = cluster.request(Method::POST, path).header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
    let response = request.body(form).timeout(ANSWER_MAX).send().await.map_err(|error| failed(error.into()))?;
    if response.headers().get(header::CONTENT_TYPE).is_none_or(|kind| kind != "application/json") {
        return Err(failed(OpenError::of_response(response).await));
    }
    let is_done = response.status().is_success();
    let body = response.bytes().await.map_err(|error| failed(error.into()))?;
    let unreadable = |error| Fault::other(format!("read the answer of {}", cluster.as_str()), error);
    match is_done {
        true => serde_json::from_slice(&body).map_err(unreadable),
        false => Err(Error::from(serde_json::from_slice::<ErrorBody>(&body).map_err(unreadable)?).into()),
    }
}

/// Does nothing on a machine without a desktop, where the usual program would start a browser in this terminal.
fn open_browser(page: &str) {
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let program = variable("BROWSER").or_else(|| match () {
        () if cfg!(target_os = "macos") => Some("open".into()),
        () if variable("WSL_DISTRO_NAME").is_some() => Some("wslview".into()),
        () => variable("DISPLAY").or_else(|| variable("WAYLAND_DISPLAY")).map(|_| "xdg-open".into()),
    });
    if let Some(program) = program {
        // The address is printed too, so a failure needs no message.
        Command::new(program).arg(page).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok();
    }
}
