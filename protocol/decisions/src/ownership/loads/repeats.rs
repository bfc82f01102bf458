//! Decides whether an append or a merge has the same rows twice within itself.
//!
//! For example, `jan.csv` is appended, and a later round finds `jan (1).csv` with the same row count and checksum. That round is
//! refused, unless it also takes the rows of `jan.csv` out, as after a rename. A merge compares only the files of different tables,
//! because equal files within one table are that table's content. For the same reason, a plain copy compares nothing.
//!
//! The index has the digests of the published files. If a new file has the size of one that lacks a digest for today's
//! columns, the round reads both.

use std::collections::BTreeMap;

use skein_model::plan::{Plan, Rule};
use skein_model::problem::Problem;
use skein_model::round::Ownership;

use super::rows::{LoadedPart, file_tag, statement};
use super::{LoadedRows, collision, is_stated};
use crate::index::groups::table_tag;

/// Refuses a commit of `plan` that has a source file or table with the rows of another one, of this commit or of an earlier one.
///
/// # Errors
/// `TARGET_COLLISION`, with the property by which a person can allow it.
pub fn check_repeats(plan: &Plan, rows: &LoadedRows, table: &Ownership) -> Result<(), Problem> {
    // The other rules remove duplicates.
    if !plan.rules.iter().all(|planned| matches!(planned.rule, Rule::Filter { .. })) {
        return Ok(());
    }
    let mut by_digest: BTreeMap<u64, Vec<LoadedPart>> = BTreeMap::new();
    for part in rows.parts.iter().filter(|part| part.table.is_some()) {
        by_digest.entry(part.digest).or_default().push(*part);
    }
    if plan.kind().is_round() && !by_digest.is_empty() {
        add_published(rows, &LoadedRows::recorded(plan.migration, table), &mut by_digest);
    }
    for (digest, equal) in &by_digest {
        // Files that are only read again add no row.
        if equal.iter().all(|part| part.file.is_some_and(|file| rows.published.contains(&file))) {
            continue;
        }
        let first = &equal[0];
        let is_other_file = |other: &LoadedPart| other.file.is_some() && other.file != first.file;
        let twin = equal.iter().find(|other| other.table != first.table || rows.is_append && is_other_file(other));
        if twin.is_none() && !rows.halves.contains(digest) {
            continue;
        }
        let statement = statement(plan, equal);
        if !is_stated(&plan.target.properties, &statement) && !is_stated(&table.properties, &statement) {
            return Err(refusal(plan, first, twin, &statement));
        }
    }
    Ok(())
}

/// Adds the parts whose rows may still be in the table to the new parts that have their digest.
fn add_published(rows: &LoadedRows, recorded: &LoadedRows, by_digest: &mut BTreeMap<u64, Vec<LoadedPart>>) {
    let totals = recorded.parts.iter().filter(|part| part.file.is_none());
    for part in rows.staying.iter().chain(totals) {
        let Some(equal) = by_digest.get_mut(&part.digest) else { continue };
        // A total may be of rows that have left since, so only a table that joins the merge is compared with it.
        if part.file.is_some() || equal.iter().any(|one| one.file.is_none()) {
            equal.push(*part);
        }
    }
}

fn refusal(plan: &Plan, part: &LoadedPart, twin: Option<&LoadedPart>, statement: &str) -> Problem {
    let other = twin.map_or_else(|| "all other sources together".to_owned(), |twin| describe(plan, twin));
    let why = format!(
        "{} has the same row count and checksum as {other}, so the table would have those rows twice",
        describe(plan, part)
    );
    let place = if plan.base().is_some() { "on the table" } else { "in the policy's target.tableProperties" };
    let next = format!(
        "remove a copied file from the source, or leave a copied table out with the policy's source.exclude. If all equal files \
         of these sources belong in the table, also future ones, set the property {statement} to \"true\" {place}. Then retry"
    );
    collision(plan, why, next)
}

fn describe(plan: &Plan, part: &LoadedPart) -> String {
    let file = plan.source.files.iter().find(|file| Some(file_tag(file.id())) == part.file);
    let table = plan.sources().iter().find(|table| Some(table_tag(&table.dataset)) == part.table);
    match (file, table) {
        (Some(file), _) => format!("the file {}", file.path),
        (None, Some(table)) if part.file.is_some() => format!("a published file of {}", table.dataset),
        (None, Some(table)) => format!("the source {}", table.dataset),
        (None, None) => "rows that are published".to_owned(),
    }
}
