//! Reads an Avro file that is in memory as trees of values. This suits small nested files, such as Iceberg's manifests.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use skein_engine_storage::threads::lock;

use super::blocks::Blocks;
use super::header::Header;
use super::steps::Rest;
use crate::schema::avro_schema::{Field, Kind, SchemaError, Type};
use crate::schema::decoding::{DecodeFailure, damaged};

/// Limit for the values in one record. Nulls take no bytes, so the length of a file is no limit.
const MAX_VALUES: usize = 1 << 22;
/// Limit for the texts of the schemas that a process keeps parsed. A manifest's has about 3 KiB.
const MAX_KEPT_SCHEMA_BYTES: usize = 128 << 10;

/// A value as it is stored. Logical types are not applied, and a union is the value of its branch.
#[derive(Debug)]
pub enum AvroValue<'a> {
    /// Avro's `null`.
    Null,
    /// A `boolean`.
    Boolean(bool),
    /// An `int`, a `long` or the index of an enum's symbol.
    Integer(i64),
    /// A `float`.
    Float(f32),
    /// A `double`.
    Double(f64),
    /// A `bytes` or a `fixed`.
    Bytes(&'a [u8]),
    /// A `string`, not yet checked to be UTF-8.
    String(&'a [u8]),
    /// The items of an array, or the values of a map.
    Array(Vec<AvroValue<'a>>),
    /// A nested record, whose fields are found by name.
    Record(AvroRecord<'a>),
}

/// The values of a record, with the fields that the file declares for them.
#[derive(Debug)]
pub struct AvroRecord<'a> {
    fields: &'a [Field],
    values: Vec<AvroValue<'a>>,
}

impl<'a> AvroRecord<'a> {
    /// The value of the field with Iceberg's `field-id`. Only a field without an id is found by its `name`.
    pub fn get(&self, id: i32, name: &str) -> Option<&AvroValue<'a>> {
        let by_id = self.fields.iter().position(|field| field.id == Some(id));
        let by_name = || self.fields.iter().position(|field| field.id.is_none() && field.name == name);
        self.values.get(by_id.or_else(by_name)?)
    }
}

/// An Avro file whose header has been read.
pub struct AvroFile<'a> {
    bytes: &'a [u8],
    header: Header,
}

impl<'a> AvroFile<'a> {
    /// Reads the header of the file in `bytes`. No record is decoded yet.
    pub fn open(bytes: &'a [u8]) -> Result<Self, String> {
        Ok(Self { bytes, header: Header::read(bytes).map_err(|failure| failure.to_string())? })
    }

    /// A property that the writer has set in the header.
    pub fn property(&self, key: &str) -> Option<&str> {
        self.header.properties.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
    }

    /// Converts every record of the file.
    pub fn records<T>(&self, mut convert: impl FnMut(&AvroRecord<'_>) -> Result<T, String>) -> Result<Vec<T>, String> {
        let schema = parsed(&self.header.schema).map_err(|error| format!("its Avro schema: {error}"))?;
        let mut blocks = Blocks::in_memory(self.bytes, &self.header);
        let mut converted = Vec::new();
        while let Some(block) = blocks.next_block().map_err(|failure| failure.to_string())? {
            let mut decoder = Decoder { rest: Rest::of(&block.data, block.data.len() as u64), values: 0 };
            for _ in 0..block.rows {
                decoder.values = 0;
                let record = decoder.record(schema.fields()).map_err(|failure| failure.to_string())?;
                converted.push(convert(&record)?);
            }
            if decoder.rest.length() > 0 {
                return Err("a block holds more than the records that it claims".to_owned());
            }
        }
        Ok(converted)
    }
}

/// Most manifests have one of a few schemas, and parsing it costs more than decoding the entries of a small table.
fn parsed(text: &[u8]) -> Result<Arc<Type>, SchemaError> {
    static KEPT: Mutex<BTreeMap<Vec<u8>, Arc<Type>>> = Mutex::new(BTreeMap::new());
    if let Some(schema) = lock(&KEPT).get(text) {
        return Ok(Arc::clone(schema));
    }
    let schema = Type::parse(text)?;
    let mut kept = lock(&KEPT);
    kept.insert(text.to_vec(), Arc::clone(&schema));
    if kept.keys().map(Vec::len).sum::<usize>() > MAX_KEPT_SCHEMA_BYTES {
        kept.clear();
    }
    Ok(schema)
}

struct Decoder<'a> {
    rest: Rest<'a>,
    /// Values of the current record so far.
    values: usize,
}

impl<'a> Decoder<'a> {
    fn record(&mut self, fields: &'a [Field]) -> Result<AvroRecord<'a>, DecodeFailure> {
        let mut values = Vec::with_capacity(fields.len());
        for field in fields {
            values.push(self.value(&field.of)?);
        }
        Ok(AvroRecord { fields, values })
    }

    fn value(&mut self, of: &'a Type) -> Result<AvroValue<'a>, DecodeFailure> {
        self.values += 1;
        if self.values > MAX_VALUES {
            return Err(damaged(format!("a record has more than {MAX_VALUES} values")));
        }
        Ok(match &of.kind {
            Kind::Null => AvroValue::Null,
            Kind::Boolean => AvroValue::Boolean(self.rest.array::<1>()? != [0]),
            Kind::Int | Kind::Long | Kind::Enum { .. } => AvroValue::Integer(self.rest.long()?),
            Kind::Float => AvroValue::Float(f32::from_le_bytes(self.rest.array()?)),
            Kind::Double => AvroValue::Double(f64::from_le_bytes(self.rest.array()?)),
            Kind::Bytes => AvroValue::Bytes(self.rest.bytes()?),
            Kind::String => AvroValue::String(self.rest.bytes()?),
            Kind::Fixed { bytes } => AvroValue::Bytes(self.rest.take(*bytes)?),
            Kind::Array(items) => self.items(items, false)?,
            Kind::Map(values) => self.items(values, true)?,
            Kind::Record(record) => AvroValue::Record(self.record(&record.fields)?),
            Kind::Union(branches) => match branches.get(self.rest.index()?) {
                Some(branch) => self.value(branch)?,
                None => return Err(damaged("a union has no such branch")),
            },
        })
    }

    fn items(&mut self, of: &'a Type, has_keys: bool) -> Result<AvroValue<'a>, DecodeFailure> {
        let mut items = Vec::new();
        loop {
            let count = self.rest.count()?;
            if count == 0 {
                return Ok(AvroValue::Array(items));
            }
            for _ in 0..count {
                if has_keys {
                    self.rest.bytes()?;
                }
                items.push(self.value(of)?);
            }
        }
    }
}
