//! Notes on the engines that cannot read a planned table, or that may damage its source.

use skein_model::note::{Notes, TargetNote};
use skein_model::plan::change::ChangeMode;
use skein_model::plan::{Plan, StrategyKind};
use skein_policy::Policy;

pub(super) fn notes(plan: &Plan) -> Notes {
    let mut notes = Notes::default();
    notes.extend(crate::existing::note_on_new_format(plan));
    if plan.strategy.kind == StrategyKind::Adopt {
        notes.push(TargetNote::AdoptedFilesInImpala);
        if !plan.target.partitioning.is_empty() {
            notes.push(TargetNote::AdoptedFilesLackPartitionColumns);
        }
        if plan.source.location.starts_with("s3") {
            notes.push(TargetNote::AdoptedFilesInGlue);
        }
    }
    notes
}

/// The note for a table with row lineage whose unchanged rows the policy will move to other files.
pub(super) fn row_lineage(policy: &Policy, plan: &Plan) -> Option<TargetNote> {
    let rewrites = policy.spec.follow.is_some() || plan.write_mode() == ChangeMode::Upsert;
    (plan.target.format_version >= 3 && rewrites).then_some(TargetNote::RowIdsNotKept)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::ready as sample;

    #[test]
    fn a_followed_table_of_format_3_is_said_to_get_new_row_ids() {
        let format_3 = "  target: { connection: lake, formatVersion: 3 }\n";
        let follow = "  follow: { every: 1h }\n";
        let is_said = |spec: &str| sample(spec).notes.sentences().concat().contains("_row_id");
        assert!(is_said(&format!("{format_3}{follow}")));
        assert!(!is_said(format_3) && !is_said(follow));
    }

    #[test]
    fn a_plan_names_only_the_engines_that_have_trouble_with_its_table() {
        assert!(notes(&sample("")).is_empty());
        let newest = sample("  target: { connection: lake, formatVersion: 3 }\n");
        assert!(newest.notes.sentences().concat().contains("cannot read format version 3"));

        let named = |plan: &Plan| {
            ["Impala", "ClickHouse", "Athena"].map(|name| notes(plan).sentences().concat().contains(name))
        };
        let mut adopted = sample("");
        adopted.strategy.kind = StrategyKind::Adopt;
        assert_eq!(named(&adopted), [true, true, false]);
        adopted.target.partitioning.clear();
        adopted.source.location = "s3a://warehouse/plays".to_owned();
        assert_eq!(named(&adopted), [true, false, true]);
    }
}
