//! Typed access to the fields of a manifest's records, by the ids of Iceberg's specification.

use std::collections::HashMap;

use iceberg::spec::Datum;

use skein_engine_formats::avro::{AvroRecord, AvroValue};

/// A record of a manifest or of a manifest list.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fields<'a>(pub(super) &'a AvroRecord<'a>);

impl<'a> Fields<'a> {
    /// `None` if the field is null, or the writer's format version does not have it.
    pub(super) fn optional<T: FromAvro<'a>>(self, id: i32, name: &str) -> Result<Option<T>, String> {
        match self.0.get(id, name) {
            None | Some(AvroValue::Null) => Ok(None),
            Some(value) => T::from_avro(value).map(Some).ok_or_else(|| format!("{name} (field {id}) is not valid")),
        }
    }

    pub(super) fn required<T: FromAvro<'a>>(self, id: i32, name: &str) -> Result<T, String> {
        self.optional(id, name)?.ok_or_else(|| format!("{name} (field {id}) is missing"))
    }

    pub(super) fn bytes(self, id: i32, name: &str) -> Result<Option<Vec<u8>>, String> {
        Ok(self.optional::<&'a [u8]>(id, name)?.map(<[u8]>::to_vec))
    }

    /// A count for each column. Some writers store -1 for a count that they do not know.
    pub(super) fn counts(self, id: i32, name: &str, key_id: i32) -> Result<HashMap<i32, u64>, String> {
        let counts = self.pairs::<i64>(id, name, key_id)?.into_iter();
        Ok(counts.filter_map(|(column, count)| Some((column, u64::try_from(count).ok()?))).collect())
    }

    /// A bound for each column. Skein only copies bounds, so they stay bytes and need no column's type.
    pub(super) fn bounds(self, id: i32, name: &str, key_id: i32) -> Result<HashMap<i32, Datum>, String> {
        let bounds = self.pairs::<&'a [u8]>(id, name, key_id)?.into_iter();
        Ok(bounds.map(|(column, bound)| (column, Datum::binary(bound.iter().copied()))).collect())
    }

    /// A map from column ids, which is stored as an array of pairs. The value's id follows the key's.
    fn pairs<T: FromAvro<'a>>(self, id: i32, name: &str, key_id: i32) -> Result<Vec<(i32, T)>, String> {
        let mut pairs = Vec::new();
        for pair in self.optional::<Vec<Self>>(id, name)?.unwrap_or_default() {
            if let Some(value) = pair.optional::<T>(key_id + 1, "value")? {
                pairs.push((pair.required::<i32>(key_id, "key")?, value));
            }
        }
        Ok(pairs)
    }
}

/// A type that a field can have.
pub(super) trait FromAvro<'a>: Sized {
    /// `None` for a value of another type, or out of range.
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self>;
}

/// An `int` and a `long` have the same bytes, and writers do not always declare the one that the specification names.
macro_rules! integers_from_avro {
    ($($integer:ty),*) => {$(
        impl<'a> FromAvro<'a> for $integer {
            fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
                Self::try_from(i64::from_avro(value)?).ok()
            }
        }
    )*};
}
integers_from_avro!(i32, u32, u64);

impl<'a> FromAvro<'a> for i64 {
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
        if let AvroValue::Integer(number) = value { Some(*number) } else { None }
    }
}

impl<'a> FromAvro<'a> for bool {
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
        if let AvroValue::Boolean(boolean) = value { Some(*boolean) } else { None }
    }
}

impl<'a> FromAvro<'a> for &'a [u8] {
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
        if let AvroValue::Bytes(bytes) | AvroValue::String(bytes) = value { Some(*bytes) } else { None }
    }
}

impl<'a> FromAvro<'a> for String {
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
        String::from_utf8(<&[u8]>::from_avro(value)?.to_vec()).ok()
    }
}

impl<'a> FromAvro<'a> for Fields<'a> {
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
        if let AvroValue::Record(record) = value { Some(Self(record)) } else { None }
    }
}

impl<'a, T: FromAvro<'a>> FromAvro<'a> for Vec<T> {
    fn from_avro(value: &'a AvroValue<'a>) -> Option<Self> {
        if let AvroValue::Array(items) = value { items.iter().map(T::from_avro).collect() } else { None }
    }
}
