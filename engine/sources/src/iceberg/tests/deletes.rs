//! The rules by which delete files and vectors apply, and their damage.

use iceberg::spec::Literal;
use skein_engine_formats::vector;

use super::*;

/// A table of one file whose `n` is the row's position.
fn numbered(rows: i64) -> Site {
    let site = Site::new();
    site.table(skein_engine_testing::target(&[("n", "bigint")]), vec![(vec![(1, "n", longs(0..rows))], vec![])]);
    site
}

impl Site {
    fn live(&self) -> Vec<i64> {
        let live = self.rows().column(0).as_primitive::<Int64Type>().values().to_vec();
        assert_eq!(self.plan().source_rows(), Some(live.len() as u64));
        live
    }

    /// The first data file, as its manifest spells it.
    fn data_location(&self) -> String {
        let metadata = self.source.metadata_of(&name()).unwrap();
        let roots = self.source.roots_of(&metadata);
        let mut findings = Findings::new(&name());
        let table = Table::read(&roots, &metadata, &mut findings).unwrap();
        DataFiles::present(&table, &roots, None, &mut findings).unwrap().promised.remove(0).facts.location
    }

    fn delete_file(&self, content: DataContentType, columns: Vec<Written<'_>>) -> DataFileBuilder {
        let (file, path) = tempfile::NamedTempFile::new_in(self.folder_of_table()).unwrap().keep().unwrap();
        let batch = batch(columns);
        let mut writer = ArrowWriter::try_new(file, batch.schema(), None).unwrap();
        writer.write(&batch).unwrap();
        writer.close().unwrap();
        entry(content, DataFileFormat::Parquet, path.to_str().unwrap(), batch.num_rows() as u64)
    }

    fn keys(&self, columns: Vec<Written<'_>>) -> DataFileBuilder {
        let ids = columns.iter().map(|(id, ..)| *id).collect();
        let mut file = self.delete_file(DataContentType::EqualityDeletes, columns);
        file.equality_ids(Some(ids));
        file
    }

    /// Also deletes the first row of a file that the table no longer has.
    fn position(&self, position: i64) -> DataFileBuilder {
        let paths = (2_147_483_546, "file_path", texts(&["/compacted", &self.data_location()]));
        self.delete_file(DataContentType::PositionDeletes, vec![paths, (2_147_483_545, "pos", longs([0, position]))])
    }

    fn vector(&self, positions: &[u64]) -> DataFileBuilder {
        let bitmap = vector::encode(&positions.iter().collect());
        let length = u32::try_from(bitmap.len()).unwrap();
        let mut crc = flate2::Crc::new();
        crc.update(&bitmap);
        let path = self.folder_of_table().join("vector");
        std::fs::write(&path, [b"PFA1", &length.to_be_bytes(), bitmap.as_slice(), &crc.sum().to_be_bytes()].concat())
            .unwrap();
        let mut file = entry(
            DataContentType::PositionDeletes,
            DataFileFormat::Puffin,
            path.to_str().unwrap(),
            positions.len() as u64,
        );
        file.referenced_data_file(Some(self.data_location()));
        file.content_offset(Some(4)).content_size_in_bytes(Some(i64::from(length) + 8));
        file
    }
}

#[test]
fn positions_apply_to_their_own_commit_and_equality_deletes_only_to_earlier_ones() {
    let site = numbered(5);
    add_manifest(&site, &site.position(1), 0);
    add_manifest(&site, &site.position(2), 1);
    add_manifest(&site, &site.keys(vec![(1, "n", longs([3]))]), 1);
    add_manifest(&site, &site.keys(vec![(1, "narrower", ints([2, 4]))]), 2);
    assert_eq!(site.live(), [0, 1, 3]);
}

#[test]
fn a_key_that_is_written_again_lives_until_its_next_delete() {
    let site = numbered(3);
    let mut again = site.delete_file(DataContentType::Data, vec![(1, "n", longs([1, 2]))]);
    let bytes = std::fs::metadata(again.build().unwrap().file_path()).unwrap().len();
    add_manifest(&site, again.file_size_in_bytes(bytes), 2);
    add_manifest(&site, &site.keys(vec![(1, "n", longs([0, 1, 2]))]), 2);
    add_manifest(&site, &site.keys(vec![(1, "n", longs([2]))]), 3);
    assert_eq!(site.live(), [1]);
}

#[test]
fn a_vector_replaces_position_deletes_but_not_equality_deletes() {
    let site = numbered(4);
    add_manifest(&site, &site.position(1), 2);
    add_manifest(&site, &site.keys(vec![(1, "n", longs([2]))]), 2);
    add_manifest(&site, &site.vector(&[3]), 3);
    assert_eq!(site.live(), [0, 1]);
    add_manifest(&site, &site.vector(&[3]), 4);
    site.refused(Code::FileDamaged, "second deletion vector");
}

#[test]
fn equality_deletes_hold_in_their_partition_for_nulls_and_after_their_column_is_dropped() {
    let site = Site::new();
    let mut target = skein_engine_testing::target(&[("n", "bigint"), ("k", "string"), ("t", "string")]);
    target.partitioning = vec![skein_engine_testing::field("k", "identity", "k")];
    let words: ArrayRef = Arc::new(StringArray::from(vec![None, Some("")]));
    let file = |values: [i64; 2]| vec![(1, "n", longs(values)), (3, "t", words.clone())];
    site.table(target, vec![(file([1, 2]), vec![json!("a")]), (file([3, 4]), vec![json!("b")])]);
    let mut keys = site.keys(vec![(3, "t", words.slice(0, 1))]);
    add_manifest(&site, keys.partition(Struct::from_iter([Some(Literal::string("b"))])), 2);
    assert_eq!(site.live(), [1, 2, 4]);
    site.edit(|metadata| {
        let mut schema = metadata["schemas"][0].clone();
        schema["schema-id"] = json!(7);
        schema["fields"].as_array_mut().unwrap().pop();
        metadata["schemas"].as_array_mut().unwrap().push(schema);
        metadata["current-schema-id"] = json!(7);
    });
    assert_eq!(site.live(), [1, 2, 4]);

    site.edit(|metadata| {
        metadata["partition-specs"].as_array_mut().unwrap().push(json!({"spec-id": 7, "fields": []}));
        metadata["default-spec-id"] = json!(7);
    });
    add_manifest(&site, &site.keys(vec![(2, "k", texts(&["a", "a"])), (1, "n", longs([1, 4]))]), 3);
    assert_eq!(site.live(), [2, 4], "the deletes of an unpartitioned spec hold everywhere");
}

#[test]
fn a_delete_changes_the_fingerprint_of_its_file() {
    let site = numbered(4);
    for delete in [site.position(1), site.keys(vec![(1, "n", longs([2]))]), site.vector(&[3])] {
        let before = site.plan();
        add_manifest(&site, &delete, 2);
        let listed = site.source.list_files(&before).unwrap();
        assert!(source_changes::changes(&before, &listed).unwrap().why.contains("other deletes"));
        assert_ne!(listed.at(0).id(), before.source.files.at(0).id());
        let after = site.plan();
        assert_eq!(listed.at(0).id(), after.source.files.at(0).id());
    }
}

#[test]
fn a_vector_that_is_damaged_or_cut_at_any_byte_fails_the_inspection_and_the_batch() {
    let site = numbered(4);
    add_manifest(&site, &site.vector(&[1, 2]), 2);
    let plan = site.plan();
    let path = site.folder_of_table().join("vector");
    let whole = std::fs::read(&path).unwrap();
    for at in 4..whole.len() {
        let mut flipped = whole.clone();
        flipped[at] ^= 1;
        for bytes in [&flipped[..], &whole[..at]] {
            std::fs::write(&path, bytes).unwrap();
            site.refused(Code::FileDamaged, "the deletion vector at byte 4");
            let read = read_input(&site.files, &plan, &BatchInput { file: 0, row_groups: None }, 100);
            assert_eq!(read.err().unwrap().code(), Code::FileDamaged);
        }
    }
}

#[test]
fn deletes_that_contradict_their_manifest_or_their_data_file_are_refused() {
    let refused = |said: &str, add: fn(&Site)| {
        let site = numbered(4);
        add(&site);
        site.refused(Code::FileDamaged, said);
    };
    refused("position 4 is deleted", |site| add_manifest(site, &site.vector(&[4]), 2));
    refused("metadata says 3", |site| add_manifest(site, site.vector(&[1]).record_count(3), 2));
    refused("manifest says 3", |site| add_manifest(site, site.position(1).record_count(3), 2));
    refused("negative", |site| add_manifest(site, &site.position(-1), 2));
    refused("lacks field 1", |site| {
        add_manifest(site, site.keys(vec![(9, "n", longs([1]))]).equality_ids(Some(vec![1])), 2)
    });
}

#[test]
fn a_million_equality_deletes_reach_the_batches_of_each_row_group_as_a_small_bitmap() {
    let site = numbered(1_250_000);
    let keys = site.keys(vec![(1, "n", longs((0..1_250_000).filter(|n| n % 5 != 0)))]);
    add_manifest(&site, &keys, 2);
    let stored = serde_json::to_vec(&site.plan()).unwrap();
    assert!(stored.len() < 256 << 10, "{}", stored.len());
    let plan: Plan = serde_json::from_slice(&stored).unwrap();
    std::fs::remove_file(keys.build().unwrap().file_path()).unwrap();
    let groups = &plan.source.files.at(0).row_groups;
    assert_eq!(groups.len(), 2);
    let mut live = Vec::new();
    for (group, rows) in (0..).zip(groups) {
        let reader =
            read_input(&site.files, &plan, &BatchInput { file: 0, row_groups: Some((group, 1)) }, 8_192).unwrap();
        assert_eq!(reader.footer_rows(), Some(*rows));
        for batch in reader {
            live.extend_from_slice(batch.unwrap().column(0).as_primitive::<Int64Type>().values());
        }
    }
    assert!(live.into_iter().eq((0..1_250_000).step_by(5)));
}

#[test]
fn equality_deletes_beyond_the_memory_take_several_passes_and_too_many_are_refused() {
    let mut site = numbered(100_000);
    site.source.memory_bytes = 256 << 10;
    add_manifest(&site, &site.keys(vec![(1, "n", longs(2..60_000))]), 2);
    add_manifest(&site, &site.keys(vec![(1, "n", longs(50_000..99_999))]), 3);
    assert_eq!(site.live(), [0, 1, 99_999]);
    add_manifest(&site, &site.keys(vec![(1, "n", longs(0..1_000_000))]), 4);
    site.refused(Code::LayoutUnsupported, "1,109,997 equality deletes, and node.batchMemory holds");
}

#[test]
fn a_lost_data_file_is_not_listed_as_a_delete() {
    let site = numbered(3);
    std::fs::remove_file(site.data_location().trim_start_matches("file://")).unwrap();
    let request = ListRequest::all("legacy".into(), name(), Default::default());
    assert_eq!(site.source.list_partitions(&request).unwrap_err().code(), Code::SourceUnreadable);
}
