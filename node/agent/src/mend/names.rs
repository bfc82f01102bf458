//! A rule names a column that the table lacks. It is skipped only if no other column seems to be that one.

use skein_expr::Expression;
use skein_model::data_plane::Failure;
use skein_model::problem::{Problem, ProblemKind};
use skein_model::source::SourceColumn;
use skein_model::text::nearest::nearest;
use skein_model::types::DataType;
use skein_policy::{CleanRule, PolicyEdit};

use super::alike::{contradict, have_synonyms, initials, is_other_spelling};
use super::personal::{PersonalKind, could_hold};
use super::risks::{Loss, some_of};
use super::rules::{Cure, Evidence, Fix, sampled};
use crate::values::personal::personal_sign;
use crate::values::{cast_of, computed, find, same_name, words};
use crate::verify;

/// Whether one name is a slip, a longer or shorter form, the initials or a synonym of the other.
fn are_related(one: &str, other: &str) -> bool {
    let is_slip = nearest(one, [other]).is_some();
    let one = words(one);
    let other = words(other);
    // Many tables have an `id`, which is no `customer_id`.
    let is_shorter = other != ["id"] && is_short_for(&other, &one);
    is_slip || is_shorter || is_short_for(&one, &other) || have_synonyms(&one, &other)
}

fn is_short_for(short: &[String], long: &[String]) -> bool {
    let joined = short.concat();
    let is_in_long = |word: &String| long.iter().any(|own| own == word || word.len() >= 3 && own.starts_with(word));
    !short.is_empty() && short.iter().all(is_in_long)
        || joined.len() >= 5 && long.concat().contains(&joined)
        || joined.len() >= 3 && joined == initials(long)
}

fn related<'a>(name: &str, columns: &'a [SourceColumn]) -> Vec<&'a str> {
    columns.iter().map(|column| column.name.as_str()).filter(|own| are_related(name, own)).collect()
}

fn inputs(sql: &Expression) -> Vec<&str> {
    sql.columns().iter().map(|column| column.name.as_str()).collect()
}

fn question(rule: &str, column: &str, candidates: &[&str]) -> Cure {
    Cure::Ask {
        cause: format!("{rule} names {column}, which may be called {} here", some_of(candidates)),
        next: "name the right column in the rule, in an exception or a policy for this table. If none is right, set ifMissing: skip".to_owned(),
    }
}

/// `skip`, unless a column that the rule lacks seems to have another name.
fn skip_or_ask(skip: Fix, rule: &str, needed: &[&str], columns: &[SourceColumn]) -> Cure {
    for name in needed.iter().filter(|name| find(columns, name).is_none()) {
        let mut candidates = related(name, columns);
        candidates.retain(|candidate| !needed.contains(candidate));
        if !candidates.is_empty() {
            return question(rule, name, &candidates);
        }
    }
    skip.into()
}

fn repoint(rule: &str, column: &str, to: &str) -> Cure {
    let edit = PolicyEdit::Repoint { rule: rule.to_owned(), column: column.to_owned(), to: to.to_owned() };
    let doubt = format!("column {to} is taken for {column}, because the names are alike");
    Fix::new(edit, format!("it has no column {column}")).unless(doubt).into()
}

fn skip(rule: &str, column: &str) -> Fix {
    Fix::new(
        PolicyEdit::Skip { rule: rule.to_owned(), column: column.to_owned() },
        format!("it has no column {column}"),
    )
}

impl Evidence<'_> {
    pub(super) async fn missing(&self, problem: &Problem, columns: &[SourceColumn]) -> Result<Option<Cure>, Failure> {
        let spec = &self.policy.spec;
        let kind = problem.kind();
        let checks = spec.validate.checks.iter().enumerate().map(|(index, check)| (check.label(index), &check.sql));
        let row_checks = spec.validate.rows.iter().enumerate().map(|(index, check)| (check.label(index), &check.sql));
        if let Some(ProblemKind::CheckLacksColumn { check }) = &kind
            && let Some((label, sql)) = checks.chain(row_checks).find(|(label, _)| label == check)
        {
            let edit = PolicyEdit::SkipCheck { sql: sql.source().to_owned() };
            let fix = Fix::new(edit, format!("it lacks a column of the check {label}"));
            return Ok(Some(skip_or_ask(fix, &problem.what, &inputs(sql), columns)));
        }
        if matches!(kind, Some(ProblemKind::KeepOneLacksColumn { .. })) {
            let mut needed = Vec::new();
            for rule in &spec.clean {
                if let CleanRule::KeepOne(rule) = rule {
                    needed.extend(rule.key.iter().map(String::as_str));
                    needed.extend(rule.order_by.iter().map(|term| term.column.as_str()));
                }
            }
            let fix = Fix::new(PolicyEdit::SkipKeepOne {}, "it lacks a column of keepOne, and keeps its duplicates");
            return Ok(Some(skip_or_ask(fix, "keepOne", &needed, columns)));
        }
        let Some(ProblemKind::RuleLacksColumn { rule, column }) = &kind else { return Ok(None) };
        Ok(match rule.as_str() {
            "mask" | "drop" => Some(self.withheld(rule, column, columns).await?),
            "compute" => computed(&self.rules(), column).map(|rule| {
                let fix = Fix {
                    finding: format!("it has no column from which to compute {column}"),
                    ..skip("compute", column)
                };
                skip_or_ask(fix, &problem.what, &inputs(&rule.sql), columns)
            }),
            "rename" | "cast" | "describe" | "order" => Some(self.plain(rule, column, columns)),
            _ => None,
        })
    }

    fn plain(&self, rule: &str, column: &str, columns: &[SourceColumn]) -> Cure {
        let rules = self.rules();
        let mut candidates = related(column, columns);
        // A column that a rule of the same kind names is known to be another one, or is renamed already.
        candidates.retain(|name| match rule {
            "rename" => !rules.rename.iter().any(|one| same_name(&one.from, name) || same_name(&one.to, name)),
            "cast" => cast_of(&rules, name).is_none(),
            _ => true,
        });
        let spellings: Vec<&str> = candidates.iter().copied().filter(|name| is_other_spelling(column, name)).collect();
        match (spellings.as_slice(), candidates.as_slice()) {
            (&[to], _) | (_, &[to]) if !contradict(column, to) => repoint(rule, column, to),
            (_, []) => skip(rule, column).into(),
            _ => question(&format!("the rule {rule}"), column, &candidates),
        }
    }

    /// A wrong guess would publish a secret, so a mask or a drop moves only to another spelling of its name.
    async fn withheld(&self, rule: &str, column: &str, columns: &[SourceColumn]) -> Result<Cure, Failure> {
        let rules = self.rules();
        let sample = sampled(verify::raw_sample(self.bench, self.policy, &self.focus).await)?;
        let covered = rules.mask.iter().map(|one| &one.column).chain(rules.drop.iter().map(|one| &one.column));
        let published = columns.iter().filter(|one| !covered.clone().any(|name| same_name(name, &one.name)));
        let field = column.rsplit('.').next().unwrap_or(column);
        let kind = PersonalKind::of_name(field);
        let is_personal = rule == "mask" || kind.is_some() || personal_sign(field, &[]).is_some();
        let values_of = |name: &str| {
            let mut values = sample.as_ref().map(|sample| sample.values(name)).unwrap_or_default();
            values.retain(|value| !value.is_empty());
            values
        };
        let is_suspect = |one: &&SourceColumn| {
            let values = values_of(&one.name);
            let has_field = !one.data_type.is_primitive() && are_related(field, &one.data_type.to_string());
            let has_name = one.data_type != DataType::Boolean && are_related(field, &one.name);
            let is_slip = nearest(column, [one.name.as_str()]).is_some();
            is_slip || has_name || has_field || is_personal && personal_sign("", &values).is_some()
        };
        let mut suspects: Vec<&str> = published.clone().filter(is_suspect).map(|one| one.name.as_str()).collect();
        if suspects.is_empty() && is_personal {
            let possible = published.clone().filter(|one| could_hold(kind, one, &values_of(&one.name)));
            suspects.extend(possible.map(|one| one.name.as_str()));
        }
        Ok(match suspects[..] {
            [] => {
                let names: Vec<&str> = published.map(|one| one.name.as_str()).collect();
                let which =
                    format!("if one of its other columns has these values, they are published: {}", some_of(&names));
                Fix { loss: Some(Loss { what: format!("the {rule} of {column}"), which }), ..skip(rule, column) }.into()
            }
            [to] if is_other_spelling(column, to) => repoint(rule, column, to),
            _ => question(&format!("the rule {rule}"), column, &suspects),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::are_related;

    #[test]
    fn longer_forms_initials_and_synonyms_are_related_and_a_shared_word_is_not() {
        for (one, other) in [
            ("email", "email_address"),
            ("email", "contactEMail"),
            ("ssn", "social_security_number"),
            ("phone", "mobile_no"),
            ("customer_id", "cust_id"),
        ] {
            assert!(are_related(one, other), "{one} {other}");
        }
        for (one, other) in [("customer_id", "id"), ("customer_id", "order_id"), ("age", "message"), ("y", "x")] {
            assert!(!are_related(one, other), "{one} {other}");
        }
    }
}
