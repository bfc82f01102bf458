//! Writes the rows that break a rule into data files of the table of rejects, and reads them back.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, StringArray, StructArray, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType as ArrowType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use skein_engine_rows::checksum::RowHasher;
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::{OrFailure, OrInternal};
use skein_model::data_plane::{Failure, StagedFile};
use skein_model::evidence::RuleCheck;
use skein_model::plan::PlanTarget;
use skein_model::round::{FileShare, Partition};
use skein_model::sums::{REJECTS, RowSum};
use skein_model::types::NameIndex;

use super::read_back::Reading;
use super::rows::Rejected;
use super::sink::Sink;
use crate::batch::failures::OrRefused;
use crate::batch::work::Work;

pub(super) struct RejectsWriter<'a> {
    work: &'a Work<'a>,
    target: &'a PlanTarget,
    schema: SchemaRef,
    sink: Sink<'a>,
    hasher: RowHasher,
    expected: RowSum,
    /// The source partition of each closed file, and that of the open one. No file mixes them.
    closed: Vec<&'a Partition>,
    open: Option<&'a Partition>,
}

impl<'a> RejectsWriter<'a> {
    /// None if the plan has no table of rejects.
    pub(super) fn of(work: &'a Work<'a>) -> Result<Option<Self>, Failure> {
        let Some(target) = work.plan().rejects.as_ref().map(|rejects| &rejects.target) else { return Ok(None) };
        let fields: Vec<Field> =
            target.columns.iter().map(|one| Field::new(&one.name, arrow_type(&one.data_type), true)).collect();
        let (all, schema) = ((0..fields.len()).collect::<Vec<_>>(), Arc::new(Schema::new(fields)));
        let hasher = RowHasher::new(&schema, &all).or_refused(work)?;
        let sink = Sink::new(work, target)?;
        Ok(Some(Self {
            work,
            target,
            schema,
            sink,
            hasher,
            expected: RowSum::default(),
            closed: Vec::new(),
            open: None,
        }))
    }

    pub(super) fn write(&mut self, rejected: &Rejected) -> Result<(), Failure> {
        let partition = self.work.plan().source.files.partition_at(rejected.file as usize);
        if let Some(ended) = self.open.replace(partition).filter(|open| *open != partition) {
            self.closed.resize(self.sink.close_all()?, ended);
        }
        let batch = self.batch(rejected).or_internal("writing rejected rows")?;
        self.hasher.add(&batch, &mut self.expected).or_refused(self.work)?;
        self.sink.write(&batch)
    }

    fn batch(&self, rejected: &Rejected) -> Result<RecordBatch, ArrowError> {
        let plan = self.work.plan();
        let path = plan.source.files.get(rejected.file as usize).map(|file| file.path);
        let mut columns: Vec<ArrayRef> = vec![
            Arc::new(StringArray::from(vec![path.as_deref(); rejected.rows.len()])),
            Arc::new(Int64Array::from_iter_values(rejected.rows.iter().map(|(row, _)| row.cast_signed()))),
            Arc::new(StringArray::from_iter_values(rejected.rows.iter().map(|(_, reason)| reason))),
        ];
        if let Some(ArrowType::Struct(fields)) = self.schema.fields().get(columns.len()).map(|field| field.data_type())
        {
            let Some(source) = &rejected.source else {
                columns.push(Arc::new(StructArray::new_null(fields.clone(), rejected.rows.len())));
                return RecordBatch::try_new(self.schema.clone(), columns);
            };
            let names = NameIndex::of(source.schema_ref().fields().iter().map(|field| field.name()));
            let stored = NameIndex::of(plan.source.columns.iter().filter(|one| !one.partition).map(|one| &one.name));
            let value = |field: &Arc<Field>| {
                let lacking = || ArrowError::SchemaError(format!("the source has no column {}", field.name()));
                let values = cast(source.column(names.position(field.name()).ok_or_else(lacking)?), field.data_type())?;
                let is_of_line = stored.contains(field.name());
                Ok::<_, ArrowError>(if is_of_line && plan.can_shift_masked_values() { forms(&values) } else { values })
            };
            columns.push(Arc::new(StructArray::try_new(
                fields.clone(),
                fields.iter().map(value).collect::<Result<_, _>>()?,
                None,
            )?));
        }
        RecordBatch::try_new(self.schema.clone(), columns)
    }

    /// The files, durable, and the check that they hold the `rows` rejected rows.
    pub(super) fn finish(mut self, rows: u64) -> Result<(Vec<(StagedFile, FileShare)>, RuleCheck), Failure> {
        let (files, unsynced) = self.sink.finish()?;
        let sum = |file: &StagedFile| {
            let mut found = RowSum::default();
            for batch in Reading::of(self.work, self.target, &file.location)?.comparing_with(file) {
                self.hasher.add(&batch?, &mut found).or_refused(self.work)?;
            }
            Ok(found)
        };
        let (sums, synced) = unsynced.sync_during(|| files.iter().map(sum).collect::<Result<_, Failure>>());
        synced.or_failure("writing rejected rows", &self.target.location)?;
        let sums: Vec<RowSum> = sums?;
        let found: RowSum = sums.iter().copied().sum();
        let check = RuleCheck {
            rule: REJECTS.to_owned(),
            checked: format!(
                "the files of the table of rejects hold the {rows} rejected rows, with sum {}",
                self.expected.sum
            ),
            holds: found == self.expected && found.rows == rows,
            found: format!("{} rows with sum {}", found.rows, found.sum),
        };
        let partitions = self.closed.into_iter().chain(self.open.into_iter().cycle());
        let shares =
            partitions.zip(sums).map(|(partition, rows)| FileShare { partition: partition.clone(), sum: rows.sum });
        Ok((files.into_iter().zip(shares).collect(), check))
    }
}

/// The forms of strings, and null for values of any other type.
fn forms(values: &ArrayRef) -> ArrayRef {
    match values.as_string_opt::<i32>() {
        Some(texts) => Arc::new(texts.iter().map(|text| text.map(skein_model::shown::form)).collect::<StringArray>()),
        None => new_null_array(values.data_type(), values.len()),
    }
}
