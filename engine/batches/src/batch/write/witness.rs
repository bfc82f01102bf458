//! What the legacy engine must come to: a batch's part of it, where the plan has a witness.
//!
//! In: rows of the source, rows read back from the new table. Out: [`Facts`] over the plan's scope. Not here: which rows and columns are
//! compared (`protocol::witness`), sums of single columns (`checksum`).

use arrow::array::RecordBatch;
use arrow::compute::cast;
use arrow::datatypes::DataType as ArrowType;
use skein_engine_rows::checksum::ColumnWitness;
use skein_engine_rows::types::arrow_type;
use skein_engine_storage::failure::{OrInternal, internal};
use skein_model::data_plane::Failure;
use skein_model::witness::{Column, Facts, Place, Rows, Scope};

use crate::batch::failures::OrRefused;
use crate::batch::work::Work;

/// The columns of the scope that are found at one place.
pub(crate) struct WitnessRows<'a> {
    scope: Scope<'a>,
    columns: Vec<Counted<'a>>,
    rows: u64,
}

/// A column with its position in the scope and in the batches.
struct Counted<'a> {
    in_scope: usize,
    in_batch: usize,
    column: Column<'a>,
    /// Its type in the source.
    kind: ArrowType,
    witness: ColumnWitness,
}

impl<'a> WitnessRows<'a> {
    /// For rows of the source; none without a witness.
    pub(crate) fn of_source(work: &Work<'a>) -> Option<Self> {
        Self::of(work, |column| (column.place == Place::Source).then_some(column.position))
    }

    /// For rows of the new table; none without a witness.
    pub(crate) fn of_table(work: &Work<'a>) -> Option<Self> {
        Self::of(work, |column| if let Place::Table(position) = column.place { Some(position) } else { None })
    }

    fn of(work: &Work<'a>, at: impl Fn(&Column<'a>) -> Option<usize>) -> Option<Self> {
        let scope = Scope::of(work.plan())?;
        let columns = scope.columns.iter().enumerate().filter_map(|(in_scope, column)| {
            let (in_batch, witness) = (at(column)?, ColumnWitness::new(column.name, column.kind, work.legacy_engine));
            Some(Counted { in_scope, in_batch, column: *column, kind: arrow_type(column.kind), witness })
        });
        let columns = columns.collect();
        Some(Self { scope, columns, rows: 0 })
    }

    /// Whether all rows are compared, and not only those that the rules keep.
    pub(crate) fn is_of_all_rows(&self) -> bool {
        self.scope.planned.rows == Rows::Read
    }

    /// Takes rows in that come from the source's file at position `file`.
    pub(crate) fn add_of_file(&mut self, work: &Work<'_>, batch: &RecordBatch, file: u32) -> Result<(), Failure> {
        let partition = work.plan().source.files.partition_at(file as usize);
        if self.scope.includes(partition) { self.add(work, batch) } else { Ok(()) }
    }

    /// Takes rows in.
    pub(crate) fn add(&mut self, work: &Work<'_>, batch: &RecordBatch) -> Result<(), Failure> {
        self.rows += batch.num_rows() as u64;
        for Counted { in_batch, column, kind, witness, .. } in &mut self.columns {
            let array = batch.columns().get(*in_batch).ok_or_else(|| {
                internal("comparing with the legacy engine", format!("there is no column {}", column.name))
            })?;
            // The new table's types hold every value of the source's, so that the way back loses nothing.
            let array = if array.data_type() == kind {
                array.clone()
            } else {
                cast(array, kind).or_internal("comparing with the legacy engine")?
            };
            witness.add(&array).or_refused(work)?;
        }
        Ok(())
    }

    /// The facts of all columns; the other ones are found in `other`, over the same rows.
    pub(crate) fn join(self, other: Self) -> Facts {
        let rows = if other.columns.is_empty() { self.rows } else { other.rows };
        let mut columns: Vec<_> =
            self.columns.iter().chain(&other.columns).map(|one| (one.in_scope, one.witness.facts())).collect();
        columns.sort_by_key(|(in_scope, _)| *in_scope);
        Facts { rows, columns: columns.into_iter().map(|(_, facts)| facts).collect() }
    }
}
