//! The table that says which blobs a blob names, so that following the pages of a document reads none of them.
//!
//! Every page and piece has a row, and so has every blob that names one. A row is written and removed in its blob's commit.

use std::collections::BTreeSet;

use redb::{ReadTransaction, ReadableTable, ReadableTableMetadata, TableDefinition, WriteTransaction};
use skein_model::hash::Hash256;

use super::tables::optional;

const LINKS: TableDefinition<'_, [u8; 32], &[u8]> = TableDefinition::new("links");

/// One blob names another.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Link {
    pub(crate) from: Hash256,
    pub(crate) to: Hash256,
}

pub(super) fn insert(transaction: &WriteTransaction, hash: Hash256, named: &[Hash256]) -> Result<(), redb::Error> {
    let row: Vec<u8> = named.iter().flat_map(|hash| hash.0).collect();
    transaction.open_table(LINKS)?.insert(hash.0, row.as_slice())?;
    Ok(())
}

pub(super) fn remove(transaction: &WriteTransaction, hash: Hash256) -> Result<(), redb::Error> {
    transaction.open_table(LINKS)?.remove(hash.0)?;
    Ok(())
}

pub(super) fn without_row(transaction: &ReadTransaction, hashes: Vec<Hash256>) -> Result<Vec<Hash256>, redb::Error> {
    let Some(table) = optional(transaction, LINKS)? else { return Ok(hashes) };
    let mut others = Vec::new();
    for hash in hashes {
        if table.get(hash.0)?.is_none() {
            others.push(hash);
        }
    }
    Ok(others)
}

/// The links that start at `hashes`.
pub(crate) fn starting_at(transaction: &ReadTransaction, hashes: &[Hash256]) -> Result<Vec<Link>, redb::Error> {
    let mut links = Vec::new();
    let Some(table) = optional(transaction, LINKS)? else { return Ok(links) };
    for &from in hashes {
        if let Some(row) = table.get(from.0)? {
            links.extend(hashes_in(row.value()).map(|to| Link { from, to }));
        }
    }
    Ok(links)
}

/// Every blob that a stored blob names.
pub(crate) fn all_named(transaction: &ReadTransaction) -> Result<BTreeSet<Hash256>, redb::Error> {
    let mut named = BTreeSet::new();
    let Some(table) = optional(transaction, LINKS)? else { return Ok(named) };
    for row in table.iter()? {
        named.extend(hashes_in(row?.1.value()));
    }
    Ok(named)
}

pub(crate) fn has_rows(transaction: &ReadTransaction) -> Result<bool, redb::Error> {
    let Some(table) = optional(transaction, LINKS)? else { return Ok(false) };
    Ok(!table.is_empty()?)
}

fn hashes_in(row: &[u8]) -> impl Iterator<Item = Hash256> {
    row.as_chunks().0.iter().copied().map(Hash256)
}
