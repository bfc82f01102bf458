//! Wishes in plain words: set phrases are understood by rules, and everything else needs a model.

mod phrases;

use std::sync::Arc;

use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::SourceColumn;
use skein_policy::{EditScope, PolicyChange, PolicyEdit};

use crate::mend::{infer_format, sentence};
use crate::model::{self, Question};
use crate::values::find;
use crate::verify::{self, Focus, Sample, Setback};
use crate::{Advice, Endpoint, Model, PolicyText, Workbench};

/// The tables that a wish is about.
#[derive(Debug, Clone)]
pub struct Tables {
    /// Those that it is tried on.
    pub tried: Vec<TableName>,
    /// How many the policy selects.
    pub selected: usize,
    /// Whether the person has named the one that it is for.
    pub is_named: bool,
}

/// The answer to a wish. It has no change unless one has passed the verifier.
pub async fn fulfil(
    bench: &dyn Workbench,
    model: Option<(&Model, &dyn Endpoint)>,
    policy: &PolicyText,
    tables: &Tables,
    wish: &str,
) -> Advice {
    let mut advice = answer(bench, model, policy, tables, wish).await.unwrap_or_else(|problem| {
        let mut advice = Advice::default();
        advice.body.findings.push(sentence(&problem.brief()));
        advice.body.next = Some(sentence(&problem.next));
        advice
    });
    if advice.effect.is_none() {
        (advice.summary, advice.tables) = (format!("no change for: {wish}"), tables.tried.clone());
    }
    advice.body.wish = Some(wish.to_owned());
    advice
}

async fn answer(
    bench: &dyn Workbench,
    model: Option<(&Model, &dyn Endpoint)>,
    policy: &PolicyText,
    tables: &Tables,
    wish: &str,
) -> Result<Advice, Problem> {
    let (mut samples, mut unreadable) = (Vec::<Sample>::new(), None);
    for table in &tables.tried {
        match verify::raw_sample(bench, &policy.policy, &Focus::on(table, false)).await {
            Ok(sample) => samples.push(sample),
            Err(setback) => unreadable = Some(setback.into_problem()),
        }
    }
    if let Some(problem) = unreadable.filter(|_| samples.is_empty()) {
        return Err(problem);
    }
    let mut columns: Vec<SourceColumn> = Vec::new();
    for column in samples.iter().flat_map(|sample| sample.columns()) {
        columns.extend(find(&columns, &column.name).is_none().then(|| column.clone()));
    }
    let readable =
        Tables { tried: samples.iter().map(|sample| sample.plan.source.dataset.clone()).collect(), ..tables.clone() };
    let are_alike =
        samples.len() == tables.selected && samples.iter().all(|sample| sample.columns().len() == columns.len());
    let scope = match tables.is_named {
        true => EditScope::Tables(tables.tried.clone()),
        false if are_alike => EditScope::All,
        false => EditScope::Where,
    };
    let verified = async |edits: Vec<PolicyEdit>| {
        known_columns(&edits, &columns, policy)?;
        verified(bench, policy, &readable, PolicyChange { edits, scope: scope.clone() }).await
    };
    let rules = &policy.policy.spec.schema_of(&readable.tried[0]);
    let problem = match phrases::read(wish, &columns, rules) {
        Ok(mut understood) => {
            for edit in &mut understood.edits {
                let doubts = infer_format(bench, &policy.policy, &samples, edit).await;
                understood.doubts.extend(doubts.map_err(|failure| failure.problem)?);
            }
            match verified(understood.edits).await {
                Ok(mut advice) => {
                    advice.body.doubts.extend(understood.doubts);
                    return Ok(advice);
                }
                Err(setback) => setback.into_problem(),
            }
        }
        Err(why) => {
            let next = "use the phrases that `skein docs agent` lists, or have an administrator configure a model";
            Problem::new(Code::RequestInvalid, "the wish", why, next)
        }
    };
    let question =
        Question { task: wish.to_owned(), policy: &policy.policy, columns: columns.clone(), sample: samples.first() };
    Ok(model::consult(model.ok_or(problem)?, &question, verified).await)
}

/// Refuses an edit about a column that no table has. `ifMissing: skip` would hide that.
fn known_columns(edits: &[PolicyEdit], columns: &[SourceColumn], policy: &PolicyText) -> Result<(), Problem> {
    let computed = edits.iter().filter_map(|edit| {
        if let PolicyEdit::Compute { column, .. } | PolicyEdit::Rename { to: column, .. } = edit {
            Some(column)
        } else {
            None
        }
    });
    let rules = &policy.policy.spec.schema;
    let made: Vec<&String> = computed
        .chain(rules.compute.iter().map(|rule| &rule.name))
        .chain(rules.rename.iter().map(|rule| &rule.to))
        .chain(rules.add.iter().map(|rule| &rule.name))
        .collect();
    for edit in edits {
        let may_be_made =
            !matches!(edit, PolicyEdit::Compute { .. } | PolicyEdit::Filter { .. } | PolicyEdit::KeepOne { .. });
        let is_known = |name: &String| {
            let column = name.split('.').next().unwrap_or(name);
            find(columns, name).or(find(columns, column)).is_some()
                || may_be_made && made.iter().any(|one| crate::values::same_name(one, name))
        };
        if let Some(name) = model::read_columns(edit).into_iter().find(|name| !is_known(name)) {
            return Err(Problem::new(
                Code::ColumnMissing,
                edit.to_string(),
                format!("the source has no column {name}"),
                "name one of its columns",
            ));
        }
    }
    Ok(())
}

async fn verified(
    bench: &dyn Workbench,
    policy: &PolicyText,
    tables: &Tables,
    change: PolicyChange,
) -> Result<Advice, Setback> {
    let changed = verify::lint(policy, &change)?;
    let (after, mut samples) = (Arc::new(changed.policy.clone()), Vec::new());
    let mut stuck_anyway = None;
    for focus in tables.tried.iter().map(|table| Focus::on(table, false)) {
        match verify::check(bench, after.clone(), &focus).await {
            Ok(sample) => samples.push(sample),
            // A table that has this very problem now says nothing about the change. An example is never waived.
            Err(Setback::Obstacle(obstacle))
                if !matches!(
                    obstacle.problem.kind(),
                    Some(ProblemKind::ExampleFails { .. } | ProblemKind::ExampleLacksColumn { .. })
                ) && verify::check(bench, policy.policy.clone(), &focus)
                    .await
                    .is_err_and(|now| now.into_problem() == obstacle.problem) =>
            {
                stuck_anyway = Some(Setback::Obstacle(obstacle));
            }
            Err(setback) => return Err(setback),
        }
    }
    if let Some(setback) = stuck_anyway.filter(|_| samples.is_empty()) {
        return Err(setback);
    }
    let is_general = |edit: &PolicyEdit| {
        !matches!(
            edit,
            PolicyEdit::Compute { .. }
                | PolicyEdit::Cast { .. }
                | PolicyEdit::Rename { .. }
                | PolicyEdit::Drop { .. }
                | PolicyEdit::Mask { .. }
        )
    };
    let reaches_others = !tables.is_named || change.edits.iter().any(is_general);
    let mut advice = verify::passed(&policy.policy, change, &changed, &samples, &[])?;
    if reaches_others && tables.selected > samples.len() {
        advice.body.unverified.insert(
            0,
            format!("The policy's other tables, for which it holds too: {}.", tables.selected - samples.len()),
        );
    }
    Ok(advice)
}

/// Verifies an earlier change again, on a policy that may have changed since.
///
/// # Errors
/// Why it does not pass.
pub async fn verify_wish(
    bench: &dyn Workbench,
    policy: &PolicyText,
    tables: &Tables,
    change: PolicyChange,
) -> Result<Advice, Problem> {
    verified(bench, policy, tables, change).await.map_err(Setback::into_problem)
}
