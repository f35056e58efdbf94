//! The option `network`: its values, and how users write them.
//!
//! Users write one value, which may be a list of hosts. Stored and sent bytes have that list in a later field, `hosts`,
//! and so do the Rust types, from which these bytes are derived. `one_member` joins the two fields in JSON.

pub(crate) mod one_member;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, SeqAccess, Visitor, value::SeqAccessDeserializer};
use serde::{Deserialize, Deserializer, Serialize};

use super::check::invalid;
use super::program::ProgramOptions;
use super::{AllowedHost, JobRequest};
use crate::limits::ALLOWED_HOSTS_MAX;
use crate::refusal::ErrorBody;

/// The network that a program can use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Network {
    /// That of its node, including the node's loopback addresses. A sandbox has it only through [`JobRequest::network`].
    #[default]
    Host,
    /// Only a loopback interface of its own. The program runs in a sandbox, and can't reach the cluster.
    None,
    /// Its own steps, questions, files and models, and the job's `hosts` through a proxy. The program runs in a sandbox.
    Cluster,
    /// As [`Self::Cluster`], and every public address through the proxy. With `hosts`, which a step may name, only those of them.
    Public,
}

/// A value of `network` as users write it: `host`, `none`, `cluster`, `public`, or hosts with commas between them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NetworkValue {
    /// [`Network::Cluster`] for a list.
    pub network: Network,
    /// The list.
    pub hosts: Vec<AllowedHost>,
}

impl Network {
    /// The values as users write them.
    pub const NAMES: &[(&str, Self)] =
        &[("host", Self::Host), ("none", Self::None), ("cluster", Self::Cluster), ("public", Self::Public)];

    /// Whether the program reaches the cluster and its hosts only through two ports that its node serves (R133).
    #[must_use]
    pub const fn has_proxy(self) -> bool {
        matches!(self, Self::Cluster | Self::Public)
    }

    /// This network with its hosts, as the flag `--network` takes it.
    #[must_use]
    pub fn text(self, hosts: &[AllowedHost]) -> String {
        match hosts {
            [] => self.to_string(),
            _ => hosts.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
        }
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Host => "host",
            Self::None => "none",
            Self::Cluster => "cluster",
            Self::Public => "public",
        })
    }
}

impl JsonSchema for Network {
    fn schema_name() -> Cow<'static, str> {
        "Network".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let name =
            |name: &str, description: &str| json_schema!({"type": "string", "const": name, "description": description});
        let entry = generator.subschema_for::<AllowedHost>();
        json_schema!({
            "description": "The network that a program can use.",
            "oneOf": [
                name("host", "That of its node, including the node's loopback addresses."),
                name("none", "Only a loopback interface of its own. The program can't reach the cluster."),
                name("cluster", "Only its own steps, questions, files and models."),
                name("public", "As `cluster`, and all hosts that are not private, through a proxy of its node."),
                {
                    "type": "array",
                    "items": entry,
                    "maxItems": ALLOWED_HOSTS_MAX,
                    "description": "As `cluster`, and these hosts through a proxy of its node.",
                },
            ],
        })
    }
}

/// R205: generated clients send the defaults of a schema, and `host` would give each of their sandboxes the node's network.
pub(super) fn remove_default(schema: &mut Schema) {
    schema.remove("default");
}

impl FromStr for NetworkValue {
    type Err = ErrorBody;

    fn from_str(text: &str) -> Result<Self, ErrorBody> {
        if let Some((_, network)) = Network::NAMES.iter().find(|(name, _)| *name == text) {
            return Ok(Self { network: *network, hosts: Vec::new() });
        }
        if !text.contains(['.', ':', ',', '*']) {
            let shown = &text[..text.floor_char_boundary(64)];
            let message =
                format!("{shown:?} is no network: use host, none, cluster, public, or hosts such as pypi.org");
            return Err(ErrorBody::new(crate::ErrorCode::InvalidRequest, message));
        }
        Ok(Self { network: Network::Cluster, hosts: text.split(',').map(str::parse).collect::<Result<_, _>>()? })
    }
}

/// Only for formats that describe themselves.
impl<'de> Deserialize<'de> for NetworkValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NameOrList)
    }
}

impl JobRequest {
    /// Runs it in a sandbox that reaches only these hosts, and its own steps, questions, files and models.
    ///
    /// ```
    /// # use quorla_api as quorla_client;
    /// use quorla_client::JobRequest;
    ///
    /// let job = JobRequest::new(["pip", "download", "httpx"]).hosts(["pypi.org".parse()?, "*.pythonhosted.org".parse()?]);
    /// assert!(job.is_sandboxed());
    /// # Ok::<(), quorla_client::ErrorBody>(())
    /// ```
    #[must_use]
    pub fn hosts(mut self, hosts: impl IntoIterator<Item = AllowedHost>) -> Self {
        self.network = Network::Cluster;
        self.hosts.extend(hosts);
        self
    }

    /// Lets a job in a sandbox call this function as a step.
    #[must_use]
    pub fn allow_function(mut self, name: impl Into<String>) -> Self {
        self.allow_functions.push(name.into());
        self
    }
}

impl ProgramOptions {
    /// Whether it reaches all that a program with this network and these hosts does (R79).
    #[must_use]
    pub fn reaches_all_of(&self, network: Network, hosts: &[AllowedHost]) -> bool {
        let are_listed = || hosts.iter().all(|entry| entry.is_within(&self.hosts));
        match (self.network, network) {
            (Network::Host, _) | (_, Network::None) => true,
            (Network::None, _) | (_, Network::Host) => false,
            (Network::Cluster, Network::Cluster) => are_listed(),
            // R208: a list may lead to the private addresses that its node allows.
            (Network::Public, Network::Cluster) => hosts.is_empty(),
            (Network::Public, Network::Public) if self.hosts.is_empty() => true,
            (_, Network::Public) => !hosts.is_empty() && are_listed(),
        }
    }

    /// Checks that a step, with what it has inherited, reaches no more than its job with these options (R79).
    ///
    /// # Errors
    /// `invalid_request`, with what would widen it.
    pub fn check_step(&self, step: &JobRequest) -> Result<(), ErrorBody> {
        let hint = "A step can narrow what its job reaches, never widen it.";
        if self.network.has_proxy() && !self.reaches_all_of(step.network, &step.hosts) {
            let entry = step.hosts.iter().find(|entry| !entry.is_within(&self.hosts));
            let more = entry.map_or_else(|| format!("the network {}", step.network), ToString::to_string);
            let has = self.network.text(&self.hosts);
            return Err(invalid(format!("the step would reach {more}, but its job has the network {has}"), hint));
        }
        match step.allow_functions.iter().find(|name| self.has_limited_token() && !self.allow_functions.contains(name))
        {
            Some(name) => Err(invalid(format!("the step could call the function {name}, but its job can't"), hint)),
            None => Ok(()),
        }
    }
}

struct NameOrList;

impl<'de> Visitor<'de> for NameOrList {
    type Value = NetworkValue;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("\"host\", \"none\", \"cluster\", \"public\" or a list of hosts")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<NetworkValue, E> {
        text.parse().map_err(|error: ErrorBody| E::custom(error.message))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<NetworkValue, A::Error> {
        Ok(NetworkValue { network: Network::Cluster, hosts: Vec::deserialize(SeqAccessDeserializer::new(items))? })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::codec::{decode_body, encode_body};
    use crate::program::Program;
    use crate::{Isolation, JobTerms};

    fn job(network: &str) -> JobRequest {
        let NetworkValue { network, hosts } = network.parse().unwrap();
        JobRequest { network, hosts, ..JobRequest::new(["true"]) }
    }

    #[test]
    fn json_has_one_member_for_the_network_and_its_hosts() {
        for (flag, written) in [
            ("host", json!("host")),
            ("none", json!("none")),
            ("cluster", json!("cluster")),
            ("public", json!("public")),
            ("a.example, *.B.example:8443", json!(["a.example", "*.b.example:8443"])),
        ] {
            let job = job(flag);
            let terms = JobTerms::from(Program::take_from(&mut job.clone()));
            for shown in [json!(job), json!(terms)] {
                assert_eq!((&shown["network"], shown.get("hosts")), (&written, None));
            }
            for given in [written, json!(flag)] {
                let text = json!({"network": given, "command": ["true"]}).to_string();
                assert_eq!(JobRequest::from_json(&text).unwrap(), job);
            }
            assert_eq!(serde_json::from_value::<JobTerms>(json!(terms)).unwrap(), terms);
            assert_eq!(decode_body::<JobRequest>(&encode_body(&job).unwrap()).unwrap(), job);
        }
        assert_eq!(JobRequest::from_json(r#"{"command": ["true"], "network": []}"#).unwrap(), job("cluster"));
    }

    #[test]
    fn json_tells_a_sandbox_on_the_nodes_network_from_one_that_names_none() {
        for (members, isolation) in [
            (r#""sandbox": true"#, Isolation::Untrusted),
            (r#""sandbox": true, "network": "host""#, Isolation::UntrustedOnHost),
            (r#""network": "host", "seccomp": true"#, Isolation::UntrustedOnHost),
            (r#""network": "host", "image": "python:3.12""#, Isolation::Trusted),
        ] {
            let job = JobRequest::from_json(&format!(r#"{{"command": ["true"], {members}}}"#)).unwrap();
            assert_eq!(job.isolation(), isolation, "{members}");
            assert_eq!(serde_json::from_value::<JobRequest>(json!(job)).unwrap(), job);
            assert_eq!(decode_body::<JobRequest>(&encode_body(&job).unwrap()).unwrap(), job);
        }
    }

    #[test]
    fn the_list_of_a_step_below_the_network_public_reaches_only_public_addresses() {
        let public = ProgramOptions::of(&job("public"));
        let mut step = job("a.example");
        public.clone().pass_to_step(&mut step);
        assert_eq!((step.network, public.check_step(&step)), (Network::Public, Ok(())));
        assert!(public.check_step(&job("a.example")).is_err(), "its node may allow private addresses to a list");
        assert!(ProgramOptions::of(&step).check_step(&job("public")).is_err());
    }

    #[test]
    fn a_wrong_network_is_refused_with_what_to_write() {
        for (member, expected) in [
            (r#""network": "bridge""#, "use host, none, cluster, public, or hosts such as"),
            (r#""network": ["cluster", "a.example"]"#, "can't be in a list"),
            (r#""network": true"#, "or a list of hosts"),
            (r#""hosts": ["a.example"]"#, "write them as the value of `network`"),
        ] {
            let told = JobRequest::from_json(&format!(r#"{{"command": ["true"], {member}}}"#)).unwrap_err().told();
            assert!(told.contains(expected), "{told}");
        }
        let many = (0..=ALLOWED_HOSTS_MAX).map(|number| format!("h{number}.example").parse().unwrap());
        for (job, expected) in [
            (job("cluster").hosts(many), "at most"),
            (job("a.example").network(Network::Host), "needs"),
            (job("host").allow_function("f"), "needs"),
            (job("cluster").allow_function("a b"), "not a name of a function"),
        ] {
            let error = job.check().unwrap_err();
            assert!(error.message.contains(expected), "{error}");
        }
    }

    #[test]
    fn a_step_inherits_the_list_or_narrows_it() {
        let requester = job("*.a.example,b.example").allow_function("f");
        for (mut step, expected) in [
            (job("host"), Some(requester.clone())),
            (job("host").sandbox(), Some(job("*.a.example,b.example"))),
            (job("none"), Some(job("none"))),
            (job("cluster").allow_function("f"), Some(job("cluster").allow_function("f"))),
            (job("x.a.example:443"), Some(job("x.a.example:443"))),
            (job("b.example:22"), None),
            (job("a.example"), None),
            (job("public"), None),
            (job("cluster").allow_function("g"), None),
        ] {
            ProgramOptions::of(&requester).pass_to_step(&mut step);
            let checked = ProgramOptions::of(&requester).check_step(&step);
            let expected = expected.map(|job| JobRequest { seccomp: Some(true), ..job.sandbox() });
            assert_eq!(checked.ok().map(|()| step), expected);
        }
    }
}
