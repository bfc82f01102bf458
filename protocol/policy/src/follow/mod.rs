//! The part of a policy that keeps published tables equal to their sources.

pub(super) mod finish;
pub(super) mod repositories;
pub(super) mod slot;

use super::quantity::{Percent, TimeLimit};
use super::yaml::section::section;
use super::yaml::values::choice;

const HOUR: TimeLimit = TimeLimit::of_seconds(3_600);

section! {
    /// Skein polls each source table, and publishes what changed in rounds.
    #[derive(Copy)]
    #[serde(default)]
    pub struct Follow: Default {
        /// The time between two polls of a table, and between two searches for new tables.
        every: TimeLimit = or(HOUR),
        /// How long a partition must stay unchanged before it is copied.
        settle: TimeLimit = or(TimeLimit::of_seconds(5 * 60)),
        /// How often a poll lists every partition of a table that has more than 500 partitions.
        rescan: TimeLimit = or(TimeLimit::of_seconds(24 * 3_600)),
        /// How far a table may fall behind before Skein sends a message. By default it is three times the sum of `every`
        /// and `settle`, and at least an hour.
        max_lag: Option<TimeLimit> = optional(),
        /// How long the snapshots of rounds are kept.
        keep: TimeLimit = or(TimeLimit::of_seconds(7 * 24 * 3_600)),
        /// The behaviour when the source gets a new column.
        new_columns: NewColumns = or_default(),
        /// A round that leaves a table with several partitions fewer, and more than this share of all, needs an approval.
        max_drop_percent: Percent = or(Percent::try_from(10.0).expect("it is a percentage")),
        /// The number of small files in a partition at which Skein compacts them; by default 16. 0 turns compaction off,
        /// even before a cut-over.
        compact_at: Option<u8> = within(0..=u8::MAX),
        /// The behaviour when the source is dropped and created again with the same columns; by default `ask`.
        recreated: Option<Recreated> = optional(),
    }
}

choice! {
    /** What happens when a job rebuilds the source. */
    Recreated {
        /** The round waits for an approval. */
        Ask = "ask",
        /** The table is copied again. */
        Accept = "accept",
    } default Ask
}

choice! {
    /** What happens when the source gets a column. */
    NewColumns {
        /** The round waits for an approval. */
        Ask = "ask",
        /** The column is added to the table. */
        Add = "add",
    } default Ask
}

impl Follow {
    /// The lag beyond which people get a message, in milliseconds.
    #[must_use]
    pub fn max_lag_millis(&self) -> u64 {
        let usual = || (3 * (self.every.millis() + self.settle.millis())).max(HOUR.millis());
        self.max_lag.map_or_else(usual, TimeLimit::millis)
    }
}
