//! Rules that remove rows for being duplicates.
//!
//! They work on the source's rows, after the filter and before any rule about columns, in the order of the document.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::error::PolicyCode;
use super::rules::IfMissing;
use super::yaml::decode::{Decode, Decoder};
use super::yaml::section::section;
use super::yaml::tree::Node;
use super::yaml::values::choice;

/// A rule that removes rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum CleanRule {
    /// Keeps one row of each set of equal rows. A partition whose hashes do not fit in memory, by default above 3.5 million
    /// rows or 900,000 rows of text, is read twice and needs up to 20 bytes for each row in the node's `TMPDIR`. Above
    /// eight million rows, it needs the same scratch space as `keepOne`.
    DropDuplicates(Duplicates),
    /// Keeps one row of each key. Only one such rule may apply to a table. It reads the key and order columns twice, and needs about
    /// 60 bytes of scratch space for each row beside the target's files, or twice that above 512 batches.
    KeepOne(KeepOne),
}

choice! {
    /** Which rows are duplicates. */
    Duplicates {
        /** Rows that are equal in all columns of the source, partition columns included. Null equals null, NaN equals NaN; 0.0 and -0.0 differ. */
        Exact = "exact",
    } default Exact
}

section! {
    /// Keeps one row of each key: the first in the given order. Nulls in the key are equal to each other.
    pub struct KeepOne {
        /// The source columns that form the key. Rows that share a key with a null stop the table, or go to its rejects.
        #[schemars(length(min = 1))]
        key: Vec<String> = some(),
        /// The first row in this order is kept. Ties are decided by the rows' checksums, and then by file and row number,
        /// so every run keeps the same row. The list may be empty.
        order_by: Vec<OrderBy> = required(),
        /// The behaviour if a table lacks one of the columns.
        #[serde(default)]
        if_missing: IfMissing = or_default(),
    }
}

section! {
    /// One term of an order.
    pub struct OrderBy {
        /// A column of the source in `keepOne`, and of the target elsewhere.
        column: String = required(),
        /// The sort direction.
        #[serde(default)]
        direction: Direction = or_default(),
        /// The position of nulls, in either direction.
        #[serde(default)]
        nulls: Nulls = or_default(),
    }
}

choice! {
    /** The direction of an order. */
    Direction {
        /** Ascending. */
        Asc = "asc",
        /** Descending, so the latest time comes first. */
        Desc = "desc",
    } default Asc
}

choice! {
    /** Where nulls stand in an order. */
    Nulls {
        /** Before all values. */
        First = "first",
        /** After all values. */
        Last = "last",
    } default Last
}

impl Decode for CleanRule {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| {
            let duplicates = fields.optional("dropDuplicates");
            let keep_one = fields.optional("keepOne");
            match (duplicates, keep_one) {
                (Some(_), Some(keep_one)) => {
                    let message = "an item holds one rule, but this one has several";
                    let hint = Some("write one item for each rule; they are applied in order".to_owned());
                    fields.decoder.report(node.at, PolicyCode::PolicyContradiction, message, hint);
                    Self::KeepOne(keep_one)
                }
                (None, Some(keep_one)) => Self::KeepOne(keep_one),
                (Some(duplicates), None) => Self::DropDuplicates(duplicates),
                (None, None) => {
                    // With a key that is unknown, that is the error.
                    if fields.holds_only(&["dropDuplicates", "keepOne"]) {
                        let message = "a rule is missing: `dropDuplicates` or `keepOne`";
                        fields.decoder.report(node.at, PolicyCode::PolicyMissingKey, message, None);
                    }
                    Self::KeepOne(KeepOne::blank())
                }
            }
        })
    }
}
