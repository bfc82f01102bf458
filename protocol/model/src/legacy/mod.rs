//! Recovers facts from documents that were stored with sentences only: by releases up to 0.4, or in a fleet of format 8.
//!
//! The words in these parsers are those of the releases. They must stay as they are when today's sentences are reworded.

mod notes;
mod problems;
