//! Finds the source files whose rows may share target partitions.

use std::collections::{BTreeMap, BTreeSet};

use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::{Batch, BatchInput, Origin, Plan, Rule};

use crate::stages::batch_of;

/// Inputs that are never cut. A class can have millions, so a piece is much smaller than a [`Batch`].
#[derive(Clone, Copy)]
pub(crate) struct Piece<'a> {
    pub(super) inputs: &'a [BatchInput],
    pub(super) rows: Option<u64>,
    pub(super) bytes: u64,
}

/// Inputs that can be united with others into a batch.
pub(crate) trait AsPiece {
    fn as_piece(&self) -> Piece<'_>;
}

impl AsPiece for Piece<'_> {
    fn as_piece(&self) -> Piece<'_> {
        *self
    }
}

impl AsPiece for Batch {
    fn as_piece(&self) -> Piece<'_> {
        Piece { inputs: &self.inputs, rows: self.rows, bytes: self.bytes }
    }
}

/// The inputs of a plan, class by class.
pub(super) struct Classes {
    classes: Vec<Class>,
    /// Whether each partition is one piece. Otherwise each input is.
    keeps_partitions: bool,
    /// Whether rows must change places: to be sorted, or because a source file has rows of several target partitions.
    pub(super) must_regroup: bool,
}

enum Class {
    /// A batch that stays as it is.
    Batch(Batch),
    /// The inputs of each of its source partitions.
    Partitions(Vec<Vec<BatchInput>>),
}

impl Classes {
    pub(super) fn of(plan: &Plan, batches: &[&Batch]) -> Self {
        let shared_keys = shared_keys(plan);
        // Each data file of a followed table has the rows of one source partition.
        let class_keys = if plan.follow.is_some() { usize::MAX } else { shared_keys.unwrap_or(0) };
        let is_aligned = shared_keys.is_some() || plan.follow.is_some() && is_partitioned_by_keys(plan);
        let must_regroup = !is_aligned || !plan.target.sort.is_empty();
        // One batch finds the duplicates of a whole partition.
        let drops_duplicates =
            plan.stages.len() == 1 && plan.rules.iter().any(|one| one.rule == Rule::DropExactDuplicates);
        if drops_duplicates && plan.source.has_labels() {
            let classes = batches.iter().map(|batch| Class::Batch((*batch).clone())).collect();
            return Self { classes, keeps_partitions: true, must_regroup: false };
        }

        let mut partitions: BTreeMap<&[Option<String>], Vec<BatchInput>> = BTreeMap::new();
        for input in batches.iter().flat_map(|batch| &batch.inputs) {
            partitions.entry(plan.source.files.partition_at(input.file as usize)).or_default().push(*input);
        }
        let mut classes: BTreeMap<&[Option<String>], Vec<Vec<BatchInput>>> = BTreeMap::new();
        for (partition, mut inputs) in partitions {
            inputs.sort_by_key(|input| (input.file, input.row_groups));
            classes.entry(&partition[..class_keys.min(partition.len())]).or_default().push(inputs);
        }
        Self {
            classes: classes.into_values().map(Class::Partitions).collect(),
            keeps_partitions: drops_duplicates,
            must_regroup,
        }
    }

    /// The pieces of one class after the other.
    pub(super) fn pieces<'a>(&'a self, plan: &'a Plan) -> impl Iterator<Item = Vec<Piece<'a>>> {
        let piece = move |inputs: &'a [BatchInput]| {
            let mut piece = Piece { inputs, rows: Some(0), bytes: 0 };
            for input in inputs {
                let Batch { rows, bytes, .. } = batch_of(*input, &plan.source.files.at(input.file as usize));
                piece.rows = piece.rows.zip(rows).map(|(before, rows)| before + rows);
                piece.bytes += bytes;
            }
            piece
        };
        let length = if self.keeps_partitions { usize::MAX } else { 1 };
        self.classes.iter().map(move |class| match class {
            Class::Batch(batch) => vec![batch.as_piece()],
            Class::Partitions(all) => all.iter().flat_map(|inputs| inputs.chunks(length)).map(piece).collect(),
        })
    }
}

fn source_column<'a>(plan: &'a Plan, field: &PartitionField) -> Option<&'a String> {
    match &plan.target.columns.iter().find(|column| column.name == field.column)?.origin {
        Origin::Source { column } => Some(column),
        _ => None,
    }
}

/// How many of a source partition's first values tell its rows' target partition, if the target is partitioned by just these.
pub(super) fn shared_keys(plan: &Plan) -> Option<usize> {
    let fields = &plan.target.partitioning;
    if fields.is_empty() {
        return Some(0);
    }
    if plan.source.has_labels() {
        let is_same = |labels: &[Option<String>]| {
            let names = labels.iter().map(|label| Some(label.as_ref()?.split_once('=')?.0));
            names.eq(fields.iter().map(|field| Some(field.name.as_str())))
        };
        return plan.source.files.partitions().into_iter().all(|partition| is_same(partition)).then_some(fields.len());
    }
    let identity =
        |field: &PartitionField| source_column(plan, field).filter(|_| field.transform == Transform::Identity);
    let used: BTreeSet<&String> = fields.iter().map(identity).collect::<Option<_>>()?;
    let keys = plan.source.partition_columns().map(|column| &column.name);
    (keys.take(used.len()).collect::<BTreeSet<_>>() == used).then_some(used.len())
}

/// Whether each source partition has one target partition.
pub(super) fn is_partitioned_by_keys(plan: &Plan) -> bool {
    let is_key = |name: &String| plan.source.columns.iter().any(|column| column.partition && column.name == *name);
    plan.target.partitioning.iter().all(|field| source_column(plan, field).is_some_and(is_key))
}
