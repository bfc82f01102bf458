//! Values of policies' expressions, as Hive and Spark compute them.
//!
//! A strict evaluation gives the same values, but fails a row where Hive would silently give null or a wrapped number (`strict`).

mod building;
mod casts;
mod compare;
mod decimals;
mod evaluate;
mod hashes;
mod json;
mod matching;
mod nested;
mod numbers;
mod strict;
mod texts;
mod times;
mod values;

#[cfg(test)]
mod tests;

pub use evaluate::Evaluator;
pub(crate) use hashes::HashKeys;
pub(crate) use strict::EvaluationError;
