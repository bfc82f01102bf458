//! Compares tables of text line by line, and makes those lines small on which Hive and Skein differ.

use std::fmt::Write as _;

use crate::findings::{Findings, general, kind};
use crate::generators::text::Text;
use crate::hive::Shown;
use crate::site::{Site, everybody, other_types};
use crate::skein::Read;
use crate::table::Table;
use crate::values::hex;

/// Most attempts at making one input smaller.
const ATTEMPTS: usize = 250;
/// Refused lines that are taken out of one table; a table with more is given up.
const MOST_REFUSALS: usize = 60;

/// How the two may disagree about an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Disagreement {
    /// Other rows.
    Rows,
    /// Hive fails, and Skein shows something.
    HiveFails,
    /// Skein comes to its end by mistake.
    Panic,
}

/// Reads `text` with both.
pub(crate) fn compare(findings: &mut Findings, site: &mut Site, text: &Text) {
    let Text { table, lines } = text;
    let shown = hive(site, table, lines);
    if shown.row_type.is_err() || shown.rows.len() != lines.len() {
        // What the lines have in common is at fault: the table is looked at as a whole.
        return whole(findings, site, table, lines);
    }
    let (mut left, failing): (Vec<usize>, Vec<usize>) = (0..lines.len()).partition(|line| shown.rows[*line].is_ok());
    for _ in 0..MOST_REFUSALS {
        let some: Vec<Vec<u8>> = left.iter().map(|line| lines[*line].clone()).collect();
        let why = match read(site, table, &some) {
            Read::Rows { types, rows } if rows.len() == left.len() => {
                let row_type = shown.row_type.as_deref().unwrap_or_default();
                if let Some(kind) = other_types(row_type, &types) {
                    return findings.differs(format!("{} {kind}", table.serde_name()), || table.told());
                }
                findings.rows += rows.len() as u64;
                for (line, row) in left.iter().zip(&rows) {
                    let hive = shown.rows[*line].as_ref().expect("only lines that Hive reads are left");
                    if hive != row {
                        let kind = format!("{} {}", table.serde_name(), kind(&types, hive, row));
                        findings.differs(kind, || example(site, table, &lines[*line]));
                    }
                }
                break;
            }
            Read::Rows { .. } | Read::Panicked => return whole(findings, site, table, &some),
            Read::Refused(why) => why,
        };
        match named_line(&why).filter(|line| (1..=left.len()).contains(line)) {
            Some(line) => {
                findings.refuses_row(&why);
                left.remove(line - 1);
            }
            None => {
                findings.refuses_table(&why, left.len());
                break;
            }
        }
    }
    // A query costs Hive as much as hundreds of lines, so each version is asked once about all of them.
    let mut versions: Option<Vec<Shown>> = None;
    for line in failing.iter().take(MOST_REFUSALS) {
        let alone = std::slice::from_ref(&lines[*line]);
        let is_explained = match read(site, table, alone) {
            Read::Refused(_) => true,
            Read::Panicked => false,
            Read::Rows { rows, .. } => {
                let versions = versions.get_or_insert_with(|| {
                    lay(site, table, lines);
                    site.shown(table, true)
                });
                let mut whole = versions.iter().filter(|shown| shown.rows.len() == lines.len());
                whole.any(|shown| shown.rows[*line].as_ref().is_ok_and(|row| rows == std::slice::from_ref(row)))
            }
        };
        if !is_explained && disagreement(site, table, alone).is_some() {
            let why = general(shown.rows[*line].as_ref().expect_err("only lines that Hive fails at are left"));
            findings
                .differs(format!("{} Hive fails: {why}", table.serde_name()), || example(site, table, &lines[*line]));
        }
    }
}

/// Looks at a table whose lines cannot be told apart.
fn whole(findings: &mut Findings, site: &mut Site, table: &Table, lines: &[Vec<u8>]) {
    if let Some(disagreement) = disagreement(site, table, lines) {
        findings.differs(format!("{} whole files: {disagreement:?}", table.serde_name()), || {
            smallest(site, table.clone(), lines.to_vec(), disagreement)
        });
    }
}

fn example(site: &mut Site, table: &Table, line: &[u8]) -> String {
    let lines = vec![line.to_vec()];
    match disagreement(site, table, &lines) {
        Some(disagreement) => smallest(site, table.clone(), lines, disagreement),
        None => format!("only beside other lines: {:?}", String::from_utf8_lossy(line)),
    }
}

fn lay(site: &mut Site, table: &Table, lines: &[Vec<u8>]) {
    site.clear();
    if table.classes.is_container() {
        let folder = site.files();
        return site.hives[site.judge].write_lines(table, &folder, "f", lines).expect("Hive stores any bytes");
    }
    let mut text = lines.join(&b'\n');
    text.push(b'\n');
    std::fs::write(site.files().join("f"), text).expect("the file can be written");
}

fn hive(site: &mut Site, table: &Table, lines: &[Vec<u8>]) -> Shown {
    lay(site, table, lines);
    site.shown(table, false).remove(0)
}

fn read(site: &mut Site, table: &Table, lines: &[Vec<u8>]) -> Read {
    lay(site, table, lines);
    site.read(table)
}

/// The line that a refusal names.
fn named_line(why: &str) -> Option<usize> {
    let (_, after) = why.split_once(": row ").or_else(|| why.split_once("line "))?;
    after.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

fn disagreement(site: &mut Site, table: &Table, lines: &[Vec<u8>]) -> Option<Disagreement> {
    let shown = hive(site, table, lines);
    let hive: Result<Vec<_>, _> = shown.row_type.and_then(|_| shown.rows.into_iter().collect());
    match (hive, read(site, table, lines)) {
        (_, Read::Panicked) => Some(Disagreement::Panic),
        (_, Read::Refused(_)) => None,
        (Ok(rows), Read::Rows { rows: own, .. }) => (rows != own).then_some(Disagreement::Rows),
        (Err(_), Read::Rows { rows, .. }) => (!site.is_shown_by_any(table, &rows)).then_some(Disagreement::HiveFails),
    }
}

/// Makes a table and its lines small as long as the two disagree in the same way, and tells the result.
fn smallest(site: &mut Site, mut table: Table, mut lines: Vec<Vec<u8>>, wanted: Disagreement) -> String {
    let limit = site.asked + ATTEMPTS;
    let still = |site: &mut Site, table: &Table, lines: &[Vec<u8>]| {
        site.asked < limit && disagreement(site, table, lines) == Some(wanted)
    };
    fewer(&mut lines, |lines| !lines.is_empty() && still(site, &table, lines));
    loop {
        let before = format!("{table:?} {lines:?}");
        while let Some(simpler) = table.simpler().into_iter().find(|simpler| still(site, simpler, &lines)) {
            table = simpler;
        }
        // A column goes with its field, or without.
        for index in (0..table.columns.len()).rev() {
            let mut narrower = table.clone();
            narrower.columns.remove(index);
            let cut: Vec<Vec<u8>> = lines.iter().map(|line| without_field(&table, line, index)).collect();
            if narrower.columns.is_empty() {
                continue;
            }
            if still(site, &narrower, &cut) {
                (table, lines) = (narrower, cut);
            } else if still(site, &narrower, &lines) {
                table = narrower;
            }
        }
        for at in 0..lines.len() {
            let mut line = lines[at].clone();
            fewer(&mut line, |line| {
                let mut changed = lines.clone();
                changed[at] = line.to_vec();
                still(site, &table, &changed)
            });
            lines[at] = line;
        }
        if before == format!("{table:?} {lines:?}") {
            return told(site, &table, &lines);
        }
    }
}

/// Takes items out of `items`, halves first, as long as `holds`.
pub(crate) fn fewer<T: Clone>(items: &mut Vec<T>, mut holds: impl FnMut(&[T]) -> bool) {
    let mut size = items.len().div_ceil(2);
    while size > 0 {
        let mut at = 0;
        while at + size <= items.len() {
            let mut less = items.clone();
            less.drain(at..at + size);
            if holds(&less) {
                *items = less;
            } else {
                at += size;
            }
        }
        size = if size == 1 { 0 } else { size.div_ceil(2) };
    }
}

fn without_field(table: &Table, line: &[u8], index: usize) -> Vec<u8> {
    let property = |name: &str| table.storage.get(name).and_then(|text| text.bytes().next());
    let separator = match table.serde_name() {
        "OpenCSVSerde" => property("separatorChar").unwrap_or(b','),
        _ => property("field.delim").unwrap_or(1),
    };
    let mut fields: Vec<&[u8]> = line.split(|byte| *byte == separator).collect();
    if index < fields.len() {
        fields.remove(index);
    }
    fields.join(&separator)
}

/// A small input, and what everybody says of it.
fn told(site: &mut Site, table: &Table, lines: &[Vec<u8>]) -> String {
    let mut text = table.told();
    for line in lines {
        let _ = write!(text, "\n  line   {:?}  [{}]", String::from_utf8_lossy(line), hex(line));
    }
    lay(site, table, lines);
    text + &everybody(site, table)
}
