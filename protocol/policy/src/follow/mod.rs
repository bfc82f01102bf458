//! The part of a policy that keeps published tables equal to their sources.

pub(super) mod finish;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::quantity::{Percent, TimeLimit};
use super::yaml::decode::{Decode, Decoder};
use super::yaml::tree::Node;
use super::yaml::values::choice;

const HOUR: TimeLimit = TimeLimit::of_seconds(3_600);

/// Skein polls each source table, and publishes what changed in rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Follow {
    /// The time between two polls of a table, and between two searches for new tables.
    pub every: TimeLimit,
    /// How long a partition must stay unchanged before it is copied.
    pub settle: TimeLimit,
    /// How often a poll lists every partition of a table that has more than 500 partitions.
    pub rescan: TimeLimit,
    /// How far a table may fall behind before Skein sends a message. By default it is three times the sum of `every`
    /// and `settle`, and at least an hour.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_lag: Option<TimeLimit>,
    /// How long the snapshots of rounds are kept.
    pub keep: TimeLimit,
    /// The behaviour when the source gets a new column.
    pub new_columns: NewColumns,
    /// A round that leaves a table with several partitions fewer, and more than this share of all, needs an approval.
    pub max_drop_percent: Percent,
    /// The number of small files in a partition at which Skein compacts them; by default 16. 0 turns compaction off,
    /// even before a cut-over.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compact_at: Option<u8>,
    /// The behaviour when the source is dropped and created again with the same columns; by default `ask`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recreated: Option<Recreated>,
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

impl Default for Follow {
    fn default() -> Self {
        Self {
            every: HOUR,
            settle: TimeLimit::of_seconds(5 * 60),
            rescan: TimeLimit::of_seconds(24 * 3_600),
            max_lag: None,
            keep: TimeLimit::of_seconds(7 * 24 * 3_600),
            new_columns: NewColumns::Ask,
            max_drop_percent: Percent::try_from(10.0).expect("it is a percentage"),
            compact_at: None,
            recreated: None,
        }
    }
}

impl Follow {
    /// The lag beyond which people get a message, in milliseconds.
    #[must_use]
    pub fn max_lag_millis(&self) -> u64 {
        let usual = || (3 * (self.every.millis() + self.settle.millis())).max(HOUR.millis());
        self.max_lag.map_or_else(usual, TimeLimit::millis)
    }
}

impl Decode for Follow {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        let usual = Self::default();
        decoder.object(node, |fields| Self {
            every: fields.or("every", usual.every),
            settle: fields.or("settle", usual.settle),
            rescan: fields.or("rescan", usual.rescan),
            max_lag: fields.optional("maxLag"),
            keep: fields.or("keep", usual.keep),
            new_columns: fields.or("newColumns", usual.new_columns),
            max_drop_percent: fields.or("maxDropPercent", usual.max_drop_percent),
            compact_at: fields.within("compactAt", 0..=u8::MAX),
            recreated: fields.optional("recreated"),
        })
    }
}
