//! Folders that a file sink of Spark's structured streaming writes. Spark shows only the files that `_spark_metadata` lists; Hive
//! shows all, and so does the new table.

use std::collections::HashSet;
use std::io;
use std::path::Path;

use skein_engine_storage::places::object;
use skein_model::note::ListingNote;

use super::Walk;

pub(crate) const SINK_LOG: &str = "_spark_metadata";

impl Walk<'_> {
    /// Says whether Spark and Hive show the same rows.
    pub(super) fn note_sink(&mut self, log: &Path) {
        // A poll shows no notes, and the log grows with the table.
        if self.signs.is_some() {
            return;
        }
        let listed = match self.tree.open(self.roots.places(), log).and_then(|()| self.listed(log)) {
            Ok(listed) => listed,
            Err(error) => {
                return self.findings.first_note(ListingNote::SinkLogUnreadable { error: error.to_string() });
            }
        };
        let is_listed = |relative: &str| relative.rsplit('/').next().is_some_and(|name| listed.contains(name));
        let mut others = self.listing.files.list.iter().map(|file| file.path).filter(|relative| !is_listed(relative));
        match others.next() {
            None => self.findings.note(ListingNote::SinkLogComplete),
            Some(first) => {
                self.findings.first_note(ListingNote::NotInSinkLog { files: 1 + others.count(), first_file: first })
            }
        }
    }

    /// The names of the files in the log. A compacted batch has those of all earlier ones.
    fn listed(&self, log: &Path) -> io::Result<HashSet<String>> {
        let batch = |name: std::ffi::OsString| {
            let name = name.into_string().ok()?;
            Some((name.trim_end_matches(".compact").parse::<u64>().ok()?, name))
        };
        let mut batches: Vec<(u64, String)> = self.tree.names(log)?.into_iter().filter_map(batch).collect();
        batches.sort_unstable();
        let first = batches.iter().rposition(|(_, name)| name.ends_with(".compact")).unwrap_or(0);
        let mut listed = HashSet::new();
        let paths = batches[first..].iter().map(|(_, name)| log.join(name));
        let places = self.roots.places().opening(paths.clone());
        for mut path in paths {
            // Only a link can lead out of the roots.
            if object(&path).is_none() {
                path = self.roots.resolve(&path).map_err(|problem| io::Error::other(problem.why))?.path;
            }
            // The first line is the log's version.
            for line in places.read_stated(&path)?.split(|byte| *byte == b'\n').skip(1).filter(|line| !line.is_empty())
            {
                let entry: serde_json::Value = serde_json::from_slice(line)?;
                listed.extend(entry["path"].as_str().and_then(|path| path.rsplit('/').next()).map(str::to_owned));
            }
        }
        Ok(listed)
    }
}

/// The log has batches such as `0` and `9.compact`, and hidden checksum and temporary files.
pub(super) fn is_log_file(name: &str) -> bool {
    let batch = name.strip_suffix(".compact").unwrap_or(name);
    batch.parse::<u64>().is_ok() || name.starts_with('.') && (name.ends_with(".crc") || name.ends_with(".tmp"))
}
