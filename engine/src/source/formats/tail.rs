//! What one file's footer or header says: rows, columns, writer.

use std::sync::Arc;

use crate::source::schema::avro_schema;
use crate::source::schema::calendar::WriterCalendar;
use crate::source::schema::file_schema::FileSchema;

/// Most schemas that are looked through for each file.
pub(crate) const MAX_SHARED_SCHEMAS: usize = 64;

/// What one file tells.
#[derive(Debug, Clone)]
pub(crate) struct Tail {
    /// Rows of the file.
    pub(crate) rows: u64,
    /// Rows of each part that can be read by itself; empty where the format has none.
    pub(crate) row_groups: Vec<u64>,
    /// Columns.
    pub(crate) schema: Arc<FileSchema>,
    /// The writer's calendar and zone.
    pub(crate) calendar: WriterCalendar,
    /// The schema of an Avro file.
    pub(crate) avro: Option<Arc<avro_schema::Type>>,
}

impl Tail {
    /// A file of these parts.
    pub(crate) fn of_groups(row_groups: Vec<u64>, schema: Arc<FileSchema>, calendar: WriterCalendar) -> Self {
        let rows = row_groups.iter().fold(0_u64, |sum, rows| sum.saturating_add(*rows));
        Self { rows, row_groups, schema, calendar, avro: None }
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
