//! Chooses the files of a log that make up its newest version: the last complete checkpoint, and the commits after it.

use std::collections::BTreeMap;

const VERSION_DIGITS: usize = 20;

/// Names in `_delta_log`, in the order in which they are replayed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Segment {
    pub(super) version: u64,
    pub(super) checkpoint: Vec<String>,
    pub(super) commits: Vec<String>,
    /// The version's checksum file, which not all writers make.
    pub(super) checksum: Option<String>,
}

/// The version in the name of a log file, and the rest of the name.
pub(super) fn versioned(name: &str) -> Option<(u64, &str)> {
    let (digits, rest) = name.split_once('.').filter(|(digits, _)| digits.len() == VERSION_DIGITS)?;
    Some((digits.parse().ok()?, rest))
}

impl Segment {
    /// The segment among `names`; an error names the version that is missing.
    pub(super) fn of(names: &[String]) -> Result<Self, String> {
        let mut commits = BTreeMap::new();
        let mut checksums = BTreeMap::new();
        // By version and number of parts, then by part. Two checkpoints of one version have the same contents.
        let mut checkpoints = BTreeMap::<(u64, usize), BTreeMap<usize, &String>>::new();
        for name in names {
            let Some((version, rest)) = versioned(name) else { continue };
            match rest.split('.').collect::<Vec<_>>().as_slice() {
                ["json"] => _ = commits.insert(version, name),
                ["crc"] => _ = checksums.insert(version, name),
                ["checkpoint", "parquet"] | ["checkpoint", _, "json" | "parquet"] => {
                    checkpoints.entry((version, 1)).or_default().insert(1, name);
                }
                ["checkpoint", part, parts, "parquet"] => {
                    if let (Ok(part), Ok(parts)) = (part.parse(), parts.parse()) {
                        checkpoints.entry((version, parts)).or_default().insert(part, name);
                    }
                }
                _ => {}
            }
        }
        // A checkpoint or a checksum is written after its commit, so it proves that there was one.
        let versions = commits.keys().chain(checksums.keys()).chain(checkpoints.keys().map(|(version, _)| version));
        let version = *versions.max().ok_or("it has no commit")?;
        let complete = checkpoints.iter().rfind(|((_, parts), found)| found.keys().copied().eq(1..=*parts));
        let first = complete.map_or(0, |((version, _), _)| version.saturating_add(1));
        let commit = |wanted| {
            let missing = || format!("the commit of version {wanted} is missing, and no complete checkpoint covers it");
            commits.get(&wanted).copied().cloned().ok_or_else(missing)
        };
        Ok(Self {
            version,
            checkpoint: complete.into_iter().flat_map(|(_, parts)| parts.values().copied().cloned()).collect(),
            commits: (first..=version).map(commit).collect::<Result<_, _>>()?,
            checksum: checksums.get(&version).copied().cloned(),
        })
    }
}
