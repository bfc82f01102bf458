//! Partitions that are unlike their table's history: found at validation, and held in a round before readers see them.

use serde_json::{Value, json};
use skein_tests::{Cli, World, contents, policy, until};

use super::UNATTENDED;

const SALES: &str = "shop.sales";
const COLUMNS: &str = "10 + hash(i, DAY) % 2000 / 100 AS price, ['Malmö', 'Oslo', 'Köln'][1 + (hash(DAY, i) % 3)::INT] AS city, \
    'secret-' || i AS card, DATE '2025-01-01' + DAY + INTERVAL (i * 7919 % 1440) MINUTE AS sold_at";

fn partition(day: u32) -> String {
    let (month, first) =
        [(3, 59), (2, 31), (1, 0)].into_iter().find(|(_, first)| day >= *first).expect("the last is 0");
    format!("dt=2025-{month:02}-{:02}", day - first + 1)
}

/// Writes a file for each day, with `change` as the end of its query. Weekends have half the rows, and the shop grows.
fn write(world: &World, file: &str, days: &[(u32, &str)]) {
    let day = |(day, change): &(u32, &str)| {
        let rows = (300 + day + day * 37 % 11) / if day % 7 < 2 { 2 } else { 1 };
        let (select, filter) = if change.starts_with("WHERE") { ("", *change) } else { (*change, "") };
        let rows = format!("SELECT {} FROM range({rows}) t(i) {filter}", COLUMNS.replace("DAY", &day.to_string()));
        (format!("shop.db/sales/{}/{file}", partition(*day)), format!("SELECT * {select} FROM ({rows})"))
    };
    let files: Vec<_> = days.iter().map(day).collect();
    world.write(&files.iter().map(|(path, sql)| (path.as_str(), sql.as_str())).collect::<Vec<_>>());
}

fn shop(days: u32, faults: &[(u32, &str)]) -> World {
    let (world, fault) =
        (World::empty(), |day| faults.iter().find(|(odd, _)| *odd == day).map_or("", |(_, change)| *change));
    write(&world, "a", &(0..days).map(|day| (day, fault(day))).collect::<Vec<_>>());
    world
}

fn findings(cli: &Cli) -> Vec<Value> {
    let causes = cli.document(&["anomalies", SALES])["causes"].as_array().expect("a list").clone();
    let mut all: Vec<Value> =
        causes.iter().flat_map(|cause| cause["findings"].as_array().expect("a list").clone()).collect();
    all.sort_by_key(|finding| finding["partition"].to_string());
    all
}

#[test]
fn each_fault_of_a_first_copy_is_one_sentence_and_weekends_and_growth_are_none() {
    let cents = "REPLACE (price * 100 AS price)";
    let mut faults = vec![
        (16, "REPLACE (NULL::DOUBLE AS price)"),
        (24, "WHERE i % 2 = 0"),
        (33, "REPLACE (replace(city, 'ö', 'Ã¶') AS city)"),
        (41, "REPLACE (sold_at + INTERVAL 8 HOUR AS sold_at)"),
        (47, "REPLACE ('another-and-much-longer-secret' AS card)"),
    ];
    faults.extend((55..70).map(|day| (day, cents)));
    let world = shop(70, &faults);
    let node = world.start();
    node.cli.migrate(&policy("shop", "shop.*", "schema: { mask: [{ column: card, with: redact }] }"));
    node.cli.expect(SALES, "committed", "");

    let sentences: Vec<String> =
        findings(&node.cli).iter().map(|one| one["sentence"].as_str().unwrap().to_owned()).collect();
    let beginnings = [
        "dt=2025-01-17: share of nulls in `price` is 100 %; comparable days have 0 %",
        "dt=2025-01-25: the number of rows is 166; comparable days have 3",
        "dt=2025-02-03: share of wrongly decoded strings in `city` is 6",
        "dt=2025-02-11: ",
        "dt=2025-02-25: mean of `price` is ",
    ];
    assert_eq!(sentences.len(), beginnings.len(), "{sentences:#?}");
    assert!(sentences.iter().zip(beginnings).all(|(sentence, start)| sentence.starts_with(start)), "{sentences:#?}");
    assert!(
        sentences[3].contains("`sold_at`") && sentences[4].ends_with("the next 14 partitions are alike"),
        "{sentences:#?}"
    );
    let report = node.cli.run(&["report", SALES]).ended_with(0).stdout;
    assert!(report.contains("5 of 70 scored partitions are unlike") && report.contains("[█]"), "{report}");
    let stored = contents(&world.root().join("node")).into_values();
    assert!(stored.into_iter().all(|bytes| !bytes.windows(7).any(|part| part == b"secret-")));
}

#[test]
fn a_round_with_prices_times_100_is_held_unseen_until_it_is_corrected_or_expected() {
    let (world, cents) = (shop(30, &[]), "REPLACE (price * 100 AS price)");
    let node = world.start();
    let cli = &node.cli;
    cli.apply(&policy("shop", "shop.*", &format!("{UNATTENDED}\nvalidate: {{ anomalies: pause }}")));
    until("it is published", || (cli.phase(SALES) == "committed").then_some(()));
    let sync = |code| drop(cli.run(&["sync", SALES, "--wait"]).ended_with(code));
    let visible = || world.tables()[SALES]["files"].clone();
    write(&world, "a", &[(30, "")]);
    sync(0);

    let before = visible();
    write(&world, "a", &[(31, cents)]);
    sync(3);
    cli.expect(SALES, "paused", "ANOMALY");
    assert_eq!(cli.show(SALES)["problem"]["why"], "dt=2025-02-01: mean of `price` is higher than usual");
    assert_eq!(findings(cli)[0]["holds"], true);
    cli.act("resume", SALES);
    until("it is held again", || (cli.phase(SALES) == "paused").then_some(()));
    assert_eq!(visible(), before);
    write(&world, "a", &[(31, "")]);
    cli.act("retry", SALES);
    sync(0);
    assert_eq!(findings(cli), [] as [Value; 0]);

    // A late file is judged with the rows that its partition has already.
    write(&world, "late", &[(30, "WHERE i < 5")]);
    sync(0);
    write(&world, "a", &[(32, cents)]);
    sync(3);
    cli.run(&["anomalies", SALES, "--expect", "dt=1"]).ended_with(1);
    cli.run(&["anomalies", SALES, "--expect", &partition(32), "--reason", "wholesale"]).ended_with(0);
    write(&world, "a", &[(33, ""), (34, cents)]);
    sync(0);
    world.agrees(&[SALES], &[]);
    assert!(findings(cli).iter().all(|one| one["expectedBy"].is_string()) && findings(cli).len() == 2);
    assert!(cli.run(&["audit", "list"]).ended_with(0).stdout.contains("wholesale"));
    write(&world, "a", &[(35, ""), (36, "REPLACE (price * 1e6 AS price)")]);
    sync(3);
    cli.run(&["anomalies", SALES, "--unexpect", &partition(32)]).ended_with(0);
    assert!(findings(cli).iter().all(|one| one["expectedBy"].is_null()));
}

#[test]
fn signs_case_repeats_and_gaps_are_found_and_a_gap_that_is_filled_is_no_finding() {
    let faults = [(9, "WHERE false"), (16, "REPLACE (-price AS price)"), (24, "REPLACE (upper(city) AS city)")];
    let world = shop(30, &faults);
    let node = world.start();
    let cli = &node.cli;
    cli.apply(&policy("shop", "shop.*", UNATTENDED));
    until("it is published", || (cli.phase(SALES) == "committed").then_some(()));
    let after_sync = || {
        cli.run(&["sync", SALES, "--wait"]).ended_with(0);
        findings(cli).iter().map(|one| one["signal"]["pattern"]["statistic"].clone()).collect::<Vec<_>>()
    };
    write(&world, "a", &[(32, "")]);
    assert_eq!(after_sync(), ["missing", "negative", "upperCase", "missing", "missing"]);
    write(&world, "a", &[(9, ""), (30, "")]);
    assert_eq!(after_sync(), ["negative", "upperCase", "missing"]);

    let again = format!("SELECT {} FROM range(340) t(i) ORDER BY price", COLUMNS.replace("DAY", "30"));
    world.write(&[(&format!("shop.db/sales/{}/a", partition(31)), &again)]);
    assert_eq!(after_sync(), ["negative", "upperCase", "repeated"]);
}

#[test]
fn a_table_that_is_not_scored_says_why() {
    let world = shop(16, &[]);
    let one = "SELECT 1 AS id";
    world.write(&[("shop.db/young/dt=2025-01-01/a", one), ("shop.db/flat/a", one), ("shop.db/lands/land=se/a", one)]);
    let node = world.start();
    node.cli.migrate(&policy("shop", "shop.*", "").replace("include", "exclude: [shop.sales], include"));
    node.cli.migrate(&policy("off", SALES, "validate: { anomalies: off }"));
    for (table, why) in
        [("young", "too little history"), ("flat", "is a date"), ("lands", "is a date"), ("sales", "anomalies: off")]
    {
        let found = node.cli.document(&["anomalies", &format!("shop.{table}")]);
        assert!(found["summary"].to_string().contains(why) && found["causes"] == json!([]), "{found}");
    }
}
