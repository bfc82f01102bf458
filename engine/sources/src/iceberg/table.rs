//! What a metadata file says of its table: columns with their fields, partition fields, what people wrote.
//!
//! In: a metadata location. Out: [`Table`]; what prevents a migration as problems. Not here: files (`data_files`), values that files
//! lack (`check`).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iceberg::spec::{
    MappedField, NameMapping, NestedField, PrimitiveType, StructType, TableMetadata, TableProperties, Transform, Type,
};
use serde_json::Value;
use skein_engine_catalogs::iceberg::metadata::file as metadata_file;
use skein_engine_catalogs::iceberg::metadata::file::MAX_METADATA_BYTES;
use skein_engine_catalogs::iceberg::metadata::specs::parse_for_reading;
use skein_engine_catalogs::iceberg::schema::{plan_transform, plan_type};
use skein_engine_storage::places::object;
use skein_model::hash::Hash256;
use skein_model::note::IcebergNote;
use skein_model::partitioning::PartitionField;
use skein_model::problem::{Code, Problem};
use skein_model::source::{DescribedBy, Documentation, IcebergField, SourceColumn};

use super::{raw, text};
use crate::columns::unread::UnsupportedField;
use crate::delta;
use crate::findings::Findings;
use crate::location::{self, Roots, forbidden, unreadable};

const NAME_MAPPING: &str = TableProperties::PROPERTY_DEFAULT_NAME_MAPPING;
/// UniForm's property for the version of the Delta table that the metadata shows.
const DELTA_VERSION: &str = "delta-version";

/// A table as its metadata describes it.
#[derive(Debug)]
pub(super) struct Table {
    /// Where it lies, links resolved.
    pub(super) location: PathBuf,
    pub(super) metadata: TableMetadata,
    pub(super) columns: Vec<SourceColumn>,
    /// The columns' fields.
    pub(super) fields: Vec<IcebergField>,
    /// The fields that are left out of the columns, by their ids.
    pub(super) unsupported: BTreeMap<i64, UnsupportedField>,
    /// Ids of columns whose default has no text.
    pub(super) unusable_defaults: BTreeSet<i32>,
    /// Fields of the default partition spec.
    pub(super) partitioning: Vec<PartitionField>,
    pub(super) documentation: Documentation,
}

/// The place that a location in metadata means, if it lies under the roots.
pub(super) fn locate(roots: &Roots, location: &str) -> Result<PathBuf, Problem> {
    // A location that is not absolute is none.
    let place = location::path_of(location, Path::new(""))?;
    if object(&place).is_some() {
        return if roots.hold(&place) { Ok(place) } else { Err(forbidden(&place)) };
    }
    if !place.is_absolute() {
        return Err(forbidden(&place));
    }
    roots.resolve(&place).map(|located| located.path)
}

/// All bytes of a metadata file.
pub(super) fn read_file(roots: &Roots, location: &str) -> Result<Vec<u8>, Problem> {
    let place = locate(roots, location)?;
    let places = roots.places();
    let failed = |error: io::Error| unreadable(&place, &error);
    let file = places.open(&place).map_err(failed)?;
    let bytes = file.length();
    if bytes > MAX_METADATA_BYTES {
        return Err(damaged(location, &format!("it has {bytes} bytes; the limit is {MAX_METADATA_BYTES}")));
    }
    file.range(0..bytes).map(Vec::from).map_err(failed)
}

/// The problem with a metadata file that is there and no metadata.
pub(super) fn damaged(location: &str, why: &str) -> Problem {
    Problem::new(
        Code::FileDamaged,
        format!("{location} cannot be read as metadata of Iceberg"),
        why,
        "Check the table with its engine; if that reads it, report this",
    )
}

impl Table {
    /// Reads the metadata file at `location`; none if nothing more can be known.
    pub(super) fn read(roots: &Roots, location: &str, findings: &mut Findings) -> Option<Self> {
        let document = || -> Result<(Value, Vec<u8>), Problem> {
            let bytes = read_file(roots, location)?;
            let bytes =
                metadata_file::json(&bytes).map_err(|error| damaged(location, &error.to_string()))?.into_owned();
            let value = serde_json::from_slice(&bytes).map_err(|error| damaged(location, &error.to_string()))?;
            Ok((value, bytes))
        };
        let (value, bytes) = document().map_err(|problem| findings.add(problem)).ok()?;
        let defaults = raw::check(&value, findings);
        if findings.prevented() {
            return None;
        }
        let unsupported = raw::unsupported(&value);
        drop(value);
        match parse_for_reading(&bytes) {
            Ok(metadata) => Self::of(roots, metadata, &defaults, unsupported, findings),
            Err(error) => {
                // Such as a type of format 3 in a table of format 2. No rule helps then.
                findings.add(match unsupported.values().next() {
                    Some(field) => Problem::new(
                        Code::TypeUnsupported,
                        &field.problem.what,
                        format!("the table's metadata cannot be parsed: {error}"),
                        "Copy the table without it, or with another type, in its engine first",
                    ),
                    None => damaged(location, &error.to_string()),
                });
                None
            }
        }
    }

    /// The same for a caller that needs its current rows. The metadata may only be a view of a Delta table, which UniForm or XTable
    /// generates some time after each commit. The Delta log then owns the folder, and a view that is behind it is refused.
    pub(super) fn read_current(roots: &Roots, location: &str, findings: &mut Findings) -> Option<Self> {
        let table = Self::read(roots, location, findings)?;
        if let Err(problem) = table.check_not_behind(roots) {
            findings.add(problem);
        }
        Some(table)
    }

    fn check_not_behind(&self, roots: &Roots) -> Result<(), Problem> {
        let summary = self.metadata.current_snapshot().map(|snapshot| &snapshot.summary().additional_properties);
        let stated = |key: &str| self.metadata.properties().get(key).or_else(|| summary?.get(key));
        if stated(DELTA_VERSION).is_none() && stated("XTABLE_METADATA").is_none() {
            return Ok(());
        }
        let converted: Option<u64> = stated(DELTA_VERSION).and_then(|version| version.parse().ok());
        let Some(newest) = delta::newest_version(roots, &self.location)? else { return Ok(()) };
        if converted == Some(newest) {
            return Ok(());
        }
        let shown =
            converted.map_or("does not say which it shows".to_owned(), |version| format!("shows version {version}"));
        Err(Problem::new(
            Code::SourceUnreadable,
            "The Iceberg metadata is an outdated view of a Delta table",
            format!("the Delta log is at version {newest}, and the Iceberg metadata {shown}"),
            format!(
                "Bring it up to date (for UniForm: MSCK REPAIR TABLE … SYNC METADATA), or migrate the folder {}, which Skein reads from its Delta log",
                self.location.display()
            ),
        ))
    }

    fn of(
        roots: &Roots,
        metadata: TableMetadata,
        defaults: &BTreeMap<i64, Value>,
        unsupported: BTreeMap<i64, UnsupportedField>,
        findings: &mut Findings,
    ) -> Option<Self> {
        let location = locate(roots, metadata.location()).map_err(|problem| findings.add(problem)).ok()?;
        let mapping = name_mapping(&metadata).map_err(|problem| findings.add(problem)).ok()?;
        let schema = Arc::clone(metadata.current_schema());
        let (mut columns, mut fields, mut unusable_defaults) = (Vec::new(), Vec::new(), BTreeSet::new());
        let mut documentation = Documentation {
            grants: Vec::new(),
            identifier_fields: paths_of(&schema.identifier_field_ids().collect(), schema.as_struct().fields()),
            properties: metadata
                .properties()
                .iter()
                .filter(|(name, _)| !["owner", "comment", DELTA_VERSION, "delta-timestamp"].contains(&name.as_str()))
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect(),
            owner: metadata.properties().get("owner").filter(|owner| !owner.is_empty()).cloned(),
            comment: metadata.properties().get("comment").filter(|comment| !comment.is_empty()).cloned(),
            columns: BTreeMap::new(),
        };
        for field in &readable(schema.as_struct(), &unsupported) {
            let Some(data_type) = plan_type(&field.field_type) else {
                findings.problem(
                    Code::TypeUnsupported,
                    format!("Column {:?} has the type {}", field.name, field.field_type),
                    "Skein has no type for it",
                    "Copy the table without it, or with another type, in its engine first",
                );
                continue;
            };
            let mut described = described(field, mapping.as_ref().map_or(&[], NameMapping::fields));
            if let Some(default) = defaults.get(&i64::from(field.id)) {
                described.initial_default = text::of_json(default, &data_type);
                if described.initial_default.is_none() {
                    unusable_defaults.insert(field.id);
                }
            }
            if let Some(doc) = field.doc.as_ref().filter(|doc| !doc.is_empty()) {
                documentation.columns.insert(field.name.clone(), doc.clone());
            }
            columns.push(SourceColumn { name: field.name.clone(), data_type, partition: false });
            fields.push(described);
        }
        if let (true, Some(first)) = (columns.is_empty(), unsupported.values().next()) {
            findings.add(first.problem.clone());
        }
        if schema.as_struct().fields().is_empty() {
            let next = "Add a column to it, or leave it out";
            findings.problem(Code::NoSchema, "The table has no columns", "its current schema has none", next);
        }
        let partitioning = partitioning(&metadata, findings);
        Some(Self { location, metadata, columns, fields, unsupported, unusable_defaults, partitioning, documentation })
    }

    /// The table's part in the fingerprint: what it had when this metadata was current.
    pub(super) fn described_by(&self) -> DescribedBy {
        let matters = (self.metadata.uuid().to_string(), &self.columns, &self.fields, &self.partitioning);
        let said = Hash256::of_document(&matters).expect("names and types have a JSON form");
        let snapshot = self.metadata.current_snapshot_id().map(|id| id.to_string());
        DescribedBy::Iceberg { snapshot, said }
    }

    /// Tells what a migration does not carry over.
    pub(super) fn notes(&self, findings: &mut Findings) {
        match self.metadata.current_snapshot_id() {
            Some(id) => findings.note(IcebergNote::Snapshot { id: id.to_string() }),
            None => findings.note(IcebergNote::NoSnapshot),
        }
        let all = self.metadata.current_schema().as_struct().fields();
        let named = |wanted: &dyn Fn(&NestedField) -> bool| {
            let names = all.iter().filter(|field| wanted(field)).map(|field| field.name.clone());
            Some(names.collect::<Vec<_>>()).filter(|names| !names.is_empty())
        };
        // The planner says what becomes of identifier fields.
        let identifies = |name: &String| self.documentation.identifier_fields.iter().any(|path| path[0] == *name);
        if let Some(columns) = named(&|field| field.required && !identifies(&field.name)) {
            findings.note(IcebergNote::RequiredColumns { columns });
        }
        if let Some(columns) = named(&|field| has_fixed(&field.field_type)) {
            findings.note(IcebergNote::FixedLengthColumns { columns });
        }
        if !self.metadata.default_sort_order().fields.is_empty() {
            findings.note(IcebergNote::SortOrder);
        }
    }
}

/// The fields of a struct without the `unsupported` ones, at any depth.
fn readable(of: &StructType, unsupported: &BTreeMap<i64, UnsupportedField>) -> Vec<Arc<NestedField>> {
    let mut fields = Vec::new();
    for field in of.fields().iter().filter(|field| !unsupported.contains_key(&i64::from(field.id))) {
        let mut field = NestedField::clone(field);
        if let Type::Struct(parts) = field.field_type.as_mut() {
            *parts = StructType::new(readable(parts, unsupported));
        }
        fields.push(Arc::new(field));
    }
    fields
}

fn name_mapping(metadata: &TableMetadata) -> Result<Option<NameMapping>, Problem> {
    let Some(text) = metadata.properties().get(NAME_MAPPING) else { return Ok(None) };
    serde_json::from_str(text).map(Some).map_err(|error| {
        Problem::new(
            Code::DescriptionInvalid,
            "The table's name mapping cannot be read",
            format!("{NAME_MAPPING}: {error}"),
            "Correct the property in the table's engine",
        )
    })
}

/// A field with its parts, and its names by the mapping of the level that it is on.
fn described(field: &NestedField, level: &[impl std::borrow::Borrow<MappedField>]) -> IcebergField {
    let mapped = level.iter().map(std::borrow::Borrow::borrow).find(|mapped| mapped.field_id() == Some(field.id));
    let below = mapped.map_or(&[][..], MappedField::fields);
    let parts = match field.field_type.as_ref() {
        Type::Primitive(_) | Type::Variant(_) => Vec::new(),
        Type::Struct(parts) => parts.fields().iter().map(|part| described(part, below)).collect(),
        Type::List(list) => vec![described(&list.element_field, below)],
        Type::Map(map) => vec![described(&map.key_field, below), described(&map.value_field, below)],
    };
    let names = mapped.map(|mapped| mapped.names().to_vec()).unwrap_or_default();
    IcebergField { id: field.id, parts, names, initial_default: None }
}

/// The names that lead to each of the fields with these `ids`, through structs.
fn paths_of(ids: &BTreeSet<i32>, fields: &[Arc<NestedField>]) -> Vec<Vec<String>> {
    let mut paths = Vec::new();
    for field in fields {
        if ids.contains(&field.id) {
            paths.push(vec![field.name.clone()]);
        } else if let Type::Struct(nested) = field.field_type.as_ref() {
            let below = paths_of(ids, nested.fields());
            paths.extend(below.into_iter().map(|path| [vec![field.name.clone()], path].concat()));
        }
    }
    paths
}

fn has_fixed(kind: &Type) -> bool {
    match kind {
        Type::Primitive(primitive) => matches!(primitive, PrimitiveType::Fixed(_)),
        Type::Variant(_) => false,
        Type::List(list) => has_fixed(&list.element_field.field_type),
        Type::Map(map) => has_fixed(&map.key_field.field_type) || has_fixed(&map.value_field.field_type),
        Type::Struct(parts) => parts.fields().iter().any(|part| has_fixed(&part.field_type)),
    }
}

/// Whether both are time transforms, and `one` has the shorter period. A table can gain a second time transform of one column,
/// but a new table cannot be created with both.
fn is_finer(one: Transform, other: Transform) -> bool {
    let rank = |transform: Transform| {
        [Transform::Year, Transform::Month, Transform::Day, Transform::Hour].iter().position(|time| *time == transform)
    };
    rank(one).zip(rank(other)).is_some_and(|(one, other)| one > other)
}

/// The fields of the default spec. A field over a part of a column has the part's path for its column.
fn partitioning(metadata: &TableMetadata, findings: &mut Findings) -> Vec<PartitionField> {
    let mut kept = Vec::new();
    let fields = metadata.default_partition_spec().fields();
    for field in fields {
        let mut of_same_column = fields.iter().filter(|other| other.source_id == field.source_id);
        if let Some(finer) = of_same_column.find(|other| is_finer(other.transform, field.transform)) {
            findings.note(IcebergNote::CoarserPartitionField { field: field.name.clone(), finer: finer.name.clone() });
            continue;
        }
        if field.transform == Transform::Unknown {
            findings.note(IcebergNote::UnknownTransform { field: field.name.clone() });
        }
        let Some(transform) = plan_transform(field.transform) else { continue };
        let Some(column) = metadata.current_schema().name_by_field_id(field.source_id) else {
            findings.note(IcebergNote::PartitionFieldWithoutColumn { field: field.name.clone() });
            continue;
        };
        kept.push(PartitionField { column: column.to_owned(), transform, name: field.name.clone() });
    }
    kept
}
