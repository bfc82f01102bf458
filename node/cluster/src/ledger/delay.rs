//! The delay between nodes that a quorum tolerates, and the explanation of a network that is slower.

use std::time::Duration;

use skein_model::ids::NodeId;

/// A peer must answer within this time, which includes its write to disk. It is just below the time that openraft gives a vote.
pub const ROUND_TRIP_LIMIT: Duration = Duration::from_millis(750);
/// A round trip of this length leaves too little of the limit for the disk and for a lost packet.
const SLOW_ROUND_TRIP: Duration = Duration::from_millis(500);

/// A voter whose distance explains a missing quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, derive_more::Display)]
#[display(
    "the network is too slow for the quorum: a round trip to node {voter} takes {} ms, and the limit is {} ms including a write to disk",
    round_trip.as_millis(),
    ROUND_TRIP_LIMIT.as_millis()
)]
pub struct SlowNetwork {
    voter: NodeId,
    round_trip: Duration,
}

impl SlowNetwork {
    /// The remedy.
    pub const ADVICE: &str = "check the link between the nodes for overload, or run them in one region";

    /// The slowest of these measurements, if it is too slow.
    pub(super) fn among(round_trips: impl IntoIterator<Item = (NodeId, Duration)>) -> Option<Self> {
        let (voter, round_trip) = round_trips.into_iter().max_by_key(|(_, round_trip)| *round_trip)?;
        (round_trip >= SLOW_ROUND_TRIP).then_some(Self { voter, round_trip })
    }
}

#[cfg(test)]
mod tests {
    use skein_model::data_plane::Outcome;
    use skein_model::problem::Code;

    use super::*;
    use crate::ledger::LedgerError;

    fn measured(millis: &[u64]) -> Option<SlowNetwork> {
        SlowNetwork::among((1..).map(NodeId).zip(millis.iter().copied().map(Duration::from_millis)))
    }

    #[test]
    fn a_network_that_a_quorum_tolerates_is_not_blamed() {
        assert_eq!(measured(&[]), None);
        assert_eq!(measured(&[1, 350]), None);
        let error = LedgerError::unavailable("the ledger has no leader").explained_by(measured(&[350]));
        assert_eq!(error.to_string(), "the ledger accepts nothing: the ledger has no leader");
    }

    #[test]
    fn a_refused_write_names_the_delay_the_limit_and_the_remedy() {
        let error = LedgerError::Unknown { why: "no quorum in time".to_owned() }.explained_by(measured(&[20, 1200]));
        assert_eq!(error.outcome(), Outcome::Unknown);
        let problem = error.problem();
        assert_eq!(problem.code, Code::LedgerUnavailable);
        assert_eq!(
            problem.why,
            format!(
                "it is not known whether the proposal was recorded: no quorum in time; the network is too slow for the quorum: \
                 a round trip to node {} takes 1200 ms, and the limit is 750 ms including a write to disk",
                NodeId(2)
            )
        );
        assert_eq!(
            problem.next,
            "check the link between the nodes for overload, or run them in one region; then look at the state before trying again"
        );
    }

    #[test]
    fn a_failure_with_another_cause_keeps_its_words() {
        let error = LedgerError::storage("no space").explained_by(measured(&[1200]));
        assert_eq!(error.to_string(), "the ledger's storage failed: no space");
    }
}
