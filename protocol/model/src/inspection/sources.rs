//! The source tables of an inspection as a list.

use std::borrow::Cow;

use super::Inspection;
use crate::plan::PlanSource;

impl Inspection {
    /// The tables that it has read, as far as their formats are known. Only those of a union come with their files.
    #[must_use]
    pub fn sources(&self) -> Cow<'_, [PlanSource]> {
        if self.inputs.merged.is_empty() {
            return self.as_source_without_files().into_iter().collect();
        }
        Cow::Borrowed(&self.inputs.merged)
    }
}
