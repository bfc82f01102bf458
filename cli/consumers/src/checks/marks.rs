//! Applies the marks that settle doubts. A person's mark names one doubt, and that of `verify` those that its run has answered.
//!
//! A mark has a fingerprint of its doubts, of the statement, of the mode, the `DELETE` and the temporary views that it relies on,
//! and of its tables' rules. It stops counting when any of them changes.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use itertools::Itertools;
use serde_json::json;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_protocol::consumers::TableMapping;

use crate::code::line_start;
use crate::mentions::is_word_char;
use crate::names::{MOVED_MARK, Tables, prefix_of};
use crate::reader::{Mark, Reader, Reading, Unit};
use crate::repository::Source;
use crate::sql::doubt::{Doubt, DoubtKind};
use crate::sql::{Use, early, rules};

/// The comment above a statement that a model wrote.
pub(crate) const BY_MODEL: &str = "skein: a model wrote this statement";
const UNVERIFIED: &str = "a model wrote it, and no engine has verified it: set the policy's `repositories.verify` if the fleet follows this repository, and \
     otherwise run `skein consumers verify --since REVISION`";

/// Layout and Skein's own comments do not count.
pub(crate) fn digest(code: &str) -> Hash256 {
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

/// The fingerprint of a unit that has this code. Only what it `writes` depends on its session.
fn fingerprint(code: &str, unit: &Unit<'_>, writes: bool) -> String {
    let rules = rules_digest(unit.rewrite.uses.iter().map(|one| one.table));
    let session =
        writes.then_some((&unit.known_mode, unit.has_outer_cause, unit.deletion_before.as_deref().map(digest)));
    Hash256::of(json!([digest(code), unit.view_digests, rules, session]).to_string().as_bytes()).short()
}

/// The mark that settles exactly these doubts, as in `skein:checked cluster-mode-71f1f061f22d`.
fn mark_for(mark: Mark, code: &str, unit: &Unit<'_>, doubts: &[(&Use<'_>, &Doubt)]) -> String {
    let statement =
        fingerprint(&code.replace(&unit.review.catalog, ""), unit, doubts.iter().any(|(found, _)| found.writes));
    let keys: BTreeSet<_> = doubts
        .iter()
        .map(|(found, doubt)| (doubt.kind.name(), &found.table.old, found.writes, &doubt.subject))
        .collect();
    let names = keys.iter().map(|(name, ..)| name).dedup().join("-");
    mark.text(&format!(
        "{names}-{}",
        Hash256::of(json!([mark.text(&names), statement, keys]).to_string().as_bytes()).short()
    ))
}

/// The mark with which a person settles one doubt.
pub(crate) fn checked(unit: &Unit<'_>, found: &Use<'_>, doubt: &Doubt) -> String {
    mark_for(Mark::Checked, &unit.review.code, unit, &[(found, doubt)])
}

/// The mark that does for an open mention what the comment `skein:ignore` does. It lasts as long as the mention's line.
pub(crate) fn dismissal(source: &Source<'_>, found: &Use<'_>) -> String {
    let line = source.text[line_start(&source.text, found.range.start)..].lines().next().unwrap_or_default();
    let code = format!("{} {} {line}", found.table.old.table, found.writes);
    Mark::Checked.text(&format!("mention-{}", digest(&code).short()))
}

/// The mark for the doubts of `uses` that the same result answers, if they have any.
pub(crate) fn verified(code: &str, unit: &Unit<'_>, uses: &[Use<'_>]) -> Option<String> {
    let mut doubts = Vec::new();
    for found in uses {
        doubts.extend(found.doubts.iter().filter(|one| one.kind.is_verifiable(found.writes)).map(|one| (found, one)));
    }
    (!doubts.is_empty()).then(|| mark_for(Mark::Verified, code, unit, &doubts))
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
        if let (Some(name), Some(own)) = (&unit.temporary, &unit.tokens_digest) {
            views.insert(name.clone(), digest(&format!("{} {own}", unit.view_digests)).to_string());
        }
    }
}

/// Adds the doubts that hold for all languages to a use whose code has its final form.
pub(crate) fn add_doubts(found: &mut Use<'_>, by_model: bool) {
    if found.gives_rows && found.is_moved {
        found.doubts.extend(rules::filter_duty(found.table).map(|why| Doubt::new(DoubtKind::RowRule, why)));
    }
    if found.reads_rows {
        found.doubts.extend(rules::missing_rows(found.table));
    }
    if by_model {
        found.doubt(DoubtKind::Model, UNVERIFIED);
    }
}

/// Completes the doubts of each unit, and removes those that have a mark.
pub(crate) fn apply(reader: Reader<'_, '_>, reading: &mut Reading<'_>) {
    let source = reader.source();
    let file_code = FileCode::of(source);
    if reading.units.iter().any(|unit| unit.temporary.is_some()) {
        add_views(&source.text, &mut reading.units);
    }
    for unit in reading.units.iter_mut().filter(|unit| !unit.rewrite.uses.is_empty()) {
        let above = source.text[..unit.range.start].trim_end().lines().rev();
        let has_comment =
            above.take_while(|line| line.trim_start().starts_with("--")).any(|line| line.contains(BY_MODEL));
        unit.by_model = (has_comment || source.file.by_model) && unit.rewrite.uses.iter().any(|one| one.is_moved);
        // A read that the rules edit must stay editable, or `verify` would have nothing to compare.
        let is_edited = |one: &Use<'_>| one.is_pending() && !one.changes.is_empty();
        let tables = reader.repository.tables(unit.runner());
        let is_spark_sql = unit.is_spark_sql();
        for found in &mut unit.rewrite.uses {
            if !is_edited(found) && found.accepts_mark(tables) {
                // An agent may change any statement of its file, also one whose table keeps its name and gets no mark.
                add_doubts(found, source.file.by_model || has_comment && found.is_moved);
                early::check(tables, is_spark_sql, found);
            } else if found.reads_rows && rules::missing_rows(found.table).is_some() {
                found.change(rules::LACKS_ROWS);
            }
        }
        unit.review.code = match &unit.checked_text {
            Some(text) => text.clone(),
            None if unit.sql.is_some() => source.text[unit.range.clone()].to_owned(),
            None => file_code.at(unit.range.start),
        };
        unit.review.catalog = prefix_of(tables.writers_catalog());
        unit.fingerprint = fingerprint(&unit.review.code, unit, unit.rewrite.writes());
        settle(source, tables, unit);
    }
}

fn settle(source: &Source<'_>, tables: &Tables<'_>, unit: &mut Unit<'_>) {
    unit.review.to_earn = verified(&unit.review.code, unit, &unit.rewrite.uses);
    let is_verified = unit.review.to_earn.as_ref().is_some_and(|mark| Mark::is_in(source, mark));
    for position in 0..unit.rewrite.uses.len() {
        for doubt in unit.rewrite.uses[position].doubts.clone() {
            let found = &unit.rewrite.uses[position];
            let is_checked = found.accepts_mark(tables) && Mark::is_in(source, &checked(unit, found, &doubt));
            if is_checked {
                unit.review.mark = Some(Mark::Checked);
            } else if is_verified && found.accepts_mark(tables) && doubt.kind.is_verifiable(found.writes) {
                unit.review.mark.get_or_insert(Mark::Verified);
            } else {
                continue;
            }
            unit.rewrite.uses[position].doubts.remove(&doubt);
        }
    }
    let uses = &unit.rewrite.uses;
    let windows = uses.iter().flat_map(|one| &one.table.window).join(" ");
    let doubt = Doubt::about(DoubtKind::ChangedResult, &windows, "a rule of the policy changes its result");
    let mark = checked(unit, &uses[0], &doubt);
    unit.review.accepts_rule_effects = Mark::is_in(source, &mark);
    unit.review.if_differs = Some((doubt.why, mark));
}

/// Identifies a statement's use of a table in any file that gives it the same temporary views and, for a writer, the same deletion
/// before it.
pub(crate) fn statement_digest(table: &TableName, unit: &Unit<'_>) -> Option<Hash256> {
    let deletion = unit.rewrite.writes().then(|| unit.deletion_before.as_deref().map(digest));
    Some(Hash256::of(json!([table, unit.tokens_digest?, unit.view_digests, deletion]).to_string().as_bytes()))
}

/// Identifies a writer's overwrite mode, which another file can set.
pub(crate) fn session_digest(unit: &Unit<'_>) -> Hash256 {
    let mode = if unit.rewrite.writes() { unit.known_mode.as_deref() } else { None };
    Hash256::of(mode.unwrap_or_default().as_bytes())
}
