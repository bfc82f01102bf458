//! Notes on the engines that cannot read a planned table, or that may damage its source.

use skein_model::note::{Notes, TargetNote};
use skein_model::plan::{Plan, StrategyKind};

pub(super) fn notes(plan: &Plan) -> Notes {
    let mut notes = Notes::default();
    // The version of an existing table is not the policy's choice.
    if plan.target.format_version >= 3 && plan.change.is_none() {
        notes.push(TargetNote::Version3Readers);
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::ready as sample;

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
