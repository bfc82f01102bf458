use skein_model::data_plane::StagedTable;
use skein_model::ids::TableUuid;
use skein_model::round::{HANDOVER_TAG, TargetVersion};

use super::guest::marking;
use super::*;
use crate::fixture::{head, migration, uuid};

fn with_properties(properties: BTreeMap<String, String>) -> TargetHead {
    let mut head = head();
    head.ownership.properties = properties;
    head
}

#[test]
fn only_the_marker_says_that_a_round_was_applied_and_only_its_base_lets_it_be_sent() {
    let table = StagedTable {
        metadata_location: String::new(),
        metadata_hash: Hash256::default(),
        uuid: head().uuid,
        files: 0,
        rows: 0,
        bytes: 0,
    };
    let version = TargetVersion { snapshot: Some(2), ..head().version };
    let staged = StagedRound { table, base: head(), version, marker: "1:2".to_owned(), updates: Vec::new() };
    let marked = TargetHead { marker: Some("1:2".to_owned()), sequence: 9, ..head() };
    let cases = [
        ("unchanged", Some(head()), CommitVerdict::Send),
        (
            "a property was set",
            Some(TargetHead { metadata_location: "later".to_owned(), ..head() }),
            CommitVerdict::Send,
        ),
        ("applied, and others have committed since", Some(marked.clone()), CommitVerdict::Committed),
        ("another commit", Some(TargetHead { version, ..head() }), CommitVerdict::Overtaken),
        ("a commit to a branch", Some(TargetHead { sequence: 9, ..head() }), CommitVerdict::Overtaken),
        ("another table with the marker", Some(TargetHead { uuid: uuid(2), ..marked }), CommitVerdict::Overtaken),
        ("dropped", None, CommitVerdict::Overtaken),
    ];
    for (case, found, verdict) in cases {
        assert_eq!(commit_verdict(&staged, found.as_ref()), verdict, "{case}");
    }
}

#[test]
fn a_run_in_an_existing_table_is_never_sent_after_its_own_mark_a_rollback_or_a_later_run() {
    let marker = |run, plan: Option<&str>| GuestMarker {
        migration: migration(),
        run: Run(run),
        round: plan.map(|plan| Hash256::of(plan.as_bytes())),
    };
    let own = marker(3, Some("own"));
    let cases = [
        ("no mark", BTreeMap::new(), GuestState::Open),
        ("an earlier run", marker(2, None).applied(), GuestState::Open),
        ("an earlier rollback", marker(2, None).rolled_back(), GuestState::Open),
        ("its own", own.applied(), GuestState::Applied),
        ("its rollback", own.rolled_back(), GuestState::Closed),
        ("a later run", marker(10, Some("later")).applied(), GuestState::Closed),
        ("the same run before a restored backup", marker(3, Some("other")).applied(), GuestState::Closed),
    ];
    for (case, properties, state) in cases {
        assert_eq!(own.state(&with_properties(properties)), state, "{case}");
    }
    let undo = marker(3, None);
    assert!(undo.is_rolled_back(&with_properties(undo.rolled_back())));
    assert!(!undo.is_rolled_back(&with_properties(own.applied())));
}

#[test]
fn a_new_table_of_rejects_replaces_only_a_tombstone_or_an_untouched_table_of_its_own() {
    let own = PlannedRejects::uuid(migration());
    let verdict = |uuid: TableUuid, location: &str, tombstone, has_commits| {
        let found = LoadedTable { tombstone, ..LoadedTable::at(uuid, location.to_owned()) };
        match rejects_verdict(migration(), &TableName::new("d", "r"), "new", Some(&found), has_commits) {
            RejectsVerdict::Taken(problem) => Err(problem.code),
            verdict => Ok(verdict),
        }
    };
    assert_eq!(verdict(own, "new", false, false), Ok(RejectsVerdict::Published));
    assert_eq!(verdict(own, "old", false, false), Ok(RejectsVerdict::Replace("old".to_owned())));
    assert_eq!(verdict(own, "old", false, true), Err(Code::TargetModified));
    assert_eq!(verdict(uuid(2), "old", true, false), Ok(RejectsVerdict::Register(Some("old".to_owned()))));
    assert_eq!(verdict(uuid(2), "old", false, false), Err(Code::TargetTaken));
}

#[test]
fn a_table_of_rejects_that_its_catalog_misreports_is_not_published() {
    let own = LoadedTable::at(PlannedRejects::uuid(migration()), "new".to_owned());
    let found = LoadedTable { is_misreported: true, ..own };
    let name = TableName::new("d", "r");
    let verdict = rejects_verdict(migration(), &name, "new", Some(&found), false);
    assert_eq!(verdict, RejectsVerdict::Taken(Misreported::Intended.problem(&name)));
}

#[test]
fn a_mark_is_sent_once_and_never_overwrites_that_of_a_later_run() {
    let marked = |mut head: TargetHead, guest, run, mark| {
        let Marking { properties, tag } = marking(&head, guest, Run(run), mark).unwrap();
        head.ownership.properties.extend(properties);
        head.ownership.refs.extend(tag);
        assert_eq!(marking(&head, guest, Run(run), mark), None);
        head
    };
    let handed_over = marked(head(), None, 5, HandoverMark::HandedOver(Some(1)));
    assert_eq!(handed_over.ownership.refs, [(HANDOVER_TAG.to_owned(), 1)].into());
    assert_eq!(marking(&handed_over, None, Run(4), HandoverMark::Reverted), None);
    assert_eq!(marked(handed_over.clone(), None, 6, HandoverMark::Reverted).ownership.handed_over(None), None);

    let shared = marked(handed_over, Some(migration()), 2, HandoverMark::HandedOver(Some(7)));
    assert_eq!(shared.ownership.refs[HANDOVER_TAG], 1);
    assert_eq!(shared.ownership.refs[&format!("{HANDOVER_TAG}-{}", migration())], 7);
}

#[test]
fn properties_record_a_handover_where_the_catalog_drops_the_tag() {
    for guest in [None, Some(migration())] {
        let mut head = head();
        for (run, snapshot) in [(Run(2), 7), (Run(4), 7), (Run(6), 8)] {
            let mark = HandoverMark::HandedOver(Some(snapshot));
            let sent = marking(&head, guest, run, mark).unwrap();
            assert!(sent.tag.is_some() && sent.properties.values().any(|value| *value == snapshot.to_string()));
            head.ownership.properties.extend(sent.properties);
            assert_eq!(marking(&head, guest, run, mark), None);
            assert_eq!(head.ownership.handed_over(guest), Some(run));
        }
    }
}
