//! The two HTTP servers of the soak: the instances of its service, and its provider of models. Both repeat what they are sent.

use std::net::Ipv4Addr;

use axum::Router;
use axum::body::Bytes;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{any, post};
use clap::Args;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::whole;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

#[derive(Debug, Args)]
pub(crate) struct EchoServer {
    /// TCP port on loopback
    #[arg(long, env = "PORT", value_parser = whole::<u16>)]
    port: u16,
}

/// A provider of models in this process. It ends when it is dropped.
pub(super) struct Provider {
    pub(super) url: String,
    _serving: JoinSet<std::io::Result<()>>,
}

/// Answers each request with its body, until a signal ends the process.
pub(in crate::drill) async fn echo(arguments: &EchoServer) -> Result<Exit, Fault> {
    let failed = |error| Fault::other(format!("serve on port {}", arguments.port), error);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, arguments.port)).await.map_err(failed)?;
    axum::serve(listener, Router::new().route("/", any(async |body: Bytes| body))).await.map_err(failed)?;
    Ok(Exit::OK)
}

impl Provider {
    pub(super) async fn start() -> Result<Self, Fault> {
        let failed = |error| Fault::other("start the provider of models", error);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed)?;
        let url = format!("http://{}/v1", listener.local_addr().map_err(failed)?);
        let mut serving = JoinSet::new();
        serving.spawn(axum::serve(listener, Router::new().route("/v1/chat/completions", post(complete))).into_future());
        Ok(Self { url, _serving: serving })
    }
}

async fn complete(body: Bytes) -> Response {
    let request: Value = serde_json::from_slice(&body).unwrap_or_default();
    let message = json!({"role": "assistant", "content": request["messages"][0]["content"]});
    let usage = json!({"prompt_tokens": 10, "completion_tokens": 10, "total_tokens": 20});
    if request["stream"] != true {
        let answer = json!({"choices": [{"index": 0, "message": message, "finish_reason": "stop"}], "usage": usage});
        return ([(header::CONTENT_TYPE, "application/json")], answer.to_string()).into_response();
    }
    let first = json!({"choices": [{"index": 0, "delta": message, "finish_reason": "stop"}]});
    let last = json!({"choices": [], "usage": usage});
    let events = format!("data: {first}\n\ndata: {last}\n\ndata: [DONE]\n\n");
    ([(header::CONTENT_TYPE, "text/event-stream")], events).into_response()
}
