//! Lets several sources share a ledger. They have one connection and one policy, so a table's name must mean one path in all of
//! them.
//!
//! After `skein copy wh/shop.db/orders lake`, the command `skein copy wh lake` joins that ledger, because it finds `shop.orders` at
//! the same path. `skein copy old/shop.db/orders lake` does not, and is then refused because the target exists.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use skein_model::connection::is_object;
use skein_model::ids::TableName;

use super::settings::Settings;
use super::summary::Summary;
use super::{LedgerFolder, LedgerLock, Ledgers};
use crate::local::source::list_paths;

type Paths = BTreeMap<TableName, String>;

pub(in crate::local) fn is_within(path: &str, folder: &str) -> bool {
    Path::new(path).starts_with(folder)
}

pub(in crate::local) fn are_nested(one: &str, other: &str) -> bool {
    is_within(one, other) || is_within(other, one)
}

impl Ledgers {
    /// Locks a ledger that a new `source` can share, if there is one.
    pub(in crate::local) fn join(
        &self,
        source: &str,
        connection: &Value,
        settings: &Settings,
    ) -> Result<Option<(LedgerFolder, LedgerLock)>> {
        if connection["kind"] != "hive-files" {
            return Ok(None);
        }
        let mut listed = None;
        for ledger in self.all()? {
            // Commands that run at the same time do not wait for each other.
            let Some(lock) = ledger.try_lock()? else { continue };
            let Summary { sources, paths: kept, shared_settings, unfinished, .. } = ledger.summary()?;
            if shared_settings.as_ref() != Some(settings) || unfinished.is_some() || ledger.is_taken_over()? {
                continue;
            }
            let listed = match &listed {
                Some(listed) => listed,
                None => listed.insert(list_paths(connection)?),
            };
            // A link can lead a table out of its source, and then no path tells whose it is.
            let has_owners = kept.values().all(|path| sources.iter().any(|other| is_within(path, other)));
            if has_owners && names_agree(source, listed, &kept) {
                return Ok(Some((ledger, lock)));
            }
        }
        Ok(None)
    }
}

/// Whether the tables that are `listed` in `source` are the same as the `kept` ones wherever their names or paths meet.
fn names_agree(source: &str, listed: &Paths, kept: &Paths) -> bool {
    kept.iter().all(|(table, path)| match listed.get(table) {
        Some(found) => Path::new(found) == Path::new(path),
        None => !are_nested(path, source),
    })
}

/// The tables of a ledger, as one of its sources sees them.
pub(in crate::local) struct Sharing {
    /// The tables that are within the source.
    pub(in crate::local) own: Paths,
    /// The tables of the other sources.
    pub(in crate::local) foreign: Paths,
    other_sources: BTreeSet<String>,
}

impl Sharing {
    pub(in crate::local) fn of(ledger: &LedgerFolder, source: &str, connection: &Value) -> Result<Self> {
        let mut sharing = Self { own: Paths::new(), foreign: Paths::new(), other_sources: BTreeSet::new() };
        if connection["kind"] != "hive-files" {
            return Ok(sharing);
        }
        let Summary { sources, paths, .. } = ledger.summary()?;
        sharing.other_sources = sources;
        sharing.other_sources.remove(source);
        let mut linked = Paths::new();
        for (table, path) in paths {
            if is_within(&path, source) {
                sharing.own.insert(table, path);
            } else if sharing.other_sources.iter().any(|other| is_within(&path, other)) {
                sharing.foreign.insert(table, path);
            } else {
                linked.insert(table, path);
            }
        }
        // A link or a description has led these out of their source, so only its listing tells whose they are.
        if !linked.is_empty() && !sharing.other_sources.is_empty() {
            let listed = list_paths(connection)?;
            sharing.foreign.extend(linked.into_iter().filter(|(table, _)| !listed.contains_key(table)));
        }
        Ok(sharing)
    }

    /// The source's connection with the names of all these tables, and with the right to read them.
    pub(in crate::local) fn connection(&self, ledger: &LedgerFolder, source: &str, plain: &Value) -> Result<Value> {
        let mut connection = plain.clone();
        let all: BTreeMap<_, _> = self.own.iter().chain(&self.foreign).collect();
        if !all.is_empty() {
            connection["tablePaths"] = json!(all);
        }
        if !self.foreign.is_empty() {
            let earlier = ledger.connections()?;
            let named = [&earlier["legacy"], plain].into_iter().filter_map(|one| one["allowedRoots"].as_array());
            let mut roots: BTreeSet<&str> = named.flatten().filter_map(Value::as_str).collect();
            roots.extend(self.other_sources.iter().map(String::as_str));
            roots.retain(|root| is_object(root) || Path::new(root).exists());
            roots.insert(source);
            connection["allowedRoots"] = json!(roots);
        }
        Ok(connection)
    }

    pub(in crate::local) fn has_other_sources(&self) -> bool {
        !self.other_sources.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(tables: &[(&str, &str)]) -> Paths {
        tables.iter().map(|(name, path)| (name.parse().unwrap(), (*path).to_owned())).collect()
    }

    #[test]
    fn a_source_shares_a_ledger_only_if_each_name_keeps_its_path() {
        let kept = paths(&[("shop.orders", "/wh/shop.db/orders")]);
        for (source, listed, expected) in [
            ("/wh", ("shop.orders", "/wh/shop.db/orders"), true),
            ("/wh/shop.db/refunds", ("shop.refunds", "/wh/shop.db/refunds"), true),
            ("/old/shop.db/orders", ("shop.orders", "/old/shop.db/orders"), false),
            ("/wh", ("default.wh", "/wh"), false),
            ("/wh/shop.db/orders/a.csv", ("default.a", "/wh/shop.db/orders/a.csv"), false),
        ] {
            assert_eq!(names_agree(source, &paths(&[listed]), &kept), expected, "{source}");
        }
    }
}
