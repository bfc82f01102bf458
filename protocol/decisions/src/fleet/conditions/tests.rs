use skein_ledger::Entry;
use skein_ledger::scenario::Scenario;
use skein_ledger::scenario::hosts::{HOSTS, fleet, stop};

use super::*;

const HOUR: u64 = 3_600_000;
const STALL: u64 = 15_000;

struct Leader {
    scenario: Scenario,
    heard: HostConditions,
    now: u64,
}

impl Leader {
    fn new() -> Self {
        Self { scenario: fleet(), heard: HostConditions::default(), now: 0 }
    }

    /// Hears every node once a second, while the ledger grows by an entry each millisecond. Returns the changes that it has recorded.
    fn listen(&mut self, seconds: u64, clocks: [u64; 3], lags: [u64; 3]) -> Vec<(NodeId, Vec<HostFault>)> {
        let mut recorded = Vec::new();
        for _ in 0..seconds {
            self.now += 1_000;
            let own = LeaderPosition { applied: HOUR + self.now, now: self.now };
            for (number, member) in self.scenario.state.active().enumerate() {
                let condition = HostCondition {
                    applied: own.applied - lags[number],
                    wall_millis: self.now + clocks[number],
                    faults: Vec::new(),
                };
                self.heard.hear(member, &condition, own, STALL);
            }
            for (node, faults) in self.heard.changes(&self.scenario.state) {
                self.scenario.fact(Entry::FaultsFound(node, faults.clone()));
                recorded.push((node, faults));
            }
        }
        recorded
    }
}

fn clock(host: usize, offset_millis: i64) -> (NodeId, Vec<HostFault>) {
    (HOSTS[host], vec![HostFault::Clock { offset_millis }])
}

#[test]
fn the_majority_decides_which_clock_is_wrong() {
    let mut leader = Leader::new();
    assert_eq!(leader.listen(9, [HOUR, 0, 0], [0; 3]), [clock(0, 3_600_000)]);
    assert_eq!(leader.listen(9, [HOUR + 900, 0, 0], [0; 3]), []);
    stop(&mut leader.scenario, HOSTS[2]);
    assert_eq!(leader.listen(9, [HOUR, 0, 0], [0; 3]), []);
    assert_eq!(leader.listen(9, [0; 3], [0; 3]), [(HOSTS[0], Vec::new())]);
    assert_eq!(leader.listen(9, [0, HOUR, 0], [0; 3]), [clock(0, -3_600_000), clock(1, 3_600_000)]);
}

#[test]
fn a_delayed_heartbeat_or_a_busy_ledger_is_no_fault() {
    let mut leader = Leader::new();
    assert_eq!(leader.listen(60, [HOUR; 3], [0, 10_000, 0]), []);
    assert_eq!(leader.listen(1, [HOUR, HOUR, 0], [0; 3]), []);
    assert_eq!(leader.listen(9, [HOUR; 3], [0; 3]), []);
}

#[test]
fn a_node_stays_stalled_until_it_has_caught_up_even_under_a_new_leader() {
    let mut leader = Leader::new();
    assert_eq!(leader.listen(90, [0; 3], [0, 0, 20_000]), [(HOSTS[2], vec![HostFault::Stalled])]);
    leader.heard = HostConditions::default();
    assert_eq!(leader.listen(30, [0; 3], [0, 0, 20_000]), []);
    assert_eq!(leader.listen(2, [0; 3], [0; 3]), [(HOSTS[2], Vec::new())]);
}

#[test]
fn each_relapse_doubles_the_probes_that_must_pass() {
    let mut recovery = HostRecovery::default();
    let needed = [0, 1, 2, HOUR].map(|now| {
        recovery.fell_sick(now);
        assert!(!recovery.probed(true, now));
        assert!(!recovery.probed(false, now));
        (1..=MOST_PASSES).find(|_| recovery.probed(true, now)).unwrap()
    });
    assert_eq!(needed, [2, 4, 8, 2]);
}
