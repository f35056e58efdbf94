//! `quorla secret`: sets, lists, restricts and removes secrets.

mod value;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorla_client::{SecretChanged, SecretUsers, SecretValue, SecretView, check_secret_name};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::{item, key};
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::{Connected, Session, tell_of_other_teams};

const SET_EXAMPLES: &str = "Examples:\n  quorla secret set db\n  quorla secret set deploy-key --file id_ed25519\n  \
    openssl rand -hex 32 | quorla secret set github\n  quorla job run --secret PGPASSWORD=db --files . -- ./report.sh\n\n\
    The value comes from --file, from standard input, or from a prompt that does not show it. It is never an argument, \
    because other users and the shell's history would see it. If it is a single line, its line break is dropped.";

const RESTRICT_EXAMPLES: &str = "Examples:\n  quorla secret restrict db --allow-definition nightly --allow-token ci\n  \
    quorla secret restrict db --allow-all\n\n\
    The names replace those given before. Everyone may still run a named definition as it is now; only administrators and \
    the named tokens may change it. Administrators can't use the secret themselves unless it names them.";

#[derive(Debug, Subcommand)]
pub(crate) enum SecretCommand {
    /// Create a secret, or replace its value
    #[command(after_help = SET_EXAMPLES)]
    Set(Set),
    /// List the secrets, without their values
    #[command(after_help = "Examples:\n  quorla secret list\n  quorla secret list -o json")]
    List,
    /// Name the definitions and tokens that may use a secret
    #[command(after_help = RESTRICT_EXAMPLES)]
    Restrict(Restrict),
    /// Remove a secret; jobs that name it can no longer start
    #[command(after_help = "Example:\n  quorla secret remove db")]
    Remove(Remove),
}

#[derive(Debug, Args)]
struct SecretSelector {
    /// Name of the secret
    #[arg(value_name = "NAME")]
    name: String,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

#[derive(Debug, Args)]
struct Users {
    /// Let the jobs of this definition use it, and no others that are not named; repeatable
    #[arg(long, value_name = "DEFINITION", value_parser = item)]
    allow_definition: Vec<String>,
    /// Let the jobs of the token with this name or person use it; repeatable
    #[arg(long, value_name = "NAME", value_parser = item)]
    allow_token: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Restrict {
    #[command(flatten)]
    named: SecretSelector,
    #[command(flatten)]
    users: Users,
    /// Let all who may submit jobs use it again
    #[arg(long, conflicts_with = "Users", required_unless_present = "Users")]
    allow_all: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Set {
    #[command(flatten)]
    named: SecretSelector,
    /// Read the value from this file [default: standard input, or a prompt on a terminal]
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Do not replace the value with *** in the output of jobs, and allow it in results
    #[arg(long)]
    no_mask: bool,
    #[command(flatten)]
    users: Users,
    /// Catches a value that is given as an argument, so that the error does not repeat it
    #[arg(hide = true)]
    misplaced: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    #[command(flatten)]
    named: SecretSelector,
    /// Show the secret that would be removed, and change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(command: SecretCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let document = match command {
        SecretCommand::Set(arguments) => set(arguments, session, output).await?,
        SecretCommand::List => {
            let client = session.connect().await?.client;
            tell_of_other_teams(&client, output).await?;
            rows(&client.secrets().await?)
        }
        SecretCommand::Restrict(arguments) => restrict(arguments, session, output).await?,
        SecretCommand::Remove(arguments) => remove(arguments, session, output).await?,
    };
    printed(output, &document, Exit::OK)
}

async fn set(arguments: Set, session: &Session, output: &Output) -> Result<Document, Fault> {
    let Set { named: SecretSelector { name, idempotency_key }, file, no_mask, users, misplaced } = arguments;
    check_name(&name)?;
    if !misplaced.is_empty() {
        return Err(Fault::usage("set a secret: the value can't be an argument, where other users could see it")
            .hint(format!("Run `quorla secret set {name}` and type the value, pipe it in, or use --file.")));
    }
    let Connected { client, profile, .. } = session.connect().await?;
    let value = value::read(&name, file, output).await?;
    let allow = Some(SecretUsers::from(users)).filter(|users| !users.is_empty());
    let changed = client.put_secret(&name, &value, idempotency_key, no_mask, allow).await?;
    if !no_mask && SecretValue::new(value).is_short() {
        output.say(format!(
            "quorla: warning: the value is short. Steps and calls with this secret fail if their result contains it, \
             even by chance. If it is not confidential: quorla secret set {name} --no-mask"
        ));
    }
    output.say(format!("quorla: the secret {name} is set (profile {profile})"));
    Ok(shown(&changed))
}

async fn restrict(arguments: Restrict, session: &Session, output: &Output) -> Result<Document, Fault> {
    let Restrict { named: SecretSelector { name, idempotency_key }, users, allow_all: _ } = arguments;
    check_name(&name)?;
    let Connected { client, profile, .. } = session.connect().await?;
    let users = SecretUsers::from(users);
    let changed = client.restrict_secret(&name, users.clone(), idempotency_key).await?;
    output.say(format!("quorla: the secret {name} is for {users} (profile {profile})"));
    Ok(shown(&changed))
}

impl From<Users> for SecretUsers {
    fn from(users: Users) -> Self {
        Self { definitions: users.allow_definition, tokens: users.allow_token }
    }
}

async fn remove(arguments: Remove, session: &Session, output: &Output) -> Result<Document, Fault> {
    let Remove { named: SecretSelector { name, idempotency_key }, dry_run } = arguments;
    check_name(&name)?;
    let Connected { client, profile, .. } = session.connect().await?;
    let changed = match dry_run {
        false => client.remove_secret(&name, idempotency_key).await?,
        true => client.check_secret_removal(&name).await?,
    };
    output.say(format!(
        "quorla: the secret {name} {} removed (profile {profile})",
        if dry_run { "would be" } else { "is" }
    ));
    if !changed.used_by.is_empty() {
        output.say(format!("warning: these use it, and fail without it: {}", changed.used_by.join(", ")));
    }
    Ok(shown(&changed))
}

/// Not a parser of the argument, because its errors repeat the text, which may contain a value.
fn check_name(name: &str) -> Result<(), Fault> {
    check_secret_name(name).map_err(|error| Fault::usage(error.message).hint(error.hint.unwrap_or_default()))
}

fn shown(changed: &SecretChanged) -> Document {
    let mut table = Table::pairs();
    table.pair("secret", &changed.name);
    table.pair("version", changed.version);
    Document { json: json(changed), table, ids: vec![changed.name.clone()] }
}

fn rows(secrets: &[SecretView]) -> Document {
    let mut table = Table::new(["NAME", "STATE", "VERSION", "CHANGED", "BY", "FOR"]);
    for secret in secrets {
        let state = match (secret.lost, secret.no_mask) {
            (true, _) => "lost",
            (false, true) => "not masked",
            (false, false) => "ok",
        };
        table.row([
            secret.name.clone(),
            state.to_owned(),
            secret.version.to_string(),
            date(secret.changed_ms),
            secret.by.clone(),
            secret.allow.clone().unwrap_or_default().to_string(),
        ]);
    }
    Document { json: json(&secrets), table, ids: secrets.iter().map(|secret| secret.name.clone()).collect() }
}
