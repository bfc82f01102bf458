//! The table property that records a migration's sources. Each line is a location, or the fingerprint of one source file.

use std::collections::BTreeSet;

use crate::ids::MigrationId;
use crate::plan::Plan;
use crate::source::SourceFile;

/// The prefix of the properties by which a person says that two loads share no row.
pub const DISJOINT: &str = "skein.disjoint.";

const FINGERPRINT: &str = "fingerprint ";
/// Catalogs limit the length of a property, so the many tables of a merge are recorded by the folders above them.
const MAX_LOCATION_BYTES: usize = 1780;

/// The property's name.
#[must_use]
pub fn property(migration: MigrationId) -> String {
    format!("skein.loaded-from.{migration}")
}

/// The lines for a file. The first stays the same when a folder above the file is moved, or mounted elsewhere. The second has
/// only its name, size and modification time, and so also fits a file that was moved to another disk.
#[must_use]
pub fn fingerprints(file: &SourceFile) -> [String; 2] {
    let name = file.path.rsplit('/').next().unwrap_or_default();
    [file.version.clone(), String::new()].map(|version| {
        let file = SourceFile { path: name.to_owned(), version, deleted: None, ..file.clone() };
        format!("{FINGERPRINT}{:016x}", file.id())
    })
}

/// The fingerprints and the locations in a value.
#[must_use]
pub fn split(value: &str) -> (Vec<&str>, Vec<&str>) {
    value.lines().partition(|line| line.starts_with(FINGERPRINT))
}

/// The locations of the `recorded` value and of the plan's sources.
#[must_use]
pub fn locations<'a>(plan: &'a Plan, recorded: &'a str) -> BTreeSet<&'a str> {
    let (_, earlier) = split(recorded);
    let sources = plan.sources().iter().map(|source| source.location.trim_end_matches('/'));
    let mut locations: BTreeSet<&str> = earlier.into_iter().chain(sources).collect();
    while locations.iter().map(|location| location.len() + 1).sum::<usize>() > MAX_LOCATION_BYTES {
        let deepest = locations.iter().copied().max_by_key(|location| location.matches('/').count());
        let parent = deepest.and_then(|location| location.rsplit_once('/')).map_or("", |(parent, _)| parent);
        if parent.is_empty() || parent.ends_with('/') {
            break;
        }
        locations.retain(|location| !location.strip_prefix(parent).is_some_and(|rest| rest.starts_with('/')));
        locations.insert(parent);
    }
    locations
}

/// The `recorded` value with the plan's sources. It keeps the fingerprints of two files of the first commit, and two of the latest.
#[must_use]
pub fn value(plan: &Plan, recorded: &str) -> String {
    let (mut kept, _) = split(recorded);
    let files = &plan.source.files;
    let mut samples = Vec::new();
    if files.is_loaded() && !files.is_empty() {
        kept.truncate(4);
        let positions = BTreeSet::from([0, files.len() - 1]);
        samples.extend(positions.into_iter().flat_map(|position| fingerprints(&files.at(position))));
    }
    let lines: Vec<&str> =
        locations(plan, recorded).into_iter().chain(kept).chain(samples.iter().map(String::as_str)).collect();
    lines.join("\n")
}
