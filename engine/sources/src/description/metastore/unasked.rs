//! Chooses the partitions whose details a metastore is asked for, and keeps the values of the others.

use serde::{Deserialize, Serialize};
use skein_engine_catalogs::metastore::Table;
use skein_model::round::{Partition, PartitionScope};
use skein_model::types::DataType;

use crate::window::WindowFilter;

/// The partitions of a table that a description should have.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AskedPartitions<'a> {
    pub(crate) scope: &'a PartitionScope,
    pub(crate) window: Option<&'a str>,
}

/// The partitions that a description leaves out. A new partition outside the window then changes neither its hash nor a plan.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct UnaskedPartitions {
    pub(super) skipped: Vec<Partition>,
    pub(super) outside_window: Vec<Partition>,
}

impl UnaskedPartitions {
    pub(super) fn count(&self) -> usize {
        self.skipped.len() + self.outside_window.len()
    }
}

pub(super) struct PartitionChoice<'a> {
    scope: &'a PartitionScope,
    /// The listing applies the window again, and reports why it does not fit.
    window: Option<WindowFilter<'a>>,
    keys: Vec<(String, DataType)>,
    pub(super) unasked: UnaskedPartitions,
}

impl<'a> PartitionChoice<'a> {
    pub(super) fn of(table: &Table, asked: AskedPartitions<'a>) -> Self {
        let columns = table.partition_columns.iter();
        let keys = columns.map_while(|column| Some((column.name.clone(), column.type_text.parse().ok()?))).collect();
        let window = asked.window.map(WindowFilter::new);
        Self { scope: asked.scope, window, keys, unasked: UnaskedPartitions::default() }
    }

    pub(super) fn asks_for_all(&self) -> bool {
        *self.scope == PartitionScope::All && self.window.is_none()
    }

    /// Whether the partition with these values is left out.
    pub(super) fn leaves_out(&mut self, values: &[Option<String>]) -> bool {
        if self.scope.skips(values) {
            self.unasked.skipped.push(values.to_vec());
        } else if self.window.as_mut().is_some_and(|window| window.contains(&self.keys, values) == Some(false)) {
            self.unasked.outside_window.push(values.to_vec());
        } else {
            return false;
        }
        true
    }
}
