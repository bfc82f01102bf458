use super::*;
use crate::alert::{self, Due, IncidentKind};
use crate::ids::NodeId;
use crate::ledger::entry::{Entry, Request, Work};
use crate::ledger::migration::Phase;
use crate::ledger::outage::LONG_OUTAGE_MILLIS;
use crate::ledger::scenario::Scenario;
use crate::machine::{self, Step};
use crate::problem::Code;
use crate::wire::{self, Kind};

const RETRY_AT: u64 = 60_000;

fn met(scenario: &Scenario, id: MigrationId, job: BlockedJob) -> Entry {
    let problem = Problem::new(Code::DiskFull, "writing failed", "no space", "free some");
    let cause = Box::new(OutageCause { resource: Resource::Connection("lake".into()), problem, is_total: true });
    Entry::Outage(scenario.fence(id), OutageChange::Met { job, cause, retry_at: RETRY_AT })
}

fn fail_batch(scenario: &mut Scenario, id: MigrationId) {
    let (batch, attempt) = scenario.start(id, 0);
    scenario.fact(met(scenario, id, BlockedJob::Batch(batch, attempt)));
}

fn finish_batch(scenario: &mut Scenario, id: MigrationId) {
    let started = scenario.start(id, 0);
    scenario.finish(id, started);
}

#[test]
fn an_outage_uses_no_attempt_and_leaves_one_line_in_the_history() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |policy| policy.attempts = 1)[0];
    scenario.plan(id, 1, 1);
    fail_batch(&mut scenario, id);
    let first = scenario.migration(id).clone();
    (0..1000).for_each(|_| fail_batch(&mut scenario, id));
    let last = scenario.migration(id);
    assert_eq!((last.phase, last.stages[0][0].failures), (Phase::Execution, 0));
    assert_eq!((&last.history, &last.outage), (&first.history, &first.outage));
    finish_batch(&mut scenario, id);
    assert_eq!(scenario.migration(id).outage, None);
}

#[test]
fn an_outage_survives_a_snapshot() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.plan(id, 1, 1);
    fail_batch(&mut scenario, id);
    let frame = wire::encode(Kind::Snapshot, &scenario.state).unwrap();
    let back: State = wire::decode(Kind::Snapshot, &frame).unwrap();
    assert_eq!(back.outages().count(), 1);
    assert_eq!(back, scenario.state);
}

#[test]
fn batches_that_meet_different_disks_in_turn_share_one_wait() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.plan(id, 1, 1);
    let mut fail_on = |node: u64| {
        let (batch, attempt) = scenario.start(id, 0);
        let problem = Problem::new(Code::DiskFull, "spilling failed", "no space", "free some");
        let cause = Box::new(OutageCause { resource: Resource::NodeDisk(NodeId(node)), problem, is_total: false });
        let change = OutageChange::Met { job: BlockedJob::Batch(batch, attempt), cause, retry_at: 0 };
        scenario.fact(Entry::Outage(scenario.fence(id), change));
        let migration = scenario.migration(id);
        (migration.outage.as_ref().map(|outage| outage.since), migration.history.len())
    };
    let first = fail_on(1);
    assert!(first.0.is_some());
    assert_eq!([2, 1, 2].map(fail_on), [first; 3]);
}

#[test]
fn all_batches_of_a_table_wait_with_the_one_that_failed() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.plan(id, 100, 1);
    fail_batch(&mut scenario, id);
    assert_eq!(machine::next(scenario.migration(id), RETRY_AT - 1), Step::WaitUntil(RETRY_AT));
}

#[test]
fn the_report_of_a_job_that_is_over_is_refused() {
    let mut scenario = Scenario::default();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.plan(id, 1, 1);
    let (batch, attempt) = scenario.start(id, 0);
    scenario.finish(id, (batch, attempt));
    for job in
        [BlockedJob::Batch(batch, attempt), BlockedJob::Work(Work::Prepare), BlockedJob::Cleanup, BlockedJob::Poll]
    {
        assert!(matches!(scenario.apply(met(&scenario, id, job)), Answer::Refused(_)), "{job:?}");
    }
    scenario.fact(met(&scenario, id, BlockedJob::Work(Work::Validate)));
    assert!(matches!(scenario.apply(Entry::Outage(scenario.fence(id), OutageChange::Over)), Answer::Refused(_)));
}

#[test]
fn an_outage_is_one_incident_while_tables_come_and_go_and_the_next_is_another() {
    let mut scenario = Scenario::default();
    let ids = scenario.policy("p", &["a", "b", "c"], |_| ());
    ids.iter().for_each(|id| scenario.plan(*id, 1, 1));
    let now = |scenario: &Scenario| scenario.entries * 1000;
    let later = |scenario: &Scenario| alert::due(&scenario.state, now(scenario) + LONG_OUTAGE_MILLIS);
    fail_batch(&mut scenario, ids[0]);
    assert_eq!(alert::due(&scenario.state, now(&scenario)), Due::default());
    let first = later(&scenario).opened.remove(0);
    assert_eq!((first.kind, &first.connection), (IncidentKind::Outage, &Some("lake".into())));
    scenario.fact(Entry::AlertDelivered { incident: first.id, resolved: false });

    scenario.request(ids[0], Request::Cancel);
    assert_eq!(alert::due(&scenario.state, now(&scenario)), Due::default());
    fail_batch(&mut scenario, ids[1]);
    assert_eq!(later(&scenario), Due::default());

    finish_batch(&mut scenario, ids[1]);
    let resolved = later(&scenario).resolved.remove(0);
    assert_eq!((resolved.id, resolved.kind), (first.id, IncidentKind::Outage));
    scenario.fact(Entry::AlertDelivered { incident: first.id, resolved: true });

    scenario.entries += 600;
    fail_batch(&mut scenario, ids[2]);
    assert_ne!(later(&scenario).opened[0].id, first.id);
}
