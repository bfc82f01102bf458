//! `keepOne` removes more rows than the policy tolerates. Rows that share a key and differ otherwise may need a longer key.

use std::collections::BTreeSet;

use itertools::Itertools;
use skein_ledger::proposals::ProposalEffect;
use skein_model::plan::trial::{RowFate, TrialRow};
use skein_model::source::SourceColumn;
use skein_policy::{CleanRule, KeepOne, Policy, PolicyEdit};

use super::risks::{places, some_of};
use super::rules::{Cure, FEW_PERCENT, Fix};
use crate::values::{is_among, same_name, words};
use crate::verify::Sample;

const KEY_WORDS: &str =
    "id key no nr num number line lineno item pos position seq sequence index idx sku code tenant region";
/// Columns whose pairs are tried.
const PAIRED_COLUMNS: usize = 8;
/// The agent never proposes to lose this share of rows that differ.
const MOST_PERCENT: f64 = 50.0;

/// The rows of the whole table that count as duplicates.
#[derive(Debug, Clone, Copy)]
pub(super) struct RemovedRows {
    pub(super) count: u64,
    pub(super) percent: f64,
}

struct Rows<'a>(Vec<&'a TrialRow>);

fn key_of<'a>(row: &'a TrialRow, columns: &[usize]) -> Vec<Option<&'a str>> {
    columns.iter().map(|at| row.before[*at].as_deref()).collect()
}

impl<'a> Rows<'a> {
    fn of(sample: &'a Sample) -> Self {
        Self(sample.result.rows.iter().filter(|row| row.fate != RowFate::Filtered).collect())
    }

    fn distinct(&self, columns: &[usize]) -> usize {
        self.0.iter().map(|row| key_of(row, columns)).unique().count()
    }

    /// The number of rows that differ in any column.
    fn different(&self) -> usize {
        self.0.iter().map(|row| &row.before).unique().count()
    }

    /// One or two candidates with which `key` has at least `wanted` values.
    fn completion(&self, key: &[usize], candidates: &[usize], wanted: usize) -> Option<Vec<usize>> {
        let paired = &candidates[..candidates.len().min(PAIRED_COLUMNS)];
        let pairs =
            paired.iter().enumerate().flat_map(|(at, second)| paired[..at].iter().map(|first| vec![*first, *second]));
        candidates.iter().map(|one| vec![*one]).chain(pairs).find(|more| self.distinct(&[key, more].concat()) >= wanted)
    }
}

/// A longer key, a question, or else `tolerate`, which then says which rows go.
pub(super) fn examine(policy: &Policy, sample: &Sample, removed: RemovedRows, tolerate: Fix) -> Cure {
    let mut cure = tolerate.into();
    for rule in &policy.spec.clean {
        cure = match (rule, cure) {
            (CleanRule::KeepOne(rule), Cure::Edit(fix)) if fix.loss.is_some() => {
                examine_rule(rule, sample, removed, *fix)
            }
            (_, cure) => cure,
        };
    }
    cure
}

/// The cure for a table that stopped because `keepOne` would remove rows with a null key.
pub(super) fn keep_null_keys(policy: &Policy, sample: &Sample) -> Option<Cure> {
    policy.spec.clean.iter().find_map(|rule| match rule {
        CleanRule::KeepOne(rule) => null_keys(rule, sample, &key_positions(rule, sample)?, None, &mut Vec::new()),
        CleanRule::DropDuplicates(_) => None,
    })
}

fn key_positions(rule: &KeepOne, sample: &Sample) -> Option<Vec<usize>> {
    rule.key.iter().map(|name| sample.position(name)).collect()
}

fn is_named_as_key(column: &SourceColumn) -> bool {
    words(&column.name).iter().any(|word| is_among(KEY_WORDS, word))
}

/// Adds the columns `more` to the rule's key, which has the columns `key`.
fn longer_key(rule: &KeepOne, sample: &Sample, key: &[usize], more: &[usize]) -> Fix {
    let columns = sample.columns();
    let rows = Rows::of(sample);
    let with: Vec<String> = more.iter().map(|at| columns[*at].name.clone()).collect();
    let added = with.join(", ");
    let longer = rows.distinct(&[key, more].concat());
    let finding = format!(
        "{} sampled rows have {} values of the key {}, and {longer} with {added}",
        rows.0.len(),
        rows.distinct(key),
        rule.key.join(", ")
    );
    let mut fix = Fix::new(PolicyEdit::ExtendKey { key: rule.key.clone(), with }, finding);
    if !sample.has_all_rows() || longer < rows.different() || !sample.plan.masking.is_empty() {
        fix = fix.unless("keepOne still removes rows that share the longer key, even if they differ in other columns");
        fix.least_effect = Some(ProposalEffect::Loses);
    }
    fix.unless(format!("the key holds for all tables of the policy, so each needs {added}"))
}

/// `keepOne` treats nulls in a key as equal, although such rows are rarely versions of one row. If they are all that it removes,
/// returns a cure that keeps them. If it removes others too, adds to the `doubts`.
fn null_keys(
    rule: &KeepOne,
    sample: &Sample,
    key: &[usize],
    removed: Option<u64>,
    doubts: &mut Vec<String>,
) -> Option<Cure> {
    let columns = sample.columns();
    let is_masked = |at: &usize| sample.plan.masking.hides(&columns[*at].name);
    let has_null_key = |row: &&TrialRow| {
        let is_null = |at: &usize| row.before[*at].is_none();
        // All values of a masked column look equal in a sample.
        key.iter().any(is_null) && key.iter().filter(|at| is_masked(at)).all(is_null)
    };
    let rows = Rows::of(sample);
    let nulls = Rows(rows.0.iter().copied().filter(has_null_key).collect());
    let repeated = nulls.0.len() - nulls.distinct(key);
    let different = nulls.different();
    if different == nulls.distinct(key) {
        return None;
    }
    let key_name = rule.key.join(", ");
    let sampled = if sample.has_all_rows() { "" } else { "sampled " };
    let are_all = if key.iter().any(is_masked) {
        Some(repeated as u64) == removed
    } else {
        repeated == rows.0.len() - rows.distinct(key)
    };
    if !are_all {
        doubts.push(format!(
            "{} {sampled}rows have null in the key {key_name} and count as duplicates of each other, although they differ. To keep them, dismiss this and add a column to the key",
            nulls.0.len()
        ));
        return None;
    }
    let cause = format!(
        "all {sampled}rows that keepOne would remove have null in the key {key_name}, and it treats nulls as equal"
    );
    // A policy cannot have a column both in the key and in `orderBy`.
    let is_ordered = |at: usize| rule.order_by.iter().any(|term| same_name(&term.column, &columns[at].name));
    let mut candidates: Vec<usize> = (0..columns.len()).filter(|at| !key.contains(at) && !is_ordered(*at)).collect();
    candidates.sort_by_key(|at| !is_named_as_key(&columns[*at]));
    let Some(more) = nulls.completion(key, &candidates, different) else {
        let next = "to keep these rows, add the columns in which they differ to the key, and take those out of orderBy"
            .to_owned();
        return Some(Cure::Ask { cause, next });
    };
    let added = more.iter().map(|at| columns[*at].name.as_str()).join(", ");
    let mut fix = longer_key(rule, sample, key, &more);
    let offer = format!(
        "{cause}. The longer key keeps them, but also keeps rows that share the key {key_name} and differ in {added}"
    );
    fix.doubts.insert(0, offer);
    Some(fix.into())
}

fn examine_rule(rule: &KeepOne, sample: &Sample, removed: RemovedRows, mut tolerate: Fix) -> Cure {
    let percent = removed.percent;
    let columns = sample.columns();
    let names = |some: &[usize]| some.iter().map(|at| columns[*at].name.clone()).collect::<Vec<_>>();
    let Some(key) = key_positions(rule, sample) else { return tolerate.into() };
    if let Some(cure) = null_keys(rule, sample, &key, Some(removed.count), &mut tolerate.doubts) {
        return cure;
    }
    let key_name = rule.key.join(", ");
    let ask = |why: &str| Cure::Ask {
        cause: format!("keepOne would remove {}, and its key {key_name} may be too short: {why}", tolerate.finding),
        next: "add the missing column to the key. If the rows are versions of one row, raise removedRowsPercent"
            .to_owned(),
    };
    let rows = Rows::of(sample);
    let keys = rows.distinct(&key);
    if keys == rows.0.len() || key.iter().any(|at| sample.plan.masking.hides(&columns[*at].name)) {
        return if percent <= FEW_PERCENT {
            tolerate.into()
        } else {
            ask("the sample does not show how these rows differ")
        };
    }

    let different = rows.different();
    let differing: Vec<usize> =
        (0..columns.len()).filter(|at| rows.distinct(&[&key[..], &[*at]].concat()) > keys).collect();
    let ordered: Vec<usize> =
        key.iter().copied().chain(rule.order_by.iter().filter_map(|term| sample.position(&term.column))).collect();
    // If the order tells the rows of a key apart, they may be the versions that the rule is meant to remove.
    let may_be_versions = rows.distinct(&ordered) == different;
    let base = if may_be_versions { &key } else { &ordered };
    let mut candidates: Vec<usize> = differing.iter().copied().filter(|at| !ordered.contains(at)).collect();
    // A part of a key repeats under other keys, and an amount or a comment hardly does.
    candidates.sort_by_cached_key(|at| rows.distinct(&[*at]));
    let named: Vec<usize> = candidates.iter().copied().filter(|at| is_named_as_key(&columns[*at])).collect();
    // A few true duplicates must not hide the column.
    let nearly_all = different - (different - keys) / 10;
    let mut more = rows.completion(base, &named, different).or_else(|| rows.completion(base, &named, nearly_all));
    if more.is_none() && !may_be_versions {
        more = rows.completion(base, &candidates, nearly_all);
    }
    if let Some(more) = more {
        let meaning = format!(
            "the key {key_name} would remove {}. Rows that differ in {} are taken for different rows; if they are versions of one, dismiss this and raise the tolerance",
            tolerate.finding,
            names(&more).join(", ")
        );
        let mut fix = longer_key(rule, sample, &key, &more);
        fix.doubts.insert(0, meaning);
        return fix.into();
    }
    let how = if differing.is_empty() {
        "sampled rows with the same key are equal in all unmasked columns".to_owned()
    } else {
        format!("rows with the same key differ in {}", some_of(&names(&differing)))
    };
    if !candidates.is_empty() && percent > FEW_PERCENT || !differing.is_empty() && percent >= MOST_PERCENT {
        return ask(&how);
    }
    let mut seen = BTreeSet::new();
    let repeated = rows.0.iter().copied().filter(|row| !seen.insert(key_of(row, &key)));
    if let Some(loss) = &mut tolerate.loss {
        loss.which = format!("all but one of each {key_name}, which repeats in {}; {how}", places(sample, repeated));
    }
    tolerate.into()
}
