//! What changed from one plan of a dataset to another: for whoever approves the second.
//!
//! In: two plans. Out: [`PlanDifference`]. Names of migrations and numbers of generations are no difference: every plan has its own.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::partitioning::PartitionField;
use skein_model::plan::{Conversion, OrderBy, Origin, Plan, Rule, TargetColumn};
use skein_model::round::{PartitionChanges, partition_name};
use skein_model::types::NameIndex;
use skein_policy::diff::{self, ChangeTag};

/// Equal lines that are shown before and after changed ones.
const CONTEXT_LINES: usize = 3;
/// The name of the setting that has a plan's strategy and the reason for it.
pub const STRATEGY: &str = "strategy";

/// The differences between two plans.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanDifference {
    /// The earlier plan.
    pub before: Hash256,
    /// The later one.
    pub after: Hash256,
    /// Settings, columns, rules and checks that are not the same, in this order.
    pub changes: Vec<PlanChange>,
    /// Source partitions with other files than before.
    pub partitions: PartitionChanges,
    /// How much the earlier plan moves.
    pub size_before: PlanSize,
    /// How much the later one moves.
    pub size_after: PlanSize,
    /// Whether the later plan is a round of a published table. `sizeAfter` is then only what that round copies. Unless an earlier
    /// plan was named, the changes are those since the table's approved rules, and `before` is its first plan.
    pub is_round: bool,
    /// Parts of the script with changed lines, each with some equal lines round them.
    pub script: Vec<Vec<ScriptLine>>,
}

impl PlanDifference {
    /// Whether both plans do the same in the same way, whatever the source holds by now.
    #[must_use]
    pub fn is_same(&self) -> bool {
        self.changes.is_empty() && self.script.is_empty()
    }
}

/// A part of a plan that changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanChange {
    /// The part of the plan.
    pub part: PlanPart,
    /// Its name.
    pub name: String,
    /// The old value; absent if the line is new.
    pub before: Option<String>,
    /// The new value; absent if the line is gone.
    pub after: Option<String>,
}

/// Parts of a plan that are compared one by one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PlanPart {
    /// Strategy, locations, partitioning and the like.
    Setting,
    /// A column of the source.
    SourceColumn,
    /// A column of the target.
    TargetColumn,
    /// A rule that removes rows.
    Rule,
    /// A check of the result.
    Check,
    /// A loss, widening or assumption.
    Note,
}

/// How much a plan moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanSize {
    /// Source files.
    pub files: u64,
    /// Rows by the footers, where they tell.
    pub rows: Option<u64>,
    /// Bytes of the source.
    pub bytes: u64,
    /// Batches of all stages.
    pub batches: u64,
}

/// A line of a script.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScriptLine {
    /// The kind of change.
    pub fate: Fate,
    /// Its number in the earlier script, from 1.
    pub before: Option<u32>,
    /// Its number in the later script, from 1.
    pub after: Option<u32>,
    /// The line, without its end.
    pub text: String,
}

/// The kind of change of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Fate {
    /// It is in both.
    Kept,
    /// It is gone.
    Removed,
    /// It is new.
    Added,
}

impl Fate {
    /// The sign that stands before such a line.
    #[must_use]
    pub fn sign(self) -> char {
        match self {
            Self::Kept => ' ',
            Self::Removed => '-',
            Self::Added => '+',
        }
    }
}

/// The settings, columns, rules, checks and notes that differ.
#[must_use]
pub fn changes(before: &Plan, after: &Plan) -> Vec<PlanChange> {
    let mut changes = Vec::new();
    let mut compare = |part, before, after| changes.extend(changed(part, before, after));
    compare(PlanPart::Setting, settings(before), settings(after));
    compare(PlanPart::Setting, options(before), options(after));
    compare(PlanPart::Setting, order_of_columns(before, after), order_of_columns(after, before));
    compare(PlanPart::SourceColumn, source_columns(before), source_columns(after));
    compare(PlanPart::TargetColumn, target_columns(before), target_columns(after));
    compare(PlanPart::Rule, rules(before), rules(after));
    compare(PlanPart::Check, checks(before), checks(after));
    compare(PlanPart::Note, own_notes(before, after), own_notes(after, before));
    for change in changes.iter_mut().filter(|change| change.part == PlanPart::Rule) {
        let plan = if change.after.is_some() { after } else { before };
        change.name = plan.rule_name(&change.name).to_owned();
    }
    changes
}

/// What changed from `before` to `after`.
#[must_use]
pub fn difference(before: &Plan, after: &Plan) -> PlanDifference {
    PlanDifference {
        before: before.hash(),
        after: after.hash(),
        changes: changes(before, after),
        partitions: partitions(before, after),
        size_before: size(before),
        size_after: size(after),
        is_round: after.round().is_some(),
        script: script(before, after),
    }
}

fn partitions(before: &Plan, after: &Plan) -> PartitionChanges {
    if let Some(round) = after.round() {
        return round.partitions.clone();
    }
    let (was, now) = (before.partitions(), after.partitions());
    let mut changes = PartitionChanges::default();
    for (partition, files) in &now {
        let name = || partition_name(&after.source.columns, partition);
        match was.get(partition) {
            None => changes.added.push(name()),
            Some(earlier) if earlier != files => changes.changed.push(name()),
            Some(_) => {}
        }
    }
    let gone = was.keys().filter(|partition| !now.contains_key(*partition));
    changes.dropped = gone.map(|partition| partition_name(&before.source.columns, partition)).collect();
    changes
}

/// Parts by their names, in their order.
type Parts = Vec<(String, String)>;

/// Those that are gone or differ, then those that are new.
fn changed(part: PlanPart, before: Parts, after: Parts) -> Vec<PlanChange> {
    let mut new: BTreeMap<&String, &String> = after.iter().map(|(name, value)| (name, value)).collect();
    let mut changes = Vec::new();
    for (name, was) in &before {
        let now = new.remove(name);
        if now != Some(was) {
            let (name, before, after) = (name.clone(), Some(was.clone()), now.cloned());
            changes.push(PlanChange { part, name, before, after });
        }
    }
    let added = after.iter().filter(|(name, _)| new.contains_key(name));
    changes.extend(added.map(|(name, now)| PlanChange {
        part,
        name: name.clone(),
        before: None,
        after: Some(now.clone()),
    }));
    changes
}

fn settings(plan: &Plan) -> Parts {
    let (source, target) = (&plan.source, &plan.target);
    let all = [
        (STRATEGY, format!("{}: {}", plan.strategy.kind.as_str(), plan.strategy.reason)),
        ("source", format!("{} in {}", source.dataset, source.connection)),
        ("location of the source", source.location.clone()),
        ("format of the source", source.format_names()),
        ("target", format!("{} in {}", target.name, target.connection)),
        ("location of the target", target.location.clone()),
        ("format version", target.format_version.to_string()),
        ("partitioning", list(&target.partitioning, partition_field)),
        ("order of rows", list(&target.sort, order)),
        ("compression", format!("zstd {}", target.zstd_level)),
        ("size of files", format!("{} bytes", target.file_bytes)),
        ("distinct counts", target.distinct_counts.to_string()),
        ("undo", plan.undo.clone()),
    ];
    let properties = target.properties.iter().map(|(name, value)| (format!("property {name}"), value.clone()));
    all.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(properties).collect()
}

/// The settings that only some plans have.
fn options(plan: &Plan) -> Parts {
    let reading = &plan.source.reading;
    let rejects = plan.rejects.as_ref();
    let all = [
        ("window of partitions", reading.window.clone()),
        ("subfolders", reading.subfolders.then(|| "files in subfolders are read".to_owned())),
        ("excludeFiles", (!reading.exclude_files.is_empty()).then(|| reading.exclude_files.join(", "))),
        ("fileTypes", reading.file_types.then(|| "the files' own types are kept".to_owned())),
        ("encoding", reading.encoding.clone()),
        ("ifExists", plan.change_mode().map(|mode| mode.as_str().to_owned())),
        ("rejects", rejects.map(|rejects| format!("at most {} % to {}", rejects.max_percent, rejects.target.name))),
        ("witness", plan.checks.witness.as_ref().map(|witness| witness.connection.to_string())),
        ("duplicates by changed values", plan.checks.tolerates_changed_keys.then(|| "tolerated".to_owned())),
        ("values with invalid bytes", plan.checks.invalid_utf8_percent.map(|most| format!("at most {most} %"))),
    ];
    let mut parts: Parts = all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    parts.extend(
        reading.names.iter().map(|(from, to)| (format!("column {from} of the files"), format!("read as {to}"))),
    );
    parts.extend(
        plan.masking.keys.iter().map(|(name, key)| (format!("masking key {name}"), format!("fingerprint {key}"))),
    );
    parts.extend(plan.merged.iter().map(|table| (format!("table {}", table.dataset), "part of the merge".to_owned())));
    parts
}

/// The order of a plan's target columns, those left out that the other plan does not have: they are told one by one.
fn order_of_columns(plan: &Plan, other: &Plan) -> Parts {
    let others = NameIndex::of(other.target.columns.iter().map(|column| &column.name));
    let both = |name: &&str| others.position(name).is_some_and(|position| other.target.columns[position].name == *name);
    let names: Vec<&str> = plan.target.columns.iter().map(|column| column.name.as_str()).filter(both).collect();
    vec![("order of columns".to_owned(), names.join(", "))]
}

fn list<T>(items: &[T], text: impl Fn(&T) -> String) -> String {
    if items.is_empty() { "none".to_owned() } else { items.iter().map(text).collect::<Vec<_>>().join(", ") }
}

fn partition_field(field: &PartitionField) -> String {
    format!("{}({})", field.transform, field.column)
}

fn order(order: &OrderBy) -> String {
    let direction = if order.descending { "descending" } else { "ascending" };
    let nulls = if order.nulls_first { "first" } else { "last" };
    let cast = if order.is_cast { " after its cast" } else { "" };
    format!("{}{cast} {direction}, nulls {nulls}", order.column)
}

fn source_columns(plan: &Plan) -> Parts {
    let column = |column: &skein_model::source::SourceColumn| {
        let partition = if column.partition { ", from folder names" } else { "" };
        (column.name.clone(), format!("{}{partition}", column.data_type))
    };
    plan.source.columns.iter().map(column).collect()
}

fn target_columns(plan: &Plan) -> Parts {
    plan.target.columns.iter().map(|column| (column.name.clone(), described(plan, column))).collect()
}

/// A column's type, where its values come from, and what happens to them.
fn described(plan: &Plan, column: &TargetColumn) -> String {
    let is_masked =
        column.data_type.is_primitive() && column.origin.source_column().is_some_and(|name| plan.masking.hides(name));
    let origin = match &column.origin {
        Origin::Source { column } => format!("from {column}"),
        Origin::Constant { value: Some(value) } => format!("always {value:?}"),
        Origin::Constant { value: None } => "always null".to_owned(),
        Origin::Computed { sql, replaces: Some(source) } if is_masked => match plan.masking.name_of(source, sql) {
            Some(mask) if *source == column.name => format!("masked with {mask}"),
            Some(mask) => format!("from {source}, masked with {mask}"),
            None => format!("masked as {sql}"),
        },
        Origin::Computed { sql, .. } => format!("computed as {sql}"),
        Origin::Table => "the name of the row's table".to_owned(),
    };
    let change = match &column.conversion {
        Conversion::Same | Conversion::Add => "",
        Conversion::Widen => ", a wider type",
        Conversion::Cast { why } => &format!(", cast: {}", Conversion::shown_reason(why)),
        Conversion::TrimPadding => ", without padding",
    };
    let doc = column.doc.as_ref().map(|doc| format!("; {doc}")).unwrap_or_default();
    format!("{}, {origin}{change}{doc}", column.data_type)
}

fn rules(plan: &Plan) -> Parts {
    let rule = |rule: &Rule| match rule {
        Rule::Filter { sql } => format!("keeps rows where {sql}"),
        Rule::DropExactDuplicates => "removes exact duplicates".to_owned(),
        Rule::KeepOne { key, order: by } | Rule::Upsert { key, order: by } => {
            format!("keeps the first row of each {}, by {}", key.join(", "), list(by, order))
        }
    };
    plan.rules.iter().map(|planned| (planned.id.clone(), rule(&planned.rule))).collect()
}

fn checks(plan: &Plan) -> Parts {
    let checks = &plan.checks;
    let percent = |most: Option<f64>| most.map_or_else(|| "any".to_owned(), |most| format!("at most {most} %"));
    let switch = |on: bool| if on { "compared" } else { "not compared" }.to_owned();
    let all = [
        ("counts of each batch", switch(checks.batch_count)),
        ("checksums of each batch", switch(checks.batch_checksum)),
        ("counts of the table", switch(checks.final_count)),
        ("checksums of the table", switch(checks.final_checksum)),
        ("null counts", switch(checks.nulls)),
        ("least and greatest values", switch(checks.min_max)),
        ("the sum for outsiders", switch(checks.spark64)),
        ("rows removed by cleaning", percent(checks.removed_rows_percent)),
        ("rows removed by the filter", percent(checks.filtered_rows_percent)),
    ];
    let sql = checks.sql.iter().chain(&checks.rows).map(|check| (check.name.clone(), check.sql.clone()));
    let nulls =
        checks.only_nulls.iter().map(|column| (format!("values of {column}"), "may all become null".to_owned()));
    all.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(nulls).chain(sql).collect()
}

/// The notes of `plan` whose facts `other` does not have.
fn own_notes(plan: &Plan, other: &Plan) -> Parts {
    plan.notes.missing_in(&other.notes).map(|note| (note.to_string(), String::new())).collect()
}

fn size(plan: &Plan) -> PlanSize {
    PlanSize {
        files: plan.source.files.len() as u64,
        rows: plan.source_rows(),
        bytes: plan.source_bytes(),
        batches: plan.stages.iter().map(|stage| stage.batches.len() as u64).sum(),
    }
}

fn script(before: &Plan, after: &Plan) -> Vec<Vec<ScriptLine>> {
    // The header names the generation, which is another one each time.
    let generation = |plan: &Plan| format!(", generation {}\n", plan.generation);
    let earlier = before.script.replacen(&generation(before), &generation(after), 1);
    // A line break in a column's name must not look like a line of the script.
    let [earlier, later] = [&earlier, &after.script]
        .map(|script| crate::script::printable::printable_script(script, |c| c == '\n', &[]).text);
    let diff = diff::lines(&earlier, &later);
    let number = |index: Option<usize>| index.and_then(|index| u32::try_from(index + 1).ok());
    let line = |change: diff::Change<&str>| ScriptLine {
        fate: match change.tag() {
            ChangeTag::Equal => Fate::Kept,
            ChangeTag::Delete => Fate::Removed,
            ChangeTag::Insert => Fate::Added,
        },
        before: number(change.old_index()),
        after: number(change.new_index()),
        text: change.value().trim_end_matches(['\n', '\r']).to_owned(),
    };
    let parts = diff.grouped_ops(CONTEXT_LINES).into_iter();
    parts.map(|part| part.iter().flat_map(|op| diff.iter_changes(op)).map(line).collect()).collect()
}
