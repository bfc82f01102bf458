//! Remembers what the readiness of tables depends on, so that a page which refreshes itself reads no plan and no view again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use skein_model::connection::Ability;
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, MigrationId};
use skein_model::round::SourceViews;
use skein_protocol::readiness::{ColumnTypes, StoredTimes};

#[derive(Debug, Default)]
pub(crate) struct ReadinessCache {
    /// With the monotonic time of their reading.
    pub(crate) views: BTreeMap<ConnectionName, (Duration, Arc<SourceViews>)>,
    /// With the monotonic time of the catalog's answer.
    pub(crate) commits: BTreeMap<MigrationId, (Duration, Ability)>,
    /// With the monotonic time of their reading.
    pub(crate) column_types: BTreeMap<MigrationId, (Duration, Arc<ColumnTypes>)>,
    /// With the plan that told them.
    pub(crate) times: BTreeMap<MigrationId, (Hash256, StoredTimes)>,
}
