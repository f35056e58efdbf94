//! The keys of services.

use quorla_api::{Definition, Instances, Probe, UpdatePolicy};
use serde_json::json;

use super::accepted;
use crate::{as_toml, changes, read_definition};

fn service(keys: &str) -> String {
    format!("name = 'web'\ncommand = ['serve']\n{keys}")
}

#[test]
fn a_web_service_and_a_worker_are_read() {
    let web = accepted(&service(
        "instances = { min = 2, max = 10, cpu = 70 }\nhealth = { path = '/' }\n\
         update = { canary = 1, watch = '1m', deadline = '10m' }\n\
         route = { host = 'review.example.com', access = 'token', rate = '1000/min' }",
    ));
    assert_eq!(web.instances, Some(Instances { min: 2, max: 10, cpu: Some(70), ..Instances::default() }));
    let update = UpdatePolicy { canary: Some(1), watch_ms: 60_000, keep_until_done: true, ..UpdatePolicy::default() };
    assert_eq!(web.update, Some(update));
    assert_eq!((web.probe(), web.outlives_lease()), (Some(Probe::Http("/".into())), true));

    let worker =
        accepted(&service("instances = { min = 0, max = 15, queue = 'reviews', jobs = 20 }\nupdate = { keep = '1h' }"));
    assert_eq!((worker.probe(), worker.outlives_lease()), (Some(Probe::Worker), false));
}

#[test]
fn a_service_reads_back_from_its_toml_and_its_json() {
    for keys in [
        "instances = 0",
        "instances = 1\nanswers_questions = true",
        "instances = 1\nhealth = { path = '/', host = 'a.com:80' }\nupdate = { drain_streams = '1m' }",
        "instances = 2\nroute = { affinity = 'cookie' }",
        "instances = 2\nroute = { affinity = { header = 'X-Session' } }",
        "instances = 1\nneeds = ['scanner', 'send_mail']",
        "instances = 1\nupdate = { on_change = true }\nfiles = ['set:config']",
        "instances = 3\nexclusive = true\nhealth = {}\nupdate = {}",
        "instances = 'every-node'\nhealth = { command = ['sleep', 1], every = '250ms', failures = 1 }",
        "instances = { min = 4, spread = 'zone' }\nhealth = { worker = false, start_ms = 1500 }",
        "instances = { min = 0 }\nroute = {}\nupdate = { all_at_once = true, ask = true, watch = '0s' }",
        "instances = { max = 5, requests = 8, cooldown = '5m' }\nroute = { path = '/a' }\nupdate = { batch = 2 }",
    ] {
        let definition = accepted(&service(keys));
        assert_eq!(accepted(&as_toml(&definition)), definition, "{keys}");
        assert_eq!(accepted(&json!(definition).to_string()), definition, "{keys}");
    }
}

#[test]
fn a_mistake_in_a_service_has_its_line_and_key() {
    for (keys, expected) in [
        ("health = { path = '/' }", "line 3: health: only a service can have `health`"),
        ("instances = 1\nhealth = { host = 'a.com' }", "line 4: health.host: `host` belongs to the request"),
        ("instances = 1\nhealth = { path = '/', host = 'http://a' }", "line 4: health.host: this is not a host"),
        ("instances = 1\nupdate = { drain_streams = '1h' }", "line 4: update.drain_streams: `drain` is shorter"),
        ("instances = -1", "line 3: instances: expected a whole number"),
        ("instances = 'all'", "line 3: instances: expected a number, \"every-node\", or a table"),
        ("instances = 1001", "line 3: instances: `instances.max` can't be 1001"),
        ("instances = { min = 1, cpu = 70 }", "line 3: instances: `max` is missing"),
        ("instances = { min = 3, max = 2 }", "line 3: instances.min: `min` is 3, and `max` only 2"),
        ("instances = { min = 1, max = 2 }", "line 3: instances: nothing decides between"),
        ("instances = { min = 0, max = 2, cpu = 50 }", "line 3: instances.min: nothing would start the first"),
        ("instances = { max = 2, requests = 5 }", "line 3: instances.requests: the service has no route"),
        ("instances = { max = 2, queue = 'q', jobs = 0 }", "line 3: instances.jobs: `instances.jobs` can't be 0"),
        ("instances = 1\n[update]\nwacth = '1m'", "line 5: update.wacth: unknown key; did you mean `watch`?"),
        ("instances = 1\n[update]\nwatch = 60", "line 5: update.watch: \"60\" is not a duration"),
        (
            "instances = 1\n[update]\nask = true\ndeadline_ms = 5",
            "line 6: update.deadline_ms: `update.deadline` can't be",
        ),
        ("instances = 1\n[update]\nkeep = '1h'\nkeep_ms = 5", "line 6: update.keep_ms: another key sets this too"),
        ("instances = 1\nupdate = { keep = 'forever' }", "line 4: update.keep: \"forever\" is not a duration"),
        ("instances = 1\nupdate = { keep = 'until-done', keep_ms = 5 }", "line 4: update.keep: `keep` is both"),
        (
            "instances = 1\nupdate = { keep = 'until-done', stop_first = true }",
            "line 4: update.keep: with `stop_first`",
        ),
        ("instances = 1\nexclusive = true\nupdate = { keep = 'until-done' }", "line 5: update.keep: with `exclusive`"),
        ("instances = 1\nhealth = '/'", "line 4: health: expected a table, such as { path"),
        ("instances = 1\nhealth = { path = 'up' }", "line 4: health.path: this is not the path of a URL"),
        ("instances = 1\nhealth = { command = 'a b' }", "line 4: health.command: expected a list of words"),
        ("instances = 1\nhealth = { path = '/', tcp = true }", "line 4: health: a service has one health check"),
        ("instances = 1\non = { every = '1m' }", "line 4: on: a service runs all the time"),
        ("instances = 1\ntimeout = '1m'", "line 4: timeout: an instance runs until it is replaced"),
        ("instances = 1\nbudget = '5/day'", "line 4: budget: a service can't have a `budget`"),
        ("instances = 1\nenv = { PORT = '80' }", "line 4: env"),
        ("instances = 1\nroute = {}\nnetwork = 'none'", "line 5: network: without a network"),
    ] {
        let message = read_definition(service(keys).as_bytes(), None).unwrap_err().to_string();
        assert!(message.starts_with(expected), "expected: {expected}\nactual:   {message}");
    }
}

#[test]
fn changes_name_single_keys_of_a_service() {
    let old = accepted(&service("instances = { max = 2, cpu = 70 }\nupdate = { watch = '1m' }"));
    let new = accepted(&service("instances = { max = 4, cpu = 70 }\nupdate = { watch = '1m', ask = true }"));
    let lines: Vec<String> = changes(Some(&old), &new).iter().map(ToString::to_string).collect();
    assert_eq!(lines, ["~ instances.max = 2 -> 4", "+ update.ask = true"]);
    let as_job = Definition { instances: None, update: None, ..new.clone() };
    assert_eq!(changes(Some(&new), &as_job).len(), 5);
}

#[test]
fn keep_is_a_time_or_until_done() {
    let old = accepted(&service("instances = 1\nupdate = { keep = '2h' }"));
    let new = accepted(&service("instances = 1\nupdate = { keep = 'until-done' }"));
    assert_eq!(new.update, Some(UpdatePolicy { keep_until_done: true, ..UpdatePolicy::default() }));
    let lines: Vec<String> = changes(Some(&old), &new).iter().map(ToString::to_string).collect();
    assert_eq!(lines, [r#"- update.keep = "2h""#]);
}

#[test]
fn old_code_is_kept_until_its_jobs_are_done_wherever_that_is_possible() {
    for (keys, is_kept) in [
        ("", true),
        ("update = { batch = 2 }", true),
        ("update = { keep = '1h' }", false),
        ("update = { keep_ms = 5 }", false),
        ("update = { stop_first = true }", false),
        ("exclusive = true", false),
    ] {
        let definition = accepted(&service(&format!("instances = 1\n{keys}")));
        assert_eq!(definition.update.as_ref().is_some_and(|update| update.keep_until_done), is_kept, "{keys}");
        assert_eq!(accepted(&as_toml(&definition)), definition, "{keys}");
    }
    let stored = Definition { update: None, ..accepted(&service("instances = 1")) };
    assert_eq!(accepted(&as_toml(&stored)).update, Some(UpdatePolicy::default()), "a stored one keeps its hour");
}
