//! Finds the policy or table that a person has named, or the nearest name if there is none.

use std::collections::BTreeSet;
use std::fmt::Display;

use anyhow::{Result, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_model::ids::{MigrationId, TableName};
use skein_model::text::nearest::nearest;
use skein_protocol::api::{
    ActionAnswer, ApplyAnswer, MigrationDetail, MigrationRow, Page, PolicyDetail, PolicyRow, Status,
};
use skein_protocol::programme::InboxItem;

use super::{Client, given};
use crate::output::{self, one_line};

/// The most tables among which the nearest name is searched.
const SEARCHED_TABLES: u32 = 10_000;
/// Migrations or decisions in one request, so that an entry of the ledger stays under a megabyte.
pub(crate) const ITEMS_PER_REQUEST: usize = 5_000;

/// Whether a word names a table. A policy's name has no dot, so the two cannot be confused.
pub(crate) fn is_table(word: &str) -> bool {
    word.parse::<TableName>().is_ok() || word.parse::<MigrationId>().is_ok()
}

impl Client {
    pub(crate) fn status(&self, policy: Option<&str>) -> Result<Status> {
        self.get("/v1/status", &given([("policy", &policy)]))
    }

    /// Sends a request about `tables`, and keeps only those that were not refused.
    pub(crate) fn post_for<R: Serialize>(
        &self,
        path: &str,
        tables: &mut Vec<MigrationRow>,
        request: impl Fn(Vec<MigrationId>) -> R,
    ) -> Result<ActionAnswer> {
        let answer = self.post_in_parts(path, tables, |part| request(ids(part)))?;
        let refused = refused_ids(&answer);
        tables.retain(|row| !refused.contains(&row.id));
        Ok(answer)
    }

    /// One migration, by its id or its table.
    pub(crate) fn migration(&self, name: impl Display) -> Result<MigrationDetail> {
        self.get(&format!("/v1/migrations/{name}"), &[])
    }

    /// A document that belongs to a migration, such as its `plan` or `report`.
    pub(crate) fn part_of<T: DeserializeOwned>(&self, migration: impl Display, part: &str) -> Result<T> {
        self.get(&format!("/v1/migrations/{migration}/{part}"), &[])
    }

    pub(crate) fn policy(&self, name: &str) -> Result<PolicyDetail> {
        self.get(&format!("/v1/policies/{name}"), &[])
    }

    /// Submits a policy without an idempotency key.
    pub(crate) fn apply(&self, document: &str, reason: &str) -> Result<ApplyAnswer> {
        self.post_policy("/v1/policies", &[("reason", reason)], document, None)
    }

    /// Posts one request for each portion of `items`, because the node limits a request's size, and adds the answers up.
    pub(crate) fn post_in_parts<T, R: Serialize>(
        &self,
        path: &str,
        items: &[T],
        request: impl Fn(&[T]) -> R,
    ) -> Result<ActionAnswer> {
        let mut answer = ActionAnswer::default();
        for part in items.chunks(ITEMS_PER_REQUEST) {
            answer.add(self.post(path, &request(part))?);
        }
        Ok(answer)
    }

    /// Fails unless the caller can see a policy with this name.
    pub(crate) fn require_policy(&self, name: &str) -> Result<()> {
        if self.policy_names()?.iter().any(|policy| policy == name) {
            return Ok(());
        }
        // An approver also decides on other teams' policies that read protected columns. Only the inbox lists those.
        let inbox: Vec<InboxItem> = self.get("/v1/inbox", &[])?;
        if inbox.iter().any(|item| item.policy.0 == name) {
            return Ok(());
        }
        let next =
            self.correction(name)?.unwrap_or_else(|| "`skein policies` and `skein list` show the names".to_owned());
        bail!("no policy or table is called {name:?}\nnext: {next}")
    }

    /// A question such as "did you mean shop.orders?", if no policy or table has this name and one has nearly that name.
    pub(crate) fn correction(&self, word: &str) -> Result<Option<String>> {
        let policies = self.policy_names()?;
        let rows = self.migrations(&[], SEARCHED_TABLES)?.items;
        let tables: Vec<&TableName> = rows.iter().flat_map(|row| [&row.dataset, &row.target]).collect();
        Ok(nearest_name(word, &policies, &tables).map(|name| format!("did you mean {}?", one_line(&name))))
    }

    /// The name of the policy that migrates a table.
    pub(crate) fn policy_of(&self, table: &str) -> Result<String> {
        Ok(self.migration(table)?.row.policy.0)
    }

    /// The id of a policy's table, for a command that takes a single table.
    pub(crate) fn only_table_of(&self, policy: &str) -> Result<String> {
        self.require_policy(policy)?;
        let page = self.migrations(&[("policy", policy.to_owned())], 1)?;
        match page.items.first() {
            Some(row) if page.total == 1 => Ok(row.id.to_string()),
            _ => bail!(
                "this command takes one table, and policy {policy} has {}\nnext: name a table; `skein list {policy}` shows them",
                output::number(page.total)
            ),
        }
    }

    fn policy_names(&self) -> Result<Vec<String>> {
        let page: Page<PolicyRow> = self.pages("/v1/policies", &[], u32::MAX)?;
        Ok(page.items.into_iter().map(|row| row.name.0).collect())
    }
}

/// The known name that `word` probably means. A table's name without its database means that table.
fn nearest_name(word: &str, policies: &[String], tables: &[&TableName]) -> Option<String> {
    let full_names: Vec<String> = tables.iter().map(ToString::to_string).collect();
    let known = policies.iter().chain(&full_names).map(String::as_str);
    if known.clone().any(|name| name == word) {
        return None;
    }
    if let Some(name) = nearest(word, known) {
        return Some(name.to_owned());
    }
    let short_name = nearest(word, tables.iter().map(|table| table.table.as_str()))?;
    tables.iter().find(|table| table.table == short_name).map(ToString::to_string)
}

/// The ids of these migrations.
pub(crate) fn ids<C: FromIterator<MigrationId>>(rows: &[MigrationRow]) -> C {
    rows.iter().map(|row| row.id).collect()
}

/// The migrations for which a request was refused.
pub(crate) fn refused_ids(answer: &ActionAnswer) -> BTreeSet<MigrationId> {
    answer.refused.iter().map(|one| one.migration).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_name_leads_to_the_nearest_policy_or_table() {
        let policies = ["first".to_owned(), "shop".to_owned()];
        let tables = [TableName::new("shop", "orders"), TableName::new("shop", "refunds")];
        for (word, meant) in [
            ("frist", Some("first")),
            ("shop.ordres", Some("shop.orders")),
            ("Shop.Refunds", Some("shop.refunds")),
            ("refunds", Some("shop.refunds")),
            ("shop.orders", None),
            ("music", None),
        ] {
            assert_eq!(nearest_name(word, &policies, &Vec::from_iter(&tables)).as_deref(), meant, "{word}");
        }
    }
}
