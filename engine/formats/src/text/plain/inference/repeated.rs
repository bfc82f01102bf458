//! Gives a key a column of its own if an object has it beside another spelling. See [`crate::repeated_names`].

use skein_model::types::{NameIndex, is_same_name, without_suffix};

use super::{RepeatedKey, SeenFields};
use crate::repeated_names::suffixed;
use crate::text::json::tree::Members;

impl SeenFields {
    /// The position of the field for one `key` of the `members`.
    pub(super) fn position_of_key(&mut self, key: &str, members: &Members<'_>) -> Result<usize, RepeatedKey> {
        // A reader could not tell the column of `Id` from that of a key `Id_2`.
        if without_suffix(key).is_some_and(|spelling| self.suffixed.contains_key(spelling)) {
            return Err(RepeatedKey(key.to_owned()));
        }
        let position = self.position(key);
        if self.names[position] == key || self.suffixed.contains_key(key) {
            return Ok(position);
        }
        if self.names.iter().any(|name| without_suffix(name) == Some(key)) {
            return Err(RepeatedKey(key.to_owned()));
        }
        let is_repeated = members.iter().any(|(other, _)| **other != *key && is_same_name(other, key));
        Ok(if is_repeated { self.position_of_repeated(key) } else { position })
    }

    /// The positions for the fields that were seen in another file, which may have given the suffix to the other spelling.
    pub(super) fn positions_of_fields(&mut self, other: &Self) -> Vec<usize> {
        let repeated = NameIndex::of(other.suffixed.keys());
        let position = |name: &String| {
            let spelling = without_suffix(name).filter(|spelling| other.suffixed.contains_key(*spelling));
            let spelling = spelling.unwrap_or(name);
            if repeated.contains(spelling) { self.position_of_repeated(spelling) } else { self.position(spelling) }
        };
        other.names.iter().map(position).collect()
    }

    fn position_of_repeated(&mut self, spelling: &str) -> usize {
        let position = self.position(spelling);
        if self.names[position] == spelling || self.suffixed.contains_key(spelling) {
            return position;
        }
        // A summary that was stored has only the names.
        let is_of_other_key = |name: &str| self.has(name) && !self.names.iter().any(|own| own == name);
        let name = suffixed(spelling, 2, is_of_other_key);
        let position = self.position(&name);
        self.suffixed.insert(spelling.to_owned(), position);
        position
    }

    /// The columns that got a suffix.
    pub(in crate::text::plain) fn suffixed_names(&self) -> Vec<String> {
        let mut names: Vec<String> = self.suffixed.values().map(|position| self.names[*position].clone()).collect();
        names.sort();
        names
    }
}
