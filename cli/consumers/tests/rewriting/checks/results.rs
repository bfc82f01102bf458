//! A recorded difference follows its statement, and only its own review accepts it.

use skein_ledger::consumers::{StatementResult, StatementResults, UseStanding};

use crate::checks::{marks_of, masked, scan};
use crate::{ON_SPARK, OVERWRITE, files, options};

#[test]
fn a_result_holds_for_the_same_tokens_after_the_same_statements() {
    let digest = |text: &str| scan(&options(), "a.sql", text).uses[0].consumer.statement.unwrap();
    let job = "CREATE TEMPORARY VIEW v AS SELECT * FROM x.a; SET MODE=dynamic;
               INSERT OVERWRITE NEW SELECT id, 'a b' FROM v WHERE dt = ${day}";
    for (from, to, is_same) in [
        ("SELECT", "select", true),
        ("SELECT", "SELECT -- why\n/* not */", true),
        ("'a b'", "'A b'", false),
        ("'a b'", "'ab'", false),
        ("${day}", "${end}", false),
        ("x.a", "x.b", false),
    ] {
        assert_eq!(digest(job) == digest(&job.replace(from, to)), is_same, "{to}");
    }
    let after_deletion = |day: &str| {
        let job = format!("DELETE FROM NEW WHERE dt = '{day}'; INSERT INTO NEW SELECT 1, 2");
        scan(&options(), "a.sql", &job).uses[1].consumer.statement
    };
    assert_ne!(after_deletion("a"), after_deletion("b"));
}

#[test]
fn the_result_of_an_edit_holds_once_the_edit_is_saved_and_has_comments() {
    let old = files(&[("a.sql", OVERWRITE), ON_SPARK]);
    let new = skein_consumers::Scan::of(&old, &options()).rewritten(&old);
    let verified = skein_consumers::Scan::of(&new, &options()).uses[0].consumer.statement.unwrap();
    let saved = format!("SELECT 1;\n-- skein:checked x\n{}", String::from_utf8_lossy(&new.read[0].bytes));
    assert_eq!(scan(&options(), "b.sql", &saved).uses[0].consumer.statement, Some(verified));
}

#[test]
fn a_difference_by_a_rule_needs_its_own_review() {
    let mut options = masked(Some("sha2(`id`, 256)"));
    options.mapping.tables[1].window = Some("`dt` >= '2025'".to_owned());
    options.mapping.tables[1].kept_rows = Some("SELECT * FROM skein_source WHERE `dt` > ''".to_owned());
    for job in ["SELECT id FROM NEW", "INSERT INTO NEW SELECT sha2(id, 256) AS id, dt FROM x.y"] {
        let first = scan(&options, "a.sql", job);
        let reviewed = format!("-- {}\n{job}", marks_of(&first)[0]);
        assert!(scan(&options, "a.sql", &reviewed).is_clean(), "{job}");

        let used = &first.uses[0].consumer;
        let by_session = [(used.session.unwrap(), StatementResult::ChangedByRule)].into();
        let results = StatementResults::from([(used.statement.unwrap(), by_session)]);
        let differing = scan(&options, "a.sql", &reviewed).with_differences(&results);
        assert_eq!(differing.uses[0].consumer.standing(), UseStanding::Differs, "{job}");
        let [mark] = &marks_of(&differing)[..] else { panic!("{differing:?}") };
        assert!(mark.starts_with("skein:checked changed-result-"), "{mark}");
        assert!(scan(&options, "a.sql", &format!("-- {mark}\n{reviewed}")).with_differences(&results).is_clean());
    }
}

#[test]
fn a_statement_keeps_its_digest_in_another_overwrite_mode() {
    let used = |text: &str| scan(&options(), "a.sql", text).uses[0].consumer.clone();
    let write = "INSERT OVERWRITE NEW SELECT id, dt FROM x.a";
    let (plain, dynamic) = (used(write), used(&format!("SET MODE=dynamic; {write}")));
    assert_eq!(plain.statement.unwrap(), dynamic.statement.unwrap());
    assert_ne!(plain.session, dynamic.session);
}
