//! Compares a first plan with the abilities of its target's catalog.

use skein_model::connection::{AbilitiesRequest, Ability, CatalogAbilities};
use skein_model::lifecycle::HANDOVER_SNAPSHOT_PROPERTY;
use skein_model::note::{TargetNote, Warning};
use skein_model::plan::{Plan, Planned, Refusal};
use skein_model::problem::{Code, Problem};
use skein_policy::Policy;

/// The question about a plan's target.
#[must_use]
pub fn request(plan: &Plan) -> AbilitiesRequest {
    let new_format = plan.change_mode().is_none().then_some(plan.target.format_version);
    AbilitiesRequest { connection: plan.target.connection.clone(), name: plan.target.name.clone(), new_format }
}

/// Refuses a plan that needs a missing ability, and notes the other missing ones.
#[must_use]
pub fn admit(policy: &Policy, mut plan: Box<Plan>, found: &CatalogAbilities) -> Planned {
    let AbilitiesRequest { connection, name, new_format } = request(&plan);
    let dataset = plan.source.dataset.clone();
    let mut problems = Vec::new();
    let mut refuse = |why: String, next: &str| {
        problems.push(Problem::new(Code::RuleInapplicable, format!("target {name}"), why, next).of(&dataset));
    };
    if new_format == Some(3) {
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
        if new_format.is_none() || policy.spec.follow.is_some() || policy.spec.cutover.is_some() {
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
        let note = TargetNote::CatalogKeepsNoTags { property: HANDOVER_SNAPSHOT_PROPERTY.to_owned() };
        plan.notes.push(note);
    }
    if problems.is_empty() {
        return Planned::Ready(plan);
    }
    Planned::Refused(Refusal { dataset, target: Some(name), problems, notes: plan.notes })
}
