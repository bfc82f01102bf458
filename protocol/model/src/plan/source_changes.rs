//! Compares a source's files with the plan's fingerprint.

use super::PlanSource;
use crate::defects::{self, Defect};
use crate::plan::Plan;
use crate::problem::{Code, Problem};
use crate::source::{SourceFile, SourceFiles, SourceFormat};

/// Files that a problem names one by one; the rest are counted.
const NAMED_FILES: usize = 10;

/// What happened to a source since it was planned; `None` when nothing did.
#[must_use]
pub fn changes(plan: &Plan, listed: &SourceFiles) -> Option<Problem> {
    differences(&plan.source.files, listed).map(|problem| problem.of(&plan.source.dataset))
}

/// How `listed` files differ from `planned` ones; `None` when they do not.
#[must_use]
pub fn differences(planned: &SourceFiles, listed: &SourceFiles) -> Option<Problem> {
    let mut found = Differences::default();
    let mut added = Differences::default();
    let mut present = by_path(listed).peekable();
    for before in by_path(planned) {
        while let Some(new) = present.next_if(|now| now.path < before.path) {
            added.push(format!("added: {}", new.path));
        }
        if let Some(difference) = difference(&before, present.next_if(|now| now.path == before.path).as_ref()) {
            found.push(difference);
        }
    }
    present.for_each(|new| added.push(format!("added: {}", new.path)));
    let said: Vec<String> = found.named.into_iter().chain(added.named).take(NAMED_FILES).collect();
    if said.is_empty() {
        return None;
    }
    let more = found.count + added.count - said.len();
    let mut why = said.join("; ");
    if more > 0 {
        why.push_str(&format!("; and {more} more"));
    }
    let next = "retry the migration: it plans again, keeps the batches whose files are unchanged, and asks for approval of \
        the new plan. For a table that is still being written, set spec.follow in the policy";
    Some(Problem::new(Code::SourceChanged, "the source changed since the plan", why, next))
}

/// The first differences, and the number of all.
#[derive(Default)]
struct Differences {
    named: Vec<String>,
    count: usize,
}

impl Differences {
    fn push(&mut self, difference: String) {
        self.count += 1;
        if self.named.len() < NAMED_FILES {
            self.named.push(difference);
        }
    }
}

fn difference(before: &SourceFile, now: Option<&SourceFile>) -> Option<String> {
    let path = &before.path;
    match now {
        None => Some(format!("removed: {path}")),
        Some(now) if now.bytes != before.bytes => {
            Some(format!("replaced: {path} ({} bytes, now {})", before.bytes, now.bytes))
        }
        Some(_) if defects::is(Defect::WeakFingerprint) => None,
        Some(now) if now.modified_nanos != before.modified_nanos => {
            Some(format!("replaced: {path} (another time of modification)"))
        }
        Some(now) if now.version != before.version => {
            Some(format!("replaced: {path} (same size and time, but another file)"))
        }
        Some(now) if now.deletes_hash() != before.deletes_hash() => Some(format!("other deletes: {path}")),
        Some(_) => None,
    }
}

fn by_path(files: &SourceFiles) -> impl Iterator<Item = SourceFile> {
    let mut sorted = files.clone();
    sorted.sort_by_path();
    sorted.into_iter()
}

impl PlanSource {
    /// Whether this name of a partition field has another meaning in some partition specs.
    #[must_use]
    pub fn is_reused_field(&self, name: &str) -> bool {
        matches!(&self.format, SourceFormat::Iceberg(format) if format.reused_fields.contains(name))
    }
}
