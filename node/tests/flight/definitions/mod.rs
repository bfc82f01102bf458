//! Nodes whose configurations differ, by mistake or during a rolling change.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use serde_json::json;
use skein_ledger::access::tables::RequiredApproval;
use skein_ledger::definitions::Shared;
use skein_ledger::{Phase, State};
use skein_model::connection::Connection;
use skein_node_config::Config;
use skein_testing::scripted::Change;
use tokio::time::sleep;

use crate::support::company::Company;
use crate::support::site::{add_tables, policy, simulate, table};

const TABLES: [&str; 3] = ["a", "b", "c"];

#[test]
fn a_node_without_the_approval_rule_takes_no_policy_and_no_table() {
    simulate(async {
        let company = Company::with(3, |number, config| {
            config.name = Some(format!("host{number}"));
            if number < 2 {
                let rules = config.connection_rules.entry("lake".into()).or_default();
                rules.approval = Some(RequiredApproval { required: true, ..Default::default() });
            }
        })
        .await;
        let site = &company.sites[0];
        let odd = &company.sites[2];
        add_tables(&company.world, &TABLES, 1, 1);

        let (status, text) = odd.call(Method::POST, "/v1/policies", policy("")).await;
        assert_eq!(status, StatusCode::UNPROCESSABLE_ENTITY);
        assert!(text.contains("node host2 differs in connection lake: approval.required"), "{text}");

        site.apply(&policy("  approval: { required: true }")).await;
        site.until("all are planned", |state| state.count(Phase::Approval) == TABLES.len()).await;
        for name in TABLES {
            site.approve(name).await;
        }
        site.until_committed().await;
        assert_eq!(odd.node.stats().batches_started, 0);
    });
}

fn set_zone(config: &mut Config) {
    for connection in config.connections.values_mut() {
        if let Connection::HiveFiles(files) = connection {
            files.writer_time_zone = Some("Europe/Rome".parse().unwrap());
        }
    }
}

#[test]
fn a_founder_that_differs_from_the_other_nodes_takes_no_policy() {
    simulate(async {
        let company = Company::with(3, |number, config| {
            if number == 0 {
                set_zone(config);
            }
        })
        .await;
        add_tables(&company.world, &TABLES, 1, 1);

        let (status, text) = company.sites[0].call(Method::POST, "/v1/policies", policy("")).await;
        assert_eq!(status, StatusCode::UNPROCESSABLE_ENTITY);
        assert!(text.contains("writerTimeZone"), "{text}");
    });
}

#[test]
fn a_rolling_restart_changes_a_connection_while_its_tables_are_followed() {
    simulate(async {
        let mut company = Company::of(3).await;
        for (number, name) in (0_u64..).zip(TABLES) {
            company.world.add_partitioned(&table(name), &[vec![number]], 1);
            company.world.expect(&table(name), &table(name), Default::default());
        }
        company.sites[0].apply(&policy("  follow: { every: 10s, settle: 5s }\n  run: { attempts: 1 }")).await;
        company.sites[0].until_committed().await;
        let definition = |state: &State| state.definitions().agreed()[&Shared::Connection("legacy".into())].clone();
        let before = company.sites[0].node.read(definition);

        for number in 0..3 {
            assert_eq!(company.sites[0].node.read(definition), before);
            for changed in &company.sites[..number] {
                assert_eq!(changed.node.stats().batches_started, 0);
            }
            company.reconfigure(number, set_zone).await;
            for name in TABLES {
                company.world.change(&table(name), &Change::AddPartition(vec![100 + number as u64]));
            }
            sleep(Duration::from_secs(60)).await;
            TABLES.iter().for_each(|name| company.sites[0].assert_whole(name));
        }
        assert_ne!(company.sites[0].node.read(definition), before);
        for site in &company.sites {
            assert!(site.node.read(|state| state.mismatches(site.node.id())).is_empty());
        }
    });
}

#[test]
fn an_apply_checks_the_repositories_but_tables_do_not_need_their_forge() {
    const TOKEN: &str = "hunter2-hunter2";
    simulate(async {
        let company = Company::with(3, |number, config| {
            if number < 2 {
                let forge = json!({ "kind": "gitea", "url": "https://git.invalid", "token": TOKEN });
                let rules = json!({ "access": [{ "teams": ["team"], "repositories": ["data/*"] }] });
                config.connections.insert("git".into(), serde_json::from_value(forge).unwrap());
                config.connection_rules.insert("git".into(), serde_json::from_value(rules).unwrap());
            }
        })
        .await;
        let site = &company.sites[0];
        let without_forge = &company.sites[2];
        add_tables(&company.world, &TABLES, 1, 1);
        let naming =
            |name: &str| policy(&format!("  repositories: {{ connection: git, include: [{{ name: {name} }}] }}"));

        for (asked, document, reason) in [
            (site, naming("hr/payroll"), "do not give this repository to team"),
            (site, policy("").replace("connection: legacy", "connection: git"), "it is of kind gitea"),
            (site, policy("").replace("connection: lake", "connection: git"), "it is of kind gitea"),
            (without_forge, naming("data/etl"), "connection git"),
        ] {
            let (status, text) = asked.call(Method::POST, "/v1/policies", document).await;
            assert!(status.is_client_error(), "{status}: {text}");
            assert!(text.contains(reason), "{text}");
        }

        site.apply(&naming("data/etl")).await;
        site.until_committed().await;
        let before = TABLES.map(|name| site.id(name));
        site.apply(&naming("data/reports")).await;
        assert_eq!(TABLES.map(|name| site.id(name)), before);
        assert_eq!(TABLES.map(|name| site.phase(name)), [Phase::Committed; 3]);
        site.node.read(|state| {
            let record = state.policies().values().next().unwrap();
            assert_eq!(record.repositories().unwrap().include[0].name, "data/reports");
            assert_eq!(state.obstacle(without_forge.node.id(), record.needs()), None);
            assert!(state.obstacle(without_forge.node.id(), &record.repository_needs()).is_some());
            assert!(!format!("{:?}", state.definitions()).contains(TOKEN));
        });
        let listed = site.get("/v1/connections").await.to_string();
        assert!(listed.contains("https://git.invalid"), "{listed}");
        assert!(!listed.contains(TOKEN));
    });
}
