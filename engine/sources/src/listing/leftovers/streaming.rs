//! Reads `_spark_metadata`, in which a file sink of Spark's structured streaming lists the files that it has committed.

use std::collections::HashSet;
use std::io;
use std::path::Path;

use skein_engine_formats::schema::partitions::decode;
use skein_engine_storage::places::object;
use skein_model::problem::Problem;

use crate::listing::Walk;
use crate::location::unreadable;

pub(crate) const SINK_LOG: &str = "_spark_metadata";

impl Walk<'_> {
    /// The names of the committed files, if the table is such a sink.
    pub(in crate::listing) fn sink_log(&mut self) -> Option<HashSet<String>> {
        let log = self.root.join(SINK_LOG);
        if !self.tree.is_folder(&log) {
            return None;
        }
        let listed = self.tree.open(self.roots.places(), &log).and_then(|()| self.listed(&log));
        let next = "It says which data files are committed. Restore it, or move it away to copy every file".to_owned();
        listed.map_err(|error| self.findings.add(Problem { next, ..unreadable(&log, &error) })).ok()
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
                let Some(name) = entry["path"].as_str().and_then(|path| path.rsplit('/').next()) else { continue };
                // The path is a URI.
                listed.insert(decode(name).unwrap_or_else(|_| name.to_owned()));
            }
        }
        Ok(listed)
    }
}

/// Whether the file at `path` is among the `listed` ones. Its name is unique, and the table may have been moved.
pub(in crate::listing) fn is_in_log(listed: &HashSet<String>, path: &str) -> bool {
    path.rsplit('/').next().is_some_and(|name| listed.contains(name))
}
