//! What valid files mean.

use quorla_api::{
    Backoff, Condition, Definition, DefinitionStep, Hook, HookScheme, JobRequest, Missed, ResultTest, Schedule,
    StepTasks, Times, Trigger, When,
};

use super::{BUILD, NIGHTLY, accepted};
use crate::{as_toml, changes};

#[test]
fn a_pipeline_and_a_webhook_are_read() {
    let step = |name: &str| DefinitionStep::new(name, JobRequest::new([format!("/srv/{name}.sh")]));
    let mut steps = ["fetch", "transform", "report", "clean-up"].map(step);
    steps[0].job.retry.attempts_max = 3;
    steps[1].job.command.push("{}".into());
    steps[1].tasks = Some(StepTasks { first: 0, last: 19, running_max: None });
    steps[3].when = When::End;
    let times = Times::Cron("30 2 * * *".into());
    let schedule = Schedule { times, timezone: Some("Europe/Berlin".into()), missed: Missed::Once };
    let mut nightly = Definition::with_steps("nightly", steps.into()).on(Trigger::Schedule(schedule));
    nightly.job.key = Some("nightly".into());
    assert_eq!(accepted(NIGHTLY), nightly);

    let job = JobRequest { notify: Some("https://ci.example.com/done".into()), ..JobRequest::new(["/srv/build.sh"]) };
    let hook = Hook { scheme: HookScheme::Github, secret: "github".into() };
    assert_eq!(accepted(BUILD), Definition::new("build", job).on(Trigger::Hook(hook)));
}

#[test]
fn numbers_that_stand_for_text_stay_as_they_are_written() {
    let job = JobRequest::new(["sleep", "1.10", "true"]).env("V", "1e3").key("7").stdin(r#"{"z":2.50,"a":["no"]}"#);
    for text in [
        "name = 'a'\ncommand = ['sleep', 1.10, true]\nenv.V = 1e3\nkey = 7\ninput = { z = 2.50, a = ['no'] }",
        "name: a\ncommand: [sleep, 1.10, true]\nenv:\n  V: 1e3\nkey: 7\ninput: {z: 2.50, a: [no]}",
        r#"{"name": "a", "command": ["sleep", 1.10, true], "env": {"V": 1e3}, "key": 7, "input": {"z": 2.50, "a": ["no"]}}"#,
    ] {
        assert_eq!(accepted(text).job, job, "{text}");
    }
    assert_eq!(accepted("name: a\ncommand: [chmod, 0755, 0x1F, on]").job.command, ["chmod", "0755", "0x1F", "on"]);
}

#[test]
fn byte_order_marks_and_line_ends_make_no_difference() {
    for text in [
        "name = 'a'\ncommand = ['''\none\ntwo\n''']\n",
        "name: a\ncommand:\n- |\n  one\n  two\n",
        "{\"name\": \"a\",\n\"command\": [\"one\\ntwo\\n\"]}\n",
    ] {
        for saved in [format!("\u{feff}{text}"), text.replace('\n', "\r\n") + "\u{1a}", text.replace('\n', "\r")] {
            assert_eq!(accepted(&saved).job.command, ["one\ntwo\n"], "{saved:?}");
        }
        let utf16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(crate::read_definition(&utf16, None).unwrap().definition.job.command, ["one\ntwo\n"]);
    }
}

#[test]
fn keys_at_the_top_belong_to_the_run_or_are_defaults_for_steps() {
    let Definition { job, steps, .. } = accepted(
        "name = 'a'\nkey = 'k'\ninput = 'in'\njob_timeout = '1s'\nqueue = 'q'\nenv = { A = '1', B = '2' }
        attempts = 3\nbackoff_max = '9s'
        steps = [
          { name = 'plain', command = ['true'] },
          { name = 'own', command = ['true'], queue = 'default', env.B = '3', retry.attempts_max = 1, backoff = '9s' },
          { name = 'call', function = 'f@2', after = 'own', if = { step = 'own', field = 'ok', not_equals = false } },
        ]",
    );
    let mut run = JobRequest::new(Vec::<String>::new()).key("k").stdin("in").queue("q");
    run.timeouts.job_ms = Some(1_000);
    assert_eq!(job, run);
    let inherited = Backoff::Exponential { base_ms: 1_000, delay_ms_max: 9_000 };
    let command = || JobRequest::new(["true"]).env("A", "1");
    assert_eq!(steps[0].job, command().env("B", "2").queue("q").retries(3, inherited));
    assert_eq!(steps[1].job, command().env("B", "3").retries(1, Backoff::Fixed { delay_ms: 9_000 }));
    let call = JobRequest::call("f", &()).unwrap().version("2").stdin("").queue("q").retries(3, inherited);
    let condition =
        Some(Condition { step: "own".into(), field: Some("ok".into()), test: ResultTest::NotEquals("false".into()) });
    assert_eq!(
        steps[2],
        DefinitionStep { after: Some(vec!["own".into()]), condition, ..DefinitionStep::new("call", call) }
    );
}

#[test]
fn short_forms_mean_the_same_as_long_ones() {
    for (short, long) in [
        (
            "name: a\nenv: {T: x}\nrun_as: u\nsteps: [{name: b, command: [x], secrets: {T: s}, run_as: ~}]",
            "name: a\nsteps: [{name: b, command: [x], secrets: {T: s}}]",
        ),
        (
            "name: a\nkey: k\ncommand: [x]\ntasks: 1-5\nmax_running: 2\nattempts: 2",
            "name: a\nkey: k\nsteps: [{name: tasks, command: [x], tasks: 1-5, max_running: 2, attempts: 2}]",
        ),
        (
            "---\nname: a\nsteps:\n- &first {name: b, command: &words [x]}\n- {name: c, <<: *first}\n- {name: d, command: *words}",
            "name: a\nsteps: [{name: b, command: [x]}, {name: c, command: [x]}, {name: d, command: [x]}]",
        ),
        (
            "name = 'a'\ncommand = ['x']\ntimeout = '1m'\n[on]\nat = 2030-01-31T08:00:00",
            "name: a\ncommand: [x]\ntimeouts: {attempt_ms: 60000}\non: {at: '2030-01-31T08:00:00'}",
        ),
    ] {
        assert_eq!(accepted(short), accepted(long));
    }
}

#[test]
fn a_printed_definition_has_flags_and_no_defaults() {
    let text = "name = \"a\"\non = { every = \"90s\", missed = \"skip\" }\nqueue = \"q\"\n\n\
        [[steps]]\nname = \"b\"\ncommand = [\"x\"]\nbackoff = \"5s\"\ntimeout = \"10m\"\nmemory = \"2GiB\"\ntasks = \"0-3\"\n\n\
        [[steps]]\nname = \"c\"\nfunction = \"f@2\"\ninput = '{\"n\":1}'\nwhen = \"end\"\n";
    assert_eq!(as_toml(&accepted(text)), text);
}

#[test]
fn changes_are_listed_by_key_and_steps_by_name() {
    let old = accepted("name: a\nkey: k\nsteps: [{name: b, command: [x], env: {A: 1, B: 2}}, {name: c, command: [y]}]");
    let new =
        accepted("name: a\nsteps: [{name: c, command: [y], attempts: 2}, {name: b, command: [x], env: {A: 1, B: 3}}]");
    let lines: Vec<String> = changes(Some(&old), &new).iter().map(ToString::to_string).collect();
    let order = r#"~ steps = ["b", "c"] -> ["c", "b"]"#;
    assert_eq!(lines, [order, "+ steps.c.attempts = 2", r#"~ steps.b.env.B = "2" -> "3""#, r#"- key = "k""#]);
}
