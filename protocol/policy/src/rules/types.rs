//! How types that Iceberg lacks are carried over.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::yaml::decode::Decode;
use crate::yaml::keys::keys;
use crate::yaml::values::choice;

keys! {
    /// How types that Iceberg lacks are carried over. varchar always becomes string.
    TypeRules {
        defaults {
            /// char(n), which becomes string.
            "char" as "char" => char: CharRule,
            /// tinyint.
            "tinyint" as "tinyint" => tinyint: IntegerRule,
            /// smallint.
            "smallint" as "smallint" => smallint: IntegerRule,
            /// timestamp.
            "timestamp" as "timestamp" => timestamp: TimestampRule,
        }
    }
}

impl Default for TypeRules {
    fn default() -> Self {
        Self::blank()
    }
}

choice! {
    /** How char(n) becomes string. */
    CharRule {
        /** Values keep the spaces that fill them up to their length. */
        KeepPadding = "keepPadding",
        /** Spaces at the end of values are removed. Source and target sums of the column differ then. */
        Trim = "trim",
    } default KeepPadding
}

choice! {
    /** What a small whole number becomes. */
    IntegerRule {
        /** 32 bits. */
        Int = "int",
        /** 64 bits. */
        BigInt = "bigint",
    } default Int
}

choice! {
    /** What a Hive timestamp, which has no zone, becomes. */
    TimestampRule {
        /** A timestamp without zone: what is stored is what is shown. */
        Timestamp = "timestamp",
        /** An instant: the wall-clock time is taken as UTC. */
        TimestampTz = "timestamptz",
    } default Timestamp
}
