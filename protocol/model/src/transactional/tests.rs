use std::collections::BTreeMap;

use super::*;
use crate::hash::Hash256;
use crate::source::DescribedBy;

fn ids(high_water_mark: u64, open: &[u64], aborted: &[u64]) -> ValidIds {
    ValidIds { high_water_mark, open: open.iter().copied().collect(), aborted: aborted.iter().copied().collect() }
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
