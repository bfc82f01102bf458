//! Applies the markers of Databricks' commit protocol to one folder.
//!
//! A write with the id N first creates `_started_N`, then its data files, whose names contain `-tid-N-`, and last `_committed_N`,
//! which lists the files that it adds and removes. `VACUUM` deletes the files that do not count and then the markers, so a file
//! of a write without markers counts.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::Path;

use serde::{Deserialize, Serialize};
use skein_model::omission::{Omission, OmissionKind};
use skein_model::problem::{Code, Problem};

use super::{Walk, path_below};
use crate::location::OrUnreadable;
use crate::location::side_files::COMMITTED;
use crate::location::tree::Kind;

const STARTED: &str = "_started_";
/// Longest marker that is read, in bytes: the names of half a million files.
const MAX_MARKER_BYTES: u64 = 64 << 20;

/// The contents of a `_committed_` marker.
#[derive(Debug, Serialize, Deserialize)]
struct CommitMarker {
    added: BTreeSet<String>,
    #[serde(default)]
    removed: BTreeSet<String>,
}

/// The id of the write that made a data file.
fn write_of(name: &str) -> Option<&str> {
    let (id, _) = name.split_once("-tid-")?.1.split_once('-')?;
    id.parse::<u64>().is_ok().then_some(id)
}

/// The marker that adds all `written` files and removes none, if that is what a marker of this length must be.
fn plain_append(written: &BTreeSet<String>, marker_bytes: u64) -> Option<CommitMarker> {
    // If a task ran twice, a removed file can take up the bytes of the attempt that the marker leaves out.
    let tasks: BTreeSet<&str> = written.iter().filter_map(|name| Some(name.split_once("-tid-")?.0)).collect();
    let append = CommitMarker { added: written.clone(), removed: BTreeSet::new() };
    let has_its_length = serde_json::to_vec(&append).is_ok_and(|json| json.len() as u64 == marker_bytes);
    (has_its_length && tasks.len() == written.len()).then_some(append)
}

impl Walk<'_> {
    /// The `names` of a folder without the data files that Databricks does not show. Those are entered in the list of omissions.
    pub(super) fn committed(&mut self, folder: &Path, mut names: Vec<OsString>, relative: &str) -> Vec<OsString> {
        let below = |name: &str| path_below(relative, name);
        let texts = names.iter().filter_map(|name| name.to_str());
        if !texts.clone().any(|name| name.starts_with(STARTED) || name.starts_with(COMMITTED)) {
            return names;
        }
        let texts: BTreeSet<&str> = texts.collect();
        let mut by_write: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for name in texts.iter().copied().filter(|name| !name.starts_with(['.', '_'])) {
            if let Some(id) = write_of(name) {
                by_write.entry(id).or_default().insert(name.to_owned());
            }
        }
        let mut hidden: BTreeSet<String> = BTreeSet::new();
        for name in texts.iter().copied() {
            if let Some(id) = name.strip_prefix(STARTED) {
                if !texts.contains(format!("{COMMITTED}{id}").as_str()) {
                    hidden.extend(by_write.get(id).into_iter().flatten().cloned());
                }
                continue;
            }
            let Some(id) = name.strip_prefix(COMMITTED) else { continue };
            if id.trim_start_matches("vacuum").parse::<u64>().is_err() {
                continue;
            }
            let written = by_write.get(id).cloned().unwrap_or_default();
            match self.commit_marker(&folder.join(name), &written) {
                Ok(Some(marker)) => {
                    hidden.extend(written.difference(&marker.added).cloned());
                    hidden.extend(marker.removed);
                }
                Ok(None) => self.findings.problem(
                    Code::SourceUnreadable,
                    format!("{:?} cannot be read as a commit of Databricks", below(name)),
                    "it tells which data files are current, and it is incomplete, damaged or larger than 64 MiB",
                    "Wait for its job to end, or restore it. Otherwise move it, its _started_ marker and the outdated data files away",
                ),
                Err(problem) => self.findings.add(problem),
            }
        }
        for name in texts.iter().copied().filter(|name| hidden.contains(*name)) {
            let why = "Databricks does not show them, by its _started_ and _committed_ markers; Hive and DuckDB do";
            self.findings.omit(Omission::file(OmissionKind::UncommittedFiles, &below(name)).with_detail(why));
        }
        names.retain(|name| name.to_str().is_none_or(|name| !hidden.contains(name)));
        names
    }

    /// Reads the marker of the write whose files in this folder are `written`. None if the marker has another form.
    fn commit_marker(&self, path: &Path, written: &BTreeSet<String>) -> Result<Option<CommitMarker>, Problem> {
        let Kind::File(identity) = self.tree.look(path, self.roots)? else { return Ok(None) };
        // Each poll comes here for each partition, so a request to a store is saved where possible.
        if self.signs.is_some()
            && self.tree.covers(path)
            && let Some(append) = plain_append(written, identity.bytes)
        {
            return Ok(Some(append));
        }
        if identity.bytes > MAX_MARKER_BYTES {
            return Ok(None);
        }
        let bytes = self.roots.places().read_stated(path).or_unreadable(path)?;
        Ok(serde_json::from_slice(&bytes).ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> BTreeSet<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    fn length(added: &[&str], removed: &[&str]) -> u64 {
        serde_json::to_vec(&CommitMarker { added: names(added), removed: names(removed) }).unwrap().len() as u64
    }

    #[test]
    fn an_overwrite_with_a_second_attempt_is_not_taken_for_an_append_of_the_same_length() {
        let failed = "part-00000-tid-3-6f1c-10-c000.csv";
        let retried = "part-00000-tid-3-6f1c-11-c000.csv";
        let other_task = "part-00001-tid-3-6f1c-12-c000.csv";
        let overwritten = "part-00000-tid-21-7a2d-10-c000.csv";
        let overwrite = length(&[retried], &[overwritten]);
        assert_eq!(overwrite, length(&[failed, retried], &[]));
        assert!(plain_append(&names(&[failed, retried]), overwrite).is_none());
        assert!(plain_append(&names(&[retried, other_task]), length(&[retried, other_task], &[])).is_some());
    }
}
