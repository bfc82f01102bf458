//! The parts of text files that Hive skips are counted.

use serde_json::{Value, json};
use skein_engine_formats::text::FieldCheck;
use skein_model::plan::BatchInput;

use super::Warehouse;
use crate::read::tests::{disk, plan_of};
use crate::read_input;

const TEXT: &str = "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe";
const JSON: &str = "org.apache.hive.hcatalog.data.JsonSerDe";
const OPENX: &str = "org.openx.data.jsonserde.JsonSerDe";
const OPEN_CSV: &str = "org.apache.hadoop.hive.serde2.OpenCSVSerde";

/// The counts of what reading a table of two columns skips, each with the start of its description.
fn skipped(serde: &str, storage: Value, second_type: &str, file: &str) -> Vec<String> {
    let columns = json!([{ "name": "id", "type": "string" }, { "name": "v", "type": second_type }]);
    let table = json!({ "serde": serde, "storage": storage, "columns": columns });
    let warehouse = Warehouse::new(Some(&format!(r#""t": {table}"#)));
    warehouse.text("t/000000_0", file);
    let found = warehouse.inspect("t");
    assert_eq!(found.problems, []);
    let plan = plan_of(found.as_source().unwrap());
    let mut reader = read_input(&disk(), &plan, &BatchInput { file: 0, row_groups: None }, 2).unwrap();
    for batch in &mut reader {
        batch.unwrap();
    }
    let mut list = reader.skipped();
    list.extend(reader.unparsable().iter().flat_map(|(column, reading)| reading.omissions(column)));
    let shown = |omission: &skein_model::omission::Omission| {
        let word = omission.detail.as_deref().unwrap().split(' ').next().unwrap();
        format!("{} {word} {}", omission.count, omission.column.as_deref().unwrap_or("-"))
    };
    list.entries().iter().map(shown).collect()
}

#[test]
fn surplus_fields_and_the_lines_of_headers_and_footers_are_counted() {
    let storage = json!({ "field.delim": ",", "skip.header.line.count": "1", "skip.footer.line.count": "2" });
    let file = "id,v\n1,Berg, Anna,x\n2,Li,\n3,Cho,\\N\n\ntotal\n";
    assert_eq!(skipped(TEXT, storage, "string", file), ["2 fields -", "1 footer -", "1 header -"]);
    assert_eq!(skipped(TEXT, json!({ "field.delim": "," }), "struct<a:int>", "1,2\u{2}3\n"), ["1 nested v"]);
    assert_eq!(skipped(OPEN_CSV, json!({}), "string", "1,C:\\temp,x,\"\"\n2,b,\"open\n"), ["1 escape -", "2 fields -"]);
}

#[test]
fn keys_without_a_column_and_further_records_of_a_line_are_counted() {
    let file = r#"{"id":"1","coupon":"X","gone":null,"v":{"a":1,"b":2}}{"id":"2"}{"id":"3"}
{"id":"4","coupon":"Y","anna@example.org":1},
"#;
    for serde in [JSON, OPENX] {
        let expected = ["2 records -", "1 values -", "2 values coupon", "1 nested v"];
        assert_eq!(skipped(serde, json!({}), "struct<a:int>", file), expected, "{serde}");
    }
}

#[test]
fn a_file_that_is_read_whole_skips_nothing() {
    assert_eq!(skipped(JSON, json!({}), "int", "{\"ID\":\"1\",\"v\":2} \n{}\n"), [""; 0]);
}

/// The numbers of the bad lines in a table of three columns, of which the one at `masked` has a mask.
fn bad_lines(serde: &str, storage: &Value, masked: usize, file: &str) -> Vec<u64> {
    let last = if file.contains('\u{2}') { "struct<a:string,b:struct<x:string,y:string>>" } else { "string" };
    let columns = [("a", "string"), ("b", "string"), ("c", last)].map(|(name, of)| json!({ "name": name, "type": of }));
    let table = json!({ "serde": serde, "storage": storage, "columns": columns });
    let warehouse = Warehouse::new(Some(&format!(r#""t": {table}"#)));
    warehouse.text("t/000000_0", file);
    let plan = plan_of(warehouse.inspect("t").as_source().unwrap());
    let open = || read_input(&disk(), &plan, &BatchInput { file: 0, row_groups: None }, 2).unwrap();
    let mut reader = open();
    reader.set_bad_lines_aside();
    reader.check_fields(open(), FieldCheck::new(&[0, 1, 2].map(|position| position == masked), false)).unwrap();
    let mut numbers = Vec::new();
    while let Some(batch) = reader.next() {
        batch.unwrap();
        numbers.extend(reader.take_bad_lines().unwrap().iter().map(|line| line.number));
    }
    numbers
}

#[test]
fn with_a_mask_a_line_is_bad_if_its_fields_may_have_moved() {
    let plain = json!({ "field.delim": "," });
    let takes_rest = json!({ "field.delim": ",", "serialization.last.column.takes.rest": "true" });
    let cases: [(&str, &[u64]); 9] = [
        ("a,b,c\na,a,b,c\na,a,b,\n\na,b,c\n", &[2, 3]),
        ("b,c\na,b,c\n", &[1]),
        ("a,b\na,b\n", &[]),
        ("a,b\na,b\na,a,b\na,b\n", &[3]),
        ("a;b;c\na;b;c\n", &[1, 2]),
        ("a,a,b,c\na,a,b,c\n", &[1, 2]),
        ("a,,\n,,\n", &[]),
        ("a,b,c,\na,b,c,\na,b,c,\na,b,c,\na,b,c,\na,a,b,c\na,a,b,c,\nb,c,\n", &[6, 7, 8]),
        ("a,a,b,\n", &[1]),
    ];
    for (serde, storage) in [(TEXT, &plain), (TEXT, &takes_rest), (OPEN_CSV, &json!({}))] {
        for (file, expected) in cases {
            assert_eq!(bad_lines(serde, storage, 1, file), expected, "{file:?} in {serde} with {storage}");
        }
    }
    assert_eq!(bad_lines(TEXT, &plain, 0, "a,b,c\na\na,b\n"), [0; 0], "nothing comes before the masked column");
    assert_eq!(bad_lines(TEXT, &takes_rest, 2, "a,b,c,c\n"), [0; 0], "the rest is masked");
    assert_eq!(bad_lines(TEXT, &plain, 2, "a,b,c\u{2}d\na,b,c\u{2}c\u{2}d\n"), [2]);
    assert_eq!(bad_lines(TEXT, &plain, 2, "a,b,c\u{2}x\u{3}y\na,b,c\u{2}x\u{3}x\u{3}y\n"), [2], "in an inner struct");
}
