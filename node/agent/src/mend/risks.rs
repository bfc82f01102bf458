//! Harm that fixes can do although each edit is sound and the sample passes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use itertools::Itertools;
use skein_model::plan::trial::TrialRow;
use skein_model::shown::number;
use skein_policy::PolicyEdit;

use super::casts::failing;
use crate::values::{is_among, visible_form, words};
use crate::verify::{Sample, folder_of};

/// Items of a list that a message names.
const NAMED: usize = 8;
const COPY_WORDS: &str = "bak bk bkp backup backups old orig original copy prev previous archive archived snapshot save saved \
                          tmp temp staging trash";

/// Rows or a mask that a proposal gives up.
#[derive(Debug)]
pub(super) struct Loss {
    /// Completes "it loses …".
    pub(super) what: String,
    pub(super) which: String,
}

pub(super) fn some_of(items: &[impl AsRef<str>]) -> String {
    let named = items.iter().take(NAMED).map(AsRef::<str>::as_ref).join(", ");
    let more = if items.len() > NAMED { " and others" } else { "" };
    named + more
}

/// Where rows are. A proposal is stored, so it does not quote them.
pub(super) fn places<'a>(sample: &Sample, rows: impl Iterator<Item = &'a TrialRow>) -> String {
    some_of(&rows.map(|row| format!("row {} of {}", row.row, sample.shown_path(&row.file))).collect::<Vec<_>>())
}

/// The sampled rows that go to the rejects.
pub(super) fn rejected(sample: &Sample) -> Option<Loss> {
    let result = &sample.result;
    if result.broken == 0 {
        return None;
    }
    let mut which = format!("the rejects get {}", places(sample, sample.offenders()));
    let columns = failing(sample);
    for column in &columns {
        let forms: BTreeSet<String> = column.values.iter().map(|value| visible_form(value)).collect();
        which += &format!(
            "; {} is no {} there, but of the form {}",
            column.source.name,
            column.wanted,
            some_of(&Vec::from_iter(forms))
        );
    }
    if columns.is_empty()
        && let Some(problem) = &result.problem
    {
        which += &format!("; {}", problem.why);
    }
    let rows = if result.is_whole { "rows" } else { "sampled rows" };
    Some(Loss { what: format!("{} of {} {rows}", number(result.broken), number(result.read)), which })
}

/// Doubts that come from the rest of the plan.
pub(super) fn of(edits: &[PolicyEdit], sample: &Sample) -> Vec<String> {
    let mut doubts = Vec::new();
    let casts = edits.iter().any(|edit| matches!(edit, PolicyEdit::Cast { .. }));
    if casts && sample.plan.rejects.is_some() && (sample.result.broken > 0 || !sample.result.is_whole) {
        doubts.push("Rows that do not fit the new cast go to the rejects, and do not stop the table.".to_owned());
    }
    if edits.contains(&PolicyEdit::Subfolders {}) {
        let subfolders = subfolders(sample);
        let folders: Vec<&str> = subfolders.iter().map(|folder| sample.shown_path(folder)).collect();
        doubts.extend((!folders.is_empty()).then(|| format!("These folders are read: {}.", some_of(&folders))));
    }
    doubts.extend(sample.plan.target_kind().risk().map(str::to_owned));
    doubts
}

/// The names in a folder's path below its partition, the last first.
fn below_partition(folder: &str) -> impl Iterator<Item = &str> {
    // The start of an absolute path is outside the table.
    let depth = if folder.starts_with('/') || folder.contains("://") { 1 } else { usize::MAX };
    folder.rsplit('/').take(depth).take_while(|name| !name.is_empty() && !name.contains('='))
}

fn subfolders(sample: &Sample) -> BTreeSet<String> {
    sample.plan.source.files.folders_with(|file| below_partition(folder_of(&file.path)).next().is_some())
}

/// The sign that a subfolder holds a copy: its rows, the size of a file, or its name.
pub(super) fn copy_in_subfolder(sample: &Sample) -> Option<String> {
    let subfolders = subfolders(sample);
    let subfolders: BTreeSet<&str> = subfolders.iter().map(String::as_str).collect();
    let told = |folder: &str, sign: &str| format!("reading {} may double rows: {sign}", sample.shown_path(folder));
    let mut folders_of_rows: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for row in &sample.result.rows {
        folders_of_rows.entry(&row.before).or_default().insert(folder_of(&row.file));
    }
    let sampled: BTreeSet<&str> = folders_of_rows.values().flatten().copied().collect();
    for folder in sampled.intersection(&subfolders) {
        let own = folders_of_rows.values().filter(|folders| folders.contains(folder));
        let repeated = own.clone().filter(|folders| folders.len() > 1).count();
        let all = own.count();
        if repeated * 10 >= all {
            return Some(told(folder, &format!("{repeated} of its {all} sampled rows are in another folder too")));
        }
    }
    let mut filled = sample.plan.source.files.iter().filter(|file| file.bytes > 0 && file.rows != Some(0));
    let sizes: BTreeSet<_> = filled
        .clone()
        .map(|file| (Path::new(&file.path).parent().map(Path::to_owned), file.bytes, file.rows))
        .collect();
    let twin = filled.find(|file| {
        let mut above = Path::new(&file.path).ancestors().skip(2);
        above.any(|folder| sizes.contains(&(Some(folder.to_owned()), file.bytes, file.rows)))
    });
    if let Some(file) = twin {
        return Some(told(folder_of(&file.path), "a file in it has the size of one above it"));
    }
    let is_named_as_copy =
        |folder: &&str| below_partition(folder).flat_map(words).any(|word| is_among(COPY_WORDS, &word));
    subfolders
        .into_iter()
        .find(is_named_as_copy)
        .map(|folder| told(folder, "it has the name of a backup or of a job's leftovers"))
}
