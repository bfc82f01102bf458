#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use skein_ledger::consumers::{Consumer, ConsumerState, ConsumersReport, RepositoryScan};
use skein_ledger::entry::{Entry, Request};
use skein_ledger::scenario::{NODE, Scenario, hosts};

use super::*;

const FOLLOWS: &str = r#"{"spec":{"repositories":{"connection":"git","include":[{"name":"data/other"}]}}}"#;

fn fleet() -> Scenario {
    let mut scenario = Scenario::default();
    hosts::start(&mut scenario, NODE);
    scenario
}

fn shop(tables: &[&str]) -> (Scenario, Vec<MigrationId>) {
    let mut scenario = fleet();
    let ids = scenario.policy("shop", tables, |policy| policy.document = FOLLOWS.to_owned());
    (scenario, ids)
}

fn reads(file: &str, table: &str) -> Consumer {
    Consumer::new(TableName::new("d", table), file.to_owned(), ConsumerState::Moved)
}

fn writes(file: &str, table: &str) -> Consumer {
    Consumer { writes: true, ..reads(file, table) }
}

fn scan(scenario: &mut Scenario, policy: &str, repository: &str, consumers: Vec<Consumer>) {
    let scan = Some(RepositoryScan { consumers, ..RepositoryScan::default() });
    let report = ConsumersReport { repository: repository.to_owned(), scan, ..ConsumersReport::default() };
    scenario.fact(Entry::ConsumersReported { policy: policy.into(), report });
}

fn refusal(scenario: &Scenario, tables: &[MigrationId]) -> Option<String> {
    split_group(&scenario.state, &"shop".into(), tables).map(|problem| problem.why)
}

#[test]
fn a_refusal_names_the_job_and_all_missing_tables_of_its_group() {
    let (mut scenario, ids) = shop(&["a", "b", "c", "e"]);
    let uses = vec![reads("x.sql", "a"), writes("x.sql", "b"), reads("y.sql", "b"), reads("y.sql", "c")];
    scan(&mut scenario, "shop", "etl", uses);
    let why = refusal(&scenario, &[ids[0], ids[3]]).unwrap();
    assert!(why.ends_with("the job etl: x.sql ties its tables to d.b, d.c"), "{why}");
    assert_eq!(refusal(&scenario, &ids[..3]), None);
    assert_eq!(refusal(&scenario, &ids[3..]), None);
    let held = split_tables(&scenario.state, &"shop".into(), &[ids[0], ids[1], ids[3]]);
    assert_eq!(BTreeSet::from_iter(held.into_keys()), BTreeSet::from([ids[0], ids[1]]));
}

#[test]
fn a_script_joins_the_files_that_it_runs_but_mentions_views_and_other_repositories_join_nothing() {
    let (mut scenario, ids) = shop(&["a", "b"]);
    let mention = Consumer { is_mention: true, ..reads("x.sql", "b") };
    scan(&mut scenario, "shop", "etl", vec![writes("x.sql", "a"), mention]);
    scan(&mut scenario, "shop", "reports", vec![reads("x.sql", "b")]);
    scan(&mut scenario, "shop", VIEWS_REPOSITORY, vec![reads("view d.v", "a"), reads("view d.v", "b")]);
    assert_eq!(refusal(&scenario, &ids[..1]), None);
    let nightly = |one| Consumer { run_by: vec!["night.sh".to_owned()], ..one };
    scan(&mut scenario, "shop", "etl", vec![nightly(writes("x.sql", "a")), nightly(writes("y.sql", "b"))]);
    assert!(refusal(&scenario, &ids[..1]).unwrap().contains("etl: night.sh"));
}

#[test]
fn only_a_table_that_still_waits_under_a_policy_with_repositories_can_be_split_off() {
    let (mut scenario, ids) = shop(&["a", "b"]);
    let uses = vec![writes("x.sql", "a"), reads("x.sql", "b"), reads("x.sql", "foreign")];
    scan(&mut scenario, "shop", "etl", uses.clone());
    assert!(refusal(&scenario, &ids[..1]).is_some());
    scenario.request(ids[1], Request::Cancel);
    assert_eq!(refusal(&scenario, &ids[..1]), None);

    let mut scenario = fleet();
    let ids = scenario.policy("shop", &["a", "b"], |_| ());
    scan(&mut scenario, "shop", "etl", uses);
    assert_eq!(refusal(&scenario, &ids[..1]), None);
}

#[test]
fn downstream_follows_cycles_and_the_policies_of_the_same_team_only() {
    let (mut scenario, ids) = shop(&["a", "b"]);
    scenario.policy("mart", &["m", "n"], |_| ());
    scenario.policy("theirs", &["secret"], |policy| policy.owner = "others".to_owned());
    let uses = vec![reads("x.sql", "a"), writes("x.sql", "a"), writes("x.sql", "b"), reads("y.sql", "b")];
    scan(&mut scenario, "shop", "etl", uses);
    scan(&mut scenario, "mart", "etl", vec![writes("y.sql", "m"), reads("z.sql", "m"), writes("z.sql", "n")]);
    scan(&mut scenario, "theirs", "etl", vec![writes("y.sql", "secret")]);
    let names = |id| downstream(&scenario.state, scenario.migration(id)).iter().join(" ");
    assert_eq!(names(ids[0]), "d.b d.m d.n");
    assert_eq!(names(ids[1]), "d.m d.n");
}

#[test]
fn a_chain_of_nearly_a_hundred_thousand_uses_is_one_group() {
    let names: Vec<String> = (0..=1_000).map(|number| format!("t{number}")).collect();
    let (mut scenario, ids) = shop(&Vec::from_iter(names.iter().map(String::as_str)));
    for repository in 0..19 {
        let job = |number: usize| {
            let file = format!("job{number}.sql");
            [reads(&file, &names[number % 1_000]), writes(&file, &names[number % 1_000 + 1])]
        };
        scan(&mut scenario, "shop", &format!("etl{repository}"), (0..2_500).flat_map(job).collect());
    }
    assert_eq!(split_tables(&scenario.state, &"shop".into(), &ids[1..]).len(), 1_000);
    assert_eq!(downstream(&scenario.state, scenario.migration(ids[0])).len(), 1_000);
}
