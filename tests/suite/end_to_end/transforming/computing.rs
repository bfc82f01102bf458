//! Computed columns, previews, examples, and rows that break a rule.

use serde_json::json;
use skein_tests::{Cli, policy};

use super::{PEOPLE, applied, into, people, rows};

const COMPUTED: &str = r#"schema:
  compute:
    - { name: email, sql: "lower(trim(email))" }
    - { name: seen, sql: "to_timestamp(seen, 'dd/MM/yyyy HH:mm')" }
    - { name: born, sql: "make_date(cast(year as int), cast(month as int), 1)" }
  rename: [{ from: home.zip, to: code }]
  drop: [year, month, home.street]
  order: [born]"#;

#[test]
fn computed_columns_partition_and_sort_a_table_that_is_followed_and_verified() {
    let world = people();
    let node = world.start();
    let target = "partitioning: [{ column: born, transform: year }], sortBy: [{ column: email }]";
    applied(
        &node.cli,
        &into("people", "crm.people", target, &format!("{COMPUTED}\nfollow: {{ every: 7d, settle: 1s }}")),
        "committed",
        "",
    );
    world.write(&[("crm.db/people/part-1", &format!("{PEOPLE} WHERE i < 10"))]);
    node.cli.run(&["sync", "crm.people", "--wait"]).ended_with(0);
    node.cli.run(&["verify", "crm.people"]).ended_with(0);
    let sql = "SELECT make_date(year, month, 1) AS born, id, lower(trim(email)) AS email, ssn, strptime(seen, '%d/%m/%Y %H:%M') AS seen, \
               amount, { 'code': home.zip } AS home FROM source";
    world.agrees(&["crm.people"], &["--sql", sql]);
    assert_eq!(world.tables()["crm.people"]["partitioning"], json!({ "born_year": "year" }));
}

#[test]
fn a_preview_marks_changed_cells_for_those_who_may_see_rows() {
    let world = people();
    let node = world.start();
    let document = policy("people", "crm.people", &format!("{COMPUTED}\nfilter: id <> 1"));
    let shown = node.cli.run_with(&["preview", "-", "--dataset", "crm.people"], &document).ended_with(0).stdout;
    let line = |start: &str| {
        shown.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).any(|line| line == start)
    };
    assert!(
        line("* email \" Ann0@Example.ORG\" \"ann0@example.org\"")
            && line("id \"0\" \"0\"")
            && line("year (dropped) \"(masked)\""),
        "{shown}"
    );
    assert!(line("row 2 of part-0: filtered"), "{shown}");
    assert_eq!(node.cli.document(&["list"])["total"], 0, "a preview records nothing");

    node.cli.apply(&document);
    for (role, team, code) in [
        ("approver", "team-music", 0),
        ("operator", "team-music", 0),
        ("viewer", "team-music", 1),
        ("approver", "others", 1),
    ] {
        let name = format!("{role}-{team}");
        let token = node.cli.document(&["token", "create", &name, "--role", role, "--team", team]);
        std::fs::write(world.root().join(&name), token["token"].as_str().expect("it is a string"))
            .expect("it can be written");
        let cli = Cli { token_file: Some(world.root().join(&name)), ..node.cli.clone() };
        let answer = cli.run(&["show", "crm.people", "--rows"]);
        assert_eq!(
            (answer.code.min(1), answer.stdout.contains("ann0@example.org")),
            (code, code == 0),
            "{name}: {}",
            answer.stderr
        );
        cli.run(&["show", "crm.people", "--rows"]);
    }
    // Each reader has one record, however often they read.
    let reads = node.cli.document(&["audit", "list", "--action", "rows_read", "--text", "crm.people"]);
    let mut readers: Vec<_> =
        reads["items"].as_array().unwrap().iter().map(|one| one["actor"].as_str().unwrap()).collect();
    readers.sort_unstable();
    assert_eq!(readers, ["admin", "approver-team-music", "operator-team-music"]);
}

#[test]
fn planning_finds_a_failing_cast_a_wrong_example_and_a_default_that_reads_like_a_call() {
    let world = people();
    let node = world.start();
    let planned = |more: &str| {
        node.cli.run_with(&["plan", "-", "--dataset", "crm.people"], &policy("people", "crm.people", more))
    };
    let cast = planned("schema: { cast: [{ column: email, type: int }] }");
    assert!(cast.code == 1 && cast.stdout.contains("CAST_FAILED"), "{}", cast.stdout);

    let examples = |email: &str| {
        format!(
            "{COMPUTED}\nfilter: id > 0\nexamples:\n  - {{ in: {{ id: 1, email: ' A@B ' }}, out: {{ email: {email}, born: null }} }}\n  - {{ in: {{ id: 0 }}, removed: true }}"
        )
    };
    assert!(planned(&examples("a@b")).ended_with(2).stdout.contains("2 of 2 examples hold"));
    let wrong = planned(&examples("A@B"));
    assert!(wrong.code == 1 && wrong.stdout.contains("column email is \"a@b\", expected \"A@B\""), "{}", wrong.stdout);

    let call = "schema: { add: [{ name: hashed, type: string, default: 'sha2(ssn, 256)' }] }";
    let linted = node.cli.run_with(&["lint", "-"], &policy("people", "crm.people", call));
    for answer in [planned(call).ended_with(2), linted.ended_with(0)] {
        assert!(answer.stdout.contains("reads like a call"));
    }
}

#[test]
fn rows_that_break_a_rule_stop_the_table_or_go_to_a_table_of_rejects_within_a_tolerance() {
    let world = people();
    let node = world.start();
    let check = "validate: { rows: [{ name: small, sql: id < 1990 }] }";
    applied(&node.cli, &into("stops", "crm.people", "name: stops.people", check), "quarantined", "CHECK_FAILED");
    let rules = |most: f64| {
        format!(
            "{check}\nfilter: id >= 10\nclean: [{{ dropDuplicates: exact }}]\nschema: {{ cast: [{{ column: amount, type: int }}], drop: [ssn] }}\nrejects: {{ maxPercent: {most} }}"
        )
    };
    world.write(&[("crm.db/people/part-1", &format!("{PEOPLE} WHERE i BETWEEN 20 AND 24"))]);
    applied(&node.cli, &into("many", "crm.people", "name: many.people", &rules(1.0)), "paused", "TOLERANCE_EXCEEDED");
    assert_eq!(world.names(), [""; 0]);

    let id = applied(&node.cli, &into("few", "crm.people", "name: few.people", &rules(2.0)), "committed", "");
    let table = node.cli.document(&["report", &id])["table"].clone();
    let removed: Vec<_> = table["removed"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| json!([one["rule"], one["rows"]["rows"]]))
        .collect();
    assert_eq!(
        json!([table["source"]["rows"], table["found"]["rows"], removed]),
        json!([2005, 1961, [["filter", 10], ["clean[0]", 5], ["rejects", 29]]])
    );
    let rejects = rows(&world, "few.people_rejects");
    let reject = |row: u64| rejects.iter().find(|one| one[1] == row).expect("it is rejected");
    assert_eq!((rejects.len(), &reject(100)[0], &reject(100)[3]["amount"]), (29, &json!("part-0"), &json!("n/a")));
    assert!(
        reject(100)[2].to_string().contains("amount") && reject(1991)[2].to_string().contains("small"),
        "{rejects:?}"
    );
    assert!(reject(100)[3].get("ssn").is_none(), "a dropped column stays dropped");

    node.cli.run(&["verify", &id]).ended_with(0);
    node.cli.act("rollback", &id);
    assert!(!world.names().contains(&"few.people_rejects".to_owned()));
    node.cli.act("retry", &id);
    node.cli.expect(&id, "committed", "");
    assert_eq!(rows(&world, "few.people_rejects").len(), 29);
}
