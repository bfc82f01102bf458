//! The names for which this node has sent an unconditional drop and got no answer. They outlive the job that sent the drop,
//! because a pause or a retry ends that job.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use skein_model::ids::{ConnectionName, TableName};

/// For each name, the monotonic time until which its drop may still arrive.
#[derive(Debug, Default)]
pub(crate) struct DropsInFlight(Mutex<BTreeMap<(ConnectionName, TableName), Duration>>);

impl DropsInFlight {
    pub(crate) fn note(&self, connection: &ConnectionName, table: &TableName, until: Duration) {
        let mut drops = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        drops.insert((connection.clone(), table.clone()), until);
    }

    /// For how much longer a drop of this name may arrive.
    pub(crate) fn remaining(&self, connection: &ConnectionName, table: &TableName, now: Duration) -> Option<Duration> {
        let mut drops = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        drops.retain(|_, until| *until > now);
        drops.get(&(connection.clone(), table.clone())).map(|until| *until - now)
    }
}
