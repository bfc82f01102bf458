//! Reads the form and the live files of a table that a migration is to change.

use iceberg::spec::{DataFileFormat, ManifestContentType, NestedField, PrimitiveType, TableMetadata, Type};
use skein_engine_storage::files::Files;
use skein_model::data_plane::Failure;
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::change::{ExistingRequest, ExistingTable, TableDefinition, TableLayout, placed_location};

use super::Head;
use super::survey::target_file;
use crate::iceberg::catalog::Catalog;
use crate::iceberg::catalog::folders::writable;
use crate::iceberg::names::table_place;
use crate::iceberg::schema::{plan_transform, plan_type};
use crate::iceberg::table::{entries_of, manifests_of, parse, parse_for_reading, read, reading_manifests};

/// The table under a name of the connection whose folder is `warehouse`.
///
/// # Errors
/// When the catalog or the metadata cannot be read.
pub fn existing_table(
    files: &Files,
    catalog: &dyn Catalog,
    warehouse: &str,
    request: &ExistingRequest,
) -> Result<Option<ExistingTable>, Failure> {
    let Some(loaded) = super::ask_catalog(catalog, &request.name)?.filter(|table| !table.tombstone) else {
        return Ok(None);
    };
    let location = loaded.metadata_location.clone();
    let bytes = read(files, &location)?;
    let metadata = parse_for_reading(&location, &bytes)?;
    // The first format may lack fields of a head. Nothing is written to such a table.
    let head = match parse::<Head>(&location, &bytes) {
        Err(_) if metadata.format_version() as u8 == 1 => {
            parse::<Head>(&location, serde_json::json!(metadata).to_string().as_bytes())?
        }
        head => head?,
    }
    .of(&loaded);
    let is_own = metadata.properties().get("skein.migration") == Some(&request.migration.to_string());
    let mut layout = if is_own && head.ownership.handed_over(None).is_some() {
        Err("this migration has published it and handed it over already".to_owned())
    } else {
        layout(files, &metadata, warehouse).and_then(|layout| match crate::iceberg::table::parse_for_writing(&bytes) {
            Ok(_) => Ok(layout),
            Err(error) => Err(format!("Skein can read its metadata but not write it: {error}")),
        })
    };
    if let Ok(layout) = &mut layout
        && catalog.places_tables()?
    {
        layout.location = placed_location(&request.connection, &request.name);
    }
    let mut table = ExistingTable { head, layout, files: Vec::new(), deletes: Vec::new(), odd_file: None };
    let fields = metadata.default_partition_type().fields();
    let kinds: Vec<PrimitiveType> =
        fields.iter().filter_map(|field| field.field_type.as_primitive_type().cloned()).collect();
    let snapshot = metadata.current_snapshot_id().filter(|_| request.lists_files && table.layout.is_ok());
    let manifests = manifests_of(files, &metadata, snapshot)?;
    let ahead = reading_manifests(files, &manifests);
    for manifest in manifests {
        let is_current = manifest.partition_spec_id == metadata.default_partition_spec_id();
        for entry in entries_of(&ahead, &metadata, &manifest)?.iter().filter(|entry| entry.is_alive()) {
            let (file, location) =
                (is_current.then(|| target_file(entry, &kinds)).transpose()?, || entry.file_path().to_owned());
            match file {
                _ if manifest.content != ManifestContentType::Data => {
                    table.deletes.push((file.map(|file| file.partition), location()))
                }
                Some(file) if entry.file_format() == DataFileFormat::Parquet => table.files.push(file),
                _ => table.odd_file = Some(location()),
            }
        }
    }
    Ok(Some(table))
}

fn layout(files: &Files, metadata: &TableMetadata, warehouse: &str) -> Result<TableLayout, String> {
    let format_version = metadata.format_version() as u8;
    if format_version < 2 {
        return Err("it has format version 1, and Skein writes versions 2 and 3".to_owned());
    }
    if metadata.properties().contains_key("encryption.key-id") {
        return Err("it is encrypted".to_owned());
    }
    let place = table_place(metadata.location()).map_err(|failure| failure.problem.why)?;
    let location = writable(files, warehouse, &place)?;
    let (schema, spec) = (metadata.current_schema(), metadata.default_partition_spec());
    let column = |field: &NestedField| match plan_type(&field.field_type).filter(|_| is_writable(&field.field_type)) {
        _ if field.write_default.is_some() => {
            Err(format!("its column {} has a default, which Skein does not write", field.name))
        }
        Some(data_type) => Ok((field.name.clone(), data_type, field.required)),
        None => Err(format!(
            "its column {} has the type {} or a required part, which Skein does not write",
            field.name, field.field_type
        )),
    };
    let partition = |field: &iceberg::spec::PartitionField| {
        let column = schema.as_struct().fields().iter().find(|column| column.id == field.source_id);
        let transform = plan_transform(field.transform);
        let is_bucket = matches!(transform, Some(Transform::Bucket(_)));
        let column = column
            .filter(|column| is_bucket || !plan_type(&column.field_type).is_some_and(|kind| kind.has_time_or_uuid()));
        let known = column.zip(transform).map(|(column, transform)| PartitionField {
            column: column.name.clone(),
            transform,
            name: field.name.clone(),
        });
        known.ok_or_else(|| {
            format!("its partition field {} is void, unknown or over a nested field, a time or a uuid", field.name)
        })
    };
    Ok(TableLayout {
        location,
        format_version,
        columns: schema.as_struct().fields().iter().map(|field| column(field)).collect::<Result<_, _>>()?,
        partitioning: spec.fields().iter().map(partition).collect::<Result<_, _>>()?,
        definition: TableDefinition {
            schema: crate::iceberg::manifest::schema_value(schema).to_string(),
            spec: serde_json::json!(spec).to_string(),
        },
    })
}

/// Skein writes every part as optional, but for the keys of maps.
fn is_writable(kind: &Type) -> bool {
    let is_optional = |field: &NestedField| !field.required && is_writable(&field.field_type);
    match kind {
        Type::Primitive(PrimitiveType::Fixed(_)) | Type::Variant(_) => false,
        Type::Primitive(_) => true,
        Type::List(list) => is_optional(&list.element_field),
        Type::Map(map) => is_writable(&map.key_field.field_type) && is_optional(&map.value_field),
        Type::Struct(parts) => parts.fields().iter().all(|field| is_optional(field)),
    }
}
