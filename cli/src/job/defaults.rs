//! Flags as defaults for the jobs of a file. A field that a line sets itself is not changed.
//!
//! They are merged as JSON, so a new field of a job needs no code here.

use quorla_client::{JobRequest, ReadJobError};
use serde_json::{Map, Value};

type Fields = Map<String, Value>;

/// The fields that the flags set, also those within groups such as `limits` and `retry`.
pub(super) struct Defaults(Fields);

impl Defaults {
    /// Takes the fields in which a job that was made from flags alone differs from the usual values.
    pub(super) fn of(flags: &JobRequest) -> Self {
        let usual = fields(&JobRequest::new(Vec::<String>::new()));
        let mut said = fields(flags);
        said.retain(|name, value| match (value, &usual[name]) {
            (Value::Object(group), Value::Object(usual)) => {
                group.retain(|name, value| usual.get(name) != Some(value));
                !group.is_empty()
            }
            (value, usual) => value != usual || (name == "network" && flags.names_host_network),
        });
        Self(said)
    }

    /// Reads a job from JSON, and adds the defaults. `lines_before` counts the lines before this text, for error
    /// messages.
    pub(super) fn read(&self, lines_before: usize, text: &str) -> Result<JobRequest, ReadJobError> {
        let job = JobRequest::from_json_after(lines_before, text)?;
        if self.0.is_empty() {
            return Ok(job);
        }
        let mut line: Fields = serde_json::from_str(text).expect("a job was read from it, which is an object");
        for (name, value) in &self.0 {
            match (line.get_mut(name), value) {
                (None, value) => drop(line.insert(name.clone(), value.clone())),
                (Some(Value::Object(group)), Value::Object(values)) => {
                    for (name, value) in values {
                        group.entry(name.clone()).or_insert_with(|| value.clone());
                    }
                }
                (Some(_), _) => {}
            }
        }
        Ok(serde_json::from_value(line.into()).expect("a job stays one with fields of another"))
    }
}

fn fields(job: &JobRequest) -> Fields {
    match serde_json::to_value(job) {
        Ok(Value::Object(fields)) => fields,
        other => unreachable!("a job is an object in JSON, not {other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::{Defaults, JobRequest};

    #[test]
    fn flags_hold_for_each_line_that_does_not_say_otherwise() {
        let mut flags = JobRequest::new(Vec::<String>::new()).queue("night").env("A", "1").env("B", "2");
        flags.run_as = Some("nobody".into());
        flags.limits.memory_bytes = Some(1 << 29);
        flags.retry.attempts_max = 3;
        let defaults = Defaults::of(&flags);
        let plain = defaults.read(0, r#"{"command": ["true"]}"#).unwrap();
        assert_eq!(plain, JobRequest { command: vec!["true".into()], ..flags.clone() });

        let line = r#"{"command": ["true"], "queue": "day", "env": {"B": "3"}, "limits": {"processes": 9},
                       "retry": {"attempts_max": 1, "backoff": {"fixed": {"delay_ms": 5}}}, "run_as": null}"#;
        let job = defaults.read(0, line).unwrap();
        assert_eq!((job.queue.as_str(), job.run_as.as_deref(), job.retry.attempts_max), ("day", None, 1));
        assert_eq!((job.limits.memory_bytes, job.limits.processes), (Some(1 << 29), Some(9)));
        assert_eq!(job.env.into_iter().collect::<Vec<_>>(), [("A".into(), "1".into()), ("B".into(), "3".into())]);
    }

    #[test]
    fn a_value_with_several_forms_is_taken_whole() {
        let mut flags = JobRequest::new(Vec::<String>::new());
        flags.retry.backoff = quorla_client::Backoff::Fixed { delay_ms: 7 };
        let line = r#"{"command": ["true"], "retry": {"backoff": {"exponential": {"base_ms": 1, "delay_ms_max": 2}}}}"#;
        let job = Defaults::of(&flags).read(0, line).unwrap();
        assert_eq!(job.retry.backoff, quorla_client::Backoff::Exponential { base_ms: 1, delay_ms_max: 2 });
    }
}
