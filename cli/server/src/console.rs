//! Connects the console and the MCP server to the node that serves them. Neither side knows the other.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use axum::{Router, http::Extensions};
use quorla_client::{ErrorBody, ErrorCode, Reply, Request, TeamView, Token};
use quorla_console::Grant;
use quorla_console::{ClusterConnection, Entrance, OidcSettings, Sessions, Settings};
use quorla_node::{
    config::{Config, OidcConfig},
    http::{ConsoleGate, Visitor},
};

/// Checks tokens as the HTTP API of the node does.
struct Gate(ConsoleGate);

struct VisitorConnection(Visitor);

/// The routes of a node's console, and `/mcp`.
pub(crate) fn routes(config: &Config, gate: ConsoleGate) -> Router {
    let settings = quorla_mcp::Settings { is_read_only: false, approval: config.mcp.approval };
    let endpoint =
        quorla_mcp::Endpoint { origins: config.mcp.origins.clone(), body_bytes_max: config.http.body_bytes_max };
    console(config, gate.clone()).merge(quorla_mcp::router(Gate(gate.for_mcp()), settings, endpoint))
}

fn console(config: &Config, gate: ConsoleGate) -> Router {
    let oidc = provider(config.oidc.clone());
    // A proxy in front of the node may be what speaks HTTPS.
    let is_https =
        config.http.files.is_some() || oidc.as_ref().is_some_and(|oidc| oidc.console_url.starts_with("https:"));
    let sessions: Arc<dyn Sessions> = Arc::new(Gate(gate.clone()));
    quorla_console::router(
        Gate(gate),
        Settings { cookie: "quorla".to_owned(), is_https, is_forwarded: false, sessions: Some(sessions), oidc },
    )
}

fn parse(token: &str) -> Result<Token, ErrorBody> {
    token.parse::<Token>().map_err(|error| ErrorBody::new(ErrorCode::Denied, error.to_string()))
}

fn provider(config: OidcConfig) -> Option<OidcSettings> {
    Some(OidcSettings {
        issuer: config.issuer?,
        client_id: config.client_id?,
        client_secret_file: config.client_secret_file,
        console_url: config.console_url?,
        scopes: config.scopes,
        name_claim: config.name_claim,
        role_claim: config.role_claim,
        roles: config.roles.into_iter().map(|(_, role, values)| (role, values)).collect(),
        inputs: config.inputs,
        session: config.session,
    })
}

#[async_trait]
impl Entrance for Gate {
    async fn enter(
        &self,
        token: &str,
        team: Option<&str>,
        request: &Extensions,
    ) -> Result<Box<dyn ClusterConnection>, ErrorBody> {
        let token = parse(token).inspect_err(|error| self.0.audit_login(request, error))?;
        Ok(Box::new(VisitorConnection(self.0.enter(&token, team, request).await?)))
    }
}

#[async_trait]
impl Sessions for Gate {
    async fn teams(&self) -> Result<Vec<TeamView>, ErrorBody> {
        self.0.teams().await
    }

    async fn open(&self, person: String, grant: Grant, life: Duration) -> Result<String, ErrorBody> {
        let opened = self.0.open_session(person, grant.role, grant.inputs, grant.team.as_deref(), life);
        opened.await.map(|token| token.to_string())
    }

    async fn open_for(&self, token: &str, request: &Extensions) -> Result<String, ErrorBody> {
        self.0.open_login(&parse(token)?, request).await.map(|login| login.to_string())
    }

    async fn close(&self, token: &str, request: &Extensions) -> Result<(), ErrorBody> {
        self.0.close_session(&parse(token)?, request).await
    }

    fn note_failure(&self, request: &Extensions, error: &ErrorBody) {
        self.0.audit_login(request, error);
    }
}

#[async_trait]
impl ClusterConnection for VisitorConnection {
    async fn ask(&self, request: Request) -> Result<Reply, ErrorBody> {
        self.0.ask(request).await
    }
}
