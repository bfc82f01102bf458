//! Footers: rows, columns and writers of Parquet files.
//!
//! In: paths. Out: [`Tail`]s. Holds nothing of the files' data.

use std::io;
use std::sync::Arc;

use parquet::basic::Compression;
use parquet::errors::ParquetError;
use parquet::file::metadata::{
    FileMetaData, ParquetMetaData, ParquetMetaDataOptions, ParquetMetaDataReader, ParquetStatisticsPolicy,
};
use parquet::schema::types::{SchemaDescPtr, SchemaDescriptor};
use skein_engine_storage::files::Opened;

use super::declared::Declared;
use super::schema::{has_unwrapped_maps, with_wrapped_maps};
use super::{intact, joined, long_times, old_schema, portable};
use crate::schema::calendar::{REFORM_DAY, WriterCalendar};
use crate::schema::decoding::{DecodeFailure, conflict, damaged, guarded};
use crate::schema::file_schema::FileSchema;
use crate::tail::{ChunkBytes, MAX_SHARED_SCHEMAS, Tail};

impl From<ParquetError> for DecodeFailure {
    fn from(error: ParquetError) -> Self {
        match error {
            ParquetError::External(inner) => match inner.downcast::<io::Error>() {
                Ok(error) => Self::Io(*error),
                Err(inner) => Self::Damaged(inner.to_string()),
            },
            ParquetError::NYI(what) => Self::Unsupported(what),
            other => Self::Damaged(other.to_string()),
        }
    }
}

/// Schemas that were met, with what they became: most files of a table have the same.
#[derive(Default)]
pub struct Shapes(Vec<(SchemaDescPtr, Arc<FileSchema>)>);

impl Shapes {
    fn shared(&mut self, schema: SchemaDescPtr) -> Result<(SchemaDescPtr, Arc<FileSchema>), DecodeFailure> {
        if let Some(known) = self.0.iter().rev().find(|(known, _)| known.root_schema() == schema.root_schema()) {
            return Ok(known.clone());
        }
        let columns = guarded(|| FileSchema::of(&schema)).map(|columns| columns.with_marks(&schema));
        let columns = Arc::new(columns.map_err(conflict)?);
        if self.0.len() < MAX_SHARED_SCHEMAS {
            self.0.push((Arc::clone(&schema), Arc::clone(&columns)));
        }
        Ok((schema, columns))
    }
}

/// What a file's footer tells.
pub fn tail(file: Opened, shapes: &mut Shapes) -> Result<Tail, DecodeFailure> {
    let metadata = guarded(|| load(&file))?;
    joined::refuse(&file, &metadata)?;
    if metadata
        .row_groups()
        .iter()
        .flat_map(|group| group.columns())
        .any(|chunk| chunk.compression() == Compression::LZO)
    {
        return Err(DecodeFailure::unsupported("it is compressed with LZO"));
    }
    let groups = metadata.row_groups().iter().map(|group| u64::try_from(group.num_rows()));
    let row_groups: Vec<u64> =
        groups.collect::<Result<_, _>>().map_err(|_| damaged("a row group has a negative number of rows"))?;
    let about = metadata.file_metadata();
    let (stored, schema) = shapes.shared(about.schema_descr_ptr())?;
    let calendar = WriterCalendar::of_footer(about);
    let unadoptable = match portable::obstacle(&metadata, &schema.fields) {
        None => guarded(|| julian_days(&file, &metadata, &calendar))?,
        obstacle => obstacle,
    };
    let Declared { omissions, durations } = Declared::of(about);
    let long_times = guarded(|| long_times::columns(&file, &metadata))?;
    let chunks = chunk_bytes(&metadata, stored);
    Ok(Tail { unadoptable, durations, long_times, omissions, chunks, ..Tail::of_groups(row_groups, schema, calendar) })
}

fn chunk_bytes(metadata: &ParquetMetaData, stored: SchemaDescPtr) -> ChunkBytes {
    let mut found = ChunkBytes::default();
    for (leaf, chunk) in metadata.row_groups().iter().flat_map(|group| group.columns().iter().enumerate()) {
        let bytes = u64::try_from(chunk.compressed_size()).unwrap_or(0);
        found.all = found.all.saturating_add(bytes);
        if portable::may_be_carried(chunk) {
            found.add_carriable(stored.get_column_root_idx(leaf), bytes);
        }
    }
    ChunkBytes { stored: Some(stored), ..found }
}

fn julian_days(
    file: &Opened,
    metadata: &ParquetMetaData,
    calendar: &WriterCalendar,
) -> Result<Option<&'static str>, ParquetError> {
    use parquet::basic::ConvertedType;
    use parquet::file::statistics::Statistics;
    let chunks = || metadata.row_groups().iter().flat_map(|group| group.columns());
    if !calendar.julian_dates || !chunks().any(|chunk| chunk.column_descr().converted_type() == ConvertedType::DATE) {
        return Ok(None);
    }
    // Only here are the statistics needed.
    let footer = parse(file, ParquetMetaDataOptions::new())?;
    let mut dates = footer
        .row_groups()
        .iter()
        .flat_map(|group| group.columns())
        .filter(|chunk| chunk.column_descr().converted_type() == ConvertedType::DATE);
    let is_old = dates.any(|chunk| matches!(chunk.statistics(), Some(Statistics::Int32(days)) if days.min_opt().is_some_and(|day| *day < REFORM_DAY)));
    Ok(is_old.then_some("a file counts days before 1582 in the Julian calendar"))
}

/// A file's footer, also if it is that of an older writer.
pub(super) fn parse(file: &Opened, options: ParquetMetaDataOptions) -> Result<ParquetMetaData, ParquetError> {
    let read = |options| ParquetMetaDataReader::new().with_metadata_options(Some(options)).parse_and_finish(file);
    match read(options.clone()) {
        Err(error) if !matches!(error, ParquetError::External(_)) => {
            let schema = intact::footer(file).and_then(|footer| old_schema::repaired(&footer));
            read(options.with_schema(schema.ok_or(error)?))
        }
        outcome => outcome,
    }
}

/// A file's metadata, without the bounds of its values. The encodings of its pages tell which columns can keep their dictionary.
pub(super) fn load(file: &Opened) -> Result<Arc<ParquetMetaData>, ParquetError> {
    let options = ParquetMetaDataOptions::new()
        .with_column_stats_policy(ParquetStatisticsPolicy::SkipAll)
        .with_encoding_stats_policy(ParquetStatisticsPolicy::KeepAll);
    let metadata = match parse(file, options) {
        Err(error) if !matches!(error, ParquetError::External(_)) && intact::has_whole_footer(file) => {
            return Err(ParquetError::NYI(format!(
                "its footer is complete, but has a value that Skein does not know, from an unusual writer or a changed byte ({error})"
            )));
        }
        outcome => outcome?,
    };
    let about = metadata.file_metadata();
    // Some writers leave the file's total at zero. Hive goes by the row groups, and the decoder would read nothing.
    let is_counted = about.num_rows() == rows(&metadata);
    if !is_counted && about.num_rows() != 0 {
        let why = format!("its footer states {} rows, and its row groups have {}", about.num_rows(), rows(&metadata));
        return Err(ParquetError::General(why));
    }
    let root = about.schema_descr().root_schema_ptr();
    if has_unwrapped_maps(&root) {
        return Ok(Arc::new(with_schema(&metadata, Arc::new(SchemaDescriptor::new(with_wrapped_maps(&root)?)))));
    }
    Ok(Arc::new(if is_counted { metadata } else { with_schema(&metadata, about.schema_descr_ptr()) }))
}

fn rows(metadata: &ParquetMetaData) -> i64 {
    metadata.row_groups().iter().fold(0, |sum, group| sum.saturating_add(group.num_rows()))
}

/// The metadata with a schema of the same layout, and with the row groups' total of rows.
pub(super) fn with_schema(metadata: &ParquetMetaData, schema: SchemaDescPtr) -> ParquetMetaData {
    let about = metadata.file_metadata();
    let (writer, keys) = (about.created_by().map(str::to_owned), about.key_value_metadata().cloned());
    ParquetMetaData::new(
        FileMetaData::new(about.version(), rows(metadata), writer, keys, schema, None),
        metadata.row_groups().to_vec(),
    )
}
