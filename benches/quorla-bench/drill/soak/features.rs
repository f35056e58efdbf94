//! The part of the load that must be set up first: files, a service behind the gateway, teams and models.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use quorla_cli::local::{LocalCluster, NodeProcess};
use quorla_client::{
    Client, Definition, Files, FilesNameChange, JobId, JobRequest, JobState, Options, Profile, TeamSettings, Token,
    TokenRole,
};
use quorla_commands::fault::Fault;
use quorla_commands::token::terms_of;
use quorla_definitions::read_definition;
use quorla_http_client::{ProxyUse, client_builder};
use serde_json::{Value, json};

use super::load::{Kind, must_be, words};
use super::servers::Provider;

/// The name of the service, of the file set, and of the permanent team.
const NAME: &str = "soak";
const PASSING_TEAM: &str = "passing";
const FILE_BYTES: usize = 64 * 1_024;

pub(super) const KINDS: &[Kind<Features>] = &[
    ("files", Duration::from_secs(2), |features| Box::pin(features.files())),
    ("requests to a service", Duration::from_millis(100), |features| Box::pin(features.service_request())),
    ("updates of a service", Duration::from_secs(20), |features| Box::pin(features.service_update())),
    ("jobs of a team", Duration::from_millis(500), |features| Box::pin(short_job(&features.member))),
    ("new teams", Duration::from_secs(20), |features| Box::pin(features.passing_team())),
    ("requests to a model", Duration::from_millis(500), |features| Box::pin(features.model_request(false))),
    ("streams of a model", Duration::from_millis(500), |features| Box::pin(features.model_request(true))),
];

/// What these kinds of work share.
pub(super) struct Features {
    admin: Client,
    /// A client of the permanent team, and its token.
    member: Client,
    member_token: Token,
    /// A token of the team `default`, which has the service.
    service_token: Token,
    http: reqwest::Client,
    /// The URLs of the HTTP ports, and of the gateways. Requests go to all nodes in turn.
    apis: Vec<String>,
    gateways: Vec<String>,
    directory: PathBuf,
    /// Makes the content of each round new.
    count: AtomicUsize,
    _provider: Provider,
}

impl Features {
    /// Creates the team, the models and the service, and waits until the service is ready.
    pub(super) async fn set_up(cluster: &LocalCluster) -> Result<Self, Fault> {
        let failed = |why: String| Fault::other("set up the load", why);
        let admin = cluster.client().await?;
        let (member, member_token) = create_team(&admin, NAME).await?;
        let provider = Provider::start().await?;
        let echo = json!({"url": provider.url, "model": "echo", "price": {"input": 1, "output": 1}});
        let models = json!({"name": "models", "models": {"echo": [echo]}, "teams": {NAME: ["echo"]}});
        admin.apply_definition(definition(&models)?, None).await?;
        let program = std::env::current_exe().map_err(|error| Fault::other("find this program", error))?;
        let service = json!({
            "name": NAME, "command": [program.to_string_lossy(), "echo-server"], "instances": 2,
            "health": {"path": "/"}, "route": {"path": "/"}, "update": {"watch": "1s"},
        });
        let applied = admin.apply_definition(definition(&service)?, None).await?;
        succeeds(&admin, applied.update).await.map_err(failed)?;
        let directory = cluster.directory().join("files-of-the-load");
        std::fs::create_dir_all(&directory).map_err(|error| failed(words(error)))?;
        let nodes = || cluster.nodes().iter().filter_map(NodeProcess::ready);
        Ok(Self {
            service_token: admin.create_token(terms_of(TokenRole::Client, None)).await?.0,
            admin,
            member,
            member_token,
            http: client_builder(ProxyUse::Never).build().map_err(|error| failed(words(error)))?,
            apis: nodes().map(|node| format!("http://{}", node.http)).collect(),
            gateways: nodes().filter_map(|node| node.gateway.clone()).collect(),
            directory,
            count: AtomicUsize::new(0),
            _provider: provider,
        })
    }

    /// Uploads new content, has a job change and save it, and gives the result a name.
    async fn files(&self) -> Result<(), String> {
        let content: String = format!("round {} ", self.next()).chars().cycle().take(FILE_BYTES).collect();
        tokio::fs::write(self.directory.join("in"), &content).await.map_err(words)?;
        let files = self.member.upload(&self.directory).await.map_err(words)?;
        let job = JobRequest::new(["sh", "-c", "tr a-z A-Z < in > out"]).files(files).save("out");
        let ended = self.member.run(job).await.map_err(words)?;
        must_be(ended.state, JobState::Succeeded)?;
        let digest = ended.saved.and_then(|saved| saved.files).ok_or("the job has saved nothing")?;
        self.member.change_files_name(NAME, FilesNameChange::Set(digest), None).await.map_err(words)?;
        let saved = self.member.read_file(&Files { digest }.file("out")).await.map_err(words)?;
        if saved == content.to_uppercase().as_bytes() { Ok(()) } else { Err("the saved file differs".to_owned()) }
    }

    async fn service_request(&self) -> Result<(), String> {
        let number = self.next();
        let gateway = &self.gateways[number % self.gateways.len()];
        let answer = self.post(gateway, &self.service_token, number.to_string()).await?;
        if answer == number.to_string() { Ok(()) } else { Err(format!("the answer to {number} is {answer}")) }
    }

    async fn service_update(&self) -> Result<(), String> {
        succeeds(&self.admin, self.admin.restart_service(NAME, None).await.map_err(words)?.update).await
    }

    async fn passing_team(&self) -> Result<(), String> {
        let (client, _) = create_team(&self.admin, PASSING_TEAM).await.map_err(words)?;
        let ran = short_job(&client).await;
        self.admin.remove_team(PASSING_TEAM, None).await.map_err(words)?;
        ran
    }

    async fn model_request(&self, stream: bool) -> Result<(), String> {
        let number = self.next();
        let api = &self.apis[number % self.apis.len()];
        let prompt = format!("prompt {number}.");
        let request = json!({"model": "echo", "stream": stream, "messages": [{"role": "user", "content": prompt}]});
        let answer = self.post(&format!("{api}/v1/chat/completions"), &self.member_token, request.to_string()).await?;
        let is_whole = !stream || answer.trim_end().ends_with("[DONE]");
        if is_whole && answer.contains(&prompt) { Ok(()) } else { Err(format!("the answer to {prompt} is {answer}")) }
    }

    async fn post(&self, url: &str, token: &Token, body: String) -> Result<String, String> {
        let request = self.http.post(url).bearer_auth(token).header("content-type", "application/json").body(body);
        let response = request.send().await.map_err(words)?;
        let status = response.status();
        let text = response.text().await.map_err(words)?;
        if status.is_success() { Ok(text) } else { Err(format!("{status}: {text}")) }
    }

    fn next(&self) -> usize {
        self.count.fetch_add(1, Ordering::Relaxed)
    }
}

/// Creates a team and a token of it, and connects with that.
async fn create_team(admin: &Client, name: &str) -> Result<(Client, Token), quorla_client::Error> {
    admin.create_team(name, TeamSettings::default(), None).await?;
    let (token, _) = admin.in_team(name).await?.create_token(terms_of(TokenRole::Client, None)).await?;
    Ok((Client::connect(Options::from(&Profile::of_token(token.clone()))).await?, token))
}

fn definition(file: &Value) -> Result<Definition, Fault> {
    let parsed = read_definition(file.to_string().as_bytes(), None);
    parsed.map(|parsed| parsed.definition).map_err(|mistake| Fault::other("set up the load", mistake))
}

async fn short_job(client: &Client) -> Result<(), String> {
    must_be(client.run(JobRequest::new(["true"])).await.map_err(words)?.state, JobState::Succeeded)
}

async fn succeeds(client: &Client, update: Option<JobId>) -> Result<(), String> {
    let ended = client.wait(update.ok_or("no update has begun")?, None).await.map_err(words)?;
    must_be(ended.state, JobState::Succeeded)
}
