//! Keeps a walk out of the partitions that are outside its window.

use skein_model::types::DataType;

use crate::listing::{Partitions, Walk};
use crate::window;

impl Walk<'_> {
    /// The partition columns that are known so far.
    fn typed_keys(&self) -> Vec<(String, DataType)> {
        match self.partitions {
            Partitions::FromFolders => self.listing.keys.iter().map(|key| (key.clone(), DataType::String)).collect(),
            Partitions::Described { columns, .. } | Partitions::Placed { columns, .. } => columns.clone(),
        }
    }

    /// Whether every partition that begins with these values is outside the window.
    pub(in crate::listing) fn is_outside_window(&mut self, values: &[Option<String>]) -> bool {
        if self.window.is_none() || values.is_empty() {
            return false;
        }
        let keys = self.typed_keys();
        self.window.as_mut().is_some_and(|(_, filter)| filter.leaves_out(&keys, values))
    }

    /// Whether the walk has left out a part of the folder with these values, or a folder around it.
    pub(in crate::listing) fn touches_outside(&self, values: &[Option<String>]) -> bool {
        self.window.as_ref().is_some_and(|(_, filter)| filter.touches_outside(values))
    }

    /// Records the partitions outside the window. A window that does not fit ends the walk without files, so that none is opened.
    pub(in crate::listing) fn finish_window(&mut self) {
        let Some((text, filter)) = self.window.take() else { return };
        let keys = self.typed_keys();
        // An empty folder shows no partition columns.
        if keys.is_empty() && self.files_found == 0 && matches!(self.partitions, Partitions::FromFolders) {
            return;
        }
        match filter.finish(&keys) {
            Ok(outside) => {
                self.findings.omit(window::omission(text, &self.listing.keys, &outside));
                self.listing.outside_window = outside;
            }
            Err(problem) => {
                self.findings.add(problem);
                self.is_refused = true;
            }
        }
    }
}
