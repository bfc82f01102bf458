//! Types of Avro and of Hive, each as the other.
//!
//! In: Avro's types, described columns. Out: described types as Hive's AvroSerDe has them; schemas of columns.
//!
//! Hive knows the logical types `decimal`, `date`, `timestamp-millis`, `char` and `varchar`. All others are their plain values.

use std::sync::Arc;

use serde_json::Value;
use skein_model::omission::Omission;
use skein_model::types::{DataType, MAX_DECIMAL_PRECISION, StructField, union_member};

use crate::schema::avro_schema::{Field, Kind, Logical, Record, Type};

/// Whose reading of logical types counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning {
    /// Hive's.
    Hive,
    /// The file's own, where nothing describes the table: times in any unit are times, and decimals of a fixed length are decimals.
    File,
    /// The same, and times of day are times of day.
    FileWithTimes,
    /// The file's own, with the bytes of decimals that have too many digits. An adapter converts those.
    Decoded,
}

impl Type {
    /// The described type; an error names what has no counterpart.
    pub(super) fn described(&self, meaning: Meaning) -> Result<DataType, String> {
        let logical = self.logical.as_ref().map_or("", |logical| logical.name.as_str());
        Ok(match &self.kind {
            Kind::Null => return Err("null".to_owned()),
            Kind::Boolean => DataType::Boolean,
            Kind::Int if logical == "date" => DataType::Date,
            Kind::Int if meaning == Meaning::FileWithTimes && logical == "time-millis" => DataType::Time,
            Kind::Long if meaning == Meaning::FileWithTimes && logical == "time-micros" => DataType::Time,
            Kind::Int => DataType::Int,
            Kind::Long if logical == "timestamp-millis" => DataType::Timestamp,
            Kind::Long if meaning != Meaning::Hive && self.unit().is_some() => DataType::Timestamp,
            Kind::Long => DataType::BigInt,
            Kind::Float => DataType::Float,
            Kind::Double => DataType::Double,
            _ if meaning == Meaning::Decoded && self.wide_decimal().is_some() => DataType::Binary,
            Kind::Bytes if self.decimal().is_some() => self.decimal_type()?,
            Kind::Fixed { .. } if meaning != Meaning::Hive && self.decimal().is_some() => self.decimal_type()?,
            Kind::Bytes | Kind::Fixed { .. } => DataType::Binary,
            Kind::String => self.text_type(logical)?,
            Kind::Enum { .. } => DataType::String,
            Kind::Array(items) => DataType::Array(Box::new(items.described(meaning)?)),
            Kind::Map(values) => DataType::Map(Box::new(DataType::String), Box::new(values.described(meaning)?)),
            Kind::Record(record) => {
                let field = |field: &Field| {
                    // Hive knows no capital letters in names.
                    let name = if meaning == Meaning::Hive { field.name.to_lowercase() } else { field.name.clone() };
                    Ok(StructField { name, data_type: field.of.described(meaning)? })
                };
                DataType::Struct(record.fields.iter().map(field).collect::<Result<_, String>>()?)
            }
            Kind::Union(_) => match self.only_branch() {
                Some(branch) => branch.described(meaning)?,
                None => {
                    let members = self.members().filter(|members| !members.is_empty()).ok_or_else(|| self.shown())?;
                    DataType::union(members.iter().map(|member| member.described(meaning)).collect::<Result<_, _>>()?)
                }
            },
        })
    }

    /// The type of a record's field, with `time` for its times of day; `None` if it has no counterpart.
    pub fn field_with_times(&self, position: usize) -> Option<DataType> {
        self.fields().get(position)?.of.described(Meaning::FileWithTimes).ok()
    }

    /// Whether a record's field has timestamps without a zone, at any depth.
    pub fn field_has_local_times(&self, position: usize) -> bool {
        self.fields().get(position).is_some_and(|field| field.of.has_local_times())
    }

    fn has_local_times(&self) -> bool {
        match &self.kind {
            Kind::Array(inner) | Kind::Map(inner) => inner.has_local_times(),
            Kind::Union(branches) => branches.iter().any(|branch| branch.has_local_times()),
            Kind::Record(record) => record.fields.iter().any(|field| field.of.has_local_times()),
            _ => self.logical.as_ref().is_some_and(|logical| logical.name.starts_with("local-timestamp")),
        }
    }

    /// The logical types in a record's fields, at any depth, that are read as their plain values.
    pub(crate) fn omitted_types(&self) -> Vec<Omission> {
        let mut found = Vec::new();
        self.fields().iter().for_each(|field| field.of.add_omitted_types(&field.name, &mut found));
        found
    }

    fn add_omitted_types(&self, path: &str, found: &mut Vec<Omission>) {
        if let Some(logical) = self.logical.as_ref().filter(|logical| !self.keeps(&logical.name)) {
            let known = |detail: &str| Omission::logical_type(path, &logical.name).with_detail(detail);
            found.push(match logical.name.as_str() {
                "time-millis" => known("counted in milliseconds since midnight"),
                "time-micros" => known("counted in microseconds since midnight"),
                "duration" => known("stored as months, days and milliseconds in 12 bytes"),
                "uuid" => known("stored as 16 bytes"),
                name => Omission::unknown_logical_type(path, name),
            });
        }
        match &self.kind {
            Kind::Array(inner) | Kind::Map(inner) => inner.add_omitted_types(path, found),
            Kind::Union(branches) => branches.iter().for_each(|branch| branch.add_omitted_types(path, found)),
            Kind::Record(record) => {
                for field in &record.fields {
                    field.of.add_omitted_types(&format!("{path}.{}", field.name), found);
                }
            }
            _ => {}
        }
    }

    /// Whether the values keep the meaning of this logical type. A UUID in a string is still the UUID's usual text.
    fn keeps(&self, logical: &str) -> bool {
        match self.kind {
            Kind::Int => logical == "date",
            Kind::Long => self.unit().is_some(),
            Kind::Bytes | Kind::Fixed { .. } => self.decimal().is_some(),
            Kind::String => ["char", "varchar", "uuid"].iter().any(|name| logical.eq_ignore_ascii_case(name)),
            _ => false,
        }
    }

    /// The type that values have which are not null, if that is one. A union of one type alone is a union for Hive.
    pub(super) fn only_branch(&self) -> Option<&Type> {
        let Kind::Union(branches) = &self.kind else { return Some(self) };
        let mut values = branches.iter().filter(|branch| branch.kind != Kind::Null);
        let only = values.next().filter(|_| branches.len() > 1)?;
        values.next().is_none().then_some(only)
    }

    /// The members of a union of Hive: its branches but null, or the fields of the record that stands for one.
    pub(super) fn members(&self) -> Option<Vec<&Type>> {
        match &self.only_branch().unwrap_or(self).kind {
            Kind::Union(branches) => {
                Some(branches.iter().map(AsRef::as_ref).filter(|branch| branch.kind != Kind::Null).collect())
            }
            Kind::Record(record) => {
                let fields = record.fields.iter().enumerate();
                fields.map(|(position, field)| (field.name == union_member(position)).then_some(&*field.of)).collect()
            }
            _ => None,
        }
    }

    /// Whether null is one of its values.
    pub(super) fn has_null(&self) -> bool {
        match &self.kind {
            Kind::Union(branches) => branches.iter().any(|branch| branch.kind == Kind::Null),
            kind => *kind == Kind::Null,
        }
    }

    /// Digits behind the point, if the values are those of decimals.
    pub(super) fn decimal(&self) -> Option<u64> {
        let logical = self.logical.as_ref().filter(|logical| logical.name.eq_ignore_ascii_case("decimal"))?;
        Some(logical.scale.unwrap_or(0))
    }

    /// The precision and scale of a decimal with more digits than a column can have.
    pub(super) fn wide_decimal(&self) -> Option<(u8, i8)> {
        let precision = u8::try_from(self.logical.as_ref()?.precision?).ok()?;
        let scale = i8::try_from(self.decimal()?).ok()?;
        let is_wide = matches!(self.kind, Kind::Bytes | Kind::Fixed { .. }) && precision > MAX_DECIMAL_PRECISION;
        is_wide.then_some((precision, scale))
    }

    fn decimal_type(&self) -> Result<DataType, String> {
        let precision = self.logical.as_ref().and_then(|logical| logical.precision).unwrap_or(0);
        let text = format!("decimal({precision},{})", self.decimal().unwrap_or(0));
        text.parse().map_err(|_| text)
    }

    fn text_type(&self, logical: &str) -> Result<DataType, String> {
        if !["char", "varchar"].iter().any(|name| logical.eq_ignore_ascii_case(name)) {
            return Ok(DataType::String);
        }
        let length = self.logical.as_ref().and_then(|logical| logical.max_length).unwrap_or(0);
        let text = format!("{logical}({length})");
        text.parse().map_err(|_| text)
    }

    /// The length of a `char` or `varchar`, and whether it is the former.
    pub(super) fn length(&self) -> Option<(u32, bool)> {
        match self.described(Meaning::Hive).ok().filter(|_| self.kind == Kind::String)? {
            DataType::Char { length } => Some((length, true)),
            DataType::Varchar { length } => Some((length, false)),
            _ => None,
        }
    }

    /// How many of its units a second has, if its values are instants or local times.
    pub(super) fn unit(&self) -> Option<Unit> {
        let logical = self.logical.as_ref().filter(|_| self.kind == Kind::Long)?;
        match logical.name.strip_prefix("local-").unwrap_or(&logical.name) {
            "timestamp-millis" => Some(Unit::Millis),
            "timestamp-micros" => Some(Unit::Micros),
            "timestamp-nanos" => Some(Unit::Nanos),
            _ => None,
        }
    }

    /// The schema that Hive makes of columns where a table has none of its own. Everything may be null.
    pub(super) fn of_columns<'a>(columns: impl Iterator<Item = (&'a str, &'a DataType)>) -> Self {
        let field = |(name, data_type)| Field {
            name: String::from(name),
            id: None,
            aliases: Vec::new(),
            default: Some(Value::Null),
            of: Arc::new(Self::nullable(data_type)),
        };
        let fields = columns.map(field).collect();
        Self::plain(Kind::Record(Record { name: String::new(), aliases: Vec::new(), fields }))
    }

    fn nullable(data_type: &DataType) -> Self {
        let logical =
            |name: &str| Some(Logical { name: name.to_owned(), precision: None, scale: None, max_length: None });
        let (kind, logical) = match data_type {
            DataType::Boolean => (Kind::Boolean, None),
            DataType::TinyInt | DataType::SmallInt | DataType::Int => (Kind::Int, None),
            DataType::BigInt => (Kind::Long, None),
            DataType::Float => (Kind::Float, None),
            DataType::Double => (Kind::Double, None),
            DataType::Decimal { precision, scale } => {
                let (precision, scale) = (Some(u64::from(*precision)), Some(u64::from(*scale)));
                (Kind::Bytes, logical("decimal").map(|logical| Logical { precision, scale, ..logical }))
            }
            DataType::String => (Kind::String, None),
            DataType::Char { length } | DataType::Varchar { length } => {
                let name = if matches!(data_type, DataType::Char { .. }) { "char" } else { "varchar" };
                (Kind::String, logical(name).map(|logical| Logical { max_length: Some((*length).into()), ..logical }))
            }
            DataType::Binary => (Kind::Bytes, None),
            DataType::Time | DataType::Uuid => {
                unreachable!("a column with these types is decoded as its file stores it")
            }
            DataType::Date => (Kind::Int, logical("date")),
            DataType::Timestamp | DataType::TimestampTz => (Kind::Long, logical("timestamp-millis")),
            DataType::Array(element) => (Kind::Array(Arc::new(Self::nullable(element))), None),
            DataType::Map(_, value) => (Kind::Map(Arc::new(Self::nullable(value))), None),
            DataType::Struct(fields) => {
                let of = Self::of_columns(fields.iter().map(|field| (field.name.as_str(), &field.data_type)));
                (of.kind, None)
            }
        };
        let value = Self::plain(kind).meaning(logical);
        Self::plain(Kind::Union(vec![Arc::new(Self::plain(Kind::Null)), Arc::new(value)]))
    }
}

/// The unit of an instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    Millis,
    Micros,
    Nanos,
}
