use skein_model::ids::NodeId;
use skein_model::problem::Code;
use skein_wire::Kind;

use super::*;
use crate::entry::{Entry, Work};
use crate::migration::Phase;
use crate::scenario::Scenario;
use crate::scenario::outages::{fail_batch, finish_batch, met};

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
    let frame = skein_wire::encode(Kind::Snapshot, &scenario.state).unwrap();
    let back: State = skein_wire::decode(Kind::Snapshot, &frame).unwrap();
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
