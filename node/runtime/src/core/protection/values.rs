//! Keeps a table's values out of the documents that would have them. A column can get its mask later, and a blob cannot be
//! erased, so the values stay in the memory of the node that found them. Every reader must be able to do without them.

use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_decisions::verify::{SampleRow, Verification};
use skein_model::data_plane::BatchResult;
use skein_model::hash::Hash256;
use skein_model::ids::{BatchId, MigrationId};
use skein_model::plan::Plan;
use skein_model::witness::Facts;

use crate::core::{Core, DocumentError};

/// The name of some values in memory.
#[derive(Serialize)]
pub enum ValuesOf {
    /// The sample rows of a verification's document.
    Verification(Hash256),
    /// The witness's bounds in a batch's result, or in a plan of checks.
    Witness(Hash256),
    /// The partial aggregates of one batch of a plan of checks.
    CheckBatch(Hash256, BatchId),
    /// The aggregates of a table's groups.
    Checks(MigrationId),
}

impl ValuesOf {
    fn name(&self) -> Hash256 {
        Hash256::of_document(self).expect("ids have a JSON form")
    }
}

/// The least and the greatest value of each column of a witness.
#[derive(Default, Serialize, serde::Deserialize)]
pub struct WitnessBounds(Vec<(Option<String>, Option<String>)>);

impl WitnessBounds {
    /// Moves the bounds out of `facts`, so that they are not stored.
    pub fn take(facts: Option<&mut Facts>) -> Self {
        let columns = facts.into_iter().flat_map(|facts| &mut facts.columns);
        Self(columns.map(|column| (column.least.take(), column.greatest.take())).collect())
    }

    /// Puts the bounds back into `facts`.
    pub fn restore(self, facts: Option<&mut Facts>) {
        let mut bounds = self.0.into_iter();
        for column in facts.into_iter().flat_map(|facts| &mut facts.columns) {
            (column.least, column.greatest) = bounds.next().unwrap_or_default();
        }
    }
}

/// The witness's bounds of several results, in their order. The bounds of only some results would merge into wrong ones, so
/// either all results get theirs, or none has any.
pub struct RecalledBounds(Option<std::vec::IntoIter<WitnessBounds>>);

impl RecalledBounds {
    /// Whether this node still has the bounds of every result.
    pub fn is_complete(&self) -> bool {
        self.0.is_some()
    }

    /// Gives the next result its bounds.
    pub fn restore_next(&mut self, result: &mut BatchResult) {
        let bounds = self.0.as_mut().and_then(Iterator::next).unwrap_or_default();
        bounds.restore(result.evidence.witness.as_mut());
    }
}

impl Core {
    /// Keeps values of a table in this node's memory, and never on a disk.
    pub fn remember(&self, of: &ValuesOf, values: &impl Serialize) {
        self.ledger.blobs().remember(of.name(), serde_json::to_vec(values).expect("strings have a JSON form"));
    }

    /// The values that were remembered, unless the node has restarted or dropped them since.
    pub fn recall<T: DeserializeOwned>(&self, of: &ValuesOf) -> Option<T> {
        let bytes = self.ledger.blobs().recall_here(of.name())?;
        Some(serde_json::from_slice(&bytes).expect("this process wrote it"))
    }

    /// The remembered bounds of these results, if the plan has a witness.
    pub fn recall_bounds(&self, plan: &Plan, results: &[Hash256]) -> RecalledBounds {
        if plan.checks.witness.is_none() {
            return RecalledBounds(None);
        }
        let all: Option<Vec<_>> = results.iter().map(|hash| self.recall(&ValuesOf::Witness(*hash))).collect();
        RecalledBounds(all.map(Vec::into_iter))
    }

    /// Stores a verification, and returns it, without its sample rows.
    pub async fn store_verification(
        &self,
        mut verification: Verification,
    ) -> Result<(Hash256, Verification), DocumentError> {
        let findings = verification.report.findings.iter_mut();
        let samples: Vec<Vec<SampleRow>> = findings.map(|finding| std::mem::take(&mut finding.samples)).collect();
        let (hash, stored) = self.store(verification).await?;
        if !samples.is_empty() {
            self.remember(&ValuesOf::Verification(hash), &samples);
        }
        Ok((hash, stored))
    }

    /// Reads a verification, with its sample rows if a node still has them.
    ///
    /// # Errors
    /// As for [`Core::document`].
    pub async fn verification(&self, hash: Hash256) -> Result<Verification, DocumentError> {
        let mut verification: Verification = self.document("the last verification", hash).await?;
        let findings = &mut verification.report.findings;
        if !findings.is_empty()
            && let Some(bytes) = self.ledger.blobs().recall(ValuesOf::Verification(hash).name()).await
        {
            let samples: Vec<Vec<SampleRow>> =
                serde_json::from_slice(&bytes).map_err(|error| crate::core::bad("sample rows", &error))?;
            findings.iter_mut().zip(samples).for_each(|(finding, rows)| finding.samples = rows);
        }
        Ok(verification)
    }
}
