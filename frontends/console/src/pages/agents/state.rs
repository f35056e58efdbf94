//! The state of an agent, its earlier versions, and the buttons that restore one.

use maud::{Markup, html};
use quorla_client::{FunctionKey, StateVersion, StateView};

use crate::{
    action::{Action, seen},
    download,
    parts::{address_for_agent, block_or_download, columns},
    visit::Visit,
};

/// `versions` are the newest first.
pub(super) fn section(visit: &Visit, of: &FunctionKey, versions: &[StateVersion], state: &StateView) -> Markup {
    let newest = state.version.as_ref().map_or(0, |newest| newest.version);
    let roll_back = |version: u64| {
        let FunctionKey { queue, function, key } = of.clone();
        Action::RollBack { queue, function, key, version: version.to_string(), seen: seen::of_number(newest) }
    };
    let FunctionKey { queue, function, key } = of.clone();
    let reset = Action::Reset { queue, function, key, seen: seen::of_number(newest) };
    let earlier = before(versions, newest);
    html! {
        @if let Some(state) = &state.state {
            (block_or_download("State", state.as_bytes(), &address_for_agent(download::STATE, of)))
        } @else { p { "It has no state." } }
        div.row {
            @if let Some(earlier) = earlier { (roll_back(earlier).button(visit, &format!("Roll back to version {earlier}"), false)) }
            @if state.state.is_some() { (reset.confirmed(visit, "Reset")) }
        }
        @if !versions.is_empty() {
            table.stack id="versions" {
                (columns(&["Version", "Change", "#At", "Restore"]))
                tbody {
                    @for one in versions {
                        tr id={ "version-" (one.version) } {
                            th scope="row" { (one.version) @if one.version == newest { ", current" } }
                            td { (seen::state_change(one)) }
                            td.n data-label="At" { (visit.clock.at(one.at_ms)) }
                            td {
                                @if Some(one.version) == earlier { small { "with the button above" } }
                                @else if one.version != newest && one.bytes.is_some() {
                                    (roll_back(one.version).button(visit, &format!("Restore version {}", one.version), false))
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// The state before this version. A rollback stands for the version that it has restored, so a second one goes further back.
fn before(versions: &[StateVersion], mut number: u64) -> Option<u64> {
    for version in versions {
        if version.version == number {
            number = version.rollback_to.unwrap_or(number);
        }
    }
    versions.iter().find(|version| version.version < number && version.bytes.is_some()).map(|version| version.version)
}
