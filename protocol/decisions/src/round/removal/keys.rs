//! Keeps an upsert from deleting a key that the table had before the source did.
//!
//! The index does not list those keys, but they follow from its files. Suppose that the table had a file with the keys 1, 2 and 3,
//! and the source had 2 and 9. The upsert *displaced* that file, and *carried* 1 and 3 into a new one. Now the source has only 9.
//! It lacks three keys of the displaced file and two of the carried file, so one key of the table would be deleted. If the source
//! had only 2, it would lack two keys of each file, and the round would delete only a key that the upsert had added.

use itertools::Itertools;
use skein_ledger::entry::RulesApproval;
use skein_model::hash::Hash256;
use skein_model::note::RoundNote;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem};
use skein_model::round::{FileId, GroupKind, TargetFile};
use skein_model::shown;

use crate::index::TableIndex;
use crate::rules;

/// The files that tell which of the table's keys an upsert has taken over.
#[derive(Debug)]
pub struct DisplacedKeys {
    /// The files of other writers that the upsert has taken out of the table.
    pub displaced: Vec<TargetFile>,
    /// The files with the rows of `displaced` that are not at risk.
    pub carried: Vec<TargetFile>,
    /// False once others have rewritten a carried file. They may have restored its displaced file, so a count can be too low.
    is_exact: bool,
}

/// For three sets of files, the rows whose keys the source lacks. A count is absent if the files could not be compared.
#[derive(Debug, Clone, Copy)]
pub struct KeyCounts {
    /// In the upsert's own files that the round replaces.
    pub replaced: Option<u64>,
    /// In [`DisplacedKeys::displaced`].
    pub displaced: Option<u64>,
    /// In [`DisplacedKeys::carried`].
    pub carried: Option<u64>,
}

impl DisplacedKeys {
    /// The files in an upsert's index.
    #[must_use]
    pub fn of(index: &TableIndex) -> Self {
        let files = |kind| index.files_of_kind(kind).cloned();
        Self {
            displaced: files(GroupKind::Displaced).collect(),
            carried: files(GroupKind::Carried).chain(files(GroupKind::Lost)).collect(),
            is_exact: index.of_kind(GroupKind::Lost).next().is_none(),
        }
    }

    /// The round's approval, with a question if keys leave whose origin is unknown.
    ///
    /// # Errors
    /// If the round would delete a key of the table. No approval allows that.
    pub fn judge(&self, counts: KeyCounts, plan: &mut Plan, approval: RulesApproval) -> Result<RulesApproval, Problem> {
        let of_table =
            counts.displaced.zip(counts.carried).and_then(|(displaced, carried)| displaced.checked_sub(carried));
        let cause = match (counts.replaced, of_table) {
            (Some(0), _) => return Ok(approval),
            (_, Some(0)) if self.is_exact => return Ok(approval),
            (_, Some(keys @ 1..)) => return Err(refusal(plan, keys)),
            (Some(keys), _) => format!(
                "it would delete {} that the source no longer has, and Skein cannot tell which keys the upsert added",
                shown::counted(keys, "key")
            ),
            (None, _) => "source files were replaced, and their keys could not be compared".to_owned(),
        };
        let mut question = format!("it may delete rows that the table had before the migration: {cause}");
        // An approval covers the round's dropped partitions, and only an earlier question has named them.
        let dropped = plan.round().map_or(0, |round| round.partitions.dropped.len());
        if dropped > 0 && approval.question.is_none() {
            question += &format!("; the source has lost {}", shown::partitions(dropped as u64));
        }
        plan.notes.push(RoundNote::Question { question: question.clone() });
        let questions = approval.question.into_iter().chain([question]).join("; ");
        let asked = rules::approval(plan, approval.are_new, Some(questions));
        // If the round is planned again with other files, the same question is about other keys.
        let sources: Vec<FileId> = plan.source.files.iter().map(|file| file.id()).collect();
        let replaced = plan.round().map(|round| &round.replaced);
        let key = Hash256::of_document(&(asked.key, sources, replaced)).expect("ids have a JSON form");
        Ok(RulesApproval { key, ..asked })
    }
}

fn refusal(plan: &Plan, keys: u64) -> Problem {
    Problem::new(
        Code::RuleInapplicable,
        format!("the upsert into {}", plan.target.name),
        format!(
            "it would delete {} that the table had before, and that the source no longer gives",
            shown::counted(keys, "key")
        ),
        "put those rows back into the source, and resume. To return to the table's own rows, roll the migration back and retry it",
    )
}
