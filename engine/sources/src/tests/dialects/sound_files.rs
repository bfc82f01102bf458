//! Sound files that RFC 4180 and JSON's grammar do not cover, mixed JSON values, and the hints on types.

use skein_model::inspection::Inspection;
use skein_model::note::{NoteKind, TextNote};
use skein_model::plan::{PlanSource, description_entry};
use skein_model::problem::Code;
use skein_model::random::Random;
use skein_model::source::{InspectionPurpose, KnownColumns, PlainFormat, ReadOptions};
use skein_model::types::DataType;

use super::{Warehouse, columns, rows, shown_rows, with_rejects};

const NO_HEADER: &str = r#""t": {"csv": {"header": false}}"#;
const HEADER: &str = r#""t": {"csv": {"header": true}}"#;

fn table(description: Option<&str>, ending: &str, files: &[&str]) -> Warehouse {
    let warehouse = Warehouse::new(description);
    for (number, text) in files.iter().enumerate() {
        warehouse.text(&format!("t/{number}.{ending}"), text);
    }
    warehouse
}

fn as_new(warehouse: &Warehouse) -> Inspection {
    warehouse.inspect_with("t", &ReadOptions::of_new_table())
}

fn names(found: &Inspection) -> String {
    found.columns.iter().map(|column| column.name.as_str()).collect::<Vec<_>>().join("|")
}

fn saved_description(found: &Inspection) -> String {
    format!(r#""t": {}"#, description_entry(&found.as_source().unwrap()).unwrap())
}

#[test]
fn random_comments_are_read_past_and_no_header_or_row_with_a_hash_is() {
    const COMMENTS: [&str; 6] =
        ["# station 7", "#", "#Version: 1.0", "# Made on Jan 5, 2025, 9:00", "## a; b; c, d, e", "# 5\" disk"];
    for seed in 0..300 {
        let mut random = Random(seed);
        let separator = random.pick(&[",", ";", "\t"]);
        let header = random.pick(&[None, Some("id|n"), Some("#id|n"), Some("# of items|n"), Some("#|n")]);
        let written = random.pick(&[["x|1", "y|2"], ["#ff0000|1", "y|2"], ["#1|1", "#2|2"]]);
        let end = random.pick(&["\n", "\r\n"]);
        let file = |random: &mut Random| {
            let comments = (0..random.below(4)).map(|_| format!("{}{end}", random.pick(&COMMENTS)));
            let lines = header.iter().chain(&written).map(|line| line.replace('|', separator) + end);
            comments.chain(lines).collect::<String>()
        };
        let files = [file(&mut random), file(&mut random)];
        let warehouse = table(header.is_none().then_some(NO_HEADER), "csv", &[&files[0], &files[1]]);
        let found = as_new(&warehouse);
        assert_eq!(found.problems, [], "{files:?}");
        assert_eq!(names(&found), header.unwrap_or("column_1|column_2"), "{files:?}");
        assert_eq!(rows(&found), [written, written].concat(), "{files:?}");
    }
}

#[test]
fn rows_with_a_hash_are_kept_wherever_the_head_ends() {
    const ROW: &str = "#ff0000,a rather long name of a colour,warm\n";
    for padding in (0..ROW.len()).step_by(4) {
        let file = format!("#hex,name,kind{}\n{}", "s".repeat(padding), ROW.repeat(2_000));
        assert_eq!(rows(&as_new(&table(Some(HEADER), "csv", &[&file]))).len(), 2_000, "{padding}");
    }
    let damaged = as_new(&table(Some(HEADER), "csv", &["#hex,name,kind\n#f00,red,warm\n#00f,bl"]));
    assert_ne!(damaged.problems, []);
}

#[test]
fn a_line_that_may_be_a_comment_or_a_part_of_the_table_needs_an_answer() {
    for (description, file) in [
        (NO_HEADER, "#bug: login fails,3\n#ui: too dark,4\nother,5\n"),
        (HEADER, "#bug: login fails,3\n#ui: too dark,4\nother,5\n"),
        (NO_HEADER, "#bug: login fails\nother\n"),
        (NO_HEADER, "# 1 hit, at last\nother,song\n"),
        (HEADER, "# of items, owner\nfew,Al\nmany,Bo\n"),
        (NO_HEADER, "## a; b, c, d\nx;1\ny;2\n"),
        (HEADER, "# of items\nfew\nmany\n"),
        (HEADER, "#id,name\n# exported today\nann,bob\ncy,di\n"),
    ] {
        let found = as_new(&table(Some(description), "csv", &[file]));
        assert_eq!(found.problems.len(), 1, "{file:?}");
        assert_eq!(found.problems[0].code, Code::SettingNeeded, "{file:?}");
        assert!(found.problems[0].next.contains("--skip-lines 0"), "{file:?}");
    }
}

#[test]
fn a_sentence_of_the_tables_width_is_a_comment_above_an_evident_header() {
    assert_eq!(rows(&as_new(&table(None, "csv", &["# Made on Jan 5, 2025\nid,city\n1,Rome\n"]))), ["1|Rome"]);
}

#[test]
fn a_spelling_has_the_same_column_in_every_file() {
    let [both, swapped, alone] = ["n,id,Id\n1,10,a\n", "n,Id,id\n2,b,20\n", "n,Id\n3,c\n"];
    let check = |description: Option<&str>, files: &[&str], names: &str, expected: &[&str]| {
        let warehouse = table(description, "csv", files);
        let found = as_new(&warehouse);
        assert_eq!(columns(&found).join(", "), names);
        assert_eq!(rows(&found), expected);
        saved_description(&found)
    };
    let names = "n bigint, id bigint, Id_2 string";
    let saved = check(None, &[both, swapped, alone], names, &["1|10|a", "2|20|b", "3|null|c"]);
    check(Some(&saved), &[alone], names, &["3|null|c"]);
    check(None, &[alone, both], "n bigint, Id string, id_2 bigint", &["3|c|null", "1|a|10"]);
    check(None, &["n,id\n0,5\n", alone, both], names, &["0|5|null", "3|null|c", "1|10|a"]);
    let written = ["n,Name,name_2\n1,a,b\n", "n,name\n2,c\n"];
    check(None, &written, "n bigint, Name string, name_2 string", &["1|a|b", "2|c|null"]);
}

#[test]
fn a_rule_gets_no_number_whose_mark_may_group_thousands() {
    for (files, expected) in [
        (["n;v\n1;1.000\n", "n,v\n2,12.5\n"], Some(Code::SettingNeeded)),
        (["n;v\n1;9,125\n", "n;v\n2;10,5\n"], Some(Code::SettingNeeded)),
        (["n;v\n1;1.000\n2;10,5\n", "n;v\n3;7\n"], Some(Code::SettingNeeded)),
        (["n;v\n1;9,125\n2;10,5\n", "n;v\n3;NA\n"], None),
    ] {
        let warehouse = table(None, "csv", &files);
        assert_eq!(columns(&as_new(&warehouse)), ["n bigint", "v string"], "{files:?}");
        let found = warehouse.inspect_under("t", "  filter: try_cast(v as double) > 1\n");
        assert_eq!(found.problems.first().map(|problem| problem.code), expected, "{files:?}");
    }
    let described = r#""t": {"csv": {}, "columns": [{"name": "n", "type": "int"}, {"name": "v", "type": "int"}]}"#;
    assert_eq!(as_new(&table(Some(described), "csv", &["n;v\n1;1.000\n"])).problems.len(), 1);
}

#[test]
fn a_saved_description_does_not_fix_the_number_of_comments() {
    let first = as_new(&table(Some(NO_HEADER), "csv", &["# a\n# b\n1,x\n"]));
    let later = table(Some(&saved_description(&first)), "csv", &["# a\n2,y\n3,z\n"]);
    assert_eq!(rows(&as_new(&later)), ["2|y", "3|z"]);
}

#[test]
fn a_single_column_keeps_its_values_with_a_hash() {
    for (description, file, expected) in [
        (None, "# colours\nname\n#fff\n", ["#fff"].as_slice()),
        (None, "# of items\n3\n", &["3"]),
        (Some(NO_HEADER), "#fff\nred\n", &["#fff", "red"]),
        (Some(NO_HEADER), "# counts\n3\n", &["3"]),
    ] {
        assert_eq!(rows(&as_new(&table(description, "csv", &[file]))), expected, "{file:?}");
    }
    assert_eq!(as_new(&table(Some(NO_HEADER), "csv", &["# Title\ntext\n"])).problems.len(), 1);
}

#[test]
fn a_separator_at_the_end_of_every_line_is_no_column() {
    let described = |header| {
        format!(
            r#""t": {{"csv": {{"header": {header}}}, "columns": [{{"name": "id", "type": "int"}}, {{"name": "v", "type": "string"}}]}}"#
        )
    };
    for (description, file) in [
        (None, "id|v|\n1|a|\n2||\n"),
        (None, "id,v\r\n1,\"a\",\r\n2,,"),
        (Some(described(true)), "id|v|\n1|a|\n2||\n"),
        (Some(described(false)), "1|a|\n2||\n"),
    ] {
        let warehouse = table(description.as_deref(), "csv", &[file]);
        let found = as_new(&warehouse);
        assert_eq!(rows(&found), ["1|a", "2|null"], "{file:?}");
        assert_eq!(found.omissions.entries(), [], "{file:?}");
    }
    assert_eq!(rows(&as_new(&table(None, "csv", &["id,v,\n1,a,\n2,b,\n3,c,x\n"])))[2], "3|c|x");
    assert_eq!(rows(&as_new(&table(None, "csv", &["id,v\n1,\n2,\n"]))), ["1|null", "2|null"]);
    assert_eq!(as_new(&table(None, "csv", &["id,v\n1,a,\n2,b,\n3,c,x\n"])).problems.len(), 1);
    assert_eq!(as_new(&table(None, "csv", &["id,v,w\n1,Berg, Anna,\n2,Li,\n"])).problems.len(), 1);
}

#[test]
fn json_may_have_numbers_that_are_not_finite() {
    let text = "{\"x\": NaN, \"s\": \"NaN\"}\n{\n  \"x\": -Infinity,\n  \"l\": [Infinity]\n}\n{\"x\":1.5}";
    let warehouse = table(None, "json", &[text]);
    let found = as_new(&warehouse);
    assert_eq!(columns(&found), ["x double", "s string", "l array<double>"]);
    assert_eq!(rows(&found), ["NaN|NaN|null", "-inf|null|[inf]", "1.5|null|null"]);
    for word in ["nan", "-NaN", "Inf", "NaNa"] {
        assert_eq!(as_new(&table(None, "json", &[&format!("{{\"x\":{word}}}")])).problems.len(), 1, "{word}");
    }
}

#[test]
fn a_published_table_keeps_its_reading() {
    for (ending, file, expected) in [
        ("json", "{\"v\":NaN}\n{\"v\":5}\n{\"v\":\"5\"}\n", ["5", "5"]),
        ("csv", "# n\nid\n1\n", ["id", "1"]),
        ("csv", "id,v,\n1,a,\n2,b,\n", ["1|a|null", "2|b|null"]),
    ] {
        assert_eq!(shown_rows(&table(None, ending, &[file]).inspect_with("t", &with_rejects())), expected);
    }
}

const MIXED: [&str; 2] = [
    r#"{"v": 5, "in": {"l": [true]}, "s": "5"} {"v": [1, 2]}"#,
    r#"{"v": "5", "in": {"l": ["true"]}, "s": "a"} {"v": "[1,2]"}"#,
];
const MIXED_ROWS: [&str; 4] = ["5|{l: [true]}|5", "[1,2]|null|null", r#""5"|{l: ["true"]}|a"#, r#""[1,2]"|null|null"#];

#[test]
fn mixed_json_values_keep_their_kind_also_with_a_saved_description() {
    let warehouse = table(None, "json", &MIXED);
    let found = as_new(&warehouse);
    assert_eq!(rows(&found), MIXED_ROWS);
    assert_eq!(Vec::from_iter(found.readings[0].columns_in(PlainFormat::JSON_TEXT)), ["in.l", "v"]);
    assert_eq!(Vec::from_iter(found.readings[0].columns_in(PlainFormat::PLAIN_STRINGS)), ["s"]);
    assert_eq!(rows(&as_new(&table(Some(&saved_description(&found)), "json", &MIXED))), MIXED_ROWS);
}

#[test]
fn a_round_of_only_strings_keeps_the_quotes_of_a_published_column() {
    let reading = ReadOptions::of_new_table();
    let first = as_new(&table(None, "json", &MIXED));
    let published = PlanSource { reading: reading.clone(), ..first.as_source().unwrap() };
    let known = KnownColumns::published(&published, &first.readings, &reading, InspectionPurpose::Round);
    let later = table(None, "json", &MIXED[1..]);
    assert_eq!(rows(&later.inspect_with("t", &ReadOptions { known: known.map(Box::new), ..reading })), MIXED_ROWS[2..]);
}

#[test]
fn a_cast_reads_mixed_values_without_quotes() {
    let mut reading = ReadOptions::of_new_table();
    reading.rules.casts.push(("v".to_owned(), DataType::BigInt));
    assert_eq!(rows(&table(None, "json", &[r#"{"v": 5} {"v": "6"}"#]).inspect_with("t", &reading)), ["5", "6"]);
}

#[test]
fn a_type_is_hinted_only_if_most_values_would_convert() {
    for (values, expected) in [
        ("1;NA;NA", Some(true)),
        ("1;2;x", Some(false)),
        ("23/11/2026;1/2/26", Some(false)),
        ("1,234.5;7;12%", Some(false)),
        ("2025-01-09T09:00:00.523456789Z", Some(false)),
        ("Alien;300;Heat", None),
        ("23/11/2026;soon;never", None),
        ("555-123-4567;+49 30 1234", None),
        ("10.0.0.1;1.2.10;A-12;1,2,3", None),
        ("80331;01067;10115", None),
        ("NA;NA", None),
    ] {
        let lines: String = values.split(';').flat_map(|value| ["1\t", value, "\n"]).collect();
        let found = as_new(&table(None, "tsv", &[&format!("id\tv\n{lines}")]));
        let hint = found.notes.kinds().find_map(|kind| match kind {
            NoteKind::Text(TextNote::MayConvert { has_null_words, .. }) => Some(*has_null_words),
            _ => None,
        });
        assert_eq!(found.problems, []);
        assert_eq!(hint, expected, "{values}");
    }
}
