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
use crate::table::Table;

/// Most attempts at making one input smaller.
const ATTEMPTS: usize = 300;
const FILE: &str = "f";

/// How the two disagree, in words that are the same for files that are alike. Skein reads Parquet, ORC and Avro by one set of rules, whatever
/// version of Hive a connection names: where the versions disagree, it must show what one of them shows. SequenceFile and RCFile
/// it must read as the judge does, and it may refuse none that the judge reads.
fn disagreement(site: &mut Site, arrow: &mut ArrowWriter, made: &Made) -> Result<Option<String>, String> {
    lay(site, arrow, made)?;
    let shown = site.shown(&made.table, false).remove(0);
    let row_type = shown.row_type.clone().unwrap_or_default();
    let hive: Result<Vec<_>, _> = shown.row_type.and_then(|_| shown.rows.into_iter().collect());
    let strict = made.table.classes.is_container();
    Ok(match (hive, site.read(&made.table)) {
        (_, Read::Panicked) => Some("Skein panics".to_owned()),
        (Ok(_), Read::Refused(why)) if strict => Some(format!("Skein refuses: {}", general(&why))),
        (_, Read::Refused(_)) => None,
        (Ok(_), Read::Rows { types, .. }) if other_types(&row_type, &types).is_some() => other_types(&row_type, &types),
        (Err(_), Read::Rows { rows, .. }) if site.is_shown_by_any(&made.table, &rows) => None,
        (Err(why), Read::Rows { .. }) => Some(format!("Hive fails: {}", general(&why))),
        (Ok(hive), Read::Rows { rows, .. }) if !strict && hive != rows && site.is_shown_by_any(&made.table, &rows) => {
            None
        }
        (Ok(hive), Read::Rows { rows, .. }) if hive.len() != rows.len() => Some("another number of rows".to_owned()),
        (Ok(hive), Read::Rows { types, rows }) => {
            let differing = hive.iter().zip(&rows).find(|(theirs, own)| theirs != own);
            differing.map(|(theirs, own)| kind(&types, theirs, own))
        }
    })
}

/// Reads `made` with both.
pub(crate) fn compare(findings: &mut Findings, site: &mut Site, arrow: &mut ArrowWriter, made: &Made) {
    let found = match disagreement(site, arrow, made) {
        // Otherwise a codec that Java lacks would go unjudged.
        Err(why) if made.table.classes.is_container() => {
            return findings.differs(format!("the writer fails: {}", general(&why)), || made.table.told());
        }
        Err(why) => return findings.refuses_table(&format!("(the writer itself) {why}")),
        Ok(found) => found,
    };
    let Some(found) = found else {
        return match site.read(&made.table) {
            Read::Refused(why) => findings.refuses_table(&why),
            _ => findings.rows += made.rows.len() as u64,
        };
    };
    findings.rows += made.rows.len() as u64;
    findings.differs(format!("{} {found}", made.table.serde_name()), || smallest(site, arrow, made.clone(), &found));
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
fn smallest(site: &mut Site, arrow: &mut ArrowWriter, mut made: Made, wanted: &str) -> String {
    let limit = site.asked + ATTEMPTS;
    let mut still = |site: &mut Site, made: &Made| {
        site.asked < limit && disagreement(site, arrow, made).is_ok_and(|found| found.as_deref() == Some(wanted))
    };
    let mut rows = made.rows.clone();
    fewer(&mut rows, |rows| still(site, &Made { rows: rows.to_vec(), ..made.clone() }));
    made.rows = rows;
    for index in (0..made.columns.len()).rev().filter(|_| made.columns.len() > 1).collect::<Vec<_>>() {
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
