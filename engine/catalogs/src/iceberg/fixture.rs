//! Staged files for tests, filled with values that differ from row to row.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Date32Array, Decimal128Array, Float32Array, Float64Array, Int32Array,
    Int64Array, ListArray, MapArray, RecordBatch, StringArray, StructArray, TimestampMicrosecondArray,
};
use arrow::buffer::{NullBuffer, OffsetBuffer};
use arrow::compute::take_record_batch;
use arrow::datatypes::{DataType as ArrowType, Field};
use parquet::arrow::ArrowWriter;
use parquet::basic::{Compression, ZstdLevel};
use parquet::file::properties::WriterProperties;
use skein_engine_rows::encode::nan_entry;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{StagedFile, StagedKind};
use skein_model::ids::{Attempt, BatchId, BatchNo, Epoch, Run, StageNo};
use skein_model::plan::Plan;

use super::names::{Handout, staged_path};
use super::partition::Partitioner;
use super::schema::writer_schema;
pub(crate) use skein_engine_testing::{all_types, field, order, plan, stage_request, target};

/// `rows` rows for the plan's target, from the `seed`-th on; every fifth value is null.
pub(crate) fn rows(plan: &Plan, seed: i64, rows: i64) -> RecordBatch {
    let schema = writer_schema(&plan.target);
    let numbers: Vec<Option<i64>> = (seed..seed + rows).map(|n| (n % 5 != 3).then_some(n)).collect();
    let columns = schema.fields().iter().map(|field| column(field, &numbers)).collect();
    RecordBatch::try_new(schema.clone(), columns).unwrap()
}

fn column(field: &Field, numbers: &[Option<i64>]) -> ArrayRef {
    let values = || numbers.iter().copied();
    let wide = || values().map(|n| n.map(|n| i128::from(n) * 1_000_000_007 - 5_000_000));
    let text = |n: i64| format!("{} is a text of more than sixteen letters", n * 7 % 13);
    match field.data_type() {
        ArrowType::Boolean => Arc::new(values().map(|n| n.map(|n| n % 2 == 0)).collect::<BooleanArray>()),
        ArrowType::Int32 => Arc::new(values().map(|n| n.map(|n| (n - 10) as i32)).collect::<Int32Array>()),
        ArrowType::Int64 => Arc::new(values().map(|n| n.map(|n| n * 1_000_000_007 - 10)).collect::<Int64Array>()),
        ArrowType::Float32 => Arc::new(values().map(|n| n.map(|n| n as f32 / 8.0)).collect::<Float32Array>()),
        ArrowType::Float64 => Arc::new(
            values()
                .map(|n| n.map(|n| if n % 7 == 6 { f64::NAN } else { -(n as f64) / 3.0 }))
                .collect::<Float64Array>(),
        ),
        ArrowType::Decimal128(precision, scale) => {
            let limit = 10_i128.pow(u32::from(*precision));
            let array = wide().map(|n| n.map(|n| n % limit)).collect::<Decimal128Array>();
            Arc::new(array.with_precision_and_scale(*precision, *scale).unwrap())
        }
        ArrowType::Utf8 => Arc::new(values().map(|n| n.map(text)).collect::<StringArray>()),
        ArrowType::Binary => Arc::new(values().map(|n| n.map(|n| vec![n as u8; 20])).collect::<BinaryArray>()),
        ArrowType::Date32 => Arc::new(values().map(|n| n.map(|n| (n * 17 - 40) as i32)).collect::<Date32Array>()),
        ArrowType::Timestamp(_, zone) => {
            let array =
                values().map(|n| n.map(|n| n * 43_200_000_000 - 86_400_500_000)).collect::<TimestampMicrosecondArray>();
            Arc::new(array.with_timezone_opt(zone.clone()))
        }
        ArrowType::List(element) => {
            let lengths = numbers.iter().map(|n| n.map_or(0, |n| (n % 3) as usize));
            let offsets = OffsetBuffer::from_lengths(lengths);
            let within: Vec<Option<i64>> =
                (0..i64::from(*offsets.last().unwrap())).map(|n| (n % 4 != 1).then_some(n)).collect();
            Arc::new(ListArray::new(element.clone(), offsets, column(element, &within), nulls(numbers)))
        }
        ArrowType::Map(entries, _) => {
            let offsets = OffsetBuffer::from_lengths(numbers.iter().map(|n| n.map_or(0, |n| (n % 3) as usize)));
            let keys: Vec<Option<i64>> = (0..i64::from(*offsets.last().unwrap())).map(Some).collect();
            let ArrowType::Struct(parts) = entries.data_type() else { panic!("a map's entries") };
            let columns = parts.iter().map(|part| column(part, &keys)).collect();
            Arc::new(MapArray::new(
                entries.clone(),
                offsets,
                StructArray::new(parts.clone(), columns, None),
                nulls(numbers),
                false,
            ))
        }
        ArrowType::Struct(parts) => {
            let columns = parts.iter().map(|part| column(part, numbers)).collect();
            Arc::new(StructArray::new(parts.clone(), columns, nulls(numbers)))
        }
        other => panic!("no values of {other}"),
    }
}

fn nulls(numbers: &[Option<i64>]) -> Option<NullBuffer> {
    Some(numbers.iter().map(Option::is_some).collect())
}

/// The path of a file of this machine.
pub(crate) fn path(location: &str) -> std::path::PathBuf {
    skein_engine_storage::files::path_of(location).unwrap()
}

/// Files of this machine.
pub(crate) fn files() -> Files {
    Files::new(std::sync::Arc::default())
}

/// Writes `batch` as staged files, one for each partition, as the batch writer does.
pub(crate) fn write(files: &Files, plan: &Plan, batch_no: u32, batch: &RecordBatch) -> Vec<StagedFile> {
    let batch_id = BatchId { stage: StageNo(0), batch: BatchNo(batch_no) };
    let handout = Handout { epoch: Epoch(1), batch: batch_id, attempt: Attempt(1) };
    let parts = match Partitioner::of(&plan.target).unwrap() {
        None => vec![(Vec::new(), batch.clone())],
        Some(partitioner) => {
            let split = partitioner.split(batch).unwrap();
            split.into_iter().map(|part| (part.partition, take_record_batch(batch, &part.rows).unwrap())).collect()
        }
    };
    let written = parts.into_iter().enumerate().map(|(number, (partition, rows))| {
        let path = staged_path(&plan.target.location, plan.migration, Run(1), handout, number as u32).unwrap();
        let properties = WriterProperties::builder().set_compression(Compression::ZSTD(ZstdLevel::try_new(3).unwrap()));
        let writer = files.create_new(&path).unwrap();
        let properties = properties.set_max_row_group_row_count(Some(64)).build();
        let mut writer = ArrowWriter::try_new(writer, rows.schema(), Some(properties)).unwrap();
        writer.write(&rows).unwrap();
        if let Some(counts) = nan_entry(&rows).unwrap() {
            writer.append_key_value_metadata(counts);
        }
        let (bytes, content) = writer.into_inner().unwrap().finish().unwrap();
        let rows = rows.num_rows() as u64;
        StagedFile {
            location: path,
            kind: StagedKind::Data,
            rows,
            bytes,
            content,
            partition,
            adopted: None,
            layout: None,
            proven: None,
        }
    });
    written.collect()
}
