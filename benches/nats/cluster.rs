//! Three NATS servers on loopback, in a temporary directory, that sync every write.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::connection::Connection;

const SERVERS: usize = 3;
/// A new cluster answers once it has elected its leaders. Until then, requests are repeated.
const TRIES: u32 = 60;
const TRY_LASTS: Duration = Duration::from_millis(500);

/// Dropping it kills the servers.
pub(crate) struct Cluster {
    servers: Vec<Child>,
    ports: Vec<u16>,
    directory: TempDir,
}

impl Cluster {
    pub(crate) fn start(program: &Path) -> Result<Self> {
        let mut ports = free_ports(2 * SERVERS)?;
        let route_ports = ports.split_off(SERVERS);
        let routes: Vec<String> = route_ports.iter().map(|port| format!("nats://127.0.0.1:{port}")).collect();
        let mut cluster = Self { servers: Vec::new(), ports, directory: tempfile::tempdir()? };
        for (number, (port, route_port)) in cluster.ports.iter().zip(route_ports).enumerate() {
            let store = cluster.directory.path().join(number.to_string());
            let configuration = json!({
                "server_name": format!("s{number}"),
                "listen": format!("127.0.0.1:{port}"),
                "jetstream": {"store_dir": store, "sync_interval": "always"},
                "cluster": {"name": "bench", "listen": format!("127.0.0.1:{route_port}"), "routes": routes},
            });
            let file = store.with_extension("conf");
            std::fs::write(&file, format!("{configuration:#}"))?;
            let server = Command::new(program).arg("-c").arg(file).stderr(Stdio::null()).spawn();
            cluster.servers.push(server.with_context(|| format!("start {}", program.display()))?);
        }
        Ok(cluster)
    }

    /// Creates a stream with a replica on each server, for the subject of the same name. Returns the port of its leader.
    pub(crate) fn stream(&self, name: &str) -> Result<u16> {
        let stream = json!({"name": name, "subjects": [name], "storage": "file", "num_replicas": SERVERS});
        let created = self.ask(&format!("STREAM.CREATE.{name}"), &stream)?;
        let leader =
            created["cluster"]["leader"].as_str().and_then(|name| name.strip_prefix('s')?.parse::<usize>().ok());
        Ok(self.ports[leader.with_context(|| format!("the stream {name} has no leader"))?])
    }

    /// Creates the consumer `reader` of a stream.
    pub(crate) fn consumer(&self, stream: &str, mut configuration: Value) -> Result<()> {
        configuration["durable_name"] = json!("reader");
        let request = json!({"stream_name": stream, "config": configuration});
        self.ask(&format!("CONSUMER.CREATE.{stream}.reader"), &request).map(drop)
    }

    fn ask(&self, subject: &str, request: &Value) -> Result<Value> {
        let ask = || Connection::ask(self.ports[0], subject, request, TRY_LASTS);
        for _ in 1..TRIES {
            match ask() {
                Ok(answer) => return Ok(answer),
                Err(_) => std::thread::sleep(TRY_LASTS / 5),
            }
        }
        ask()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for server in &mut self.servers {
            // A server that has ended needs no kill.
            let _ = server.kill().and_then(|()| server.wait());
        }
    }
}

fn free_ports(count: usize) -> Result<Vec<u16>> {
    let listeners = (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
    listeners.iter().map(|listener| Ok(listener.local_addr()?.port())).collect()
}
