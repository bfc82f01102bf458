//! Applies the marks that settle a statement which Skein cannot check from its text.
//!
//! A mark has a fingerprint of the statement, of the mode, the `DELETE` and the temporary views that it relies on, and of its
//! tables' rules. It stops counting when any of them changes.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::json;
use skein_model::hash::Hash256;
use skein_protocol::consumers::TableMapping;

use crate::code::line_start;
use crate::mentions::is_word_char;
use crate::names::MOVED_MARK;
use crate::reader::{Mark, Reader, Reading, Unit};
use crate::repository::Source;
use crate::sql::{Use, rules};

/// The comment above a statement that a model wrote.
pub(crate) const BY_MODEL: &str = "skein: a model wrote this statement";
const UNVERIFIED: &str =
    "a model wrote it, and no engine has verified it: run `skein consumers verify --since REVISION`";

/// Layout and Skein's own comments do not count.
fn digest(code: &str) -> Hash256 {
    let code = code.replace(MOVED_MARK, "");
    let code = pattern!(r"(?:<!--|--|\{?#|//|/\*)[ \t]*skein:.*").replace_all(&code, "");
    Hash256::of(code.split_whitespace().collect::<String>().as_bytes())
}

/// Identifies what the policy asks of the writers of some tables.
pub(crate) fn rules_digest<'a>(tables: impl IntoIterator<Item = &'a TableMapping>) -> Hash256 {
    let rules: BTreeMap<String, _> = tables
        .into_iter()
        .map(|table| (table.old.to_string(), (&table.new_columns, &table.partitioning, &table.kept_rows)))
        .collect();
    Hash256::of(json!(rules).to_string().as_bytes())
}

/// The fingerprint of a unit that has this code.
pub(crate) fn fingerprint(code: &str, unit: &Unit<'_>) -> String {
    let rules = rules_digest(unit.rewrite.uses.iter().map(|one| one.table));
    let session = unit.rewrite.writes().then_some((&unit.known_mode, unit.has_outer_cause));
    let deletion = unit.deletion_before.as_deref().map(digest);
    Hash256::of(json!([digest(code), unit.view_digests, rules, session, deletion]).to_string().as_bytes()).short()
}

/// Gives the code that a mark vouches for where no parser knows the statement: its line, and the whole file around it.
pub(crate) struct FileCode<'a> {
    text: &'a str,
    digest: OnceCell<Hash256>,
}

impl<'a> FileCode<'a> {
    pub(crate) fn of(source: &'a Source<'_>) -> Self {
        Self { text: &source.text, digest: OnceCell::new() }
    }

    fn at(&self, at: usize) -> String {
        let line = self.text[line_start(self.text, at)..].lines().next().unwrap_or_default();
        format!("{} {line}", self.digest.get_or_init(|| digest(self.text)))
    }

    /// The fingerprint of a part that is not understood, and so may use a table with any of these rules.
    pub(crate) fn unread_fingerprint(&self, at: usize, rules: &Hash256) -> String {
        digest(&format!("{rules} {}", self.at(at))).short()
    }
}

/// Gives each unit the digests of the temporary views that it reads, since a mask may be applied there.
fn add_views(text: &str, units: &mut [Unit<'_>]) {
    let mut views: HashMap<String, String> = HashMap::new();
    for unit in units {
        let code = &text[unit.range.clone()];
        let words: BTreeSet<String> = code.split(|c| !is_word_char(c)).map(str::to_lowercase).collect();
        unit.view_digests = words.iter().filter_map(|word| views.get(word)).map(String::as_str).collect();
        if let Some(name) = &unit.temporary {
            views.insert(name.clone(), digest(&format!("{} {code}", unit.view_digests)).to_string());
        }
    }
}

/// Adds the checks that hold for all languages, and then settles the units that have a mark.
pub(crate) fn apply(reader: Reader<'_, '_>, reading: &mut Reading<'_>) {
    let source = reader.source();
    let file_code = FileCode::of(source);
    if reading.units.iter().any(|unit| unit.temporary.is_some()) {
        add_views(&source.text, &mut reading.units);
    }
    for unit in reading.units.iter_mut().filter(|unit| !unit.rewrite.uses.is_empty()) {
        let above = source.text[..unit.range.start].trim_end().lines().rev();
        let by_model = above.take_while(|line| line.trim_start().starts_with("--")).any(|line| line.contains(BY_MODEL));
        for found in unit.rewrite.uses.iter_mut().filter(|one| one.is_moved) {
            found.faults.extend(rules::filter_duty(found.table).filter(|_| found.gives_rows));
            found.doubts.extend(by_model.then(|| UNVERIFIED.to_owned()));
            unit.by_model = by_model;
        }
        unit.fingerprint = match &unit.checked_text {
            Some(text) => fingerprint(text, unit),
            None if unit.sql.is_some() => fingerprint(&source.text[unit.range.clone()], unit),
            None => fingerprint(&file_code.at(unit.range.start), unit),
        };
        unit.mark = [Mark::Checked, Mark::Verified].into_iter().find(|mark| mark.is_in(source, &unit.fingerprint));
        let Some(mark) = unit.mark else { continue };
        let tables = reader.repository.tables(unit.runner());
        for found in &mut unit.rewrite.uses {
            found.doubts.clear();
            if mark == Mark::Checked && found.accepts_mark(tables) {
                found.is_moved = true;
                found.faults.clear();
                found.obstacles.clear();
            }
        }
        if !unit.rewrite.uses.iter().any(Use::is_pending) {
            unit.rewrite.edits.clear();
            unit.rewrite.remote.clear();
        }
    }
}
