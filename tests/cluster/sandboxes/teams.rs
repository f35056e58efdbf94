//! The jobs of two teams on one node (R77).

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use quorla_tests::children;
use quorla_tests::left_out::{Needs, leave_out};
use quorla_tests::trial::{settings, with};

use super::Site;

/// Prints a line for each thing that it can do to the process and the directories in its arguments.
const REACH: &str = r#"#!/bin/sh
exec 2>/dev/null
grep -qs 'hunter[2]' "/proc/$1/environ" && echo "reads its secret"
grep -qs QUORLA_JOB_TOKEN "/proc/$1/environ" && echo "reads its token"
kill -0 "$1" && echo "signals it"
test -r "$2/mine" && echo "reads its files"
test -w "$2" && echo "changes its files"
test -e "$XDG_CACHE_HOME/mine" -o -r "$3/mine" && echo "reads its cache"
test -n "$(find "$4/keys" "$4/data" -type f -readable \( -name '*.key' -o -name '*.log' -o -name '*.output' \))" && echo "reads the node"
true
"#;

/// Returns what a job of the same team can do.
pub(super) async fn one_team_finds_nothing_of_another(site: &Site) -> String {
    let script = r#"quorla team create red >/dev/null; quorla team create blue >/dev/null
        printf hunter2hunter2 | quorla secret set db --team red >/dev/null
        quorla job submit --team red --secret DB=db -- sh -c 'touch mine "$XDG_CACHE_HOME/mine"; echo up; exec sleep 1000'"#;
    let job = site.prints(script).await.parse().unwrap();
    site.until_printed(job, "up").await;
    let process = children::of_job(job)[0];
    let node = site.node_directory();
    let holds_mine = |pattern: &str| format!("$(dirname {node}/work/{pattern}/mine)");
    let reach =
        format!("--files reach -- ./reach {process} {} {} {node}", holds_mine("attempt-*"), holds_mine("cache/*"));
    site.write("reach", REACH);
    assert_eq!(site.prints(&format!("quorla job run --team blue {reach}")).await, "");
    site.prints(&format!("quorla job run --team red {reach}")).await
}

#[tokio::test]
async fn each_team_has_a_user_of_its_own_without_any_account() {
    if !rustix::process::geteuid().is_root() {
        return leave_out(Needs::Root, "to run jobs as the users of teams");
    }
    let recommended = with(settings(1), "QUORLA__RESOURCES__RUN_AS_DEFAULT", "nobody");
    let mut site = Site::start(with(recommended, "QUORLA__RESOURCES__TEAM_UIDS_FROM", "2100000000")).await;
    let of_its_own_team = one_team_finds_nothing_of_another(&site).await;
    assert_eq!(of_its_own_team, "signals it\nreads its cache");
    let ids = "for team in default red blue; do quorla job run --team $team -- id -G; done";
    assert_eq!(site.prints(ids).await, "65534\n2100000001\n2100000002");
    let home = "quorla job run --team red --save . -- sh -ec 'touch ~/key; ls ~; ls'";
    assert_eq!(site.prints(home).await, "key", "it is in HOME, and not in what is saved");
    site.exits(125, "quorla job run --team red --run-as nobody -- true").await.has(&["the team's user"]);
    site.exits(0, "quorla job cancel $(quorla job list --state running -o id)").await;

    // As under systemd, where everybody may pass through the node's directory.
    site.trial.node(0).stop().await.unwrap();
    fs::set_permissions(site.node_directory(), Permissions::from_mode(0o711)).unwrap();
    site.trial.cluster.restart(0).await.unwrap();
    let node = site.node_directory();
    let look = format!(
        "quorla job run --team blue -- sh -c 'cd {node}; ! cat keys/node.key && ! cd data/output && ! ls work'"
    );
    site.exits(0, &look).await;
    site.trial.stop().await;
}
