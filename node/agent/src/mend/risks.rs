//! Harm that fixes can do although each edit is sound and the sample passes.

use std::collections::BTreeSet;
use std::path::Path;

use skein_protocol::plan::Plan;
use skein_protocol::policy::PolicyEdit;

use crate::verify::Sample;

/// Doubts that come from the rest of the plan.
pub(super) fn of(edits: &[PolicyEdit], sample: &Sample) -> Vec<String> {
    let mut doubts = Vec::new();
    let casts = edits.iter().any(|edit| matches!(edit, PolicyEdit::Cast { .. }));
    if casts && sample.plan.rejects.is_some() && (sample.result.broken > 0 || !sample.result.is_whole) {
        doubts.push("Rows that do not fit the new cast go to the rejects, and do not stop the table.".to_owned());
    }
    if sample.plan.change.is_some() {
        doubts.push("The rows go into a table that exists, where they may replace others.".to_owned());
    }
    doubts
}

/// Advice for a person, if the edits would read a file in a subfolder that looks like a copy of one above it.
pub(super) fn copy_in_subfolder(edits: &[PolicyEdit], plan: &Plan) -> Option<String> {
    if !edits.contains(&PolicyEdit::Subfolders {}) {
        return None;
    }
    let mut filled = plan.source.files.iter().filter(|file| file.bytes > 0 && file.rows != Some(0));
    let sizes: BTreeSet<_> =
        filled.clone().map(|file| (Path::new(&file.path).parent(), file.bytes, file.rows)).collect();
    let has_copy = filled.any(|file| {
        let mut above = Path::new(&file.path).ancestors().skip(2);
        above.any(|folder| sizes.contains(&(Some(folder), file.bytes, file.rows)))
    });
    let advice = "a file in a subfolder has the size of one above it, so reading it may double rows. If it is a copy, move it \
                  out of the table; if not, set subfolders in source.read of the policy";
    has_copy.then(|| advice.to_owned())
}
