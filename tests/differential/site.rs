//! Where tables are laid down, so that Hive's classes and Skein read the same files.

use std::fmt::Write as _;
use std::path::PathBuf;

use skein_model::types::DataType;
use tempfile::TempDir;

use crate::hive::{Hive, Shown};
use crate::skein::{self, Cluster, DescribedBy, Read};
use crate::table::Table;
use crate::values;

/// A folder for one table at a time, and who is asked about it.
pub(crate) struct Site {
    folder: TempDir,
    /// The versions of `hive::VERSIONS`.
    pub(crate) hives: Vec<Hive>,
    /// Which of them judges Skein; the others only say how Hive's versions differ.
    pub(crate) judge: usize,
    /// How often Hive or Skein read a table.
    pub(crate) asked: usize,
}

impl Site {
    pub(crate) fn new(hives: Vec<Hive>) -> Self {
        let folder = tempfile::tempdir().expect("there is room for temporary files");
        std::fs::create_dir(folder.path().join("t")).expect("the folder is empty");
        Self { folder, hives, judge: 0, asked: 0 }
    }

    /// The table's own folder.
    pub(crate) fn files(&self) -> PathBuf {
        self.folder.path().join("t")
    }

    /// Empties the table's folder. Hadoop leaves a checksum file beside what it writes, which would not fit the next file.
    pub(crate) fn clear(&self) {
        std::fs::remove_dir_all(self.files()).expect("the folder is ours");
        std::fs::create_dir(self.files()).expect("it was just removed");
    }

    /// What Hive shows of the files that lie here: the judge, or all versions.
    pub(crate) fn shown(&mut self, table: &Table, by_all: bool) -> Vec<Shown> {
        let folder = self.files();
        let asked = if by_all { 0..self.hives.len() } else { self.judge..self.judge + 1 };
        self.asked += asked.len();
        self.hives[asked].iter_mut().map(|hive| hive.read(table, &folder)).collect()
    }

    /// Whether some version of Hive shows these rows. Where the judge fails, they are no guess of Skein's then.
    pub(crate) fn is_shown_by_any(&mut self, table: &Table, rows: &[Vec<u8>]) -> bool {
        let same = |shown: Shown| {
            shown.rows.len() == rows.len() && shown.rows.iter().zip(rows).all(|(a, b)| a.as_ref() == Ok(b))
        };
        self.shown(table, true).into_iter().any(same)
    }

    /// Whether a version of Hive reads the files, and Skein by that version's rules shows the same or refuses.
    pub(crate) fn agrees_with_another_version(&mut self, table: &Table) -> bool {
        let judge = self.judge;
        let agrees = (0..self.hives.len()).filter(|other| *other != judge).any(|other| {
            self.judge = other;
            let shown = self.shown(table, false).remove(0);
            let hive: Result<Vec<_>, _> = shown.row_type.and_then(|_| shown.rows.into_iter().collect());
            hive.is_ok_and(|hive| match self.read(table) {
                Read::Rows { rows, .. } => rows == hive,
                Read::Refused(_) => true,
                Read::Panicked => false,
            })
        });
        self.judge = judge;
        agrees
    }

    /// What Skein reads of them.
    pub(crate) fn read(&mut self, table: &Table) -> Read {
        if !table.partitions.is_empty() {
            return self.read_by_metastore(table);
        }
        self.asked += 1;
        let description = self.folder.path().join("description.json");
        std::fs::write(&description, table.description(&self.files())).expect("the description can be written");
        skein::read(DescribedBy::File(&description), self.cluster())
    }

    /// What Skein reads of them when a metastore describes the table.
    fn read_by_metastore(&mut self, table: &Table) -> Read {
        self.asked += 1;
        let folder = self.files();
        let port = self.hives[0].serve(table, &folder);
        skein::read(DescribedBy::Metastore(&port, &folder), self.cluster())
    }

    fn cluster(&self) -> Cluster<'_> {
        let judge = &self.hives[self.judge];
        Cluster { version: judge.version, zone: &judge.zone }
    }
}

/// What all versions of Hive and Skein say of the files that lie here, a line each; versions that agree share one.
pub(crate) fn everybody(site: &mut Site, table: &Table) -> String {
    let mut answers: Vec<(String, String)> = Vec::new();
    for (index, shown) in site.shown(table, true).iter().enumerate() {
        let (version, says) = (site.hives[index].version, hive_says(shown));
        match answers.last_mut() {
            Some((versions, before)) if *before == says => versions.extend([", ", version]),
            _ => answers.push((version.to_owned(), says)),
        }
    }
    let mut text = String::new();
    for (versions, says) in answers {
        let _ = write!(text, "\n  Hive   {says}   ({versions})");
    }
    let read = site.read(table);
    let _ = write!(text, "\n  Skein  {}   (hiveVersion {})", skein_says(&read), site.hives[site.judge].version);
    text
}

/// The types of the columns that Hive shows.
fn types(row_type: &str) -> Option<Vec<DataType>> {
    match row_type.parse::<DataType>() {
        Ok(DataType::Struct(fields)) => Some(fields.into_iter().map(|field| field.data_type).collect()),
        _ => None,
    }
}

/// A difference if Hive's columns have other types than those that Skein read.
pub(crate) fn other_types(row_type: &str, own: &[DataType]) -> Option<String> {
    (types(row_type).as_deref() != Some(own)).then(|| {
        let own: Vec<String> = own.iter().map(ToString::to_string).collect();
        format!("has {row_type} in Hive, {} in Skein", own.join(","))
    })
}

fn hive_says(shown: &Shown) -> String {
    let row_type = match &shown.row_type {
        Ok(text) => text,
        Err(why) => return format!("fails: {why}"),
    };
    let Some(types) = types(row_type) else { return format!("a type that Skein does not know: {row_type}") };
    let row = |row: &Result<Vec<u8>, String>| match row {
        Ok(row) => says(&types, row),
        Err(why) => format!("fails: {why}"),
    };
    if shown.rows.is_empty() {
        "no rows".to_owned()
    } else {
        shown.rows.iter().map(row).collect::<Vec<_>>().join(" / ")
    }
}

fn skein_says(read: &Read) -> String {
    match read {
        Read::Panicked => "PANICS".to_owned(),
        Read::Refused(why) => format!("refuses: {why}"),
        Read::Rows { rows, .. } if rows.is_empty() => "no rows".to_owned(),
        Read::Rows { types, rows } => rows.iter().map(|row| says(types, row)).collect::<Vec<_>>().join(" / "),
    }
}

fn says(types: &[DataType], mut row: &[u8]) -> String {
    types.iter().map(|data_type| values::shown(data_type, &mut row)).collect::<Vec<_>>().join(" | ")
}
