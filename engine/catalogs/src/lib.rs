//! Reads and changes the metadata of tables. [`metastore`] and [`glue`] are the clients of those two services. [`iceberg`] writes
//! and reads Iceberg's metadata files and manifests, commits them to any supported catalog, and reads a table back through them.
//! The control plane decides when a commit is sent.

pub mod glue;
pub mod iceberg;
pub mod metastore;
