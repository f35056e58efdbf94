//! The fields in which people type the values of an action, and how they are read.

use std::collections::BTreeMap;

use maud::{Markup, html};
use quorla_client::{ErrorBody, ErrorCode, ParseRateError, QueueLimits};

use crate::{parts::cut, site::Fields};

/// The name of a parameter's field is this and the name of the parameter.
const PARAM: &str = "param.";

/// The limits of a queue, as a person would type them.
pub(crate) fn typed_limits(limits: &QueueLimits) -> Fields {
    let values = [
        ("rate", limits.rate.map(|rate| rate.to_string())),
        ("running", limits.running_max.map(|max| max.to_string())),
        ("rate_each", limits.rate_each.map(|rate| rate.to_string())),
        ("running_each", limits.running_each.map(|max| max.to_string())),
        ("breaker", limits.breaker.map(|breaker| breaker.to_string())),
    ];
    values.iter().map(|(name, value)| (*name, value.as_deref())).collect()
}

/// `fair_by` is the label by which the queue is shared.
pub(crate) fn limit_fields(fair_by: Option<&str>, typed: &Fields) -> Markup {
    html! {
        p.row {
            label for="rate" { "Start at most" }
            input id="rate" name="rate" value=[typed.text("rate")] placeholder="any"; small { "such as 5/s" }
        }
        p.row {
            label for="running" { "Run at most" }
            input id="running" name="running" value=[typed.text("running")] placeholder="any" inputmode="numeric"; "at once"
        }
        @if let Some(label) = fair_by {
            p.row {
                label for="rate_each" { "Starts for each " (cut(label, 30)) }
                input id="rate_each" name="rate_each" value=[typed.text("rate_each")] placeholder="any";
            }
            p.row {
                label for="running_each" { "Running for each " (cut(label, 30)) }
                input id="running_each" name="running_each" value=[typed.text("running_each")] placeholder="any"
                    inputmode="numeric";
            }
        }
        p.row {
            label for="breaker" { "Breaker" }
            input id="breaker" name="breaker" value=[typed.text("breaker")] placeholder="none"; small { "such as 5/30s" }
        }
    }
}

pub(super) fn limits(typed: &Fields) -> Result<QueueLimits, ErrorBody> {
    let invalid = |message: String| ErrorBody::new(ErrorCode::InvalidRequest, format!("limit a queue: {message}"));
    let is_limit = |text: &&str| !["", "any", "none"].contains(&text.to_ascii_lowercase().as_str());
    let given = |name| typed.text(name).map(str::trim).filter(is_limit);
    // A number without a unit means starts per second.
    let rate = |name| {
        let rate = given(name).map(|rate| rate.parse().or_else(|error| format!("{rate}/s").parse().map_err(|_| error)));
        rate.transpose().map_err(|error: ParseRateError| invalid(error.to_string()))
    };
    let not_a_limit = |text| invalid(format!("{text:?} is not a whole number from 1 to {}", u32::MAX));
    let running = |name| given(name).map(|text| text.parse::<u32>().map_err(|_| not_a_limit(text))).transpose();
    let breaker = given("breaker").map(str::parse::<quorla_client::Breaker>).transpose();
    Ok(QueueLimits {
        rate: rate("rate")?,
        running_max: running("running")?,
        running_each: running("running_each")?,
        rate_each: rate("rate_each")?,
        breaker: breaker.map_err(|error| invalid(error.to_string()))?,
    })
}

pub(crate) fn instances_field(typed: Option<&str>) -> Markup {
    html! { input name="instances" value=[typed] aria-label="Number of instances" placeholder="auto"; }
}

/// `None` if the definition is to decide.
pub(super) fn instances(typed: &Fields) -> Result<Option<u32>, ErrorBody> {
    let given =
        typed.text("instances").map(str::trim).filter(|text| !text.is_empty() && !text.eq_ignore_ascii_case("auto"));
    let invalid = |text: &str| {
        ErrorBody::new(
            ErrorCode::InvalidRequest,
            format!("scale a service: {text:?} is neither a whole number nor auto"),
        )
    };
    given.map(|text| text.parse::<u32>().map_err(|_| invalid(text))).transpose()
}

pub(super) fn param_fields(defaults: &BTreeMap<String, String>, typed: &Fields) -> Markup {
    html! {
        @for (name, default) in defaults {
            @let field = format!("{PARAM}{name}");
            p.row {
                label for=(field) { (name) }
                input.wide id=(field) name=(field) value=[typed.text(&field)] placeholder=(default);
            }
        }
    }
}

/// The parameters whose fields are not empty.
pub(super) fn params(typed: &Fields) -> BTreeMap<String, String> {
    typed.with_prefix(PARAM).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_read_as_people_type_them() {
        let read = |form: &str| limits(&Fields::parse(form.as_bytes())).map_err(|error| error.message);
        assert_eq!(
            read("rate=+5+&running=2"),
            Ok(QueueLimits { rate: "5/s".parse().ok(), running_max: Some(2), ..QueueLimits::default() })
        );
        assert_eq!(read("rate=None&running="), Ok(QueueLimits::default()));
        let each = read("running_each=3&rate_each=2&breaker=5%2F30s").unwrap();
        assert_eq!(
            (each.running_each, each.rate_each, each.breaker),
            (Some(3), "2/s".parse().ok(), "5/30s".parse().ok())
        );
        assert!(read("rate=fast").unwrap_err().contains("\"fast\" is not a valid rate"));
    }

    #[test]
    fn a_number_of_instances_can_be_auto() {
        let read = |form: &str| instances(&Fields::parse(form.as_bytes())).ok();
        assert_eq!(["instances=", "instances=+Auto", "instances=0"].map(read), [Some(None), Some(None), Some(Some(0))]);
        assert_eq!(read("instances=-1"), None);
    }
}
