//! Batches as a whole: small tables through plans that the planner made.

mod carrying;
mod dictionaries;
mod failures;
mod levels;
mod model;
mod order;
mod packing;
mod partitions;
mod rules;
mod strict;
mod ties;
mod values;
mod witness;
