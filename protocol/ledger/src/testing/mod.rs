//! Support for the tests of this crate and of those above it. The programs call none of it.

pub mod scenario;
