//! R110: which voters are not complete yet, because they lack file sets. A vote alone does not make it safe to stop another one.

use quorla_client::StoreStatus;

/// One sentence for each voter that must still get sets. A voter that gives no answer has one if `must_answer` says so.
pub(super) fn incomplete(files: &StoreStatus, must_answer: impl Fn(&str) -> bool) -> Vec<String> {
    let words = files.voters.iter().filter_map(|voter| {
        let node = &voter.node;
        match (files.sets_to_copy(voter), &files.target) {
            (Some(0), _) => None,
            (Some(sets), None) => Some(format!("{node} must still fetch {sets} of the file sets")),
            (Some(sets), Some(target)) => {
                Some(format!("{target} must still get {sets} of the file sets, as {node} sees it"))
            }
            (None, _) => must_answer(node).then(|| format!("{node} does not say which file sets it has")),
        }
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn voters_wait_for_sets_that_have_a_copy_also_where_nodes_do_not_count_the_lost_ones() {
        for (missing, sets_lost, expected) in [
            ([Some(0), Some(0)], Some(0), &[][..]),
            ([Some(2), Some(5)], Some(2), &["n2 must still fetch 3 of the file sets"]),
            ([Some(2), Some(2)], None, &[]),
            ([Some(0), Some(1)], None, &["n2 must still fetch 1 of the file sets"]),
            (
                [Some(1), Some(1)],
                Some(0),
                &["n1 must still fetch 1 of the file sets", "n2 must still fetch 1 of the file sets"],
            ),
            ([None, None], None, &["n1 does not say which file sets it has"]),
        ] {
            let voters =
                json!([{"node": "n1", "sets_missing": missing[0]}, {"node": "n2", "sets_missing": missing[1]}]);
            let files = json!({"sets": 9, "bytes": 9, "bytes_max": 9, "output_bytes": 0, "voters": voters, "sets_lost": sets_lost});
            assert_eq!(incomplete(&serde_json::from_value(files).unwrap(), |node| node == "n1"), expected);
        }
    }
}
