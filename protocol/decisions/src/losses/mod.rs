//! Decides whether a table may be published with the data that reading has lost.
//!
//! Suppose that 10 of 1,000 values of a column do not fit its type. The first copy asks, and a person adds `nulledValues` to
//! `spec.accept`. The table is published, and its evidence records the consent to 10 in 1,000. A later round with 3 such values
//! in 200 rows passes. One with 60 in 200 has far more than twice that share, so it asks again, for `nulledValues=60%`.
//!
//! A new mask `with: hash` asks in the same way, because it loses the secrecy of values that can be guessed.

use std::collections::BTreeMap;

use itertools::Itertools;
use skein_model::evidence::TableEvidence;
use skein_model::loss::{AcceptedLosses, LossAnswer, LossConsent, LossKind, LossQuestion};
use skein_model::note::{NoteKind, RuleNote};
use skein_model::omission::{Omission, OmissionKind};
use skein_model::plan::{Plan, PlanKind, PlannedChecks, TargetColumn};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::shown;
use skein_planner::name_in_rules;
use skein_policy::MaskWith;
use skein_policy::rules::exception::is_part_of;

use crate::judge;

/// The omissions that a problem quotes for each kind.
const QUOTED: usize = 2;

/// The decision about a run's losses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LossVerdict {
    /// Each loss has its consent, which the evidence must record.
    Publish(AcceptedLosses),
    /// A person must accept a loss, or change the source so that the data is kept.
    Ask(Problem),
    /// A column has lost all of its values, or more than the policy's tolerance. That points to a wrong description.
    Refuse(Problem),
}

/// The losses of one kind.
#[derive(Debug, Default)]
struct FoundLoss {
    omissions: Vec<Omission>,
}

impl FoundLoss {
    fn count(&self, kind: LossKind) -> u64 {
        match kind {
            LossKind::MissingColumns => self.omissions.len() as u64,
            LossKind::FileNames => 0,
            _ => self.omissions.iter().map(|omission| omission.count).sum(),
        }
    }

    /// The values that the worst column has lost, at most one for each row.
    fn worst(&self, rows: u64) -> u64 {
        self.omissions.iter().map(|omission| omission.count).max().unwrap_or(0).min(rows)
    }
}

/// Groups the losses among `omissions`, except those that a tolerance of the policy allows.
fn by_kind(omissions: impl Iterator<Item = Omission>, checks: &PlannedChecks) -> BTreeMap<LossKind, FoundLoss> {
    let mut found: BTreeMap<LossKind, FoundLoss> = BTreeMap::new();
    for omission in omissions {
        let Some(kind) = omission.loss() else { continue };
        let is_tolerated = match kind {
            LossKind::NulledValues => omission.column.as_ref().is_some_and(|name| checks.only_nulls.contains(name)),
            LossKind::InvalidBytes => checks.invalid_utf8_percent.is_some(),
            _ => false,
        };
        if !is_tolerated {
            found.entry(kind).or_default().omissions.push(omission);
        }
    }
    found
}

fn of_run(plan: &Plan, evidence: &TableEvidence) -> BTreeMap<LossKind, FoundLoss> {
    if !matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Update(_)) {
        return BTreeMap::new();
    }
    // Records that a stream could not deliver must not stop the sync of the others. The retirement asks about them.
    let is_asked =
        |one: &&Omission| one.kind != OmissionKind::UnreadFiles || matches!(plan.kind(), PlanKind::FirstCopy);
    let listed = plan.omissions.entries().iter().filter(is_asked).chain(evidence.skipped.entries()).cloned();
    by_kind(listed.chain(evidence.changed_values()), &plan.checks)
}

/// Whether a run has lost anything. If not, [`decide`] needs no earlier consent.
#[must_use]
pub fn has_any(plan: &Plan, evidence: &TableEvidence) -> bool {
    !of_run(plan, evidence).is_empty()
}

/// The columns and fields that `plan` masks with an unkeyed hash, except those that the table has `published` in that way.
#[must_use]
pub fn new_hashes(plan: &Plan, published: &[TargetColumn]) -> Vec<String> {
    let is_new = |column: &TargetColumn| published.iter().all(|earlier| earlier.origin != column.origin);
    let mut hashed = Vec::new();
    for kind in plan.notes.kinds() {
        if let NoteKind::Rule(RuleNote::Masked { column, mask }) = kind
            && mask == MaskWith::Hash.as_str()
            && !plan.target.columns.iter().any(|one| is_part_of(column, name_in_rules(one)) && !is_new(one))
        {
            hashed.push(column.clone());
        }
    }
    hashed
}

/// Judges a run by the policy's `answers`, and by the consent that the table's `earlier` runs have recorded.
/// `hashed` are its [`new_hashes`]. Earlier consent does not cover them, because it was given for other columns.
#[must_use]
pub fn decide(
    plan: &Plan,
    evidence: &TableEvidence,
    hashed: &[String],
    answers: &[LossAnswer],
    earlier: &AcceptedLosses,
) -> LossVerdict {
    let rows = evidence.source.rows;
    let found = of_run(plan, evidence);
    let mut accepted = AcceptedLosses::new();
    let mut questions = Vec::new();
    for (&kind, loss) in &found {
        let worst = loss.worst(rows);
        let consent = match (answers.iter().rfind(|answer| answer.kind == kind), earlier.get(&kind)) {
            (Some(LossAnswer { percent: Some(percent), .. }), _) => Some(LossConsent::Percent(*percent)),
            (_, Some(consent)) => Some(*consent),
            (Some(_), None) => Some(LossConsent::Share { count: worst, rows }),
            (None, None) => None,
        };
        match consent {
            Some(consent) if !kind.counts_values() || covers(consent, worst, rows) => {
                accepted.insert(kind, consent);
            }
            _ => {
                let percent = consent.map(|_| twice_the_percentage(worst, rows));
                questions.push(LossQuestion { answer: LossAnswer { kind, percent }, count: loss.count(kind) });
            }
        }
    }
    if !hashed.is_empty() {
        let kind = LossKind::UnkeyedHashes;
        if answers.iter().any(|answer| answer.kind == kind) {
            accepted.insert(kind, LossConsent::Percent(100));
        } else {
            questions.push(LossQuestion { answer: LossAnswer { kind, percent: None }, count: hashed.len() as u64 });
        }
    }
    let allows_empty_columns = accepted.get(&LossKind::NulledValues) == Some(&LossConsent::Percent(100));
    if let Some(difference) = judge::beyond_tolerance(plan, evidence, allows_empty_columns) {
        return LossVerdict::Refuse(judge::problem(&difference, plan));
    }
    if questions.is_empty() {
        return LossVerdict::Publish(accepted);
    }
    LossVerdict::Ask(problem(questions, &found, hashed).of(&plan.source.dataset))
}

fn covers(consent: LossConsent, lost: u64, rows: u64) -> bool {
    let lost = u128::from(lost);
    let rows = u128::from(rows);
    match consent {
        LossConsent::Percent(percent) => lost * 100 <= u128::from(percent) * rows,
        // The one further value keeps a small round from asking by chance.
        LossConsent::Share { count, rows: of } => lost <= 1 + 2 * u128::from(count) * rows / u128::from(of.max(1)),
    }
}

/// A limit with room for the usual variation of later rounds.
fn twice_the_percentage(lost: u64, rows: u64) -> u8 {
    let percent = (200 * u128::from(lost)).div_ceil(u128::from(rows.max(1)));
    u8::try_from(percent).unwrap_or(u8::MAX).clamp(1, 100)
}

fn problem(questions: Vec<LossQuestion>, found: &BTreeMap<LossKind, FoundLoss>, hashed: &[String]) -> Problem {
    let mut why = Vec::new();
    for question in &questions {
        match found.get(&question.answer.kind) {
            Some(loss) => why.extend(loss.omissions.iter().take(QUOTED).map(ToString::to_string)),
            None => why.push(format!("The hash of {} has no key.", hashed.join(", "))),
        }
        if question.answer.percent.is_some() {
            why.push("That is a larger share than was accepted.".to_owned());
        }
    }
    let cures = questions.iter().map(|question| question.answer.kind.how_to_keep()).join("; ");
    let next = format!(
        "To prevent the loss, {cures}; then retry. To accept it, {}",
        how_to_accept(questions.iter().map(|question| question.answer))
    );
    let why = why.join(" ");
    let what = match questions[0].answer.kind {
        LossKind::UnkeyedHashes => "masked values could be found by guessing",
        _ => "the new table would lack data of its source",
    };
    Problem::new(Code::LossNotAccepted, what, why.trim_end_matches('.'), next)
        .with_kind(ProblemKind::Losses { questions })
}

/// The advice for a policy's owner, as a clause.
pub fn how_to_accept(mut answers: impl Iterator<Item = LossAnswer>) -> String {
    format!("add {} to `spec.accept` in the policy, and apply it", answers.join(" and "))
}

/// A published table's losses, and whether each kind is accepted.
pub fn of_table(
    omissions: &[Omission],
    checks: &PlannedChecks,
    accepted: &AcceptedLosses,
) -> impl Iterator<Item = (LossQuestion, bool)> {
    by_kind(omissions.iter().cloned(), checks).into_iter().map(|(kind, loss)| {
        let question = LossQuestion { answer: LossAnswer { kind, percent: None }, count: loss.count(kind) };
        (question, accepted.contains_key(&kind))
    })
}

/// The sentence that limits a verdict of equality, if the table has losses.
#[must_use]
pub fn caveat(losses: impl Iterator<Item = (LossQuestion, bool)>) -> Option<String> {
    let described = |(loss, is_accepted)| format!("{loss}, {}", if is_accepted { "accepted" } else { "not accepted" });
    let losses: Vec<String> = losses.map(described).collect();
    (!losses.is_empty()).then(|| shown::shortened(&format!("Lost in reading: {}", losses.join("; ")), 600))
}

#[cfg(test)]
mod tests;
