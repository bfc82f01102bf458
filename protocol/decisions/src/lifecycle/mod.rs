//! Decisions that keep a published table equal to its source. The types that the engine shares are in [`skein_model::lifecycle`].
//!
//! A [poll](TableWatch) compares a listing with the table's [index](TableIndex). Partitions that differ and have settled get a
//! [round](RoundPlanner). Its [outcome](RoundOutcome) says which files come and go, and its [record](RoundRecord) changes the
//! index. A first copy is round 0. [`others`] judges the commits of other writers, and [`commit`] Skein's own.

pub mod commit;
pub mod compaction;
pub mod cutover;
pub mod drift;
pub mod first;
#[cfg(test)]
mod fixture;
mod groups;
pub mod guest;
mod index;
pub mod late;
pub mod loads;
pub mod missing_rows;
pub mod omissions;
pub mod others;
mod outcome;
pub mod outputs;
pub mod owners;
mod poll;
pub mod reading;
mod record;
pub mod removal;
pub mod restore;
pub mod retire;
pub mod revert;
mod round;
pub(crate) mod rules;
mod rules_change;
mod sets;
pub mod source_columns;
mod sources;
pub mod staging;
#[cfg(test)]
mod tests;
pub mod verify;

pub use index::TableIndex;
pub use index::hidden_values::HiddenValues;
pub use index::outline_cache::OutlineCache;
pub use index::paged::{Groups, SectionOutline, WantedSections};
pub use outcome::RoundOutcome;
pub use poll::{CopiedPartitions, Observation, Settled, TableWatch, next_slot};
pub use record::{FirstRecord, RoundRecord};
pub use round::{RoundPlanner, RoundPlanning, add_target_batches};
pub use rules::TableRules;
pub use sources::SourceTables;

/// Runs in a row that may be planned again without finishing a batch. After that, a changed source pauses the migration.
pub const MAX_FRUITLESS_RUNS: u32 = 10;

/// Whether a blob is a document of a round or of a type inference. Only those are removed once no entry names them.
#[must_use]
pub fn is_transient_document(json: &[u8]) -> bool {
    #[derive(serde::Deserialize)]
    struct Marked {
        follow: Option<serde::de::IgnoredAny>,
        inference: Option<serde::de::IgnoredAny>,
    }
    json.starts_with(b"{")
        && serde_json::from_slice::<Marked>(json)
            .is_ok_and(|marked| marked.follow.is_some() || marked.inference.is_some())
}
