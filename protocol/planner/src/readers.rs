//! Notes on the engines that cannot read a planned table, or that may damage its source.

use crate::plan::{Plan, StrategyKind};

pub(super) fn notes(plan: &Plan) -> Vec<String> {
    let mut notes = Vec::new();
    // The version of an existing table is not the policy's choice.
    if plan.target.format_version >= 3 && plan.change.is_none() {
        notes.push(
            "Athena and older engines, such as Trino 434, cannot read format version 3, and a table cannot be downgraded; \
             if they must read it, leave out target.formatVersion",
        );
    }
    if plan.strategy.kind == StrategyKind::Adopt {
        notes.push("adopted files are outside the table's folder, which Impala refuses by default");
        if !plan.target.partitioning.is_empty() {
            notes.push(
                "adopted files lack the partition columns: Auron and ClickHouse before 26.8 read them as null, \
                 and Snowflake may fail; copy the table if one of these reads it",
            );
        }
        if plan.source.location.starts_with("s3") {
            notes.push(
                "in Glue, Athena's DROP TABLE and Glue's snapshot retention may delete the source's files; \
                 use neither on this table while the source is needed",
            );
        }
    }
    notes.into_iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::planner::samples::ready as sample;

    #[test]
    fn a_plan_names_only_the_engines_that_have_trouble_with_its_table() {
        assert!(notes(&sample("")).is_empty());
        let newest = sample("  target: { connection: lake, formatVersion: 3 }\n");
        assert!(newest.notes.concat().contains("cannot read format version 3"));

        let named = |plan: &Plan| ["Impala", "ClickHouse", "Athena"].map(|name| notes(plan).concat().contains(name));
        let mut adopted = sample("");
        adopted.strategy.kind = StrategyKind::Adopt;
        assert_eq!(named(&adopted), [true, true, false]);
        adopted.target.partitioning.clear();
        adopted.source.location = "s3a://warehouse/plays".to_owned();
        assert_eq!(named(&adopted), [true, false, true]);
    }
}
