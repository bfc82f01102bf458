//! Values of policies' expressions, as Hive and Spark compute them.
//!
//! In: a typed expression of the protocol, which has settled what is converted and what is refused; columns of a record batch.
//! Out: its value for each row. Holds: [`Evaluator`]. Nothing here fails on an ordinary value: what has no result is null, as in
//! Hive; only texts that Hive's versions read as different days are errors.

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
mod texts;
mod times;
mod values;

#[cfg(test)]
mod tests;

pub use evaluate::Evaluator;
pub(crate) use hashes::HashKeys;
