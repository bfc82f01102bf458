//! Does the work on a table's rows. [`batch`] runs one batch of a plan, from source files to staged files and their evidence, and
//! [`checks`] evaluates a policy's SQL checks on the result. Where a plan asks Hive or Spark to confirm or to write the rows,
//! [`hiveserver2`] and [`spark`] send the statements. Evidence is only collected here; the control plane judges it.

pub mod batch;
pub mod checks;
pub mod hiveserver2;
pub mod metrics;
pub mod spark;

pub use hiveserver2::{SqlSession, StatementOutcome};
