//! Compares the views that a source has now with the last scan of them.

use std::collections::BTreeMap;

use skein_ledger::State;
use skein_ledger::consumers::{Consumer, ScannedRepository, VIEWS_REPOSITORY, view_file};
use skein_model::ids::{PolicyName, TableName};
use skein_model::source::ViewDefinition;

/// Why a view may still need an old table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ViewDoubt {
    /// The scan has found that it must change.
    Unmoved,
    /// No scan has seen its present definition.
    Unscanned,
    /// Its text does not tell which tables it reads.
    Unreadable,
}

/// A policy's last scan of its source's views.
#[derive(Debug)]
pub struct ViewScan<'a> {
    recorded: Option<&'a ScannedRepository>,
    /// Each view's use of each table.
    uses: BTreeMap<(&'a str, &'a TableName), &'a Consumer>,
}

impl<'a> ViewScan<'a> {
    /// It is empty if the policy has none.
    #[must_use]
    pub fn of(state: &'a State, policy: &PolicyName) -> Self {
        let recorded = state.repositories(policy).find(|one| one.repository == VIEWS_REPOSITORY);
        let uses = recorded.into_iter().flat_map(|one| &one.scan.consumers);
        Self { recorded, uses: uses.map(|one| ((one.file.as_str(), &one.table), one)).collect() }
    }

    /// `None` if the view does not read `table`, has moved, or need not move.
    #[must_use]
    pub fn doubt(&self, name: &TableName, view: &ViewDefinition, table: &TableName) -> Option<ViewDoubt> {
        if view.is_unreadable {
            return Some(ViewDoubt::Unreadable);
        }
        if !view.may_read(table) {
            return None;
        }
        match self.uses.get(&(view_file(name).as_str(), table)) {
            Some(found) if !found.has_moved() => Some(ViewDoubt::Unmoved),
            Some(_) if !self.recorded.is_some_and(|scan| scan.is_outdated_for(name, view)) => None,
            _ => Some(ViewDoubt::Unscanned),
        }
    }
}
