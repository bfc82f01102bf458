//! Limits the workers that do one kind of work at once. Further callers wait, in the order in which they came.

use std::collections::BTreeMap;

use skein_model::connection::Connections;
use skein_model::ids::ConnectionName;
use tokio::sync::Semaphore;

/// The places for one kind of work.
pub(super) struct Lane {
    all: Semaphore,
    by_source: BTreeMap<ConnectionName, Semaphore>,
}

impl Lane {
    /// One source may take `share` places. There are `spare` more, so that a stalled source does not hold up the others.
    pub(super) fn new(connections: &Connections, share: usize, spare: usize) -> Self {
        let by_source = connections.keys().map(|name| (name.clone(), Semaphore::new(share))).collect();
        Self { all: Semaphore::new(share + spare), by_source }
    }

    /// Waits for a place, which is held until the result is dropped.
    pub(super) async fn enter(&self, source: &ConnectionName) -> impl Sized + use<'_> {
        let of_source = match self.by_source.get(source) {
            Some(places) => Some(places.acquire().await),
            None => None,
        };
        (of_source, self.all.acquire().await)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_source_takes_only_its_share_and_all_sources_only_the_lane() {
        let connection = serde_json::from_str(r#"{"kind": "hive-files", "warehouse": "/w"}"#).unwrap();
        let mut connections = Connections::from([("stalled".into(), connection)]);
        connections.insert("other".into(), connections[&"stalled".into()].clone());
        let lane = Lane::new(&connections, 2, 1);
        let (stalled, other) = ("stalled".into(), "other".into());
        let patience = Duration::from_secs(1);
        let held = [lane.enter(&stalled).await, lane.enter(&stalled).await];
        assert!(timeout(patience, lane.enter(&stalled)).await.is_err());
        let _spare = timeout(patience, lane.enter(&other)).await.unwrap();
        assert!(timeout(patience, lane.enter(&other)).await.is_err());
        drop(held);
        assert!(timeout(patience, lane.enter(&other)).await.is_ok());
    }
}
