//! Tells the command lines of 0.3 and 0.4 the hash of a plan that they cannot hash correctly.
//!
//! They print the hash of the plan as they have parsed it, and not the hash that the node sends. A stand-in or a field that they drop
//! changes it. They also print the plan's notes, so a note can correct them.

use std::sync::LazyLock;

use skein_model::hash::{Hash256, canonical_json};
use skein_model::note::WorkNote;
use skein_model::plan::{Plan, Planned};

use super::{ApiVersion, Downgrade, Shape};
use crate::api::PlannedDataset;

static PLAN: LazyLock<Shape> = LazyLock::new(Shape::of::<Plan>);

/// Adds a note with the plan's hash, if the command line of 0.4 would print another one after getting the values of `caller`.
///
/// The note changes the printed hash too, so a plan that 0.4 hashes correctly must not get one.
pub fn note_true_hash(planned: &mut PlannedDataset, caller: ApiVersion) {
    let (Planned::Ready(plan), Some(hash)) = (&mut planned.planned, planned.hash) else { return };
    if !is_hashed_correctly(plan, hash, caller) {
        let note = WorkNote::TrueHash { hash: hash.to_string() };
        plan.notes.push_front(note);
    }
}

fn is_hashed_correctly(plan: &Plan, hash: Hash256, caller: ApiVersion) -> bool {
    let Ok(json) = canonical_json(plan) else { return false };
    // A comparison is shown without its masked partition values.
    let is_as_stored = Hash256::of(json.as_bytes()) == hash;
    // The fields that plans have gained since 0.4. The last can be in any of a plan's sources.
    let has_new_fields =
        plan.notes.writes_kinds() || !plan.omissions.is_empty() || json.contains(r#""reusedFields":["#);
    let has_stand_ins =
        Downgrade::to(caller).is_some_and(|downgrade| !matches!(downgrade.apply(&PLAN, &json), Ok(None)));
    is_as_stored && !has_new_fields && !has_stand_ins
}

#[cfg(test)]
mod tests {
    use skein_model::omission::Omission;
    use skein_model::plan::StageKind;
    use skein_planner::samples::ready;

    use super::*;

    fn is_noted(plan: &Plan, caller: ApiVersion) -> bool {
        let unchanged = PlannedDataset {
            planned: Planned::Ready(Box::new(plan.clone())),
            hash: Some(plan.hash()),
            estimated_seconds: 0,
            adoptable_bytes: 0,
        };
        let mut planned = unchanged.clone();
        note_true_hash(&mut planned, caller);
        let Planned::Ready(sent) = &planned.planned else { panic!("it was ready") };
        let is_noted =
            sent.notes.iter().next().is_some_and(|note| note.to_string().ends_with(&plan.hash().to_string()));
        assert!(is_noted || planned == unchanged);
        is_noted
    }

    #[test]
    fn only_a_plan_that_the_caller_cannot_hash_names_its_hash() {
        let mut plain = ready("");
        assert!(is_noted(&plain, ApiVersion::V0_4), "it drops the kinds of the notes");
        plain.notes.omit_kinds();
        assert!(!is_noted(&plain, ApiVersion::V0_3));

        let mut packed = plain.clone();
        packed.stages[0].kind = StageKind::Pack;
        assert!(is_noted(&packed, ApiVersion::V0_3));
        assert!(!is_noted(&packed, ApiVersion::V0_4));

        let mut incomplete = plain;
        incomplete.omissions.add(Omission::other("an index"));
        assert!(is_noted(&incomplete, ApiVersion::V0_4));
    }
}
