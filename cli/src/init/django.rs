//! `quorla init django`: the files that run an existing Django project on a cluster. They define its worker, its web server and its
//! migration.

use std::fs;
use std::path::Path;

use super::{IGNORE, PYPROJECT, SERVICE};
use crate::fault::Fault;

/// Stands for the project's package in the templates.
const PACKAGE: &str = "mysite";

/// Paths and their content.
const TEMPLATES: &[(&str, &str)] = &[
    (SERVICE, include_str!("django/service.toml")),
    ("web.toml", include_str!("django/web.toml")),
    ("migrate.toml", include_str!("django/migrate.toml")),
    (PYPROJECT, include_str!("django/pyproject.toml")),
    ("start.sh", include_str!("python/start.sh")),
    (IGNORE, concat!(include_str!("python/quorlaignore"), "*.sqlite3\n")),
];

/// What the project's owner must add. Settings are a program, which this command can't edit safely.
pub(super) const SETTINGS: &str = r#"Add this to the settings, and let DATABASES name a server, since each instance has its own copy of the files:
  INSTALLED_APPS += ["quorla.django"]
  TASKS = {"default": {"BACKEND": "quorla.django.Backend"}}"#;

/// Returns the name of the package beside `manage.py` that has the project's `wsgi.py`.
pub(super) fn package(directory: &Path) -> Result<String, Fault> {
    let lacks = |what: &str| {
        Fault::usage(format!("find a Django project in {}: it has no {what}", directory.display()))
            .hint("Name the directory that has manage.py. `django-admin startproject mysite .` writes a new project.")
    };
    if !directory.join("manage.py").is_file() {
        return Err(lacks("manage.py"));
    }
    let entries =
        fs::read_dir(directory).map_err(|error| Fault::other(format!("read {}", directory.display()), error))?;
    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let is_identifier = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let packages = names.filter(|name| is_identifier(name) && directory.join(name).join("wsgi.py").is_file());
    packages.min().ok_or_else(|| lacks("package with a wsgi.py"))
}

pub(super) fn files(package: &str) -> Vec<(&'static str, String)> {
    TEMPLATES.iter().map(|(path, text)| (*path, text.replace(PACKAGE, package))).collect()
}

/// Commands, each with its purpose.
pub(super) fn next_steps(package: &str, has_own_manifest: bool) -> Vec<(String, &'static str)> {
    let missing = if has_own_manifest { "gunicorn" } else { "-r requirements.txt" };
    vec![
        (format!("uv add {missing}"), "add the packages that nodes lack"),
        ("quorla dev".to_owned(), "start a cluster, in another terminal"),
        ("quorla apply migrate.toml".to_owned(), "send the migrations"),
        (format!("quorla definition run {package}-migrate --wait"), "migrate the database"),
        (format!("quorla apply {SERVICE} web.toml --wait"), "deploy the worker and the web server"),
        (format!("quorla service info {package}-web"), "show the address of the site"),
    ]
}
