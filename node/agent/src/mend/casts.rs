//! Values that a cast refuses. Every failing column is searched for a notation before any row is rejected.

use std::collections::BTreeMap;

use skein_ledger::proposals::ProposalEffect;
use skein_model::data_plane::Failure;
use skein_model::shown::number;
use skein_model::source::SourceColumn;
use skein_model::types::DataType;
use skein_policy::PolicyEdit;

use super::rules::{Evidence, FEW_PERCENT, Fix};
use super::shared;
use crate::values::ambiguity::Ambiguity;
use crate::values::{self, Reading, cast_of};
use crate::verify::Sample;

/// A source column whose cast refuses sampled rows.
pub(super) struct Failing<'a> {
    pub(super) source: &'a SourceColumn,
    pub(super) wanted: &'a DataType,
    /// The column's values in these rows.
    pub(super) values: Vec<&'a str>,
}

/// The failing columns, the worst first.
pub(super) fn failing(sample: &Sample) -> Vec<Failing<'_>> {
    let columns = sample.columns();
    let all = sample.plan.target.columns.iter().filter_map(|target| {
        let at = sample.position(target.origin.source_column()?)?;
        let rows = sample.offenders().filter(|row| row.failing_column.as_ref() == Some(&target.name));
        let values: Vec<&str> = rows.filter_map(|row| row.before[at].as_deref()).collect();
        (!values.is_empty()).then_some(Failing { source: &columns[at], wanted: &target.data_type, values })
    });
    let mut all: Vec<Failing<'_>> = all.collect();
    all.sort_by_key(|one| std::cmp::Reverse(one.values.len()));
    all
}

/// The policy's name for a column, to which a fix may have moved the cast.
fn name_in_cast<'a>(name: &'a str, fixes: &'a BTreeMap<String, Fix>) -> &'a str {
    let moved = fixes.values().find_map(|fix| match &fix.edit {
        PolicyEdit::Repoint { rule, column, to } if rule == "cast" && to == name => Some(column.as_str()),
        _ => None,
    });
    moved.unwrap_or(name)
}

fn uncast(column: &SourceColumn, finding: String) -> Fix {
    let name = &column.name;
    Fix { subject: name.clone(), ..Fix::new(PolicyEdit::Uncast { column: name.clone() }, finding) }
}

impl Evidence<'_> {
    /// A new reading of a failing column.
    pub(super) async fn notation(
        &mut self,
        sample: &Sample,
        fixes: &BTreeMap<String, Fix>,
    ) -> Result<Option<Fix>, Failure> {
        let rules = self.rules();
        for Failing { source, wanted, .. } in failing(sample) {
            let named = name_in_cast(&source.name, fixes);
            let rule = cast_of(&rules, named);
            let present = match (fixes.get(&source.name), rule) {
                (Some(fix), _) => fix.edit.clone(),
                (None, Some(rule)) => PolicyEdit::Cast {
                    column: source.name.clone(),
                    data_type: rule.data_type.to_string(),
                    format: rule.format.clone().unwrap_or_default(),
                },
                (None, None) => continue,
            };
            let fix = self.read(sample, source, rule.map_or(wanted, |rule| &rule.data_type)).await?;
            let Some(mut fix) = fix.filter(|fix| fix.edit != present) else { continue };
            if sample.broken_percent() <= FEW_PERCENT
                && let Some(shared) = shared::find(sample)
            {
                fix.finding += &format!("; {}", shared.finding);
            }
            return Ok(Some(fix));
        }
        Ok(None)
    }

    /// Gives up the cast that refuses most rows.
    pub(super) fn give_up(&self, sample: &Sample) -> Option<Fix> {
        let source = failing(sample).first()?.source;
        let rules = self.rules();
        let wanted = &cast_of(&rules, &source.name)?.data_type;
        let counts = format!("{} of {} rows", number(sample.result.broken), number(sample.result.read));
        let fix = uncast(source, format!("{counts} have no {wanted} in {}", source.name));
        Some(match shared::find(sample) {
            Some(shared) => fix.unless(format!("{}, so they may be valid, and this keeps them", shared.finding)),
            None => fix,
        })
    }

    /// The fix by the best reading of all values of a column that any sample has had.
    pub(super) async fn read(
        &mut self,
        sample: &Sample,
        column: &SourceColumn,
        wanted: &DataType,
    ) -> Result<Option<Fix>, Failure> {
        let name = &column.name;
        let seen = self.see(sample).await?;
        let rules = self.rules();
        let stated = cast_of(&rules, name).and_then(|rule| rule.format.as_deref());
        let all = seen.values(name);
        let Some(mut reading) = values::read(column, &all, wanted, stated) else { return Ok(None) };
        if let Some(notations) = &reading.two_notations {
            return Ok(Some(uncast(column, format!("column {name} has two notations: {notations}"))));
        }
        // Rewriting the separators of a file that does not show its notation could change its values a thousandfold.
        if reading.ambiguity == Some(Ambiguity::Separator)
            && reading.rewrites_separators
            && !reading.is_contested
            && let Some(file) = Ambiguity::Separator.unclear_file(&seen, name)
        {
            let meanings = Ambiguity::Separator.meanings();
            let finding =
                format!("column {name} may have another notation in {file} than in other files, so {meanings}");
            return Ok(Some(uncast(column, finding)));
        }
        if let Some(ambiguity) = reading.ambiguity
            && reading.is_contested
        {
            let Some(parted) = by_partition(&seen, column, &reading, wanted) else {
                let finding = format!("column {name} has two opposite notations, so {}", ambiguity.meanings());
                return Ok(Some(uncast(column, finding)));
            };
            reading = parted;
        }
        let unsettled = reading.ambiguity.and_then(|ambiguity| ambiguity.doubt(&seen, name));
        let doubts: Vec<String> = reading.doubt.take().into_iter().chain(unsettled).collect();
        let least_effect = if reading.has_markers {
            Some(ProposalEffect::Loses)
        } else {
            (!doubts.is_empty()).then_some(ProposalEffect::ChangesValues)
        };
        let fitting = all.iter().filter(|value| !reading.misfits.contains(value.trim_matches(' '))).count();
        let finding = format!("{fitting} of {} sampled values of {name} are {}", all.len(), reading.what);
        let fix = Fix { subject: name.clone(), doubts, least_effect, ..Fix::new(reading.edit(name), finding) };
        Ok(Some(if fitting < all.len() {
            fix.unless(format!("some values of {name} have another notation"))
        } else {
            fix
        }))
    }

    /// The source rows of this sample, of all earlier ones, and of a wide one.
    async fn see(&mut self, sample: &Sample) -> Result<Sample, Failure> {
        let earlier = self.seen.take().filter(|seen| seen.columns() == sample.plan.source.columns);
        let mut seen = match earlier {
            Some(seen) => seen,
            None => sample.widened(self.bench).await?,
        };
        let rows = &mut seen.result.rows;
        rows.extend(sample.result.rows.iter().cloned());
        rows.sort_by(|one, other| (&one.file, one.row).cmp(&(&other.file, other.row)));
        rows.dedup_by(|one, other| (&one.file, one.row) == (&other.file, other.row));
        Ok(self.seen.insert(seen).clone())
    }
}

fn by_partition(sample: &Sample, column: &SourceColumn, common: &Reading, wanted: &DataType) -> Option<Reading> {
    let columns = sample.columns();
    let at = sample.position(&column.name)?;
    let is_usable =
        |one: &SourceColumn| one.partition && one.name != column.name && !sample.plan.masking.hides(&one.name);
    columns.iter().enumerate().filter(|(_, one)| is_usable(one)).find_map(|(key, partition)| {
        let rows =
            sample.result.rows.iter().filter_map(|row| row.before[key].as_deref().zip(row.before[at].as_deref()));
        values::read_by_partition(column, partition, &rows.collect::<Vec<_>>(), common, wanted)
    })
}
