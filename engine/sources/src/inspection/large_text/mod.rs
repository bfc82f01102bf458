//! Divides the work on large text tables: `borders` splits Hive's text files, and `surveys` infers types in batches.

mod borders;
pub(crate) mod surveys;
#[cfg(test)]
mod tests;
