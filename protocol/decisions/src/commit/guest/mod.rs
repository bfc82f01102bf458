//! The decisions that differ for a migration whose table existed before, and which is a *guest* there: whether a staged change
//! still fits the table, which commit takes its rows out again, and how it marks a hand-over and purges clear values.

pub mod doubled_keys;

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::RulesApproval;
use skein_ledger::migration::{Intent, Migration, Phase};
use skein_model::data_plane::{ClearRemains, ClearSnapshot, FileDelta, PurgeRequest};
use skein_model::defects::{self, Defect};
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId, Run};
use skein_model::plan::change::{
    ChangeEvidence, ChangeMode, ExistingTable, PlannedChange, TableLayout, Target, handover_property, marker_property,
};
use skein_model::plan::{Conversion, Origin, Plan, PlanTarget, StrategyKind, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::round::{
    GroupKind, HANDOVER_REVERTED, HANDOVER_SNAPSHOT_PROPERTY, HANDOVER_TAG, LocationKey, Output, TargetFile, TargetHead,
};
use skein_planner::existing::has_deletes;

use super::{CommitVerdict, GuestMarker, GuestState, HandoverMark, Marking, commit_verdict};
use crate::index::{RoundRecord, TableIndex, WantedSections};
use crate::machine::publishing::tombstone_until;
use crate::ownership::loads::has_file_of_another;

/// Names the guest that has set [`HANDOVER_TAG`].
const TAGGER_PROPERTY: &str = "skein.handover-tag";

/// Plans in a row that other writers may overtake before a person is asked.
pub const MAX_REPLANS: u32 = 10;

/// How a change fits a table's present state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChangeFit {
    /// It can be committed, provided that these files of others have none of an upsert's keys.
    Fits(Vec<TargetFile>),
    /// It must be planned again, for this reason.
    Overtaken(String),
    /// A person must decide.
    Refused(Problem),
}

fn keys<'a>(files: impl IntoIterator<Item = &'a TargetFile>) -> BTreeSet<LocationKey> {
    files.into_iter().map(TargetFile::key).collect()
}

fn is_guest(plan: &Plan) -> bool {
    matches!(plan.target_kind(), Target::Existing(_))
}

impl TableIndex {
    /// Whether others may commit to the target although no other migration does.
    pub(crate) fn has_other_writers(&self) -> bool {
        is_guest(&self.rules) || self.has_rows_of_others()
    }

    /// The sections that every round needs: a guest's commit is compared with all files of the table.
    pub(crate) fn sections_to_fit(&self) -> WantedSections {
        if is_guest(&self.rules) { self.all_sections() } else { WantedSections::default() }
    }

    /// Whether `head` has the marker of the round with this intent and record.
    #[must_use]
    pub fn is_applied(&self, intent: &Intent, record: &RoundRecord, head: &TargetHead) -> bool {
        if is_guest(&self.rules) {
            // Only a property tells, because the table's owners may expire the round's snapshot.
            let marker = GuestMarker { migration: self.rules.migration, run: intent.run, round: Some(intent.plan) };
            return marker.state(head) == GuestState::Applied;
        }
        record.staged.as_ref().is_some_and(|staged| commit_verdict(staged, Some(head)) == CommitVerdict::Committed)
    }
}

/// Whether the `new` rules give fields other ids. Those of an existing table are its owners' choice.
pub(crate) fn renumbers_fields(approved: &Plan, new: &Plan) -> bool {
    !is_guest(approved) && new.target.field_ids() != approved.target.field_ids()
}

/// Whether the owners of an existing table have added this column since the rules were approved.
pub(crate) fn is_column_of_owners(approved: &Plan, column: &TargetColumn) -> bool {
    let is_known = || approved.target.columns.iter().any(|known| known.name == column.name);
    is_guest(approved) && column.origin == (Origin::Constant { value: None }) && !is_known()
}

fn layout_of_owners(existing: Option<&ExistingTable>) -> Option<&TableLayout> {
    existing?.layout.as_ref().ok()
}

/// Whether a round changes the schema if it writes `new`. It only adds columns to an `existing` table.
pub(crate) fn changes_schema(existing: Option<&ExistingTable>, approved: &PlanTarget, new: &PlanTarget) -> bool {
    if let Some(layout) = layout_of_owners(existing) {
        return new.columns.len() > layout.columns.len();
    }
    let described = |table: &PlanTarget| -> Vec<_> {
        table.columns.iter().map(|one| (one.name.clone(), one.data_type.clone(), one.doc.clone())).collect()
    };
    described(approved) != described(new) || approved.identifier_fields != new.identifier_fields
}

/// Whether the owners of an `existing` table have added columns.
pub(crate) fn has_columns_of_owners(existing: Option<&ExistingTable>, approved: &PlanTarget) -> bool {
    layout_of_owners(existing).is_some_and(|layout| layout.columns.len() != approved.columns.len())
}

/// The evidence that only the commit of a guest has.
pub(crate) fn evidence(plan: &Plan, displaced: &ChangeEvidence) -> Option<ChangeEvidence> {
    is_guest(plan).then(|| displaced.clone())
}

/// Whether [`fit`] needs the table's files.
#[must_use]
pub fn needs_files(plan: &Plan, delta: &FileDelta) -> bool {
    plan.write_mode() != ChangeMode::Append || !delta.removed.is_empty() || plan.source.files.is_empty()
}

/// Judges the table as it is now.
#[must_use]
pub fn fit(plan: &Plan, change: &PlannedChange, delta: &FileDelta, table: Option<&ExistingTable>) -> ChangeFit {
    // A first change was approved for the table as it was. A round is planned again, and its survey judges the other commit.
    let conflict = |why: String| match plan.round() {
        Some(_) => ChangeFit::Overtaken(why),
        None => {
            let next = "nothing of this change is visible. Cancel the migration and retry it: it is planned against the table as it is now";
            ChangeFit::Refused(Problem::new(Code::TargetModified, format!("target {}", plan.target.name), why, next))
        }
    };
    let Some(table) = table.filter(|table| table.head.uuid == change.base.uuid) else {
        return conflict("the table was dropped or replaced since the plan".to_owned());
    };
    let now = table.head.version;
    if (now.schema, now.spec) != (change.base.version.schema, change.base.version.spec) || table.layout.is_err() {
        return conflict("its schema or partitioning has changed since the plan".to_owned());
    }
    let added: Vec<TargetFile> = delta.added.iter().map(TargetFile::of).collect();
    let live = keys(&table.files);
    let mut new = Vec::new();
    if change.mode != ChangeMode::Append && !plan.source.files.is_empty() {
        let written: BTreeSet<&String> = added.iter().map(|file| &file.partition).collect();
        let matters = |partition: &String| change.mode == ChangeMode::Upsert || written.contains(partition);
        if let Some((_, file)) = table.deletes.iter().find(|(partition, _)| partition.as_ref().is_none_or(matters)) {
            return ChangeFit::Refused(has_deletes(&plan.target.name, file));
        }
        if let Some(file) = &table.odd_file {
            return conflict(format!("it has a new data file {file} that is not Parquet, or of another partitioning"));
        }
        let planned = keys(change.files.iter().chain(&delta.removed));
        new.extend(
            table.files.iter().filter(|file| matters(&file.partition) && !planned.contains(&file.key())).cloned(),
        );
        // An upsert also relies on the rows that were newer than the source's, in files that it keeps.
        let gone = change.files.iter().find(|file| matters(&file.partition) && !live.contains(&file.key()));
        if change.mode == ChangeMode::Upsert {
            if let Some(file) = gone {
                return ChangeFit::Overtaken(format!("another writer has removed {}", file.location));
            }
        } else if let Some(TargetFile { partition, location, .. }) = gone.or(new.first()) {
            return conflict(format!(
                "another writer has written to partition {partition} since the plan ({location})"
            ));
        }
    }
    if !table.head.accepts_commit_on(&change.base) {
        let gone = delta.removed.iter().find(|file| !live.contains(&file.key()));
        if let Some(file) = gone.or(added.iter().find(|file| live.contains(&file.key()))) {
            return conflict(format!("another writer has removed or restored {}", file.location));
        }
        if let Some(file) = deletes_in(table, &delta.removed) {
            return conflict(format!("another writer has deleted rows ({file})"));
        }
    }
    ChangeFit::Fits(new)
}

/// A delete file that may apply to one of `files`.
fn deletes_in<'a>(table: &'a ExistingTable, files: &[TargetFile]) -> Option<&'a String> {
    let partitions: BTreeSet<&String> = files.iter().map(|file| &file.partition).collect();
    let applies =
        |partition: &Option<String>| partition.as_ref().map_or(!files.is_empty(), |one| partitions.contains(one));
    table.deletes.iter().find(|(partition, _)| applies(partition)).map(|(_, file)| file)
}

/// The commit that undoes all rounds of a migration: its files leave, and those that it displaced return.
///
/// # Errors
/// Why that would also undo the work of others.
pub fn undo(index: &TableIndex, table: &ExistingTable) -> Result<FileDelta, String> {
    if index.groups.iter().any(|group| group.is_mixed() || group.kind == GroupKind::Lost) {
        return Err("others have rewritten its data files together with rows of their own".to_owned());
    }
    let files = |kind| index.files_of_kind(kind);
    let own = keys(files(GroupKind::Copied).chain(files(GroupKind::Carried)));
    let removed: Vec<TargetFile> = table.files.iter().filter(|file| own.contains(&file.key())).cloned().collect();
    if removed.len() != own.len() {
        let gone = own.len().abs_diff(removed.len());
        return Err(format!("others have rewritten or removed {gone} of its {} data files", own.len()));
    }
    if has_file_of_another(&table.head.ownership, index.rules.migration, &removed) {
        return Err("another load has replaced some of its rows by equal ones".to_owned());
    }
    let is_unknown = |file: &&TargetFile| file.is_written_by(index.rules.migration) && !own.contains(&file.key());
    if let Some(file) = table.files.iter().find(is_unknown) {
        return Err(format!("it has {}, a file of this migration that the ledger does not know there", file.location));
    }
    let live = keys(&table.files);
    let added: Vec<_> =
        files(GroupKind::Displaced).filter(|file| !live.contains(&file.key())).map(TargetFile::to_staged).collect();
    match deletes_in(table, &removed) {
        Some(file) if !added.is_empty() => {
            Err(format!("others have deleted rows since ({file}), and these would come back"))
        }
        _ if defects::is(Defect::DisplacedRowsLost) => Ok(FileDelta { added: Vec::new(), removed }),
        _ => Ok(FileDelta { added, removed }),
    }
}

/// The plan by which an [`undo`] is staged. It has the table's present columns, and reads no row.
#[must_use]
pub fn undoing_plan(index: &TableIndex, table: &ExistingTable) -> Plan {
    let mut plan = index.rules.to_plan();
    plan.checks.final_checksum = false;
    if let Ok(layout) = &table.layout {
        let columns = layout.columns.iter().map(|(name, data_type, _)| TargetColumn {
            name: name.clone(),
            data_type: data_type.clone(),
            doc: None,
            origin: Origin::Constant { value: None },
            conversion: Conversion::Add,
        });
        plan.target.columns = columns.collect();
        plan.target.evolved_ids.clear();
        plan.target.partitioning.clone_from(&layout.partitioning);
        plan.target.format_version = layout.format_version;
        plan.target.existing = Some(layout.definition.clone());
    }
    plan
}

/// The approval of an upsert. It is of the rules and the source's files, and holds while others write to the table.
#[must_use]
pub fn approval(plan: &Plan) -> Option<RulesApproval> {
    let change = plan.upsert()?;
    let rules = Plan { generation: Generation::default(), ..plan.with_source(plan.source.clone()) };
    let key = Hash256::of_document(&(rules, &plan.rules, &plan.masking, &plan.rejects, change.base.uuid));
    Some(RulesApproval {
        key: key.expect("a plan always has a JSON form"),
        are_new: true,
        question: None,
        removal: None,
    })
}

/// The property that marks the last commit of a table's creator, or of its `guest`.
pub(super) fn commit_property(guest: Option<MigrationId>) -> String {
    guest.map_or_else(|| "skein.round".to_owned(), marker_property)
}

/// The commit by which `run` gives a table its mark; `None` once it has it, or that of a later run. `guest` is the migration, if
/// the table existed before.
#[must_use]
pub fn marking(head: &TargetHead, guest: Option<MigrationId>, run: Run, mark: HandoverMark) -> Option<Marking> {
    let table = &head.ownership;
    let handed_over = table.handed_over(guest);
    let mut marking = Marking { properties: BTreeMap::new(), tag: None };
    let HandoverMark::HandedOver(snapshot) = mark else {
        marking.properties.insert(handover_property(guest), HANDOVER_REVERTED.to_owned());
        return handed_over.is_some_and(|marked| marked <= run).then_some(marking);
    };
    marking.properties.insert(handover_property(guest), handed_over.map_or(run, |marked| marked.max(run)).to_string());
    let mut name = HANDOVER_TAG.to_owned();
    if let Some(guest) = guest.map(|guest| guest.to_string()) {
        // On a table that Skein created, the plain tag says that its own migration has handed it over.
        let is_free = !table.properties.contains_key("skein.migration") && !table.refs.contains_key(HANDOVER_TAG);
        if is_free || table.properties.get(TAGGER_PROPERTY) == Some(&guest) {
            marking.properties.insert(TAGGER_PROPERTY.to_owned(), guest);
        } else {
            name = format!("{HANDOVER_TAG}-{guest}");
        }
    }
    marking.tag = snapshot.filter(|snapshot| table.refs.get(&name) != Some(snapshot)).map(|snapshot| (name, snapshot));
    let mut lacks_snapshot = marking.tag.is_some();
    if let Some(snapshot) = snapshot.map(|id| id.to_string()) {
        let suffix = guest.map(|guest| format!(".{guest}")).unwrap_or_default();
        let property = format!("{HANDOVER_SNAPSHOT_PROPERTY}{suffix}");
        // Property and tag are one commit, so a table with the property alone is in a catalog without tags.
        lacks_snapshot &= table.properties.get(&property) != Some(&snapshot);
        marking.properties.insert(property, snapshot);
    }
    (lacks_snapshot || handed_over.is_none_or(|marked| marked < run)).then_some(marking)
}

/// Until when readers find an empty table where a migration's target was, milliseconds since 1970. While the target is being taken back
/// it is what is expected.
#[must_use]
pub fn empty_until(migration: &Migration, now: u64, millis: u64) -> Option<u64> {
    if let Some(standing) = migration.tombstone.as_ref().filter(|tombstone| tombstone.placed) {
        return Some(standing.until);
    }
    let withdrawing = migration.phase == Phase::RollingBack && migration.intent.is_some() && !migration.is_change();
    withdrawing.then(|| tombstone_until(migration.committed_at, true, now, millis)).filter(|until| *until > now)
}

/// The request to purge a table of `rules`, whose last snapshot with clear rows has the sequence number `last`.
pub(crate) fn purge_request(
    migration: MigrationId,
    rules: &Plan,
    output: Output,
    masked_from: Run,
    last: Option<i64>,
) -> Option<PurgeRequest> {
    let table = rules.table(output)?;
    let found = if output == Output::Target { rules.found_head() } else { None };
    let clear_sequences = found.map_or(0, |head| head.sequence) + 1..=last.unwrap_or(0);
    Some(PurgeRequest {
        connection: table.connection.clone(),
        name: table.name.clone(),
        table_location: table.location.clone(),
        migration,
        masked_from,
        is_guest: found.is_some(),
        has_written: found.is_some() || !clear_sequences.is_empty(),
        clear_sequences,
        is_adopted: output == Output::Target && rules.strategy.kind == StrategyKind::Adopt,
    })
}

/// Those of the `clear` snapshots that are Skein's, and that no tag or branch needs.
pub(crate) fn expirable_snapshots(
    request: &PurgeRequest,
    head: &TargetHead,
    clear: &[ClearSnapshot],
    is_abandoned: bool,
) -> Vec<i64> {
    // A rollback has dropped this copy's table. Snapshots with its id are then another ledger's, as ids before format 10 can be.
    if is_abandoned && !request.is_guest {
        return Vec::new();
    }
    let refs = &head.ownership.refs;
    // The tag of a cut-over that was reverted serves nobody.
    let is_stale = |name: &str| name == HANDOVER_TAG && head.ownership.handed_over(None).is_none() && !request.is_guest;
    let is_kept =
        |id: i64| head.version.snapshot == Some(id) || refs.iter().any(|(name, at)| *at == id && !is_stale(name));
    let own = clear.iter().filter(|snapshot| snapshot.is_own);
    own.map(|snapshot| snapshot.id).filter(|id| !is_kept(*id)).collect()
}

/// The orphan files that may have the migration's clear values. Other writers' files are none of a guest's concern.
pub(crate) fn blocking_orphans<'a>(request: &PurgeRequest, remains: &'a ClearRemains) -> &'a [String] {
    if request.is_guest { &[] } else { &remains.orphan_files }
}

#[cfg(test)]
mod tests;
