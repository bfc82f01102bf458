//! Decides when the next snapshot is due. A snapshot costs as much as the state is large, so a larger state gets one less often.

/// A snapshot up to this size costs too little to postpone it.
const CHEAP_BYTES: u64 = 4 << 20;
/// Each proposal pays for this much of a snapshot. Writing that takes about as long as replaying the proposal at a start.
const BYTES_PER_PROPOSAL: u64 = 2 << 10;

/// How much has been applied.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Progress {
    pub(super) entries: u64,
    pub(super) proposals: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LastSnapshot {
    pub(super) covers: Progress,
    pub(super) bytes: u64,
}

impl LastSnapshot {
    pub(super) fn is_outdated(self, now: Progress, least_entries: u64) -> bool {
        let least_proposals = self.bytes.saturating_sub(CHEAP_BYTES) / BYTES_PER_PROPOSAL;
        now.entries.saturating_sub(self.covers.entries) >= least_entries
            && now.proposals.saturating_sub(self.covers.proposals) >= least_proposals
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_state_waits_for_proportionally_more_proposals() {
        let at = |count| Progress { entries: count, proposals: count };
        let interval = |bytes| {
            let last = LastSnapshot { covers: at(7), bytes };
            (0..1_000_000).find(|more| last.is_outdated(at(7 + more), 4096))
        };
        assert_eq!([1 << 20, 44 << 20, 404 << 20].map(interval), [4096, 20_480, 204_800].map(Some));
    }
}
