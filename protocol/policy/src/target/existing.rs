//! What a policy does with a target table that exists.

use skein_model::plan::change::ChangeMode;

use crate::OrderBy;
use crate::yaml::decode::filled;
use crate::yaml::keys::keys;
use crate::yaml::values::choice;

choice! {
    /** What to do when the target table exists. If it does not, it is created. */
    IfTableExists {
        /** The table is not migrated; its plan says why. */
        Refuse = "refuse",
        /** The rows are added. */
        Append = "append",
        /** The rows replace the partitions that they fall into. */
        ReplacePartitions = "replacePartitions",
        /** The rows replace those with the same key, and are added otherwise. */
        Upsert = "upsert",
    } default Refuse
}

keys! {
    /// Of the source's and the table's rows with one key, the first in the order stays. A key with a null must not repeat.
    Upsert {
        required {
            /// Columns of the target. An upsert needs the same scratch space as `keepOne`. If the source has more than
            /// eight million rows, the rows of the existing table need that space too.
            "key" as "Key" => key: Vec<String> = filled,
        }
        defaults {
            /// The order, by columns of the target. In a tie, and without an order, the source's row stays.
            "orderBy" as "Order" => order_by: Vec<OrderBy>,
        }
    }
}

impl super::Target {
    /// How the policy changes a table that exists, if it does.
    #[must_use]
    pub fn change_mode(&self) -> Option<ChangeMode> {
        match self.if_exists? {
            IfTableExists::Refuse => None,
            IfTableExists::Append => Some(ChangeMode::Append),
            IfTableExists::ReplacePartitions => Some(ChangeMode::ReplacePartitions),
            IfTableExists::Upsert => Some(ChangeMode::Upsert),
        }
    }
}
