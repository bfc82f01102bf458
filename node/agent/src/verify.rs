//! The verifier: a change must lint, stay within its bounds, plan, meet the policy's examples and run on a sample.

use std::collections::BTreeMap;
use std::sync::Arc;

use itertools::Itertools;
use skein_expr::{Expression, Kind};
use skein_ledger::proposals::ProposalEffect;
use skein_model::data_plane::{Class, Failure};
use skein_model::ids::TableName;
use skein_model::plan::trial::{RowFate, Scan, Trial, TrialResult, TrialRow};
use skein_model::plan::{Origin, Plan, Planned};
use skein_model::problem::{Code, Problem};
use skein_model::shown::number;
use skein_model::source::SourceColumn;
use skein_planner::trial;
use skein_policy::{
    ChangedPolicy, IfMissing, Partitioning, PartitioningMode, Policy, PolicyChange, PolicyEdit, PolicyError,
    SchemaRules, merge,
};

use crate::values::same_name;
use crate::{Advice, PolicyText, Workbench, effect};

/// Most tables on which a wish is tried, or for which suggestions are made.
pub const MAX_TRIED_TABLES: usize = 8;
/// Rows that a scan reads, besides the file with the offending row.
const SCANNED_ROWS: u64 = 50_000;
/// Rows whose values rules and checks look at.
const SEEN_ROWS: usize = 400;
/// The limits of a sample that compares files with each other.
const WIDE_FILES: usize = 32;
const WIDE_ROWS: usize = 4_000;
const WIDE_CELLS: usize = 100_000;

/// Why a change does not pass.
#[derive(Debug)]
pub(crate) enum Setback {
    /// The table cannot be read now, so nothing is known.
    Away(Failure),
    Obstacle(Box<Obstacle>),
}

/// A problem, with as much of the table as was seen.
#[derive(Debug)]
pub(crate) struct Obstacle {
    pub(crate) problem: Problem,
    pub(crate) columns: Vec<SourceColumn>,
    pub(crate) sample: Option<Sample>,
}

impl From<Problem> for Setback {
    fn from(problem: Problem) -> Self {
        Self::Obstacle(Box::new(Obstacle { problem, columns: Vec::new(), sample: None }))
    }
}

impl From<Failure> for Setback {
    fn from(failure: Failure) -> Self {
        if failure.class == Class::Permanent { failure.problem.into() } else { Self::Away(failure) }
    }
}

impl Setback {
    pub(crate) fn into_problem(self) -> Problem {
        match self {
            Self::Away(failure) => failure.problem,
            Self::Obstacle(obstacle) => obstacle.problem,
        }
    }
}

/// A plan and what it makes of sample rows.
#[derive(Debug, Clone)]
pub(crate) struct Sample {
    pub(crate) plan: Arc<Plan>,
    pub(crate) result: TrialResult,
}

impl Sample {
    /// The columns of the source.
    pub(crate) fn columns(&self) -> &[SourceColumn] {
        &self.plan.source.columns
    }

    /// The position of a source column in a row.
    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        self.columns().iter().position(|column| same_name(&column.name, name))
    }

    /// Whether the sample is the whole table.
    pub(crate) fn has_all_rows(&self) -> bool {
        self.result.is_whole && self.result.read == self.result.rows.len() as u64
    }

    /// The values of a source column that are not null. A masked one has none.
    pub(crate) fn values(&self, column: &str) -> Vec<&str> {
        let columns = &self.plan.source.columns;
        let at = columns.iter().position(|one| same_name(&one.name, column) && !self.plan.masking.hides(&one.name));
        self.result.rows.iter().filter_map(|row| row.before.get(at?)?.as_deref()).collect()
    }

    /// A path has the values of partition columns, which may be masked.
    pub(crate) fn shown_path<'a>(&self, path: &'a str) -> &'a str {
        let is_hidden = self.plan.source.columns.iter().any(|one| one.partition && self.plan.masking.hides(&one.name));
        if is_hidden { "a masked partition" } else { path }
    }

    /// The same plan on the first rows of many files. Partitions with several folders come first, and each folder's first file.
    pub(crate) async fn widened(&self, bench: &dyn Workbench) -> Result<Self, Failure> {
        if self.has_all_rows() {
            return Ok(self.clone());
        }
        let mut partitions: BTreeMap<_, BTreeMap<String, Vec<String>>> = BTreeMap::new();
        for file in &self.plan.source.files {
            partitions
                .entry(file.partition)
                .or_default()
                .entry(folder_of(&file.path).to_owned())
                .or_default()
                .push(file.path);
        }
        let mut ranked = Vec::new();
        for folders in partitions.values() {
            let files = folders.values().flat_map(|files| files.iter().take(WIDE_FILES).enumerate());
            ranked.extend(files.map(|(place, path)| (folders.len() == 1, place, path.as_str())));
        }
        ranked.sort_unstable();
        let wanted = ranked.into_iter().take(WIDE_FILES).map(|(.., path)| (path.to_owned(), 1)).collect();
        let shown = (WIDE_CELLS / self.plan.source.columns.len().max(1)).clamp(SEEN_ROWS, WIDE_ROWS);
        let scan = Scan { shown, rows: shown as u64, whole: None, wanted };
        Ok(Self { result: bench.try_plan(self.plan.clone(), Trial::Scan(scan)).await?, plan: self.plan.clone() })
    }

    /// The rows that break a rule.
    pub(crate) fn offenders(&self) -> impl Iterator<Item = &TrialRow> {
        self.result.rows.iter().filter(|row| row.reason.is_some())
    }

    /// The positions of the source columns from which a target column is made.
    pub(crate) fn inputs_of(&self, target: &str) -> Vec<usize> {
        let origin = self.plan.target.columns.iter().find(|column| column.name == target).map(|column| &column.origin);
        match origin {
            Some(Origin::Source { column }) => self.position(column).into_iter().collect(),
            Some(Origin::Computed { sql, .. }) => {
                let sql = Expression::of_plan(sql, Kind::Row).expect("the planner has parsed it");
                sql.columns().iter().filter_map(|input| self.position(&input.name)).collect()
            }
            Some(Origin::Constant { .. } | Origin::Table) | None => Vec::new(),
        }
    }

    /// The share of rows that break a rule, in percent.
    #[expect(clippy::cast_precision_loss, reason = "it is compared with limits that people write")]
    pub(crate) fn broken_percent(&self) -> f64 {
        self.result.broken as f64 * 100.0 / self.result.read.max(1) as f64
    }

    /// Each computed column that is null in rows where all its inputs have values, and whether it is so in all of these.
    fn nulled(&self) -> Vec<(&str, bool)> {
        let written: Vec<&TrialRow> = self.result.rows.iter().filter(|row| row.fate == RowFate::Written).collect();
        let columns = self.plan.target.columns.iter().enumerate().filter_map(|(at, column)| {
            let Origin::Computed { replaces, .. } = &column.origin else { return None };
            if replaces.as_ref().is_some_and(|name| self.plan.masking.hides(name)) {
                return None;
            }
            let inputs = self.inputs_of(&column.name);
            let filled = || written.iter().filter(|row| inputs.iter().all(|input| row.before[*input].is_some()));
            let nulls = filled().filter(|row| row.after[at].value.is_none()).count();
            (nulls > 0).then(|| (column.name.as_str(), nulls == filled().count()))
        });
        columns.collect()
    }
}

pub(crate) fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The table and the rows on which a change is tried.
#[derive(Debug, Clone)]
pub(crate) struct Focus {
    pub(crate) table: TableName,
    /// Whether all partitions are planned, and many rows read.
    pub(crate) is_whole: bool,
    /// Whether the table is read to its end.
    pub(crate) reads_all_rows: bool,
    /// A message that may name a file, which is then read to its end.
    pub(crate) hint: String,
    /// Rows that must be in the sample.
    pub(crate) wanted: Vec<(String, u64)>,
}

impl Focus {
    pub(crate) fn on(table: &TableName, is_whole: bool) -> Self {
        Self { table: table.clone(), is_whole, reads_all_rows: false, hint: String::new(), wanted: Vec::new() }
    }
}

/// The errors of a changed policy as one problem.
#[must_use]
pub fn policy_problem(errors: &[PolicyError]) -> Problem {
    let all = errors.iter().take(3).map(|error| format!("{}: {}", error.path, error.message)).join("; ");
    Problem::new(Code::PolicyInvalid, "the changed policy", all, "change the policy by hand")
}

/// Applies a change. No edit can reach the keys below, and this makes sure of it whatever an edit's strings hold.
pub(crate) fn lint(before: &PolicyText, change: &PolicyChange) -> Result<ChangedPolicy, Problem> {
    let changed = change.apply(&before.text).map_err(|errors| policy_problem(&errors))?;
    let fixed = |policy: &Policy| {
        let (spec, mut source) = (policy.spec.clone(), policy.spec.source.clone());
        source.read.clear();
        let validate = (spec.validate.each_batch, spec.validate.at_end, spec.validate.witness);
        let target = (spec.target.connection, spec.target.name, spec.target.if_exists);
        (
            policy.metadata.clone(),
            source,
            target,
            validate,
            (spec.approval, spec.agent, spec.examples, spec.run, spec.follow, spec.cutover, spec.spark),
        )
    };
    let refused = |why| Err(Problem::new(Code::PolicyInvalid, "the change", why, "change the policy by hand"));
    if fixed(&changed.policy) != fixed(&before.policy) {
        return refused("it reaches a key that the agent may not change");
    }
    if changed.policy == *before.policy { refused("the policy says so already") } else { Ok(changed) }
}

/// Plans a table and runs the plan on examples and sample.
pub(crate) async fn check(bench: &dyn Workbench, policy: Arc<Policy>, focus: &Focus) -> Result<Sample, Setback> {
    let (columns, mut planned) = bench.plan(policy.clone(), &focus.table, focus.is_whole).await?;
    let obstacle =
        |problem, sample| Setback::Obstacle(Box::new(Obstacle { problem, columns: columns.clone(), sample }));
    if let Planned::Ready(plan) = planned {
        let mut answers = Vec::new();
        for examples in trial::trials(&policy, &plan).into_iter().filter(|trial| matches!(trial, Trial::Examples(_))) {
            answers.push((examples.clone(), Ok(bench.try_plan(Arc::new((*plan).clone()), examples).await?)));
        }
        planned = trial::conclude(&policy, plan, answers, &[]);
    }
    let plan: Arc<Plan> = match planned {
        Planned::Ready(plan) => plan.into(),
        Planned::Refused(mut refusal) => return Err(obstacle(refusal.problems.swap_remove(0), None)),
    };
    let named = plan.source.files.iter().map(|file| file.path).filter(|path| focus.hint.contains(path));
    let whole = named.max_by_key(String::len);
    let rows = match (focus.reads_all_rows, focus.is_whole) {
        (true, _) => Scan::ALL_ROWS,
        (false, true) => SCANNED_ROWS,
        (false, false) => 0,
    };
    let scan = Scan { shown: SEEN_ROWS, rows, whole, wanted: focus.wanted.clone() };
    let sample = Sample { result: bench.try_plan(plan.clone(), Trial::Scan(scan)).await?, plan };
    let is_tolerated =
        sample.plan.rejects.as_ref().is_some_and(|rejects| sample.broken_percent() <= rejects.max_percent);
    match sample.result.problem.clone().filter(|_| !is_tolerated) {
        Some(problem) => Err(obstacle(problem, Some(sample))),
        None => Ok(sample),
    }
}

/// Sample rows of a table under none of the policy's rules but its masks.
pub(crate) async fn raw_sample(bench: &dyn Workbench, policy: &Policy, focus: &Focus) -> Result<Sample, Setback> {
    let mut plain = policy.clone();
    let (spec, mut mask) = (&mut plain.spec, policy.spec.schema_of(&focus.table).mask.clone());
    mask.iter_mut().for_each(|rule| rule.if_missing = IfMissing::Skip);
    (spec.schema, spec.exceptions) = (SchemaRules { mask, ..SchemaRules::default() }, Vec::new());
    (spec.filter, spec.clean, spec.validate, spec.rejects, spec.examples) = Default::default();
    (spec.target.sort_by, spec.target.if_exists, spec.target.upsert) = Default::default();
    spec.target.partitioning = Partitioning::Mode(PartitioningMode::None);
    spec.strategy = merge::strategy_for_any_rules(spec.strategy);
    check(bench, Arc::new(plain), focus).await
}

/// The advice for a change that has passed on these samples. It still fails if it empties a table or a column.
/// `proved` are the edits that were found lossless on all rows.
pub(crate) fn passed(
    before: &Policy,
    change: PolicyChange,
    changed: &ChangedPolicy,
    samples: &[Sample],
    proved: &[PolicyEdit],
) -> Result<Advice, Problem> {
    let (mut advice, mut effects) = (Advice { summary: change.summary(), ..Advice::default() }, Vec::new());
    let body = &mut advice.body;
    body.verified
        .push("The policy lints, and its approval, connections, owner and selection are unchanged.".to_owned());
    for sample in samples {
        let (table, result) = (&sample.plan.source.dataset, &sample.result);
        let rules = &before.spec.schema_of(table);
        for edit in &change.edits {
            let columns = sample.columns();
            if proved.contains(edit) {
                effects.push(ProposalEffect::Lossless);
            } else {
                effects.push(effect::of(edit, columns, rules));
                body.findings.extend(effect::of_parsing(edit, columns).map(|change| format!("{table}: {change}.")));
            }
        }
        let is_edited = |name: &str| {
            !rules
                .compute
                .iter()
                .any(|rule| same_name(&rule.name, name) && changed.policy.spec.schema_of(table).compute.contains(rule))
        };
        for (column, is_always) in sample.nulled().into_iter().filter(|(column, _)| is_edited(column)) {
            if is_always {
                let why = format!("column {column} is null in every sampled row");
                return Err(Problem::new(Code::RuleInapplicable, "the change", why, "correct the expression"));
            }
            body.findings.push(format!("{table}: column {column} is null in some rows where the source has a value."));
            effects.extend(crate::values::find(sample.columns(), column).map(|_| ProposalEffect::Loses));
        }
        if before.spec.filter != changed.policy.spec.filter
            && !result.rows.is_empty()
            && result.rows.iter().all(|row| row.fate == RowFate::Filtered)
        {
            body.doubts.push(format!("The filter keeps none of the sampled rows of {table}."));
        }
        let rejected = if result.broken > 0 {
            format!(", of which {} are rejected", number(result.broken))
        } else {
            String::new()
        };
        let all = if result.is_whole { "all " } else { "" };
        body.verified
            .push(format!("{table} is planned, and the rules run on {all}{} rows{rejected}.", number(result.read)));
        if !result.is_whole {
            body.unverified.push(format!("The other rows of {table}."));
        }
        advice.tables.push(table.clone());
    }
    match before
        .spec
        .examples
        .iter()
        .filter(|example| advice.tables.iter().any(|table| example.is_about(table)))
        .count()
    {
        0 => body
            .unverified
            .push("The policy has no examples, so nothing shows that the values are the intended ones.".to_owned()),
        count => body.verified.push(format!("The policy's examples hold: {count} of {count}.")),
    }
    body.unverified.push(
        "Duplicates, tolerances, checks of the whole table and the witness: the migration judges them.".to_owned(),
    );
    body.doubts.extend(
        (!changed.keeps_layout)
            .then(|| "An edit reaches a YAML anchor, so the file is written anew without its comments.".to_owned()),
    );
    (body.diff, body.change, advice.effect) = (changed.diff.clone(), Some(change), effects.into_iter().max());
    Ok(advice)
}

/// Lints a change, tries it on one table, and gives the advice with the changed policy and its sample.
pub(crate) async fn try_change(
    bench: &dyn Workbench,
    policy: &PolicyText,
    change: PolicyChange,
    focus: &Focus,
) -> Result<(Advice, Policy, Sample), Setback> {
    let changed = lint(policy, &change)?;
    let sample = check(bench, Arc::new(changed.policy.clone()), focus).await?;
    let advice = passed(&policy.policy, change, &changed, std::slice::from_ref(&sample), &[])?;
    Ok((advice, changed.policy, sample))
}
