//! Checks that the entries of a leader's request follow each other.
//!
//! openraft would store entries after a gap, and apply them as if nothing were missing.

use super::LogId;

/// Whether an entry of the current leader shows that its log lacks the entry that this node has `applied`. That takes a restored
/// voter that elected a lagging one. openraft does not compare committed entries, and the two states would silently differ.
pub(crate) fn contradicts(of_leader: LogId, applied: LogId) -> bool {
    of_leader.index <= applied.index && of_leader.leader_id > applied.leader_id
}

/// How the entries of a request relate to the entry that the request names as their predecessor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Continuity {
    /// Each entry follows the one before it.
    Whole,
    /// The request names no predecessor, but does not begin with the log's first entry. A leader sends this after the follower
    /// has denied having entries that it acknowledged earlier.
    NoPredecessor,
    /// The sender lacks entries, for example a deposed leader that purged its log while the request waited. This says nothing
    /// about the follower.
    Gap,
}

impl Continuity {
    /// Judges a request by the index of its predecessor and the indexes of its entries.
    pub(crate) fn of(mut previous: Option<u64>, indexes: impl IntoIterator<Item = u64>) -> Self {
        for index in indexes {
            if index.checked_sub(1) != previous {
                return if previous.is_none() { Self::NoPredecessor } else { Self::Gap };
            }
            previous = Some(index);
        }
        Self::Whole
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_term_among_the_applied_entries_contradicts_them() {
        let id = |term, index| LogId::new(openraft::CommittedLeaderId::new(term, 1), index);
        let found = [id(1, 5), id(2, 9), id(3, 10), id(3, 9), id(3, 5)].map(|entry| contradicts(entry, id(2, 9)));
        assert_eq!(found, [false, false, false, true, true]);
    }

    #[test]
    fn heartbeats_and_consecutive_entries_are_whole() {
        assert_eq!(Continuity::of(None, []), Continuity::Whole);
        assert_eq!(Continuity::of(Some(7), []), Continuity::Whole);
        assert_eq!(Continuity::of(None, [0, 1]), Continuity::Whole);
        assert_eq!(Continuity::of(Some(7), [8, 9]), Continuity::Whole);
    }

    #[test]
    fn only_a_missing_predecessor_points_to_the_follower() {
        assert_eq!(Continuity::of(None, [20, 21]), Continuity::NoPredecessor);
        assert_eq!(Continuity::of(Some(7), [20, 21]), Continuity::Gap);
        assert_eq!(Continuity::of(Some(7), [8, 10]), Continuity::Gap);
        assert_eq!(Continuity::of(None, [0, 2]), Continuity::Gap);
    }
}
