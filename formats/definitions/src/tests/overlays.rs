//! What an overlay changes, and what it may not.

use quorla_api::Definition;

use super::{REFERENCE, accepted, blocks};
use crate::{DefinitionFile, Format, as_toml, read_definition};

const SERVICE: &str = "name = 'shop'\ncommand = ['serve', '-v']\ninstances = 1\nenv = { MODE = 'test', DEBUG = 1 }\n\
    secrets = { STRIPE_KEY = 'stripe-test' }\nroute = { host = 'staging.example.com', path = '/shop' }\n";
const PIPELINE: &str = "name = 'etl'\non = { every = '5m' }\nenv = { REGION = 'eu' }\ninput = { a = 1 }\n\
    [[steps]]\nname = 'fetch.all'\ncommand = ['fetch']\ntimeout = '1m'\n[[steps]]\nname = 'load'\ncommand = ['load']\n";
/// The step `load` replaces two defaults.
const OWN_DB: &str = "name = 'etl'\nenv = { DB = 'test' }\ntimeout = '1m'\n[[steps]]\nname = 'fetch'\ncommand = ['fetch']\n\
    [[steps]]\nname = 'load'\ncommand = ['load']\ntimeout = '5m'\nenv = { DB = 'own' }\n";

fn overlaid(first: &str, overlays: &[&str]) -> Result<Definition, String> {
    let parse = |text: &str| DefinitionFile::parse(text.as_bytes(), None).unwrap();
    let mut file = parse(first);
    let results: Result<Vec<_>, _> = overlays.iter().map(|overlay| file.overlay(&parse(overlay))).collect();
    results.map(|mut results| results.pop().unwrap().definition).map_err(|mistake| mistake.to_string())
}

#[test]
fn an_overlay_gives_what_editing_the_file_would() {
    for (first, overlay, before, after) in [
        (SERVICE, "instances = { min = 2, max = 9, cpu = 70 }", "= 1\n", "= { min = 2, max = 9, cpu = 70 }\n"),
        (SERVICE, "name = 'shop'\nroute.host = 'example.com'", "staging.example", "example"),
        (SERVICE, "secrets: { STRIPE_KEY: stripe }", "stripe-test", "stripe"),
        (SERVICE, r#"{"command": ["serve"]}"#, ", '-v'", ""),
        (SERVICE, "memory = '1GiB'", "instances", "memory = '1GiB'\ninstances"),
        (SERVICE, "unset = 'env.DEBUG'", ", DEBUG = 1", ""),
        (
            SERVICE,
            "unset = ['env.DEBUG']\nsecrets.DEBUG = 'd'",
            ", DEBUG = 1 }\nsecrets = {",
            "}\nsecrets = { DEBUG = 'd',",
        ),
        (PIPELINE, "unset = ['on']\non = { event = 'go' }", "every = '5m'", "event = 'go'"),
        (SERVICE, "add = ['env.DSN']\nenv.DSN = 'a'", "DEBUG = 1", "DEBUG = 1, DSN = 'a'"),
        (
            PIPELINE,
            "add = 'steps.load.env.A'\n[[steps]]\nname = 'load'\nenv.A = 'b'",
            "['load']",
            "['load']\nenv.A = 'b'",
        ),
        (OWN_DB, "env.DB = 'live'\n[[steps]]\nname = 'load'\nenv.DB = 'own'", "'test'", "'live'"),
        (OWN_DB, "unset = 'steps.load.env.DB'\nenv.DB = 'test'", "env = { DB = 'own' }", ""),
        (PIPELINE, "input = { b = 2 }", "a = 1", "b = 2"),
        (PIPELINE, "[[steps]]\nname = 'load'\nenv.REGION = 'us'", "['load']", "['load']\nenv.REGION = 'us'"),
        (PIPELINE, "unset = ['steps.fetch.all.timeout']", "timeout = '1m'", ""),
        (PIPELINE, "unset = ['steps.load']", "[[steps]]\nname = 'load'\ncommand = ['load']", ""),
    ] {
        assert!(first.contains(before));
        assert_eq!(overlaid(first, &[overlay]), Ok(accepted(&first.replacen(before, after, 1))), "{overlay}");
    }
}

#[test]
fn a_later_overlay_wins() {
    let both = overlaid(SERVICE, &["instances = 2\nunset = 'route'", "instances = 3"]);
    assert_eq!(both, overlaid(SERVICE, &["instances = 3\nunset = 'route'"]));
}

#[test]
fn a_key_that_is_misspelt_or_matches_nothing_is_refused_with_the_line_of_the_overlay() {
    for (first, overlay, expected) in [
        (SERVICE, "\ninstanses = 2", "line 2: instanses: unknown key; did you mean `instances`?"),
        (SERVICE, "[route]\nhots = 'a.com'", "line 2: route.hots: unknown key; did you mean `host`?"),
        (
            SERVICE,
            "secrets.STRIPE_KY = 'live'",
            "line 1: secrets.STRIPE_KY: the definition has no \"STRIPE_KY\"; did you mean `STRIPE_KEY`?",
        ),
        (SERVICE, "label.tier = 'a'", "line 1: label.tier: the definition has no \"tier\"; if it is new, write add"),
        (SERVICE, "add = ['env.DSN']\nenv.DNS = 'a'", "line 2: env.DNS: the definition has no \"DNS\""),
        (SERVICE, "add = ['env.DSN']", "line 1: add: this overlay sets no name \"env.DSN\""),
        (OWN_DB, "env.DB = 'live'", "line 1: env.DB: `steps.load.env.DB` in the definition would keep its value"),
        (OWN_DB, "timeout = '1h'", "line 1: timeout: `steps.load.timeout` in the definition would keep its value"),
        (SERVICE, "params.region = 'us'", "line 1: params.region: the definition has no \"region\""),
        (SERVICE, "unset = ['env.DEBG']", "line 1: unset: the definition has no key \"env.DEBG\""),
        (SERVICE, "unset = ['instances']", "route: only a service can have"),
        (SERVICE, "secrets.MODE = 'mode'", "line 1: secrets.MODE: `env.MODE` in the definition sets this too"),
        (SERVICE, "[1]", "line 1: expected a table"),
        (
            PIPELINE,
            "[[steps]]\nname = 'lod'",
            "line 2: steps.name: the definition has no \"lod\"; did you mean `load`?",
        ),
        (PIPELINE, "[[steps]]\ntimeout = '1s'", "line 1: steps: `name` is missing"),
        (
            PIPELINE,
            "steps = [{ name = 'load' }, { name = 'load' }]",
            "line 1: steps.name: the overlay has this step twice",
        ),
        (PIPELINE, "steps = []", "line 1: steps: expected a list of the steps to change"),
        (PIPELINE, "[[steps]]\nname = 'load'\nenv.REGON = 'us'", "line 3: steps.load.env.REGON: the definition has no"),
        (
            PIPELINE,
            "[[steps]]\nname = 'load'\ntimeout = 'soon'",
            "line 3: steps.load.timeout: \"soon\" is not a duration",
        ),
    ] {
        let mistake = overlaid(first, &[overlay]).unwrap_err();
        assert!(mistake.starts_with(expected), "{overlay}: {mistake}");
    }
}

#[test]
fn a_step_that_a_changed_default_does_not_reach_is_named() {
    let previous = accepted(OWN_DB);
    let check = |text: String| {
        let next = read_definition(text.as_bytes(), None).unwrap();
        next.overrides.check(&previous, &next.definition).map_err(|error| error.message)
    };
    let changed = OWN_DB.replace("'test'", "'live'");
    assert!(check(changed.clone()).unwrap_err().contains("DB changes in etl, but the step load would keep"));
    assert!(check(OWN_DB.replacen("env = { DB = 'test' }", "secrets = { DB = 'db' }", 1)).is_err());
    for decided in [
        OWN_DB.to_owned(),
        OWN_DB.replace("'own'", "'other'"),
        OWN_DB.replace("'test'", "'own'"),
        changed.replace("'own'", "'other'"),
        changed.replace("env = { DB = 'own' }", ""),
    ] {
        assert_eq!(check(decided.clone()), Ok(()), "{decided}");
    }
}

#[test]
fn a_definition_that_is_written_and_read_again_keeps_the_names_of_its_overlays() {
    let models = "name = 'models'\n[[models.smart]]\nurl = 'https://example.com/v1'\nmodel = 'large'\n";
    for text in [SERVICE, PIPELINE, models] {
        let definition = Definition { applied_overlays: vec!["production.toml".to_owned()], ..accepted(text) };
        assert_eq!(accepted(&as_toml(&definition)), definition);
    }
}

#[test]
fn only_an_overlay_can_unset() {
    let file = DefinitionFile::parse(format!("{SERVICE}unset = 'env'").as_bytes(), Some(Format::Toml)).unwrap();
    assert!(file.read().unwrap_err().reason.contains("--overlay"));
}

#[test]
fn the_overlay_of_the_manual_fits_its_definition() {
    let (_, section) = REFERENCE.split_once("\n## Staging and production").unwrap();
    let [first, overlay, ..] = blocks(section, "toml")[..] else { panic!("the examples are missing") };
    assert_ne!(overlaid(first, &[overlay]).unwrap(), accepted(first));
}
