//! Files, parameters, and the data that steps pass on.

use quorla_api::{FilesDigest, JobFiles};

use super::accepted;
use crate::{as_toml, read_definition};

const PIPELINE: &str = r#"name = "a"
files = [".", "conf=set:config@3", "./y=1"]
params = { region = "eu", days = 1.10 }
steps = [
  { name = "one", command = ["./one"], save = "out", tasks = ["x", 2], max_running = 1 },
  { name = "two", command = ["./two"], after = [], files = [] },
  { name = "three", function = "f", after = [], files_from = "one", tasks_from = "two", max_running = 3 },
  { name = "four", command = ["cat"], after = [], input_from = "three" },
]"#;

#[test]
fn steps_take_data_and_wait_for_it_and_all_of_it_can_be_written_and_read_again() {
    let read = accepted(PIPELINE);
    let config = JobFiles { set: "config@3".parse().unwrap(), under: Some("conf".into()), partial: false };
    assert_eq!(read.steps[0].job.files, [FilesDigest([1; 32]).into(), config, FilesDigest([5; 32]).into()]);
    assert_eq!((read.steps[1].job.files.len(), read.steps[2].job.files.len()), (0, 3));
    assert_eq!((read.params["days"].as_str(), &read.steps[0].items), ("1.10", &vec!["x".to_owned(), "2".to_owned()]));
    assert_eq!(read.steps[2].indices().unwrap().running_max, Some(3));
    assert_eq!(read.awaited()[3], [0, 1, 2].into());
    assert_eq!(accepted(&as_toml(&read)), read);
    assert_eq!(accepted(&serde_json::to_string(&read).unwrap()), read);
    assert_eq!(accepted("name = 'a'\ncommand = ['echo', '{}']\ntasks = ['x']").steps[0].items, ["x"]);
}

#[test]
fn data_that_could_never_arrive_is_a_mistake() {
    for (keys, said) in [
        ("files_from = 'first'", "first saves no files"),
        ("input_from = 'frist'", "did you mean `first`?"),
        ("tasks_from = 'second'", "no earlier step is named"),
        ("input_from = 'first', input = 'x'", "an `input` of its own"),
        ("tasks_from = 'first', tasks = '0-1'", "given twice"),
        ("tasks_from = 'first', key = 'k'", "can't have `key`"),
        ("tasks = []", "the list is empty"),
        ("files = '.'", "only `quorla apply` can send a path"),
    ] {
        let text = format!(
            "name = 'a'\nsteps = [{{ name = 'first', command = ['a'] }}, {{ name = 'second', command = ['b'], {keys} }}]"
        );
        let mistake = read_definition(text.as_bytes(), None).unwrap_err().to_string();
        assert!(mistake.contains(said), "{keys}: {mistake}");
    }
    for (params, said) in [("{ a-b = 1, A_B = 2 }", "both be QUORLA_PARAM_A_B"), ("{ 'a b' = 1 }", "can't be the name")]
    {
        let text = format!("name = 'a'\ncommand = ['a']\nparams = {params}");
        let mistake = read_definition(text.as_bytes(), None).unwrap_err().to_string();
        assert!(mistake.contains(said), "{params}: {mistake}");
    }
}
