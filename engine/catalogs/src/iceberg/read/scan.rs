//! The rows of a table, read through its metadata.
//!
//! In: a metadata location. Out: batches over the table's columns. Holds: [`Scan`]. Not here: filters, SQL.
//!
//! Columns are found by their field ids, as Iceberg demands, whatever they are called in the files; those of
//! adopted files by the name mapping. Reading blocks.

use std::collections::HashMap;
use std::sync::Arc;
use std::vec::IntoIter;

use arrow::array::{ArrayRef, RecordBatch, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType as ArrowType, Field, Fields, Schema, SchemaRef};
use iceberg::spec::{NestedFieldRef, TableMetadata, Type};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ParquetRecordBatchReader, ParquetRecordBatchReaderBuilder};
use parquet::schema::types::SchemaDescriptor;
use skein_engine_rows::{dictionaries, types};
use skein_engine_storage::failure::{self, OrFailure};
use skein_engine_storage::files::{Files, WantedFile};
use skein_model::data_plane::Failure;
use skein_model::problem::Code;
use skein_model::types::NameIndex;

use super::super::adopted::NameMapping;
use super::super::schema::plan_type;
use super::Contents;

/// Rows of a batch: large enough that the work per batch does not count.
const BATCH_ROWS: usize = 8_192;

/// The rows of a table, batch by batch, file by file in the order of the manifests.
#[derive(Debug)]
pub struct Scan {
    from: Files,
    /// The same, with the next files stated.
    ahead: Files,
    hashes_bytes: bool,
    schema: SchemaRef,
    ids: Vec<i32>,
    mapping: Option<NameMapping>,
    files: IntoIter<String>,
    current: Option<Opened>,
    failed: bool,
}

#[derive(Debug)]
struct Opened {
    location: String,
    file: skein_engine_storage::files::Opened,
    reader: ParquetRecordBatchReader,
    /// For each column of the scan its position in the reader's batches.
    positions: Vec<Option<usize>>,
    /// For each column that the file lacks, one row with its value, unless that is null.
    constants: Vec<Option<ArrayRef>>,
}

impl Scan {
    /// All rows of the table at `metadata_location`, over all columns or those with the given names.
    ///
    /// # Errors
    /// When the metadata cannot be read or has no such column.
    pub fn open(from: &Files, metadata_location: &str, columns: Option<&[&str]>) -> Result<Self, Failure> {
        let contents = Contents::read(from, metadata_location)?;
        let files = contents.files().map(|file| file.location.clone()).collect();
        Self::of_files(from, &contents.metadata, files, columns)
    }

    /// The rows of some files of a table.
    ///
    /// # Errors
    /// When the table has no such column.
    pub fn of_files(
        from: &Files,
        metadata: &TableMetadata,
        files: Vec<String>,
        columns: Option<&[&str]>,
    ) -> Result<Self, Failure> {
        let all = metadata.current_schema().as_struct().fields();
        let index = NameIndex::of(all.iter().map(|field| &field.name));
        let chosen: Vec<&NestedFieldRef> = match columns {
            None => all.iter().collect(),
            Some(names) => names
                .iter()
                .map(|name| {
                    let field = index.positions(name).iter().map(|at| &all[*at]).find(|field| field.name == *name);
                    field.ok_or_else(|| {
                        failure::internal("reading a table", format!("{} has no column {name}", metadata.location()))
                    })
                })
                .collect::<Result<_, _>>()?,
        };
        let fields = chosen.iter().map(|field| Ok(Field::new(&field.name, arrow_type(&field.field_type)?, true)));
        let schema = Arc::new(Schema::new(fields.collect::<Result<Fields, Failure>>()?));
        Ok(Self {
            from: from.clone(),
            ahead: stating(from, &files),
            hashes_bytes: false,
            schema,
            ids: chosen.iter().map(|field| field.id).collect(),
            mapping: NameMapping::of(metadata),
            files: files.into_iter(),
            current: None,
            failed: false,
        })
    }

    /// Goes on with other files of the table. Unlike a new scan, it need not read the manifests again for adopted files.
    pub fn over(&mut self, files: Vec<String>) -> &mut Self {
        self.ahead = stating(&self.from, &files);
        self.files = files.into_iter();
        self.current = None;
        self.failed = false;
        self
    }

    /// Makes it hash what it downloads, for a caller that has [opened](Files::with_open_file) the file.
    #[must_use]
    pub fn hashing_bytes(self) -> Self {
        Self { hashes_bytes: true, ..self }
    }

    /// The schema of the batches.
    #[must_use]
    pub fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn next_batch(&mut self) -> Result<Option<RecordBatch>, Failure> {
        loop {
            if let Some(opened) = &mut self.current {
                if let Some(batch) = opened.reader.next() {
                    let batch = batch.map_err(|error| opened.file.explain(unreadable(&opened.location, &error)))?;
                    return arrange(&self.schema, opened, &batch)
                        .map(Some)
                        .map_err(|error| unreadable(&opened.location, &error));
                }
                self.current = None;
            }
            let Some(location) = self.files.next() else { return Ok(None) };
            self.current = Some(self.opened(location)?);
        }
    }

    fn opened(&mut self, location: String) -> Result<Opened, Failure> {
        let file = self.ahead.open(&location).or_failure("reading a staged file", &location)?;
        let builder = ParquetRecordBatchReaderBuilder::try_new_with_options(
            file.clone(),
            parquet::arrow::arrow_reader::ArrowReaderOptions::new().with_skip_arrow_metadata(self.mapping.is_some()),
        )
        .map_err(|error| unreadable(&location, &error))?;
        let (mut roots, mut constants) = (roots(builder.parquet_schema(), &self.ids), vec![None; self.ids.len()]);
        let stored = builder.parquet_schema().root_schema().get_fields();
        if let Some(mapping) =
            self.mapping.as_mut().filter(|_| !stored.iter().any(|column| column.get_basic_info().has_id()))
        {
            for (at, (id, field)) in self.ids.iter().zip(self.schema.fields()).enumerate() {
                // The partition's value outranks the file's own copy of the column.
                constants[at] = mapping.constant(&self.from, &location, (*id, field.data_type()))?;
                if constants[at].is_none() {
                    roots[at] = stored.iter().position(|column| mapping.is_called(*id, column.name()));
                }
            }
        }
        let mask = ProjectionMask::roots(builder.parquet_schema(), roots.iter().flatten().copied());
        file.will_decode(builder.metadata().row_groups(), &mask);
        if self.hashes_bytes {
            file.hash_while_reading();
        }
        let batch_rows = skein_engine_rows::batch_size::rows_at_once(builder.metadata(), BATCH_ROWS);
        let reader = builder
            .with_projection(mask)
            .with_batch_size(batch_rows)
            .build()
            .map_err(|error| unreadable(&location, &error))?;
        // Projected columns come in the file's order.
        let mut order: Vec<usize> = roots.iter().flatten().copied().collect();
        order.sort_unstable();
        let positions = roots.iter().map(|root| root.and_then(|root| order.binary_search(&root).ok())).collect();
        Ok(Opened { location, file, reader, positions, constants })
    }
}

impl Iterator for Scan {
    type Item = Result<RecordBatch, Failure>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let next = self.next_batch().transpose();
        self.failed = matches!(next, Some(Err(_)));
        next
    }
}

/// A caller that has stated the files knows their lengths, or those of later scans too.
fn stating(from: &Files, files: &[String]) -> Files {
    if from.has_stated_files() { from.clone() } else { from.reading(files.iter().map(WantedFile::footer)) }
}

/// For each field id the top-level column of a file that has it.
fn roots(file: &SchemaDescriptor, ids: &[i32]) -> Vec<Option<usize>> {
    let columns = file.root_schema().get_fields();
    let mut positions = HashMap::new();
    for (position, column) in columns.iter().enumerate().filter(|(_, column)| column.get_basic_info().has_id()) {
        positions.entry(column.get_basic_info().id()).or_insert(position);
    }
    ids.iter().map(|id| positions.get(id).copied()).collect()
}

/// A batch over the scan's columns; a column that the file does not have is its constant.
fn arrange(
    schema: &SchemaRef,
    Opened { positions, constants, .. }: &Opened,
    batch: &RecordBatch,
) -> Result<RecordBatch, arrow::error::ArrowError> {
    let columns =
        schema.fields().iter().zip(positions).zip(constants).map(|((field, position), constant)| match position {
            Some(position) if batch.column(*position).data_type() == field.data_type() => {
                Ok(batch.column(*position).clone())
            }
            // The same values: only the labels of nested fields and the spelling of UTC differ.
            Some(position) => cast(batch.column(*position), field.data_type()),
            None => match constant {
                Some(value) => {
                    arrow::compute::take(value, &arrow::array::UInt32Array::from(vec![0; batch.num_rows()]), None)
                }
                None => Ok(new_null_array(field.data_type(), batch.num_rows())),
            },
        });
    let columns: Vec<ArrayRef> = columns.collect::<Result<_, _>>()?;
    dictionaries::batch(schema, columns, batch.num_rows())
}

/// The Arrow type of a table's column, as [`types::arrow_type`] gives it to columns of plans.
fn arrow_type(kind: &Type) -> Result<ArrowType, Failure> {
    let known = plan_type(kind)
        .ok_or_else(|| failure::internal("reading a table", format!("{kind} is not a type that Skein writes")))?;
    Ok(types::arrow_type(&known))
}

fn unreadable(location: &str, error: &(dyn std::error::Error + 'static)) -> Failure {
    failure::of_error("reading a staged file", location, error, Code::StagedFileChanged)
}
