use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::usage::day;
use crate::usage::tests::{HEADER, NOW};

fn read(body: &str, order: Option<DateOrder>) -> Result<Vec<UsageRow>, Problem> {
    rows(format!("{HEADER}{body}").as_bytes(), order, NOW)
}

#[test]
fn counts_are_read_in_local_notations_and_fractions_are_refused() {
    for cell in
        ["1234000", "1,234,000", "1.234.000,00", "1\u{202f}234\u{202f}000", "1'234'000", "12,34,000", "1,234E+06"]
    {
        assert_eq!(values::count(cell), Some(1_234_000), "{cell}");
    }
    for cell in ["", "-1", "1.5", "12,34", "0.125", "1,234.567", "many", "1e99", "99999999999999999999"] {
        assert_eq!(values::count(cell), None, "{cell}");
    }
}

#[test]
fn times_are_read_as_engines_and_spreadsheets_write_them() {
    let shown = |cell: &str| shown::time(read(&format!("d.t,ann,1,\"{cell}\""), None).unwrap()[0].last_read);
    for cell in [
        "2026-01-31T18:00:00Z",
        "2026-01-31 18:00:00.000 UTC",
        "2026-01-31 19:00:00.000 Europe/Berlin",
        "2026-01-31 20:00:00+02",
        "2026-01-31T13:00:00-05:00",
        "31.01.2026 18:00",
        "1/31/26 6:00 PM",
        "Jan 31, 2026, 6:00:00\u{202f}PM",
        "46053,75",
        "1769882400",
        "1769882400000",
    ] {
        assert_eq!(shown(cell), "2026-01-31 18:00:00Z", "{cell}");
    }
    for cell in ["2026/1/31", "20260131", "31-Jan-26", "31 January 2026", "31-01-2026", "31.1.26", "46053"] {
        assert_eq!(shown(cell), "2026-01-31 23:59:59Z", "{cell}");
    }
    for cell in ["", "26-01-31", "2026-02-30", "30:15.0", "1.77E+09", "########", "2026-01-31 18:00 Mars", "2062-01-31"]
    {
        let why = read(&format!("d.t,ann,1,{cell}"), None).unwrap_err().why;
        assert!(why.starts_with("line 2: the last read"), "{cell}: {why}");
    }
}

#[test]
fn an_ambiguous_date_is_settled_by_another_line_or_by_the_caller() {
    let with =
        |more: &str, order| read(&format!("d.t,ann,1,01/02/2026\n{more}"), order).map(|all| day(all[0].last_read));
    let refused = with("d.t,bo,1,02/02/2026", None).unwrap_err();
    assert_eq!(refused.why, "line 2: \"01/02/2026\" can have the day or the month first");
    assert!(refused.next.contains("--dates day-first"));
    assert_eq!(with("", Some(DateOrder::DayFirst)).unwrap(), "2026-02-01");
    assert_eq!(with("d.t,bo,1,01/13/2026", None).unwrap(), "2026-01-02");
    assert!(with("d.t,bo,1,01/13/2026\nd.t,cy,1,13/01/2026", None).unwrap_err().why.starts_with("line 4:"));
}

#[test]
fn a_file_that_could_hide_a_reader_is_refused_by_line() {
    for (file, why) in [
        (
            format!("{HEADER}\r\n\r\nd.t,ann,x,2026-01-31\r\n\r\n,bo,1,2026-01-31"),
            "line 4: the count \"x\" is not a whole number; line 6:",
        ),
        (format!("{HEADER}d.t,ann,1,234,2026-01-31"), "line 2: it has more fields"),
        (format!("{HEADER}d.t,ann,1"), "line 2: the last read"),
        (
            "table,reader,count,last_read,note\nd.t,a,1,2026-01-31,\"x\nd.t,b,1,2026-01-31,".to_owned(),
            "line 2: a quote",
        ),
        ("table;reader;when".to_owned(), "line 1: the header lacks count, last_read"),
        (format!("Table,{HEADER}"), "line 1: two columns"),
        (format!("{HEADER}reader,table,count,last_read"), "line 2: it is a second header"),
        (HEADER.to_owned(), "it has a header, but no reads"),
        (String::new(), "no header"),
        ("PK\u{3}\u{4}\u{14}\0".to_owned(), "it is not text"),
        (" ".repeat(MAX_FILE_BYTES + 1), "it is larger"),
    ] {
        let found = rows(file.as_bytes(), None, NOW).unwrap_err().why;
        assert!(found.starts_with(why), "{found}");
    }
}

#[test]
fn a_name_can_have_columns_of_its_own_and_lines_without_reads_are_skipped() {
    let header = "Catalog,Schema,Table Name,User,Queries,Last Access\n";
    let file = format!("{header}Hive,D,`T`,,2,2026-01-31\n\u{feff}{header}hive,d,idle,,0,\nTotal,,,,2,\n");
    let found = rows(file.as_bytes(), None, NOW).unwrap();
    let found = Vec::from_iter(found.iter().map(|row| format!("{} {} {}", row.catalog, row.table, row.reader)));
    assert_eq!(found, ["hive d.t (unknown)"]);
}

#[test]
fn rows_that_were_sorted_above_the_header_are_read() {
    let file = format!("d.t,ann,1,2026-01-31\n{HEADER}web.t,bo,1,2026-01-31");
    assert_eq!(rows(file.as_bytes(), None, NOW).unwrap().len(), 2);
}

#[test]
fn a_line_beyond_the_limit_refuses_the_file_also_if_quotes_hide_its_line_breaks() {
    let row = "d.t,ann,1,2026-01-31";
    let longest = format!("{row}{}", " ".repeat(MAX_LINE_BYTES - row.len()));
    let gap = "\n".repeat(2 * MAX_LINE_BYTES);
    assert_eq!(read(&format!("{longest}\n{longest}{gap}{row}"), None).unwrap().len(), 3);
    let repeated = [",", "€ é", "€€,", "\"\n\","].map(|part| part.repeat(MAX_LINE_BYTES + 1));
    for line in repeated.into_iter().chain([format!("{longest} ")]) {
        let why = read(&format!("{row}\n\n{line}\n{row}"), None).unwrap_err().why;
        assert_eq!(why, "line 4: it is longer than 64 KiB, or a quote is never closed");
        assert!(rows(line.as_bytes(), None, NOW).unwrap_err().why.contains("longer than 64 KiB"));
    }
}

fn any_row() -> impl Strategy<Value = UsageRow> {
    ("[a-z]{1,5}\\.[a-z_0-9]{1,8}", "[a-zé][a-z€ü ,;|\"\t]{0,9}[a-z]", 0..5_000_000_000_u64, 0..90_000_000_u64)
        .prop_map(|(table, reader, count, age)| UsageRow {
            table,
            catalog: String::new(),
            reader,
            count,
            last_read: NOW - age * 1000,
        })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(5), ..ProptestConfig::default() })]

    #[test]
    fn a_file_has_the_same_rows_however_a_spreadsheet_saves_it(
        wanted in proptest::collection::vec(any_row(), 1..6),
        columns in Just(vec![0_usize, 1, 2, 3, 4]).prop_shuffle(),
        delimiter in select(vec![",", ";", "\t", "|"]),
        newline in select(vec!["\n", "\r\n", "\r", "\r\n\r\n"]),
        above in select(vec!["", "sep=_", "Usage of tables____"]),
        thousands in select(vec!["", ",", ".", "\u{a0}", "'"]),
        dates in select(vec![("y-m-d", None), ("d.m.y", None), ("d/m/y", Some(DateOrder::DayFirst)), ("m/d/y", Some(DateOrder::MonthFirst))]),
        encoding in 0..5_u8,
        quotes_all in any::<bool>(),
    ) {
        let mut records = vec![["TABLE", " Reader", "count", "Last Read", "note"].map(str::to_owned)];
        for row in &wanted {
            let iso = shown::time(row.last_read);
            let date = dates.0.replace('y', &iso[..4]).replace('m', &iso[5..7]).replace('d', &iso[8..10]);
            let count = shown::number(row.count).replace(',', thousands);
            records.push([row.table.to_uppercase(), row.reader.clone(), count, date + &iso[10..19], "é\nb".to_owned()]);
            records.push(Default::default());
        }
        let field = |cell: &str| match quotes_all || cell.contains(delimiter) || cell.contains(['"', '\n']) {
            true => format!("\"{}\"", cell.replace('"', "\"\"")),
            false => cell.to_owned(),
        };
        let mut text = above.replace('_', delimiter);
        for record in &records {
            text += newline;
            text += &Vec::from_iter(columns.iter().map(|at| field(&record[*at]))).join(delimiter);
        }
        let marked = format!("\u{feff}{text}");
        let bytes: Vec<u8> = match encoding {
            0 => text.into_bytes(),
            1 => marked.into_bytes(),
            2 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            3 => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            _ => WINDOWS_1252.encode(&text).0.into_owned(),
        };
        prop_assert_eq!(rows(&bytes, dates.1, NOW), Ok(wanted));
    }

    #[test]
    fn a_damaged_line_refuses_the_file_or_leaves_the_next_reader_in_it(
        damage in proptest::collection::vec((0..40_usize, prop_oneof![any::<u8>(), select(b"\",\n\r-+:0".to_vec())]), 1..4),
    ) {
        let mut line = b"d.t,ann,\"1,000\",2026-01-31 18:00:00+01:00".to_vec();
        for (at, byte) in damage {
            line[at] = byte;
        }
        let file = [HEADER.as_bytes(), line.as_slice(), b"\nd.t,last,1,2026-01-31".as_slice()].concat();
        if let Ok(found) = rows(&file, None, NOW) {
            prop_assert!(found.iter().any(|row| row.reader == "last"));
        }
    }
}
