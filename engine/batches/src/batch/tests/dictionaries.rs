//! Text columns that keep their file's dictionary give what plain ones give.

use std::fs::{self, File};
use std::sync::Arc;

use arrow::array::{
    ArrayRef, Int64Array, ListBuilder, MapBuilder, RecordBatch, StringArray, StringBuilder, StructArray,
};
use parquet::arrow::ArrowWriter;
use parquet::file::properties::WriterProperties;
use skein_engine_rows::dictionaries::{self, TextForm};
use skein_engine_sources::read_input_as;
use skein_model::plan::BatchInput;

use crate::batch::fixture::{Ran, Warehouse, rows_of, table};

const PARTITIONS: [&str; 3] = ["dt=one", "dt=two", "dt=__HIVE_DEFAULT_PARTITION__"];

/// Every row is there twice.
fn rows(seed: i64) -> RecordBatch {
    let numbers = || (0..600).map(|row| row % 300 + seed);
    let title = |n: i64| (n % 7 > 0).then(|| "é".repeat(usize::try_from(n % 40).unwrap()));
    let mut words = ListBuilder::new(StringBuilder::new());
    let mut tags = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
    for n in numbers() {
        for item in 0..n % 3 {
            words.values().append_option(title(n + item));
            tags.keys().append_value(format!("k{item}"));
            tags.values().append_option(title(n - item));
        }
        words.append(n % 6 > 0);
        tags.append(n % 9 > 0).unwrap();
    }
    let names: ArrayRef = Arc::new(numbers().map(title).collect::<StringArray>());
    let album = StructArray::from(table(vec![("name", names), ("words", Arc::new(words.finish()))]));
    table(vec![
        ("id", Arc::new(Int64Array::from_iter_values(numbers()))),
        ("title", Arc::new(numbers().map(title).collect::<StringArray>())),
        ("digits", Arc::new(StringArray::from_iter_values(numbers().map(|n| (n % 5).to_string())))),
        ("nothing", Arc::new(StringArray::new_null(600))),
        ("album", Arc::new(album)),
        ("tags", Arc::new(tags.finish())),
    ])
}

/// Two files in each partition, in row groups that end within a record batch.
fn warehouse(has_dictionary: impl Fn(i64) -> bool) -> Warehouse {
    let warehouse = Warehouse::new();
    for (partition, file) in PARTITIONS.iter().flat_map(|partition| [(partition, 0), (partition, 1)]) {
        let folder = warehouse.legacy().join("db.db/t").join(partition);
        fs::create_dir_all(&folder).unwrap();
        let properties = WriterProperties::builder()
            .set_dictionary_enabled(has_dictionary(file))
            .set_max_row_group_row_count(Some(250));
        let (rows, file) = (rows(file * 150), File::create(folder.join(format!("part-{file}"))).unwrap());
        let mut writer = ArrowWriter::try_new(file, rows.schema(), Some(properties.build())).unwrap();
        writer.write(&rows).unwrap();
        writer.close().unwrap();
    }
    warehouse
}

#[test]
fn only_a_file_with_a_dictionary_is_read_with_one() {
    let warehouse = warehouse(|file| file == 0);
    let plan = warehouse.plan("");
    for (file, expected) in [(0, true), (1, false)] {
        let input = BatchInput { file, row_groups: None };
        let mut reader = read_input_as(&warehouse.files, &plan.source, &input, 16, TextForm::Dictionary).unwrap();
        let batch = reader.next().unwrap().unwrap();
        for column in ["title", "album", "tags"] {
            assert_eq!(dictionaries::has_dictionary(batch[column].data_type()), expected, "{column}");
        }
    }
}

#[test]
fn rows_and_evidence_are_the_same_with_and_without_dictionaries() {
    let all_rules = [
        "",
        "  validate: { final: [count, checksum, nulls, minmax, spark64] }",
        "  schema: { add: [{ name: note, type: string, default: x }, { name: n, type: int }] }\n  clean: [{ dropDuplicates: exact }]",
        "  schema: { cast: [{ column: digits, type: int }], drop: [nothing] }",
        "  schema: { compute: [{ name: both, sql: \"concat(album.name, tags['k0'])\" }] }",
        "  validate: { rows: [{ name: late, sql: id > 20 }] }\n  rejects: { maxPercent: 50 }",
        "  filter: title <> 'éé'",
        "#target, partitioning: [{ column: digits }]",
        "#target, partitioning: none, sortBy: [{ column: title }, { column: id }, { column: dt }]",
    ];
    let warehouses = [warehouse(|_| false), warehouse(|_| true), warehouse(|file| file == 0)];
    for rules in all_rules {
        let [plain, keyed, mixed] = warehouses.each_ref().map(|warehouse| warehouse.run(warehouse.plan(rules)));
        let evidence = |ran: &Ran| ran.all.values().map(|result| result.evidence.clone()).collect::<Vec<_>>();
        for ran in [keyed, mixed] {
            assert_eq!(rows_of(&ran.files), rows_of(&plain.files), "{rules}");
            assert_eq!(evidence(&ran), evidence(&plain), "{rules}");
        }
    }
}
