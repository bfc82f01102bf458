//! Spark SQL that gives a column the form in which `spark64` hashes it.

use crate::types::DataType;

pub(crate) fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// What becomes of times without a zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Times {
    /// Nothing: they are hashed as the instants that Spark keeps.
    Kept,
    /// The microseconds of the wall clock that the session shows.
    Shown,
}

/// Whether Spark must be asked for another form of such values.
fn has_form(data_type: &DataType, times: Times) -> bool {
    match data_type {
        DataType::Map(..) => true,
        DataType::Timestamp | DataType::TimestampTz => times == Times::Shown,
        DataType::Array(item) => has_form(item, times),
        DataType::Struct(fields) => fields.iter().any(|field| has_form(&field.data_type, times)),
        _ => false,
    }
}

/// `value` in a form that Spark can group by: it cannot compare maps.
#[must_use]
pub fn spark_comparable(value: &str, data_type: &DataType) -> String {
    hashable(value, data_type, 0, Times::Kept)
}

/// `value` in a form that Spark hashes. `depth` keeps the names of nested lambda variables apart.
#[must_use]
pub fn hashable(value: &str, data_type: &DataType, depth: usize, times: Times) -> String {
    let inner = format!("x{depth}");
    let part = |value: &str, data_type: &DataType| hashable(value, data_type, depth + 1, times);
    match data_type {
        _ if !has_form(data_type, times) => value.to_owned(),
        DataType::Timestamp => format!("unix_micros(from_utc_timestamp({value}, current_timezone()))"),
        DataType::TimestampTz => format!("unix_micros({value})"),
        DataType::Map(key, item) if has_form(key, times) || has_form(item, times) => {
            let (key, item) = (part(&format!("{inner}.key"), key), part(&format!("{inner}.value"), item));
            format!("sort_array(transform(map_entries({value}), {inner} -> struct({key}, {item})))")
        }
        DataType::Map(..) => format!("sort_array(map_entries({value}))"),
        DataType::Array(item) => format!("transform({value}, {inner} -> {})", part(&inner, item)),
        DataType::Struct(fields) => {
            let parts = fields.iter().map(|field| {
                let part = format!("{value}.{}", quoted(&field.name));
                hashable(&part, &field.data_type, depth, times)
            });
            let parts: Vec<String> = parts.collect();
            // A null struct stays null: as an entry of a map, it sorts before a struct of nulls.
            format!("if({value} IS NULL, NULL, struct({}))", parts.join(", "))
        }
        _ => value.to_owned(),
    }
}
