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
        let mut items = Vec::new();
        let mut cursor = None;
        loop {
            let left = (limit as usize - items.len()).clamp(1, MAX_PAGE as usize);
            let mut query = query.to_vec();
            query.push(("limit", left.to_string()));
            query.extend(cursor.map(|cursor| ("cursor", cursor)));
            let page: Page<T> = self.get(path, &query)?;
            items.extend(page.items);
            if page.next.is_none() || items.len() >= limit as usize {
                return Ok(Page { items, ..page });
            }
            cursor = page.next;
        }
    }
}
