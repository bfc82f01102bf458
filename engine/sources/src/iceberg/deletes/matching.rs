//! Turns delete files into one bitmap for each data file. An inspection reads every delete file once, and batches read none.

use std::collections::HashMap;
use std::ops::ControlFlow;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use roaring::RoaringTreemap;
use skein_engine_catalogs::iceberg::schema::plan_type;
use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::parquet::by_id;
use skein_engine_formats::schema::decoding::{DecodeFailure, conflict, damaged};
use skein_engine_formats::tails::IcebergTails;
use skein_engine_formats::vector;
use skein_engine_rows::dictionaries::TextForm;
use skein_engine_rows::types::source_schema;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::Opened;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_model::source::{DeletionVector, IcebergField, IcebergFormat, SourceColumn, SourceFile};
use skein_model::types::DataType;

use super::keys::DeletedKeys;
use super::{COMPACT, DeleteFile, DeleteKind, DeleteScope, EntryFacts};
use crate::iceberg::data_files::{DataFiles, relative};
use crate::iceberg::table::{Table, locate};
use crate::location::{OrUnreadable, Roots};
use crate::read::deleted::subtract_deleted;
use crate::read::transactional::TableFiles;
use crate::read::{DEFAULT_BATCH_ROWS, Decode, IcebergFile};

/// The field ids that Iceberg reserves for the columns of position deletes.
const FILE_PATH_ID: i32 = 2_147_483_546;
const POSITION_ID: i32 = 2_147_483_545;
/// Limit for the passes over a partition's data files, which keeps the time linear. Each takes the keys that fit in memory.
const MAX_PASSES: u64 = 32;
/// Limit for the bitmaps in one plan, in MiB. A deleted row takes about two bytes at most.
const MAX_BITMAPS_MIB: usize = 64;

/// Finds the deleted rows of a table's data files.
pub(in crate::iceberg) struct DeleteMatcher<'a> {
    pub table: &'a Table,
    pub roots: &'a Roots,
    pub reader: TableFiles<'a>,
    pub format: &'a IcebergFormat,
    /// Limit for the keys of equality deletes.
    pub memory_bytes: u64,
}

/// A data file with the rows that were found to be deleted so far.
struct MatchedFile<'a> {
    file: &'a SourceFile,
    stored_as: SelfDescribing,
    facts: &'a EntryFacts,
    positions: RoaringTreemap,
}

/// The columns that are read of a file.
#[derive(Default)]
struct ColumnsById {
    columns: Vec<SourceColumn>,
    format: IcebergFormat,
}

impl ColumnsById {
    fn add(&mut self, name: &str, data_type: DataType, field: IcebergField) {
        self.columns.push(SourceColumn { name: name.to_owned(), data_type, partition: false });
        self.format.fields.push(field);
    }

    fn open(&self, opened: Opened, path: &str, stored_as: SelfDescribing) -> Result<Box<dyn Decode>, DecodeFailure> {
        let file = IcebergFile { opened, path, stored_as };
        file.decoder(&self.columns, &self.format, None, DEFAULT_BATCH_ROWS, TextForm::Plain)
    }
}

impl DeleteMatcher<'_> {
    /// Gives `files`, which are those of `listed` in the same order, their bitmaps and their counts of live rows.
    pub(in crate::iceberg) fn apply(&self, listed: &DataFiles, files: &mut [SourceFile]) -> Result<(), Problem> {
        let matched = self.matched(listed, files)?;
        let mut bytes = 0;
        for (file, positions) in files.iter_mut().zip(matched).filter(|(_, positions)| !positions.is_empty()) {
            let bitmap = vector::encode(&positions);
            bytes += bitmap.len();
            if bytes > MAX_BITMAPS_MIB << 20 {
                let why = format!("the positions of the deleted rows take more than {MAX_BITMAPS_MIB} MiB");
                return Err(too_many(why, COMPACT));
            }
            let vector = DeletionVector::Inline { bitmap, cardinality: positions.len() };
            file.deleted.get_or_insert_default().matched = Some(vector);
        }
        subtract_deleted(&self.reader, files).map_err(|failure| failure.problem)
    }

    fn matched(&self, listed: &DataFiles, files: &[SourceFile]) -> Result<Vec<RoaringTreemap>, Problem> {
        let index = &listed.deletes;
        let mut by_scope: HashMap<DeleteScope, Vec<usize>> = HashMap::new();
        for (number, promised) in listed.promised.iter().enumerate() {
            for scope in promised.facts.scopes().into_iter().filter(|scope| index.files.contains_key(scope)) {
                by_scope.entry(scope).or_default().push(number);
            }
        }
        let facts = |number: usize| &listed.promised[number].facts;
        let mut all = vec![RoaringTreemap::new(); files.len()];
        let mut steps = Vec::new();
        for (scope, numbers) in by_scope {
            for (kind, deletes) in &index.files[&scope] {
                let applying = |number: &usize| index.applying(kind, deletes, facts(*number)).len();
                let affected: Vec<usize> = numbers.iter().copied().filter(|number| applying(number) > 0).collect();
                let Some(needed) = affected.iter().map(applying).max() else { continue };
                steps.push((kind, &deletes[..needed], affected));
            }
        }
        // Reading a delete file reports a location that is not allowed.
        let deletes = steps.iter().flat_map(|(_, deletes, _)| *deletes);
        let places = self.reader.places.opening(deletes.filter_map(|delete| locate(self.roots, &delete.location).ok()));
        let matcher = DeleteMatcher { reader: TableFiles { places: &places, ..self.reader }, ..*self };
        for (kind, deletes, affected) in steps {
            let begin = |&number: &usize| MatchedFile {
                file: &files[number],
                stored_as: listed.promised[number].stored_as,
                facts: facts(number),
                positions: RoaringTreemap::new(),
            };
            let mut data: Vec<_> = affected.iter().map(begin).collect();
            match kind {
                DeleteKind::Positions => matcher.match_positions(deletes, &mut data)?,
                DeleteKind::Equality(ids) => matcher.match_keys(ids, deletes, &mut data)?,
            }
            for (number, file) in affected.into_iter().zip(data) {
                all[number] |= file.positions;
            }
        }
        Ok(all)
    }

    fn match_positions(&self, deletes: &[DeleteFile], data: &mut [MatchedFile<'_>]) -> Result<(), Problem> {
        let mut columns = ColumnsById::default();
        columns.add("file_path", DataType::String, IcebergField { id: FILE_PATH_ID, ..IcebergField::default() });
        columns.add("pos", DataType::BigInt, IcebergField { id: POSITION_ID, ..IcebergField::default() });
        let mut by_location: HashMap<&str, _> =
            data.iter_mut().map(|file| (file.facts.location.as_str(), file)).collect();
        for delete in deletes {
            self.read_delete_file(delete, &columns, |batch| {
                let locations = batch.column(0).as_string::<i32>();
                for (location, position) in locations.iter().zip(batch.column(1).as_primitive::<Int64Type>()) {
                    let (Some(location), Some(Ok(position))) = (location, position.map(u64::try_from)) else {
                        return Err(damaged("a position delete is null or negative"));
                    };
                    // It may name a file that has been compacted since.
                    if let Some(file) = by_location.get_mut(location)
                        && file.facts.sequence <= delete.applies_up_to
                    {
                        file.positions.insert(position);
                    }
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(())
    }

    fn match_keys(&self, ids: &[i32], deletes: &[DeleteFile], data: &mut [MatchedFile<'_>]) -> Result<(), Problem> {
        let columns = self.key_columns(ids)?;
        let mut keys = DeletedKeys::new(&source_schema(&columns.columns))
            .map_err(|error| internal("reading equality deletes", error).problem)?;
        let total = deletes.iter().map(|delete| delete.rows).fold(0, u64::saturating_add);
        let mut held = 0;
        for delete in deletes {
            self.read_delete_file(delete, &columns, |batch| {
                if !keys.can_grow_within(self.memory_bytes) {
                    let pass = self.check_passes(held, total).and_then(|()| self.find_keys(ids, &keys, data));
                    if let Err(problem) = pass {
                        return Ok(ControlFlow::Break(problem));
                    }
                    self.reader.progress.reading(0, &delete.location);
                    keys.clear();
                    held = 0;
                }
                keys.add(batch, delete.applies_up_to).map_err(conflict)?;
                held += batch.num_rows() as u64;
                Ok(ControlFlow::Continue(()))
            })?;
        }
        self.find_keys(ids, &keys, data)
    }

    /// Refuses `total` deletes if the memory is full with too few of them.
    fn check_passes(&self, held: u64, total: u64) -> Result<(), Problem> {
        if held.saturating_mul(MAX_PASSES) >= total {
            return Ok(());
        }
        let why = format!(
            "a partition has {} equality deletes, and node.batchMemory holds {} of them, so its files would be read more than \
             {MAX_PASSES} times",
            shown::number(total),
            shown::number(held)
        );
        Err(too_many(why, &format!("{COMPACT}; or raise node.batchMemory")))
    }

    /// One pass over the key columns of the data files.
    fn find_keys(&self, ids: &[i32], keys: &DeletedKeys, data: &mut [MatchedFile<'_>]) -> Result<(), Problem> {
        let mut columns = self.key_columns(ids)?;
        let places = self.reader.opening(data.iter().map(|matched| matched.file));
        let table = TableFiles { places: &places, ..self.reader };
        for MatchedFile { file, stored_as, facts, positions } in data {
            if let Some(values) = self.format.partition_values.get(&file.path) {
                columns.format.partition_values.insert(file.path.clone(), values.clone());
            }
            let scan = |opened| {
                let mut reader = columns.open(opened, &file.path, *stored_as)?;
                let mut first_row = 0;
                while let Some(batch) = reader.next_batch(DEFAULT_BATCH_ROWS)? {
                    let rows = keys.matches(&batch, facts.sequence).map_err(conflict)?;
                    positions.extend(rows.into_iter().map(|row| first_row + row));
                    first_row += batch.num_rows() as u64;
                }
                Ok(())
            };
            table.read(file, scan).map_err(|failure| failure.problem)?;
        }
        Ok(())
    }

    fn key_columns(&self, ids: &[i32]) -> Result<ColumnsById, Problem> {
        let mut columns = ColumnsById::default();
        for &id in ids {
            if let Some((field, column)) =
                self.table.fields.iter().zip(&self.table.columns).find(|(field, _)| field.id == id)
            {
                columns.add(&column.name, column.data_type.clone(), field.clone());
                continue;
            }
            let data_type = self.dropped_column(id).map_err(|why| {
                let name = self.table.metadata.schemas_iter().find_map(|schema| schema.name_by_field_id(id));
                let what = format!("Equality deletes on field {id} ({}) cannot be applied", name.unwrap_or("unknown"));
                Problem::new(Code::LayoutUnsupported, what, why, COMPACT)
            })?;
            columns.add(&format!("dropped column {id}"), data_type, IcebergField { id, ..IcebergField::default() });
        }
        Ok(columns)
    }

    /// The last type of a dropped column. The deletes on it still hold.
    fn dropped_column(&self, id: i32) -> Result<DataType, &'static str> {
        let schemas = self.table.metadata.schemas_iter();
        let versions = schemas.filter_map(|schema| Some((schema.schema_id(), schema.as_struct().field_by_id(id)?)));
        let (_, field) =
            versions.max_by_key(|(schema, _)| *schema).ok_or("only top-level columns are supported as keys")?;
        if field.initial_default.is_some() || self.table.fields.iter().any(|field| !field.names.is_empty()) {
            return Err("the column is dropped, and its values may come from a default or a name mapping");
        }
        match plan_type(&field.field_type) {
            Some(data_type) if field.field_type.is_primitive() => Ok(data_type),
            _ => Err("the column is dropped, and its type is not supported"),
        }
    }

    /// Errors of `each` are blamed on the delete file; it breaks with a problem that has another cause.
    fn read_delete_file(
        &self,
        delete: &DeleteFile,
        columns: &ColumnsById,
        mut each: impl FnMut(&RecordBatch) -> Result<ControlFlow<Problem>, DecodeFailure>,
    ) -> Result<(), Problem> {
        let path = locate(self.roots, &delete.location)?;
        let opened = self.reader.places.open(&path).or_unreadable(&path)?;
        let identity = match opened.stat() {
            Some(stat) => stat.clone().into(),
            None => self.reader.places.identity(&path).or_unreadable(&path)?,
        };
        let relative = relative(&self.table.location, &path);
        let file = identity.into_file(relative, Vec::new());
        let scan = |opened: Opened| {
            let schema = IcebergTails::default().read(opened.clone(), delete.stored_as)?.schema;
            let found = by_id::matched(&columns.columns, &columns.format.fields, &schema, delete.stored_as)
                .map_err(DecodeFailure::Damaged)?;
            // The reader would make nulls of it, and those would delete other rows.
            if let Some(id) = found.missing.first() {
                return Err(damaged(format!("the delete file lacks field {id}, by which it deletes")));
            }
            let mut reader = columns.open(opened, &file.path, delete.stored_as)?;
            let mut rows = 0;
            while let Some(batch) = reader.next_batch(DEFAULT_BATCH_ROWS)? {
                rows += batch.num_rows() as u64;
                if let ControlFlow::Break(problem) = each(&batch)? {
                    return Ok(Err(problem));
                }
            }
            if rows != delete.rows {
                return Err(damaged(format!("it has {rows} deletes, the manifest says {}", delete.rows)));
            }
            Ok(Ok(()))
        };
        self.reader.decode(&file, opened, scan).map_err(|failure| failure.problem)?
    }
}

fn too_many(why: String, next: &str) -> Problem {
    Problem::new(Code::LayoutUnsupported, "The table's delete files are too large", why, next)
}
