//! Completes what a program leaves out of a step: a command runs in the directory of the job that requests it, as its user,
//! with its variables, secrets, constraints and sandbox. One that asks for a sandbox gets only what it names (R207).

use quorla_api::{
    Constraint, ErrorBody, ErrorCode, FilesFrom, Isolation, JobId, JobRequest, Network, Payload, ReadLevel, as_json,
    limits::IMAGES_LABEL,
};
use quorla_ledger::{
    Ledger, command::Undo, ids::NodeId, limits::RESERVED_LABEL_PREFIX, record::JobRecord, spec::JobSpec,
};

use super::identity;
use crate::{convert, refuse, result::ApiResult, scope::Scope, step::StepAnswers, submit::check_job};

/// The jobs from which a command may inherit.
#[derive(Clone, Copy)]
pub(super) struct InheritanceSource {
    pub(super) scope: Scope,
    pub(super) requester: JobId,
    /// The job that runs the requester's worker.
    pub(super) inherits: Option<JobId>,
}

/// What a step gets from its job beside the fields of its request.
#[derive(Default)]
struct Inherited {
    /// The node that the step must run on, if it needs files that only that one has.
    node: Option<NodeId>,
    files_from: Vec<FilesFrom>,
    isolation: Option<Isolation>,
}

impl StepAnswers {
    /// The specification of a step. A question inherits from no job.
    pub(super) async fn step_spec(
        &self,
        attempt: &str,
        giver: Option<InheritanceSource>,
        mut job: JobRequest,
    ) -> ApiResult<JobSpec> {
        check_job(&job)?;
        job.idempotency_key = None;
        let Inherited { node, files_from, isolation } = match giver.filter(|_| job.function.is_none()) {
            Some(giver) => self.inherit(attempt, giver, &mut job).await?,
            None => Inherited::default(),
        };
        let mut spec = convert::spec_with(job, isolation, self.ledger.inspect(Ledger::command_version));
        spec.demand.node = node;
        spec.program.options.files_from = files_from;
        Ok(spec)
    }

    /// The undo of a step. `is_json` says whether that step's input is JSON.
    pub(super) async fn undo_of(
        &self,
        attempt: &str,
        giver: InheritanceSource,
        undo: Option<Box<JobRequest>>,
        step: &JobSpec,
        is_json: bool,
    ) -> ApiResult<Option<Box<Undo>>> {
        let Some(mut undo) = undo.map(|undo| *undo) else { return Ok(None) };
        let invalid = |why: &str| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"));
        if !matches!(undo.stdin.as_bytes(), b"" | b"null") || undo.large_input.is_some() {
            return Err(invalid("its undo has an input, but gets the input and the result of the step")
                .hint("Leave it out, or use a step with `when` in place of the undo."));
        }
        undo.stdin = Payload::default();
        if undo.function.is_some() {
            if step.program.options.large_input.is_some() {
                return Err(invalid("its input is too large to be passed to an undo").hint("Pass it as a file."));
            }
            undo.stdin = as_json(step.program.stdin.as_bytes(), is_json).into();
            undo.input_sets.clone_from(&step.program.options.input_sets);
        }
        let digest = identity::undo(&undo);
        Ok(Some(Box::new(Undo { spec: self.step_spec(attempt, Some(giver), undo).await?, digest })))
    }

    /// Fills in what a command leaves out from the job that requests it, or from the job that runs the requester's worker.
    async fn inherit(&self, attempt: &str, source: InheritanceSource, job: &mut JobRequest) -> ApiResult<Inherited> {
        let InheritanceSource { scope, requester, inherits } = source;
        let nothing = |job: &JobRequest| Inherited { isolation: Some(job.isolation()), ..Inherited::default() };
        let reading = self.ledger.read(scope.in_team(scope.team), attempt, ReadLevel::Linearizable).await?;
        let record = |id: JobId| reading.job(id)?.ok_or_else(|| refuse::unknown_job(attempt, id));
        let own: JobRecord = record(requester)?;
        let giver = match (inherits, own.demand.calls_function()) {
            (Some(from), _) => record(from)?,
            (None, false) => own,
            (None, true) => return alone(attempt, job).map(|()| nothing(job)),
        };
        let Some(mut spec) = reading.spec(giver.id)? else {
            // R79: its network is not known any more.
            if giver.demand.is_sandboxed() {
                job.network = Network::None;
            }
            return Ok(nothing(job));
        };
        // A step that asks for a sandbox runs code that the job does not trust.
        if job.is_sandboxed() {
            spec.secrets.clear();
        }
        // Files of its own need a fresh directory, and a sandbox or image of its own has other directories.
        let is_elsewhere = job.image.is_some() || (job.is_sandboxed() && !spec.program.options.sandbox);
        let inherited = spec.program.working_directory.filter(|_| !job.starts_with_files() && !is_elsewhere);
        giver.workspace_start().into_iter().for_each(|version| spec.program.options.start_in(version));
        let mut given = spec.program.options.clone();
        let isolation = given.withhold_from(job);
        if isolation.is_some() && job.is_untrusted() {
            spec.program.env.clear();
        } else {
            job.working_directory = job.working_directory.take().or(inherited);
        }
        given.clone().pass_to_step(job);
        spec.program.options.check_step(job)?;
        let files_from = given.files_from_in(&job.files);
        job.check_sandbox()?;
        // A variable of the step replaces an inherited one, whether either is a secret or not.
        spec.program.env.retain(|variable, _| !job.secrets.contains_key(variable));
        spec.secrets.retain(|variable, _| !job.env.contains_key(variable));
        job.secrets = spec.secrets.into_iter().chain(std::mem::take(&mut job.secrets)).collect();
        job.env = spec.program.env.into_iter().chain(std::mem::take(&mut job.env)).collect();
        job.constraints.extend(spec.demand.constraints.into_iter().filter(is_inherited));
        // Every node can get its files.
        let is_relative = is_relative(job) && !job.starts_with_files();
        if is_relative && job.working_directory.is_none() {
            let message = format!("{attempt}: the program is relative, and the job has a directory of its own");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(
                "Name the program by its absolute path, or give the job files or a directory: --files DIR, -C DIR",
            ));
        }
        let placed = giver.state.placed().map(|placed| placed.node).filter(|_| is_relative);
        Ok(Inherited { node: placed.or(spec.demand.node), files_from, isolation })
    }
}

/// A step gets the constraints for the abilities that it needs itself. A constraint on the processor is inherited with
/// the image.
fn is_inherited(constraint: &Constraint) -> bool {
    let names_processor = constraint.label == IMAGES_LABEL && !constraint.is_for_sandbox();
    names_processor || !constraint.label.starts_with(RESERVED_LABEL_PREFIX)
}

/// Whether its program is looked up in its directory. An image may have it there.
fn is_relative(job: &JobRequest) -> bool {
    job.image.is_none() && job.command.first().is_some_and(|program| program.contains('/') && !program.starts_with('/'))
}

/// A command that has no job to inherit from starts in a new directory, like any job.
fn alone(attempt: &str, job: &JobRequest) -> ApiResult<()> {
    if !is_relative(job) || job.starts_with_files() {
        return Ok(());
    }
    let message =
        format!("{attempt}: the worker is no job of this cluster, so there is no directory with this program");
    Err(ErrorBody::new(ErrorCode::InvalidRequest, message)
        .hint("Give it files, name the program by its absolute path, or start the worker as a job."))
}
