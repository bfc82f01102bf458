//! Migrations that meet an outage.

use skein_model::ids::MigrationId;
use skein_model::problem::{Code, Problem};

use super::Scenario;
use crate::entry::Entry;
use crate::outage::{BlockedJob, OutageCause, OutageChange, Resource};

/// The time of the next try after each outage, in milliseconds.
pub const RETRY_AT: u64 = 60_000;

/// The entry of a job that finds the target's store full.
pub fn met(scenario: &Scenario, id: MigrationId, job: BlockedJob) -> Entry {
    let problem = Problem::new(Code::DiskFull, "writing failed", "no space", "free some");
    let cause = Box::new(OutageCause { resource: Resource::Connection("lake".into()), problem, is_total: true });
    Entry::Outage(scenario.fence(id), OutageChange::Met { job, cause, retry_at: RETRY_AT })
}

/// Starts the first batch, which meets the outage.
pub fn fail_batch(scenario: &mut Scenario, id: MigrationId) {
    let (batch, attempt) = scenario.start(id, 0);
    scenario.fact(met(scenario, id, BlockedJob::Batch(batch, attempt)));
}

/// Starts and finishes the first batch.
pub fn finish_batch(scenario: &mut Scenario, id: MigrationId) {
    let started = scenario.start(id, 0);
    scenario.finish(id, started);
}
