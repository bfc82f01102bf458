//! Reads batches of an Avro file's columns as described.
//!
//! In: a file, described columns, the table's own schema. Out: record batches of the described types.
//! Not here: partition columns and checks for changed files (`read`).

use std::io;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{Field, Fields, Schema, SchemaRef};
use arrow::error::ArrowError;
use roaring::RoaringTreemap;
use skein_engine_rows::batch_size::{BatchSizer, MAX_INPUT_BYTES};
use skein_engine_rows::dictionaries;
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::files;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::source::{AvroFormat, IcebergFormat, SourceColumn};
use skein_model::types::StructField;

use super::blocks::{Block, Blocks, rows};
use super::header::Header;
use super::iceberg::StoredRecord;
use super::sink::Sink;
use super::steps::{DecodeOp, Rest};
use super::table::{TableSchema, in_file};
use super::types::Meaning;
use crate::kind::SelfDescribing;
use crate::live_rows::LiveRows;
use crate::parquet::by_id;
use crate::repeated_names::TableNames;
use crate::schema::adapted::{Adapted, plain};
use crate::schema::avro_schema::{Kind, SchemaError, Type};
use crate::schema::decoding::{DecodeFailure, damaged};
use crate::schema::file_schema::FileSchema;
use crate::schema::odd_days::OddDays;
use crate::schema::reading::Reading;
use crate::tail::{MAX_SHARED_SCHEMAS, Tail};
use crate::watched::Watched;

impl From<ArrowError> for DecodeFailure {
    fn from(error: ArrowError) -> Self {
        match error {
            ArrowError::MemoryError(why) => Self::Io(io::Error::new(io::ErrorKind::OutOfMemory, why)),
            // What the system refused is remembered by the watched file.
            other => Self::Damaged(plain(other)),
        }
    }
}

impl From<SchemaError> for DecodeFailure {
    fn from(error: SchemaError) -> Self {
        match error {
            SchemaError::Damaged(why) => Self::Damaged(format!("its schema cannot be read: {why}")),
            SchemaError::Unsupported(why) => Self::Unsupported(format!("its schema cannot be used: {why}")),
        }
    }
}

/// Schemas that were met, by their texts: most files of a table have the same.
#[derive(Default)]
pub(crate) struct Shapes(Vec<(Vec<u8>, Arc<Type>, Arc<FileSchema>)>);

impl Shapes {
    fn shared(&mut self, text: Vec<u8>) -> Result<(Arc<Type>, Arc<FileSchema>), DecodeFailure> {
        if let Some((_, own, columns)) = self.0.iter().rev().find(|(known, _, _)| *known == text) {
            return Ok((Arc::clone(own), Arc::clone(columns)));
        }
        let own = Type::parse(&text)?;
        let columns = Arc::new(in_file(&own));
        if self.0.len() < MAX_SHARED_SCHEMAS {
            self.0.push((text, Arc::clone(&own), Arc::clone(&columns)));
        }
        Ok((own, columns))
    }
}

/// What a file tells.
pub(crate) fn tail(file: files::Opened, shapes: &mut Shapes) -> Result<Tail, DecodeFailure> {
    Header::with(file, |watched, header| {
        let rows = rows(watched, &header)?;
        let calendar = header.calendar();
        let (own, schema) = shapes.shared(header.schema)?;
        Ok(Tail {
            rows,
            omissions: own.omitted_types(),
            avro: Some(own),
            ..Tail::of_groups(Vec::new(), schema, calendar)
        })
    })
}

/// Decodes the file's fields that are among the `columns` in the file's own types. Adapters then convert them from
/// the returned Arrow fields.
fn as_stored(own: &Type, columns: &[SourceColumn]) -> Result<(DecodeOp, Vec<StructField>, Fields), DecodeFailure> {
    let names = TableNames::of_columns(columns.iter().map(|column| (column.name.as_str(), &column.data_type)));
    let file = in_file(own);
    let file = file.with_fields(names.with_suffixes(&file.fields));
    let mut made = Vec::new();
    let mut fields = Vec::new();
    for column in columns {
        let Some(&position) = file.positions(&column.name).first() else { continue };
        let stored = &own.fields()[position].of;
        if stored.kind == Kind::Null {
            continue;
        }
        let unsupported = |name| DecodeFailure::Conflict(format!("column {:?} has the type {name}", column.name));
        let data_type = stored.described(Meaning::Decoded).map_err(unsupported)?;
        made.push(StructField { name: column.name.clone(), data_type });
        fields.push(Field::clone(&file.fields[position]).with_name(&column.name));
    }
    let table = TableSchema::of_columns(made.iter().map(|field| (field.name.as_str(), &field.data_type)), false);
    Ok((table.resolve(own).map_err(DecodeFailure::Conflict)?.step, made, fields.into()))
}

/// Reads batches of an Avro file.
pub struct AvroReader {
    blocks: Blocks,
    watched: Watched,
    rows: u64,
    step: DecodeOp,
    /// One part for each column that is made of the file's values.
    row: Sink,
    schema: SchemaRef,
    adapted: Adapted,
    /// Present if the file is an Iceberg table's, and has deleted rows.
    live: Option<LiveRows>,
    block: Block,
    /// Where the block's next row begins.
    at: usize,
    /// How many items its lists and maps may still have.
    items: u64,
    sizer: BatchSizer,
}

impl AvroReader {
    /// A reader of `columns` of `file`. Without the plan's `counted_rows`, it first reads through the file to count them.
    pub fn open(
        file: files::Opened,
        columns: &[SourceColumn],
        format: &AvroFormat,
        counted_rows: Option<u64>,
        batch_rows: usize,
    ) -> Result<Self, DecodeFailure> {
        Header::with(file, |watched, header| Self::look_at(watched, header, columns, format, counted_rows, batch_rows))
    }

    /// The same for the file called `path` of an Iceberg table: its columns are found by their ids.
    pub fn open_by_id(
        file: files::Opened,
        path: &str,
        columns: &[SourceColumn],
        format: &IcebergFormat,
        batch_rows: usize,
    ) -> Result<Self, DecodeFailure> {
        Header::with(file, |watched, header| {
            let stored = StoredRecord::of_file(&header)?;
            let (adapted, positions) =
                by_id::of_iceberg(columns, format, path, &stored.schema(), SelfDescribing::Avro)?;
            let made: Vec<StructField> = positions.iter().map(|position| stored.decoded[*position].clone()).collect();
            let step = stored.step(|position| positions.binary_search(&position).ok());
            Self::of(watched, &header, step, &made, adapted, None, batch_rows)
        })
    }

    fn look_at(
        watched: &Watched,
        header: Header,
        columns: &[SourceColumn],
        format: &AvroFormat,
        counted_rows: Option<u64>,
        batch_rows: usize,
    ) -> Result<Self, DecodeFailure> {
        let own = Type::parse(&header.schema)?;
        let calendar = header.calendar();
        if format.exact_types {
            let (step, made, fields) = as_stored(&own, columns)?;
            let schema = FileSchema::in_writer_zone(fields);
            let (adapted, _) = Adapted::find(columns, &schema, &calendar, Reading::of_avro(format))?;
            return Self::of(watched, &header, step, &made, adapted, counted_rows, batch_rows);
        }
        let described = columns.iter().map(|column| (column.name.as_str(), &column.data_type));
        let table = TableSchema::of_plan(format, described)?;
        let resolved = table.resolve(&own).map_err(DecodeFailure::Conflict)?;
        let made: Vec<StructField> = (0..columns.len())
            .filter(|column| resolved.missing.binary_search(column).is_err())
            .map(|column| StructField {
                name: columns[column].name.clone(),
                data_type: columns[column].data_type.clone(),
            })
            .collect();
        let schema = FileSchema::in_writer_zone(arrow_fields(&made));
        let mut reading = Reading::of_avro(format);
        // Tables of Spark's, and those that nothing describes, have neither a schema nor names whose case counts.
        if calendar.julian_dates && (format.case_sensitive || format.schema.is_some()) {
            reading.odd_days = match format.hive_version {
                Some(HiveVersion::V3) => OddDays::OF_HIVE_3,
                Some(HiveVersion::V4) => OddDays::OF_JULIAN_AVRO_IN_HIVE_4,
                _ => OddDays::OF_JULIAN_AVRO,
            };
        }
        let (adapted, _) = Adapted::find(columns, &schema, &calendar, reading)?;
        Self::of(
            watched,
            &header,
            resolved.step,
            &made,
            adapted.with_defaults(columns, &format.defaults)?,
            counted_rows,
            batch_rows,
        )
    }

    /// A reader whose `step` decodes the columns `made`.
    fn of(
        watched: &Watched,
        header: &Header,
        step: DecodeOp,
        made: &[StructField],
        adapted: Adapted,
        counted_rows: Option<u64>,
        batch_rows: usize,
    ) -> Result<Self, DecodeFailure> {
        Ok(Self {
            rows: counted_rows.map_or_else(|| rows(watched, header), Ok)?,
            blocks: Blocks::new(watched, header),
            watched: watched.clone(),
            step,
            row: Sink::row(made.iter().map(|column| Sink::of(&column.data_type)).collect()),
            schema: Arc::new(Schema::new(arrow_fields(made))),
            adapted,
            live: None,
            block: Block { rows: 0, data: Vec::new() },
            at: 0,
            items: 0,
            sizer: BatchSizer::new(batch_rows),
        })
    }

    /// Leaves out the rows at these positions. No batch may have been read.
    pub fn drop_rows(&mut self, deleted: RoaringTreemap) {
        self.live = Some(LiveRows::new(deleted, 0, &mut self.rows));
    }

    /// Rows that the file's blocks promise, less the deleted ones.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Values so far that are not shown as the file has them, column by column.
    pub fn unparsable(&self) -> Vec<ColumnReading> {
        let mut all = self.adapted.unparsable().to_vec();
        if let Sink::Struct(_, _, parts) = &self.row {
            for (index, part) in parts.iter().enumerate() {
                if let Some(column) = self.adapted.column_of(index) {
                    all[column].merge(&part.lost());
                }
            }
        }
        all
    }

    /// The next batch; `None` at the end.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        let batch = self.read_on();
        batch.map_err(|failure| self.watched.cause_of(failure))
    }

    fn read_on(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        let (mut rows, mut bytes) = (0, 0);
        while rows < self.sizer.rows() && bytes < MAX_INPUT_BYTES {
            if self.block.rows == 0 {
                if self.at < self.block.data.len() {
                    return Err(damaged("a block has bytes behind its last row"));
                }
                let Some(block) = self.blocks.next_block()? else { break };
                (self.at, self.items, self.block) = (0, block.data.len() as u64, block);
                continue;
            }
            let mut rest = Rest::of(&self.block.data[self.at..], self.items);
            if self.live.as_mut().is_none_or(LiveRows::take_row) {
                self.step.read(&mut rest, &mut self.row)?;
                bytes += self.block.data.len() - rest.length() - self.at;
                rows += 1;
            } else {
                self.step.read(&mut rest, &mut Sink::Nothing)?;
            }
            let (end, items) = (self.block.data.len() - rest.length(), rest.items());
            (self.at, self.items) = (end, items);
            self.block.rows -= 1;
        }
        if rows == 0 {
            return Ok(None);
        }
        let arrays: Vec<ArrayRef> = self.row.parts().iter_mut().map(Sink::finish).collect::<Result<_, _>>()?;
        let batch = dictionaries::batch(&self.schema, arrays, rows)?;
        self.sizer.measure(&batch);
        self.adapted.apply(&batch).map(Some)
    }
}

fn arrow_fields(columns: &[StructField]) -> Fields {
    columns.iter().map(|column| Field::new(&column.name, arrow_type(&column.data_type), true)).collect()
}

/// The rows of `file` by its blocks' counts, and those that its blocks hold.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn counted_and_given(file: files::Opened) -> Result<(u64, u64), DecodeFailure> {
    Header::with(file, |watched, header| {
        let counted = rows(watched, &header)?;
        let step = super::resolve::same(&*Type::parse(&header.schema)?);
        let (mut blocks, mut given) = (Blocks::new(watched, &header), 0);
        while let Some(block) = blocks.next_block()? {
            let mut rest = Rest::of(&block.data, block.data.len() as u64);
            for _ in 0..block.rows {
                step.read(&mut rest, &mut Sink::Nothing)?;
                given += 1;
            }
            if rest.length() > 0 {
                return Err(damaged("a block has bytes behind its last row"));
            }
        }
        Ok((counted, given))
    })
}
