//! Unites the tables of a merge, so that the rest of planning sees one source.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::inspection::Inspection;
use skein_model::note::ColumnNote;
use skein_model::note::{MergeNote, TypeInTable};
use skein_model::omission::Omission;
use skein_model::plan::merge::{partition_positions, united_file, united_path};
use skein_model::problem::{Code, Problem};
use skein_model::source::FilePositions;
use skein_model::source::{RecordedReading, SourceColumn, SourceFiles};
use skein_model::types::DataType;
use skein_policy::rules::exception::is_part_of;
use skein_policy::{Policy, SchemaRules};

use super::columns::find;
use super::masked_paths;

/// The union of `first` and `others`. It has the name and the documentation of `first`.
#[must_use]
pub fn unite(policy: &Policy, first: Inspection, others: Vec<Inspection>) -> Inspection {
    let schema = policy.spec.schema_of(&first.dataset);
    let mut union = Inspection {
        described_by: first.described_by.without_acid(),
        columns: Vec::new(),
        files: SourceFiles::new(),
        other_formats: Vec::new(),
        absent_columns: Default::default(),
        deferred: None,
        readings: Vec::new(),
        problems: Vec::new(),
        notes: Default::default(),
        omissions: Default::default(),
        ..first.clone()
    };
    let tables: Vec<Inspection> = std::iter::once(first).chain(others).collect();
    for table in &tables {
        let name = &table.dataset;
        let own = table
            .problems
            .iter()
            .map(|problem| Problem { what: format!("{name}: {}", problem.what), ..problem.clone() });
        union.problems.extend(own);
        union.readings.extend_from_slice(&table.readings);
        union.notes.extend(table.notes.iter().map(|note| note.of_table(name)));
        let omissions = table.omissions.entries().iter();
        union.omissions.extend(omissions.map(|omission| Omission { table: Some(name.clone()), ..omission.clone() }));
        if policy.spec.schema_of(name) != schema {
            let why = format!(
                "an exception gives it other column rules than {}, and rules apply to the union",
                union.dataset
            );
            let next = "give all tables of a merge the same rules; `compute` with `coalesce` unites columns of different names";
            union.problems.push(Problem::new(Code::RuleInapplicable, format!("merge of {name}"), why, next));
        }
        for (column, doc) in &table.documentation.columns {
            union.documentation.columns.entry(column.clone()).or_insert_with(|| doc.clone());
        }
        for column in &table.columns {
            if find(&union.columns, &column.name).is_none() {
                add_column(&mut union, column, &tables, &schema);
            }
        }
    }
    check_spellings(&mut union, &schema);
    union.columns.sort_by_key(|column| column.partition);
    union.partitioned_columns = tables.iter().flat_map(masked_paths::partitioned_columns).cloned().collect();
    union.partitioning.retain(|field| tables.iter().all(|table| table.partitioning.contains(field)));
    for table in &tables {
        let positions = partition_positions(&union.columns, &table.columns);
        union.files.extend(table.files.iter().map(|file| united_file(&table.dataset, &positions, &file)));
        union.format = union.format.filter(|_| table.format.is_some());
    }
    union.files.sort_by_path();
    union.absent_columns = absent_columns(&union, &tables);
    union.inputs.merged = tables.iter().filter_map(Inspection::as_source).collect();
    union
}

/// The columns and fields in which one number may be spelled in one way in the files of `one`, and in another in those of `other`.
pub fn respelled<'a>(one: &'a RecordedReading, other: &'a RecordedReading) -> impl Iterator<Item = &'a String> {
    one.scales.keys().filter(|path| {
        let mut theirs = other.scales.get(*path).into_iter().flatten();
        theirs.any(|their| one.scales[*path].iter().any(|own| own.0 == their.0 && own.1 != their.1))
    })
}

/// Asks about numbers such as `3.1` in one table and `3.10` in another. Each table's inspection has seen only its own.
fn check_spellings(union: &mut Inspection, schema: &SchemaRules) {
    let mut paths = BTreeSet::new();
    for (position, reading) in union.readings.iter().enumerate() {
        paths.extend(union.readings[..position].iter().flat_map(|earlier| respelled(reading, earlier)));
    }
    for path in paths.into_iter().filter(|path| !is_ruled(schema, path)) {
        union.problems.push(Problem::new(
            Code::RuleInapplicable,
            format!("merge of column {path}"),
            "its tables write numbers with different decimal places, so values such as 3.1 and 3.10 would become one",
            "cast the column in the policy: to string to keep the spellings, or to a number",
        ));
    }
}

/// Whether a rule decides the type of a column or field, or drops it.
fn is_ruled(schema: &SchemaRules, path: &str) -> bool {
    schema.all().iter().any(|one| matches!(one.key, "cast" | "drop" | "compute") && is_part_of(path, one.rule.column()))
}

/// For each column that some files lack, their positions in the union.
fn absent_columns(union: &Inspection, tables: &[Inspection]) -> BTreeMap<String, FilePositions> {
    let position = |path: String| {
        let position = union.files.position_of(&path).expect("the union has the files of its tables");
        u32::try_from(position).expect("a table has fewer than 2^32 files")
    };
    let mut absent: BTreeMap<String, Vec<u32>> = BTreeMap::new();
    for table in tables {
        if table.absent_columns.is_empty()
            && union.columns.iter().all(|column| find(&table.columns, &column.name).is_some())
        {
            continue;
        }
        let united: Vec<u32> = table.files.iter().map(|file| position(united_path(&table.dataset, &file))).collect();
        for column in &union.columns {
            let files = match find(&table.columns, &column.name) {
                None => united.clone(),
                Some(own) => table
                    .absent_columns
                    .get(&own.name)
                    .into_iter()
                    .flat_map(FilePositions::iter)
                    .map(|file| united[file as usize])
                    .collect(),
            };
            absent.entry(column.name.clone()).or_default().extend(files);
        }
    }
    absent.retain(|_, files| !files.is_empty());
    absent.values_mut().for_each(|files| files.sort_unstable());
    absent.into_iter().map(|(name, files)| (name, files.into_iter().collect())).collect()
}

/// Adds the column that `first` is the first of.
fn add_column(union: &mut Inspection, first: &SourceColumn, tables: &[Inspection], schema: &SchemaRules) {
    let name = &first.name;
    let found: Vec<_> = tables.iter().filter_map(|table| Some((&table.dataset, find(&table.columns, name)?))).collect();
    let mut kinds = found.clone();
    kinds.sort_by_key(|(_, column)| column.data_type.to_string());
    kinds.dedup_by_key(|(_, column)| column.data_type.clone());
    let types: Vec<TypeInTable> = kinds
        .iter()
        .map(|(table, column)| TypeInTable { data_type: column.data_type.clone(), table: (*table).clone() })
        .collect();
    let united_by = |unite: fn(&DataType, &DataType) -> Option<DataType>| {
        kinds.iter().try_fold(first.data_type.clone(), |wide, (_, column)| unite(&wide, &column.data_type))
    };
    let mut wide = united_by(DataType::united);
    let is_ruled = is_ruled(schema, name);
    let have_text =
        kinds.iter().all(|(_, column)| column.data_type.is_primitive() && column.data_type != DataType::Binary);
    if wide.is_none() && !(is_ruled && have_text) {
        wide = united_by(DataType::united_if_exact);
        union.notes.extend(wide.as_ref().map(|_| ColumnNote::CheckedConversion { column: name.clone() }));
    }
    let data_type = match wide {
        Some(wide) => {
            union.notes.extend((kinds.len() > 1).then(|| MergeNote::Widened {
                column: name.clone(),
                types,
                to: wide.clone(),
            }));
            wide
        }
        None if is_ruled && have_text => {
            union.notes.push(MergeNote::AsStrings { column: name.clone(), types });
            DataType::String
        }
        None => {
            let next = if have_text {
                "cast, compute or drop the column: its rule then gets the values as strings"
            } else {
                "merge only tables that agree on it"
            };
            let why = format!("it is {}, and no type holds all these values", TypeInTable::list(&types));
            union.problems.push(Problem::new(Code::RuleInapplicable, format!("merge of column {name}"), why, next));
            first.data_type.clone()
        }
    };
    if found.len() < tables.len() {
        union.notes.push(MergeNote::InSomeTables {
            column: name.clone(),
            tables: found.len(),
            all_tables: tables.len(),
        });
    }
    let partition = found.len() == tables.len() && kinds.len() == 1 && found.iter().all(|(_, column)| column.partition);
    if !partition && found.iter().any(|(_, column)| column.partition) {
        union.notes.push(MergeNote::NoLongerPartition { column: name.clone() });
    }
    union.columns.push(SourceColumn { name: name.clone(), data_type, partition });
}
