//! What Skein learns of the data, and whom it tells: anomalies, OpenLineage and DataHub.

mod anomalies;
mod catalogs;

const UNATTENDED: &str = "approval: { required: false }\nfollow: { every: 7d, settle: 1s }";
