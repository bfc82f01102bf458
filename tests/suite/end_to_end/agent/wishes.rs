//! Wishes and suggestions without a model, and the MCP server.

use std::fs;

use serde_json::{Value, json};
use skein_tests::{World, policy, run};

use super::{act, people};

const FILE: &str = "\
# Owned by the CRM team.\r
apiVersion: skein/v1\r
kind: MigrationPolicy\r
metadata: { name: crm, owner: team-music }\r
spec:\r
  target: { connection: lake }   # never the test lake\r
  source: { connection: legacy, include: ['crm.*'] }\r
  schema:\r
    # Nobody reads it.\r
    drop: [town]\r
  approval: { required: false }\r
";

#[test]
fn a_wish_changes_the_file_by_adding_lines_and_the_table_is_as_wished() {
    let (world, wish) = (people(), "lower-case e-mails, hash ssn, keep the newest row of each user");
    let (node, file) = (world.start(), world.root().join("crm.yaml"));
    let (cli, path) = (&node.cli, file.to_str().unwrap());
    fs::write(&file, FILE).unwrap();
    let shown = cli.run(&["agent", wish, "--policy", path]).ended_with(0).stdout;
    for part in [
        "drops or loosens",
        "+      - { name: email, sql: lower(email) }",
        "\"ann0@example.org\"",
        "(masked)",
        "taken from seen",
        "Not verified",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert!(!shown.contains("secret-") && fs::read_to_string(&file).unwrap() == FILE, "{shown}");

    cli.run(&["agent", wish, "--policy", path, "--write"]).ended_with(0);
    let written = fs::read_to_string(&file).unwrap();
    let mut lines = written.split_inclusive('\n');
    assert!(FILE.split_inclusive('\n').all(|line| lines.any(|kept| kept == line)), "{written}");
    cli.apply(&format!("{written}  accept: [unkeyedHashes]\n"));
    let rows = world.outside(&["rows"])["crm.people"].as_array().unwrap().clone();
    let is_right = |row: &Value| {
        row[0].as_i64() >= Some(40)
            && row[1] == format!("ann{}@example.org", row[0])
            && row[2].as_str().unwrap().len() == 64
    };
    assert!(rows.len() == 20 && rows.iter().all(is_right), "{rows:?}");

    let refused = cli.run(&["agent", "make it nicer", "--policy", path]).ended_with(1).stdout;
    assert!(refused.contains("is no set phrase") && refused.contains("configure a model"), "{refused}");
}

#[test]
fn a_wish_for_an_applied_policy_reaches_its_exceptions_and_needs_approval_again() {
    let world = people();
    world.write(&[
        ("crm.db/other/part-0", "SELECT 1 AS id"),
        ("crm.db/special/part-0", super::PEOPLE),
        ("crm.db/stuck/part-0", "SELECT 1 AS id"),
    ]);
    let node = world.start();
    let cli = &node.cli;
    cli.apply(&policy(
        "crm",
        "crm.*",
        "exceptions: [{ datasets: [crm.special, crm.stuck], schema: { drop: [town] } }]",
    ));
    let detail = cli.document(&["agent", "redact ssn", "--policy", "crm"]);
    assert_eq!((&detail["row"]["state"], &detail["row"]["effect"]), (&json!("open"), &json!("changesValues")));
    assert_eq!(act(cli, "accept", &detail["row"])["generation"], 2);
    cli.rest();
    for table in ["crm.people", "crm.special"] {
        cli.expect(table, "approval", "");
        let plan = cli.run(&["show", table, "--plan"]).stdout;
        assert!(plan.lines().any(|line| line.contains("~ ssn") && line.contains("masked (")), "{plan}");
    }
    cli.expect("crm.other", "approval", "");
}

#[test]
fn the_data_suggests_types_a_date_masks_larger_partitions_and_a_key() {
    let rows = |day: u32| {
        format!(
            "SELECT i + {day} * 100 AS order_id, 'a' || i || '@example.org' AS contact, i || '.50' AS price, '0' || (1000 + i) AS zip,
            (i + 13) || '/01/2024' AS shipped, 2024 AS year, 1 AS month, {day} AS day FROM range(10) t(i)"
        )
    };
    let files: Vec<_> = (1..=20).map(|day| (format!("shop.db/orders/dt=2024-01-{day:02}/x"), rows(day))).collect();
    let world = World::with(&files.iter().map(|(path, sql)| (path.as_str(), sql.as_str())).collect::<Vec<_>>());
    let node = world.start();
    node.cli.apply(&policy("shop", "shop.orders", ""));
    let suggest = || node.cli.document(&["agent", "--policy", "shop"]).as_array().unwrap().clone();
    let summaries: Vec<Value> = suggest().iter().map(|row| row["summary"].clone()).collect();
    let expected = [
        "mask contact with redact",
        "cast price to decimal(18,2)",
        "read shipped as a date in the format d/M/yyyy",
        "cast dt to date",
        "compute event_date as make_date(year, month, day)",
        "cast dt to date; partition by month of dt",
        "check that order_id is a key",
    ];
    assert_eq!(summaries, expected);
    let again = suggest();
    assert_eq!(node.cli.document(&["proposals"]).as_array().unwrap().len(), expected.len());
    for row in [&again[2], &again[5], &again[6]] {
        act(&node.cli, "accept", row);
    }
    node.cli.rest();
    node.cli.approve("shop.orders");
    node.cli.expect("shop.orders", "committed", "");
}

#[test]
fn a_wish_finds_the_format_of_dates_unless_tables_disagree_and_suggestions_name_their_table() {
    let world = World::with(&[
        ("crm.db/eu/x", "SELECT strftime(DATE '1950-02-07' + i::int, '%d.%m.%Y') AS birth_date FROM range(20) t(i)"),
        ("crm.db/us/x", "SELECT strftime(DATE '1950-02-07' + i::int, '%m.%d.%Y') AS birth_date FROM range(20) t(i)"),
    ]);
    let node = world.start();
    node.cli.apply(&policy("crm", "crm.*", ""));
    let wish = ["agent", "cast birth_date to date", "--policy", "crm"];
    let one = node.cli.document(&[&wish[..], &["--dataset", "crm.eu"]].concat());
    assert_eq!(one["row"]["summary"], "read birth_date as a date in the format d.M.yyyy");
    let both = node.cli.run(&wish).ended_with(1).stdout;
    assert!(both.contains("`format`") && !both.contains("Date32"), "{both}");

    let suggested = node.cli.document(&["agent", "--policy", "crm"]);
    let summaries: Vec<&Value> = suggested.as_array().unwrap().iter().map(|row| &row["summary"]).collect();
    assert_eq!(summaries, ["crm.eu: mask birth_date with redact", "crm.us: mask birth_date with redact"]);
}

#[test]
fn the_official_mcp_client_goes_from_an_assessment_to_a_linted_policy_and_its_preview() {
    let world = people();
    let node = world.start();
    let mut shell =
        node.cli.shell("\"$(\"$TOOLS/venv\" \"$TOOLS/checks/mcp.txt\")\" -B \"$TOOLS/checks/mcp_client.py\"");
    shell.env("TOOLS", concat!(env!("CARGO_MANIFEST_DIR"), "/python"));
    run(shell, "").ended_with(0);
    assert_eq!(node.cli.document(&["audit", "list"])["items"][0]["reason"], "through MCP: a test");
}

#[test]
fn clients_of_every_version_of_mcp_can_list_and_call_tools() {
    use std::io::{BufRead, BufReader, Write};
    use std::process::Stdio;

    for version in ["2024-11-05", "2025-06-18", "2025-11-25", "2026-07-28"] {
        let mut command =
            skein_tests::Cli::alone().shell("SKEIN_SERVER=http://127.0.0.1:1 SKEIN_TOKEN=x exec skein mcp");
        let mut server = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
        let mut input = server.stdin.take().expect("it has an input");
        let mut output = BufReader::new(server.stdout.take().expect("it has an output")).lines();
        let mut call = |method: &str, params: serde_json::Value| {
            writeln!(input, "{}", json!({ "jsonrpc": "2.0", "id": method, "method": method, "params": params }))
                .unwrap();
            if method == "initialize" {
                writeln!(input, "{}", json!({ "jsonrpc": "2.0", "method": "notifications/initialized" })).unwrap();
            }
            serde_json::from_str::<serde_json::Value>(&output.next().expect("it answers").unwrap()).unwrap()["result"]
                .take()
        };
        let client = json!({ "name": "test", "version": "1" });
        let mut meta = json!({});
        // The newest version has no handshake, and each request introduces the client.
        if version == "2026-07-28" {
            meta["io.modelcontextprotocol/protocolVersion"] = json!(version);
            meta["io.modelcontextprotocol/clientCapabilities"] = json!({});
            meta["io.modelcontextprotocol/clientInfo"] = client;
        } else {
            let hello = json!({ "protocolVersion": version, "capabilities": {}, "clientInfo": client });
            assert_eq!(call("initialize", hello)["protocolVersion"], version);
        }
        let tools = call("tools/list", json!({ "_meta": meta }))["tools"].to_string();
        assert!(tools.contains("\"manual\""), "{version}: {tools}");
        let manual = call("tools/call", json!({ "name": "manual", "arguments": {}, "_meta": meta }));
        assert!(
            manual["content"][0]["text"].as_str().is_some_and(|text| text.contains("compute")),
            "{version}: {manual}"
        );
        drop(input);
        assert!(server.wait().expect("it ends").success());
    }
}
