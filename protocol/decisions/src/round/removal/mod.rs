//! Decides whether a person must approve the rows that a round or a first load takes out of a table.
//!
//! The limit applies to the table's net loss since the last approval. Suppose that a table has 100 rows, and the limit is 10 %.
//! A round that drops Monday's 8 rows and adds 8 for Friday loses none. The next one drops 6 and adds none, and passes too. A third
//! that drops 6 more asks, because 12 of the 100 rows are then gone. Its approval sets the count back to zero. Rows that are added
//! reduce the count, but not below zero, so growth never pays for a later loss.

mod count;
mod keys;
#[cfg(test)]
mod tests;

use skein_model::plan::change::ChangeMode;
use skein_model::shown;
use skein_policy::Percent;

pub(crate) use count::dropped_rows;
pub use keys::{DisplacedKeys, KeyCounts};

use crate::index::record::{RowRemoval, share};

/// The effect of a round or a first load on the rows of its table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowBalance {
    /// The rows that leave.
    pub removal: RowRemoval,
    /// The rows by which the table shrinks.
    net_loss: u64,
    /// The rows by which it grows.
    net_gain: u64,
    /// How it changes a table that existed before its migration.
    mode: Option<ChangeMode>,
    /// The rows of other writers that a round of `replacePartitions` displaces.
    displaced: u64,
    /// The rows of the partitions whose drop a person has approved with the plan.
    approved: u64,
    /// The net loss of earlier rounds since the last approval.
    earlier_loss: u64,
}

/// The decision about a [`RowBalance`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemovalVerdict {
    /// The change needs no approval.
    Passes {
        /// The table's net loss since the last approval, including this change.
        unapproved_loss: u64,
    },
    /// A person must answer this question first.
    Asks(String),
}

impl RowBalance {
    /// Decides under the policy's `approval.maxRemovedPercent`. A `limit` of 100 allows every removal.
    #[must_use]
    pub fn judge(&self, limit: Percent) -> RemovalVerdict {
        let removed = self.removal.share();
        let allows_all = limit.allows(1, 1);
        if !allows_all && self.mode == Some(ChangeMode::Append) && self.removal.rows > self.approved {
            return RemovalVerdict::Asks(format!(
                "it would remove {removed}, because files that it appended earlier are gone or have changed. To keep those \
                 rows, put the files back as they were"
            ));
        }
        if !allows_all && self.displaced > 0 {
            let rows = shown::counted(self.displaced, "row");
            return RemovalVerdict::Asks(format!("it would displace {rows} that other writers added"));
        }
        let own_loss = self.net_loss.saturating_sub(self.approved);
        let loss = (self.earlier_loss + own_loss).saturating_sub(self.net_gain);
        let most_rows = self.removal.rows_before.saturating_sub(self.approved) + self.earlier_loss;
        if own_loss == 0 || limit.allows(loss, most_rows) {
            return RemovalVerdict::Passes { unapproved_loss: loss };
        }
        let with_earlier = match self.earlier_loss {
            0 => String::new(),
            _ => format!(", which makes {} since the last approval", share(loss, most_rows)),
        };
        RemovalVerdict::Asks(format!(
            "it would remove {removed}{with_earlier}, and approval.maxRemovedPercent is {}",
            limit.value()
        ))
    }
}
