//! Plans the rollback of some partitions: a round that puts the groups of their earlier state back, and holds them there.

pub(crate) mod cut;
mod history;
mod preview;

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::entry::RulesApproval;
use skein_ledger::tasks::Restore;
use skein_model::data_plane::FileReadings;
use skein_model::ids::Run;
use skein_model::plan::Plan;
use skein_model::plan::change::ChangeMode;
use skein_model::round::{
    FileGroup, Fingerprint, GroupChange, GroupId, GroupKind, LocationKey, Output, Partition, PlannedRound, TargetFile,
};
use skein_model::sums::Sum128;

use super::rules;
use super::verify::integrity;
use crate::commit::guest::doubled_keys::FilesAfterRollback;
use crate::index::groups::FIRST_RESTORED;
use crate::index::sources::can_share_rows;
use crate::index::{RoundRecord, TableIndex};
use cut::{Cut, owners};
use history::{EarlierState, earlier_states, fingerprint};
pub use preview::RestoredPartition;

const MIXED: &str = "others have rewritten its data files together with rows of their own";

/// A rollback that can be done.
#[derive(Debug)]
pub struct Rollback {
    /// The index, with the accepted changes of others, and with compacted groups taken apart.
    index: TableIndex,
    /// The compacted groups that lose a part. They leave the table, and their other parts return.
    compacted: Vec<FileGroup>,
    /// The partitions that are held afterwards.
    partitions: BTreeMap<Partition, RestoredPartition>,
    /// The groups that leave the table, and those that return.
    present: Vec<Cut>,
    earlier: Vec<Cut>,
    /// The data files that an upsert's table had in the earlier states.
    earlier_files: BTreeSet<LocationKey>,
}

impl Rollback {
    /// Finds the earlier state. `records` are the kept ones, the newest first; `recorded` includes them all, and `accepted` are
    /// the changes of others since.
    ///
    /// # Errors
    /// Why it cannot be done.
    pub fn of(
        recorded: &TableIndex,
        accepted: &GroupChange,
        records: &[RoundRecord],
        wanted: &Restore,
    ) -> Result<Self, String> {
        let mut states = earlier_states(recorded, records, wanted)?;
        for state in &mut states {
            state.index.take_apart();
        }
        let mut rollback = Self {
            index: recorded.clone(),
            compacted: Vec::new(),
            partitions: BTreeMap::new(),
            present: Vec::new(),
            earlier: Vec::new(),
            earlier_files: BTreeSet::new(),
        };
        rollback.index.change(accepted);
        rollback.compacted = rollback.index.take_apart();
        let index = &rollback.index;
        let mut afterwards: BTreeMap<Partition, Option<Fingerprint>> =
            index.partitions().into_iter().map(|(partition, known)| (partition, Some(known.fingerprint))).collect();
        for state in &states {
            let known = state.index.partitions();
            afterwards.extend(state.partitions.iter().map(|one| (one.clone(), fingerprint(&known, one))));
        }
        let mut scopes: Vec<(&EarlierState, BTreeSet<Partition>)> = Vec::new();
        let mut claimed: BTreeSet<Partition> = BTreeSet::new();
        for state in &states {
            let scope = tied(index, &state.index, &state.partitions - &claimed);
            let known = state.index.partitions();
            let differs = |one: &&Partition| {
                claimed.contains(*one) || fingerprint(&known, one) != afterwards.get(*one).copied().flatten()
            };
            if let Some(other) = scope.iter().find(differs) {
                let name = index.name(other);
                return Err(
                    match rules::coupling(&index.rules)
                        .filter(|by| state.partitions.iter().any(|one| by.class(one) == by.class(other)))
                    {
                        Some(_) => format!("a rule or the witness ties it to {name}, which is not rolled back with it"),
                        None => format!("its data files also hold rows of {name}, which is not rolled back with it"),
                    },
                );
            }
            // Without an earlier state no row returns, so none can be doubled.
            if state.before_round.is_some() {
                let mut others = afterwards
                    .keys()
                    .chain(known.keys())
                    .filter(|other| fingerprint(&known, other) != afterwards.get(*other).copied().flatten());
                let source = &index.rules.source;
                let overlaps =
                    |other: &&Partition| state.partitions.iter().any(|one| can_share_rows(source, one, other));
                if let Some(other) = others.find(overlaps) {
                    return Err(format!(
                        "its rows may have moved to or from {}, which is of another partition spec and has changed too; \
                         --round rolls back all partitions of a round",
                        index.name(other)
                    ));
                }
            }
            claimed.extend(scope.iter().cloned());
            scopes.push((state, scope));
        }
        rollback.present =
            cuts(index, scopes.iter().flat_map(|(state, scope)| touching(index, &state.index, scope)), &claimed)?;
        for (state, scope) in &scopes {
            rollback.earlier.extend(cuts(index, touching(&state.index, index, scope), scope)?);
        }
        for (state, _) in scopes.iter().filter(|(_, scope)| !scope.is_empty()) {
            rollback.return_displaced(&state.index)?;
        }
        if rollback.present.iter().chain(&rollback.earlier).any(|cut| cut.part.is_mixed()) {
            return Err(MIXED.to_owned());
        }
        let leaving = rollback.leaving();
        rollback.compacted.retain(|group| group.parts.iter().any(|part| leaving.contains(&part.id)));
        states.iter().for_each(|state| rollback.describe(state));
        Ok(rollback)
    }

    fn leaving(&self) -> BTreeSet<GroupId> {
        self.present.iter().map(|cut| cut.part.id).collect()
    }

    fn parts(&self) -> impl Iterator<Item = &FileGroup> {
        self.compacted.iter().flat_map(|group| &group.parts)
    }

    /// Gives the rows of others the state that they had, where the rows that displaced them leave.
    fn return_displaced(&mut self, earlier: &TableIndex) -> Result<(), String> {
        let keys = |index: &TableIndex, kind| -> BTreeSet<LocationKey> {
            index.files_of_kind(kind).map(TargetFile::key).collect()
        };
        let only_in = |index: &TableIndex, other: &TableIndex, kind| -> Vec<FileGroup> {
            let known = keys(other, kind);
            index
                .of_kind(kind)
                .filter(|group| !group.files.iter().any(|file| known.contains(&file.key())))
                .cloned()
                .collect()
        };
        let mut displaced = only_in(&self.index, earlier, GroupKind::Displaced);
        displaced.retain(|group| self.present.iter().all(|cut| cut.part.id != group.id));
        if self.index.rules.write_mode() == ChangeMode::Upsert {
            self.earlier_files.extend(earlier.files(Output::Target).map(TargetFile::key));
            if self.index.of_kind(GroupKind::Lost).count() > earlier.of_kind(GroupKind::Lost).count() {
                return Err(MIXED.to_owned());
            }
            self.present.extend(only_in(&self.index, earlier, GroupKind::Carried).into_iter().map(Cut::whole));
            self.earlier.extend(only_in(earlier, &self.index, GroupKind::Carried).into_iter().map(Cut::whole));
        } else {
            let leaving = self.present.iter().flat_map(|cut| cut.part.files_in(Output::Target));
            let locations: BTreeSet<&String> = leaving.clone().map(|file| &file.location).collect();
            let mut freed: BTreeSet<&String> = leaving.map(|file| &file.partition).collect();
            let returning = self.earlier.iter().flat_map(|cut| cut.part.files_in(Output::Target));
            for file in self.index.copied_files().filter(|file| !locations.contains(&file.location)).chain(returning) {
                freed.remove(&file.partition);
            }
            displaced.retain(|group| group.files.iter().all(|file| freed.contains(&file.partition)));
        }
        self.earlier.extend(displaced.iter().map(|group| Cut::whole(group.to_kind(GroupKind::Others))));
        self.present.extend(displaced.into_iter().map(Cut::whole));
        Ok(())
    }

    fn describe(&mut self, state: &EarlierState) {
        let now = rows_of(&self.index, &state.partitions);
        let then = rows_of(&state.index, &state.partitions);
        for partition in &state.partitions {
            let line = RestoredPartition {
                partition: self.index.name(partition),
                before_round: state.before_round,
                is_removed: !then.contains_key(partition),
                rows_now: now.get(partition).copied().unwrap_or(Some(0)),
                rows_after: then.get(partition).copied().unwrap_or(Some(0)),
            };
            self.partitions.insert(partition.clone(), line);
        }
    }

    /// Its effect, partition by partition. Rows are absent where a data file mixes partitions.
    #[must_use]
    pub fn preview(&self) -> Vec<RestoredPartition> {
        self.partitions.values().cloned().collect()
    }

    /// The files whose keys an upsert's rollback must compare.
    #[must_use]
    pub fn files_afterwards(&self) -> FilesAfterRollback {
        FilesAfterRollback {
            returning: self.earlier.iter().flat_map(|cut| cut.part.files_in(Output::Target)).cloned().collect(),
            staying: self.index.files_of_kind(GroupKind::Others).cloned().collect(),
            earlier: self.earlier_files.clone(),
        }
    }

    /// The groups of an output that must be intact. Where files have only the checksum of their group, that is the whole group.
    fn returning(&self, output: Output) -> Vec<FileGroup> {
        let group = |cut: &Cut| match &cut.rest {
            Some(rest) if !integrity::is_proved_by_file(&cut.part) => {
                FileGroup { files: [&cut.part.files[..], &rest.files].concat(), ..rest.clone() }
            }
            _ => cut.part.clone(),
        };
        let gone: BTreeSet<GroupId> =
            self.present.iter().filter(|cut| cut.rest.is_none()).map(|cut| cut.part.id).collect();
        let parts = self.parts().filter(|part| !gone.contains(&part.id)).cloned();
        self.earlier.iter().map(group).chain(parts).filter(|group| group.kind.output() == Some(output)).collect()
    }

    /// The files that must be read before they return to an output.
    #[must_use]
    pub fn returning_files(&self, output: Output) -> Vec<TargetFile> {
        integrity::files_to_read(&self.returning(output))
    }

    /// Why the earlier state cannot be brought back, given the readings of [`Self::returning_files`].
    #[must_use]
    pub fn obstacle(&self, output: Output, readings: &FileReadings) -> Option<String> {
        let returning = self.returning(output);
        let unproved =
            returning.iter().filter(|group| group.kind == GroupKind::Copied && integrity::lacks_checksum(group));
        if let Some(file) = unproved.flat_map(|group| &group.files).find(|file| self.index.is_shared(file)) {
            return Some(format!(
                "{}: it was adopted without a checksum, and may have been overwritten",
                file.location
            ));
        }
        integrity::flaws(&returning, readings).into_iter().next().map(|flaw| flaw.why)
    }

    /// The target's files whose rows must be summed, because they are parted from their groups.
    #[must_use]
    pub fn parted_files(&self) -> Vec<TargetFile> {
        let parted = self.present.iter().chain(&self.earlier).filter(|cut| cut.rest.is_some());
        parted.flat_map(|cut| &cut.part.files).map(TargetFile::to_be_summed).collect()
    }

    /// The plan of `round`, which has the accepted changes of others, given the readings of [`Self::parted_files`].
    #[must_use]
    pub fn plan(self, mut round: PlannedRound, run: Run, readings: &FileReadings) -> (Box<Plan>, RulesApproval) {
        for line in self.partitions.values() {
            let names = if line.is_removed { &mut round.partitions.dropped } else { &mut round.partitions.changed };
            names.push(line.partition.clone());
        }
        let mut numbers = FIRST_RESTORED..;
        let mut parted = |Cut { mut part, mut rest }: Cut| {
            if let Some(rest) = &mut rest {
                // A damaged file may be the reason for the rollback. Its group then has no checksum, like one of a copy without any.
                let of_part = part.files.iter().try_fold(0_u128, |total, file| {
                    let sum = file.sum.or_else(|| Some(readings.get(&file.location)?.rows()?.sum))?;
                    Some(total.wrapping_add(sum.0))
                });
                part.sum = of_part.map(Sum128);
                rest.sum = rest.sum.zip(of_part).map(|(all, part)| Sum128(all.0.wrapping_sub(part)));
            }
            (FileGroup { id: GroupId(run, numbers.next().unwrap_or(FIRST_RESTORED)), ..part }, rest)
        };
        let leaving = self.leaving();
        let parts: BTreeSet<GroupId> = self.parts().map(|part| part.id).collect();
        let mut restored: Vec<FileGroup> = self.parts().filter(|part| !leaving.contains(&part.id)).cloned().collect();
        round.replaced.extend(self.compacted.iter().map(|group| group.id));
        for cut in self.present {
            let id = cut.part.id;
            match parted(cut) {
                (_, rest) if parts.contains(&id) => restored.extend(rest),
                (_, None) => round.replaced.push(id),
                (part, Some(rest)) => {
                    round.replaced.push(part.id);
                    round.regrouped.then(GroupChange { removed: vec![id], added: vec![part, rest] });
                }
            }
        }
        restored.extend(self.earlier.into_iter().map(|cut| parted(cut).0));
        let mut plan = Box::new(self.index.rules.into_plan());
        // No row is read, and files that others wrote have no recorded hash.
        plan.checks.final_count = false;
        plan.checks.witness = None;
        plan.checks.final_checksum &= restored.iter().flat_map(|group| &group.files).all(|file| file.content.is_some());
        let mut held = self.index.held;
        held.extend(self.partitions.into_keys());
        round.held = held.into_iter().collect();
        round.restored = Some(restored);
        rules::into_round(&mut plan, round);
        let approval = rules::approval(&plan, false, None);
        (plan, approval)
    }
}

/// The groups of `index` with rows of `partitions`, but for those that `other` has too.
fn touching<'a>(index: &'a TableIndex, other: &'a TableIndex, partitions: &BTreeSet<Partition>) -> Vec<&'a FileGroup> {
    let common: BTreeMap<GroupId, &FileGroup> = other.groups.iter().map(|group| (group.id, group)).collect();
    let is_touched = |group: &&FileGroup| group.sources.iter().any(|source| partitions.contains(&source.partition));
    index.groups.iter().filter(is_touched).filter(|group| common.get(&group.id) != Some(group)).collect()
}

/// `partitions`, and those whose groups must be exchanged with theirs: for a rule, or because a file has rows of both.
fn tied(present: &TableIndex, earlier: &TableIndex, mut partitions: BTreeSet<Partition>) -> BTreeSet<Partition> {
    let coupling = rules::coupling(&present.rules);
    let all: BTreeSet<Partition> = present.partitions().into_keys().chain(earlier.partitions().into_keys()).collect();
    loop {
        let count = partitions.len();
        if let Some(coupling) = &coupling {
            let classes: BTreeSet<Partition> = partitions.iter().map(|one| coupling.class(one)).collect();
            partitions.extend(all.iter().filter(|one| classes.contains(&coupling.class(one))).cloned());
        }
        let mut groups = touching(present, earlier, &partitions);
        groups.extend(touching(earlier, present, &partitions));
        let inseparable = groups.into_iter().filter(|group| owners(present, group).is_none());
        partitions.extend(inseparable.flat_map(|group| &group.sources).map(|source| source.partition.clone()));
        if partitions.len() == count {
            return partitions;
        }
    }
}

fn cuts<'a>(
    index: &TableIndex,
    groups: impl IntoIterator<Item = &'a FileGroup>,
    partitions: &BTreeSet<Partition>,
) -> Result<Vec<Cut>, String> {
    let groups: BTreeMap<GroupId, &FileGroup> = groups.into_iter().map(|group| (group.id, group)).collect();
    let cuts: Option<Vec<Cut>> = groups.into_values().map(|group| Cut::of(index, group, partitions)).collect();
    cuts.ok_or_else(|| "its data files also hold rows of other partitions".to_owned())
}

/// The rows of those of `partitions` that an index has. They are unknown where a file has rows of others too.
fn rows_of(index: &TableIndex, partitions: &BTreeSet<Partition>) -> BTreeMap<Partition, Option<u64>> {
    let mut rows: BTreeMap<Partition, Option<u64>> = BTreeMap::new();
    for group in index.of_kind(GroupKind::Copied) {
        let mut sources = group.sources.iter().filter(|source| partitions.contains(&source.partition)).peekable();
        let owners = sources.peek().and_then(|_| owners(index, group)).filter(|_| !group.is_mixed());
        for source in sources {
            let own = owners.as_ref().map(|owners| {
                let files = group.files.iter().zip(owners).filter(|(_, owner)| **owner == &source.partition);
                files.map(|(file, _)| file.rows).sum::<u64>()
            });
            let total = rows.entry(source.partition.clone()).or_insert(Some(0));
            *total = total.zip(own).map(|(total, own)| total + own);
        }
    }
    rows
}
