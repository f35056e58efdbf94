//! Error messages for refused requests about definitions.

use quorla_client::{Definition, DefinitionFault, ErrorBody, ErrorCode, check_short_name};
use quorla_ledger::{
    definition::DefinitionRefusal,
    limits::{DEFINITION_VERSIONS_KEPT, DEFINITIONS_BYTES_MAX, DEFINITIONS_MAX, EVENT_READERS_MAX},
};

const LIST_HINT: &str = "See all of them: quorla definition list";

/// Explains a refusal of the ledger.
pub(crate) fn refused(attempt: &str, refusal: &DefinitionRefusal) -> ErrorBody {
    let error = |code, why: &str| ErrorBody::new(code, format!("{attempt}: {why}"));
    match refusal {
        DefinitionRefusal::IsUnknown => error(ErrorCode::NotFound, "there is no such definition").hint(LIST_HINT),
        DefinitionRefusal::IsPaused => error(ErrorCode::InvalidRequest, "the definition is paused")
            .hint("Resume it: quorla definition resume NAME"),
        DefinitionRefusal::IsInvalid => error(ErrorCode::Internal, "the ledger refused what this node had accepted")
            .hint("This is a bug in Quorla."),
        // Clients repeat a request with this code by themselves.
        DefinitionRefusal::HasChanged => {
            error(ErrorCode::Overloaded, "the definition changed at the same time").hint("Try again.")
        }
        DefinitionRefusal::VersionIsUnknown => {
            let why = format!("the definition has no such version; the last {DEFINITION_VERSIONS_KEPT} are kept");
            error(ErrorCode::NotFound, &why).hint("See its versions: quorla definition history NAME")
        }
        DefinitionRefusal::AreExhausted => {
            let gib = DEFINITIONS_BYTES_MAX >> 30;
            let why = format!("a cluster can have at most {DEFINITIONS_MAX} definitions, with {gib} GiB in all");
            error(ErrorCode::LimitExceeded, &why).hint("Remove some: quorla definition remove NAME")
        }
        DefinitionRefusal::ReadersAreExhausted => {
            let why = format!("at most {EVENT_READERS_MAX} definitions can read one event");
            error(ErrorCode::LimitExceeded, &why).hint("Let one reader publish a second event for further ones.")
        }
        DefinitionRefusal::StepIsUnknown { steps } if steps.is_empty() => {
            error(ErrorCode::InvalidRequest, "the job is not a run of a definition with steps")
                .hint("Retry it without naming a step.")
        }
        DefinitionRefusal::StepIsUnknown { steps } => error(ErrorCode::NotFound, "the run has no step with this name")
            .hint(format!("Its steps are {}.", steps.join(", "))),
        DefinitionRefusal::RunWasRetried { by } => {
            error(ErrorCode::InvalidRequest, &format!("the run was retried already, as {by}"))
                .hint(format!("Continue from there: quorla job retry {}", by.short()))
        }
        DefinitionRefusal::StepHasRun { step } => {
            error(ErrorCode::InvalidRequest, &format!("the step {step} has `restart = never`, and has run already"))
                .hint(format!("If it is safe to run it again, name it: quorla job retry JOB --from {step}"))
        }
    }
}

/// Explains a mistake in a definition, with the step that has it.
pub(super) fn mistake(attempt: &str, definition: &Definition, fault: DefinitionFault) -> ErrorBody {
    let step = fault.step.map(|position| format!("step {:?}: ", definition.steps[position].name)).unwrap_or_default();
    ErrorBody { message: format!("{attempt}: {step}{}", fault.error.message), ..*fault.error }
}

pub(super) fn unknown(attempt: &str, name: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: there is no definition {name}")).hint(LIST_HINT)
}

/// Refuses a name that no definition can have, before it is looked up or proposed.
pub(super) fn check_name(attempt: &str, name: &str) -> Result<(), ErrorBody> {
    check_short_name("a definition", name)
        .map_err(|error| ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: {}", error.message)).hint(LIST_HINT))
}
