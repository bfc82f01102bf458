//! Recovers facts from the sentences that earlier releases stored in their place.

mod problems;
