//! A batch that adopts its files. It reads every row, and writes nothing.
//!
//! The pages of a file are decoded once. The reader compares each value as Hive shows it with the value as it is stored, which is
//! what Iceberg's readers show (`Adapted::apply`). So the sums of one reading are those of the other.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{DataType, Float32Type, Float64Type};
use arrow::error::ArrowError;
use skein_model::data_plane::{BatchResult, Failure, StagedFile, StagedKind};
use skein_model::evidence::{RuleCheck, Sum128};

use super::expected::Expecting;
use super::extremes::Extremes;
use super::layout::Layout;
use super::profile::Profiler;
use super::read_back::Found;
use super::rows::{Kept, RowPass};
use super::witness::WitnessRows;
use crate::batch::work::Work;
use crate::dictionaries;
use crate::failure::internal;
use crate::iceberg::adopted::column_facts;
use crate::iceberg::partition::Partitioner;
use crate::source::location_of;

/// The name of the check in reports.
const RULE: &str = "adopt";

/// Statistics of one column, from a file's rows.
#[derive(Debug, Clone, Default)]
struct Column {
    nulls: u64,
    nans: u64,
    extremes: Extremes,
    /// The dictionary whose values are in `extremes` already. It has only values of this file.
    dictionary: Option<ArrayRef>,
}

struct OpenFile {
    position: u32,
    staged: StagedFile,
    columns: Vec<Column>,
}

impl Column {
    fn add(&mut self, array: &ArrayRef) -> Result<(), ArrowError> {
        self.nulls += array.logical_null_count() as u64;
        self.nans += match array.data_type() {
            DataType::Float32 => {
                array.as_primitive::<Float32Type>().iter().flatten().filter(|value| value.is_nan()).count()
            }
            DataType::Float64 => {
                array.as_primitive::<Float64Type>().iter().flatten().filter(|value| value.is_nan()).count()
            }
            _ => 0,
        } as u64;
        match array.as_any_dictionary_opt().map(|keyed| keyed.values()) {
            Some(values)
                if array.logical_null_count() == array.len()
                    || self.dictionary.as_ref().is_some_and(|last| last.to_data().ptr_eq(&values.to_data())) =>
            {
                Ok(())
            }
            Some(values) => self.extremes.add(self.dictionary.insert(values.clone())),
            None => self.extremes.add(array),
        }
    }
}

/// The batch's result; or, if its files must be copied after all, the check that says why.
pub(super) fn adopt(work: &Work<'_>) -> Result<Result<BatchResult, RuleCheck>, Failure> {
    let (plan, summed) = (work.plan(), super::is_summed(work));
    let (partitioner, broken) =
        (Partitioner::of(&plan.target)?, |error: ArrowError| internal("adopting a file", error.to_string()));
    let (mut expecting, mut profiler) = (Expecting::new(work, &Layout::of(plan), summed)?, Profiler::of(plan));
    let (mut witness, mut files, mut open) = (WitnessRows::of_table(work), Vec::new(), None::<OpenFile>);
    let mut close = |OpenFile { staged, columns, .. }: OpenFile| {
        let columns = columns
            .iter()
            .map(|column| (column.nulls, column.nans, column.extremes.least().zip(column.extremes.greatest())));
        files.push(StagedFile { adopted: Some(column_facts(&plan.target, columns)?), ..staged });
        Ok::<_, Failure>(())
    };
    let mut adopted_sums = BTreeMap::new();
    let passed = RowPass::new(work, summed)?.run(|kept: &Kept<'_>| {
        let source = &plan.source.files[kept.file as usize];
        open.take_if(|open| open.position != kept.file).map_or(Ok(()), &mut close)?;
        let file = match &mut open {
            Some(file) => file,
            None => {
                let first = dictionaries::unpack_batch(&kept.target.slice(0, 1)).map_err(broken)?;
                let parts = partitioner.as_ref().map(|partitioner| partitioner.split(&first)).transpose()?;
                let partition = parts.and_then(|mut parts| parts.pop()).map(|part| part.partition).unwrap_or_default();
                let (location, kind, content) =
                    (location_of(&plan.source, source), StagedKind::Data, Sum128::default());
                let staged =
                    StagedFile { location, kind, rows: 0, bytes: source.bytes, content, partition, adopted: None };
                open.insert(OpenFile {
                    position: kept.file,
                    staged,
                    columns: vec![Column::default(); kept.target.num_columns()],
                })
            }
        };
        file.staged.rows += kept.target.num_rows() as u64;
        file.columns
            .iter_mut()
            .zip(kept.target.columns())
            .try_for_each(|(column, array)| column.add(array))
            .map_err(broken)?;
        profiler.iter_mut().try_for_each(|profiler| profiler.add(&source.partition, kept.target)).map_err(broken)?;
        witness.iter_mut().try_for_each(|witness| witness.add(work, kept.target))?;
        let before = expecting.expected.rows.sum.0;
        expecting.add(work, kept)?;
        if summed {
            let sum: &mut Sum128 = adopted_sums.entry(file.staged.location.clone()).or_default();
            sum.0 = sum.0.wrapping_add(expecting.expected.rows.sum.0.wrapping_sub(before));
        }
        Ok(())
    })?;
    open.map_or(Ok(()), &mut close)?;
    let check = |checked: String| RuleCheck { rule: RULE.to_owned(), checked, holds: true, found: String::new() };
    if let Some(file) = passed.misread.map(|file| &plan.source.files[file as usize].path) {
        return Ok(Err(check(format!(
            "Hive shows other values of {file} than it stores, so the files of its batch are copied"
        ))));
    }
    let expected = expecting.expected;
    let (lossless, rows, columns) = (expected.lossless, expected.rows, expected.columns.clone());
    let found = Found { lossless, rows, columns, distinct: None, witness, file_sums: Default::default() };
    let mut evidence = super::evidence(work, passed, (&expected, found), None)?;
    evidence.rules.push(check(
        "each value of the adopted files is the same as Hive shows it and as Iceberg's readers do".to_owned(),
    ));
    Ok(Ok(BatchResult {
        files,
        evidence,
        adopted_sums,
        profiles: profiler.map(Profiler::finish),
        ..BatchResult::default()
    }))
}
