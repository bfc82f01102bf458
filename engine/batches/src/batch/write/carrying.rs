//! Decides which columns of a held row group are carried into a data file, and notes what the read-back must find of them.
//!
//! Carrying is optimistic. It begins with a group's first record batch, for the columns that still have the decoded values. If a
//! later batch loses a row or has another value, that batch is written as usual, and the encoder encodes the whole group after all.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::SchemaRef;
use skein_engine_catalogs::iceberg::schema::writer_schema;
use skein_engine_rows::encode::{CarriedGroup, FileFormat};
use skein_engine_rows::held::HeldRows;
use skein_engine_storage::failure::OrInternal;
use skein_model::data_plane::Failure;
use skein_model::plan::carried::{ProvenRows, largest_held_group};
use skein_model::plan::{Batch, Origin, Plan};
use skein_model::sums::RowSum;

use super::expected::Expected;
use super::known::{KnownRows, OrderedDigest};
use super::layout::Layout;
use super::read_back::OwnHasher;
use super::rows::Kept;
use crate::batch::input::HeldMemory;
use crate::batch::work::Work;

/// After so many row groups in a row were given up, only one in so many is tried.
const GROUPS_BETWEEN_TRIES: u32 = 4;

/// Divides a batch's `memory`. Uploads and encoded columns take a quarter, so a held group and the downloads share the rest.
pub(crate) fn held_memory(plan: &Plan, batch: &Batch, memory: u64) -> HeldMemory {
    let quarter = memory / 4;
    let largest = largest_held_group(plan, memory);
    // A plan knows only the rows of each group. A wrong estimate of their bytes costs time, and no memory.
    let has_large_groups = batch.inputs.iter().any(|input| {
        let file = plan.source.files.at(input.file as usize);
        let rows = file.row_groups.iter().copied().max().unwrap_or(0);
        let bytes = file.bytes.saturating_mul(rows) / file.rows.unwrap_or(0).max(1);
        // A still larger group is streamed, and needs the whole budget for downloads.
        quarter < bytes && bytes <= largest
    });
    if has_large_groups {
        HeldMemory { group: largest, downloads: Some(quarter) }
    } else {
        HeldMemory { group: largest.min(quarter), downloads: None }
    }
}

/// The place of a record batch in a carried row group.
pub(super) struct CarriedRows {
    pub(super) group: Arc<CarriedGroup>,
    pub(super) first_row: usize,
    /// Present with the group's last rows. The sink adds their position and their fingerprint.
    pub(super) known: Option<KnownRows>,
}

/// Follows the kept rows of a batch.
pub(super) struct Carrier<'a> {
    work: &'a Work<'a>,
    layout: &'a Layout,
    format: FileFormat,
    schema: SchemaRef,
    own: OwnHasher,
    /// The expected sums before the present record batch.
    rows_before: RowSum,
    lossless_before: RowSum,
    open: Option<OpenGroup>,
    /// The held groups that have begun since the last one was carried.
    groups_begun: u32,
}

/// A row group that has lost nothing so far.
struct OpenGroup {
    group: Arc<CarriedGroup>,
    sums: ProvenRows,
    /// The columns that are not carried, and the digest of their values.
    encoded: Vec<usize>,
    digest: OrderedDigest,
}

impl<'a> Carrier<'a> {
    pub(super) fn new(work: &'a Work<'a>, layout: &'a Layout, format: FileFormat) -> Result<Self, Failure> {
        Ok(Self {
            work,
            layout,
            format,
            schema: writer_schema(&work.plan().target),
            own: OwnHasher::new(work)?,
            rows_before: RowSum::default(),
            lossless_before: RowSum::default(),
            open: None,
            groups_begun: 0,
        })
    }

    /// Takes the next kept rows, which `expected` includes already. `None` if all their columns must be encoded.
    pub(super) fn add(&mut self, kept: &Kept<'_>, expected: &Expected) -> Result<Option<CarriedRows>, Failure> {
        let rows = expected.rows.without(std::mem::replace(&mut self.rows_before, expected.rows));
        let lossless = expected.lossless.without(std::mem::replace(&mut self.lossless_before, expected.lossless));
        let open = self.open.take();
        let Some(held) = kept.held.filter(|held| held.decoded.num_rows() == kept.target.num_rows()) else {
            return Ok(None);
        };
        let open = match held.first_row {
            0 => self.begin(held, kept.target)?,
            _ => open.filter(|open| open.continues_with(held, kept.target)),
        };
        let Some(mut open) = open else { return Ok(None) };

        open.sums.rows.merge(&rows);
        open.sums.lossless.merge(&lossless);
        open.sums.own.0 = open.sums.own.0.wrapping_add(self.own.sum(self.work, kept.target, rows)?);
        for (nulls, column) in open.sums.nulls.iter_mut().zip(kept.target.columns()) {
            *nulls += column.null_count() as u64;
        }
        if !open.encoded.is_empty() {
            let columns = open.encoded.iter().map(|column| ("", self.expected_values(kept, *column)));
            let values = RecordBatch::try_from_iter(columns).or_internal("summing encoded columns")?;
            open.digest.add(self.work, &values)?;
        }

        let mut carried = CarriedRows { group: Arc::clone(&open.group), first_row: held.first_row, known: None };
        if held.is_last() {
            self.groups_begun = 0;
            let digest = open.digest.finish();
            carried.known = Some(KnownRows { first_row: 0, sums: open.sums, encoded: open.encoded, digest });
        } else {
            self.open = Some(open);
        }
        Ok(Some(carried))
    }

    /// Releases a held row group whose last rows were removed.
    pub(super) fn end_group(&mut self) {
        self.open = None;
    }

    /// The values that the file must have in a column. Those of a lossless conversion are taken from before it, as in the expected
    /// sums, so that the read-back still proves the conversion.
    fn expected_values(&self, kept: &Kept<'_>, column: usize) -> ArrayRef {
        Arc::clone(match self.layout.lossless_target.binary_search(&column) {
            Ok(position) => kept.source.column(self.layout.lossless_source[position]),
            Err(_) => kept.target.column(column),
        })
    }

    fn begin(&mut self, held: &HeldRows, first: &RecordBatch) -> Result<Option<OpenGroup>, Failure> {
        self.groups_begun += 1;
        if self.groups_begun > GROUPS_BETWEEN_TRIES && !self.groups_begun.is_multiple_of(GROUPS_BETWEEN_TRIES) {
            return Ok(None);
        }
        let mut columns = BTreeMap::new();
        let mut encoded = Vec::new();
        for (position, planned) in self.work.plan().target.columns.iter().enumerate() {
            if let Origin::Source { column: name } = &planned.origin
                && let Some(column) = held.group.columns.get(name)
                && self.format.can_carry(position, column)
                && held.has_values(column, first.column(position))
            {
                columns.insert(position, name.clone());
            } else {
                encoded.push(position);
            }
        }
        if columns.is_empty() {
            return Ok(None);
        }
        Ok(Some(OpenGroup {
            group: Arc::new(CarriedGroup { held: Arc::clone(&held.group), columns }),
            sums: ProvenRows { nulls: vec![0; first.num_columns()], ..ProvenRows::default() },
            digest: OrderedDigest::new(self.work, &self.schema, &encoded)?,
            encoded,
        }))
    }
}

impl OpenGroup {
    fn continues_with(&self, held: &HeldRows, rows: &RecordBatch) -> bool {
        let is_unchanged =
            |(position, name): (&usize, &String)| held.has_values(&held.group.columns[name], rows.column(*position));
        Arc::ptr_eq(&self.group.held, &held.group)
            && self.sums.rows.rows == held.first_row as u64
            && self.group.columns.iter().all(is_unchanged)
    }
}
