//! Finds the rows of a batch that a rule removes as duplicates.

use arrow::buffer::BooleanBuffer;
use skein_engine_rows::checksum::RowComparer;
use skein_engine_storage::failure::internal;
use skein_model::data_plane::Failure;
use skein_model::plan::Rule;

use crate::batch::dedup::duplicate_rows::DuplicateRows;
use crate::batch::dedup::exact::Duplicates;
use crate::batch::input::Place;
use crate::batch::work::Work;

/// The way in which a batch finds its duplicates.
pub(super) enum Removal {
    /// No rule removes any.
    Nothing,
    /// The batch has whole partitions, and compares their rows itself.
    Here(Box<Duplicates>),
    /// An earlier stage has listed them.
    Before(DuplicateRows),
}

/// A row to be removed.
pub(super) struct RemovedRow {
    /// Its position in the record batch.
    pub(super) row: usize,
    /// The position of the removing rule in the plan.
    pub(super) rule: usize,
}

impl Removal {
    pub(super) fn of(work: &Work<'_>, comparer: RowComparer) -> Result<Self, Failure> {
        let plan = work.plan();
        if work.request.batch.stage.0 > 0 {
            return DuplicateRows::read(work).map(Self::Before);
        }
        let mut removal = Self::Nothing;
        for rule in &plan.rules {
            match (&rule.rule, &removal) {
                (Rule::Filter { .. }, _) => {}
                (Rule::DropExactDuplicates, Self::Nothing) => {
                    removal = Self::Here(Box::new(Duplicates::new(work, &rule.id, comparer.clone())))
                }
                // A second time there is nothing to be found.
                (Rule::DropExactDuplicates, _) => {}
                (Rule::KeepOne { .. } | Rule::Upsert { .. }, _) => {
                    return Err(internal(
                        "preparing a batch",
                        "rows of one key are resolved in stages of their own, which the plan lacks",
                    ));
                }
            }
        }
        Ok(removal)
    }

    /// The duplicates among the `rows` rows of the record batch at `place`. `keep` has the rows that the filter keeps, unless it keeps
    /// all of them.
    pub(super) fn find(
        &mut self,
        work: &Work<'_>,
        place: Place,
        rows: usize,
        hashes: &[u128],
        keep: Option<&BooleanBuffer>,
    ) -> Result<Vec<RemovedRow>, Failure> {
        let stays = |row: usize| keep.is_none_or(|keep| keep.value(row));
        match self {
            Self::Nothing => Ok(Vec::new()),
            Self::Here(duplicates) => {
                let rule = work.plan().rules.iter().position(|rule| rule.id == duplicates.rule).unwrap_or(usize::MAX);
                let repeated = duplicates.find_repeated(hashes, stays)?;
                Ok(repeated.into_iter().map(|row| RemovedRow { row, rule }).collect())
            }
            Self::Before(duplicates) => {
                let mut found = Vec::new();
                for duplicate in duplicates.of(place.file, place.row, place.row + rows as u64) {
                    let row =
                        usize::try_from(duplicate.row() - place.row).expect("less than the rows of a record batch");
                    if !stays(row) {
                        return Err(internal("leaving rows out", "a row that the filter removes was identified"));
                    }
                    found.push(RemovedRow { row, rule: duplicate.rule() });
                }
                Ok(found)
            }
        }
    }
}
