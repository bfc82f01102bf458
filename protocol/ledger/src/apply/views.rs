//! Views of lists are saved and deleted.

use skein_model::problem::{Code, Problem};

use super::{Applied, Stamp};
use crate::entry::Answer;
use crate::state::State;
use crate::views::{Audience, View, ViewId};

/// Views that one person keeps: more are not found beside a list.
const VIEWS_OF_ONE: usize = 50;
/// Views that are kept: a few for each of a company's people.
const VIEWS_KEPT: usize = 5_000;

pub(super) fn saved(state: &mut State, stamp: Stamp<'_>, name: &str, query: &str, audience: &Audience) -> Applied {
    let same = |view: &&mut View| {
        view.name == name && view.audience == *audience && (*audience != Audience::Own || view.by == stamp.actor)
    };
    let refused =
        |why: String, next: &str| Err(Problem::new(Code::RequestInvalid, format!("the view {name:?}"), why, next));
    if let Some(view) = state.views.values_mut().find(same) {
        if view.by != stamp.actor {
            return refused(format!("{} shares one of this name", view.by), "choose another name");
        }
        if view.query == query {
            return Ok(Answer::Unchanged);
        }
        (view.query, view.at_millis) = (query.to_owned(), stamp.at_millis);
        return Ok(Answer::Applied);
    }
    if state.views.values().filter(|view| view.by == stamp.actor).count() >= VIEWS_OF_ONE {
        return refused(format!("{} has {VIEWS_OF_ONE} already", stamp.actor), "delete some first");
    }
    if state.views.len() >= VIEWS_KEPT {
        return refused(format!("the fleet keeps {VIEWS_KEPT}, and has them"), "delete some first");
    }
    let (name, query, by) = (name.to_owned(), query.to_owned(), stamp.actor.to_owned());
    state.views.insert(stamp.index, View { name, query, audience: audience.clone(), by, at_millis: stamp.at_millis });
    Ok(Answer::Applied)
}

pub(super) fn deleted(state: &mut State, view: ViewId) -> Answer {
    match state.views.remove(&view) {
        Some(_) => Answer::Applied,
        None => Answer::Unchanged,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::Entry;
    use crate::scenario::Scenario;

    fn save(name: &str, query: &str, audience: Audience) -> Entry {
        Entry::ViewSaved { name: name.to_owned(), query: query.to_owned(), audience }
    }

    fn queries(scenario: &Scenario) -> Vec<&str> {
        scenario.state.views().values().map(|view| view.query.as_str()).collect()
    }

    #[test]
    fn a_view_that_is_saved_again_under_its_name_is_changed() {
        let mut scenario = Scenario::default();
        scenario.fact(save("stuck", "phase=paused", Audience::Own));
        assert_eq!(scenario.apply(save("stuck", "phase=paused", Audience::Own)), Answer::Unchanged);
        scenario.fact(save("stuck", "phase=quarantined", Audience::Own));
        scenario.fact(save("stuck", "text=a", Audience::All));
        assert_eq!(scenario.apply_as("bo", save("stuck", "text=b", Audience::Own)), Answer::Applied);
        assert_eq!(queries(&scenario), ["phase=quarantined", "text=a", "text=b"]);
        let taken = scenario.apply_as("bo", save("stuck", "text=c", Audience::All));
        assert!(matches!(taken, Answer::Refused(problem) if problem.why.contains("test shares one")));
        let first = *scenario.state.views().keys().next().unwrap();
        scenario.fact(Entry::ViewDeleted { view: first });
        assert_eq!(scenario.apply(Entry::ViewDeleted { view: first }), Answer::Unchanged);
        assert_eq!(queries(&scenario), ["text=a", "text=b"]);
    }

    #[test]
    fn one_person_cannot_fill_the_ledger_with_them() {
        let mut scenario = Scenario::default();
        for number in 0..VIEWS_OF_ONE {
            scenario.fact(save(&number.to_string(), "", Audience::Own));
        }
        let more = scenario.apply(save("more", "", Audience::All));
        assert!(matches!(more, Answer::Refused(problem) if problem.code == Code::RequestInvalid));
        scenario.fact(save("0", "text=a", Audience::Own));
    }
}
