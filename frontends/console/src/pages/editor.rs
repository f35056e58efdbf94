//! The editor of definitions: a graph, a form for one step, and the text of the file.
//!
//! The text is the only state, and the browser holds it. Each request brings the text, the fields and one [`Op`], and gets the
//! whole page back. Fields change only their own keys, so keys without a field are never lost.
//!
//! ```text
//! sheet      the text after a request's fields and operation
//! fields     what each field shows, and what it writes
//! panes      the page while it is edited; inspector is its form
//! review     the changes, the conflict with a newer version, and applying
//! ```

mod fields;
mod inspector;
mod panes;
mod review;
mod sheet;

use axum::{
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use quorla_client::{
    Definition, DefinitionReply, DefinitionRequest, DefinitionView, ErrorBody, ErrorCode, ReadLevel, Reply, Request,
    check_short_name, limits::DEFINITION_FILE_BYTES_MAX,
};
use quorla_definitions::{Format, as_file};
use serde::{Deserialize, Serialize};

use crate::{
    layout::Page,
    parts::hidden,
    site::{Fields, compute},
    visit::{READ, Visit, ask},
};

use sheet::Sheet;

pub(crate) const PATH: &str = "/console/editor";
pub(crate) const SCRIPT: &str = "/console/editor.js";
pub(crate) const FILE: &str = "/console/definition.toml";
/// The largest file with every byte percent-encoded, plus room for the fields.
pub(crate) const FORM_BYTES_MAX: usize = 3 * DEFINITION_FILE_BYTES_MAX + (1 << 20);

const NEW: &str = "name = \"pipeline\"\n\n[[steps]]\nname = \"step-1\"\ncommand = [\"sh\", \"-c\", \"echo hello\"]\n";

/// What a button does, after the fields have been written. Its JSON is the value of the button.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Op {
    #[default]
    Check,
    /// Shows the form of a step, or that of the whole definition.
    Select(Option<String>),
    /// Adds a step after this one, or one that starts at once.
    Add(Option<String>),
    /// Adds a step after all others.
    Append,
    Remove(String),
    Connect(String, String),
    Disconnect(String, String),
    /// Takes the text as it is, and ignores the fields. It serves for undo, and for leaving the review.
    Restore,
    /// Rewrites YAML or JSON as TOML.
    Convert,
    Download,
    Review,
    /// Reviews the text against the newest version, in place of the one that was opened.
    Rebase,
    /// Reviews it with the newest content of the images and file sets that it names.
    TakeNewest,
    Apply,
    /// Applies although the review has said that an overlay is dropped, or that a step keeps its own value.
    ApplyAnyway,
}

/// The stored version that the editor was opened with.
#[derive(Clone, Debug, PartialEq, Eq)]
struct OpenedVersion {
    name: String,
    version: u32,
    /// Distinguishes it from the same version number of a definition that was removed and applied again.
    applied_ms: u64,
}

/// The editor with a stored definition, or with a new one.
pub(crate) async fn open(visit: &Visit, query: &Fields) -> Result<Response, ErrorBody> {
    let (opened, text) = match query.text("name") {
        Some(name) => {
            let view = info(visit, name, None, READ).await?;
            (Some(OpenedVersion::of(&view)), text_of(view.definition).await?)
        }
        None => (None, NEW.to_owned()),
    };
    let step = query.owned("step");
    let sheet = compute(move || Sheet::of(text, step)).await;
    Ok(panes::respond(visit, opened.as_ref(), sheet, StatusCode::OK).await)
}

/// Answers the editor's form.
pub(crate) async fn change(visit: &Visit, form: Fields) -> Result<Response, ErrorBody> {
    let invalid = |_| ErrorBody::new(ErrorCode::InvalidRequest, "`op` in this form is not valid");
    let op: Op = form.text("op").map(serde_json::from_str).transpose().map_err(invalid)?.unwrap_or_default();
    let opened = OpenedVersion::read(&form)?;
    let reviewed = review::reviewed_pins(&form)?;
    let clock = visit.clock.clone();
    let asked = op.clone();
    let mut sheet = compute(move || Sheet::edited(&form, asked, &clock)).await;
    match op {
        // A field that could not be written is not in the text yet.
        _ if sheet.has_problems() || sheet.refusal.is_some() => {}
        Op::Download => return Ok(download(&sheet.file_name(), sheet.text)),
        Op::Review | Op::Rebase | Op::TakeNewest | Op::Apply | Op::ApplyAnyway if sheet.checked.is_ok() => {
            return review::respond(visit, opened, sheet, &op, &reviewed).await;
        }
        Op::Review | Op::Rebase | Op::TakeNewest | Op::Apply | Op::ApplyAnyway => {
            sheet.refusal = Some("correct the mistake first".to_owned())
        }
        _ => {}
    }
    Ok(panes::respond(visit, opened.as_ref(), sheet, StatusCode::OK).await)
}

/// The file of a stored definition.
pub(crate) async fn file(visit: &Visit, query: &Fields) -> Result<Response, ErrorBody> {
    let name: String = query.required("name")?;
    let view = info(visit, &name, None, READ).await?;
    let text = text_of(view.definition).await?;
    Ok(download(&file_name(&name, &text), text))
}

/// Whether the person's role may apply definitions.
pub(super) fn may_apply(visit: &Visit) -> bool {
    visit.may(&review::request(visit, Definition::with_steps("", Vec::new()), 0, false, Vec::new()))
}

async fn info(visit: &Visit, name: &str, version: Option<u32>, read: ReadLevel) -> Result<DefinitionView, ErrorBody> {
    let request = Request::Definition(DefinitionRequest::Info { name: name.to_owned(), version, read });
    Ok(ask!(visit, request, Reply::Definition(DefinitionReply::Info(view)) => *view))
}

async fn text_of(definition: Definition) -> Result<String, ErrorBody> {
    compute(move || as_file(&definition)).await.ok_or_else(|| {
        ErrorBody::new(ErrorCode::InvalidRequest, "no file would say exactly what this definition says")
            .hint("Change it with the program that has applied it, so that nothing is lost.")
    })
}

fn file_name(definition: &str, text: &str) -> String {
    let stem = if check_short_name("a definition", definition).is_ok() { definition } else { "definition" };
    format!("{stem}.{}", Format::of_text(text).name().to_ascii_lowercase())
}

fn download(file_name: &str, text: String) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/plain; charset=utf-8".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{file_name}\"")),
    ];
    (headers, text).into_response()
}

/// What the pages of the editor have around their content.
struct Frame<'f> {
    opened: Option<&'f OpenedVersion>,
    title: String,
    selected: Option<&'f str>,
    /// The id of the element that the script focuses after an operation.
    focus: Option<&'f str>,
}

impl Frame<'_> {
    fn respond(self, visit: &Visit, status: StatusCode, content: &Markup) -> Response {
        let main = html! {
            form id="editor" method="post" action=(PATH) data-focus=[self.focus] autocomplete="off" novalidate {
                div id="state" {
                    (hidden("csrf", &visit.csrf()))
                    (hidden("selected", self.selected.unwrap_or_default()))
                    @if let Some(OpenedVersion { name, version, applied_ms }) = self.opened {
                        (hidden("of", name)) (hidden("version", &version.to_string())) (hidden("applied", &applied_ms.to_string()))
                    }
                }
                (content)
            }
            script id="editor-script" type="module" src=(SCRIPT) {}
        };
        Page::new("Definitions", self.title, main).respond(visit, status, None)
    }
}

impl Op {
    fn value(&self) -> String {
        serde_json::to_string(self).expect("an operation has only texts")
    }
}

impl OpenedVersion {
    fn of(view: &DefinitionView) -> Self {
        Self { name: view.summary.name.clone(), version: view.version, applied_ms: view.applied_ms }
    }

    fn read(form: &Fields) -> Result<Option<Self>, ErrorBody> {
        let Some(name) = form.owned("of") else { return Ok(None) };
        Ok(Some(Self { name, version: form.required("version")?, applied_ms: form.required("applied")? }))
    }
}
