use skein_ledger::State;
use tempfile::TempDir;

use super::*;
use crate::env::system::SystemEnv;
use crate::ledger::{Ledger, LedgerConfig};

#[tokio::test]
async fn a_damaged_blob_is_neither_returned_nor_counted_as_held_and_an_intact_copy_replaces_it() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    let ledger = Ledger::<State>::open(&env, LedgerConfig::default()).await.unwrap();
    let blobs = ledger.blobs();
    let hash = Hash256::of(b"a plan");
    blobs
        .store
        .write(Write::Blobs(vec![crate::ledger::store::NamedBlob { hash, bytes: b"a plam".to_vec(), links: None }]))
        .await
        .unwrap();
    let damaged = blobs.damaged();
    assert!(matches!(blobs.get(hash).await, Err(LedgerError::BlobDamaged { .. })));
    assert!(damaged.has_changed().unwrap());
    assert_eq!(blobs.gather(vec![hash]).await.unwrap().absent, BTreeSet::from([hash]));

    blobs.put(b"a plan".to_vec()).await.unwrap();
    assert_eq!(blobs.missing(vec![hash]).await.unwrap(), []);
    assert_eq!(blobs.get(hash).await.unwrap(), Some(b"a plan".to_vec()));
    ledger.shutdown().await.unwrap();
}

#[tokio::test]
async fn pages_list_each_blob_once_and_only_blobs_that_stay_doomed_are_removed() {
    let folder = TempDir::new().unwrap();
    let env = SystemEnv::open(folder.path()).unwrap().env_without_data_plane();
    let ledger = Ledger::<State>::open(&env, LedgerConfig::default()).await.unwrap();
    let blobs = ledger.blobs();
    let all = blobs.put_many((0..5).map(|byte| vec![byte]).collect()).await.unwrap();
    let first = blobs.hashes_after(None, 3).await.unwrap();
    let second = blobs.hashes_after(first.last().copied(), 3).await.unwrap();
    assert_eq!(first.len(), 3);
    assert_eq!([first, second].concat(), Vec::from_iter(BTreeSet::from_iter(all.clone())));

    for hash in &all[..4] {
        blobs.doom(*hash);
    }
    blobs.put(vec![0]).await.unwrap();
    blobs.spare(|hash| *hash == all[1]);
    blobs.remove_doomed(all.clone()).await.unwrap();
    assert_eq!(blobs.missing(all.clone()).await.unwrap(), all[2..4]);
    ledger.shutdown().await.unwrap();
}
