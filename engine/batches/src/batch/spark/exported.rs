//! Reads Spark's export in the place of a source file, and fails at its end unless it has Spark's checksums of the source.

use arrow::array::RecordBatch;
use arrow::compute::cast;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use parquet::arrow::arrow_reader::ParquetRecordBatchReader;
use skein_engine_formats::schema::stray_bytes::decoded_column;
use skein_engine_rows::checksum::SparkHasher;
use skein_engine_rows::types::source_schema;
use skein_engine_storage::files::Opened;
use skein_model::data_plane::Failure;
use skein_model::evidence::{ColumnReading, SparkSum};
use skein_model::loss::LossKind;
use skein_model::omission::{Omission, Omissions};
use skein_model::plan::PlanSource;
use skein_model::problem::{Code, Problem};
use skein_model::round::partition_name;

use super::gaps::count_after_gaps;
use super::{folder, open, unreadable};
use crate::batch::failures::OrRefused;
use crate::batch::work::Work;
use crate::spark::ExportRecord;

pub(crate) struct ExportReader<'a> {
    work: &'a Work<'a>,
    file: u32,
    schema: SchemaRef,
    /// The same with bytes for strings, as Spark has hashed the rows.
    hashed_schema: SchemaRef,
    readings: Vec<ColumnReading>,
    /// For each column, the timestamps that Spark may have moved.
    after_gaps: Vec<u64>,
    record: ExportRecord,
    unread: std::vec::IntoIter<String>,
    open: Option<(String, Opened, ParquetRecordBatchReader)>,
    rows: u64,
    /// In the order of the record's sums.
    sums: Vec<(SparkHasher, SparkSum)>,
}

impl<'a> ExportReader<'a> {
    pub(crate) fn new(work: &'a Work<'a>, table: &PlanSource, file: u32) -> Result<Self, Failure> {
        let record = ExportRecord::load(&folder(work)?, work.request, file)?;
        let schema = source_schema(&table.columns);
        let mut hashed = table.columns.clone();
        hashed.iter_mut().for_each(|column| column.data_type = column.data_type.with_strings_as_bytes());
        let hashed_schema = source_schema(&hashed);
        let readings = vec![ColumnReading::default(); hashed.len()];
        let all: Vec<usize> = (0..table.columns.len()).collect();
        let mut sums = Vec::new();
        for columns in std::iter::once(&all[..]).chain(all.chunks(1)) {
            let hasher = SparkHasher::new(&hashed_schema, columns).or_refused(work)?;
            sums.push((hasher, SparkSum::default()));
        }
        let unread = record.data_files.clone().into_iter();
        let after_gaps = vec![0; hashed.len()];
        Ok(Self { work, file, schema, hashed_schema, readings, after_gaps, record, unread, open: None, rows: 0, sums })
    }

    pub(crate) fn next_batch(&mut self) -> Result<Option<RecordBatch>, Failure> {
        loop {
            if let Some((location, opened, reader)) = &mut self.open
                && let Some(stored) = reader.next()
            {
                let rows = stored.and_then(|stored| as_source(&self.hashed_schema, &stored));
                let rows = rows.map_err(|error| opened.explain(unreadable(location, &error)))?;
                self.rows += rows.num_rows() as u64;
                for (hasher, sum) in &mut self.sums {
                    hasher.add(&rows, sum).or_refused(self.work)?;
                }
                if let Some(zone) = self.record.zone.as_ref().filter(|zone| !zone.is_utc()) {
                    for (count, values) in self.after_gaps.iter_mut().zip(rows.columns()) {
                        *count += count_after_gaps(values, zone);
                    }
                }
                let rows = decoded(&self.schema, &rows, &mut self.readings);
                return rows.map(Some).map_err(|error| unreadable(location, &error));
            }
            let Some(location) = self.unread.next() else {
                return self.difference().map_or(Ok(None), |why| Err(self.failure(why)));
            };
            let (opened, builder) = open(self.work, &location)?;
            let reader = builder.build().map_err(|error| unreadable(&location, &error))?;
            self.open = Some((location, opened, reader));
        }
    }

    /// The losses that Spark's reader may have caused, and that its checksums cannot show. The export must have been read.
    pub(crate) fn omissions(&self) -> Omissions {
        let mut omissions = Omissions::default();
        let file = self.work.plan().source.files.at(self.file as usize);
        // A file can have bytes and no rows, so this is no refusal.
        if self.rows == 0 && file.bytes > 0 {
            let what = "partitions that have files, and in which Spark shows no rows";
            omissions.add(Omission::skipped_text(None, what, 1).losing(LossKind::SkippedText).in_file(&file.path));
        }
        for (field, count) in self.schema.fields().iter().zip(&self.after_gaps).filter(|(_, count)| **count > 0) {
            let how = "just after a daylight saving gap in the zone of Spark's JVM, and may have been moved there from the gap";
            omissions.add(Omission::changed_values(field.name(), how, *count));
        }
        omissions
    }

    /// How the values of each column were read.
    pub(crate) fn into_readings(self) -> Vec<(String, ColumnReading)> {
        self.schema.fields().iter().map(|field| field.name().clone()).zip(self.readings).collect()
    }

    fn difference(&self) -> Option<String> {
        if self.rows != self.record.rows {
            return Some(format!("it has {} rows, and Spark counts {} in the source", self.rows, self.record.rows));
        }
        let differs = |at: usize| self.record.sums.get(at).copied().unwrap_or_default() != self.sums[at].1.sum;
        if let Some((_, field)) = (1..).zip(self.schema.fields()).find(|(at, _)| differs(*at)) {
            return Some(format!("column {} has another checksum than Spark computes over the source", field.name()));
        }
        differs(0).then(|| "each column has the source's values, but not in the same rows".to_owned())
    }

    fn failure(&self, why: String) -> Failure {
        let source = &self.work.plan().source;
        let partition = partition_name(&source.columns, source.files.partition_at(self.file as usize));
        let next = "None of these rows is published. Check that Spark shows the same rows each time, then retry";
        let problem = Problem::new(Code::Difference, format!("Spark's export of {partition}"), why, next);
        Failure::permanent(problem.of(&source.dataset))
    }
}

/// The rows are hashed after this, so a value that a cast would lose is a difference.
fn as_source(schema: &SchemaRef, stored: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let columns = stored.columns().iter().zip(schema.fields()).map(|(column, field)| cast(column, field.data_type()));
    RecordBatch::try_new(schema.clone(), columns.collect::<Result<_, _>>()?)
}

fn decoded(schema: &SchemaRef, rows: &RecordBatch, readings: &mut [ColumnReading]) -> Result<RecordBatch, ArrowError> {
    let columns = rows.columns().iter().zip(schema.fields()).zip(readings);
    let columns = columns.map(|((column, field), reading)| decoded_column(column, field.data_type(), reading));
    RecordBatch::try_new(schema.clone(), columns.collect::<Result<_, _>>()?)
}
