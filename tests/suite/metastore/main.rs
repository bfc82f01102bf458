//! A real Hive Metastore as the source: what Spark wrote and the metastore knows, migrated by real nodes, against what Spark
//! counts; and Spark itself as the witness of it (`suite/witness`), which shares the metastore.

mod compatibility;
mod expressions;
mod migrating;
mod moving;
mod scripts;
mod site;
#[path = "../witness/mod.rs"]
mod witness;
