//! The containers in which providers run their own tools (R232).
//!
//! All teams share a provider's account, so an id alone must not open a container. Each id in an answer gets a signature
//! for its owner and its provider, which any node can check. Nothing is stored, and a replay has the same ids.

use quorla_api::ModelProvider;
use serde_json::{Value, json};

use crate::error::ModelError;
use crate::fields::items;
use crate::prompt::Prompt;

/// Stands between the provider's id and its signature.
const MARK: &str = "_quorla";
/// Where Anthropic's answers and events name their container.
const OF_MESSAGE: [&str; 3] = ["/container/id", "/message/container/id", "/delta/container/id"];
/// Where an output item of a response does.
const OF_ITEM: [&str; 2] = ["/container_id", "/environment/container_id"];

/// A secret that all nodes derive for one owner of containers.
pub type ContainerKey = [u8; 16];

/// The containers that one request names, and the key for those that it gets.
pub(crate) struct Containers {
    /// The current key, and then former ones. Empty if the request can neither name nor get a container.
    keys: Vec<ContainerKey>,
    /// The signed ids in the request.
    named: Vec<String>,
}

impl Containers {
    /// Also returns the providers that may get the request: only that of its containers, if it names any.
    pub(crate) fn of<'p>(
        prompt: &Prompt,
        keys: Vec<ContainerKey>,
        providers: &'p [ModelProvider],
    ) -> Result<(Self, &'p [ModelProvider]), ModelError> {
        let mut containers = Self { keys, named: Vec::new() };
        if containers.keys.is_empty() && prompt.size().containers.is_empty() {
            return Ok((containers, providers));
        }
        // Clients also copy an id to places that need no check, such as a citation.
        let body = String::from_utf8_lossy(&prompt.fields().to_json()).into_owned();
        let mut texts: Vec<&str> = body.split('"').filter(|text| text.contains(MARK)).collect();
        texts.sort_unstable();
        texts.dedup();
        for provider in providers {
            let named: Vec<String> =
                texts.iter().filter(|id| containers.is_signed(provider, id)).map(|id| (*id).to_owned()).collect();
            if !named.is_empty() && prompt.size().containers.iter().all(|id| named.contains(id)) {
                containers.named = named;
                return Ok((containers, std::slice::from_ref(provider)));
            }
        }
        if prompt.size().containers.is_empty() {
            return Ok((containers, providers));
        }
        let instead = "Only the job, key or token that got a container from this model can name it. Let the provider make a new one.";
        Err(ModelError::of_state("container", "container", instead))
    }

    /// The body of the request, with the ids that the provider knows.
    pub(crate) fn unsigned(&self, body: Vec<u8>) -> Vec<u8> {
        if self.named.is_empty() {
            return body;
        }
        let plain = |text: String, id: &String| renamed(&text, id, id.rsplit_once(MARK).map_or("", |(plain, _)| plain));
        self.named.iter().fold(String::from_utf8_lossy(&body).into_owned(), plain).into_bytes()
    }

    /// An answer or an event, with signed ids. Only the provider's own fields count: a model can write any id.
    pub(crate) fn signed(&self, provider: &ModelProvider, json: String) -> String {
        let Some(key) = self.keys.first().filter(|_| json.contains("\"container")) else { return json };
        let said: Value = serde_json::from_str(&json).unwrap_or_default();
        let output = items(&said["output"]).iter().chain(items(&said["response"]["output"])).chain([&said["item"]]);
        let of_items = output.flat_map(|item| OF_ITEM.map(|path| item.pointer(path)));
        let ids = of_items.chain(OF_MESSAGE.map(|path| said.pointer(path))).filter_map(|id| id?.as_str());
        ids.filter(|id| !id.is_empty()).fold(json, |json, id| renamed(&json, id, &sign(key, provider, id)))
    }

    fn is_signed(&self, provider: &ModelProvider, id: &str) -> bool {
        let Some((plain, _)) = id.rsplit_once(MARK) else { return false };
        // Hashes are compared in constant time.
        let given = blake3::hash(id.as_bytes());
        self.keys.iter().any(|key| blake3::hash(sign(key, provider, plain).as_bytes()) == given)
    }
}

fn sign(key: &ContainerKey, provider: &ModelProvider, id: &str) -> String {
    let signed = json!([provider.url, provider.model, provider.secret, id]).to_string();
    let signature = blake3::keyed_hash(&blake3::derive_key("quorla container", key), signed.as_bytes()).to_hex();
    format!("{id}{MARK}{}", &signature.as_str()[..24])
}

/// Changes nothing else, so numbers and the order of keys stay as they were written.
fn renamed(json: &str, from: &str, to: &str) -> String {
    json.replace(&format!("\"{from}\""), &format!("\"{to}\""))
}

#[cfg(test)]
mod tests {
    use quorla_api::ModelEndpoint::{self, Compaction, CountTokens, Messages, Responses};

    use super::*;

    const OWN: ContainerKey = [1; 16];
    const OTHER: ContainerKey = [2; 16];

    fn providers() -> [ModelProvider; 2] {
        ["first", "second"].map(|model| ModelProvider { model: model.to_owned(), ..ModelProvider::default() })
    }

    /// The models that may get the request, and its body for them.
    fn sent(endpoint: ModelEndpoint, more: &str, keys: &[ContainerKey]) -> Result<(Vec<String>, String), ModelError> {
        let body = format!(r#"{{"model": "a", "messages": [], "input": [], {more}}}"#);
        let prompt = Prompt::read(endpoint, body.as_bytes())?;
        let providers = providers();
        let (containers, allowed) = Containers::of(&prompt, keys.to_vec(), &providers)?;
        let body = String::from_utf8(containers.unsigned(body.into_bytes())).unwrap();
        Ok((allowed.iter().map(|provider| provider.model.clone()).collect(), body))
    }

    #[test]
    fn only_its_owner_names_a_container_and_only_its_provider_gets_the_request() {
        let id = sign(&OWN, &providers()[1], "c1");
        for (endpoint, more) in [
            (Messages, r#""container": "ID""#),
            (CountTokens, r#""container": {"id": "ID"}"#),
            (Responses, r#""tools": [{"type": "code_interpreter", "container": "ID"}]"#),
            (Responses, r#""tools": [{"type": "shell", "environment": {"container_id": "ID"}}]"#),
            (Compaction, r#""input": [{"type": "code_interpreter_call", "container_id": "ID"}]"#),
            (Responses, r#""input": [{"type": "shell_call", "environment": {"container_id": "ID"}}]"#),
        ] {
            let (models, body) = sent(endpoint, &more.replace("ID", &id), &[OTHER, OWN]).unwrap();
            assert!(models == ["second"] && body.contains(&more.replace("ID", "c1")), "{body}");
            for (id, key) in [(id.as_str(), OTHER), ("c1", OWN), (id.replacen("c1", "c2", 1).as_str(), OWN)] {
                let error = sent(endpoint, &more.replace("ID", id), &[key]).unwrap_err();
                assert_eq!(error.code(), Some("state_at_provider"), "{more}");
            }
        }
        assert_eq!(sent(Messages, r#""system": "a_quorla""#, &[OWN]).unwrap().0.len(), 2);
    }

    #[test]
    fn only_the_providers_own_fields_get_a_signature() {
        let [provider, _] = providers();
        let containers = Containers { keys: vec![OWN], named: Vec::new() };
        for (said, is_signed) in [
            (r#"{"container": {"id": "c1"}}"#, true),
            (r#"{"delta": {"container": {"id": "c1"}}}"#, true),
            (r#"{"item": {"container_id": "c1"}}"#, true),
            (r#"{"response": {"output": [{"container_id": "c1"}, {"container_id": "c1"}]}}"#, true),
            (r#"{"content": [{"input": {"container": {"id": "c1"}}}]}"#, false),
            (r#"{"metadata": {"container_id": "c1"}}"#, false),
        ] {
            let expected = if is_signed { said.replace("c1", &sign(&OWN, &provider, "c1")) } else { said.to_owned() };
            assert_eq!(containers.signed(&provider, said.to_owned()), expected);
        }
    }
}
