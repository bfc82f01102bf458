//! Notes on how a plan's work is done, and on the trials that were run for it.

use crate::ids::ConnectionName;
use crate::note::phrases::optional;
use crate::shown::{self, counted};

sentences! {
    /// Adoption, stages, Spark and the witness.
    pub enum WorkNote {
        CopiedInsteadOfAdopted { why: String, partitions: Vec<String>, more: usize } => (
            "copied, because {why}: {}{}",
            partitions.join(", "),
            optional(*more > 0, &format!(", and {more} more")),
        ),
        SharesFiles { location: String } => (
            "the new table shares files with the source: {location} must stay, and none of its partitions may be \
             overwritten, until `skein detach` has copied them",
        ),
        GarbageCollectionOff => (
            "gc.enabled is false, so Spark refuses expire_snapshots, remove_orphan_files and DROP … PURGE; \
             pyiceberg's purge_table ignores that, and deletes the source's files",
        ),
        BatchesKept { batches: usize } => (
            "{batches} batches of the last run are kept: their source files are unchanged",
        ),
        DeduplicationStages { has_keys: bool } => (
            "rows to be dropped are found in two stages before the writing one, because {}",
            if *has_keys { "keys may recur in any file" } else { "a partition is too large for one batch" },
        ),
        PackingStage { scratch_bytes: u64 } => (
            "a last stage packs the rows into few files for each partition; it needs about {} of scratch space \
             beside the table",
            shown::bytes(*scratch_bytes),
        ),
        ExpectedFiles {
            files: u64,
            file_bytes: u64,
            partitions: u64,
            is_sampled: bool,
            rules_remove_rows: bool,
            grouping: Option<FileGrouping>,
        } => (
            "expect about {} of {} in {}{}{}{}",
            counted(*files, "data file"),
            shown::bytes(*file_bytes),
            counted(*partitions, "partition"),
            optional(*is_sampled, ", by a sample"),
            optional(*rules_remove_rows, ", before rules remove rows"),
            grouping.as_ref().map(|grouping| format!("; {grouping}")).unwrap_or_default(),
        ),
        CarriedShare { percent: u64, rules_remove_rows: bool } => (
            "{} {percent} % of the source's bytes are carried over without being encoded again",
            if *rules_remove_rows { "up to" } else { "about" },
        ),
        SparkWrites { connection: ConnectionName } => (
            "Spark ({connection}) writes the first copy, range by range; Skein reads its files and compares them \
             with its own reading of the source",
        ),
        SparkExports { connection: ConnectionName } => (
            "weaker proof: Skein cannot read the source, so Spark ({connection}) exports it, and Skein compares the \
             export with Spark's checksums of the source; a mistake of Spark's reader is not found. Skein applies \
             the rules itself",
        ),
        SparkExportsWallClocks => (
            "timestamps are exported as wall clocks in the time zone of Spark's JVM, whatever the zone of its \
             sessions",
        ),
        SparkDiffers { difference: String } => (
            "Spark differs: {difference}. If that changes a row, nothing is published",
        ),
        Witness { connection: ConnectionName } => (
            "before the table is published, the legacy engine behind {connection} must compute the same over the \
             source: rows, and for each column nulls, sums, bounds and a checksum",
        ),
        WitnessBeforeRules { rules: Vec<String> } => (
            "the legacy engine is asked about all rows as they are read: SQL has no words for {}",
            rules.join(", "),
        ),
        WitnessWithoutTimestamps => (
            "the legacy engine is not asked about timestamps: it shows wall clocks, and they stay instants",
        ),
        WitnessSample { values: usize, all_values: usize, bytes: u64 } => (
            "the legacy engine is asked about {values} of {all_values} values of the first partition column, {} of \
             data",
            shown::bytes(*bytes),
        ),
        FilesNotPredicted { code: String } => ("its data files are not predicted: a sample failed with {code}"),
    }
}

sentences! {
    /// A limit on which source rows can share a data file.
    pub enum FileGrouping {
        BySourcePartition => ("each source partition has files of its own until they are compacted"),
        BySize { bytes: u64 } => ("each {} of the source gets files of its own", shown::bytes(*bytes)),
    }
}

sentences! {
    /// The result of trying a plan on a sample or on examples.
    pub enum TrialNote {
        BrokenSample { broken_rows: u64, sampled_rows: u64, are_rejected: bool, first_problem: String } => (
            "{broken_rows} of {sampled_rows} sampled rows break a rule, and {}. The first: {first_problem}",
            if *are_rejected {
                "they will be rejected"
            } else {
                "they stop the migration unless they are removed as duplicates"
            },
        ),
        Examples { holding: usize, examples: usize } => ("{holding} of {examples} examples hold"),
        UpsertRewrites { matched_rows: u64, files: u64, rows: u64 } => (
            "the source has the keys of {} rows of the table; at most {} data files with {} rows are rewritten",
            shown::number(*matched_rows),
            shown::number(*files),
            shown::number(*rows),
        ),
        PartitionsReplaced { partitions: usize, files: u64, rows: u64 } => (
            "{partitions} partitions are written; {} data files with {} rows leave the table",
            shown::number(*files),
            shown::number(*rows),
        ),
        ReplacedRowsNotCounted => ("only Spark reads the source, so the rows that leave the table are not counted"),
        KeysNotCounted => (
            "the source has more keys than a batch's memory holds, so they were not counted: any data file may be \
             rewritten",
        ),
    }
}
