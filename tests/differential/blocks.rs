//! Compares tables of Parquet, ORC, Avro, SequenceFile and RCFile, and makes those files small on which Hive and Skein differ.

use std::fmt::Write as _;

use serde_json::json;

use crate::arrow_writer::ArrowWriter;
use crate::findings::{Findings, general, kind};
use crate::generators::avro;
use crate::generators::files::{Made, Writer};
use crate::lines::fewer;
use crate::site::{Site, everybody, other_types};
use crate::skein::Read;
use crate::table::{ORC, PARQUET, Table};

/// Most attempts at making one input smaller.
const ATTEMPTS: usize = 300;
const FILE: &str = "f";
/// Words of the refusal of keys that Hive 4 tells apart or not, by the rows before.
const UNSTEADY_KEYS: &str = "char keys that differ only in NUL";

/// What came of a file.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Same,
    /// The judge fails, and another version reads the file without contradicting Skein.
    JudgeFails,
    /// No version reads the file, and Skein shows its plain values.
    Unjudged,
    /// The judge fails, and Skein refuses.
    BothFail,
    Refused(String),
    /// How the two disagree, in words that are the same for files that are alike.
    Differs(String),
}

/// Whether Hive stumbles over its own classes where the stored values are plain: Parquet partitions of a narrower type, dates as
/// text, text as bytes and bytes as text.
fn is_read_beyond_hive(table: &Table, why: &str) -> bool {
    let has_bytes = why.contains("BytesWritable") || table.columns.iter().any(|(_, text)| text.contains("binary"));
    (table.classes == PARQUET && why.contains("DateWritable"))
        || (table.classes == PARQUET
            && why.contains("ClassCastException")
            && (has_bytes || !table.partitions.is_empty()))
        || (table.classes == ORC
            && has_bytes
            && (why.contains("NullPointerException") || why.contains("DICTIONARY_V2")))
}

/// Skein must read as the judge does. Of SequenceFile and RCFile it may refuse only what Hive shows in one way or another by the rows before.
fn outcome(site: &mut Site, arrow: &mut ArrowWriter, made: &Made) -> Result<Outcome, String> {
    lay(site, arrow, made)?;
    let shown = site.shown(&made.table, false).remove(0);
    let row_type = shown.row_type.clone().unwrap_or_default();
    let hive: Result<Vec<_>, _> = shown.row_type.and_then(|_| shown.rows.into_iter().collect());
    let may_refuse = |why: &str| !made.table.classes.is_container() || why.contains(UNSTEADY_KEYS);
    Ok(match (hive, site.read(&made.table)) {
        (_, Read::Panicked) => Outcome::Differs("Skein panics".to_owned()),
        (Ok(_), Read::Refused(why)) if !may_refuse(&why) => {
            Outcome::Differs(format!("Skein refuses: {}", general(&why)))
        }
        (Err(_), Read::Refused(_)) => Outcome::BothFail,
        (_, Read::Refused(why)) => Outcome::Refused(why),
        (Err(_), Read::Rows { rows, .. }) if site.is_shown_by_any(&made.table, &rows) => Outcome::JudgeFails,
        (Err(_), Read::Rows { .. }) if site.agrees_with_another_version(&made.table) => Outcome::JudgeFails,
        (Err(why), Read::Rows { .. }) if is_read_beyond_hive(&made.table, &why) => Outcome::Unjudged,
        (Err(why), Read::Rows { .. }) => Outcome::Differs(format!("Hive fails: {}", general(&why))),
        (Ok(hive), Read::Rows { types, rows }) => {
            match (other_types(&row_type, &types), hive.iter().zip(&rows).find(|(theirs, own)| theirs != own)) {
                (Some(other), _) => Outcome::Differs(other),
                _ if hive == rows => Outcome::Same,
                (_, Some((theirs, own))) if hive.len() == rows.len() => Outcome::Differs(kind(&types, theirs, own)),
                _ => Outcome::Differs("another number of rows".to_owned()),
            }
        }
    })
}

/// Reads `made` with both.
pub(crate) fn compare(findings: &mut Findings, site: &mut Site, arrow: &mut ArrowWriter, made: &Made) {
    let judge = site.hives[site.judge].version;
    match outcome(site, arrow, made) {
        // Otherwise a codec that Java lacks would go unjudged.
        Err(why) if made.table.classes.is_container() => {
            return findings.differs(format!("the writer fails: {}", general(&why)), || made.table.told());
        }
        Err(why) => return findings.remark(format!("were not written: {}", general(&why))),
        Ok(Outcome::Refused(why)) => return findings.refuses_table(&why, made.rows.len()),
        Ok(Outcome::BothFail) => return findings.remark(format!("fail in {judge}, and are refused")),
        Ok(Outcome::Same) => {}
        Ok(Outcome::JudgeFails) => findings.remark(format!("fail in {judge}, and were judged by another version")),
        Ok(Outcome::Unjudged) => findings.remark("fail in every version, and show their stored values".to_owned()),
        Ok(Outcome::Differs(found)) => {
            let kind = format!("{} {found}", made.table.serde_name());
            findings.differs(kind, || smallest(site, arrow, made.clone(), &Outcome::Differs(found)));
        }
    }
    findings.rows += made.rows.len() as u64;
}

/// Writes the table's only file.
fn lay(site: &mut Site, arrow: &mut ArrowWriter, made: &Made) -> Result<(), String> {
    let folder = site.files();
    site.clear();
    let path = folder.join(FILE);
    match &made.writer {
        Writer::Hive(version) => {
            let columns = made.columns.iter().map(|column| (column.name.clone(), column.data_type.to_string()));
            let classes = made.table.classes;
            let before = if classes.is_container() { made.table.clone() } else { Table::new(classes, &[]) };
            let table = Table { columns: columns.collect(), ..before };
            let row = |row: &Vec<crate::generators::value::Value>| {
                let mut bytes = Vec::new();
                row.iter().for_each(|value| value.write(&mut bytes));
                bytes
            };
            site.hives[*version].write(&table, &folder, FILE, &made.rows.iter().map(row).collect::<Vec<_>>())
        }
        Writer::Arrow { format, options } => {
            let columns = made.columns.iter().enumerate().map(|(index, column)| {
                let values: Vec<_> = made.rows.iter().map(|row| row[index].json()).collect();
                json!({ "name": column.name, "type": column.form, "values": values })
            });
            let columns: Vec<_> = columns.collect();
            arrow.write(&json!({ "path": path, "format": format, "options": options, "columns": columns }))
        }
        Writer::Avro { codec } => {
            let fields: Vec<_> =
                made.columns.iter().map(|column| json!({ "name": column.name, "type": column.form })).collect();
            let schema = json!({ "type": "record", "name": "writer", "fields": fields }).to_string();
            let record = |row: &Vec<crate::generators::value::Value>| {
                let fields = made.columns.iter().zip(row);
                let fields = fields.map(|(column, value)| (column.name.clone(), avro::json(value, &column.form)));
                serde_json::Value::Object(fields.collect()).to_string()
            };
            site.hives[0].write_avro(&path, codec, &schema, &made.rows.iter().map(record).collect::<Vec<_>>())
        }
    }
}

/// Makes a file small as long as the two disagree in the same way, and tells the result.
fn smallest(site: &mut Site, arrow: &mut ArrowWriter, mut made: Made, wanted: &Outcome) -> String {
    let limit = site.asked + ATTEMPTS;
    let mut still = |site: &mut Site, made: &Made| {
        site.asked < limit && outcome(site, arrow, made).is_ok_and(|found| found == *wanted)
    };
    let mut rows = made.rows.clone();
    fewer(&mut rows, |rows| still(site, &Made { rows: rows.to_vec(), ..made.clone() }));
    made.rows = rows;
    for index in (0..made.columns.len())
        .rev()
        .filter(|_| made.columns.len() > 1 && made.table.partitions.is_empty())
        .collect::<Vec<_>>()
    {
        let mut less = made.clone();
        let gone = less.columns.remove(index);
        less.rows.iter_mut().for_each(|row| {
            row.remove(index);
        });
        let mut narrower = less.clone();
        narrower.table.columns.retain(|(name, _)| *name != gone.name);
        if !narrower.table.columns.is_empty() && !narrower.columns.is_empty() && still(site, &narrower) {
            made = narrower;
        } else if !less.columns.is_empty() && still(site, &less) {
            made = less;
        }
    }
    for index in (0..made.table.columns.len()).rev() {
        let mut less = made.clone();
        less.table.columns.remove(index);
        if !less.table.columns.is_empty() && still(site, &less) {
            made = less;
        }
    }
    while let Some(table) =
        made.table.simpler().into_iter().find(|table| still(site, &Made { table: table.clone(), ..made.clone() }))
    {
        made.table = table;
    }
    told(site, arrow, &made)
}

fn told(site: &mut Site, arrow: &mut ArrowWriter, made: &Made) -> String {
    let mut text = made.table.told();
    let _ = write!(text, "\n  file   by {:?}", made.writer);
    for (index, column) in made.columns.iter().enumerate() {
        let values: Vec<String> = made.rows.iter().map(|row| row[index].json().to_string()).collect();
        let _ = write!(text, "\n    {} {} ({}) = {}", column.name, column.data_type, column.form, values.join(", "));
    }
    match lay(site, arrow, made) {
        Ok(()) => text + &everybody(site, &made.table),
        Err(why) => text + "\n  the writer fails: " + &why,
    }
}
