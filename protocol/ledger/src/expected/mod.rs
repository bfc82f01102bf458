//! Anomalies that people have marked as expected. They belong to a table of a policy, so they outlive its runs and generations.

use serde::{Deserialize, Serialize};
use skein_model::anomaly::Pattern;

/// A pattern that is not raised again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedPattern {
    /// The deviation, at its greatest expected size.
    pub pattern: Pattern,
    /// Who marked it.
    pub by: String,
}
