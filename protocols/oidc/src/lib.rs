//! What the console and the gateway need of OpenID Connect providers.
//!
//! ```text
//! fetch        requests to a provider, and what it publishes about itself
//! token        checks one JWT against a set of keys
//! application  decides whether a token is for a route's application
//! issuer       follows the keys of one provider, and finds the users of its tokens
//! cache        remembers verified tokens, in bounded memory
//! ```
//!
//! It knows neither roles nor routes, and starts no task.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod application;
mod cache;
mod fetch;
mod issuer;
mod token;

pub use application::Application;
pub use fetch::{Discovery, ProviderError, discover, endpoint, fetch, fetch_json, reason};
pub use issuer::{Issuer, User, UserRefusal};
pub use token::{Expected, Keys, TokenFault};
