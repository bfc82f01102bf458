//! Notes that an approver must not miss.

use crate::ids::{ConnectionName, TableName};
use crate::note::phrases::{optional, quoted};
use crate::shown;
use crate::types::DataType;

sentences! {
    /// A risk that does not prevent a migration. As a note, its sentence begins with "warning:".
    pub enum Warning {
        DefaultLikeCall { column: String, default: String } => (
            "the default of column {column} reads like a call, and every row gets that very string: {default:?}. To \
             compute a value, use schema.compute",
        ),
        MaskLifted { column: String } => ("column {column} is published in clear, because the policy lifts its mask"),
        DuplicatesWithoutColumn { column: String } => (
            "dropDuplicates also removes rows that differ only in the dropped column {column}, which cannot be read",
        ),
        OrderedAsStrings { column: String, cast_to: DataType } => (
            "this table was published with keepOne ordering the strings of column {column} before their cast to {cast_to}: \
             10 comes before 9, and 02/01/2024 before 31/12/2023. If that order is wrong, roll the table back and migrate it again",
        ),
        OrderedByStrings { column: String } => (
            "duplicates are ordered by the strings of column {column}, so 10 comes before 9. Cast the column to a number or a time, \
             or to a string if that order is right",
        ),
        CreationForbidden { connection: ConnectionName, database: String } => (
            "the catalog forbids Skein to create tables; try `skein connections check {connection} --database \
             {database}` before the copy",
        ),
        CapitalsInS3Tables { names: Vec<String> } => (
            "Glue and Athena cannot use a table in S3 Tables if its name or a column's has capitals: {}. Choose \
             lower-case names with target.name and schema.rename",
            quoted(names),
        ),
        RetentionInS3Tables { properties: Vec<String> } => (
            "S3 Tables expires no snapshot of a table that has {}; set the retention in the table's maintenance \
             configuration instead",
            properties.join(" or "),
        ),
        TransformsInDatabricks { fields: Vec<String> } => (
            "Databricks supports no partition transforms in managed tables, and may refuse {}; partition by plain \
             columns, or set `partitioning: none`",
            fields.join(", "),
        ),
        TinyPartitions { partition_bytes: u64, coarser: String } => (
            "partitions of about {} make tiny files and slow queries; a coarser choice is `partitioning: {coarser}`",
            shown::bytes(*partition_bytes),
        ),
        SparkNotUsed { why: String } => ("Skein's own engine migrates this table, and not Spark: {why}"),
        ClearValuesRemain {
            columns: Vec<String>,
            table: TableName,
            table_in_sql: String,
            is_adopted: bool,
            rejects: Option<TableName>,
        } => (
            "clear values of {} remain in the earlier snapshots of {table}{} until its owners remove them. Once the table has \
             the mask, run in Spark: CALL system.expire_snapshots(table => {table_in_sql}, older_than => TIMESTAMP \
             '2999-01-01 00:00:00', retain_last => 1), and three days later system.remove_orphan_files.{} See `skein docs mask`",
            columns.join(", "),
            rejects.as_ref().map(|rejects| format!(" and {rejects}")).unwrap_or_default(),
            optional(*is_adopted, " With gc.enabled=true, both delete the adopted files of the source: retire that first."),
        ),
        HistoryRemoved { columns: Vec<String> } => (
            "to remove the clear values of {}, Skein expires its earlier snapshots of the table and its rejects once the rows \
             are masked, and deletes the files that it wrote for them. Time travel and rollbacks to before the mask end",
            columns.join(", "),
        ),
        FolderNotListed { folder: String } => (
            "Skein may not list {folder}, so it cannot tell whether that folder has another table's data. Readers that open \
             the folder without the catalog can see rows before they are proved, and after a rollback. To prevent both, allow \
             the listing",
        ),
        AppendedBefore { policy: String } => (
            "policy {policy} has put this source into the table already; its rows would be there twice",
        ),
        ChangedInReading { change: String } => ("{change}"),
        Other { text: String } => ("{text}"),
    }
}
