use std::collections::BTreeMap;

use super::*;
use crate::hash::Hash256;
use crate::source::DescribedBy;

fn ids(high_water_mark: u64, open: &[u64], aborted: &[u64]) -> ValidIds {
    ValidIds { high_water_mark, open: open.iter().copied().collect(), aborted: aborted.iter().copied().collect() }
}

/// Of transactions up to 50, 41 is open and 42 aborted.
fn chosen(names: &str, write_ids: ValidIds) -> Result<String, Uncertain> {
    let folders: Vec<Folder> = names.split(' ').map(|name| Folder::named(name).unwrap()).collect();
    let choice = choose(&folders, &AcidState { insert_only: false, write_ids, transactions: ids(50, &[41], &[42]) })?;
    Ok(choice.base.iter().chain(&choice.deltas).map(|folder| folder.name.as_str()).collect::<Vec<_>>().join(" "))
}

#[test]
fn what_a_committed_compaction_has_replaced_is_left_out() {
    for (names, expected) in [
        ("delta_1_1_0 base_1 base_2 delete_delta_2_2_0 delta_3_3_0", "base_2 delta_3_3_0"),
        ("delta_1_1_0 delete_delta_2_2_0 delete_delta_1_2 delta_1_2", "delta_1_2 delete_delta_1_2"),
        ("delta_1_1_0 delta_1_1_1 delta_1_1_v9", "delta_1_1_v9"),
        ("delta_1_1_1 delete_delta_1_1_1 delta_1_1_0", "delta_1_1_0 delta_1_1_1 delete_delta_1_1_1"),
        ("base_-9223372036854775808 delta_1_1_0", "base_-9223372036854775808 delta_1_1_0"),
        ("base_-9223372036854775808 base_1", "base_1"),
        ("base_2_v9 base_2", "base_2_v9"),
        ("delta_1_1_0 base_1_v41 base_1_v42 delta_1_2_v51", "delta_1_1_0"),
    ] {
        assert_eq!(chosen(names, ids(9, &[], &[])).unwrap(), expected);
    }
}

#[test]
fn open_aborted_and_later_writes_are_left_out() {
    for (names, expected) in [
        ("delta_1_1_0 delta_2_2_0 delete_delta_3_3_0 delta_4_4_0 delta_5_5_0", "delta_1_1_0 delta_4_4_0"),
        ("delta_1_1_0 base_2 base_3 base_5", "delta_1_1_0"),
        ("delta_1_1_0 base_2_v9", "base_2_v9"),
        ("delta_1_1_0 base_4", "base_4"),
        ("delta_2_3 delta_4_18446744073709551615", "delta_4_18446744073709551615"),
    ] {
        assert_eq!(chosen(names, ids(4, &[3], &[2])).unwrap(), expected);
    }
}

#[test]
fn folders_that_cannot_give_each_write_once_are_refused() {
    for names in ["base_2 delta_1_3", "delta_1_2 delta_2_3", "delta_1_2_v8 delta_1_2_v9", "delta_1_2_0 delta_2_2_0"] {
        assert!(matches!(chosen(names, ids(9, &[], &[])), Err(Uncertain::Overlap(..))), "{names}");
    }
    for write_ids in [ids(3, &[], &[]), ids(9, &[2], &[])] {
        assert!(matches!(chosen("delta_1_1_0 base_4_v9", write_ids), Err(Uncertain::BaseTooNew(_))));
    }
}

#[test]
fn only_names_that_hive_gives_are_understood() {
    for name in ["base_", "base_-1", "base_+1", "base_1_2", "delta_1", "delta_2_1", "delta_1_1_0_0", "delta_1_1_v"] {
        assert_eq!(Folder::named(name), None, "{name}");
    }
    assert_eq!(BucketFile::named("bucket_00003_1"), Some(BucketFile { bucket: 3, events: true }));
    assert_eq!(BucketFile::named("000002_0_copy_7"), Some(BucketFile { bucket: 2, events: false }));
    for name in ["bucket_00000_flush_length", "part-0.orc", "000000_0.gz"] {
        assert_eq!(BucketFile::named(name), None, "{name}");
    }
}

#[test]
fn only_a_commit_changes_a_snapshot() {
    let planned = ids(4, &[3], &[2]);
    assert_eq!(ids(6, &[5], &[3, 6]).committed_since(&planned), None);
    assert_eq!(ids(4, &[], &[2]).committed_since(&planned), Some(3));
    assert_eq!(ids(6, &[3, 5], &[2]).committed_since(&planned), Some(6));
}

#[test]
fn transactions_of_other_tables_are_not_kept() {
    assert_eq!(ids(90, &[5, 6, 80], &[7]).limited_to(&[0, 6, 9, 80].into()), ids(9, &[6], &[]));
}

#[test]
fn a_node_that_does_not_know_transactions_cannot_decode_their_plan() {
    #[derive(Debug, Deserialize)]
    #[serde(rename_all = "camelCase")]
    enum Released {
        Description,
        Footers,
        Metastore {},
        Iceberg {},
    }
    let decodes = |now: DescribedBy| serde_json::from_str::<Released>(&serde_json::to_string(&now).unwrap()).is_ok();
    let said = Hash256::of(b"");
    let snapshot = crate::source::AcidSnapshot {
        state: AcidState::default(),
        delete_files: Vec::new(),
        deletions: BTreeMap::new(),
    };
    assert!(decodes(DescribedBy::Metastore { said }));
    assert!(!decodes(DescribedBy::TransactionalMetastore { said, snapshot: Box::new(snapshot) }));
}
