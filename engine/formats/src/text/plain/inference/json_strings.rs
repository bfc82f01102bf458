//! Finds the places in a table of JSON whose type is a string, and tells which kinds of values the files have there.

use skein_model::types::DataType;

use super::{ARRAY, BOOLEAN, DATE, INSTANT, NUMBERS, OBJECT, STRING, SeenFields, SeenValues, WALL_CLOCK};

/// A column, a field or the elements of an array that are read as strings, and have values.
pub struct JsonStrings {
    /// The names that lead there, in lower case and joined by dots.
    pub path: String,
    /// Whether some values are strings in the files too.
    pub has_strings: bool,
    /// Whether some are numbers, booleans, arrays or objects.
    pub has_other_values: bool,
}

impl SeenFields {
    /// Such places in the column `name`, which is read as `data_type`.
    pub fn json_strings(&self, name: &str, data_type: &DataType) -> Vec<JsonStrings> {
        self.values_of(name).map(|seen| seen.json_strings(name.to_lowercase(), data_type)).unwrap_or_default()
    }
}

impl SeenValues {
    fn json_strings(&self, path: String, data_type: &DataType) -> Vec<JsonStrings> {
        match (data_type, &self.items) {
            (DataType::String, _) if self.kinds != 0 => vec![JsonStrings {
                path,
                has_strings: self.kinds & (STRING | DATE | WALL_CLOCK | INSTANT) != 0,
                has_other_values: self.kinds & (NUMBERS | BOOLEAN | ARRAY | OBJECT) != 0,
            }],
            (DataType::Array(element), Some(items)) => items.json_strings(path, element),
            (DataType::Struct(fields), _) => {
                let nested = fields.iter().flat_map(|field| self.fields.json_strings(&field.name, &field.data_type));
                nested.map(|place| JsonStrings { path: format!("{path}.{}", place.path), ..place }).collect()
            }
            _ => Vec::new(),
        }
    }
}
