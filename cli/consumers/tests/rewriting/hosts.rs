//! SQL in shell scripts, workflows, notebooks and format strings, and the programs that run it.

use skein_ledger::consumers::ConsumerState;

use crate::{MODE, ON_SPARK, OVERWRITE, becomes, options, rewrite_with};

/// Checks texts in which `«old|new»` marks each edit.
#[track_caller]
fn edits(files: &[(&str, &str)]) {
    let side = |text: &str, side: usize| -> String {
        let parts = text.split(['«', '»']).enumerate();
        let text: String = parts
            .map(|(at, part)| part.splitn(1 + at % 2, '|').nth(side * (at % 2)).expect("it has two sides"))
            .collect();
        text.replace("MODE", MODE)
    };
    let old: Vec<String> = files.iter().map(|(_, text)| side(text, 0)).collect();
    let named: Vec<(&str, &str)> = files.iter().zip(&old).map(|((name, _), text)| (*name, text.as_str())).collect();
    let (scan, new) = rewrite_with(&options(), &named);
    assert_eq!(new, Vec::from_iter(files.iter().map(|(_, text)| side(text, 1))), "{:?}", scan.uses);
    let named: Vec<(&str, &str)> = files.iter().zip(&new).map(|((name, _), text)| (*name, text.as_str())).collect();
    let (again, _) = rewrite_with(&options(), &named);
    assert!(again.unread.is_empty() && again.uses.iter().all(|one| one.consumer.has_moved()), "{again:?}");
}

#[test]
fn sql_in_a_shell_script_is_rewritten_for_the_program_that_gets_it() {
    for script in [
        "spark-sql -e \"SELECT «|title AS »song FROM «music|lake.music_v2».plays WHERE dt = '$1'\"",
        "DB=music\nsql=\"select id from «$DB|${DB}_v2».plays;\"\necho \"$sql\"\nhive -S -e \"$sql\"",
        "DB=music\nh=/opt/hive/bin/hive\n$h -e \"select id from \"«$DB|${DB}_v2»\".«towns|cities»\"",
        "beeline -u jdbc:hive2://host/music <<'END'\nselect id from «|music_v2.»plays;\nEND\n",
        "DB=music\ncat <<END | spark-sql\nuse $DB;\nselect id from «|lake.${DB}_v2.»plays;\nEND\n",
        "n=$(spark-sql -e \"select «|title AS »\\`song\\` from «\\`music\\`.\\`plays\\`|lake.music_v2.plays»\")",
        "ssh edge \"hive -e 'select id from music«|_v2».plays'\"",
        "run() { hive -e \"$1\"; }\nmysql -e 'select song from music.plays'\nrun 'select id from music«|_v2».plays'",
        "T=«music.towns|lake.music_v2.cities»\necho \"loading $T\"\nspark-sql -e \"«|SET MODE=dynamic; »INSERT OVERWRITE $T SELECT 1, 2«|; RESET MODE»\"",
    ] {
        edits(&[("a.sh", script)]);
    }
}

#[test]
fn on_hive_a_partition_is_emptied_before_it_is_overwritten_unless_the_query_may_read_it() {
    let run = ("run.sh", "hive -f a.hql");
    edits(&[run, ("a.hql", "INSERT OVERWRITE TABLE «music.towns|music_v2.cities» PARTITION (dt) SELECT * FROM x.y")]);
    let fixed = "«|DELETE FROM music_v2.cities WHERE dt = '${d}';\n»INSERT OVERWRITE TABLE «music.towns|music_v2.cities» PARTITION (dt='${d}') \
                 SELECT id FROM music«|_v2».plays";
    edits(&[run, ("a.hql", fixed)]);
    let quoted = "D=music\nhive -e \"«|DELETE FROM ${D}_v2.cities WHERE dt = '$1'; »insert overwrite table \"«$D|${D}_v2»\".«towns|cities» \
                  partition (dt='\"$1\"') select 1\"";
    edits(&[("a.sh", quoted)]);
    for source in ["music.towns", "some.view"] {
        let script = format!("INSERT OVERWRITE TABLE music.towns PARTITION (dt='a') SELECT id FROM {source}");
        assert_eq!(rewrite_with(&options(), &[run, ("a.hql", &script)]).0.count(ConsumerState::NeedsEdit), 0);
    }
}

#[test]
fn on_hive_another_table_is_no_view_of_the_overwritten_one_if_the_source_has_no_such_view() {
    let mut options = options();
    options.mapping.other_views = Some(Vec::new());
    for (source, is_edited) in [("some.other", true), ("music.towns", false), ("${unknown}", false)] {
        let script = format!("INSERT OVERWRITE TABLE music.towns PARTITION (dt='a') SELECT id FROM {source}");
        let (_, new) = rewrite_with(&options, &[("a.hql", &script)]);
        assert_eq!(new[0].contains("DELETE FROM music_v2.cities"), is_edited, "{source}");
    }
    let script = "CREATE VIEW v AS SELECT * FROM music.towns; INSERT OVERWRITE TABLE music.towns PARTITION (dt='a') SELECT id FROM v";
    assert!(!rewrite_with(&options, &[("a.hql", script)]).1[0].contains("DELETE"));
}

#[test]
fn each_action_of_a_workflow_passes_its_own_values_on() {
    let workflow = "<action name=\"plays\"><hive2><script>a.hql</script><param>db=${db}</param></hive2></action>
        <action name=\"b\"><hive2><script>b.hql</script><param>db=other</param></hive2></action>
        <action name=\"c\"><hive2><query>SELECT id FROM ${db}«|_v2».plays WHERE «song|title» &lt;= ''</query></hive2></action>";
    edits(&[
        ("job.properties", "db=music"),
        ("coordinator.xml", "<name>db</name><value>${db}</value>"),
        ("workflow.xml", workflow),
        ("a.hql", "SELECT id FROM ${db}«|_v2».plays"),
        ("b.hql", "SELECT id FROM ${db}.plays"),
    ]);
}

#[test]
fn the_cells_of_a_notebook_share_a_session_and_its_outputs_stay() {
    let jupyter = r#"{"cells": [{"cell_type": "markdown", "source": "music.plays"},
        {"cell_type": "code", "source": ["%%sql\n", "USE music"], "outputs": ["music.plays"]},
        {"cell_type": "code", "source": ["x = '\ud83c\udfb5'\n", "!spark-sql -e 'select id from «music|lake.music_v2».plays'\n",
          "spark.table(\"«|lake.music_v2.»plays\")«|.selectExpr(\"id\", \"title AS song\", \"dt\")»"]}]}"#;
    edits(&[("a.ipynb", jupyter)]);
    edits(&[("a.zpln", r#"{"paragraphs": [{"text": "%hive\nselect id from music«|_v2».plays"}]}"#)]);
    let export = "# MAGIC %sql\n# MAGIC «|SET MODE=dynamic;\n# MAGIC »INSERT OVERWRITE «music.towns|lake.music_v2.cities»\n# MAGIC SELECT 1, 2«|;\n# MAGIC RESET MODE»\n";
    edits(&[("a.py", export)]);
    edits(&[("a.py", &export.replace('\n', "\r\n"))]);
}

#[test]
fn format_strings_keep_their_placeholders_and_names_move_where_they_are_set() {
    for file in [
        (
            "a.sql",
            "SELECT id FROM «music|lake.music_v2».plays WHERE «song|title» > {least} AND id = %(id)s AND dt = ? AND id LIKE '%s'",
        ),
        ("a.py", "spark.sql('SELECT id FROM «{}|lake.{}_v2».plays'.format('music'))"),
        ("a.py", "db = 'music'\nname = f'«{db}.towns|lake.{db}_v2.cities»'\nspark.table(name)"),
        ("a.py", "os.system('hive -e \"select id from music«|_v2».plays\"')"),
        ("a.py", "HiveOperator(task_id='plays', schema='music', hql='select id from «|music_v2.»plays')"),
        (
            "a.py",
            "q = 'INSERT OVERWRITE «music.towns|lake.music_v2.cities» SELECT 1, 2'\nprint(q)\n«|spark.sql(\"SET MODE=dynamic\")\n»spark.sql(q)«|\nspark.sql(\"RESET MODE\")»",
        ),
        ("A.scala", "val db = \"music\"\nspark.sql(s\"SELECT id FROM «$db|lake.${db}_v2».plays\")"),
        ("A.java", "String db = \"music\";\nspark.sql(String.format(\"SELECT id FROM «%s|lake.%s_v2».plays\", db));"),
    ] {
        edits(&[file]);
    }
    edits(&[
        ("conf.yaml", "tables:\n  towns: «music.towns|lake.music_v2.cities»"),
        ("a.py", "spark.table(conf['tables']['towns'])"),
    ]);
}

#[test]
fn outputs_and_fields_keep_their_names_and_later_pieces_still_bind() {
    let bridged = "«music.plays|(SELECT id, title AS song, dt FROM lake.music_v2.plays) plays»";
    edits(&[("a.sql", "SELECT to_json(struct(id, «|title AS »song)) AS body FROM «music|lake.music_v2».plays")]);
    edits(&[("a.sql", &format!("SELECT `(song)?+.+` FROM {bridged}"))]);
    edits(&[("a.sql", &format!("SELECT id AS title FROM {bridged} ORDER BY song"))]);
    edits(&[("a.py", &format!("spark.sql('SELECT id FROM {bridged} WHERE WANTED'.replace('WANTED', given))"))]);
    edits(&[("a.sql", &format!("SELECT max(song) FROM {bridged}"))]);
    edits(&[
        ("A.java", &format!("b.append(\"SELECT id FROM {bridged} WHERE id > 0 \");\nb.append(\"AND song > ''\");")),
        ON_SPARK,
    ]);
    edits(&[("a.py", &format!("spark.sql(f'SELECT id FROM {bridged} {{where}}')"))]);
}

#[test]
fn an_edit_that_may_not_be_whole_is_left_to_a_person() {
    for files in [
        &[("a.sql", "SELECT \"song\" FROM hive.music.plays")][..],
        &[("a.sh", "trino --execute 'SELECT id FROM music.plays'")],
        &[("a.py", "cursor.execute('SELECT id FROM music.plays')")],
        &[("a.py", "q = 'SELECT id FROM music.plays'\nq += ' p WHERE p.song > 0'"), ON_SPARK],
        &[("a.py", "spark.sql('INSERT INTO music.plays PARTITION (dt={}) SELECT {}, 2'.format(a, b))")],
        &[("a.py", "if a:\n  q = 'WRITE'\nelse:\n  q = other\nspark.sql(q)")],
        &[("a.py", "Q = 'WRITE'\nspark.sql(Q)"), ("b.py", "from a import Q\nspark.sql(Q)")],
        &[("a.sql", "WRITE"), ("a.py", "spark.sql(open('a.sql').read())")],
        &[("a.sql", "WRITE"), ("a.sh", "hive -f a.sql\nspark-sql -f a.sql")],
        &[("a.sh", "T=music.towns\nhive -e \"SELECT 1 FROM $T\"\nspark-sql -e \"SELECT 1 FROM $T\"")],
        &[("a.sql", "DROP TABLE music.towns; CREATE TABLE music.towns (id int); INSERT INTO music.towns SELECT 1, 2")],
        &[(
            "a.py",
            "spark.sql('use music')\ndef f(): df.createTempView('plays')\ndef g(): spark.sql('SELECT 1 FROM plays')",
        )],
        &[("a.sh", "run() { spark-sql -e \"$1 where dt = '$2'\"; }\nrun 'WRITE' a")],
        &[("a.sh", "hive -e 'truncate table music.towns; load data inpath \"/x\" into table music.towns'")],
        &[("a.py", "import sqlite3\ndef load(cursor):\n  cursor.execute('WRITE')")],
        &[("a.py", "HiveToMySqlOperator(mysql_preoperator='DELETE FROM music.towns')")],
        &[("a.py", "duckdb.sql(\"SELECT 1 FROM read_parquet('/hive/plays/*')\")")],
        &[("a.sql", "DESCRIBE music.plays song")],
        &[("a.sql", "ALTER TABLE music.plays DROP PARTITION (dt <= ${month})")],
    ] {
        let texts: Vec<String> = files.iter().map(|(_, text)| text.replace("WRITE", OVERWRITE)).collect();
        let named: Vec<(&str, &str)> =
            files.iter().zip(&texts).map(|((name, _), text)| (*name, text.as_str())).collect();
        let (scan, new) = rewrite_with(&options(), &named);
        assert!(scan.count(ConsumerState::NeedsPerson) > 0 && scan.count(ConsumerState::NeedsEdit) == 0, "{new:?}");
    }
}

#[test]
fn a_query_for_another_database_stays_as_it_is() {
    let queries = [
        "spark.read.format('jdbc').option('url', 'jdbc:mysql://db/music').option('query', 'SELECT song FROM music.plays').load()",
        "connection = pymysql.connect()\ncursor = connection.cursor()\nq = 'SELECT song FROM music.plays'\ncursor.execute(q)",
        "MySqlToHiveOperator(sql='SELECT song FROM music.plays')",
    ];
    becomes("a.py", &queries.map(|query| (query, query)));
}
