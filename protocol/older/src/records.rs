//! The record of a first copy, as releases up to 0.6 stored it.

use serde::Deserialize;

/// A table's evidence at the top level of the document. The parameters are today's types.
#[derive(Debug, Deserialize)]
pub struct FirstRecord<Evidence, Snapshot> {
    /// The evidence of the files that the copy wrote.
    #[serde(flatten)]
    pub evidence: Evidence,
    /// The snapshot that was read back, if the table existed. Releases before format 8 did not keep it.
    pub staged: Option<Snapshot>,
}
