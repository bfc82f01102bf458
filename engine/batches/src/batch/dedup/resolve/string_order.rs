//! Stops a rule that would keep version `"9"` over version `"10"`, because it compares them as strings.

use std::cmp::Ordering;

use skein_engine_rows::spelled;
use skein_engine_storage::failure::{OrInternal, internal};
use skein_model::data_plane::Failure;
use skein_model::plan::Plan;
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::shown::{FORM_LEGEND, form};

use crate::batch::dedup::identity::KeyColumns;
use crate::batch::dedup::order::CodePart;
use crate::batch::work::Work;

/// An order with strings whose order as strings is not known to be meant.
pub(super) struct StringOrder<'a> {
    plan: &'a Plan,
    /// Each with its column's name, if its strings are checked.
    parts: Vec<(CodePart, Option<&'a str>)>,
}

impl<'a> StringOrder<'a> {
    pub(super) fn of(work: &'a Work<'a>, question: &KeyColumns<'a>) -> Result<Option<Self>, Failure> {
        let plan = work.plan();
        if plan.checks.string_orders.is_empty() || !plan.checks_rules() {
            return Ok(None);
        }
        let transform = work.transform()?;
        let schema = if question.is_upsert { transform.target_schema() } else { transform.source_schema() };
        let mut parts = Vec::new();
        for term in question.order {
            let field = schema.field_with_name(&term.column).or_internal("ordering rows")?;
            let checked = plan.checks.string_orders.contains(&term.column).then_some(term.column.as_str());
            parts.extend(CodePart::of(plan, term, field.data_type()).into_iter().map(|part| (part, checked)));
        }
        Ok(Some(Self { plan, parts }))
    }

    /// Fails if the row with the code `other` would beat the `winner` of its key, were their strings numbers or times.
    pub(super) fn check(&self, mut winner: &[u8], mut other: &[u8]) -> Result<(), Failure> {
        if winner == other {
            return Ok(());
        }
        let mut first_strings = None;
        for (part, checked) in &self.parts {
            let (Some(kept), Some(removed)) = (part.take(&mut winner), part.take(&mut other)) else {
                return Err(internal("ordering rows", "the code of a row's order is too short"));
            };
            let mut rank = removed.cmp(kept);
            if rank.is_ne()
                && let Some(column) = checked
                && let (Some(kept), Some(removed)) = (part.string(kept), part.string(removed))
            {
                rank = spelled::best_rank(&removed, &kept, part.descending).unwrap_or(rank);
                first_strings.get_or_insert((column, kept, removed));
            }
            match (rank, &first_strings) {
                // After two spellings of one value, the next column decides.
                (Ordering::Equal, _) => {}
                (Ordering::Less, Some((column, kept, removed))) => return Err(self.misordered(column, kept, removed)),
                _ => break,
            }
        }
        Ok(())
    }

    fn misordered(&self, column: &str, kept: &str, removed: &str) -> Failure {
        let why = format!(
            "as strings, 10 comes before 9, and 02/01/2024 before 31/12/2023. For one key, that order keeps a value like {:?} and \
             removes one like {:?} {FORM_LEGEND}, which may win as a number or a time",
            form(kept),
            form(removed)
        );
        let next = "Cast the column to a number or a time in the policy, or to a string if that order is right. If a word such \
                    as NA means null, compute the column with nullif and give it a type";
        let problem =
            Problem::new(Code::RuleInapplicable, format!("Ordering duplicates by column {column}"), why, next);
        let problem = problem.with_kind(ProblemKind::ColumnFails { column: column.to_owned() });
        Failure::permanent(problem.of(&self.plan.source.dataset))
    }
}
