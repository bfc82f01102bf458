//! Code that needs no change needs no person, and nothing waits for code that cannot harm it.

use skein_consumers::{AsideReason, Options, Scan};
use skein_ledger::consumers::ConsumerState::{self, Fine, Moved, NeedsEdit, NeedsPerson};

use crate::{MODE, ON_SPARK, OVERWRITE, STATED, files, kept_names, options, rewrite_with};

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

const ONE_PARTITION: &str = "INSERT OVERWRITE TABLE music.towns PARTITION (dt='a') SELECT 1";

/// Whether the first file gets a `SET` of the static mode.
#[track_caller]
fn gets_static_mode(first: (&str, &str), other: (&str, &str)) -> bool {
    let text = other.1.replace("MODE", MODE).replace("DYNAMIC", OVERWRITE);
    let mut all = vec![first, (other.0, text.as_str())];
    if other.0 != STATED {
        all.push((STATED, "partitionOverwriteMode: static"));
    }
    let (scan, new) = rewrite_with(&options(), &all);
    assert_eq!(scan.uses[0].consumer.state, NeedsEdit, "{other:?}");
    new[0].contains(&format!("SET {MODE}=static"))
}

#[test]
fn a_static_overwrite_gets_a_set_only_where_the_dynamic_mode_may_reach_it() {
    let command = format!("spark-sql -e \"{ONE_PARTITION}\"");
    let program = format!("spark.sql(\"{ONE_PARTITION}\")");
    for (other, in_script, in_program) in [
        (("b.sql", ""), false, false),
        (("spark-defaults.conf", "MODE static"), false, false),
        (("b.py", "df.write.option('partitionOverwriteMode', 'dynamic').parquet(path)"), false, false),
        (("b.sql", "SET MODE=dynamic; INSERT OVERWRITE x.y SELECT 1; RESET MODE"), false, false),
        ((STATED, "partitionOverwriteMode: static"), false, false),
        ((STATED, "partitionOverwriteMode: dynamic"), true, true),
        (("spark-defaults.conf", "MODE dynamic"), true, true),
        (("b.sh", "spark-submit --conf MODE=$1 a.py"), true, true),
        (("dag.py", "SparkSubmitOperator(conf={'MODE': 'dynamic'})"), true, true),
        (("b.py", "builder.config('MODE', 'dynamic').getOrCreate()"), true, true),
        (("init.sql", "SET MODE=dynamic"), true, true),
        // These get the dynamic mode from Skein's own edits.
        (("b.sh", "spark-sql -e 'DYNAMIC'"), false, false),
        (("b.py", "spark.sql('DYNAMIC')"), false, true),
        (("b.py", "spark.sql('DYNAMIC')\nscript = open(path)"), true, true),
    ] {
        assert_eq!(gets_static_mode(("a.sh", &command), other), in_script, "{other:?}");
        assert_eq!(gets_static_mode(("a.py", &program), other), in_program, "{other:?}");
    }
    let within = format!("SET {MODE}=dynamic; {ONE_PARTITION}; RESET {MODE}");
    assert!(gets_static_mode(("a.sql", &within), ON_SPARK));
}

#[test]
fn a_table_without_partitions_needs_the_static_mode_too() {
    let job = ("a.sql", "INSERT OVERWRITE TABLE music.people SELECT 1, 2");
    assert!(!gets_static_mode(job, ON_SPARK));
    assert!(gets_static_mode(job, ("spark-defaults.conf", "MODE dynamic")));
}

#[test]
fn static_overwrites_wait_for_one_answer_about_the_clusters_mode() {
    let moved = ONE_PARTITION.replace("music.towns", "lake.music_v2.cities");
    let frame = "df.write.insertInto('lake.music_v2.people', overwrite=True)";
    let mut same_columns = options();
    same_columns.mapping.tables[2].columns.pop();
    for (options, job, in_static, in_dynamic) in [
        (options(), ("a.sql", ONE_PARTITION), NeedsEdit, NeedsEdit),
        (kept_names(), ("a.sql", ONE_PARTITION), Fine, NeedsEdit),
        (options(), ("a.sql", moved.as_str()), Moved, NeedsPerson),
        (options(), ("a.sql", "INSERT OVERWRITE TABLE lake.music_v2.people SELECT 1 AS id"), Moved, NeedsPerson),
        (same_columns, ("a.py", frame), Moved, NeedsPerson),
    ] {
        let other = format!("other/{}", job.0);
        let (scan, new) = rewrite_with(&options, &[job, (&other, job.1), (STATED, "*: spark")]);
        assert_eq!(new[0], job.1);
        assert_eq!(scan.count(NeedsPerson), 2, "{job:?}");
        let asked: Vec<_> = scan.questions().into_iter().map(|(one, uses)| (one.line.as_str(), uses)).collect();
        assert_eq!(asked, [("partitionOverwriteMode: MODE", 2)], "{job:?}");
        for (mode, state) in [("static", in_static), ("dynamic", in_dynamic)] {
            let stated = format!("*: spark\npartitionOverwriteMode: {mode}");
            assert_eq!(states(&options, &[job, (STATED, &stated)]), [state], "{job:?} in {mode} mode");
        }
    }
}

#[test]
fn a_moved_static_overwrite_is_in_doubt_once_something_sets_the_dynamic_mode_unless_it_has_its_set() {
    let plain = ONE_PARTITION.replace("music.towns", "lake.music_v2.cities");
    let wrapped = format!("SET {MODE}=static;\n{plain};\nRESET {MODE}");
    let dynamic = format!("{MODE} dynamic");
    for (job, defaults, state) in [
        (&plain, "", Moved),
        (&wrapped, "", Moved),
        (&wrapped, dynamic.as_str(), Moved),
        (&plain, dynamic.as_str(), NeedsPerson),
    ] {
        let all = [("a.sql", job.as_str()), ("spark-defaults.conf", defaults), ON_SPARK];
        assert_eq!(states(&options(), &all), [state], "{all:?}");
    }
}

#[test]
fn a_command_that_gives_any_script_to_spark_answers_the_question_that_hives_settings_raise() {
    let script = ("sql/a.sql", "SET hive.exec.dynamic.partition.mode=nonstrict; SELECT id FROM music.towns");
    assert_eq!(states(&options(), &[script]), [NeedsPerson]);
    let dag = (
        "dag.py",
        "for name in NAMES:\n    BashOperator(bash_command=f'spark-sql --database music -f sql/{name}.sql')",
    );
    assert_eq!(states(&options(), &[script, dag]), [NeedsEdit]);
    assert_eq!(states(&options(), &[script, dag, ("b.sh", "beeline -f $1")]), [NeedsPerson]);
}

#[test]
fn a_table_that_gains_partitions_always_gets_the_static_mode() {
    let mut options = options();
    options.mapping.tables[2].partitioning = vec!["`id`".to_owned()];
    options.mapping.tables[2].is_repartitioned = true;
    let (_, new) = rewrite_with(&options, &[("a.sql", "INSERT OVERWRITE TABLE music.people SELECT 1, 2"), ON_SPARK]);
    assert!(new[0].contains(&format!("SET {MODE}=static")), "{}", new[0]);

    let moved = ("a.sql", "INSERT OVERWRITE TABLE lake.music_v2.people SELECT 1 AS id");
    let dynamic = format!("{MODE} dynamic");
    assert_eq!(states(&options, &[moved, ON_SPARK]), [Moved]);
    assert_eq!(states(&options, &[moved, ("spark-defaults.conf", &dynamic), ON_SPARK]), [NeedsPerson]);
}

#[test]
fn an_overwrite_that_sets_its_mode_raises_no_question() {
    let plain = ONE_PARTITION.replace("music.towns", "lake.music_v2.cities");
    let wrapped = format!("SET {MODE}=static;\n{plain};\nRESET {MODE}");
    assert_eq!(states(&options(), &[("a.sql", &wrapped)]), [Moved]);
    assert_eq!(states(&options(), &[("a.sql", OVERWRITE)]), [NeedsEdit]);
}

#[test]
fn a_dynamic_overwrite_of_sparks_own_table_is_edited_only_if_it_ran_in_dynamic_mode() {
    let mut options = options();
    options.mapping.tables[1].is_spark_table = true;
    for job in [("a.sql", OVERWRITE), ("a.py", "df.write.insertInto('music.towns', overwrite=True)")] {
        assert_eq!(Scan::of(&files(&[job]), &options).questions().len(), 1, "{job:?}");
        assert_eq!(states(&options, &[job, (STATED, "partitionOverwriteMode: dynamic")]), [NeedsEdit], "{job:?}");
        let scan = Scan::of(&files(&[job, ON_SPARK]), &options);
        assert_eq!(scan.uses[0].consumer.state, NeedsPerson, "{job:?}");
        assert!(scan.uses[0].consumer.note.contains("USING"), "{job:?}");
    }
    let with_mode = format!("SET {MODE}=dynamic;\n{OVERWRITE}");
    assert_eq!(states(&options, &[("a.sql", &with_mode), ON_SPARK]), [NeedsEdit]);
}
