//! Tables of the scripted world that exist before their migration, and the calls that only such a table needs.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use skein_model::data_plane::{Failure, FileMatch, FindRowsRequest, FoundRows, PartitionSum, VerifiedBatch};
use skein_model::inspection::Inspection;
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::change::{ChangeMode, ExistingTable, TableDefinition, TableLayout};
use skein_model::plan::comparison::{PlannedComparison, WHOLE_TABLE};
use skein_model::plan::trial::Touched;
use skein_model::plan::{Batch, Plan};
use skein_model::problem::Code;
use skein_model::round::PartitionScope;
use skein_model::source::{IcebergField, IcebergFormat, SourceColumn, SourceFile, SourceFormat};
use skein_model::types::DataType;

use super::{rounds, tables};
use crate::scripted::data::cells::{self, Cell};
use crate::scripted::data::rows::{self, Row, checksum, refuse};
use crate::scripted::state::store::{self, Metadata};
use crate::scripted::state::{Inner, Name};

fn columns_of(table: &Metadata) -> Vec<SourceColumn> {
    cells::columns(table.columns.iter().any(|column| column == "part"))
}

pub(crate) fn table(inner: &Inner, name: &Name, lists_files: bool) -> Option<ExistingTable> {
    let table = inner.table(name).filter(|table| !table.tombstone)?;
    let columns = columns_of(table);
    let fields: Vec<Value> = (1..=columns.len()).map(|id| json!({ "id": id })).collect();
    let identity = |column: &SourceColumn| PartitionField {
        column: column.name.clone(),
        transform: Transform::Identity,
        name: column.name.clone(),
    };
    let layout = TableLayout {
        location: tables::location(&name.1),
        format_version: 2,
        partitioning: columns.iter().filter(|column| column.partition).map(identity).collect(),
        columns: columns.into_iter().map(|column| (column.name, column.data_type, false)).collect(),
        definition: TableDefinition { schema: json!({ "fields": fields }).to_string(), spec: "{}".to_owned() },
    };
    Some(ExistingTable {
        head: rounds::head(inner, name)?,
        layout: Ok(layout),
        files: if lists_files { table.files.iter().map(store::listed).collect() } else { Vec::new() },
        deletes: Vec::new(),
        odd_file: None,
    })
}

/// Gives an inspection the columns and the wanted files of an upsert's target.
pub(crate) fn inspect(inner: &Inner, table: &Metadata, scope: &PartitionScope, blank: Inspection) -> Inspection {
    let is_wanted = |location: &str| match scope.file_names() {
        Some(names) => location.rsplit('/').next().is_some_and(|name| names.contains(name)),
        None => true,
    };
    let mut files: Vec<_> = table.files.iter().collect();
    if let PartitionScope::FormerFiles(_) = scope {
        let versions = inner.store.tables().filter(|(_, version)| version.uuid == table.uuid);
        files.extend(versions.flat_map(|(_, version)| &version.files));
        let mut seen = BTreeSet::new();
        files.retain(|file| inner.store.get(&file.location).is_some() && seen.insert(file.location.clone()));
    }
    let files = files.into_iter().filter(|file| is_wanted(&file.location)).map(|file| SourceFile {
        path: file.location.clone(),
        bytes: file.bytes,
        modified_nanos: 0,
        version: String::new(),
        partition: Vec::new(),
        rows: Some(file.rows),
        row_groups: vec![file.rows],
        deleted: None,
        borders: Vec::new(),
    });
    // Rules rename and add only strings.
    let column = |name: &String| {
        let known = columns_of(table).into_iter().find(|one| one.name == *name);
        SourceColumn {
            name: name.clone(),
            data_type: known.map_or(DataType::String, |one| one.data_type),
            partition: false,
        }
    };
    let columns: Vec<_> = table.columns.iter().map(column).collect();
    let fields = (1..).take(columns.len()).map(|id| IcebergField { id, ..IcebergField::default() }).collect();
    let format = IcebergFormat { fields, ..IcebergFormat::default() };
    Inspection { format: Some(SourceFormat::Iceberg(format)), columns, files: files.collect(), ..blank }
}

/// The rows of a file of an upsert's target, which has the number `file` in its plan.
pub(crate) fn rows_of(inner: &Inner, file: u32, location: &str) -> Result<Vec<Row>, Failure> {
    if inner.store.get(location).is_none() {
        return Err(refuse(Code::SourceChanged, location, "it is gone"));
    }
    let row = |(place, cells): (u32, &Vec<Cell>)| Row {
        value: cells::value_of(cells).expect("the rows of an existing table are made of numbers"),
        part: None,
        file,
        place,
        is_of_owners: cells::is_of_owners(cells),
    };
    Ok((0..).zip(inner.store.rows(location)).map(row).collect())
}

/// The sum of one side's rows in a comparison.
pub(crate) fn compared(rows: &[Vec<Cell>], is_source: bool) -> Box<VerifiedBatch> {
    let sum = PartitionSum {
        source: is_source.then(Vec::new),
        target: WHOLE_TABLE.to_owned(),
        sum: checksum(rows),
        file: None,
    };
    Box::new(VerifiedBatch { sums: vec![sum], ..VerifiedBatch::default() })
}

/// The rows of a batch over a compared table.
pub(crate) fn compared_rows(
    inner: &Inner,
    plan: &Plan,
    planned: &PlannedComparison,
    batch: &Batch,
) -> Result<Vec<Vec<Cell>>, Failure> {
    let mut rows = Vec::new();
    for input in &batch.inputs {
        let path = &planned.table.files.at(input.file as usize - plan.source.files.len()).path;
        inner.store.get(path).ok_or_else(|| refuse(Code::SourceChanged, path, "it is gone"))?;
        rows.extend_from_slice(inner.store.rows(path));
    }
    Ok(rows)
}

/// How much of its target a change touches.
pub(crate) fn touched(inner: &Inner, plan: &Plan) -> Result<Option<Touched>, Failure> {
    let Some(change) = &plan.change else { return Ok(None) };
    let mut source = Vec::new();
    // A rollback compares files of the target with each other.
    let is_target = (&plan.source.connection, &plan.source.dataset) == (&plan.target.connection, &plan.target.name);
    for (file, planned) in (0..).zip(plan.source.files.iter()) {
        if is_target {
            source.extend(rows_of(inner, file, &planned.path)?);
        } else {
            source.extend(tables::source_file(inner, plan, file)?.1.rows(file));
        }
    }
    let source = rows::filtered(plan, &source)?;
    let mut touched = Touched::default();
    let written: BTreeSet<_> = source.iter().map(|row| Value::from(cells::partition(row.part)).to_string()).collect();
    for file in &change.files {
        let mut is_touched = written.contains(&file.partition);
        if change.mode == ChangeMode::Upsert {
            let matched = rows::matching(plan, &rows_of(inner, 0, &file.location)?, &source)?.len() as u64;
            touched.matched += matched;
            is_touched = matched > 0;
        }
        touched.files += u64::from(is_touched);
        touched.rows += if is_touched { file.rows } else { 0 };
    }
    if change.mode != ChangeMode::Upsert {
        touched.partitions = written;
    }
    Ok(Some(touched))
}

pub(crate) fn find_rows(inner: &Inner, request: &FindRowsRequest) -> FoundRows {
    let files = request.wanted.iter().chain(&request.candidates);
    if let Some(gone) = files.into_iter().find(|file| inner.store.get(&file.location).is_none()) {
        return Err(format!("{} is missing", gone.location));
    }
    let mut wanted: Vec<&Vec<Cell>> = request.wanted.iter().flat_map(|file| inner.store.rows(&file.location)).collect();
    let mut matches = Vec::new();
    for file in &request.candidates {
        let all = inner.store.rows(&file.location);
        let mut take =
            |row: &&Vec<Cell>| wanted.iter().position(|one| one == row).map(|at| wanted.remove(at)).is_some();
        let found: Vec<_> = all.iter().filter(&mut take).cloned().collect();
        matches.push(FileMatch { all: checksum(all), found: checksum(&found) });
    }
    Ok(matches)
}
