//! The alerts of a probation: writes to the old folders, and damage to the new table.

use skein_model::hash::Hash256;
use skein_model::problem::{Code, Problem};
use skein_model::round::{LocationKey, StoredFile};
use skein_model::shown::partitions;

use super::{HandoverFacts, files, listed, only_in_source};

/// The data files that came into the source's folders from `since` on, and that its table does not show. Hidden files are
/// left out: a job that is still writing them has delivered nothing.
#[must_use]
pub fn new_strays(facts: &HandoverFacts, since: u64) -> Vec<StoredFile> {
    let is_hidden = |name: &str| name.starts_with('.') || name.starts_with('_') && !name.contains('=');
    let mut strays = facts.strays();
    strays.retain(|file| !file.path.split('/').any(is_hidden));
    strays.extend(outside_window(facts));
    strays.retain(|file| file.changed_at >= since);
    strays
}

/// The contents of an Iceberg source have no files, so each partition outside its window stands for its newest file.
fn outside_window(facts: &HandoverFacts) -> Vec<StoredFile> {
    let mut newest = Vec::new();
    for (partition, written_at) in facts.listing.iter().flat_map(|listing| &listing.written_outside) {
        let path = facts.index.shown_name(partition);
        let id = Hash256::of(format!("{partition:?} {written_at}").as_bytes()).first_word();
        let key = LocationKey::of(&facts.index.rules.source.location).join(&path);
        newest.push(StoredFile { key, path, id, bytes: 0, changed_at: *written_at, is_manifest: false });
    }
    newest
}

/// The problem that pauses a table on probation, and a fingerprint that changes when there is news.
#[must_use]
pub fn alert(facts: &HandoverFacts, new_strays: &[StoredFile]) -> Option<(u64, Problem)> {
    let changed = facts.listing.as_ref().map(|listing| facts.index.changed(listing)).unwrap_or_default();
    // Fingerprints are stored. With changed partitions alone, this is the one of earlier releases.
    let mut seen = format!("{changed:?}");
    seen.extend(new_strays.iter().map(|file| format!(" {}", file.id)));
    let fingerprint = |seen: &str| Hash256::of(seen.as_bytes()).first_word() | 1;
    if let Some(problem) = facts.target_problem() {
        return Some((fingerprint(&format!("{seen} {}", problem.why)), problem));
    }
    let mut found = Vec::new();
    if !changed.is_empty() {
        let names: Vec<String> = changed.keys().map(|partition| facts.index.shown_name(partition)).collect();
        found.push(format!("{} changed: {}", partitions(names.len() as u64), listed(&names)));
    }
    let mut next = "move the job that writes it. Then write the rows that the new table lacks and resume, or let `skein sync --late` copy them"
        .to_owned();
    if !new_strays.is_empty() {
        let paths: Vec<String> = new_strays.iter().map(|file| file.path.clone()).collect();
        if let Some(window) = &facts.index.rules.source.reading.window {
            found.push(format!("it got files outside of the partitions in its window ({window}): {}", listed(&paths)));
            next.push_str(". That command copies no row outside the window");
        } else {
            let count = files(paths.len() as u64);
            found.push(format!("its folders got {count} outside of its partitions: {}", listed(&paths)));
            next.push_str(" once the old table has their partitions");
        }
    }
    if found.is_empty() {
        return None;
    }
    let why = format!("{}. Skein has not copied these changes", found.join("; "));
    let problem = Problem::new(Code::LateWrite, "the old table was written after the hand-over", why, next);
    Some((fingerprint(&seen), problem.of(&facts.index.rules.source.dataset)))
}

/// The warning if the new table has lost whole partitions. It pauses nothing, because its owners may delete rows.
#[must_use]
pub fn vanished_partitions(facts: &HandoverFacts) -> Option<Problem> {
    if facts.target_problem().is_some() {
        return None;
    }
    let why = only_in_source::gone_partitions(facts)?;
    let next = "nothing, if they were deleted on purpose. Otherwise restore them from the tag skein-handover, or from the old table";
    let problem = Problem::new(Code::TargetModified, "the new table has lost partitions", why, next);
    Some(problem.of(&facts.index.rules.source.dataset))
}
