//! Consumers on real Spark with Iceberg: the harm of code that only gets the new name, and the proof of Skein's rewrite.

mod reviews;
mod side_by_side;
mod verifying;

use std::sync::LazyLock;

use serde_json::{Value, json};
use skein_engine_catalogs::metastore::Session;
use skein_model::connection::HiveMetastore;
use skein_tests::{Answer, Node, World, run, sized};

use crate::site::Metastore;

const TABLES: [&str; 16] = [
    "CREATE DATABASE shop LOCATION 'file:{folder}/warehouse/shop.db'",
    "CREATE DATABASE scratch LOCATION 'file:{folder}/warehouse/scratch.db'",
    "CREATE TABLE shop.plain (id INT, what STRING) PARTITIONED BY (dt STRING) STORED AS PARQUET",
    "INSERT INTO shop.plain VALUES (1, 'a', 'a'), (2, 'b', 'b')",
    "CREATE TABLE shop.daily (id INT) PARTITIONED BY (day DATE) STORED AS PARQUET",
    "INSERT INTO shop.daily VALUES (1, DATE '2024-01-01'), (2, DATE '2024-01-02')",
    "CREATE TABLE shop.wide (id INT, song STRING, code CHAR(5), at TIMESTAMP, tiny TINYINT) PARTITIONED BY (dt STRING) STORED AS PARQUET",
    "INSERT INTO shop.wide VALUES (1, 'x', 'ab', TIMESTAMP '2024-01-01 12:00:00', 127, 'a'), (2, 'y', 'abc', NULL, 1, 'b')",
    "CREATE TABLE shop.parts (id INT, gone INT) PARTITIONED BY (year INT, month INT, day INT) STORED AS PARQUET",
    "INSERT INTO shop.parts VALUES (1, 0, 2024, 1, 31), (2, 0, 2024, 2, 1), (2, 0, 2024, 2, 1)",
    "CREATE TABLE shop.users (id BIGINT, age INT, city STRING) STORED AS PARQUET",
    "INSERT INTO shop.users VALUES (7, 70, 'Lund')",
    "CREATE TABLE shop.members (id BIGINT, age INT, city STRING) STORED AS PARQUET",
    "INSERT INTO shop.members VALUES (7, 70, 'Lund')",
    "CREATE VIEW shop.v_inner AS SELECT song, id FROM shop.wide WHERE code = 'ab'",
    "CREATE VIEW shop.v_first (name) AS SELECT song FROM shop.v_inner JOIN shop.plain USING (id)",
];
/// Name, tables, partitioning and rules.
const POLICIES: [[&str; 4]; 4] = [
    [
        "people",
        "shop.users, shop.members",
        "keep",
        "exceptions: [{ datasets: [shop.members], schema: { rename: [{ from: city, to: town }] } }]",
    ],
    [
        "shop",
        "shop.plain, shop.wide, 'shop.v_*'",
        "keep",
        "exceptions: [{ datasets: [shop.wide], schema: { types: { char: keepPadding }, rename: [{ from: song, to: title }], add: [{ name: note, type: string, default: '' }] } }]",
    ],
    ["daily", "shop.daily", "[{ column: day, transform: month }]", ""],
    [
        "parts",
        "shop.parts",
        "[{ column: date, transform: month }]",
        "clean: [{ dropDuplicates: exact }]\n  schema: { compute: [{ name: date, sql: 'make_date(year, month, day)' }], drop: [year, month, day, gone] }",
    ],
];

/// The policy, the old code, what a hasty rewrite changes besides the name, the harm that shows, and the scan's warning.
/// The small size takes the first three.
const REWRITES: [(&str, &str, [&str; 2], &str, &str); 17] = [
    (
        "shop",
        "INSERT OVERWRITE TABLE shop.plain PARTITION (dt) SELECT 9, 'z', 'a'",
        ["", ""],
        "the new one 1 row",
        "erase all other partitions",
    ),
    ("shop", "SELECT id FROM shop.wide WHERE code = 'ab'", ["", ""], "the new code 0 rows", "without its padding"),
    ("shop", "SELECT * FROM shop.wide", ["", ""], "gives 6 columns, and the new code 7", "lists the old columns"),
    (
        "shop",
        "SET spark.sql.sources.partitionOverwriteMode=dynamic;\nINSERT OVERWRITE TABLE shop.plain PARTITION (dt='a') SELECT 9, 'z'",
        ["", ""],
        "a run with empty input",
        "old rows would stay",
    ),
    (
        "people",
        "SET spark.sql.sources.partitionOverwriteMode=dynamic;\nINSERT OVERWRITE TABLE shop.users SELECT 8, 80, 'Oslo'",
        ["", ""],
        "a run with empty input",
        "old rows would stay",
    ),
    (
        "daily",
        "SET spark.sql.sources.partitionOverwriteMode=dynamic;\nINSERT OVERWRITE TABLE shop.daily PARTITION (day='2024-01-01') SELECT 9",
        ["PARTITION (day='2024-01-01') SELECT 9", "SELECT 9, DATE '2024-01-01'"],
        "the new one 1 row",
        "merge, since",
    ),
    (
        "shop",
        "INSERT INTO shop.wide SELECT 3, 'z', 'ab', NULL, 1, 'c'",
        ["'ab', NULL, 1,", "'ab   ', NULL, 1, '',"],
        "after one run",
        "by position",
    ),
    (
        "shop",
        "INSERT OVERWRITE shop.wide PARTITION (dt='a') SELECT 3, 'z', 'ab', TIMESTAMP '2024-01-01', 1",
        ["", ""],
        "fails",
        "by position",
    ),
    (
        "shop",
        "ALTER TABLE shop.plain DROP IF EXISTS PARTITION (dt='a')",
        ["", ""],
        "the new code fails",
        "rows are deleted",
    ),
    ("shop", "TRUNCATE TABLE shop.plain PARTITION (dt='a')", ["", ""], "the new code fails", "rows are deleted"),
    ("shop", "SHOW PARTITIONS shop.plain", ["", ""], "the new code fails", "a query lists them"),
    ("shop", "SELECT CAST(at AS bigint) AS seconds, hour(at) AS h FROM shop.wide", ["", ""], "", "has no zone"),
    (
        "shop",
        "SELECT song, count(*) AS n FROM shop.wide GROUP BY song",
        ["", ""],
        "refuses the new code",
        "song is title",
    ),
    (
        "shop",
        "SELECT song FROM shop.wide JOIN shop.plain USING (id)",
        ["song", "title"],
        "the column song string is now title",
        "song is title",
    ),
    (
        "shop",
        "SELECT a.id FROM shop.wide a JOIN (SELECT 'x' AS song) b USING (song)",
        ["USING (song)", ""],
        "the new code 2 rows",
        "a subquery",
    ),
    (
        "parts",
        "SELECT id, day FROM shop.parts WHERE year = 2024 AND month = 1",
        [
            "day FROM skein.shop_v2.parts WHERE year = 2024 AND month = 1",
            "day(date) AS day FROM skein.shop_v2.parts WHERE date BETWEEN '2024-01-01' AND '2024-02-01'",
        ],
        "the new code 2 rows",
        "a range of date",
    ),
    (
        "parts",
        "SELECT count(*) AS n FROM shop.parts WHERE month = 2",
        ["month = 2", "date >= '2024-01-31'"],
        "the old code gives 1 row",
        "month is month(",
    ),
];

struct Shop {
    node: Node,
    world: World,
    /// A connection to Spark whose sessions know the lake as `skein`.
    engine: Value,
}

static SHOP: LazyLock<Shop> = LazyLock::new(|| {
    let (spark, world) = (Metastore::shared(), World::empty());
    TABLES.iter().for_each(|statement| spark.run(statement));
    let node = spark.node(&world);
    for [name, tables, partitioning, rules] in POLICIES {
        node.cli.apply(&format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {name}, owner: team-music }}\nspec:
  source: {{ connection: legacy, include: [{tables}] }}
  target: {{ connection: lake, name: 'shop_v2.{{table}}', partitioning: {partitioning} }}
  approval: {{ required: false }}\n  {rules}\n"
        ));
    }
    let mut engine = json!({ "address": spark.engine()["address"], "settings": {} });
    for (key, value) in [
        ("", "org.apache.iceberg.spark.SparkCatalog".to_owned()),
        (".type", "jdbc".to_owned()),
        (".uri", format!("jdbc:sqlite:{}", world.catalog().display())),
        (".warehouse", format!("file://{}", world.lake().display())),
        (".jdbc.schema-version", "V1".to_owned()),
        (".cache-enabled", "false".to_owned()),
    ] {
        engine["settings"][format!("spark.sql.catalog.skein{key}")] = value.into();
    }
    std::fs::write(world.root().join("spark.yaml"), engine.to_string()).expect("it can be written");
    Shop { node, world, engine }
});

impl Shop {
    /// Runs a script in a new repository, whose last commit has `old` as `file`.
    fn in_repository(&self, policy: &str, (file, old): (&str, &str), script: &str) -> Answer {
        let folder = tempfile::tempdir_in(self.world.root()).expect("it can be made");
        std::fs::write(folder.path().join(file), old).expect("it can be written");
        std::fs::write(folder.path().join(".skein-engines"), "partitionOverwriteMode: static")
            .expect("it can be written");
        let script = script.replace("{policy}", &format!("--policy {policy} --catalog skein -o json"));
        let script = script.replace("{engine}", "--hiveserver2 ../spark.yaml --scratch scratch");
        let mut shell = self.node.cli.shell(&format!(
            "git init -q && git add . && git -c user.name=t -c user.email=t@example.org commit -qm t && {script}"
        ));
        shell.current_dir(folder.path());
        run(shell, "")
    }

    /// Spark's answer to each statement: `{"Ok": rows}` or `{"Err": why}`.
    fn ask(&self, statements: &[&str]) -> Vec<Value> {
        let lines = statements.iter().map(|sql| format!("{}\n", json!([sql, sql.starts_with("SELECT")])));
        let answer =
            run(self.node.cli.shell("skein-node sql 300"), &format!("{}\n{}", self.engine, lines.collect::<String>()));
        answer
            .ended_with(0)
            .stdout
            .lines()
            .skip(1)
            .map(|line| serde_json::from_str(line).expect("it is JSON"))
            .collect()
    }
}

#[test]
fn code_that_only_gets_the_new_name_is_caught_and_the_rewritten_code_gives_the_same_result() {
    let mut wrong = Vec::new();
    for (policy, old, [from, to], harm, warning) in REWRITES.into_iter().take(sized(3, usize::MAX)) {
        let right = SHOP.in_repository(policy, ("a.sql", old), "skein consumers verify . {policy} {engine}");
        let hasty = old.replace("shop.", "skein.shop_v2.").replacen(from, to, 1);
        let script =
            format!("cat >a.sql <<'END'\n{hasty}\nEND\nskein consumers verify . --since HEAD {{policy}} {{engine}}");
        let caught = SHOP.in_repository(policy, ("a.sql", old), &script);
        // The policy drops a duplicate that this query counts.
        let is_changed_by_rule = old.contains("count(*) AS n FROM shop.parts");
        if right.code != if is_changed_by_rule { 3 } else { 0 }
            || right.stdout.contains("leavesOutRows") != is_changed_by_rule
            || !right.stdout.contains(warning)
            || !caught.stdout.contains("\"differs\"")
            || !caught.stdout.contains(harm)
        {
            wrong.push(format!("{old}\n{right:?}\n{caught:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
    assert_eq!(SHOP.ask(&["SELECT CAST(count(*) AS string) FROM skein.shop_v2.plain"]), [json!({ "Ok": [["2"]] })]);
}

#[test]
fn a_static_overwrite_without_a_set_gives_the_same_result_and_a_failure_is_told_by_its_cause() {
    let overwrite = "INSERT OVERWRITE TABLE shop.plain PARTITION (dt='a') SELECT 9, 'z'";
    let script =
        "skein consumers verify . {policy} {engine} && skein consumers rewrite . {policy} >/dev/null && cat a.sql";
    let rewritten = SHOP.in_repository("shop", ("a.sql", overwrite), script).ended_with(0).stdout;
    assert!(rewritten.ends_with(&overwrite.replace("shop.", "skein.shop_v2.")), "{rewritten}");

    let script = "echo 'SELECT gone FROM skein.shop_v2.plain' >a.sql \
                  && COLUMNS=1000 skein consumers verify . --since HEAD --policy shop --catalog skein {engine}";
    let told = SHOP.in_repository("shop", ("a.sql", "SELECT id FROM shop.plain"), script).ended_with(3).stdout;
    assert!(told.starts_with("not proved (differs: 1)"), "{told}");
    assert!(told.contains("the engine refuses the new code: [UNRESOLVED_COLUMN"), "{told}");
    assert!(!told.contains("Exception"), "{told}");
}

#[test]
fn what_no_rule_can_rewrite_breaks_on_iceberg_and_is_left_to_a_person() {
    let folder = format!("{}/warehouse/shop.db/plain", Metastore::shared().folder().display());
    for (policy, old, warning) in [
        ("shop", "MSCK REPAIR TABLE shop.plain".to_owned(), "staging table"),
        ("shop", "ALTER TABLE shop.plain ADD PARTITION (dt='c')".to_owned(), "staging table"),
        ("shop", "LOAD DATA INPATH '/none' INTO TABLE shop.plain PARTITION (dt='c')".to_owned(), "staging table"),
        ("shop", "ANALYZE TABLE shop.plain COMPUTE STATISTICS".to_owned(), "is removed"),
        ("parts", "SELECT gone FROM shop.parts".to_owned(), "drops the column gone"),
        ("shop", "SELECT what FROM shop.plain TABLESAMPLE (BUCKET 1 OUT OF 2 ON id)".to_owned(), "samples buckets"),
    ] {
        assert!(SHOP.ask(&[&old.replace("shop.", "skein.shop_v2.")])[0]["Err"].is_string(), "{old}");
        let scan = SHOP.in_repository(policy, ("a.sql", &old), "skein consumers scan . {policy}").ended_with(2);
        assert!(scan.stdout.contains(warning), "{}", scan.stdout);
    }
    let sum = "SELECT CAST(max(tiny + tiny) AS string) FROM shop.wide WHERE id = 1";
    assert_eq!(
        SHOP.ask(&[sum, &sum.replace("shop.", "skein.shop_v2.")]),
        [json!({ "Ok": [["-2"]] }), json!({ "Ok": [["254"]] })]
    );
    assert!(
        SHOP.in_repository("shop", ("a.sql", sum), "skein consumers scan . {policy}").stdout.contains("overflowed")
    );
    for (old, evidence) in [
        (format!("SELECT what FROM parquet.`{folder}`"), "both give 2 rows"),
        ("SELECT id FROM shop.plain WHERE id < 0".to_owned(), "both results are empty"),
        ("SELECT rand() AS r FROM shop.plain".to_owned(), "uses rand"),
        ("INSERT OVERWRITE shop.plain PARTITION (dt='a') SELECT 9, 'z' WHERE false".to_owned(), "it writes no rows"),
    ] {
        let verified = SHOP.in_repository("shop", ("a.sql", &old), "skein consumers verify . {policy} {engine}");
        assert!(verified.stdout.contains(evidence) && (verified.code == 0) == old.contains("parquet"), "{verified:?}");
    }
}

#[test]
fn dataframes_that_overwrite_keep_other_partitions_and_the_layout_once_they_are_rewritten() {
    let facts = [
        "SELECT concat_ws(',', sort_array(collect_list(CAST(id AS string)))) FROM skein.copies.plain",
        "SELECT CAST(count(*) AS string) FROM parquet.`{lake}/copies/plain/data` WHERE id = 1",
        "SELECT CAST(count(partition.dt) AS string) FROM skein.copies.plain.partitions",
    ]
    .map(|sql| sql.replace("{lake}", &SHOP.world.lake().display().to_string()));
    let after = |code: &str| {
        let create = "CREATE OR REPLACE TABLE skein.copies.plain USING iceberg PARTITIONED BY (dt) AS SELECT * FROM skein.shop_v2.plain";
        assert_eq!(SHOP.ask(&[create]), [json!({ "Ok": [] })]);
        let session = format!("for pair in {}.items(): spark.conf.set(*pair)", SHOP.engine["settings"]);
        let code = code.replace("shop_v2", "copies");
        Metastore::shared()
            .run(&format!("!python {session}\ndf = spark.sql(\"SELECT 9 AS id, 'z' AS what, 'a' AS dt\")\n{code}"));
        SHOP.ask(&facts.each_ref().map(String::as_str))
            .into_iter()
            .map(|answer| answer["Ok"][0][0].clone())
            .collect::<Vec<_>>()
    };
    let rewritten = |old: &str| {
        SHOP.in_repository("shop", ("a.py", old), "skein consumers rewrite . {policy} >/dev/null && cat a.py")
            .ended_with(0)
            .stdout
    };
    let (insert, save) = (
        "df.write.insertInto('shop.plain', overwrite=True)",
        "df.write.format('iceberg').mode('overwrite').saveAsTable('shop.plain')",
    );
    let harm = after(&insert.replace("shop.", "skein.shop_v2."));
    assert_eq!(
        (&harm[0], &harm[1]),
        (&json!("9"), &json!("1")),
        "b is erased, and the folder still shows a replaced row"
    );
    assert_eq!(after(&rewritten(insert))[0], "2,9");
    assert_eq!(after(&save.replace("shop.", "skein.shop_v2."))[2], "0", "it is unpartitioned");
    assert!(rewritten(save).ends_with(save), "only a person knows whether it means to replace all partitions");
}

/// A job that replaces a table, and has its own import of `lit`.
const PYSPARK_JOB: &str = r#"from pyspark.sql.functions import lit

def run(spark):
    users = spark.range(3).withColumn("age", lit(30)).withColumn("city", lit("Oslo"))
    users.write.mode("overwrite").saveAsTable("shop.users")
"#;

#[test]
fn a_rewritten_pyspark_writer_runs_and_never_loses_a_column() {
    let rewritten = |old: &str| {
        let script = "skein consumers rewrite . {policy} >/dev/null && cat a.py";
        SHOP.in_repository("people", ("a.py", old), script).ended_with(0).stdout
    };
    let run_job = |job: &str, call: &str| {
        let session = format!("for pair in {}.items(): spark.conf.set(*pair)", SHOP.engine["settings"]);
        // The job gets its own globals, as a module has.
        Metastore::shared().run(&format!("!python {session}\njob = {{}}\nexec({}, job)\n{call}", json!(job)));
    };
    let ids = "SELECT concat_ws(',', sort_array(collect_list(CAST(id AS string)))) FROM skein.shop_v2.users";
    run_job(&rewritten(PYSPARK_JOB), "job['run'](spark)");
    assert_eq!(SHOP.ask(&[ids]), [json!({ "Ok": [["0,1,2"]] })]);

    let wider = PYSPARK_JOB.replace("range(3)", "range(5).withColumn(\"segment\", lit(1))");
    let must_fail = "try:\n    job['run'](spark)\nexcept Exception as error:\n    assert 'segment' in str(error), error\nelse:\n    raise AssertionError('it lost a column')";
    run_job(&rewritten(&wider), must_fail);
    assert_eq!(SHOP.ask(&[ids]), [json!({ "Ok": [["0,1,2"]] })]);

    let renamed = wider.replace("shop.users", "shop.members");
    let left = rewritten(&renamed);
    assert!(left.contains("those of its DataFrame are not known"), "{left}");
    assert!(left.ends_with("saveAsTable(\"shop.members\")\n"), "{left}");
}

#[test]
fn statements_that_spark_refuses_for_iceberg_are_left_to_a_person() {
    let legacy = "SET spark.sql.storeAssignmentPolicy=LEGACY";
    let insert = "INSERT INTO shop.plain SELECT 3, 'c', 'c' WHERE false";
    let new = |sql: &str| sql.replace("shop.", "skein.shop_v2.");
    let answers = SHOP.ask(&[legacy, &new(insert)]);
    assert!(answers[1]["Err"].to_string().contains("LEGACY"), "{answers:?}");
    let scan =
        SHOP.in_repository("shop", ("a.sql", &format!("{legacy};\n{insert}")), "skein consumers scan . {policy}");
    assert_eq!(scan.ended_with(2).json()["uses"][0]["state"], "needsPerson");
}

#[test]
fn a_writer_is_not_proved_by_moving_it_to_a_new_file() {
    let query = "SELECT id FROM shop.plain";
    for (extra, is_proved) in
        [("", true), ("echo \"INSERT INTO skein.shop_v2.plain SELECT 9, 'z', 'a'\" >b.sql &&", false)]
    {
        let edit = "echo 'SELECT id FROM skein.shop_v2.plain' >a.sql";
        let script = format!("{edit} && {extra} skein consumers verify . --since HEAD {{policy}} {{engine}}");
        let verified = SHOP.in_repository("shop", ("a.sql", query), &script);
        assert_eq!(verified.code == 0, is_proved, "{verified:?}");
        assert_eq!(verified.stdout.contains("was not compared"), !is_proved, "{verified:?}");
    }
}

#[test]
fn a_reader_that_differs_blocks_the_cutover_until_it_is_corrected() {
    let script = r#"
        step() { "$@" >../differs.log 2>&1; printf '%s ' $?; }
        scan() { step skein consumers scan . {policy} --report differs; }
        dry_run() { step skein cutover shop.members --dry-run --ignore-writers; grep -cm1 'another result on' ../differs.log; }
        echo 'SELECT age + 1 AS age FROM skein.shop_v2.members' >a.sql
        scan
        step skein consumers verify . --since HEAD {policy} {engine}
        dry_run
        echo 'SELECT 1' >unrelated.sql
        scan
        dry_run
        echo 'SELECT age FROM skein.shop_v2.members' >a.sql
        scan
        dry_run
        step skein consumers list --policy people --forget differs"#;
    let told = SHOP.in_repository("people", ("a.sql", "SELECT age FROM shop.members"), script);
    let lines: Vec<&str> = told.stdout.lines().collect();
    assert_eq!(lines[..2], ["0 3 1 1", "2 1 1"], "{told:?}");
    // Other tests share the warehouse, so only the difference must be gone.
    assert!(lines[2].starts_with("0 ") && lines[2].ends_with(" 0"), "{told:?}");
}

#[test]
fn a_deleted_writer_is_named_and_leaves_the_code_unproved() {
    for table in ["shop.plain", "skein.shop_v2.plain"] {
        let script = format!(
            "echo \"INSERT INTO {table} SELECT 9, 'z', 'a'\" >b.sql && git add b.sql \
             && git -c user.name=a -c user.email=a@example.org commit -qm writer && rm b.sql \
             && echo 'SELECT id FROM skein.shop_v2.plain' >a.sql \
             && skein consumers verify . --since HEAD {{policy}} {{engine}}"
        );
        let verified = SHOP.in_repository("shop", ("a.sql", "SELECT id FROM shop.plain"), &script).ended_with(3);
        assert!(verified.stdout.contains("deleted or renamed"), "{verified:?}");
    }
}

#[test]
fn a_writer_is_verified_in_the_mode_that_its_command_sets() {
    let old = "spark-sql -e 'INSERT OVERWRITE shop.plain PARTITION (dt) SELECT 9, \"z\", \"a\"'";
    let conf = "--conf spark.sql.sources.partitionOverwriteMode=dynamic";
    let edit = format!("sed -i 's/shop.plain/skein.shop_v2.plain/; s/ -e/ {conf} -e/' a.sh");
    let script = format!("{edit} && skein consumers verify . --since HEAD {{policy}} {{engine}}");
    SHOP.in_repository("shop", ("a.sh", old), &script).ended_with(0);
}

#[test]
fn the_official_mcp_client_verifies_edits_on_spark_and_gets_no_values() {
    let tools = concat!(env!("CARGO_MANIFEST_DIR"), "/python");
    let script = format!("\"$('{tools}/venv' '{tools}/checks/mcp.txt')\" -B '{tools}/checks/mcp_jobs.py' verify");
    SHOP.in_repository("shop", ("a.sql", "SELECT song FROM shop.wide"), &script).ended_with(0);
}

#[test]
fn views_are_verified_and_created_in_the_order_in_which_they_read_each_other() {
    let views = SHOP
        .in_repository("shop", ("a.sql", ""), "skein consumers views --create {policy} --hiveserver2 ../spark.yaml")
        .ended_with(0)
        .json();
    let facts = |view: &Value| json!([view["view"], view["level"], view["isCreated"]]);
    assert_eq!(
        [facts(&views[0]), facts(&views[1])],
        ["shop.v_inner", "shop.v_first"].map(|name| json!([name, "sameResult", true]))
    );
    let bridges =
        SHOP.in_repository("shop", ("a.sql", ""), "skein consumers views --bridges {policy}").ended_with(0).stdout;
    let bridge =
        bridges.lines().find(|line| line.contains("shop.wide")).unwrap().replace("shop.wide", "scratch.bridge");
    let answers = SHOP.ask(&[
        "SELECT name FROM skein.shop_v2.v_first",
        &bridge,
        "SELECT min(song) FROM scratch.bridge",
        "INSERT INTO scratch.bridge SELECT * FROM shop.wide",
    ]);
    assert_eq!((&answers[0], &answers[2]), (&json!({ "Ok": [["x"]] }), &json!({ "Ok": [["x"]] })));
    assert!(answers[3]["Err"].is_string(), "a bridge serves only readers");
}

#[test]
fn a_table_with_prestos_mark_of_a_materialized_view_is_listed_among_the_views() {
    let metastore = Metastore::shared();
    metastore
        .run(&format!("CREATE DATABASE presto LOCATION 'file:{}/warehouse/presto.db'", metastore.folder().display()));
    metastore.run("CREATE TABLE presto.plain (id INT) STORED AS ORC");
    metastore.run("CREATE TABLE presto.sums (id INT) STORED AS ORC TBLPROPERTIES ('presto_materialized_view'='true')");
    let config: HiveMetastore =
        serde_json::from_value(json!({ "uris": [metastore.uri()], "allowedRoots": [] })).unwrap();
    assert_eq!(Session::open(config.service()).unwrap().possible_views("presto").unwrap(), ["sums"]);
}
