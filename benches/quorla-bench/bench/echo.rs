//! The echo workload: calls a function that returns its input, to measure what inputs and results cost.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use clap::Args;
use quorla_cli::bench::Paced;
use quorla_cli::bench::load::LoadCallResult;
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::Amount;
use quorla_cli::local::LocalCluster;
use quorla_client::limits::VALUE_BYTES_MAX;
use quorla_client::worker::{Failure, Job};
use quorla_client::{Client, JobRequest};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_definitions::value::bytes;
use sha2::{Digest as _, Sha256};

use super::calls::{FUNCTION, calls_at_once, request, result, run_beside, workers};

/// Size of the two quotes around a JSON string.
const QUOTES_BYTES: usize = 2;
/// Bytes of the text that inputs are taken from: several times the largest one.
const TEXT_BYTES: usize = 4 * VALUE_BYTES_MAX;
/// There are two to the power of this many words. LZ4 then shrinks the text by a factor of 1.7, as it does the manual.
const VOCABULARY_BITS: u8 = 12;

#[derive(Debug, Args)]
pub(crate) struct Echo {
    #[command(flatten)]
    pub(super) paced: Paced,
    /// Size of each input and of each result: 2B to 1MiB
    #[arg(long, default_value = "2KiB", value_parser = size)]
    size: usize,
}

/// Gives each call a different input. The database would compress identical inputs, and seem faster than it is.
struct Texts {
    text: String,
    length: usize,
    offset: AtomicUsize,
}

impl Texts {
    fn of_length(length: usize) -> Self {
        let words: Vec<String> = (0..1 << VOCABULARY_BITS).map(word).collect();
        let mut text = String::new();
        for hash in (0_u32..).map(|number| Sha256::digest(number.to_le_bytes())) {
            if text.len() >= TEXT_BYTES {
                break;
            }
            // Zipf's law: each doubling of the rank has the same share of the text.
            for &[bits, high, low] in hash.as_chunks::<3>().0 {
                let ranks: usize = 1 << (bits % VOCABULARY_BITS);
                text.push_str(&words[ranks + usize::from(u16::from_be_bytes([high, low])) % ranks]);
            }
        }
        Self { text, length, offset: AtomicUsize::new(0) }
    }

    fn next(&self) -> &str {
        let start = self.offset.fetch_add(self.length, Ordering::Relaxed) % (self.text.len() - self.length);
        &self.text[start..start + self.length]
    }
}

/// A word and a space. Frequent words are short.
fn word(rank: u32) -> String {
    let hash = Sha256::digest(rank.to_be_bytes());
    let letters = 5 + usize::try_from((rank + 1).ilog2() / 2).expect("a word is short");
    hash.iter().take(letters).map(|byte| char::from(b'a' + byte % 26)).chain([' ']).collect()
}

pub(super) async fn measure(cluster: &LocalCluster, terms: &Echo, output: &Output) -> Result<Measured, Fault> {
    let pacing = &terms.paced.pacing;
    let echo = |job: Job<String>| async move { Ok::<_, Failure>(job.input) };
    let crew = workers(cluster, calls_at_once(pacing)).map(|worker| worker.handle(FUNCTION, echo));
    let client = cluster.client().await?;
    let job = request(FUNCTION)?;
    let texts = Arc::new(Texts::of_length(terms.size - QUOTES_BYTES));
    let next_call = move || call(client.clone(), job.clone(), Arc::clone(&texts));
    let seen = run_beside(crew, async {
        // The first call also waits for the worker to connect.
        next_call().await?;
        pacing.run(output, next_call).await
    })
    .await?;
    let mut measured = seen.measured("echo", "calls");
    let size = u64::try_from(terms.size).expect("a length fits 64 bits");
    measured.figures.tell("size_bytes", "input size in bytes (same for the result)", Amount::Count(size));
    measured.figures.spread("", "a call", &seen.whole, None);
    Ok(measured)
}

async fn call(client: Client, job: JobRequest, texts: Arc<Texts>) -> LoadCallResult {
    let text = texts.next();
    let ended = client.run(job.stdin(["\"", text, "\""].concat().into_bytes())).await?;
    if result::<String>(&ended)? != text {
        return Err(Fault::other("call a function", format!("the result of job {} differs from its input", ended.id)));
    }
    Ok(None)
}

fn size(text: &str) -> Result<usize, String> {
    let size = bytes(text).ok().and_then(|size| usize::try_from(size).ok());
    size.filter(|size| (QUOTES_BYTES..=VALUE_BYTES_MAX).contains(size)).ok_or_else(|| {
        format!("write a size from {QUOTES_BYTES} bytes to {}MiB, such as 200 or 2KiB", VALUE_BYTES_MAX >> 20)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_must_fit_a_json_string_and_a_result() {
        assert_eq!(["2", "1MiB"].map(size), [Ok(2), Ok(1 << 20)]);
        for text in ["1", "1048577", "-1", "large"] {
            assert_eq!(size(text).unwrap_err(), "write a size from 2 bytes to 1MiB, such as 200 or 2KiB", "{text}");
        }
    }

    #[test]
    fn consecutive_texts_differ_even_after_wrapping_around() {
        let texts = Texts::of_length(VALUE_BYTES_MAX);
        let taken: Vec<_> = (0..40).map(|_| texts.next()).collect();
        assert!(taken.windows(2).all(|pair| pair[0] != pair[1] && pair[1].len() == VALUE_BYTES_MAX));
    }
}
