//! Whole nodes in one process, over a scripted data plane, in virtual time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "tests own their runtimes and processes")]
#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod alerts;
mod api;
mod bottleneck;
mod console;
mod crashes;
mod data_catalogs;
mod definitions;
mod failures;
mod lifecycle;
mod messages;
mod missing_documents;
mod old_plans;
mod outages;
mod pieces;
mod publishing;
mod repositories;
mod requests;
mod same_seed;
mod sign_in;
mod spark;
mod support;
mod turnover;
mod upgrade;
mod weather;
mod whole;
