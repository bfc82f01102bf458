//! Names the data that the policy or the new table's owners have left out, and that a removal therefore ends.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::loss::LossQuestion;
use skein_model::omission::{OmissionKind, Omissions};
use skein_model::plan::{Conversion, Origin, Plan, Rule};
use skein_model::round::{LiveTable, Output, StoredFile};

use super::{HandoverFacts, listed};
use crate::losses;
use crate::verify::target_name;

pub(super) fn of(facts: &HandoverFacts) -> Vec<String> {
    let mut lost = by_rules(&facts.index.rules);
    lost.extend(omitted(facts).sentences());
    let rejected: u64 = facts.index.files(Output::Rejects).map(|file| file.rows).sum();
    if let Some(table) = facts.index.rules.table(Output::Rejects).filter(|_| rejected > 0) {
        lost.push(format!("{} rejected rows, unless {} stays", skein_model::shown::number(rejected), table.name));
    }
    if facts.is_iceberg_source() {
        lost.push("its earlier snapshots, tags and branches".to_owned());
    }
    if facts.index.rules.source.format.is_opaque() {
        lost.push(
            "anything in its files that Spark does not show, such as skipped records or earlier versions".to_owned(),
        );
    }
    let Some(table) = facts.target.as_ref().filter(|_| facts.target_problem().is_none()) else { return lost };
    let target = &facts.index.rules.target;
    let dropped = target.columns.iter().zip(target.field_ids()).filter(|(_, ids)| !table.columns.contains(&ids.id));
    let dropped: Vec<String> = dropped.map(|(column, _)| column.name.clone()).collect();
    lost.extend(named("columns that were dropped since the hand-over", &dropped));
    if table.is_rolled_back {
        lost.push("the rows that the new table lost when it was rolled back to before the hand-over".to_owned());
    }
    lost.extend(gone_partitions(facts));
    let shrunk = partitions_where(facts, |before, now| (1..before).contains(&now));
    lost.extend(named("rows of partitions that have fewer than at the hand-over", &shrunk));
    lost.extend(by_delete_files(facts, table));
    if table.partitions.is_none() {
        lost.push(
            "perhaps partitions: the new table's partitioning has changed, so they cannot be compared".to_owned(),
        );
    }
    lost
}

/// The entries of the table's list that a removal ends. The caller has completed the list in the index.
fn omitted(facts: &HandoverFacts) -> Omissions {
    let mut list = facts.index.omissions.clone();
    // The files of a table format's earlier versions are named with its history.
    let is_table_format = facts.index.rules.source.described_by.is_table_format();
    let source = &facts.index.rules.source.dataset;
    list.retain(|omission| omission.table.as_ref().is_none_or(|table| table == source));
    list.retain(|omission| {
        match omission.kind {
            // The reasons against a removal name the partitions that are outside the window now.
            OmissionKind::FilesBesideTables | OmissionKind::OutsideWindow => false,
            kind => !(is_table_format && kind.is_of_files()),
        }
    });
    let stored = &facts.contents.files;
    list.forget_files(|path| {
        let is_outside = path.starts_with('/') || path.contains("://");
        let is_stored = |file: StoredFile| file.path == path || path.ends_with('/') && file.path.starts_with(path);
        !is_outside && !stored.iter().any(is_stored)
    });
    list
}

/// A reason against the removal for each kind of loss that nobody has accepted.
pub(super) fn unaccepted_losses(facts: &HandoverFacts) -> Vec<String> {
    let list = omitted(facts);
    let all = losses::of_table(list.entries(), &facts.index.rules.checks, &facts.index.accepted_losses);
    let reason = |loss: LossQuestion| {
        let how = losses::how_to_accept([loss.answer].into_iter());
        format!("only the source has {loss}, and nobody has accepted that loss. To accept it, {how}")
    };
    all.filter(|(_, is_accepted)| !is_accepted).map(|(loss, _)| reason(loss)).collect()
}

fn by_rules(plan: &Plan) -> Vec<String> {
    let mut dropped = Vec::new();
    let mut changed = Vec::new();
    for name in plan.source.columns.iter().map(|column| &column.name) {
        match plan.target.columns.iter().find(|column| column.origin.source_column() == Some(name.as_str())) {
            None => dropped.push(name.clone()),
            Some(column) if matches!(column.origin, Origin::Computed { .. }) => changed.push(name.clone()),
            Some(column) if matches!(column.conversion, Conversion::Cast { .. }) => changed.push(name.clone()),
            Some(_) => {}
        }
    }
    let mut lost = Vec::from_iter(named("dropped columns", &dropped));
    lost.extend(named("the original values of masked, computed or cast columns", &changed));
    lost.extend(plan.rules.iter().map(|planned| match &planned.rule {
        Rule::Filter { sql } => format!("rows that the filter {sql} leaves out"),
        Rule::DropExactDuplicates => "exact duplicates of rows".to_owned(),
        Rule::KeepOne { key, .. } | Rule::Upsert { key, .. } => format!("further rows of each ({})", key.join(", ")),
    }));
    lost
}

/// Manifests do not say how many rows a delete file removes, or whether those rows came from the source.
fn by_delete_files(facts: &HandoverFacts, table: &LiveTable) -> Option<String> {
    let deletes = &table.partitions_with_deletes;
    let mut copied: BTreeSet<&String> = facts.index.copied_files().map(|file| &file.partition).collect();
    copied.retain(|partition| deletes.contains(&None) || deletes.contains(&Some(String::clone(partition))));
    let names: Vec<String> = copied.into_iter().map(|partition| target_name(&facts.index, partition)).collect();
    named("rows that delete files of the new table may have removed, which Skein has not counted, in", &names)
}

pub(super) fn gone_partitions(facts: &HandoverFacts) -> Option<String> {
    let gone = partitions_where(facts, |before, now| before > 0 && now == 0);
    named("partitions that are gone from the new table since the hand-over", &gone)
}

/// The names of the new table's partitions whose rows at the hand-over and now are `wanted`.
fn partitions_where(facts: &HandoverFacts, wanted: impl Fn(u64, u64) -> bool) -> Vec<String> {
    let Some(now) = facts.target.as_ref().and_then(|table| table.partitions.as_ref()) else { return Vec::new() };
    let mut before: BTreeMap<&String, u64> = BTreeMap::new();
    for file in facts.index.copied_files() {
        *before.entry(&file.partition).or_default() += file.rows;
    }
    before.retain(|partition, rows| wanted(*rows, now.get(*partition).copied().unwrap_or(0)));
    before.into_keys().map(|partition| target_name(&facts.index, partition)).collect()
}

fn named(what: &str, names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("{what}: {}", listed(names)))
}
