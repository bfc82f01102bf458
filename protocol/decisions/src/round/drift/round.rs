//! Compares a round with the rules that were approved last, which only the table's index keeps.

use skein_model::note::{NoteKind, RoundNote};
use skein_model::plan::{Plan, SparkRole};
use skein_planner::difference::{PlanDifference, difference};
use skein_planner::script;

use crate::index::TableIndex;
use crate::rules::TableRules;

/// The changes that `round` makes to a table that was published with the plan `first`. `index` is present if the table has had rounds.
#[must_use]
pub fn round_difference(first: &Plan, index: Option<&TableIndex>, round: &Plan) -> PlanDifference {
    let before = comparable(index.map_or(first, |index| &*index.rules));
    let mut after = comparable(round);
    // The other notes are about the files that this round happens to read, or repeat its rules.
    after.notes = round.notes.clone();
    after
        .notes
        .retain(|kind| matches!(kind, NoteKind::Round(RoundNote::Question { .. } | RoundNote::CopiesEveryPartition)));
    let PlanDifference { changes, script, .. } = difference(&before, &after);
    PlanDifference { changes, script, ..difference(first, round) }
}

/// The rules of a plan, with a script that does not depend on its files.
fn comparable(plan: &Plan) -> Plan {
    let mut rules = TableRules::from_plan(plan).into_plan();
    rules.strategy.spark.take_if(|spark| spark.role == SparkRole::Writes);
    rules.script = script::render(&rules);
    rules
}
