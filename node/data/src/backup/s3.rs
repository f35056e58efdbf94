//! Buckets of S3 and compatible stores. Owns which environment variables are their settings, how "not implemented" is told
//! from all other errors, and how archived objects are recognised.

use std::ffi::{OsStr, OsString};

use async_trait::async_trait;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService, ReqwestConnector,
};
use object_store::{ClientConfigKey, ClientOptions};
use thiserror::Error;
use url::Url;

/// How S3 and compatible stores answer an operation or a header that they do not support.
const NOT_IMPLEMENTED: &str = "<Code>NotImplemented</Code>";
/// The size with which an object is listed if it must be thawed before a read. So whatever compares sizes writes it again.
pub(super) const ARCHIVED_BYTES: u64 = 0;
/// The storage classes of such objects. `GLACIER_IR` is read like any other.
const ARCHIVE_CLASSES: [&str; 2] =
    ["<StorageClass>GLACIER</StorageClass>", "<StorageClass>DEEP_ARCHIVE</StorageClass>"];
/// The variable of AWS's own libraries for stores that refuse checksums, and its value for them.
const NO_CHECKSUMS: (&str, &str) = ("AWS_REQUEST_CHECKSUM_CALCULATION", "when_required");
const PROFILE_IS_NOT_READ: &str = "AWS_PROFILE is set, but the files in ~/.aws are not read; unset it to use the role of \
    this machine, or set AWS_REGION and export the profile's keys: eval \"$(aws configure export-credentials --format env)\"";

/// The store answered that it does not support the request.
#[derive(Debug, Error)]
#[error("the store does not implement this: {answer}")]
pub(super) struct NotImplemented {
    answer: String,
}

/// Opens the bucket that an address names, with the variables `AWS_*` as its settings. Sends nothing.
///
/// # Errors
/// Why a setting is invalid.
pub(super) fn open(
    address: &Url,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<AmazonS3, String> {
    // Not every compatible store has bulk deletes, and objects are only removed one at a time.
    let mut builder = AmazonS3Builder::new().with_url(address.as_str()).with_disable_bulk_delete(true);
    let mut sends_checksums = true;
    let mut allows_http = true;
    let mut names_profile = false;
    for (name, value) in environment {
        sends_checksums &= !(name == NO_CHECKSUMS.0 && value.eq_ignore_ascii_case(NO_CHECKSUMS.1));
        names_profile |= name == "AWS_PROFILE" && !value.is_empty();
        if name == "AWS_ALLOW_HTTP" {
            allows_http = value
                .to_str()
                .map(str::to_ascii_lowercase)
                .is_none_or(|value| !matches!(&*value, "false" | "0" | "no" | "off" | "n"));
        }
        let Some(key) = setting(&name) else { continue };
        let value = value.into_string().map_err(|_| format!("{} is not UTF-8", name.display()))?;
        builder = builder.with_config(key, value);
    }
    // A bucket with Object Lock takes no object without one.
    if sends_checksums && builder.get_config_value(&AmazonS3ConfigKey::Checksum).is_none() {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    let endpoints = [AmazonS3ConfigKey::S3Endpoint, AmazonS3ConfigKey::Endpoint];
    if let Some(endpoint) = endpoints.iter().find_map(|key| builder.get_config_value(key)) {
        match Url::parse(&endpoint).as_ref().map(Url::scheme) {
            Ok("https") => {}
            Ok("http") if allows_http => {
                builder = builder.with_config(AmazonS3ConfigKey::Client(ClientConfigKey::AllowHttp), "true");
            }
            Ok("http") => return Err("the endpoint begins with http://, and AWS_ALLOW_HTTP forbids that".to_owned()),
            _ => return Err("AWS_ENDPOINT must be a URL that begins with https:// or http://".to_owned()),
        }
    }
    // As in AWS's own tools, keys in the environment come before a profile. The role of the machine does not.
    if names_profile && builder.get_config_value(&AmazonS3ConfigKey::AccessKeyId).is_none() {
        return Err(PROFILE_IS_NOT_READ.to_owned());
    }
    builder.with_http_connector(Connector).build().map_err(|error| error.to_string())
}

/// A page of a listing, with [`ARCHIVED_BYTES`] as the size of archived objects. object_store does not report storage classes.
/// Keys can't contain these tags, because `<` is escaped in them.
fn mark_archived(page: &str) -> String {
    let mark = |object: &str| {
        let (before, rest) = object.split_once("<Size>")?;
        let (_, after) = rest.split_once("</Size>")?;
        Some(format!("{before}<Size>{ARCHIVED_BYTES}</Size>{after}"))
    };
    let objects = page.split_inclusive("</Contents>").map(|object| {
        let is_archived = ARCHIVE_CLASSES.iter().any(|class| object.contains(class));
        is_archived.then(|| mark(object)).flatten().unwrap_or_else(|| object.to_owned())
    });
    objects.collect()
}

/// The setting that an environment variable holds, if any. Names without `AWS_` belong to other programs: many have a
/// `TOKEN`.
fn setting(name: &OsStr) -> Option<AmazonS3ConfigKey> {
    let name = name.to_str()?.to_ascii_lowercase();
    if name.starts_with("aws_") { name.parse().ok() } else { None }
}

/// The default connector, with its clients wrapped in [`Client`].
#[derive(Debug)]
struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        ReqwestConnector::default().connect(options).map(|client| HttpClient::new(Client(client)))
    }
}

/// Turns the answer "not implemented" into [`NotImplemented`]. Otherwise object_store would repeat the request for half
/// a minute, as after every status from 500 on, and return the answer as text. Also marks archived objects in listings.
#[derive(Debug)]
struct Client(HttpClient);

#[async_trait]
impl HttpService for Client {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let is_listing = request.uri().query().is_some_and(|query| query.split('&').any(|pair| pair == "list-type=2"));
        let response = self.0.execute(request).await?;
        let status = response.status().as_u16();
        if is_listing && status == 200 {
            let (head, body) = response.into_parts();
            let page = mark_archived(&String::from_utf8_lossy(&body.bytes().await?));
            return Ok(HttpResponse::from_parts(head, page.into_bytes().into()));
        }
        if !matches!(status, 400 | 501) {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let body = body.bytes().await?;
        let answer = String::from_utf8_lossy(&body);
        if status == 501 || answer.contains(NOT_IMPLEMENTED) {
            let error = NotImplemented { answer: answer.into_owned() };
            return Err(HttpError::new(HttpErrorKind::Unknown, error));
        }
        Ok(HttpResponse::from_parts(head, body.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_is_refused_unless_keys_come_before_it() {
        let address = Url::parse("s3://safe/backups").unwrap();
        let refusal = |variables: &[(&str, &str)]| {
            let all = [("AWS_ENDPOINT", "http://127.0.0.1:1")].into_iter().chain(variables.iter().copied());
            open(&address, all.map(|(name, value)| (OsString::from(name), OsString::from(value)))).err()
        };
        let profile = ("AWS_PROFILE", "work");
        assert_eq!(refusal(&[profile]).as_deref(), Some(PROFILE_IS_NOT_READ));
        assert_eq!(refusal(&[profile, ("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "secret")]), None);
    }
}
