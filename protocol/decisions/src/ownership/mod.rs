//! Decides who may write a table, and judges what other writers and earlier loads have left in it.

pub mod loads;
pub mod others;
pub mod outputs;
pub mod owners;
