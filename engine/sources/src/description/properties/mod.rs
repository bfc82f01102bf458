//! The properties of tables and SerDes: from their text in a description to what the readers need.
//!
//! In: `[field.delim=,, escape.delim=\]` or a JSON object. Out: key-value pairs, the readers' settings.

mod printed;
mod serdes;

use std::collections::BTreeMap;

use serde_json::Value;

pub(crate) use serdes::{
    check_depth, check_types, is_true, json_lines_format, line_serde_format, open_csv_format, text_format,
    timestamp_formats,
};

/// Properties by their names.
pub(crate) type Properties = BTreeMap<String, String>;

/// Reads properties from a description: an object, or the text that `DESCRIBE FORMATTED` prints.
pub(crate) fn parse(value: &Value) -> Result<Properties, String> {
    match value {
        Value::Null => Ok(Properties::new()),
        Value::String(text) => Ok(printed::pairs(text)),
        Value::Object(map) => {
            let pair = |(key, value): (&String, &Value)| Ok((key.clone(), printed::single(key, plain(key, value)?)));
            map.iter().map(pair).collect()
        }
        _ => Err("storage properties are an object or a text like [key=value, key=value]".to_owned()),
    }
}

/// The properties that a SerDe is told: those of the table come before its own, as in Hive.
pub(crate) fn merged(table: &Properties, serde: &Properties) -> Properties {
    let mut properties = serde.clone();
    properties.extend(table.clone());
    properties
}

fn plain(key: &str, value: &Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Number(number) => Ok(number.to_string()),
        Value::Bool(flag) => Ok(flag.to_string()),
        _ => Err(format!("property {key:?} is neither text, number nor boolean")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn properties_may_be_an_object() {
        let properties = parse(&json!({"field.delim": ",", "skip.header.line.count": 1})).unwrap();
        let format = text_format(&properties, skein_model::connection::HiveVersion::Any).unwrap();
        assert_eq!((format.separators[0], format.skip_header_lines), (b',', 1));
        assert!(parse(&json!(["field.delim"])).is_err());
    }

    #[test]
    fn the_tables_property_comes_before_its_serdes() {
        let of = |text: &str| printed::pairs(text);
        let both = merged(&of("[field.delim=|]"), &of("[field.delim=,, escape.delim=\\]"));
        assert_eq!(both, of("[field.delim=|, escape.delim=\\]"));
    }
}
