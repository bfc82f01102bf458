//! Disjoint sets, for the groups of files and partitions that must change together.

use std::collections::BTreeMap;

/// Disjoint sets of keys. A key that was never joined is a set of its own.
#[derive(Debug)]
pub(crate) struct Sets<K> {
    numbers: BTreeMap<K, usize>,
    parents: Vec<usize>,
}

impl<K: Ord> Sets<K> {
    pub(crate) fn new() -> Self {
        Self { numbers: BTreeMap::new(), parents: Vec::new() }
    }

    /// The number of the set that holds `key`. It is valid until the next join.
    pub(crate) fn find(&mut self, key: K) -> usize {
        let mut at = *self.numbers.entry(key).or_insert_with(|| {
            self.parents.push(self.parents.len());
            self.parents.len() - 1
        });
        while self.parents[at] != at {
            self.parents[at] = self.parents[self.parents[at]];
            at = self.parents[at];
        }
        at
    }

    pub(crate) fn join(&mut self, one: K, other: K) {
        let (one, other) = (self.find(one), self.find(other));
        self.parents[other] = one;
    }
}
