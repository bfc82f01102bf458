//! Decides about a change of a table that exists: which files come and go, and whether that still fits the table.
//!
//! Others commit to the table at any time, so a change is staged again on each state of it. A table property names the run whose
//! change is applied or rolled back. Only that marker tells an outcome; the answer to a commit never does.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::data_plane::{BatchResult, StagedFile, StagedKind};
use crate::follow::TargetFile;
use crate::hash::Hash256;
use crate::ids::{Generation, Run};
use crate::ledger::entry::RulesApproval;
use crate::plan::Plan;
use crate::plan::change::{ChangeEvidence, ChangeMode, ExistingTable, PlannedChange};
use crate::planner::existing::has_deletes;
use crate::problem::{Code, Problem};

/// Plans of one upsert in a row that other writers may overtake before a person is asked.
pub const MAX_REPLANS: u32 = 10;
const ROLLED_BACK: &str = " rolled back";

/// What a table's marker says of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeState {
    /// It is not applied, and may still be.
    Open,
    /// It is applied.
    Applied,
    /// It is rolled back, or a later run has taken its place. It is never sent again.
    Closed,
}

impl ChangeState {
    /// Reads a marker.
    #[must_use]
    pub fn of(marker: Option<&str>, run: Run) -> Self {
        let marker = marker.unwrap_or_default();
        match marker.trim_end_matches(ROLLED_BACK).parse::<u32>() {
            Ok(marked) if marked == run.0 && !marker.ends_with(ROLLED_BACK) => Self::Applied,
            Ok(marked) if marked >= run.0 => Self::Closed,
            _ => Self::Open,
        }
    }

    /// The marker that says this of `run`.
    #[must_use]
    pub fn marker(self, run: Run) -> String {
        format!("{run}{}", if self == Self::Closed { ROLLED_BACK } else { "" })
    }
}

/// The data files that a commit adds and removes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FileDelta {
    /// Files that come.
    pub added: Vec<StagedFile>,
    /// Files that go.
    pub removed: Vec<TargetFile>,
}

/// How a change fits a table's present state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChangeFit {
    /// It can be committed, provided that these files of others have none of an upsert's keys.
    Fits(Vec<TargetFile>),
    /// An upsert must be planned again, for this reason.
    Overtaken(String),
    /// A person must decide.
    Refused(Problem),
}

fn partition(file: &StagedFile) -> String {
    Value::from(file.partition.clone()).to_string()
}

/// Manifests and connections spell the scheme of a store, and the path to a table, differently. Names below a run's folder do not.
fn own_name(location: &str) -> Vec<&str> {
    location.rsplit('/').take(3).collect()
}

impl FileDelta {
    /// The change that a plan's last stage has prepared, and its evidence.
    #[must_use]
    pub fn of(change: &PlannedChange, results: &[BatchResult]) -> (Self, ChangeEvidence) {
        let added: Vec<StagedFile> = results.iter().flat_map(|result| result.files.iter().cloned()).collect();
        let rewrites = || results.iter().filter(|result| result.replaced.is_some());
        let removed: Vec<TargetFile> = if change.mode == ChangeMode::ReplacePartitions {
            let written: BTreeSet<String> = added.iter().map(partition).collect();
            change.files.iter().filter(|file| written.contains(&file.partition)).cloned().collect()
        } else {
            let positions = rewrites().flat_map(|result| result.replaced.iter().flatten());
            positions.filter_map(|position| change.files.get(*position as usize)).cloned().collect()
        };
        let carried_rows = rewrites().map(|result| result.evidence.kept.rows).sum();
        (Self { added, removed: removed.clone() }, ChangeEvidence { removed, carried_rows })
    }

    /// Judges the table as it is now.
    #[must_use]
    pub fn fit(&self, plan: &Plan, change: &PlannedChange, table: Option<&ExistingTable>) -> ChangeFit {
        let name = &plan.target.name;
        let refused = |why: String| {
            let next = "nothing of this change is visible. Cancel the migration and retry it: it is planned against the table as it is now";
            ChangeFit::Refused(Problem::new(Code::TargetModified, format!("target {name}"), why, next))
        };
        let Some(table) = table.filter(|table| table.head.uuid == change.base.uuid) else {
            return refused("the table was dropped or replaced since the plan".to_owned());
        };
        let (now, then) = (table.head.version, change.base.version);
        if (now.schema, now.spec) != (then.schema, then.spec) || table.layout.is_err() {
            return refused("its schema or partitioning has changed since the plan".to_owned());
        }
        if change.mode == ChangeMode::Append {
            return ChangeFit::Fits(Vec::new());
        }
        let written: BTreeSet<String> = self.added.iter().map(partition).collect();
        let matters = |partition: &String| change.mode == ChangeMode::Upsert || written.contains(partition);
        if let Some((_, file)) = table.deletes.iter().find(|(partition, _)| partition.as_ref().is_none_or(matters)) {
            return ChangeFit::Refused(has_deletes(name, file));
        }
        if let Some(file) = &table.odd_file {
            return refused(format!("it has a new data file {file} that is not Parquet, or of another partitioning"));
        }
        let [live, planned] =
            [&table.files, &change.files].map(|all| all.iter().map(|file| &file.location).collect::<BTreeSet<_>>());
        let mut new = table.files.iter().filter(|file| matters(&file.partition) && !planned.contains(&file.location));
        // An upsert also relies on the rows that were newer than the source's, in files that it keeps.
        let gone = change.files.iter().find(|file| matters(&file.partition) && !live.contains(&file.location));
        match (change.mode, gone) {
            (ChangeMode::Upsert, Some(file)) => {
                ChangeFit::Overtaken(format!("somebody else has removed {}", file.location))
            }
            (ChangeMode::Upsert, None) => ChangeFit::Fits(new.cloned().collect()),
            (_, gone) => gone.or(new.next()).map_or(ChangeFit::Fits(Vec::new()), |file| {
                refused(format!(
                    "somebody else has written to partition {} since the plan ({})",
                    file.partition, file.location
                ))
            }),
        }
    }

    /// The change that undoes this one in `table`.
    ///
    /// # Errors
    /// Why that would also undo the work of others.
    pub fn reversed(&self, table: &ExistingTable) -> Result<Self, String> {
        let own: BTreeSet<Vec<&str>> = self.added.iter().map(|file| own_name(&file.location)).collect();
        let removed: Vec<TargetFile> =
            table.files.iter().filter(|file| own.contains(&own_name(&file.location))).cloned().collect();
        if removed.len() != self.added.len() {
            return Err(format!(
                "others have rewritten or removed {} of its {} data files",
                own.len().abs_diff(removed.len()),
                own.len()
            ));
        }
        let written: BTreeSet<&String> = removed.iter().map(|file| &file.partition).collect();
        let mut deletes =
            table.deletes.iter().filter(|(partition, _)| partition.as_ref().is_none_or(|one| written.contains(one)));
        if let Some((_, file)) = deletes.next().filter(|_| !self.removed.is_empty()) {
            return Err(format!("others have deleted rows since ({file}), and these would come back"));
        }
        let restored = self.removed.iter().map(|file| {
            let partition = serde_json::from_str(&file.partition)
                .map_err(|error| format!("the partition of {}: {error}", file.location))?;
            let (location, content) = (file.location.clone(), file.content.unwrap_or_default());
            Ok(StagedFile {
                location,
                kind: StagedKind::Data,
                rows: file.rows,
                bytes: file.bytes,
                content,
                partition,
                adopted: None,
            })
        });
        Ok(Self { added: restored.collect::<Result<_, String>>()?, removed })
    }
}

/// The approval of an upsert. It is of the rules and the source's files, and holds while others write to the table.
#[must_use]
pub fn approval(plan: &Plan) -> Option<RulesApproval> {
    let change = plan.change.as_ref().filter(|change| change.mode == ChangeMode::Upsert)?;
    let rules = Plan { generation: Generation::default(), ..plan.with_source(plan.source.clone()) };
    let key = Hash256::of_document(&(rules, &plan.rules, &plan.masking, &plan.rejects, change.base.uuid));
    Some(RulesApproval { key: key.expect("a plan always has a JSON form"), are_new: true, question: None })
}
