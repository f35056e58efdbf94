//! Accepts several jobs of which later ones wait for earlier ones: all of them, or none (R55).

use crate::{
    apply::{
        Outcome,
        job::{AssignTiming, NewJob},
        promise::NewWork,
        request::{self, DedupResult},
        transaction::Transaction,
        unique::check_not_unique,
    },
    codec,
    command::{GraphSpec, SubmitGraph},
    hot::quotas::LiveUsage,
    ids::JobId,
    ledger::Records,
    limits::{AFTER_MAX, DEPENDENCIES_MAX, GRAPH_EDGES_MAX, GRAPH_JOBS_MAX},
    record::Stored,
    reply::{Refusal, Reply},
    spec::{After, JobSpec, check::SpecFault},
    units::{Bytes, to_u64},
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn submit_graph(&mut self, graph: SubmitGraph) -> Outcome {
        check(&graph)?;
        let SubmitGraph { request, mut jobs, seed } = graph;
        let as_digested =
            |job: &GraphSpec| GraphSpec { spec: job.spec.as_digested().into_owned(), after: job.after.clone() };
        let digest = request::digest("graph", &codec::encode(&jobs.iter().map(as_digested).collect::<Vec<_>>()));
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        for job in &mut jobs {
            // Defaults can make the specification larger, and the checks below must cover all that is accepted.
            self.give_defaults(&mut job.spec);
            self.pin_files(&mut job.spec);
            self.follow_team_rules(&mut job.spec)?;
            self.check_promise(NewWork::job(request.team, &job.spec))?;
        }
        jobs.iter().try_for_each(|job| self.check_after(&job.spec))?;
        if self.hot().dependents.len() + jobs.iter().map(GraphSpec::edges).sum::<usize>() > DEPENDENCIES_MAX {
            return Err(Refusal::LedgerIsFull);
        }
        let widest_ids = [JobId(u128::MAX); GRAPH_JOBS_MAX];
        let bytes = jobs.iter().map(|job| Bytes::of(&codec::encode(&Stored::V1(job.with_ids(&widest_ids)))).0).sum();
        self.check_room_for_all(request.team, &jobs.iter().map(|job| &job.spec).collect::<Vec<_>>(), bytes)?;
        let added = LiveUsage { jobs: to_u64(jobs.len()), bytes };
        self.check_quota(request.principal, added, false)?;

        let mut ids = Vec::new();
        for job in &jobs {
            let own = self.own_request(request.principal, request.team, seed, JobId::from_parts).traced(request.trace);
            let spec = job.with_ids(&ids);
            let new = NewJob::new(&own.request, own.digest, spec, own.seed);
            self.accept(new, AssignTiming::ByPlanner).expect("there is room for all");
            ids.push(own.request.id);
        }
        let reply = Reply::GraphSubmitted { jobs: ids };
        self.remember(&request, digest, &reply);
        Ok(reply)
    }
}

impl GraphSpec {
    /// How many jobs it waits for.
    #[must_use]
    pub const fn edges(&self) -> usize {
        self.after.len() + self.spec.after.len()
    }

    /// Its specification, once the earlier jobs have these ids.
    fn with_ids(&self, earlier: &[JobId]) -> JobSpec {
        let mut spec = self.spec.clone();
        spec.after
            .extend(self.after.iter().map(|&(position, when)| After { job: earlier[usize::from(position)], when }));
        spec
    }
}

/// Checks everything that needs no state.
pub(crate) fn check(graph: &SubmitGraph) -> Result<(), Refusal> {
    if graph.jobs.len() > GRAPH_JOBS_MAX || graph.jobs.iter().map(GraphSpec::edges).sum::<usize>() > GRAPH_EDGES_MAX {
        return Err(Refusal::CommandIsTooLarge);
    }
    for (position, job) in graph.jobs.iter().enumerate() {
        if job.edges() > AFTER_MAX || job.after.iter().any(|(other, _)| usize::from(*other) >= position) {
            return Err(Refusal::SpecIsInvalid(SpecFault::AfterIsInvalid));
        }
        job.spec.check().map_err(Refusal::SpecIsInvalid)?;
        check_not_unique("a job of a graph", &job.spec)?;
    }
    Ok(())
}
