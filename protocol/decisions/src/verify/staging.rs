//! Tells the staging folders of running jobs from abandoned ones during a cut-over, even if the storage's clock is behind.
//!
//! Suppose that it is a day behind, so that every folder looks abandoned. The verification lists `a/_temporary`, and the final
//! proof also finds `b/_temporary`. The second was written in between, so its age counts from that proof.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use skein_model::round::Writer;

/// The staging folders in a cut-over's last listing, by their paths.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StagingFolders(BTreeMap<String, StagingTimes>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StagingTimes {
    /// By the storage's clock.
    modified_at: u64,
    /// The fleet's time when a listing last showed a change; 0 if none has.
    changed_at: u64,
}

impl StagingFolders {
    /// Compares a listing's `writers` with the `earlier` listing, if one was recorded.
    pub(super) fn of(writers: &[Writer], earlier: Option<&Self>, now: u64) -> Self {
        let mut folders = BTreeMap::new();
        for writer in writers {
            let Some(path) = &writer.path else { continue };
            let changed_at = earlier.map_or(0, |earlier| match earlier.0.get(path) {
                Some(times) if times.modified_at == writer.modified_at => times.changed_at,
                _ => now,
            });
            folders.insert(path.clone(), StagingTimes { modified_at: writer.modified_at, changed_at });
        }
        Self(folders)
    }

    /// The latest time at which the job may have written.
    pub(super) fn written_at(&self, writer: &Writer) -> u64 {
        let times = writer.path.as_ref().and_then(|path| self.0.get(path));
        writer.modified_at.max(times.map_or(0, |times| times.changed_at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_staging_folder_is_as_young_as_the_last_change_between_listings() {
        let writer = |path: &str, modified_at| Writer { partition: None, path: Some(path.to_owned()), modified_at };
        let mut folders = StagingFolders::of(&[writer("abandoned", 1), writer("growing", 1)], None, 100);
        let writers = [writer("abandoned", 1), writer("growing", 2), writer("new", 1)];
        for now in [200, 300] {
            folders = StagingFolders::of(&writers, Some(&folders), now);
            assert_eq!(writers.each_ref().map(|writer| folders.written_at(writer)), [1, 200, 200]);
        }
    }
}
