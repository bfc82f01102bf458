//! Noise is explained or grouped, and the real uses that resemble it stay in the list.

use skein_consumers::{AsideReason, Scan};

use crate::{files, options, rewrite_with};

const JOB: &str = "table_name = 'plays'\nspark.sql(f'SELECT id FROM music.{table_name}')\nfolder = '/warehouse/music.db/' + table_name\n";

fn scan(all: &[(&str, &str)]) -> Scan {
    Scan::of(&files(all), &options())
}

/// The places that the node gets as writers.
fn writers(scan: &Scan) -> Vec<String> {
    let recorded = scan.recorded(None).consumers;
    recorded.iter().filter(|one| one.writes).map(|one| format!("{}:{}", one.file, one.line)).collect()
}

fn set_aside(scan: &Scan, reason: AsideReason) -> Vec<String> {
    let files = scan.set_aside.iter().filter(|one| one.reason == reason);
    files.flat_map(|one| one.lines.iter().map(|line| format!("{}:{line}", one.file))).collect()
}

/// Checks that a file is not listed, not sent to the node and not changed.
#[track_caller]
fn quiet_scan(name: &str, text: &str) -> Scan {
    let (scan, new) = rewrite_with(&options(), &[(name, text)]);
    let recorded = scan.recorded(None);
    assert!(recorded.consumers.is_empty() && recorded.unread_files == 0, "{text}: {scan:?}");
    assert_eq!(new, [text]);
    scan
}

#[test]
fn unrelated_templates_are_no_writers_and_do_not_hide_the_settings_own_file() {
    let names = Vec::from_iter((1..=6).map(|number| format!("a{number}.template")));
    let mut all = Vec::from_iter(names.iter().map(|name| (name.as_str(), "load $table_name")));
    all.push(("job.py", JOB));
    let scan = scan(&all);
    assert_eq!(writers(&scan), ["job.py:3"]);
    assert_eq!(set_aside(&scan, AsideReason::UnrelatedVariable).len(), 6);
}

#[test]
fn every_line_of_the_settings_own_file_is_listed() {
    let job = JOB.to_owned() + &"load(table_name)\n".repeat(7);
    assert_eq!(writers(&scan(&[("job.py", &job)])).len(), 8);
}

#[test]
fn a_shortened_list_keeps_the_nearest_places_and_counts_the_others() {
    let names = Vec::from_iter((1..=6).map(|number| format!("a/{number}.sh")));
    let mut all = Vec::from_iter(names.iter().map(|name| (name.as_str(), "load $target")));
    all.extend([
        ("jobs/beside.sh", "load $target"),
        ("jobs/count.sql", "SELECT id FROM ${target}"),
        ("jobs/job.env", "target=music.plays"),
        ("z/linked.sh", ". jobs/job.env\nload $target"),
    ]);
    let scan = scan(&all);
    assert_eq!(writers(&scan), ["a/1.sh:1", "a/2.sh:1", "a/3.sh:1", "jobs/beside.sh:1", "z/linked.sh:2"]);
    assert_eq!(set_aside(&scan, AsideReason::LeftOut), ["a/4.sh:1", "a/5.sh:1", "a/6.sh:1"]);
    assert!(scan.uses[0].consumer.note.contains("; 3 more places with target are left out"), "{scan:?}");
}

#[test]
fn another_files_variable_is_a_writer_only_if_it_can_have_the_settings_value() {
    for (text, is_writer) in [
        ("table_name = 'other'\nload(table_name=table_name)", false),
        ("def load(table_name):\n    run(table_name)", false),
        ("for key, table_name in pairs:\n    run(table_name)", false),
        ("class A:\n    def load(self):\n        run(self.table_name)", false),
        ("from job import table_name\nload(table_name)", true),
        ("from job import *\nload(table_name)", true),
        ("import job\ntable_name = 'other'\nload(job.table_name)", true),
    ] {
        let writers = writers(&scan(&[("job.py", JOB), ("other.py", text)]));
        assert_eq!(writers.iter().any(|place| place.starts_with("other.py")), is_writer, "{text}");
    }
    for (text, is_writer) in [("target = 'x.y'\nload(target)", false), ("target = conf['target']\nload(target)", true)]
    {
        let all = [("a.sql", "SELECT id FROM ${target}"), ("a.yaml", "target: music.plays"), ("other.py", text)];
        assert_eq!(!writers(&scan(&all)).is_empty(), is_writer, "{text}");
    }
}

#[test]
fn a_local_variable_ends_with_its_function() {
    let job =
        "def a():\n    t = 'music.plays'\n    spark.table(t)\n    load(t)\ndef b():\n    t = 'x.y'\n    load(t)\n";
    assert_eq!(writers(&scan(&[("a.py", job)])), ["a.py:4"]);
}

#[test]
fn a_catalog_that_is_called_after_another_database_has_none_of_the_tables() {
    for statement in ["INSERT INTO NAME SELECT 1", "SELECT ((( FROM NAME"] {
        for name in ["postgres.{{ schema | sqlsafe }}.plays", "mysql.music.plays", "postgres.music.{{ table }}"] {
            quiet_scan("a.sql", &statement.replace("NAME", name));
        }
        for name in ["hive.{{ schema | sqlsafe }}.plays", "prod.music.plays", "{{ postgres }}.music.plays"] {
            assert_eq!(scan(&[("a.sql", &statement.replace("NAME", name))]).uses.len(), 1, "{name}");
        }
    }
}

#[test]
fn sql_in_another_databases_dialect_is_grouped_and_gets_no_comment() {
    for (name, text) in [
        ("a.sql", "INSERT INTO {{ schema | sqlsafe }}.plays VALUES (1) ON CONFLICT (id) DO NOTHING"),
        ("a.sql", "DELETE FROM music.plays;\nSELECT '{}'::jsonb"),
        ("a.sql", "CREATE TABLE plays (id int NOT NULL AUTO_INCREMENT)"),
        ("a.py", "run('INSERT INTO music.plays VALUES (1) ON DUPLICATE KEY UPDATE id = 1')"),
        ("a.sql", "CREATE UNIQUE NONCLUSTERED INDEX a ON plays (id)"),
        ("a.sh", "psql -c 'DELETE FROM music.plays'"),
    ] {
        assert_eq!(set_aside(&quiet_scan(name, text), AsideReason::OtherDatabase), [format!("{name}:1")]);
    }
}

#[test]
fn a_path_that_the_user_gives_to_another_database_is_grouped_except_where_it_calls_an_engine() {
    let scan = scan(&[
        (".skein-engines", "api/: other"),
        ("api/a.sql", "DELETE FROM music.plays"),
        ("api/export.py", "import pyspark\nload('music.plays')"),
        ("api/import.sh", "sqoop import --hive-table music.plays"),
        ("api/models.py", "db_table = 'plays'"),
    ]);
    assert_eq!(writers(&scan), ["api/export.py:2", "api/import.sh:1"]);
    assert_eq!(set_aside(&scan, AsideReason::OtherDatabase), ["api/a.sql:1", "api/models.py:1"]);
}

#[test]
fn sql_that_an_engine_may_run_is_not_taken_for_another_databases() {
    for text in [
        "SELECT dt::date FROM music.plays WHERE song ILIKE 'a'",
        "-- was ON CONFLICT DO NOTHING\nINSERT INTO music.plays SELECT 1, 2, 3",
        "SELECT id, 'a::text' FROM music.plays",
        "CREATE TABLE a (id int) ENGINE=InnoDB; INSERT OVERWRITE TABLE music.plays SELECT 1, 2, 3",
        "INSERT INTO TABLE music.plays SELECT gen_random_uuid(), 2, 3",
        "SELECT id{% if target.type == 'postgres' %}::text{% endif %} FROM music.plays",
        "SELECT id::text FROM hive.music.plays",
        "SELECT id::text FROM read_parquet('/hive/plays/*')",
    ] {
        assert!(!scan(&[("a.sql", text)]).uses.is_empty(), "{text}");
    }
    let mixed = "CREATE TABLE a (id int) ENGINE=InnoDB; INSERT INTO music.plays SELECT 1, 2, 3";
    for name in ["a.hql", "a.sql"] {
        let (scan, new) = rewrite_with(&options(), &[(name, mixed), (".skein-engines", "*.sql: spark")]);
        assert_eq!(writers(&scan), [format!("{name}:1")]);
        assert_eq!(new[0], mixed);
    }
    let called = [("a.sql", "SELECT gen_random_uuid() FROM music.plays"), ("a.sh", "hive -f a.sql")];
    assert_eq!(scan(&called).uses.len(), 1);
}

#[test]
fn test_snapshots_are_grouped_unless_a_job_names_them() {
    let text = "INSERT INTO music.plays SELECT 1, 2, 3";
    for name in
        ["tests/fixtures/load.expected", "tests/fixtures/a.json", "a/__snapshots__/a.ambr", "test/expected/a.sql"]
    {
        assert_eq!(set_aside(&quiet_scan(name, text), AsideReason::TestSnapshot), [format!("{name}:1")]);
        assert_eq!(writers(&scan(&[(name, text), ("run.sh", &format!("hive -f {name}"))])), [format!("{name}:1")]);
    }
    for name in [
        "snapshots/a.sql",
        "env/test/snapshots/a.sql",
        "tests/a.sql",
        "env/test/golden/a.sql",
        "conf/test/snapshots/a.yaml",
        "expected/a.sql",
        "fixtures/a.json",
    ] {
        assert_eq!(writers(&scan(&[(name, text)])), [format!("{name}:1")]);
    }
}

#[test]
fn a_partitions_value_is_not_a_tables_folder() {
    let mut options = options();
    options.mapping.tables[0].location = "hdfs://nn/data/plays/hourly".to_owned();
    for (text, is_listed) in [
        ("wait('freq=hourly/hour=3')", false),
        ("wait(root + '/freq=hourly/' + hour)", false),
        ("wait(root + 'hourly/hour=3')", true),
        ("run('dir=hourly/hour=3')", true),
        ("wait('/data/plays/hourly/hour=3')", true),
    ] {
        assert_eq!(!Scan::of(&files(&[("a.py", text)]), &options).uses.is_empty(), is_listed, "{text}");
    }
}

#[test]
fn a_parameter_has_only_the_arguments_of_its_own_function() {
    let job = "def fill(t):\n    spark.sql('INSERT INTO music.{0} SELECT 1, 2 FROM tmp.{0}_new'.format(t))\n\
               def count(t):\n    spark.sql(f'SELECT count(*) FROM music.{t}')\n\
               def stage(t):\n    load(t)\n\
               fill('towns')\ncount('plays')\nstage('other')\n";
    let scan = scan(&[("a.py", job)]);
    let uses = scan.uses.iter().map(|one| (one.consumer.line, one.consumer.table.table.as_str()));
    assert_eq!(Vec::from_iter(uses), [(2, "towns"), (4, "plays")]);
}

#[test]
fn an_argument_that_only_becomes_a_label_is_no_use() {
    for (body, is_listed) in [
        ("Task(task_id=t)", false),
        ("_, last = t.split('.')\n    Task(task_id='load_{0}'.format(last))", false),
        ("log.info(f'loading {t}')", false),
        ("Task(task_id=t, table=t)", true),
        ("Task(task_id=t, **locals())", true),
        ("_, last = t.split('.')\n    load(last)", true),
        ("log.info(f'loaded {load(t)}')", true),
        ("log.info('loaded {}'.format(load(t)))", true),
        ("print(t)", true),
        ("Task(task_id=t, run=lambda task: load(task.task_id))", true),
    ] {
        let job = format!("def task(script, t):\n    {body}\ntask(script, 'music.plays')");
        assert_eq!(!scan(&[("a.py", &job)]).uses.is_empty(), is_listed, "{body}");
    }
}

#[test]
fn notes_are_grouped_and_lists_or_statements_in_text_files_are_not() {
    let notes = "These tables are loaded every night.\nplays\n";
    for (name, text) in [("a.txt", notes), ("docs/done.txt", "done:\nmusic.plays")] {
        assert_eq!(set_aside(&quiet_scan(name, text), AsideReason::Notes), [format!("{name}:2")]);
    }
    for all in [
        &[("tables.txt", "# These are loaded every night.\nplays")][..],
        &[("a.txt", "This job runs every night.\ntarget: music.plays")],
        &[("a.txt", notes), ("a.sh", "load <a.txt")],
        &[("a.txt", "Run this once a month.\nTRUNCATE TABLE music.plays")],
    ] {
        assert_eq!(writers(&scan(all)).len(), 1, "{all:?}");
    }
}

#[test]
fn an_export_of_a_tables_folder_is_no_writer() {
    let scan = scan(&[("a.sh", "sqoop export --export-dir /hive/plays/dt=1\nsqoop import --target-dir /hive/plays")]);
    assert_eq!(scan.uses.len(), 2);
    assert_eq!(writers(&scan), ["a.sh:2"]);
}

#[test]
fn rows_are_a_list_of_tables_only_if_their_header_says_so_and_ignore_files_are_no_code() {
    quiet_scan("products.csv", "id,text\n1,A portable table\n2,It plays songs\n");
    quiet_scan(".gitignore", "plays/\n");
    let list = format!("table_name,days\n{}plays,7\n", "other,1\n".repeat(100));
    assert_eq!(writers(&scan(&[("jobs.csv", &list)])), ["jobs.csv:102"]);
}
