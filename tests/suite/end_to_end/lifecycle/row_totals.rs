//! Every view shows the rows that pyiceberg finds in the lake.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;
use skein_tests::{Cli, World, policy};

use super::{NO_APPROVAL, PLAYS, drop_day, rows, sync, write};

/// Reads a node's pages and its API, as a browser and Backstage do.
struct Web {
    server: String,
    bearer: String,
    cookie: String,
}

impl Web {
    fn signed_in(cli: &Cli) -> Self {
        let token = fs::read_to_string(cli.token_file.as_ref().expect("it has a token")).expect("it can be read");
        let agent: ureq::Agent = ureq::Agent::config_builder().max_redirects(0).build().into();
        let request = agent.post(format!("{}/console/sign-in", cli.server)).header("origin", &cli.server);
        let answer = request.send_form([("token", token.trim())]).expect("it answers");
        let cookie = answer.headers()["set-cookie"].to_str().expect("it is text").split(';').next().expect("a cookie");
        Self { server: cli.server.clone(), bearer: format!("Bearer {}", token.trim()), cookie: cookie.to_owned() }
    }

    fn get(&self, path: &str, header: &str, value: &str) -> String {
        let answer = ureq::get(format!("{}{path}", self.server)).header(header, value).call().expect("it answers");
        answer.into_body().read_to_string().expect("it is text")
    }

    fn page(&self, path: &str) -> String {
        self.get(path, "cookie", &self.cookie)
    }

    fn api(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(path, "authorization", &self.bearer)).expect("it is JSON")
    }
}

fn leading_number(text: &str) -> Option<u64> {
    let number = text.trim_start().split(|c: char| !c.is_ascii_digit() && c != ',').next()?;
    number.replace(',', "").parse().ok()
}

/// The number of a command's line `rows`.
fn printed(cli: &Cli, command: &[&str]) -> Option<u64> {
    let text = cli.run(command).ended_with(0).stdout;
    text.lines().find_map(|line| leading_number(line.strip_prefix("rows ")?))
}

/// The number of a page's fact or tile `Rows`.
fn shown(page: &str) -> Option<u64> {
    leading_number(page.split_once("<dt>Rows</dt><dd>")?.1)
}

/// The sum of a page's column `Rows`.
fn column_of_page(page: &str) -> u64 {
    page.split("data-label=\"Rows\"").skip(1).filter_map(|cell| leading_number(cell.split_once('>')?.1)).sum()
}

/// The sum of the right-aligned column `ROWS` of `skein list`.
fn column_of_list(cli: &Cli) -> u64 {
    let text = cli.run(&["list"]).ended_with(0).stdout;
    let end = text.lines().find_map(|line| line.find("ROWS")).expect("it has the column") + "ROWS".len();
    let tables = text.lines().filter(|line| line.contains("music."));
    tables.filter_map(|line| leading_number(line.get(..end)?.rsplit(' ').next()?)).sum()
}

fn sum_of_rows(items: &Value) -> u64 {
    items.as_array().expect("a list").iter().filter_map(|item| item["rows"].as_u64()).sum()
}

/// The rows of each table by pyiceberg, without the empty table that a rollback leaves for a while.
fn lake(world: &World) -> BTreeMap<String, u64> {
    let tables = world.tables();
    let tables = tables.as_object().expect("an object").iter();
    let counts = tables.map(|(name, table)| (name.clone(), table["rows"].as_u64().expect("a count")));
    counts.filter(|(_, rows)| *rows > 0).collect()
}

#[track_caller]
fn assert_totals(cli: &Cli, web: &Web, rows: u64, tables: usize) {
    let report = cli.document(&["report"]);
    for (view, lake) in [
        ("status -o json", &cli.status()["lake"]),
        ("report -o json", &report["totals"]["lake"]),
        ("/v1/programme", &web.api("/v1/programme")["lake"]),
    ] {
        assert!(lake["rows"] == rows && lake["tables"] == tables && lake["unknown"] == 0, "{view}: {lake}");
    }
    assert_eq!(report["totals"]["published"], tables);
    assert_eq!(report["programme"]["all"]["copied"]["tables"], tables);
    for command in ["status", "report"] {
        assert_eq!(printed(cli, &[command]), Some(rows), "{command}");
    }
    for path in ["/console", "/console/reports"] {
        assert_eq!(shown(&web.page(path)), Some(rows), "{path}");
    }
}

#[track_caller]
fn assert_all_views(world: &World, cli: &Cli, web: &Web, rows: u64) {
    let lake = lake(world);
    assert_eq!(lake.values().sum::<u64>(), rows, "pyiceberg");
    assert_totals(cli, web, rows, lake.len());
    let csv = cli.run(&["report", "-o", "csv"]).ended_with(0).stdout;
    for (view, sum) in [
        ("list", column_of_list(cli)),
        ("list -o json", sum_of_rows(&cli.document(&["list"])["items"])),
        ("report -o json", sum_of_rows(&cli.document(&["report"])["datasets"])),
        ("report -o csv", csv.lines().filter_map(|line| leading_number(line.rsplit(',').next()?)).sum()),
        ("/v1/migrations", sum_of_rows(&web.api("/v1/migrations")["items"])),
        ("/console/migrations", column_of_page(&web.page("/console/migrations"))),
        ("/console/reports", column_of_page(&web.page("/console/reports"))),
    ] {
        assert_eq!(sum, rows, "{view}");
    }
    for table in [PLAYS, "music.songs", "music.drafts"] {
        for (view, found) in [
            ("show", printed(cli, &["show", table])),
            ("show -o json", cli.show(table)["row"]["rows"].as_u64()),
            ("report", printed(cli, &["report", table])),
            ("the API", web.api(&format!("/v1/migrations/{table}"))["row"]["rows"].as_u64()),
            ("the console", shown(&web.page(&format!("/console/migrations/{table}")))),
        ] {
            assert_eq!(found, lake.get(table).copied(), "{table} in {view}");
        }
    }
}

#[test]
fn all_views_agree_with_pyiceberg_after_rounds_a_pause_and_rollbacks() {
    let world = World::with(&[
        ("music.db/songs/a", "SELECT i % 1007 AS id FROM range(1010) t(i)"),
        ("music.db/drafts/a", "SELECT i AS id FROM range(30) t(i)"),
        ("music.db/plays/dt=1/a", &rows(100, "")),
        ("music.db/plays/dt=2/a", &rows(200, "")),
        ("extra.db/songs/a", "SELECT i + 2000 AS id FROM range(5) t(i)"),
    ]);
    let node = world.start();
    let cli = &node.cli;
    let web = Web::signed_in(cli);
    let rules = "approval: { required: true, maxRemovedPercent: 100 }\nfollow: { every: 7d, settle: 1s }\nclean: [{ dropDuplicates: exact }]";
    cli.apply(&policy("music", "music.*", rules));
    cli.rest();
    for table in [PLAYS, "music.songs", "music.drafts"] {
        cli.approve(table);
    }

    write(&world, &[("dt=3/a", 300), ("dt=4/a", 400), ("dt=5/a", 500)], "");
    sync(cli);
    drop_day(&world, 1);
    sync(cli);
    assert_all_views(&world, cli, &web, 1_437);

    cli.run(&["rollback", PLAYS, "--partition", "dt=5", "--yes"]).ended_with(0);
    cli.act("rollback", "music.drafts");
    cli.act("pause", "music.songs");
    cli.expect("music.songs", "paused", "BY_REQUEST");
    // A new column stops the round, whose plan then takes the place of the first copy's in the ledger.
    write(&world, &[("dt=6/a", 600)], ", 1 AS stars");
    cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    assert_eq!(cli.phase(PLAYS), "approval");
    assert_all_views(&world, cli, &web, 1_307);
    let report = cli.run(&["report"]).ended_with(0).stdout;
    expect_test::expect![[r#"
        2 tables published (1 paused, 1 awaiting approval), 1 rolled back.

        rows          1,307 in 2 published tables
        first copies  1,210 rows read, 3 removed by rules, 1,207 written
        removed       3 by dropDuplicates in policy music: exact duplicates
    "#]]
    .assert_eq(report.split("period").next().unwrap());
    let report = cli.run(&["report", "music.songs"]).ended_with(0).stdout;
    assert!(report.starts_with("music.songs stays published, and is paused"), "{report}");
    assert!(report.contains("removed by dropDuplicates") && !report.contains("CHECKSUM"), "{report}");
    assert_eq!(cli.status()["rowsOut"], 1_207, "the first copies of the tables that remain");
    assert_eq!(web.api("/v1/migrations/facets")["abandoned"], 1);

    cli.approve(PLAYS);
    // The rolled-back partition is still held.
    cli.run(&["sync", PLAYS, "--wait"]).ended_with(3);
    assert_eq!(cli.phase(PLAYS), "committed");
    let lines = cli.document(&["report"])["datasets"].clone();
    assert!(lines.as_array().unwrap().iter().all(|line| line["approvedBy"].is_string()), "{lines:#}");
    assert!(web.page(&format!("/console/migrations/{PLAYS}")).contains("Earlier: first copy, published"));

    // An append records only its own rows. Its next round counts the table, which two migrations now share.
    let target = "target: { connection: lake, name: music.songs, ifExists: append }";
    let append = |approval| policy("extra", "extra.songs", approval).replace("target: { connection: lake }", target);
    cli.apply(&append(NO_APPROVAL));
    cli.expect("extra.songs", "quarantined", "FORBIDDEN");
    cli.migrate(&append(""));
    assert_eq!(cli.status()["lake"]["note"], "2 tables not counted");
    world.write(&[("extra.db/songs/b", "SELECT 3000::BIGINT AS id")]);
    cli.run(&["sync", "extra.songs", "--wait"]).ended_with(0);
    assert_totals(cli, &web, lake(&world).values().sum(), 3);
}
