//! The actions of a Delta log that decide a table's rows, read one at a time from commits and checkpoints.

use std::collections::BTreeMap;
use std::io::BufReader;

use arrow::array::{Array, AsArray, StructArray};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderOptions, ParquetRecordBatchReaderBuilder};
use serde::Deserialize;
use serde_json::Value;
use skein_engine_formats::schema::decoding::{DecodeFailure, damaged, guarded};
use skein_engine_formats::watched::Watched;
use skein_engine_storage::files::Opened;

use super::vector::VectorDescriptor;

const BUFFER_BYTES: usize = 256 << 10;

pub(super) type StringMap = BTreeMap<String, Option<String>>;

/// A line of a commit, or a row of a checkpoint. The protocol tells readers to ignore other actions and fields.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LogAction {
    pub(super) add: Option<AddAction>,
    pub(super) remove: Option<FileReference>,
    pub(super) sidecar: Option<FileReference>,
    pub(super) meta_data: Option<MetadataAction>,
    pub(super) protocol: Option<ProtocolAction>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct AddAction {
    pub(super) path: String,
    pub(super) size: u64,
    pub(super) partition_values: Option<StringMap>,
    pub(super) deletion_vector: Option<Box<VectorDescriptor>>,
    /// JSON in a string.
    stats: Option<Value>,
    /// The same as a struct, in checkpoints.
    #[serde(rename = "stats_parsed")]
    stats_parsed: Option<Value>,
}

impl AddAction {
    /// The rows of the file, deleted ones included. Statistics are optional, so malformed ones count as absent.
    pub(super) fn stated_rows(&self) -> Option<u64> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Statistics {
            num_records: u64,
        }
        let of_string = || serde_json::from_str::<Statistics>(self.stats.as_ref()?.as_str()?).ok();
        let of_struct = self.stats_parsed.as_ref().and_then(|parsed| parsed["numRecords"].as_u64());
        of_struct.or_else(|| of_string().map(|statistics| statistics.num_records))
    }
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct FileReference {
    pub(super) path: String,
    pub(super) deletion_vector: Option<Box<VectorDescriptor>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MetadataAction {
    pub(super) id: String,
    pub(super) description: Option<String>,
    pub(super) schema_string: Option<String>,
    pub(super) partition_columns: Vec<String>,
    pub(super) configuration: Option<StringMap>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ProtocolAction {
    pub(super) min_reader_version: u32,
    pub(super) reader_features: Option<Vec<String>>,
    pub(super) writer_features: Option<Vec<String>>,
}

/// How much of a log is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogDetail {
    Definition,
    Files,
    /// Also the number of rows of each file.
    Counts,
    /// Also the files that were removed.
    History,
}

impl LogDetail {
    /// Whether a checkpoint's column is needed. Statistics, which are most of its bytes, are needed only for their counts.
    fn needs(self, column: &[String]) -> bool {
        let [action, field, ..] = column else { return false };
        match (action.as_str(), field.as_str()) {
            ("metaData" | "protocol", _) => true,
            ("add" | "sidecar", "path" | "size" | "partitionValues" | "deletionVector") => self != Self::Definition,
            ("add", "stats") => self == Self::Counts,
            ("add", "stats_parsed") => self == Self::Counts && column.get(2).is_some_and(|name| name == "numRecords"),
            ("remove", "path") => self == Self::History,
            _ => false,
        }
    }
}

/// Takes an action; an error says why it is invalid.
pub(super) type ActionVisitor<'a> = dyn FnMut(LogAction) -> Result<(), String> + 'a;

pub(super) fn read_json(file: &Opened, visit: &mut ActionVisitor<'_>) -> Result<(), DecodeFailure> {
    let reader = BufReader::with_capacity(BUFFER_BYTES, file.from(0));
    let mut actions = serde_json::Deserializer::from_reader(reader).into_iter::<LogAction>().peekable();
    if actions.peek().is_none() {
        return Err(damaged("it is empty"));
    }
    actions.try_for_each(|action| match action {
        Ok(action) => visit(action).map_err(damaged),
        Err(error) if error.is_io() => Err(DecodeFailure::Io(error.into())),
        Err(error) => Err(damaged(error)),
    })
}

pub(super) fn read_parquet(
    file: Opened,
    detail: LogDetail,
    visit: &mut ActionVisitor<'_>,
) -> Result<(), DecodeFailure> {
    let watched = Watched::new(file);
    let read = guarded(|| {
        let options = ArrowReaderOptions::new().with_skip_arrow_metadata(true);
        let builder = ParquetRecordBatchReaderBuilder::try_new_with_options(watched.clone(), options)?;
        let schema = builder.parquet_schema();
        let needed = (0..schema.num_columns()).filter(|leaf| detail.needs(schema.column(*leaf).path().parts()));
        let mask = ProjectionMask::leaves(schema, needed);
        watched.file().will_decode(builder.metadata().row_groups(), &mask);
        for batch in builder.with_projection(mask).build()? {
            let rows = StructArray::from(batch.map_err(damaged)?);
            for row in 0..rows.len() {
                visit(serde_json::from_value(json_of(&rows, row)).map_err(damaged)?).map_err(damaged)?;
            }
        }
        Ok::<_, DecodeFailure>(())
    });
    read.map_err(|failure| watched.cause_of(failure))
}

/// A value of a checkpoint as a commit would have it.
fn json_of(array: &dyn Array, row: usize) -> Value {
    match array.data_type() {
        _ if array.is_null(row) => Value::Null,
        DataType::Null => Value::Null,
        DataType::Utf8 => array.as_string::<i32>().value(row).into(),
        DataType::Int32 => array.as_primitive::<Int32Type>().value(row).into(),
        DataType::Int64 => array.as_primitive::<Int64Type>().value(row).into(),
        DataType::List(_) => {
            let items = array.as_list::<i32>().value(row);
            (0..items.len()).map(|item| json_of(&items, item)).collect()
        }
        DataType::Map(..) if *array.as_map().key_type() == DataType::Utf8 => {
            let entries = array.as_map().value(row);
            let keys = entries.column(0).as_string::<i32>();
            (0..entries.len()).map(|entry| (keys.value(entry), json_of(entries.column(1), entry))).collect()
        }
        DataType::Struct(fields) => {
            let columns = fields.iter().zip(array.as_struct().columns());
            columns.map(|(field, column)| (field.name(), json_of(column, row))).collect()
        }
        // No field that we read is a boolean, so one of an unexpected type fails to parse.
        _ => Value::Bool(false),
    }
}
