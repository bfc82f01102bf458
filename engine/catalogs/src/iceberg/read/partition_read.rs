//! A read through a filter on one partition: what a query with such a filter sees.
//!
//! In: a table's manifests, the ledger's list. Out: a check. Holds: which partition is read. Not here: whole scans.

use std::collections::BTreeMap;

use iceberg::spec::{Datum, FieldSummary, PrimitiveLiteral, PrimitiveType, TableMetadata};
use serde_json::Value;
use skein_engine_storage::cancel::Cancel;
use skein_engine_storage::failure;
use skein_engine_storage::files::Files;
use skein_model::data_plane::{Failure, ReadRequest, smallest_partition};
use skein_model::evidence::RuleCheck;
use skein_model::plan::PlanTarget;

use super::Contents;
use super::scan::Scan;
use crate::iceberg::bounds::compare;
use crate::iceberg::partition::Partitioner;
use crate::iceberg::schema::TableShape;
use crate::iceberg::table::spelt;
use crate::iceberg::value;

/// Counts the rows of files that belong to one partition, and those that do not.
pub struct PartitionReader<'a> {
    partitioner: Partitioner,
    columns: Vec<&'a str>,
    tuple: Vec<Option<PrimitiveLiteral>>,
    /// The tuple in the form that the partitioner gives it.
    values: Vec<Value>,
}

impl<'a> PartitionReader<'a> {
    /// `None` for a table without partitions.
    pub fn new(target: &'a PlanTarget, partition: &[Value]) -> Result<Option<Self>, Failure> {
        let Some(partitioner) = Partitioner::of(target)? else { return Ok(None) };
        let invalid = |error: value::NotAValue| failure::internal("reading a partition", error);
        let mut tuple = Vec::new();
        let mut values = Vec::new();
        for (kind, json) in TableShape::of(target)?.partition_primitives().iter().zip(partition) {
            let literal = value::from_json(kind, json).map_err(invalid)?;
            values.push(value::to_json(kind, literal.as_ref()).map_err(invalid)?);
            tuple.push(literal);
        }
        let (columns, partitioner) = partitioner.reduced();
        let columns = columns.iter().map(|column| target.columns[*column].name.as_str()).collect();
        Ok(Some(Self { partitioner, columns, tuple, values }))
    }

    /// A scan of the columns that decide the partition, without any file yet.
    pub fn scan(&self, from: &Files, metadata: &TableMetadata) -> Result<Scan, Failure> {
        Scan::of_files(from, metadata, Vec::new(), Some(&self.columns))
    }

    /// All rows of the scan, and those of other partitions.
    pub fn count(&self, scan: &mut Scan, cancel: &Cancel) -> Result<(u64, u64), Failure> {
        let mut found = 0;
        let mut strangers = 0;
        for batch in scan {
            cancel.check()?;
            for part in self.partitioner.split(&batch?)? {
                let rows = part.rows.len() as u64;
                found += rows;
                strangers += if part.partition == self.values { 0 } else { rows };
            }
        }
        Ok((found, strangers))
    }
}

/// Reads the rows of the smallest partition that has any. None for tables without partitions or rows.
pub(super) fn check(
    from: &Files,
    request: &ReadRequest,
    shape: &TableShape,
    contents: &Contents,
) -> Result<Option<RuleCheck>, Failure> {
    let files = smallest_partition(&request.files);
    let Some(first) = files.first() else { return Ok(None) };
    let Some(reader) = PartitionReader::new(&request.plan.target, &first.partition)? else { return Ok(None) };
    let expected: u64 = files.iter().map(|file| file.rows).sum();
    let counted: BTreeMap<String, u64> = files
        .iter()
        .filter_map(|file| Some((spelt(from, &file.location), *request.checked.partition_rows.get(&file.location)?)))
        .collect();

    let kinds = shape.partition_primitives();
    let manifests = contents.manifests.iter().filter(|one| may_contain(&one.partitions, &kinds, &reader.tuple));
    let mut found = 0;
    let mut uncounted = Vec::new();
    for listed in manifests.flat_map(|manifest| &manifest.files).filter(|one| same(&one.partition, &reader.tuple)) {
        match counted.get(&listed.location) {
            Some(rows) => found += rows,
            None => uncounted.push(listed.location.clone()),
        }
    }
    let (rows, strangers) = reader.count(reader.scan(from, &contents.metadata)?.over(uncounted), &Cancel::default())?;
    found += rows;
    let named = request
        .plan
        .target
        .partitioning
        .iter()
        .zip(&reader.values)
        .map(|(field, value)| format!("{} = {value}", field.name));
    let partition: Vec<String> = named.collect();
    Ok(Some(RuleCheck {
        rule: "partition".to_owned(),
        checked: format!(
            "a read of the files of partition {} alone finds the {expected} rows that were written to it",
            partition.join(", ")
        ),
        holds: found == expected && strangers == 0,
        found: match (found == expected, strangers) {
            (true, 0) => String::new(),
            _ => format!("{found} rows, of which {strangers} belong to other partitions"),
        },
    }))
}

/// Whether a manifest with these ranges can have a file of this partition, as a reader's planning decides it.
pub(in crate::iceberg) fn may_contain(
    summaries: &[FieldSummary],
    kinds: &[PrimitiveType],
    tuple: &[Option<PrimitiveLiteral>],
) -> bool {
    summaries.iter().zip(kinds).zip(tuple).all(|((summary, kind), value)| {
        let Some(value) = value else { return summary.contains_null };
        if value.is_nan() {
            return summary.contains_nan != Some(false);
        }
        let bound = |bytes: &[u8]| Datum::try_from_bytes(bytes, kind.clone()).ok();
        match (&summary.lower_bound, &summary.upper_bound) {
            (Some(lower), Some(upper)) => {
                let above = bound(lower).is_none_or(|lower| compare(lower.literal(), value).is_le());
                above && bound(upper).is_none_or(|upper| compare(upper.literal(), value).is_ge())
            }
            _ => false,
        }
    })
}

fn same(one: &[Option<PrimitiveLiteral>], other: &[Option<PrimitiveLiteral>]) -> bool {
    let equal = |(one, other): (&Option<PrimitiveLiteral>, &Option<PrimitiveLiteral>)| match (one, other) {
        (Some(one), Some(other)) => compare(one, other).is_eq(),
        (None, None) => true,
        _ => false,
    };
    one.len() == other.len() && one.iter().zip(other).all(equal)
}
