//! The fleet's time, in which all recorded times and safety periods are measured.
//!
//! Followers take the time from the leader, and every node advances it by its monotonic clock. A new leader therefore continues
//! where the old one stopped, whatever its own wall clock says. Wall clocks only correct the time, and only if a majority of the
//! voters disagrees with it: gradually, or at once as far as the leader's own clock was set in the same direction. The time is
//! never ahead of both the leader and that majority.
//!
//! For example, a quiet time of 15 minutes begins at 12:00. At 12:01 a node becomes leader whose clock says 13:01. The time stays
//! 12:01. Even if that node were the only voter, the quiet time would end only nine seconds early.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use skein_model::ids::NodeId;

/// A gradual correction changes the speed of time by one part in this many.
const SLEW_DIVISOR: i128 = 100;
/// A delayed message shows a time that is too early, so a follower uses the least delayed of this many.
const SAMPLES_KEPT: usize = 16;
const NANOS_PER_MILLI: i128 = 1_000_000;

/// Both clocks of this host at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct HostTime {
    pub(super) wall_millis: u64,
    pub(super) monotonic: Duration,
}

/// A clock, given as the nanoseconds by which it is ahead of this host's monotonic clock.
type Offset = i128;

impl HostTime {
    fn offset_of(self, millis: u64) -> Offset {
        i128::from(millis) * NANOS_PER_MILLI - self.monotonic.as_nanos().cast_signed()
    }

    fn wall(self) -> Offset {
        self.offset_of(self.wall_millis)
    }
}

#[derive(Debug)]
pub(super) struct FleetClock {
    /// `None` until this start has learnt the time, or has set it as the leader.
    time: Option<Offset>,
    /// The last time that is known to have passed.
    pub(super) last_millis: u64,
    /// This host's wall clock, without the jumps that the fleet's time has not followed.
    followed_wall: Offset,
    corrected_at: Duration,
    leader_samples: VecDeque<Offset>,
    wall_clocks: BTreeMap<NodeId, Offset>,
}

impl FleetClock {
    pub(super) fn new(last_millis: u64) -> Self {
        Self {
            time: None,
            last_millis,
            followed_wall: 0,
            corrected_at: Duration::ZERO,
            leader_samples: VecDeque::new(),
            wall_clocks: BTreeMap::new(),
        }
    }

    /// The fleet's time in milliseconds since 1970, if this node knows it.
    pub(super) fn read(&mut self, host: HostTime) -> Option<u64> {
        let nanos = self.time? + host.monotonic.as_nanos().cast_signed();
        self.last_millis = u64::try_from(nanos / NANOS_PER_MILLI).ok()?;
        Some(self.last_millis)
    }

    pub(super) fn note_wall_clock(&mut self, node: NodeId, wall_millis: u64, host: HostTime) {
        self.wall_clocks.insert(node, host.offset_of(wall_millis));
    }

    /// Takes the time from the leader, or from any node while this one has none.
    pub(super) fn follow(&mut self, fleet_millis: u64, is_from_leader: bool, host: HostTime) {
        if self.time.is_some() && !is_from_leader {
            return;
        }
        self.leader_samples.push_front(host.offset_of(fleet_millis));
        self.leader_samples.truncate(SAMPLES_KEPT);
        self.time = self.leader_samples.iter().copied().max();
        self.followed_wall = host.wall();
        self.corrected_at = host.monotonic;
    }

    /// On the leader `own`: corrects the time by the wall clocks of the voters.
    pub(super) fn lead(&mut self, own: NodeId, voters: &[NodeId], host: HostTime) {
        self.leader_samples.clear();
        self.wall_clocks.insert(own, host.wall());
        let elapsed = host.monotonic.saturating_sub(self.corrected_at);
        self.corrected_at = host.monotonic;
        let Some(time) = self.time else {
            // Every node was down, and only wall clocks can tell for how long.
            self.time = self.nearest_agreed(host.offset_of(self.last_millis), voters);
            self.followed_wall = host.wall();
            return;
        };
        let Some(agreed) = self.nearest_agreed(time, voters) else { return };
        let own_jump = host.wall() - self.followed_wall;
        let jump = (agreed - time).clamp(own_jump.min(0), own_jump.max(0));
        let most_slew = elapsed.as_nanos().cast_signed() / SLEW_DIVISOR;
        let slew = (agreed - time - jump).clamp(-most_slew, most_slew);
        self.followed_wall += jump;
        // Going back only lengthens periods, whereas a time that is ahead makes fresh files look old.
        self.time = Some((time + jump + slew).min(agreed.max(host.wall())));
    }

    /// The nearest time that no majority of the voters calls too early or too late.
    fn nearest_agreed(&self, time: Offset, voters: &[NodeId]) -> Option<Offset> {
        let mut clocks: Vec<Offset> = voters.iter().filter_map(|voter| self.wall_clocks.get(voter).copied()).collect();
        clocks.sort_unstable();
        let majority = voters.len() / 2 + 1;
        let earliest = clocks[clocks.len().checked_sub(majority)?];
        Some(time.clamp(earliest, clocks[majority - 1]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;
    const NOON: u64 = 12 * HOUR;
    const OWN: NodeId = NodeId(1);
    const PEER: NodeId = NodeId(2);
    const VOTERS: [NodeId; 3] = [OWN, PEER, NodeId(3)];

    /// A host whose wall clock has run for `elapsed` milliseconds since it showed `began`.
    fn host(began: u64, elapsed: u64) -> HostTime {
        HostTime { wall_millis: began + elapsed, monotonic: Duration::from_millis(elapsed) }
    }

    fn follower_at_noon(own_wall: u64) -> FleetClock {
        let mut clock = FleetClock::new(0);
        clock.follow(NOON, true, host(own_wall, 0));
        clock.note_wall_clock(PEER, NOON, host(own_wall, 0));
        clock
    }

    fn led(clock: &mut FleetClock, voters: &[NodeId], host: HostTime) -> u64 {
        clock.lead(OWN, voters, host);
        clock.read(host).unwrap()
    }

    #[test]
    fn a_new_leader_with_a_wrong_clock_continues_the_time() {
        for wrong in [NOON + HOUR, NOON - HOUR] {
            assert_eq!(led(&mut follower_at_noon(wrong), &VOTERS, host(wrong, 30_000)), NOON + 30_000);
        }
    }

    #[test]
    fn a_majority_with_other_clocks_corrects_the_time_gradually() {
        assert_eq!(led(&mut follower_at_noon(NOON + HOUR), &[OWN], host(NOON + HOUR, 900_000)), NOON + 909_000);
    }

    #[test]
    fn the_time_of_a_fast_founder_ends_with_its_lead() {
        let mut clock = follower_at_noon(NOON);
        clock.follow(NOON + HOUR, true, host(NOON, 0));
        assert_eq!(led(&mut clock, &VOTERS, host(NOON, 1_000)), NOON + 1_000);
    }

    #[test]
    fn a_jump_of_the_leaders_clock_counts_only_with_a_majority() {
        let mut clock = follower_at_noon(NOON);
        let jumped = host(NOON + HOUR, 1_000);
        assert_eq!(led(&mut clock, &VOTERS, jumped), NOON + 1_000);
        clock.note_wall_clock(PEER, jumped.wall_millis, jumped);
        assert_eq!(led(&mut clock, &VOTERS, jumped), jumped.wall_millis);
    }

    #[test]
    fn a_founder_has_the_time_of_its_own_clock() {
        let mut clock = FleetClock::new(NOON + HOUR);
        for now in [host(NOON, 0), host(NOON + HOUR, 5), host(NOON - HOUR, 9)] {
            assert_eq!(led(&mut clock, &[OWN], now), now.wall_millis);
        }
    }

    #[test]
    fn one_wrong_clock_does_not_decide_how_long_all_nodes_were_down() {
        let stopped = NOON - 5_000;
        for (wrong, expected) in [(NOON + HOUR, NOON), (NOON - HOUR, stopped)] {
            let mut clock = FleetClock::new(stopped);
            clock.note_wall_clock(PEER, NOON, host(wrong, 0));
            assert_eq!(led(&mut clock, &VOTERS, host(wrong, 0)), expected);
        }
    }

    #[test]
    fn delayed_messages_and_other_followers_do_not_change_a_followers_time() {
        let mut clock = follower_at_noon(NOON);
        let later = host(NOON, 60_000);
        clock.follow(NOON + 300, true, later);
        clock.follow(NOON + HOUR, false, later);
        assert_eq!(clock.read(later), Some(NOON + 60_000));
    }
}
