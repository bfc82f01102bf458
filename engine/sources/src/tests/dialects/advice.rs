//! Follows each piece of advice in the refusals of CSV and JSON, and compares the rows.

use std::fs;

use skein_model::inspection::Inspection;
use skein_model::source::ReadOptions;

use super::{Warehouse, shown_rows};

/// A way to follow advice.
#[derive(Clone, Copy)]
enum Cure {
    /// The table's entry in a description. The flags of `skein copy` give the same settings.
    Describe(&'static str),
    Rejects,
    /// Replaces the last file.
    Rewrite(&'static str),
    /// Moves the last file out of the table.
    MoveAway,
}

struct Case {
    files: &'static [&'static [u8]],
    ending: &'static str,
    /// The table's entry in a description before the cure; empty for none.
    described: &'static str,
    told: &'static [&'static str],
    not_told: &'static [&'static str],
    cure: Cure,
    rows: &'static [&'static str],
}

const CSV: Case = Case {
    files: &[],
    ending: "csv",
    described: "",
    told: &[],
    not_told: &[],
    cure: Cure::Rejects,
    rows: &["1|a", "2|b"],
};
const NO_HEADER: &str = r#"{"csv": {"header": false}}"#;
const WESTERN: &str = r#"{"csv": {"encoding": "windows-1252"}}"#;
const SKIP_ONE: Cure = Cure::Describe(r#"{"csv": {"skip_lines": 1}}"#);
const FOR_FEW_LINES: &[&str] = &["rejects", "pad_short_rows"];

const CASES: &[Case] = &[
    Case { files: &[b"1,a\n2,b\n"], told: &["--header false"], cure: Cure::Describe(NO_HEADER), ..CSV },
    Case {
        files: &[b"2024,town\n1,a\n2,b\n"],
        told: &["--header true"],
        cure: Cure::Describe(r#"{"csv": {"header": true}}"#),
        ..CSV
    },
    Case { files: &[b"Sales,\nid,v\n1,a\n2,b\n"], told: &["--skip-lines 1"], cure: SKIP_ONE, ..CSV },
    Case {
        files: &[b"Sales\nof May\n\nid,v\n1,a\n2,b\n"],
        told: &["--skip-lines 3"],
        not_told: FOR_FEW_LINES,
        cure: Cure::Describe(r#"{"csv": {"skip_lines": 3}}"#),
        ..CSV
    },
    Case {
        files: &[b"Sales, north, May\nid,v\n1,a\n2,b\n"],
        told: &["--skip-lines 1", "3 of 3"],
        not_told: FOR_FEW_LINES,
        cure: SKIP_ONE,
        ..CSV
    },
    Case {
        files: &[b"Sales\n1,a\n2,b\n"],
        described: NO_HEADER,
        told: &["--skip-lines 1", "1 of 3"],
        not_told: &["pad_short_rows"],
        cure: Cure::Describe(r#"{"csv": {"header": false, "skip_lines": 1}}"#),
        ..CSV
    },
    Case { files: &[b"0\n1,a\n2,b\n"], described: NO_HEADER, told: &["rejects"], ..CSV },
    Case { files: &[b"#old,names\nid,v\n1,a\n2,b\n"], told: &["--skip-lines 1"], cure: SKIP_ONE, ..CSV },
    Case {
        files: &[b"#n,v\nnone,a\n2,b\n"],
        told: &["--skip-lines 0"],
        cure: Cure::Describe(r#"{"csv": {"skip_lines": 0}}"#),
        rows: &["none|a", "2|b"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,a\n9,x,y\n2,b\n"],
        told: &["rejects", "line 3", "1 of 3"],
        not_told: &["pad_short_rows", "--skip-lines"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,a\n2\n3\n"],
        told: &["pad_short_rows"],
        not_told: &["rejects", "--skip-lines"],
        cure: Cure::Describe(r#"{"csv": {"pad_short_rows": true}}"#),
        rows: &["1|a", "2|null", "3|null"],
        ..CSV
    },
    Case {
        files: &[b"v\n1,a\n2,b\n"],
        told: &["correct the file"],
        not_told: &["rejects", "pad_short_rows", "--skip-lines"],
        cure: Cure::Rewrite("id,v\n1,a\n2,b\n"),
        ..CSV
    },
    Case {
        files: &[b"id:v\n1:a,b\n2:c,d\n"],
        told: &["--separator"],
        not_told: FOR_FEW_LINES,
        cure: Cure::Describe(r#"{"csv": {"separator": ":"}}"#),
        rows: &["1|a,b", "2|c,d"],
        ..CSV
    },
    Case {
        files: &[b"id,v;w\n1,a;b\n"],
        told: &["--separator"],
        cure: Cure::Describe(r#"{"csv": {"separator": ","}}"#),
        rows: &["1|a;b"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,\"a\n2,b\"\n"],
        told: &["--quote ''"],
        cure: Cure::Describe(r#"{"csv": {"quote": ""}}"#),
        rows: &["1|\"a", "2|b\""],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,\"a\n2,b\"\n"],
        told: &["--quote '\"'"],
        cure: Cure::Describe(r#"{"csv": {"quote": "\""}}"#),
        rows: &["1|a\n2,b"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,\"a\\\\b\"\n"],
        told: &[r"--escape '\'"],
        cure: Cure::Describe(r#"{"csv": {"escape": "\\"}}"#),
        rows: &[r"1|a\b"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,\"a\\\\b\"\n"],
        told: &["--escape ''"],
        cure: Cure::Describe(r#"{"csv": {"escape": ""}}"#),
        rows: &[r"1|a\\b"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,a\nid,v\n"],
        told: &["--header true"],
        cure: Cure::Describe(r#"{"csv": {"header": true}}"#),
        rows: &["1|a", "id|v"],
        ..CSV
    },
    Case {
        files: &[b"1\x01a\n2\x01b\n"],
        told: &["describe the table"],
        cure: Cure::Describe(r#"{"csv": {"header": false, "separator": "\u0001"}}"#),
        ..CSV
    },
    Case { files: &[b"id,v\n1,\xf6\n"], told: &["--encoding"], cure: Cure::Describe(WESTERN), rows: &["1|ö"], ..CSV },
    Case {
        files: &[b"id,v\n1,\xc3\xbc\n", b"id,v\n2,\xf6\n"],
        told: &["convert this file"],
        cure: Cure::Rewrite("id,v\n2,ö\n"),
        rows: &["1|ü", "2|ö"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,\xc3\xbc\n2,\xf6\n"],
        told: &["Correct that line"],
        not_told: &["--encoding"],
        cure: Cure::Rewrite("id,v\n1,ü\n2,ö\n"),
        rows: &["1|ü", "2|ö"],
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,\xc3\xbc\n"],
        described: WESTERN,
        told: &["Leave out --encoding"],
        cure: Cure::Describe(""),
        rows: &["1|ü"],
        ..CSV
    },
    Case {
        files: &[b"1,a\n2,b\n", b"U,1,c\n"],
        described: NO_HEADER,
        told: &["\"0.csv\" have 2", "\"1.csv\" have 3", "folder of their own"],
        not_told: FOR_FEW_LINES,
        cure: Cure::MoveAway,
        ..CSV
    },
    Case {
        files: &[b"1,a\n2,b\n"],
        described: r#"{"csv": {"header": false}, "columns": [{"name": "id", "type": "int"}]}"#,
        told: &["one column for each field"],
        not_told: FOR_FEW_LINES,
        cure: Cure::Describe(
            r#"{"csv": {"header": false}, "columns": [{"name": "id", "type": "int"}, {"name": "v", "type": "string"}]}"#,
        ),
        ..CSV
    },
    Case {
        files: &[b"id,v\n1,a\n", b"key,w\n2,b\n"],
        told: &["list the `columns`"],
        cure: Cure::Describe(
            r#"{"csv": {"header": false, "skip_lines": 1}, "columns": [{"name": "id", "type": "int"}, {"name": "v", "type": "string"}]}"#,
        ),
        ..CSV
    },
    Case {
        files: &[b"{\"id\":1,\"v\":\"a\"}\n{\"id\":\n{\"id\":2,\"v\":\"b\"}\n"],
        ending: "jsonl",
        told: &["rejects"],
        not_told: &["--separator"],
        ..CSV
    },
    Case {
        files: &[b"{'id': 1, 'v': 'a'}\n{'id': 2, 'v': 'b'}\n"],
        ending: "jsonl",
        told: &["2 of 2", "Correct the file"],
        not_told: FOR_FEW_LINES,
        cure: Cure::Rewrite("{\"id\":1,\"v\":\"a\"}\n{\"id\":2,\"v\":\"b\"}\n"),
        ..CSV
    },
];

fn inspect(files: &[&[u8]], ending: &str, described: &str, rejects_lines: bool) -> (Warehouse, Inspection) {
    let description = format!(r#""t": {described}"#);
    let warehouse = Warehouse::new((!described.is_empty()).then_some(&description));
    for (number, bytes) in files.iter().enumerate() {
        fs::write(warehouse.path(&format!("t/{number}.{ending}")), bytes).unwrap();
    }
    let mut reading = ReadOptions::of_new_table();
    reading.rules.rejects_lines = rejects_lines;
    let found = warehouse.inspect_with("t", &reading);
    (warehouse, found)
}

#[test]
fn each_piece_of_advice_leads_to_the_right_rows() {
    for case in CASES {
        let name = case.files[0].escape_ascii().to_string();
        let (_, refused) = inspect(case.files, case.ending, case.described, false);
        let [problem] = &refused.problems[..] else { panic!("{name}: {:?}", refused.problems) };
        let said = format!("{} {}", problem.why, problem.next);
        for words in case.told {
            assert!(said.contains(words), "{name}: {words}: {said}");
        }
        for words in case.not_told {
            assert!(!said.contains(words), "{name}: {words}: {said}");
        }
        let mut files = case.files.to_vec();
        let mut described = case.described;
        match case.cure {
            Cure::Describe(entry) => described = entry,
            Cure::Rejects => {}
            Cure::Rewrite(text) => *files.last_mut().unwrap() = text.as_bytes(),
            Cure::MoveAway => files.truncate(files.len() - 1),
        }
        let (_warehouse, cured) = inspect(&files, case.ending, described, matches!(case.cure, Cure::Rejects));
        assert_eq!(cured.problems, [], "{name}");
        assert_eq!(shown_rows(&cured), case.rows, "{name}");
    }
}

#[test]
fn rejects_do_not_take_a_whole_table_below_its_title() {
    let (_, found) = inspect(&[b"Sales\nid,v\n1,a\n2,b\n"], "csv", "", true);
    assert!(found.problems[0].next.contains("--skip-lines 1"), "{:?}", found.problems);
}

#[test]
fn a_named_encoding_garbles_no_utf8() {
    let late = format!("id,v\n{}2,Müller\n", "1,a\n".repeat(50_000));
    let complete = r#"{"columns": [{"name": "id", "type": "int"}, {"name": "v", "type": "string"}],
        "csv": {"encoding": "windows-1252", "separator": ",", "quote": ""}}"#;
    for (text, described) in [(late.as_bytes(), complete), (b"id,v\n1,\xf6\n2,\xc3\xbc\xc3\xbc\n", WESTERN)] {
        let (_, found) = inspect(&[b"id,v\n1,\xf6\n", text], "csv", described, false);
        assert_eq!(found.problems[0].why, "\"1.csv\": its text is UTF-8, and would be garbled as windows-1252");
    }
}
