//! The parts of a policy about the end of a migration: scheduled verifications, and the cut-over.

use super::HOUR;
use super::slot::Slot;
use crate::quantity::TimeLimit;
use crate::yaml::section::section;
use crate::yaml::values::choice;

const DAY_SECONDS: u64 = 24 * 3_600;

section! {
    /// Skein compares each published table with its source again and again.
    #[derive(Copy)]
    #[serde(default)]
    pub struct Verify: Default {
        /// The time between two verifications of a table.
        every: TimeLimit = or(TimeLimit::of_seconds(7 * DAY_SECONDS)),
        /// Whether to compare only metadata, and read no rows.
        quick: bool = or_default(),
    }
}

section! {
    /// How `skein cutover` moves the writing jobs to the new tables.
    #[serde(default)]
    pub struct CutoverRules: Default {
        /// The way in which the writers are stopped.
        stop: StopWriters = or_default(),
        /// How long the source must stay unchanged after the writers were stopped.
        quiet: TimeLimit = or(TimeLimit::of_seconds(15 * 60)),
        /// How long the writers may be kept waiting before the cut-over is aborted. It must be longer than `quiet`.
        timeout: TimeLimit = or(HOUR),
        /// The time between the cut-over and the earliest `skein retire`.
        probation: TimeLimit = or(TimeLimit::of_seconds(14 * DAY_SECONDS)),
        /// Whether the Iceberg table takes the source's name. Both must be in one metastore whose connection allows it.
        rename: bool = or_default(),
        /// The items of a table's readiness that must be met before its cut-over begins. The others only warn. By default
        /// they are `views`, `timestamps` and `external`, and also `writersMoved` if the policy has a mask or `rename`.
        require: Option<Vec<ReadinessKey>> = optional(),
        /// Whether Skein merges the approved pull requests while the writers are stopped. It needs `repositories`. Without it,
        /// the writers stay stopped until people have merged them.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        merge: bool = or_default(),
        /// The times at which the writers may be stopped; by default any time.
        slot: Option<Slot> = optional(),
    }
}

choice! {
    /** An item of a table's readiness for its cut-over. */
    ReadinessKey {
        /** The table was in sync at the last poll, sync or verification. */
        InStep = "inStep",
        /** A full verification since its last round says `equal`. */
        Verified = "verified",
        /** Scans of its consumers are recorded, and have understood every file. */
        ConsumersScanned = "consumersScanned",
        /** The scans found no writer that needs an edit. */
        WritersMoved = "writersMoved",
        /** The scans found no reader that needs an edit. */
        ReadersMoved = "readersMoved",
        /** No view on the table needs an edit. */
        Views = "views",
        /** The table has no grants, or they stay with its name. */
        Grants = "grants",
        /** Its timestamps keep their meaning. */
        Timestamps = "timestamps",
        /** A source that gives up its name is external, or can be made so: it is not transactional. */
        External = "external",
        /** The engines are set up for Iceberg. Skein cannot see that, so it cannot be required. */
        Engines = "engines",
        /** The catalog and the connection can do what the cut-over needs. */
        Catalog = "catalog",
    } default InStep
}

impl ReadinessKey {
    /// The value of `require` in the policies that Skein writes: the default, and a scan of the jobs for every table.
    pub const WITH_SCAN: [Self; 5] =
        [Self::ConsumersScanned, Self::WritersMoved, Self::Views, Self::Timestamps, Self::External];

    /// [`Self::WITH_SCAN`] as a YAML list on one line.
    #[must_use]
    pub fn with_scan_as_yaml() -> String {
        format!("[{}]", Self::WITH_SCAN.map(Self::as_str).join(", "))
    }
}

choice! {
    /** Who stops the writers of a source. */
    StopWriters {
        /** You stop them, and then confirm that. */
        Confirm = "confirm",
        /** Skein runs the `cutover.command` of the source's connection. */
        Command = "command",
    } default Confirm
}
