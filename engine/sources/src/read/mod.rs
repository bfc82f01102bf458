//! Reads a batch's input: all columns of the source in the plan's order, as the plan describes them.
//!
//! In: a plan, one of its files. Out: [`InputReader`], a blocking iterator of record batches. Not here: rules, sums.
//!
//! The file is held against the plan's fingerprint before it is opened and after its last row; an object whenever some of it
//! is fetched.

pub(crate) mod converted;
pub(crate) mod deleted;
pub(crate) mod failures;
mod pieces;
pub(crate) mod transactional;

use std::path::PathBuf;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch};
use arrow::datatypes::SchemaRef;
use roaring::RoaringTreemap;
use skein_engine_formats::avro::AvroReader;
use skein_engine_formats::kind::{Container, SelfDescribing};
use skein_engine_formats::magic::format_of_iceberg_file;
use skein_engine_formats::orc::OrcReader;
use skein_engine_formats::parquet::audit::Audited;
use skein_engine_formats::parquet::{Holding, ParquetReader};
use skein_engine_formats::records::RecordReader;
use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_formats::schema::file_schema::with_unread_hidden;
use skein_engine_formats::schema::partitions::constant;
use skein_engine_formats::text::plain::{self, PlainReader};
use skein_engine_formats::text::{self, BadLine, FieldCheck, Record, TextAccount, TextError, TextReader};
use skein_engine_rows::batch_size::BatchSizer;
use skein_engine_rows::dictionaries::{self, TextForm};
use skein_engine_rows::held::HeldRows;
use skein_engine_rows::types::source_schema;
use skein_engine_storage::failure::internal;
use skein_engine_storage::files::{Files, Opened};
use skein_engine_storage::places::{Places, place_of};
use skein_engine_storage::progress::ReadProgress;
use skein_model::data_plane::Failure;
use skein_model::evidence::ColumnReading;
use skein_model::ids::TableName;
use skein_model::omission::Omissions;
use skein_model::plan::{BatchInput, Plan, PlanSource};
use skein_model::problem::{Code, Problem};
use skein_model::source::{IcebergFormat, SourceColumn, SourceFile, SourceFormat};

use converted::ConvertedPartition;
use failures::{bad_partition, decode_failure, open, verify_after_reading};
use pieces::{PieceDecoder, PieceRows};
use transactional::TableFiles;

/// Rows of a batch when the caller has no wish of its own: large enough to be cheap, small enough for a CPU's cache.
pub const DEFAULT_BATCH_ROWS: usize = 8_192;

/// The lines that show how many fields a file usually has.
const SAMPLE_LINES: usize = 1_000;

/// Reads one input of a batch. Yields record batches with the schema `types::source_schema(plan.source.columns)`.
pub struct InputReader {
    schema: SchemaRef,
    decoder: Box<dyn Decode>,
    partitions: Vec<Constant>,
    file: SourceFile,
    path: PathBuf,
    places: Places,
    dataset: TableName,
    texts: TextForm,
    /// For the formats whose decoders do not size their own batches.
    sizer: BatchSizer,
    columns: usize,
    rows_read: u64,
    done: bool,
}

/// What decodes one file.
pub(super) trait Decode: Send {
    /// The next batch of at most `most` rows, with all columns but those of partitions; `None` at the end.
    fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure>;

    /// Rows that the file promises.
    fn rows(&self) -> Option<u64>;

    /// How the values were read so far, column by column.
    fn unparsable(&self) -> Vec<ColumnReading>;

    /// The fates of the lines and fields so far. A format that states its rows and columns has none.
    fn account(&mut self) -> Option<&mut TextAccount>;

    /// Leaves out the rows at these positions of the file. No batch may have been read.
    fn drop_rows(&mut self, _deleted: RoaringTreemap) -> Result<(), Failure> {
        Err(internal("dropping deleted rows", "the file is not Parquet, ORC or Avro"))
    }

    /// The lines that were set aside since the last call, with their numbers in the whole file.
    fn take_bad_lines(&mut self) -> Result<Vec<BadLine>, DecodeFailure> {
        Ok(self.account().map(TextAccount::take_bad_lines).unwrap_or_default())
    }

    /// The decoder itself, if it is that of Parquet.
    fn as_parquet(&mut self) -> Option<&mut ParquetReader> {
        None
    }
}

/// Readers of files that name their columns and count their rows: they size their own batches.
macro_rules! decode {
    ($reader:ty $(, $more:item)?) => {
        impl Decode for $reader {
            $($more)?

            fn drop_rows(&mut self, deleted: RoaringTreemap) -> Result<(), Failure> {
                <$reader>::drop_rows(self, deleted);
                Ok(())
            }

            fn next_batch(&mut self, _: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
                <$reader>::next_batch(self)
            }

            fn rows(&self) -> Option<u64> {
                Some(<$reader>::rows(self))
            }

            fn unparsable(&self) -> Vec<ColumnReading> {
                <$reader>::unparsable(self)
            }

            fn account(&mut self) -> Option<&mut TextAccount> {
                None
            }
        }
    };
}

decode!(
    ParquetReader,
    fn as_parquet(&mut self) -> Option<&mut ParquetReader> {
        Some(self)
    }
);
decode!(OrcReader);
decode!(AvroReader);

impl Decode for TextReader {
    fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
        Ok(Self::next_batch(self, most)?)
    }

    fn rows(&self) -> Option<u64> {
        None
    }

    fn unparsable(&self) -> Vec<ColumnReading> {
        Self::unparsable(self)
    }

    fn account(&mut self) -> Option<&mut TextAccount> {
        Some(Self::account(self))
    }
}

impl Decode for PlainReader {
    fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
        Ok(Self::next_batch(self, most)?)
    }

    fn rows(&self) -> Option<u64> {
        None
    }

    fn unparsable(&self) -> Vec<ColumnReading> {
        self.tallies()
    }

    fn account(&mut self) -> Option<&mut TextAccount> {
        Some(Self::account(self))
    }
}

impl Decode for RecordReader {
    fn next_batch(&mut self, most: usize) -> Result<Option<RecordBatch>, DecodeFailure> {
        Self::next_batch(self, most)
    }

    fn rows(&self) -> Option<u64> {
        None
    }

    fn unparsable(&self) -> Vec<ColumnReading> {
        Self::unparsable(self)
    }

    fn account(&mut self) -> Option<&mut TextAccount> {
        Some(Self::account(self))
    }
}

/// The decoder of `opened`, whose columns are `columns`, in the text's order where its fields have no names.
pub(super) fn decoder(
    format: &SourceFormat,
    opened: Opened,
    file: &SourceFile,
    columns: &[SourceColumn],
    row_groups: Option<(u32, u32)>,
    batch_rows: usize,
    texts: TextForm,
) -> Result<Box<dyn Decode>, DecodeFailure> {
    let text = |opened: Opened, record: Record| -> Result<Box<dyn Decode>, DecodeFailure> {
        if let Some((first, count)) = row_groups {
            return PieceDecoder::open(opened, file, first, count, |piece| {
                Ok(PieceRows::Hive(Box::new(TextReader::of_piece(piece, columns, record)?)))
            });
        }
        let text = text::open(&opened, &file.path).map_err(TextError::Io)?;
        Ok(Box::new(TextReader::new(text, columns, record)?))
    };
    Ok(match format {
        SourceFormat::Parquet(format) => {
            Box::new(ParquetReader::open(opened, columns, format, row_groups, batch_rows, texts)?)
        }
        SourceFormat::Iceberg(format) => {
            let stored_as =
                if format.has_orc_or_avro { format_of_iceberg_file(&opened)? } else { SelfDescribing::Parquet };
            IcebergFile { opened, path: &file.path, stored_as }
                .decoder(columns, format, row_groups, batch_rows, texts)?
        }
        SourceFormat::Delta(format) => {
            Box::new(ParquetReader::open_delta(opened, &file.path, columns, format, row_groups, batch_rows, texts)?)
        }
        SourceFormat::Orc(format) => {
            Box::new(OrcReader::open(opened, columns, format, row_groups, batch_rows, texts, None)?)
        }
        SourceFormat::Avro(format) => Box::new(AvroReader::open(opened, columns, format, file.rows, batch_rows)?),
        SourceFormat::Text(format) => text(opened, Record::Delimited(format.clone()))?,
        SourceFormat::OpenCsv(format) => text(opened, Record::OpenCsv(format.clone()))?,
        SourceFormat::JsonLines(format) => text(opened, Record::JsonLines(format.clone()))?,
        SourceFormat::Plain(format) => {
            if let Some((first, count)) = row_groups {
                return PieceDecoder::open(opened, file, first, count, |piece| {
                    Ok(PieceRows::Plain(Box::new(PlainReader::of_piece(piece, columns, format)?)))
                });
            }
            let stream = plain::open(&opened, &file.path).map_err(TextError::Io)?;
            Box::new(PlainReader::new(stream, columns, format)?)
        }
        SourceFormat::Lines(format) => text(opened, Record::Lines(format.clone()))?,
        SourceFormat::Extended(format) if format.partition_columns.is_empty() => {
            decoder(&format.base, opened, file, columns, row_groups, batch_rows, texts)?
        }
        SourceFormat::Extended(format) => {
            let rows = decoder(
                &format.base,
                opened,
                file,
                &format.partition_columns,
                row_groups,
                batch_rows,
                TextForm::Plain,
            )?;
            Box::new(ConvertedPartition::new(rows, format, columns)?)
        }
        SourceFormat::Opaque(format) => {
            return Err(DecodeFailure::Unsupported(format!("only Spark reads {}", format.what)));
        }
        SourceFormat::SequenceFile(format) => {
            Box::new(RecordReader::open(&opened, Container::SequenceFile, columns, format)?)
        }
        SourceFormat::RcFile(format) => Box::new(RecordReader::open(&opened, Container::RcFile, columns, format)?),
    })
}

/// A data file or delete file of an Iceberg table.
pub(crate) struct IcebergFile<'a> {
    pub(crate) opened: Opened,
    pub(crate) path: &'a str,
    pub(crate) stored_as: SelfDescribing,
}

impl IcebergFile<'_> {
    pub(crate) fn decoder(
        self,
        columns: &[SourceColumn],
        format: &IcebergFormat,
        groups: Option<(u32, u32)>,
        batch_rows: usize,
        texts: TextForm,
    ) -> Result<Box<dyn Decode>, DecodeFailure> {
        let Self { opened, path, stored_as } = self;
        Ok(match stored_as {
            SelfDescribing::Parquet => {
                Box::new(ParquetReader::open_by_id(opened, path, columns, format, groups, batch_rows, texts)?)
            }
            SelfDescribing::Orc => {
                Box::new(OrcReader::open_by_id(opened, path, columns, format, groups, batch_rows, texts)?)
            }
            SelfDescribing::Avro => Box::new(AvroReader::open_by_id(opened, path, columns, format, batch_rows)?),
        })
    }
}

/// A partition column: one array, sliced for every batch.
struct Constant {
    column: SourceColumn,
    value: Option<String>,
    array: Option<ArrayRef>,
}

impl Constant {
    /// The value `rows` times; nothing if it is not of the column's type.
    fn repeated(&self, rows: usize, texts: TextForm) -> Option<ArrayRef> {
        let plain = |rows| constant(self.value.as_deref(), &self.column.data_type, rows);
        match texts {
            TextForm::Plain => plain(rows),
            TextForm::Dictionary => dictionaries::repeated(&plain(1)?, rows).or_else(|| plain(rows)),
        }
    }
}

/// Opens `input` of `plan` through `files`; batches have at most `batch_rows` rows.
///
/// # Errors
/// `SOURCE_CHANGED` if the file is not the planned one, `FILE_DAMAGED`, `SCHEMA_CONFLICT`, `SOURCE_UNREADABLE` (permanent);
/// `IO` (transient).
pub fn read_input(files: &Files, plan: &Plan, input: &BatchInput, batch_rows: usize) -> Result<InputReader, Failure> {
    read_input_as(files, &plan.source, input, batch_rows, TextForm::Plain)
}

/// As [`read_input`], with text columns in the form `texts`.
pub fn read_input_as(
    files: &Files,
    source: &PlanSource,
    input: &BatchInput,
    batch_rows: usize,
    texts: TextForm,
) -> Result<InputReader, Failure> {
    let dataset = &source.dataset;
    let file = &source.files.get(input.file as usize).ok_or_else(|| {
        let why = format!("the plan has {} files, the batch reads number {}", source.files.len(), input.file);
        Failure::permanent(
            Problem::new(Code::Internal, "A batch names no file of its plan", why, "Report this").of(dataset),
        )
    })?;
    let (path, places) = (place_of(&source.location, &file.path), Places::from(files.clone()));
    let opened = open(&places, &path, file, dataset)?;
    let (partitions, columns): (Vec<_>, Vec<_>) = source.columns.iter().cloned().partition(|column| column.partition);
    let columns = if source.described_by.is_table_format() {
        columns
    } else {
        with_unread_hidden(&columns, &source.reading.dropped)
    };
    let table = TableFiles { places: &places, dataset, location: &source.location, progress: &ReadProgress::default() };
    let snapshot = source.described_by.acid().filter(|snapshot| !snapshot.state.insert_only);
    let shown = snapshot.map(|snapshot| table.shown_rows(snapshot, file, input.row_groups)).transpose()?;
    // Decoders have walls of their own; what comes to its end between them is the file's doing as well.
    let mut decoder = guarded(|| match source.format_of(input.file) {
        SourceFormat::Orc(format) if shown.is_some() => {
            let reader = OrcReader::open(opened, &columns, format, input.row_groups, batch_rows, texts, shown)?;
            Ok(Box::new(reader) as Box<dyn Decode>)
        }
        format => decoder(format, opened, file, &columns, input.row_groups, batch_rows, texts),
    })
    .map_err(|failure| decode_failure(failure, &places, &path, file, dataset))?;
    if file.deleted.is_some() {
        decoder.drop_rows(deleted::positions(&table, file)?)?;
    }
    let constants = partitions.into_iter().zip(file.partition.iter().cloned().chain(std::iter::repeat(None)));
    Ok(InputReader {
        schema: source_schema(&source.columns),
        decoder,
        partitions: constants.map(|(column, value)| Constant { column, value, array: None }).collect(),
        file: file.clone(),
        path,
        places,
        dataset: dataset.clone(),
        texts,
        sizer: BatchSizer::new(batch_rows),
        columns: columns.len(),
        rows_read: 0,
        done: false,
    })
}

impl InputReader {
    /// The schema of all batches.
    #[must_use]
    pub fn schema(&self) -> SchemaRef {
        Arc::clone(&self.schema)
    }

    /// Rows that the file's footer promises for this input; absent where the format has none.
    #[must_use]
    pub fn footer_rows(&self) -> Option<u64> {
        self.decoder.rows()
    }

    /// How the values were read so far, by column of the source; those of partitions are in no file.
    #[must_use]
    pub fn unparsable(&self) -> Vec<(String, ColumnReading)> {
        let names = self.schema.fields().iter().map(|field| field.name().clone());
        names.zip(self.decoder.unparsable()).collect()
    }

    /// From now on, lines of text that cannot be parsed are no error. The caller must [take](Self::take_bad_lines) them.
    pub fn set_bad_lines_aside(&mut self) {
        if let Some(account) = self.decoder.account() {
            account.set_bad_lines_aside();
        }
    }

    /// From now on, a line is bad if its number of fields may have moved a masked value. `sample` is a new reader of the whole
    /// file, so that all pieces of a file are judged alike.
    pub fn check_fields(&mut self, mut sample: Self, check: FieldCheck) -> Result<(), Failure> {
        let Some(own) = self.decoder.account() else { return Ok(()) };
        if let Some(account) = sample.decoder.account() {
            account.set_bad_lines_aside();
            account.field_check = Some(check);
        }
        guarded(|| sample.decoder.next_batch(SAMPLE_LINES)).map_err(|why| sample.failure(why))?;
        own.field_check = sample.decoder.account().and_then(|account| account.field_check.take());
        own.field_check.iter_mut().for_each(FieldCheck::end_sample);
        Ok(())
    }

    /// The lines that were set aside since the last call.
    pub fn take_bad_lines(&mut self) -> Result<Vec<BadLine>, Failure> {
        let lines = self.decoder.take_bad_lines().map_err(|why| self.failure(why))?;
        // The survey of a file's pieces counts them as rows.
        self.rows_read += lines.len() as u64;
        Ok(lines)
    }

    /// The parts of a text file that were not read so far.
    pub fn skipped(&mut self) -> Omissions {
        self.decoder.account().map(|account| account.omissions(&self.file.path)).unwrap_or_default()
    }

    /// Holds the row groups of a Parquet file that can be carried. No batch may have been read.
    pub fn hold_groups(&mut self, holding: Holding) {
        if let Some(reader) = self.decoder.as_parquet() {
            reader.hold_groups(holding);
        }
    }

    /// The origin of the last batch, if its row group is held.
    pub fn take_held(&mut self) -> Option<HeldRows> {
        self.decoder.as_parquet()?.take_held()
    }

    /// Begins to check whether the file can be adopted. No batch may have been read.
    pub fn begin_audit(&mut self) -> Result<(), Failure> {
        guarded(|| self.decoder.as_parquet().map_or(Ok(()), ParquetReader::begin_audit))
            .map_err(|why| self.failure(why))
    }

    /// The result of that check, after the last batch. Only Parquet has one.
    pub fn end_audit(&mut self) -> Result<Option<Audited>, Failure> {
        guarded(|| self.decoder.as_parquet().map_or(Ok(None), ParquetReader::end_audit))
            .map_err(|why| self.failure(why))
    }

    fn failure(&self, why: DecodeFailure) -> Failure {
        decode_failure(why, &self.places, &self.path, &self.file, &self.dataset)
    }

    fn read(&mut self) -> Result<Option<RecordBatch>, Failure> {
        let batch = guarded(|| self.decoder.next_batch(self.sizer.rows())).map_err(|why| self.failure(why))?;
        let Some(batch) = batch else {
            verify_after_reading(&self.places, &self.path, &self.file, &self.dataset)?;
            if let Some(stated) = self.decoder.rows().filter(|stated| *stated != self.rows_read) {
                let why = format!("its metadata states {stated} rows, and {} were read", self.rows_read);
                return Err(self.failure(DecodeFailure::Damaged(why)));
            }
            if let Some(why) = self.decoder.account().and_then(|account| account.imbalance()) {
                return Err(internal(&format!("accounting for {:?}", self.file.path), why));
            }
            return Ok(None);
        };
        self.sizer.measure(&batch);
        self.rows_read += batch.num_rows() as u64;
        self.with_partitions(&batch).map(Some)
    }

    fn with_partitions(&mut self, batch: &RecordBatch) -> Result<RecordBatch, Failure> {
        let rows = batch.num_rows();
        let mut arrays = batch.columns().to_vec();
        assert_eq!(arrays.len(), self.columns);
        for partition in &mut self.partitions {
            let held = partition.array.take().filter(|array| array.len() >= rows);
            let array = match held {
                Some(array) => array,
                None => partition.repeated(rows, self.texts).ok_or_else(|| {
                    bad_partition(&partition.column, partition.value.as_deref(), &self.file, &self.dataset)
                })?,
            };
            arrays.push(array.slice(0, rows));
            partition.array = Some(array);
        }
        let batch = dictionaries::batch(&self.schema, arrays, rows);
        Ok(batch.expect("the decoder's columns and the constants have the types that the schema was made of"))
    }
}

impl Iterator for InputReader {
    type Item = Result<RecordBatch, Failure>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.done {
            return None;
        }
        let next = self.read().transpose();
        // Nothing sensible follows an error.
        self.done = !matches!(next, Some(Ok(_)));
        next
    }
}

#[cfg(test)]
pub(crate) mod tests;
