//! Inspects a policy's tables until each mask that may be skipped has found its column, and checks that a load keeps the masks of
//! the approved table that it writes.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skein_decisions::round::drift::purge;
use skein_expr::resolver;
use skein_ledger::protection::Concealment;
use skein_ledger::{Migration, State};
use skein_model::data_plane::{Class, Failure, InspectRequest};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::plan::{Origin, Plan, Refusal, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::round::PartitionScope;
use skein_model::source::DescribedBy;
use skein_model::text::sql::quote_identifier;
use skein_policy::rules::exception::is_part_of;
use skein_policy::{MaskSearch, Policy, UnusedMask};
use tokio::time::timeout;

use super::inputs::FEW_FILES;
use crate::core::{Core, DocumentError};

const TABLES_AT_ONCE: usize = 8;
/// Half the time that the API has for an answer. The result counts the tables that were not reached.
const TIME_LIMIT: Duration = Duration::from_secs(60);

/// The masks that match none of the `selected` tables, each of which comes with its target.
///
/// # Errors
/// When such a mask looks like a typo, or the source is unavailable.
pub async fn unused(
    core: &Core,
    policy: &Policy,
    selected: &[(TableName, TableName)],
) -> Result<Vec<UnusedMask>, Problem> {
    let tables: Vec<TableName> = selected.iter().map(|(table, _)| table.clone()).collect();
    let mut search = MaskSearch::new(&policy.spec, &tables);
    match timeout(TIME_LIMIT, search_tables(core, policy, tables, &mut search)).await {
        Ok(searched) => searched?,
        Err(_) => tracing::warn!(policy = %policy.metadata.name, "the search for the columns of masks took too long"),
    }
    search.finish()
}

/// Inspects a few files of each table, and then all files of those whose columns no catalog declares.
async fn search_tables(
    core: &Core,
    policy: &Policy,
    mut tables: Vec<TableName>,
    search: &mut MaskSearch<'_>,
) -> Result<(), Problem> {
    for sampled_files in [Some(FEW_FILES), None] {
        let mut undescribed = Vec::new();
        for part in tables.chunks(TABLES_AT_ONCE) {
            let mut inspections = Vec::new();
            for table in part {
                if search.needs(table) {
                    inspections.push(inspect(core, policy, table, sampled_files));
                }
            }
            for inspection in join_all(inspections).await {
                match inspection {
                    Ok(inspection) => {
                        search.add(&inspection);
                        if matches!(inspection.described_by, DescribedBy::Footers | DescribedBy::Description) {
                            undescribed.push(inspection.dataset);
                        }
                    }
                    // The table stays unchecked, and its own plan is refused with this problem.
                    Err(failure) if failure.class == Class::Permanent => {}
                    Err(failure) => return Err(failure.problem),
                }
            }
        }
        tables = undescribed;
    }
    Ok(())
}

async fn inspect(
    core: &Core,
    policy: &Policy,
    table: &TableName,
    sampled_files: Option<usize>,
) -> Result<Inspection, Failure> {
    let mut reading = policy.spec.reading_of(table);
    reading.sampled_files = sampled_files;
    // Only the columns' names are wanted, and the table may be published under an earlier reading.
    reading.is_strict = false;
    let request = InspectRequest {
        connection: policy.spec.source.connection.clone(),
        dataset: table.clone(),
        target_connection: policy.spec.target.connection.clone(),
        target: policy.spec.target.name.render(table),
        scope: PartitionScope::All,
        reading,
    };
    core.inspect_for(&policy.metadata.owner, request).await
}

/// The problem of a first copy or a round that would load clear values into a column that the team's approved table masks.
pub async fn missing_in_load(core: &Core, policy: &Policy, plan: &Plan) -> Result<Option<Problem>, DocumentError> {
    for (other, hash) in core.ledger.read(|state| masking_policies(core, state, policy, plan)) {
        let approved = super::drift::plan_in_force(core, hash).await?;
        if let Some(name) = clear_column(&other, &approved, policy, plan) {
            let why = format!(
                "policy {} masks it in {}, and this load would write clear values, or mask less of them",
                other.metadata.name, plan.target.name
            );
            let next = "add the same mask to this policy. If the source's values are masked already, state that with a rule in \
                        schema.compute whose `sql` is only the column's name";
            return Ok(Some(
                Problem::new(Code::RuleInapplicable, format!("column {name}"), why, next).of(&plan.source.dataset),
            ));
        }
    }
    Ok(None)
}

/// The same for a round, because the table may have got a mask since the load's first copy, or the load may have lost one.
pub async fn missing_in_round(core: &Core, policy: &Policy, plan: &Plan) -> Result<Option<Refusal>, DocumentError> {
    if plan.source.files.is_empty() {
        return Ok(None);
    }
    Ok(missing_in_load(core, policy, plan).await?.map(|problem| Refusal {
        dataset: plan.source.dataset.clone(),
        target: Some(plan.target.name.clone()),
        problems: vec![problem],
        notes: Default::default(),
    }))
}

/// The problem of a table with the masks of `rules`, in which another policy's rows lack one of them. A table gets its own masks
/// before it asks this, so two policies never wait for each other.
pub async fn missing_in_guests(
    core: &Core,
    migration: &Migration,
    policy: &Policy,
    rules: &Plan,
) -> Result<Option<Problem>, DocumentError> {
    let uuid = migration.first_intent().map(|intent| intent.table.uuid);
    for id in core.ledger.read(|state| state.guests_of(migration)) {
        let guest = core.ledger.read(|state| {
            // No command of Skein can mask the rows of a retired source, so nothing should wait for that.
            let guest = state.migration(id).filter(|one| one.is_published() && !one.has_retired_source())?;
            Some((core.parsed_policy(state.record_of(guest)?)?, guest.first_plan()?.hash))
        });
        let Some((loader, hash)) = guest else { continue };
        let load = super::drift::plan_in_force(core, hash).await?;
        if load.found_head().map(|head| head.uuid) == uuid
            && let Some(column) = clear_column(policy, rules, &loader, &load)
        {
            return Ok(Some(purge::unmasked_load(&rules.target.name, &load.policy, column)));
        }
    }
    Ok(None)
}

/// The team's other policies that have published approved rows with masks in the plan's target before this load, each with its
/// first plan.
fn masking_policies(core: &Core, state: &State, policy: &Policy, plan: &Plan) -> Vec<(Arc<Policy>, Hash256)> {
    let mut found = Vec::new();
    let uuid = plan.found_head().map(|head| head.uuid);
    let loaded_at = state.migration(plan.migration).and_then(|load| load.committed_at).unwrap_or(u64::MAX);
    // A new policy is the way to take over a table whose documents are lost.
    let readable = state.named(&plan.target.name).filter(|one| !state.lacks_essential_documents(one));
    for migration in readable.filter(|one| one.policy != plan.policy && one.is_published() && state.protects(one)) {
        if let Some(intent) = migration.first_intent()
            && Some(intent.table.uuid) == uuid
            && migration.committed_at.is_none_or(|at| at <= loaded_at)
            && let Some(other) = state.record_of(migration).and_then(|record| core.parsed_policy(record))
            && other.metadata.owner == policy.metadata.owner
            && !other.spec.schema_of(&migration.dataset).mask.is_empty()
        {
            found.push((other, intent.plan));
        }
    }
    found
}

fn clear_column<'a>(other: &Policy, approved: &Plan, policy: &Policy, plan: &'a Plan) -> Option<&'a str> {
    for masked in &approved.target.columns {
        let required = masks_of(other, approved, masked);
        if required.is_empty() {
            continue;
        }
        let Some(column) = plan.target.columns.iter().find(|column| column.name == masked.name) else { continue };
        let is_harmless = match &column.origin {
            Origin::Source { .. } => false,
            Origin::Computed { replaces, .. } => {
                let is_stated_as_masked =
                    replaces.as_ref().is_some_and(|name| is_computed_as_itself(policy, plan, name));
                let own = masks_of(policy, plan, column);
                is_stated_as_masked || required.iter().all(|wanted| own.iter().any(|mask| mask.covers(wanted)))
            }
            Origin::Constant { .. } | Origin::Table => true,
        };
        if !is_harmless {
            return Some(&column.name);
        }
    }
    None
}

/// Reads the policy's rule, because the plan's SQL also depends on the column's type.
fn is_computed_as_itself(policy: &Policy, plan: &Plan, name: &str) -> bool {
    let schema = policy.spec.schema_of(&plan.source.dataset);
    let Some(rule) = schema.compute.iter().find(|rule| rule.name.eq_ignore_ascii_case(name)) else { return false };
    rule.sql.render(resolver(&[name])).is_ok_and(|sql| sql == quote_identifier(name))
}

/// A mask of a column, or of one of its fields.
struct ColumnMask {
    /// The path below the column, in lower case. The column itself may have another name in each policy.
    field: Vec<String>,
    with: Concealment,
}

impl ColumnMask {
    /// Whether it hides all that `other` hides.
    fn covers(&self, other: &Self) -> bool {
        self.with.covers(other.with) && other.field.starts_with(&self.field)
    }
}

fn masks_of(policy: &Policy, plan: &Plan, column: &TargetColumn) -> Vec<ColumnMask> {
    let name = column.origin.source_column().unwrap_or(&column.name);
    let mut masks = Vec::new();
    for rule in &policy.spec.schema_of(&plan.source.dataset).mask {
        if is_part_of(&rule.column, name) {
            let field = rule.column.split('.').skip(name.split('.').count()).map(str::to_lowercase).collect();
            masks.push(ColumnMask { field, with: Concealment::of(rule) });
        }
    }
    masks
}

#[cfg(test)]
mod tests {
    use skein_model::plan::Planned;
    use skein_model::source::SourceColumn;
    use skein_planner::samples::{inspection, planned, policy, ready};

    use super::*;

    #[test]
    fn a_load_must_mask_the_columns_that_its_table_masks() {
        const MASK: &str = "mask: [{ column: c, with: hash }]";
        let spec = |rules: &str| format!("  schema: {{ {rules} }}\n");
        for (rules, expected) in [
            (MASK, None),
            ("drop: [c]", None),
            ("compute: [{ name: c, sql: c }]", None),
            ("compute: [{ name: c, sql: lower(c) }]", Some("c")),
            ("", Some("c")),
        ] {
            let load = ready(&spec(rules));
            let found = clear_column(&policy(&spec(MASK)), &ready(&spec(MASK)), &policy(&spec(rules)), &load);
            assert_eq!(found, expected, "{rules}");
        }
    }

    #[test]
    fn a_load_must_mask_the_same_fields_and_show_no_more_of_them() {
        let mut table = inspection();
        let data_type = "struct<street:string,zip:string>".parse().unwrap();
        table.columns.insert(0, SourceColumn { name: "home".to_owned(), data_type, partition: false });
        let with_mask = |mask: &str| {
            let spec = format!("  schema: {{ mask: [{{ column: {mask} }}] }}\n");
            let Planned::Ready(plan) = planned(&spec, &table) else { panic!("{mask} is refused") };
            (policy(&spec), plan)
        };
        for (of_table, of_load, expected) in [
            ("home.street, with: hash", "home.street, with: hash", None),
            ("home.street, with: hash", "home, with: redact", None),
            ("home.street, with: hash", "home.zip, with: hash", Some("home")),
            ("home, with: redact", "home.zip, with: redact", Some("home")),
            ("c, with: keepLast, last: 4", "c, with: keepLast, last: 2", None),
            ("c, with: keepLast, last: 4", "c, with: keepLast, last: 64", Some("c")),
            ("c, with: redact", "c, with: hash", Some("c")),
        ] {
            let (other, approved) = with_mask(of_table);
            let (own, load) = with_mask(of_load);
            assert_eq!(clear_column(&other, &approved, &own, &load), expected, "{of_load} into {of_table}");
        }
    }
}
