//! OpenX's JsonSerDe, as Athena and Glue describe JSON tables: how the values of a line become those of its columns.

use std::sync::LazyLock;

use hashbrown::HashSet;
use skein_engine_rows::types::integer_range;
use skein_model::connection::HiveVersion;
use skein_model::evidence::ColumnReading;
use skein_model::source::{OpenXOptions, SourceColumn};
use skein_model::time::pattern::{TimeLibrary, TimePattern};
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

use super::openx_syntax::{parse, printed};
use super::{in_column, java_trim, push_read, push_unread};
use crate::schema::scalars::{self, Read, Scalar, java_value};
use crate::text::BatchBuilder;
use crate::text::account::{Skipped, TakenKeys};
use crate::text::columns::{TextColumn, Values};
use crate::text::json::extent::records_in;
use crate::text::json::tree::{self, Json};
use crate::text::line_parser::{LineFault, Parsed};
use crate::text::timestamp_formats::wall_clock;

/// The forms of times with a zone that the SerDe reads. It shows them in UTC.
static ZONED: LazyLock<[TimePattern; 2]> = LazyLock::new(|| {
    ["yyyy-MM-dd'T'HH:mm:ssZ", "yyyy-MM-dd'T'HH:mm:ss.SSS'Z'"]
        .map(|text| text.parse().expect("the letters are supported"))
});
/// A number of this many characters counts milliseconds; a shorter one seconds.
const MILLIS_LENGTH: usize = 13;

/// The SerDe with its settings.
pub(super) struct OpenX<'a> {
    pub(super) options: &'a OpenXOptions,
    pub(super) zone: Option<&'a Zone>,
}

impl OpenX<'_> {
    pub(super) fn push_row(
        &self,
        line: &str,
        columns: &[SourceColumn],
        batch: &mut BatchBuilder,
    ) -> Result<Parsed, LineFault> {
        let line = java_trim(line);
        tree::check_size(line).map_err(LineFault::Syntax)?;
        let (row, rest) = match line.starts_with(['{', '[']).then(|| parse(line, self.options.case_insensitive)) {
            Some(Ok(parsed)) => parsed,
            Some(Err(why)) if !self.options.ignore_malformed => {
                let why = format!("{why}; OpenX's JsonSerDe fails at it unless ignore.malformed.json is true");
                return Err(LineFault::Syntax(why));
            }
            _ => return Ok(push_unread(line, batch)),
        };
        let mut taken = TakenKeys::none_of(row.members().map_or(0, Vec::len));
        for (index, described) in columns.iter().enumerate() {
            let (column, tally) = batch.column(index);
            let value = self.field(&row, &described.name, index, &mut taken);
            self.push(column, value, &described.data_type, tally).map_err(in_column(described))?;
        }
        batch.account.omit(Skipped::FurtherRecord, records_in(rest));
        if let Some(members) = row.members() {
            return Ok(Parsed::Row { fields: members.len(), used: batch.account.skip_keys(members, &taken) });
        }
        let items = row.items().map_or(&[][..], Vec::as_slice);
        items.iter().skip(columns.len()).for_each(|item| batch.account.skip_field(*item == Json::Null));
        Ok(Parsed::Row { fields: items.len(), used: items.len().min(columns.len()) })
    }

    /// The field of a struct: by name in an object, by position in an array.
    fn field<'a, 'b>(
        &self,
        record: &'b Json<'a>,
        name: &str,
        position: usize,
        taken: &mut TakenKeys,
    ) -> Option<&'b Json<'a>> {
        let Some(members) = record.members() else { return record.items()?.get(position) };
        let lower = name.to_lowercase();
        let key = self.options.mappings.get(&lower).unwrap_or(&lower);
        let dotted = || members.iter().position(|(key, _)| self.options.dots_in_keys && key.replace('.', "_") == lower);
        let found = members.iter().position(|(found, _)| found == key).or_else(dotted);
        taken.mark(found);
        found.map(|found| &members[found].1)
    }

    fn push(
        &self,
        column: &mut TextColumn,
        value: Option<&Json<'_>>,
        data_type: &DataType,
        tally: &mut ColumnReading,
    ) -> Result<(), String> {
        let is_absent = |value: &Json<'_>| match (value, data_type) {
            (Json::Text(text), DataType::Array(_)) => text.is_empty(),
            (Json::Text(text), DataType::Map(..) | DataType::Struct(_)) => java_trim(text).is_empty(),
            _ => *value == Json::Null,
        };
        let Some(value) = value.filter(|value| !is_absent(value)) else {
            column.push_null();
            return Ok(());
        };
        match (&mut column.values, data_type, value) {
            (Values::List(parts, child), DataType::Array(element), _) => {
                let items = value.items().map_or(std::slice::from_ref(value), Vec::as_slice);
                items.iter().try_for_each(|item| self.push(child, Some(item), element, tally))?;
                parts.close(Some(items.len()));
            }
            (Values::Map(parts, children), DataType::Map(key_type, value_type), Json::Object(members)) => {
                let mut keys = HashSet::new();
                for (key, value) in members {
                    let read = self.scalar(key, key_type).ok_or_else(|| format!("a key is not a valid {key_type}"))?;
                    if **key_type != DataType::String && !keys.insert(format!("{:?}", read.value)) {
                        return Err(format!("a map has two keys that are the same {key_type}"));
                    }
                    children[0].push_scalar(read, tally);
                    self.push(&mut children[1], Some(value), value_type, tally)?;
                }
                parts.close(Some(members.len()));
            }
            (Values::Struct(parts, children), DataType::Struct(fields), Json::Object(_) | Json::Array(_)) => {
                let mut taken = TakenKeys::none_of(value.members().map_or(0, Vec::len));
                for (position, (child, field)) in children.iter_mut().zip(fields).enumerate() {
                    let value = self.field(value, &field.name, position, &mut taken);
                    child.as_field(tally, |child, tally| self.push(child, value, &field.data_type, tally))?;
                }
                let surplus = value.items().into_iter().flatten().skip(fields.len());
                tally.skipped += surplus.filter(|item| **item != Json::Null).count() as u64;
                tally.skipped += value.members().map_or(0, |members| taken.lost(members));
                parts.nulls.append(true);
            }
            _ => {
                let text = printed(value);
                let is_readable = match value {
                    Json::Text(_) => data_type.is_primitive(),
                    Json::Bool(_) => matches!(data_type, DataType::Boolean | DataType::String),
                    _ => *data_type == DataType::String,
                };
                let read = is_readable.then(|| self.scalar(&text, data_type)).flatten();
                let shows_null = is_readable && matches!(data_type, DataType::Decimal { .. } | DataType::Date);
                if read.is_none() && !shows_null && !self.options.null_for_invalid {
                    return Err(format!("the value is not a valid {data_type}, at which OpenX's JsonSerDe fails"));
                }
                push_read(column, read, &text, tally);
            }
        }
        Ok(())
    }

    fn scalar(&self, text: &str, data_type: &DataType) -> Option<Read<Scalar<'static>>> {
        let whole = |value| Some(Read { value, shortened: false });
        let instant = |millis: i64| whole(Scalar::Timestamp(wall_clock(millis.checked_mul(1_000)?, self.zone)));
        match (data_type, text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"))) {
            (DataType::TinyInt | DataType::SmallInt | DataType::Int | DataType::BigInt, Some(digits)) => {
                let number = i64::from_str_radix(digits, 16).ok()?;
                whole(Scalar::Integer(number)).filter(|_| integer_range(data_type).contains(&number))
            }
            (DataType::Timestamp, _) if text.contains(':') => {
                let Some(time) = ZONED.iter().find_map(|pattern| pattern.parse(text, TimeLibrary::Joda)) else {
                    return java_value(text, data_type, HiveVersion::V2);
                };
                // The SerDe reads only the hours of an offset.
                whole(Scalar::Timestamp(time.micros - time.offset.unwrap_or(0) / 3_600 * 3_600_000_000))
            }
            // So the SerDe makes milliseconds.
            (DataType::Timestamp, _) if text.contains('.') => instant((scalars::double(text.as_bytes())? * 1e3) as i64),
            (DataType::Timestamp, _) => {
                instant(text.parse::<i64>().ok()?.checked_mul(if text.len() < MILLIS_LENGTH { 1_000 } else { 1 })?)
            }
            // A time of day after the date is ignored.
            (DataType::Date, _) => java_value(text, data_type, HiveVersion::Any),
            _ => java_value(text, data_type, HiveVersion::V2),
        }
    }
}
