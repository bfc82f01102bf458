//! Counts the commits of each start of a database, so that other nodes can tell an older copy from the original.
//!
//! The count is stored by the commit that it counts, and reported only once that commit is durable. A crash therefore never loses
//! a commit that another node has heard of. Suppose a node has reported 40 commits of its third start. A snapshot of that start
//! may have only 25, and a backup of the second start begins its own third start under another id. Both lack the reported commit.

use serde::{Deserialize, Serialize};
use skein_model::ids::NodeId;

use crate::host::FileIdentity;

/// The starts that a database remembers. Reports about earlier ones prove nothing.
const STARTS_KEPT: usize = 16;
/// A recovery skips more starts than the lost original can have had.
const RECOVERY_JUMP: u64 = 1 << 24;

/// How far one start of a database has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StartProgress {
    /// Counts the starts that have committed something.
    pub(crate) number: u64,
    /// Random, so it differs between the starts of two copies.
    pub(crate) id: u64,
    /// The durable commits of this start.
    pub(crate) commits: u64,
}

/// The progress that a node has reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sighting {
    pub(crate) node: NodeId,
    pub(crate) start: StartProgress,
}

/// Stored with every commit, as JSON. Earlier releases ignore it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Lineage {
    pub(crate) current: StartProgress,
    /// The oldest first.
    earlier: Vec<StartProgress>,
    /// The reports of the other voters.
    pub(crate) sightings: Vec<Sighting>,
    /// The fleet's time when this node last heard from another.
    pub(crate) fleet_millis: u64,
    /// Whether this database is known to be an older copy. Only a recovery opens it again.
    pub(crate) is_outdated: bool,
    /// The file in which this was stored.
    file: Option<FileIdentity>,
    /// Whether this database was copied from another file, and the fleet has not yet confirmed that it is current.
    #[serde(default)]
    pub(crate) is_unconfirmed_copy: bool,
}

impl Lineage {
    pub(super) fn note_file(&mut self, file: FileIdentity) {
        self.is_unconfirmed_copy |= self.file.is_some_and(|stored| stored.differs_from(file));
        self.file = Some(file);
    }

    pub(super) fn begin_start(&mut self, id: u64) {
        self.earlier.push(self.current);
        // A copy must still recognise a report against it after any number of starts.
        while !self.is_unconfirmed_copy && self.earlier.len() >= STARTS_KEPT {
            self.earlier.remove(0);
        }
        self.current = StartProgress { number: self.current.number + 1, id, commits: 0 };
    }

    /// Makes this copy the original, whatever other nodes have seen.
    pub(crate) fn become_original(&mut self) {
        let current = StartProgress { number: self.current.number + RECOVERY_JUMP, ..self.current };
        *self = Self { current, file: self.file, ..Self::default() };
    }

    /// Whether this database lacks a commit that its node has reported.
    pub(crate) fn lacks(&self, reported: StartProgress) -> bool {
        let oldest = self.earlier.first().unwrap_or(&self.current);
        let mut starts = self.earlier.iter().chain([&self.current]);
        reported.number >= oldest.number && !starts.any(|own| own.id == reported.id && own.commits >= reported.commits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started(stored: &Lineage, id: u64, commits: u64) -> Lineage {
        let mut lineage = stored.clone();
        lineage.begin_start(id);
        lineage.current.commits = commits;
        lineage
    }

    #[test]
    fn the_original_lacks_nothing_after_any_number_of_starts() {
        let mut lineage = started(&Lineage::default(), 1, 40);
        let reported = lineage.current;
        for id in 2..50 {
            assert!(!lineage.lacks(reported), "before start {id}");
            lineage = started(&lineage, id, 1);
        }
    }

    #[test]
    fn another_file_is_an_unconfirmed_copy_at_every_start_until_it_is_recovered() {
        let file =
            |seconds: Option<u64>| FileIdentity { inode: 7, created: seconds.map(std::time::Duration::from_secs) };
        let mut lineage = started(&Lineage::default(), 1, 10);
        for created in [None, Some(1), Some(1)] {
            lineage.note_file(file(created));
            assert!(!lineage.is_unconfirmed_copy);
        }
        let reported = started(&lineage, 2, 40).current;
        for id in 3..50 {
            lineage.note_file(file(Some(2)));
            lineage = started(&lineage, id, 1);
            assert!(lineage.is_unconfirmed_copy);
            assert!(lineage.lacks(reported), "start {id}");
        }
        lineage.become_original();
        lineage.note_file(file(Some(2)));
        assert!(!lineage.is_unconfirmed_copy);
    }

    #[test]
    fn a_copy_stays_outdated_however_much_it_commits_until_it_is_recovered() {
        let backup = started(&Lineage::default(), 1, 10);
        let snapshot = started(&backup, 2, 39);
        let reported = started(&backup, 2, 40).current;
        for mut copy in [Lineage::default(), backup, snapshot] {
            for id in 3..8 {
                copy = started(&copy, id, 100);
                assert!(copy.lacks(reported), "{copy:?}");
            }
            copy.become_original();
            assert!(!started(&copy, 9, 0).lacks(reported));
        }
    }
}
