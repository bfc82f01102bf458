//! How types that Iceberg lacks are carried over.

use crate::yaml::decode::Decode;
use crate::yaml::keys::keys;
use crate::yaml::values::choice;

keys! {
    /// How types that Iceberg lacks are carried over. varchar always becomes string.
    TypeRules {
        optional {
            /// How `char(n)` becomes `string`. By default the padding is trimmed, except with the strategies `copy` and
            /// `adopt`, in tables that were published with their padding, and if the version in force keeps it.
            "char" as "char" => char: CharRule,
        }
        defaults {
            /// The type that `tinyint` columns become.
            "tinyint" as "tinyint" => tinyint: IntegerRule,
            /// The type that `smallint` columns become.
            "smallint" as "smallint" => smallint: IntegerRule,
            /// The type that Hive's timestamps, which have no time zone, become.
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
        /** Values keep their trailing padding. */
        KeepPadding = "keepPadding",
        /** Trailing spaces are removed, so the column's checksum differs from the source's. */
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
        /** A timestamp without a time zone. */
        Timestamp = "timestamp",
        /** The instants that the files store are kept, and other times are treated as UTC. */
        TimestampTz = "timestamptz",
    } default Timestamp
}
