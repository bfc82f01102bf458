//! Tables that are stuck for ordinary causes, and what the agent's rules make of them.

use std::fs;

use serde_json::{Map, Value, json};
use skein_tests::{Options, World, policy, sized, until};

use super::{act, proposals};

const ROWS: &str = "FROM range(200) t(i)";
const DAY: &str = "(DATE '2024-01-01' + i::INT)";
const RARE: &str = "(i % 25 = 0)";
const TO_DATE: &str = "schema: { cast: [{ column: x, type: date }] }";
const TO_INT: &str = "schema: { cast: [{ column: x, type: int }] }";
const TO_MONEY: &str = "schema: { cast: [{ column: x, type: 'decimal(12,2)' }] }";
const LOSSLESS: &str = "lossless";
const CHANGES: &str = "changesValues";
const LOSES: &str = "loses";

/// The database, its tables' columns beside `id`, the rules, the proposal's effect, and the columns that the new tables must have.
const CAUSES: [(&str, &str, &str, &str, &str); 41] = [
    ("european", "strftime(DAY, '%d/%m/%Y') AS x ROWS", TO_DATE, LOSSLESS, "DAY ROWS"),
    ("american", "strftime(DAY, '%-m/%-d/%Y') AS x ROWS", TO_DATE, LOSSLESS, "DAY ROWS"),
    (
        "times",
        "strftime(DAY + INTERVAL (i) MINUTE, '%d.%m.%Y %H:%M') AS x ROWS",
        TO_DATE,
        CHANGES,
        "DAY + INTERVAL (i) MINUTE ROWS",
    ),
    ("compact", "strftime(DAY, '%Y%m%d')::INT AS x ROWS", TO_DATE, LOSSLESS, "DAY ROWS"),
    (
        "epoch",
        "epoch(DAY)::BIGINT::VARCHAR AS x ROWS",
        "schema: { cast: [{ column: x, type: timestamp }] }",
        CHANGES,
        "DAY::TIMESTAMP ROWS",
    ),
    // Only the migration meets the offending row.
    (
        "large",
        "CASE WHEN i = 2990 THEN 3000000000 ELSE i END AS x FROM range(3000) t(i)",
        TO_INT,
        CHANGES,
        "CASE WHEN i = 2990 THEN 3000000000 ELSE i END FROM range(3000) t(i)",
    ),
    ("cents", "i || '.125' AS x ROWS", TO_MONEY, CHANGES, "(i + 0.125)::DECIMAL(18,3) ROWS"),
    (
        "dollars",
        "'$' || format('{:,}', i * 12345) || '.50' AS x ROWS",
        TO_MONEY,
        CHANGES,
        "(i * 12345 + 0.5)::DECIMAL(12,2) ROWS",
    ),
    ("commas", "i || ',25' AS x ROWS", TO_MONEY, CHANGES, "(i + 0.25)::DECIMAL(12,2) ROWS"),
    (
        "markers",
        "CASE WHEN i % 4 = 0 THEN 'N/A' ELSE i::VARCHAR END AS x ROWS",
        TO_INT,
        LOSES,
        "CASE WHEN i % 4 <> 0 THEN i END ROWS",
    ),
    (
        "refunds",
        "CASE i WHEN 7 THEN '(7.50)' WHEN 8 THEN '8.50-' ELSE i || '.50' END AS x ROWS",
        TO_MONEY,
        CHANGES,
        "(if(i IN (7, 8), -1, 1) * (i + 0.5))::DECIMAL(12,2) ROWS",
    ),
    (
        "credits",
        "i || if(i % 25 = 0, '.25 CR', '.25') AS x ROWS",
        TO_MONEY,
        CHANGES,
        "(if(i % 25 = 0, -1, 1) * (i + 0.25))::DECIMAL(12,2) ROWS",
    ),
    ("percent", "if(i % 2 = 0, i || '%', '0.12') AS x ROWS", TO_MONEY, CHANGES, "if(i % 2 = 0, i || '%', '0.12') ROWS"),
    ("weblog", "strftime(DAY, '%d/%b/%Y:02:00:00 +0200') AS x ROWS", TO_DATE, CHANGES, "DAY::TIMESTAMP ROWS"),
    (
        "flags",
        "['Y', 'N', ''][i % 3 + 1] AS x ROWS",
        "schema: { cast: [{ column: x, type: boolean }] }",
        LOSES,
        "[true, false][i % 3 + 1] ROWS",
    ),
    // The rejects that x needs must not take the row with a marker in y.
    (
        "both",
        "if(i = 1, 'one', i::VARCHAR) AS x, if(i = 7, '\\N', i::VARCHAR) AS y ROWS",
        "schema: { cast: [{ column: x, type: int }, { column: y, type: int }] }",
        LOSES,
        "i, nullif(i, 7) ROWS WHERE i <> 1",
    ),
    (
        "lines",
        "i // 4 AS x, i % 4 AS line ROWS",
        "clean: [{ keepOne: { key: [x], orderBy: [] } }]\nvalidate: { tolerances: { removedRowsPercent: 1 } }",
        LOSSLESS,
        "i // 4, i % 4 ROWS",
    ),
    ("longer", "if(i = 7, 'NULL', i::VARCHAR) AS x_value ROWS", TO_INT, LOSES, "nullif(i, 7) ROWS"),
    // A string without a digit is no zero.
    (
        "dashes",
        "coalesce(['', '-', '.'][i + 1], i::VARCHAR) AS x ROWS",
        TO_MONEY,
        LOSES,
        "(CASE WHEN i > 2 THEN i END)::DECIMAL(12,2) ROWS",
    ),
    ("garbage", "CASE WHEN i = 7 THEN 'seven' ELSE i::VARCHAR END AS x ROWS", TO_INT, LOSES, "i ROWS WHERE i <> 7"),
    (
        "pandas",
        "(1000 + i) || '.0' AS x ROWS",
        "schema: { cast: [{ column: x, type: bigint }] }",
        CHANGES,
        "1000 + i ROWS",
    ),
    // In each of these, 4 % of the rows break the rule, and are valid.
    (
        "access",
        "if(RARE, '-1', '0') AS x ROWS",
        "schema: { cast: [{ column: x, type: boolean }] }",
        CHANGES,
        "RARE ROWS",
    ),
    (
        "contracts",
        "if(RARE, 'infinity', DAY::VARCHAR) AS x ROWS",
        TO_DATE,
        CHANGES,
        "if(RARE, DATE '9999-12-31', DAY) ROWS",
    ),
    (
        "units",
        "(epoch(DAY)::BIGINT * CASE WHEN i = 199 THEN 1000000 WHEN i >= 192 THEN 1000 ELSE 1 END)::VARCHAR AS x ROWS",
        "schema: { cast: [{ column: x, type: timestamp }] }",
        CHANGES,
        "DAY::TIMESTAMP ROWS",
    ),
    (
        "guests",
        "if(RARE, NULL, i || '@example.org') AS x, 'guest ' || i AS name ROWS",
        "clean: [{ keepOne: { key: [x], orderBy: [{ column: id }] } }]\nvalidate: { tolerances: { removedRowsPercent: 1 } }",
        LOSSLESS,
        "CASE WHEN NOT RARE THEN i || '@example.org' END, 'guest ' || i ROWS",
    ),
    (
        "codes",
        "if(RARE, 'K' || i % 7, i::VARCHAR) AS x ROWS",
        TO_INT,
        CHANGES,
        "if(RARE, 'K' || i % 7, i::VARCHAR) ROWS",
    ),
    // The example needs the cast, so these rows can only be rejected.
    (
        "needed",
        "if(RARE, 'open', i::VARCHAR) AS x ROWS",
        "schema: { cast: [{ column: x, type: int }] }\nexamples: [{ in: { x: '07' }, out: { x: '7' } }]",
        LOSES,
        "i ROWS WHERE NOT RARE",
    ),
    ("words", "'word ' || i AS x ROWS", TO_INT, CHANGES, "'word ' || i ROWS"),
    ("missing", "i AS x ROWS", "schema: { rename: [{ from: customer, to: buyer }] }", CHANGES, "i ROWS"),
    (
        "alike",
        "'s' || i AS user_name ROWS",
        "schema: { mask: [{ column: username, with: redact }] }",
        CHANGES,
        "'***' ROWS",
    ),
    ("added", "i AS x ROWS", "schema: { add: [{ name: x, type: int, default: 0 }] }", CHANGES, "i ROWS"),
    ("collides", "i AS x, -i AS y ROWS", "schema: { rename: [{ from: x, to: y }] }", CHANGES, "i, -i ROWS"),
    (
        "duplicates",
        "i % 150 AS x ROWS",
        "clean: [{ keepOne: { key: [x], orderBy: [{ column: id }] } }]\nvalidate: { tolerances: { removedRowsPercent: 1 } }",
        LOSES,
        "i FROM range(150) t(i)",
    ),
    (
        "filtered",
        "i AS x ROWS",
        "filter: x >= 30\nvalidate: { tolerances: { filteredRowsPercent: 1 } }",
        LOSES,
        "i ROWS WHERE i >= 30",
    ),
    ("checked", "i - 2 AS x ROWS", "validate: { rows: [{ sql: x >= 0 }] }", LOSES, "i - 2 ROWS WHERE i >= 2"),
    ("monthly", "DAY::VARCHAR AS x ROWS", "", LOSSLESS, "DAY ROWS"),
    ("nested", "i AS x ROWS", "", LOSES, "i ROWS"),
    ("latin", "", "validate: { tolerances: { invalidUtf8Percent: 0 } }", CHANGES, "'Köln ' || i ROWS"),
    ("nulls", "", "", LOSES, "NULL ROWS"),
    ("damaged", "", "", "", ""),
    ("unchecked", "i AS x ROWS", "validate: { checks: [{ sql: max(y) > 0 }] }", LOSES, "i ROWS"),
];

fn query(columns: &str) -> String {
    format!("SELECT i AS id, {}", columns.replace("DAY", DAY).replace("RARE", RARE).replace("ROWS", ROWS))
}

/// Tables that DuckDB does not write.
fn write_others(world: &World, tables: &[String]) {
    let mut described = Map::new();
    for (database, data_type) in [("latin", "string"), ("nulls", "int"), ("damaged", "")] {
        for table in tables {
            let folder = world.warehouse().join(format!("{database}.db/{table}"));
            let lines = (0..200)
                .flat_map(|i| [format!("{i},K").into_bytes(), vec![0xf6], format!("ln {i}\n").into_bytes()])
                .flatten();
            fs::create_dir_all(&folder).expect("it can be made");
            fs::write(
                folder.join("part-0"),
                if data_type.is_empty() { b"PAR1 cut off".to_vec() } else { lines.collect() },
            )
            .expect("it can be written");
            let columns = json!([{ "name": "id", "type": "int" }, { "name": "x", "type": data_type }]);
            described.extend((!data_type.is_empty()).then(|| (format!("{database}.{table}"), json!({ "serde": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "storage": "[field.delim=,]", "columns": columns }))));
        }
    }
    world.describe(&json!({ "tables": described }));
}

#[test]
fn without_a_model_ordinary_causes_get_proposals_that_migrate_their_tables_rightly() {
    let tables: Vec<String> = (0..sized(2, 3)).map(|number| format!("t{number}")).collect();
    let files = CAUSES.iter().filter(|(_, columns, ..)| !columns.is_empty()).flat_map(|(database, columns, ..)| {
        let folder = if *database == "nested" { "/export" } else { "" };
        tables.iter().map(move |table| (format!("{database}.db/{table}{folder}/part-0"), query(columns)))
    });
    let files: Vec<(String, String)> = files.collect();
    let world = World::with(&files.iter().map(|(path, sql)| (path.as_str(), sql.as_str())).collect::<Vec<_>>());
    write_others(&world, &tables);
    let node = world.start();
    let cli = &node.cli;
    for (database, _, rules, ..) in CAUSES {
        let target = if database == "monthly" {
            "connection: lake, partitioning: [{ column: x, transform: month }]"
        } else {
            "connection: lake"
        };
        let document = policy(database, &format!("{database}.*"), &format!("approval: {{ required: false }}\n{rules}"))
            .replace("connection: lake", target);
        cli.run_with(&["apply", "-"], &document).ended_with(0);
    }
    cli.rest();
    let mended = || CAUSES.iter().filter(|(.., expected)| !expected.is_empty());
    let all = proposals(cli, mended().count() * tables.len());
    let of = |database: &str| all.iter().find(|row| row["policy"] == database).unwrap();
    assert_eq!(all.len(), mended().count(), "{all:#?}");
    for (database, _, _, effect, _) in mended() {
        assert_eq!(of(database)["effect"], *effect, "{database}");
    }

    assert!(of("garbage")["summary"].as_str().unwrap().contains("loses 1 of 200 rows: "));
    assert!(act(cli, "show", of("garbage"))["body"]["doubts"][0].as_str().unwrap().contains("row 8 of part-0"));
    assert_eq!(of("lines")["summary"], "add line to the key x");
    for (database, told) in [
        ("access", "all 8 rows that break the rule have the same value of the form \"-9\" in x"),
        ("contracts", "The rows with infinity are kept as 9999-12-31"),
        ("units", "those of 12 or 13 digits as milliseconds"),
        ("guests", "All rows that keepOne would remove have null in the key x"),
        (
            "codes",
            "All 8 rows that break the rule have values of the form \"A9\" in x, so they may be valid, and this keeps",
        ),
        ("needed", "the same value of the form \"aaaa\" in x, so they may be valid. To keep them"),
    ] {
        let body = &act(cli, "show", of(database))["body"];
        let mut lines = ["findings", "doubts"].into_iter().flat_map(|list| body[list].as_array().unwrap());
        assert!(lines.any(|line| line.as_str().unwrap().contains(told)), "{database}: {body:#}");
    }
    let large = act(cli, "show", of("large"));
    let offender = large["rows"]["rows"].as_array().unwrap().iter().find(|row| row["row"] == 2991).unwrap();
    assert_eq!(offender["after"][1]["value"], "3000000000", "{large:#}");
    assert!(large["body"]["diff"].as_str().unwrap().contains("bigint"));

    for row in &all {
        assert_eq!(act(cli, "accept", row)["created"], tables.len());
    }
    cli.rest();
    let expected: Vec<_> = mended()
        .map(|(database, .., expected)| {
            (format!("expected.db/{database}/part-0"), query(expected).replace("NULL", "NULL::INT"))
        })
        .collect();
    world.write(&expected.iter().map(|(path, sql)| (path.as_str(), sql.as_str())).collect::<Vec<_>>());
    cli.apply(&policy("expected", "expected.*", "approval: { required: false }"));
    let rows = world.outside(&["rows"]);
    let sorted = |table: String| {
        let mut rows = rows[&table].as_array().unwrap_or_else(|| panic!("{:#}", cli.show(&table))).clone();
        rows.sort_by_key(|row| row[0].as_i64());
        rows
    };
    for ((database, ..), table) in mended().flat_map(|cause| tables.iter().map(move |table| (cause, table))) {
        assert_eq!(sorted(format!("{database}.{table}")), sorted(format!("expected.{database}")), "{database}");
    }
    assert_eq!(cli.document(&["proposals", "--all", "--policy", "damaged"]), json!([]));

    // A lossless cast stays lossless: 2024-1-2 would become equal to the published 2024-01-02.
    world.write(&[("monthly.db/t0/part-1", &query("'2024-1-2' AS x FROM range(1) t(i)"))]);
    cli.run(&["sync", "monthly.t0"]).ended_with(0);
    until("the round refuses the value", || {
        cli.show("monthly.t0").to_string().contains("aaaaaaaaaa aaaaaaaa: 9999-9-9").then_some(())
    });
}

#[test]
fn unattended_only_the_certain_proposal_is_accepted_and_no_other_table_is_touched() {
    let world = World::with(&[
        ("a.db/certain/x", &query("strftime(DAY, '%d/%m/%Y') AS x ROWS")),
        ("a.db/doubtful/x", &query("strftime(DAY, '%d/%m/%Y') AS x FROM range(12) t(i)")),
        ("a.db/lossy/x", &query("CASE WHEN i = 3 THEN 'N/A' ELSE DAY::VARCHAR END AS x ROWS")),
        ("a.db/good/x", &query("DAY::VARCHAR AS x ROWS")),
        ("a.db/unwanted/x", &query("DAY::VARCHAR AS x ROWS")),
    ]);
    let mut node =
        world.start_with(&Options { more: "agent: { background: false }\n".to_owned(), ..Options::default() });
    node.cli.apply(&policy("a", "a.*", &format!("{TO_DATE}\nagent: {{ accept: lossless }}")));
    node.cli.act("cancel", "a.unwanted");
    world.write(&[("a.db/new/x", &query("DAY::VARCHAR AS x ROWS"))]);
    let ids = |cli: &skein_tests::Cli| {
        ["good", "unwanted", "doubtful", "lossy"].map(|table| cli.show(&format!("a.{table}"))["row"]["id"].clone())
    };
    let before = ids(&node.cli);
    assert_eq!(node.cli.document(&["proposals", "--all"]), json!([]));

    node.restart(world.root(), &Options::default());
    let cli = &node.cli;
    until("the certain table has a plan", || (cli.phase("a.certain") == "approval").then_some(()));
    let waiting = proposals(cli, 2);
    assert_eq!(
        (ids(cli), cli.phase("a.unwanted"), cli.document(&["list"])["total"].clone()),
        (before, "cancelled".to_owned(), json!(5))
    );
    let record = &cli.document(&["audit", "list"])["items"][0];
    assert!(
        record["actor"] == "agent" && record["reason"].as_str().unwrap().contains("by the agent's rules (lossless)"),
        "{record}"
    );
    assert_eq!(cli.document(&["policies"])["items"][0]["appliedBy"], "admin");

    let of = |table: &str| -> &Value { waiting.iter().find(|row| row["tables"][0] == table).unwrap() };
    assert!(act(cli, "show", of("a.doubtful"))["body"]["doubts"][0].as_str().unwrap().contains("M/d/yyyy"));
    act(cli, "dismiss", of("a.lossy"));
    act(cli, "accept", of("a.doubtful"));
    for row in &waiting {
        assert!(
            cli.run(&["proposals", "accept", &row["number"].to_string(), "--yes"])
                .ended_with(1)
                .stderr
                .contains("WRONG_PHASE")
        );
    }
    cli.rest();
    cli.expect("a.doubtful", "approval", "");
    cli.expect("a.lossy", "quarantined", "CAST_FAILED");
}

#[test]
fn what_the_data_cannot_decide_is_never_accepted_unattended() {
    let european = "strftime(DAY, '%d/%m/%Y') AS x FROM range(60) t(i)";
    let files = [
        ("thousands.db/t/a", "replace(format('{:,}', i * 137), ',', '.') AS x ROWS"),
        ("points.db/t/src=de/a", "(i + 1) || '.125' AS x FROM range(5) t(i)"),
        ("points.db/t/src=us/a", "i || '.5' AS x FROM range(5) t(i)"),
        ("partitions.db/t/src=eu/a", european),
        ("partitions.db/t/src=us/a", "strftime(DAY, '%m/%d/%Y') AS x FROM range(5) t(i)"),
        ("mixed.db/t/a", "i < 12 AS us, if(i < 12, strftime(DAY, '%m/%d/%Y'), strftime(DAY, '%d/%m/%Y')) AS x ROWS"),
        ("dots.db/t/a", "strftime(DAY, '%m.%d.%Y') AS x FROM range(12) t(i)"),
        ("hours.db/t/a", "strftime(DAY, '%y%m%d01') AS x FROM range(12) t(i)"),
        ("stated.db/t/a", european),
        ("parted.db/t/src=eu/a", european),
        ("parted.db/t/src=us/a", "strftime(DAY, '%m/%d/%Y') AS x FROM range(20) t(i)"),
        ("contact.db/t/a", "i || '@example.org' AS contact ROWS"),
        ("partial.db/t/a", "i AS x ROWS"),
        ("partial.db/t/second/a", "i AS x FROM range(50) t(i)"),
        ("backup.db/t/dt=1/a", "i AS x ROWS"),
        ("backup.db/t/dt=1/bak/a", "i AS x ROWS"),
        ("spellings.db/t/a", "['13/2/2024', '13/02/2024'][i % 2 + 1] AS x ROWS"),
        ("accounts.db/t/a", "['00123', '123', '4000000006'][i % 3 + 1] AS x ROWS"),
        ("unsampled.db/t/a", european),
        ("unsampled.db/t/b", "if(i = 59999, '13/2/2024', '13/02/2024') AS x FROM range(60000) t(i)"),
        ("dollars.db/t/a", "i AS amount_usd ROWS"),
        ("addresses.db/t/a", "'street ' || i AS address_line2 ROWS"),
        ("birthdays.db/t/a", "DAY AS geburtstag ROWS"),
    ];
    let cases = [
        ("thousands", TO_INT, "is read as 1147"),
        ("points", TO_MONEY, "in src=de/a shows whether the separator"),
        ("partitions", TO_DATE, "in src=us/a shows whether the day"),
        ("mixed", TO_DATE, "one value of us"),
        ("dots", TO_DATE, "whether the day"),
        ("hours", "schema: { cast: [{ column: x, type: timestamp }] }", "after 2099"),
        ("stated", "schema: { cast: [{ column: x, type: date, format: M/d/yyyy }] }", "states the format"),
        ("parted", TO_DATE, "M/d/yyyy where src in ('us')"),
        ("contact", "schema: { mask: [{ column: email, with: redact }] }", "may be called contact"),
        ("partial", "", "50 of its 50 sampled rows"),
        ("backup", "", "may double rows"),
        ("spellings", TO_DATE, "can merge different values"),
        ("accounts", TO_INT, "zeros are removed"),
        ("unsampled", TO_DATE, "row 60000 of b"),
        ("dollars", "schema: { rename: [{ from: amount_eur, to: revenue_eur }] }", "may be called amount_usd"),
        ("addresses", "schema: { drop: [address_line1] }", "may be called address_line2"),
        ("birthdays", "schema: { mask: [{ column: date_of_birth, with: redact }] }", "may be called geburtstag"),
    ];
    let files = files.map(|(path, columns)| (path, query(columns)));
    let world = World::with(&files.each_ref().map(|(path, sql)| (*path, sql.as_str())));
    let node = world.start();
    for (name, rules, _) in cases {
        node.cli.apply(&policy(name, &format!("{name}.*"), &format!("agent: {{ accept: lossless }}\n{rules}")));
    }
    for (name, _, told) in cases {
        let row = until(name, || node.cli.document(&["proposals", "--all", "--policy", name]).get(0).cloned());
        let body = &act(&node.cli, "show", &row)["body"];
        assert!(json!([row["summary"], body["doubts"], body["next"]]).to_string().contains(told), "{name}: {body:#}");
        assert_ne!(row["effect"], LOSSLESS, "{name}");
        assert_eq!(row["state"], if row["effect"].is_null() { "answered" } else { "open" }, "{name}");
    }
}

#[test]
fn a_fix_that_overrules_the_policy_waits_for_a_person_and_says_what_would_differ() {
    let files = [
        ("renamed.db/t/dt=1/a", "i AS usr ROWS"),
        ("renamed.db/t/dt=2/a", "i AS user_id ROWS"),
        ("times.db/t/a", "(TIMESTAMP '2024-01-01' + INTERVAL (i * 10) MINUTE)::VARCHAR AS x ROWS"),
        ("cents.db/t/dt=1/a", "(1099 + i)::VARCHAR AS x ROWS"),
        ("cents.db/t/dt=2/a", "(10 + i) || '.99' AS x ROWS"),
        ("noise.db/t/a", "(10 + i) || '.989999999999998' AS x ROWS"),
        ("wider.db/t/a", "3000000000 + i AS x ROWS"),
        ("within.db/t/a", "strftime(DAY, '%d/%m/%Y') AS x ROWS"),
    ];
    let cast = |data_type: &str| format!("schema: {{ cast: [{{ column: x, type: '{data_type}' }}] }}");
    let cases = [
        (
            "renamed",
            "schema: { rename: [{ from: usr, to: user_id }] }".to_owned(),
            "user_id would be named user_id_source",
        ),
        ("times", cast("date"), "x would be timestamp, not date; each timestamp of x would get its own partition"),
        ("cents", cast("bigint"), "x would be decimal(18,2), not bigint"),
        ("noise", cast("decimal(10,2)"), "x would be decimal(38,15), not decimal(10,2)"),
        ("wider", cast("int"), "x would be bigint, not int"),
    ];
    let files = files.map(|(path, columns)| (path, query(columns)));
    let world = World::with(&files.each_ref().map(|(path, sql)| (*path, sql.as_str())));
    let node = world.start();
    let cli = &node.cli;
    let document = |name: &str, rules: &str| {
        let rules = format!("agent: {{ accept: lossless }}\napproval: {{ required: false }}\n{rules}");
        let partitioning = if name == "times" { "[{ column: x }]" } else { "keep" };
        policy(name, &format!("{name}.*"), &rules)
            .replace("connection: lake", &format!("connection: lake, partitioning: {partitioning}"))
    };
    let planned = cli.run_with(&["plan", "-", "-o", "json"], &document("wider", TO_INT));
    assert!(planned.stdout.contains("That overrules the policy: x would be bigint, not int"), "{}", planned.stdout);
    for (name, rules, _) in &cases {
        cli.apply(&document(name, rules));
    }
    let waiting = proposals(cli, cases.len());
    // The agent accepts this later fix, so it has had its chance to accept the others.
    cli.apply(&document("within", TO_DATE));
    until("the fix that keeps to its policy is published", || (cli.phase("within.t") == "committed").then_some(()));

    for (name, _, difference) in cases {
        let table = format!("{name}.t");
        let shown = act(cli, "show", waiting.iter().find(|row| row["policy"] == name).unwrap());
        assert_eq!(shown["row"]["state"], "open", "{name}");
        assert_eq!(shown["body"]["doubts"][0], format!("The table would differ from the policy: {difference}."));
        let next = format!("(changes values): overrules the policy ({difference}): ");
        assert!(cli.show(&table).to_string().contains(&next), "{:#}", cli.show(&table));
        cli.run(&["proposals", "accept", &table, "--yes"]).ended_with(1);
        assert_eq!(cli.phase(&table), "quarantined");
    }
}

#[test]
fn three_decimals_beside_a_partition_with_thousands_separators_stay_strings() {
    let world = World::with(&[
        ("a.db/t/src=us/a", "SELECT '2.0' || (37 + i) AS x FROM range(30) t(i)"),
        ("a.db/t/src=de/a", "SELECT '4.' || (100 + i) || ',50' AS x FROM range(30) t(i)"),
    ]);
    let node = world.start();
    node.cli.apply(&policy("a", "a.*", "schema: { cast: [{ column: x, type: 'decimal(12,3)' }] }"));
    let row = until("a proposal", || node.cli.document(&["proposals", "--all"]).get(0).cloned());
    assert_eq!(
        row["summary"],
        "overrules the policy (x would be string, not decimal(12,3)): leave x in the source's type"
    );
}
