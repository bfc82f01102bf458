//! Partition values and counts, as the manifests have them.

use skein_model::omission::OmissionKind;

use super::*;

/// The kind, column and count of each omission.
fn omissions(site: &Site) -> Vec<(OmissionKind, String, u64)> {
    let list = site.inspect().omissions;
    list.entries().iter().map(|one| (one.kind, one.column.clone().unwrap_or_default(), one.count)).collect()
}

#[test]
fn the_partitions_value_outranks_a_differing_copy_in_a_file_with_field_ids() {
    let site = Site::new();
    let mut target = skein_engine_testing::target(&[("n", "bigint"), ("dt", "string")]);
    target.partitioning = vec![skein_engine_testing::field("dt", "identity", "dt")];
    let file = |values: [Option<&str>; 2]| {
        let copy: ArrayRef = Arc::new(StringArray::from(values.to_vec()));
        vec![(1, "n", longs([1, 2])), (2, "dt", copy)]
    };
    site.table(
        target,
        vec![
            (file([Some("a"), Some("a")]), vec![json!("a")]),
            (file([Some("b"), Some("outdated")]), vec![json!("b")]),
            (file([Some("c"), None]), vec![json!("c")]),
            (file([Some("outdated"), None]), vec![json!(null)]),
        ],
    );
    let rows = site.rows();
    let expected = [Some("a"), Some("a"), Some("b"), Some("b"), Some("c"), Some("c"), None, None];
    assert_eq!(rows.column(1).as_string::<i32>().iter().collect::<Vec<_>>(), expected);
    assert_eq!(omissions(&site), [(OmissionKind::OverriddenValues, "dt".to_owned(), 3)]);
    let Some(SourceFormat::Iceberg(format)) = site.inspect().format else { panic!("it is an Iceberg table") };
    assert_eq!(format.partition_values.len(), 3, "the plan has no value for a file that agrees with its partition");
}

#[test]
fn the_partitions_value_outranks_the_copy_in_an_imported_file() {
    let site = Site::new();
    let mut target = skein_engine_testing::target(&[("n", "bigint"), ("dt", "string"), ("f", "double")]);
    target.partitioning =
        vec![skein_engine_testing::field("dt", "identity", "dt"), skein_engine_testing::field("f", "identity", "f")];
    let file = |n: i64, dt: Option<&str>| {
        let copy: ArrayRef = Arc::new(StringArray::from(vec![dt]));
        vec![(0, "n", longs([n])), (0, "dt", copy)]
    };
    site.table(
        target,
        vec![
            (file(1, Some("outdated")), vec![json!("2024-01-02"), json!(0.1)]),
            (file(2, None), vec![json!("2024-01-03"), json!("NaN")]),
            (file(3, Some("outdated")), vec![json!(null), json!("-Infinity")]),
        ],
    );
    site.edit(|metadata| {
        let mapping = json!([{"field-id": 1, "names": ["n"]}, {"field-id": 2, "names": ["dt"]}]);
        metadata["properties"]["schema.name-mapping.default"] = json!(mapping.to_string());
    });
    let expected = [Some("2024-01-02"), Some("2024-01-03"), None];
    let rows = site.rows();
    assert_eq!(rows.column(1).as_string::<i32>().iter().collect::<Vec<_>>(), expected);
    let numbers = rows.column(2).as_primitive::<Float64Type>().iter().flatten().map(|number| number.to_string());
    assert_eq!(numbers.collect::<Vec<_>>(), ["0.1", "NaN", "-inf"]);
    let notes = site.inspect().notes.sentences().join("\n");
    assert!(notes.contains("Partition column \"dt\" is also stored in 3 of 3 files"), "{notes}");
    assert_eq!(omissions(&site), [(OmissionKind::OverriddenValues, "dt".to_owned(), 3)]);

    // The same holds when the table is a target.
    let location = site.catalog.load(&name()).unwrap().unwrap().metadata_location;
    let scan = skein_engine_catalogs::iceberg::read::Scan::open(&site.files, &location, Some(&["dt"])).unwrap();
    let batches: Vec<RecordBatch> = scan.map(Result::unwrap).collect();
    let scanned: Vec<_> = batches.iter().flat_map(|batch| batch.column(0).as_string::<i32>()).collect();
    assert_eq!(scanned, expected);
}

#[test]
fn of_two_time_transforms_of_one_column_the_target_keeps_the_finer() {
    let site = Site::new();
    let mut target = skein_engine_testing::target(&[("n", "bigint"), ("ts", "timestamp")]);
    target.partitioning = vec![skein_engine_testing::field("ts", "day", "ts_day")];
    site.table(target, vec![(vec![(1, "n", longs([1]))], vec![json!(null)])]);
    site.edit(|metadata| {
        let day = metadata["partition-specs"][0]["fields"][0].clone();
        let hour = json!({"field-id": 1001, "name": "ts_hour", "transform": "hour", "source-id": 2});
        metadata["partition-specs"].as_array_mut().unwrap().push(json!({"spec-id": 1, "fields": [day, hour]}));
        metadata["default-spec-id"] = json!(1);
    });
    assert_eq!(site.plan().target.partitioning, [skein_engine_testing::field("ts", "hour", "ts_hour")]);
}

#[test]
fn a_manifest_that_lacks_files_which_the_list_counts_is_refused() {
    let site = Site::new();
    simple(&site);
    let entries = std::fs::read_dir(site.folder_of_table().join("metadata")).unwrap();
    let mut paths = entries.map(|entry| entry.unwrap().path());
    let manifest = paths.find(|path| path.to_string_lossy().ends_with("-m0.avro")).unwrap();
    // An Avro file that is cut at the end of a block is still valid.
    let bytes = std::fs::read(&manifest).unwrap();
    let marker = &bytes[bytes.len() - 16..];
    let header = bytes.windows(16).position(|window| window == marker).unwrap() + 16;
    std::fs::write(&manifest, &bytes[..header]).unwrap();
    site.refused(Code::FileDamaged, "its entries have 0 files, and the manifest list says 1");
}

#[test]
fn rows_that_only_the_snapshots_summary_counts_are_listed_as_omitted() {
    let site = Site::new();
    simple(&site);
    assert!(site.inspect().omissions.is_empty());
    site.edit(|metadata| metadata["snapshots"][0]["summary"]["total-records"] = json!("5"));
    let inspection = site.inspect();
    assert!(inspection.omissions.sentences()[0].contains("no manifest lists"), "{:?}", inspection.omissions);
    assert!(inspection.notes.sentences().join("\n").contains("total-records is 5, but its manifests list 2 rows"));
}

#[test]
fn a_name_mapping_reveals_files_that_were_imported_from_the_tables_own_data_folder() {
    let site = Site::new();
    site.table(skein_engine_testing::target(&[("n", "bigint")]), vec![(vec![(0, "n", longs([1]))], vec![])]);
    site.edit(|metadata| {
        let mapping = json!([{"field-id": 1, "names": ["n"]}]);
        metadata["properties"]["schema.name-mapping.default"] = json!(mapping.to_string());
        metadata["properties"]["write.data.path"] = metadata["location"].clone();
    });
    let storage = crate::ConnectionStorage { files: site.files.clone(), hadoop: Default::default() };
    let request = skein_model::round::ContentsRequest {
        connection: "lake".into(),
        dataset: name(),
        location: String::new(),
        folders: Vec::new(),
        is_opaque: false,
        listing: None,
    };
    assert!(crate::Source::Iceberg(site.source).contents(&storage, &request).unwrap().is_migrated_in_place);
}
