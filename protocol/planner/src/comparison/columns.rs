//! Pairs the columns that the rules make with those of an existing table, and finds the types in which they are compared.

use std::fmt::LowerExp;
use std::str::FromStr;

use skein_model::note::{ComparisonNote, Notes};
use skein_model::plan::comparison::ComparedColumn;
use skein_model::plan::{Origin, Plan, TargetColumn};
use skein_model::source::{DescribedBy, SourceColumn};
use skein_model::types::{DataType, NameIndex, StructField};

use crate::columns::same_name;
use crate::conversion;

#[derive(Default)]
pub(super) struct MatchedColumns {
    pub(super) columns: Vec<ComparedColumn>,
    pub(super) differences: Vec<String>,
    pub(super) notes: Notes,
}

pub(super) fn matched(plan: &Plan, table: &[SourceColumn]) -> MatchedColumns {
    let mut matched = MatchedColumns::default();
    let in_table = NameIndex::of(table.iter().map(|column| &column.name));
    let in_source = NameIndex::of(plan.source.columns.iter().map(|column| &column.name));
    for column in &plan.target.columns {
        let TargetColumn { name, data_type: expected, .. } = column;
        let Some(theirs) = in_table.position(name).map(|position| &table[position]) else {
            matched.differences.push(format!("the table lacks the column {name}"));
            continue;
        };
        let found = &theirs.data_type;
        let Some(data_type) = compared_type(plan, &in_source, column, found) else {
            let both = format!("the column {name} is {expected} in the source and {found} in the table");
            matched.differences.push(format!("{both}, so its values are not compared"));
            continue;
        };
        match &data_type {
            DataType::Char { .. } => matched.notes.push(ComparisonNote::WithoutPadding { column: name.clone() }),
            _ if expected == found => {}
            DataType::Timestamp | DataType::TimestampTz => matched.notes.push(ComparisonNote::InUtc {
                column: name.clone(),
                in_source: expected.clone(),
                in_table: found.clone(),
            }),
            common => matched.notes.push(ComparisonNote::AsCommonType {
                column: name.clone(),
                in_source: expected.clone(),
                in_table: found.clone(),
                compared_as: common.clone(),
            }),
        }
        matched.columns.push(ComparedColumn { name: name.clone(), in_table: theirs.name.clone(), data_type });
    }
    let expected = NameIndex::of(plan.target.columns.iter().map(|column| &column.name));
    let further = table.iter().filter(|theirs| !expected.contains(&theirs.name));
    matched.differences.extend(further.map(|theirs| format!("only the table has the column {}", theirs.name)));
    matched
}

fn compared_type(plan: &Plan, in_source: &NameIndex, column: &TargetColumn, found: &DataType) -> Option<DataType> {
    let unchanged = match &column.origin {
        Origin::Source { column: name } if column.conversion.keeps_sum() => {
            in_source.position(name).map(|position| &plan.source.columns[position])
        }
        _ => None,
    };
    let Some(source) = unchanged else { return common(&column.data_type, found) };
    // Nothing gives such a folder a type, so `month=01` is the number 1 if the table says so.
    let is_untyped =
        source.partition && plan.source.described_by == DescribedBy::Footers && source.data_type == DataType::String;
    if is_untyped && conversion::cast(&source.data_type, found).is_ok() && !rounds_a_folder(plan, source, found) {
        return Some(found.clone());
    }
    common(&source.data_type, found)
}

/// Whether two folders of the partition column `key` could get one value in the type `to`, as `16777216` and `16777217` do as floats.
fn rounds_a_folder(plan: &Plan, key: &SourceColumn, to: &DataType) -> bool {
    let is_rounded: fn(&str) -> bool = match to {
        DataType::Float => is_rounded_in::<f32>,
        DataType::Double => is_rounded_in::<f64>,
        _ => return false,
    };
    let keys = plan.source.partition_columns();
    let level = keys.take_while(|column| column.name != key.name).count();
    plan.source.files.partitions().into_iter().filter_map(|partition| partition.get(level)?.as_deref()).any(is_rounded)
}

/// Whether the number in `text` has other digits after it was stored as a `T`. The cast refuses a string that is no number.
fn is_rounded_in<T: FromStr + LowerExp>(text: &str) -> bool {
    let Ok(value) = text.trim().parse::<T>() else { return false };
    let digits = significant_digits(text);
    let shortest = format!("{value:e}");
    let as_long = format!("{value:.*e}", digits.len().saturating_sub(1));
    significant_digits(&shortest) != digits && significant_digits(&as_long) != digits
}

fn significant_digits(number: &str) -> String {
    let mantissa = number.chars().take_while(|letter| !matches!(letter, 'e' | 'E'));
    mantissa.filter(char::is_ascii_digit).collect::<String>().trim_matches('0').to_owned()
}

/// The type to which both sides convert without making different values equal.
pub(super) fn common(source: &DataType, table: &DataType) -> Option<DataType> {
    use DataType as T;
    Some(match (source, table) {
        (T::Array(source), T::Array(table)) => T::Array(Box::new(common(source, table)?)),
        (T::Map(key, value), T::Map(their_key, their_value)) => {
            T::Map(Box::new(common(key, their_key)?), Box::new(common(value, their_value)?))
        }
        (T::Struct(fields), T::Struct(theirs)) if fields.len() == theirs.len() => {
            let field = |field: &StructField| {
                let other = theirs.iter().find(|other| same_name(&other.name, &field.name))?;
                Some(StructField { name: field.name.clone(), data_type: common(&field.data_type, &other.data_type)? })
            };
            T::Struct(fields.iter().map(field).collect::<Option<_>>()?)
        }
        _ if !source.is_primitive() || !table.is_primitive() => return None,
        (T::Char { .. }, T::String) | (T::Timestamp | T::TimestampTz, T::Timestamp | T::TimestampTz) => source.clone(),
        (T::Uuid, T::Binary) | (T::Binary, T::Uuid) => T::Binary,
        (T::String | T::Varchar { .. } | T::Char { .. }, T::Uuid | T::Time) | (T::Uuid | T::Time, T::String) => {
            T::String
        }
        // These have one spelling.
        (T::String | T::Varchar { .. }, T::Int | T::BigInt | T::Date | T::Boolean)
        | (T::TinyInt | T::SmallInt | T::Int | T::BigInt | T::Date | T::Boolean, T::String) => T::String,
        _ => source.united(table)?,
    })
}
