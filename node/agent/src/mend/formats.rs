//! Finds the format of the dates that a wish wants to cast, by the rules that also mend a stuck table.

use skein_model::data_plane::Failure;
use skein_model::types::DataType;
use skein_policy::{Policy, PolicyEdit};

use super::rules::Evidence;
use super::sentence;
use crate::Workbench;
use crate::values::{find, is_string, is_time};
use crate::verify::{Focus, Sample};

/// Gives a cast to a date or timestamp the format on which all sampled tables agree, and returns the doubts about that format.
/// Any other edit stays as it is.
pub(crate) async fn infer_format(
    bench: &dyn Workbench,
    policy: &Policy,
    samples: &[Sample],
    edit: &mut PolicyEdit,
) -> Result<Vec<String>, Failure> {
    let PolicyEdit::Cast { column, data_type, format } = edit else { return Ok(Vec::new()) };
    let Some(wanted) = data_type.parse::<DataType>().ok().filter(is_time) else { return Ok(Vec::new()) };
    let mut formats = Vec::new();
    let mut doubts = Vec::new();
    for sample in samples {
        let source = &sample.plan.source;
        let Some(column) = find(&source.columns, column).filter(|one| is_string(&one.data_type)) else { continue };
        let mut evidence = Evidence::new(bench, policy, Focus::on(&source.dataset, false));
        let Some(fix) = evidence.read(sample, column, &wanted).await? else { continue };
        match fix.edit {
            PolicyEdit::Cast { data_type: found, format, .. } if found == *data_type => formats.push(format),
            _ => return Ok(Vec::new()),
        }
        doubts.extend(fix.doubts.iter().map(|doubt| format!("{}: {}", source.dataset, sentence(doubt))));
    }
    // A cast with a format still reads ISO dates.
    formats.retain(|found| !found.is_empty());
    formats.dedup();
    let [only] = formats.as_slice() else { return Ok(Vec::new()) };
    format.clone_from(only);
    Ok(doubts)
}
