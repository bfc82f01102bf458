//! Judges evidence: the counts, the two equations, the rules' own checks. The verdict is the first difference.
//!
//! *Rows*: source as read = kept + removed by each rule, over the source's columns.
//! *Values*: transformed kept rows = rows read back, over the target's columns; and where a column's conversion loses
//! nothing, source = read back directly.

mod only_nulls;
pub mod testimony;

use skein_model::data_plane::TableReading;
use skein_model::defects::{self, Defect};
use skein_model::evidence::{
    BatchEvidence, ColumnEvidence, Difference, DifferenceKind, Removed, RuleCheck, TableEvidence,
};
use skein_model::ids::BatchId;
use skein_model::plan::{Plan, PlannedChecks, Rule, SparkRole, StageKind};
use skein_model::problem::{Code, Problem, ProblemKind, Tolerance};
use skein_model::sums::{REJECTS, RowCounts, RowSum, SourceEvidence};
use skein_model::types::NameIndex;
use skein_model::witness;

/// The first difference in a batch's evidence, if there is one.
#[must_use]
pub fn batch(plan: &Plan, id: BatchId, evidence: &BatchEvidence) -> Option<Difference> {
    let checks = &plan.checks;
    let stage = plan.stage(id.stage).map(|stage| stage.kind);
    let at = |difference: Difference| Difference { batch: Some(id), ..difference };
    if let Some(rule) = evidence.rules.iter().find(|rule| !rule.holds) {
        return Some(at(broken(rule)));
    }
    if stage != Some(StageKind::Write) {
        return None;
    }
    if let (true, Some(rows)) = (checks.batch_count, evidence.footer_rows)
        && rows != evidence.source.rows
    {
        return Some(at(count(
            "rows that the source's footers promise, against rows read",
            rows,
            evidence.source.rows,
        )));
    }
    // Its sums are compared when all batches are done.
    if plan.kind().is_read_only() {
        return None;
    }
    if plan.defers_read_back(id) {
        let unread = Sums { found: &evidence.expected, lossless: None, ..Sums::of_batch(evidence) };
        return sums(checks.batch_count, checks.batch_checksum && evidence.summed, &unread).map(at);
    }
    sums(checks.batch_count, checks.batch_checksum && evidence.summed, &Sums::of_batch(evidence))
        .or_else(|| evidence.first_difference.clone())
        .or_else(|| columns(checks, &evidence.columns))
        .map(|difference| {
            // The engine's second reading knows the column.
            let column = difference.column.clone();
            let known = evidence.first_difference.as_ref().and_then(|first| first.column.clone());
            at(Difference { column: column.or(known), ..difference })
        })
}

/// The first difference in the joined evidence of a packed unit. No policy turns this off: its rows have left their batches.
#[must_use]
pub fn packed_unit(plan: &Plan, evidence: &BatchEvidence) -> Option<Difference> {
    sums(true, evidence.summed, &Sums::of_batch(evidence)).or_else(|| columns(&plan.checks, &evidence.columns))
}

/// Most batches for which a table's evidence says why they were copied and not adopted.
const NAMED_UNADOPTED: usize = 10;

/// Adds all batches up and joins what reading the staged table found.
#[must_use]
pub fn table(location: &str, batches: &[BatchEvidence], reading: TableReading) -> TableEvidence {
    let mut evidence = TableEvidence {
        metadata_location: location.to_owned(),
        metadata_hash: reading.metadata_hash,
        files: reading.files,
        manifest_rows: reading.manifest_rows,
        summary_rows: reading.summary_rows,
        files_compared: reading.files_compared,
        file_differences: reading.file_differences,
        partition_read: reading.partition_read,
        ..TableEvidence::default()
    };
    for batch in batches {
        evidence.source.merge(&batch.source);
        evidence.kept.merge(&batch.kept);
        evidence.expected.merge(&batch.expected);
        evidence.found.merge(&batch.found);
        merge_removed(&mut evidence.removed, &batch.removed);
        merge_columns(&mut evidence.columns, &batch.columns);
        merge_sources(&mut evidence.sources, &batch.sources);
        evidence.skipped.add_all(&batch.skipped);
        if let Some(spark) = &batch.spark {
            evidence.spark.get_or_insert_default().merge(spark);
        }
    }
    let checks = batches.iter().flat_map(|batch| &batch.rules);
    let unadopted =
        checks.filter(|check| check.rule == skein_model::inspection::ADOPTION_RULE && !check.found.is_empty());
    evidence.checks.extend(unadopted.take(NAMED_UNADOPTED).cloned());
    evidence.checks.extend(changed_keys(batches));
    evidence
}

/// The failed check of a rule that has removed rows in some batch, and compares values that reading has changed in any batch.
#[must_use]
pub fn changed_keys<'a>(batches: impl IntoIterator<Item = &'a BatchEvidence>) -> Option<RuleCheck> {
    let mut keys = Vec::new();
    let mut removed = Vec::new();
    for batch in batches {
        batch.changed_keys.iter().for_each(|key| key.add_to(&mut keys));
        merge_removed(&mut removed, &batch.removed);
    }
    let has_removed = |rule: &str| removed.iter().any(|one| one.rule == rule && one.rows.rows > 0);
    keys.iter().find_map(|key| key.failed_check(has_removed(&key.rule)))
}

/// The first difference in a table's evidence, if there is one.
#[must_use]
pub fn whole(plan: &Plan, evidence: &TableEvidence) -> Option<Difference> {
    let checks = &plan.checks;
    let totals = totals(evidence);
    if let Some(sentence) = evidence.file_differences.first() {
        return Some(difference("staged files against the ledger's record", "equal", sentence));
    }
    if checks.final_count {
        for (what, found) in [
            ("rows kept, against the manifests' record counts", evidence.manifest_rows),
            ("rows kept, against the snapshot's total", evidence.summary_rows),
        ] {
            if found != evidence.written_rows() {
                return Some(count(what, evidence.written_rows(), found));
            }
        }
        if let Some(promised) = plan.source_rows()
            && promised != evidence.source.rows
        {
            return Some(count("rows by the source's footers, against rows read", promised, evidence.source.rows));
        }
    }
    sums(checks.final_count, checks.final_checksum, &Sums::of_table(evidence))
        .or_else(|| columns(checks, &evidence.columns))
        .or_else(|| shares(plan, evidence))
        .or_else(|| rejects(plan, evidence, &totals))
        .or_else(|| emptied(plan, evidence))
        .or_else(|| evidence.partition_read.iter().chain(&evidence.checks).find(|check| !check.holds).map(broken))
        .or_else(|| tolerances(checks, &totals))
        .or_else(|| evidence.witness.as_ref().and_then(witness::first_difference))
}

/// The problem that people get for a difference.
#[must_use]
pub fn problem(difference: &Difference, plan: &Plan) -> Problem {
    let unharmed = if plan.base().is_some() { "the published table is as before" } else { "nothing is visible" };
    let is_sparks = difference.batch.is_some() && plan.strategy.spark_role() == Some(SparkRole::Writes);
    let (code, next) = match &difference.kind {
        DifferenceKind::NothingKept => {
            let next = "correct the filter in the policy; if no row is wanted, say so there with \
                        validate.tolerances.filteredRowsPercent: 100";
            (Code::ToleranceExceeded, next.to_owned())
        }
        DifferenceKind::OnlyNulls { separator } => {
            (Code::ToleranceExceeded, only_nulls::next(difference, separator.as_deref(), plan))
        }
        DifferenceKind::Exceeded { .. } => {
            let next = "look at the report; correct the rules or the tolerance in the policy, then retry";
            (Code::ToleranceExceeded, next.to_owned())
        }
        _ if is_sparks => {
            let next = format!(
                "Spark wrote other rows than Skein makes of the source; {unharmed}. Read the plan's notes on Spark and \
                 `skein docs spark`, then retry, or take the table out of spec.spark"
            );
            (Code::Difference, next)
        }
        DifferenceKind::Check => {
            let next = "look at the report; correct the data, the rules or the check, then retry";
            (Code::CheckFailed, next.to_owned())
        }
        DifferenceKind::Witness => {
            let next = format!(
                "{unharmed} and the source is untouched; the report has the query and all columns. Look at what may be read \
                 differently (time zone, separators, escapes, calendar) in the connection or the table's description, then retry"
            );
            (Code::Difference, next)
        }
        DifferenceKind::Unequal => {
            (Code::Difference, format!("{unharmed} and the source is untouched; look at the report, then retry"))
        }
    };
    let problem = Problem::new(code, "validation", difference.to_string(), next).of(&plan.source.dataset);
    match (difference.kind.clone(), difference.column.clone()) {
        (DifferenceKind::Exceeded { tolerance, percent, count }, column) => {
            problem.with_kind(ProblemKind::ToleranceExceeded { tolerance, column, percent, count })
        }
        (DifferenceKind::OnlyNulls { separator }, Some(column)) => {
            problem.with_kind(ProblemKind::OnlyNulls { column, has_other_separator: separator.is_some() })
        }
        _ => problem,
    }
}

struct Sums<'a> {
    source: &'a RowSum,
    removed: &'a [Removed],
    kept: &'a RowSum,
    expected: &'a RowSum,
    found: &'a RowSum,
    lossless: Option<(&'a RowSum, &'a RowSum)>,
}

impl<'a> Sums<'a> {
    fn of_batch(evidence: &'a BatchEvidence) -> Self {
        Self {
            source: &evidence.source,
            removed: &evidence.removed,
            kept: &evidence.kept,
            expected: &evidence.expected,
            found: &evidence.found,
            lossless: Some((&evidence.lossless_source, &evidence.lossless_target)),
        }
    }

    fn of_table(evidence: &'a TableEvidence) -> Self {
        Self {
            source: &evidence.source,
            removed: &evidence.removed,
            kept: &evidence.kept,
            expected: &evidence.expected,
            found: &evidence.found,
            lossless: None,
        }
    }
}

fn sums(counted: bool, summed: bool, sums: &Sums<'_>) -> Option<Difference> {
    let mut accounted = *sums.kept;
    for removed in sums.removed {
        accounted.merge(&removed.rows);
    }
    if counted {
        for (what, must, is) in [
            ("rows read, against rows kept and removed", sums.source.rows, accounted.rows),
            ("rows kept, against rows transformed", sums.kept.rows, sums.expected.rows),
            ("rows transformed, against rows read back", sums.expected.rows, sums.found.rows),
        ] {
            if must != is {
                return Some(count(what, must, is));
            }
        }
    }
    if summed && !defects::is(Defect::CountsOnly) {
        let lossless = sums
            .lossless
            .map(|(source, target)| ("checksum of unchanged columns, source against read-back", source, target));
        let equations = [
            Some(("checksum of rows read, against rows kept and removed", sums.source, &accounted)),
            lossless,
            Some(("checksum of transformed rows, against rows read back", sums.expected, sums.found)),
        ];
        for (what, must, is) in equations.into_iter().flatten() {
            if must != is {
                return Some(difference(what, &must.sum.to_string(), &is.sum.to_string()));
            }
        }
    }
    None
}

fn columns(checks: &PlannedChecks, columns: &[ColumnEvidence]) -> Option<Difference> {
    for column in columns {
        let column = column.with_forms();
        let pairs = [
            (checks.nulls, "nulls", Some(column.nulls_expected.to_string()), Some(column.nulls_found.to_string())),
            (checks.min_max, "least value", column.min_expected.clone(), column.min_found.clone()),
            (checks.min_max, "greatest value", column.max_expected.clone(), column.max_found.clone()),
        ];
        for (asked, what, expected, found) in pairs {
            let asked = asked && !(what == "nulls" && defects::is(Defect::LostNullCounts));
            if asked && expected != found {
                let text = |value: Option<String>| value.unwrap_or_else(|| "none".to_owned());
                let mut differs = difference(what, &text(expected), &text(found));
                differs.column = Some(column.column);
                return Some(differs);
            }
        }
    }
    None
}

/// The tables of a merge add up to the union, and each was read whole.
fn shares(plan: &Plan, evidence: &TableEvidence) -> Option<Difference> {
    let rows_of = |table| plan.rows_of(table, evidence.source, evidence.kept, &evidence.sources);
    for table in &plan.merged {
        let (own, _) = rows_of(table);
        if let Some(promised) = table.files.rows().filter(|rows| *rows != own.rows) {
            return Some(count(
                &format!("rows of {} by its footers, against rows read", table.dataset),
                promised,
                own.rows,
            ));
        }
    }
    let (read, kept): (Vec<_>, Vec<_>) = plan.sources().iter().map(rows_of).unzip();
    let shown = |sum: &RowSum| format!("{} rows with sum {}", sum.rows, sum.sum);
    let pairs =
        [("read", evidence.source, read.into_iter().sum::<RowSum>()), ("kept", evidence.kept, kept.into_iter().sum())];
    let (what, all, parts) = pairs.into_iter().find(|(_, all, parts)| all != parts)?;
    Some(difference(&format!("rows {what}, against those of each merged table"), &shown(&all), &shown(&parts)))
}

/// The table of rejects has every rejected row, and they are few enough.
fn rejects(plan: &Plan, evidence: &TableEvidence, totals: &RowCounts) -> Option<Difference> {
    let most = plan.rejects.as_ref()?.max_percent;
    let rejected =
        evidence.removed.iter().filter(|removed| removed.rule == REJECTS).map(|removed| removed.rows.rows).sum();
    let found = evidence.rejects.as_ref().map_or(0, |table| table.rows);
    if found != rejected {
        return Some(count("rows rejected, against the rows in the table of rejects", rejected, found));
    }
    exceeded(Tolerance::Rejected, most, totals.rejected, totals.read)
}

fn exceeded(tolerance: Tolerance, most: f64, count: u64, all: u64) -> Option<Difference> {
    let share = count as f64 * 100.0 / all.max(1) as f64;
    let (unit, which) = match tolerance {
        Tolerance::Removed => ("rows", "that cleaning removes"),
        Tolerance::Filtered => ("rows", "that the filter removes"),
        Tolerance::Rejected => ("rows", "that break a rule"),
        Tolerance::InvalidUtf8 => ("strings", "with bytes that are no characters"),
    };
    (share > most).then(|| {
        let percent = format!("{share:.3}");
        let compared = format!("tolerance: percent of {unit} {which}");
        let worded = difference(&compared, &format!("at most {most} %"), &format!("{percent} % ({count} {unit})"));
        Difference { kind: DifferenceKind::Exceeded { tolerance, percent, count }, ..worded }
    })
}

/// A filter that keeps no row of a table that has some is a slip, unless the policy says that all rows may go. A round
/// reads a part of the table, of which the filter may well keep nothing.
fn emptied(plan: &Plan, evidence: &TableEvidence) -> Option<Difference> {
    if plan.kind().is_round() {
        return None;
    }
    let filter = plan.rules.iter().find_map(|planned| match &planned.rule {
        Rule::Filter { sql } => Some((&planned.id, sql)),
        _ => None,
    });
    let (id, sql) = filter?;
    let read = evidence.source.rows;
    let removed: u64 = evidence.removed.iter().filter(|removed| removed.rule == *id).map(|one| one.rows.rows).sum();
    let wanted = plan.checks.filtered_rows_percent.is_some_and(|most| most >= 100.0);
    if read == 0 || removed < read || wanted {
        return None;
    }
    let expected = format!("at least one of {read} rows read for which {sql}");
    Some(Difference {
        kind: DifferenceKind::NothingKept,
        ..difference("rows that the filter keeps", &expected, "none")
    })
}

fn tolerances(checks: &PlannedChecks, totals: &RowCounts) -> Option<Difference> {
    for (tolerance, most, removed) in [
        (Tolerance::Filtered, checks.filtered_rows_percent, totals.filtered),
        (Tolerance::Removed, checks.removed_rows_percent, totals.cleaned),
    ] {
        if let Some(difference) = most.and_then(|most| exceeded(tolerance, most, removed, totals.read)) {
            return Some(difference);
        }
    }
    None
}

fn totals(evidence: &TableEvidence) -> RowCounts {
    evidence.totals.clone().unwrap_or_else(|| RowCounts::of(evidence.source.rows, &evidence.removed, &evidence.columns))
}

/// The first column that has lost all of its values, or has more invalid strings than the policy tolerates.
#[must_use]
pub fn beyond_tolerance(plan: &Plan, evidence: &TableEvidence, allows_empty_columns: bool) -> Option<Difference> {
    if !allows_empty_columns && let Some(difference) = only_nulls::difference(plan, evidence) {
        return Some(difference);
    }
    let most = plan.checks.invalid_utf8_percent?;
    totals(evidence).invalid_strings.iter().find_map(|(column, &(replaced, values))| {
        let found = exceeded(Tolerance::InvalidUtf8, most, replaced, values)?;
        Some(Difference { column: Some(column.clone()), ..found })
    })
}

pub(crate) fn merge_sources(all: &mut Vec<SourceEvidence>, batch: &[SourceEvidence]) {
    for share in batch {
        let table = SourceEvidence::of(all, &share.dataset);
        table.read.merge(&share.read);
        table.kept.merge(&share.kept);
    }
}

pub(crate) fn merge_removed(all: &mut Vec<Removed>, batch: &[Removed]) {
    for removed in batch {
        match all.iter_mut().find(|one| one.rule == removed.rule) {
            Some(one) => one.rows.merge(&removed.rows),
            None => all.push(removed.clone()),
        }
    }
}

/// Adds counts up. Least and greatest values are texts here and have no common order: they are compared batch by
/// batch, and the table's are left out.
pub(crate) fn merge_columns(all: &mut Vec<ColumnEvidence>, batch: &[ColumnEvidence]) {
    let known = NameIndex::of(all.iter().map(|one| &one.column));
    for column in batch {
        match known.position(&column.column).map(|position| &mut all[position]) {
            Some(one) => {
                one.nulls_expected += column.nulls_expected;
                one.nulls_found += column.nulls_found;
                one.reading.merge(&column.reading);
            }
            None => all.push(ColumnEvidence {
                min_expected: None,
                min_found: None,
                max_expected: None,
                max_found: None,
                ..column.clone()
            }),
        }
    }
}

fn broken(rule: &RuleCheck) -> Difference {
    let compared = format!("check {}: {}", rule.rule, rule.checked);
    Difference { kind: DifferenceKind::Check, ..difference(&compared, "it holds", &rule.found) }
}

fn count(what: &str, expected: u64, found: u64) -> Difference {
    difference(what, &expected.to_string(), &found.to_string())
}

fn difference(compared: &str, expected: &str, found: &str) -> Difference {
    Difference {
        batch: None,
        column: None,
        compared: compared.to_owned(),
        expected: expected.to_owned(),
        found: found.to_owned(),
        kind: DifferenceKind::Unequal,
    }
}
