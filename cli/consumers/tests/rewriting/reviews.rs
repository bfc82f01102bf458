//! A mark settles one named doubt, and never an edit, a fault or another doubt.

use skein_consumers::{Options, Scan};
use skein_ledger::consumers::ConsumerState::{Fine, Moved, NeedsEdit, NeedsPerson};

use crate::checks::{judged, marks_of, masked, scan};
use crate::{MODE, ON_SPARK, files, kept_names, options, rewrite_with, states};

const HASH: &str = "CAST(sha2(`id`, 256) AS string)";
const JOB: &str = "INSERT OVERWRITE music.plays PARTITION (dt) SELECT 1, 2, dt FROM music.towns WHERE id <> ''";

/// Both tables keep their names and columns, and `music.towns.id` is masked.
fn kept_and_masked() -> Options {
    let mut options = masked(Some(HASH));
    options.mapping.keeps_names = true;
    options.mapping.tables[0].new_columns.remove(2);
    options
}

fn windowed(mut options: Options) -> Options {
    options.mapping.tables[1].window = Some("`dt` >= '2025'".to_owned());
    options
}

fn marked(options: &Options, name: &str, text: &str) -> String {
    let opener = if name == "a.sql" { "--" } else { "#" };
    let marks = marks_of(&scan(options, name, text));
    marks.iter().map(|mark| format!("{opener} {mark}\n")).chain([text.to_owned()]).collect()
}

#[test]
fn a_review_of_a_read_leaves_the_writers_edit_and_outlasts_it() {
    let options = kept_and_masked();
    let before = scan(&options, "a.sql", JOB);
    assert_eq!(before.uses[0].doubts, []);
    assert!(before.uses[1].doubts[0].mark.starts_with("skein:checked changed-values-"), "{before:?}");

    let (reviewed, new) = rewrite_with(&options, &[("a.sql", &marked(&options, "a.sql", JOB)), ON_SPARK]);
    assert_eq!(states(&reviewed)[0].0, NeedsEdit);
    assert!(new[0].contains(&format!("SET {MODE}=dynamic")), "{new:?}");
    let after = scan(&options, "a.sql", &new[0]);
    assert!(after.is_clean(), "{after:?}");
}

#[test]
fn a_review_does_not_release_a_statement_whose_edit_has_no_place() {
    let options = kept_and_masked();
    let job = marked(&options, "a.py", &format!("STEPS = [\"{JOB}\"]"));
    let (scan, new) = rewrite_with(&options, &[("a.py", &job), ON_SPARK]);
    assert_eq!(states(&scan)[0].0, NeedsPerson);
    assert!(states(&scan)[0].1.contains("puts the statement together"), "{scan:?}");
    assert!(new[0].contains(JOB), "{new:?}");
}

#[test]
fn each_doubt_has_its_own_mark() {
    let mut options = windowed(masked(None));
    options.mapping.tables[1].kept_rows = Some("SELECT * FROM skein_source WHERE `dt` > ''".to_owned());
    let job = "INSERT OVERWRITE NEW PARTITION (dt) SELECT hmac(id), dt FROM x.y; SELECT upper(id) FROM NEW";
    let marks = marks_of(&scan(&options, "a.sql", job));
    let names: Vec<&str> = marks.iter().map(|mark| &mark["skein:checked ".len()..mark.rfind('-').unwrap()]).collect();
    assert_eq!(names, ["cluster-mode", "column-rule", "row-rule", "changed-values", "missing-rows"]);
    for mark in &marks {
        let others: Vec<String> = marks.iter().filter(|other| *other != mark).cloned().collect();
        assert_eq!(marks_of(&scan(&options, "a.sql", &format!("-- {mark}\n{job}"))), others);
        let forged = format!("-- {}\n{job}", mark.replace("checked", "verified"));
        assert_eq!(marks_of(&scan(&options, "a.sql", &forged)), marks);
    }
    assert!(scan(&options, "a.sql", &marked(&options, "a.sql", job)).is_clean());
}

#[test]
fn no_mark_is_offered_for_a_fault_or_an_edit() {
    for (options, name, text) in [
        (options(), "a.sql", "SET MODE=static; WRITE_ALL"),
        (options(), "a.sql", "SET MODE=dynamic; INSERT OVERWRITE NEW PARTITION (dt='a') SELECT 1"),
        (options(), "a.sql", "INSERT OVERWRITE NEW BY NAME SELECT 1 AS id, 2 AS dt"),
        (options(), "a.sql", "MSCK REPAIR TABLE NEW"),
        (options(), "a.sql", "SHOW PARTITIONS NEW"),
        (options(), "a.py", "df.writeTo('NEW').createOrReplace()"),
        (options(), "a.py", "df.write.mode('overwrite').saveAsTable('NEW')"),
        (masked(None), "a.sql", "SET MODE=static; WRITE_ALL"),
        (masked(Some(HASH)), "a.sql", "SELECT upper(id) FROM music.towns"),
        (kept_names(), "a.sql", "INSERT OVERWRITE music.towns PARTITION (dt) SELECT 1, 2"),
        (kept_names(), "a.sql", "SELECT ssn FROM music.people"),
        (kept_names(), "a.sql", "MSCK REPAIR TABLE music.towns"),
        (kept_names(), "a.py", "df.write.mode('overwrite').saveAsTable('music.towns')"),
    ] {
        let scan = scan(&options, name, text);
        assert!(!scan.is_clean(), "{text}");
        assert_eq!(marks_of(&scan), [""; 0], "{text}");
    }
}

#[test]
fn the_comment_on_a_held_statement_has_every_doubt_and_edit() {
    let (_, new) = rewrite_with(&kept_and_masked(), &[("a.sql", JOB), ON_SPARK]);
    let comment = new[0].strip_suffix(JOB).expect("the statement stays");
    assert!(comment.contains("-- skein: it computes with id"), "{comment}");
    assert!(comment.contains(&format!("-- skein: edit: set {MODE}=dynamic")), "{comment}");
}

#[test]
fn a_reader_of_a_table_that_lacks_rows_stays_open() {
    let mut filtered = options();
    filtered.mapping.tables[1].kept_rows = Some("SELECT * FROM skein_source WHERE `id` > 0".to_owned());
    for (options, rows) in [(windowed(options()), "the window `dt` >= '2025'"), (filtered, "WHERE `id` > 0")] {
        let (before, new) = rewrite_with(&options, &[("a.sql", "SELECT id FROM music.towns"), ON_SPARK]);
        assert_eq!(states(&before)[0].0, NeedsEdit);
        judged(
            &options,
            &[
                ("a.sql", &new[0], rows),
                ("a.sql", "INSERT INTO x.y SELECT * FROM NEW", rows),
                ("a.py", "spark.table('NEW').count()", rows),
                ("a.sql", "DESCRIBE NEW", ""),
                ("a.py", "spark.catalog.refreshTable('NEW')", ""),
                ("a.sql", "SELECT id FROM lake.music_v2.plays", ""),
            ],
        );
    }
}

#[test]
fn an_unchanged_reader_of_a_window_needs_a_review_until_the_window_changes() {
    let mut options = windowed(kept_names());
    for (name, text) in [
        ("a.sql", "SELECT id FROM music.towns"),
        ("a.py", "spark.table('music.towns').count()"),
        ("a.sh", "trino --execute 'SELECT id FROM music.towns'"),
    ] {
        assert_eq!(states(&scan(&kept_names(), name, text))[0].0, Fine, "{text}");
        judged(&options, &[(name, text, "the window")]);
        let reviewed = scan(&options, name, &marked(&options, name, text));
        assert_eq!(states(&reviewed)[0].0, Moved, "{text}");
        assert!(!reviewed.uses[0].consumer.accepts_rule, "{text}");
    }
    let job = marked(&options, "a.sql", "SELECT id FROM music.towns");
    options.mapping.tables[1].window = Some("`dt` >= '2026'".to_owned());
    assert!(!Scan::of(&files(&[("a.sql", &job), ON_SPARK]), &options).is_clean());
}

#[test]
fn a_mode_counts_only_on_the_session_that_runs_the_statement() {
    let erases = "erase all other partitions";
    let cases = [
        ("a.py", "spark.sparkContext.getConf()SET\nspark.RUN", erases),
        ("a.py", "spark.sparkContext._conf SET\nspark.RUN", erases),
        ("a.py", "conf = spark.sparkContext.getConf()\nconf SET\nspark.RUN", erases),
        ("a.py", "spark.conf SET\nspark.newSession().RUN", erases),
        ("a.py", "spark.newSession().conf SET\nspark.newSession().RUN", erases),
        ("a.py", "spark.conf SET\nother.RUN", erases),
        ("a.py", "spark.conf SET\nspark = spark.newSession()\nspark.RUN", erases),
        ("a.py", "spark.conf SET\nspark = restart()\nspark.RUN", erases),
        ("a.py", "spark = BUILD\nother.RUN", erases),
        ("a.py", "spark = BUILD\nspark = spark.newSession()\nspark.RUN", erases),
        ("a.py", "df = spark.newSession().table('x.y')\nspark.conf SET\nFRAME", erases),
        ("a.py", "df = other.sql(query)\nspark.conf SET\nFRAME", erases),
        ("a.py", "df = other.read.parquet(path)\nspark.conf SET\nFRAME", erases),
        ("a.py", "spark.sparkContext.getConf()SET\nFRAME", erases),
        ("A.scala", "spark.sparkContext.getConf SET\nspark.RUN", erases),
        ("A.scala", "spark.conf SET\nval own = spark.cloneSession()\nown.RUN", erases),
        ("A.java", "spark.sparkContext().conf()SET;\nspark.RUN;", erases),
        ("A.java", "spark.conf()SET;\nspark.newSession().RUN;", erases),
        ("a.py", "spark = builder.getOrCreate()\nb = builder.config(\"MODE\", \"dynamic\")\nspark.RUN", erases),
        ("a.py", "def unused():\n    return BUILD\nspark = builder.getOrCreate()\nspark.RUN", erases),
        ("a.py", "self.spark.conf SET\nself.spark.RUN", ""),
        ("a.py", "own = spark.newSession()\nown.conf SET\nlog()\nown.RUN", ""),
        ("a.py", "spark = BUILD\nspark.RUN", ""),
        ("a.py", "def make():\n    session = BUILD\n    return session\nspark = make()\nspark.RUN", ""),
        ("a.py", "conf = SparkConf()SET\nspark = builder.config(conf=conf).getOrCreate()\nspark.RUN", ""),
        ("a.py", "conf = SparkConf()\nconf SET\nspark = builder.config(conf=conf).getOrCreate()\nspark.RUN", ""),
        ("a.py", "df = spark.table('x.y')\nspark.conf SET\nFRAME", ""),
        ("A.scala", "val spark: SparkSession = BUILD\nspark.RUN", ""),
        ("A.java", "SparkSession spark = BUILD;\nspark.RUN;", ""),
        ("A.java", "spark.conf()SET;\nspark.RUN;", ""),
    ];
    for (name, text, reason) in cases {
        let text = text
            .replace(" SET", "SET")
            .replace("SET", ".set(\"MODE\", \"dynamic\")")
            .replace("BUILD", "SparkSession.builder().config(\"MODE\", \"dynamic\").getOrCreate()")
            .replace("RUN", "sql(\"WRITE_ALL\")")
            .replace("FRAME", "df.write.insertInto('NEW', overwrite=True)");
        judged(&options(), &[(name, &text, reason)]);
    }
}
