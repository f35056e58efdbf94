//! A service whose instances share the nodes with all other jobs. It is updated under faults. In the calm phase it must match its
//! definition, and is then removed.

use quorla_api::{DefinitionChange, HealthCheck, Instances, JobRequest, UpdatePolicy};
use quorla_ledger::{
    Command,
    command::DefinitionCommand,
    definition::{Definition, Template},
    ids::TeamId,
    service::{InstanceNote, Service, ServiceCommand},
    spec::{JobSpec, Program, RetryPolicy},
};

use crate::{messages::Site, workload, world::World};

/// Its name.
pub(crate) const SERVICE: &str = "service";
/// Longer than any world lasts.
const RUNS_MS_MIN: u64 = 1_000_000;

impl World {
    pub(super) fn version_of_service(&mut self) -> Command {
        let runs_ms = self.dice.between(RUNS_MS_MIN, 2 * RUNS_MS_MIN).to_string();
        let command = ["work", runs_ms.as_str(), "0", "false", "0"];
        let mut definition = Definition::new(SERVICE, JobRequest::new(command));
        definition.health = Some(HealthCheck::default());
        definition.instances = Some(Instances::exactly(if self.dice.chance(500) { 1 } else { 2 }));
        definition.update = Some(UpdatePolicy { watch_ms: 1_000, ..UpdatePolicy::default() });
        let spec = JobSpec {
            name: SERVICE.to_owned(),
            queue: "services".to_owned(),
            priority: 50,
            program: Program::new(command),
            retry: RetryPolicy::default(),
            ..workload::short_step(&mut self.dice, self.agenda.now(), false)
        };
        let template = Box::new(Template { definition, spec, plan: Vec::new() });
        let request = self.request_in(TeamId::DEFAULT);
        DefinitionCommand::Apply { request, template, first_due: None, if_version: None }.into()
    }

    pub(super) fn update_service(&mut self, site: Site) {
        if self.service_at(site).is_some() {
            let command = self.version_of_service();
            self.propose_from(site, command);
        }
    }

    /// A node says that its instances are ready, until its replica shows that.
    pub(super) fn report_instances(&mut self, site: Site) {
        let ledger = &self.node(site).expect("it is awake").replica.ledger;
        let notes = self.machines[site.0].processes.iter().filter_map(|(&fence, process)| {
            let record = ledger.running(process.job)?;
            let node = record.state.placed().filter(|placed| placed.fence == fence)?.node;
            let note =
                InstanceNote { node, job: process.job, fence, port: Some(80), is_ready: true, why: String::new() };
            (!record.instance()?.is_ready).then_some(note)
        });
        let notes: Vec<InstanceNote> = notes.collect();
        for note in notes {
            self.propose_from(site, ServiceCommand::Note(note));
        }
    }

    /// If the service never settles, its instances never end, and I16 reports that.
    pub(super) fn remove_settled_service(&mut self, site: Site) {
        let is_settled = self.service_at(site).is_some_and(|service| {
            let wanted = service.record().target.instances.min;
            service.record().update.is_none() && service.ready_of_target() == wanted
        });
        if is_settled {
            let request = self.request_in(TeamId::DEFAULT);
            let change = DefinitionChange::Remove;
            self.propose_from(
                site,
                DefinitionCommand::Change { request, name: SERVICE.into(), change, first_due: None, if_version: None },
            );
        }
    }

    fn service_at(&self, site: Site) -> Option<Service<'_>> {
        self.node(site)?.replica.ledger.service(TeamId::DEFAULT, SERVICE)
    }
}
