//! Selects the data files of an Iceberg table by the values that their partitions have for whole columns.

use std::collections::{BTreeMap, BTreeSet};

use iceberg::spec::PrimitiveLiteral;
use skein_model::problem::Problem;
use skein_model::round::Partition;
use skein_model::source::window_problem;
use skein_model::types::DataType;

use super::check::partition_text;
use super::data_files::Named;
use super::table::Table;
use crate::window::WindowFilter;

/// The files that a window leaves out.
#[derive(Debug, Default)]
pub(super) struct FilesOutside {
    pub(super) labels: BTreeSet<Partition>,
    /// When each of those partitions got its newest file.
    pub(super) written_at: BTreeMap<Partition, u64>,
    /// Their names, without folders.
    pub(super) names: BTreeSet<String>,
}

/// Keeps the files of a source that are in its window.
///
/// # Errors
/// The window does not fit the table, or a file's partition does not tell whether its rows are in it.
pub(super) fn keep_window(files: &mut Vec<Named>, table: &Table, window: &str) -> Result<FilesOutside, Problem> {
    let (outside, filter) = leave_out(files, table, window);
    let columns: Vec<_> = table.columns.iter().map(|column| (column.name.clone(), column.data_type.clone())).collect();
    let mut undecided = WindowFilter::new(window);
    filter.finish(&columns)?;
    if let Some(file) = files.iter().find(|file| is_inside(&mut undecided, table, file).is_none()) {
        let why = format!(
            "{} is not partitioned by the value of each column that the window names, so it can have rows on both sides",
            name(file)
        );
        return Err(window_problem(
            why,
            "name only columns that partition every file by identity. `filter` selects rows by any column",
        ));
    }
    Ok(outside)
}

/// Keeps the files of a compared table that can have rows in the window. The comparison then selects their rows, and its planner
/// refuses a window that does not fit the table.
pub(super) fn keep_possible(files: &mut Vec<Named>, table: &Table, window: &str) -> FilesOutside {
    leave_out(files, table, window).0
}

fn leave_out<'a>(files: &mut Vec<Named>, table: &Table, window: &'a str) -> (FilesOutside, WindowFilter<'a>) {
    let mut filter = WindowFilter::new(window);
    let mut outside = FilesOutside::default();
    files.retain(|file| {
        let is_outside = is_inside(&mut filter, table, file) == Some(false);
        if is_outside {
            outside.labels.insert(file.labels.clone());
            let newest = outside.written_at.entry(file.labels.clone()).or_default();
            *newest = file.added_at.max(*newest);
            outside.names.insert(name(file).to_owned());
        }
        !is_outside
    });
    (outside, filter)
}

fn name(file: &Named) -> &str {
    let location = &file.promised.facts.location;
    location.rsplit('/').next().unwrap_or(location)
}

fn is_inside(filter: &mut WindowFilter<'_>, table: &Table, file: &Named) -> Option<bool> {
    let position = |id: i32| table.fields.iter().position(|field| field.id == id);
    // The day of a date is that date.
    let is_date = |(id, _): &&(i32, Option<PrimitiveLiteral>)| {
        position(*id).is_some_and(|position| table.columns[position].data_type == DataType::Date)
    };
    let mut keys = Vec::new();
    let mut values = Vec::new();
    for (id, value) in file.promised.identity.iter().chain(file.days.iter().filter(is_date)) {
        if let Some(position) = position(*id)
            && let Ok(text) = partition_text(table, position, value.as_ref())
        {
            let column = &table.columns[position];
            keys.push((column.name.clone(), column.data_type.clone()));
            values.push(text);
        }
    }
    filter.contains(&keys, &values)
}
