//! The retirement of a merge: each table is judged as if it were the only source, and the advice is that for all of them.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::ids::Run;
use skein_model::lifecycle::{FileGroup, GroupId, GroupKind, GroupSource, Partition};
use skein_model::plan::merge::{partition_positions, united_file, united_partition};

use super::{HandoverFacts, RemovalStatements, RetirementRecord};
use crate::lifecycle::sources::identity_of;
use crate::lifecycle::{SourceTables, TableIndex};

/// Gives each table an index of its own, in which its files have the ids that its own listing gives them.
pub fn facts_of_merge(tables: &mut [HandoverFacts]) {
    let Some(whole) = tables.first().map(|first| first.index.clone()).filter(|index| !index.rules.merged.is_empty())
    else {
        return;
    };
    let listings = tables.iter().map(|table| table.listing.clone().unwrap_or_default()).collect();
    let changed = whole.changed(&SourceTables::of_plan(&whole.rules).unite(listings));
    let migrated = whole.source_files();
    let mut unexplained: BTreeSet<&Partition> = changed.keys().collect();
    for (facts, source) in tables.iter_mut().zip(&whole.rules.merged) {
        let positions = partition_positions(&whole.rules.source.columns, &source.columns);
        let listing = facts.listing.clone().unwrap_or_default();
        let mut sources: BTreeMap<Partition, GroupSource> = BTreeMap::new();
        for (partition, files) in listing.partitions() {
            let united = united_partition(&positions, &partition);
            unexplained.remove(&united);
            let context = files.context.wrapping_add(changed.get(&united).map_or(0, |fingerprint| fingerprint | 1));
            sources.insert(partition.clone(), GroupSource { partition, context, ..GroupSource::default() });
        }
        for file in
            listing.files.iter().filter(|file| migrated.contains(&united_file(&source.dataset, &positions, file).id()))
        {
            sources.entry(file.partition.clone()).and_modify(|known| known.files.push(file.id()));
        }
        facts.index.rules.source = source.clone();
        if let Some(follow) = &mut facts.index.rules.follow {
            follow.identity = identity_of(&follow.identity, &source.dataset).to_owned();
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

fn add_sources(index: &mut TableIndex, sources: Vec<GroupSource>) {
    index.groups.push(FileGroup { sources, ..FileGroup::new(GroupId(Run(0), 0), GroupKind::Copied, Vec::new()) });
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
        advice: crate::lifecycle::retire::Retirement::of(records[0].advice.dataset.clone()),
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
