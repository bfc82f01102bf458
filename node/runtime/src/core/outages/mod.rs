//! Gathers the facts that tell an outage from a fault of the table. `skein_decisions::machine::outage` judges them.

use skein_decisions::machine::outage;
use skein_ledger::Entry;
use skein_ledger::entry::Fence;
use skein_ledger::outage::{BlockedJob, Outage, OutageCause, OutageChange, Resource};
use skein_model::connection::{Connection, is_object};
use skein_model::data_plane::activity::{Activity, ActivityGauge};
use skein_model::data_plane::{Failure, ProbeRequest, Service};
use skein_model::ids::{ConnectionName, MigrationId, NodeId};
use skein_model::plan::Plan;
use skein_model::problem::Code;
use skein_rpc::calls::ProbeCall;

use super::Core;

/// The job that failed.
#[derive(Debug, Clone, Copy)]
pub struct FailedJob<'a> {
    /// Its migration.
    pub migration: MigrationId,
    /// The node that ran it.
    pub runner: NodeId,
    /// Whether it needs a target that takes files.
    pub writes: bool,
    /// Its plan, if it has read one.
    pub plan: Option<&'a Plan>,
}

impl Core {
    /// Fails if a lake that has published tables has lost a local folder. No other call would fail for that: its tables look dropped,
    /// and new files would create the folder again. So jobs ask before they begin, and before they record what they have found.
    pub async fn require_lake(&self, connection: &ConnectionName) -> Result<(), Failure> {
        let Some(Connection::Iceberg(lake)) = self.config.connections.get(connection) else { return Ok(()) };
        let has_tables = self.ledger.read(|state| outage::has_tables(state, connection, &lake.warehouse));
        // It changes nothing, so it needs no session.
        self.data_plane()?.require_lake(connection.clone(), has_tables).await
    }

    /// The outage behind a failure; `None` if the table is to blame.
    pub async fn diagnose(&self, job: FailedJob<'_>, failure: &Failure) -> Option<OutageCause> {
        if let Some(lake) = self.connection_of(job.migration, Service::Target)
            && let Err(gone) = self.require_lake(&lake).await
        {
            self.rule_out_host(ProbeRequest { connection: lake.clone(), ..ProbeRequest::default() }.into()).await;
            return outage::of_probe(Resource::Connection(lake), gone);
        }
        for service in outage::suspects(failure) {
            let Some(connection) = self.connection_of(job.migration, *service) else { continue };
            let request = ProbeRequest { connection: connection.clone(), ..self.probe_of(job, *service, failure) };
            let Err(probed) = self.probe(request.clone(), *service, failure).await else { continue };
            self.rule_out_host(request.into()).await;
            if let Some(cause) = outage::of_probe(Resource::Connection(connection), probed) {
                return Some(cause);
            }
        }
        if failure.unavailable == Some(Service::NodeDisk) && job.runner == self.node {
            self.rule_out_host(ProbeCall::default()).await;
        }
        let named = failure.unavailable.and_then(|service| match service {
            Service::NodeDisk => Some(Resource::NodeDisk(job.runner)),
            _ => self.connection_of(job.migration, service).map(Resource::Connection),
        });
        outage::without_probe(failure, named, self.known_outage(job.migration).as_ref())
    }

    /// The data plane does not know a probed connection's role, so its own marks are ignored.
    async fn probe(&self, request: ProbeRequest, service: Service, failure: &Failure) -> Result<(), Failure> {
        let awaited = match service {
            Service::Source => Activity::Source,
            Service::Staging => Activity::Engine,
            Service::Target if failure.code() == Code::CatalogUnavailable => Activity::Catalog,
            Service::Target | Service::NodeDisk => Activity::Target,
        };
        let _probing = awaited.begin();
        let probe = std::pin::pin!(self.act(|plane| plane.probe(request)));
        ActivityGauge::default().observe(probe).await
    }

    /// The part of a probe that depends on the connection's role.
    fn probe_of(&self, job: FailedJob<'_>, service: Service, failure: &Failure) -> ProbeRequest {
        let mut request = ProbeRequest { writes: job.writes && service != Service::Source, ..ProbeRequest::default() };
        self.ledger.read(|state| match (state.migration(job.migration), service) {
            (Some(migration), Service::Source) => request.tables = migration.datasets().cloned().collect(),
            (Some(migration), Service::Target) => {
                request.tables = vec![migration.working_name().clone()];
                request.others = outage::other_tables(state, migration, failure);
            }
            (None, _) | (_, Service::Staging | Service::NodeDisk) => {}
        });
        if let (Some(plan), Service::Source) = (job.plan, service) {
            request.folders = source_folders(plan);
        }
        request
    }

    fn connection_of(&self, id: MigrationId, service: Service) -> Option<ConnectionName> {
        self.ledger.read(|state| {
            let migration = state.migration(id)?;
            match service {
                Service::Source => Some(state.version_of(migration)?.source_connection.clone()),
                Service::Target => Some(migration.target_connection.clone()),
                Service::Staging => Some(self.policy_of(migration, state)?.spec.spark.as_ref()?.connection.clone()),
                Service::NodeDisk => None,
            }
        })
    }

    /// The outage that the ledger has for a migration.
    pub fn known_outage(&self, id: MigrationId) -> Option<Outage> {
        self.ledger.read(|state| state.migration(id)?.outage.as_deref().cloned())
    }

    /// Records that a poll has met an outage, or no longer does. A poll that finds what the ledger has records nothing.
    pub(crate) async fn note_poll(&self, fence: Fence, failure: Option<&Failure>) {
        let job = FailedJob { migration: fence.migration, runner: self.node, writes: false, plan: None };
        let cause = match failure {
            Some(failure) => self.diagnose(job, failure).await,
            None => None,
        };
        if self.migration_is(fence.migration, |table| table.owner != self.node) {
            return;
        }
        let gist = |cause: &OutageCause| (cause.resource.clone(), cause.problem.code, cause.is_total);
        let known = self.known_outage(fence.migration);
        if known.as_ref().map(|known| gist(&known.cause)) == cause.as_ref().map(gist) {
            return;
        }
        let change = cause.map_or(OutageChange::Over, |cause| {
            log(fence.migration, &cause);
            OutageChange::Met { job: BlockedJob::Poll, cause: Box::new(cause), retry_at: 0 }
        });
        if let Err(error) = self.record(Entry::Outage(fence, change)).await {
            tracing::warn!(migration = %fence.migration, %error, "the outage was not recorded; the next poll tries again");
        }
        self.log_end(fence.migration, known);
    }

    /// Logs that a migration no longer waits, if an entry has just ended the outage that was `known` before it.
    pub fn log_end(&self, migration: MigrationId, known: Option<Outage>) {
        let Some(Outage { cause, since }) = known else { return };
        if self.known_outage(migration).is_some_and(|now| now.cause.resource == cause.resource) {
            return;
        }
        let seconds = self.now().saturating_sub(since) / 1000;
        match cause.resource {
            Resource::Connection(connection) => {
                tracing::info!(%migration, %connection, seconds, "the work no longer waits for the connection");
            }
            Resource::NodeDisk(node) => {
                tracing::info!(%migration, %node, seconds, "the work no longer waits for the node's disk");
            }
        }
    }
}

/// The folder of a plan's source, and those of its files that are stored elsewhere.
fn source_folders(plan: &Plan) -> Vec<String> {
    let elsewhere = plan.source.files.folders_with(|file| file.path.starts_with('/') || is_object(&file.path));
    elsewhere.into_iter().chain([plan.source.location.clone()]).collect()
}

/// Logs that a migration waits.
pub fn log(migration: MigrationId, cause: &OutageCause) {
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
