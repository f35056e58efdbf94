//! The copy of a client library in a new project. Nodes install it from there, so it need not be in any registry.

use quorla_client_sources::{LICENSE, Library, PYTHON, TYPESCRIPT};
use serde_json::{Map, Value, json};
use toml::Table;

use super::ProjectKind;

/// Where a project has the library.
pub(super) const DIRECTORY: &str = "vendor/quorla";

/// uv has this backend built in. So it installs the library within milliseconds, and downloads nothing for that.
const PYTHON_BUILD: &str = "[build-system]\nrequires = [\"uv_build>=0.7,<1\"]\nbuild-backend = \"uv_build\"\n";
/// The extras of the Python library that only its own tests need.
const PYTHON_TEST_EXTRAS: [&str; 2] = ["test", "api"];

/// npm links a command only if its file exists, and the library is compiled later.
const NPM_COMMAND: &str = "#!/usr/bin/env node\nimport \"./dist/node/command.js\";\n";

/// Paths within [`DIRECTORY`], and their content. The schema of definition files is among them, so that it is renewed with the library.
pub(super) fn files(kind: ProjectKind) -> Vec<(&'static str, String)> {
    let (library, mut files) = match kind {
        ProjectKind::Python | ProjectKind::Django => (&PYTHON, vec![("pyproject.toml", python_manifest(&PYTHON))]),
        ProjectKind::Typescript | ProjectKind::Chat => {
            (&TYPESCRIPT, vec![("package.json", npm_manifest(&TYPESCRIPT)), ("command.js", NPM_COMMAND.to_owned())])
        }
    };
    files.push(("LICENSE", LICENSE.to_owned()));
    files.push(("definition.schema.json", format!("{:#}\n", quorla_definitions::schema())));
    files.extend(library.sources.iter().map(|(path, text)| (*path, (*text).to_owned())));
    files
}

fn python_manifest(library: &Library) -> String {
    let mut manifest: Table = library.manifest.parse().expect("the library's manifest is TOML");
    manifest.retain(|key, _| key == "project");
    let project = manifest["project"].as_table_mut().expect("the project is a table");
    project.retain(|key, _| !["dynamic", "readme"].contains(&key));
    project.insert("version".to_owned(), env!("CARGO_PKG_VERSION").into());
    if let Some(extras) = project.get_mut("optional-dependencies").and_then(toml::Value::as_table_mut) {
        extras.retain(|extra, _| !PYTHON_TEST_EXTRAS.contains(&extra));
    }
    format!("{PYTHON_BUILD}\n{manifest}")
}

fn npm_manifest(library: &Library) -> String {
    let mut manifest: Map<String, Value> = serde_json::from_str(library.manifest).expect("the manifest is an object");
    manifest.retain(|key, _| !["devDependencies", "files", "scripts"].contains(&key.as_str()));
    manifest.insert("bin".to_owned(), json!({"quorla": "command.js"}));
    format!("{:#}\n", Value::Object(manifest))
}
