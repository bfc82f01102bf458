//! Proposals for a table that is stuck. A fix may uncover the next problem, so fixes are added until the table passes.

mod alike;
mod casts;
mod formats;
mod keys;
mod lossless;
mod names;
mod personal;
mod risks;
mod rules;
mod shared;
mod stated;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use itertools::Itertools;
use skein_ledger::proposals::ProposalEffect;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::types::DataType;
use skein_policy::{EditScope, Policy, PolicyChange, PolicyEdit, Tolerance};

use crate::model::{Question, without_values};
use crate::values::{computed, spelling};
use crate::verify::{self, Focus, Sample, Setback};
use crate::{Advice, Model, PolicyText, Workbench, effect};
pub(crate) use formats::infer_format;
use lossless::{CastProof, TriedChange};
use rules::{Cure, Evidence, Fix};

/// Most fixes that are tried for one table.
const MAX_STEPS: usize = 24;
/// Offending rows that a proposal remembers.
const OFFENDERS: usize = 3;

/// A migration that is stuck.
#[derive(Debug, Clone)]
pub struct Stuck {
    /// Its table; all of them, for a merge.
    pub tables: Vec<TableName>,
    /// Its problem.
    pub problem: Problem,
}

impl Stuck {
    fn focus(&self) -> Focus {
        Focus { hint: self.problem.why.clone(), ..Focus::on(&self.tables[0], true) }
    }

    fn change(&self, mut edits: Vec<PolicyEdit>) -> PolicyChange {
        // A rule moves to its column before other edits change it there.
        edits.sort_by_key(|edit| !matches!(edit, PolicyEdit::Repoint { .. }));
        PolicyChange { edits, scope: EditScope::Tables(self.tables.clone()) }
    }
}

/// Whether a change of the policy can help with a problem of this code.
#[must_use]
pub fn is_mendable(code: Code) -> bool {
    is_about_rules(code) || matches!(code, Code::CheckFailed | Code::ToleranceExceeded | Code::PartitionLayout)
}

/// Whether the edits that a model may make can help.
fn is_about_rules(code: Code) -> bool {
    matches!(
        code,
        Code::CastFailed | Code::ExpressionFailed | Code::ColumnMissing | Code::ColumnExists | Code::RuleInapplicable
    )
}

fn remember(focus: &mut Focus, sample: Option<&Sample>) {
    if focus.wanted.is_empty() {
        focus.wanted.extend(
            sample.into_iter().flat_map(Sample::offenders).take(OFFENDERS).map(|row| (row.file.clone(), row.row)),
        );
    }
}

fn finish(mut advice: Advice, stuck: &Stuck, focus: Focus) -> Advice {
    if !focus.wanted.is_empty() {
        advice.body.verified.push(format!("The sample has the rows of {} that broke a rule.", focus.table));
    }
    (advice.body.problem, advice.body.offenders) = (Some(stuck.problem.clone()), focus.wanted);
    advice
}

/// Adds the fixes' reasons to a verified change. Its losses come first, in the summary and among the questions, and then its
/// `differences` from the policy. Every fix of a stuck table passes here, whether a rule or a model has made it.
fn explain(advice: &mut Advice, fixes: impl IntoIterator<Item = Fix>, differences: &[String], sample: &Sample) {
    let table = &sample.plan.source.dataset;
    let mut losses = Vec::new();
    for fix in fixes {
        advice.effect = advice.effect.max(fix.least_effect);
        advice.wants_model |= matches!(fix.edit, PolicyEdit::Uncast { .. });
        advice.body.findings.insert(0, format!("{table}: {}.", fix.finding));
        advice.body.doubts.extend(fix.doubts.iter().map(|doubt| sentence(doubt)));
        losses.extend(fix.loss);
    }
    advice.body.keeps_policy = differences.is_empty();
    if !differences.is_empty() {
        let differences = differences.join("; ");
        advice.summary = format!("overrules the policy ({differences}): {}", advice.summary);
        advice.effect = advice.effect.max(Some(ProposalEffect::ChangesValues));
        advice.body.doubts.insert(0, format!("The table would differ from the policy: {differences}."));
    }
    if let Some(shared) = shared::find(sample) {
        let offer = "so they may be valid. To keep them, dismiss this and let the rule allow such values";
        advice.body.doubts.push(sentence(&format!("{}, {offer}", shared.finding)));
    }
    losses.extend(risks::rejected(sample));
    if !losses.is_empty() {
        let lost = losses.iter().map(|loss| &loss.what).join(", ");
        advice.summary = format!("{table} loses {lost}: {}", advice.summary);
        advice.effect = Some(ProposalEffect::Loses);
        let lines = losses.iter().map(|loss| format!("{table} loses {}: {}.", loss.what, loss.which));
        advice.body.doubts.splice(0..0, lines);
    }
}

/// Advice without a change. It names the `cause`, and repeats the problem's next step.
fn without_change(cause: String, problem: Problem) -> Advice {
    let mut advice = Advice { summary: cause, ..Advice::default() };
    advice.body.next = Some(sentence(&problem.next));
    advice.body.problem = Some(problem);
    advice
}

/// The cure for a cast that fails on a sample, as a sentence. `None` if the values have no notation that the agent knows.
///
/// # Errors
/// When the table cannot be read now.
pub async fn cure_of_cast(
    bench: &dyn Workbench,
    policy: Arc<Policy>,
    table: &TableName,
) -> Result<Option<String>, Failure> {
    let focus = Focus::on(table, false);
    let Some(sample) = rules::sampled(verify::check(bench, policy.clone(), &focus).await)? else { return Ok(None) };
    let Some(fix) = Evidence::new(bench, &policy, focus).notation(&sample, &BTreeMap::new()).await? else {
        return Ok(None);
    };
    let cure = match &fix.edit {
        PolicyEdit::Cast { column, data_type, format } if format.is_empty() => {
            format!("Give the cast of {column} `type: {data_type}`")
        }
        PolicyEdit::Cast { column, data_type, format } => {
            let format = spelling::time_pattern(format, &sample.values(column)).unwrap_or_else(|| format.clone());
            format!("Give the cast of {column} `type: {data_type}, format: {}`", yaml_scalar(&format))
        }
        PolicyEdit::Compute { column, .. } => {
            format!(
                "No option of a cast reads {column}: {}. Apply the policy, and the agent proposes a computed column",
                fix.finding
            )
        }
        _ => return Ok(None),
    };
    let difference =
        other_type(&policy, table, &fix.edit).map(|clause| format!(". That overrules the policy: {clause}"));
    let doubts = fix.doubts.iter().map(|doubt| format!(". Please confirm: {doubt}"));
    Ok(Some(cure + &difference.into_iter().chain(doubts).collect::<String>()))
}

/// How the type that an edit gives its column differs from the one that the policy states.
fn other_type(policy: &Policy, table: &TableName, edit: &PolicyEdit) -> Option<String> {
    let (PolicyEdit::Cast { column, data_type, .. } | PolicyEdit::Compute { column, data_type, .. }) = edit else {
        return None;
    };
    let rules = policy.spec.schema_of(table);
    let stated = stated::stated_type(&rules, column)?;
    let found = data_type.parse::<DataType>().ok()?;
    (found != *stated).then(|| stated::other_type(column, &found, stated))
}

/// A format as it can be pasted between the braces of a rule.
fn yaml_scalar(format: &str) -> String {
    let is_plain = format.chars().all(|c| c.is_ascii_alphabetic() || "/.-_".contains(c));
    if is_plain { format.to_owned() } else { format!("{format:?}") }
}

/// Mends a table by rules alone.
///
/// # Errors
/// When the table cannot be read now.
pub async fn mend(bench: &dyn Workbench, policy: &PolicyText, stuck: &Stuck) -> Result<Advice, Failure> {
    let (mut fixes, mut focus) = (BTreeMap::<String, Fix>::new(), stuck.focus());
    let (mut evidence, mut problem) = (Evidence::new(bench, &policy.policy, focus.clone()), stuck.problem.clone());
    for _ in 0..MAX_STEPS {
        let change = stuck.change(fixes.values().map(|fix| fix.edit.clone()).collect());
        let Ok(changed) = (!fixes.is_empty()).then(|| verify::lint(policy, &change)).transpose() else { break };
        let mut tried = changed.as_ref().map_or(&*policy.policy, |changed| &changed.policy).clone();
        tried.spec.validate.rows.extend(fixes.values().filter_map(|fix| fix.proof.clone()));
        let outcome = verify::check(bench, Arc::new(tried), &focus).await;
        let sample = match &outcome {
            Ok(sample) => Some(sample),
            Err(Setback::Obstacle(obstacle)) => obstacle.sample.as_ref(),
            Err(Setback::Away(_)) => None,
        };
        // Also where the rejects have room for the rows.
        if let Some(sample) = sample
            && let Some(fix) = evidence.notation(sample, &fixes).await?
        {
            remember(&mut focus, Some(sample));
            fixes.insert(fix.subject.clone(), fix);
            continue;
        }
        let cure = match (outcome, changed) {
            (Err(Setback::Away(failure)), _) => return Err(failure),
            (Ok(sample), Some(changed)) => {
                if change.edits.contains(&PolicyEdit::Subfolders {})
                    && let Some(cause) = risks::copy_in_subfolder(&sample.widened(bench).await?)
                {
                    let next = "if the folder is a copy, move it out of the table; if not, set subfolders in source.read of the policy";
                    return Ok(without_change(cause, Problem { next: next.to_owned(), ..problem }));
                }
                let mut fixes = std::mem::take(&mut fixes).into_values().collect();
                let mut tried = TriedChange { change, changed, strict_casts: Vec::new(), sample };
                if let Some(keeping) = keep_shared_rows(&evidence, policy, stuck, &focus, &mut fixes, &tried).await? {
                    tried = keeping;
                }
                match conclude(bench, policy, &focus, tried, fixes).await? {
                    Some(advice) => return Ok(finish(advice, stuck, focus)),
                    None => break,
                }
            }
            // Only the whole table shows the problem, and its counts are in the message.
            (Ok(sample), None) => evidence.fix_by_counts(&problem, &sample).await?,
            (Err(Setback::Obstacle(obstacle)), _) => {
                problem = obstacle.problem.clone();
                remember(&mut focus, obstacle.sample.as_ref());
                evidence.fix(&obstacle, &fixes).await?
            }
        };
        let fix = match cure {
            Some(Cure::Ask { cause, next }) => return Ok(without_change(cause, Problem { next, ..problem })),
            Some(Cure::Edit(fix)) if fixes.get(&fix.subject).is_none_or(|earlier| earlier.edit != fix.edit) => *fix,
            _ => break,
        };
        remember(&mut focus, fix.sample.as_ref());
        fixes.insert(fix.subject.clone(), fix);
    }
    // A problem that only a failed fix has caused is of no use to a person.
    let problem = if is_mendable(problem.code) { &stuck.problem } else { &problem };
    let cause = format!("none of its rules solves {}", problem.code);
    Ok(Advice { wants_model: is_about_rules(problem.code), ..without_change(cause, problem.clone()) })
}

/// If the rows that `rejecting` sends to the rejects share a value or a form, gives up their cast instead, and changes `fixes` so.
/// `None` if the table does not pass without that cast.
async fn keep_shared_rows(
    evidence: &Evidence<'_>,
    policy: &PolicyText,
    stuck: &Stuck,
    focus: &Focus,
    fixes: &mut Vec<Fix>,
    rejecting: &TriedChange,
) -> Result<Option<TriedChange>, Failure> {
    let is_rejecting = |fix: &Fix| matches!(fix.edit, PolicyEdit::Tolerate { of: Tolerance::Rejected, .. });
    let (Some(shared), Some(uncast)) = (shared::find(&rejecting.sample), evidence.give_up(&rejecting.sample)) else {
        return Ok(None);
    };
    if !fixes.iter().any(is_rejecting) {
        return Ok(None);
    }
    let stays = |fix: &Fix| !is_rejecting(fix) && fix.subject != shared.column;
    let staying = fixes.iter().filter(|fix| stays(fix));
    let change = stuck.change(staying.chain([&uncast]).map(|fix| fix.edit.clone()).collect());
    let Ok(changed) = verify::lint(policy, &change) else { return Ok(None) };
    let sample = match verify::check(evidence.bench, Arc::new(changed.policy.clone()), focus).await {
        Ok(sample) if sample.result.broken == 0 => sample,
        Ok(_) | Err(Setback::Obstacle(_)) => return Ok(None),
        Err(Setback::Away(failure)) => return Err(failure),
    };
    fixes.retain(stays);
    fixes.push(uncast.unless(format!("if they are invalid, dismiss this and {}", rejecting.change.summary())));
    Ok(Some(TriedChange { change, changed, strict_casts: Vec::new(), sample }))
}

/// The casts that only a proof on the rows can make lossless. Empty if the change would not be lossless with that proof either.
fn casts_to_prove(policy: &PolicyText, fixes: &[Fix], sample: &Sample) -> Vec<PolicyEdit> {
    let source = &sample.plan.source;
    let rules = policy.policy.spec.schema_of(&source.dataset);
    let edits = fixes.iter().map(|fix| &fix.edit);
    let unproved: Vec<PolicyEdit> =
        edits.filter(|edit| effect::of(edit, &source.columns, &rules) != ProposalEffect::Lossless).cloned().collect();
    // The cast of a computed column reads the expression's result, and the strict form would replace that expression.
    let is_plain_cast = |edit: &PolicyEdit| match edit {
        PolicyEdit::Cast { column, .. } => computed(&rules, column).is_none(),
        _ => false,
    };
    let is_harmless =
        sample.result.broken == 0 && fixes.iter().all(|fix| fix.least_effect.is_none() && fix.loss.is_none());
    if is_harmless && unproved.iter().all(is_plain_cast) { unproved } else { Vec::new() }
}

/// The advice for fixes that have passed on a sample. `None` if they empty a column.
async fn conclude(
    bench: &dyn Workbench,
    policy: &PolicyText,
    focus: &Focus,
    mut proposed: TriedChange,
    fixes: Vec<Fix>,
) -> Result<Option<Advice>, Failure> {
    let mut summary = proposed.change.summary();
    let mut risks = risks::of(&proposed.change.edits, &proposed.sample);
    let differences = stated::differences(&policy.policy, &proposed.changed.policy, &proposed.sample.plan);
    let casts = casts_to_prove(policy, &fixes, &proposed.sample);
    if differences.is_empty() && !casts.is_empty() {
        match lossless::prove(bench, policy, focus, &proposed.change, &casts, &proposed.sample).await? {
            CastProof::Holds(proved) => {
                // A strict form is a long expression, so the summary names the plain cast.
                summary = lossless::with_exact_formats(&proposed.change, &casts, &proposed.sample).summary();
                proposed = *proved;
            }
            CastProof::Fails(why) => risks.push(sentence(&why)),
        }
    }
    let TriedChange { change, changed, strict_casts, sample } = proposed;
    let Ok(mut advice) = verify::passed(&policy.policy, change, &changed, std::slice::from_ref(&sample), &strict_casts)
    else {
        return Ok(None);
    };
    advice.summary = summary;
    if !strict_casts.is_empty() {
        advice.body.verified.push(format!("Different values stay different in all rows of {}.", focus.table));
    }
    explain(&mut advice, fixes, &differences, &sample);
    advice.body.doubts.extend(risks);
    Ok(Some(advice))
}

pub(crate) fn sentence(clause: &str) -> String {
    let mut chars = clause.trim_end_matches('.').chars();
    format!("{}{}.", chars.next().map(|first| first.to_uppercase().to_string()).unwrap_or_default(), chars.as_str())
}

async fn verified(
    bench: &dyn Workbench,
    policy: &PolicyText,
    stuck: &Stuck,
    focus: &Focus,
    edits: Vec<PolicyEdit>,
) -> Result<Advice, Setback> {
    let (mut advice, changed, sample) = verify::try_change(bench, policy, stuck.change(edits), focus).await?;
    explain(&mut advice, [], &stated::differences(&policy.policy, &changed, &sample.plan), &sample);
    Ok(finish(advice, stuck, focus.clone()))
}

/// Tries edits that have helped another table with the same cause.
///
/// # Errors
/// Why they do not help this one.
pub async fn mend_with(
    bench: &dyn Workbench,
    policy: &PolicyText,
    stuck: &Stuck,
    edits: Vec<PolicyEdit>,
) -> Result<Advice, Problem> {
    crate::model::permitted(&edits, &policy.policy)?;
    verified(bench, policy, stuck, &stuck.focus(), edits).await.map_err(Setback::into_problem)
}

/// Asks a model. The advice has no change if no reply passes.
pub async fn mend_with_model(
    bench: &dyn Workbench,
    model: (&Model, &dyn crate::Endpoint),
    policy: &PolicyText,
    stuck: &Stuck,
) -> Advice {
    let mut focus = stuck.focus();
    let Err(Setback::Obstacle(obstacle)) = verify::check(bench, policy.policy.clone(), &focus).await else {
        return Advice::default();
    };
    remember(&mut focus, obstacle.sample.as_ref());
    let task = format!(
        "A table is stuck: {}. Change as little as possible: keep the names and types, and lose no row or value if you can.",
        without_values(&obstacle, &policy.policy)
    );
    let question =
        Question { task, policy: &policy.policy, columns: obstacle.columns, sample: obstacle.sample.as_ref() };
    crate::model::consult(model, &question, |edits| verified(bench, policy, stuck, &focus, edits)).await
}
