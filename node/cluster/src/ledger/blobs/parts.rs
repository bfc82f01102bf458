//! Follows documents to their parts: the pages and pieces that they name, directly or through other parts.

use std::collections::BTreeSet;

use skein_model::hash::Hash256;

use super::Blobs;
use crate::ledger::LedgerError;
use crate::ledger::store::links::{self, Link};

/// A walk from some documents down to their parts, level by level. It can follow only the blobs that are on this node.
pub(super) struct Descent {
    /// The blobs of the present level; empty at the end.
    pub(super) level: Vec<Hash256>,
    seen: BTreeSet<Hash256>,
    links: Vec<Link>,
}

impl Descent {
    pub(super) fn new(documents: Vec<Hash256>) -> Self {
        Self { level: documents, seen: BTreeSet::new(), links: Vec::new() }
    }

    pub(super) async fn descend(&mut self, blobs: &Blobs) -> Result<(), LedgerError> {
        let level = std::mem::take(&mut self.level);
        let links = blobs.store.read(move |transaction| links::starting_at(transaction, &level)).await?;
        self.level = links.iter().map(|link| link.to).filter(|part| self.seen.insert(*part)).collect();
        self.links.extend(links);
        Ok(())
    }

    /// Adds to `absent` every blob that is incomplete without one of them.
    pub(super) fn add_dependants(&self, absent: &mut BTreeSet<Hash256>) {
        let mut known = 0;
        while known < absent.len() {
            known = absent.len();
            for link in self.links.iter().rev() {
                if absent.contains(&link.to) {
                    absent.insert(link.from);
                }
            }
        }
    }
}

impl Blobs {
    /// `documents` and all their parts, as far as the blobs on this node name them.
    ///
    /// # Errors
    /// When reading failed.
    pub async fn with_parts(&self, documents: Vec<Hash256>) -> Result<Vec<Hash256>, LedgerError> {
        let mut all = Vec::new();
        let mut descent = Descent::new(documents);
        while !descent.level.is_empty() {
            all.extend_from_slice(&descent.level);
            descent.descend(self).await?;
        }
        Ok(all)
    }

    /// The parts that any blob on this node names.
    ///
    /// # Errors
    /// When reading failed.
    pub async fn named_parts(&self) -> Result<BTreeSet<Hash256>, LedgerError> {
        self.store.read(links::all_named).await
    }

    /// Whether any blob on this node is a part, or names one.
    ///
    /// # Errors
    /// When reading failed.
    pub async fn has_parts(&self) -> Result<bool, LedgerError> {
        self.store.read(links::has_rows).await
    }
}
