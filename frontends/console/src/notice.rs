//! Says on the next page what a form has done. A cookie carries the sentence, so no link can make a page say it.

use axum::http::{HeaderName, header, request::Parts};

use crate::{
    login::{self, set_cookie},
    parts::cut,
    site::{Fields, Site},
};

/// Even if each takes twelve bytes when it is encoded, a browser keeps the cookie.
const CHARS_MAX: usize = 250;
const LIFE_SECONDS: u64 = 30;

pub(crate) fn cookie(site: &Site, sentence: &str) -> (HeaderName, String) {
    let value = serde_urlencoded::to_string([("text", cut(sentence, CHARS_MAX))]).unwrap_or_default();
    set_cookie(site, &cookie_name(site), &value, Some(LIFE_SECONDS))
}

/// The sentence for this page. Scripts accept any type, and get none: they may be those of another tab.
pub(crate) fn of(site: &Site, request: &Parts) -> Option<String> {
    let is_script = request.headers.get(header::ACCEPT).is_some_and(|types| types == "*/*");
    let value = login::cookie(request, &cookie_name(site)).filter(|_| !is_script)?;
    Fields::parse(value.as_bytes()).owned("text")
}

/// For the page that has shown it.
pub(crate) fn removal(site: &Site) -> (HeaderName, String) {
    set_cookie(site, &cookie_name(site), "", Some(0))
}

fn cookie_name(site: &Site) -> String {
    format!("{}-done", site.cookie)
}
