//! Chooses the rows of `keepOne` in two passes, so that whole rows are read only where their hashes must break a tie.
//!
//! For example, the key 7 has the rows a and b of Tuesday, and c of Monday. The first pass reads keys and days alone. It lists c as a
//! duplicate, and a and b as tied. The second pass hashes a and b, and lists the one with the greater hash as a duplicate too.

use skein_engine_storage::failure::OrInternal;
use skein_expr::{Expression, Kind};
use skein_model::data_plane::{BatchRequest, Failure, StagedFile, StagedKind};
use skein_model::plan::{Plan, Rule, StageKind};
use skein_model::types::{NameIndex, without_suffix};

use crate::batch::work::Work;

/// The pass of an identifying or resolving batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChoosingPass {
    /// The plan has one pass, which hashes every row.
    Only,
    /// Identities lack the row's hash, so ties stay open.
    Keys,
    /// Only the tied rows have identities.
    Ties,
}

impl ChoosingPass {
    pub(super) fn of(work: &Work<'_>) -> Self {
        let stages = (0..).zip(&work.plan().stages);
        let mut resolving = stages.filter(|(_, stage)| stage.kind == StageKind::Resolve).map(|(number, _)| number);
        match (resolving.next(), resolving.next()) {
            (Some(first), Some(_)) if work.request.batch.stage.0 <= first => Self::Keys,
            (Some(_), Some(_)) => Self::Ties,
            _ => Self::Only,
        }
    }
}

/// The first pass's files of duplicates, if this batch hands them on. A batch is given only the files of the stage before it.
pub(super) fn handed_on(work: &Work<'_>) -> Vec<StagedFile> {
    if ChoosingPass::of(work) != ChoosingPass::Ties || work.request.batch.batch.0 > 0 {
        return Vec::new();
    }
    work.request.prior.iter().filter(|file| matches!(file.kind, StagedKind::Losers { .. })).cloned().collect()
}

/// The same request, in which the columns that no rule names are not decoded and are null.
pub(super) fn request_of_rule_columns(work: &Work<'_>) -> Result<BatchRequest, Failure> {
    let mut plan = Plan::clone(work.plan());
    let mut named = Vec::new();
    for planned in &plan.rules {
        match &planned.rule {
            Rule::Filter { sql } => {
                let filter = Expression::of_plan(sql, Kind::Row).or_internal("reading the filter")?;
                named.extend(filter.columns().into_iter().map(|column| column.name.clone()));
            }
            Rule::KeepOne { key, order } => {
                named.extend(key.iter().chain(order.iter().map(|term| &term.column)).cloned());
            }
            Rule::DropExactDuplicates | Rule::Upsert { .. } => {
                named.extend(plan.source.columns.iter().map(|column| column.name.clone()));
            }
        }
    }
    let stems = NameIndex::of(named.iter().map(|name| stem(name)));
    let unread = plan.source.columns.iter().filter(|column| !stems.contains(stem(&column.name)));
    plan.source.reading.dropped.extend(unread.map(|column| column.name.clone()));
    work.request_for(Some(plan))
}

/// A name without its suffixes. A file's repeated `id` is told from the first only if both `id` and `id_2` are read.
fn stem(name: &str) -> &str {
    without_suffix(name).map_or(name, stem)
}
