//! Settles the types in which the columns of a source are read. Inspections only report facts. This module combines those of all
//! tables of a merge and of the published files, and has each column [judged](judgement) once.

mod demands;
mod json_text;
mod judgement;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::note::{ColumnNote, NoteKind, Notes, StringReason, TextNote};
use skein_model::plan::Plan;
use skein_model::problem::Problem;
use skein_model::round::{PartitionScope, original_name};
use skein_model::source::{ColumnFacts, DescribedBy, InspectionPurpose, KnownColumns, SourceColumn, SourceFacts};
use skein_model::types::{DataType, StructField};
use skein_policy::{CleanRule, Policy};

use demands::Demands;
use judgement::{ColumnCase, Judgement};

/// Knowledge of the source's columns from before the inspection. The default is for a new table.
#[derive(Debug, Default)]
pub struct EarlierColumns {
    columns: Vec<SourceColumn>,
    facts: SourceFacts,
    purpose: Option<InspectionPurpose>,
    /// Whether the recorded facts must stand in for published files that were not inspected.
    is_partial: bool,
}

impl EarlierColumns {
    /// The columns of a published table, for an inspection of `scope`.
    #[must_use]
    pub fn published(rules: &Plan, purpose: InspectionPurpose, scope: Option<&PartitionScope>) -> Self {
        let is_partial = !matches!(scope, Some(PartitionScope::All | PartitionScope::Except(_)));
        Self { columns: rules.source.columns.clone(), facts: rules.facts.clone(), purpose: Some(purpose), is_partial }
    }

    /// The columns of the table that the source is compared with.
    #[must_use]
    pub fn compared(known: &KnownColumns) -> Self {
        Self { columns: known.columns.clone(), purpose: Some(known.purpose), ..Self::default() }
    }
}

/// The inspection of a table that is not merged, with the types in which its columns are read.
#[must_use]
pub fn settle_table(policy: &Policy, table: Inspection, earlier: &EarlierColumns) -> Inspection {
    let mut tables = [table];
    let settled = settle(policy, &mut tables, earlier);
    let [mut table] = tables;
    settled.add_to(&mut table);
    table
}

/// The columns for which tables have types that no other type is sure to hold. A table without values in one has no say in it.
#[must_use]
pub fn disputed(tables: &[Inspection]) -> Vec<String> {
    let mut types: BTreeMap<String, Option<DataType>> = BTreeMap::new();
    for column in tables.iter().flat_map(|table| &table.columns) {
        let wide = types.entry(column.name.to_lowercase()).or_insert_with(|| Some(column.data_type.clone()));
        *wide = wide.take().and_then(|wide| wide.united(&column.data_type));
    }
    types.into_iter().filter(|(_, wide)| wide.is_none()).map(|(name, _)| name).collect()
}

/// Whether only a reading of its rows can tell if a table has values in one of the `disputed` columns.
#[must_use]
pub fn may_lack_values(table: &Inspection, disputed: &[String]) -> bool {
    disputed.iter().any(|name| table.facts.get(name).is_some_and(|facts| facts.is_declared))
}

/// The outcome for all columns.
#[derive(Default)]
pub(crate) struct SettledColumns {
    /// The columns of all tables, each once.
    pub(crate) columns: Vec<StructField>,
    facts: SourceFacts,
    notes: Notes,
    problems: Vec<Problem>,
}

impl SettledColumns {
    pub(crate) fn add_to(mut self, source: &mut Inspection) {
        source.facts = self.facts;
        source.notes.append(&mut self.notes);
        let dataset = &source.dataset;
        source.problems.extend(self.problems.into_iter().map(|problem| problem.of(dataset)));
    }
}

/// Judges every column, and gives the `tables` the types in which their files must be read for that.
pub(crate) fn settle(policy: &Policy, tables: &mut [Inspection], earlier: &EarlierColumns) -> SettledColumns {
    let mut settler = Settler {
        policy,
        earlier,
        demands: demands::of(policy, &original_name(&tables[0].dataset)),
        is_strict: tables[0].inputs.reading.is_strict,
        tables: tables.iter_mut().map(TableFacts::take).collect(),
        settled: SettledColumns::default(),
    };
    settler.check_units();
    let mut fields = Vec::new();
    for (table, inspection) in tables.iter_mut().enumerate() {
        fields.extend(inspection.columns.iter_mut().map(|column| (&*column.name, (table, &mut column.data_type))));
    }
    let known = earlier.columns.iter().map(|column| (column.name.to_lowercase(), &column.data_type)).collect();
    settler.settled.columns = settler.fields("", fields, &known, &Demands::default());
    if settler.is_strict {
        settler.settled.problems.extend(json_text::settle(tables, &settler.tables, &settler.demands));
    }
    for (table, TableFacts { retyped, .. }) in tables.iter_mut().zip(settler.tables) {
        if !retyped.is_empty() {
            table.format.iter_mut().for_each(|format| format.set_exact_types(true));
            table.notes.retain(|note| match note {
                NoteKind::Columns(ColumnNote::UnitedTypes { column, .. }) => !retyped.contains(&column.to_lowercase()),
                other => !matches!(other, NoteKind::Text(TextNote::TypesInferred { .. })),
            });
        }
    }
    settler.settled
}

struct TableFacts {
    name: String,
    facts: SourceFacts,
    /// Whether no file was inspected, so that its columns are only those that it was published with.
    is_blank: bool,
    /// The paths that are read in another type than its inspection has said.
    retyped: Vec<String>,
    /// The paths at which it has other values than strings and times, and which a merge makes strings.
    become_strings: Vec<String>,
}

impl TableFacts {
    fn take(table: &mut Inspection) -> Self {
        Self {
            name: table.dataset.to_string(),
            facts: std::mem::take(&mut table.facts),
            is_blank: table.files.is_empty() && table.described_by == DescribedBy::Footers,
            retyped: Vec::new(),
            become_strings: Vec::new(),
        }
    }

    /// Takes the facts of a path whose type was inferred from the files.
    fn inferred(&mut self, path: &str) -> Option<ColumnFacts> {
        let facts = self.facts.remove(path).unwrap_or_default();
        (facts.is_spelled || facts.is_declared || self.is_blank).then_some(facts)
    }
}

/// The position of a table, and its type for a column or field.
type Part<'a> = (usize, &'a mut DataType);

struct Settler<'a> {
    policy: &'a Policy,
    earlier: &'a EarlierColumns,
    demands: BTreeMap<String, Demands>,
    is_strict: bool,
    tables: Vec<TableFacts>,
    settled: SettledColumns,
}

impl Settler<'_> {
    fn check_units(&mut self) {
        let mut units: BTreeMap<&String, BTreeMap<String, String>> = BTreeMap::new();
        for (path, facts) in self.tables.iter().flat_map(|table| &table.facts) {
            units.entry(path).or_default().extend(facts.units.clone());
        }
        for (path, units) in units {
            let demands = self.demands.get(path).cloned().unwrap_or_default();
            self.settled.problems.extend(judgement::check_units(path, &units, &demands).err());
        }
    }

    /// Settles the columns of the tables, or the fields of their structs, which are matched by name.
    fn fields(
        &mut self,
        prefix: &str,
        all: Vec<(&str, Part<'_>)>,
        known: &BTreeMap<String, &DataType>,
        outer: &Demands,
    ) -> Vec<StructField> {
        let mut positions: BTreeMap<String, usize> = BTreeMap::new();
        let mut fields: Vec<(&str, Vec<Part<'_>>)> = Vec::new();
        for (name, part) in all {
            let position = *positions.entry(name.to_lowercase()).or_insert(fields.len());
            match fields.get_mut(position) {
                // One struct may have two fields that differ only in case.
                Some((_, parts)) if parts.last().is_some_and(|(table, _)| *table != part.0) => parts.push(part),
                _ => match fields.iter_mut().skip(position).find(|(other, _)| *other == name) {
                    Some((_, parts)) => parts.push(part),
                    None => fields.push((name, vec![part])),
                },
            }
        }
        let mut settled = Vec::new();
        for (name, parts) in fields {
            let known = known.get(&name.to_lowercase()).copied();
            let data_type = self.value(&format!("{prefix}{name}"), parts, known, outer);
            settled.push(StructField { name: name.to_owned(), data_type });
        }
        settled
    }

    /// Settles one column or field. `known` is its published type, or that of the compared table.
    fn value(&mut self, name: &str, all: Vec<Part<'_>>, known: Option<&DataType>, outer: &Demands) -> DataType {
        let path = name.to_lowercase();
        let mut demands = self.demands.get(&path).cloned().unwrap_or_default();
        demands.is_key |= outer.is_key;
        demands.is_dropped |= outer.is_dropped;
        demands.is_replaced |= outer.is_dropped;
        let is_typed = self.earlier.purpose == Some(InspectionPurpose::Comparison) && known.is_some();
        let published = known.filter(|_| !is_typed);
        let recorded = self.earlier.facts.get(&path);
        let is_verified = self.earlier.purpose == Some(InspectionPurpose::Verification);
        // A column without values has no type yet, although it is published as strings.
        let had_no_value = !is_verified && recorded.is_some_and(|facts| facts.types.is_empty());
        let may_change_type = published.is_some_and(|published| *published != DataType::String || had_no_value);

        let mut facts = ColumnFacts::default();
        let is_merge = self.tables.len() > 1;
        let mut parts = Vec::new();
        let mut inferred_tables = BTreeSet::new();
        let without_values = published.unwrap_or(all[0].1).clone();
        for (table, data_type) in all {
            let of_table = &mut self.tables[table];
            let inferred = of_table.inferred(&path);
            inferred_tables.extend(inferred.is_some().then_some(table));
            let mut own = inferred.unwrap_or_else(|| ColumnFacts::declared(vec![(data_type.clone(), String::new())]));
            for (_, place) in &mut own.types {
                if place.is_empty() {
                    place.clone_from(&of_table.name);
                } else if is_merge {
                    *place = format!("{}/{place}", of_table.name);
                }
            }
            match own.types.first() {
                Some((first, _)) if own.is_spelled && may_change_type && *data_type == DataType::String => {
                    data_type.clone_from(first);
                }
                // Without values, only the fields that were published count.
                None if data_type.is_primitive() || published.is_none() => continue,
                _ => {}
            }
            parts.push((table, data_type));
            facts.merge(own);
        }
        if let Some(nested) = self.nested(name, &mut parts, known, &demands) {
            return nested;
        }
        let mut inspected: Vec<DataType> = parts.iter().map(|(_, data_type)| (*data_type).clone()).collect();
        let is_partial = self.earlier.is_partial && published.is_some() && !inferred_tables.is_empty();
        if inspected.is_empty() || is_partial && !had_no_value && (is_merge || recorded.is_some()) {
            inspected.push(without_values);
        } else if is_partial && self.is_strict && facts.is_declared && published == Some(&DataType::Double) {
            // pandas writes a column of nulls as doubles. Only all files tell whether integers must become doubles.
            if facts.types.iter().all(|(data_type, _)| *data_type == DataType::BigInt) {
                inspected = vec![DataType::BigInt];
            }
        }
        if let Some(published) = published.filter(|_| !inferred_tables.is_empty()) {
            self.add_published(&mut facts, recorded, published);
        }
        let spec = &self.policy.spec;
        let compares_all = spec.clean.iter().any(|rule| matches!(rule, CleanRule::DropDuplicates(_)));
        let case = ColumnCase {
            name,
            facts: &facts,
            demands: &demands,
            inspected: &inspected,
            kept: published.filter(|_| !self.is_strict && !had_no_value || is_verified),
            recorded: recorded.and_then(|facts| facts.numerals.as_ref()),
            is_verified,
            is_typed,
            is_compared: (compares_all || demands.is_key) && !spec.validate.tolerances.changed_keys,
        };
        let Judgement { data_type, numerals } = case.judge().unwrap_or_else(|problem| {
            self.settled.problems.push(problem);
            Judgement { data_type: inspected[0].clone(), numerals: None }
        });
        // A merge converts the other types as it reads, but only the readers of the files have their text and all their digits.
        let needs_files =
            matches!(data_type, DataType::String | DataType::Decimal { .. }) && (self.is_strict || facts.is_respelled);
        for (table, own) in parts {
            let is_bare = own.is_number() || !own.is_primitive() || *own == DataType::Boolean;
            if is_bare && data_type == DataType::String && is_merge {
                self.tables[table].become_strings.push(path.replace("[]", ""));
            }
            if *own != data_type && inferred_tables.contains(&table) && (needs_files || !is_merge) {
                own.clone_from(&data_type);
                self.tables[table].retyped.push(path.clone());
            }
        }
        facts.numerals = numerals;
        self.record(name, facts, &data_type);
        data_type
    }

    /// Settles the parts of a column that all tables have as a struct, or all as an array.
    fn nested(
        &mut self,
        name: &str,
        parts: &mut [Part<'_>],
        known: Option<&DataType>,
        demands: &Demands,
    ) -> Option<DataType> {
        let count = parts.len();
        let mut elements = Vec::new();
        let mut fields = Vec::new();
        let mut structs = 0;
        for (table, data_type) in parts {
            match &mut **data_type {
                DataType::Array(element) => elements.push((*table, &mut **element)),
                DataType::Struct(own) => {
                    structs += 1;
                    fields.extend(own.iter_mut().map(|field| (&*field.name, (*table, &mut field.data_type))));
                }
                _ => return None,
            }
        }
        if count > 0 && elements.len() == count {
            let known = if let Some(DataType::Array(element)) = known { Some(&**element) } else { None };
            return Some(DataType::Array(Box::new(self.value(&format!("{name}[]"), elements, known, demands))));
        }
        let known = if let Some(DataType::Struct(fields)) = known { fields.as_slice() } else { &[] };
        let known = known.iter().map(|field| (field.name.to_lowercase(), &field.data_type)).collect();
        (count > 0 && structs == count)
            .then(|| DataType::Struct(self.fields(&format!("{name}."), fields, &known, demands)))
    }

    /// Adds the `recorded` facts of the published files. If the result asks for another plan, the round inspects every file.
    fn add_published(&self, facts: &mut ColumnFacts, recorded: Option<&ColumnFacts>, published: &DataType) {
        let is_partial = self.earlier.is_partial;
        // A column that had words stays text when their files are gone. Release 0.6 has not recorded whether it had any.
        let stays_text = *published == DataType::String && !facts.is_declared && (self.is_strict || recorded.is_some());
        let recorded = recorded.cloned().unwrap_or_else(|| ColumnFacts {
            types: vec![(published.clone(), "the published table".to_owned())],
            ..ColumnFacts::default()
        });
        facts.is_respelled |= is_partial && facts.spellings.may_respell(&recorded.spellings);
        if is_partial || stays_text {
            facts.merge(recorded);
        } else {
            facts.spellings.merge(recorded.spellings);
        }
    }

    /// Keeps the facts that later rounds cannot tell from the type, and explains a type that no inspection has chosen.
    fn record(&mut self, name: &str, mut facts: ColumnFacts, data_type: &DataType) {
        let column = name.to_owned();
        let types: Vec<DataType> = facts.types.iter().map(|(data_type, _)| data_type.clone()).collect();
        let is_retyped = self.tables[0].retyped.last() == Some(&name.to_lowercase());
        if facts.is_respelled && facts.numerals.as_ref().is_some_and(|numerals| numerals.stay_strings) {
            self.settled.notes.push(TextNote::StaysString { column, why: StringReason::SeveralSpellings });
        } else if is_retyped && types.len() > 1 && facts.is_declared && self.tables.len() == 1 {
            self.settled.notes.push(ColumnNote::UnitedTypes { column, types: types.clone(), to: data_type.clone() });
        }
        let has_fractions = facts.is_spelled && matches!(data_type, DataType::Double | DataType::Decimal { .. });
        let is_evident = !facts.is_declared && types.contains(&DataType::String) || types == [data_type.clone()];
        if has_fractions || facts.numerals.is_some() || !is_evident && data_type.is_primitive() {
            facts.spellings.forget_numbers();
            self.settled.facts.insert(name.to_lowercase(), facts);
        }
    }
}
