//! Names of columns and fields, in which case does not count.

use std::collections::BTreeMap;

/// Whether two names differ at most in case. To look up many names, use a [`NameIndex`].
#[must_use]
pub fn is_same_name(one: &str, other: &str) -> bool {
    if one.is_ascii() && other.is_ascii() {
        one.eq_ignore_ascii_case(other)
    } else {
        one.to_lowercase() == other.to_lowercase()
    }
}

/// The spelling in the files, if `name` has the suffix that a repeated name gets: `Id` for `Id_2`. A year is no such suffix.
#[must_use]
pub fn without_suffix(name: &str) -> Option<&str> {
    let (spelling, number) = name.rsplit_once('_')?;
    matches!(number.as_bytes(), [b'2'..=b'9'] | [b'1'..=b'9', b'0'..=b'9']).then_some(spelling)
}

/// Finds the positions of names in a list, in any case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NameIndex {
    by_lower_name: BTreeMap<String, Vec<usize>>,
    length: usize,
}

impl NameIndex {
    /// The index of these names.
    pub fn of(names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut index = Self::default();
        names.into_iter().for_each(|name| index.push(name.as_ref()));
        index
    }

    /// Adds a name at the end of the list.
    pub fn push(&mut self, name: &str) {
        self.by_lower_name.entry(name.to_lowercase()).or_default().push(self.length);
        self.length += 1;
    }

    /// All positions of `name`, ascending.
    pub fn positions(&self, name: &str) -> &[usize] {
        self.by_lower_name.get(&name.to_lowercase()).map_or(&[], Vec::as_slice)
    }

    /// The first position of `name`.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.positions(name).first().copied()
    }

    /// Whether the list has `name`.
    pub fn contains(&self, name: &str) -> bool {
        self.position(name).is_some()
    }
}
