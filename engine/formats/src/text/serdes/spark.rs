//! Values of Spark's own CSV and JSON tables, as Spark 3 and 4 read them in the mode `PERMISSIVE`.
//!
//! A value of another type is null. Where Spark's versions or settings disagree, the line is refused.

use std::borrow::Cow;
use std::sync::LazyLock;

use hashbrown::HashSet;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::source::{SourceColumn, SparkTimePatterns};
use skein_model::time::pattern::{TimeLibrary, TimePattern};
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

use super::{in_column, java_trim, push_read, push_unread};
use crate::schema::scalars::{self, DAY_MICROS, Read, Scalar, java_value};
use crate::text::BatchBuilder;
use crate::text::account::{Skipped, TakenKeys};
use crate::text::columns::{TextColumn, Values};
use crate::text::json::extent::records_in;
use crate::text::json::tree::{self, Json, Members};
use crate::text::line_parser::{LineFault, Parsed};
use crate::text::timestamp_formats::wall_clock;

/// The forms of ISO 8601 that all versions read alike; the first is a date's.
static ISO: LazyLock<Vec<TimePattern>> = LazyLock::new(|| {
    let clocks = ["HH:mm:ss.SSSSSSSSSXXX", "HH:mm:ssXXX", "HH:mm:ss.SSSSSSSSS", "HH:mm:ss", "HH:mm"];
    let times = clocks.into_iter().flat_map(|clock| [format!("yyyy-MM-dd'T'{clock}"), format!("yyyy-MM-dd {clock}")]);
    let all = std::iter::once("yyyy-MM-dd".to_owned()).chain(times);
    all.map(|text| text.parse().expect("the letters are supported")).collect()
});

type Value = Option<Read<Scalar<'static>>>;

fn whole(value: Scalar<'static>) -> Read<Scalar<'static>> {
    Read { value, shortened: false }
}

/// The reader with its settings.
pub(super) struct SparkValues<'a> {
    pub(super) times: &'a SparkTimePatterns,
    pub(super) zone: Option<&'a Zone>,
}

impl SparkValues<'_> {
    /// Adds a row of CSV. Missing fields are null, and further ones are skipped.
    pub(super) fn push_fields(
        &self,
        fields: &[Option<Cow<'_, str>>],
        columns: &[SourceColumn],
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        for (index, described) in columns.iter().enumerate() {
            let (column, tally) = batch.column(index);
            match fields.get(index).and_then(Option::as_deref) {
                Some(text) if column.push_text(text, tally) => {}
                Some(text) => {
                    let read = self.of_text(text, &described.data_type).map_err(in_column(described))?;
                    push_read(column, read, text, tally);
                }
                None => column.push_null(),
            }
        }
        for field in fields.iter().skip(columns.len()) {
            batch.account.skip_field(field.as_deref().is_none_or(str::is_empty));
        }
        Ok(Parsed::Row { fields: fields.len(), used: fields.len().min(columns.len()) })
    }

    fn of_text(&self, text: &str, data_type: &DataType) -> Result<Value, String> {
        let java = |text: &str| java_value(text, data_type, HiveVersion::V4);
        Ok(match data_type {
            DataType::Boolean => scalars::boolean(text.as_bytes()).map(|flag| whole(Scalar::Boolean(flag))),
            DataType::Float | DataType::Double if matches!(text, "Inf" | "-Inf") => java(&format!("{text}inity")),
            DataType::Decimal { .. } if java_trim(text) != text => None,
            DataType::Decimal { .. } => java(&text.replace(',', "")),
            DataType::Date | DataType::Timestamp => return self.time(text, data_type),
            _ => java(text),
        })
    }

    fn time(&self, text: &str, data_type: &DataType) -> Result<Value, String> {
        let is_date = *data_type == DataType::Date;
        let own = if is_date { &self.times.date } else { &self.times.timestamp };
        let patterns = own.as_ref().map_or(ISO.as_slice(), std::slice::from_ref);
        let Some(time) = patterns.iter().find_map(|pattern| pattern.parse(text, TimeLibrary::Spark)) else {
            // Each version has other fallbacks, and all of them need a year.
            let has_year = text.as_bytes().windows(4).any(|digits| digits.iter().all(u8::is_ascii_digit));
            let form = own.as_ref().map_or("ISO 8601".to_owned(), ToString::to_string);
            let why =
                format!("the value is not a {data_type} of the form {form}, and Spark's versions read it differently");
            return if has_year { Err(why) } else { Ok(None) };
        };
        Ok(match time.offset {
            _ if is_date => i32::try_from(time.micros.div_euclid(DAY_MICROS)).ok().map(|day| whole(Scalar::Date(day))),
            Some(offset) => Some(whole(Scalar::Timestamp(wall_clock(time.micros - offset * 1_000_000, self.zone)))),
            None => Some(whole(Scalar::Timestamp(time.micros))),
        })
    }

    /// Adds a row of JSON: nulls for a malformed line.
    pub(super) fn push_object(
        &self,
        line: &str,
        columns: &[SourceColumn],
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        tree::check_size(line).map_err(LineFault::Syntax)?;
        let (members, rest) = match tree::parse_first(line) {
            Ok(parsed) => parsed,
            Err(why)
                if java_trim(line).starts_with('[')
                    || ["'", "NaN", "INF", "Infinity"].iter().any(|word| line.contains(word)) =>
            {
                let why =
                    format!("{why}; Spark may read it, and only standard JSON with one object a line is supported");
                return Err(LineFault::Syntax(why));
            }
            Err(_) => return Ok(push_unread(line, batch)),
        };
        let mut taken = TakenKeys::none_of(members.len());
        for (index, described) in columns.iter().enumerate() {
            let (column, tally) = batch.column(index);
            let value = member(&members, &described.name, &mut taken);
            self.push(column, value, &described.data_type, false, tally).map_err(in_column(described))?;
        }
        batch.account.omit(Skipped::FurtherRecord, records_in(rest));
        Ok(Parsed::Row { fields: members.len(), used: batch.account.skip_keys(&members, &taken) })
    }

    fn push(
        &self,
        column: &mut TextColumn,
        value: &Json<'_>,
        data_type: &DataType,
        is_nested: bool,
        tally: &mut ColumnReading,
    ) -> Result<(), String> {
        match (&mut column.values, data_type, value) {
            (_, _, Json::Null) => column.push_null(),
            (Values::List(parts, child), DataType::Array(element), Json::Array(items)) => {
                items.iter().try_for_each(|item| self.push(child, item, element, true, tally))?;
                parts.close(Some(items.len()));
            }
            (Values::Map(parts, children), DataType::Map(_, value_type), Json::Object(members)) => {
                let mut keys = HashSet::new();
                for (key, value) in members {
                    if !keys.insert(key) {
                        return Err("a map has a key twice: Spark shows both, and a map of Iceberg has each key once"
                            .to_owned());
                    }
                    children[0].push_scalar(Read { value: Scalar::Text(key.clone()), shortened: false }, tally);
                    self.push(&mut children[1], value, value_type, true, tally)?;
                }
                parts.close(Some(members.len()));
            }
            (Values::Struct(parts, children), DataType::Struct(fields), Json::Object(members)) => {
                let mut taken = TakenKeys::none_of(members.len());
                for (child, field) in children.iter_mut().zip(fields) {
                    self.push(child, member(members, &field.name, &mut taken), &field.data_type, true, tally)?;
                }
                tally.skipped += taken.lost(members);
                parts.nulls.append(true);
            }
            _ => {
                let text = match value {
                    Json::Text(text) => Cow::Borrowed(text.as_ref()),
                    // Spark 4 keeps the digits as they are written.
                    other => other.compact(&str::to_owned).into(),
                };
                let read = self.of_json(value, &text, data_type)?;
                if read.is_none() && is_nested {
                    return Err(format!(
                        "a part is not a valid {data_type}, and Spark's versions differ in how much becomes null"
                    ));
                }
                push_read(column, read, &text, tally);
            }
        }
        Ok(())
    }

    fn of_json(&self, value: &Json<'_>, text: &str, data_type: &DataType) -> Result<Value, String> {
        let java = |text: &str| java_value(text, data_type, HiveVersion::V4);
        Ok(match (data_type, value) {
            (DataType::String | DataType::Char { .. } | DataType::Varchar { .. }, _)
            | (DataType::Boolean, Json::Bool(_)) => java(text),
            (DataType::Float | DataType::Double, Json::Text(_)) => match text {
                "NaN" | "Infinity" | "+Infinity" | "-Infinity" => java(text),
                "+INF" | "-INF" => java(&text.replace("INF", "Infinity")),
                _ => None,
            },
            (DataType::Decimal { .. } | DataType::Date | DataType::Timestamp, Json::Text(_)) => {
                self.of_text(text, data_type)?
            }
            (DataType::Timestamp, Json::Number(digits)) => {
                let micros = digits.parse::<i64>().ok().and_then(|seconds| seconds.checked_mul(1_000_000));
                micros.map(|micros| whole(Scalar::Timestamp(wall_clock(micros, self.zone))))
            }
            (DataType::Boolean | DataType::Date, _) => None,
            (_, Json::Number(digits)) if data_type.is_primitive() => java(digits),
            _ => None,
        })
    }
}

/// The last value of the key; case counts.
fn member<'a, 'b>(members: &'b Members<'a>, name: &str, taken: &mut TakenKeys) -> &'b Json<'a> {
    let position = members.iter().rposition(|(key, _)| key == name);
    taken.mark(position);
    position.map_or(&Json::Null, |position| &members[position].1)
}
