//! Passes the facts of a listing to the inspection that follows it in the same job, which may run in another process.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use skein_engine_storage::places::ListedObjects;
use skein_model::ids::TableName;
use skein_model::round::PartitionScope;
use skein_model::source::ReadOptions;

use crate::description::metastore::TableEntry;

/// The answers of the metastore and the store. The inspection asks again for any that is absent.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Observation {
    pub(crate) dataset: TableName,
    pub(crate) window: Option<String>,
    pub(crate) entry: Option<TableEntry>,
    pub(crate) objects: Option<ListedObjects>,
}

impl Observation {
    pub(crate) fn encode(&self) -> Arc<str> {
        serde_json::to_string(self).expect("an observation has a JSON form").into()
    }

    /// The observation in a request, as far as `scope` reaches. `None` unless it is of this table and window, and covers the scope.
    pub(crate) fn of(dataset: &TableName, scope: &PartitionScope, reading: &ReadOptions) -> Option<Self> {
        let mut observation: Self =
            serde_json::from_str(reading.observation.as_ref()?).expect("this program has encoded it");
        if observation.dataset != *dataset || observation.window != reading.window {
            return None;
        }
        if let Some(entry) = observation.entry.take() {
            observation.entry = Some(entry.narrowed(scope)?);
        }
        Some(observation)
    }
}
