//! Notes on the table that a plan creates or changes.

use crate::ids::{ConnectionName, TableName};
use crate::note::phrases::{optional, quoted};
use crate::shown;

sentences! {
    /// The target's layout, and the limits of its catalog and readers.
    pub enum TargetNote {
        PartitionColumnsBecomeOrdinary => ("the source's partition columns become ordinary columns"),
        Unpartitioned => ("the source is partitioned, the target is not"),
        PartitionColumnDropped { column: String } => ("the target is not partitioned by {column}, which is dropped"),
        PartitionFieldDropped { transform: String, column: String } => (
            "the target is not partitioned by {transform} of {column}, which is dropped",
        ),
        IdentifierFieldsKept { fields: Vec<String> } => (
            "the target keeps the identifier fields {} as required fields; their values are not checked for \
             duplicates",
            quoted(fields),
        ),
        IdentifierFieldsLost { fields: Vec<String>, why: IdentifierLoss } => (
            "the source's identifier fields {} are not kept, because {why}",
            quoted(fields),
        ),
        LayoutOfExistingTable => (
            "the table exists, so the policy's partitioning, sort order, format version and properties are not used",
        ),
        NullInNewRows { column: String } => ("column {column} of the existing table is null in the new rows"),
        ColumnAddedToExistingTable { column: String } => (
            "the existing table gets the column {column}, which is null in the rows of others",
        ),
        PropertiesLeftBehind { properties: Vec<String> } => (
            "table properties that are left behind, because they would change how Iceberg behaves or are too long: \
             {}",
            quoted(properties),
        ),
        PlacedByCatalog => (
            "the catalog chooses the table's location, so readers see an empty table during the first copy; a \
             rollback drops the table, and the catalog may then delete its files",
        ),
        ChangesExistingTable { most_rows: Option<u64>, mode: String, is_append: bool } => (
            "the table exists, and gets {} new rows by {mode} in one commit; {}",
            most_rows.map_or("the".to_owned(), |rows| format!("at most {}", shown::number(rows))),
            if *is_append { "that commit removes no row" } else { "the rows that they replace are removed" },
        ),
        RoundsChangeExistingTable { may_displace: bool } => (
            "later rounds keep these rows in step: a row that leaves the source leaves the table{}",
            optional(*may_displace, "; a row that it displaced returns only with a rollback"),
        ),
        Created => ("the table does not exist, and is created"),
        Rejects { table: TableName, max_percent: String } => (
            "rows that break a rule go to {table}, up to {max_percent} % of the rows read",
        ),
        PropertiesPassedOn { properties: Vec<String> } => (
            "these properties are set for the table's later writers, and Skein's own files do not follow them: {}",
            properties.join(", "),
        ),
        NoDistinctCounts => ("it gets no distinct counts: the statistics of an existing table are left to its owners"),
        RejectsKeepOnlyForms => (
            "a malformed line can have a masked value in any column, so rejects keep only the form of strings",
        ),
        Version3Unknown { connection: ConnectionName, database: String } => (
            "the catalog does not tell whether it takes format version 3; `skein connections check {connection} \
             --database {database}` tries it",
        ),
        CatalogTakesNoCommits => ("the catalog takes no commits: the table cannot be synced, repaired or cut over"),
        CatalogKeepsNoTags { property: String } => (
            "the catalog keeps no tags: a hand-over names its snapshot in the property {property}",
        ),
        NoTagInS3Tables { property: String } => (
            "S3 Tables expires no snapshot of a table with a tag, so a hand-over names its snapshot only in the \
             property {property}",
        ),
        UnreferencedFilesInS3Tables => (
            "by default, S3 Tables removes files that are not committed within three days; if the copy may run or be \
             paused for longer, raise unreferencedDays in the table bucket's maintenance configuration",
        ),
        RowIdsNotKept => (
            "rows that Skein rewrites in a round, a compaction or an upsert get a new _row_id, so readers of row \
             lineage see them as deleted and inserted",
        ),
        Version3Readers => (
            "Athena and older engines, such as Trino 434, cannot read format version 3, and a table cannot be \
             downgraded; if they must read it, leave out target.formatVersion",
        ),
        AdoptedFilesInImpala => ("adopted files are outside the table's folder, which Impala refuses by default"),
        AdoptedFilesLackPartitionColumns => (
            "adopted files lack the partition columns: Auron and ClickHouse before 26.8 read them as null, and \
             Snowflake may fail; copy the table if one of these reads it",
        ),
        AdoptedFilesInGlue => (
            "in Glue, Athena's DROP TABLE and Glue's snapshot retention may delete the source's files; use neither \
             on this table while the source is needed",
        ),
    }
}

sentences! {
    /// Why a target does not get the identifier fields of its source.
    pub enum IdentifierLoss {
        Dropped { field: String } => ("{field:?} is dropped"),
        Changed { field: String } => ("a rule changes the values of {field:?}, so that two rows may get the same"),
        Merged => ("the tables of a merge may have the same values in them"),
        ExistingTable => ("the table exists, and keeps its own schema"),
        PublishedWithout => ("the table is already published without any"),
    }
}
