//! The protected tables as the last entry left them, so that no check scans all protections. It shares no code with the ledger's index.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::protection::SourceTable;
use skein_ledger::{ChangeCursor, Migration, State};
use skein_model::ids::TableName;

/// The table of each recorded protection, by its number.
#[derive(Debug, Default)]
pub(crate) struct ProtectedTables {
    tables: Vec<SourceTable>,
    by_name: BTreeMap<TableName, BTreeSet<usize>>,
    /// It also has the places that a table no longer has.
    by_place: BTreeMap<String, BTreeSet<usize>>,
    cursor: ChangeCursor,
}

/// A copy follows another state, for which the cursor is not valid.
impl Clone for ProtectedTables {
    fn clone(&self) -> Self {
        Self {
            tables: self.tables.clone(),
            by_name: self.by_name.clone(),
            by_place: self.by_place.clone(),
            cursor: ChangeCursor::default(),
        }
    }
}

impl ProtectedTables {
    pub(crate) fn of(state: &State) -> Self {
        let mut protected = Self::default();
        protected.follow(state, []);
        protected
    }

    pub(crate) fn count(&self) -> usize {
        self.tables.len()
    }

    /// The numbers of the protections of tables with this name.
    pub(crate) fn named<'a>(&'a self, name: &TableName) -> impl Iterator<Item = usize> + use<'a> {
        self.by_name.get(name).into_iter().flatten().copied()
    }

    /// Takes over the new protections of `state`, and the places of the `suspected` ones. Returns whether anything has changed.
    pub(crate) fn follow(&mut self, state: &State, suspected: impl IntoIterator<Item = usize>) -> bool {
        let all = state.protections().all();
        let mut has_changed = all.len() < self.tables.len();
        self.tables.truncate(all.len());
        let new = self.tables.len()..all.len();
        for number in suspected.into_iter().filter(|number| *number < new.start).chain(new.clone()) {
            let table = &all[number].source;
            match self.tables.get_mut(number) {
                Some(known) if known == table => continue,
                Some(known) => known.clone_from(table),
                None => self.tables.push(table.clone()),
            }
            has_changed = true;
            self.by_name.entry(table.dataset.clone()).or_default().insert(number);
            for place in table.places() {
                self.by_place.entry(place.clone()).or_default().insert(number);
            }
        }
        has_changed
    }

    /// The migrations that may have changed since the last call.
    pub(crate) fn changed_migrations<'a>(&mut self, state: &'a State) -> Vec<&'a Migration> {
        state.migrations().changed_since(&mut self.cursor)
    }

    /// The numbers of all protections that may share files with `table`.
    pub(crate) fn near(&self, table: &SourceTable) -> BTreeSet<usize> {
        let mut found: BTreeSet<usize> = self.named(&table.dataset).collect();
        for place in table.places() {
            let around = place.char_indices().filter_map(|(end, _)| self.by_place.get(&place[..end]));
            let inside = self.by_place.range(place.clone()..).take_while(|(inner, _)| inner.starts_with(place));
            found.extend(around.chain(inside.map(|(_, numbers)| numbers)).flatten());
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use skein_ledger::Entry;
    use skein_ledger::protection::{Approvers, Protection};
    use skein_ledger::scenario::Scenario;

    use super::*;

    fn table(name: &str, location: &str) -> SourceTable {
        let named = SourceTable::named("legacy".into(), TableName::new("d", name));
        SourceTable { location: Some(location.to_owned()), ..named }
    }

    fn protect(scenario: &mut Scenario, source: SourceTable) {
        let approvers = Approvers { count: 1, not_by_submitter: false, admits_any: false };
        let protection =
            Protection { source, team: "team".to_owned(), policy: "p".into(), columns: None, approvers, at_millis: 0 };
        scenario.fact(Entry::MasksInherited(vec![protection]));
    }

    #[test]
    fn only_protections_with_the_same_name_or_a_nested_place_are_near() {
        let mut scenario = Scenario::default();
        for (name, location) in [("a", "s3:b/a/"), ("ab", "s3:b/ab/"), ("inner", "s3:b/a/x/"), ("c", "s3:c/")] {
            protect(&mut scenario, table(name, location));
        }
        let protected = ProtectedTables::of(&scenario.state);
        assert_eq!(protected.near(&table("new", "s3:b/a/")), [0, 2].into());
        assert_eq!(protected.near(&table("new", "s3:b/a/x/y/")), [0, 2].into());
        assert_eq!(protected.near(&table("c", "s3:d/")), [3].into());
    }

    #[test]
    fn a_protection_is_found_at_a_place_that_it_has_gained() {
        let mut scenario = Scenario::default();
        protect(&mut scenario, table("a", "s3:b/old/"));
        let mut protected = ProtectedTables::of(&scenario.state);
        assert!(!protected.follow(&scenario.state, [0]));
        protect(&mut scenario, table("a", "s3:b/new/"));
        assert!(protected.follow(&scenario.state, [0]));
        assert_eq!(protected.near(&table("other", "s3:b/new/")), [0, 1].into());
    }
}
