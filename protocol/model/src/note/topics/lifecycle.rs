//! Notes of rounds, comparisons and retirements.

use crate::ids::{ConnectionName, Generation, TableName};
use crate::shown::counted;
use crate::types::DataType;

sentences! {
    /// A table that follows its source, or one of its rounds.
    pub enum RoundNote {
        PartitionsLeftToRounds { partitions: usize, first_partition: String } => (
            "{partitions} partitions are being written, and are left to the first rounds ({first_partition})",
        ),
        ApprovalOfRules => ("an approval is of these rules, and holds for later changes of the rows"),
        CopiesWholeTable => (
            "a rule that removes duplicates, or the witness, spans the whole table: every change copies all of it \
             again",
        ),
        Question { question: String } => ("{question}"),
        CopiesEveryPartition => ("every partition is copied again"),
        Compaction => ("it compacts small data files, and changes no row"),
        RulesInForce => (
            "a round has changed the rules: these are the rules in force, with the files and batches of the first \
             copy",
        ),
        RulesChanged { generation: Generation } => (
            "the table has the rules of generation {generation}, which its script shows; the evidence and the \
             following notes are of its first copy",
        ),
    }
}

sentences! {
    /// How a table of another tool is compared with its source.
    pub enum ComparisonNote {
        WithoutPadding { column: String } => ("the column {column} is compared without its padding"),
        InUtc { column: String, in_source: DataType, in_table: DataType } => (
            "the column {column} is {in_source} in the source and {in_table} in the table, and is compared in UTC",
        ),
        AsCommonType { column: String, in_source: DataType, in_table: DataType, compared_as: DataType } => (
            "the column {column} is {in_source} in the source and {in_table} in the table, and is compared as \
             {compared_as}",
        ),
        RejectsNotCompared { table: TableName } => ("rows that break a rule are left out, and {table} is not compared"),
        ReadThrough { location: String } => ("the table is read through {location}"),
    }
}

sentences! {
    /// Things to know before a source is removed.
    pub enum RetirementNote {
        BelowStagingDatabase { warehouse: String, database: String } => (
            "the new table is stored below {warehouse}/{database}: if that is the location of the database \
             {database}, DROP DATABASE deletes the table's files although the database looks empty",
        ),
        InCatalogOfConnection { connection: ConnectionName } => (
            "the source is the table of this name in the catalog of {connection}",
        ),
        PurgeRefused => (
            "it has gc.enabled=false, so Spark refuses to purge it. Set the property to true only if no other table \
             uses its files",
        ),
        PurgeDeletesOutside { folders: Vec<String> } => (
            "a purge also deletes its files outside of its own folder, in {}",
            folders.join(", "),
        ),
        ReadOnlyBySpark => ("Skein never read its files: the proof rests on Spark's reading of them"),
        DeltaHistory => ("its earlier versions and its change data feed were not migrated, and are removed with it"),
        UnreadFields => ("its files have no schema: fields and keys that its description lacks were not read"),
        LinkedFilesStay { files: u64 } => (
            "no statement removes {} behind its links or symlink manifests",
            counted(*files, "file"),
        ),
        RemovesFilesOfRetired { table: String } => ("this also removes files of {table}, which is retired"),
        InCatalogOfMetastore { catalog: String } => (
            "the source is the table of this name in the metastore's catalog {catalog}",
        ),
        OnlyLengthsChecked => (
            "the new table is large, so Skein reads its rows only when it retires the source; every other run of \
             `skein retire` checks only the lengths of its files",
        ),
    }
}
