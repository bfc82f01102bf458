//! Turns a Delta table's protocol and metadata into columns, and its partition values into those of the plan.

use std::collections::BTreeMap;

use chrono::{DateTime, NaiveDateTime};
use serde_json::Value;
use skein_engine_formats::schema::calendar::instant_of;
use skein_engine_formats::schema::partitions::is_valid;
use skein_engine_rows::types::is_same_name;
use skein_model::hash::Hash256;
use skein_model::note::DeltaNote;
use skein_model::problem::{Code, Problem};
use skein_model::shown::form;
use skein_model::source::{DeltaFormat, Documentation, IcebergField, SourceColumn};
use skein_model::time::zone::Zone;
use skein_model::types::{DataType, MAX_TYPE_DEPTH, StructField};

use super::actions::{MetadataAction, ProtocolAction};
use super::log::LoggedValues;
use crate::columns::unread::{FIELD_NAMES, UnsupportedField, breaks_type_text};

const NEWEST_READER_VERSION: u32 = 3;
const READER_FEATURES: [&str; 11] = [
    "columnMapping",
    "deletionVectors",
    "timestampNtz",
    "typeWidening",
    "typeWidening-preview",
    "v2Checkpoint",
    "vacuumProtocolCheck",
    // These only allow columns of the type variant, each of which is refused or dropped.
    "variantShredding",
    "variantShredding-preview",
    "variantType",
    "variantType-preview",
];
/// Beginnings of the writer features with which the newest commits are known only to another service.
const COORDINATED: [&str; 2] = ["coordinatedCommits", "managedCommit"];
const WALL_CLOCK: &str = "%Y-%m-%d %H:%M:%S%.f";

#[derive(Clone, Copy, PartialEq, Eq)]
enum ColumnMapping {
    None,
    Name,
    Id,
}

pub(super) struct DeltaDefinition {
    pub(super) id: String,
    pub(super) columns: Vec<SourceColumn>,
    /// Without the files' values.
    pub(super) format: DeltaFormat,
    /// Positions of the partition columns.
    keys: Vec<usize>,
    /// The zone of partition values that are instants and name none.
    zone: Option<Zone>,
    comment: Option<String>,
    column_comments: BTreeMap<String, String>,
    properties: BTreeMap<String, String>,
    /// Rules for writers, which the target does not get.
    pub(super) left_behind: Vec<String>,
    pub(super) untyped: UntypedFields,
}

/// The parts of a schema whose types Iceberg lacks.
#[derive(Default)]
pub(super) struct UntypedFields {
    /// They are not among the columns.
    pub(super) unsupported: Vec<UnsupportedField>,
    /// The paths of the same fields, each with the physical name at its end.
    pub(super) stored_paths: Vec<String>,
    /// The paths of the fields that hold `void`, which is read as strings that are null.
    pub(super) voids: Vec<String>,
}

struct SchemaReader {
    mapping: ColumnMapping,
    /// The names from the current column down to the current field.
    path: Vec<String>,
    untyped: UntypedFields,
}

fn unsupported(what: &str, why: impl Into<String>) -> Problem {
    let next = "Stop its writers and drop the feature (ALTER TABLE … DROP FEATURE), or copy the table to one without it in Spark";
    Problem::new(Code::FormatUnsupported, format!("The Delta table needs {what}"), why, next)
}

fn invalid(why: impl Into<String>) -> Problem {
    let next = "Restore the log from its origin; if Spark reads the table, report this";
    Problem::new(Code::FileDamaged, "The Delta log does not fit the table's schema", why, next)
}

/// Refuses a table whose rows depend on something that Skein does not implement.
pub(super) fn check_protocol(protocol: &ProtocolAction) -> Result<(), Problem> {
    let version = protocol.min_reader_version;
    if !(1..=NEWEST_READER_VERSION).contains(&version) {
        let why = format!("Skein reads the protocol's versions 1 to {NEWEST_READER_VERSION}");
        return Err(unsupported(&format!("reader version {version}"), why));
    }
    let of_readers = protocol.reader_features.iter().flatten().filter(|name| !READER_FEATURES.contains(&name.as_str()));
    let is_coordinated = |name: &&String| COORDINATED.iter().any(|start| name.starts_with(start));
    let of_writers = protocol.writer_features.iter().flatten().filter(is_coordinated);
    let unknown: Vec<&str> = of_readers.chain(of_writers).map(String::as_str).collect();
    if unknown.is_empty() {
        return Ok(());
    }
    let why = format!("Skein reads tables with {}", READER_FEATURES.join(", "));
    Err(unsupported(&format!("the feature {}", unknown.join(" and ")), why))
}

impl DeltaDefinition {
    pub(super) fn of(
        protocol: &ProtocolAction,
        metadata: &MetadataAction,
        zone: Option<&Zone>,
    ) -> Result<Self, Problem> {
        check_protocol(protocol)?;
        Self::of_any_protocol(metadata, zone)
    }

    pub(super) fn of_any_protocol(metadata: &MetadataAction, zone: Option<&Zone>) -> Result<Self, Problem> {
        let configured = metadata.configuration.iter().flatten();
        let properties: BTreeMap<String, String> =
            configured.filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect();
        let mapping = ColumnMapping::of(&properties)?;
        let schema: Value = serde_json::from_str(metadata.schema_string.as_deref().unwrap_or_default())
            .map_err(|error| invalid(format!("schemaString is not JSON: {error}")))?;
        let mut reader = SchemaReader { mapping, path: Vec::new(), untyped: UntypedFields::default() };
        let (typed, fields) = reader.fields(&schema, 0)?;
        let untyped = reader.untyped;
        let is_read = |name: &str| !untyped.unsupported.iter().any(|field| is_same_name(&field.path, name));
        if typed.is_empty() {
            let next = "Add a column to it, or leave it out";
            return Err(Problem::new(Code::NoSchema, "The table has no columns", "its Delta log names none", next));
        }
        let column = |StructField { name, data_type }| SourceColumn { name, data_type, partition: false };
        let columns: Vec<SourceColumn> = typed.into_iter().map(column).collect();
        let position = |name: &String| {
            let found = columns.iter().position(|column| is_same_name(&column.name, name));
            found.ok_or_else(|| invalid(format!("the partition column {name:?} is not in the schema")))
        };
        let keys = metadata.partition_columns.iter().filter(|name| is_read(name));
        let keys: Vec<usize> = keys.map(position).collect::<Result<_, _>>()?;
        let logged = schema["fields"].as_array().into_iter().flatten();
        let logged: Vec<&Value> = logged.filter(|field| field["name"].as_str().is_some_and(is_read)).collect();
        let described = || columns.iter().zip(logged.iter().copied());
        let comments = described().filter_map(|(column, field)| {
            Some((column.name.clone(), field["metadata"]["comment"].as_str()?.to_owned()))
        });
        let constraints = properties.keys().filter_map(|name| name.strip_prefix("delta.constraints."));
        let constraints = constraints.map(|name| format!("the constraint {name}"));
        Ok(Self {
            id: metadata.id.clone(),
            format: DeltaFormat {
                by_ids: mapping == ColumnMapping::Id,
                fields,
                partition_columns: keys.iter().map(|key| columns[*key].name.clone()).collect(),
                partition_values: BTreeMap::new(),
            },
            keys,
            zone: zone.cloned(),
            comment: metadata.description.clone().filter(|comment| !comment.is_empty()),
            column_comments: comments.collect(),
            left_behind: described()
                .flat_map(|(column, field)| writer_rules(&column.name, field))
                .chain(constraints)
                .collect(),
            properties,
            columns,
            untyped,
        })
    }

    /// Hash of all that decides how files are read.
    pub(super) fn hash(&self) -> Hash256 {
        Hash256::of_document(&(&self.id, &self.columns, &self.format, &self.zone))
            .expect("names and types have a JSON form")
    }

    /// Adds the log's comments and properties to those of a metastore. Delta's own would make the target look like a Delta table.
    pub(super) fn document(&self, documentation: &mut Documentation) {
        documentation.comment = self.comment.clone().or(documentation.comment.take());
        documentation.columns.clone_from(&self.column_comments);
        documentation.properties.extend(self.properties.clone());
        let is_deltas = |name: &str| name.starts_with("delta.") || ["table_type", "storage_handler"].contains(&name);
        documentation.properties.retain(|name, _| !is_deltas(name));
    }

    /// The note on partition values that the log may have without a zone.
    pub(super) fn zone_note(&self) -> Option<DeltaNote> {
        let column =
            self.keys.iter().map(|key| &self.columns[*key]).find(|key| key.data_type == DataType::TimestampTz)?;
        let zone = self.zone.as_ref().map_or("UTC".to_owned(), ToString::to_string);
        Some(DeltaNote::PartitionZone { column: column.name.clone(), zone })
    }

    /// A file's values of the partition columns. An empty or absent one is null.
    pub(super) fn partition(&self, logged: &LoggedValues) -> Result<Vec<Option<String>>, Problem> {
        let value = |key: &usize| {
            let SourceColumn { name, data_type, .. } = &self.columns[*key];
            let physical = &self.format.fields[*key].names[0];
            let found = logged.iter().find(|(name, _)| is_same_name(name, physical));
            let Some(text) = found.and_then(|(_, value)| value.as_ref()).filter(|text| !text.is_empty()) else {
                return Ok(None);
            };
            let value = if *data_type == DataType::TimestampTz { self.in_utc(text) } else { Some(text.clone()) };
            let valid = value.filter(|value| is_valid(Some(value), data_type));
            let why =
                || format!("a partition value of {name:?} has the form {:?}, and is not a {data_type}", form(text));
            valid.map(Some).ok_or_else(|| invalid(why()))
        };
        self.keys.iter().map(value).collect()
    }

    fn in_utc(&self, text: &str) -> Option<String> {
        let micros = if let Ok(instant) = DateTime::parse_from_rfc3339(text) {
            instant.timestamp_micros()
        } else {
            let clock = NaiveDateTime::parse_from_str(text, WALL_CLOCK).ok()?.and_utc().timestamp_micros();
            self.zone.as_ref().map_or(clock, |zone| instant_of(clock, zone))
        };
        Some(DateTime::from_timestamp_micros(micros)?.format(WALL_CLOCK).to_string())
    }
}

fn writer_rules(column: &str, field: &Value) -> Vec<String> {
    let has = |key: &str| !field["metadata"][key].is_null();
    let rules = [
        (field["nullable"] == false, "NOT NULL"),
        (has("delta.generationExpression"), "the generating expression"),
        (has("delta.identity.start"), "the identity"),
        (has("delta.invariants"), "the invariant"),
        (has("CURRENT_DEFAULT"), "the default"),
        (has("__COLLATIONS"), "the collation"),
    ];
    rules.into_iter().filter(|(applies, _)| *applies).map(|(_, rule)| format!("{rule} of {column:?}")).collect()
}

impl ColumnMapping {
    fn of(properties: &BTreeMap<String, String>) -> Result<Self, Problem> {
        match properties.get("delta.columnMapping.mode").map(|mode| mode.to_lowercase()).as_deref() {
            None | Some("none") => Ok(Self::None),
            Some("name") => Ok(Self::Name),
            Some("id") => Ok(Self::Id),
            Some(other) => Err(unsupported(&format!("the column mapping {other:?}"), "Skein reads none, name and id")),
        }
    }
}

impl SchemaReader {
    /// The fields of a struct, and how each is found in files. Those that `schema.drop` can name are left out if their type is
    /// unsupported. Within a list or a map, and if no field is left, the struct as a whole is unsupported.
    fn fields(&mut self, of: &Value, depth: usize) -> Result<(Vec<StructField>, Vec<IcebergField>), Problem> {
        let has_only_structs_above = depth == self.path.len();
        let earlier = self.untyped.unsupported.len();
        let mut read = Vec::new();
        for (position, field) in
            (1..).zip(of["fields"].as_array().ok_or_else(|| invalid("a struct has no list of fields"))?)
        {
            let name = field["name"].as_str().ok_or_else(|| invalid("a field has no name"))?;
            let stored = self.stored(name, position, &field["metadata"])?;
            let prefix: String = self.path.iter().flat_map(|outer| [outer.as_str(), "."]).collect();
            self.path.push(name.to_owned());
            let column = self.path[0].clone();
            let typed = self.typed(&field["type"], depth + 1);
            self.path.pop();
            match typed {
                Ok((data_type, IcebergField { parts, .. })) => {
                    read.push((StructField { name: name.to_owned(), data_type }, IcebergField { parts, ..stored }));
                }
                Err(problem) if problem.code == Code::TypeUnsupported && has_only_structs_above => {
                    let field = UnsupportedField::new(&format!("{prefix}{name}"), &problem.what, &problem.why);
                    self.untyped.unsupported.push(UnsupportedField { column, ..field });
                    self.untyped.stored_paths.push(format!("{prefix}{}", stored.names[0]));
                }
                Err(problem) => return Err(problem),
            }
        }
        if read.is_empty()
            && let Some(last) = self.untyped.unsupported.split_off(earlier).pop()
        {
            return Err(last.problem);
        }
        Ok(read.into_iter().unzip())
    }

    /// The id and the physical name of a field.
    fn stored(&self, name: &str, position: i32, metadata: &Value) -> Result<IcebergField, Problem> {
        let lacks = |what| invalid(format!("column mapping is on, and {name:?} has no {what}"));
        let physical = match self.mapping {
            ColumnMapping::None => name,
            _ => metadata["delta.columnMapping.physicalName"].as_str().ok_or_else(|| lacks("physical name"))?,
        };
        // Numbered by position, the fields stay the same when mapping by name is switched on.
        let id = match self.mapping {
            ColumnMapping::Id => metadata["delta.columnMapping.id"].as_i64().and_then(|id| id.try_into().ok()),
            _ => Some(position),
        };
        Ok(IcebergField {
            id: id.ok_or_else(|| lacks("id"))?,
            names: vec![physical.to_owned()],
            ..IcebergField::default()
        })
    }

    fn typed(&mut self, of: &Value, depth: usize) -> Result<(DataType, IcebergField), Problem> {
        let name = self.path.join(".");
        let kind = of.as_str().or(of["type"].as_str()).ok_or_else(|| invalid(format!("{name:?} has no type")))?;
        let refused =
            |why: &str| UnsupportedField::new(&name, format!("Column {name:?} has the type {kind}"), why).problem;
        let (data_type, parts) = match kind {
            _ if depth > MAX_TYPE_DEPTH => return Err(refused("it is nested too deeply")),
            _ if self.path[1..].iter().any(|field| breaks_type_text(field)) => return Err(refused(FIELD_NAMES)),
            "udt" => return self.typed(&of["sqlType"], depth + 1),
            // Spark 3.1 and earlier call it null.
            "void" | "null" => {
                self.untyped.voids.push(name.clone());
                (DataType::String, Vec::new())
            }
            "struct" => match self.fields(of, depth)? {
                (fields, _) if fields.is_empty() => return Err(refused("it has no fields")),
                (fields, parts) => (DataType::Struct(fields), parts),
            },
            "array" => {
                let (element, found) = self.typed(&of["elementType"], depth + 1)?;
                (DataType::Array(element.into()), vec![found])
            }
            "map" => {
                let (key, of_key) = self.typed(&of["keyType"], depth + 1)?;
                let (value, of_value) = self.typed(&of["valueType"], depth + 1)?;
                (DataType::Map(key.into(), value.into()), vec![of_key, of_value])
            }
            other => (primitive(other).ok_or_else(|| refused("Skein has no type for it"))?, Vec::new()),
        };
        Ok((data_type, IcebergField { parts, ..IcebergField::default() }))
    }
}

fn primitive(name: &str) -> Option<DataType> {
    match name {
        "byte" | "short" | "integer" | "long" => name.parse().ok(),
        "timestamp" => Some(DataType::TimestampTz),
        "timestamp_ntz" => Some(DataType::Timestamp),
        "boolean" | "float" | "double" | "string" | "binary" | "date" => name.parse().ok(),
        _ if name.starts_with("decimal") => name.parse().ok(),
        _ => None,
    }
}
