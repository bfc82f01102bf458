//! Tests the record of the source's views after some of the views were created.

use skein_consumers::{Options, views};
use skein_ledger::consumers::{Consumer, ConsumerState};
use skein_model::source::ViewDefinition;
use skein_protocol::consumers::ViewMapping;

fn view(name: &str) -> ViewMapping {
    ViewMapping {
        old: format!("music.{name}").parse().expect("the name is valid"),
        new: format!("music_v2.{name}").parse().expect("the name is valid"),
        definition: ViewDefinition {
            query: "SELECT song FROM music.plays".to_owned(),
            database: "music".to_owned(),
            columns: Vec::new(),
            reads: vec!["music.plays".parse().expect("the name is valid")],
        },
    }
}

/// The policy selects one of the source's two views.
fn options() -> Options {
    let mut options = crate::options();
    options.mapping.views = vec![view("selected")];
    options.mapping.other_views = Some(vec![view("other")]);
    options
}

/// The state of each view after the selected one was created.
fn states_after_creation(options: &Options, earlier: &[Consumer]) -> Vec<(String, ConsumerState)> {
    let mut created = views::migrate(options, None, false).expect("no engine is asked");
    created[0].is_created = true;
    views::uses_to_record(options, earlier, &created).into_iter().map(|one| (one.file, one.state)).collect()
}

fn with_other_view(state: ConsumerState) -> [(String, ConsumerState); 2] {
    [("view music.other".to_owned(), state), ("view music.selected".to_owned(), ConsumerState::Moved)]
}

#[test]
fn a_view_that_the_policy_does_not_select_still_needs_its_edit() {
    let options = options();
    for earlier in [Vec::new(), views::uses(&options)] {
        assert_eq!(states_after_creation(&options, &earlier), with_other_view(ConsumerState::NeedsEdit));
    }
}

#[test]
fn recorded_views_are_kept_while_the_source_cannot_be_read() {
    let mut options = options();
    let earlier = views::uses(&options);
    options.mapping.other_views = None;
    assert_eq!(states_after_creation(&options, &earlier), with_other_view(ConsumerState::NeedsEdit));
}

#[test]
fn a_view_that_was_created_earlier_stays_moved() {
    let options = options();
    let earlier: Vec<_> =
        views::uses(&options).into_iter().map(|one| Consumer { state: ConsumerState::Moved, ..one }).collect();
    assert_eq!(states_after_creation(&options, &earlier), with_other_view(ConsumerState::Moved));
}
