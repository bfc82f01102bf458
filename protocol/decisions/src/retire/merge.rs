//! The retirement of a merge: each table is judged as if it were the only source, and the advice is that for all of them.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::Run;
use skein_model::round::{FileGroup, FileId, GroupId, GroupKind, GroupSource, Partition};

use super::{HandoverFacts, RemovalStatements, RetirementRecord};
use crate::index::{SourceTables, TableIndex};

/// Makes the index of each table fit its listing. A table of a merge gets an index of its own, in which its files have the ids
/// that its own listing gives them.
pub fn fit_to_listings(tables: &mut [HandoverFacts], sources: &SourceTables) {
    if !sources.is_merge {
        for facts in tables {
            facts.listing = facts.listing.take().map(|listing| sources.unite(vec![listing]));
        }
        return;
    }
    let Some(whole) = tables.first().map(|first| first.index.clone()) else { return };
    let listings = tables.iter().map(|table| table.listing.clone().unwrap_or_default()).collect();
    let changed = whole.changed(&SourceTables::of_plan(&whole.rules).unite(listings));
    let migrated = whole.source_files();
    let mut unexplained: BTreeSet<&Partition> = changed.keys().collect();
    for (facts, source) in tables.iter_mut().zip(whole.rules.sources()) {
        let mapping = whole.rules.mapping_of(source);
        let listing = facts.listing.clone().unwrap_or_default();
        let mut sources: BTreeMap<Partition, GroupSource> = BTreeMap::new();
        for (partition, files) in listing.partitions() {
            let united = mapping.partition(&partition);
            unexplained.remove(&united);
            let context = files.context.wrapping_add(changed.get(&united).map_or(0, |fingerprint| fingerprint | 1));
            sources.insert(partition.clone(), GroupSource { partition, context, ..GroupSource::default() });
        }
        for file in listing.files.iter().filter(|file| migrated.contains(&mapping.file(file.clone()).id())) {
            sources.entry(file.partition.clone()).and_modify(|known| known.files.push(file.id()));
        }
        facts.index.rules.source = source.clone();
        if let Some(follow) = &mut facts.index.rules.follow {
            follow.identity = mapping.own_identity(&follow.identity).to_owned();
        }
        facts.index.groups.iter_mut().for_each(|group| group.sources.clear());
        add_sources(&mut facts.index, sources.into_values().collect());
    }
    // The index does not say which table a partition that is gone was in.
    if let Some(first) = tables.iter_mut().find(|table| table.listing.is_some()) {
        let gone =
            |partition: &Partition| GroupSource { partition: partition.clone(), context: 1, ..GroupSource::default() };
        add_sources(&mut first.index, unexplained.into_iter().map(gone).collect());
    }
}

/// The files that a table's record must name. Only a listing relates those of a merged table to the index, and a dropped table
/// has none.
pub(super) fn files_outside_index(facts: &HandoverFacts) -> Vec<FileId> {
    if facts.index.rules.merged.is_empty() {
        return Vec::new();
    }
    facts.accounted_files().map(|file| file.id).collect()
}

fn add_sources(index: &mut TableIndex, sources: Vec<GroupSource>) {
    index.groups.push(FileGroup { sources, ..FileGroup::new(GroupId(Run(0), 0), GroupKind::Copied, Vec::new()) });
}

/// The records that [`advice_for_all`] was given.
#[must_use]
pub fn records_of_tables(all: RetirementRecord) -> Vec<RetirementRecord> {
    if all.merged.is_empty() { vec![all] } else { all.merged }
}

/// The record of a migration from that of each of its tables. One obstacle withholds the statements for all.
///
/// # Panics
/// If there is no record.
#[must_use]
pub fn advice_for_all(mut records: Vec<RetirementRecord>) -> RetirementRecord {
    if records.len() == 1 {
        return records.remove(0);
    }
    let mut all = RetirementRecord {
        advice: super::Retirement::of(records[0].advice.dataset.clone()),
        folders: records.iter().flat_map(|record| record.folders.clone()).collect(),
        auxiliary: BTreeSet::new(),
        merged: Vec::new(),
    };
    let advice = &mut all.advice;
    let add_new = |known: &mut Vec<String>, own: &[String]| {
        let new: Vec<String> = own.iter().filter(|line| !known.contains(line)).cloned().collect();
        known.extend(new);
    };
    for own in records.iter().map(|record| &record.advice) {
        advice.files += own.files;
        advice.bytes += own.bytes;
        advice.shared_files += own.shared_files;
        advice.withheld.extend(own.withheld.iter().map(|why| format!("{}: {why}", own.dataset)));
        add_new(&mut advice.only_in_source, &own.only_in_source);
        advice.notes.add_new(&own.notes);
    }
    let statements = records.iter().flat_map(|record| &record.advice.statements);
    if advice.withheld.is_empty() {
        advice.statements = RemovalStatements::joined(statements);
        records.iter().for_each(|record| add_new(&mut advice.set_aside_limits, &record.advice.set_aside_limits));
        advice.commands = records.iter().flat_map(|record| record.advice.commands.clone()).collect();
        let drops: Vec<&str> = records.iter().filter_map(|record| record.advice.drop.as_deref()).collect();
        advice.drop = (!drops.is_empty()).then(|| drops.join("\n"));
    } else {
        let undone: Vec<RemovalStatements> = statements.cloned().filter_map(RemovalStatements::withheld).collect();
        advice.statements = RemovalStatements::joined(&undone);
    }
    RetirementRecord { merged: records, ..all }
}
