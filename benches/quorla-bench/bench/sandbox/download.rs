//! What the proxy adds to a download. The server is on loopback, so the figures show the proxy's own limit and no network's.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use quorla_cli::figures::{Amount, Figures};
use quorla_client::{AllowedHost, Client, JobRequest, Network};
use quorla_commands::fault::Fault;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

/// Programs ask for 127.0.0.1 without a proxy.
const SERVER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const CURL: &str = "/usr/bin/curl";
const MIB: usize = 1 << 20;
/// The median of these counts.
const ROUNDS: usize = 5;

/// The configuration that lets the proxy reach the server.
pub(in crate::bench) fn overrides() -> Vec<(String, String)> {
    vec![("proxy.allowed_ranges".to_owned(), SERVER.to_string())]
}

pub(super) async fn measure(client: &Client, mebibytes: u32, figures: &mut Figures) -> Result<(), Fault> {
    if !Path::new(CURL).is_file() {
        figures.words("a download", "not measured, because curl is not installed");
        return Ok(());
    }
    let failed = |error: io::Error| Fault::other("serve a download", error);
    let listener = TcpListener::bind((SERVER, 0)).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    let times = tokio::select! {
        times = download(client, address) => times?,
        error = serve(&listener, mebibytes) => return Err(failed(error)),
    };
    let [(direct_first_ms, direct_ms), ..] = times;
    figures.tell("download_direct_ms", &format!("{mebibytes} MiB without the proxy"), Amount::Ms(direct_ms));
    for (name, (first_ms, whole_ms)) in ["tunnel", "plain"].into_iter().zip(&times[1..]) {
        figures.tell(&format!("download_{name}_ms"), &format!("through the proxy, {name}"), Amount::Ms(*whole_ms));
        figures.tell(&format!("download_{name}_ratio"), "times as long", Amount::Ratio(whole_ms / direct_ms));
        let later = Amount::Ms(first_ms - direct_first_ms);
        figures.tell(&format!("download_{name}_first_byte_added_ms"), "its first byte comes later by", later);
    }
    Ok(())
}

/// Milliseconds until the first and the last byte: without the proxy, through a tunnel, and as plain HTTP.
async fn download(client: &Client, address: SocketAddr) -> Result<[(f64, f64); 3], Fault> {
    let host: AllowedHost = address.to_string().parse().expect("it is an address with a port");
    let url = format!("http://{address}/");
    let curl =
        |how: &str| JobRequest::new([CURL, how, "-fsSo/dev/null", "-w%{time_starttransfer} %{time_total}", &url]);
    let jobs = [
        curl("-q").sandbox().network(Network::Host),
        curl("--proxytunnel").hosts([host.clone()]),
        curl("-q").hosts([host]),
    ];
    let mut times = [const { Vec::new() }; 3];
    for _ in 0..ROUNDS {
        for (job, times) in jobs.iter().zip(&mut times) {
            times.push(timed(client, job).await?);
        }
    }
    let median = |mut all: Vec<f64>| *all.select_nth_unstable_by(ROUNDS / 2, f64::total_cmp).1;
    Ok(times.map(|times| {
        let (first, whole) = times.into_iter().unzip();
        (median(first), median(whole))
    }))
}

async fn timed(client: &Client, job: &JobRequest) -> Result<(f64, f64), Fault> {
    let ended = client.run(job.clone()).await?;
    let logs = client.logs(ended.id, None).await?;
    let [printed, errors] = [&logs.stdout, &logs.stderr].map(|tail| String::from_utf8_lossy(tail.bytes.as_bytes()));
    let ms = |seconds: &str| seconds.parse::<f64>().ok().map(|seconds| seconds * 1_000.0);
    let times = printed.split_once(' ').and_then(|(first, whole)| ms(first).zip(ms(whole)));
    times.filter(|_| errors.is_empty()).ok_or_else(|| Fault::other("download with curl", errors.into_owned()))
}

/// Answers one request after another with this many MiB, until that fails.
async fn serve(listener: &TcpListener, mebibytes: u32) -> io::Error {
    let piece = vec![0; MIB];
    let head =
        format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", u64::from(mebibytes) << 20);
    loop {
        let answer = async {
            let mut stream = BufReader::new(listener.accept().await?.0);
            let mut request = String::new();
            while !request.ends_with("\r\n\r\n") && stream.read_line(&mut request).await? > 0 {}
            stream.write_all(head.as_bytes()).await?;
            for _ in 0..mebibytes {
                stream.write_all(&piece).await?;
            }
            io::Result::Ok(())
        };
        if let Err(error) = answer.await {
            return error;
        }
    }
}
