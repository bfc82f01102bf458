//! Every mention of a table is a use, certainly something else, or listed.

use skein_consumers::Scan;
use skein_model::random::Random;

use crate::{files, options};

const NAMES: &str = "music.plays|MUSIC.PLAYS|`music`.`plays`|\"music\".\"plays\"|[music].[plays]|music . plays|plays|hive.music.plays|${db}.plays|$db.plays\
    |${hivevar:db}.plays|{db}.plays|{}.plays|{{ params.db }}.plays|%s.plays|%(db)s.plays|@db@.plays|__DB__.plays|SRCDB.plays|<db>.plays|&db.plays|$(db).plays\
    |${env}music.plays|#{db}.plays|xdbx.plays";
const STATEMENTS: [&str; 12] = [
    "SELECT id FROM NAME",
    "select a.id\nfrom x.y a\njoin\nNAME b on a.id = b.id",
    "select * from x.y, NAME",
    "SELECT (((( FROM NAME",
    "INSERT OVERWRITE TABLE NAME PARTITION (dt) SELECT 1, 2, 3",
    "set a=b; insert into NAME values (1, 'a', 'b');",
    "set a=b\ninsert into NAME select 1",
    "ALTER TABLE x.y RENAME TO NAME",
    "ALTER TABLE x.y EXCHANGE PARTITION (dt='a') WITH TABLE NAME",
    "DELETE FROM NAME WHERE id = 1",
    "OPTIMIZE NAME",
    "NAME",
];
const FOLDERS: [&str; 5] =
    ["/hive/plays", "hdfs://other:8020/hive/plays/dt=1", "${root}/plays", "/hive/plays/*", "/mnt/music.db/plays"];
/// `RAW` stands for the code, `JSON` for it as a string with escapes, and `SHELL` for it in the shell's double quotes.
const HOSTS: [(&str, &str); 27] = [
    ("a.sql", "RAW"),
    ("a.hql", "-- it's nightly\n{% if a %}\nRAW\n{% endif %}"),
    ("a.sql", "{% set q %} RAW {% endset %}"),
    ("a.sql", "{{ run(JSON) }}"),
    ("a.sh", "hive -e SHELL"),
    ("a.sh", "q=SHELL\nbeeline -u $URL -e \"$q\""),
    ("a.sh", "spark-sql <<'END'\nRAW\nEND"),
    ("a.sh", "echo SHELL | hive"),
    ("a.sh", "case $1 in\n a) n=$(load SHELL) ;;\nesac"),
    ("a.sh", "( cd jobs; load SHELL )"),
    ("nightly", "#!/bin/sh\nrun SHELL"),
    ("a.job", "type=command\ncommand=hive -e JSON"),
    ("Makefile", "all:\n\thive -e JSON"),
    ("a.py", "spark.sql(JSON)"),
    ("a.py", "q = (\n  '''RAW\n'''\n)\nrun(q)"),
    ("a.py", "print(run(JSON))"),
    ("a.py", "for one in [JSON]:\n  run(one)"),
    ("a.py", "subprocess.run(['hive', '-e', JSON])"),
    ("a.py", "jobs = {JSON: 1}"),
    ("A.scala", "val q = JSON\nrun(q)"),
    ("A.java", "b.append(JSON);"),
    ("a.ipynb", "{\"cells\": [{\"cell_type\": \"code\", \"source\": [\"%%sql\\n\", JSON]}]}"),
    ("a.json", "{\"steps\": [JSON]}"),
    ("a.yaml", "steps:\n  - run: JSON"),
    ("workflow.xml", "<action name=\"a\"><hive2><query><![CDATA[RAW]]></query></hive2></action>"),
    ("a.r", "dbGetQuery(con, JSON)"),
    ("a.unknown", "RAW"),
];
/// Files that must not make a scan overlook another.
const NEIGHBOURS: [(&str, &str); 3] = [
    ("compose.yml", "redis:\n  db: cache\n  env: test\n  root: /"),
    ("env.sh", "db=$1"),
    ("b.sh", "mysql -e 'select 1'"),
];

#[test]
fn no_way_to_put_a_tables_name_into_code_is_passed_over_in_silence() {
    let mut random = Random(58);
    let names: Vec<&str> = NAMES.split('|').collect();
    let options = options();
    let mut missed = std::collections::BTreeSet::new();
    for _ in 0..if std::env::var("SKEIN_TEST_SIZE").is_ok_and(|size| size == "full") { 40_000 } else { 2_500 } {
        let statement = random.pick(&STATEMENTS);
        let is_folder = random.below(10) == 0;
        let code = if is_folder {
            format!("dfs -rm {}", random.pick(&FOLDERS))
        } else {
            statement.replace("NAME", random.pick(&names))
        };
        let (name, host) = random.pick(&HOSTS);
        let shell = format!("\"{}\"", code.replace('"', "\\\"").replace('`', "\\`"));
        let text =
            host.replace("JSON", &serde_json::json!(code).to_string()).replace("SHELL", &shell).replace("RAW", &code);
        let text = text.replace('\n', random.pick(&["\n", "\r\n"]));
        let scan =
            Scan::of(&files(&[(name, &text), random.pick(&NEIGHBOURS), ("fill.sh", "sed 's/xdbx/music/g'")]), &options);
        let writes = is_folder || !statement.to_lowercase().starts_with("select");
        if !scan.uses.iter().any(|one| !one.consumer.has_moved() && (one.consumer.writes || !writes)) {
            missed.insert(format!("{name}: {text:?}\n"));
        }
    }
    assert!(
        missed.is_empty(),
        "{} are missed:\n{}",
        missed.len(),
        missed.iter().step_by(missed.len() / 30 + 1).cloned().collect::<String>()
    );
}

#[test]
fn a_mention_that_is_certainly_something_else_is_not_listed() {
    for (name, text) in [
        ("a.sql", "SELECT count(*) AS plays, 'music.plays' FROM other.plays -- music.plays\n{# plays #}"),
        (
            "a.sql",
            "WITH plays AS (SELECT 1) SELECT * FROM plays; CREATE TABLE x.y (plays int) LOCATION '/elsewhere/plays'",
        ),
        ("a.sql", "SELECT FROM WHERE ("),
        (
            "a.sh",
            "# music.plays\nDB=other\necho \"loading music.plays\"\nhive -e \"select 1 from $DB.plays\" >plays.csv",
        ),
        ("a.sh", "case $1 in\n plays) sqoop import --table plays --target-dir /landing/$day/plays ;;\nesac"),
        (
            "a.py",
            "plays = music.plays  # music.plays\nlog.info('reading music.plays')\nrow['plays']\ndf.select('plays')",
        ),
        ("a.py", "df.createOrReplaceTempView('plays')\nspark.sql('SELECT 1 FROM plays')"),
        ("a.py", "topic = 'plays'  # skein:ignore"),
        ("a.yml", "description: >\n  Reads music.plays.\nimage: top-plays"),
        ("a.js", "const plays = fetch('/api/plays')"),
        ("README.md", "Reads music.plays."),
    ] {
        let scan = Scan::of(&files(&[(name, text)]), &options());
        assert!(scan.uses.is_empty() && scan.unread.is_empty(), "{text}: {scan:?}");
    }
}

#[test]
fn a_name_without_a_database_is_listed_for_each_table_that_has_it() {
    let mut options = options();
    let mut namesake = options.mapping.tables[0].clone();
    namesake.old.database = "radio".to_owned();
    options.mapping.tables.push(namesake);
    let scan = Scan::of(&files(&[("a.sh", "load plays")]), &options);
    let listed =
        scan.uses.iter().filter(|one| one.open && one.consumer.writes).map(|one| one.consumer.table.to_string());
    assert_eq!(listed.collect::<Vec<_>>(), ["music.plays", "radio.plays"]);
}

#[test]
fn a_use_belongs_to_the_outermost_files_that_run_it() {
    let query = "SELECT id FROM music.plays;\n";
    let all = [
        ("a.sql", query),
        ("alone.sql", query),
        ("hourly.sh", "spark-sql -f a.sql\n"),
        ("load.sh", "spark-sql -f a.sql\n"),
        ("night.sh", "bash load.sh\n"),
    ];
    let recorded = Scan::of(&files(&all), &options()).recorded(None);
    let jobs: Vec<String> = recorded.consumers.iter().map(|one| one.jobs().join(" ")).collect();
    assert_eq!(jobs, ["night.sh hourly.sh", "alone.sql"]);
}
