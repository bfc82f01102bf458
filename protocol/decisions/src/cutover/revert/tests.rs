use skein_model::ids::Run;
use skein_model::round::{FileGroup, GroupId, GroupKind};

use super::*;
use crate::fixture::{file, files, head, index, uuid};

/// A table that was proved with `a1` and `b1` in snapshot 1, and is at snapshot 3.
struct Case {
    head: TargetHead,
    proved: Option<TargetVersion>,
    is_source_gone: bool,
    lacks_tags: bool,
    survey: Survey,
    accepted: Accepted,
}

impl Case {
    fn written(removed: &str, added: &str) -> Self {
        let mut now = head();
        now.version.snapshot = Some(3);
        now.ownership.refs.insert(HANDOVER_TAG.to_owned(), 1);
        let missing = files(removed).into_iter().map(|file| file.location).collect();
        Self {
            head: now,
            proved: Some(head().version),
            is_source_gone: false,
            lacks_tags: false,
            survey: Survey { missing, unknown: files(added), ..Survey::default() },
            accepted: Accepted { refusal: Some("it was written".to_owned()), ..Accepted::default() },
        }
    }

    fn loss(&self) -> Result<Option<RevertLoss>, Problem> {
        loss(RevertFacts {
            head: Some(&self.head),
            uuid: uuid(1),
            proved: self.proved,
            is_source_gone: self.is_source_gone,
            lacks_tags: self.lacks_tags,
            index: &index(None, &[(GroupKind::Copied, "a1"), (GroupKind::Copied, "b1")]),
            survey: &self.survey,
            accepted: &self.accepted,
        })
    }
}

#[test]
fn a_loss_counts_overwritten_rows_in_full_and_leaves_compactions_out() {
    let overwritten = Case::written("a1", "a2 a3 c1").loss().unwrap().unwrap();
    assert_eq!((overwritten.rows, overwritten.partitions), (30, 2));
    assert!(overwritten.changes[0].ends_with("20 rows in place of 10 rows"), "{overwritten:?}");
    assert_eq!(overwritten.tag.as_deref(), Some("skein-reverted-3"));

    let mut compacted = Case::written("a1", "a2 c1");
    compacted.accepted.change.removed.push(GroupId(Run(1), 0));
    compacted.accepted.change.added.push(FileGroup::new(GroupId(Run(2), 0), GroupKind::Copied, vec![file("a2")]));
    let loss = compacted.loss().unwrap().unwrap();
    assert_eq!((loss.rows, loss.partitions), (10, 1));
}

#[test]
fn a_change_of_columns_is_a_loss_without_rows() {
    let mut case = Case::written("", "");
    case.head.version = TargetVersion { schema: 1, ..head().version };
    case.survey.objection = Some("it has other columns".to_owned());
    let loss = case.loss().unwrap().unwrap();
    assert_eq!((loss.rows, loss.changes), (0, vec!["it has other columns".to_owned()]));
}

#[test]
fn nothing_is_given_up_if_the_changes_are_accepted_or_undone_or_no_writer_was_started() {
    let changes: [fn(&mut Case); 3] =
        [|case| case.accepted.refusal = None, |case| case.head.version = head().version, |case| case.proved = None];
    for change in changes {
        let mut case = Case::written("a1", "");
        change(&mut case);
        assert_eq!(case.loss(), Ok(None));
    }
}

#[test]
fn the_writes_to_a_table_that_was_empty_are_given_up_only_in_a_catalog_with_tags() {
    let mut case = Case::written("", "a2");
    case.proved = Some(TargetVersion::default());
    case.head.ownership.refs.clear();
    assert_eq!(case.loss().unwrap().unwrap().rows, 10);
    case.lacks_tags = true;
    assert!(case.loss().unwrap_err().why.ends_with("without tags, and its catalog has none"));
}

#[test]
fn no_consent_reverts_a_table_without_tags_one_that_others_share_or_one_whose_other_side_is_gone() {
    let changes: [(fn(&mut Case), _); 4] = [
        (|case| case.head.ownership.refs.clear(), "without tags"),
        (|case| case.accepted.is_open = true, "Others write the table too"),
        (|case| case.head.uuid = uuid(2), "another table has its name"),
        (|case| case.is_source_gone = true, "the old table was dropped"),
    ];
    for (change, why) in changes {
        let mut case = Case::written("a1", "a2");
        change(&mut case);
        assert!(case.loss().unwrap_err().why.contains(why), "{why}");
    }
}
