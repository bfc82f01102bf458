//! A real Hive Metastore as the source: what Spark wrote and the metastore knows, migrated by real nodes, against what Spark
//! counts; and Spark itself as the witness of it (`suite/witness`), which shares the metastore.

mod adopting;
mod compatibility;
mod consumers;
mod cutover;
mod delta;
mod expressions;
mod following;
mod layout;
mod merging;
mod migrating;
mod moving;
mod programme;
mod scripts;
mod site;
#[expect(dead_code, unused_imports, reason = "this suite needs only fleets and their nodes")]
#[path = "../fleet/support/mod.rs"]
mod support;
#[path = "../witness/mod.rs"]
mod witness;
