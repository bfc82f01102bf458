//! The difference between two versions of a policy. Values are never shortened, because an approver decides on them.

use skein_policy::{WrittenChange, written_changes};

use super::{DiffKind, DiffLine, PlanDiff};

impl PlanDiff {
    /// The keys and items that differ between two stored documents, and the warnings that only the later one has.
    #[must_use]
    pub fn of_versions(before: &str, after: &str) -> Self {
        let line = |WrittenChange { path, before, after }| DiffLine::between(DiffKind::Other, &path, before, after);
        let mut lines: Vec<DiffLine> = written_changes(before, after).into_iter().filter_map(line).collect();
        // The owners of its tables report a document that cannot be read.
        let warnings = |document| skein_policy::parse(document).map(|one| one.spec.warnings()).unwrap_or_default();
        let known = warnings(before);
        let new = warnings(after).into_iter().filter(|warning| !known.contains(warning));
        lines.extend(new.map(|warning| DiffLine::warning("", warning)));
        Self { lines }
    }
}
