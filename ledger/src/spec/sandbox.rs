//! The sandbox of a job in its specification: the option, and the constraint that leads the job to a node with sandboxes (R78).

use quorla_api::{Constraint, FilesDigest, FilesRef, LabelRule, limits::SANDBOX_LABEL};

use super::{Demand, JobSpec, check::SpecFault};
use crate::definition::Template;

impl JobSpec {
    /// Puts a command into a sandbox, whether or not its submitter has asked for one. A call runs in its worker, and stays as it is.
    ///
    /// # Errors
    /// If it has something that a sandbox can't have.
    pub fn require_sandbox(&mut self) -> Result<(), SpecFault> {
        if self.demand.calls_function() || self.program.options.sandbox {
            return Ok(());
        }
        let program = &mut self.program;
        program.options.sandbox = true;
        self.demand.constraints.push(Constraint { label: SANDBOX_LABEL.to_owned(), rule: LabelRule::Exists });
        Ok(program.options.check_beside(program.working_directory.as_deref(), &program.stdin)?)
    }
}

impl Demand {
    /// Whether such a job runs in a sandbox.
    #[must_use]
    pub fn is_sandboxed(&self) -> bool {
        self.constraints.iter().any(Constraint::is_for_sandbox)
    }
}

impl Template {
    /// Whether one of its jobs has a sandbox with the weaker defaults of version 0.4 (R206).
    #[must_use]
    pub fn has_old_sandbox(&self) -> bool {
        let mut specs = [&self.spec].into_iter().chain(self.plan.iter().map(|step| &step.spec));
        specs.any(|spec| spec.program.options.has_old_sandbox())
    }

    /// The sets that are pinned when it is applied: the images of its jobs, and the files of a service.
    pub fn sets_to_pin(&self) -> impl Iterator<Item = FilesRef> + '_ {
        let specs = [&self.spec].into_iter().chain(self.plan.iter().map(|step| &step.spec));
        let images = specs.filter_map(|spec| Some(spec.program.options.image.as_ref()?.set()));
        let is_service = self.definition.is_service();
        let files = self.spec.program.options.files.iter().filter(move |_| is_service);
        images.chain(files.map(|files| files.set.clone()))
    }

    /// Their digests. A definition gets a new version if these change, even if its file has not.
    pub fn pinned_sets(&self) -> impl Iterator<Item = FilesDigest> + '_ {
        self.sets_to_pin().filter_map(|set| set.digest())
    }
}
