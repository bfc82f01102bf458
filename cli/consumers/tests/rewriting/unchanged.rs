//! Code that needs no change needs no person, and nothing waits for code that cannot harm it.

use skein_consumers::{AsideReason, Options, Scan};
use skein_ledger::consumers::ConsumerState::{self, Fine, NeedsEdit, NeedsPerson};

use crate::{ON_SPARK, OVERWRITE, STATED, files, kept_names, options, rewrite_with};

const ON_ATHENA: (&str, &str) = (STATED, "*: athena");

fn states(options: &Options, all: &[(&str, &str)]) -> Vec<ConsumerState> {
    Scan::of(&files(all), options).uses.iter().map(|one| one.consumer.state).collect()
}

#[test]
fn a_read_of_a_table_that_keeps_its_name_and_columns_is_fine_on_athena() {
    for query in [
        "SELECT dt, count(*) FROM music.towns GROUP BY 1",
        "SELECT * FROM awsdatacatalog.music.towns",
        "SELECT \"id\" FROM \"music\".\"towns\"",
        "SELECT id FROM ${db}.towns",
        "SELECT x FROM music.towns MATCH_RECOGNIZE (PATTERN (A+ B{2}) DEFINE A AS true)",
        "SELECT id FROM music.plays",
        "SHOW COLUMNS IN music.towns",
    ] {
        let (scan, new) = rewrite_with(&kept_names(), &[("a.sql", query), ON_ATHENA]);
        assert!(scan.is_clean(), "{query}: {scan:?}");
        assert!(scan.uses[0].consumer.note.contains("catalog"), "{query}: {scan:?}");
        assert_eq!(new[0], query);
    }
}

#[test]
fn a_statement_on_athena_that_may_change_needs_a_person() {
    for query in [
        "SELECT song FROM music.plays",
        "SELECT \"song\" FROM music.plays",
        "SELECT * FROM music.plays",
        "SELECT id FROM \"music\".\"plays\"",
        "SELECT \"$path\" FROM music.towns",
        "SELECT * FROM music.\"towns$partitions\"",
        "SHOW PARTITIONS music.towns",
        "SHOW PARTITIONS towns",
        "INSERT INTO music.towns SELECT 1, 2",
    ] {
        assert_eq!(states(&kept_names(), &[("a.sql", query), ON_ATHENA]), [NeedsPerson], "{query}");
    }
    assert_eq!(states(&options(), &[("a.sql", "SELECT id FROM music.towns"), ON_ATHENA]), [NeedsPerson]);
}

#[test]
fn an_unchanged_read_waits_neither_for_an_answer_nor_for_the_rest_of_its_statement() {
    let asked = Scan::of(&files(&[("a.py", "run('SELECT id FROM music.towns')")]), &kept_names());
    assert!(asked.is_clean(), "{asked:?}");
    assert!(asked.questions().is_empty());
    assert_eq!(states(&kept_names(), &[("a.sql", "SELECT ssn FROM music.people, music.towns")]), [NeedsPerson, Fine]);
    assert_eq!(states(&kept_names(), &[("a.sql", "CREATE TABLE IF NOT EXISTS music.towns (id int)")]), [Fine]);
}

#[test]
fn a_table_that_is_created_only_if_it_is_missing_may_name_its_own_folder() {
    let create = |table: &str| format!("CREATE EXTERNAL TABLE IF NOT EXISTS {table} (id int) LOCATION '/hive/plays'");
    assert_eq!(states(&kept_names(), &[("a.sql", &create("music.plays"))]), [Fine]);
    assert_eq!(states(&kept_names(), &[("a.sql", &create("music.towns"))]), [NeedsPerson; 2]);
    assert_eq!(states(&options(), &[("a.sql", &create("music.plays"))]), [NeedsPerson]);
}

#[test]
fn a_word_that_a_job_may_take_for_a_table_is_no_label() {
    for all in [
        &[("a.py", "write_table(df, job_id, 'towns')")][..],
        &[("a.py", "job_name = 'towns'\nload(f'music.{job_name}')")],
        &[("a.sh", "JOB_NAME=towns\nsqoop import --hive-import --hive-table music.$JOB_NAME")],
        &[("job.properties", "jobName=towns"), ("a.sh", "sqoop import --hive-table music.${jobName}")],
    ] {
        assert_eq!(states(&options(), all), [NeedsPerson], "{all:?}");
    }
}

#[test]
fn a_label_is_set_aside_and_any_other_bare_word_is_listed_without_holding_its_job() {
    for (name, text) in [
        ("a.sh", format!("spark-sql --conf \"spark.app.name=towns\" -e \"{OVERWRITE}\"")),
        ("a.py", format!("builder.config('spark.app.name', 'towns')\nspark.sql('{OVERWRITE}')")),
        ("a.py", format!("dag = DAG(tags=[\"daily\", \"towns\"])\nspark.sql('{OVERWRITE}')")),
    ] {
        let scan = Scan::of(&files(&[(name, &text)]), &options());
        assert_eq!(crate::states(&scan).into_iter().map(|(state, _)| state).collect::<Vec<_>>(), [NeedsEdit], "{text}");
        assert_eq!(scan.set_aside[0].reason, AsideReason::Label);
    }
    let with_flow = |flow: &str| {
        states(&options(), &[("a.sql", OVERWRITE), ("flow.yaml", &format!("script: a.sql\n{flow}")), ON_SPARK])
    };
    assert_eq!(with_flow("name: towns"), [NeedsEdit, NeedsPerson]);
    assert_eq!(with_flow("command: sqoop import --hive-table towns"), [NeedsPerson, NeedsPerson]);
}

#[test]
fn a_reader_waits_only_for_a_writer_and_a_writer_for_any_use_of_its_table() {
    let held_reader = "SELECT ssn FROM music.people";
    for (options, first, second, state) in [
        (options(), held_reader, "SELECT id FROM music.people", NeedsEdit),
        (options(), "MSCK REPAIR TABLE music.people", "SELECT id FROM music.people", NeedsPerson),
        (options(), held_reader, "INSERT INTO music.people SELECT 1, 2", NeedsPerson),
        (kept_names(), "MSCK REPAIR TABLE music.towns", OVERWRITE, NeedsEdit),
    ] {
        assert_eq!(
            states(&options, &[("a.sql", &format!("{first};\n{second}"))]),
            [NeedsPerson, state],
            "{first}; {second}"
        );
    }
}

#[test]
fn an_overwrite_of_one_partition_needs_no_set_where_every_session_is_stated_to_be_static() {
    let job = |partition: &str| {
        format!("STEPS = {{'a': \"INSERT OVERWRITE TABLE music.towns PARTITION ({partition}) SELECT 1\"}}")
    };
    let stated = "*: spark\npartitionOverwriteMode: static";
    let dynamic = "spark-submit --conf spark.sql.sources.partitionOverwriteMode=dynamic a.py";
    for (partition, stated, launcher, state) in [
        ("dt='a'", stated, "", NeedsEdit),
        ("dt='a'", "*: spark", "", NeedsPerson),
        ("dt='a'", stated, dynamic, NeedsPerson),
        ("dt", stated, "", NeedsPerson),
    ] {
        let job = job(partition);
        let all = [("a.py", job.as_str()), ("run.sh", launcher), (crate::STATED, stated)];
        let (scan, _) = crate::rewrite_with(&kept_names(), &all);
        assert_eq!(crate::states(&scan)[0].0, state, "{all:?}");
    }
}
