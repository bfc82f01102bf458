//! `Kind::Observe`: one node asks another what it finds behind a connection. The call and its answer travel as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use skein_decisions::index::SourceTables;
use skein_model::connection::{CheckOptions, CheckStep, StorageIdentity};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, TableName, TableUuid};
use skein_model::round::{Fingerprint, Partition, PartitionFiles, SourceListing};

/// The answer is a `Result` with the data plane's `Failure`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ObserveCall {
    /// Answered with a [`NodeCheck`].
    Check(ConnectionName, CheckOptions),
    /// Answered with a list of fingerprints.
    Table(Observed),
    /// Answered with the footprints of the connection's tables, from a reading that was begun at most this long ago, and with its age.
    Footprints(ConnectionName, Duration),
}

/// One node's check of a connection.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NodeCheck {
    /// The steps that it tried.
    pub steps: Vec<CheckStep>,
    /// The storage behind the checked connections, where the node could identify it.
    pub identities: BTreeMap<ConnectionName, StorageIdentity>,
}

/// A table that two nodes compare.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Observed {
    /// See [`source_fingerprints`].
    Source {
        /// The team that reads it.
        team: String,
        /// Its tables.
        tables: SourceTables,
        /// The partitions to compare; `None` compares the source as a whole.
        partitions: Option<BTreeSet<Partition>>,
    },
    /// See [`target_fingerprint`]. A free name has the fingerprint 0.
    Target(ConnectionName, TableName),
    /// Files of a target, as the caller finds them. The fingerprint of each is 1 on a node that has this very file, and otherwise 0.
    Files(ConnectionName, BTreeMap<String, StorageIdentity>),
}

/// One fingerprint for each of `partitions`, or a single one for the whole listing.
#[must_use]
pub fn source_fingerprints(listing: &SourceListing, partitions: Option<&BTreeSet<Partition>>) -> Vec<Fingerprint> {
    let listed = listing.partitions();
    match partitions {
        Some(partitions) => {
            partitions.iter().map(|one| listed.get(one).map_or(0, PartitionFiles::fingerprint)).collect()
        }
        None => {
            let fingerprints = listed.values().map(PartitionFiles::fingerprint);
            vec![fingerprints.fold(listing.definition.first_word(), u64::wrapping_add)]
        }
    }
}

/// The fingerprint of a target's current state.
#[must_use]
pub fn target_fingerprint(uuid: TableUuid, metadata_location: &str) -> Fingerprint {
    Hash256::of(format!("{uuid} {metadata_location}").as_bytes()).first_word()
}

/// A fingerprint on which a table's owner wants to act.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sighting {
    /// The fingerprint that the owner has found.
    pub seen: Fingerprint,
    /// For a partition that a round rewrites: the fingerprint of the files whose rows are published.
    pub published: Option<Fingerprint>,
}

/// How another node's fingerprint compares with a [`Sighting`], from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Agreement {
    /// The owner may act.
    Confirmed,
    /// The data has changed since the owner read it.
    Outdated,
    /// The two nodes see different data.
    Differs,
}

impl Sighting {
    /// Whether the other node's fingerprint confirms it, so that the owner need not read again.
    #[must_use]
    pub fn is_confirmed_by(self, theirs: Fingerprint) -> bool {
        theirs == self.seen && self.published != Some(theirs)
    }

    /// Judges the other node's fingerprint. The owner has read `own` after it, and had read `earlier` at the previous attempt.
    ///
    /// Two nodes never list at the same moment, so a writer makes them differ. But a stale copy does not change. Say that version 1
    /// of a partition is published, the owner has planned with 2, and the other node finds 3. If the owner now finds 3 or 4, both
    /// see the writer, and the round goes on. If it still finds 2, or the other node still finds 1, one of them is stale.
    #[must_use]
    pub fn judge(self, theirs: Fingerprint, own: Fingerprint, earlier: Option<Fingerprint>) -> Agreement {
        let is_unchanged = own == self.seen;
        let both_see_writes = !is_unchanged && self.published.is_some_and(|published| published != theirs);
        // No writer explains a table that the other node does not find at all.
        let is_being_written = theirs != 0 && earlier.is_some_and(|earlier| earlier != own);
        if self.is_confirmed_by(theirs) || both_see_writes || is_unchanged && theirs == own {
            Agreement::Confirmed
        } else if theirs == own || is_being_written {
            Agreement::Outdated
        } else {
            Agreement::Differs
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REWRITE: Sighting = Sighting { seen: 2, published: Some(1) };
    const PROOF: Sighting = Sighting { seen: 2, published: None };

    #[test]
    fn a_writer_that_both_nodes_see_does_not_hold_up_a_round() {
        for (theirs, own) in [(2, 2), (2, 3), (3, 3), (3, 4)] {
            assert_eq!(REWRITE.judge(theirs, own, None), Agreement::Confirmed, "{theirs} {own}");
        }
    }

    #[test]
    fn a_stale_copy_on_either_node_differs() {
        for (theirs, own) in [(1, 2), (3, 2), (1, 3)] {
            assert_eq!(REWRITE.judge(theirs, own, Some(own)), Agreement::Differs, "{theirs} {own}");
            assert_eq!(PROOF.judge(theirs, own, Some(own)), Agreement::Differs, "{theirs} {own}");
        }
    }

    #[test]
    fn a_round_is_planned_again_if_the_mount_has_returned() {
        assert_eq!(REWRITE.judge(1, 1, None), Agreement::Outdated);
    }

    #[test]
    fn a_mount_that_went_stale_between_listing_and_planning_differs() {
        let listed = Sighting { seen: 1, published: Some(1) };
        assert!(!listed.is_confirmed_by(1));
        assert_eq!(listed.judge(1, 0, None), Agreement::Differs);
        assert_eq!(listed.judge(1, 1, None), Agreement::Confirmed);
    }

    #[test]
    fn a_writer_outdates_a_proof_and_is_no_difference() {
        assert_eq!(PROOF.judge(3, 3, None), Agreement::Outdated);
        assert_eq!(PROOF.judge(5, 6, Some(4)), Agreement::Outdated);
    }

    #[test]
    fn a_busy_table_that_the_other_node_lacks_differs() {
        assert_eq!(PROOF.judge(0, 6, Some(4)), Agreement::Differs);
    }
}
