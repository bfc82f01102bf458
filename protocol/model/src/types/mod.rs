//! The language of column types: Hive's names, and what each becomes in Iceberg.
//!
//! In: type texts (`decimal(18,4)`, `map<string,array<int>>`). Out: [`DataType`], its text, its Iceberg form.
//! Not here: Arrow types (the engine's), the mapping of whole schemas (`planner`).

mod names;
mod united;

use std::str::FromStr;

pub use names::{NameIndex, is_same_name, without_suffix};

/// Deepest nesting that a type may have; Hive's own limit on nested levels in text is 8 to 24.
pub const MAX_TYPE_DEPTH: usize = 24;
/// Most digits of a decimal, in Hive, Iceberg and Arrow's 128-bit decimals alike.
pub const MAX_DECIMAL_PRECISION: u8 = 38;

/// A column's type. Text form as Hive writes it; `timestamptz`, `time` and `uuid` are types of Iceberg alone.
#[derive(Debug, Clone, PartialEq, Eq, Hash, derive_more::Display)]
pub enum DataType {
    /// `boolean`
    #[display("boolean")]
    Boolean,
    /// `tinyint`, 8 bits
    #[display("tinyint")]
    TinyInt,
    /// `smallint`, 16 bits
    #[display("smallint")]
    SmallInt,
    /// `int`, 32 bits
    #[display("int")]
    Int,
    /// `bigint`, 64 bits
    #[display("bigint")]
    BigInt,
    /// `float`, 32 bits
    #[display("float")]
    Float,
    /// `double`, 64 bits
    #[display("double")]
    Double,
    /// `decimal(precision,scale)`
    #[display("decimal({precision},{scale})")]
    Decimal {
        /// All digits, 1 to 38.
        precision: u8,
        /// Digits behind the point, at most `precision`.
        scale: u8,
    },
    /// `string`
    #[display("string")]
    String,
    /// `char(length)`, padded with spaces
    #[display("char({length})")]
    Char {
        /// Characters.
        length: u32,
    },
    /// `varchar(length)`
    #[display("varchar({length})")]
    Varchar {
        /// Most characters.
        length: u32,
    },
    /// `binary`
    #[display("binary")]
    Binary,
    /// `date`
    #[display("date")]
    Date,
    /// `timestamp`: wall-clock time without a zone, microseconds
    #[display("timestamp")]
    Timestamp,
    /// `timestamptz`: an instant in UTC, microseconds
    #[display("timestamptz")]
    TimestampTz,
    /// `time`: a time of day, microseconds
    #[display("time")]
    Time,
    /// `uuid`, 16 bytes
    #[display("uuid")]
    Uuid,
    /// `array<element>`
    #[display("array<{_0}>")]
    Array(Box<DataType>),
    /// `map<key,value>`
    #[display("map<{_0},{_1}>")]
    Map(Box<DataType>, Box<DataType>),
    /// `struct<name:type,…>`
    #[display("struct<{}>", _0.iter().map(field_text).collect::<Vec<_>>().join(","))]
    Struct(Vec<StructField>),
}

/// One field of a struct.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct StructField {
    /// Its name.
    pub name: String,
    /// Its type.
    pub data_type: DataType,
}

/// The name of the field that holds the values of a union's member.
#[must_use]
pub fn union_member(position: usize) -> String {
    format!("member{position}")
}

impl DataType {
    /// The struct that stands for a `uniontype`, as in Spark: one field for each member, of which at most one is not null.
    #[must_use]
    pub fn union(members: Vec<Self>) -> Self {
        let field = |(position, data_type)| StructField { name: union_member(position), data_type };
        Self::Struct(members.into_iter().enumerate().map(field).collect())
    }

    /// Whether it is a timestamp of either kind, or has one among its parts.
    #[must_use]
    pub fn has_timestamps(&self) -> bool {
        self.contains(&|part| matches!(part, Self::Timestamp | Self::TimestampTz))
    }

    /// Whether `wanted` is true of this type, or of a type that is nested in it.
    #[must_use]
    pub fn contains(&self, wanted: &dyn Fn(&Self) -> bool) -> bool {
        wanted(self)
            || match self {
                Self::Array(element) => element.contains(wanted),
                Self::Map(key, value) => key.contains(wanted) || value.contains(wanted),
                Self::Struct(fields) => fields.iter().any(|field| field.data_type.contains(wanted)),
                _ => false,
            }
    }

    /// Whether it is `time` or `uuid`, or has one among its parts. Hive's formats have neither.
    #[must_use]
    pub fn has_time_or_uuid(&self) -> bool {
        self.contains(&|part| matches!(part, Self::Time | Self::Uuid))
    }

    /// Whether it is `char(n)`, or has one among its parts.
    #[must_use]
    pub fn has_padding(&self) -> bool {
        self.contains(&|part| matches!(part, Self::Char { .. }))
    }

    /// The type with `binary` in the place of every kind of string, at any depth.
    #[must_use]
    pub fn with_strings_as_bytes(&self) -> Self {
        self.map_leaves(&|leaf| match leaf {
            Self::String | Self::Char { .. } | Self::Varchar { .. } => Self::Binary,
            other => other.clone(),
        })
    }

    /// This type with each of its primitive types replaced.
    #[must_use]
    pub fn map_leaves(&self, replace: &dyn Fn(&Self) -> Self) -> Self {
        let part = |part: &Self| Box::new(part.map_leaves(replace));
        let field = |field: &StructField| StructField {
            name: field.name.clone(),
            data_type: field.data_type.map_leaves(replace),
        };
        match self {
            Self::Array(element) => Self::Array(part(element)),
            Self::Map(key, value) => Self::Map(part(key), part(value)),
            Self::Struct(fields) => Self::Struct(fields.iter().map(field).collect()),
            leaf => replace(leaf),
        }
    }

    /// True for types without parts.
    #[must_use]
    pub fn is_primitive(&self) -> bool {
        !matches!(self, Self::Array(_) | Self::Map(..) | Self::Struct(_))
    }

    /// True when Iceberg has exactly this type (not `tinyint`, `smallint`, `char`, `varchar`), all parts included.
    #[must_use]
    pub fn is_target_type(&self) -> bool {
        !self
            .contains(&|part| matches!(part, Self::TinyInt | Self::SmallInt | Self::Char { .. } | Self::Varchar { .. }))
    }
}

fn field_text(StructField { name, data_type }: &StructField) -> String {
    if needs_quotes(name) {
        format!("`{}`:{data_type}", name.replace('`', "``"))
    } else {
        format!("{name}:{data_type}")
    }
}

/// Whether a field's name must stand in backticks in the text of a type. Backticks around any other name are a part of it,
/// as they were before names could be quoted.
fn needs_quotes(name: &str) -> bool {
    name.contains([':', ',', '<', '>']) || name.trim() != name
}

/// A text that is not a type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a type: {why}")]
pub struct NotAType {
    /// The text.
    pub text: String,
    /// What is wrong with it.
    pub why: String,
}

impl FromStr for DataType {
    type Err = NotAType;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parser = Parser { rest: text };
        let parsed = parser.data_type(0).and_then(|data_type| match parser.rest.trim() {
            "" => Ok(data_type),
            rest => Err(format!("nothing may follow it, but {rest:?} does")),
        });
        parsed.map_err(|why| NotAType { text: text.to_owned(), why })
    }
}

struct Parser<'a> {
    rest: &'a str,
}

impl Parser<'_> {
    fn data_type(&mut self, depth: usize) -> Result<DataType, String> {
        if depth > MAX_TYPE_DEPTH {
            return Err(format!("types nest at most {MAX_TYPE_DEPTH} deep"));
        }
        let word = self.word(|c| c.is_ascii_alphanumeric() || c == '_').to_ascii_lowercase();
        Ok(match word.as_str() {
            "boolean" => DataType::Boolean,
            "tinyint" | "byte" => DataType::TinyInt,
            "smallint" | "short" => DataType::SmallInt,
            "int" | "integer" => DataType::Int,
            "bigint" | "long" => DataType::BigInt,
            "float" | "real" => DataType::Float,
            "double" => DataType::Double,
            "string" => DataType::String,
            "binary" => DataType::Binary,
            "date" => DataType::Date,
            "timestamp" => DataType::Timestamp,
            "timestamptz" => DataType::TimestampTz,
            "time" => DataType::Time,
            "uuid" => DataType::Uuid,
            "char" => DataType::Char { length: self.length(255)? },
            "varchar" => DataType::Varchar { length: self.length(65_535)? },
            "decimal" | "numeric" => self.decimal()?,
            "array" | "list" => {
                self.expect('<')?;
                let element = self.data_type(depth + 1)?;
                self.expect('>')?;
                DataType::Array(Box::new(element))
            }
            "map" => {
                self.expect('<')?;
                let key = self.data_type(depth + 1)?;
                self.expect(',')?;
                let value = self.data_type(depth + 1)?;
                self.expect('>')?;
                DataType::Map(Box::new(key), Box::new(value))
            }
            "struct" => self.fields(depth)?,
            "uniontype" => self.members(depth)?,
            "" => return Err("a type is expected".to_owned()),
            other => return Err(format!("there is no type {other:?}")),
        })
    }

    fn fields(&mut self, depth: usize) -> Result<DataType, String> {
        self.expect('<')?;
        let mut fields = Vec::new();
        loop {
            let name = match self.quoted_name() {
                Some(name) => name,
                None => self.word(|c| !matches!(c, ':' | ',' | '<' | '>')).trim().to_owned(),
            };
            if name.is_empty() {
                return Err("a field's name is expected".to_owned());
            }
            self.expect(':')?;
            let data_type = self.data_type(depth + 1)?;
            fields.push(StructField { name, data_type });
            if !self.accept(',') {
                break;
            }
        }
        self.expect('>')?;
        Ok(DataType::Struct(fields))
    }

    /// Takes a name in backticks, within which a backtick is written twice.
    fn quoted_name(&mut self) -> Option<String> {
        let mut rest = self.rest.trim_start().strip_prefix('`')?;
        let mut name = String::new();
        loop {
            let (part, after) = rest.split_once('`')?;
            name.push_str(part);
            let Some(after) = after.strip_prefix('`') else {
                rest = after;
                break;
            };
            name.push('`');
            rest = after;
        }
        if !needs_quotes(&name) || !rest.trim_start().starts_with(':') {
            return None;
        }
        self.rest = rest;
        Some(name)
    }

    fn members(&mut self, depth: usize) -> Result<DataType, String> {
        self.expect('<')?;
        let mut members = vec![self.data_type(depth + 1)?];
        while self.accept(',') {
            members.push(self.data_type(depth + 1)?);
        }
        self.expect('>')?;
        Ok(DataType::union(members))
    }

    fn decimal(&mut self) -> Result<DataType, String> {
        if !self.accept('(') {
            // Hive's default.
            return Ok(DataType::Decimal { precision: 10, scale: 0 });
        }
        let precision = self.number()?;
        let scale = if self.accept(',') { self.number()? } else { 0 };
        self.expect(')')?;
        let digits = u32::from(MAX_DECIMAL_PRECISION);
        if precision == 0 || precision > digits || scale > precision {
            return Err(format!("decimals have 1 to {digits} digits, and no more after the decimal point"));
        }
        let small = |n: u32| u8::try_from(n).map_err(|_| "number too large".to_owned());
        Ok(DataType::Decimal { precision: small(precision)?, scale: small(scale)? })
    }

    fn length(&mut self, most: u32) -> Result<u32, String> {
        self.expect('(')?;
        let length = self.number()?;
        self.expect(')')?;
        if length == 0 || length > most {
            return Err(format!("a length lies between 1 and {most}"));
        }
        Ok(length)
    }

    fn number(&mut self) -> Result<u32, String> {
        let digits = self.word(|c| c.is_ascii_digit());
        digits.parse().map_err(|_| "a number is expected".to_owned())
    }

    fn word(&mut self, belongs: impl Fn(char) -> bool) -> String {
        let start = self.rest.trim_start();
        let end = start.find(|c| !belongs(c)).unwrap_or(start.len());
        self.rest = &start[end..];
        start[..end].to_owned()
    }

    fn accept(&mut self, wanted: char) -> bool {
        let start = self.rest.trim_start();
        match start.strip_prefix(wanted) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn expect(&mut self, wanted: char) -> Result<(), String> {
        if self.accept(wanted) { Ok(()) } else { Err(format!("{wanted:?} is expected before {:?}", self.rest)) }
    }
}

crate::as_text!(DataType, {
    "type": "string",
    "description": "A column type as Hive writes it: boolean, tinyint, smallint, int, bigint, float, double, decimal(p,s), string, char(n), varchar(n), binary, date, timestamp, timestamptz, array<t>, map<k,v>, struct<name:t,...>",
    "examples": ["string", "decimal(18,4)", "map<string,bigint>"]
});

/// A decimal in plain notation, with all `scale` digits of its fraction.
pub fn decimal_text(unscaled: impl ToString, scale: u32) -> String {
    let unscaled = unscaled.to_string();
    let sign = if unscaled.starts_with('-') { "-" } else { "" };
    let scale = scale as usize;
    let digits = format!("{:0>width$}", unscaled.trim_start_matches('-'), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    if fraction.is_empty() { format!("{sign}{whole}") } else { format!("{sign}{whole}.{fraction}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_survives_its_text_form() {
        for text in [
            "boolean",
            "tinyint",
            "smallint",
            "int",
            "bigint",
            "float",
            "double",
            "decimal(38,10)",
            "string",
            "char(6)",
            "varchar(12)",
            "binary",
            "date",
            "timestamp",
            "timestamptz",
            "array<int>",
            "map<string,array<bigint>>",
            "struct<x:int,y:struct<z:map<string,decimal(10,2)>>>",
        ] {
            assert_eq!(text.parse::<DataType>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn texts_that_are_no_types_are_refused_with_a_reason() {
        for text in
            ["", "strng", "decimal(40,2)", "decimal(4,5)", "array<int", "map<int>", "struct<>", "int int", "char(0)"]
        {
            assert!(text.parse::<DataType>().is_err(), "{text}");
        }
    }
}
