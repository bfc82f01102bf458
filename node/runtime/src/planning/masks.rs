//! Inspects a policy's tables until each mask that may be skipped has found its column, and checks that a load keeps the masks of
//! the table that it writes.
//!
//! Each commit records its masks in the table, so that a load from any ledger finds them. After migration A has redacted `email`, the
//! table has `skein.masked.A.email = [{"id":2,"field":[],"with":"Redact"}]`, and any other load must redact, drop or lift that column.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use skein_decisions::ownership::loads;
use skein_decisions::round::drift::purge;
use skein_expr::resolver;
use skein_ledger::State;
use skein_ledger::protection::Concealment;
use skein_model::data_plane::{Class, Failure, InspectRequest};
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::inspection::Inspection;
use skein_model::plan::{Origin, Plan, PlanKind, Refusal, TargetColumn, loaded_from};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::round::{LocationKey, Ownership, PartitionScope, TargetHead};
use skein_model::source::DescribedBy;
use skein_model::text::sql::quote_identifier;
use skein_model::types::is_same_name;
use skein_planner::name_in_rules;
use skein_policy::rules::MaskColumn;
use skein_policy::rules::exception::is_part_of;
use skein_policy::{MaskSearch, Policy, UnusedMask};
use tokio::time::timeout;

use super::inputs::FEW_FILES;
use crate::core::{Core, DocumentError};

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
        for part in tables.chunks(core.budget.size()) {
            let mut inspections = Vec::new();
            for table in part {
                if search.needs(table) {
                    let inspection = inspect(core, policy, table, sampled_files);
                    inspections.push(core.budget.run_for_caller(&policy.spec.source.connection, inspection));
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
        known_target: None,
    };
    core.inspect_for(&policy.metadata.owner, request).await
}

/// The problem of a first copy or a round that would load clear values into a column that the table masks.
///
/// The ledger knows the masks of its own tables before their commits record them.
pub async fn missing_in_load(core: &Core, policy: &Policy, plan: &Plan) -> Result<Option<Problem>, DocumentError> {
    for (other, hash) in core.ledger.read(|state| masking_policies(core, state, plan)) {
        let approved = super::drift::plan_in_force(core, hash).await?;
        let origin = format!("policy {}", other.metadata.name);
        if let Some(problem) = refusal(&table_masks(&other, &approved), &origin, policy, plan) {
            return Ok(Some(problem));
        }
    }
    let head = plan.found_head().or(plan.base());
    Ok(core.ledger.read(|state| missing_by_record(state, policy, plan, head)))
}

/// The same for the commit on `head`, because another load can record a mask while a plan waits for its approval or runs.
#[must_use]
pub fn missing_in_commit(core: &Core, plan: &Plan, head: Option<&TargetHead>) -> Option<Problem> {
    let policy = policy_of_rows(core, plan).filter(|_| !plan.source.files.is_empty())?;
    core.ledger.read(|state| missing_by_record(state, &policy, plan, head))
}

/// The policy under which `plan` copies rows of its source. Other plans, such as rollbacks, bring no new values.
fn policy_of_rows(core: &Core, plan: &Plan) -> Option<Arc<Policy>> {
    if !matches!(plan.kind(), PlanKind::FirstCopy | PlanKind::Update(_)) {
        return None;
    }
    core.ledger.read(|state| core.parsed_version(state.version_of(state.migration(plan.migration)?)?))
}

/// The record does not say which load came first, so each follows the masks of all others.
fn missing_by_record(state: &State, policy: &Policy, plan: &Plan, head: Option<&TargetHead>) -> Option<Problem> {
    let table = &head?.ownership;
    let mut others = loads::writers(table, plan.found_files()).into_iter().filter(|id| *id != plan.migration);
    others.find_map(|id| {
        let mut masks = recorded_masks(table, id);
        if masks.is_empty() {
            masks = masks_of_source(state, table, id, plan);
        }
        let mut problem = refusal(&masks, "another load", policy, plan)?;
        // Two loads that change to the same weaker mask, or to a new key, would otherwise wait for each other.
        let property = format!("{}COLUMN", property_prefix(id));
        problem.next +=
            &format!(". To change the mask of all loads, first set the table's property {property} to `[]`");
        Some(problem)
    })
}

/// Release 0.6 recorded the source of the load `id`, but not its masks. The masks that protect that source stand in for them.
fn masks_of_source(state: &State, table: &Ownership, id: MigrationId, plan: &Plan) -> TableMasks {
    let (_, locations) =
        loaded_from::split(table.properties.get(&loaded_from::property(id)).map_or("", String::as_str));
    let locations: Vec<LocationKey> = locations.into_iter().map(LocationKey::of).collect();
    let loader = state.migration(id).map(|load| &load.policy);
    let mut masks = TableMasks::new();
    for protection in state.protections().all() {
        let is_source = locations.iter().any(|key| protection.source.location.as_deref() == Some(key.borrow()));
        if !is_source || loader.is_some_and(|loader| *loader != protection.policy) {
            continue;
        }
        let hidden = protection.columns.iter().flat_map(|columns| &columns.hidden);
        for hidden in hidden.filter(|hidden| hidden.is_masked()) {
            for column in &plan.target.columns {
                if let Some(mask) = ColumnMask::of(&hidden.path, &column.name, hidden.with) {
                    masks.entry(column.name.clone()).or_default().push(mask);
                }
            }
        }
    }
    masks
}

/// Refuses a load that neither has nor lifts one of the masks that `origin` has `required`.
fn refusal(required: &TableMasks, origin: &str, policy: &Policy, plan: &Plan) -> Option<Problem> {
    let name = clear_column(required, policy, plan)?;
    let why = format!(
        "{origin} masks it in {}, and this load would write clear values, mask less of them, or hash them with another key",
        plan.target.name
    );
    let next = "add the same mask to this policy, or one `with: none` to publish the values in clear. If the source's values are \
                masked already, state that with a rule in schema.compute whose `sql` is only the column's name";
    let problem = Problem::new(Code::RuleInapplicable, format!("column {name}"), why, next);
    Some(problem.with_kind(ProblemKind::UnmaskedLoad).of(&plan.source.dataset))
}

/// The properties that a commit of `plan` sets to record its masks in `table`.
#[must_use]
pub fn record(core: &Core, plan: &Plan, table: &Ownership) -> BTreeMap<String, String> {
    policy_of_rows(core, plan).map(|policy| changed_properties(&policy, plan, table)).unwrap_or_default()
}

/// Each column has its own property, because catalogs limit the length of a value. A mask that has ended leaves an empty list.
fn changed_properties(policy: &Policy, plan: &Plan, table: &Ownership) -> BTreeMap<String, String> {
    let mut masks = applied_masks(policy, plan);
    for column in recorded_masks(table, plan.migration).into_keys() {
        masks.entry(column).or_default();
    }
    let mut properties = BTreeMap::new();
    for (column, masks) in masks {
        properties.insert(property_prefix(plan.migration) + &column, property_value(&masks));
    }
    properties.retain(|name, value| table.properties.get(name) != Some(&*value));
    properties
}

/// The masks that the plan's rows have. A rule with `ifMissing: skip` can name a column or a field that this source lacks.
fn applied_masks(policy: &Policy, plan: &Plan) -> TableMasks {
    let mut masks = table_masks(policy, plan);
    masks.retain(|name, _| column_named(plan, name).is_some_and(|one| matches!(one.origin, Origin::Computed { .. })));
    masks
}

fn property_value(masks: &[ColumnMask]) -> String {
    serde_json::to_string(masks).expect("a mask always has a JSON form")
}

fn property_prefix(migration: MigrationId) -> String {
    format!("skein.masked.{migration}.")
}

/// A value that cannot be read, perhaps of a later release, counts as the strongest mask.
fn recorded_masks(table: &Ownership, migration: MigrationId) -> TableMasks {
    let prefix = property_prefix(migration);
    let strongest = || vec![ColumnMask { id: None, field: Vec::new(), with: Concealment::Redact, key: None }];
    let mut masks = TableMasks::new();
    for (name, value) in &table.properties {
        if let Some(column) = name.strip_prefix(&prefix) {
            masks.insert(column.to_owned(), serde_json::from_str(value).unwrap_or_else(|_| strongest()));
        }
    }
    masks
}

/// The same for a round, because the table may have got a mask since the load's first copy, or the load may have lost one.
pub async fn missing_in_round(core: &Core, policy: &Policy, plan: &Plan) -> Result<Option<Refusal>, DocumentError> {
    if plan.source.files.is_empty() {
        return Ok(None);
    }
    Ok(missing_in_load(core, policy, plan).await?.map(|problem| refusal_of(plan, problem)))
}

/// Refuses a finished plan for one reason.
pub(super) fn refusal_of(plan: &Plan, problem: Problem) -> Refusal {
    Refusal {
        dataset: plan.source.dataset.clone(),
        target: Some(plan.target.name.clone()),
        problems: vec![problem],
        notes: Default::default(),
    }
}

/// The problem of a `table` with the masks of `rules`, in which the rows of another load lack one of them. A load gets its own masks
/// before it asks this, so two never wait for each other.
pub async fn missing_in_others(
    core: &Core,
    policy: &Policy,
    rules: &Plan,
    table: &Ownership,
) -> Result<Option<Problem>, DocumentError> {
    for id in loads::writers(table, &[]).into_iter().filter(|id| *id != rules.migration) {
        // The ledger also knows whether one of its own loads lacks a column, or lifts the mask.
        let known = core.ledger.read(|state| {
            let load = state.migration(id).filter(|one| one.is_published())?;
            Some((core.parsed_policy(state.record_of(load)?)?, load.first_plan()?.hash))
        });
        let known = match known {
            Some((loader, hash)) => Some((loader, super::drift::plan_in_force(core, hash).await?)),
            None => None,
        };
        let recorded = recorded_masks(table, id);
        for (column, masks) in applied_masks(policy, rules) {
            if recorded.get(&column).is_some_and(|theirs| masks.iter().all(|mask| mask.is_among(theirs))) {
                continue;
            }
            let statement = format!("{}{column} to `{}`", property_prefix(id), property_value(&masks));
            let required = TableMasks::from([(column.clone(), masks)]);
            let loader = match &known {
                Some((loader, load)) if clear_column(&required, loader, load).is_none() => continue,
                Some((_, load)) => format!("policy {}", load.policy),
                None => format!("migration {id} of another ledger"),
            };
            return Ok(Some(purge::unmasked_load(&rules.target.name, &loader, &column, &statement)));
        }
    }
    Ok(None)
}

/// The other policies that have published rows with masks in the plan's target before this load, each with its first plan.
fn masking_policies(core: &Core, state: &State, plan: &Plan) -> Vec<(Arc<Policy>, Hash256)> {
    let mut found = Vec::new();
    let uuid = plan.found_head().map(|head| head.uuid);
    let loaded_at = state.migration(plan.migration).and_then(|load| load.committed_at).unwrap_or(u64::MAX);
    // A new policy is the way to take over a table whose documents are lost.
    let readable = state.named(&plan.target.name).filter(|one| !state.lacks_essential_documents(one));
    for migration in readable.filter(|one| one.policy != plan.policy && one.is_published()) {
        if let Some(intent) = migration.first_intent()
            && Some(intent.table.uuid) == uuid
            && migration.committed_at.is_none_or(|at| at <= loaded_at)
            && let Some(other) = state.record_of(migration).and_then(|record| core.parsed_policy(record))
            && !other.spec.schema_of(&migration.dataset).mask.is_empty()
        {
            found.push((other, intent.plan));
        }
    }
    found
}

fn column_named<'a>(plan: &'a Plan, name: &str) -> Option<&'a TargetColumn> {
    plan.target.columns.iter().find(|column| is_same_name(&column.name, name))
}

/// The first column in which `plan` neither has nor lifts one of the `required` masks.
fn clear_column<'a>(required: &TableMasks, policy: &Policy, plan: &'a Plan) -> Option<&'a str> {
    if required.is_empty() {
        return None;
    }
    let is_creator = plan.found_head().is_none();
    let rules = policy.spec.schema_of(&plan.source.dataset);
    let mut lifting = policy.spec.masks_of(&plan.source.dataset);
    lifting.retain(MaskColumn::is_lifted);
    for (column, ids) in plan.target.columns.iter().zip(plan.target.field_ids()) {
        let mut wanted: Vec<&ColumnMask> = Vec::new();
        for (name, masks) in required {
            // The owners of an existing table may have renamed the column.
            wanted.extend(
                masks.iter().filter(|mask| is_same_name(name, &column.name) || !is_creator && mask.id == Some(ids.id)),
            );
        }
        let own = masks_of(&rules.mask, plan, column);
        wanted.retain(|mask| !masks_of(&lifting, plan, column).iter().any(|lifted| lifted.reaches(mask)));
        if is_creator {
            // Later loads may hide more than the table's creator. That does not change its own mask, unless they have a key.
            wanted.retain(|mask| mask.key.is_some() || !own.iter().any(|one| one.reaches(mask)));
        }
        let is_harmless = match &column.origin {
            Origin::Source { .. } => wanted.is_empty(),
            Origin::Computed { replaces, .. } => {
                wanted.iter().all(|mask| mask.is_among(&own))
                    || replaces.as_ref().is_some_and(|name| is_computed_as_itself(policy, plan, name))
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

/// The masks of each masked column, by its name in the table.
type TableMasks = BTreeMap<String, Vec<ColumnMask>>;

/// A mask of a column, or of one of its fields. Tables store its JSON form.
#[derive(Serialize, Deserialize)]
struct ColumnMask {
    /// The column's field id.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<i32>,
    /// The path below the column, in lower case. The column itself may have another name in each policy.
    field: Vec<String>,
    with: Concealment,
    /// The fingerprint of a keyed hash's key. Under another key, equal values would no longer join.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
}

impl ColumnMask {
    /// The mask of `path`, if that is the `column` or one of its fields.
    fn of(path: &str, column: &str, with: Concealment) -> Option<Self> {
        let field = path.split('.').skip(column.split('.').count()).map(str::to_lowercase);
        is_part_of(path, column).then(|| Self { id: None, field: field.collect(), with, key: None })
    }

    /// Whether it applies to all values that `other` applies to.
    fn reaches(&self, other: &Self) -> bool {
        other.field.starts_with(&self.field)
    }

    /// Whether one of `masks` hides all that it hides, and has no other key.
    fn is_among(&self, masks: &[Self]) -> bool {
        masks.iter().any(|mask| {
            let has_other_key = mask.key.is_some() && self.key.is_some() && mask.key != self.key;
            mask.reaches(self) && mask.with.covers(self.with) && !has_other_key
        })
    }
}

fn table_masks(policy: &Policy, plan: &Plan) -> TableMasks {
    let rules = policy.spec.schema_of(&plan.source.dataset);
    let mut all = TableMasks::new();
    for (column, ids) in plan.target.columns.iter().zip(plan.target.field_ids()) {
        for mask in masks_of(&rules.mask, plan, column) {
            all.entry(column.name.clone()).or_default().push(ColumnMask { id: Some(ids.id), ..mask });
        }
    }
    all
}

fn masks_of(rules: &[MaskColumn], plan: &Plan, column: &TargetColumn) -> Vec<ColumnMask> {
    let mut masks = Vec::new();
    for rule in rules {
        if let Some(mask) = ColumnMask::of(&rule.column, name_in_rules(column), Concealment::of(rule)) {
            let key = rule.key.as_ref().and_then(|name| plan.masking.keys.get(name)).cloned();
            masks.push(ColumnMask { key, ..mask });
        }
    }
    masks
}

#[cfg(test)]
mod tests {
    use skein_model::ids::{Generation, PolicyName};
    use skein_model::plan::Planned;
    use skein_model::plan::change::{ChangeMode, PlannedChange, marker_property};
    use skein_model::source::SourceColumn;
    use skein_planner::samples::{inspection, planned, policy, ready};

    use super::*;

    const REDACTED: &str = "  schema: { mask: [{ column: c, with: redact }] }\n";

    fn as_guest(mut plan: Plan) -> Plan {
        let base = TargetHead::default();
        plan.change = Some(Box::new(PlannedChange { mode: ChangeMode::Append, base, files: Vec::new(), table: None }));
        plan
    }

    #[test]
    fn a_mask_follows_a_column_that_the_owners_have_renamed() {
        let mut load = as_guest(ready(""));
        load.target.columns[2].name = "renamed".to_owned();
        assert_eq!(
            clear_column(&table_masks(&policy(REDACTED), &ready(REDACTED)), &policy(""), &load),
            Some("renamed")
        );
    }

    #[test]
    fn the_creator_must_mask_what_a_later_load_masks_but_may_keep_its_own_mask() {
        let required = table_masks(&policy(REDACTED), &ready(REDACTED));
        let found = |spec: &str| clear_column(&required, &policy(spec), &ready(spec)).map(str::to_owned);
        assert_eq!(found("").as_deref(), Some("c"));
        assert_eq!(found(&REDACTED.replace("redact", "hash")), None);
        assert_eq!(found(&REDACTED.replace("redact", "none")), None);
    }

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
            let found =
                clear_column(&table_masks(&policy(&spec(MASK)), &ready(&spec(MASK))), &policy(&spec(rules)), &load);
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
            ("c, with: redact", "c, with: none", None),
            ("c, with: redact", "home, with: none", Some("c")),
            ("home.street, with: hash", "home.street, with: none", None),
            ("home.street, with: hash", "home, with: none", None),
            ("home, with: redact", "home.zip, with: none", Some("home")),
        ] {
            let (other, approved) = with_mask(of_table);
            let (own, load) = with_mask(of_load);
            let load = as_guest(*load);
            let recorded = Ownership {
                properties: changed_properties(&other, &approved, &Ownership::default()),
                ..Ownership::default()
            };
            let refused = refusal(&recorded_masks(&recorded, approved.migration), "a load", &own, &load);
            let expected = expected.map(|name| format!("column {name}"));
            assert_eq!(refused.map(|problem| problem.what), expected, "{of_load} into {of_table}");
        }
    }

    #[test]
    fn the_record_follows_the_masks_and_an_unmasked_table_has_none() {
        let changed = |spec: &str, table: &Ownership| changed_properties(&policy(spec), &ready(spec), table);
        let mut table = Ownership::default();
        assert!(changed("", &table).is_empty());
        let skipped = "  schema: { mask: [{ column: c, with: redact, ifMissing: skip }] }\n";
        let mut lacking = ready("");
        lacking.target.columns[2].origin = Origin::Constant { value: None };
        assert!(changed_properties(&policy(skipped), &lacking, &table).is_empty());

        table.properties = changed(REDACTED, &table);
        let name = format!("skein.masked.{}.c", ready("").migration);
        assert_eq!(table.properties, [(name.clone(), r#"[{"id":3,"field":[],"with":"Redact"}]"#.to_owned())].into());
        assert!(changed(REDACTED, &table).is_empty());
        assert_eq!(changed("", &table), [(name, "[]".to_owned())].into());
    }

    #[test]
    fn a_first_load_keeps_the_masks_of_every_load_whose_rows_are_in_the_table() {
        let other = MigrationId::derive(&PolicyName("other".to_owned()), Generation(1), &inspection().dataset);
        let id = other.to_string();
        let marker = marker_property(other);
        let hashed = r#"[{"field":[],"with":"Hash"}]"#;
        for mode in [ChangeMode::Append, ChangeMode::ReplacePartitions, ChangeMode::Upsert] {
            for (property, value, record, spec, is_refused) in [
                ("skein.migration", id.as_str(), hashed, "", true),
                ("skein.migration", id.as_str(), hashed, REDACTED, false),
                ("skein.migration", id.as_str(), "[]", "", false),
                ("skein.migration", id.as_str(), "unreadable", "", true),
                (marker.as_str(), "1", hashed, "", true),
                (marker.as_str(), "1 rolled back", hashed, "", false),
            ] {
                let mut base = TargetHead::default();
                base.ownership.properties.insert(property.to_owned(), value.to_owned());
                base.ownership.properties.insert(property_prefix(other) + "c", record.to_owned());
                let mut load = ready(spec);
                load.change = Some(Box::new(PlannedChange { mode, base, files: Vec::new(), table: None }));
                let refused = missing_by_record(&State::default(), &policy(spec), &load, load.found_head());
                assert_eq!(refused.is_some(), is_refused, "{property} = {value}, {record}, {spec}");
            }
        }
    }
}
