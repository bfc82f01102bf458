//! What stands in the rows of a scripted source: every cell follows from the row's number.
//!
//! In: a number, a partition. Out: columns and cells, as texts. Holds: the rule that makes cells of a number, with nulls
//! in two columns. Not here: what becomes of rows (`rows`, and independently of that `recipe`).

use skein_model::source::SourceColumn;
use skein_model::types::DataType;

/// A value as text; nothing for null.
pub(crate) type Cell = Option<String>;

/// Every so many-th row has no name.
const NAMELESS: u64 = 5;
/// Rows whose number leaves [`UNPLAYED_REST`] when it is divided by this have no number of plays.
const UNPLAYED: u64 = 7;
const UNPLAYED_REST: u64 = 3;
/// Numbers of plays are below this.
const MOST_PLAYS: u64 = 100;
/// So many consecutive numbers have one artist.
const ROWS_OF_AN_ARTIST: u64 = 10;

/// The name in each row of an existing table's owners.
const OWNERS: &str = "owners";

/// The columns of a source.
pub(crate) fn columns(partitioned: bool) -> Vec<SourceColumn> {
    let column = |name: &str, data_type, partition| SourceColumn { name: name.to_owned(), data_type, partition };
    let mut columns = vec![
        column("id", DataType::BigInt, false),
        column("name", DataType::String, false),
        column("plays", DataType::BigInt, false),
        column("artist", DataType::BigInt, false),
    ];
    if partitioned {
        columns.push(column("part", DataType::String, true));
    }
    columns
}

/// The cells of one row, in the order of the columns.
pub(crate) fn cells(value: u64, part: Option<u32>) -> Vec<Cell> {
    let mut cells = vec![
        Some(value.to_string()),
        (!value.is_multiple_of(NAMELESS)).then(|| format!("n{value}")),
        (value % UNPLAYED != UNPLAYED_REST).then(|| (value % MOST_PLAYS).to_string()),
        Some(artist_of(value).to_string()),
    ];
    cells.extend(part.map(|part| Some(part_name(part))));
    cells
}

/// The cells of a row that the owners of an existing table have written.
pub(crate) fn of_owners(value: u64, part: Option<u32>) -> Vec<Cell> {
    let mut cells = cells(value, part);
    cells[1] = Some(OWNERS.to_owned());
    cells
}

/// Whether a row was made by [`of_owners`].
pub(crate) fn is_of_owners(row: &[Cell]) -> bool {
    row.get(1).is_some_and(|name| name.as_deref() == Some(OWNERS))
}

/// The number that a row was made of.
pub(crate) fn value_of(row: &[Cell]) -> Option<u64> {
    row.first()?.as_ref()?.parse().ok()
}

/// The artist of a number, which is the key of `keepOne` and of upserts.
pub(crate) fn artist_of(value: u64) -> u64 {
    value / ROWS_OF_AN_ARTIST
}

/// The value of the partition column.
pub(crate) fn part_name(part: u32) -> String {
    format!("p{part}")
}

/// The values of a source partition.
pub(crate) fn partition(part: Option<u32>) -> Vec<Cell> {
    part.map(|part| Some(part_name(part))).into_iter().collect()
}

/// Bytes that differ for different lists of cells.
pub(crate) fn encode<'a>(cells: impl Iterator<Item = &'a Cell>, bytes: &mut Vec<u8>) {
    for cell in cells {
        match cell {
            None => bytes.push(0),
            Some(text) => {
                bytes.push(1);
                bytes.extend_from_slice(&(text.len() as u64).to_le_bytes());
                bytes.extend_from_slice(text.as_bytes());
            }
        }
    }
}
