//! An edited writer of a table that keeps its name must not be able to write the Hive table.

use skein_consumers::Options;
use skein_ledger::consumers::ConsumerState::{Fine, NeedsPerson};

use crate::checks::{judged, marks_of, masked, scan};
use crate::{ON_SPARK, kept_names, rewrite_with, states};

const NEEDS_CATALOG: &str = "name the table lake.music.towns";
const HAND_EDITED: &str = "INSERT INTO music.towns /* iceberg */ SELECT sha2(id, 256) AS id, dt FROM x.y";

fn kept_and_masked() -> Options {
    let mut options = masked(Some("CAST(sha2(`id`, 256) AS string)"));
    options.mapping.keeps_names = true;
    options
}

#[test]
fn an_edited_writer_names_the_catalog_however_its_name_is_spelt() {
    for (name, old, new) in [
        ("a.sql", "INSERT INTO music.towns SELECT 1, 2", "INSERT INTO lake.music.towns SELECT"),
        ("a.sql", "INSERT INTO `music`.`towns` SELECT 1, 2", "INSERT INTO lake.`music`.`towns` SELECT"),
        ("a.sql", "USE music; INSERT INTO towns SELECT 1, 2", "INSERT INTO lake.music.towns SELECT"),
        ("a.sql", "INSERT INTO spark_catalog.music.towns SELECT 1, 2", "INSERT INTO lake.music.towns SELECT"),
        ("a.sql", "SET hivevar:db=music; INSERT INTO ${db}.towns SELECT 1, 2", "INSERT INTO lake.${db}.towns SELECT"),
        ("a.sql", "SET hivevar:db=music; USE ${db}; INSERT INTO towns SELECT 1, 2", "INTO lake.${db}.towns SELECT"),
        ("a.sql", "ALTER TABLE music.towns DROP PARTITION (dt='a')", "DELETE FROM lake.music.towns WHERE"),
        ("a.py", "T = 'music.towns'\nspark.sql(f'INSERT INTO {T} SELECT 1, 2')", "INSERT INTO lake.{T} SELECT"),
        ("a.py", "T = 'music.towns'\nspark.sql('INSERT INTO ' + T + ' SELECT 1, 2')", "'INSERT INTO lake.' + T"),
        ("a.py", "df.write.insertInto('music.towns')", ".writeTo('music.towns').append()"),
    ] {
        let (_, rewritten) = rewrite_with(&kept_and_masked(), &[(name, old), ON_SPARK]);
        assert!(rewritten[0].contains(new), "{}", rewritten[0]);
        judged(&kept_and_masked(), &[(name, &rewritten[0], "")]);
    }
}

#[test]
fn a_writer_that_needs_no_edit_keeps_its_bare_name() {
    assert_eq!(states(&scan(&kept_names(), "a.sql", "INSERT INTO music.towns SELECT 1, 2")), [(Fine, "")]);
    judged(&kept_names(), &[("a.sql", "INSERT INTO music.towns /* iceberg */ SELECT 1, 2", "")]);
}

#[test]
fn a_persons_mask_under_the_bare_name_has_not_moved_and_is_not_masked_again() {
    let options = kept_and_masked();
    for code in [HAND_EDITED, &HAND_EDITED.replace(" /* iceberg */", "")] {
        let (scan, rewritten) = rewrite_with(&options, &[("a.sql", code), ON_SPARK]);
        assert_eq!(states(&scan)[0].0, NeedsPerson);
        assert!(states(&scan)[0].1.contains(NEEDS_CATALOG), "{scan:?}");
        assert_eq!(marks_of(&scan), [""; 0], "no review replaces the catalog");
        assert!(rewritten[0].ends_with(code), "{}", rewritten[0]);
    }
    judged(&options, &[("a.sql", &HAND_EDITED.replace("music.towns /* iceberg */", "lake.music.towns"), "")]);
}

#[test]
fn code_that_can_name_no_such_catalog_is_left_to_a_review() {
    let mut one_catalog = kept_and_masked();
    one_catalog.mapping.catalog = "spark_catalog".to_owned();
    for (options, name, code) in [
        (kept_and_masked(), "a.hql", HAND_EDITED),
        (kept_and_masked(), "a.py", "write_day(df, 'music.towns')"),
        (one_catalog, "a.sql", HAND_EDITED),
    ] {
        let marks = marks_of(&scan(&options, name, code));
        assert!(marks.iter().any(|mark| mark.starts_with("skein:checked early-write-")), "{code}: {marks:?}");
    }
}
