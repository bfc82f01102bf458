//! Decides whether a failure is an outage, which is waited out, or a fault of the table, which uses up an attempt.
//!
//! Some errors say it themselves: a full disk, a refused connection. Others can be either: a timeout, a denied write, a missing
//! folder. For those the node probes the migration's connections, and the table is to blame if all of them work.

use skein_ledger::outage::{Outage, OutageCause, Resource};
use skein_ledger::{Migration, Phase, State};
use skein_model::connection::is_object;
use skein_model::data_plane::{Class, Failure, Service};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::problem::{Code, ProblemKind};

use super::outcome::MAX_BACKOFF_MILLIS;

const SHORTEST_WAIT_MILLIS: u64 = 1000;
/// A verification waits so long for its source. That may be gone for good, and the table can be checked without it.
const SOURCE_PATIENCE_MILLIS: u64 = 60 * 60_000;
/// Other tables that a probe may ask a catalog about.
const MOST_OTHER_TABLES: usize = 8;

/// Whether Skein has published a table in a connection's present warehouse, so that its folders must exist.
#[must_use]
pub fn has_tables(state: &State, connection: &ConnectionName, warehouse: &str) -> bool {
    let folder = format!("{}/", warehouse.trim_start_matches("file://").trim_end_matches('/'));
    let is_there = |migration: &Migration| {
        let first = migration.first_intent();
        let location = first.map_or("", |intent| intent.table.metadata_location.trim_start_matches("file://"));
        is_object(warehouse) || location.starts_with(&folder)
    };
    let phases = [Phase::Committed, Phase::RollingBack, Phase::Paused, Phase::Quarantined];
    // A published table is in another phase while its round awaits an approval.
    state.published_in(connection).any(|one| (one.is_published() || phases.contains(&one.phase)) && is_there(one))
}

/// The tables that show whether a catalog refuses only `migration`'s. They are followed, so Skein must be allowed to commit to them.
#[must_use]
pub fn other_tables(state: &State, migration: &Migration, failure: &Failure) -> Vec<TableName> {
    if failure.code() != Code::CatalogUnavailable || state.followed_tables().next().is_none() {
        return Vec::new();
    }
    // Ids are hashes, so the first tables are a sample of all policies and databases.
    let others = state
        .published_in(&migration.target_connection)
        .filter(|other| other.phase == Phase::Committed && state.follows(other) && other.target != migration.target);
    others.take(MOST_OTHER_TABLES).map(|other| other.working_name().clone()).collect()
}

/// Whether a verification has waited long enough for `resource`, and goes on without its source. A cut-over cannot.
#[must_use]
pub fn verifies_without(state: &State, migration: &Migration, resource: &Resource, now: u64) -> bool {
    let is_source = matches!(resource, Resource::Connection(name) if *name != migration.target_connection);
    let known = migration.outage.as_ref().filter(|known| known.cause.resource == *resource);
    let is_cutting_over = state.cutover_of(migration).is_some_and(|cutover| !cutover.step.is_end());
    is_source && !is_cutting_over && known.is_some_and(|known| now >= known.since + SOURCE_PATIENCE_MILLIS)
}

/// The services whose outage could explain a failure, in the order in which they are probed.
#[must_use]
pub fn suspects(failure: &Failure) -> &'static [Service] {
    use Service::{NodeDisk, Source, Staging, Target};
    match (failure.unavailable, failure.code(), failure.class) {
        _ if failure.problem.kind() == Some(ProblemKind::CredentialsRefused) => &[],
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
    let is_of_service = matches!(failure.code(), Code::Io | Code::CatalogUnavailable | Code::DiskFull)
        && failure.problem.kind() != Some(ProblemKind::CredentialsRefused);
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
    use skein_ledger::entry::RulesApproval;
    use skein_ledger::scenario::{NODE, Scenario};
    use skein_ledger::{Entry, Seat};
    use skein_model::ids::SessionNo;
    use skein_model::problem::Problem;
    use skein_wire::Format;

    use super::*;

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
    fn a_warehouse_has_tables_only_once_one_is_published_in_it() {
        let mut scenario = Scenario::default();
        let id = scenario.policy("p", &["t"], |policy| policy.approval_required = false)[0];
        let lake = scenario.migration(id).target_connection.clone();
        assert!(!has_tables(&scenario.state, &lake, "/"));
        scenario.commit(id);
        assert!(has_tables(&scenario.state, &lake, "/"));
        assert!(!has_tables(&scenario.state, &lake, "/a/new/warehouse"));
        assert!(!has_tables(&scenario.state, &"another".into(), "/"));
    }

    #[test]
    fn a_warehouse_has_its_tables_while_their_rounds_await_an_approval() {
        let mut scenario = Scenario::default();
        let seat = Seat { slots: 2, version: Seat::version_of("test", Format::NEWEST), ..Seat::default() };
        scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
        let id = scenario.policy("p", &["t"], |policy| policy.approval_required = false)[0];
        scenario.commit(id);
        let mut plan = *scenario.migration(id).plan.clone().unwrap();
        scenario.fact(Entry::Collected { fence: scenario.fence(id), files: 0, bytes: 0 });
        scenario.fact(Entry::SyncRequested { migrations: vec![id], only_settled: false });
        let fence = scenario.fence(id);
        scenario.fact(Entry::PreparationStarted(vec![fence]));
        let question = Some("partitions are gone".to_owned());
        plan.rules = Some(Box::new(RulesApproval { key: plan.hash, are_new: false, question, removal: None }));
        scenario.fact(Entry::Planned { fence, plan, kept: Vec::new() });
        assert_eq!(scenario.migration(id).phase, Phase::Approval);
        assert!(has_tables(&scenario.state, &scenario.migration(id).target_connection, "/"));
    }

    #[test]
    fn a_catalog_is_asked_about_other_followed_tables_only_after_its_own_error() {
        for follows in [true, false] {
            let mut scenario = Scenario::default();
            let seat = Seat { slots: 2, version: Seat::version_of("test", Format::NEWEST), ..Seat::default() };
            scenario.fact(Entry::SessionOpened { node: NODE, session: SessionNo(1), seat });
            let ids = scenario.policy("p", &["a", "b", "unpublished"], |policy| {
                policy.approval_required = false;
                policy.follows = follows;
            });
            ids[..2].iter().for_each(|id| scenario.commit(*id));
            let others = |code| other_tables(&scenario.state, scenario.migration(ids[0]), &failure(code));
            let expected = if follows { vec![scenario.migration(ids[1]).target.clone()] } else { Vec::new() };
            assert_eq!(others(Code::CatalogUnavailable), expected);
            assert_eq!(others(Code::Io), []);
        }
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
