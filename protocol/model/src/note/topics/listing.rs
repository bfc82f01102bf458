//! Notes on a source's folders and files.

use crate::shown;

sentences! {
    /// Findings of a listing.
    pub enum ListingNote {
        MissingFolder { location: String } => ("{location} does not exist, so the table has no rows."),
        ProjectedPartitions => (
            "The partitions are those of the table's partition projection, as Athena and Trino show them; Hive \
             shows only those that are registered.",
        ),
        UnnamedFolderColumns { columns: Vec<String> } => (
            "The folders' names are kept as partition columns ({}). --folder-columns (a connection's \
             `folderColumns`) names them.",
            columns.join(", "),
        ),
        SymlinkManifests { files: usize } => (
            "{files} data files are named by lists in the table's folders (SymlinkTextInputFormat), and these are \
             migrated.",
        ),
        SubfoldersRead { first_folder: String } => (
            "Folders that are no partitions are read with their table or partition ({first_folder:?}).",
        ),
        EmptyFiles { files: usize, first_file: String } => (
            "{files} files without a byte hold no rows and are left out ({first_file:?}).",
        ),
        DescribedPartitionsWithoutFolder { partitions: usize, location: String } => (
            "{partitions} described partitions have no folder under {location} and hold no rows.",
        ),
        PartitionsWithoutFolder { partitions: usize, first_partition: String } => (
            "{partitions} partitions have no folder and hold no rows ({first_partition:?}).",
        ),
        PartitionsOutside { partitions: usize, first_partition: String } => (
            "{partitions} partitions lie outside of the table's folder ({first_partition:?}): their rows are \
             migrated.",
        ),
        ReadAsExport => ("The files are read as the export of a cloud service (`skein docs exports`)."),
        MissingUnloadedFiles { files: usize, first_file: String } => (
            "The export may be INCOMPLETE: its manifest lists {} that the table's folder lacks \
             ({first_file:?}). Those rows are not migrated.",
            shown::counted(*files as u64, "file"),
        ),
        DatesInFileNames { one: String, other: String } => (
            "The file names have dates, as in {one:?} and {other:?}, which the table does NOT keep. If no column has them, \
             copy the folder to a new target with --layout database, and `strategy: merge`, `target.name` and `target.originColumn` in the policy.",
        ),
        UnlikeFileNames { one: String, other: String } => (
            "Files with unlike names, such as {one:?} and {other:?}, are merged into ONE table. If each is a table, \
             copy their folder to a new target with --layout database (a connection's `layout`).",
        ),
    }
}
