//! Asks a model for edits, and gives it the verifier's objections a bounded number of times.

mod client;
mod consumers;
mod obstacle;
mod prompt;
#[cfg(test)]
mod tests;

use skein_expr::{Expression, Kind};
use skein_model::problem::{Code, Problem};
use skein_model::shown::shortened;
use skein_policy::{MaskWith, Policy, PolicyEdit, SchemaRules};
use skein_protocol::api::ModelExchange;

use crate::Advice;
use crate::values::same_name;
use crate::verify::{Sample, Setback};
pub use client::{Endpoint, HttpAnswer, HttpRequest, Model, ModelApi, ModelSettings};
pub(crate) use obstacle::without_values;
pub(crate) use prompt::Question;

/// Most edits of one reply.
const MAX_EDITS: usize = 20;

#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Reply {
    edits: Vec<PolicyEdit>,
    #[serde(default)]
    cannot: String,
}

/// The columns whose values or presence an edit depends on.
pub(crate) fn read_columns(edit: &PolicyEdit) -> Vec<String> {
    match edit {
        PolicyEdit::Compute { sql, .. } | PolicyEdit::Filter { sql } | PolicyEdit::CheckRows { sql } => {
            // An expression that cannot be parsed fails the lint.
            let expression = Expression::parse(sql, Kind::Row);
            expression.iter().flat_map(Expression::columns).map(|column| column.name.clone()).collect()
        }
        PolicyEdit::KeepOne { key, order_by, .. } => key.iter().chain([order_by]).cloned().collect(),
        PolicyEdit::Cast { column, .. }
        | PolicyEdit::Rename { column, .. }
        | PolicyEdit::Drop { column }
        | PolicyEdit::Mask { column, .. } => vec![column.clone()],
        _ => Vec::new(),
    }
}

fn all_rules(policy: &Policy) -> impl Iterator<Item = &SchemaRules> {
    std::iter::once(&policy.spec.schema).chain(policy.spec.exceptions.iter().map(|exception| &exception.schema))
}

/// The columns that a policy masks or drops, in whole or in part, for any table.
fn withheld(policy: &Policy) -> Vec<&str> {
    let named = all_rules(policy)
        .flat_map(|rules| rules.mask.iter().map(|rule| &rule.column).chain(rules.drop.iter().map(|rule| &rule.column)));
    named.flat_map(|path| [path.as_str(), path.split('.').next().unwrap_or(path)]).collect()
}

/// Whether a policy masks or drops a column, or computes a masked one from it.
fn is_withheld(policy: &Policy, column: &str) -> bool {
    let withheld = withheld(policy);
    let masked = all_rules(policy).flat_map(|rules| &rules.compute).filter(|rule| has_name(&withheld, &rule.name));
    has_name(&withheld, column)
        || masked.flat_map(|rule| rule.sql.columns()).any(|input| same_name(&input.name, column))
}

/// Whether a wrong separator could move a withheld value into another column.
fn may_shift_withheld_values(sample: &Sample, policy: &Policy) -> bool {
    sample.plan.can_shift_masked_values() || sample.plan.source.can_shift_values() && !withheld(policy).is_empty()
}

/// Refuses edits that a model may not make: those that loosen a check or uncover a value, openly or by a detour.
pub(crate) fn permitted(edits: &[PolicyEdit], policy: &Policy) -> Result<(), Problem> {
    use PolicyEdit as E;
    let validate = &policy.spec.validate;
    let checks = validate.checks.iter().map(|check| &check.sql).chain(validate.rows.iter().map(|check| &check.sql));
    let mut checked: Vec<&str> = checks.flat_map(Expression::columns).map(|column| column.name.as_str()).collect();
    let renamed = all_rules(policy).flat_map(|rules| &rules.rename).filter(|rule| has_name(&checked, &rule.to));
    checked.extend(renamed.map(|rule| rule.from.as_str()).collect::<Vec<_>>());
    let withheld = withheld(policy);
    for edit in edits {
        let hidden = read_columns(edit).into_iter().find(|name| has_name(&withheld, name));
        let why = match (edit, hidden) {
            (E::Drop { column } | E::Rename { column, .. }, _) if has_name(&checked, column) => {
                format!("a check reads {column}")
            }
            (E::Mask { with: MaskWith::Lifted, .. }, _) => "only a person may lift a mask".to_owned(),
            (E::Mask { column, .. }, _)
                if all_rules(policy).flat_map(|rules| &rules.mask).any(|rule| same_name(&rule.column, column)) =>
            {
                format!("{column} is masked already")
            }
            (E::Compute { .. } | E::Filter { .. } | E::CheckRows { .. }, Some(name)) => {
                format!("the policy masks or drops {name}")
            }
            (
                E::Compute { .. }
                | E::Cast { .. }
                | E::Rename { .. }
                | E::Drop { .. }
                | E::Mask { .. }
                | E::Filter { .. }
                | E::KeepOne { .. },
                _,
            )
            | (E::DropDuplicates {} | E::PartitionBy { .. } | E::SortBy { .. } | E::CheckRows { .. }, _) => continue,
            _ => "only the agent's own rules may propose that".to_owned(),
        };
        return Err(Problem::new(
            Code::PolicyInvalid,
            format!("the edit \"{edit}\" is not allowed"),
            why,
            "change the policy by hand",
        ));
    }
    Ok(())
}

/// Endpoints that do not enforce the schema may leave a fence around the JSON.
fn unfenced(reply: &str) -> &str {
    reply.trim().trim_start_matches("```json").trim_matches('`')
}

/// The reply's edits, or else what to tell the model.
fn edits_of(reply: &str, policy: &Policy) -> Result<Reply, String> {
    let reply: Reply = serde_json::from_str(unfenced(reply))
        .map_err(|error| format!("the reply does not follow the schema: {}", shortened(&error.to_string(), 200)))?;
    if reply.edits.len() > MAX_EDITS {
        return Err(format!("the reply has {} edits; at most {MAX_EDITS} are allowed", reply.edits.len()));
    }
    permitted(&reply.edits, policy).map_err(|problem| problem.brief())?;
    Ok(reply)
}

/// Asks until `verify` passes a reply. The advice holds every exchange, and has no change if none does.
pub(crate) async fn consult<F: Future<Output = Result<Advice, Setback>>>(
    (model, endpoint): (&Model, &dyn Endpoint),
    question: &Question<'_>,
    verify: impl Fn(Vec<PolicyEdit>) -> F,
) -> Advice {
    let (mut exchanges, mut advice) = (Vec::<ModelExchange>::new(), Advice::default());
    let (mut messages, schema) = (question.messages(model.settings.sends_rows), question.schema());
    let mut last = String::new();
    for _ in 0..model.settings.attempts {
        let reply = match model.ask(endpoint, (&prompt::instructions(), &messages, &schema), &mut exchanges).await {
            Ok(reply) => reply,
            Err(why) => {
                last = why;
                break;
            }
        };
        let (outcome, objection) =
            match edits_of(&reply, question.policy) {
                Err(why) => (why.clone(), Some(why)),
                Ok(Reply { edits, cannot }) if edits.is_empty() => {
                    (format!("the model declines, and says {:?}", shortened(&cannot, 300)), None)
                }
                Ok(Reply { edits, cannot }) => match verify(edits).await {
                    Ok(passed) => {
                        advice = passed;
                        advice.body.doubts.push(
                            "A model wrote this. The verifier shows that it runs, not that it is what you meant."
                                .to_owned(),
                        );
                        advice.body.doubts.extend((!cannot.is_empty()).then(|| {
                            format!("The model says that it left something out: {:?}.", shortened(&cannot, 300))
                        }));
                        ("it passed".to_owned(), None)
                    }
                    Err(Setback::Away(failure)) => (format!("it could not be verified: {}", failure.problem.why), None),
                    Err(Setback::Obstacle(obstacle)) => {
                        let objection = without_values(&obstacle, question.policy);
                        (objection.clone(), Some(objection))
                    }
                },
            };
        exchanges.last_mut().into_iter().for_each(|exchange| exchange.outcome.clone_from(&outcome));
        last = outcome;
        let Some(objection) = objection else { break };
        messages.extend([
            ("assistant", shortened(&reply, 4_000)),
            ("user", format!("That was refused: {objection}. Reply with corrected edits.")),
        ]);
    }
    if advice.effect.is_none() {
        advice.body.findings.push(format!("The model {} gave no change that passes: {last}.", model.settings.name));
        advice.body.next = Some("Say it in other words, name the columns, or change the policy by hand.".to_owned());
    }
    advice.body.exchanges = exchanges;
    advice
}

fn has_name(names: &[&str], name: &str) -> bool {
    names.iter().any(|one| same_name(one, name))
}
