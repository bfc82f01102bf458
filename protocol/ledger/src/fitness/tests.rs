use super::*;
use crate::entry::{Answer, Entry, TransferReason};
use crate::outage::{BlockedJob, OutageCause, OutageChange, Resource};
use crate::scenario::hosts::{CONNECTIONS, HOSTS, declare, fleet, read_only_lake, start, stop};
use crate::scenario::{Scenario, batch_id, outages};

const A: NodeId = HOSTS[0];
const B: NodeId = HOSTS[1];
const C: NodeId = HOSTS[2];
const TABLES: &[&str] = &["a", "b", "c", "d", "e", "f"];

fn owned(scenario: &Scenario, ids: &[MigrationId]) -> [usize; 3] {
    HOSTS.map(|node| ids.iter().filter(|id| scenario.migration(**id).owner == node).count())
}

/// A planned table, which the first node owns.
fn one_table() -> (Scenario, MigrationId) {
    let mut scenario = fleet();
    let id = scenario.policy("p", &["a"], |_| ())[0];
    scenario.plan(id, 2, 10);
    assert_eq!(scenario.migration(id).owner, A);
    (scenario, id)
}

#[test]
fn a_sick_host_loses_only_the_tables_of_its_faulty_connection() {
    let mut scenario = fleet();
    let in_lake = scenario.policy("p", TABLES, |_| ());
    let elsewhere = scenario.policy("q", TABLES, |policy| policy.target_connection = "other".into());
    scenario.fact(read_only_lake(C));
    assert_eq!(owned(&scenario, &in_lake), [3, 3, 0]);
    assert_eq!(owned(&scenario, &elsewhere), [2, 2, 2]);

    let new = scenario.policy("r", TABLES, |_| ());
    assert_eq!(owned(&scenario, &new), [3, 3, 0]);
    let steal = Entry::Transferred { items: vec![scenario.fence(new[0])], to: C, reason: TransferReason::Steal };
    assert!(matches!(scenario.apply(steal.clone()), Answer::Partly(_)));
    scenario.fact(Entry::FaultsFound(C, Vec::new()));
    scenario.fact(steal);
}

#[test]
fn a_moved_table_is_fenced_and_does_not_wait_for_its_old_hosts_outage() {
    let (mut scenario, id) = one_table();
    outages::fail_batch(&mut scenario, id);
    let before = scenario.fence(id);
    scenario.fact(read_only_lake(A));
    let table = scenario.migration(id);
    assert_eq!(table.epoch, before.epoch.next());
    assert_eq!(table.outage, None);
    assert_eq!(table.batch(batch_id(0)).unwrap().not_before, 0);
}

#[test]
fn a_batch_that_was_lent_to_a_sick_host_is_closed_without_blame() {
    let (mut scenario, id) = one_table();
    let attempt = scenario.migration(id).next_attempt;
    scenario.fact(Entry::BatchStarted { fence: scenario.fence(id), batch: batch_id(0), attempt, runner: C });
    scenario.fact(Entry::FaultsFound(C, vec![HostFault::Stalled]));
    assert_eq!(scenario.migration(id).batch(batch_id(0)), Some(&Default::default()));
}

#[test]
fn a_fault_counts_only_while_another_node_is_better_off() {
    let (mut scenario, id) = one_table();
    for node in [B, C, A] {
        scenario.fact(read_only_lake(node));
    }
    assert_eq!(scenario.migration(id).owner, A);
    assert_eq!(scenario.state.obstacle_for(A, scenario.migration(id)), None);
    scenario.fact(Entry::FaultsFound(C, vec![HostFault::Clock { offset_millis: 60_000 }]));
    assert_eq!(scenario.migration(id).owner, C);
}

#[test]
fn a_restarted_node_keeps_its_tables_but_runs_none_before_it_has_declared() {
    let (mut scenario, id) = one_table();
    start(&mut scenario, A);
    assert_eq!(scenario.migration(id).owner, A);
    assert!(!Fitness::of(&scenario.state).may_run(A, scenario.migration(id)));
    declare(&mut scenario, A, CONNECTIONS);
    assert!(Fitness::of(&scenario.state).may_run(A, scenario.migration(id)));
}

#[test]
fn a_table_waits_with_its_cause_until_a_node_qualifies() {
    let (mut scenario, id) = one_table();
    let needs = scenario.state.policies()[&"p".into()].needs().clone();
    declare(&mut scenario, A, &["legacy"]);
    assert_eq!(scenario.state.steward(A, &needs), Some(B));
    assert_eq!(scenario.state.steward(C, &needs), Some(C));

    stop(&mut scenario, B);
    stop(&mut scenario, C);
    assert_eq!(scenario.state.steward(A, &needs), None);
    assert_eq!(scenario.state.stranded(scenario.migration(id)).unwrap().why, "node 7 lacks connection lake");

    start(&mut scenario, C);
    declare(&mut scenario, C, CONNECTIONS);
    assert_eq!(scenario.migration(id).owner, C);
    assert_eq!(scenario.state.stranded(scenario.migration(id)), None);
}

#[test]
fn a_table_that_fills_the_scratch_space_tries_one_other_node() {
    let (mut scenario, id) = one_table();
    for node in [A, B] {
        let (batch, attempt) = scenario.start(id, 0);
        let problem = Problem::new(Code::DiskFull, "spilling failed", "no space", "");
        let cause = Box::new(OutageCause { resource: Resource::NodeDisk(node), problem, is_total: false });
        let change = OutageChange::Met { job: BlockedJob::Batch(batch, attempt), cause, retry_at: 0 };
        scenario.fact(Entry::Outage(scenario.fence(id), change));
        assert_eq!(scenario.migration(id).owner, B);
    }
}

#[test]
fn a_lasting_outage_is_tried_from_one_other_node_unless_a_probe_shows_it() {
    for (is_total, expected) in [(false, [A, A, B, B]), (true, [A; 4])] {
        let (mut scenario, id) = one_table();
        let owners = [1, 2, 30, 60].map(|pause_seconds| {
            let (batch, attempt) = scenario.start(id, 0);
            let problem = Problem::new(Code::Io, "writing failed", "read-only", "");
            let cause = Box::new(OutageCause { resource: Resource::Connection("lake".into()), problem, is_total });
            let retry_at = (scenario.entries + pause_seconds) * 1_000;
            let change = OutageChange::Met { job: BlockedJob::Batch(batch, attempt), cause, retry_at };
            scenario.fact(Entry::Outage(scenario.fence(id), change));
            scenario.migration(id).owner
        });
        assert_eq!(owners, expected);
    }
}
