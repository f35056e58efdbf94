//! The routes of the console. Only the login and the static files are open; everything else needs a [`Visit`].

use std::{collections::HashMap, sync::Arc};

use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    http::{HeaderName, HeaderValue, Method, StatusCode, header, request::Parts},
    response::{IntoResponse as _, Redirect, Response},
    routing::any,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use quorla_client::{ErrorBody, ErrorCode, FunctionKey, ValuePart};
use tokio::sync::Semaphore;

use crate::team;
use crate::{
    Entrance, Sessions, Settings, action, download, layout, live, login,
    oidc::{self, Provider, command_line},
    pages::{self, editor, jobs::bulk},
    terminal,
    visit::Visit,
};

pub(crate) const STYLE: &str = "/console/style.css";
pub(crate) const SCRIPT: &str = "/console/live.js";
const STYLE_SHEET: &str = concat!(
    include_str!("../assets/style.css"),
    include_str!("../assets/graph.css"),
    include_str!("../assets/editor.css")
);
/// A form has at most an answer, a token or the ids of a list, and a few names. Only the editor's is larger.
const FORM_BYTES_MAX: usize = 64 << 10;

/// The headers of every response. No script or style is inline, so text that was not escaped by mistake could not run.
const HEADERS: [(HeaderName, &str); 4] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
];

/// What all requests share.
pub(crate) struct Site {
    pub(crate) entrance: Box<dyn Entrance>,
    /// The name of the cookie with the session.
    pub(crate) cookie: String,
    pub(crate) is_https: bool,
    pub(crate) is_forwarded: bool,
    pub(crate) sessions: Option<Arc<dyn Sessions>>,
    pub(crate) local_sessions: login::LocalSessions,
    pub(crate) provider: Option<Provider>,
    /// Permits for concurrent downloads of archives.
    pub(crate) archives: Arc<Semaphore>,
}

/// The fields of a query or a form. Empty ones count as missing.
pub(crate) struct Fields(HashMap<String, String>);

/// Serves the console at `/` and below `/console/`.
pub fn router(entrance: impl Entrance + 'static, settings: Settings) -> Router {
    let Settings { cookie, is_https, is_forwarded, sessions, oidc } = settings;
    // Browsers accept a cookie with this prefix only from the host itself, over HTTPS.
    let cookie = if is_https { format!("__Host-{cookie}") } else { cookie };
    let provider = oidc.zip(sessions.clone()).map(|(settings, sessions)| Provider::new(settings, sessions));
    let archives = Arc::new(Semaphore::new(download::ARCHIVES_MAX));
    let local_sessions = login::LocalSessions::default();
    let site = Site {
        entrance: Box::new(entrance),
        cookie,
        is_https,
        is_forwarded,
        sessions,
        local_sessions,
        provider,
        archives,
    };
    let paths = ["/", "/console", "/console/", "/console/{*page}"];
    paths.into_iter().fold(Router::new(), |router, path| router.route(path, any(serve))).with_state(Arc::new(site))
}

async fn serve(State(site): State<Arc<Site>>, request: Request) -> Response {
    let (request, body) = request.into_parts();
    let answer = match request.method {
        Method::GET | Method::HEAD => Box::pin(read(&site, &request)).await,
        Method::POST => Box::pin(change(&site, &request, body)).await,
        _ => Ok((StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET, HEAD, POST")]).into_response()),
    };
    let mut response = answer.unwrap_or_else(|error| layout::refused(None, "/", &error));
    team::in_redirect(&request, &mut response);
    response.headers_mut().extend(HEADERS.map(|(name, value)| (name, HeaderValue::from_static(value))));
    response
}

async fn read(site: &Arc<Site>, request: &Parts) -> Result<Response, ErrorBody> {
    let query = Fields::parse(request.uri.query().unwrap_or_default().as_bytes());
    let file = |kind, text: &'static str| Ok(([(header::CONTENT_TYPE, kind)], text).into_response());
    match (request.uri.path(), &site.provider) {
        ("/console" | "/console/", _) => Ok(Redirect::to("/").into_response()),
        (STYLE, _) => file("text/css; charset=utf-8", STYLE_SHEET),
        (editor::SCRIPT, _) => file("text/javascript; charset=utf-8", include_str!("../assets/editor.js")),
        (SCRIPT, _) => file("text/javascript; charset=utf-8", include_str!("../assets/live.js")),
        (terminal::SCRIPT, _) => file("text/javascript; charset=utf-8", include_str!("../assets/terminal.js")),
        (login::PATH, _) => Ok(login::page(site, &query, None)),
        (oidc::BEGIN, Some(provider)) => provider.begin(site, &query).await,
        (oidc::CALLBACK, Some(provider)) => provider.finish(site, request, &query).await,
        (path, _) => {
            let Some(visit) = Visit::begin(site, request).await? else {
                return Ok(login::required(
                    site,
                    request,
                    request.uri.path_and_query().map_or("/", |here| here.as_str()),
                ));
            };
            if let Some(redirect) = team::of_job(&visit, request, &query).await? {
                return Ok(redirect);
            }
            let answer = match path {
                live::CHANGES => live::changes(&visit, &query).await,
                live::OTHERS => live::others(&visit).await,
                terminal::SCREEN => Ok(terminal::screen(&visit, &query).await),
                pages::output::TEXT => return pages::output::text(visit, &query).await,
                pages::search::PATH => return Ok(pages::search::serve(visit, &query).await),
                download::FILE => return download::file(visit, &query).await,
                download::ARCHIVE => return download::archive(visit, &query).await,
                download::INPUT => return download::value(visit, &query, ValuePart::Input).await,
                download::RESULT => return download::value(visit, &query, ValuePart::Result).await,
                download::STATE => return download::state(visit, &query).await,
                editor::PATH => Box::pin(editor::open(&visit, &query)).await,
                editor::FILE => editor::file(&visit, &query).await,
                // It is not live: the jobs that it names must not change under the button.
                bulk::PATH => {
                    bulk::confirm(&visit, &query).await.map(|page| page.respond(&visit, StatusCode::OK, None))
                }
                _ => pages::serve(&visit, path, &query).await,
            };
            Ok(answer.unwrap_or_else(|error| layout::refused(Some(&visit), "/", &error)))
        }
    }
}

async fn change(site: &Arc<Site>, request: &Parts, body: Body) -> Result<Response, ErrorBody> {
    // Browsers say whether a form is from another site. This also protects the login, which has no CSRF field.
    if request.headers.get("sec-fetch-site").is_some_and(|from| from != "same-origin" && from != "none") {
        return Err(ErrorBody::new(ErrorCode::Denied, "this form was sent by another site"));
    }
    // Only people who are logged in can make the node read a large form.
    let editing = if request.uri.path() == editor::PATH { Visit::begin(site, request).await? } else { None };
    let bytes_max = if editing.is_some() { editor::FORM_BYTES_MAX } else { FORM_BYTES_MAX };
    let too_large = |_| ErrorBody::new(ErrorCode::LimitExceeded, format!("this form may have {bytes_max} bytes"));
    let body = axum::body::to_bytes(body, bytes_max).await.map_err(too_large)?;
    let form = Fields::parse(&body);
    if request.uri.path() == login::PATH {
        return login::log_in(site, request, &form).await;
    }
    if matches!(request.uri.path(), command_line::LOGIN_START | command_line::LOGIN_FINISH) {
        return Ok(command_line::answer(site, request, &form).await);
    }
    let visit = if editing.is_some() { editing } else { Visit::begin(site, request).await? };
    let back = form.back().to_owned();
    let Some(visit) = visit else { return Ok(login::required(site, request, &back)) };
    let answer = match request.uri.path() {
        _ if !visit.has_sent(&form) => {
            Err(ErrorBody::new(ErrorCode::Denied, "this form is not from your current login or team")
                .hint("Reload the page, and try again."))
        }
        login::LOGOUT => Ok(login::log_out(&visit, request).await),
        terminal::KEYS => Ok(terminal::keys(&visit, &form).await),
        action::PATH => Box::pin(action::perform(&visit, &body, &form)).await,
        editor::PATH => Box::pin(editor::change(&visit, form)).await,
        bulk::PATH => bulk::perform(&visit, &form).await.map(|page| page.respond(&visit, StatusCode::OK, None)),
        _ => Err(pages::not_found()),
    };
    Ok(answer.unwrap_or_else(|error| layout::refused(Some(&visit), &back, &error)))
}

/// Runs work that may take the CPU for long, such as reading a large file, away from the threads that answer requests.
pub(crate) async fn compute<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await.map_err(tokio::task::JoinError::try_into_panic) {
        Ok(done) => done,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The runtime is stopping, and drops this request too.
        Err(Err(_)) => std::future::pending().await,
    }
}

impl<'t> FromIterator<(&'t str, Option<&'t str>)> for Fields {
    fn from_iter<I: IntoIterator<Item = (&'t str, Option<&'t str>)>>(pairs: I) -> Self {
        Self(pairs.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned()))).collect())
    }
}

impl Fields {
    pub(crate) fn parse(encoded: &[u8]) -> Self {
        Self(url::form_urlencoded::parse(encoded).into_owned().filter(|(_, value)| !value.is_empty()).collect())
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The fields whose names begin with this, without that beginning, in no order.
    pub(crate) fn with_prefix<'f>(&'f self, prefix: &'f str) -> impl Iterator<Item = (&'f str, &'f str)> {
        self.0.iter().filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.as_str())))
    }

    pub(crate) fn owned(&self, name: &str) -> Option<String> {
        self.0.get(name).cloned()
    }

    pub(crate) fn optional<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>, ErrorBody> {
        let invalid = |_| ErrorBody::new(ErrorCode::InvalidRequest, format!("`{name}` in this address is not valid"));
        self.text(name).map(|text| text.parse().map_err(invalid)).transpose()
    }

    /// A field in base64.
    pub(crate) fn bytes(&self, name: &str) -> Result<Vec<u8>, ErrorBody> {
        let invalid = |_| ErrorBody::new(ErrorCode::InvalidRequest, format!("`{name}` in this form is not base64"));
        STANDARD.decode(self.text(name).unwrap_or_default()).map_err(invalid)
    }

    pub(crate) fn required<T: std::str::FromStr>(&self, name: &str) -> Result<T, ErrorBody> {
        let missing = || ErrorBody::new(ErrorCode::InvalidRequest, format!("`{name}` is missing in this address"));
        self.optional(name)?.ok_or_else(missing)
    }

    /// The agent that the address names.
    pub(crate) fn agent(&self) -> Result<FunctionKey, ErrorBody> {
        Ok(FunctionKey {
            queue: self.required("queue")?,
            function: self.required("function")?,
            key: self.required("key")?,
        })
    }

    /// The page to show next. It is always one of the console, so that a link can't lead through it to another site.
    pub(crate) fn back(&self) -> &str {
        let is_page = |path: &&str| {
            (path.starts_with("/console/") || path.starts_with("/?"))
                && path.bytes().all(|byte| byte.is_ascii_graphic())
        };
        self.text("back").filter(is_page).unwrap_or("/")
    }
}

#[cfg(test)]
mod tests {
    use super::Fields;

    #[test]
    fn the_next_page_is_always_one_of_the_console() {
        for (form, expected) in [
            ("back=%2Fconsole%2Fjobs%3Fqueue%3Da", "/console/jobs?queue=a"),
            ("back=https://example.com/console/", "/"),
            ("back=/?team=red", "/?team=red"),
            ("back=//example.com", "/"),
            ("back=/console/%0d%0aSet-Cookie:+a", "/"),
            ("", "/"),
        ] {
            assert_eq!(Fields::parse(form.as_bytes()).back(), expected);
        }
    }
}
