//! The web console: pages that are rendered on the server from the answers of a cluster.
//!
//! ```text
//! site     the routes, and the headers of every answer; all but the login needs a visit
//! visit    a person who is logged in: asks the cluster with that person's token
//! login    sessions and cookies; oidc logs in through an identity provider
//! team     the team in the address of each page
//! action   the forms that change something; notice says what they have done
//! live     tells the script when a page is out of date
//! terminal the screen and the keys of a session
//! download files of file sets
//! graph    the picture of a definition or a run
//! pages    one file for each page
//! layout, parts, time, chart    what pages share
//! ```
//!
//! The console decides nothing: the cluster checks every request, as it does for any client. It is served by each node, and
//! by `quorla console`. Both implement [`Entrance`].
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action;
mod chart;
mod download;
mod graph;
mod layout;
mod live;
mod login;
mod notice;
mod oidc;
mod pages;
mod parts;
mod site;
mod team;
mod terminal;
mod time;
mod visit;

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use axum::http::Extensions;
use quorla_client::{ErrorBody, Reply, Request, TeamView};

pub use login::login_link;
pub use oidc::command_line::{LOGIN_FINISH, LOGIN_START, LoginStart, LoginToken};
pub use oidc::{Grant, OidcSettings};
pub use site::router;
pub use time::readable_audit_detail;

/// Checks who may use the console.
#[async_trait]
pub trait Entrance: Send + Sync {
    /// Returns the connection to the cluster for the holder of a token, in the chosen team. `request` has the server's
    /// information about the client's connection. A team that the holder can't choose is refused with `not_found`, at
    /// the latest by the first request.
    ///
    /// # Errors
    /// With `denied` if the token is not valid; with another code if that can't be decided now.
    async fn enter(
        &self,
        token: &str,
        team: Option<&str>,
        request: &Extensions,
    ) -> Result<Box<dyn ClusterConnection>, ErrorBody>;
}

/// Answers the requests of one person.
#[async_trait]
pub trait ClusterConnection: Send + Sync {
    /// Asks the cluster.
    ///
    /// # Errors
    /// What the cluster refuses, or why it does not answer.
    async fn ask(&self, request: Request) -> Result<Reply, ErrorBody>;
}

/// Begins and ends the sessions that every node accepts: those of tokens, and those of people whom an identity provider names.
#[async_trait]
pub trait Sessions: Send + Sync {
    /// All teams, with the groups that give access to them.
    ///
    /// # Errors
    /// Why the cluster did not list them.
    async fn teams(&self) -> Result<Vec<TeamView>, ErrorBody>;

    /// Returns a new token.
    ///
    /// # Errors
    /// Why the cluster did not create one.
    async fn open(&self, person: String, grant: Grant, life: Duration) -> Result<String, ErrorBody>;

    /// Returns a new secret that stands for a token. `request` is as for [`Entrance::enter`].
    ///
    /// # Errors
    /// Why the cluster did not record it.
    async fn open_for(&self, token: &str, request: &Extensions) -> Result<String, ErrorBody>;

    /// Ends a session that `open` or `open_for` has begun.
    ///
    /// # Errors
    /// Why the cluster did not end it.
    async fn close(&self, token: &str, request: &Extensions) -> Result<(), ErrorBody>;

    /// Notes that the login in an HTTP request with these extensions has failed.
    fn note_failure(&self, request: &Extensions, error: &ErrorBody);
}

/// How a console is served.
pub struct Settings {
    /// The name of the cookie with the session. Browsers share cookies between the ports of a host.
    pub cookie: String,
    /// Whether browsers reach it over HTTPS.
    pub is_https: bool,
    /// Whether `quorla console` serves it. Its connection moves to another node by itself.
    pub is_forwarded: bool,
    /// Set on a node. Every node can end a session, also one that has no identity provider itself.
    pub sessions: Option<Arc<dyn Sessions>>,
    /// The identity provider, if there is one. It needs `sessions`.
    pub oidc: Option<OidcSettings>,
}
