//! Compares a published table with a version of its policy: whether it has that version's rules, and how it would get them.

mod published;
pub mod purge;
mod round;

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::{Migration, Phase};
use skein_model::note::{RoundNote, Warning};
use skein_model::plan::{Origin, Plan, PlanSource};
use skein_planner::revised::{RevisedRules, revise};
use skein_planner::{difference, name_in_rules, script};
use skein_policy::Policy;

use super::rules_change::{self, Outdated};
use crate::index::TableIndex;
use crate::rules::clear_values::newly_masked;
use crate::rules::{TableRules, clear_values};
pub use published::{PublishedTable, RulesEffect};
pub use round::round_difference;

/// The rules that made the present rows of a table.
#[derive(Debug)]
pub struct RulesInForce {
    /// Its first plan, or the rules of the last round that changed them.
    pub plan: Plan,
    /// Whether a round has changed the columns, rules or checks of the first plan.
    pub is_revised: bool,
    replaced_columns: BTreeSet<String>,
}

impl RulesInForce {
    /// From the first plan, and the index if the table had rounds.
    #[must_use]
    pub fn of(first: Plan, index: Option<TableIndex>) -> Self {
        let Some(TableIndex { rules, mut replaced_columns, .. }) = index else {
            return Self { plan: first, is_revised: false, replaced_columns: BTreeSet::new() };
        };
        // An index that an earlier release has written lacks them.
        replaced_columns.extend(clear_values::replaced_columns(&first, &rules));
        let is_revised = rules.target.columns != first.target.columns
            || rules.rules != first.rules
            || rules.checks.sql != first.checks.sql
            || rules.checks.rows != first.checks.rows
            || rules.masking != first.masking
            || rules.rejects.is_some() != first.rejects.is_some()
            || rules.source.reading != first.source.reading
            || rules.source.connection != first.source.connection;
        if !is_revised {
            return Self { plan: first, is_revised, replaced_columns };
        }
        let rules = rules.into_plan();
        let mut notes = first.notes;
        notes.clear();
        notes.push(RoundNote::RulesInForce);
        notes.extend(first.omissions.entries().iter().cloned());
        let mut plan = Plan {
            source: PlanSource { files: first.source.files, other_formats: first.source.other_formats, ..rules.source },
            stages: first.stages,
            dated_partitions: first.dated_partitions,
            merged: first.merged,
            change: first.change,
            notes,
            omissions: first.omissions,
            ..rules
        };
        plan.script = script::render(&plan);
        Self { plan, is_revised, replaced_columns }
    }

    /// What `policy` means for the table. `masking_keys` are the fingerprints of the team's keys.
    #[must_use]
    pub fn compare(
        &self,
        migration: &Migration,
        policy: &Policy,
        masking_keys: BTreeMap<String, String>,
    ) -> PublishedTable {
        let revised = revise(policy, &self.plan, masking_keys);
        let mut table = PublishedTable::unchanged(migration);
        table.generation = self.plan.generation;
        table.changes = difference::changes(&self.plan, &revised.plan);
        let is_outdated = !table.changes.is_empty()
            || !revised.problems.is_empty()
            || self.plan.masking.keys != revised.plan.masking.keys
            || self.plan.source.reading != revised.plan.source.reading
            || self.plan.rejects.is_some() != policy.spec.rejects.is_some()
            || self.plan.change_mode() != revised.plan.change_mode();
        let mut unmasked = newly_masked(policy, &self.plan, &revised.plan, &self.replaced_columns);
        if unmasked.is_empty() && !revised.problems.is_empty() {
            // A mask that does not fit leaves its column as it is.
            let carried = self.plan.target.columns.iter().filter(|one| matches!(one.origin, Origin::Source { .. }));
            let carried = carried.map(|column| name_in_rules(column).to_owned()).collect();
            unmasked = clear_values::masked_among(policy, &self.plan, &carried);
        }
        if is_outdated {
            let (effect, how) = self.effect(migration, policy, &revised, !unmasked.is_empty());
            table.effect = effect;
            table.warnings.push(format!("the rules have changed since it was published; {how}"));
        }
        let earlier = clear_values::masked_among(policy, &self.plan, &self.replaced_columns);
        table.masked_late = BTreeSet::from_iter(earlier.iter().chain(&unmasked)).into_iter().cloned().collect();
        if !unmasked.is_empty() {
            table
                .warnings
                .push(format!("readers see {} in clear until the table has the new mask", unmasked.join(", ")));
        }
        if !unmasked.is_empty() && !migration.is_handed_over() {
            table.warnings.push(Warning::HistoryRemoved { columns: unmasked.clone() }.to_string());
        } else if !unmasked.is_empty() || !table.masked_late.is_empty() && migration.masking_round().is_none() {
            let name = if migration.is_renamed() { &migration.dataset } else { &migration.target };
            table.warnings.push(clear_values::in_history(&self.plan, name, &table.masked_late).to_string());
        }
        // No command of Skein can change a retired table, so nothing should wait for its mask.
        if !migration.has_retired_source() {
            table.unmasked = unmasked;
        }
        table.warnings.extend(other_target(migration, policy));
        table
    }

    /// Whether and how a table with old rules gets the new ones.
    fn effect(
        &self,
        migration: &Migration,
        policy: &Policy,
        revised: &RevisedRules,
        adds_masks: bool,
    ) -> (RulesEffect, String) {
        let id = migration.id;
        let keeps = |why: String| (RulesEffect::KeepsOldRules, format!("it keeps the old rules: {why}"));
        let again =
            format!("`skein rollback {id}` and then `skein retry {id}` migrate it again under the applied policy");
        match migration.handover() {
            Some(handover) if handover.retired.is_some() => {
                return keeps(
                    "it is handed over and its source is retired, so only its owners can change it".to_owned(),
                );
            }
            Some(_) => {
                return keeps(format!(
                    "it is handed over. Its owners can change it, or a sync after `skein cutover {id} --revert`"
                ));
            }
            None => {}
        }
        if let Some(problem) = revised.problems.first() {
            return keeps(format!(
                "the new ones do not fit the columns that it was copied with ({}: {}). Unless the source has changed to fit them, {}",
                problem.what, problem.why, problem.next
            ));
        }
        let is_rewritten = match rules_change::compare(&TableRules::from_plan(&self.plan), &revised.plan, false) {
            Ok(change) => change.outdated == Outdated::Everything,
            Err(why) => return keeps(format!("its rounds are refused, because {why}. {again}")),
        };
        let is_read_otherwise = self.plan.source.reading != revised.plan.source.reading;
        let mut how = match (is_rewritten, is_read_otherwise) {
            (true, _) => "the table is rewritten: every partition is copied again",
            (false, true) if self.plan.source.reading.window != revised.plan.source.reading.window => {
                "partitions that enter the window are copied. Those that leave it are removed only after a further approval"
            }
            (false, true) => "files that are now read in another way are copied again",
            (false, false) => "no row is copied for that",
        }
        .to_owned();
        if is_rewritten && migration.held() > 0 || migration.phase == Phase::Paused {
            how.push_str(&format!(
                ". The table is paused or has held partitions, and may need `skein resume {id}` first"
            ));
        }
        if adds_masks {
            return (
                RulesEffect::Rewritten,
                format!("the approved masks start a round, as `skein sync` does, and {how}"),
            );
        }
        if policy.spec.follow.is_none() {
            let sync = format!("it keeps the old rules until `skein sync {}` applies the new ones", migration.dataset);
            return (RulesEffect::NeedsSync, format!("{sync}, and {how}"));
        }
        let effect = if is_rewritten || is_read_otherwise { RulesEffect::Rewritten } else { RulesEffect::Updated };
        (effect, format!("its next round or sync applies them, and {how}"))
    }
}

/// The warning for a policy that names another target than the table has.
fn other_target(migration: &Migration, policy: &Policy) -> Option<String> {
    let wanted = &policy.spec.target;
    let name = wanted.name.render(&migration.dataset);
    if name == migration.target && wanted.connection == migration.target_connection {
        return None;
    }
    Some(format!(
        "it stays {} in {}: a changed target.name or target.connection does not move a published table. To get {name} in {}, \
         migrate the source under a policy of another name",
        migration.target, migration.target_connection, wanted.connection
    ))
}
