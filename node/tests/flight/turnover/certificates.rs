//! Which nodes hold the authority's key, and what the status says about certificates.

use std::sync::Arc;
use std::time::Duration;

use skein_node_cluster::host::NodeFiles;
use skein_node_cluster::pki;
use skein_testing::memory::MemoryHost;
use tokio::time::{sleep, timeout};

use crate::support::company::Company;
use crate::support::site::simulate;

const AFTER_RENEWAL_IS_DUE: Duration = Duration::from_secs(65 * 24 * 3600);

fn files(host: &MemoryHost) -> Arc<dyn NodeFiles> {
    host.env_without_data_plane().files
}

fn holders(company: &Company) -> Vec<bool> {
    company.hosts.iter().map(|host| files(host).exists(pki::AUTHORITY_KEY).unwrap()).collect()
}

fn trouble(company: &Company) -> String {
    company.sites[0].node.status().trouble.unwrap_or_default()
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    let waiting = async {
        while !holds() {
            sleep(Duration::from_secs(1)).await;
        }
    };
    timeout(Duration::from_secs(300), waiting).await.expect(what);
}

#[test]
fn only_voters_get_the_key_and_all_nodes_renew_without_the_founder() {
    simulate(async {
        let mut company = Company::of(3).await;
        assert_eq!(holders(&company), [true; 3]);
        company.grow().await;
        sleep(Duration::from_secs(5)).await;
        assert_eq!(holders(&company), [true, true, true, false]);
        company.grow().await;

        company.stop(0).await;
        company.skip(AFTER_RENEWAL_IS_DUE);
        let now = company.sites[0].clock.wall_millis();
        let is_due =
            |host: &MemoryHost| pki::load(&*files(host)).unwrap().unwrap().certificate().unwrap().needs_renewal(now);
        until("all have renewed", || !company.hosts.iter().any(is_due)).await;
        assert!(holders(&company).contains(&false), "a learner has renewed too");
    });
}

#[test]
fn a_key_that_is_kept_on_one_node_stays_there_and_its_absence_is_reported() {
    for keeps in [[true, false, false], [false, true, true]] {
        simulate(async {
            let mut company =
                Company::with(3, |number, config| config.fleet.as_mut().unwrap().share_authority_key = !keeps[number])
                    .await;
            let sharing = &company.sites[usize::from(keeps[0])].node;
            until("one signer is too few", || sharing.status().trouble.is_some_and(|text| text.contains("can sign")))
                .await;
            assert_eq!(holders(&company), [true, false, false]);

            company.stop(0).await;
            until("the signer is missed", || trouble(&company).contains("no running node has ca.key")).await;
            company.skip(AFTER_RENEWAL_IS_DUE);
            until("the expiry is announced", || trouble(&company).contains("expires at")).await;
        });
    }
}
