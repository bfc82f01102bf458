//! Plans the rollback of some partitions: a round that puts the data files of their earlier state back, and holds them there.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::verify::integrity;
use super::{
    FileGroup, FileReadings, GroupChange, GroupId, Partition, PlannedRound, RoundRecord, TableIndex, TargetFile,
    TargetHead, rules,
};
use crate::api::RestoredPartition;
use crate::data_plane::{StagedFile, StagedKind};
use crate::defects::{self, Defect};
use crate::evidence::Sum128;
use crate::ids::Run;
use crate::ledger::entry::RulesApproval;
use crate::ledger::tasks::Restore;
use crate::partitioning::Transform;
use crate::plan::{Origin, Plan};

/// Groups of a rollback get numbers from here on: above those of batches, and below those of a compaction.
const FIRST_NUMBER: u32 = 1 << 30;

/// A rollback that can be done.
#[derive(Debug)]
pub struct Rollback {
    /// Each partition with the round whose change is undone. It has none if it leaves the table.
    partitions: BTreeMap<Partition, Option<u64>>,
    /// The groups that hold these partitions now, and those that did before.
    present: Vec<Cut>,
    earlier: Vec<Cut>,
}

/// The part of a group that is of some partitions, and the rest of it.
#[derive(Debug)]
struct Cut {
    part: FileGroup,
    rest: Option<FileGroup>,
}

impl Rollback {
    /// Finds the earlier state. `records` are the kept ones, the newest first; `index` includes them all.
    ///
    /// # Errors
    /// Why it cannot be done.
    pub fn of(index: &TableIndex, records: &[RoundRecord], wanted: &Restore) -> Result<Self, String> {
        let mut rollback = Self { partitions: BTreeMap::new(), present: Vec::new(), earlier: Vec::new() };
        let mut open = if wanted.round.is_some() { BTreeSet::new() } else { find(index, records, wanted)? };
        let (mut before, mut later) = (index.clone(), BTreeMap::<Partition, u64>::new());
        for record in records.iter().filter(|_| !wanted.remove) {
            if open.is_empty() && wanted.round.is_none_or(|round| record.number < round) {
                break;
            }
            let (number, after) = (record.number, before.partitions());
            let undo = record
                .undo
                .as_ref()
                .ok_or_else(|| format!("round {number} changed the table's columns or rules since"))?;
            undo.iter().for_each(|change| before.change(change));
            let earlier = before.partitions();
            let print = |all: &BTreeMap<Partition, super::index::Known>, one: &Partition| {
                all.get(one).map(|known| known.fingerprint)
            };
            let all = earlier.keys().chain(after.keys()).filter(|_| record.staged.is_some());
            let changed: BTreeSet<Partition> =
                all.filter(|one| print(&earlier, one) != print(&after, one)).cloned().collect();
            let taken = if wanted.round == Some(number) { changed.clone() } else { &open & &changed };
            if let Some((partition, round)) = taken.iter().find_map(|one| Some((one, later.get(one)?))) {
                return Err(format!("round {round} has changed {} since; roll that back first", index.name(partition)));
            }
            if let Some(partition) = taken.first().filter(|_| number > wanted.seen) {
                return Err(format!("round {number} has changed {} since the preview", index.name(partition)));
            }
            rollback.earlier.extend(cut(&before, &taken)?);
            open.retain(|partition| !taken.contains(partition));
            rollback.partitions.extend(taken.into_iter().map(|partition| (partition, Some(number))));
            // A partition that is back at its state after this round has no later change.
            let now = index.partitions();
            later.extend(changed.iter().map(|one| (one.clone(), number)));
            later.retain(|one, _| print(&now, one) != print(&earlier, one));
        }
        let is_complete = records.last().is_none_or(|oldest| oldest.number == 1);
        if let Some(partition) = open.first().filter(|_| !is_complete && !wanted.remove) {
            return Err(format!(
                "no kept round has changed {}; --remove takes it out of the table",
                index.name(partition)
            ));
        }
        rollback.partitions.extend(open.into_iter().map(|partition| (partition, None)));
        if rollback.partitions.is_empty() {
            return Err(format!(
                "round {} is not among the kept ones, or changed no partition",
                wanted.round.unwrap_or(0)
            ));
        }
        let all: BTreeSet<Partition> = rollback.partitions.keys().cloned().collect();
        if let Some(coupling) = rules::coupling(&index.rules) {
            let classes: BTreeSet<Partition> = all.iter().map(|one| coupling.class(one)).collect();
            if let Some(other) =
                index.partitions().keys().find(|one| !all.contains(*one) && classes.contains(&coupling.class(one)))
            {
                return Err(format!(
                    "a rule or the witness ties it to {}, which is not rolled back with it",
                    index.name(other)
                ));
            }
        }
        rollback.of_present(index)
    }

    /// The same rollback of a table whose files have been compacted meanwhile.
    ///
    /// # Errors
    /// When a data file holds rows of other partitions too.
    pub fn of_present(self, index: &TableIndex) -> Result<Self, String> {
        Ok(Self { present: cut(index, &self.partitions.keys().cloned().collect())?, ..self })
    }

    /// What it does, partition by partition. Rows are absent where a data file mixes partitions.
    #[must_use]
    pub fn preview(&self, index: &TableIndex) -> Vec<RestoredPartition> {
        let rows = |cuts: &[Cut]| {
            let mut rows: BTreeMap<Partition, Option<u64>> = BTreeMap::new();
            for group in cuts.iter().map(|cut| &cut.part) {
                let owners = owners(index, group);
                for source in &group.sources {
                    let own = owners
                        .as_ref()
                        .map(|owners| group.files.iter().zip(owners).filter(|(_, owner)| **owner == &source.partition));
                    let total = rows.entry(source.partition.clone()).or_insert(Some(0));
                    *total = total.zip(own).map(|(total, own)| total + own.map(|(file, _)| file.rows).sum::<u64>());
                }
            }
            rows
        };
        let (now, then) = (rows(&self.present), rows(&self.earlier));
        let line = |(partition, round): (&Partition, &Option<u64>)| RestoredPartition {
            partition: index.name(partition),
            before_round: *round,
            is_removed: !then.contains_key(partition),
            rows_now: now.get(partition).copied().unwrap_or(Some(0)),
            rows_after: then.get(partition).copied().unwrap_or(Some(0)),
        };
        self.partitions.iter().map(line).collect()
    }

    /// The groups that must be intact. Where files have only the checksum of their group, that is the whole group.
    fn returning(&self) -> Vec<FileGroup> {
        let group = |cut: &Cut| match &cut.rest {
            Some(rest) if !integrity::is_proved_by_file(&cut.part) => {
                FileGroup { files: [&cut.part.files[..], &rest.files].concat(), ..rest.clone() }
            }
            _ => cut.part.clone(),
        };
        self.earlier.iter().map(group).collect()
    }

    /// The files that must be read before they return.
    #[must_use]
    pub fn returning_files(&self) -> Vec<TargetFile> {
        integrity::files_to_read(&self.returning())
    }

    /// Why the earlier state cannot be brought back, given the readings of [`Self::returning_files`].
    #[must_use]
    pub fn obstacle(&self, index: &TableIndex, readings: &FileReadings) -> Option<String> {
        let returning = self.returning();
        let mut unproved =
            returning.iter().filter(|group| integrity::lacks_checksum(group)).flat_map(|group| &group.files);
        if let Some(file) = unproved.find(|file| index.is_shared(file)) {
            return Some(format!(
                "{}: it was adopted without a checksum, and may have been overwritten",
                file.location
            ));
        }
        integrity::flaws(&returning, readings).into_iter().next().map(|flaw| flaw.why)
    }

    /// The files whose rows must be summed, because they are parted from their groups.
    #[must_use]
    pub fn parted_files(&self) -> Vec<TargetFile> {
        let parted = self.present.iter().chain(&self.earlier).filter(|cut| cut.rest.is_some());
        parted.flat_map(|cut| &cut.part.files).map(TargetFile::to_be_summed).collect()
    }

    /// The round's plan, given the readings of [`Self::parted_files`]. `index` includes `regrouped`.
    #[must_use]
    pub fn plan(
        self,
        (index, mut regrouped): (&TableIndex, GroupChange),
        (number, run, base): (u64, Run, TargetHead),
        readings: &FileReadings,
    ) -> (Box<Plan>, RulesApproval) {
        let mut round = PlannedRound::empty(number, base);
        for line in self.preview(index) {
            if line.is_removed { &mut round.partitions.dropped } else { &mut round.partitions.changed }
                .push(line.partition);
        }
        let mut numbers = FIRST_NUMBER..;
        let mut parted = |Cut { mut part, mut rest }: Cut| {
            if let Some(rest) = &mut rest {
                // A damaged file may be the reason for the rollback. Its group then has no checksum, like one of a copy without any.
                let of_part = part.files.iter().try_fold(0_u128, |total, file| {
                    let sum = file.sum.or_else(|| Some(readings.get(&file.location)?.rows()?.sum))?;
                    Some(total.wrapping_add(sum.0))
                });
                (part.sum, rest.sum) =
                    (of_part.map(Sum128), rest.sum.zip(of_part).map(|(all, part)| Sum128(all.0.wrapping_sub(part))));
            }
            (FileGroup { id: GroupId(run, numbers.next().unwrap_or(FIRST_NUMBER)), ..part }, rest)
        };
        for cut in self.present {
            let id = cut.part.id;
            match parted(cut) {
                (_, None) => round.replaced.push(id),
                (part, Some(rest)) => {
                    round.replaced.push(part.id);
                    regrouped.added.retain(|group| group.id != id);
                    regrouped.removed.push(id);
                    regrouped.added.extend([part, rest]);
                }
            }
        }
        let restored: Vec<FileGroup> = self.earlier.into_iter().map(|cut| parted(cut).0).collect();
        let mut plan = index.rules.clone();
        // No row is read, and files that others wrote have no recorded hash.
        (plan.checks.final_count, plan.checks.witness) = (false, None);
        plan.checks.final_checksum &= restored.iter().flat_map(|group| &group.files).all(|file| file.content.is_some());
        round.held = index
            .held
            .iter()
            .cloned()
            .chain(self.partitions.into_keys())
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect();
        (round.regrouped, round.restored) = (regrouped, Some(restored));
        let unknown = super::PlanFollow {
            identity: String::new(),
            definition: Default::default(),
            policy: Default::default(),
            contexts: Vec::new(),
            round: None,
        };
        plan.follow.get_or_insert(unknown).round = Some(Box::new(round));
        let approval = rules::approval(&plan, false, None);
        (plan, approval)
    }
}

/// The partitions that a request names: those of the table, or ones that a kept round has dropped.
fn find(index: &TableIndex, records: &[RoundRecord], wanted: &Restore) -> Result<BTreeSet<Partition>, String> {
    let undone = records.iter().flat_map(|record| record.undo.iter().flatten()).flat_map(|change| &change.added);
    let sources = index.groups.iter().chain(undone.filter(|_| !wanted.remove)).flat_map(|group| &group.sources);
    let known: BTreeMap<String, &Partition> =
        sources.map(|source| (index.name(&source.partition), &source.partition)).collect();
    let one = |name: &String| match known.get(name) {
        Some(partition) if index.held.contains(*partition) && !wanted.remove => Err(format!(
            "{name} is rolled back already; --round goes further back, and --remove takes it out of the table"
        )),
        Some(partition) => Ok((*partition).clone()),
        None => Err(format!(
            "the table has no partition {name}{}",
            known.keys().next_back().map(|one| format!("; one is {one}")).unwrap_or_default()
        )),
    };
    wanted.partitions.iter().map(one).collect()
}

/// The groups of an index that hold rows of `partitions`, without the files of other partitions.
fn cut(index: &TableIndex, partitions: &BTreeSet<Partition>) -> Result<Vec<Cut>, String> {
    let groups =
        index.groups.iter().filter(|group| group.sources.iter().any(|source| partitions.contains(&source.partition)));
    let cut = |group: &FileGroup| {
        let (own, others): (Vec<_>, Vec<_>) =
            group.sources.iter().cloned().partition(|source| partitions.contains(&source.partition));
        let Some(other) = others.first() else { return Ok(Cut { part: group.clone(), rest: None }) };
        let mixed = || {
            format!(
                "its data files also hold rows of {}, which is not rolled back with it",
                index.name(&other.partition)
            )
        };
        let owners = owners(index, group).ok_or_else(mixed)?;
        let files = |is_own: bool| {
            group
                .files
                .iter()
                .zip(&owners)
                .filter(|(_, owner)| partitions.contains(**owner) == is_own)
                .map(|(file, _)| file.clone())
                .collect()
        };
        let part = FileGroup { id: group.id, sources: own, files: files(true), sum: None };
        Ok(Cut { part, rest: Some(FileGroup { id: group.id, files: files(false), sources: others, sum: group.sum }) })
    };
    groups.map(cut).collect()
}

/// The source partition of each file of a group. `None` unless that is certain: the target must be partitioned by the source's
/// partition columns as they are, and each file's values must be those of exactly one partition.
fn owners<'a>(index: &TableIndex, group: &'a FileGroup) -> Option<Vec<&'a Partition>> {
    if let [only] = group.sources.as_slice() {
        return Some(vec![&only.partition; group.files.len()]);
    }
    let target = &index.rules.target;
    let field_of = |key: &crate::inspection::SourceColumn| {
        let column = target
            .columns
            .iter()
            .find(|one| matches!(&one.origin, Origin::Source { column } if *column == key.name))?;
        target
            .partitioning
            .iter()
            .position(|field| field.column == column.name && field.transform == Transform::Identity)
    };
    let fields: Vec<usize> =
        index.rules.source.columns.iter().filter(|column| column.partition).map(field_of).collect::<Option<_>>()?;
    let is_same = |text: &Option<String>, value: Option<&Value>| match (text, value) {
        (Some(text), Some(Value::String(value))) => text == value,
        (Some(text), Some(Value::Number(value))) => value.as_i64().is_some_and(|value| text.parse() == Ok(value)),
        (Some(text), Some(Value::Bool(value))) => text.eq_ignore_ascii_case(&value.to_string()),
        (text, value) => text.is_none() && value == Some(&Value::Null),
    };
    let owner = |file: &TargetFile| {
        let values: Vec<Value> = serde_json::from_str(&file.partition).ok()?;
        let sources = group.sources.iter().map(|source| &source.partition);
        let mut fitting = sources
            .filter(|partition| partition.iter().zip(&fields).all(|(text, field)| is_same(text, values.get(*field))));
        fitting.next().filter(|first| fitting.all(|other| other == *first))
    };
    group.files.iter().map(owner).collect()
}

/// The files that a rollback removes and adds. Those that both states have stay; `None` if that is all of them.
pub(super) fn exchanged(
    mut removed: Vec<TargetFile>,
    restored: &[FileGroup],
) -> (Option<Vec<TargetFile>>, Vec<StagedFile>) {
    let mut added: BTreeMap<&String, &TargetFile> =
        restored.iter().flat_map(|group| &group.files).map(|file| (&file.location, file)).collect();
    removed.retain(|file| added.remove(&file.location).is_none());
    let staged = added.into_values().map(|file| StagedFile {
        location: file.location.clone(),
        kind: StagedKind::Data,
        rows: file.rows,
        bytes: file.bytes,
        content: file.content.unwrap_or_default(),
        partition: serde_json::from_str(&file.partition).unwrap_or_default(),
        adopted: None,
    });
    let staged: Vec<StagedFile> = staged.collect();
    if defects::is(Defect::RollbackKeepsFiles) && !staged.is_empty() {
        removed.clear();
    }
    (Some(removed).filter(|removed| !removed.is_empty() || !staged.is_empty()), staged)
}
