//! Column chunks that are carried from zstd sources, against the same rows from Snappy, which are always encoded.

#![expect(deprecated, reason = "only the library's old types can change any field of a footer")]

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arrow::array::{
    ArrayRef, BinaryArray, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int16Array, Int32Builder,
    Int64Array, ListArray, MapBuilder, RecordBatch, StringArray, StringBuilder, StructArray, TimestampMicrosecondArray,
    UInt32Array,
};
use arrow::datatypes::{Field, Float32Type};
use parquet::arrow::ArrowWriter;
use parquet::basic::{Compression, ZstdLevel};
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData, ParquetMetaDataReader};
use parquet::file::properties::{WriterProperties, WriterPropertiesBuilder, WriterVersion};
use parquet::format::{ColumnMetaData, FileMetaData, PageHeader};
use parquet::thrift::{TCompactOutputProtocol, TSerializable};
use skein_decisions::packing;
use skein_engine_rows::encode::nan_value_counts;
use skein_model::data_plane::{BatchRequest, CompressionEffort, StagedFile};
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::plan::{Batch, BatchInput, Plan, Stage, StageKind};
use skein_model::problem::Code;
use skein_model::random::Random;
use thrift::protocol::TCompactInputProtocol;

use crate::batch::fixture::{FIRST, Warehouse, request, rows_of, table};
use crate::batch::input::HeldMemory;
use crate::batch::write::carrying::held_memory;
use crate::batch::write::known::fits_threads;
use crate::batch::write::rows::{RowPass, Step};
use crate::batch::{run_batch, write};

/// The rows of a row group that is not tiny.
const GROUP_ROWS: i64 = 50_000;

/// With statistics in the page headers, as pyarrow writes them.
fn zstd() -> WriterPropertiesBuilder {
    let builder = WriterProperties::builder().set_write_page_header_statistics(true);
    builder.set_compression(Compression::ZSTD(ZstdLevel::default()))
}

fn add(warehouse: &Warehouse, path: &str, rows: &RecordBatch, properties: WriterPropertiesBuilder) -> PathBuf {
    let path = warehouse.legacy().join("db.db/t").join(path);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    let mut writer =
        ArrowWriter::try_new(File::create(&path).unwrap(), rows.schema(), Some(properties.build())).unwrap();
    writer.write(rows).unwrap();
    writer.close().unwrap();
    // Decoders ignore this bit of a zstd frame and no encoder sets it, so Skein never makes such a page by chance.
    let mut bytes = fs::read(&path).unwrap();
    for chunk in footer(&path).row_groups().iter().flat_map(|group| group.columns()) {
        for (_, body) in pages(&bytes, chunk) {
            if let [0x28, 0xb5, 0x2f, 0xfd, descriptor, ..] = &mut bytes[body] {
                *descriptor |= 0x10;
            }
        }
    }
    fs::write(&path, bytes).unwrap();
    path
}

/// The header of each page of a chunk, and the place of its body in the `file`.
fn pages(file: &[u8], chunk: &ColumnChunkMetaData) -> Vec<(PageHeader, Range<usize>)> {
    let (start, length) = chunk.byte_range();
    let end = (start + length) as usize;
    let mut rest = &file[start as usize..end];
    let mut pages = Vec::new();
    while !rest.is_empty() {
        let header = PageHeader::read_from_in_protocol(&mut TCompactInputProtocol::new(&mut rest)).unwrap();
        let body = end - rest.len();
        rest = &rest[header.compressed_page_size as usize..];
        pages.push((header, body..end - rest.len()));
    }
    pages
}

fn footer(path: impl AsRef<Path>) -> ParquetMetaData {
    ParquetMetaDataReader::new().parse_and_finish(&File::open(path).unwrap()).unwrap()
}

/// For each row group, the top-level column and the page bodies of each chunk.
fn chunks(path: impl AsRef<Path>) -> Vec<Vec<(String, Vec<u8>)>> {
    let bytes = fs::read(&path).unwrap();
    let mut groups = Vec::new();
    for group in footer(path).row_groups() {
        let of_group = group.columns().iter().map(|chunk| {
            let bodies: Vec<&[u8]> = pages(&bytes, chunk).into_iter().map(|(_, body)| &bytes[body]).collect();
            (chunk.column_path().parts()[0].clone(), bodies.concat())
        });
        groups.push(of_group.collect());
    }
    groups
}

/// For each row group of `files`, the names of the columns that have a chunk of the `sources`.
fn carried(sources: &[PathBuf], files: &[StagedFile]) -> Vec<String> {
    let stored: BTreeSet<Vec<u8>> = sources.iter().flat_map(chunks).flatten().map(|(_, bytes)| bytes).collect();
    let names = |group: Vec<(String, Vec<u8>)>| {
        let mut names: Vec<String> =
            group.into_iter().filter(|(_, bytes)| stored.contains(bytes)).map(|(name, _)| name).collect();
        names.dedup();
        names.join(" ")
    };
    files.iter().flat_map(|file| chunks(&file.location)).map(names).collect()
}

/// All that a manifest takes from the footers, besides sizes.
fn statistics(files: &[StagedFile]) -> Vec<String> {
    let mut all = Vec::new();
    for footer in files.iter().map(|file| footer(&file.location)) {
        all.push(format!("{:?}", nan_value_counts(footer.file_metadata())));
        for chunk in footer.row_groups().iter().flat_map(|group| group.columns()) {
            all.push(format!("{} {} {:?}", chunk.column_path(), chunk.num_values(), chunk.statistics()));
        }
    }
    all
}

fn edit_footer(path: impl AsRef<Path>, edit: impl FnOnce(&mut FileMetaData)) {
    let mut bytes = fs::read(&path).unwrap();
    let end = bytes.len() - 8;
    let start = end - u32::from_le_bytes(*bytes[end..].first_chunk().unwrap()) as usize;
    let mut footer = FileMetaData::read_from_in_protocol(&mut TCompactInputProtocol::new(&bytes[start..end])).unwrap();
    edit(&mut footer);
    bytes.truncate(start);
    footer.write_to_out_protocol(&mut TCompactOutputProtocol::new(&mut bytes)).unwrap();
    bytes.extend(u32::try_from(bytes.len() - start).unwrap().to_le_bytes());
    bytes.extend(b"PAR1");
    fs::write(path, bytes).unwrap();
}

fn entry(footer: &mut FileMetaData, leaf: usize) -> &mut ColumnMetaData {
    footer.row_groups[0].columns[leaf].meta_data.as_mut().unwrap()
}

/// The plan with a writing batch for each file, whose files are concatenated.
fn concatenated(mut plan: Plan) -> Plan {
    let batch = |(file, source): (u32, skein_model::source::SourceFile)| Batch {
        inputs: vec![BatchInput { file, row_groups: None }],
        rows: source.rows,
        ..Batch::default()
    };
    let batches: Vec<Batch> = (0..).zip(plan.source.files.to_vec()).map(batch).collect();
    let count = u32::try_from(batches.len()).unwrap();
    let pack = Pack { mode: PackMode::Concatenate, first: 0, count, part: 0, parts: 1, windows: None };
    plan.stages = vec![
        Stage { kind: StageKind::Write, batches },
        Stage { kind: StageKind::Pack, batches: vec![Batch { pack: Some(pack), ..Batch::default() }] },
    ];
    plan
}

/// One row for each number. Equal numbers give equal rows, and different ones have different ids.
fn rows_of_all_types(numbers: &[u64]) -> RecordBatch {
    let drawn = |column: u64| {
        let draw = move |number: &u64| Random(number * 100 + column).maybe(5, |random| random.below(12) as usize);
        numbers.iter().map(draw)
    };
    let signed = |column: u64| drawn(column).map(|value| value.map(|value| value as i64 - 6));
    let floats = [-0.0, 0.0, 1.5, f64::NEG_INFINITY, -2.0, 7.0, 0.0, 0.0, 3.0, 4.0, 5.0, f64::NAN];
    let strings = |column: u64| -> ArrayRef {
        Arc::new(drawn(column).map(|value| value.map(|value| "é".repeat(value * 4))).collect::<StringArray>())
    };
    let decimals = |precision: u8| -> ArrayRef {
        let values: Decimal128Array = signed(3).map(|value| value.map(i128::from)).collect();
        Arc::new(values.with_precision_and_scale(precision, 2).unwrap())
    };
    let list = |length: usize| (0..length % 4).map(move |at| (at != 1).then_some(floats[length - at] as f32));
    let mut maps = MapBuilder::new(None, StringBuilder::new(), Int32Builder::new());
    for length in drawn(9) {
        for key in 0..length.unwrap_or(0) % 3 {
            maps.keys().append_value(key.to_string());
            maps.values().append_option((key == 0).then_some(7));
        }
        maps.append(length.is_some()).unwrap();
    }
    let parts = vec![strings(10), Arc::new(signed(11).collect::<TimestampMicrosecondArray>())];
    let fields =
        ["name", "at"].iter().zip(&parts).map(|(name, part)| Field::new(*name, part.data_type().clone(), true));
    let nulls = drawn(12).map(|value| value.is_some()).collect();
    let nested = StructArray::new(fields.collect(), parts.clone(), Some(nulls));
    table(vec![
        ("id", Arc::new(Int64Array::from_iter_values(numbers.iter().map(|number| number.cast_signed())))),
        ("text", strings(0)),
        ("real", Arc::new(drawn(1).map(|value| value.map(|value| floats[value])).collect::<Float64Array>())),
        ("flag", Arc::new(drawn(2).map(|value| value.map(|value| value > 9)).collect::<BooleanArray>())),
        ("d9", decimals(9)),
        ("d18", decimals(18)),
        ("d30", decimals(30)),
        ("day", Arc::new(signed(4).map(|value| value.map(|value| value as i32)).collect::<Date32Array>())),
        ("bytes", Arc::new(drawn(5).map(|value| value.map(|value| vec![255; value * 7])).collect::<BinaryArray>())),
        ("small", Arc::new(signed(6).map(|value| value.map(|value| value as i16)).collect::<Int16Array>())),
        ("unsigned", Arc::new(signed(7).map(|value| value.map(|value| value as u32)).collect::<UInt32Array>())),
        ("list", Arc::new(ListArray::from_iter_primitive::<Float32Type, _, _>(drawn(8).map(|value| value.map(list))))),
        ("map", Arc::new(maps.finish())),
        ("nested", Arc::new(nested)),
    ])
}

#[test]
fn carried_and_encoded_files_have_the_same_rows_sums_and_statistics() {
    const ALL: &str = "id text real flag d9 d18 d30 day bytes list map nested";
    const CHANGES: &str = "  schema:\n    drop: [real]\n    add: [{ name: origin, type: string, default: hive }]\n    \
                           mask: [{ column: text, with: redact }]";
    // File 1 has the id 1040 twice, so the filter and the duplicates end its carrying after some record batches.
    let cases = [
        ("", [ALL; 3]),
        (CHANGES, ["id flag d9 d18 d30 day bytes list map nested"; 3]),
        ("  filter: id <> 1040", [ALL, "", ALL]),
        ("  clean: [{ dropDuplicates: exact }]", [ALL, "", ALL]),
        ("  validate: { final: [count, minmax] }", [ALL; 3]),
    ];
    for seed in 0..6 {
        let mut random = Random(seed);
        let is_concatenated = seed % 2 == 0;
        let threads = 1 + random.below(3) as usize;
        let carrying = Warehouse { threads, ..Warehouse::new() };
        let encoding = Warehouse::new();
        let mut sources = Vec::new();
        for file in 0..3 {
            let mut numbers: Vec<u64> = (0..50 + random.below(60)).map(|row| file * 1_000 + row).collect();
            if file == 1 {
                numbers.insert(41 + random.below(9) as usize, 1_040);
            }
            let properties = zstd()
                .set_dictionary_enabled(random.below(3) > 0)
                .set_dictionary_page_size_limit(100 << random.below(8))
                .set_write_batch_size(8)
                .set_data_page_row_count_limit(8 << random.below(5));
            let path = if is_concatenated { format!("f{file}") } else { format!("p={file}/f") };
            let rows = rows_of_all_types(&numbers);
            sources.push(add(&carrying, &path, &rows, properties.clone()));
            add(&encoding, &path, &rows, properties.set_compression(Compression::SNAPPY));
        }
        for (rules, expected) in cases {
            let [found, wanted] = [&carrying, &encoding].map(|warehouse| {
                let plan = if is_concatenated { concatenated(warehouse.plan(rules)) } else { warehouse.plan(rules) };
                let ran = warehouse.run(plan.clone());
                let joined = packing::joined(&plan, ran.results);
                assert_eq!(packing::differences(&plan, &joined), [""; 0]);
                (ran.files, joined.into_iter().map(|result| result.evidence).collect::<Vec<_>>())
            });
            assert_eq!(carried(&sources, &found.0), expected, "seed {seed}: {rules}");
            assert_eq!(rows_of(&found.0), rows_of(&wanted.0), "seed {seed}: {rules}");
            assert_eq!(statistics(&found.0), statistics(&wanted.0), "seed {seed}: {rules}");
            assert_eq!(found.1, wanted.1, "seed {seed}: {rules}");
            assert!(found.0.iter().all(|file| file.proven.is_none()));
        }
    }
}

/// Two columns whose chunks have the same sizes, and a string.
fn numbers(ids: Range<i64>) -> RecordBatch {
    table(vec![
        ("a", Arc::new(Int64Array::from_iter_values(ids.clone()))),
        ("b", Arc::new(Int64Array::from_iter_values(ids.clone().rev()))),
        ("text", Arc::new(StringArray::from_iter_values(ids.map(|id| format!("secret {}", id % 7))))),
    ])
}

#[test]
fn only_the_row_groups_that_lose_a_row_or_are_tiny_are_encoded() {
    let warehouse = Warehouse { batch_rows: 8_192, ..Warehouse::new() };
    let properties = zstd().set_max_row_group_row_count(Some(GROUP_ROWS as usize));
    let sources = [add(&warehouse, "f", &numbers(0..3 * GROUP_ROWS + 10), properties)];
    // The second filter removes exactly the last record batch of a group.
    for filter in ["a <> 70000", "a < 99152 OR a >= 100000"] {
        let ran = warehouse.run(warehouse.plan(&format!("  filter: {filter}")));
        assert_eq!(carried(&sources, &ran.files), ["a b text", "", "a b text", ""]);
    }

    let mut plan = warehouse.plan("");
    let group_bytes = footer(&sources[0]).row_group(0).compressed_size().cast_unsigned();
    plan.target.file_bytes = group_bytes * 5 / 2;
    let ran = warehouse.run(plan.clone());
    assert_eq!(carried(&sources, &ran.files)[..3], ["a b text"; 3]);
    assert!(ran.files.iter().all(|file| file.bytes <= plan.target.file_bytes / 2 * 3));

    let tight = Warehouse { memory_bytes: group_bytes * 3, ..warehouse };
    assert_eq!(carried(&sources, &tight.run(tight.plan("")).files)[..3], ["a b text"; 3]);
    let too_tight = Warehouse { memory_bytes: group_bytes, ..tight };
    assert_eq!(carried(&sources, &too_tight.run(too_tight.plan("")).files).concat(), "");
}

#[test]
fn chunks_that_do_not_fit_the_table_or_its_readers_are_encoded() {
    let bloom = "#target, tableProperties: { write.parquet.bloom-filter-enabled.column.b: \"true\" }";
    let sized = "#target, tableProperties: { write.parquet.row-group-size-bytes: \"134217728\" }";
    for (properties, rules, effort, expected) in [
        (zstd(), "", CompressionEffort::FromData, "a b text"),
        (zstd(), "", CompressionEffort::ExactLevel, ""),
        (zstd(), "#target, sortBy: [{ column: a }]", CompressionEffort::FromData, ""),
        (zstd(), bloom, CompressionEffort::FromData, ""),
        (zstd(), sized, CompressionEffort::FromData, ""),
        (zstd().set_writer_version(WriterVersion::PARQUET_2_0), "", CompressionEffort::FromData, ""),
        (zstd().set_column_compression("a".into(), Compression::SNAPPY), "", CompressionEffort::FromData, "b text"),
    ] {
        let warehouse = Warehouse::new();
        let sources = [add(&warehouse, "f", &numbers(0..100), properties)];
        let request = BatchRequest { effort, ..request(&Arc::new(warehouse.plan(rules)), FIRST, &Arc::default()) };
        let result = warehouse.with(&request, run_batch).unwrap();
        assert_eq!(carried(&sources, &result.files), [expected], "{rules}");
    }
}

#[test]
fn the_new_footer_has_no_claim_of_the_source_and_nothing_of_a_masked_column() {
    let warehouse = Warehouse::new();
    let sources = [add(&warehouse, "f", &numbers(0..100), zstd().set_bloom_filter_enabled(true))];
    let rules = "  schema: { mask: [{ column: text, with: redact }] }";
    let wanted = statistics(&warehouse.run(warehouse.plan(rules)).files);
    edit_footer(&sources[0], |footer| {
        let claims = entry(footer, 0).statistics.as_mut().unwrap();
        claims.max_value = Some(5_i64.to_le_bytes().to_vec());
        claims.null_count = Some(3);
        entry(footer, 1).num_values = 99;
    });
    let files = warehouse.run(warehouse.plan(rules)).files;
    assert_eq!(carried(&sources, &files), ["a b"]);
    assert_eq!(statistics(&files), wanted);
    let written = footer(&files[0].location);
    let chunk = written.row_group(0).column(0);
    assert_eq!(chunk.statistics().unwrap().max_bytes_opt().unwrap(), 99_i64.to_le_bytes());
    assert_eq!((chunk.bloom_filter_offset(), chunk.column_index_offset()), (None, None));
    assert_eq!(written.file_metadata().key_value_metadata(), None);
    assert!(!fs::read(&files[0].location).unwrap().windows(6).any(|bytes| bytes == b"secret"));
}

#[test]
fn a_dictionary_with_an_entry_that_no_row_uses_is_not_carried() {
    // The last page has three keys, so its padding looks like the key of the first entry.
    let customers = StringArray::from(vec![Some("erased"), Some("bbbbbb"), None, Some("cccccc")]);
    let rows = table(vec![("a", Arc::new(Int64Array::from_iter_values(0..4))), ("customer", Arc::new(customers))]);
    for rules in ["", "  filter: customer IS NULL OR customer <> 'erased'"] {
        let warehouse = Warehouse::new();
        let sources = [add(&warehouse, "f", &rows, zstd())];
        // A frame this small has its content as it is. The keys 0, 1, 2 become 1, 1, 2.
        let mut bytes = fs::read(&sources[0]).unwrap();
        let (_, body) = pages(&bytes, footer(&sources[0]).row_group(0).column(1)).pop().unwrap();
        assert_eq!(bytes[body.end - 2..body.end], [0b10_01_00, 0]);
        bytes[body.end - 2] = 0b10_01_01;
        fs::write(&sources[0], bytes).unwrap();

        let files = warehouse.run(warehouse.plan(rules)).files;
        assert_eq!(carried(&sources, &files), ["a"], "{rules}");
        let has_erased = |path: &Path| fs::read(path).unwrap().windows(6).any(|bytes| bytes == b"erased");
        assert!(has_erased(&sources[0]));
        assert!(!has_erased(Path::new(&files[0].location)), "{rules}");
    }
}

#[test]
fn the_bounds_in_page_headers_are_left_out() {
    let warehouse = Warehouse::new();
    let properties = zstd().set_write_batch_size(10).set_data_page_row_count_limit(10);
    let sources = [add(&warehouse, "f", &numbers(0..100), properties)];
    let greatest = |path: &Path| -> Vec<Option<Vec<u8>>> {
        let pages = pages(&fs::read(path).unwrap(), footer(path).row_group(0).column(0));
        let headers = pages.into_iter().filter_map(|(header, _)| header.data_page_header);
        headers.map(|header| header.statistics.map(|statistics| statistics.max_value.unwrap())).collect()
    };
    let wanted = rows_of(&warehouse.run(warehouse.plan("")).files);
    let mut bytes = fs::read(&sources[0]).unwrap();
    let pages = pages(&bytes, footer(&sources[0]).row_group(0).column(0));
    for at in pages[0].1.end..pages[1].1.start {
        if bytes[at..].starts_with(&9_i64.to_le_bytes()) {
            bytes[at] = 3;
        }
    }
    fs::write(&sources[0], bytes).unwrap();
    assert_eq!(greatest(&sources[0])[0], Some(3_i64.to_le_bytes().to_vec()));

    let files = warehouse.run(warehouse.plan("")).files;
    assert_eq!(carried(&sources, &files), ["a b text"]);
    assert_eq!(greatest(Path::new(&files[0].location)), vec![None; 10]);
    assert_eq!(rows_of(&files), wanted);
}

#[test]
fn only_a_plain_copy_holds_half_of_the_memory_and_then_downloads_less() {
    let warehouse = Warehouse::new();
    let bytes = fs::metadata(add(&warehouse, "f", &numbers(0..100), zstd())).unwrap().len();
    for (rules, memory, group, downloads) in [
        ("", 8 * bytes, 2 * bytes, None),
        ("", 2 * bytes, bytes, Some(bytes / 2)),
        ("  filter: a <> 1", 2 * bytes, bytes / 2, None),
        ("  clean: [{ dropDuplicates: exact }]", 2 * bytes, bytes / 4, None),
    ] {
        let plan = warehouse.plan(rules);
        assert_eq!(held_memory(&plan, plan.batch(FIRST).unwrap(), memory), HeldMemory { group, downloads }, "{rules}");
    }
}

#[test]
fn the_end_of_a_held_group_is_reported_also_if_its_last_rows_are_removed() {
    let warehouse = Warehouse::new();
    add(&warehouse, "f", &numbers(0..100), zstd());
    let request = request(&Arc::new(warehouse.plan("  filter: a < 32")), FIRST, &Arc::default());
    let steps = warehouse.with(&request, |work| {
        let mut pass = RowPass::new(work, true).unwrap();
        pass.held_memory = Some(HeldMemory { group: 1 << 20, downloads: None });
        let mut steps = Vec::new();
        let take = |step: Step<'_>| {
            steps.push(if matches!(step, Step::Kept(_)) { "rows" } else { "end" });
            Ok(())
        };
        pass.run_with_rejects(take, |_| Ok(())).unwrap();
        steps
    });
    assert_eq!(steps, ["rows", "rows", "end"]);
}

#[test]
fn a_large_group_that_is_given_up_ends_there() {
    let warehouse = Warehouse { batch_rows: 100, memory_bytes: 64 << 20, ..Warehouse::new() };
    let mut random = Random(1);
    let noise = (0..1_000).map(|_| (0..10_000).map(|_| random.below(256) as u8).collect::<Vec<u8>>());
    let rows = table(vec![
        ("a", Arc::new(Int64Array::from_iter_values(0..1_000))),
        ("noise", Arc::new(BinaryArray::from_iter_values(noise))),
    ]);
    let sources = [add(&warehouse, "f", &rows, zstd())];
    for (filter, expected) in [("a <> 150", vec![999]), ("a <> 950", vec![900, 99]), ("a < 900", vec![900])] {
        let files = warehouse.run(warehouse.plan(&format!("  filter: {filter}"))).files;
        let groups: Vec<i64> = footer(&files[0].location).row_groups().iter().map(|group| group.num_rows()).collect();
        assert_eq!(groups, expected, "{filter}");
        assert_eq!(carried(&sources, &files).concat(), "", "{filter}");
    }
}

#[test]
fn a_file_is_read_back_on_threads_only_if_their_largest_groups_fit_in_half_of_the_memory() {
    assert!(fits_threads(vec![30, 0, 20, 10], 2, 100));
    assert!(!fits_threads(vec![30, 0, 20, 10], 3, 100));
}

/// Changes the last byte of a chunk in the first row group.
fn change_byte(path: &str, leaf: usize) {
    let (start, length) = footer(path).row_group(0).column(leaf).byte_range();
    let mut bytes = fs::read(path).unwrap();
    bytes[(start + length - 1) as usize] ^= 1;
    fs::write(path, bytes).unwrap();
}

/// Damages the file at a path.
type Damage = fn(&str);

const FAULTS: [(&str, Damage); 8] = [
    ("a changed byte", |path| change_byte(path, 0)),
    ("a changed byte of an encoded chunk", |path| change_byte(path, 2)),
    ("a wrong offset of the data", |path| edit_footer(path, |footer| entry(footer, 0).data_page_offset += 1)),
    ("a wrong offset of the chunk", |path| {
        edit_footer(path, |footer| {
            let other = entry(footer, 1).clone();
            entry(footer, 0).dictionary_page_offset = other.dictionary_page_offset;
            entry(footer, 0).data_page_offset = other.data_page_offset;
        })
    }),
    ("two swapped chunks", |path| edit_footer(path, |footer| footer.row_groups[0].columns.swap(0, 1))),
    ("a wrong field id", |path| edit_footer(path, |footer| footer.schema[1].field_id = Some(9))),
    ("a wrong level", |path| {
        edit_footer(path, |footer| {
            footer.schema[1].repetition_type = Some(parquet::format::FieldRepetitionType::REQUIRED)
        })
    }),
    ("a wrong bound", |path| {
        edit_footer(path, |footer| entry(footer, 0).statistics.as_mut().unwrap().max_value = Some(vec![0; 8]))
    }),
];

/// Its third column is encoded.
const MASKED: &str = "  schema: { mask: [{ column: text, with: redact }] }";

#[test]
fn a_fault_in_a_file_with_carried_chunks_is_found() {
    let warehouse = Warehouse::new();
    add(&warehouse, "f", &numbers(0..100), zstd());
    let request = request(&Arc::new(warehouse.plan(MASKED)), FIRST, &Arc::default());
    let prove = |fault: fn(&str)| {
        warehouse.with(&request, |work| {
            let write::Written { files, passed, expected, .. } = write::write_files(work).unwrap();
            assert_eq!(expected.known.len(), 1);
            fault(&files[0].location);
            write::prove(work, &files, passed, expected).err().map(|failure| failure.code())
        })
    };
    assert_eq!(prove(|path| edit_footer(path, |_| ())), None);
    for (name, fault) in FAULTS {
        assert_eq!(prove(fault), Some(Code::StagedFileChanged), "{name}");
    }
}

#[test]
fn a_fault_in_a_proven_piece_is_found_when_it_is_packed() {
    let warehouse = Warehouse::new();
    add(&warehouse, "f0", &numbers(0..100), zstd().set_compression(Compression::SNAPPY));
    add(&warehouse, "f1", &numbers(100..200), zstd());
    let plan = Arc::new(concatenated(warehouse.plan(MASKED)));
    let ran = warehouse.try_run(&plan).unwrap();
    let packing = BatchId { stage: StageNo(1), batch: BatchNo(0) };
    let pieces = Arc::new(ran.prior(&plan, packing));
    assert_eq!(pieces.iter().map(|piece| piece.proven.is_some()).collect::<Vec<_>>(), [false, true]);
    assert_eq!(ran.results[0].evidence.found, ran.results[0].evidence.expected);
    let intact = fs::read(&pieces[1].location).unwrap();
    for (name, fault) in FAULTS {
        if fs::exists(&ran.files[0].location).unwrap() {
            fs::remove_file(&ran.files[0].location).unwrap();
        }
        fs::write(&pieces[1].location, &intact).unwrap();
        fault(&pieces[1].location);
        let code = warehouse.batch(&plan, packing, &pieces).err().map(|failure| failure.code());
        // The writer of the joined file refuses a piece with another schema.
        let is_of_schema = ["a wrong field id", "a wrong level"].contains(&name);
        assert_eq!(code, Some(if is_of_schema { Code::Internal } else { Code::StagedFileChanged }), "{name}");
    }
}
