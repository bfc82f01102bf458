//! Unites the tables of a merge, so that the rest of planning sees one source.

use std::collections::BTreeMap;

use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::note::ColumnNote;
use skein_model::note::{MergeNote, TypeInTable};
use skein_model::omission::Omission;
use skein_model::plan::merge::FileMapping;
use skein_model::problem::{Code, Problem};
use skein_model::source::FilePositions;
use skein_model::source::{DescribedBy, PlainFormat, SourceColumn, SourceFiles, SourceFormat};
use skein_model::types::{DataType, StructField, without_suffix};
use skein_policy::Policy;

use super::columns::{find, has_suffix};
use super::masked_paths;
use super::uses::{self, EarlierColumns};

/// The union of the `tables`. It has the name and the documentation of the first.
#[must_use]
pub fn unite(policy: &Policy, mut tables: Vec<Inspection>, earlier: &EarlierColumns) -> Inspection {
    let settled = uses::settle(policy, &mut tables, earlier);
    let first = &tables[0];
    let schema = policy.spec.schema_of(&first.dataset);
    let mut union = Inspection {
        described_by: first.described_by.without_acid(),
        columns: Vec::new(),
        files: SourceFiles::new(),
        other_formats: Vec::new(),
        absent_columns: Default::default(),
        deferred: None,
        readings: Vec::new(),
        facts: Default::default(),
        carriable: Default::default(),
        problems: Vec::new(),
        notes: Default::default(),
        omissions: Default::default(),
        ..first.clone()
    };
    let mut found: BTreeMap<String, Vec<(&TableName, &SourceColumn)>> = BTreeMap::new();
    for table in &tables {
        let name = &table.dataset;
        let own = table
            .problems
            .iter()
            .map(|problem| Problem { what: format!("{name}: {}", problem.what), ..problem.clone() });
        union.problems.extend(own);
        union.readings.extend_from_slice(&table.readings);
        // A table in another format has no chunks, and its bytes are all encoded.
        union.carriable.all_bytes +=
            if table.carriable.is_empty() { table.files.bytes() } else { table.carriable.all_bytes };
        union.carriable.columns.extend_from_slice(&table.carriable.columns);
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
            found.entry(column.name.to_lowercase()).or_default().push((name, column));
        }
    }
    for column in &settled.columns {
        add_column(&mut union, column, &found[&column.name.to_lowercase()], tables.len());
    }
    for table in &tables {
        union.problems.extend(check_suffixes(table, &tables, &found).err());
    }
    settled.add_to(&mut union);
    union.problems.extend(check_widths(&tables).err());
    union.columns.sort_by_key(|column| column.partition);
    union.partitioned_columns = tables.iter().flat_map(masked_paths::partitioned_columns).cloned().collect();
    union.partitioning.retain(|field| tables.iter().all(|table| table.partitioning.contains(field)));
    for table in &tables {
        let mapping = FileMapping::into_union(&table.dataset, &table.columns, &union.columns);
        union.files.extend(table.files.iter().map(|file| mapping.file(file)));
        union.format = union.format.filter(|_| table.format.is_some());
    }
    union.files.sort_by_path();
    union.absent_columns = absent_columns(&union, &tables);
    union.inputs.merged = tables.iter().filter_map(Inspection::as_source).collect();
    union
}

/// Refuses a spelling that has a suffix in `table` and none in another, as `Id` has beside `id`, and a suffix that makes the name
/// of another table's own column, such as `v_2`. `found` has all tables' columns.
fn check_suffixes(
    table: &Inspection,
    tables: &[Inspection],
    found: &BTreeMap<String, Vec<(&TableName, &SourceColumn)>>,
) -> Result<(), Problem> {
    let refusal = |name: &str, why: String| {
        let next = "Give the columns the same names in all tables";
        Err(Problem::new(Code::ColumnAmbiguous, format!("merge of column {name}"), why, next))
    };
    for name in table.columns.iter().map(|one| &one.name).filter(|name| has_suffix(table, name)) {
        let Some(spelling) = without_suffix(name) else { continue };
        let mut namesakes = found.get(&spelling.to_lowercase()).into_iter().flatten();
        if table.columns.iter().all(|own| own.name != spelling)
            && let Some((other, _)) = namesakes.find(|(_, column)| column.name == spelling)
        {
            let why = format!("{} has it beside another spelling, and {other} has it first or alone", table.dataset);
            return refusal(spelling, why);
        }
        // In a round, tables also have the published columns, and no file may show where those came from.
        let has_own = |other: &&Inspection| find(&other.columns, name).is_some() && !has_suffix(other, name);
        if !table.inputs.is_round
            && let Some(other) = tables.iter().find(has_own)
        {
            let why = format!(
                "it is a repeated {spelling} in {}, and a column of its own in {}",
                table.dataset, other.dataset
            );
            return refusal(name, why);
        }
    }
    Ok(())
}

/// Without a header, only their positions name the columns, so a further field may put every value into another column.
fn check_widths(tables: &[Inspection]) -> Result<(), Problem> {
    let width = |table: &Inspection| table.columns.iter().filter(|column| !column.partition).count();
    let mut headerless = tables.iter().filter(|table| {
        let lacks_header =
            matches!(&table.format, Some(SourceFormat::Plain(PlainFormat { csv: Some(csv), .. })) if !csv.header);
        lacks_header && table.described_by == DescribedBy::Footers && table.inputs.reading.is_strict
    });
    let Some(first) = headerless.next() else { return Ok(()) };
    let Some(other) = headerless.find(|table| width(table) != width(first)) else { return Ok(()) };
    Err(Problem::new(
        Code::SchemaConflict,
        "Files without a header have another number of fields",
        format!(
            "the rows of {} have {}, and those of {} have {}",
            first.dataset,
            width(first),
            other.dataset,
            width(other)
        ),
        "Describe the columns of each table, so that they are matched by name",
    ))
}

/// For each column that some files lack, their positions in the union.
fn absent_columns(union: &Inspection, tables: &[Inspection]) -> BTreeMap<String, FilePositions> {
    let position = |path: String| {
        let position = union.files.position_of(&path).expect("the union has the files of its tables");
        u32::try_from(position).expect("a table has fewer than 2^32 files")
    };
    let mut absent: BTreeMap<String, Vec<u32>> = BTreeMap::new();
    for table in tables {
        if table.absent_columns.is_empty() && table.columns.len() == union.columns.len() {
            continue;
        }
        let mapping = FileMapping::into_union(&table.dataset, &table.columns, &union.columns);
        let united: Vec<u32> = table.files.iter().map(|file| position(mapping.path(&file.path))).collect();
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

/// Adds a column whose type is settled. It was `found` in some of the `tables`.
fn add_column(union: &mut Inspection, column: &StructField, found: &[(&TableName, &SourceColumn)], tables: usize) {
    let StructField { name, data_type } = column;
    let mut kinds = found.to_vec();
    kinds.sort_by_key(|(_, column)| column.data_type.to_string());
    kinds.dedup_by_key(|(_, column)| column.data_type.clone());
    let types: Vec<TypeInTable> = kinds
        .iter()
        .map(|(table, column)| TypeInTable { data_type: column.data_type.clone(), table: (*table).clone() })
        .collect();
    let is_certain = types.iter().all(|one| one.data_type.united(data_type).as_ref() == Some(data_type));
    if is_certain && types.len() > 1 {
        union.notes.push(MergeNote::Widened { column: name.clone(), types, to: data_type.clone() });
    } else if !is_certain && *data_type == DataType::String {
        union.notes.push(MergeNote::AsStrings { column: name.clone(), types });
    } else if !is_certain {
        union.notes.push(ColumnNote::CheckedConversion { column: name.clone() });
    }
    if found.len() < tables {
        union.notes.push(MergeNote::InSomeTables { column: name.clone(), tables: found.len(), all_tables: tables });
    }
    let partition = found.len() == tables && kinds.len() == 1 && found.iter().all(|(_, column)| column.partition);
    if !partition && found.iter().any(|(_, column)| column.partition) {
        union.notes.push(MergeNote::NoLongerPartition { column: name.clone() });
    }
    union.columns.push(SourceColumn { name: name.clone(), data_type: data_type.clone(), partition });
}
