//! What the settings of a team mean for its new jobs: sandboxes, users, and quotas. Placement enforces the rest.

use quorla_api::{AllowedHost, Network};

use crate::{
    apply::{scope::STEPS_QUOTA_FACTOR, transaction::Transaction},
    definition::{DefinitionRecord, Template},
    hot::{
        quotas::LiveUsage,
        teams::{TeamAccount, needs},
    },
    ids::TeamId,
    ledger::Records,
    limits::{DEFINITIONS_BYTES_MAX, DEFINITIONS_MAX, LIVE_BYTES_MAX, LIVE_JOBS_MAX},
    reply::Refusal,
    run::PlannedStep,
    spec::{JobSpec, check::SpecFault},
    team::{TeamQuota, TeamRefusal},
    units::to_u64,
};

impl<R: Records> Transaction<'_, R> {
    /// Refuses a job that its team may never run, and gives it the sandbox and the hosts that the team requires, or else the
    /// default network of its sandbox. Returns whether that changed it.
    pub(crate) fn follow_team_rules(&self, spec: &mut JobSpec) -> Result<bool, Refusal> {
        self.check_demand_of_team(spec)?;
        let lacks_sandbox = self.lacks_sandbox(spec);
        if lacks_sandbox {
            spec.require_sandbox().map_err(Refusal::SpecIsInvalid)?;
        }
        let options = &mut spec.program.options;
        let hosts =
            self.hosts_of_team(spec.demand.team).filter(|_| options.sandbox && options.network == Network::Host);
        let Some(hosts) = hosts else {
            // R205: only commands of version 5 have an isolation, so earlier entries keep their network.
            let network = options.network_in_effect();
            return Ok((std::mem::replace(&mut options.network, network) != network) || lacks_sandbox);
        };
        options.network = Network::Cluster;
        options.hosts = hosts.to_vec();
        Ok(true)
    }

    /// The same without the change.
    pub(crate) fn check_team_rules(&self, spec: &JobSpec) -> Result<(), Refusal> {
        if self.lacks_sandbox(spec) {
            self.follow_team_rules(&mut spec.clone()).map(drop)
        } else {
            self.check_demand_of_team(spec)
        }
    }

    /// Refuses a definition whose jobs would be refused. They get their sandboxes when they are accepted.
    pub(crate) fn check_template_for_team(&self, template: &Template) -> Result<(), Refusal> {
        if template.plan.is_empty() {
            self.check_team_rules(&template.spec)
        } else {
            self.check_plan_for_team(&template.plan)
        }
    }

    /// Refuses a run that would wait for ever for a step to be accepted (I16).
    pub(crate) fn check_plan_for_team(&self, plan: &[PlannedStep]) -> Result<(), Refusal> {
        plan.iter()
            .try_for_each(|step| self.check_team_rules(&step.spec).and_then(|()| self.check_tasks_fit_team(step)))
    }

    pub(crate) fn check_tasks_fit_team(&self, step: &PlannedStep) -> Result<(), Refusal> {
        let needs = step.tasks.map_or(1, |tasks| u64::from(tasks.last.saturating_sub(tasks.first)) + 1);
        match self.hot().trust.teams().settings(step.spec.team()).quotas.live_jobs_max {
            Some(max) if needs > max => {
                Err(TeamRefusal::JobExceedsQuota { quota: TeamQuota::LiveJobs, needs, max }.into())
            }
            _ => Ok(()),
        }
    }

    /// Refuses jobs beyond the quota of their team, or beyond its part of the ledger. Steps find room when new jobs don't (R44).
    pub(crate) fn check_room_of_team(&self, team: TeamId, added: LiveUsage, is_step: bool) -> Result<(), Refusal> {
        let hot = self.hot();
        if let Some(max) = hot.trust.teams().settings(team).quotas.live_jobs_max.filter(|_| added.jobs > 0) {
            let max = max.saturating_mul(if is_step { STEPS_QUOTA_FACTOR } else { 1 });
            let used = hot.queues.counts_of(team).all();
            if used + added.jobs > max {
                return Err(
                    TeamRefusal::QuotaIsUsed { quota: TeamQuota::LiveJobs, used, added: added.jobs, max }.into()
                );
            }
        }
        if is_step || !hot.trust.teams().are_used() {
            return Ok(());
        }
        // As for the last of several jobs, so that each of them passes too. The tasks of an array have a bound of their own.
        let earlier = added.jobs.saturating_sub(1).min(to_u64(crate::limits::GRAPH_JOBS_MAX));
        let jobs = to_u64(hot.jobs.len()) + earlier;
        hot.check_part("live jobs", jobs, to_u64(LIVE_JOBS_MAX), || hot.jobs_of(team) + earlier)?;
        let bytes = self.live_bytes().0;
        let own = || hot.live_bytes_of(team, bytes) + added.bytes;
        Ok(hot.check_part("bytes of live jobs", bytes + added.bytes, LIVE_BYTES_MAX, own)?)
    }

    /// Refuses another version of this definition if its team has used up its part of all definitions.
    pub(crate) fn check_part_of_definitions(&self, record: &DefinitionRecord) -> Result<(), Refusal> {
        let all = &self.hot().definitions;
        let (own, own_bytes) = all.of_team(record.team);
        if record.version == 0 {
            self.hot().check_part("definitions", to_u64(all.count), to_u64(DEFINITIONS_MAX), || own)?;
        }
        Ok(self.hot().check_part("bytes of definitions", all.bytes, DEFINITIONS_BYTES_MAX, || own_bytes)?)
    }

    fn lacks_sandbox(&self, spec: &JobSpec) -> bool {
        self.hot().trust.teams().settings(spec.team()).sandbox
            && !spec.program.options.sandbox
            && !spec.demand.calls_function()
    }

    /// R79: the list that bounds its sandboxes, if it has one.
    fn hosts_of_team(&self, team: TeamId) -> Option<&[AllowedHost]> {
        self.hot().trust.teams().settings(team).network.as_deref()
    }

    fn check_demand_of_team(&self, spec: &JobSpec) -> Result<(), Refusal> {
        // R77
        if !spec.team().is_default() && spec.program.options.run_as.is_some() {
            return Err(TeamRefusal::UserIsFixed.into());
        }
        if let Some(allowed) = self.hosts_of_team(spec.team())
            && let Some(host) = spec.program.options.hosts.iter().find(|host| !host.is_within(allowed))
        {
            return Err(TeamRefusal::HostIsNotAllowed(host.clone()).into());
        }
        let options = &spec.program.options;
        if options.network == Network::Public && options.hosts.is_empty() && self.hosts_of_team(spec.team()).is_some() {
            let why = "the sandboxes of its team may reach only a list of hosts, so it can't have the network `public`";
            return Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why.to_owned())));
        }
        let settings = self.hot().trust.teams().settings(spec.team());
        let Some(quota) = TeamAccount::idle(spec.team(), settings).lack(&spec.demand) else { return Ok(()) };
        let max = settings.quotas.of(quota).expect("it is exceeded");
        Err(TeamRefusal::JobExceedsQuota { quota, needs: needs(&spec.demand).of(quota), max }.into())
    }
}
