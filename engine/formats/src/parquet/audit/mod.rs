//! Compares the statistics of a file with its rows while they are decoded. Readers skip row groups and pages by these statistics, so
//! a file is adopted only if all of them hold. A reason names columns, and never a value.

mod bound;
mod claims;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::compute::{is_null, nullif};
use arrow::datatypes::DataType as ArrowType;
use arrow::error::ArrowError;
use parquet::bloom_filter::Sbbf;
use parquet::file::metadata::{ParquetMetaData, RowGroupMetaData};
use parquet::schema::types::ColumnDescPtr;
use skein_engine_rows::extremes::ValueSummary;

use super::portable;
use crate::schema::decoding::guarded;
use crate::schema::file_schema::FileSchema;
use crate::watched::Watched;
use bound::Bound;
use claims::ChunkClaims;

/// What a file holds, or why it cannot be adopted.
pub type Audited = Result<AuditedFile, String>;

/// A file whose statistics hold.
#[derive(Debug, Default)]
pub struct AuditedFile {
    /// Its primitive columns, by their paths in Parquet.
    pub leaves: BTreeMap<Vec<String>, AuditedLeaf>,
    /// Where its row groups begin.
    pub split_offsets: Vec<i64>,
}

/// A primitive column over all row groups.
#[derive(Debug, Default)]
pub struct AuditedLeaf {
    /// The nulls, NaNs and extremes of the decoded values.
    pub values: ValueSummary,
    /// The size of the column's chunks in the file.
    pub compressed_bytes: u64,
}

/// The audit of one file, which must get all its rows and columns in order.
pub(super) struct Audit {
    metadata: Arc<ParquetMetaData>,
    leaves: Vec<LeafAudit>,
}

impl Audit {
    pub(super) fn begin(file: &Watched, metadata: Arc<ParquetMetaData>) -> Result<Self, String> {
        let schema = metadata.file_metadata().schema_descr();
        // The plan may be that of an earlier version, which admitted more.
        let fields = FileSchema::of(schema).map_err(|error| error.to_string())?.fields;
        if let Some(why) = portable::obstacle(&metadata, &fields) {
            return Err(why.to_owned());
        }
        let claims = claims::read(file, schema).ok_or("its footer or page index has malformed counts or bounds")?;
        let mut leaves = Vec::new();
        for (position, claims) in claims.into_iter().enumerate() {
            leaves.push(LeafAudit::new(schema.column(position), claims, bloom_filters(file, &metadata, position)?));
        }
        Ok(Self { metadata, leaves })
    }

    pub(super) fn add(&mut self, batch: &RecordBatch) -> Result<(), String> {
        let schema = self.metadata.file_metadata().schema_descr();
        if batch.num_columns() != schema.root_schema().get_fields().len() {
            return Err("it has columns that the table lacks".to_owned());
        }
        let mut leaves = self.leaves.iter_mut().enumerate();
        leaves.try_for_each(|(position, leaf)| leaf.add(batch.column(schema.get_column_root_idx(position))))
    }

    pub(super) fn finish(self) -> Audited {
        let groups = self.metadata.row_groups();
        let mut audited = AuditedFile::default();
        for (position, leaf) in self.leaves.iter().enumerate() {
            if leaf.chunks.len() != leaf.claims.len() {
                return Err("it has fewer rows than its footer says".to_owned());
            }
            let whole = audited.leaves.entry(leaf.column.path().parts().to_vec()).or_default();
            leaf.chunks.iter().try_for_each(|chunk| whole.values.merge(chunk)).map_err(unchecked)?;
            whole.compressed_bytes = groups.iter().map(|group| group.column(position).byte_range().1).sum();
        }
        // Every chunk was decoded from its range. Engines read no byte before the first offset, so odd ones are left out.
        let starts = groups.iter().filter_map(|group| group.columns().iter().map(|chunk| chunk.byte_range().0).min());
        let starts: Vec<i64> = starts.map(u64::cast_signed).collect();
        if starts.first() == Some(&4) && starts.is_sorted_by(|one, next| one < next) {
            audited.split_offsets = starts;
        }
        Ok(audited)
    }
}

/// The Bloom filters of the column at `position`, by row group.
fn bloom_filters(file: &Watched, metadata: &ParquetMetaData, position: usize) -> Result<Vec<Option<Sbbf>>, String> {
    let read = |group: &RowGroupMetaData| {
        let chunk = group.column(position);
        guarded(|| Sbbf::read_from_column_chunk(chunk, file))
            .map_err(|_| format!("its Bloom filter for {} is damaged", chunk.column_path()))
    };
    metadata.row_groups().iter().map(read).collect()
}

fn unchecked(error: ArrowError) -> String {
    format!("its statistics cannot be checked: {error}")
}

/// The audit of one primitive column, at any depth.
struct LeafAudit {
    column: ColumnDescPtr,
    claims: Vec<ChunkClaims>,
    /// One for each row group, as `claims`.
    filters: Vec<Option<Sbbf>>,
    /// The values of the finished row groups, of the finished pages of the current one, and of its current page.
    chunks: Vec<ValueSummary>,
    chunk: ValueSummary,
    page: ValueSummary,
    page_number: usize,
    /// Rows of the current page so far.
    page_rows: usize,
}

impl LeafAudit {
    fn new(column: ColumnDescPtr, claims: Vec<ChunkClaims>, filters: Vec<Option<Sbbf>>) -> Self {
        let empty = ValueSummary::default;
        Self {
            column,
            claims,
            filters,
            chunks: Vec::new(),
            chunk: empty(),
            page: empty(),
            page_number: 0,
            page_rows: 0,
        }
    }

    /// Takes the next rows of the top-level column that holds the leaf.
    fn add(&mut self, root: &ArrayRef) -> Result<(), String> {
        let mut done = 0;
        while done < root.len() {
            let claims = self.claims.get(self.chunks.len()).ok_or("it has more rows than its footer says")?;
            let left = claims.pages[self.page_number].rows - self.page_rows;
            let rows = left.min(root.len() - done);
            let values = leaf_values(root.slice(done, rows), &self.column.path().parts()[1..]).map_err(unchecked)?;
            self.page.add(&values).map_err(unchecked)?;
            self.probe_bloom_filter(&values)?;
            self.page_rows += rows;
            done += rows;
            if rows == left {
                self.end_page()?;
            }
        }
        Ok(())
    }

    /// Readers skip a row group whose filter lacks the value that they search for.
    fn probe_bloom_filter(&self, values: &ArrayRef) -> Result<(), String> {
        let Some(filter) = &self.filters[self.chunks.len()] else { return Ok(()) };
        // NaN has many bit patterns, and equals no value that is searched for.
        let is_found = |value: Bound| value.is_nan() || filter.check(&value.into_stored(&self.column));
        if Bound::all(values, is_found).map_err(unchecked)? {
            return Ok(());
        }
        Err(format!("its Bloom filter for {} leaves values out", self.column.path()))
    }

    fn end_page(&mut self) -> Result<(), String> {
        let claims = &self.claims[self.chunks.len()];
        let page = std::mem::take(&mut self.page);
        if let Some(fault) = claims.pages[self.page_number].fault(&page, &self.column) {
            return Err(format!("its page index for {} has {fault}", self.column.path()));
        }
        self.chunk.merge(&page).map_err(unchecked)?;
        self.page_rows = 0;
        self.page_number += 1;
        if self.page_number < claims.pages.len() {
            return Ok(());
        }
        if let Some(fault) = claims.whole.fault(&self.chunk, &self.column) {
            return Err(format!("its footer for {} has {fault}", self.column.path()));
        }
        self.chunks.push(std::mem::take(&mut self.chunk));
        self.page_number = 0;
        Ok(())
    }
}

/// The values at a Parquet `path` below `array`. The fields of a null struct are null.
fn leaf_values(array: ArrayRef, path: &[String]) -> Result<ArrayRef, ArrowError> {
    let within = |items: &dyn Array, offsets: &[i32]| {
        items.slice(offsets[0] as usize, (offsets[offsets.len() - 1] - offsets[0]) as usize)
    };
    let missing = || ArrowError::SchemaError(format!("no field {}", path.join(".")));
    match (array.data_type(), path) {
        (_, []) => Ok(array),
        (ArrowType::Struct(_), [name, rest @ ..]) => {
            let field = array.as_struct().column_by_name(name).ok_or_else(missing)?;
            leaf_values(nullif(field, &is_null(&array)?)?, rest)
        }
        (ArrowType::List(_), [_list, _element, rest @ ..]) => {
            let list = array.as_list::<i32>();
            leaf_values(within(list.values(), list.value_offsets()), rest)
        }
        (ArrowType::Map(..), [_key_value, rest @ ..]) => {
            leaf_values(within(array.as_map().entries(), array.as_map().value_offsets()), rest)
        }
        _ => Err(missing()),
    }
}
