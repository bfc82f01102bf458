//! Decides whether a failure is an outage, which is waited out, or a fault of the table, which uses up an attempt.
//!
//! Some errors say it themselves: a full disk, a refused connection. Others can be either: a timeout, a denied write, a missing
//! folder. For those the node probes the migration's connections, and the table is to blame if all of them work.

use super::outcome::MAX_BACKOFF_MILLIS;
use crate::data_plane::{Class, Failure, Service};
use crate::ledger::outage::{Outage, OutageCause, Resource};
use crate::problem::Code;

const SHORTEST_WAIT_MILLIS: u64 = 1000;

/// The services whose outage could explain a failure, in the order in which they are probed.
#[must_use]
pub fn suspects(failure: &Failure) -> &'static [Service] {
    use Service::{NodeDisk, Source, Staging, Target};
    match (failure.unavailable, failure.code(), failure.class) {
        (Some(NodeDisk), ..) => &[],
        (Some(Staging), ..) => &[Staging],
        // A batch reads its target's files as it reads a source, and Spark's files as it reads a target.
        (Some(Source), ..) => &[Source, Target],
        (Some(Target), ..) => &[Target, Staging],
        (None, Code::Io | Code::CatalogUnavailable | Code::DiskFull, Class::Transient) => &[Source, Target, Staging],
        (None, Code::StagedFileChanged, Class::Transient) => &[Target],
        // With its mount gone, a source looks like a table that was removed.
        (None, Code::SourceUnreadable | Code::SourceChanged | Code::NotFound, _) => &[Source],
        (None, ..) => &[],
    }
}

/// The outage that a probe's failure shows, unless that is about the node or the configuration.
#[must_use]
pub fn of_probe(resource: Resource, failure: Failure) -> Option<OutageCause> {
    let is_of_service = matches!(failure.code(), Code::Io | Code::CatalogUnavailable | Code::DiskFull);
    (is_of_service && failure.class == Class::Transient).then_some(OutageCause {
        resource,
        problem: failure.problem,
        is_total: true,
    })
}

/// The outage behind a failure although no probe has failed. `named` is the resource that the failure itself blames, and `known`
/// the outage that the migration has waited for so far.
#[must_use]
pub fn without_probe(failure: &Failure, named: Option<Resource>, known: Option<&Outage>) -> Option<OutageCause> {
    // The known outage may have ended between the failure and the probe. The doubt is granted once, as it clears `is_total`.
    let may_have_ended = failure.class == Class::Transient && !suspects(failure).is_empty();
    let ended = known.filter(|known| may_have_ended && known.cause.is_total).map(|known| known.cause.resource.clone());
    Some(OutageCause { resource: named.or(ended)?, problem: failure.problem.clone(), is_total: false })
}

/// The pause before the next try: between a quarter and half of the time that the outage has lasted, and at most five minutes.
#[must_use]
pub fn wait_millis(lasted_millis: u64, random: u64) -> u64 {
    let longest = (lasted_millis / 2).clamp(SHORTEST_WAIT_MILLIS, MAX_BACKOFF_MILLIS);
    longest / 2 + random % (longest / 2)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problem::Problem;

    fn failure(code: Code) -> Failure {
        Failure::transient(Problem::new(code, "it", "is", "so"))
    }

    fn lake() -> Resource {
        Resource::Connection("lake".into())
    }

    #[test]
    fn an_error_that_outlives_an_outage_counts_from_its_second_time() {
        let total = Outage { cause: of_probe(lake(), failure(Code::Io)).unwrap(), since: 0 };
        let doubted = Outage { cause: without_probe(&failure(Code::Io), None, Some(&total)).unwrap(), since: 0 };
        assert_eq!(without_probe(&failure(Code::Io), None, Some(&doubted)), None);
        assert_eq!(without_probe(&failure(Code::WorkerDied), None, Some(&total)), None);
    }

    #[test]
    fn a_probe_that_could_not_run_shows_no_outage() {
        assert_eq!(of_probe(lake(), failure(Code::NoSession)), None);
        assert_eq!(of_probe(lake(), Failure::permanent(failure(Code::Io).problem)), None);
    }

    #[test]
    fn the_wait_grows_with_the_outage_up_to_five_minutes() {
        assert_eq!([0, 60_000, u64::MAX].map(|lasted| wait_millis(lasted, 0)), [500, 15_000, 150_000]);
        assert_eq!(wait_millis(u64::MAX, 149_999), MAX_BACKOFF_MILLIS - 1);
    }
}
