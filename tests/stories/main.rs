//! The tests of `cargo test` that start programs: one story for each main task, judged by pyiceberg and DuckDB, and a sample of
//! simulation seeds. The variants of these stories are in `tests/suite`, which `tests/run` runs.

mod fleet;
mod seeds;
mod table;
