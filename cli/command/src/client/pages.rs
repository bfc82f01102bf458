//! Lists that the node answers page by page.

use anyhow::Result;
use serde::de::DeserializeOwned;
use skein_protocol::api::{MAX_PAGE, MigrationRow, Page};

use super::Client;

impl Client {
    /// Up to `limit` migrations, over as many pages as it takes.
    pub(crate) fn migrations(&self, query: &[(&'static str, String)], limit: u32) -> Result<Page<MigrationRow>> {
        self.pages("/v1/migrations", query, limit)
    }

    /// All migrations that match `query`.
    pub(crate) fn all_migrations(&self, query: &[(&'static str, String)]) -> Result<Vec<MigrationRow>> {
        Ok(self.migrations(query, u32::MAX)?.items)
    }

    /// Up to `limit` items of a list, over as many pages as it takes.
    pub(crate) fn pages<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(&'static str, String)],
        limit: u32,
    ) -> Result<Page<T>> {
        let mut gathered: Option<Page<T>> = None;
        loop {
            let have = gathered.as_ref().map_or(0, |page| u32::try_from(page.items.len()).unwrap_or(u32::MAX));
            let mut query: Vec<(&str, String)> = query.to_vec();
            query.push(("limit", limit.saturating_sub(have).clamp(1, MAX_PAGE).to_string()));
            if let Some(cursor) = gathered.as_ref().and_then(|page| page.next.clone()) {
                query.push(("cursor", cursor));
            }
            let page: Page<T> = self.get(path, &query)?;
            let whole = match gathered.take() {
                None => page,
                Some(mut before) => {
                    before.items.extend(page.items);
                    Page { next: page.next, total: page.total, items: before.items }
                }
            };
            if whole.next.is_none() || whole.items.len() >= limit as usize {
                return Ok(whole);
            }
            gathered = Some(whole);
        }
    }
}
