//! The error messages for invalid files.

use quorla_api::ErrorCode;
use quorla_api::limits::DEFINITION_FILE_BYTES_MAX;
use serde_json::{Value, json};

use crate::mistake::Mistake;
use crate::tree::Node;
use crate::{read_definition, read_job, write};

#[track_caller]
fn refused(saved: impl AsRef<[u8]>) -> Mistake {
    read_definition(saved.as_ref(), None).unwrap_err()
}

/// A file in all formats, with one key on each line. The keys of its second step come last.
fn in_all_formats(top: &Value, step: &Value) -> [String; 3] {
    let lines = |keys: &Value, line: fn(&str, &Value) -> String| {
        keys.as_object().unwrap().iter().map(|(key, value)| line(key, value) + "\n").collect::<String>()
    };
    let toml = |keys| lines(keys, |key, value| format!("{key} = {}", write::inline(&Node::from(value.clone()))));
    let json = |keys| lines(keys, |key, value| format!(", \"{key}\": {value}"));
    [
        format!(
            "name = 'a'\n{}[[steps]]\nname = 'fetch'\ncommand = ['x']\n[[steps]]\nname = 'b'\ncommand = ['y']\n{}",
            toml(top),
            toml(step)
        ),
        format!(
            "name: a\n{}steps:\n- name: fetch\n  command: [x]\n\n- name: b\n  command: [y]\n{}",
            lines(top, |key, value| format!("{key}: {value}")),
            lines(step, |key, value| format!("  {key}: {value}")),
        ),
        format!(
            "{{\"name\": \"a\"\n{}, \"steps\": [\n{{\"name\": \"fetch\",\n\"command\": [\"x\"]}},\n\n\
             {{\"name\": \"b\",\n\"command\": [\"y\"]\n{}}}]}}",
            json(top),
            json(step),
        ),
    ]
}

#[track_caller]
fn check(text: &str, start: &str) {
    let message = refused(text).to_string();
    assert!(message.starts_with(start), "expected: {start}\nactual:   {message}\n{text}");
}

#[test]
fn a_mistake_at_the_top_has_its_line_and_key_in_all_formats() {
    for (top, expected) in [
        (json!({"QUEUE": "q"}), "line 2: QUEUE: unknown key; did you mean `queue`?"),
        (json!({"schedule": "* * * * *"}), "line 2: schedule: this key belongs in `on`"),
        (json!({"on": {"shedule": ""}}), "line 2: on.shedule: unknown key; did you mean `schedule`?"),
        (json!({"on": {"schedule": "61 * * * *", "timezone": "UTC"}}), "line 2: on.schedule: "),
        (json!({"on": {"schedule": "* * * * *", "timezone": "Europe/Berln"}}), "line 2: on.timezone: "),
        (json!({"on": {"every": "10ms"}}), "line 2: on.every: "),
        (json!({"on": {"event": "e", "every": "1s"}}), "line 2: on.every: it can't be combined with `event`"),
        (json!({"on": {"event": "e", "missed": "skip"}}), "line 2: on.missed: it has no meaning next to `event`"),
        (json!({"on": {"event": "quorla.x"}}), "line 2: on.event: the cluster has no event"),
        (json!({"on": {"hook": "github"}}), "line 2: on: `secret` is missing"),
        (
            json!({"on": {"hook": "GitHub", "secret": "s"}}),
            "line 2: on.hook: unknown value \"GitHub\"; did you mean `github`?",
        ),
        (json!({"attempts": 2, "priority": 101, "queue": "q"}), "line 3: priority: priority is 101"),
        (json!({"working_directory": "srv"}), "line 2: working_directory: the working directory is not an absolute"),
        (json!({"restart": "always"}), "line 2: restart: a step with"),
        (json!({"idempotency_key": "k"}), "line 2: idempotency_key: the job of a definition can't"),
        (json!({"command": ["x"]}), "line 3: steps: a definition has either steps, or one command"),
        (json!({"tasks": "0-1"}), "line 2: tasks: move this key into the step"),
    ] {
        in_all_formats(&top, &json!({})).iter().for_each(|text| check(text, expected));
    }
}

#[test]
fn a_mistake_in_a_step_has_its_line_and_key_in_all_formats() {
    for (step, line, expected) in [
        (json!({"atempts": 3}), 8, "atempts: unknown key; did you mean `attempts`?"),
        (json!({"retry": {"max_attempts": 3}}), 8, "retry.max_attempts: unknown key; did you mean `attempts_max`?"),
        (json!({"retry": {"backoff": {"fixed": {"delay": 3}}}}), 8, "retry.backoff.fixed.delay: unknown key; did you"),
        (json!({"attempts": "many"}), 8, "attempts: expected a whole number that is not negative, found the text"),
        (json!({"attempts": 0, "queue": "q"}), 8, "attempts: retry.attempts_max is 0"),
        (
            json!({"attempts": 2, "retry": {"attempts_max": 2}}),
            9,
            "retry.attempts_max: `steps.b.attempts` in line 8 sets",
        ),
        (json!({"backoff": "5s", "backoff_max": "2s"}), 9, "backoff_max: it is less than `backoff`, which is 5s"),
        (json!({"depends_on": "fetch"}), 8, "depends_on: unknown key; did you mean `after`?"),
        (json!({"if": {"stop_if": 1}}), 8, "if.stop_if: unknown key; use one of step, "),
        (json!({"tasks": {"first": 0, "last": 1.5}}), 8, "tasks.last: expected a whole number"),
        (json!({"timeout": 10}), 8, "timeout: \"10\" is not a duration"),
        (json!({"memory": 512}), 8, "memory: 512 bytes are less than 1MiB"),
        (json!({"env": {"A": "1", "QUORLA_B": "2", "Z": "3"}}), 8, "env.QUORLA_B: the environment variable"),
        (json!({"env": ["A=1"]}), 8, "env: expected a table of keys and values, found a list"),
        (json!({"function": "f"}), 8, "function: it has a command and a function"),
        (json!({"tasks": 20}), 8, "tasks: write 0-19 for 20 tasks"),
        (json!({"max_running": 2}), 8, "max_running: it limits tasks, but `tasks` is missing"),
        (json!({"key": "k", "tasks": "0-1"}), 8, "key: a step with tasks can't have `key`"),
        (json!({"after": ["fetsh"]}), 8, "after: no step is named \"fetsh\"; did you mean `fetch`?"),
        (json!({"after": ["b"]}), 8, "after: no earlier step is named"),
        (json!({"when": "always"}), 8, "when: unknown value \"always\"; use one of success, failure, end"),
        (json!({"if": {"step": "fetch", "equal": 1}}), 8, "if.equal: unknown key; did you mean `equals`?"),
        (json!({"after": [], "if": {"step": "fetch", "equals": 1}}), 9, "if: this step does not wait for fetch"),
    ] {
        in_all_formats(&json!({}), &step)
            .iter()
            .for_each(|text| check(text, &format!("line {line}: steps.b.{expected}")));
    }
}

#[test]
fn missing_keys_and_pitfalls_of_the_formats_are_explained() {
    for (text, line, cause) in [
        ("command = ['x']", 1, "`name` is missing"),
        ("name = 'a'", 1, "nothing to run"),
        ("name = 'a'\n\n[[steps]]\ncommand = ['x']", 3, "`name` is missing"),
        ("name = 'a'\ncommand = 'make all'", 2, "a list of words"),
        ("name = 'a'\nfunction = 'f'\ninput = 'hello'", 3, "a function takes JSON"),
        ("name: a\nenv: {A: 1}\nsteps: [{name: b, function: f}]", 2, "env is only for commands"),
        ("name: a\ncommand:\n- x\n- {}", 4, "expected text in quotes, found the empty table {}"),
        ("name: a\non:\n  schedule: */5 * * * *", 3, "needs quotes"),
        ("name: a\nkey:\n\ncommand: [x]", 2, "a value is missing in `key:`"),
        ("name: a\n---\nname: b", 3, "a second document"),
        ("name: a\ncommand: !include x", 2, "the tag !include"),
        ("name: a\ninput: &a [*a]", 2, "its own anchor"),
        ("name = 'a'\nname = 'b'", 2, "duplicate key"),
        ("name: a\nname: b", 2, "duplicate key"),
        ("{\"name\": \"a\",\n\"name\": \"b\"}", 2, "duplicate key"),
        ("name = 'a'\nkey = \u{201c}k\u{201d}", 2, "typographic quote"),
        ("name: a\nkey: \u{201c}k\u{201d}", 2, "typographic quote"),
        ("{\n\"key\": \u{201c}k\u{201d}}", 2, "typographic quote"),
        ("name = 'a'\nkey =\u{a0}'k'", 2, "U+00A0"),
    ] {
        let message = refused(text).to_string();
        assert!(message.starts_with(&format!("line {line}: ")) && message.contains(cause), "{message}\n{text}");
    }
    for (saved, cause) in
        [(&b"\xff\xfen\0a"[..], "UTF-16"), (b"n\0a\0", "UTF-16"), (b"#\n# \xe4", "line 2"), (b"\n", "empty")]
    {
        assert!(refused(saved).to_string().contains(cause), "{saved:?}");
    }
}

#[test]
fn sizes_are_bounded() {
    let nested = format!("{}{}", "[".repeat(40), "]".repeat(40));
    let doubled: String = (1..25).map(|level| format!("k{level}: &k{level} [*k{0}, *k{0}]\n", level - 1)).collect();
    for text in [
        "#".repeat(DEFINITION_FILE_BYTES_MAX + 1),
        format!("input = {nested}"),
        format!("input: {nested}"),
        format!("{{\"input\": {nested}}}"),
        format!("k0: &k0 {}\n{doubled}", "x".repeat(100)),
        format!("name: a\nsteps: [{}]", "{},".repeat(101)),
    ] {
        assert_eq!(refused(&text).code, ErrorCode::LimitExceeded, "{}", &text[..40]);
    }
    for start in ["input = ", "input: ", "{\"input\": "] {
        assert!(refused(start.to_owned() + &"[".repeat(100_000)).to_string().len() < 1_000);
    }
}

#[test]
fn a_mistake_in_the_keys_of_a_job_has_its_key() {
    let job = read_job(&json!({"command": ["x"], "timeout": "2s"})).unwrap();
    assert_eq!(job.timeouts.attempt_ms, Some(2_000));
    for (keys, key) in [(json!({"timeout": 2}), "timeout"), (json!({"command": ["x"], "steps": []}), "steps")] {
        assert_eq!(read_job(&keys).unwrap_err().place.unwrap().key, key);
    }
}

#[test]
fn a_webhook_that_publishes_has_a_valid_event_and_nothing_to_run() {
    let file = |on: &str, rest: &str| format!("name = 'a'\non = {{ hook = 'plain', secret = 's', {on} }}\n{rest}");
    let definition = super::accepted(&file("publish = 'paid', key_from = 'a.b'", ""));
    assert_eq!(super::accepted(&write::as_toml(&definition)), definition);
    for (on, rest, told) in [
        ("publish = 'paid'", "command = ['x']", "runs nothing"),
        ("publish = 'paid'", "attempts = 3", "runs nothing"),
        ("publish = 'paid', key_from = 'a.'", "", "names no field"),
        ("publish = 'quorla.paid'", "", "the cluster's own"),
        ("key_from = 'a'", "command = ['x']", "needs `publish`"),
    ] {
        let mistake = refused(file(on, rest)).to_string();
        assert!(mistake.contains(told), "{mistake}");
    }
}
