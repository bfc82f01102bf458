//! The outboxes of data catalogs, in whole nodes: nothing is lost between leaders, and one refused update holds up no other.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_node_config::{Config, parse};
use skein_testing::memory::MemoryOutbound;
use skein_testing::scripted::{Call, ForeignCommit};
use tokio::time::sleep;

use crate::lifecycle::confirming::interfere;
use crate::support::company::Company;
use crate::support::site::{DAWN, Ground, add_tables, policy, simulate};

const URL: &str = "https://marquez.example/api/v1/lineage";
const HOUR: Duration = Duration::from_secs(3600);

fn read(catalogs: &str) -> Result<Config, Vec<String>> {
    let text = format!("node: {{ dataDir: /data }}\ndataCatalogs: [{catalogs}]");
    parse(&text, 1, &|_| Err(String::new())).map_err(|errors| errors.into_iter().map(|error| error.at).collect())
}

fn configure(config: &mut Config) {
    config.data_catalogs =
        read(&format!("{{ name: marquez, kind: openlineage, url: '{URL}' }}")).unwrap().data_catalogs;
}

fn completed(outbound: &MemoryOutbound) -> Vec<String> {
    let events = outbound.calls().into_iter().map(|call| serde_json::from_slice::<Value>(&call.body).unwrap());
    events.filter(|event| event["eventType"] == "COMPLETE").map(|event| event["job"]["name"].to_string()).collect()
}

#[test]
fn the_next_leader_sends_what_waited_for_a_receiver_that_was_away() {
    simulate(async {
        let mut company = Company::with(3, |_, config| configure(config)).await;
        let outbounds: Vec<MemoryOutbound> = company.hosts.iter().map(|host| host.outbound.clone()).collect();
        outbounds.iter().for_each(|outbound| outbound.set_down(&[URL]));
        add_tables(&company.world, &["a", "b", "c"], 1, 1);
        company.sites[0].apply(&policy("")).await;
        company.sites[0].until_committed().await;
        sleep(HOUR).await;
        company.crash(0);
        outbounds.iter().for_each(|outbound| outbound.set_down(&[]));
        sleep(HOUR).await;
        assert_eq!(outbounds.iter().flat_map(completed).count(), 3);
    });
}

#[test]
fn a_catalog_hears_of_a_table_that_stays_published_because_its_cancellation_came_too_late() {
    simulate(async {
        let company = Company::with(1, |_, config| configure(config)).await;
        add_tables(&company.world, &["a"], 1, 1);
        let site = &company.sites[0];
        let phase = interfere(site, Call::Register, site.apply(&policy("")), &[ForeignCommit::Insert]).await;
        assert_eq!(phase, Phase::Paused);
        site.act("cancel", "a").await;
        site.until_phase("a", Phase::Committed).await;
        sleep(HOUR).await;
        assert_eq!(completed(&company.hosts[0].outbound).len(), 1);
    });
}

#[test]
fn a_new_catalog_hears_of_earlier_tables_and_an_update_that_it_refuses_is_counted() {
    simulate(async {
        let mut ground = Ground::new(5);
        add_tables(&ground.world, &["a", "b"], 1, 1);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("")).await;
        site.until_committed().await;
        site.node.stop().await.unwrap();
        configure(&mut ground.config);
        (0..3).for_each(|_| ground.host.outbound.answer_next(Ok(422)));
        let site = ground.start(DAWN + 3_600_000).await.unwrap();
        sleep(HOUR).await;
        let row = &site.get("/v1/data-catalogs").await[0];
        assert_eq!(
            json!([row["sent"], row["waiting"], row["lost"], row["loss"]]),
            json!([1, 0, 1, "it answered 422: "])
        );
        assert_eq!(completed(&ground.host.outbound).len(), 1);
    });
}

#[test]
fn status_500_loses_an_update_only_if_others_are_taken_or_a_day_has_passed() {
    let one_bad_event = [500, 200, 200].repeat(3);
    for (answers, hours, expected) in
        [(one_bad_event, 1, [1, 0, 1]), (vec![500; 20], 1, [2, 0, 0]), (vec![500; 5_000], 25, [0, 1, 1])]
    {
        simulate(async move {
            let mut ground = Ground::new(5);
            add_tables(&ground.world, &["a", "b"], 1, 1);
            let site = ground.start(DAWN).await.unwrap();
            site.apply(&policy("")).await;
            site.until_committed().await;
            site.node.stop().await.unwrap();
            configure(&mut ground.config);
            answers.into_iter().for_each(|status| ground.host.outbound.answer_next(Ok(status)));
            let site = ground.start(DAWN + 3_600_000).await.unwrap();
            sleep(HOUR / 60).await;
            site.node.stop().await.unwrap();
            let site = ground.start(DAWN + (hours + 1) * 3_600_000).await.unwrap();
            sleep(HOUR / 4).await;
            let row = &site.get("/v1/data-catalogs").await[0];
            assert_eq!(json!([row["sent"], row["waiting"], row["lost"]]), json!(expected));
        });
    }
}

#[test]
fn events_for_datahub_have_no_schema_that_would_replace_an_ingested_one() {
    simulate(async {
        let hub = "{ name: hub, kind: openlineage, url: 'https://gms.example/openapi/openlineage/api/v1/lineage' }";
        let mut ground = Ground::new(5);
        ground.config.data_catalogs = read(hub).unwrap().data_catalogs;
        add_tables(&ground.world, &["a"], 1, 1);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("")).await;
        site.until_committed().await;
        sleep(HOUR / 60).await;
        assert_eq!(completed(&ground.host.outbound).len(), 1);
        let calls = ground.host.outbound.calls();
        assert!(calls.iter().all(|call| !String::from_utf8_lossy(&call.body).contains("SchemaDatasetFacet")));
    });
}

#[test]
fn each_wrong_key_of_a_catalog_is_named() {
    let hub = "{ name: hub, kind: datahub, url: 'http://gms.example', namespace: x, platforms: { none: hive } }";
    let errors = read(&format!("{hub}, {{ name: hub, kind: datahub, url: 'https://gms.example' }}")).unwrap_err();
    let keys = ["[0].url", "[0].namespace", "[0].platforms", "[1].name", "[1].kind"];
    assert_eq!(errors, keys.map(|key| format!("dataCatalogs{key}")));
}
