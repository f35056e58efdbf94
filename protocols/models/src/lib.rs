//! Sends a request to the providers of a model that speak its format, one after another, until one answers.
//!
//! ```text
//! format     all that differs between chat completions, embeddings, Responses and Anthropic's messages
//! prompt     a request: its worst case, and its body for each provider     fields   a JSON object, as it was written
//! fallback   the order of tries, their pauses, and the error if all fail (R91)
//! providers  what this node knows of each provider         breaker   when one gets no requests
//! exchange   one try, over HTTP (R92)                      stream    which events the caller gets, and when
//! failure    why a try has failed, and whose fault that is error     errors in the shape that clients read
//! answer     an answer, and its recording                  usage     its tokens
//! price      what a try can cost, and has cost (R231)      containers  who may name a provider's container (R232)
//! items      recent output items, which a request may name by their ids
//! turn       a request without its instructions and tools
//! ```
//!
//! It knows neither jobs nor the ledger. The node implements [`Host`], which has the keys, charges each try (R90), and
//! passes events on to the caller.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod answer;
mod breaker;
mod containers;
mod error;
mod exchange;
mod failure;
mod fallback;
mod fields;
mod format;
mod items;
mod price;
mod prompt;
mod providers;
mod stream;
mod trial;
mod turn;
mod usage;

pub use answer::Answer;
pub use containers::ContainerKey;
pub use error::ModelError;
pub use fallback::{Billed, Charged, Host, Try, TryOutcome};
pub use items::{ItemSource, RecentItems};
pub use price::Bill;
pub use prompt::{Prompt, WorstCase};
pub use providers::{ProviderReport, Providers};
pub use trial::body_in_trial;
pub use usage::Usage;
