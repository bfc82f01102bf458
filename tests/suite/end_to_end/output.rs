//! What the command line says: exit codes, documents, plans, reports.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use serde_json::{Value, json};
use skein_tests::{Cli, Options, Program, World, configuration, policy, without_clouds};

const SONGS: &str = "SELECT i AS id, 'song ' || i AS title, i % 7 AS stars FROM range(500) t(i)";

fn world() -> World {
    let world = World::with(&[("music.db/songs/part-0", SONGS), ("music.db/artists/part-0", SONGS)]);
    let broken = world.warehouse().join("music.db/broken/part-0");
    std::fs::create_dir_all(broken.parent().expect("it lies in a folder")).expect("a folder can be made");
    std::fs::write(broken, b"PAR1 and then nothing that belongs to it").expect("it can be written");
    world
}

#[test]
fn plan_ends_with_2_when_there_is_something_to_do_with_0_when_not_and_with_1_when_it_fails() {
    let world = world();
    let node = world.start();
    let songs = policy("songs", "music.songs", "");
    let plan = |policy: &str| node.cli.run_with(&["plan", "-", "-o", "json"], policy);
    let planned = plan(&songs).ended_with(2).json();
    assert_eq!(planned["totals"]["ready"], 1, "{planned:#}");
    assert_eq!(planned["totals"]["rows"], 500, "{planned:#}");
    assert_eq!(node.cli.document(&["list"])["total"], 0, "a plan records nothing");
    assert!(skein_tests::contents(&world.lake()).is_empty(), "a plan writes nothing to the target");

    node.cli.migrate(&songs);
    let again = plan(&songs).ended_with(0).json();
    assert_eq!(again["totals"]["settled"], 1, "{again:#}");
    // Applied once more it changes nothing either.
    assert_eq!(node.cli.apply(&songs)["changed"], false);

    plan(&policy("broken", "music.broken", "")).ended_with(1);
    let nothing = plan(&policy("nothing", "music.no_such_table", "")).ended_with(1);
    assert!(nothing.stderr.contains("NOTHING_SELECTED"), "{}", nothing.stderr);
    let unknown = plan(&songs.replace("legacy", "elsewhere")).ended_with(1);
    assert!(unknown.stderr.contains("CONNECTION_UNKNOWN"), "{}", unknown.stderr);
    plan("apiVersion: skein/v1").ended_with(1);
    node.stop();
}

#[test]
fn the_same_plan_has_the_same_hash_and_its_script_says_what_is_done() {
    let world = world();
    let node = world.start();
    let songs = policy("songs", "music.songs", "filter: stars > 2\nclean: [{ dropDuplicates: exact }]");
    let plan =
        || node.cli.run_with(&["plan", "-", "--dataset", "music.songs", "-o", "json"], &songs).ended_with(2).json();
    let (first, second) = (plan(), plan());
    assert_eq!(first["hash"], second["hash"]);
    let shown = node.cli.run_with(&["plan", "-", "--dataset", "music.songs", "--verbose"], &songs).ended_with(2).stdout;
    node.cli.apply(&songs);
    assert_eq!(node.cli.show("music.songs")["row"]["plan"], first["hash"], "what is recorded is what was shown");
    let script = node.cli.run(&["show", "music.songs", "--script"]).ended_with(0).stdout;
    assert!(shown.contains(&script), "the plan shows the script: {shown}");
    for part in ["CREATE", "SELECT", "stars", "> 2", "id"] {
        assert!(script.contains(part), "{part}: {script}");
    }
    let whole = node.cli.document(&["show", "music.songs", "--plan"]);
    assert!(whole.to_string().contains("\"fileBytes\""), "{whole:#}");
}

#[test]
fn a_report_has_equal_sums_and_the_query_for_an_outsider() {
    let world = world();
    let node = world.start();
    node.cli.migrate(&policy(
        "songs",
        "music.songs",
        "schema: { add: [{ name: description, type: string, default: \"\" }] }",
    ));
    let report = node.cli.document(&["report", "music.songs", "--batches"]);
    let table = &report["table"];
    assert_eq!(table["source"], table["kept"], "{report:#}");
    assert_eq!(table["expected"], table["found"], "{report:#}");
    assert_eq!(table["found"]["rows"], 500, "{report:#}");
    assert_ne!(table["found"]["sum"], table["source"]["sum"], "a column was added: {report:#}");
    assert_eq!(table["summary_rows"].as_u64().or(table["summaryRows"].as_u64()), Some(500), "{report:#}");
    assert!(!report["batches"].as_array().expect("a list").is_empty());
    let outsider = &report["outsider"];
    assert!(outsider["query"].as_str().is_some_and(|query| query.contains("xxhash64(")), "{report:#}");
    assert_eq!(outsider["rows"], 500);
    assert!(outsider["sum"].as_str().is_some_and(|sum| sum.parse::<i128>().is_ok()), "{report:#}");
    assert!(report["readers"].as_array().is_some_and(|readers| readers.len() >= 2), "{report:#}");
    let text = node.cli.run(&["report", "music.songs", "--batches"]).ended_with(0).stdout;
    assert!(text.contains(outsider["query"].as_str().expect("a text")), "{text}");
}

#[test]
fn a_tables_name_leads_to_the_migration_that_has_it_and_several_are_told_apart() {
    let world = world();
    let node = world.start();
    node.cli.migrate(&policy("first", "music.songs", ""));
    node.cli.apply(&policy("refused", "music.songs", ""));
    node.cli.rest();
    assert_eq!(node.cli.show("music.songs")["row"]["policy"], "first");
    let elsewhere = "target: { connection: lake, name: \"copies.{table}\" }";
    node.cli.migrate(&policy("second", "music.songs", "").replace("target: { connection: lake }", elsewhere));
    let said = node.cli.run(&["show", "music.songs"]).ended_with(1).stderr;
    assert!(said.contains("policy first, committed") && said.contains("policy second, committed"), "{said}");
    assert_eq!(node.cli.show("copies.songs")["row"]["policy"], "second");
    node.stop();
}

#[test]
fn a_configuration_whose_folders_are_not_there_is_told_so() {
    let world = world();
    let check = |text: &str| {
        let file = world.root().join("checked.yaml");
        std::fs::write(&file, text).expect("it can be written");
        let mut command = without_clouds(Program::Node.path());
        command.arg("check-config").arg("--config").arg(file);
        skein_tests::run(command, "").ended_with(0)
    };
    let good = configuration(world.root(), "127.0.0.1:0", &Options::default());
    let told = check(&good);
    assert!(told.stdout.contains("is valid") && !told.stderr.contains("does not exist"), "{told:?}");
    assert!(!told.stderr.contains("`access`"), "{told:?}");
    std::fs::create_dir_all(world.root().join("node/ledger")).expect("it can be made");
    assert!(check(&good).stderr.contains("without `access` rules"), "a ledger may have the tokens of teams");
    let warehouse = world.warehouse().display().to_string();
    let told = check(&good.replace(&warehouse, "/no/such/warehouse"));
    assert!(told.stderr.contains("/no/such/warehouse does not exist"), "{told:?}");
}

#[test]
fn a_configuration_with_half_a_set_of_keys_is_refused() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let check = |mut storage: Value| {
        storage["aws_endpoint"] = "https://127.0.0.1:1".into();
        let legacy = json!({ "kind": "hive-files", "warehouse": "s3://legacy/warehouse", "storage": storage });
        let config = json!({ "node": { "dataDir": folder.path() }, "connections": { "legacy": legacy } });
        let file = folder.path().join("checked.yaml");
        std::fs::write(&file, config.to_string()).expect("it can be written");
        let mut command = without_clouds(Program::Node.path());
        command.arg("check-config").arg("--config").arg(file);
        skein_tests::run(command, "")
    };
    let half = check(json!({ "aws_access_key_id": "a" })).ended_with(1).stderr;
    assert!(
        half.contains("connections.legacy.storage") && half.contains("no value for aws_secret_access_key"),
        "{half}"
    );
    assert!(check(json!({})).ended_with(0).stderr.contains("no credentials were found"));
    check(json!({ "aws_access_key_id": "a", "aws_secret_access_key": "b" })).ended_with(0);
}

#[test]
#[cfg(target_env = "gnu")]
fn a_node_limits_the_arenas_of_its_allocator_unless_a_limit_is_set() {
    let cores = std::thread::available_parallelism().expect("the cores are known").get();
    for (setting, limit) in [("--unset=MALLOC_ARENA_MAX", cores), ("MALLOC_ARENA_MAX=977", 977)] {
        let world = World::empty();
        let launcher = vec!["env".into(), setting.into()];
        // A program that is named starts without `--attached`, as a service does.
        let node = world.start_with(&Options { launcher, binary: Some(Program::Node.path()), ..Options::default() });
        // This file has the variables that the process began with, which are those that glibc reads.
        let variables = std::fs::read(format!("/proc/{}/environ", node.pid())).expect("the node runs");
        let variables = String::from_utf8_lossy(&variables);
        let found = variables.split('\0').find_map(|variable| variable.strip_prefix("MALLOC_ARENA_MAX="));
        assert_eq!(found, Some(limit.to_string().as_str()));
        node.stop();
    }
}

#[test]
fn every_command_that_shows_something_has_documents_for_programs() {
    let world = world();
    let node = world.start();
    node.cli.migrate(&policy("music", "music.*", ""));
    let commands: [&[&str]; 9] = [
        &["status"],
        &["status", "--policy", "music"],
        &["policies"],
        &["list"],
        &["list", "--phase", "committed,quarantined", "--label", "wave=3", "--text", "music", "--limit", "1"],
        &["show", "music.songs"],
        &["show", "music.songs", "--plan"],
        &["report", "music.songs"],
        &["schema"],
    ];
    for command in commands {
        let document = node.cli.document(command);
        assert!(!document.is_null());
        let yaml = node.cli.run(&[command, &["-o", "yaml"]].concat()).ended_with(0).stdout;
        let lines = yaml.lines().filter(|line| !line.trim().is_empty()).count();
        assert!(lines > 0 && !yaml.trim_start().starts_with('{'), "{command:?}: {yaml}");
        node.cli.run(command).ended_with(0);
    }
    assert_eq!(node.cli.document(&["list"])["total"], 3);
    assert_eq!(node.cli.document(&["list", "--limit", "1"])["items"].as_array().map(Vec::len), Some(1));
    assert_eq!(node.cli.document(&["list", "--text", "FILE_DAMAGED"])["total"], 1);
    assert_eq!(node.cli.document(&["list", "--label", "wave=4"])["total"], 0);
    // Every row of a list is the row of `show`.
    for row in node.cli.document(&["list"])["items"].as_array().expect("a list") {
        assert_eq!(&node.cli.show(row["dataset"].as_str().expect("a text"))["row"], row);
    }
    let wait = node.cli.run(&["wait", "music"]).ended_with(3);
    assert!(wait.stderr.contains("quarantined"), "{}", wait.stderr);
}

#[test]
fn lint_tells_every_error_with_line_and_column_and_needs_no_node() {
    let good = policy("songs", "music.songs", "");
    let lint = |text: &str, form: &str| Cli::alone().run_with(&["lint", "-", "-o", form], text);
    lint(&good, "table").ended_with(0);
    let bad = good.replace("spec:", "spek: 1\nspec:") + "  filter: \"stars >\"\n  approval: { required: maybe }\n";
    let said = lint(&bad, "table").ended_with(1).stdout;
    let errors = lint(&bad, "json").ended_with(1).json();
    let errors = errors["errors"].as_array().expect("a list");
    assert_eq!(errors.len(), 3, "{errors:#?}");
    assert_eq!(said.lines().count(), 3, "{said}");
    for (line, error) in said.lines().zip(errors) {
        let place = format!("-:{}:{}", error["line"], error["column"]);
        assert!(line.starts_with(&place), "{place}: {line}");
    }
    assert_eq!(errors[0]["line"], 4, "{errors:#?}");
}

#[test]
fn lint_checks_the_short_rules_of_a_copy() {
    let lint = |text: &str| Cli::alone().run_with(&["lint", "-"], text);
    let said = lint("filter: id > 1\ntarget: { name: shop.fixed }").ended_with(0);
    assert_eq!(said.stdout, "-: the rules are valid for `skein copy --policy`\n");
    let said = lint("filter: \"id >\"").ended_with(1).stdout;
    assert!(said.contains("spec.filter") && said.lines().count() == 1, "{said}");
    assert!(lint("follow: { every: 1h }").ended_with(1).stdout.contains("apiVersion"));
}

#[test]
fn wrong_arguments_end_with_64_and_an_absent_node_with_1() {
    let cli = Cli::alone();
    for arguments in
        [&["fly"][..], &["plan"], &["list", "--limit", "many"], &["demo", "--datasets", "0"], &["approve"], &[]]
    {
        cli.run(arguments).ended_with(64);
    }
    for arguments in [&["--help"][..], &["--version"], &["apply", "--help"]] {
        assert!(cli.run(arguments).ended_with(0).stdout.contains("skein"));
    }
    assert!(cli.run(&["help"]).stdout.contains("\n  130 "));
    let absent = cli.run(&["status"]).ended_with(1);
    assert!(absent.stderr.contains("no node answers") && absent.stderr.contains("next:"), "{}", absent.stderr);
    cli.run(&["lint", "/no/such/file"]).ended_with(1);
}

#[test]
fn completions_and_the_schema_are_printed() {
    let cli = Cli::alone();
    for shell in ["bash", "zsh", "fish"] {
        let script = cli.run(&["completions", shell]).ended_with(0).stdout;
        assert!(script.contains("rollback"), "{shell}");
    }
    let printed: Value = cli.run(&["schema"]).ended_with(0).json();
    let shipped = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/policy.schema.json"));
    let shipped: Value = serde_json::from_str(&shipped.expect("it is shipped")).expect("it is JSON");
    assert_eq!(printed, shipped, "docs/policy.schema.json is what the types say");
}

#[test]
fn names_and_reasons_neither_steer_the_terminal_nor_begin_a_line() {
    const HOSTILE: &str = "x\u{1b}[2J\u{9b}\u{202e}\nforged";
    let query = format!("SELECT i AS id, i AS \"{HOSTILE}\" FROM range(5) t(i)");
    let marked = "SELECT i AS \"name\u{200f}\" FROM range(5) t(i)";
    let world = World::with(&[("music.db/songs/part-0", query.as_str()), ("music.db/marked/part-0", marked)]);
    let node = world.start();
    node.cli.apply(&policy("songs", "music.songs", "approval: { required: true }"));
    node.cli.rest();
    let printed = |arguments: &[&str]| {
        let answer = node.cli.run(arguments).ended_with(0);
        let text = format!("{}\n{}", answer.stdout, answer.stderr);
        assert!(
            !text.contains(['\u{1b}', '\u{9b}', '\u{202e}']) && !text.contains("\nforged"),
            "{arguments:?}: {text}"
        );
        answer
    };
    printed(&["pause", "music.songs", "--reason", HOSTILE]);
    for view in [&[][..], &["--plan", "--verbose"], &["--script"], &["-o", "yaml"]] {
        let shown = printed(&[&["show", "music.songs"], view].concat()).stdout;
        assert!(shown.contains("forged"), "{view:?}: {shown}");
    }
    for command in [&["status"][..], &["inbox", "--all"], &["events"], &["report", "music.songs"]] {
        printed(command);
    }
    let plan = printed(&["show", "music.songs", "--plan", "-o", "json"]).json();
    assert!(plan.to_string().contains(&Value::from(HOSTILE).to_string()), "JSON has the exact name: {plan}");
    let script = printed(&["show", "music.songs", "--script"]).stdout;
    assert!(script.starts_with("-- This SQL does not run") && script.contains("`x`{U+001B}`[2J`"), "{script}");

    let shown = mcp_call(&node.cli, "show", &json!({ "migration": "music.songs" }));
    assert!(shown.contains("forged") && !shown.contains(['\u{1b}', '\u{9b}', '\u{202e}']), "{shown}");
    let shown: Value = serde_json::from_str(&shown).expect("it is JSON");
    assert_eq!(shown["history"], node.cli.show("music.songs")["history"]);
    let refusal = mcp_call(&node.cli, "manual", &json!({ HOSTILE: "" }));
    assert!(refusal.contains("x�[2J��"), "{refusal}");

    node.cli.migrate(&policy("marked", "music.marked", ""));
    for command in [&["show", "music.marked", "--script"][..], &["show", "music.marked", "--plan", "--verbose"]] {
        let script = node.cli.run(command).ended_with(0).stdout;
        assert!(script.contains("`name\u{200f}`") && !script.contains("does not run"), "{script}");
    }
    node.stop();
}

/// The text with which `skein mcp` answers one call of a tool.
fn mcp_call(cli: &Cli, tool: &str, arguments: &Value) -> String {
    let client = json!({ "name": "test", "version": "1" });
    let hello = json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
    let messages = [
        json!({ "jsonrpc": "2.0", "id": "\u{9b}", "method": "initialize", "params": hello }),
        json!({ "jsonrpc": "2.0", "method": "notifications/initialized" }),
        json!({ "jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": { "name": tool, "arguments": arguments } }),
    ];
    let mut command = cli.shell("exec skein mcp");
    let mut server = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
    let mut input = server.stdin.take().expect("it has an input");
    for message in messages {
        writeln!(input, "{message}").expect("it reads");
    }
    let output = BufReader::new(server.stdout.take().expect("it has an output"));
    let lines: Vec<String> = output.lines().take(2).collect::<Result<_, _>>().expect("it answers");
    drop(input);
    assert!(server.wait().expect("it ends").success());
    assert!(lines[0].contains("\\u009b") && !lines.concat().contains(['\u{9b}', '\u{202e}']), "{lines:?}");
    let answer: Value = serde_json::from_str(&lines[1]).expect("it is JSON");
    answer["result"]["content"][0]["text"].as_str().expect("a string").to_owned()
}

#[test]
fn a_line_break_in_an_argument_begins_no_line_of_an_error() {
    for command in [
        "skein \"$word\"",
        "skein list --limit \"$word\"",
        "skein lint \"$word\"",
        "skein-node \"--$word\"",
        "skein-node check-config --config \"$word\"",
    ] {
        let said = skein_tests::run(Cli::alone().shell(&format!("word=$'a\\nforged'; {command}")), "").stderr;
        assert!(said.contains("a forged") && !said.contains("\nforged"), "{command}: {said}");
    }
}

/// 2,500 pseudo-random rows with nulls at every level of nesting; 500 of them occur twice.
const RANDOM_ROWS: &str = "SELECT if(r[1] % 9 = 0, NULL, r[1]) AS id, (r[2] / 8)::DECIMAL(12, 3) AS price,
    if(r[3] % 4 > 0, NULL, repeat('é', r[3] % 99)) AS note, 'c' || r[4] % 12 AS country,
    if(r[5] % 5 = 0, NULL, {live: r[5] % 2 = 0, place: {city: 'c' || r[6] % 900, lat: r[6] / 4}}) AS device,
    [if(n % 7 = 0, NULL, {sku: repeat('s', n % 40), sizes: range(n % 3)}) FOR n IN r[:r[7] % 6]] AS items,
    map_from_entries([(r[n + 1] % 200 || '_' || n, nullif(r[n + 2] % 3, 0)) FOR n IN range(r[8] % 5)]) AS tags
    FROM (SELECT [('0x' || md5(i % 2500 || '/' || n)[:6])::BIGINT FOR n IN range(8)] AS r FROM range(3000) t(i))";

#[test]
fn the_checksum_of_random_nested_rows_agrees_with_independent_hashes() {
    let world = World::with(&[("shop.db/visits/a", RANDOM_ROWS)]);
    let node = world.start();
    node.cli.migrate(&policy("visits", "shop.visits", "clean: [{ dropDuplicates: exact }]"));
    let report = node.cli.document(&["report", "shop.visits"]);
    // The sum that `engine/rows/tests/data/row128/row128.py` prints for the source file.
    assert_eq!(report["table"]["source"]["sum"], "1906977e94aac173622b7603945260ff", "{report:#}");
    // `rowhash.py` uses DuckDB's hash, so its sums differ from `row128`. Both must find the same rows equal.
    assert_eq!(report["table"]["found"]["rows"], 2500, "{report:#}");
    world.agrees(&["shop.visits"], &["--distinct"]);
}
