//! A value that should be masked gets out neither in silence nor in a message.

use serde_json::json;
use skein_tests::{Cli, Options, World, contents, policy, until};

use super::{PEOPLE, applied, approved, into, people, rows};

const MASK: &str = "schema: { mask: [{ column: ssn, with: hash }] }\naccept: [unkeyedHashes]";

/// Everything that a command prints.
fn said(cli: &Cli, command: &[&str], policy: &str) -> String {
    let answer = cli.run_with(command, policy);
    answer.stderr + &answer.stdout
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn an_exception_keeps_a_mask_unless_it_lifts_it_and_the_plan_says_so() {
    let world = World::with(&[("crm.db/a/part-0", PEOPLE), ("crm.db/b/part-0", PEOPLE)]);
    let node = world.start();
    let rules = |own: &str| format!("{MASK}\nexceptions: [{{ datasets: ['crm.*'], schema: {{ {own} }} }}]");
    let lifting = policy("old", "crm.a", &rules("mask: [{ column: ssn, with: none }]"));
    assert_has(&said(&node.cli, &["plan", "-"], &lifting), &["! ssn", "its mask is lifted"]);
    node.cli.run_with(&["apply", "-"], &lifting).ended_with(0);
    node.cli.rest();
    assert_has(&said(&node.cli, &["approvals"], ""), &["its mask is lifted"]);
    node.cli.approve("crm.a");
    node.cli.rest();
    assert_eq!(rows(&world, "crm.a")[0][2], "secret-900000");

    let keeping = rules("rename: [{ from: id, to: pid }], compute: [{ name: copy, sql: lower(ssn) }]");
    node.cli.migrate(&policy("new", "crm.b", &keeping));
    assert!(!json!(rows(&world, "crm.b")).to_string().contains("secret-"));
    assert_eq!(world.tables()["crm.b"]["columns"]["pid"], "long");

    let casting = into("casting", "crm.b", "name: a.b", "schema: { cast: [{ column: ssn, type: int }] }");
    let preview = said(&node.cli, &["preview", "-", "-o", "json"], &casting);
    assert_has(&preview, &["column ssn fails"]);
    assert!(!preview.contains("aaaaaa-999999"), "{preview}");
}

#[test]
fn a_mask_that_is_added_later_names_the_rewrite_and_the_loss_of_the_history() {
    let world = people();
    let node = world.start();
    let cli = &node.cli;
    for (name, more) in
        [("followed", "follow: { every: 7d, settle: 1s }"), ("once", ""), ("rejecting", "rejects: { maxPercent: 1 }")]
    {
        let table = format!("{name}.people");
        let more = format!("{more}\nvalidate: {{ final: [count, checksum, minmax] }}");
        let document = |rules: &str| into(name, "crm.people", &format!("name: {table}"), &format!("{more}\n{rules}"));
        // The first policy's mask protects the source from the later ones.
        let submit = if name == "followed" { applied } else { approved };
        let id = submit(cli, &document(""), "committed", "");
        cli.run_with(&["plan", "-"], &document("")).ended_with(0);
        cli.run_with(&["plan", "-"], &document("run: { priority: 9 }")).ended_with(2);

        let masked = document(MASK);
        let expected =
            ["to be rewritten", "~ ssn  string, masked with hash", "readers see ssn in clear", "Time travel"];
        assert_has(&cli.run_with(&["plan", "-"], &masked).ended_with(2).stdout, &expected);
        cli.apply(&masked);
        cli.run(&["wait", name]).ended_with(0);
        assert!(!said(cli, &["list", "--policy", name], "").contains("rules changed"));
        let preview = cli.document(&["show", &id, "--rows"]);
        let report = cli.document(&["report", &id]);
        for shown in [&preview, &report, &json!(rows(&world, &table)), &world.outside(&["bounds", &table])] {
            assert!(!shown.to_string().contains("secret-"), "{shown}");
        }
        assert_has(&said(cli, &["show", &id, "--script"], ""), &["generation 2", "sha2"]);
        assert_has(&report["strategy"].to_string(), &["transform"]);
        assert!(!report["notes"].to_string().contains("remove_orphan_files"), "{}", report["notes"]);
        assert_eq!(world.tables()[&table]["snapshots"], 1);
    }
}

#[test]
fn a_malformed_line_discloses_no_masked_value() {
    let world = World::empty();
    let good = "1,SECRET,5\n".repeat(20);
    let files = [
        ("one", format!("{good}21;SECRET;5\n")),
        ("all", good.replace(',', ";")),
        ("shifted", format!("{good}21,,SECRET\n")),
    ];
    for (table, text) in files {
        let folder = world.warehouse().join("crm.db").join(table);
        std::fs::create_dir_all(&folder).expect("a folder can be made");
        std::fs::write(folder.join("part-0"), text).expect("it can be written");
    }
    let columns =
        [("id", "int"), ("ssn", "string"), ("n", "string")].map(|(name, of)| json!({ "name": name, "type": of }));
    let table = json!({
        "columns": columns, "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": "[field.delim=,]",
    });
    world.describe(&json!({ "database": "crm", "tables": { "one": table, "all": table, "shifted": table } }));
    let node = world.start();
    let cast = "schema: { mask: [{ column: ssn, with: redact }], cast: [{ column: n, type: int }] }";
    let rejecting = format!("{MASK}\nrejects: {{ maxPercent: 10 }}");
    let mut all = String::new();
    for (name, table, rules, phase, code) in [
        ("one", "crm.one", rejecting.as_str(), "committed", ""),
        ("stopped", "crm.all", MASK, "quarantined", "VALUE_INVALID"),
        ("all", "crm.all", "schema: { drop: [ssn] }", "paused", "TOLERANCE_EXCEEDED"),
        ("failing", "crm.shifted", cast, "quarantined", "CAST_FAILED"),
        ("rejecting", "crm.shifted", &format!("{cast}\nrejects: {{ maxPercent: 10 }}"), "committed", ""),
    ] {
        let document = into(name, table, &format!("name: lake.{name}"), rules);
        let id = applied(&node.cli, &document, phase, code);
        for command in [["preview", "-", "-v"], ["show", &id, "-v"], ["report", &id, "-v"]] {
            all += &said(&node.cli, &command, &document);
        }
    }
    let checked =
        format!("{MASK}\nvalidate: {{ rows: [{{ name: short, sql: length(n) < 3 }}] }}\nrejects: {{ maxPercent: 10 }}");
    node.cli.migrate(&policy("checked", "crm.shifted", &checked));
    for name in ["checked", "other"] {
        let unchecked = policy(name, "crm.shifted", MASK);
        all += &node.cli.run_with(&["preview", "-", "--rows", "100", "-o", "json"], &unchecked).ended_with(0).stdout;
    }
    let dropping = "schema: { drop: [ssn] }\naccept: [nulledValues]";
    approved(&node.cli, &into("dropped", "crm.one", "name: lake.dropped", dropping), "committed", "");
    let proposal = until("the agent has answered", || {
        let newest = &node.cli.document(&["proposals", "--policy", "all", "--all"])[0];
        newest["number"].as_u64().filter(|_| newest["state"] == "answered")
    });
    let proposal = said(&node.cli, &["proposals", "show", &proposal.to_string()], "");
    all += &(node.log() + &proposal + &world.outside(&["rows"]).to_string());
    all.extend(contents(&world.root().join("node")).values().map(|bytes| String::from_utf8_lossy(bytes)));
    assert_eq!(all.find("SECRET").map(|at| &all[all.floor_char_boundary(at.saturating_sub(200))..at]), None);
    assert!(all.contains("of the form \"99;AAAAAA;9\""));
    assert_has(&proposal, &["(field.delim) to \";\""]);
}

#[test]
fn notes_and_lineage_quote_no_value_of_a_row() {
    let world = people();
    let node = world.start();
    let rules = "schema: { cast: [{ column: ssn, type: int }] }\nrejects: { maxPercent: 100 }";
    let id = applied(&node.cli, &into("casting", "crm.people", "name: a.b", rules), "committed", "");
    let all = said(&node.cli, &["show", &id, "--plan", "--verbose"], "") + &said(&node.cli, &["lineage", &id], "");
    assert_has(&all, &["a value like \"aaaaaa-999999\"", "SQLJobFacet"]);
    assert!(!all.contains("secret-"), "{all}");
}

#[test]
fn without_row_samples_no_preview_error_or_report_has_a_value() {
    let world = people();
    let node = world.start_with(&Options { hides_rows: true, ..Options::default() });
    let bounded = into("bounded", "crm.people", "name: a.bounded", "validate: { final: [count, checksum, minmax] }");
    assert_has(&said(&node.cli, &["preview", "-"], &bounded), &["FORBIDDEN", "node.rowSamples"]);
    let failing = into("failing", "crm.people", "name: a.failing", "schema: { cast: [{ column: ssn, type: int }] }");
    let mut all = String::new();
    for id in
        [applied(&node.cli, &bounded, "committed", ""), applied(&node.cli, &failing, "quarantined", "CAST_FAILED")]
    {
        all += &said(&node.cli, &["report", &id, "-o", "json"], "");
    }
    all += &node.log();
    assert_has(&all, &["aaaaaa-999999", "minExpected"]);
    assert!(!all.contains("secret-"), "{all}");
}
