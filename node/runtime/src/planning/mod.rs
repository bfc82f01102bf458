//! Gathers the facts from which first copies and rounds are planned.

pub mod drift;
pub mod first;
pub mod inputs;
pub mod masks;
pub mod matching;
pub mod sources;
