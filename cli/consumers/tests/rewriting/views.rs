//! Tests the record of the source's views after some of the views were created.

use skein_consumers::{Options, report, views};
use skein_ledger::consumers::{Consumer, ConsumerState, ProofLevel, ScannedRepository};
use skein_model::source::ViewDefinition;
use skein_protocol::consumers::ViewMapping;

fn view(name: &str) -> ViewMapping {
    ViewMapping {
        old: format!("music.{name}").parse().expect("the name is valid"),
        new: format!("music_v2.{name}").parse().expect("the name is valid"),
        definition: ViewDefinition {
            query: "SELECT song FROM music.plays".to_owned(),
            database: "music".to_owned(),
            reads: vec!["music.plays".parse().expect("the name is valid")],
            ..ViewDefinition::default()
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

#[test]
fn a_view_that_is_redefined_after_its_move_must_move_again() {
    let mut options = options();
    let moved = views::uses(&options).into_iter().map(|one| Consumer { state: ConsumerState::Moved, ..one });
    let recorded = ScannedRepository {
        repository: String::new(),
        at_millis: 0,
        repeats_millis: None,
        scan: report::recorded(moved, 0, None),
        views: views::fingerprints(&options.mapping),
    };
    assert_eq!(views::still_valid(&options.mapping, &recorded).len(), 2);
    options.mapping.other_views.as_mut().unwrap()[0].definition.query.push_str(" LIMIT 1");
    let earlier = views::still_valid(&options.mapping, &recorded);
    assert_eq!(states_after_creation(&options, &earlier), with_other_view(ConsumerState::NeedsEdit));
}

#[test]
fn a_view_of_trino_gets_no_statement_in_sparks_dialect() {
    let mut options = options();
    options.mapping.views[0].definition.is_of_trino = true;
    assert_eq!(views::uses(&options)[0].state, ConsumerState::NeedsPerson);
    assert_eq!(views::migrate(&options, None, false).unwrap()[0].statement, None);
}

#[test]
fn a_view_of_trino_needs_no_edit_under_the_old_name_if_its_columns_stay() {
    let mut options = options();
    options.mapping.keeps_names = true;
    options.mapping.tables[0].columns[0].data_type = "smallint".to_owned();
    for (columns, state) in
        [("id", ConsumerState::Fine), ("song", ConsumerState::NeedsPerson), ("*", ConsumerState::NeedsPerson)]
    {
        let definition = &mut options.mapping.views[0].definition;
        definition.query = format!("SELECT {columns} FROM music.plays");
        definition.is_of_trino = true;
        definition.trino = Some(Box::default());
        assert_eq!(views::uses(&options)[0].state, state, "{columns}");
    }
}

#[test]
fn a_view_that_differs_stays_recorded_until_it_is_gone() {
    let mut options = options();
    let mut attempted = views::migrate(&options, None, false).unwrap();
    attempted[0].level = Some(ProofLevel::Differs);
    let earlier = views::uses_to_record(&options, &[], &attempted);
    let differs =
        |options: &Options| views::uses_to_record(options, &earlier, &[]).iter().any(|one| one.level.is_some());
    assert!(differs(&options));
    options.mapping.views.clear();
    assert!(!differs(&options));
}

#[test]
fn an_unchanged_view_over_a_window_is_open_until_it_is_created() {
    let mut options = options();
    options.mapping.keeps_names = true;
    options.mapping.views[0].definition.query = "SELECT id FROM music.plays".to_owned();
    assert_eq!(views::uses(&options)[0].state, ConsumerState::Fine);
    options.mapping.tables[0].window = Some("`dt` >= '2025'".to_owned());
    assert!(views::uses(&options)[0].note.contains("leaves out rows"));
    assert!(!views::uses(&options)[0].has_moved());

    let mut created = views::migrate(&options, None, false).unwrap();
    created[0].is_created = true;
    let later = views::uses_to_record(&options, &views::uses_to_record(&options, &[], &created), &[]);
    assert!(later.iter().find(|one| one.file == "view music.selected").unwrap().has_moved());
}
