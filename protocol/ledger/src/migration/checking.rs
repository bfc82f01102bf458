//! The batches that a large validation adds to its run.
//!
//! They are further stages, so they are scheduled, stolen and retried like any other batch. They are removed when the validation
//! ends, which leaves a published migration with the stages of its plan.

use serde::{Deserialize, Serialize};
use skein_model::hash::Hash256;
use skein_model::ids::BatchId;

use super::{Batches, Migration, Phase};

/// The check batches that a validation asks for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedChecks {
    /// The blob with their tasks.
    pub document: Hash256,
    /// The number of batches in each stage.
    pub batches: Vec<u32>,
}

/// A validation that has check batches.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checking {
    /// The blob with their tasks.
    pub document: Hash256,
    /// The position of their first stage.
    pub first_stage: u32,
    /// Whether some are not done. The [step](Migration::step) is then `Execution`, while users still see a validation.
    pub is_open: bool,
}

impl Migration {
    /// The stages of its plan, without those of check batches. The last one has the data files.
    #[must_use]
    pub fn planned_stages(&self) -> &[Batches] {
        &self.stages[..self.checking.as_ref().map_or(self.stages.len(), |checking| checking.first_stage as usize)]
    }

    /// Whether a batch is of the validation.
    #[must_use]
    pub fn is_check_batch(&self, id: BatchId) -> bool {
        self.checking.as_ref().is_some_and(|checking| id.stage.0 >= checking.first_stage)
    }

    /// Its step as users know it, for whom check batches are a part of the validation.
    #[must_use]
    pub fn shown_step(&self) -> Phase {
        match self.step() {
            Phase::Execution if self.checking.is_some() => Phase::Validation,
            step => step,
        }
    }

    /// Forgets the check batches, so that another validation reads every file again.
    pub(crate) fn end_checking(&mut self) {
        if let Some(checking) = self.checking.take() {
            // Only a second stage needs scratch files.
            self.uncollected |= self.stages.len() > checking.first_stage as usize + 1;
            self.stages.truncate(checking.first_stage as usize);
        }
    }
}
