//! Support for the tests of this crate and for the simulator. The programs call none of it.

pub mod judgements;
