//! The proxy between a plain TCP client and servers on loopback.

use std::net::{Ipv4Addr, SocketAddr};

use quorla_api::{HostRefusal, NetworkUse};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::{JobProxy, Proxy, ProxySettings};

type Client = BufReader<TcpStream>;

struct Rig {
    job: JobProxy,
    address: SocketAddr,
}

fn settings() -> ProxySettings {
    ProxySettings { allowed_ranges: vec!["127.0.0.1".parse().unwrap()], connections: 100, bytes_per_hour: 1 << 30 }
}

async fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

async fn head(stream: &mut Client) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await.unwrap() > 0 {}
    head
}

impl Rig {
    async fn new(settings: ProxySettings, port: u16) -> Self {
        Self::of(Proxy::new(settings).for_job(vec![format!("localhost:{port}").parse().unwrap()])).await
    }

    async fn of(job: JobProxy) -> Self {
        let (listener, _) = listen().await;
        let address = listener.local_addr().unwrap();
        tokio::spawn(job.clone().serve(listener));
        Self { job, address }
    }

    async fn send(&self, request: &str) -> Client {
        let mut client = BufReader::new(TcpStream::connect(self.address).await.unwrap());
        client.write_all(request.as_bytes()).await.unwrap();
        client
    }

    async fn status_of(&self, line: &str) -> String {
        let mut client = self.send(&format!("{line} HTTP/1.1\r\n\r\n")).await;
        head(&mut client).await.lines().next().unwrap().to_owned()
    }
}

#[tokio::test]
async fn a_tunnel_passes_early_bytes_and_half_closes_and_is_counted() {
    let (server, port) = listen().await;
    let rig = Rig::new(settings(), port).await;
    let mut client = rig.send(&format!("CONNECT LocalHost:{port} HTTP/1.1\r\n\r\nearly")).await;
    assert!(head(&mut client).await.starts_with("HTTP/1.1 200"));
    client.shutdown().await.unwrap();
    let (mut host, _) = server.accept().await.unwrap();
    let mut texts = [String::new(), String::new()];
    host.read_to_string(&mut texts[0]).await.unwrap();
    host.write_all(b"the answer").await.unwrap();
    drop(host);
    client.read_to_string(&mut texts[1]).await.unwrap();
    assert_eq!(texts, ["early", "the answer"]);
    assert_eq!(
        rig.job.used(),
        NetworkUse { connections: 1, sent_bytes: 5, received_bytes: 10, ..NetworkUse::default() }
    );
}

#[tokio::test]
async fn the_network_public_takes_any_host_and_no_private_address_that_the_node_allows() {
    let (_server, port) = listen().await;
    let listed = vec!["a.example".parse().unwrap()];
    for (hosts, reason) in [(Vec::new(), HostRefusal::PrivateAddress), (listed, HostRefusal::NotListed)] {
        let rig = Rig::of(Proxy::new(settings()).for_public(hosts)).await;
        assert!(rig.status_of(&format!("CONNECT 127.0.0.1:{port}")).await.contains("403"));
        assert_eq!(rig.job.used().refused[0].reason, reason);
    }
}

#[tokio::test]
async fn each_plain_request_is_checked_and_goes_to_the_host_of_its_url() {
    let (server, port) = listen().await;
    let rig = Rig::new(settings(), port).await;
    let request = |url: &str| format!("GET {url} HTTP/1.1\r\nHost: other.example\r\nProxy-Authorization: x\r\n\r\n");
    let urls = [
        format!("http://localhost:{port}/a%2Fb?c"),
        format!("http://localhost:{port}"),
        format!("http://127.0.0.1:{port}/"),
    ];
    let mut client = rig.send(&urls.map(|url| request(&url)).concat()).await;
    let mut host = BufReader::new(server.accept().await.unwrap().0);
    for path in ["/a%2Fb?c", "/"] {
        assert_eq!(head(&mut host).await, format!("GET {path} HTTP/1.1\r\nHost: localhost:{port}\r\n\r\n"));
        host.write_all(b"HTTP/1.1 204 No Content\r\nKeep-Alive: timeout=5\r\nETag: 1\r\n\r\n").await.unwrap();
        assert_eq!(head(&mut client).await, "HTTP/1.1 204 No Content\r\nETag: 1\r\n\r\n");
    }
    let refusal = head(&mut client).await;
    assert!(refusal.starts_with(&format!("HTTP/1.1 403 Quorla refuses 127.0.0.1:{port}: it is not an")), "{refusal}");
}

#[tokio::test]
async fn a_program_is_told_why_it_gets_no_connection() {
    let (_server, other) = listen().await;
    let (_, port) = listen().await;
    let open = Rig::new(settings(), port).await;
    let closed = Rig::new(ProxySettings { allowed_ranges: Vec::new(), ..settings() }, port).await;
    for (rig, line, expected) in [
        (
            &open,
            format!("CONNECT 127.0.0.1:{port}"),
            format!("403 Quorla refuses 127.0.0.1:{port}: it is not an allowed"),
        ),
        (&open, format!("CONNECT localhost:{other}"), format!("add localhost:{other} to --network")),
        (&open, format!("CONNECT localhost:{port}"), "502 Quorla's proxy can't reach localhost".into()),
        (
            &open,
            format!("GET https://localhost:{port}/"),
            "400 Quorla's proxy can't serve this request: it opens no TLS".into(),
        ),
        (&open, "GET /".into(), "it needs a whole URL".into()),
        (&open, format!("CONNECT *.localhost:{port}"), "no valid name".into()),
        (&closed, format!("CONNECT localhost:{port}"), "its address is not public; see proxy.allowed_ranges".into()),
    ] {
        let status = rig.status_of(&line).await;
        assert!(status.contains(&expected), "{line}: {status}");
    }
    assert_eq!(open.job.used().refusals, 2);
    assert!(closed.job.used().refused[0].address.is_some());
}

#[tokio::test]
async fn connections_and_bytes_beyond_their_bounds_are_refused() {
    let (server, port) = listen().await;
    let rig = Rig::new(ProxySettings { connections: 2, bytes_per_hour: 1_000, ..settings() }, port).await;
    let connect = format!("CONNECT localhost:{port}");
    let mut first = rig.send(&format!("{connect} HTTP/1.1\r\n\r\n")).await;
    head(&mut first).await;
    let mut second = rig.send("").await;
    assert!(rig.status_of(&connect).await.starts_with("HTTP/1.1 503 Quorla refuses the connection: too many"));

    let (mut host, _) = server.accept().await.unwrap();
    tokio::spawn(async move { tokio::io::copy(&mut tokio::io::repeat(0), &mut host).await });
    let received = tokio::io::copy(&mut first, &mut tokio::io::sink()).await.unwrap_or(0);
    assert!(received < 100_000, "{received}");
    second.write_all(format!("{connect} HTTP/1.1\r\n\r\n").as_bytes()).await.unwrap();
    assert!(head(&mut second).await.contains("raise proxy.bytes_per_hour"));
    let reasons: Vec<HostRefusal> = rig.job.used().refused.iter().map(|refused| refused.reason).collect();
    assert_eq!(reasons, [HostRefusal::TooManyConnections, HostRefusal::TooManyBytes]);
}
