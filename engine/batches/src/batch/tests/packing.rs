use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{AsArray, Float64Array, Int64Array, ListArray, RecordBatch, StringArray};
use arrow::datatypes::{Int32Type, Int64Type};
use parquet::arrow::arrow_reader::{ArrowReaderOptions, ParquetRecordBatchReaderBuilder, RowSelector};
use parquet::bloom_filter::Sbbf;
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaDataReader};
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use skein_decisions::packing;
use skein_model::data_plane::{BatchRequest, StagedFile};
use skein_model::ids::{BatchId, BatchNo, StageNo};
use skein_model::plan::pack::{Pack, PackMode};
use skein_model::plan::{Batch, BatchInput, Plan, Planned, Stage, StageKind};
use skein_model::problem::Code;

use crate::batch::fixture::{Ran, Warehouse, hashes, request, rows_of, table};
use crate::batch::threads_for;

const FILES: i64 = 4;
const ROWS: i64 = 3_000;

/// Nine of ten rows have the kind 0.
fn rows(file: i64) -> RecordBatch {
    let ids = || (0..ROWS).map(move |row| (row * FILES + file) * 7_919 % (ROWS * FILES));
    let name = |id: i64| (id % 50 != 0).then(|| format!("a name that is longer than sixteen bytes {:03}", id % 700));
    let list = |id: i64| (id % 3 != 0).then(|| vec![Some(1); usize::try_from(id % 4).unwrap()]);
    table(vec![
        ("id", Arc::new(Int64Array::from_iter_values(ids()))),
        ("kind", Arc::new(Int64Array::from_iter_values(ids().map(|id| if id % 10 == 0 { id % 13 } else { 0 })))),
        ("name", Arc::new(ids().map(name).collect::<StringArray>())),
        (
            "score",
            Arc::new(Float64Array::from_iter_values(ids().map(|id| if id % 1_000 == 1 { f64::NAN } else { 0.5 }))),
        ),
        ("list", Arc::new(ListArray::from_iter_primitive::<Int32Type, _, _>(ids().map(list)))),
    ])
}

fn warehouse() -> Warehouse {
    let warehouse = Warehouse { batch_rows: 200, memory_bytes: 400_000, ..Warehouse::new() };
    for file in 0..FILES {
        warehouse.add(&format!("f{file}"), &rows(file));
    }
    warehouse
}

fn with_memory_for_threads() -> Warehouse {
    Warehouse { memory_bytes: 64 << 20, ..warehouse() }
}

/// The plan with a writing batch for each file, all in one unit.
fn packed(mut plan: Plan, mode: PackMode, parts: u32) -> Plan {
    let count = u32::try_from(FILES).unwrap();
    let batch = |file| Batch { inputs: vec![BatchInput { file, row_groups: None }], ..Batch::default() };
    let part =
        |part| Batch { pack: Some(Pack { mode, first: 0, count, part, parts, windows: None }), ..Batch::default() };
    plan.stages = vec![
        Stage { kind: StageKind::Write, batches: (0..count).map(batch).collect() },
        Stage { kind: StageKind::Pack, batches: (0..parts).map(part).collect() },
    ];
    plan
}

/// Runs a packed plan, which must give the rows of the plain one, and evidence that holds.
fn run(warehouse: &Warehouse, plain: &Plan, mode: PackMode, parts: u32) -> Ran {
    let wanted = hashes(&rows_of(&warehouse.run(plain.clone()).files).unwrap());
    let plan = packed(plain.clone(), mode, parts);
    let ran = warehouse.run(plan.clone());
    assert_eq!(hashes(&rows_of(&ran.files).unwrap()), wanted);
    let joined = packing::joined(&plan, ran.results.clone());
    assert_eq!((joined.len(), joined[0].evidence.found.rows), (1, wanted.len() as u64));
    assert_eq!(packing::differences(&plan, &joined), [""; 0]);
    ran
}

fn by_partition(files: &[StagedFile]) -> BTreeMap<String, Vec<StagedFile>> {
    let mut partitions: BTreeMap<String, Vec<StagedFile>> = BTreeMap::new();
    files.iter().for_each(|file| partitions.entry(format!("{:?}", file.partition)).or_default().push(file.clone()));
    partitions
}

#[test]
fn regrouped_rows_make_one_file_for_each_partition_whatever_the_number_of_parts_and_the_checks() {
    let warehouse = warehouse();
    let checks = ["", "  validate: { final: [count, minmax] }", "  validate: { eachBatch: [count], final: [count] }"];
    for (parts, checks) in [1, 3, 20].into_iter().zip(checks) {
        let plan = warehouse.plan(&format!("#target, partitioning: [{{ column: kind }}]\n{checks}"));
        let ran = run(&warehouse, &plan, PackMode::Regroup, parts);
        assert_eq!((ran.files.len(), by_partition(&ran.files).len()), (13, 13));
    }
}

#[test]
fn a_sorted_partition_is_in_order_across_its_files() {
    let warehouse = warehouse();
    let order = "sortBy: [{ column: name }, { column: id, direction: desc }]";
    let mut plan = warehouse.plan(&format!("#target, partitioning: [{{ column: kind }}], {order}"));
    plan.target.file_bytes = 12_000;
    let nulls_first = plan.target.sort[0].nulls_first;
    let partitions = by_partition(&run(&warehouse, &plan, PackMode::Regroup, 3).files);
    assert!(partitions.values().any(|files| files.len() > 2));
    for files in partitions.values() {
        let rows = rows_of(files).unwrap();
        let keys = rows.column(2).as_string::<i32>().iter().zip(rows.column(0).as_primitive::<Int64Type>().values());
        assert!(keys.map(|(name, id)| (name.is_some() == nulls_first, name, -id)).is_sorted());
    }
}

#[test]
fn concatenated_files_keep_their_row_groups_and_add_up_their_counts_of_nan() {
    let warehouse = warehouse();
    let ran = run(&warehouse, &warehouse.plan(""), PackMode::Concatenate, 2);
    let [file] = ran.files.as_slice() else { panic!("{:?}", ran.files) };
    let footer = ParquetMetaDataReader::new().parse_and_finish(&std::fs::File::open(&file.location).unwrap()).unwrap();
    assert_eq!(footer.num_row_groups(), 4);
    assert_eq!(skein_engine_rows::encode::nan_value_counts(footer.file_metadata()), [(4, 12)].into());
}

#[test]
fn a_column_with_a_dot_and_a_bloom_filter_is_stored_as_icebergs_writers_store_it() {
    let warehouse = Warehouse::new();
    warehouse.add("f", &table(vec![("geo.city", Arc::new(StringArray::from(vec!["Oslo", "Rome"])))]));
    let bloom = "write.parquet.bloom-filter-enabled.column.geo.city";
    let mut plan = warehouse.plan(&format!("#target, tableProperties: {{ {bloom}: \"true\" }}"));
    skein_planner::layout::arrange(&mut plan, &skein_model::pages::Granularity::NORMAL.with_coarse_batches());
    let Planned::Ready(plan) = skein_planner::format::admit(Planned::Ready(Box::new(plan))) else {
        panic!("it is small")
    };
    let ran = warehouse.run(*plan);
    let file = std::fs::File::open(&ran.files[0].location).unwrap();
    let footer = ParquetMetaDataReader::new().parse_and_finish(&file).unwrap();
    let chunk = footer.row_group(0).column(0);
    assert_eq!(chunk.column_descr().name(), "geo_x2Ecity");
    let filter = Sbbf::read_from_column_chunk(chunk, &file).unwrap().unwrap();
    assert!(filter.check("Oslo") && !filter.check("Bern"));
}

#[test]
fn a_part_that_is_missing_or_doubled_is_a_difference() {
    let warehouse = warehouse();
    let mut plain = warehouse.plan("#target, sortBy: [{ column: id }]");
    plain.target.file_bytes = 12_000;
    let results = run(&warehouse, &plain, PackMode::Regroup, 3).results;
    let plan = packed(plain, PackMode::Regroup, 3);
    for parts in [&[0, 1][..], &[0, 1, 1]] {
        let joined = packing::joined(&plan, parts.iter().map(|part| results[*part].clone()).collect());
        assert_eq!(packing::differences(&plan, &joined).len(), 1);
    }
}

#[test]
fn a_scratch_file_with_any_byte_changed_fails_the_batch_that_reads_it() {
    let warehouse = warehouse();
    let plan = Arc::new(packed(warehouse.plan("#target, sortBy: [{ column: id }]"), PackMode::Regroup, 1));
    let scratch = warehouse.batch(&plan, crate::batch::fixture::FIRST, &Arc::default()).unwrap().files;
    let bytes = std::fs::read(&scratch[0].location).unwrap();
    for position in (0..bytes.len()).step_by(997).chain(bytes.len() - 20..bytes.len()) {
        let mut damaged = bytes.clone();
        damaged[position] ^= 0x40;
        std::fs::write(&scratch[0].location, damaged).unwrap();
        let id = BatchId { stage: StageNo(1), batch: BatchNo(0) };
        let failure = warehouse.batch(&plan, id, &Arc::new(scratch.clone())).unwrap_err();
        assert_eq!(failure.code(), Code::StagedFileChanged, "byte {position}");
    }
}

#[test]
fn the_page_indexes_of_a_sorted_file_lead_to_the_rows_of_a_key_in_every_column() {
    let warehouse = Warehouse { batch_rows: 10_000, ..Warehouse::new() };
    let ids = || (0..100_000).rev();
    let names = StringArray::from_iter_values(ids().map(|id| format!("n{}", id % 1_000)));
    warehouse.add("f", &table(vec![("id", Arc::new(Int64Array::from_iter_values(ids()))), ("name", Arc::new(names))]));
    let ran = warehouse.run(warehouse.plan("#target, sortBy: [{ column: id }]"));
    let options = ArrowReaderOptions::new().with_page_index_policy(PageIndexPolicy::Required);
    let file = std::fs::File::open(&ran.files[0].location).unwrap();
    let reader = ParquetRecordBatchReaderBuilder::try_new_with_options(file, options).unwrap();
    let offsets = &reader.metadata().offset_index().unwrap()[0];
    assert!(offsets.iter().all(|column| column.page_locations.len() > 2));
    let ColumnIndexMetaData::INT64(bounds) = &reader.metadata().column_index().unwrap()[0][0] else {
        panic!("no bounds")
    };
    assert!(offsets[0].page_locations.iter().map(|page| &page.first_row_index).eq(bounds.min_values()));
    let selection = vec![RowSelector::skip(87_654), RowSelector::select(1)];
    let row = reader.with_row_selection(selection.into()).build().unwrap().next().unwrap().unwrap();
    assert_eq!(row.column(1).as_string::<i32>().value(0), "n654");
}

#[test]
fn row_groups_keep_their_size_where_one_record_batch_is_larger() {
    let warehouse = Warehouse { batch_rows: 20_000, ..Warehouse::new() };
    let ids = (0..20_000).map(|id| skein_model::random::mix(id).cast_signed());
    warehouse.add("f", &table(vec![("id", Arc::new(Int64Array::from_iter_values(ids)))]));
    let ran =
        warehouse.run(warehouse.plan("#target, tableProperties: { write.parquet.row-group-size-bytes: '65536' }"));
    let footer = ParquetMetaDataReader::new().parse_and_finish(&std::fs::File::open(&ran.files[0].location).unwrap());
    assert!(footer.unwrap().row_groups().iter().all(|group| group.compressed_size() < 65_536 / 4 * 5));
}

#[test]
fn three_threads_write_the_rows_in_the_same_partitions_and_order_as_one() {
    let rules = "#target, partitioning: [{ column: kind }], sortBy: [{ column: score }, { column: name }]";
    for (parts, file_bytes) in [(1, 1 << 20), (2, 40_000), (3, 1 << 20)] {
        let [alone, shared] = [1, 3].map(|threads| {
            let warehouse = Warehouse { threads, ..with_memory_for_threads() };
            let mut plan = warehouse.plan(rules);
            plan.target.file_bytes = file_bytes;
            let files = run(&warehouse, &plan, PackMode::Regroup, parts).files;
            let rows = rows_of(&files).unwrap();
            let keys = Vec::from_iter(rows.column(2).as_string::<i32>().iter().map(|name| name.map(str::to_owned)));
            // Where a large partition is cut into files depends on its row groups.
            let mut partitions = Vec::from_iter(files.into_iter().map(|file| file.partition));
            partitions.dedup();
            (partitions, keys)
        });
        assert_eq!(alone, shared, "{parts} parts");
    }
}

#[test]
fn a_file_that_threads_have_merged_in_pieces_is_sorted_and_keeps_its_page_indexes() {
    let warehouse = with_memory_for_threads();
    let ran = run(&warehouse, &warehouse.plan("#target, sortBy: [{ column: id }]"), PackMode::Regroup, 1);
    let [file] = ran.files.as_slice() else { panic!("{:?}", ran.files) };
    let options = ArrowReaderOptions::new().with_page_index_policy(PageIndexPolicy::Required);
    let open = || {
        let file = std::fs::File::open(&file.location).unwrap();
        ParquetRecordBatchReaderBuilder::try_new_with_options(file, options.clone()).unwrap()
    };
    let footer = Arc::clone(open().metadata());
    assert_eq!(footer.num_row_groups(), 3);
    let mut first_row = 0;
    for (group, bounds) in footer.row_groups().iter().zip(footer.column_index().unwrap()) {
        let ColumnIndexMetaData::INT64(bounds) = &bounds[0] else { panic!("no bounds") };
        assert_eq!(bounds.min_values()[0], first_row);
        first_row += group.num_rows();
    }
    let selection = vec![RowSelector::skip(11_111), RowSelector::select(1)];
    let row = open().with_row_selection(selection.into()).build().unwrap().next().unwrap().unwrap();
    assert_eq!(row.column(0).as_primitive::<Int64Type>().value(0), 11_111);
    assert!(row.column(2).as_string::<i32>().value(0).ends_with("611"));
}

#[test]
fn only_the_last_batches_of_a_stage_get_threads_and_only_as_many_as_their_memory_allows() {
    let mut plan = packed(warehouse().plan(""), PackMode::Concatenate, 1);
    plan.stages[0].batches.iter_mut().for_each(|batch| batch.bytes = 8 << 20);
    let plan = Arc::new(plan);
    let threads = |stage, batch, slots, memory_bytes| {
        let id = BatchId { stage: StageNo(stage), batch: BatchNo(batch) };
        threads_for(&BatchRequest { memory_bytes, ..request(&plan, id, &Arc::default()) }, slots)
    };
    assert_eq!([0, 1, 2, 3].map(|batch| threads(0, batch, 2, 256 << 20)), [1, 1, 1, 2]);
    assert_eq!([0, 1, 2, 3].map(|batch| threads(0, batch, 64, 256 << 20)), [8; 4]);
    assert_eq!(threads(0, 3, 1, 256 << 20), 1);
    assert_eq!(threads(0, 3, 8, 16 << 20), 1);
    assert_eq!(threads(1, 0, 8, 256 << 20), 1, "it is tiny");
}
