//! The witness: the legacy engine computes itself what its table holds, and must come to the same as the new one.
//!
//! This module has what both sides share, and finds the first difference. The engine's `hiveserver2` makes and asks the queries.
//!
//! [`Scope`] says which rows and columns are compared, and where this side finds them: batches and queries both follow it, so they speak
//! of the same. The engine's `dialect` has the expressions, which must give what `docs/reference/checksums.md` says of each type.

mod spark_forms;
mod spark_query;

pub use crate::evidence::testimonies::facts::{ColumnFacts, Facts, found};
pub use crate::evidence::testimonies::testimony::{Answer, Pair, Testimony, first_difference, pairs};
pub use crate::evidence::testimonies::value::{
    MAX_SHOWN, Value, has_bounds, has_hive_text, has_sum, scale_of, unscaled,
};
pub use crate::plan::witness_scope::{Column, Place, Rows, Scope, Witnessed};
pub use spark_forms::{Times, hashable, spark_comparable};
pub use spark_query::spark_query;
