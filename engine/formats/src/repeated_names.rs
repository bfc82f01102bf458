//! The rule for names that a file repeats, in any case, in any format and at any depth: the later one gets a suffix.
//!
//! Files with `id` and `Id` give the columns `id` and `Id_2`. The suffixed name keeps the file's spelling, so the table's names
//! alone tell a reader where each field belongs, also in a file that has the two in another order, or only `Id`.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::datatypes::{DataType as ArrowType, Field, FieldRef, Fields};
use skein_model::types::{DataType, NameIndex, is_same_name, without_suffix};

/// The key in a renamed field's metadata. It makes the field differ from the table's, so that its array is relabelled.
const SUFFIX_MARK: &str = "skein.suffixed";

/// The name for a repeated `spelling`, with the first free suffix from `number` on.
pub(crate) fn suffixed(spelling: &str, mut number: usize, is_taken: impl Fn(&str) -> bool) -> String {
    while is_taken(&format!("{spelling}_{number}")) {
        number += 1;
    }
    format!("{spelling}_{number}")
}

/// The names of a table's columns, or of a struct's fields.
#[derive(Debug, Default)]
pub struct TableNames {
    pub(crate) names: Vec<String>,
    index: NameIndex,
    /// For each name, those of the struct within its type.
    nested: Vec<Self>,
}

impl TableNames {
    /// The names of these columns, and of all their fields.
    pub fn of_columns<'a>(columns: impl Iterator<Item = (&'a str, &'a DataType)>) -> Self {
        let mut all = Self::default();
        for (name, data_type) in columns {
            let position = all.push(name);
            all.nested[position] = Self::within(data_type);
        }
        all
    }

    fn within(data_type: &DataType) -> Self {
        match data_type {
            DataType::Struct(fields) => {
                Self::of_columns(fields.iter().map(|field| (field.name.as_str(), &field.data_type)))
            }
            DataType::Array(inner) | DataType::Map(_, inner) => Self::within(inner),
            _ => Self::default(),
        }
    }

    /// Names without fields.
    pub(crate) fn of(names: &[String]) -> Self {
        Self::of_columns(names.iter().map(|name| (name.as_str(), &DataType::String)))
    }

    /// Adds a name, and returns its position.
    pub(crate) fn push(&mut self, name: &str) -> usize {
        self.names.push(name.to_owned());
        self.index.push(name);
        self.nested.push(Self::default());
        self.names.len() - 1
    }

    /// The position of the name that is spelled exactly so.
    pub(crate) fn exactly(&self, name: &str) -> Option<usize> {
        self.index.positions(name).iter().copied().find(|position| self.names[*position] == name)
    }

    /// The same, or else the position of the name in another case.
    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        self.exactly(name).or_else(|| self.index.position(name))
    }

    /// For each of the names that a file has `stored`, the position of its column. A repeated name may have none.
    pub(crate) fn columns_of(&self, stored: &[&str]) -> Vec<Option<usize>> {
        let in_file = NameIndex::of(stored);
        let mut suffixed: HashMap<&str, Vec<usize>> = HashMap::new();
        for (position, name) in self.names.iter().enumerate().rev() {
            if let Some(spelling) = without_suffix(name).filter(|_| !in_file.contains(name)) {
                suffixed.entry(spelling).or_default().push(position);
            }
        }
        let mut is_taken = vec![false; self.names.len()];
        let mut columns = Vec::with_capacity(stored.len());
        for name in stored {
            let own = self.exactly(name).filter(|position| !std::mem::replace(&mut is_taken[*position], true));
            let mut with_suffix = || suffixed.get_mut(name).and_then(Vec::pop);
            columns.push(match own {
                Some(own) => Some(own),
                None if in_file.positions(name).len() > 1 => with_suffix(),
                None => self.index.position(name).map(|in_other_case| with_suffix().unwrap_or(in_other_case)),
            });
        }
        columns
    }

    /// Adds the names that a file's `fields` need, and returns those that got a suffix.
    pub fn add(&mut self, fields: &Fields) -> Vec<String> {
        for field in fields {
            if !self.index.contains(field.name()) {
                self.push(field.name());
            }
        }
        let mut added = Vec::new();
        for (field, column) in fields.iter().zip(self.columns_of(&names_of(fields))) {
            let column = column.unwrap_or_else(|| {
                let name = suffixed(field.name(), 2, |name| self.index.contains(name));
                added.push(name.clone());
                self.push(&name)
            });
            if let Some(inner) = struct_within(field) {
                let nested = self.nested[column].add(inner);
                added.extend(nested.iter().map(|name| format!("{}.{name}", self.names[column])));
            }
        }
        added
    }

    /// A file's `fields`, with the table's names for the repeated ones.
    pub fn with_suffixes(&self, fields: &Fields) -> Fields {
        let renamed = |(field, column): (&FieldRef, Option<usize>)| {
            let Some(column) = column else { return Arc::clone(field) };
            let field = self.nested[column].with_suffixes_within(field);
            if is_same_name(field.name(), &self.names[column]) {
                return field;
            }
            let mut renamed = Field::clone(&field).with_name(&self.names[column]);
            renamed.metadata_mut().insert(SUFFIX_MARK.to_owned(), String::new());
            Arc::new(renamed)
        };
        fields.iter().zip(self.columns_of(&names_of(fields))).map(renamed).collect()
    }

    fn with_suffixes_within(&self, field: &FieldRef) -> FieldRef {
        let data_type = match field.data_type() {
            ArrowType::Struct(fields) => ArrowType::Struct(self.with_suffixes(fields)),
            ArrowType::List(element) => ArrowType::List(self.with_suffixes_within(element)),
            ArrowType::Map(entry, is_sorted) => {
                let ArrowType::Struct(parts) = entry.data_type() else { return Arc::clone(field) };
                let parts = ArrowType::Struct(parts.iter().map(|part| self.with_suffixes_within(part)).collect());
                ArrowType::Map(Arc::new(Field::clone(entry).with_data_type(parts)), *is_sorted)
            }
            _ => return Arc::clone(field),
        };
        Arc::new(Field::clone(field).with_data_type(data_type))
    }
}

fn names_of(fields: &Fields) -> Vec<&str> {
    fields.iter().map(|field| field.name().as_str()).collect()
}

/// The fields of a struct, of a list's structs, or of a map's values.
fn struct_within(field: &Field) -> Option<&Fields> {
    match field.data_type() {
        ArrowType::Struct(fields) => Some(fields),
        ArrowType::List(element) => struct_within(element),
        ArrowType::Map(entry, _) => struct_within(struct_within(entry)?.last()?),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of each file's fields in a table of all these files.
    fn named(files: &[&str]) -> Vec<String> {
        let fields = |file: &&str| file.split(' ').map(|name| Field::new(name, ArrowType::Int32, true)).collect();
        let files: Vec<Fields> = files.iter().map(fields).collect();
        let mut table = TableNames::default();
        for file in &files {
            table.add(file);
        }
        files.iter().map(|file| names_of(&table.with_suffixes(file)).join(" ")).collect()
    }

    #[test]
    fn a_spelling_has_the_same_column_in_every_file() {
        assert_eq!(named(&["id Id", "Id id", "Id", "ID"]), ["id Id_2", "Id_2 id", "Id_2", "ID"]);
        assert_eq!(named(&["id", "Id"]), ["id", "Id"]);
        assert_eq!(named(&["id ID id_2 id"]), ["id ID_3 id_2 id_4"]);
        assert_eq!(named(&["Year year_2020", "year"]), ["Year year_2020", "year"]);
    }
}
