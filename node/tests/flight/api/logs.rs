//! A migration's log: live lines from all nodes, and the warnings that outlive them.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::logs::{LogLevel, LogLine};
use skein_model::ids::MigrationId;
use skein_node_cluster::host::LogLines;
use tokio::time::sleep;

use crate::support::company::{Company, at};
use crate::support::site::{add_tables, policy, simulate};

fn warning(at_millis: u64, text: &str) -> LogLine {
    LogLine { at_millis, level: LogLevel::Warn, text: text.to_owned() }
}

fn texts(log: &Value) -> Vec<&str> {
    log["lines"].as_array().unwrap().iter().map(|line| line["text"].as_str().unwrap()).collect()
}

async fn migrate(company: &Company) -> MigrationId {
    add_tables(&company.world, &["a"], 1, 1);
    company.sites[0].apply(&policy("")).await;
    company.sites[0].until_committed().await;
    company.sites[0].id("a")
}

#[test]
fn a_log_has_each_line_once_and_keeps_the_warnings_of_a_node_that_crashed() {
    simulate(async {
        let mut company = Company::with(3, |number, config| config.name = Some(format!("n{number}"))).await;
        let id = migrate(&company).await;
        for (number, host) in company.hosts.iter().enumerate() {
            host.log.write(id, warning(10 - number as u64, &format!("from {number}")));
        }
        company.hosts[2].log.write(id, LogLine { level: LogLevel::Info, ..warning(11, "progress") });
        let site = &company.sites[0];
        site.until("the warnings are stored", |state| state.logs().of(id).len() == 3).await;
        let path = format!("/v1/migrations/{id}/logs");
        let log = site.get(&path).await;
        assert_eq!(texts(&log), ["from 2", "from 1", "from 0", "progress"]);
        assert_eq!((&log["silent"], &log["dropped"]), (&json!([]), &json!(false)));
        assert_eq!(texts(&site.get(&format!("{path}?limit=1")).await), ["progress"]);
        assert_eq!(texts(&site.get(&format!("{path}?limit=1&warnings=true")).await), ["from 0"]);
        let gone = company.sites[2].node.id();
        company.crash(2);
        let log = company.sites[0].get(&path).await;
        assert_eq!(texts(&log), ["from 2", "from 1", "from 0"]);
        assert_eq!((&log["lines"][0]["nodeName"], &log["silent"][0]["node"]), (&json!("n2"), &json!(gone)));
    });
}

#[test]
fn a_node_that_was_cut_off_stores_its_warnings_afterwards() {
    simulate(async {
        let company = Company::of(3).await;
        let id = migrate(&company).await;
        company.fabric.links().partition(&[at(0), at(1)], &[at(2)]);
        company.hosts[2].log.write(id, warning(1, "alone"));
        sleep(Duration::from_secs(40)).await;
        company.fabric.links().heal_all();
        company.sites[0].until("the warning is stored", |state| state.logs().of(id).len() == 1).await;
    });
}

#[test]
fn a_flood_is_stored_at_a_limited_rate_and_a_stopping_node_stores_the_rest() {
    simulate(async {
        let mut company = Company::of(3).await;
        let id = migrate(&company).await;
        let before = company.sites[0].node.status().applied_index;
        for number in 0..2000 {
            company.hosts[2].log.write(id, warning(number, &format!("{number:900}")));
            sleep(Duration::from_millis(5)).await;
        }
        let entries = company.sites[0].node.status().applied_index - before;
        assert!(entries < 200, "{entries}");
        assert!(!company.hosts[2].log.warnings().unwrap().is_stored());
        company.stop(2).await;
        let site = &company.sites[0];
        site.until("the last line is stored", |state| state.logs().of(id).iter().any(|one| one.line.at_millis == 1999))
            .await;
        let log = site.get(&format!("/v1/migrations/{id}/logs")).await;
        assert_eq!((texts(&log).len(), &log["dropped"]), (50, &json!(true)));
    });
}
