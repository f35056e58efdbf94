//! The inputs of routes: the id or name in the path, query parameters, headers, and JSON bodies.
//!
//! Unknown parameters and fields are refused, with the most similar known name: a misspelt filter must not match
//! everything.

use std::collections::BTreeMap;

use axum::{
    body::Body,
    extract::{FromRequestParts as _, RawPathParams, Request},
    http::{HeaderMap, StatusCode},
};
use bytes::Bytes;
use quorla_api::text::utf8;
use schemars::JsonSchema;
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeOwned, value::StrDeserializer},
};
use url::form_urlencoded::{Serializer, parse};

use super::{
    bounds::{UPLOAD_PATH, media_type, whole},
    context::RequestContext,
    document::Operation,
    problem::Problem,
    route::{Answer, Input},
};

/// Separates the values of a repeated parameter. No name or value contains it.
const AGAIN: char = '\0';
/// Parameters that may be repeated.
const SEVERAL: [&str; 3] = ["label", "part", "state"];
/// Parameters of the routes for files that are paths, whose bytes need not be UTF-8.
const PATHS: [&str; 4] = ["path", "under", "file", "remove"];
const JSON: &str = "application/json";

/// A request that is being parsed. Each input removes its own parts.
pub struct Received {
    /// The request headers.
    pub headers: HeaderMap,
    /// Whether it may change something.
    pub changes: bool,
    /// The part of the path that names something.
    segment: Option<String>,
    query: BTreeMap<String, String>,
    paths: Vec<(&'static str, Vec<u8>)>,
    body: Option<Body>,
}

impl Received {
    pub(super) async fn of(request: Request) -> Answer<Self> {
        let (mut parts, body) = request.into_parts();
        let segments = RawPathParams::from_request_parts(&mut parts, &()).await;
        let segments = segments.map_err(|_| Problem::invalid("read the path: it is not UTF-8"))?;
        let segment = segments.iter().next().map(|(_, segment)| segment.to_owned());
        let mut paths = Vec::new();
        let mut others = Vec::new();
        for pair in parts.uri.query().unwrap_or_default().split('&') {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            match PATHS.into_iter().find(|path| *path == name && parts.uri.path().starts_with(UPLOAD_PATH)) {
                Some(name) => paths.push((name, quorla_node_data::files::url::decode(value))),
                None => others.push(pair),
            }
        }
        let query = parameters(&others.join("&"))?;
        Ok(Self { changes: !parts.method.is_safe(), headers: parts.headers, segment, query, paths, body: Some(body) })
    }

    /// Takes the id or name in the path. Panics if the route has none, or it was taken before.
    pub fn segment(&mut self) -> String {
        self.segment.take().expect("the path of a route that names something has a part for it")
    }

    /// The values of a parameter that is a path.
    pub fn paths(&mut self, name: &str) -> Vec<Vec<u8>> {
        self.paths.extract_if(.., |(given, _)| *given == name).map(|(_, path)| path).collect()
    }

    /// The same for a parameter that can't be repeated.
    pub fn path(&mut self, name: &str) -> Answer<Option<Vec<u8>>> {
        let mut paths = self.paths(name);
        match paths.len() {
            0 | 1 => Ok(paths.pop()),
            _ => Err(Problem::invalid(format!("read the parameters: `{name}` is there twice"))),
        }
    }

    /// Takes the body as a stream.
    pub fn body(&mut self) -> Body {
        self.body.take().unwrap_or_default()
    }

    /// Refuses the parameters that no input has taken.
    pub(super) fn refuse_the_rest(&self) -> Answer<()> {
        match self.query.keys().map(String::as_str).chain(self.paths.iter().map(|(name, _)| *name)).next() {
            None => Ok(()),
            Some(name) => Err(Problem::invalid(format!("read the parameters: there is no `{name}`, and no other"))),
        }
    }
}

fn parameters(query: &str) -> Answer<BTreeMap<String, String>> {
    let mut parameters: BTreeMap<String, String> = BTreeMap::new();
    for (name, value) in parse(query.as_bytes()) {
        if value.contains(char::REPLACEMENT_CHARACTER) {
            return Err(Problem::invalid(format!("read the parameters: `{name}` is not UTF-8")));
        }
        match parameters.get_mut(&*name) {
            None => drop(parameters.insert(name.into_owned(), value.into_owned())),
            Some(values) if SEVERAL.contains(&&*name) => {
                values.push(AGAIN);
                values.push_str(&value);
            }
            Some(_) => return Err(Problem::invalid(format!("read the parameters: `{name}` is there twice"))),
        }
    }
    Ok(parameters)
}

/// The name in the path.
pub struct PathName(pub String);

impl Input for PathName {
    fn describe(operation: &mut Operation<'_>) {
        operation.segment("The name.");
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        Ok(Self(received.segment()))
    }
}

/// Query parameters, as the fields of a type. All are optional.
pub struct Query<T>(pub T);

impl<T: DeserializeOwned + JsonSchema + Send> Input for Query<T> {
    fn describe(operation: &mut Operation<'_>) {
        operation.query::<T>();
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        let given = std::mem::take(&mut received.query);
        let written = |given: &BTreeMap<String, String>| Serializer::new(String::new()).extend_pairs(given).finish();
        let error = match serde_urlencoded::from_str::<T>(&written(&given)) {
            Ok(query) => return Ok(Self(query)),
            Err(error) => error,
        };
        // The error does not name the parameter, so try each one alone.
        let mut alone = given.into_iter().map(|(name, value)| BTreeMap::from([(name, value)]));
        let wrong = alone.find(|one| serde_urlencoded::from_str::<T>(&written(one)).is_err());
        let name = wrong.and_then(|wrong| wrong.into_keys().next()).unwrap_or_default();
        Err(Problem::misread(&format!("read the parameter `{name}`"), &error.to_string()))
    }
}

/// Several values of one parameter: given several times, or with commas between.
pub fn listed<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<Vec<T>, D::Error> {
    let text = String::deserialize(deserializer)?;
    let values = text.split([AGAIN, ',']).filter(|value| !value.is_empty());
    values.map(|value| T::deserialize(StrDeserializer::<D::Error>::new(value))).collect()
}

/// The same for values that may have commas themselves.
pub fn repeated<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let text = String::deserialize(deserializer)?;
    Ok(text.split(AGAIN).map(str::to_owned).collect())
}

/// The header `Idempotency-Key`.
pub struct Key(pub Option<String>);

impl Input for Key {
    fn describe(operation: &mut Operation<'_>) {
        operation.header("Idempotency-Key", "The same key and request again within a day are done once.");
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        let Some(key) = received.headers.get("idempotency-key") else { return Ok(Self(None)) };
        let key = key.to_str().map_err(|_| Problem::invalid("read Idempotency-Key: it is no plain text"))?;
        if key.is_empty() {
            // An empty key comes from an unset variable, and would make any two such requests count as one.
            return Err(Problem::invalid("read Idempotency-Key: it is empty")
                .hint("Leave it out, or use a unique text, such as a UUID."));
        }
        Ok(Self(Some(key.to_owned())))
    }
}

/// A JSON body.
pub struct Json<T>(pub T);

impl<T: DeserializeOwned + JsonSchema + Send> Input for Json<T> {
    fn describe(operation: &mut Operation<'_>) {
        let schema = operation.schema::<T>();
        operation.takes(JSON, schema, true);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        read_json(&json_body(asked, received).await?).map(Self)
    }
}

/// An optional JSON body.
pub struct OptionalJson<T>(pub T);

impl<T: DeserializeOwned + JsonSchema + Default + Send> Input for OptionalJson<T> {
    fn describe(operation: &mut Operation<'_>) {
        let schema = operation.schema::<T>();
        operation.takes(JSON, schema, false);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        let bytes = whole(received.body(), asked.body_bytes_max()).await?;
        match bytes.is_empty() {
            true => Ok(Self(T::default())),
            false => check_json(&received.headers).and_then(|()| read_json(&bytes)).map(Self),
        }
    }
}

/// Why something is done.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Reason {
    /// For people.
    pub reason: Option<String>,
}

/// The bytes of a body that is declared as JSON.
pub async fn json_body(asked: &RequestContext, received: &mut Received) -> Answer<Bytes> {
    check_json(&received.headers)?;
    whole(received.body(), asked.body_bytes_max()).await
}

/// Parses a JSON body.
pub fn read_json<T: DeserializeOwned>(bytes: &[u8]) -> Answer<T> {
    let text = utf8(1, bytes).map_err(|error| Problem::invalid(format!("read the body: {}", error.cause)))?;
    serde_json::from_str(&text).map_err(|error| Problem::misread("read the body", &error.to_string()))
}

fn check_json(headers: &HeaderMap) -> Answer<()> {
    match media_type(headers) {
        None => Ok(()),
        Some(said) if said == JSON || said.ends_with("+json") => Ok(()),
        Some(said) => {
            let message = format!("the body is said to be {said}, and JSON is read here");
            let problem = Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "unsupported_media_type", message);
            Err(problem.hint("Send the header Content-Type: application/json"))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde::de::IgnoredAny;

    use super::read_json;

    #[test]
    fn what_is_not_utf8_is_no_json_though_nobody_looks_at_it() {
        assert!(read_json::<IgnoredAny>(b"\"\xff\"").is_err());
        assert!(read_json::<IgnoredAny>("\u{feff}\"\u{ff}\"".as_bytes()).is_ok());
    }
}
