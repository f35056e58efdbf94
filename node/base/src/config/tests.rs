//! The configuration as a whole: precedence, all problems at once, and the documented sample.

use std::path::Path;
use std::time::Duration;

use quorla_ledger::limits::NODE_SLOTS_MAX;

use super::{Config, KEYS, ProblemCode, Problems, Sources};

fn parse(text: &str) -> Result<Config, Problems> {
    Config::parse(text, Path::new("cluster.toml"))
}

fn codes(text: &str) -> Vec<&'static str> {
    parse(text).unwrap_err().iter().map(|problem| problem.code.as_str()).collect()
}

fn pair(name: &str, value: &str) -> (String, String) {
    (name.to_owned(), value.to_owned())
}

#[test]
fn empty_file_gives_the_documented_defaults() {
    let config = parse("").unwrap();
    assert_eq!(config.lease.ttl, Duration::from_secs(10));
    assert_eq!(config.transport.files.key, Path::new("/var/lib/quorla/keys/node.key"));
    assert_eq!(config.raft.snapshot_every_bytes, 64 << 20);
}

#[test]
fn documented_sample_loads_and_names_every_key() {
    let text = include_str!("../../../../cluster.toml");
    let config = parse(text).unwrap();
    assert_eq!(config.cluster.seeds.len(), 2);
    for key in KEYS {
        let (_, name) = key.path.split_once('.').unwrap();
        assert!(text.contains(&format!("\n{name} = ")) || text.contains(&format!("\n# {name} = ")), "{}", key.path);
    }
}

#[test]
fn defaults_in_the_table_of_keys_are_the_ones_in_force() {
    let plain = parse("").unwrap();
    for key in KEYS.iter().filter(|key| !key.default.starts_with(['(', '{', '['])) {
        let overrides = vec![pair(key.path, key.default)];
        let written = Config::load(&Sources { overrides, ..Sources::default() }).unwrap();
        assert_eq!(Config { warnings: Vec::new(), ..written }, plain, "{}", key.path);
    }
}

#[test]
fn unknown_key_is_refused_with_the_nearest_known_one() {
    let problems = parse("[node]\nname = \"a\"\ndata_dri = \"/x\"\n").unwrap_err();
    let problem = problems.iter().next().unwrap();
    assert_eq!(problem.code.as_str(), "config_unknown_key");
    assert_eq!(problem.origin.to_string(), "cluster.toml:3");
    assert!(problem.message.contains("did you mean node.data_dir?"), "{problem}");
}

#[test]
fn error_about_a_flag_says_how_to_correct_it() {
    for (key, value, message) in [
        ("jobs", "100", "unknown key jobs; did you mean retention.jobs?"),
        ("name", "a", "unknown key name; did you mean node.name or cluster.name?"),
        ("node.jobs", "100", "unknown key node.jobs; did you mean retention.jobs or node.labels?"),
        ("raft.ttl", "5s", "unknown key raft.ttl; did you mean lease.ttl?"),
        ("htp.key", "a", "unknown key htp.key; did you mean http.key?"),
        ("zzz", "1", "unknown key zzz"),
        ("cluster.expect", "many", "cluster.expect must be a whole number from 1 to 7, not \"many\""),
    ] {
        let overrides = vec![(key.to_owned(), value.to_owned())];
        let problems = Config::load(&Sources { overrides, ..Sources::default() }).unwrap_err();
        assert_eq!(Vec::from_iter(problems.iter().map(|problem| &problem.message)), [message]);
    }
}

#[test]
fn unknown_section_is_refused_with_the_nearest_known_one() {
    let problems = parse("[nodes]\nname = \"a\"\n").unwrap_err();
    assert!(problems.to_string().contains("did you mean [node]?"), "{problems}");
}

#[test]
fn key_without_use_is_unknown() {
    assert_eq!(codes("[lease]\ngpu = 1\n"), ["config_unknown_key"]);
}

#[test]
fn any_other_number_of_a_resource_is_a_counted_one() {
    let config = parse("[resources]\ncpu = \"2\"\ngpu = 4\nlicence_x = 0\n").unwrap();
    let expected = [("gpu".to_owned(), 4), ("licence_x".to_owned(), 0)];
    assert_eq!(config.resources.counted_resources, expected.into());
    assert_eq!(config.shown()["resources"]["gpu"], 4);
    let environment = vec![pair("QUORLA__RESOURCES__GPU", "2")];
    let config = Config::load(&Sources { environment, ..Sources::default() }).unwrap();
    assert_eq!(config.resources.counted_resources, [("gpu".to_owned(), 2)].into());
    for (wrong, code) in [
        ("slot = 4", "config_unknown_key"),
        ("memroy = \"8GiB\"", "config_unknown_key"),
        ("gpu = \"many\"", "config_invalid_value"),
        ("gpu = -1", "config_invalid_value"),
        ("gpu = 99999", "config_invalid_value"),
        ("\"g-p\" = 1", "config_invalid_value"),
    ] {
        assert_eq!(codes(&format!("[resources]\n{wrong}\n")), [code], "{wrong}");
    }
}

#[test]
fn all_problems_are_reported_at_once_with_their_lines() {
    let text =
        "[node]\nbind = \"nowhere\"\ncolour = 1\n[lease]\nttl = 5\nskew = \"1s\"\n[http]\nbind = \"0.0.0.0:80\"\n";
    let problems = parse(text).unwrap_err().to_string();
    for expected in [
        "cluster.toml:2: node.bind",
        "cluster.toml:3: unknown key",
        "cluster.toml:5: lease.ttl",
        "cluster.toml:8: 0.0.0.0:80",
    ] {
        assert!(problems.contains(expected), "{expected} in {problems}");
    }
}

#[test]
fn every_kind_of_problem_has_its_code() {
    for (text, expected) in [
        ("[node\n", "config_syntax"),
        ("[node]\nname = true\n", "config_invalid_value"),
        ("node = 3\n", "config_invalid_value"),
        ("[cluster]\nseeds = [\"a\"]\n", "config_invalid_value"),
        ("[cluster]\nexpect = 0\n", "config_out_of_range"),
        ("[cluster]\nvoters = 4\n", "config_invalid_value"),
        ("[resources]\nslots = 257\n", "config_out_of_range"),
        ("[resources]\nrun_as = [\"\"]\n", "config_invalid_value"),
        ("[limits]\nclient_connections = 1025\n", "config_out_of_range"),
        ("[node]\nlabels = { \"a=b\" = \"c\" }\n", "config_invalid_value"),
        ("[raft]\nheartbeat = \"900ms\"\n", "config_conflict"),
        ("[node]\nbind = \"0.0.0.0:7710\"\n", "config_conflict"),
        ("[http]\nbind = \"0.0.0.0:7711\"\n", "config_conflict"),
        ("[http]\ncert = \"/a.crt\"\n", "config_conflict"),
        ("[metrics]\nbind = \"7712\"\n", "config_invalid_value"),
        ("[cluster]\ntoken_addresses = [\"a:1,b:1\"]\n", "config_invalid_value"),
        ("[metrics]\npath = \"/v1/jobs\"\n", "config_conflict"),
        ("[metrics]\npath = \"/healthz\"\n", "config_conflict"),
        ("[retention]\nhot = \"401d\"\n", "config_out_of_range"),
        ("[archive]\ntarget = \"relative/path\"\n", "config_invalid_value"),
        ("[retention]\njobs = 99\n", "config_out_of_range"),
        ("[retention]\nevents_bytes = \"1GiB\"\n", "config_out_of_range"),
        ("[disk]\nlow_percent = 51\n", "config_out_of_range"),
        ("[disk]\nlow_percent = 4\n", "config_conflict"),
        ("[disk]\ncritical_bytes = \"11GiB\"\n", "config_conflict"),
        ("[log]\nfilter = \"=====\"\n", "config_invalid_value"),
    ] {
        assert_eq!(codes(text), [expected], "{text}");
    }
}

#[test]
fn a_conflict_names_a_line_that_sets_one_of_its_keys() {
    for (text, line) in [
        ("[raft]\nheartbeat = \"900ms\"\n", 2),
        ("[lease]\nskew = \"5s\"\n", 2),
        ("[lease]\nskew = \"5s\"\nttl = \"6s\"\n", 3),
        ("[limits]\noutput_per_job = \"5GiB\"\n", 2),
        ("[gossip]\ninterval = \"4s\"\n", 2),
        ("[disk]\nlow_percent = 4\n", 2),
    ] {
        assert_eq!(codes(text), ["config_conflict"], "{text}");
        let problems = parse(text).unwrap_err().to_string();
        assert!(problems.starts_with(&format!("cluster.toml:{line}: ")), "{problems}");
        assert_eq!(problems.contains("has its default value"), text.matches('=').count() == 1, "{problems}");
    }
}

#[test]
fn an_invalid_value_causes_no_conflict_with_its_default() {
    for text in [
        "[lease]\nttl = \"long\"\nskew = \"5s\"\n",
        "[lease]\nttl = \"2s\"\nskew = true\n",
        "[node]\nbind = \"0.0.0.0:7710\"\nadvertise = \"no port\"\n",
        "[disk]\nlow_percent = \"half\"\ncritical_percent = 20\n",
        "[http]\nbind = \"0.0.0.0:7711\"\ncert = \"/a.crt\"\nkey = true\n",
        "[oidc]\nissuer = 5\nclient_id = 'q'\nconsole_url = 'https://q.example.com'\n",
        "[oidc]\nissuer = 'https://id.example.com'\nclient_id = 'q'\nconsole_url = 'https://q.example.com'\nadmins = 5\n",
    ] {
        assert_eq!(codes(text), ["config_invalid_value"], "{text}");
    }
}

#[test]
fn an_insecure_issuer_does_not_hide_a_missing_key() {
    assert_eq!(codes("[oidc]\nissuer = 'http://id.example.com'\n"), ["config_invalid_value", "config_conflict"]);
}

#[test]
fn every_key_says_what_it_expects_instead_of_a_boolean() {
    for key in KEYS {
        let text = format!("{} = true", key.path);
        assert_eq!(codes(&text), ["config_invalid_value"], "{text}");
        let problem = parse(&text).unwrap_err().to_string();
        assert!(problem.contains(" must be ") && problem.contains(", not the boolean true"), "{problem}");
    }
}

#[test]
fn errors_name_the_cause_of_common_mistakes() {
    for (text, cause) in [
        ("cluster.seeds = ['a:1', 7710]", "must be a list of strings, not a list whose item 2 is not a string"),
        ("node.labels = { zone = 'a', rack = 4 }", "not a table whose value for \"rack\" is not a string"),
        ("lease.ttl = 00:00:10", "not the date or time 00:00:10"),
        ("cluster.expect = 99999999999999999999", "from 1 to 7, not 99999999999999999999"),
        ("node.advertise = '0.0.0.0:7710'", "an address that other nodes can connect to"),
        ("node.advertise = '[::]:7710'", "an address that other nodes can connect to"),
        ("cluster.expect = 3.0", "from 1 to 7, not 3.0"),
        ("log.format = true", "must be \"text\" or \"json\""),
        ("http.bind = 7711", "must be an address such as"),
        ("node.DATA_DIR = '/data'", "did you mean node.data_dir?"),
        ("resources.CPU = 4", "did you mean resources.cpu?"),
        ("resources.MEMROY = 4", "did you mean resources.memory?"),
        ("resources.RUN_AS_DEFAULT = '1000'", "did you mean resources.run_as_default?"),
        ("resources.GPU = 2\nresources.gpu = 3", "resources.gpu is also set in line 1"),
        ("[NODE]", "did you mean [node]?"),
        (&format!("encryption.key = '{}'", "5a".repeat(32)), "must not be the key itself"),
        ("encryption.key = '/var/lib/quorla/data/key'", "must not be inside of node.data_dir"),
        ("encryption.key = '/key'\nbackup.target = '/backups'", "backup.key must be set"),
        ("encryption.key = '/key'\narchive.target = '/archive'", "set archive.encryption = \"none\""),
    ] {
        let problem = parse(text).unwrap_err().to_string();
        assert!(problem.contains(cause), "{problem}");
    }
}

#[test]
fn whatever_labels_and_slots_pass_here_pass_in_the_ledger() {
    let long = "x".repeat(256);
    let text =
        |label: &str, slots| format!("[node]\nlabels = {{ {label} = \"{long}\" }}\n[resources]\nslots = {slots}\n");
    let config = parse(&text(&long, NODE_SLOTS_MAX)).unwrap();
    quorla_ledger::spec::check::labels(&config.node.labels).unwrap();
    assert_eq!(codes(&text(&format!("{long}x"), NODE_SLOTS_MAX)), ["config_out_of_range"]);
    assert_eq!(codes(&text(&long, NODE_SLOTS_MAX + 1)), ["config_out_of_range"]);
}

#[test]
fn missing_file_is_a_problem_of_its_own() {
    let sources = Sources { file: Some("/nowhere/cluster.toml".into()), ..Sources::default() };
    let problems = Config::load(&sources).unwrap_err();
    assert_eq!(problems.iter().next().unwrap().code, ProblemCode::Unreadable);
}

#[test]
fn flags_win_over_environment_and_environment_over_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("cluster.toml");
    std::fs::write(&path, "[node]\nname = \"file\"\n[lease]\nttl = \"20s\"\n[cluster]\nexpect = 5\n").unwrap();
    let sources = Sources {
        file: Some(path),
        environment: vec![
            pair("QUORLA__NODE__NAME", "environment"),
            pair("QUORLA__LEASE__TTL", "30s"),
            pair("QUORLA__NODE__LABELS", "zone=a,disk=ssd"),
            pair("QUORLA_ADDR", "not ours"),
        ],
        overrides: vec![pair("node.name", "flag")],
    };
    let config = Config::load(&sources).unwrap();
    assert_eq!(config.node.name, "flag");
    assert_eq!(config.lease.ttl, Duration::from_secs(30));
    assert_eq!(config.cluster.expect, 5);
    assert_eq!(config.node.labels["disk"], "ssd");
}

#[test]
fn an_empty_text_gives_jobs_back_to_the_nodes_own_user() {
    let environment = vec![pair("QUORLA__RESOURCES__RUN_AS_DEFAULT", "nobody")];
    let named = Sources { environment, ..Sources::default() };
    assert_eq!(Config::load(&named).unwrap().resources.run_as_default.setting(), Some("nobody"));
    let taken_back = Sources { overrides: vec![pair("resources.run_as_default", "")], ..named };
    assert_eq!(Config::load(&taken_back).unwrap().resources.run_as_default.setting(), Some(""));
    assert_eq!(parse("").unwrap().resources.run_as_default.setting(), None);
}

#[test]
fn unknown_environment_variable_names_itself() {
    let environment = vec![pair("QUORLA__NODE__NMAE", "x")];
    let problems = Config::load(&Sources { environment, ..Sources::default() }).unwrap_err();
    let text = problems.to_string();
    assert!(text.contains("environment QUORLA__NODE__NMAE") && text.contains("node.name?"), "{text}");
}

#[test]
fn a_path_that_would_be_another_one_is_refused_with_the_cause() {
    for key in [
        "node.data_dir",
        "transport.cert",
        "transport.key",
        "transport.ca",
        "http.cert",
        "http.key",
        "archive.target",
        "backup.target",
        "backup.key",
        "log.file",
    ] {
        for (path, cause) in [("~/k/d2", "~"), ("/k/d2\r", "line ends"), (" /k/d2", "blanks")] {
            let sources = Sources { overrides: vec![pair(key, path)], ..Sources::default() };
            let problems = Config::load(&sources).unwrap_err().to_string();
            assert!(problems.contains(key) && problems.contains(cause), "{path:?}: {problems}");
        }
    }
}

#[test]
fn memory_without_a_unit_is_refused_where_it_is_no_number_of_bytes() {
    assert_eq!(codes("[resources]\nmemory = 8192\n"), ["config_invalid_value"]);
    for (memory, bytes) in [("0", 0), ("8589934592", 8 << 30), ("\"8GiB\"", 8 << 30)] {
        let config = parse(&format!("[resources]\nmemory = {memory}\n")).unwrap();
        assert_eq!(config.resources.memory_bytes, Some(bytes));
    }
}

#[test]
fn a_file_with_a_byte_order_mark_is_read_and_other_encodings_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("cluster.toml");
    let load = || Config::load(&Sources { file: Some(path.clone()), ..Sources::default() });
    std::fs::write(&path, "\u{feff}[node]\r\nname = \"n7\"\r\n").unwrap();
    assert_eq!(load().unwrap().node.name, "n7");
    let utf16: Vec<u8> = "\u{feff}[node]\r\nname = \"n8\"".encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(&path, utf16).unwrap();
    assert_eq!(load().unwrap().node.name, "n8");
    for (saved, expected) in [(b"[\0n\0".as_slice(), "UTF-16"), (b"[node]\n# caf\xe9\n", "line 2, after \"# caf\"")] {
        std::fs::write(&path, saved).unwrap();
        let problems = load().unwrap_err();
        assert_eq!(problems.iter().count(), 1);
        assert!(problems.to_string().contains(expected), "{problems}");
    }
}
