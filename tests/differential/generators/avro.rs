//! Schemas of Avro for Hive's types, and values in Avro's JSON form.

use serde_json::{Value as Json, json};
use skein_model::random::Random;
use skein_model::types::DataType;

use super::value::Value;

/// The schema of a column; nulls are allowed.
pub(crate) fn schema(random: &mut Random, data_type: &DataType) -> Json {
    let plain = match data_type {
        DataType::Time | DataType::Uuid => unreachable!("Hive has no such type"),
        DataType::Boolean => json!("boolean"),
        DataType::TinyInt | DataType::SmallInt | DataType::Int => json!("int"),
        DataType::BigInt => json!("long"),
        DataType::Float => json!("float"),
        DataType::Double => json!("double"),
        DataType::Decimal { precision, scale } => {
            json!({ "type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale })
        }
        DataType::String => json!("string"),
        DataType::Char { length } => json!({ "type": "string", "logicalType": "char", "maxLength": length }),
        DataType::Varchar { length } => json!({ "type": "string", "logicalType": "varchar", "maxLength": length }),
        DataType::Binary => json!("bytes"),
        DataType::Date => json!({ "type": "int", "logicalType": "date" }),
        DataType::Timestamp | DataType::TimestampTz => json!({ "type": "long", "logicalType": "timestamp-millis" }),
        DataType::Array(element) => json!({ "type": "array", "items": schema(random, element) }),
        DataType::Map(_, value) => json!({ "type": "map", "values": schema(random, value) }),
        DataType::Struct(fields) => {
            let fields: Vec<Json> = fields
                .iter()
                .map(|field| json!({ "name": field.name, "type": schema(random, &field.data_type) }))
                .collect();
            // Names of records are given once in a schema.
            json!({ "type": "record", "name": format!("r{:x}", random.bits()), "fields": fields })
        }
    };
    if random.one_in(4) { json!([plain, "null"]) } else { json!(["null", plain]) }
}

/// The schema of a whole record. Half of the fields have a default.
pub(crate) fn record(name: &str, columns: &[(String, String)], random: &mut Random) -> Json {
    let mut fields = Vec::new();
    for (column, text) in columns {
        let union = schema(random, &text.parse().expect("it is one of Hive's types"));
        let mut field = json!({ "name": column, "type": union });
        if union[0] == "null" && random.one_in(2) {
            field["default"] = Json::Null;
        }
        fields.push(field);
    }
    json!({ "type": "record", "name": name, "fields": fields })
}

/// A value of the union `schema`, which has null and one more type.
pub(crate) fn json(value: &Value, schema: &Json) -> Json {
    if *value == Value::Null {
        return Json::Null;
    }
    let plain = if schema[0] == "null" { &schema[1] } else { &schema[0] };
    let kind = plain.as_str().or_else(|| plain["type"].as_str()).expect("a schema has a type");
    let branch = if kind == "record" { plain["name"].as_str().expect("a record has a name") } else { kind };
    let written = match value {
        // Avro's JSON has no words for them.
        Value::Float(number) if !number.is_finite() => json!(0.5),
        Value::Double(number) if !number.is_finite() => json!(0.5),
        Value::Float(number) => json!(number),
        Value::Double(number) => json!(number),
        Value::Boolean(flag) => json!(flag),
        Value::Whole(micros) if plain["logicalType"] == "timestamp-millis" => json!(micros.div_euclid(1_000)),
        Value::Whole(number) => json!(number),
        Value::Decimal(digits) => json!(latin(&unscaled(digits).to_be_bytes())),
        Value::Bytes(bytes) => json!(latin(bytes)),
        Value::Text(text) => json!(text),
        Value::List(items) => items.iter().map(|item| json(item, &plain["items"])).collect(),
        Value::Map(entries) => {
            Json::Object(entries.iter().map(|(key, item)| (key_text(key), json(item, &plain["values"]))).collect())
        }
        Value::Struct(values) => {
            let fields = plain["fields"].as_array().expect("a record has fields").iter().zip(values);
            Json::Object(fields.map(|(field, value)| (name(field), json(value, &field["type"]))).collect())
        }
        Value::Null => unreachable!("it is answered above"),
    };
    json!({ branch: written })
}

fn name(field: &Json) -> String {
    field["name"].as_str().expect("a field has a name").to_owned()
}

fn key_text(key: &Value) -> String {
    match key {
        Value::Text(text) => text.clone(),
        other => other.json().to_string(),
    }
}

fn unscaled(digits: &str) -> i128 {
    digits.replace('.', "").parse().expect("it has at most 38 digits")
}

/// Bytes as characters, as Avro's JSON has them.
fn latin(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| char::from(*byte)).collect()
}
