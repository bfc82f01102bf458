//! Compares a first plan with the abilities of its target's catalog.

use skein_model::connection::{Ability, CatalogAbilities, HostedCatalog};
use skein_model::data_plane::AbilitiesRequest;
use skein_model::note::{TargetNote, Warning};
use skein_model::partitioning::Transform;
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::{Code, Problem};
use skein_model::round::HANDOVER_SNAPSHOT_PROPERTY;
use skein_policy::Policy;

use crate::existing;

/// With either of these table properties, the snapshot management of S3 Tables fails.
const RETENTION_PROPERTIES: [&str; 2] = ["history.expire.max-snapshot-age-ms", "history.expire.min-snapshots-to-keep"];

/// Refuses a plan that needs a missing ability, and notes the other missing ones.
#[must_use]
pub fn admit(policy: &Policy, mut plan: Box<Plan>, found: &CatalogAbilities) -> Planned {
    let AbilitiesRequest { connection, name, new_table } = existing::abilities_request(&plan);
    let dataset = plan.source.dataset.clone();
    let mut problems = Vec::from_iter(found.refusal_of(&name).map(|problem| problem.of(&dataset)));
    let mut refuse = |why: String, next: &str| {
        problems.push(Problem::new(Code::RuleInapplicable, format!("target {name}"), why, next).of(&dataset));
    };
    if new_table.is_some_and(|table| table.format_version == 3) {
        match &found.format_3 {
            Ability::Present => {}
            Ability::Missing(why) => refuse(
                format!("the catalog does not take format version 3: {why}"),
                "leave spec.target.formatVersion out, or use another catalog",
            ),
            Ability::Unknown(_) => {
                plan.notes.push(TargetNote::Version3Unknown {
                    connection: connection.clone(),
                    database: name.database.clone(),
                });
            }
        }
    }
    if let Ability::Missing(why) = &found.commits {
        if existing::needs_commits(policy, &plan) {
            refuse(
                format!("the catalog takes no commits: {why}"),
                "grant the right to change tables, use another catalog, or copy into a new table without follow and cutover",
            );
        } else {
            plan.notes.push(TargetNote::CatalogTakesNoCommits);
        }
    }
    // Registering a table may be a right of its own, so this is no refusal.
    if matches!(found.create, Ability::Missing(_)) {
        plan.notes
            .push_front(Warning::CreationForbidden { connection: connection.clone(), database: name.database.clone() });
    }
    if matches!(found.tags, Ability::Missing(_)) {
        let property = HANDOVER_SNAPSHOT_PROPERTY.to_owned();
        plan.notes.push(match found.hosted {
            Some(HostedCatalog::S3Tables) => TargetNote::NoTagInS3Tables { property },
            _ => TargetNote::CatalogKeepsNoTags { property },
        });
    }
    if found.hosted == Some(HostedCatalog::S3Tables) {
        plan.notes.push(TargetNote::UnreferencedFilesInS3Tables);
    }
    for warning in limits(&plan, found.hosted) {
        plan.notes.push_front(warning);
    }
    if problems.is_empty() {
        return Planned::Ready(plan);
    }
    Planned::Refused(Refusal { dataset, target: Some(name), problems, notes: plan.notes })
}

/// These limits are known only from the services' documentation, and may be lifted, so they refuse no plan.
fn limits(plan: &Plan, hosted: Option<HostedCatalog>) -> Vec<Warning> {
    let target = &plan.target;
    let mut warnings = Vec::new();
    match hosted {
        Some(HostedCatalog::S3Tables) => {
            let mut names = vec![target.name.to_string()];
            names.extend(target.columns.iter().map(|column| column.name.clone()));
            names.retain(|name| name.contains(char::is_uppercase));
            if !names.is_empty() {
                warnings.push(Warning::CapitalsInS3Tables { names });
            }
            let properties: Vec<String> = target
                .properties
                .keys()
                .filter(|name| RETENTION_PROPERTIES.contains(&name.as_str()))
                .cloned()
                .collect();
            if !properties.is_empty() {
                warnings.push(Warning::RetentionInS3Tables { properties });
            }
        }
        Some(HostedCatalog::Databricks) => {
            let transformed = plan.chosen_partitioning().iter().filter(|field| field.transform != Transform::Identity);
            let fields: Vec<String> =
                transformed.map(|field| format!("{} of {}", field.transform, field.column)).collect();
            if !fields.is_empty() {
                warnings.push(Warning::TransformsInDatabricks { fields });
            }
        }
        _ => {}
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_warns_only_of_the_limits_of_its_own_catalog() {
        let services = [Some(HostedCatalog::S3Tables), Some(HostedCatalog::Databricks), None];
        let mut plan = crate::samples::ready("");
        plan.target.columns.truncate(1);
        assert!(services.iter().all(|hosted| limits(&plan, *hosted).is_empty()));

        let target = &mut plan.target;
        target.columns[0].name = "userId".to_owned();
        target.properties.insert(RETENTION_PROPERTIES[1].to_owned(), "5".to_owned());
        target.partitioning[0].transform = Transform::Bucket(4);
        let capitals = Warning::CapitalsInS3Tables { names: vec!["userId".to_owned()] };
        let retention = Warning::RetentionInS3Tables { properties: vec![RETENTION_PROPERTIES[1].to_owned()] };
        let fields = vec![format!("bucket[4] of {}", target.partitioning[0].column)];
        let expected = [vec![capitals, retention], vec![Warning::TransformsInDatabricks { fields }], Vec::new()];
        assert_eq!(services.map(|hosted| limits(&plan, hosted)), expected);
    }
}
