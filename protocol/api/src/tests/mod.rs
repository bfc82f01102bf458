//! Tests on random logs, whose generator needs both the ledger and the decisions.

mod audit;
pub(crate) mod chance;
