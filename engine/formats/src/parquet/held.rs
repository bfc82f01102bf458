//! Decodes a file's row groups from bytes that stay in memory, so that a writer can carry their chunks into a new file.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::RecordBatch;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};
use parquet::file::reader::ChunkReader;
use skein_engine_rows::decode::{ParquetBatches, ParquetSelection};
use skein_engine_rows::held::{HeldChunks, HeldColumn, HeldGroup, HeldRows};
use skein_engine_storage::files::chunk_range;
use skein_model::plan::carried::CarryLimits;

use super::{pages, portable};
use crate::schema::decoding::{DecodeFailure, damaged};
use crate::watched::Watched;

/// Says which row groups of a file are held.
#[derive(Debug, Clone, Copy)]
pub struct Holding {
    /// Those of the target table.
    pub limits: CarryLimits,
    /// About the rows of the data file that the groups go into.
    pub file_rows: u64,
}

/// The row groups that are being decoded.
enum Part {
    Streamed(ParquetBatches<Watched>),
    Held { batches: ParquetBatches<HeldChunks>, group: Arc<HeldGroup>, next_row: usize },
}

/// The record batches of a selection. None of them spans the border of a held group.
pub(super) struct HeldBatches {
    file: Watched,
    selection: ParquetSelection,
    /// The name in the table of each column that is read.
    names: Vec<Option<String>>,
    holding: Holding,
    groups_begun: usize,
    part: Option<Part>,
    /// The origin of the last batch, if its group is held.
    pub(super) last: Option<HeldRows>,
}

impl HeldBatches {
    pub(super) fn new(
        file: Watched,
        selection: ParquetSelection,
        names: Vec<Option<String>>,
        holding: Holding,
    ) -> Self {
        let batches = Self { file, selection, names, holding, groups_begun: 0, part: None, last: None };
        if batches.selection.groups.iter().any(|group| batches.is_held(*group)) {
            batches.file.file().will_read(batches.steps());
        }
        batches
    }

    /// The order of reading. A held group is read chunk by chunk, so it is downloaded ahead also if it exceeds the budget.
    fn steps(&self) -> Vec<Vec<Range<u64>>> {
        let mut steps = Vec::new();
        for group in &self.selection.groups {
            let ranges = self.chunks(*group).map(|(_, _, chunk)| chunk_range(chunk));
            if self.is_held(*group) {
                steps.extend(ranges.map(|range| vec![range]));
            } else {
                steps.push(ranges.collect());
            }
        }
        steps
    }

    pub(super) fn next_batch(&mut self) -> Result<Option<RecordBatch>, DecodeFailure> {
        self.last = None;
        loop {
            let batch = match &mut self.part {
                None => None,
                Some(Part::Streamed(batches)) => batches.next_batch().map_err(damaged)?,
                Some(Part::Held { batches, group, next_row }) => {
                    let batch = batches.next_batch().map_err(damaged)?;
                    if let Some(decoded) = batch.clone() {
                        let first_row = std::mem::replace(next_row, *next_row + decoded.num_rows());
                        self.last = Some(HeldRows { group: Arc::clone(group), first_row, decoded });
                    }
                    batch
                }
            };
            if batch.is_some() || self.groups_begun == self.selection.groups.len() {
                return Ok(batch);
            }
            // The memory of one group is freed before the next is read.
            self.part = None;
            self.part = Some(self.next_part()?);
        }
    }

    fn next_part(&mut self) -> Result<Part, DecodeFailure> {
        let left = &self.selection.groups[self.groups_begun..];
        let streamed = left.iter().take_while(|group| !self.is_held(**group)).count();
        let selection = ParquetSelection { groups: left[..streamed.max(1)].to_vec(), ..self.selection.clone() };
        self.groups_begun += selection.groups.len();
        if streamed > 0 {
            return Ok(Part::Streamed(ParquetBatches::new(self.file.clone(), selection, 0)));
        }
        self.hold(selection.groups[0])
    }

    /// The chunks of `group` that are read, each with its leaf, and the position of its column among those that are read.
    fn chunks(&self, group: usize) -> impl Iterator<Item = (usize, usize, &ColumnChunkMetaData)> {
        let ParquetSelection { metadata, positions, .. } = &self.selection;
        let schema = metadata.file_metadata().schema_descr();
        let leaves = metadata.row_group(group).columns().iter().enumerate();
        leaves.filter_map(|(leaf, chunk)| {
            Some((leaf, positions.binary_search(&schema.get_column_root_idx(leaf)).ok()?, chunk))
        })
    }

    fn is_held(&self, group: usize) -> bool {
        if !self.chunks(group).any(|(_, _, chunk)| portable::may_be_carried(chunk)) {
            return false;
        }
        // A footer with odd ranges is left to the decoder.
        let mut end = 0;
        let mut bytes = 0;
        for (_, _, chunk) in self.chunks(group) {
            let range = chunk_range(chunk);
            if range.is_empty() || range.start < end || range.end > self.file.length() {
                return false;
            }
            end = range.end;
            bytes += range.end - range.start;
        }
        let rows = u64::try_from(self.selection.metadata.row_group(group).num_rows()).unwrap_or(0);
        self.holding.limits.admit(rows, bytes, self.holding.file_rows)
    }

    /// The rows are decoded from exactly the bytes that may be carried.
    fn hold(&self, group: usize) -> Result<Part, DecodeFailure> {
        let ParquetSelection { metadata, positions, batch_rows, .. } = &self.selection;
        let mut chunks = BTreeMap::new();
        let mut leaves = vec![Vec::new(); positions.len()];
        let mut as_held = metadata.row_group(group).clone();
        for (leaf, position, chunk) in self.chunks(group) {
            let range = chunk_range(chunk);
            let mut bytes = self.file.get_bytes(range.start, (range.end - range.start) as usize)?;
            let mut carriable = None;
            if portable::may_be_carried(chunk) {
                bytes = pages::without_statistics(bytes)?;
                let shorter = chunk.clone().into_builder().set_total_compressed_size(bytes.len() as i64).build()?;
                carriable = pages::carriable(&shorter, &bytes);
                as_held.columns_mut()[leaf] = shorter;
            }
            leaves[position].push(carriable);
            chunks.insert(range.start, bytes);
        }
        let types = metadata.file_metadata().schema().get_fields();
        let mut columns = BTreeMap::new();
        for (position, (leaves, name)) in leaves.into_iter().zip(&self.names).enumerate() {
            if let (Some(leaves), Some(name)) = (leaves.into_iter().collect(), name) {
                let stored = Arc::clone(&types[positions[position]]);
                columns.insert(name.clone(), HeldColumn { position, stored, leaves });
            }
        }
        let rows = usize::try_from(metadata.row_group(group).num_rows()).map_err(damaged)?;
        let group = Arc::new(HeldGroup { chunks: HeldChunks::new(chunks), rows, batch_rows: *batch_rows, columns });
        let metadata = Arc::new(ParquetMetaData::new(metadata.file_metadata().clone(), vec![as_held]));
        let selection = ParquetSelection { metadata, groups: vec![0], ..self.selection.clone() };
        Ok(Part::Held { batches: ParquetBatches::new(group.chunks.clone(), selection, 0), group, next_row: 0 })
    }
}
