//! Turns the heartbeats that the leader receives into faults of hosts. All times are monotonic milliseconds unless named otherwise.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use skein_ledger::members::HostFault;
use skein_ledger::{Member, State};
use skein_model::ids::{NodeId, SessionNo};

/// Clocks that differ by more than this disagree. A wrong clock is right again within half of it.
pub const CLOCK_TOLERANCE_MILLIS: u64 = 30_000;
/// A clock is judged once it has shown the same offset for this long, because a delayed heartbeat looks like a slow clock.
const CLOCK_STEADY_MILLIS: u64 = 2_000;
/// Offsets that differ by less than this are the same.
const CLOCK_JITTER_MILLIS: u64 = 5_000;
/// A fault that returns within this time is a relapse.
const RELAPSE_MILLIS: u64 = 10 * 60_000;
const FEWEST_PASSES: u32 = 2;
const MOST_PASSES: u32 = 32;

/// A node has stalled when one write to its ledger, or catching up with the leader, takes this long.
#[must_use]
pub fn stall_millis(session_millis: u64) -> u64 {
    session_millis.saturating_mul(3).max(15_000)
}

/// A node's report on itself, which each heartbeat carries.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct HostCondition {
    /// The index of the last entry that it has applied.
    pub applied: u64,
    /// Its clock, milliseconds since 1970.
    pub wall_millis: u64,
    /// The faults that it has found itself.
    pub faults: Vec<HostFault>,
}

/// The leader's own position when a heartbeat arrives.
#[derive(Debug, Clone, Copy)]
pub struct LeaderPosition {
    /// The index of the last entry that it has applied.
    pub applied: u64,
    /// Its monotonic time.
    pub now: u64,
}

#[derive(Debug)]
struct ObservedHost {
    session: SessionNo,
    reported: Vec<HostFault>,
    /// The next position that the node must reach.
    goal: LeaderPosition,
    is_behind: bool,
    /// Its wall clock minus the leader's monotonic clock. The leader's wall clock thus has no more weight than another.
    clock: i64,
    clock_since: u64,
    is_clock_steady: bool,
}

/// The conditions that one leader has heard.
#[derive(Debug, Default)]
pub struct HostConditions(BTreeMap<NodeId, ObservedHost>);

impl HostConditions {
    /// Notes a heartbeat, and returns whether the node has stalled.
    pub fn hear(
        &mut self,
        member: &Member,
        condition: &HostCondition,
        leader: LeaderPosition,
        stall_millis: u64,
    ) -> bool {
        let clock = condition.wall_millis.wrapping_sub(leader.now).cast_signed();
        let first = || ObservedHost {
            session: member.session,
            reported: Vec::new(),
            goal: leader,
            is_behind: member.faults.contains(&HostFault::Stalled),
            clock,
            clock_since: leader.now,
            is_clock_steady: false,
        };
        let host = self.0.entry(member.node).or_insert_with(first);
        if host.session != member.session {
            *host = first();
        }
        host.reported.clone_from(&condition.faults);

        let waited = leader.now.saturating_sub(host.goal.now);
        if condition.applied >= host.goal.applied {
            // A node that reaches an old goal late may still be far behind.
            host.is_behind &= waited > stall_millis / 3;
            host.goal = leader;
        } else if waited >= stall_millis {
            host.is_behind = true;
        }

        if host.clock.abs_diff(clock) > CLOCK_JITTER_MILLIS {
            host.clock_since = leader.now;
        }
        host.clock = clock;
        host.is_clock_steady = leader.now >= host.clock_since + CLOCK_STEADY_MILLIS;
        host.is_behind || host.reported.contains(&HostFault::Stalled)
    }

    /// The members whose faults differ from the recorded ones, with their present faults.
    #[must_use]
    pub fn changes(&self, state: &State) -> Vec<(NodeId, Vec<HostFault>)> {
        let wrong_clocks = self.wrong_clocks(state);
        let mut changes = Vec::new();
        for member in state.active() {
            let Some(host) = self.of(member) else { continue };
            let mut faults = host.reported.clone();
            if host.is_behind && !faults.contains(&HostFault::Stalled) {
                faults.push(HostFault::Stalled);
            }
            let offset = match &wrong_clocks {
                Some(wrong) => wrong.get(&member.node).copied(),
                None => recorded_offset(member),
            };
            faults.extend(offset.map(|offset_millis| HostFault::Clock { offset_millis }));
            if faults != member.faults {
                changes.push((member.node, faults));
            }
        }
        changes
    }

    fn of(&self, member: &Member) -> Option<&ObservedHost> {
        self.0.get(&member.node).filter(|host| host.session == member.session)
    }

    /// The offsets of the clocks that no majority agrees with. `None` if the recorded findings should stand.
    fn wrong_clocks(&self, state: &State) -> Option<BTreeMap<NodeId, i64>> {
        let mut clocks = Vec::new();
        for member in state.active() {
            clocks.push((member, self.of(member).filter(|host| host.is_clock_steady)?.clock));
        }
        let mut wrong = BTreeMap::new();
        for (member, own) in &clocks {
            let recorded = recorded_offset(member);
            let tolerance = if recorded.is_some() { CLOCK_TOLERANCE_MILLIS / 2 } else { CLOCK_TOLERANCE_MILLIS };
            let mut offsets: Vec<i64> = clocks.iter().map(|(_, other)| own.saturating_sub(*other)).collect();
            offsets.retain(|offset| offset.unsigned_abs() > tolerance);
            if offsets.len() * 2 >= clocks.len() {
                offsets.sort_unstable();
                let offset = offsets[offsets.len() / 2];
                let unchanged = recorded.filter(|recorded| recorded.abs_diff(offset) <= CLOCK_TOLERANCE_MILLIS);
                wrong.insert(member.node, unchanged.unwrap_or(offset));
            }
        }
        // Without a majority every clock is suspect, unless an earlier majority has named the wrong one.
        let is_decided = clocks.iter().any(|(member, _)| recorded_offset(member).is_some());
        (wrong.len() < clocks.len() || !is_decided).then_some(wrong)
    }
}

fn recorded_offset(member: &Member) -> Option<i64> {
    member.faults.iter().find_map(|fault| match fault {
        HostFault::Clock { offset_millis } => Some(*offset_millis),
        HostFault::Scratch(_) | HostFault::Connection(..) | HostFault::Stalled => None,
    })
}

/// Decides when a fault is over. Each relapse doubles the number of probes that must pass in a row, so tables do not move to and fro.
#[derive(Debug, Default)]
pub struct HostRecovery {
    passes: u32,
    needed: u32,
    recovered_at: Option<u64>,
}

impl HostRecovery {
    /// Notes that the fault has begun.
    pub fn fell_sick(&mut self, now: u64) {
        let is_relapse = self.recovered_at.is_some_and(|at| now < at + RELAPSE_MILLIS);
        self.needed = if is_relapse { (self.needed * 2).min(MOST_PASSES) } else { FEWEST_PASSES };
        self.passes = 0;
    }

    /// Notes a probe, and returns whether the fault is over.
    pub fn probed(&mut self, has_passed: bool, now: u64) -> bool {
        self.passes = if has_passed { self.passes + 1 } else { 0 };
        let is_over = self.passes >= self.needed;
        if is_over {
            self.recovered_at = Some(now);
        }
        is_over
    }
}
