//! `quorla token`: manages tokens, which give access without a certificate.

use std::io::IsTerminal as _;

use clap::{Args, Subcommand, ValueEnum};
use quorla_client::words::who;
use quorla_client::{
    Client, DEFAULT_TEAM, RequestRate, Token, TokenLimits, TokenOptions, TokenRole, TokenTerms, TokenView, TokenWork,
    WorkNames,
};
use quorla_definitions::value::{bytes, span_ms};
use serde_json::json;

use crate::confirm::confirm;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::number::between;
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::{Connected, Session};

const CREATE_EXAMPLES: &str = "Examples:\n  quorla token create --name ci --expires 30d\n  \
    quorla token create --role admin --expires 8h\n  quorla token create --name resizer --role worker --expires 90d\n  \
    quorla token create --name nightly --queue a --name-prefix a- --live-jobs-max 1000\n  \
    quorla token create --name support --role viewer --inputs\n  \
    quorla token create --name app --rate 1000/min\n  quorla token create --team search --role admin\n  quorla token create --name ci --replace\n\n\
    Use the token with `quorla login TOKEN`, or in the environment variable QUORLA_TOKEN. It is shown once: the \
    cluster stores only a digest of it. Tokens of administrators also expire after 24 hours, unless --expires says \
    otherwise; when none is left, `quorla cluster reset-admin-token` creates one.";

const REVOKE_EXAMPLES: &str = "Examples:\n  quorla token revoke ci\n  quorla token revoke carl --dry-run\n  \
    quorla token revoke carl --transfer-to ops\n\n\
    The token's jobs can no longer make requests or get secrets, and its schedules, events and webhooks start nothing. Its \
    services keep serving. --transfer-to also works after the revocation. NAME includes the expired and replaced tokens of \
    that name or person.";

const LIFE_MS_DEFAULT: u64 = 24 * 60 * 60 * 1000;
/// Maximum number of tokens that a message names.
const NAMED_MAX: usize = 10;

#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token that gives a user or a program access
    #[command(after_help = CREATE_EXAMPLES)]
    Create(Create),
    /// List the tokens with their role, their expiry, their holder and their limits
    #[command(after_help = "Examples:\n  quorla token list\n  quorla token list -o json")]
    List,
    /// Revoke a token, end the rights of its jobs, and pause its schedules
    #[command(after_help = REVOKE_EXAMPLES)]
    Revoke(Revoke),
}

#[derive(Debug, Args)]
pub(crate) struct Create {
    /// Name of the token in `token list` [default: its role and some random letters]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// How long the token is valid [default: 24h]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    expires: Option<u64>,
    /// What the token permits [default: client]
    #[arg(long, value_enum)]
    role: Option<Role>,
    /// Revoke the token that has this name, and copy its settings, except those that you give
    #[arg(long, requires = "name")]
    replace: bool,
    /// Person who holds the token, such as an e-mail address; shown instead of the token's name
    #[arg(long, value_name = "PERSON")]
    person: Option<String>,
    /// Let the token read and search the inputs, such as prompts, of all jobs that it can see; by default only those of
    /// its own jobs
    #[arg(long)]
    inputs: bool,
    /// Let the token submit and change only jobs in this queue; repeatable
    #[arg(long = "queue", value_name = "QUEUE", value_parser = crate::flag::item)]
    queues: Vec<String>,
    /// Let the token submit and change only jobs whose names begin with this text; repeatable
    #[arg(long = "name-prefix", value_name = "TEXT", value_parser = crate::flag::item)]
    name_prefixes: Vec<String>,
    /// Maximum number of the token's jobs and tasks that have not ended
    #[arg(long, value_name = "N", value_parser = between(1, u64::MAX))]
    live_jobs_max: Option<u64>,
    /// Maximum cluster storage that the token's unfinished jobs may use, such as 64MiB
    #[arg(long, value_name = "SIZE", value_parser = bytes)]
    live_bytes_max: Option<u64>,
    /// Maximum size of the files that the token uploads or its jobs save, such as 10GiB
    #[arg(long, value_name = "SIZE", value_parser = bytes)]
    files_bytes_max: Option<u64>,
    /// Rate limit for the token's requests to the API and the gateways, across all nodes, such as 1000/min
    #[arg(long, value_name = "RATE")]
    rate: Option<RequestRate>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Role {
    /// View everything except secrets, and change nothing
    Viewer,
    /// Manage jobs, arrays and queues, and view nodes
    Client,
    /// Client permissions; also run functions as a worker, which sees the input of all callers
    Worker,
    /// Client and viewer permissions; also drain and label nodes, and transfer leadership
    Operator,
    /// Everything; with --team, manage the secrets, tokens and budgets of that team
    Admin,
}

#[derive(Debug, Args)]
pub(crate) struct Revoke {
    /// Name of the token
    #[arg(value_name = "NAME")]
    name: String,
    /// Hand its jobs, definitions and services to this token, and stop nothing
    #[arg(long, value_name = "TOKEN")]
    transfer_to: Option<String>,
    /// Only show its jobs, definitions and services
    #[arg(long)]
    dry_run: bool,
    /// Do not ask before its work is stopped
    #[arg(short, long)]
    yes: bool,
}

pub(crate) async fn run(command: TokenCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Connected { client, profile, .. } = session.connect().await?;
    match command {
        TokenCommand::Create(create) => {
            // Requested first: after the token is created, nothing may fail before it is shown.
            let welcome = client.welcome().await?;
            let former = match create.name.as_deref().filter(|_| create.replace) {
                Some(name) => Some(to_replace(client.tokens().await?, name, welcome.team.as_deref())?),
                None => None,
            };
            let (terms, options) = create.settings(former);
            let (token, view) = client.create_token_with(terms, options).await?;
            let cluster = welcome.cluster_id;
            let made = TokenToPrint { token, view, cluster, profile: Some(profile) };
            print(&made, "its holder logs in with: quorla login TOKEN", output)
        }
        TokenCommand::List => printed(output, &rows(&client.tokens().await?, until), Exit::OK),
        TokenCommand::Revoke(arguments) => revoke(arguments, &client, output).await,
    }
}

/// Only a person at a terminal is asked: a script that revokes a token must not fail because that token has work.
async fn revoke(arguments: Revoke, client: &Client, output: &Output) -> Result<Exit, Fault> {
    let Revoke { name, transfer_to, dry_run, yes } = arguments;
    let to = transfer_to.as_deref();
    let work = client.token_work(&name, to).await;
    if dry_run {
        let work = work?;
        tell_work(&work, &name, to, output);
        output.say(format!("quorla: the token {name} would be revoked"));
        return printed(output, &Document { json: json(&work), table: Table::pairs(), ids: vec![name] }, Exit::OK);
    }
    work.iter().for_each(|work| tell_work(work, &name, to, output));
    let stops =
        to.is_none() && work.as_ref().is_ok_and(|work| work.is_revocable && work.jobs.count + work.triggers.count > 0);
    if stops
        && !yes
        && std::io::stdin().is_terminal()
        && !confirm(output, &format!("quorla: revoke the token {name}?"))?
    {
        return Err(Fault::new(
            Exit::OTHER,
            "not_confirmed",
            "revoke a token: it was not confirmed; the token stays valid",
        ));
    }
    let revoked = match to {
        Some(to) => client.transfer_token(&name, to).await?,
        None => client.revoke_token(&name).await?,
    };
    output.say(format!("quorla: the token {name} is revoked"));
    // A node of an older release can't list the work. That must not keep a token valid.
    if let Err(error) = work {
        output
            .say(format!("warning: its jobs and definitions could not be listed, and may keep their rights: {error}"));
    }
    if stops {
        output.say(format!("quorla: to let its work continue: quorla token revoke {name} --transfer-to TOKEN"));
    }
    if revoked.role != TokenRole::Node {
        tell_leftovers(client, &revoked, output).await;
    }
    printed(output, &rows(std::slice::from_ref(&revoked), |_| "revoked".to_owned()), Exit::OK)
}

/// Says what a revocation does to the jobs, definitions and services of a token.
fn tell_work(work: &TokenWork, name: &str, transfer_to: Option<&str>, output: &Output) {
    let kinds = [
        ("jobs", &work.jobs, "will lose their tokens and get no secrets"),
        ("definitions", &work.triggers, "will be paused"),
        ("services", &work.services, "keep serving, but the jobs that they submit get no tokens or secrets"),
    ];
    for (kind, WorkNames { count, names }, stopped) in kinds.into_iter().filter(|(_, all, _)| all.count > 0) {
        let effect = match transfer_to {
            Some(to) => format!("will go to {to}"),
            None if work.is_revocable => stopped.to_owned(),
            None => "keep running, because `quorla cluster upgrade finish` has not been run".to_owned(),
        };
        let more = Some(count.saturating_sub(names.len() as u64)).filter(|more| *more > 0);
        let more = more.map_or_default(|more| format!(" and {more} more"));
        output.say(format!("quorla: these {kind} of {name} {effect}: {}{more}", names.join(", ")));
    }
}

impl Create {
    /// The settings of the new token: those of the flags, else those of the token that it replaces, else the defaults.
    fn settings(self, former: Option<TokenView>) -> (TokenTerms, TokenOptions) {
        let former_life_ms = former.as_ref().and_then(|it| Some(it.until_ms?.saturating_sub(it.since_ms)));
        let life_ms = self.expires.or(former_life_ms).unwrap_or(LIFE_MS_DEFAULT);
        let role = self.role.map(TokenRole::from).or(former.as_ref().map(|it| it.role)).unwrap_or(TokenRole::Client);
        let (person, inputs, old) = former.map_or_default(|it| (it.person, it.inputs, it.limits));
        let given_or = |given: Vec<String>, old| if given.is_empty() { old } else { given };
        let limits = TokenLimits {
            queues: given_or(self.queues, old.queues),
            name_prefixes: given_or(self.name_prefixes, old.name_prefixes),
            live_jobs_max: self.live_jobs_max.or(old.live_jobs_max),
            live_bytes_max: self.live_bytes_max.or(old.live_bytes_max),
            files_bytes_max: self.files_bytes_max.or(old.files_bytes_max),
            rate: self.rate.or(old.rate),
        };
        let terms = TokenTerms { name: self.name, role, life_ms: Some(life_ms), replaces: self.replace };
        (terms, TokenOptions { person: self.person.or(person), limits, inputs: self.inputs || inputs })
    }
}

impl From<Role> for TokenRole {
    fn from(role: Role) -> Self {
        match role {
            Role::Client => Self::Client,
            Role::Worker => Self::Worker,
            Role::Admin => Self::Admin,
            Role::Viewer => Self::Viewer,
            Role::Operator => Self::Operator,
        }
    }
}

/// The token with this name in the current team. Without one, `--replace` would leave valid what the user wants to revoke.
fn to_replace(tokens: Vec<TokenView>, name: &str, team: Option<&str>) -> Result<TokenView, Fault> {
    let team = team.unwrap_or(DEFAULT_TEAM);
    let mut hint = "Check the name with `quorla token list`. To create a new token, leave out --replace.".to_owned();
    for token in tokens.into_iter().filter(|token| token.name == name) {
        let own = token.team.as_deref().unwrap_or(DEFAULT_TEAM);
        if own == team {
            return Ok(token);
        }
        hint = format!("The team {own} has a token with this name. To replace that one, add --team {own}");
    }
    let message = format!("replace the token {name}: the team {team} has no token with this name");
    Err(Fault::new(Exit::NOT_FOUND, "not_found", message).hint(hint))
}

/// Says which access the holder of a revoked token may still have. The revocation is done, so nothing here fails the command.
async fn tell_leftovers(client: &Client, revoked: &TokenView, output: &Output) {
    let holder = revoked.person.as_ref().unwrap_or(&revoked.name);
    match client.tokens().await {
        Ok(tokens) => {
            let is_related =
                |token: &&TokenView| token.person.as_ref() == Some(holder) || token.by_name.as_ref() == Some(holder);
            let names: Vec<&str> = tokens.iter().filter(is_related).map(|token| token.name.as_str()).collect();
            if !names.is_empty() {
                let named = names[..names.len().min(NAMED_MAX)].join(", ");
                let more = if names.len() > NAMED_MAX { " and more" } else { "" };
                output.say(format!("warning: tokens that {holder} holds or has created stay valid: {named}{more}"));
            }
        }
        Err(error) => output.say(format!("warning: other tokens of {holder} may stay valid: {error}")),
    }
}

/// The default settings of a token with this role.
pub const fn terms_of(role: TokenRole, life_ms: Option<u64>) -> TokenTerms {
    TokenTerms { name: None, role, life_ms, replaces: false }
}

/// A new token.
pub struct TokenToPrint {
    /// The token, with its secret.
    pub token: Token,
    /// Its name, role and expiry.
    pub view: TokenView,
    /// The id of the cluster that it gives access to.
    pub cluster: String,
    /// The profile that the command used.
    pub profile: Option<String>,
}

/// Prints only the token on stdout, so that scripts can store it. Explanations go to stderr.
pub fn print(made: &TokenToPrint, next: &str, output: &Output) -> Result<Exit, Fault> {
    let TokenToPrint { token, view, cluster, profile } = made;
    let text = token.to_string();
    if output.is_structured() {
        let json = json!({"token": text, "name": view.name, "role": view.role, "until_ms": view.until_ms,
                          "cluster_id": cluster, "team": view.team});
        return printed(output, &Document { json, table: Table::pairs(), ids: vec![text] }, Exit::OK);
    }
    let profile = profile.as_ref().map_or_default(|profile| format!(" (profile {profile})"));
    let team = view.team.as_ref().map_or_default(|team| format!(" of the team {team}"));
    let until = view.until_ms.map_or_default(|until_ms| format!(", valid until {}", date(until_ms)));
    output.say(format!(
        "quorla: the token {}{team} for the cluster {cluster}{profile}{until}; it is not shown again",
        view.name
    ));
    output.line(text)?;
    output.say(format!("quorla: {next}"));
    Ok(Exit::OK)
}

fn until(token: &TokenView) -> String {
    token.until_ms.map_or_else(|| "no end".to_owned(), date)
}

fn rows(tokens: &[TokenView], until: impl Fn(&TokenView) -> String) -> Document {
    let mut table = Table::new(["NAME", "ROLE", "SINCE", "UNTIL", "NODE", "PERSON", "BY", "LIMITS"]);
    for token in tokens {
        table.row([
            token.name.clone(),
            format!("{}{}", token.role, if token.inputs { "+inputs" } else { "" }),
            date(token.since_ms),
            until(token),
            token
                .node
                .clone()
                .or_else(|| token.pool.as_ref().map(ToString::to_string))
                .unwrap_or_else(|| "-".to_owned()),
            token.person.clone().unwrap_or_else(|| "-".to_owned()),
            token.by_name.as_deref().or(token.by.as_deref()).map_or_else(|| "-".to_owned(), who),
            if token.limits.is_empty() { "-".to_owned() } else { token.limits.to_string() },
        ]);
    }
    if tokens.iter().any(|token| token.team.is_some()) {
        table.column("TEAM", tokens.iter().map(|token| token.team.clone().unwrap_or_else(|| "-".to_owned())));
    }
    Document { json: json(&tokens), table, ids: tokens.iter().map(|token| token.name.clone()).collect() }
}
