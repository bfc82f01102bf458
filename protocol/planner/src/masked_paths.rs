//! Finds masked columns whose values are in the paths or partition names of source files. Plans, reports and the table of rejects
//! name those files, so such a mask cannot hold.

use std::collections::BTreeSet;

use skein_model::inspection::Inspection;
use skein_model::plan::Masking;
use skein_model::problem::{Code, Problem};
use skein_policy::SchemaRules;
use skein_policy::rules::exception::is_part_of;

/// The columns and nested fields by which a table, or any of its files, is partitioned.
pub(super) fn partitioned_columns(table: &Inspection) -> impl Iterator<Item = &String> {
    let keys = table.columns.iter().filter(|column| column.partition).map(|column| &column.name);
    keys.chain(table.partitioning.iter().map(|field| &field.column)).chain(&table.partitioned_columns)
}

/// The problems that the inspection has found. One that has stopped before the files cannot tell whether their paths have masked
/// values, so its problems show only the form of partition values.
pub(super) fn inspection_problems(schema: &SchemaRules, inspection: &Inspection) -> Vec<Problem> {
    let problems = inspection.problems.iter().cloned();
    if !inspection.files.is_empty() {
        return problems.collect();
    }
    let hidden = schema.mask.iter().map(|mask| mask.column.clone()).collect();
    let masking = Masking { hidden, ..Masking::default() };
    problems.map(|problem| masking.hide_paths(problem)).collect()
}

/// A problem for each such mask. It also counts where `ifMissing` skips it: a dropped column's values stay in the paths.
pub(super) fn problems(schema: &SchemaRules, inspection: &Inspection) -> Vec<Problem> {
    if schema.mask.is_empty() {
        return Vec::new();
    }
    // Imported files keep the folders of the table that they came from, whatever their partition is now.
    let paths = inspection.files.folders_with(|_| true);
    let folders = paths.iter().flat_map(|path| path.split('/'));
    let mut exposed: BTreeSet<&str> = folders.filter_map(|folder| Some(folder.split_once('=')?.0)).collect();
    exposed.extend(partitioned_columns(inspection).map(String::as_str));
    let problem = |mask: &str| {
        let column = exposed.iter().find(|column| is_part_of(column, mask) || is_part_of(mask, column))?;
        Some(Problem::new(
            Code::RuleInapplicable,
            format!("mask of {mask}"),
            format!(
                "the values of {column} are in paths that plans and reports name, because source files are partitioned by it"
            ),
            "migrate the table without partitioning into a place that few can read, and mask that table. In an Iceberg source \
             you can instead remove the partition field and then rewrite all data files",
        ))
    };
    schema.mask.iter().filter_map(|mask| problem(&mask.column)).collect()
}
