//! Runs the decoders on the kept corpus and on generated values.

mod corpus;
mod network_types;
