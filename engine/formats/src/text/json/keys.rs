//! Which member of a line each column takes, found in one pass over the members.

use hashbrown::HashMap;
use skein_model::connection::HiveVersion;
use skein_model::source::SourceColumn;

use super::Place;
use super::tree::Members;

/// Keys whose columns are remembered, and their bytes at most: some files have data in their keys.
const MAX_KNOWN: usize = 16 * 1024;
const MAX_KNOWN_BYTES: usize = 256;

/// The columns that a key names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Named {
    None,
    One(usize),
    Several,
}

/// Matches the keys of lines with columns.
pub(in crate::text) struct ColumnKeys {
    version: HiveVersion,
    names: Vec<String>,
    known: HashMap<String, Named>,
    /// The keys of the line before, by their position: most lines repeat them.
    before: Vec<(String, Named)>,
    /// For each column, the position of its member.
    members: Vec<Option<usize>>,
}

impl ColumnKeys {
    pub(in crate::text) fn new(columns: &[SourceColumn], version: HiveVersion) -> Self {
        let names = columns.iter().map(|column| column.name.clone()).collect();
        Self { version, names, known: HashMap::new(), before: Vec::new(), members: Vec::new() }
    }

    /// For each column, the position of its member if it has one. Nothing if a column has several, or a member several columns.
    pub(in crate::text) fn members_of_columns(&mut self, members: &Members<'_>) -> Option<&[Option<usize>]> {
        self.members.clear();
        self.members.resize(self.names.len(), None);
        for (position, (key, _)) in members.iter().enumerate() {
            match self.named_at(position, key) {
                Named::None => {}
                Named::One(column) if self.members[column].is_none() => self.members[column] = Some(position),
                Named::One(_) | Named::Several => return None,
            }
        }
        Some(&self.members)
    }

    fn named_at(&mut self, position: usize, key: &str) -> Named {
        if let Some((before, named)) = self.before.get(position)
            && before == key
        {
            return *named;
        }
        let named = self.named(key);
        if key.len() <= MAX_KNOWN_BYTES && position < MAX_KNOWN {
            if let Some(before) = self.before.get_mut(position) {
                key.clone_into(&mut before.0);
                before.1 = named;
            } else {
                self.before.push((key.to_owned(), named));
            }
        }
        named
    }

    fn named(&mut self, key: &str) -> Named {
        if let Some(named) = self.known.get(key) {
            return *named;
        }
        let places = self.names.iter().enumerate().map(|(position, name)| Place { name, position });
        let mut columns = places.filter(|place| place.is_named_by(key, self.version));
        let named = match (columns.next(), columns.next()) {
            (None, _) => Named::None,
            (Some(place), None) => Named::One(place.position),
            (Some(_), Some(_)) => Named::Several,
        };
        if key.len() <= MAX_KNOWN_BYTES && self.known.len() < MAX_KNOWN {
            self.known.insert(key.to_owned(), named);
        }
        named
    }
}

#[cfg(test)]
mod tests {
    use skein_model::types::DataType;

    use super::super::tree::parse_whole;
    use super::*;

    #[test]
    fn keys_find_their_columns_whatever_the_line_before_had() {
        let column = |name: &str| SourceColumn { name: name.to_owned(), data_type: DataType::Int, partition: false };
        let mut keys = ColumnKeys::new(&[column("a"), column("b"), column("_col0")], HiveVersion::V3);
        let long = format!(r#"{{"{}":1,"b":2}}"#, "k".repeat(2 * MAX_KNOWN_BYTES));
        let lines = [
            (r#"{"a":1,"b":2}"#, Some(vec![Some(0), Some(1), None])),
            (r#"{"B":1,"x":0,"a":2}"#, Some(vec![Some(2), Some(0), None])),
            (&long, Some(vec![None, Some(1), None])),
            (r#"{"_col1":1}"#, Some(vec![None, Some(0), None])),
            (r#"{"a":1,"A":2}"#, None),
            (r#"{"_col0":1}"#, None),
            ("{}", Some(vec![None, None, None])),
        ];
        for (line, expected) in lines {
            let members = parse_whole(line).unwrap();
            assert_eq!(keys.members_of_columns(&members), expected.as_deref(), "{line}");
        }
    }
}
