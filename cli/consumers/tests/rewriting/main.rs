//! Scans and rewrites of files in memory. `tests/suite/metastore/consumers.rs` runs such code on Spark.

mod checks;
mod commits;
mod dbt;
mod delivery;
mod early;
mod engines;
mod hosts;
mod listing;
mod masks;
mod mentions;
mod model;
mod reviews;
mod unchanged;
mod verifying;
mod views;

use serde_json::json;
use skein_consumers::{File, Files, Options, Scan};
use skein_ledger::consumers::ConsumerState;
use skein_model::random::Random;

const STATED: &str = ".skein-engines";
/// The user's word for code that does not show its engine.
const ON_SPARK: (&str, &str) = (STATED, "*: spark\nairflow: 2.7\npartitionOverwriteMode: static");

/// `music.plays` has `song` renamed and a column added, `music.towns` keeps its columns, and `music.people` loses `ssn`.
fn options() -> Options {
    let old = |name: &str, now: &str| json!({ "name": name, "type": "string", "partition": name == "dt", "now": { "kept": now } });
    let new = |name: &str, sql: &str| json!({ "name": name, "type": "string", "sql": sql });
    let tables = json!([
        {
            "old": "music.plays", "new": "music_v2.plays", "location": "hdfs://nn/hive/plays", "partitioning": ["`dt`"],
            "columns": [old("id", "id"), old("song", "title"), old("dt", "dt")],
            "newColumns": [new("id", "`id`"), new("title", "`song`"), new("note", "''"), new("dt", "`dt`")],
        },
        {
            "old": "music.towns", "new": "music_v2.cities", "partitioning": ["`dt`"],
            "columns": [old("id", "id"), old("dt", "dt")], "newColumns": [new("id", "`id`"), new("dt", "`dt`")],
        },
        {
            "old": "music.people", "new": "music_v2.people", "newColumns": [new("id", "`id`")],
            "columns": [old("id", "id"), { "name": "ssn", "type": "string", "now": "dropped" }],
        },
    ]);
    Options::new(
        serde_json::from_value(json!({ "policy": "p", "catalog": "lake", "tables": tables })).expect("it is a mapping"),
    )
}

fn files(all: &[(&str, &str)]) -> Files {
    Files::of(all.iter().map(|(name, text)| File::new(name, *text)).collect()).expect("the stated engines are valid")
}

/// The scan and the new texts, after checking that a second run changes nothing.
#[track_caller]
fn rewrite_with(options: &Options, all: &[(&str, &str)]) -> (Scan, Vec<String>) {
    let texts = |files: &Files| {
        files.read.iter().map(|file| String::from_utf8_lossy(&file.bytes).into_owned()).collect::<Vec<_>>()
    };
    let scan = Scan::of(&files(all), options);
    let new = scan.rewritten(&files(all));
    let again = Scan::of(&new, options);
    assert_eq!(texts(&again.rewritten(&new)), texts(&new), "the second run");
    assert!(again.unread.len() <= scan.unread.len(), "{:?} in {:?}", again.unread, texts(&new));
    let is_open = |scan: &Scan| scan.count(ConsumerState::NeedsPerson) > 0;
    let is_announced = scan.uses.iter().any(|one| one.consumer.note.contains("must check it afterwards"));
    assert!(
        is_open(&scan) || is_announced || !is_open(&again),
        "an edit fails a check: {:?} in {:?}",
        again.uses,
        texts(&new)
    );
    (scan, texts(&new))
}

/// A text without Skein's comments, which name the edits that are left.
fn code_of(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.contains(" skein: ")).collect()
}

/// The same tables, where the new ones take the old names.
fn kept_names() -> Options {
    let mut options = options();
    options.mapping.keeps_names = true;
    options
}

/// The state and the note of each use.
fn states(scan: &Scan) -> Vec<(ConsumerState, &str)> {
    scan.uses.iter().map(|one| (one.consumer.state, one.consumer.note.as_str())).collect()
}

#[track_caller]
fn becomes(name: &str, cases: &[(&str, &str)]) {
    let wrong = cases.iter().filter_map(|(old, new)| {
        let (scan, found) = rewrite_with(&options(), &[(name, old), ON_SPARK]);
        (found[0] != *new || !scan.unread.is_empty())
            .then(|| format!("{old}\nbecomes\n{}\n{:?}\n\n", found[0], scan.unread))
    });
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "{wrong}");
}

const QUERIES: [(&str, &str); 14] = [
    (
        "SELECT rank() OVER (DISTRIBUTE BY song SORT BY song DESC) r FROM music.plays SORT BY r",
        "SELECT rank() OVER (DISTRIBUTE BY title SORT BY title DESC) r FROM lake.music_v2.plays SORT BY r",
    ),
    (
        "select Song, -- song\r\n 'song' from MUSIC.plays order by song",
        "select title AS Song, -- song\r\n 'song' from lake.music_v2.plays order by song",
    ),
    ("USE music; SELECT * FROM plays", "USE music; SELECT id, title AS song, dt FROM lake.music_v2.plays"),
    ("SELECT towns.id FROM `music`.`towns`", "SELECT towns.id FROM lake.music_v2.cities towns"),
    ("SELECT music.plays.song FROM music.plays", "SELECT plays.title AS song FROM lake.music_v2.plays"),
    ("SELECT max(song) m FROM music.plays p, other o", "SELECT max(p.title) m FROM lake.music_v2.plays p, other o"),
    (
        "WITH w AS (SELECT song FROM music.plays) SELECT song, s.song, transform(a, song -> song) FROM w, other s",
        "WITH w AS (SELECT title AS song FROM lake.music_v2.plays) SELECT song, s.song, transform(a, song -> song) FROM w, other s",
    ),
    (
        "USE music; WITH plays AS (SELECT 1 AS song) SELECT song FROM plays",
        "USE music; WITH plays AS (SELECT 1 AS song) SELECT song FROM plays",
    ),
    (
        "SELECT song FROM music.plays JOIN other USING (song)",
        "SELECT song FROM (SELECT id, title AS song, dt FROM lake.music_v2.plays) plays JOIN other USING (song)",
    ),
    (
        "SELECT note FROM music.plays p JOIN other o ON p.song = o.x",
        "SELECT note FROM (SELECT id, title AS song, dt FROM lake.music_v2.plays) p JOIN other o ON p.song = o.x",
    ),
    (
        "SELECT id FROM music.plays WHERE ${filter}",
        "SELECT id FROM (SELECT id, title AS song, dt FROM lake.music_v2.plays) plays WHERE ${filter}",
    ),
    (
        "SET hivevar:db=music;\nSELECT id FROM ${hivevar:db}.plays",
        "SET hivevar:db=music;\nSELECT id FROM lake.${hivevar:db}_v2.plays",
    ),
    (
        "FROM music.plays INSERT INTO a SELECT song INSERT INTO b SELECT id WHERE song > ''",
        "FROM lake.music_v2.plays INSERT INTO a SELECT title AS song INSERT INTO b SELECT id WHERE title > ''",
    ),
    (
        "SELECT 1;\n  SELECT ssn FROM music.people, music.towns;",
        "SELECT 1;\n  -- skein: the policy drops the column ssn\n  -- skein: edit: the table is lake.music_v2.people\n  \
         -- skein: edit: the table is lake.music_v2.cities\n  SELECT ssn FROM music.people, music.towns;",
    ),
];

const PYTHON: [(&str, &str); 8] = [
    (
        "spark.sql(f\"SELECT song FROM music.plays \"\n  f'WHERE dt = \"{day}\"')",
        "spark.sql(f\"SELECT title AS song FROM lake.music_v2.plays \"\n  f'WHERE dt = \"{day}\"')",
    ),
    (
        "T = 'music.plays'\nq = 'SELECT song FROM ' + T + ' LIMIT 1'",
        "T = 'lake.music_v2.plays'\nq = 'SELECT title AS song FROM ' + T + ' LIMIT 1'",
    ),
    ("T = 'music.towns'\nq = 'SELECT id FROM %s' % T", "T = 'lake.music_v2.cities'\nq = 'SELECT id FROM %s' % T"),
    (
        "spark.table('music.plays').count()",
        "spark.table('lake.music_v2.plays').selectExpr(\"id\", \"title AS song\", \"dt\").count()",
    ),
    (
        "spark.read.parquet('/hive/plays/')",
        "spark.read.table(\"lake.music_v2.plays\").selectExpr(\"id\", \"title AS song\", \"dt\")",
    ),
    (
        "df.write.insertInto('music.towns', overwrite=True)",
        "df.toDF(\"id\", \"dt\").writeTo('lake.music_v2.cities').overwritePartitions()",
    ),
    (
        "def f():\n    spark.sql('INSERT OVERWRITE music.towns SELECT 1, 2')\n",
        "def f():\n    spark.sql(\"SET spark.sql.sources.partitionOverwriteMode=dynamic\")\n    spark.sql('INSERT OVERWRITE lake.music_v2.cities SELECT 1, 2')\n    spark.sql(\"RESET spark.sql.sources.partitionOverwriteMode\")\n",
    ),
    (
        "s = HivePartitionSensor(task_id='a', schema='music', table='plays', partition=\"dt='{{ ds }}'\")",
        "from airflow.providers.common.sql.sensors.sql import SqlSensor\ns = SqlSensor(task_id='a', conn_id=\"hiveserver2_default\", sql=\"SELECT 1 FROM lake.music_v2.plays WHERE dt='{{ ds }}' LIMIT 1\")",
    ),
];

#[test]
fn columns_are_edited_where_they_stand_and_a_subquery_bridges_what_is_uncertain() {
    becomes("a.sql", &QUERIES);
}

#[test]
fn sql_in_strings_dataframes_and_sensors_are_rewritten() {
    becomes("a.py", &PYTHON);
    let scala = "val t = \"music.plays\"\nspark.sql(s\"\"\"SELECT song\n  |FROM $t\"\"\".stripMargin) // 'music.towns'";
    becomes("A.scala", &[(scala, &scala.replace("\"music", "\"lake.music_v2").replace("song", "title AS song"))]);
}

#[test]
fn a_variable_is_changed_where_its_job_sets_it_and_only_if_all_that_use_it_can_move() {
    let (script, other) = (("jobs/a.hql", "SELECT song FROM ${source}"), ("b.sh", "spark-sql -f b.hql -d source=x.y"));
    for (name, settings) in [
        ("run.sh", "spark-sql -f a.hql --hivevar source=music.plays\n"),
        ("jobs/job.properties", "source = music.plays\r\n"),
        ("job.yaml", "script: a.hql\nvars: { source: \"music.plays\" }\n"),
        ("dag.py", "Job(sql='jobs/a.hql', params={'source': 'music.plays'})"),
        ("site.xml", "<name>source</name>\n<value>music.plays</value>"),
    ] {
        let (_, new) = rewrite_with(&options(), &[script, (name, settings), other, ("b.hql", script.1), ON_SPARK]);
        assert_eq!(
            new[..4],
            ["SELECT title AS song FROM ${source}", &settings.replace("music.", "lake.music_v2."), other.1, script.1]
        );
    }
    let (scan, new) =
        rewrite_with(&options(), &[script, ("c.hql", "MSCK REPAIR TABLE ${source}"), (".env", "source=music.plays")]);
    assert_eq!((scan.count(ConsumerState::NeedsPerson), new[2].as_str()), (2, "source=music.plays"));
}

const OVERWRITE: &str = "INSERT OVERWRITE TABLE music.towns PARTITION (dt) SELECT 1, 2";
const MODE: &str = "spark.sql.sources.partitionOverwriteMode";

#[test]
fn a_setting_stays_while_code_that_no_rule_knows_may_use_it() {
    let reader = ("count.sql", "SELECT count(*) FROM ${towns_table}");
    let setting = ("conf.yaml", "towns_table: music.towns\nother_table: x.y\n");
    for (name, text, stays) in [
        ("a.py", "df.write.mode('overwrite').insertInto(conf['towns_table'])", false),
        ("a.py", "for name in conf.values():\n    df.write.insertInto(name, True)", true),
        ("a.py", "df.write.insertInto(conf[kind + '_table'], True)", true),
        ("a.py", "library.load(into=conf.towns_table)", true),
        ("a.py", "from conf import towns_table as t\nload(t)", true),
        ("a.py", "load(os.environ['TOWNS_TABLE'])", true),
        ("a.py", "load('{}'.format(towns_table))", true),
        ("a.py", "load(towns_table, 'open", true),
        ("a.py", "# MAGIC INSERT OVERWRITE ${towns_table} SELECT 1", true),
        ("A.java", "load(conf.getTownsTable());", true),
        ("a.sh", "spark-sql -e \"INSERT OVERWRITE $towns_table SELECT 1, 2\"", false),
        ("a.sh", "load ${towns_table:-x} count.sql", true),
        ("a.sh", "load --into=${towns_table}", true),
        ("a.sql", "{% set t = towns_table %} INSERT OVERWRITE {{ t }} SELECT 1", true),
        ("a.r", "insertInto(df, conf$towns_table)", true),
        ("a.py", "# towns_table\ndf.write.insertInto(conf['other_table'])", false),
        ("a.py", "from conf import towns_table\nspark.sql('SELECT id FROM {t}'.format(t=towns_table))", false),
        ("a.sql", "SELECT towns_table FROM x.y; INSERT OVERWRITE ${towns_table} SELECT 1, 2", false),
    ] {
        let (scan, new) = rewrite_with(&options(), &[reader, setting, (name, text)]);
        assert_eq!(new[1] == setting.1, stays, "{text}");
        let writes = scan.uses.iter().any(|one| one.consumer.writes);
        assert!(!stays || writes || !scan.unread.is_empty(), "{text}");
    }
}

#[test]
fn a_setting_is_followed_through_the_variables_that_pass_it_on() {
    for (more, stays) in [
        ("", false),
        ("spark-sql -e \"INSERT OVERWRITE TABLE ${TBL} PARTITION (dt) SELECT 1, 2\"", false),
        ("load $SAME", true),
        ("spark-sql -d src=${TBL} \\\n -f /elsewhere/load.sql", true),
    ] {
        let script = format!("TBL=music.towns\nSAME=${{TBL}}\nspark-sql -d src=${{SAME}} -f count.sql\n{more}");
        let (_, new) = rewrite_with(&options(), &[("count.sql", "SELECT id FROM ${src}"), ("run.sh", &script)]);
        assert_eq!(new[1] == script, stays, "{more}");
    }
}

#[test]
fn a_write_is_edited_only_where_its_conditions_stay_as_they_are() {
    for (name, text, is_edited) in [
        ("A.scala", "if (!dry(1))\n  CALL", false),
        ("A.scala", "if (!dry) // why\nCALL", false),
        ("A.scala", "if (dry) log()\nelse\nCALL", false),
        ("A.scala", "for { day <- days }\nCALL", false),
        ("A.scala", "while (more)\nCALL", false),
        ("A.scala", "val load = () =>\n  CALL", false),
        ("A.scala", "def load() =\n  CALL", false),
        ("A.scala", "cached getOrElse\n  CALL", false),
        ("A.java", "if (!dry)\n  CALL;", false),
        ("a.py", "if not dry: CALL", false),
        ("a.py", "df.write.mode('append' if daily else 'overwrite').insertInto('music.towns')", false),
        ("a.py", "df.write.insertInto('music.towns', overwrite=overwrite)", false),
        ("A.scala", "df.write.mode(if (a) SaveMode.Append else SaveMode.Overwrite).insertInto(\"music.towns\")", false),
        ("a.sql", "{% if a %} SET MODE=dynamic; {% endif %} WRITE", false),
        ("a.sql", "SET MODE=dynamic; SET MODE=${mode}; WRITE", false),
        ("a.sql", "{% if a %} WITH w AS (SELECT 1) {% endif %} WRITE", false),
        ("a.sql", "ALTER TABLE music.towns DROP PARTITION (dt='a') {% if b %}, PARTITION (dt='b') {% endif %}", false),
        ("A.scala", "if (!dry) {\n  CALL\n}", true),
        ("A.scala", "if (a) {\n  log()\n}\nCALL\nCALL", true),
        ("A.scala", "days.foreach { day =>\n  CALL\n}", true),
        ("A.scala", "kind match {\n  case 1 =>\n    CALL\n}", true),
        ("A.scala", "df.write.mode(SaveMode.Overwrite).insertInto(\"music.towns\")", true),
        ("a.sql", "{% if a %} WRITE; {% endif %}", true),
    ] {
        let text = text.replace("CALL", "spark.sql(\"WRITE\")").replace("WRITE", OVERWRITE).replace("MODE", MODE);
        let (scan, new) = rewrite_with(&options(), &[(name, &text)]);
        assert_eq!(code_of(&new[0]).contains("lake."), is_edited, "{}", new[0]);
        assert_eq!(scan.count(ConsumerState::NeedsPerson) == 0, is_edited, "{text}");
    }
}

#[test]
fn an_overwrite_relies_on_no_uncertain_mode_and_restores_that_of_its_program() {
    let moved = OVERWRITE.replace("music.towns", "lake.music_v2.cities");
    for before in [format!("if a:\n    spark.sql('SET {MODE}=dynamic')"), format!("spark.conf.set('{MODE}', mode)")] {
        let new = format!(
            "{before}\nskein_saved_mode = spark.conf.get(\"{MODE}\")\nspark.sql(\"SET {MODE}=dynamic\")\n\
             spark.sql('{moved}')\nspark.conf.set(\"{MODE}\", skein_saved_mode)"
        );
        becomes("a.py", &[(&format!("{before}\nspark.sql('{OVERWRITE}')"), &new)]);
    }
    for before in [format!("SET {MODE}=dynamic; RESET"), format!("SET {}=dynamic", MODE.to_lowercase())] {
        let new = format!("{before};\nSET {MODE}=dynamic;\n{moved};\nRESET {MODE}");
        becomes("a.sql", &[(&format!("{before};\n{OVERWRITE}"), &new)]);
    }
}

#[test]
fn a_name_in_code_that_no_rule_knows_is_a_writer_unless_it_is_plainly_read() {
    for (name, text, writes) in [
        ("a.sh", "hive -e \"INSERT OVERWRITE TABLE music.plays SELECT 1\"", true),
        ("a.sh", "beeline <<END\nDELETE\nFROM\n  music.plays\nEND", true),
        ("a.sh", "sqoop import --hive-table music.plays", true),
        ("a.sh", "hdfs dfs -put new /hive/plays/dt=1", true),
        ("a.pig", "STORE a INTO 'music.plays'", true),
        ("a.py", "helper('music.plays')", true),
        ("a.yaml", "target: music.plays", true),
        ("a.sh", "hive -e \"INSERT INTO x.y SELECT * FROM\n music.plays\"", false),
        ("a.ipynb", "\"select 1 from a join\\n\",\n \"music.plays\"", false),
    ] {
        let (scan, _) = rewrite_with(&options(), &[(name, text)]);
        assert_eq!(scan.uses.iter().map(|one| one.consumer.writes).collect::<Vec<_>>(), [writes], "{text}");
    }
}

#[test]
fn what_is_not_understood_is_listed_and_what_is_unsure_needs_a_person() {
    for (name, text, unread, people) in [
        ("a.sql", "SELECT ) FROM ${unknown}", 1, 0),
        ("a.sql", "SELECT 1 FROM ${unknown}", 1, 0),
        ("a.sql", "FROBNICATE music.plays", 1, 1),
        ("a.sql", "SELECT 1 FROM plays", 0, 1),
        ("a.sql", "SELECT 1 FROM parquet.`/hive/plays/dt=1`", 0, 1),
        ("a.sh", "hdfs dfs -rm -r /hive/music.db/*/dt=1", 1, 0),
        ("a.sql", "DROP DATABASE music CASCADE", 1, 0),
        ("a.py", "x = 'open", 1, 0),
        ("a.py", "'''Reads music.plays.'''\nhelper(db + '.plays', 'music.towns')", 0, 2),
        ("a.ipynb", "\"select * from music.plays\"", 0, 1),
    ] {
        let (scan, _) = rewrite_with(&options(), &[(name, text)]);
        assert_eq!((scan.unread_files(), scan.count(ConsumerState::NeedsPerson)), (unread, people), "{text}");
    }
}

#[test]
fn a_table_that_keeps_its_name_is_marked_once_its_statement_is_edited() {
    let (scan, new) =
        rewrite_with(&kept_names(), &[("a.sql", "SELECT id FROM music.towns; SELECT song FROM music.plays")]);
    assert_eq!(new[0], "SELECT id FROM music.towns; SELECT title AS song FROM music.plays /* iceberg */");
    assert_eq!(scan.count(ConsumerState::Fine), 1);
}

#[test]
fn bytes_that_are_no_utf8_and_a_byte_order_mark_stay() {
    let text = |name: &str| [b"\xef\xbb\xbf-- gr\xf6\xdfe\r\nSELECT id FROM ", name.as_bytes(), b"\r\n"].concat();
    let files = Files::of(vec![File::new("a.sql", text("music.plays"))]).unwrap();
    assert_eq!(Scan::of(&files, &options()).rewritten(&files).read[0].bytes, text("lake.music_v2.plays"));
}

#[test]
fn whatever_a_file_holds_the_scan_ends_and_a_file_without_uses_stays_as_it_is() {
    const PIECES: &str = "'|\"|`|\\|(|)|{|}|{{|}}|${|$|%|%s|é|\u{feff}|;|,|.|=|+|/*|--|\n|\"\"\"| f| s|*| PARTITION (| INSERT | FROM | AS |1e| WITH | MERGE INTO | DROP |.format(|.write.| music.plays ";
    let (mut random, pieces, options) = (Random(41), PIECES.split('|').collect::<Vec<_>>(), options());
    let writes = "INSERT OVERWRITE TABLE music.plays PARTITION (dt='a') SELECT 1, 2; ALTER TABLE music.plays DROP PARTITION (dt<'b'); SHOW PARTITIONS music.plays";
    let seeds: Vec<&str> = QUERIES
        .iter()
        .chain(&PYTHON)
        .map(|(old, _)| *old)
        .chain([writes, "sources:\n  - name: music\n    tables: [{ name: plays }]"])
        .chain([
            "D=music\nq=\"use $D; select \\`song\\` from plays\"\nn=$(hive -e \"$q\") <<E\nselect * from ${D}.plays\nE\n",
            r#"{"cells": [{"source": ["%%sql\n", "select * from music.plays"]}, {"cell_type": "code", "source": "!hive -e 'desc music.plays'"}]}"#,
            "# MAGIC %sql\n# MAGIC select * from music.plays\ndef f(d='music'):\n  q = 'select * from {}.plays'.format(d)\n  spark.sql(q)",
            "def q(d):\n  return 'select * from music.plays'\ndef run(s, c=x):\n  with h.connect() as c: pd.read_sql(s, c)\nfor a in [q(1)]: run(s=a)",
            "<action><hive2><query>select * from music.plays where id &lt; 1</query></hive2></action>",
        ])
        .collect();
    for _ in 0..if std::env::var("SKEIN_TEST_SIZE").is_ok_and(|size| size == "full") { 40_000 } else { 1_500 } {
        let mut text = random.pick(&seeds).to_owned();
        for _ in 0..=random.below(3) {
            let start = text.floor_char_boundary(random.place(text.len() + 1));
            let end = text.floor_char_boundary(start + random.place(6));
            text.replace_range(start..end, random.pick(&pieces));
        }
        let files =
            files(&["a.sql", "a.py", "a.scala", "a.yml", "a.sh", "a.ipynb", "a.xml"].map(|name| (name, text.as_str())));
        let scanned = std::panic::catch_unwind(|| {
            let scan = Scan::of(&files, &options);
            (scan.uses.is_empty(), scan.rewritten(&files))
        });
        let (is_unused, new) = scanned.unwrap_or_else(|_| panic!("{text:?}"));
        assert!(!is_unused || new.read.iter().all(|file| file.bytes == text.as_bytes()), "{text:?}");
    }
}
