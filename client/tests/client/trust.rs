//! Trust: only servers and clients of the cluster's own CA are accepted, under the agreed name.

use quorla_client::{CLOSED_FOR_ROLE, Client, Error, ErrorBody, ErrorCode, JobRequest};

use crate::authority::Authority;
use crate::pipelining::accept_all;
use crate::server::{Greeting, Server, options};

async fn refused(options: quorla_client::Options) {
    let error = match Client::connect(options).await {
        Err(error) => error,
        Ok(client) => client.submit(JobRequest::new(["true"])).await.unwrap_err(),
    };
    assert!(matches!(error, Error::HandshakeRefused { .. }), "{error:?}");
}

#[tokio::test]
async fn a_server_of_a_foreign_ca_is_refused() {
    let ours = Authority::new();
    let foreign = Authority::new();
    let server = Server::start(&foreign, accept_all);
    refused(options(&ours, &[&server])).await;
}

#[tokio::test]
async fn a_node_that_is_down_does_not_hide_a_failed_handshake() {
    let foreign = Authority::new();
    let server = Server::start(&foreign, accept_all);
    let mut options = options(&Authority::new(), &[&server]);
    options.addresses.push("127.0.0.1:no-port".to_owned());
    let error = Client::connect(options).await.unwrap_err();
    assert!(matches!(&error, Error::Unavailable { reason, .. } if reason.contains("certificate")), "{error:?}");
    assert!(error.hint().unwrap().contains("ask for a new token"));
}

#[tokio::test]
async fn a_client_of_a_foreign_ca_is_refused_at_once_and_says_so() {
    let ours = Authority::new();
    let foreign = Authority::new();
    let server = Server::start(&ours, accept_all);
    let mut options = options(&ours, &[&server]);
    let key = quorla_client::Pem::Bytes(b"no key".to_vec());
    options.entry = quorla_client::Credentials { key, ..foreign.credentials() }.into();
    assert_eq!(Client::connect(options.clone()).await.unwrap_err().code(), "setup");
    let stranger = foreign.credentials();
    options.entry = quorla_client::Credentials { ca: ours.credentials().ca, ..stranger }.into();
    refused(options).await;
    assert!(server.seen().is_empty());
}

#[tokio::test]
async fn a_server_under_another_name_is_refused() {
    let authority = Authority::new();
    let server = Server::start_as(&authority, &authority.server_named("another"), accept_all);
    refused(options(&authority, &[&server])).await;
}

#[tokio::test]
async fn a_certificate_of_another_role_is_refused_at_once_in_the_servers_words() {
    let authority = Authority::new();
    let server = Server::start(&authority, accept_all);
    server.greet(Greeting::Close(CLOSED_FOR_ROLE, "a node certificate may not open the client plane"));
    match Client::connect(options(&authority, &[&server])).await.unwrap_err() {
        Error::HandshakeRefused { reason } => assert!(reason.contains("a node certificate"), "{reason}"),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_refused_greeting_keeps_the_servers_code_and_hint() {
    let authority = Authority::new();
    let server = Server::start(&authority, accept_all);
    let refusal = ErrorBody::new(ErrorCode::VersionUnsupported, "greet the server: it speaks version 2, not 1");
    server.greet(Greeting::Refuse(refusal.clone().hint("Upgrade the older side.")));
    let error = Client::connect(options(&authority, &[&server])).await.unwrap_err();
    assert_eq!((error.code(), error.hint().as_deref()), ("version_unsupported", Some("Upgrade the older side.")));
}

#[tokio::test]
async fn a_server_before_the_oldest_version_is_refused_with_the_way_to_upgrade() {
    let authority = Authority::new();
    let server = Server::start(&authority, accept_all);
    let oldest = u16::from(quorla_client::version::OLDEST_VERSION);
    server.greet(Greeting::OfVersion(oldest - 1));
    let error = Client::connect(options(&authority, &[&server])).await.unwrap_err();
    assert_eq!(error.code(), "version_unsupported");
    assert!(
        error.to_string().contains("older than 0.4.0") && error.hint().unwrap().contains("stop all nodes"),
        "{error}"
    );
    server.greet(Greeting::OfVersion(oldest));
    Client::connect(options(&authority, &[&server])).await.unwrap();
}

#[tokio::test]
async fn a_server_that_is_stopping_is_left_for_another_one() {
    let authority = Authority::new();
    let stopping = Server::start(&authority, accept_all);
    let serving = Server::start(&authority, accept_all);
    let refusal = ErrorBody::new(ErrorCode::ShuttingDown, "greet the server: this node is stopping");
    stopping.greet(Greeting::Refuse(refusal));
    let error = Client::connect(options(&authority, &[&stopping])).await.unwrap_err();
    assert!(matches!(error, Error::Unavailable { .. }), "{error:?}");
    let client = Client::connect(options(&authority, &[&stopping, &serving])).await.unwrap();
    client.submit(JobRequest::new(["true"])).await.unwrap();
    assert_eq!(serving.seen().len(), 1);
}

#[tokio::test]
async fn a_timeout_of_connecting_keeps_the_reason_of_the_last_try() {
    let mut options = options(&Authority::new(), &[]);
    // Each try fails at once, and only the timeout ends the retries.
    options.addresses = vec!["127.0.0.1:no-port".to_owned()];
    options.connect_timeout_ms = u64::MAX;
    let error = Client::connect_within(options, 2_000).await.unwrap_err();
    assert!(matches!(&error, Error::Unavailable { reason, .. } if reason.contains("invalid port")), "{error:?}");
}
