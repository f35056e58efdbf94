//! `quorla init`: writes a small project with a durable function or a chat, its service files and a copy of the library, or adds
//! the last two to a Django project. It needs no cluster, and replaces no file. The project names nothing of this machine, so it
//! runs on any node as it is.

mod django;
mod library;

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::limits::SHORT_NAME_BYTES_MAX;
use serde_json::{Map, Value, json};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, printed};

const MANIFEST: &str = "package.json";
const PYPROJECT: &str = "pyproject.toml";
const IGNORE: &str = ".quorlaignore";
const SERVICE: &str = "service.toml";
const PAGE: &str = "page.toml";
/// The line of a service's file that gets the name of the project.
const SAMPLE_NAME: &str = r#"name = "shop""#;
const PAGE_SUFFIX: &str = "-page";

/// Paths and their content.
const PYTHON: &[(&str, &str)] = &[
    ("worker.py", include_str!("init/python/worker.py")),
    ("test_worker.py", include_str!("init/python/test_worker.py")),
    (PYPROJECT, include_str!("init/python/pyproject.toml")),
    (SERVICE, include_str!("init/python/service.toml")),
    ("start.sh", include_str!("init/python/start.sh")),
    (IGNORE, include_str!("init/python/quorlaignore")),
];
const TYPESCRIPT: &[(&str, &str)] = &[
    (MANIFEST, include_str!("init/typescript/package.json")),
    ("tsconfig.json", include_str!("init/typescript/tsconfig.json")),
    ("src/main.ts", include_str!("init/typescript/src/main.ts")),
    ("src/worker.ts", include_str!("init/typescript/src/worker.ts")),
    ("src/worker.test.ts", include_str!("init/typescript/src/worker.test.ts")),
    (SERVICE, include_str!("init/typescript/service.toml")),
    ("start.mjs", include_str!("init/typescript/start.mjs")),
    (IGNORE, include_str!("init/typescript/quorlaignore")),
];
const CHAT: &[(&str, &str)] = &[
    (MANIFEST, include_str!("init/chat/package.json")),
    ("tsconfig.json", include_str!("init/chat/tsconfig.json")),
    ("src/agent.ts", include_str!("init/chat/src/agent.ts")),
    ("src/main.ts", include_str!("init/chat/src/main.ts")),
    ("src/page.tsx", include_str!("init/chat/src/page.tsx")),
    ("src/web.ts", include_str!("init/chat/src/web.ts")),
    (SERVICE, include_str!("init/chat/service.toml")),
    (PAGE, include_str!("init/chat/page.toml")),
    ("models.toml", include_str!("init/chat/models.toml")),
    ("start.mjs", include_str!("init/typescript/start.mjs")),
    (IGNORE, include_str!("init/typescript/quorlaignore")),
];

#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  quorla init python\n  quorla init typescript shop\n  quorla init chat support\n  quorla init django\n  \
    rm -r vendor/quorla && quorla init python --library\n\n\
    The project has a copy of the library in vendor/quorla. To run it, nodes need uv for Python and Django, or Node.js with npm \
    for TypeScript and for the chat."
)]
pub(crate) struct Init {
    /// Kind of project: a worker in this language, a chat in the browser, or a Django project that exists
    #[arg(value_enum)]
    kind: ProjectKind,
    /// Directory of the project, after which its services are named; it is created if it does not exist
    #[arg(default_value = ".")]
    directory: PathBuf,
    /// Write only vendor/quorla, for a project that exists
    #[arg(long)]
    library: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum ProjectKind {
    Python,
    Typescript,
    Chat,
    Django,
}

/// A file of the project.
struct PlannedFile {
    path: PathBuf,
    action: Action,
}

enum Action {
    Create(String),
    /// The text includes that of the existing file.
    Extend(String),
    /// The project's own file stays as it is.
    Keep,
}

pub(crate) fn run(arguments: &Init, output: &Output) -> Result<Exit, Fault> {
    let planned = plan_all(arguments)?;
    let vendor = arguments.directory.join(library::DIRECTORY);
    if vendor.symlink_metadata().is_ok() {
        return Err(exists(&vendor, arguments.kind));
    }
    let mut table = Table::pairs();
    let mut paths = Vec::new();
    for file in &planned {
        write(file)?;
        let path = file.path.display().to_string();
        let done = match file.action {
            Action::Create(_) => "created",
            Action::Extend(_) => "extended",
            Action::Keep => "kept",
        };
        table.pair(&path, done);
        paths.push(path);
    }
    for (path, text) in library::files(arguments.kind) {
        write(&PlannedFile { path: vendor.join(path), action: Action::Create(text) })?;
    }
    let vendor = vendor.display().to_string();
    table.pair(&vendor, "created");
    paths.push(vendor);
    let exit = printed(output, &Document { json: json!({ "files": paths }), table, ids: paths }, Exit::OK)?;
    if !output.is_structured() {
        tell_next_steps(arguments, &planned, output)?;
    }
    Ok(exit)
}

fn plan_all(arguments: &Init) -> Result<Vec<PlannedFile>, Fault> {
    let templates: &[(&str, &str)] = match arguments.kind {
        _ if arguments.library => &[],
        ProjectKind::Python => PYTHON,
        ProjectKind::Typescript => TYPESCRIPT,
        ProjectKind::Chat => CHAT,
        ProjectKind::Django => {
            let files = django::files(&django::package(&arguments.directory)?);
            return files
                .iter()
                .map(|(name, text)| plan(arguments.directory.join(name), text, arguments.kind))
                .collect();
        }
    };
    // Two projects whose services have the same name would replace each other.
    let project = project_name(&arguments.directory);
    let planned = templates.iter().map(|(name, text)| {
        let text = match *name {
            SERVICE => text.replacen(SAMPLE_NAME, &format!("name = \"{project}\""), 1),
            PAGE => text.replacen(SAMPLE_NAME, &format!("name = \"{project}{PAGE_SUFFIX}\""), 1),
            _ => (*text).to_owned(),
        };
        plan(arguments.directory.join(name), &text, arguments.kind)
    });
    planned.collect()
}

/// The name of the project's directory, with only such characters as the name of a definition may have.
fn project_name(directory: &Path) -> String {
    let whole = directory.canonicalize().unwrap_or_else(|_| directory.to_owned());
    let name = whole.file_name().unwrap_or_default().to_string_lossy();
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = words.collect::<Vec<_>>().join("-");
    name.truncate(SHORT_NAME_BYTES_MAX - PAGE_SUFFIX.len());
    if name.is_empty() { "worker".to_owned() } else { name }
}

fn plan(path: PathBuf, template: &str, kind: ProjectKind) -> Result<PlannedFile, Fault> {
    let action = match path.symlink_metadata() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Action::Create(template.to_owned()),
        Err(error) => return Err(Fault::other(format!("write {}", path.display()), error)),
        Ok(_) if path.ends_with(PYPROJECT) || path.ends_with(IGNORE) => Action::Keep,
        Ok(found) => match (found.is_file() && path.ends_with(MANIFEST)).then(|| extended(&path, template)).flatten() {
            Some(text) => Action::Extend(text),
            None => return Err(exists(&path, kind)),
        },
    };
    Ok(PlannedFile { path, action })
}

fn exists(path: &Path, kind: ProjectKind) -> Fault {
    let hint = match kind {
        ProjectKind::Django => "Rename or remove it first.",
        _ => "Remove it first, or name a new directory after the kind of project.",
    };
    Fault::usage(format!("write {}: it exists already, so nothing was written", path.display())).hint(hint)
}

/// `npm install` in an empty directory leaves a manifest with nothing but dependencies. Returns the template with those
/// added; `None` for any other file.
fn extended(path: &Path, template: &str) -> Option<String> {
    let text = bounded::read_text(path, SETTINGS_BYTES_MAX).ok()?;
    let existing: Map<String, Value> = serde_json::from_str(&text).ok()?;
    if existing.keys().any(|key| key != "dependencies") {
        return None;
    }
    let mut manifest: Value = serde_json::from_str(template).expect("the template is a JSON object");
    let dependencies = existing.values().filter_map(Value::as_object).flatten();
    for (name, version) in dependencies.filter(|(name, _)| *name != "quorla") {
        // The package with the program is a file of this machine, which nodes and colleagues don't have.
        let is_program = ["quorla-linux-", "quorla-darwin-"].iter().any(|start| name.starts_with(start));
        manifest[if is_program { "optionalDependencies" } else { "dependencies" }][name] = version.clone();
    }
    Some(format!("{manifest:#}\n"))
}

fn write(PlannedFile { path, action }: &PlannedFile) -> Result<(), Fault> {
    let create = |text: &str| {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        File::create_new(path)?.write_all(text.as_bytes())
    };
    let written = match action {
        Action::Create(text) => create(text),
        Action::Extend(text) => fs::write(path, text),
        Action::Keep => Ok(()),
    };
    written.map_err(|error| Fault::other(format!("write {}", path.display()), error))
}

fn tell_next_steps(arguments: &Init, planned: &[PlannedFile], output: &Output) -> Result<(), Fault> {
    let (add_library, test, add) = match arguments.kind {
        ProjectKind::Python | ProjectKind::Django => {
            ("uv add --editable --no-workspace", "uv run pytest", "uv add PACKAGE")
        }
        ProjectKind::Typescript => ("npm install", "npm test", "npm install PACKAGE"),
        ProjectKind::Chat => ("npm install", "npm run check", "npm install PACKAGE"),
    };
    let mut steps = Vec::new();
    let is_own_manifest = |file: &PlannedFile| matches!(file.action, Action::Keep) && file.path.ends_with(PYPROJECT);
    let has_own_manifest = planned.iter().any(is_own_manifest);
    if arguments.library || has_own_manifest {
        steps.push((format!("{add_library} ./{}", library::DIRECTORY), "let the project use this library"));
    }
    if !arguments.library && matches!(arguments.kind, ProjectKind::Django) {
        output.say(django::SETTINGS);
        steps.extend(django::next_steps(&django::package(&arguments.directory)?, has_own_manifest));
    } else if !arguments.library {
        // If npm has installed this program, it is not on the `PATH`.
        let is_from_npm = planned.iter().any(|file| matches!(file.action, Action::Extend(_)));
        let quorla = if is_from_npm { "npx quorla" } else { "quorla" };
        let install = if matches!(arguments.kind, ProjectKind::Python) { "" } else { "npm install && " };
        steps.push((format!("{quorla} dev"), "start a cluster, in another terminal"));
        if matches!(arguments.kind, ProjectKind::Chat) {
            let project = project_name(&arguments.directory);
            steps.extend([
                (format!("{quorla} secret set openai"), "store the key of the provider in models.toml"),
                (format!("{quorla} apply models.toml"), "define the model"),
                (format!("{quorla} apply {SERVICE} page.toml --wait"), "deploy the agent and its page"),
                (format!("{quorla} token create --name ann"), "create the token that the page asks for"),
                (format!("{quorla} service info {project}{PAGE_SUFFIX}"), "show the address of the page"),
                (format!("{install}{test}"), "check the types"),
            ]);
        } else {
            steps.extend([
                (format!("{quorla} apply {SERVICE} --watch"), "deploy the worker, and again at each change"),
                (format!(r#"{quorla} call order '["tea", "cake"]'"#), "call its function, in a third terminal"),
                (format!("{install}{test}"), "run the tests, without a cluster"),
            ]);
        }
        steps.push((add.to_owned(), "add a dependency"));
    }
    let is_here = arguments.directory == Path::new(".");
    let place = if is_here { "this directory".to_owned() } else { arguments.directory.display().to_string() };
    output.say(format!("Next, in {place}:"));
    for (command, purpose) in steps {
        output.say(format!("  {command:<44} # {purpose}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_service_of_a_worker_is_named_after_its_directory() {
        for templates in [PYTHON, TYPESCRIPT, CHAT] {
            assert!(templates.iter().any(|(name, text)| *name == SERVICE && text.contains(SAMPLE_NAME)));
        }
        for (directory, name) in [("new/agent", "agent"), ("new/.My App_2/", "My-App-2"), ("/", "worker")] {
            assert_eq!(project_name(Path::new(directory)), name);
        }
    }
}
