//! Finds the columns and types that a Parquet footer declares and that reading the stored columns does not keep.
//!
//! They are declared in Parquet's own schema, and in the metadata that Arrow, pandas, GeoParquet, Spark and parquet-avro add.

mod arrow_schema;
#[cfg(test)]
mod tests;

use arrow::datatypes::TimeUnit;
use parquet::arrow::ARROW_SCHEMA_META_KEY;
use parquet::basic::{ConvertedType, LogicalType};
use parquet::file::metadata::FileMetaData;
use parquet::schema::types::Type;
use serde_json::Value;
use skein_model::loss::LossKind;
use skein_model::omission::{Omission, OmissionKind};

use crate::schema::avro_schema;

const VARIANT: &str = "VARIANT";

/// What a footer declares beyond its stored columns.
#[derive(Debug, Default)]
pub(super) struct Declared {
    pub(super) omissions: Vec<Omission>,
    /// The top-level columns that hold durations, with their units.
    pub(super) durations: Vec<(String, TimeUnit)>,
}

impl Declared {
    pub(super) fn of(about: &FileMetaData) -> Self {
        let mut declared = Self::default();
        for field in about.schema().get_fields() {
            declared.add_annotations(field, field.name());
        }
        for pair in about.key_value_metadata().into_iter().flatten() {
            let text = pair.value.as_deref().unwrap_or_default();
            let outcome = match pair.key.as_str() {
                ARROW_SCHEMA_META_KEY => arrow_schema::add(text, about.schema_descr(), &mut declared),
                "pandas" => json(text).map(|pandas| declared.add_range_indexes(&pandas)),
                "geo" => json(text).map(|geo| declared.add_geometries(&geo)),
                "org.apache.spark.sql.parquet.row.metadata" => declared.add_spark_schema(text),
                "parquet.avro.schema" => declared.add_avro_schema(text),
                _ => Some(()),
            };
            // Rows are read without this metadata, so damage in it does not refuse the file.
            if outcome.is_none() {
                let detail = format!("the types in the footer's key {:?}, which cannot be read", pair.key);
                declared.omissions.push(Omission::other(&detail));
            }
        }
        declared
    }

    /// Adds the annotations of a field and its parts. A path has the names of struct fields, but none for lists and maps.
    fn add_annotations(&mut self, field: &Type, path: &str) {
        let info = field.get_basic_info();
        let known = |name: &str| Omission::logical_type(path, name);
        let omission = match (info.logical_type_ref(), info.converted_type()) {
            (Some(LogicalType::Variant { .. }), _) => Some(known(VARIANT)),
            (Some(LogicalType::Geometry { crs }), _) => Some(known("GEOMETRY").with_detail(&in_system(crs.as_deref()))),
            (Some(LogicalType::Geography { crs, .. }), _) => {
                Some(known("GEOGRAPHY").with_detail(&in_system(crs.as_deref())))
            }
            (Some(LogicalType::_Unknown { field_id }), _) => {
                Some(Omission::unknown_logical_type(path, &format!("number {field_id} of Parquet")))
            }
            (_, ConvertedType::BSON) => Some(known("BSON")),
            (_, ConvertedType::ENUM) => Some(known("ENUM").with_detail("stored as the UTF-8 bytes of its names")),
            _ => None,
        };
        self.omissions.extend(omission);
        if !field.is_group() {
            return;
        }
        let is_map = matches!(info.converted_type(), ConvertedType::MAP | ConvertedType::MAP_KEY_VALUE);
        let is_list = info.converted_type() == ConvertedType::LIST;
        for part in field.get_fields() {
            if part.is_group() && (is_map || is_list && part.get_fields().len() == 1) {
                part.get_fields().iter().for_each(|entry| self.add_annotations(entry, path));
            } else if is_list {
                self.add_annotations(part, path);
            } else {
                self.add_annotations(part, &format!("{path}.{}", part.name()));
            }
        }
    }

    /// pandas stores evenly spaced keys only as their start and step. An index without a name just numbers the rows.
    fn add_range_indexes(&mut self, pandas: &Value) {
        let indexes = pandas["index_columns"].as_array().into_iter().flatten();
        for index in indexes.filter(|index| index["kind"] == "range" && !index["name"].is_null()) {
            let why = "it is a RangeIndex of pandas, which only the footer describes; call reset_index() before to_parquet() to store it";
            self.omissions.push(Omission::missing_column(&plain(&index["name"]), why).losing(LossKind::MissingColumns));
        }
    }

    fn add_geometries(&mut self, geo: &Value) {
        for (column, about) in geo["columns"].as_object().into_iter().flatten() {
            let system = about.get("crs").map(|crs| match (&crs["id"], crs) {
                (id @ Value::Object(_), _) => format!("{}:{}", plain(&id["authority"]), plain(&id["code"])),
                (_, Value::Null) => "unknown".to_owned(),
                _ => plain(crs.get("name").unwrap_or(crs)),
            });
            let omission = Omission::logical_type(column, "GeoParquet geometry");
            self.omissions.push(omission.with_detail(&in_system(system.as_deref())));
        }
    }

    fn add_spark_schema(&mut self, text: &str) -> Option<()> {
        // Most files of Spark have none of these types, and a table may have a million files.
        if ["\"variant\"", "\"interval ", "\"udt\""].iter().any(|name| text.contains(name)) {
            self.add_spark_type(&json(text)?, "");
        }
        Some(())
    }

    /// Spark stores intervals as bare integers, and variants and user-defined types as bare structs.
    fn add_spark_type(&mut self, of: &Value, path: &str) {
        match of.as_str().or(of["type"].as_str()).unwrap_or_default() {
            "variant" => self.omissions.push(Omission::logical_type(path, VARIANT)),
            name if name.starts_with("interval ") => {
                let is_in_months = name.contains("year") || name.contains("month");
                let unit = if is_in_months { "counted in months" } else { "counted in microseconds" };
                self.omissions.push(Omission::logical_type(path, name).with_detail(unit));
            }
            "udt" => {
                let class = of["class"].as_str().or(of["pyClass"].as_str()).unwrap_or("udt");
                self.omissions.push(Omission::unknown_logical_type(path, class));
            }
            "array" => self.add_spark_type(&of["elementType"], path),
            "map" => {
                self.add_spark_type(&of["keyType"], path);
                self.add_spark_type(&of["valueType"], path);
            }
            "struct" => {
                for field in of["fields"].as_array().into_iter().flatten() {
                    let name = plain(&field["name"]);
                    let inner = if path.is_empty() { name } else { format!("{path}.{name}") };
                    self.add_spark_type(&field["type"], &inner);
                }
            }
            _ => {}
        }
    }

    /// parquet-avro translates the logical types of Avro's specification, and stores all others as their plain values.
    fn add_avro_schema(&mut self, text: &str) -> Option<()> {
        let omissions = avro_schema::Type::parse(text.as_bytes()).ok()?.omitted_types();
        self.omissions.extend(omissions.into_iter().filter(|one| one.kind == OmissionKind::UnknownLogicalType));
        Some(())
    }
}

fn json(text: &str) -> Option<Value> {
    serde_json::from_str(text).ok()
}

/// A JSON value as text, without the quotes of a string.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Parquet and GeoParquet have the same default.
fn in_system(system: Option<&str>) -> String {
    format!("coordinate system {}", system.unwrap_or("OGC:CRS84"))
}
