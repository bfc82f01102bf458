//! Parquet files: what their footers tell, how their columns become the described ones, and reading them.
//!
//! In: files, described columns. Out: tails, record batches. Not here: partition columns and checks for changed
//! files (`read`), what is made of differences between files (`columns`).

pub mod audit;
pub mod by_id;
mod chunks;
mod declared;
mod footer;
mod held;
mod int96;
mod intact;
mod joined;
mod long_times;
mod old_schema;
mod pages;
mod portable;
mod reader;
mod schema;
mod used_keys;

pub(crate) use footer::Shapes;
pub use footer::tail;
pub use held::Holding;
pub use reader::ParquetReader;
