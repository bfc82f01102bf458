//! What the legacy engine will be asked about, as far as the plan fixes it: batches compute over the same rows.
//!
//! In: the policy, an inspection, the planned rules. Out: [`Witnessed`] with what people should know of it.

use std::collections::BTreeMap;

use skein_model::hash::Hash256;
use skein_model::inspection::Inspection;
use skein_model::note::WorkNote;
use skein_model::plan::{PlannedRule, Rule};
use skein_model::source::{SourceColumn, SourceFiles, SourceFormat};
use skein_model::types::DataType;
use skein_model::witness::{Rows, Witnessed};
use skein_policy::Policy;

/// The witness of a dataset, if the policy wants one for it.
pub(super) fn witness(
    policy: &Policy,
    inspection: &Inspection,
    rules: &[PlannedRule],
) -> Option<(Witnessed, Vec<WorkNote>)> {
    let wanted = policy.spec.validate.witness.as_ref().filter(|witness| witness.is_about(&inspection.dataset))?;
    let names: Vec<&str> = inspection.columns.iter().map(|column| column.name.as_str()).collect();
    let filter = policy.spec.filter.as_ref();
    let said = filter.and_then(|filter| filter.for_legacy_engines(skein_expr::resolver(&names)));
    let (mut unsaid, mut distinct) = (Vec::new(), false);
    for rule in rules {
        match &rule.rule {
            Rule::Filter { .. } if said.is_some() => {}
            Rule::DropExactDuplicates if inspection.columns.iter().all(is_told_apart_alike) => distinct = true,
            _ => unsaid.push(rule.id.as_str()),
        }
    }
    unsaid.extend(policy.spec.rejects.as_ref().map(|_| skein_model::sums::REJECTS));
    let rows = if unsaid.is_empty() { Rows::Kept } else { Rows::Read };
    let mut notes = vec![WorkNote::Witness { connection: wanted.connection.clone() }];
    if rows == Rows::Read {
        notes.push(WorkNote::WitnessBeforeRules { rules: unsaid.iter().map(ToString::to_string).collect() });
    }
    if inspection.format.as_ref().is_some_and(SourceFormat::keeps_instants) {
        notes.push(WorkNote::WitnessWithoutTimestamps);
    }
    let sample = sample(&inspection.columns, &inspection.files, wanted.sample.bytes());
    if let Some((values, all, bytes)) = &sample {
        notes.push(WorkNote::WitnessSample { values: values.len(), all_values: *all, bytes: *bytes });
    }
    let (filter, distinct) = if rows == Rows::Kept { (said, distinct) } else { (None, false) };
    let sample = sample.map(|(values, ..)| values);
    Some((
        Witnessed {
            connection: wanted.connection.clone(),
            rows,
            filter,
            distinct,
            sample,
            hides_dropped: rows == Rows::Read,
        },
        notes,
    ))
}

/// Whether every engine takes the same values of such a column for equal. Some take both zeros for one, some pad `char` before they
/// compare, and some compare no parts at all.
fn is_told_apart_alike(column: &SourceColumn) -> bool {
    let unlike =
        matches!(column.data_type, DataType::Float | DataType::Double | DataType::Char { .. } | DataType::Binary);
    column.data_type.is_primitive() && !unlike
}

/// The values of the first partition column of a large table that stand for all: some by chance, which is the same at each planning.
/// With them the number of all values and the bytes of those chosen.
fn sample(columns: &[SourceColumn], files: &SourceFiles, most: u64) -> Option<(Vec<Option<String>>, usize, u64)> {
    if !columns.iter().any(|column| column.partition) || files.bytes() <= most {
        return None;
    }
    let mut sizes: BTreeMap<Option<&str>, u64> = BTreeMap::new();
    for (position, file) in files.iter().enumerate() {
        *sizes.entry(files.partition_at(position).first()?.as_deref()).or_default() += file.bytes;
    }
    let mut order: Vec<(Hash256, Option<&str>, u64)> = sizes
        .iter()
        .map(|(value, bytes)| (Hash256::of(value.unwrap_or_default().as_bytes()), *value, *bytes))
        .collect();
    order.sort();
    let (mut chosen, mut bytes) = (Vec::new(), 0);
    for (_, value, size) in order {
        if chosen.is_empty() || bytes + size <= most {
            chosen.push(value.map(str::to_owned));
            bytes += size;
        }
    }
    chosen.sort();
    (chosen.len() < sizes.len()).then_some((chosen, sizes.len(), bytes))
}

#[cfg(test)]
mod tests {
    use skein_model::source::SourceFile;

    use super::*;

    #[test]
    fn a_sample_is_about_as_large_as_asked_and_the_same_each_time() {
        let column = SourceColumn { name: "day".to_owned(), data_type: DataType::String, partition: true };
        let file = |day: u32| SourceFile {
            path: format!("day={day}/0"),
            bytes: 10,
            modified_nanos: 0,
            version: String::new(),
            partition: vec![Some(day.to_string())],
            rows: None,
            row_groups: Vec::new(),
            deleted: None,
            borders: Vec::new(),
        };
        let files: SourceFiles = (0..100).chain(0..100).map(file).collect();
        let (values, all, bytes) = sample(std::slice::from_ref(&column), &files, 300).expect("it is too large");
        assert_eq!((values.len(), all, bytes), (15, 100, 300));
        assert_eq!(sample(std::slice::from_ref(&column), &files, 300), Some((values, all, bytes)));
        assert_eq!(sample(std::slice::from_ref(&column), &files, 2_000), None);
        let (one, ..) = sample(&[column], &files, 1).expect("it is too large");
        assert_eq!(one.len(), 1, "at least one");
        assert_eq!(sample(&[], &files, 1), None);
    }
}
