//! What one file's footer or header says: rows, columns, writer.

use std::sync::Arc;

use arrow::datatypes::TimeUnit;
use parquet::schema::types::SchemaDescPtr;
use skein_model::omission::Omission;

use crate::schema::avro_schema;
use crate::schema::calendar::WriterCalendar;
use crate::schema::decoding::DecodeFailure;
use crate::schema::file_schema::FileSchema;

/// Most schemas that are looked through for each file.
pub(crate) const MAX_SHARED_SCHEMAS: usize = 64;
/// Why a file does not fit the place where it lies.
pub(super) const UNEXPECTED_EVENTS: &str = "its rows are changes of a transactional table";
pub(super) const MISSING_EVENTS: &str = "it has plain rows where the events of a transactional table are expected";

/// What one file tells.
#[derive(Debug, Clone)]
pub struct Tail {
    /// The number of files that it stands for. The others are [like](Tail::is_like) this one.
    pub files: usize,
    /// Rows of the file.
    pub rows: u64,
    /// Rows of each part that can be read by itself; empty where the format has none.
    pub row_groups: Vec<u64>,
    /// Columns.
    pub schema: Arc<FileSchema>,
    /// The writer's calendar and zone.
    pub calendar: WriterCalendar,
    /// The schema of an Avro file.
    pub avro: Option<Arc<avro_schema::Type>>,
    /// Whether it holds the events of a transactional table; the columns are those of their rows then.
    pub events: bool,
    /// Why no Iceberg table can have this Parquet file, whatever its columns are.
    pub unadoptable: Option<&'static str>,
    /// The columns with integers that Arrow's writer meant as durations, and their units.
    pub durations: Vec<(String, TimeUnit)>,
    /// The columns with times of day that are negative, or 24:00:00 or later.
    pub long_times: Vec<String>,
    /// The other columns and types that the file declares and that reading does not keep.
    pub omissions: Vec<Omission>,
    /// The column chunks of all files that it stands for.
    pub chunks: ChunkBytes,
}

/// The compressed bytes of the column chunks of Parquet files with the same columns.
#[derive(Debug, Clone, Default)]
pub struct ChunkBytes {
    /// The columns as they are stored. Absent for other formats.
    pub stored: Option<SchemaDescPtr>,
    /// All chunks together.
    pub all: u64,
    /// By top-level column, the chunks whose codec and encodings allow carrying them. Later columns have none.
    pub carriable: Vec<u64>,
}

impl ChunkBytes {
    /// Adds carriable bytes of one column.
    pub(crate) fn add_carriable(&mut self, column: usize, bytes: u64) {
        self.carriable.resize(self.carriable.len().max(column + 1), 0);
        self.carriable[column] = self.carriable[column].saturating_add(bytes);
    }

    /// Adds the chunks of further files.
    pub fn merge(&mut self, other: Self) {
        self.stored = self.stored.take().or(other.stored);
        self.all = self.all.saturating_add(other.all);
        for (column, bytes) in other.carriable.into_iter().enumerate() {
            self.add_carriable(column, bytes);
        }
    }
}

impl Tail {
    /// A file of these parts.
    pub fn of_groups(row_groups: Vec<u64>, schema: Arc<FileSchema>, calendar: WriterCalendar) -> Self {
        let rows = row_groups.iter().fold(0_u64, |sum, rows| sum.saturating_add(*rows));
        Self {
            files: 1,
            rows,
            row_groups,
            schema,
            calendar,
            avro: None,
            events: false,
            unadoptable: None,
            durations: Vec::new(),
            long_times: Vec::new(),
            omissions: Vec::new(),
            chunks: ChunkBytes::default(),
        }
    }

    /// Whether the two differ only in how many rows and bytes they have, and both or neither are empty.
    pub fn is_like(&self, other: &Self) -> bool {
        let Self {
            files: _,
            rows,
            row_groups: _,
            schema,
            calendar,
            avro,
            events,
            unadoptable,
            durations,
            long_times,
            omissions,
            chunks: _,
        } = self;
        (*rows == 0) == (other.rows == 0)
            && (calendar, events, unadoptable) == (&other.calendar, &other.events, &other.unadoptable)
            && (durations, long_times, omissions) == (&other.durations, &other.long_times, &other.omissions)
            && (Arc::ptr_eq(schema, &other.schema) || *schema == other.schema)
            && *avro == other.avro
    }

    /// The same, if the file holds `events` exactly where they are expected. Hive writes empty buckets as plain files.
    pub fn expecting(self, events: bool) -> Result<Self, DecodeFailure> {
        match (self.events, events) {
            (true, false) => Err(DecodeFailure::unsupported(UNEXPECTED_EVENTS)),
            (false, true) if self.rows > 0 => Err(DecodeFailure::unsupported(MISSING_EVENTS)),
            _ => Ok(self),
        }
    }
}

/// Schemas that were met: most files of a table have the same, which is then held in memory once.
#[derive(Debug, Default)]
pub(crate) struct Shapes(Vec<Arc<FileSchema>>);

impl Shapes {
    /// The known schema that equals `schema`, or this one.
    pub(crate) fn shared(&mut self, schema: FileSchema) -> Arc<FileSchema> {
        if let Some(known) = self.0.iter().rev().find(|known| ***known == schema) {
            return Arc::clone(known);
        }
        let schema = Arc::new(schema);
        if self.0.len() < MAX_SHARED_SCHEMAS {
            self.0.push(Arc::clone(&schema));
        }
        schema
    }
}
