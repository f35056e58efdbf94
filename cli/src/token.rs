//! `quorla token`: manages tokens, which give access without a certificate.

use clap::{Args, Subcommand, ValueEnum};
use quorla_client::words::who;
use quorla_client::{
    Client, DEFAULT_TEAM, RequestRate, Token, TokenLimits, TokenOptions, TokenRole, TokenTerms, TokenView,
};
use quorla_definitions::value::{bytes, span_ms};
use serde_json::json;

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
    /// Revoke a token on every node, and close its connections
    #[command(after_help = "Example:\n  quorla token revoke ci")]
    Revoke(Revoke),
}

#[derive(Debug, Args)]
pub(crate) struct Create {
    /// Name of the token in `token list` [default: its role and some random letters]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// How long the token is valid
    #[arg(long, default_value = "24h", value_parser = span_ms, value_name = "DURATION")]
    expires: u64,
    /// What the token permits
    #[arg(long, value_enum, default_value = "client")]
    role: Role,
    /// Revoke and replace the token that has this name; it can't be the one that you are logged in with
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
}

pub(crate) async fn run(command: TokenCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Connected { client, profile, .. } = session.connect().await?;
    match command {
        TokenCommand::Create(create) => {
            let Create {
                name,
                expires,
                role,
                replace,
                person,
                queues,
                name_prefixes,
                live_jobs_max,
                live_bytes_max,
                files_bytes_max,
                rate,
                inputs,
            } = create;
            let limits = TokenLimits { queues, name_prefixes, live_jobs_max, live_bytes_max, files_bytes_max, rate };
            let role = match role {
                Role::Client => TokenRole::Client,
                Role::Worker => TokenRole::Worker,
                Role::Admin => TokenRole::Admin,
                Role::Viewer => TokenRole::Viewer,
                Role::Operator => TokenRole::Operator,
            };
            let terms = TokenTerms { name, replaces: replace, ..terms_of(role, Some(expires)) };
            // Requested first: after the token is created, nothing may fail before it is shown.
            let cluster = client.welcome().await?.cluster_id;
            let before = if replace { client.tokens().await? } else { Vec::new() };
            let (token, view) = client.create_token_with(terms, TokenOptions { person, limits, inputs }).await?;
            if let Some(warning) = replacement_warning(&before, &view) {
                output.say(format!("warning: {warning}"));
            }
            let made = TokenToPrint { token, view, cluster, profile: Some(profile) };
            print(&made, "its holder logs in with: quorla login TOKEN", output)
        }
        TokenCommand::List => printed(output, &rows(&client.tokens().await?, until), Exit::OK),
        TokenCommand::Revoke(Revoke { name }) => {
            let revoked = client.revoke_token(&name).await?;
            output.say(format!("quorla: the token {name} is revoked"));
            if revoked.role != TokenRole::Node {
                tell_leftovers(&client, &revoked, output).await;
            }
            printed(output, &rows(std::slice::from_ref(&revoked), |_| "revoked".to_owned()), Exit::OK)
        }
    }
}

/// Warns if `--replace` has probably done something else than the user has meant. `before` are the tokens before the change.
fn replacement_warning(before: &[TokenView], new: &TokenView) -> Option<String> {
    let team = |token: &TokenView| token.team.clone().unwrap_or_else(|| DEFAULT_TEAM.to_owned());
    let name = &new.name;
    let mut namesakes = before.iter().filter(|token| token.name == *name);
    if let Some(former) = namesakes.clone().find(|token| team(token) == team(new)) {
        let dropped = not_copied(former, new)?;
        return Some(format!("--replace copies no settings, and the old token had {dropped}"));
    }
    let other = team(namesakes.next()?);
    Some(format!(
        "no token was replaced, and the token {name} of the team {other} stays valid; to replace it, add --team {other}"
    ))
}

/// The settings of a replaced token that its successor lacks, in words.
fn not_copied(former: &TokenView, new: &TokenView) -> Option<String> {
    let has_lost_limits = !former.limits.is_empty() && former.limits != new.limits;
    let settings = [
        (former.role != new.role).then(|| format!("the role {}", former.role)),
        former.team.as_ref().filter(|_| former.team != new.team).map(|team| format!("--team {team}")),
        former.person.as_ref().filter(|_| former.person != new.person).map(|person| format!("--person {person}")),
        (former.inputs && !new.inputs).then(|| "--inputs".to_owned()),
        has_lost_limits.then(|| format!("the limits {}", former.limits)),
    ];
    let dropped: Vec<String> = settings.into_iter().flatten().collect();
    (!dropped.is_empty()).then(|| dropped.join(", "))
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
    output.say("quorla: its jobs and definitions keep running; see docs/reference/access.md#offboard-a-person");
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
