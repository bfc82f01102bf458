//! Tables of text whose partitions have columns and properties of their own, as a metastore tells of them.

use skein_model::random::Random;

use crate::findings::{Findings, general, kind};
use crate::generators::text::{self, Text, any_type};
use crate::lines::fewer;
use crate::site::{Site, everybody, other_types};
use crate::skein::Read;
use crate::table::{CSV, Classes, LAZY, Partition, RC, SEQUENCE, Table};

/// Lines of a partition.
const LINES: usize = 40;
/// Most attempts at making one input smaller.
const ATTEMPTS: usize = 300;

/// A table, and the lines of each partition.
#[derive(Debug, Clone)]
pub(crate) struct Parted {
    table: Table,
    lines: Vec<Vec<Vec<u8>>>,
}

/// A table whose partitions were made before and after its properties were altered.
pub(crate) fn parted(random: &mut Random) -> Parted {
    let first = if random.one_in(2) { text::csv(random) } else { text::lazy(random) };
    let mut table = first.table.clone();
    let (data_type, values) = *random.pick(&[
        &("string", ["a", "B 1", "é"]),
        &("int", ["1", "-7", "__HIVE_DEFAULT_PARTITION__"]),
        &("date", ["2024-01-02", "1999-12-31", "2000-02-29"]),
    ]);
    table.partition_columns.push(("p".to_owned(), data_type.to_owned()));
    let mut lines = Vec::new();
    for (number, value) in values.iter().take(random.place(3) + 1).enumerate() {
        let made = if random.one_in(3) { first.clone() } else { altered(random, &first.table) };
        let (values, folder) = (vec![(*value).to_owned()], format!("p{number}"));
        table.partitions.push(Partition { values, folder, own: made.table });
        lines.push(made.lines.into_iter().take(LINES).collect());
    }
    Parted { table, lines }
}

/// The same, with partitions from before and after the table's file format was altered.
pub(crate) fn in_containers(random: &mut Random) -> Parted {
    let mut parted = parted(random);
    let csv = Classes { serde: CSV.serde, ..SEQUENCE };
    let choices = if parted.table.classes == CSV { [&CSV, &csv, &csv] } else { [&LAZY, &SEQUENCE, &RC] };
    parted.table.classes = *random.pick(&choices);
    parted.table.partitions.iter_mut().for_each(|partition| partition.own.classes = *random.pick(&choices));
    parted
}

/// The same table with other properties, and with another type now and then.
fn altered(random: &mut Random, table: &Table) -> Text {
    let mut types: Vec<String> = table.columns.iter().map(|(_, text)| text.clone()).collect();
    if random.one_in(6) {
        types[0] = any_type(random, 0);
    }
    if table.classes == CSV { text::csv_of(random, types.len()) } else { text::lazy_of(random, &types) }
}

/// How the two disagree: the rows' order says nothing. An error is Skein's refusal, with its reason if Hive reads the table.
fn disagreement(site: &mut Site, parted: &Parted) -> Result<Option<String>, Option<String>> {
    lay(site, parted);
    let shown = site.shown(&parted.table, false).remove(0);
    let row_type = shown.row_type.clone().unwrap_or_default();
    let hive: Result<Vec<_>, _> = shown.row_type.and_then(|_| shown.rows.into_iter().collect());
    Ok(match (hive, site.read(&parted.table)) {
        (_, Read::Panicked) => Some("Skein panics".to_owned()),
        (hive, Read::Refused(why)) => return Err(hive.is_ok().then_some(why)),
        (Ok(_), Read::Rows { types, .. }) if other_types(&row_type, &types).is_some() => other_types(&row_type, &types),
        (Err(_), Read::Rows { rows, .. }) if site.is_shown_by_any(&parted.table, &rows) => None,
        (Err(why), Read::Rows { .. }) => Some(format!("Hive fails: {}", general(&why))),
        (Ok(mut hive), Read::Rows { types, mut rows }) => {
            hive.sort();
            rows.sort();
            let differing = hive.iter().zip(&rows).find(|(theirs, own)| theirs != own);
            match differing {
                _ if hive.len() != rows.len() => Some("another number of rows".to_owned()),
                Some((theirs, own)) => Some(kind(&types, theirs, own)),
                None => None,
            }
        }
    })
}

/// Reads `parted` with both; the answer is its number of lines.
pub(crate) fn compare(findings: &mut Findings, site: &mut Site, parted: Parted) -> usize {
    let count = parted.lines.iter().map(Vec::len).sum();
    match disagreement(site, &parted) {
        Err(None) => findings.remark("fail in Hive, and are refused".to_owned()),
        Err(Some(why)) => findings.refuses_table(&why, count),
        Ok(None) => findings.rows += count as u64,
        Ok(Some(found)) => {
            findings.rows += count as u64;
            let kind = format!("partitions of {} {found}", parted.table.serde_name());
            findings.differs(kind, || smallest(site, parted, &found));
        }
    }
    count
}

fn lay(site: &mut Site, parted: &Parted) {
    let folder = site.files();
    std::fs::remove_dir_all(&folder).expect("it is ours");
    for (partition, lines) in parted.table.partitions.iter().zip(&parted.lines) {
        let own = folder.join(&partition.folder);
        std::fs::create_dir_all(&own).expect("it can be made");
        if partition.own.classes.is_container() {
            site.hives[0].write_lines(&partition.own, &own, "f", lines).expect("Hive stores any bytes");
            continue;
        }
        let mut text = lines.join(&b'\n');
        text.push(b'\n');
        std::fs::write(own.join("f"), text).expect("the file can be written");
    }
}

fn smallest(site: &mut Site, mut parted: Parted, wanted: &str) -> String {
    let limit = site.asked + ATTEMPTS;
    let still = |site: &mut Site, parted: &Parted| {
        site.asked < limit && matches!(disagreement(site, parted), Ok(Some(found)) if found == wanted)
    };
    for index in (0..parted.lines.len()).rev() {
        let mut less = parted.clone();
        less.table.partitions.remove(index);
        less.lines.remove(index);
        if !less.lines.is_empty() && still(site, &less) {
            parted = less;
        }
    }
    for index in 0..parted.lines.len() {
        let mut lines = parted.lines[index].clone();
        fewer(&mut lines, |lines| {
            let mut less = parted.clone();
            less.lines[index] = lines.to_vec();
            still(site, &less)
        });
        parted.lines[index] = lines;
        while let Some(less) = parted.table.partitions[index]
            .own
            .simpler()
            .into_iter()
            .map(|own| {
                let mut less = parted.clone();
                less.table.partitions[index].own = own;
                less
            })
            .find(|less| still(site, less))
        {
            parted = less;
        }
    }
    while let Some(less) = parted
        .table
        .simpler()
        .into_iter()
        .map(|table| Parted { table, lines: parted.lines.clone() })
        .find(|less| still(site, less))
    {
        parted = less;
    }
    told(site, &parted)
}

fn told(site: &mut Site, parted: &Parted) -> String {
    let mut text = parted.table.told();
    for (partition, lines) in parted.table.partitions.iter().zip(&parted.lines) {
        let lines: Vec<_> = lines.iter().map(|line| String::from_utf8_lossy(line)).collect();
        text += &format!("\n  partition {:?}: {}\n    lines {lines:?}", partition.values, partition.own.told());
    }
    lay(site, parted);
    text + &everybody(site, &parted.table)
}
