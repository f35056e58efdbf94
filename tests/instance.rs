//! The instances of the tests of services: a web server, and with `--worker` also a worker. Both answer with the first argument.
//!
//! It has no handler for SIGTERM, so whatever is open when the signal comes is lost, and a test sees that.
//!
//! With the word `broken`, it fails all requests and calls but its health check. With `picky`, it serves only the host `x`.
//! With `timed`, its worker also offers a function with a schedule.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{Missed, Options, Schedule, Times};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::tcp::OwnedWriteHalf;
use tokio::net::{TcpListener, TcpStream};

/// Long enough that there is always an open request when an instance is stopped.
const WORK: Duration = Duration::from_millis(50);
/// Longer than the ledger waits between taking an instance out and stopping it.
const SLOW_WORK: Duration = Duration::from_secs(2);
/// Longer than a node that has run out of time waits for open requests.
const LATE_BODY: Duration = Duration::from_secs(5);
const BROKEN: &str = "broken";

/// Set by a request for `/hang`. From then on it accepts connections, and answers nothing.
static HANGS: AtomicBool = AtomicBool::new(false);

async fn answer(stream: TcpStream, word: String) -> std::io::Result<()> {
    let (reader, mut writer) = stream.into_split();
    let mut lines = BufReader::new(reader).lines();
    let request = lines.next_line().await?.unwrap_or_default();
    let mut is_for_x = false;
    while let Some(line) = lines.next_line().await?.filter(|line| !line.is_empty()) {
        is_for_x |= line == "host: x";
    }
    let path = request.split(' ').nth(1);
    HANGS.fetch_or(path == Some("/hang"), Ordering::Relaxed);
    let (head, is_endless) = match path {
        _ if HANGS.load(Ordering::Relaxed) => (String::new(), true),
        Some("/socket") => ("HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n".into(), true),
        Some("/events") => ("HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n".into(), true),
        Some("/unfinished") => ("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n".into(), true),
        _ if word == "picky" && !is_for_x => (refusal(400), false),
        _ if word == BROKEN && path != Some("/health") => (refusal(500), false),
        _ => return answer_with_word(writer, path, word).await,
    };
    writer.write_all(head.as_bytes()).await?;
    while is_endless && lines.next_line().await?.is_some() {}
    Ok(())
}

fn refusal(status: u16) -> String {
    format!("HTTP/1.1 {status} No\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
}

async fn answer_with_word(mut writer: OwnedWriteHalf, path: Option<&str>, word: String) -> std::io::Result<()> {
    let body = match path {
        Some("/health") => String::new(),
        Some("/limits") => std::fs::read_to_string("/proc/self/limits")?,
        Some("/port") => writer.local_addr()?.port().to_string(),
        Some("/metrics") => format!("instance_info{{word=\"{word}\"}} 1\n"),
        path => {
            tokio::time::sleep(if path == Some("/slow") { SLOW_WORK } else { WORK }).await;
            word
        }
    };
    let head =
        format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: text/plain\r\ncontent-length: {}", body.len());
    if path == Some("/late") {
        writer.write_all(format!("{head}\r\n\r\n").as_bytes()).await?;
        tokio::time::sleep(LATE_BODY).await;
        return writer.write_all(body.as_bytes()).await;
    }
    writer.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await
}

async fn work(word: String) -> anyhow::Result<()> {
    let mut worker = Worker::new(Options::from_env()?).slots(16);
    if word == "timed" {
        let each_second = Schedule { times: Times::EveryMs(1_000), timezone: None, missed: Missed::Once };
        worker = worker.handle("tick", |_: Job<()>| async { Ok::<_, Failure>(()) }).schedule("tick", each_second);
    }
    let say = move |job: Job<u64>| {
        let word = word.clone();
        async move {
            tokio::time::sleep(Duration::from_millis(job.input)).await;
            if word == BROKEN { Err(Failure::new(BROKEN)) } else { Ok(word) }
        }
    };
    Ok(worker.handle("say", say).run(std::future::pending()).await?)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let word = std::env::args_os().nth(1).unwrap_or_default().to_string_lossy().into_owned();
    let [service, number, version] = ["QUORLA_SERVICE", "QUORLA_INSTANCE", "QUORLA_SERVICE_VERSION"].map(std::env::var);
    let mut stdout = tokio::io::stdout();
    stdout.write_all(format!("I am number {} of {}, version {}\n", number?, service?, version?).as_bytes()).await?;
    stdout.flush().await?;
    if std::env::args_os().any(|argument| argument == "--worker") {
        return work(word).await;
    }
    let listener = TcpListener::bind(format!("127.0.0.1:{}", std::env::var("PORT")?)).await?;
    loop {
        tokio::spawn(answer(listener.accept().await?.0, word.clone()));
    }
}
