//! Reads the metrics of a local node.

use quorla_commands::fault::Fault;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::process::NodeProcess;

impl NodeProcess {
    /// The response to `GET /metrics`, with its headers.
    pub async fn metrics(&self) -> Result<String, Fault> {
        let address = &self.ready().ok_or_else(|| self.no_metrics("it is not ready".to_owned()))?.http;
        request(address).await.map_err(|error| self.no_metrics(error.to_string()))
    }

    /// The value of a counter without labels.
    pub async fn counter(&self, name: &str) -> Result<u64, Fault> {
        let page = self.metrics().await?;
        let count = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok());
        count.ok_or_else(|| self.no_metrics(format!("they lack {name}")))
    }

    fn no_metrics(&self, why: String) -> Fault {
        Fault::other(format!("read the metrics of {}", self.name), why)
    }
}

async fn request(address: &str) -> std::io::Result<String> {
    let mut stream = tokio::net::TcpStream::connect(address).await?;
    stream.write_all(b"GET /metrics HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n").await?;
    let mut page = String::new();
    stream.read_to_string(&mut page).await.map(|_| page)
}
