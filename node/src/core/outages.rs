//! Gathers the facts that tell an outage from a fault of the table. `skein_protocol::machine::outage` judges them.

use skein_protocol::data_plane::{Failure, ProbeRequest, Service};
use skein_protocol::ids::{ConnectionName, MigrationId, NodeId};
use skein_protocol::ledger::Entry;
use skein_protocol::ledger::entry::Fence;
use skein_protocol::ledger::fold::Fold;
use skein_protocol::ledger::outage::{BlockedJob, Outage, OutageCause, OutageChange, Resource};
use skein_protocol::machine::outage;
use skein_protocol::wire::Format;

use super::Core;

/// The job that failed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FailedJob {
    pub(crate) migration: MigrationId,
    /// The node that ran it.
    pub(crate) runner: NodeId,
    /// Whether it needs a target that takes files.
    pub(crate) writes: bool,
}

impl Core {
    /// The outage behind a failure; `None` if the table is to blame.
    pub(crate) async fn diagnose(&self, job: FailedJob, failure: &Failure) -> Option<OutageCause> {
        for service in outage::suspects(failure) {
            let Some(connection) = self.connection_of(job.migration, *service) else { continue };
            let request =
                ProbeRequest { connection: connection.clone(), writes: job.writes && *service != Service::Source };
            if let Err(probed) = self.act(|plane| plane.probe(request)).await
                && let Some(cause) = outage::of_probe(Resource::Connection(connection), probed)
            {
                return Some(cause);
            }
        }
        let named = failure.unavailable.and_then(|service| match service {
            Service::NodeDisk => Some(Resource::NodeDisk(job.runner)),
            _ => self.connection_of(job.migration, service).map(Resource::Connection),
        });
        outage::without_probe(failure, named, self.known_outage(job.migration).as_ref())
    }

    fn connection_of(&self, id: MigrationId, service: Service) -> Option<ConnectionName> {
        self.ledger.read(|state| {
            let migration = state.migration(id)?;
            match service {
                Service::Source => Some(state.policies().get(&migration.policy)?.policy.source_connection.clone()),
                Service::Target => Some(migration.target_connection.clone()),
                Service::Staging => Some(self.policy_of(migration, state)?.spec.spark.as_ref()?.connection.clone()),
                Service::NodeDisk => None,
            }
        })
    }

    /// The outage that the ledger has for a migration.
    pub(crate) fn known_outage(&self, id: MigrationId) -> Option<Outage> {
        self.ledger.read(|state| state.migration(id)?.outage.as_deref().cloned())
    }

    /// Whether the fleet's format has the entries of outages.
    pub(crate) fn records_outages(&self) -> bool {
        self.ledger.read(Fold::format) >= Format::OUTAGES
    }

    /// Records that a poll has met an outage, or no longer does. A poll that finds what the ledger has records nothing.
    pub(crate) async fn note_poll(&self, fence: Fence, failure: Option<&Failure>) {
        let job = FailedJob { migration: fence.migration, runner: self.node, writes: false };
        let cause = match failure {
            Some(failure) => self.diagnose(job, failure).await,
            None => None,
        };
        let gist = |cause: &OutageCause| (cause.resource.clone(), cause.problem.code, cause.is_total);
        let known = self.known_outage(fence.migration).map(|known| gist(&known.cause));
        if known == cause.as_ref().map(gist) || !self.records_outages() {
            return;
        }
        let change = cause.map_or(OutageChange::Over, |cause| {
            log(fence.migration, &cause);
            OutageChange::Met { job: BlockedJob::Poll, cause: Box::new(cause), retry_at: 0 }
        });
        if let Err(error) = self.record(Entry::Outage(fence, change)).await {
            tracing::warn!(migration = %fence.migration, %error, "the outage was not recorded; the next poll tries again");
        }
    }
}

/// Logs that a migration waits.
pub(crate) fn log(migration: MigrationId, cause: &OutageCause) {
    let (code, why) = (cause.problem.code, &cause.problem.why);
    match &cause.resource {
        Resource::Connection(connection) => {
            tracing::warn!(%migration, %connection, %code, %why, "the connection is unavailable; the work waits for it");
        }
        Resource::NodeDisk(node) => {
            tracing::warn!(%migration, %node, %code, %why, "the node's disk is unavailable; the work waits for it");
        }
    }
}
