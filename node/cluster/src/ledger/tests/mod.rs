//! Tests that need the private types of the ledger.

mod formats;
