//! `quorla team`: creates, shows, changes and removes teams.

mod settings;
mod show;

use clap::{Args, Subcommand};
use quorla_client::{
    ChangeTeam, Client, DEFAULT_TEAM, Error, ErrorCode, Request, TeamChange, TeamRequest, TeamSetting, TeamSettings,
    TeamView, check_team_name,
};

use crate::confirm::confirm_deletion;
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::output::{Document, Output, printed};
use crate::session::{Connected, Session};
use crate::watch::Watch;

use settings::Settings;

pub(crate) const ABOUT: &str = "Everything that a team's token creates belongs to that team, and other teams don't see \
    it. Administrators, operators and viewers without a team see all teams, and choose one with --team. See docs/reference/teams.md.";
const CREATE_EXAMPLES: &str = "Examples:\n  quorla team create search\n  \
    quorla team create ml --share 2 --gpus-max 8 --nodes pool=ml\n  \
    quorla team create agents --sandbox --group eng-agents\n\n\
    Then give it access: quorla token create --team search";
const SET_EXAMPLES: &str = "Examples:\n  quorla team set ml --slots-max 64 --memory-max 256GiB\n  \
    quorla team set ml --gpus-max none --nodes none\n  quorla team set default --sandbox\n\n\
    Settings that you leave out stay as they are. Running jobs continue, also above a new quota.";
const REMOVE_EXAMPLES: &str = "Examples:\n  quorla team remove search --dry-run\n  quorla team remove search\n\n\
    The team must have no live jobs and no definitions. Its tokens, secrets, agents and named files are removed with it.";

#[derive(Debug, Subcommand)]
pub(crate) enum TeamCommand {
    /// Create a team
    #[command(after_help = CREATE_EXAMPLES)]
    Create(Create),
    /// List the teams with their usage and quotas
    #[command(after_help = "Examples:\n  quorla team list\n  quorla team list --watch")]
    List(Watch),
    /// Show the settings and usage of a team
    #[command(after_help = "Examples:\n  quorla team info ml\n  quorla team info -o json")]
    Info {
        /// Name of the team [default: your current team]
        #[arg(value_name = "TEAM")]
        name: Option<String>,
    },
    /// Change the share, quotas, nodes or groups of a team
    #[command(after_help = SET_EXAMPLES)]
    Set(Set),
    /// Remove a team, with its tokens and secrets
    #[command(after_help = REMOVE_EXAMPLES)]
    Remove(Remove),
}

#[derive(Debug, Args)]
struct TeamChangeFlags {
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Create {
    /// Name of the team: a-z, 0-9, _ and -
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    settings: Settings,
    #[command(flatten)]
    terms: TeamChangeFlags,
}

#[derive(Debug, Args)]
pub(crate) struct Set {
    /// Name of the team
    #[arg(value_name = "TEAM")]
    name: String,
    #[command(flatten)]
    settings: Settings,
    #[command(flatten)]
    terms: TeamChangeFlags,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    /// Name of the team
    #[arg(value_name = "TEAM")]
    name: String,
    /// Remove it without asking
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    terms: TeamChangeFlags,
}

pub(crate) async fn run(command: TeamCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let chosen = session.team().map(str::to_owned);
    // These commands name their team themselves, which may not exist yet.
    let session = &session.clone().in_team(None);
    let team = match command {
        TeamCommand::List(watch) => {
            let client = session.connect().await?.client;
            let look = async |output: &Output| {
                let teams = client.teams().await?;
                output.screen()?;
                printed(output, &show::list(&teams), Exit::OK)
            };
            return watch.run(output, look).await;
        }
        TeamCommand::Info { name } => {
            let client = session.connect().await?.client;
            let name = name.or(chosen).or(client.welcome().await?.team);
            client.team(name.as_deref().unwrap_or(DEFAULT_TEAM)).await?
        }
        TeamCommand::Create(arguments) => create(arguments, session, output).await?,
        TeamCommand::Set(arguments) => set(arguments, session, output).await?,
        TeamCommand::Remove(arguments) => return printed(output, &remove(arguments, session, output).await?, Exit::OK),
    };
    printed(output, &show::one(&team), Exit::OK)
}

async fn create(
    Create { name, settings, terms }: Create,
    session: &Session,
    output: &Output,
) -> Result<TeamView, Fault> {
    check_team_name(&name).map_err(Error::from)?;
    let settings = changed(TeamSettings::default(), &settings.changes()?);
    let Connected { client, profile, .. } = session.connect().await?;
    if terms.dry_run {
        let checked = dry_run(&client, &name, TeamChange::Create(Box::default())).await?;
        if client.teams().await?.iter().any(|team| team.name == name) {
            return Err(checked.refusal(ErrorCode::InvalidRequest, "a team has this name already").into());
        }
        output.say(format!("quorla: the team {name} would be created (profile {profile})"));
        return Ok(TeamView {
            name,
            number: 0,
            settings,
            usage: Default::default(),
            running: 0,
            waiting: 0,
            retention: Vec::new(),
        });
    }
    let team = client.create_team(&name, settings, terms.idempotency_key).await?;
    output.say(format!("quorla: the team {name} is created (profile {profile})"));
    output.say(format!("quorla: to give it access: quorla token create --team {name}"));
    Ok(team)
}

async fn set(Set { name, settings, terms }: Set, session: &Session, output: &Output) -> Result<TeamView, Fault> {
    let changes = settings.changes()?;
    if changes.is_empty() {
        return Err(Fault::usage("change a team: no setting is given").hint("See the settings: quorla team set --help"));
    }
    let Connected { client, profile, .. } = session.connect().await?;
    if terms.dry_run {
        dry_run(&client, &name, TeamChange::Set(Vec::new())).await?;
        let team = client.team(&name).await?;
        output.say(format!("quorla: the team {name} would have these settings (profile {profile})"));
        return Ok(TeamView { settings: changed(team.settings, &changes), ..team });
    }
    Ok(client.set_team(&name, changes, terms.idempotency_key).await?)
}

async fn remove(Remove { name, yes, terms }: Remove, session: &Session, output: &Output) -> Result<Document, Fault> {
    let Connected { client, profile, .. } = session.connect().await?;
    let checked = dry_run(&client, &name, TeamChange::Remove).await?;
    let team = match client.team(&name).await {
        // Only the cluster knows whether this key has removed it.
        Err(Error::Refused(body)) if body.code == ErrorCode::NotFound && !terms.dry_run => {
            client.remove_team(&name, terms.idempotency_key).await?;
            output.say(format!("quorla: the team {name} was removed before (profile {profile})"));
            return Ok(show::removed(name));
        }
        team => team?,
    };
    let inside = client.in_team(&name).await?;
    let owned = format!("tokens: {}, secrets: {}", inside.tokens().await?.len(), inside.secrets().await?.len());
    if terms.dry_run || !yes {
        if name == DEFAULT_TEAM {
            return Err(checked.refusal(ErrorCode::InvalidRequest, "the team default can't be removed").into());
        }
        if team.usage.live_jobs > 0 || !inside.definitions(None).await?.definitions.is_empty() {
            return Err(checked.refusal(ErrorCode::InvalidRequest, "it still has live jobs or definitions").into());
        }
        if terms.dry_run {
            output.say(format!("quorla: the team {name} would be removed ({owned}; profile {profile})"));
            return Ok(show::one(&team));
        }
        let question = format!("Remove the team {name} with its agents and files ({owned}; profile {profile})?");
        confirm_deletion(output, "remove a team", &question)?;
    }
    client.remove_team(&name, terms.idempotency_key).await?;
    output.say(format!("quorla: the team {name} is removed ({owned}; profile {profile})"));
    Ok(show::one(&team))
}

async fn dry_run(client: &Client, name: &str, change: TeamChange) -> Result<DryRun, Fault> {
    let change =
        ChangeTeam { request_id: client.draw_request_id(), name: name.to_owned(), change, idempotency_key: None };
    Ok(DryRun::of(client, &Request::Team(TeamRequest::Change(change))).await?)
}

fn changed(mut settings: TeamSettings, changes: &[TeamSetting]) -> TeamSettings {
    changes.iter().for_each(|change| settings.set(change.clone()));
    settings
}
