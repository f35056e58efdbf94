//! OpenTelemetry's variables, as values of `[traces]`. They replace those of the file.
//!
//! Platforms set them for all programs. So a value that Quorla can't use gets a warning and
//! turns traces off, but never keeps the node from starting.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

use super::problem::{Origin, Problems};
use super::validate::{self, traces::NO_GRPC, traces::PATH};
use super::value::{self, Draft, Raw};

/// Keys, and their variables after `OTEL_`.
const GENERAL: [(&str, &str); 4] = [
    ("traces.service", "SERVICE_NAME"),
    ("traces.resource", "RESOURCE_ATTRIBUTES"),
    ("traces.sampler", "TRACES_SAMPLER"),
    ("traces.ratio", "TRACES_SAMPLER_ARG"),
];
/// Keys, and their variables after `OTEL_EXPORTER_OTLP_TRACES_` or else `OTEL_EXPORTER_OTLP_`.
const OF_EXPORTER: [(&str, &str); 7] = [
    ("traces.endpoint", "ENDPOINT"),
    ("traces.headers", "HEADERS"),
    ("traces.compression", "COMPRESSION"),
    ("traces.timeout", "TIMEOUT"),
    ("traces.ca", "CERTIFICATE"),
    ("traces.cert", "CLIENT_CERTIFICATE"),
    ("traces.key", "CLIENT_KEY"),
];

/// Adds the values of these variables to a draft, and returns warnings.
pub(super) fn read(environment: &[(String, String)], draft: &mut Draft) -> Vec<String> {
    let find = |name: String| environment.iter().find(|(known, text)| *known == name && !text.trim().is_empty());
    let general = |name: &str| find(format!("OTEL_{name}"));
    let of_exporter = |name: &str| {
        general(&format!("EXPORTER_OTLP_TRACES_{name}")).or_else(|| general(&format!("EXPORTER_OTLP_{name}")))
    };
    let found = GENERAL.map(|(key, name)| (key, general(name)));
    let found = found.into_iter().chain(OF_EXPORTER.map(|(key, name)| (key, of_exporter(name))));
    let mut own = Draft::default();
    for (key, (name, text)) in found.filter_map(|(key, found)| Some((key, found?))) {
        own.set(key, raw(key, name, text.trim()), Origin::Environment(name.clone()));
    }
    let mut problems = Problems::default();
    validate::build(&own, &mut problems);
    let mut reasons: Vec<String> =
        problems.iter().map(|problem| format!("{}: {}", problem.origin, problem.message)).collect();
    let is_grpc = of_exporter("PROTOCOL").filter(|(_, protocol)| protocol.trim().eq_ignore_ascii_case("grpc"));
    // The protocol is that of the endpoint beside it, not of one in the file.
    reasons.extend(is_grpc.filter(|_| of_exporter("ENDPOINT").is_some()).map(|(name, _)| format!("{name}: {NO_GRPC}")));
    let is = |name: &str, value: &str| general(name).is_some_and(|(_, text)| text.trim().eq_ignore_ascii_case(value));
    let is_disabled = is("SDK_DISABLED", "true") || is("TRACES_EXPORTER", "none");
    if is_disabled || !reasons.is_empty() {
        draft.settings.retain(|key, _| !key.starts_with("traces."));
        reasons.retain(|_| !is_disabled);
    } else {
        draft.settings.extend(own.settings);
    }
    reasons.into_iter().map(|reason| format!("no traces are sent, because of {reason}")).collect()
}

fn raw(key: &str, variable: &str, text: &str) -> Raw {
    let plain = Raw::Text(text.to_owned());
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    match key {
        "traces.endpoint" if !variable.contains("_TRACES_") && text.starts_with("http") => {
            Raw::Text(format!("{}{PATH}", text.trim_end_matches('/')))
        }
        "traces.timeout" => Raw::Text(format!("{text}ms")),
        "traces.sampler" | "traces.compression" => Raw::Text(text.to_lowercase()),
        "traces.headers" | "traces.resource" => value::table(&plain).map_or(plain, |pairs| {
            Raw::Table(pairs.into_iter().map(|(name, text)| (name, decoded(&text))).collect::<BTreeMap<_, _>>())
        }),
        _ => plain,
    }
}

#[cfg(test)]
mod tests {
    use crate::config::{Config, Sources};

    const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4318/otlp/");

    fn load(variables: &[(&str, &str)]) -> Config {
        let environment = variables.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
        Config::load(&Sources { environment, ..Sources::default() }).unwrap()
    }

    #[test]
    fn the_most_specific_endpoint_counts() {
        let of_traces = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "https://a/spans");
        for (variables, expected) in [
            (vec![ENDPOINT], Some("http://collector:4318/otlp/v1/traces")),
            (vec![ENDPOINT, of_traces], Some("https://a/spans")),
            (vec![of_traces, ("QUORLA__TRACES__ENDPOINT", "http://b:1")], Some("http://b:1/v1/traces")),
            (vec![ENDPOINT, ("OTEL_SDK_DISABLED", "TRUE")], None),
            (vec![("OTEL_SERVICE_NAME", "shop"), ("OTEL_EXPORTER_OTLP_ENDPOINT", "")], None),
        ] {
            let config = load(&variables);
            assert_eq!(config.traces.collector.as_ref().map(|collector| collector.endpoint.as_str()), expected);
            assert_eq!(config.warnings, [""; 0]);
        }
    }

    #[test]
    fn headers_are_decoded_and_never_shown() {
        let config = load(&[ENDPOINT, ("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Basic%20c2VjcmV0==, a=b")]);
        assert_eq!(config.traces.collector.as_ref().unwrap().headers["authorization"], "Basic c2VjcmV0==");
        let broken = load(&[ENDPOINT, ("OTEL_EXPORTER_OTLP_HEADERS", "Basic c2VjcmV0")]);
        assert!(!format!("{config:?} {} {broken:?}", config.shown()).contains("c2VjcmV0"));
    }

    #[test]
    fn an_unusable_variable_turns_traces_off_but_the_same_in_the_file_is_an_error() {
        for (variable, expected) in [
            (("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"), "not gRPC"),
            (("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "collector:4317"), "not gRPC"),
            (("OTEL_TRACES_SAMPLER", "xray"), "OTEL_TRACES_SAMPLER"),
            (("OTEL_TRACES_SAMPLER_ARG", "NaN"), "from 0 to 1"),
        ] {
            let config = load(&[ENDPOINT, variable]);
            assert!(config.traces.collector.is_none() && config.warnings.concat().contains(expected), "{config:?}");
        }
        for line in ["endpoint = 'grpc://collector:4317'", "ratio = 10", "view_url = 'https://a/trace'"] {
            assert!(Config::parse(&format!("[traces]\n{line}"), "cluster.toml".as_ref()).is_err(), "{line}");
        }
    }
}
