//! Puts the members of JSON objects into columns, by their keys.

use hashbrown::{HashMap, HashSet};
use skein_model::evidence::ColumnReading;
use skein_model::shown::form;
use skein_model::types::{DataType, without_suffix};

use super::values;
use crate::text::columns::{TextColumn, Values};
use crate::text::json::tree::{Json, Members};

pub(super) fn repeated_key(key: &str) -> String {
    format!("an object has a key such as {key:?} twice, in the same spelling or in two that share a column")
}

/// Refuses an object that repeats one of its own keys.
pub(super) fn check_keys_differ(members: &Members<'_>) -> Result<(), String> {
    let mut earlier = HashSet::new();
    match members.iter().find(|(key, _)| !earlier.insert(key)) {
        Some((key, _)) => Err(repeated_key(key)),
        None => Ok(()),
    }
}

/// Finds the members that belong to a table's columns, or to the fields of a struct.
#[derive(Default)]
pub(super) struct KeyPositions {
    names: Vec<String>,
    /// By names as they are, and in lower case.
    by_name: HashMap<String, usize>,
    /// By the spellings that got a suffix, because objects have them beside another.
    suffixed: HashMap<String, usize>,
    /// For each field, its member in the current object.
    found: Vec<Option<usize>>,
    nested: Vec<Self>,
    /// Whether a string in this place is kept as JSON.
    keeps_quotes: bool,
}

impl KeyPositions {
    pub(super) fn new<'a>(fields: impl Iterator<Item = (&'a String, &'a DataType)>) -> Self {
        let mut keys = Self::default();
        for (index, (name, data_type)) in fields.enumerate() {
            keys.names.push(name.clone());
            keys.by_name.extend([(name.clone(), index), (name.to_lowercase(), index)]);
            keys.found.push(None);
            keys.nested.push(Self::within(data_type));
        }
        for (index, name) in keys.names.iter().enumerate() {
            if let Some(spelling) = without_suffix(name)
                && keys.by_name.get(&spelling.to_lowercase()).is_some_and(|other| keys.names[*other] != spelling)
            {
                keys.suffixed.entry(spelling.to_owned()).or_insert(index);
            }
        }
        keys
    }

    fn within(data_type: &DataType) -> Self {
        match data_type {
            DataType::Struct(fields) => Self::new(fields.iter().map(|field| (&field.name, &field.data_type))),
            DataType::Array(inner) | DataType::Map(_, inner) => Self::within(inner),
            _ => Self::default(),
        }
    }

    /// Makes JSON text of the column or field at `path`, such as `order.items.code`. Arrays have no step in a path.
    pub(super) fn keep_quotes(&mut self, path: &str) {
        if let Some(index) = self.by_name.get(path) {
            self.nested[*index].keeps_quotes = true;
        }
        for (dot, _) in path.match_indices('.') {
            if let Some(index) = self.by_name.get(&path[..dot]) {
                self.nested[*index].keep_quotes(&path[dot + 1..]);
            }
        }
    }

    /// Makes `members` the current object.
    pub(super) fn find(&mut self, members: &Members<'_>) -> Result<(), String> {
        self.found.fill(None);
        for (position, (key, _)) in members.iter().enumerate() {
            let field = if self.names.get(position).is_some_and(|name| name == key) {
                Some(position)
            } else {
                let exactly = self.suffixed.get(&**key).or_else(|| self.by_name.get(&**key));
                exactly.or_else(|| self.by_name.get(&key.to_lowercase())).copied()
            };
            if field.is_some_and(|field| self.found[field].replace(position).is_some()) {
                return Err(repeated_key(key));
            }
        }
        Ok(())
    }

    /// The number of the current object's members that belong to a field.
    pub(super) fn found(&self) -> usize {
        self.found.iter().flatten().count()
    }

    /// Adds the current object's value of the field at `index` to `column`.
    #[inline]
    pub(super) fn push_field(
        &mut self,
        index: usize,
        members: &Members<'_>,
        column: &mut TextColumn,
        data_type: &DataType,
        tally: &mut ColumnReading,
    ) -> Result<(), String> {
        let Some(position) = self.found[index] else {
            column.push_null();
            return Ok(());
        };
        self.nested[index].push(&members[position].1, column, data_type, tally)
    }

    fn push(
        &mut self,
        value: &Json<'_>,
        column: &mut TextColumn,
        data_type: &DataType,
        tally: &mut ColumnReading,
    ) -> Result<(), String> {
        match (value, data_type, &mut column.values) {
            (Json::Null, ..) => column.push_null(),
            (Json::Number(text), ..) => values::push(column, text, data_type, b'.', tally)?,
            (Json::Text(_), DataType::String, _) if self.keeps_quotes => {
                values::push(column, &value.as_written(), data_type, b'.', tally)?
            }
            (Json::Text(text), ..) => values::push(column, text, data_type, b'.', tally)?,
            (Json::Bool(flag), ..) => {
                values::push(column, if *flag { "true" } else { "false" }, data_type, b'.', tally)?
            }
            (Json::Array(items), DataType::Array(element), Values::List(parts, child)) => {
                for item in items {
                    self.push(item, child, element, tally)?;
                }
                parts.close(Some(items.len()));
            }
            (Json::Object(members), DataType::Struct(fields), Values::Struct(parts, children)) => {
                self.find(members)?;
                for (index, (field, child)) in fields.iter().zip(children).enumerate() {
                    self.push_field(index, members, child, &field.data_type, tally)?;
                }
                parts.nulls.append_non_null();
            }
            (Json::Object(members), DataType::Map(key_type, value_type), Values::Map(parts, children)) => {
                let [keys, items] = &mut **children;
                let mut earlier: HashSet<&str> = HashSet::new();
                for (key, item) in members.iter() {
                    if !earlier.insert(&**key) {
                        return Err(repeated_key(&form(key)));
                    }
                    if key.is_empty() && **key_type != DataType::String {
                        return Err(format!("an empty key cannot be read as {key_type}"));
                    }
                    values::push(keys, key, key_type, b'.', tally)?;
                    self.push(item, items, value_type, tally)?;
                }
                parts.close(Some(members.len()));
            }
            _ => values::push(column, &value.as_written(), data_type, b'.', tally)?,
        }
        Ok(())
    }
}
