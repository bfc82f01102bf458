//! The stored form of round 0's record.

use serde::{Deserialize, Serialize};
use skein_model::data_plane::StagedRound;
use skein_model::evidence::TableEvidence;

use super::RoundRecord;

/// The document of a first copy's intent. It is a table's evidence at the top level, because an evidence bundle has these exact
/// bytes as `evidence.json`. It has no changes of the index, which follow from the results of the batches.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FirstRecord {
    /// The evidence of the files that it wrote.
    #[serde(flatten)]
    pub evidence: TableEvidence,
    /// The snapshot that was read back, if the table exists. Releases before format 8 did not keep it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staged: Option<StagedRound>,
}

impl From<FirstRecord> for RoundRecord {
    fn from(first: FirstRecord) -> Self {
        Self { evidence: first.evidence, staged: first.staged, ..Self::default() }
    }
}
