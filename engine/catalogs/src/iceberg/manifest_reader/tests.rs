use iceberg::spec::{Literal, ManifestList, PrimitiveLiteral};
use serde_json::{Value, json};

use super::*;
use crate::iceberg::avro::{Encoder, container};
use crate::iceberg::metadata::specs::parse_for_reading;
use crate::iceberg::table::{manifests_of, partition_of, updated};
use crate::iceberg::{fixture, stage};

fn column(id: i32, name: &str, kind: &str) -> Value {
    json!({"id": id, "name": name, "type": kind, "required": false})
}

fn partition_field(id: i32, name: &str, transform: &str, source: i32) -> Value {
    json!({"field-id": id, "name": name, "transform": transform, "source-id": source})
}

/// A table with these schemas and specs. The last of each is the current one.
fn table(schemas: &[Value], specs: &[Value]) -> TableMetadata {
    let schema = |(id, fields): (usize, &Value)| json!({"type": "struct", "schema-id": id, "fields": fields});
    let spec = |(id, fields): (usize, &Value)| json!({"spec-id": id, "fields": fields});
    let document = json!({
        "format-version": 2,
        "table-uuid": "00000000-0000-0000-0000-000000000001",
        "location": "/lake/t",
        "last-sequence-number": 0,
        "last-updated-ms": 0,
        "last-column-id": 9,
        "current-schema-id": schemas.len() - 1,
        "schemas": schemas.iter().enumerate().map(schema).collect::<Value>(),
        "default-spec-id": specs.len() - 1,
        "partition-specs": specs.iter().enumerate().map(spec).collect::<Value>(),
        "last-partition-id": 1009,
        "default-sort-order-id": 0,
        "sort-orders": [{"order-id": 0, "fields": []}],
    });
    parse_for_reading(document.to_string().as_bytes()).unwrap()
}

fn avro_field(id: i32, name: &str, kind: Value) -> Value {
    json!({"field-id": id, "name": name, "type": kind})
}

fn record(name: &str, fields: Value) -> Value {
    json!({"type": "record", "name": name, "fields": fields})
}

/// A manifest of format 1 with one file of 7 rows, whose partition has the Avro `fields` and the values that `write` encodes.
fn manifest(fields: Value, write: impl FnOnce(&mut Encoder)) -> Vec<u8> {
    let data_file = json!([
        avro_field(100, "file_path", json!("string")),
        avro_field(101, "file_format", json!("string")),
        avro_field(102, "partition", record("r102", fields)),
        avro_field(103, "record_count", json!("long")),
        avro_field(104, "file_size_in_bytes", json!("long")),
        avro_field(105, "block_size_in_bytes", json!("long")),
    ]);
    let entry = json!([avro_field(0, "status", json!("int")), avro_field(2, "data_file", record("r2", data_file))]);
    let mut encoder = Encoder::default();
    encoder.long(1);
    encoder.string("/lake/t/data/0.parquet");
    encoder.string("PARQUET");
    write(&mut encoder);
    [7, 100, 64].into_iter().for_each(|number| encoder.long(number));
    container(&record("manifest_entry", entry).to_string(), &[], [7; 16], 1, &encoder.into_bytes())
}

/// A manifest list of format 1, without counts, over one manifest of spec 0.
fn list(manifest: &str) -> Vec<u8> {
    let fields = json!([
        avro_field(500, "manifest_path", json!("string")),
        avro_field(501, "manifest_length", json!("long")),
        avro_field(502, "partition_spec_id", json!("int")),
        avro_field(503, "added_snapshot_id", json!("long")),
    ]);
    let mut encoder = Encoder::default();
    encoder.string(manifest);
    [100, 0, 42].into_iter().for_each(|number| encoder.long(number));
    container(&record("manifest_file", fields).to_string(), &[], [7; 16], 1, &encoder.into_bytes())
}

fn partition(bytes: &[u8], table: &TableMetadata) -> Result<Vec<Option<PrimitiveLiteral>>, String> {
    let listed = read_list(&list("/lake/t/m.avro")).unwrap().remove(0);
    Ok(partition_of(&read_manifest(bytes, table, &listed)?.entries[0]))
}

fn text(value: &str) -> Option<PrimitiveLiteral> {
    Literal::string(value).as_primitive_literal()
}

#[test]
fn partition_values_are_found_by_id_whatever_their_names_and_order() {
    for (name, stored) in
        [("sales-area", "sales_x2Darea"), ("a b", "a_x20b"), ("m.r", "m_x2Er"), ("1st", "_1st"), ("größe", "größe")]
    {
        let columns = json!([column(1, name, "string"), column(2, "k", "string")]);
        let spec = json!([partition_field(1000, name, "identity", 1), partition_field(1001, "k", "identity", 2)]);
        let fields = json!([avro_field(1001, "renamed", json!("string")), avro_field(1000, stored, json!("string"))]);
        let bytes = manifest(fields, |encoder| ["second", "first"].into_iter().for_each(|value| encoder.string(value)));
        assert_eq!(partition(&bytes, &table(&[columns], &[spec])).unwrap(), [text("first"), text("second")], "{name}");
    }
}

#[test]
fn a_field_without_an_id_is_found_by_name_and_a_missing_one_is_never_null() {
    let spec = json!([partition_field(1000, "a-b", "identity", 1)]);
    let table = table(&[json!([column(1, "a-b", "string")])], &[spec]);
    let without_id = manifest(json!([{"name": "a_x2Db", "type": "string"}]), |encoder| encoder.string("x"));
    assert_eq!(partition(&without_id, &table).unwrap(), [text("x")]);
    let other_id = manifest(json!([avro_field(1001, "a_x2Db", json!("string"))]), |encoder| encoder.string("x"));
    assert!(partition(&other_id, &table).unwrap_err().contains("no value for the partition field \"a-b\""));
}

#[test]
fn values_of_an_earlier_spec_get_the_last_types_of_their_columns() {
    let old =
        json!([column(1, "n", "int"), column(2, "f", "float"), column(3, "d", "decimal(4,2)"), column(4, "x", "date")]);
    let new = json!([column(1, "n", "long"), column(2, "f", "double"), column(3, "d", "decimal(30,2)")]);
    let spec: Value = ["n", "f", "d", "x"]
        .iter()
        .zip(1..)
        .map(|(name, id)| partition_field(999 + id, name, "identity", id))
        .collect();
    let fields = json!([
        avro_field(1000, "n", json!("int")),
        avro_field(1001, "f", json!("float")),
        avro_field(1002, "d", json!({"type": "fixed", "name": "decimal_4_2", "size": 2})),
        avro_field(1003, "x", json!("int")),
    ]);
    let bytes = manifest(fields, |encoder| {
        encoder.long(-3);
        encoder.float(0.5);
        encoder.fixed(&[0xff, 0x7f]);
        encoder.long(19_723);
    });
    let expected = [
        PrimitiveLiteral::Long(-3),
        PrimitiveLiteral::Double(0.5.into()),
        PrimitiveLiteral::Int128(-129),
        PrimitiveLiteral::Int(19_723),
    ];
    assert_eq!(partition(&bytes, &table(&[old, new], &[spec, json!([])])).unwrap(), expected.map(Some));
}

#[test]
fn a_default_spec_may_have_a_void_field_of_a_dropped_column_and_an_unknown_transform() {
    let spec = json!([partition_field(1000, "gone", "void", 2), partition_field(1001, "z", "zorder", 1)]);
    let table = table(&[json!([column(1, "n", "int")])], &[spec]);
    let bytes = manifest(json!([avro_field(1001, "z", json!("long"))]), |encoder| encoder.long(5));
    assert_eq!(partition(&bytes, &table).unwrap(), [None, Some(PrimitiveLiteral::Long(5))]);
}

#[test]
fn a_table_with_day_and_hour_of_one_column_is_read_and_keeps_both_in_a_commit() {
    let spec = json!([partition_field(1000, "ts_day", "day", 1), partition_field(1001, "ts_hour", "hour", 1)]);
    let table = table(&[json!([column(1, "ts", "timestamp")])], &[spec]);
    let fields = json!([avro_field(1000, "ts_day", json!("int")), avro_field(1001, "ts_hour", json!("int"))]);
    let bytes = manifest(fields, |encoder| [1, 25].into_iter().for_each(|number| encoder.long(number)));
    assert_eq!(partition(&bytes, &table).unwrap(), [1, 25].map(|number| Some(PrimitiveLiteral::Int(number))));
    let update = json!({"action": "set-properties", "updates": {"a": "b"}});
    let next = updated(&table, "/lake/t/metadata/v1.metadata.json", &[update]).unwrap().metadata;
    assert_eq!(next.properties()["a"], "b");
    assert_eq!(next.default_partition_spec(), table.default_partition_spec());
    assert_eq!(next.partition_spec_by_id(0), table.partition_spec_by_id(0));
}

#[test]
fn counts_that_a_list_of_format_1_lacks_come_from_its_manifests() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    std::fs::write(path("m.avro"), manifest(json!([]), |_| {})).unwrap();
    std::fs::write(path("list.avro"), list(&path("m.avro"))).unwrap();
    let mut document = json!(table(&[json!([column(1, "n", "int")])], &[json!([])]));
    document["snapshots"] = json!([{
        "snapshot-id": 42,
        "sequence-number": 0,
        "timestamp-ms": 0,
        "manifest-list": path("list.avro"),
        "summary": {"operation": "append"},
    }]);
    let table = parse_for_reading(document.to_string().as_bytes()).unwrap();
    let listed = manifests_of(&fixture::files(), &table, Some(42)).unwrap().remove(0);
    assert_eq!((listed.added_files_count, listed.added_rows_count), (Some(1), Some(7)));
    assert_eq!((listed.existing_files_count, listed.sequence_number), (Some(0), 0));
}

/// A table of Skein's with columns of all types, the bytes of its manifest list and those of its first manifest.
fn staged(folder: &std::path::Path, seed: i64) -> (TableMetadata, Vec<u8>, Vec<u8>) {
    let mut target = fixture::all_types();
    target.format_version = if seed % 2 == 0 { 2 } else { 3 };
    let names = target.columns.iter().take(13).map(|column| column.name.as_str());
    target.partitioning = names.map(|name| fixture::field(name, "identity", name)).collect();
    let plan = std::sync::Arc::new(fixture::plan(target, folder));
    let files = fixture::files();
    let written = fixture::write(&files, &plan, 0, &fixture::rows(&plan, seed, 5));
    let location = stage::stage(&files, &fixture::stage_request(&plan, written)).unwrap().table.metadata_location;
    let table = parse_for_reading(&files.read(&location).unwrap()).unwrap();
    let list = files.read(table.current_snapshot().unwrap().manifest_list()).unwrap();
    let manifest = files.read(&read_list(&list).unwrap()[0].manifest_path).unwrap();
    (table, list, manifest)
}

#[test]
fn plain_names_are_read_as_iceberg_rust_reads_them() {
    for seed in 0..4 {
        let folder = tempfile::tempdir().unwrap();
        let (table, list, bytes) = staged(folder.path(), seed);
        let listed = read_list(&list).unwrap();
        assert_eq!(listed, ManifestList::parse_with_version(&list, table.format_version()).unwrap().entries());
        let ours = read_manifest(&bytes, &table, &listed[0]).unwrap().entries;
        let theirs = iceberg::spec::Manifest::parse_avro(&bytes).unwrap();
        assert_eq!(ours.len(), theirs.entries().len());
        for (ours, theirs) in ours.iter().zip(theirs.entries()) {
            let facts = |entry: &ManifestEntry| {
                let file = entry.data_file();
                let bounds = [file.lower_bounds(), file.upper_bounds()].map(|bounds| {
                    let bytes = bounds.iter().map(|(id, bound)| (*id, bound.to_bytes().unwrap().into_vec()));
                    bytes.collect::<std::collections::BTreeMap<_, _>>()
                });
                let counts =
                    [file.column_sizes(), file.value_counts(), file.null_value_counts(), file.nan_value_counts()];
                (
                    (entry.status, entry.snapshot_id, entry.sequence_number, file.split_offsets().map(<[i64]>::to_vec)),
                    (file.file_path().to_owned(), file.record_count(), file.file_size_in_bytes(), partition_of(entry)),
                    (bounds, counts.map(Clone::clone)),
                )
            };
            assert_eq!(facts(ours), facts(theirs), "seed {seed}");
        }
    }
}

#[test]
fn damaged_bytes_never_panic_and_a_cut_block_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (table, list, bytes) = staged(folder.path(), 1);
    let listed = read_list(&list).unwrap().remove(0);
    let mut state = 0x9E37_79B9_7F4A_7C15_u64;
    let mut below = |most: usize| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        usize::try_from(state % most as u64).unwrap()
    };
    let mut refused = 0;
    for _ in 0..300 {
        let (mut list, mut bytes) = (list.clone(), bytes.clone());
        for changed in [&mut list, &mut bytes] {
            let position = below(changed.len());
            changed[position] = u8::try_from(below(256)).unwrap();
        }
        refused +=
            usize::from(read_list(&list).is_err()) + usize::from(read_manifest(&bytes, &table, &listed).is_err());
    }
    assert!(refused > 0);
    for missing in 1..100 {
        assert!(read_manifest(&bytes[..bytes.len() - missing], &table, &listed).is_err(), "{missing}");
    }
}
