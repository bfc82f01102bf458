//! The form in which batches pass on their summaries of values.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::hints::ValueCounts;
use super::{SeenFields, SeenValues};

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Serialize for SeenFields {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.names.iter().zip(&self.values))
    }
}

impl<'de> Deserialize<'de> for SeenFields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = Self::default();
        for (name, values) in Vec::<(String, SeenValues)>::deserialize(deserializer)? {
            let position = fields.position(&name);
            fields.values[position] = values;
        }
        Ok(fields)
    }
}

impl SeenFields {
    /// Keeps only the names and the kinds of values, which most files of a table share. The `typed` fields also keep their types.
    pub fn reduce_to_outline(&mut self, typed: &[String]) {
        for (name, values) in self.names.iter().zip(&mut self.values) {
            if typed.iter().any(|key| key.eq_ignore_ascii_case(name)) {
                values.string_form = None;
                values.counts = ValueCounts::default();
            } else {
                values.reduce_to_outline();
            }
        }
    }
}

impl SeenValues {
    fn reduce_to_outline(&mut self) {
        let Self { kinds, mut items, mut fields, mut entries, .. } = std::mem::take(self);
        fields.reduce_to_outline(&[]);
        if let Some(items) = &mut items {
            items.reduce_to_outline();
        }
        if let Some(entries) = &mut entries {
            entries.keys.reduce_to_outline();
            entries.values.reduce_to_outline();
        }
        *self = Self { kinds, items, fields, entries, ..Self::default() };
    }
}
