//! Documents with pages, and documents, proposals and snapshots that are stored and sent in pieces.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_model::hash::Hash256;
use skein_model::pages::Page;
use skein_node_cluster::ledger::Blobs;
use skein_wire::Kind;
use tokio::time::sleep;

use crate::support::company::Company;
use crate::support::site::{policy, simulate, table};

async fn put_page(blobs: &Blobs, content: Value) -> Page {
    let page = Page::of(&content).unwrap();
    assert_eq!(blobs.put(page.stored().to_vec()).await.unwrap(), page.reference().hash());
    page
}

async fn put(blobs: &Blobs, document: Value) -> Hash256 {
    blobs.put(document.to_string().into_bytes()).await.unwrap()
}

/// Content that takes several pieces at the tests' granularity.
fn long(first: u32) -> Value {
    (first..first + 3_000).collect()
}

#[test]
fn the_sweep_removes_exactly_the_pages_that_no_kept_document_names() {
    simulate(async {
        let company = Company::of(1).await;
        let blobs = company.sites[0].node.ledger().blobs();
        let nested = put_page(blobs, long(0)).await;
        let shared = put_page(blobs, json!([nested.reference()])).await;
        let replaced = put_page(blobs, long(10_000)).await;
        let reused = put_page(blobs, json!("reused")).await;
        put_page(blobs, json!("abandoned")).await;
        put(blobs, json!({ "follow": long(20_000), "pages": [shared.reference(), replaced.reference()] })).await;

        sleep(Duration::from_secs(15 * 60)).await;
        assert!(blobs.is_doomed(reused.reference().hash()));
        let kept =
            put(blobs, json!({ "rules": long(30_000), "pages": [shared.reference(), reused.reference()] })).await;
        let mut expected = blobs.with_parts(vec![kept]).await.unwrap();
        expected.sort();

        sleep(Duration::from_secs(60 * 60)).await;
        assert_eq!(blobs.hashes().await.unwrap(), expected);
        for page in [nested, shared, reused] {
            assert_eq!(blobs.get(page.reference().hash()).await.unwrap().unwrap(), page.stored());
        }
        assert_eq!(blobs.get(replaced.reference().hash()).await.unwrap(), None);
    });
}

#[test]
fn pages_travel_with_their_document_and_a_missing_page_makes_it_missing() {
    simulate(async {
        let mut company = Company::of(1).await;
        let founder = company.sites[0].node.ledger().blobs().clone();
        let given = put_page(&founder, long(0)).await;
        let fetched = put_page(&founder, long(10_000)).await;
        let broken = put_page(&founder, json!([Page::of(&"lost").unwrap().reference()])).await;
        let first = put(&founder, json!({ "pages": [given.reference()] })).await;
        let second = put(&founder, json!({ "pages": [fetched.reference()] })).await;
        let third = put(&founder, json!({ "pages": [fetched.reference(), broken.reference()] })).await;
        company.grow().await;
        let joined = &company.sites[1].node;
        let blobs = joined.ledger().blobs();

        founder.give(joined.id(), &[first]).await.unwrap();
        assert_eq!(blobs.gather(vec![second, third]).await.unwrap().absent, [third].into());
        for page in [given, fetched] {
            assert_eq!(blobs.get_here(page.reference().hash()).await.unwrap().unwrap(), page.stored());
        }
    });
}

#[test]
fn remembered_bytes_reach_another_node_and_no_store() {
    simulate(async {
        let mut company = Company::of(1).await;
        company.grow().await;
        let [founder, joined] = [0, 1].map(|site| company.sites[site].node.ledger().blobs());
        let name = Hash256::of(b"a name");
        assert_eq!(joined.recall(name).await, None);
        founder.remember(name, b"rows".to_vec());
        assert_eq!(joined.recall(name).await.unwrap(), b"rows");
        for blobs in [founder, joined] {
            assert_eq!(blobs.get(name).await.unwrap(), None);
            assert_eq!(blobs.get(Hash256::of(b"rows")).await.unwrap(), None);
        }
    });
}

#[test]
fn a_document_that_fits_no_frame_reaches_another_node() {
    simulate(async {
        let mut company = Company::with(1, |_, config| config.granularity = Default::default()).await;
        company.grow().await;
        let document = vec![b'7'; Kind::BlobPut.max_bytes() + 1];
        let hash = company.sites[0].node.ledger().blobs().put(document.clone()).await.unwrap();
        let copy = company.sites[1].node.ledger().blobs().get_here(hash).await.unwrap();
        assert!(copy == Some(document));
    });
}

#[test]
fn a_joining_node_gets_a_snapshot_of_several_parts_and_has_the_same_state() {
    simulate(async {
        let mut company = Company::with(1, |_, config| {
            config.ledger.snapshot_every = 4;
            config.ledger.kept_after_snapshot = 0;
        })
        .await;
        let names = ["a", "b", "c", "d", "e", "f", "g"];
        for (row, name) in (0..).zip(names) {
            company.world.add_table(&table(name), &[vec![row]]);
        }
        company.sites[0].apply(&policy("")).await;
        for name in names {
            company.sites[0].until_phase(name, Phase::Committed).await;
        }
        assert!(company.sites[0].node.ledger().metrics().stats().snapshots > 1);

        company.grow().await;
        sleep(Duration::from_secs(60)).await;
        let [founder, joined] = [0, 1].map(|number| &company.sites[number].node);
        assert_eq!(joined.read(Clone::clone), founder.read(Clone::clone));
        assert_eq!(joined.digest().unwrap(), founder.digest().unwrap());
    });
}
