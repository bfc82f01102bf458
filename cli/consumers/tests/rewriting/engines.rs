//! An edit needs evidence of its engine, and moves its whole job.

use skein_consumers::{File, Files, Options, Scan};
use skein_ledger::consumers::{ConsumerState, ProofLevel};
use skein_model::connection::LegacyEngine;
use skein_model::random::Random;
use skein_protocol::consumers::RewriteReply;

use crate::{OVERWRITE, STATED, code_of, files, options, rewrite_with};

const QUERY: &str = "select id from music.plays where id = 7";
const SPARK_JOB: (&str, &str) = ("other.py", "import pyspark\nspark.sql('select 1')");
const SENSOR: &str = "HivePartitionSensor(task_id='a', schema='music', table='plays', partition=\"dt='a'\")\n";

/// The fate of the first file: the engine of its edit, the line that it asks for, `person`, or `no use`.
#[track_caller]
fn fate_with(options: &Options, all: &[(&str, &str)]) -> String {
    let texts: Vec<String> = all.iter().map(|(_, text)| text.replace("QUERY", QUERY)).collect();
    let named: Vec<_> = all.iter().zip(&texts).map(|((name, _), text)| (*name, text.as_str())).collect();
    let (scan, new) = rewrite_with(options, &named);
    match scan.uses.iter().find(|one| one.consumer.file == all[0].0).map(|one| &one.question) {
        _ if code_of(&new[0]).contains("lake.") => "spark",
        _ if code_of(&new[0]).contains("_v2") => "hive",
        Some(Some(question)) => {
            assert_eq!(new[0], texts[0], "a question leaves no comment");
            &question.line
        }
        Some(None) => "person",
        None => "no use",
    }
    .to_owned()
}

#[track_caller]
fn fate(all: &[(&str, &str)]) -> String {
    fate_with(&options(), all)
}

fn on_hive() -> Options {
    Options { engine: LegacyEngine::Hive, ..options() }
}

#[test]
fn code_without_evidence_asks_one_question_whose_line_settles_it_and_so_does_the_flag() {
    for (name, text, line) in [
        ("a.py", "hive.run('QUERY')", "hive.run(): ENGINE"),
        ("a.py", "import pyspark\nspark.sql('select 1')\nself.hive.run('QUERY')", "hive.run(): ENGINE"),
        ("a.py", "from pyhive import hive\ndef f(cursor):\n  cursor.execute('QUERY')", "cursor.execute(): ENGINE"),
        ("a.py", "def run(q):\n  client().ask(q)\nrun('QUERY')", "client.ask(): ENGINE"),
        ("a.py", "con.sql('QUERY')", "con.sql(): ENGINE"),
        ("a.py", "from x import MySqlOperator, HiveOperator\nQ = 'QUERY'", "/*.py: ENGINE"),
        ("a.sh", "spark-submit x.jar\nrun_query 'QUERY'", "run_query(): ENGINE"),
        ("my etl/daily/a.hql", "QUERY", "my etl/**/*.hql: ENGINE"),
    ] {
        let file = (name, text);
        assert_eq!(fate(&[file, SPARK_JOB]), line, "{text}");
        assert_eq!(fate_with(&on_hive(), &[file, SPARK_JOB]), "hive", "{text}");
        for (answer, result) in [("hive", "hive"), ("spark", "spark"), ("trino", "person"), ("other", "no use")] {
            assert_eq!(fate(&[file, SPARK_JOB, (STATED, &line.replace("ENGINE", answer))]), result, "{text}");
        }
    }
}

#[test]
fn the_call_that_executes_a_string_outranks_imports_and_the_word_for_its_folder() {
    for (text, engine) in [
        ("from x import MySqlOperator\ndef sql(ds):\n  return 'QUERY'\nHiveCliHook().run_cli(sql(ds))", "hive"),
        ("def sql(ds):\n  q = 'QUERY'\n  return q\nMySqlOperator(sql=sql(ds))", "no use"),
        ("def run(q):\n  print(q)\n  spark.sql(q)\nrun('QUERY')", "spark"),
        ("steps = ['QUERY']\nfor step in steps:\n  spark.sql(step)", "spark"),
        ("s = SparkSession.builder.getOrCreate()\ns.sql('QUERY')", "spark"),
        ("a = hive.connect()\nb = pymysql.connect()\nc = a.cursor()\nc.execute('QUERY')", "hive"),
        ("q = 'QUERY'\nsubprocess.run(['hive', '-e', q])", "hive"),
        ("q = 'QUERY'\nspark.sql(q)\nhook.run_cli(q)", "person"),
        ("def f(c):\n  c.execute('QUERY')\nf(pymysql.connect().cursor())", "c.execute(): ENGINE"),
        ("def f(c=None):\n  if not c:\n    c = sqlite3.connect()\n  c.execute('QUERY')", "c.execute(): ENGINE"),
        ("c = psycopg2.connect() if dev else hive.connect()\nc.execute('QUERY')", "c.execute(): ENGINE"),
        ("q = 'QUERY'\nc = pymysql.connect()\nc.execute(LOG, (q,))\nspark.sql(q)", "spark"),
        ("VerticaToHiveOperator(sql='QUERY')", "VerticaToHiveOperator(): ENGINE"),
    ] {
        for stated in ["", "*: spark", "*: hive"] {
            assert_eq!(fate(&[("a.py", text), (STATED, stated)]), engine, "{text} with {stated}");
        }
        assert_eq!(fate_with(&on_hive(), &[("a.py", text)]), engine, "{text}");
    }
}

#[test]
fn other_files_can_cast_doubt_on_the_kind_of_a_script_but_never_choose_its_engine() {
    for (name, shell, engine) in [
        ("a.sql", "", "spark"),
        ("a.hql", "", "hive"),
        ("a.sql", "vsql -f a.sql", "/*.sql: ENGINE"),
        ("a.sql", "psql -f a.sql\nload a.sql", "/*.sql: ENGINE"),
        ("a.sql", "load() {\n  mysql -f $OTHER\n  run $1\n}\nload a.sql", "/*.sql: ENGINE"),
        ("a.sql", "spark-submit x.jar && hive -f a.sql\ncp a.sql done", "hive"),
        ("a.sql", "hive -f b.sql", "/*.sql: ENGINE"),
        ("a.sql", "psql -f b.sql", "/*.sql: ENGINE"),
        ("a.hql", "spark-sql -f b.hql", "/*.hql: ENGINE"),
        ("a.hql", "spark-sql -f a.hql", "spark"),
        ("a.sql", "F=a.sql\nhive -f $F\nspark-submit x.jar", "hive"),
    ] {
        assert_eq!(fate(&[(name, QUERY), ("run.sh", shell)]), engine, "{name} with {shell}");
    }
    assert_eq!(fate(&[("a.sql", QUERY), (STATED, "run(): hive")]), "/*.sql: ENGINE");
    assert_eq!(fate(&[("a.sql", "SET hive.exec.dynamic.partition=true; QUERY")]), "/*.sql: ENGINE");
    assert_eq!(fate(&[("a.hql", QUERY), ("run.sh", "beeline -f a.hql"), (STATED, "beeline(): spark")]), "spark");
}

#[test]
fn a_string_that_another_file_imports_may_have_another_engine_there() {
    let own = ("q.py", "Q = 'QUERY'\nc = psycopg2.connect()\nc.execute(Q)");
    assert_eq!(fate(&[own, ("b.py", "from q import Q\nspark.sql(Q)")]), "/*.py: ENGINE");
}

#[test]
fn the_value_of_a_variable_is_no_evidence_of_an_engine() {
    let options = Options { variables: [("schema".to_owned(), "music".to_owned())].into(), ..options() };
    let export = ("a.py", "Export('SELECT o.* FROM {schema}.plays o WHERE o.dt = %(day)s')");
    assert_eq!(fate_with(&options, &[export, ("db.py", "import psycopg2")]), "Export(): ENGINE");
}

#[test]
fn a_sensor_gets_only_an_import_that_its_airflow_has() {
    for (imports, requirements, stated, result) in [
        ("from airflow.contrib.hooks import x", "", "", "person"),
        ("from airflow.sensors import OurSensor", "", "", "person"),
        ("", "apache-airflow[hive]==1.10.15", "", "person"),
        ("", "apache-airflow>=2.1", "", "person"),
        ("", "", "airflow: 1", "person"),
        ("", "", "", "airflow: VERSION"),
        ("", "", "airflow: 2.10", "hive"),
        ("", "apache-airflow==2.7.3", "", "hive"),
        ("from airflow.providers.common.sql.operators import sql", "", "", "hive"),
    ] {
        let dag = format!("{imports}\n{SENSOR}");
        let all = [("dag.py", dag.as_str()), ("requirements.txt", requirements), (STATED, stated)];
        assert_eq!(fate_with(&on_hive(), &all), result, "{all:?}");
    }
}

#[test]
fn an_old_spark_gets_no_edit_until_the_user_states_a_newer_one() {
    let job = ("a.py", "spark.sql('QUERY')");
    for (name, text) in [
        ("pom.xml", "<spark.version>2.4.8</spark.version>"),
        ("pom.xml", "<artifactId>spark-sql_2.12</artifactId>\n<version>2.4.8</version>"),
        ("build.sbt", "\"org.apache.spark\" %% \"spark-sql\" % \"2.4.8\""),
        ("build.gradle", "implementation 'org.apache.spark:spark-core_2.12:2.4.8'"),
        ("requirements.txt", "pyspark==2.4.8"),
    ] {
        assert_eq!(fate(&[job, (name, &text.replace("2.4", "3.5"))]), "spark", "{text}");
        for (stated, result) in [("", "spark: VERSION"), ("spark: 2.4", "person"), ("spark: 4", "spark")] {
            assert_eq!(fate(&[job, (name, text), (STATED, stated)]), result, "{text}");
        }
    }
    assert_eq!(fate(&[("a.py", "HiveContext(sc).sql('QUERY')")]), "spark: VERSION");
}

#[test]
fn an_sql_file_gets_the_engine_of_the_script_or_function_that_it_is_passed_to() {
    let dag = ("dag.py", "def load(path):\n  return HiveOperator(hql=path)\n\nload('a.sql')");
    assert_eq!(fate(&[("a.sql", QUERY), dag, SPARK_JOB]), "hive");
    let all = [("a.sql", QUERY), ("a.job", "command=sh run.sh a.sql"), ("run.sh", "F=$1\nimpala-shell -f $F")];
    assert_eq!(fate_with(&on_hive(), &all), "person");
}

#[test]
fn a_stated_line_or_file_without_effect_gets_a_warning() {
    let files = files(&[
        ("a.py", "db.run(q)"),
        (".skein_engines", ""),
        (STATED, "*.py: hive\n*.yp: hive\ndb.run(): hive\nrnu(): hive"),
    ]);
    let warnings = files.warnings();
    let places: Vec<_> = warnings.iter().filter_map(|one| one.split(' ').next()).collect();
    assert_eq!(places, [".skein_engines", ".skein-engines:2:", ".skein-engines:4:"]);
}

#[test]
fn a_job_moves_to_a_table_as_a_whole_or_not_at_all() {
    let rebuild = format!(
        "ALTER TABLE music.towns RENAME TO music.tmp;\nCREATE TABLE music.towns (id int);\n\
         SET hive.mapred.mode=nonstrict;\n{OVERWRITE} FROM music.tmp;\nDROP TABLE music.tmp;"
    );
    let dag = format!("{SENSOR}HiveOperator(hql='b.hql')");
    let query = ("a.hql", QUERY);
    let repair = ("b.hql", "MSCK REPAIR TABLE music.plays");
    let insert = ("a.hql", "INSERT INTO music.towns SELECT id, dt FROM music.Latest");
    let views = "CREATE VIEW v AS SELECT * FROM music.towns; CREATE VIEW music.latest AS SELECT * FROM v";
    let both = ("run.sh", "hive -f a.hql\nhive -f b.hql");
    for (all, result) in [
        (&[("a.sql", rebuild.as_str())][..], "person"),
        (&[("a.sql", "ALTER TABLE music.tmp RENAME TO music.plays; QUERY")], "person"),
        (&[("a.sql", "QUERY; SELECT 1 FROM music.plays, music.towns; DROP TABLE music.towns")], "hive"),
        (
            &[(
                "a.sql",
                "QUERY; DELETE FROM music.plays WHERE id IN (SELECT id FROM music.towns); DROP TABLE music.towns",
            )],
            "person",
        ),
        (&[("dag.py", &format!("{SENSOR}helper('music.plays')"))], "person"),
        (&[("dag.py", &dag), repair], "person"),
        (&[query, repair, both], "person"),
        (&[query, repair, ("all.hql", "source a.hql;\nsource b.hql;")], "person"),
        (&[query, repair, ("run.sh", "hive -f a.hql\nsh b.sh"), ("b.sh", "hive -f b.hql")], "person"),
        (&[("dag.py", &dag), ("b.hql", QUERY)], "hive"),
        (&[query, repair], "hive"),
        (&[("a.hql", "DROP TABLE ${unknown}; INSERT INTO music.towns SELECT 1, 2")], "person"),
        (&[("sql/a.hql", QUERY), ("sql/b.hql", repair.1), ("run.sh", "run sql/*.hql")], "person"),
        (&[("a.py", "from ddl import reset\nrun('QUERY')"), ("ddl.py", "run('DROP TABLE music.plays')")], "person"),
        (
            &[
                query,
                ("flow.xml", "<script>a.hql</script>"),
                ("daily.xml", "<uri>/hive/plays/dt=1</uri><app>flow.xml</app>"),
            ],
            "person",
        ),
        (&[insert, ("v.hql", views)], "hive"),
        (&[insert, ("v.hql", &format!("CREATE TABLE music.towns (id int); {views}"))], "person"),
        (
            &[
                query,
                ("run.sh", "sqoop job --exec j\nhive -f a.hql"),
                ("init.sh", "sqoop job --create j -- import --target-dir /hive/plays"),
            ],
            "person",
        ),
        (
            &[("Dao.scala", "def get = spark.sql(\"QUERY\")"), ("Use.scala", "Dao.get.select(\"music.plays.id\")")],
            "person",
        ),
        (&[query, ("b.hql", "DROP TABLE music.towns"), both], "hive"),
        (&[query, ("b.hql", "DELETE FROM music_v2.plays"), both], "hive"),
    ] {
        assert_eq!(fate(&[all, &[(STATED, "*: hive\nairflow: 2.7")]].concat()), result, "{all:?}");
    }
}

#[test]
fn a_models_edit_moves_with_its_job() {
    let reply = RewriteReply { sql: "SELECT id FROM lake.music_v2.people".to_owned(), cannot: String::new() };
    for (other, edits) in [("DROP TABLE music.people", 0), ("SELECT id FROM music.people", 2)] {
        let files = files(&[("a.sql", &format!("SELECT ssn FROM music.people;\n{other}"))]);
        let scan = Scan::with_model(&files, &options(), &|_| Ok(reply.clone()), None).unwrap();
        assert_eq!(scan.count(ConsumerState::NeedsEdit), edits, "{other}");
    }
}

#[test]
fn a_pull_request_gives_the_reason_and_the_verification_of_each_edit_and_each_question_once() {
    let code = ["run", "spark.sql"].map(|call| format!("{call}('{QUERY}')\n")).concat();
    let open = format!("ask('{QUERY}')\n").repeat(2);
    let mut scan = Scan::of(&files(&[("a.py", &code), ("b.py", &open), (STATED, "\nrun(): hive")]), &options());
    scan.uses[1].consumer.level = Some(ProofLevel::SameResult);
    let text = scan.description("p");
    for part in [
        "`.skein-engines:2 says that Hive runs it` | not verified on an engine",
        "`the table is lake.music_v2.plays` | `Spark runs it, through spark.sql` | same result on the engine",
        "\n## Edits\n\n| place |",
        "`ask(): ENGINE` in `.skein-engines`",
    ] {
        assert_eq!(text.matches(part).count(), 1, "{part} in {text}");
    }
}

#[test]
fn the_stated_engines_are_found_above_the_scanned_folder_and_read_as_people_save_them() {
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(root.path().join("etl/day")).unwrap();
    std::fs::write(root.path().join("etl/day/a.sql"), QUERY).unwrap();
    let told = |bytes: &[u8]| {
        std::fs::write(root.path().join(STATED), bytes).unwrap();
        match Files::read(root.path(), &["etl/day".into()]) {
            Ok(files) => Scan::of(&files, &options()).uses[0].engine.clone().unwrap(),
            Err(error) => error.to_string(),
        }
    };
    for (text, part) in [
        ("\u{feff}# ours\r\n\r\n\"etl/\" : Hive  # all\r\n", ":3 says that Hive"),
        (".\\etl\\day\thive", ":1 says that Hive"),
        ("etl/day = hive\netl/**/*.sql: spark\n*: other", ":1 says that Hive"),
        ("\netl/: hvie", ":2: `hvie` is no engine"),
        ("elt/: other", ":1: the path elt does not exist"),
        ("hive.run: hive", "or a function with ()"),
        ("paths:\n  etl: hive", ":1: found `paths:`"),
        ("etl/: hive\netl: spark", ":2: line 1 gives etl another engine"),
    ] {
        let marked = format!("\u{feff}{text}");
        for bytes in [text.as_bytes().to_vec(), marked.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
            assert!(told(&bytes).contains(part), "{text}: {}", told(&bytes));
        }
    }
}

#[test]
fn any_stated_text_is_taken_or_refused_with_its_line() {
    let pieces: Vec<&str> = "*|**|/|\\|()|(|[|é|.|:| |#|\"|\n|\r|a|airflow|2|: hive\n|: spark\n".split('|').collect();
    let mut random = Random(7);
    for _ in 0..500 {
        let text: String = (0..=random.below(6)).map(|_| random.pick(&pieces)).collect();
        match Files::of(vec![File::new(STATED, text.as_str()), File::new("a/é.sql", QUERY)]) {
            Ok(files) => assert_eq!(Scan::of(&files, &options()).uses.len(), 1, "{text:?}"),
            Err(error) => assert!(error.to_string().starts_with(".skein-engines:"), "{text:?}"),
        }
    }
}
