//! The statements and verdicts of a verification. `tests/suite/metastore/consumers/verifying.rs` has real Spark.

use std::cell::RefCell;
use std::rc::Rc;

use anyhow::{Result, bail};
use skein_consumers::verify::{Coverage, EngineSession, Reply, RuleEffect, Verifier};
use skein_consumers::{Options, Scan};
use skein_ledger::consumers::ProofLevel;

use crate::checks::masked;
use crate::{ON_SPARK, files, options};

const INSERT: &str = "INSERT INTO music.towns SELECT 1, 2";

#[derive(Clone, Copy, PartialEq)]
enum Fault {
    None,
    /// The session ends at the first write of the job.
    Timeout,
    /// A new table gets the folder of the source.
    SharedFolder,
    RefusedDrop,
}

/// An engine on which the new tables have other values than the old ones, and `LIMIT 1` changes a result again.
struct Scripted {
    log: Rc<RefCell<Vec<String>>>,
    fault: Fault,
    has_ended: bool,
}

impl EngineSession for Scripted {
    fn run(&mut self, sql: &str, _: bool) -> Result<Reply> {
        self.has_ended |= self.fault == Fault::Timeout && sql.contains("SELECT 1, 2");
        if self.has_ended {
            bail!("the session has ended");
        }
        self.log.borrow_mut().push(sql.to_owned());
        let row = |values: &[&str]| Reply::Done(vec![values.iter().map(|value| Some((*value).to_owned())).collect()]);
        Ok(match sql {
            _ if sql.starts_with("DESCRIBE TABLE") && self.fault == Fault::SharedFolder => row(&["Location", "/towns"]),
            _ if sql.starts_with("DESCRIBE TABLE") => row(&["Location", sql]),
            _ if sql.starts_with("DESCRIBE") => row(&["id", "string"]),
            _ if sql.contains("skein_old") && sql.starts_with("DROP") && self.fault == Fault::RefusedDrop => {
                Reply::Refused("no right to drop".to_owned())
            }
            _ if sql.contains("LIMIT 1)") => row(&["1", "1", "1"]),
            _ if sql.contains("music_v2.") => row(&["2", "7", "2"]),
            _ => row(&["2", "2", "2"]),
        })
    }
}

/// The old scan after the verification of Skein's edits and then `edit`, and the statements that ran.
fn verified(options: &Options, code: &[(&str, &str)], fault: Fault, edit: &str) -> (Result<Scan>, Vec<String>) {
    let log = Rc::new(RefCell::new(Vec::new()));
    let connect = || Ok(Box::new(Scripted { log: log.clone(), fault, has_ended: false }) as Box<dyn EngineSession>);
    let verifier =
        Verifier { options, connect: &connect, scratch: Some("tmp"), conceals_values: false, progress: &|_| {} };
    let before = files(&[code, &[ON_SPARK]].concat());
    let mut old = Scan::of(&before, options);
    let mut after = old.rewritten(&before);
    after.read[0] = skein_consumers::File::new(code[0].0, [&after.read[0].bytes, edit.as_bytes()].concat());
    let outcome = verifier.verify(&mut old, &mut Scan::of(&after, options));
    (outcome.map(|()| old), log.take())
}

fn drops(log: &[String]) -> Vec<&String> {
    log.iter().filter(|sql| sql.starts_with("DROP")).collect()
}

#[test]
fn a_rule_is_the_cause_only_if_the_code_reads_its_column_and_the_edit_adds_no_difference() {
    let hashed = masked(Some("sha2(`id`, 256)"));
    let mut filtered = options();
    filtered.mapping.tables[1].kept_rows = Some("SELECT * FROM skein_source WHERE `id` > 0".to_owned());
    let mask = || Some(RuleEffect::Changes("id".to_owned()));
    for (options, query, edit, cause) in [
        (&hashed, "SELECT id FROM music.towns", "", mask()),
        (&hashed, "SELECT * FROM music.towns", "", mask()),
        (&masked(None), "SELECT id FROM music.towns", "", mask()),
        (&filtered, "SELECT count(*) FROM music.towns", "", Some(RuleEffect::LeavesOutRows)),
        (&hashed, "SELECT count(*) FROM music.towns", "", None),
        (&hashed, "SELECT id FROM music.towns", " LIMIT 1", None),
    ] {
        let (scan, log) = verified(options, &[("a.sql", query)], Fault::None, edit);
        let found = &scan.unwrap().uses[0];
        assert_eq!(found.consumer.level, Some(ProofLevel::Differs), "{query}");
        assert_eq!(found.causes.first().map(|rule| rule.effect.clone()), cause, "{query}{edit}");
        assert_eq!(log[0], format!("DESCRIBE QUERY {query}"), "the old code runs as it is");
    }
}

#[test]
fn edits_that_cannot_run_are_counted() {
    let code = [
        ("a.sql", INSERT),
        ("b.sql", "SELECT id FROM music.towns WHERE dt = '${day}'; MSCK REPAIR TABLE music.plays"),
        ("c.py", "df.write.insertInto('music.towns')"),
    ];
    let scan = verified(&options(), &code, Fault::None, "").0.unwrap();
    assert_eq!(scan.coverage, Some(Coverage { edits: 3, not_run: 2 }));
    assert!(scan.description("p").contains("could not run 2 of the 3 edits"));
}

#[test]
fn both_scratch_tables_are_purged_whatever_fails() {
    for (fault, error) in [(Fault::None, ""), (Fault::Timeout, "has ended"), (Fault::RefusedDrop, "may be left")] {
        let (scan, log) = verified(&options(), &[("a.sql", INSERT)], fault, "");
        assert_eq!(scan.is_ok(), error.is_empty());
        assert!(scan.err().is_none_or(|found| found.to_string().contains(error)), "{error}");
        let [old, new] = drops(&log)[..] else { panic!("{log:?}") };
        assert!(old.starts_with("DROP TABLE IF EXISTS tmp.skein_old_"), "{old}");
        assert!(new.starts_with("DROP TABLE IF EXISTS lake.tmp.skein_new_"), "{new}");
        assert!([old, new].iter().all(|sql| sql.ends_with(" PURGE")));
    }
}

#[test]
fn a_scratch_table_in_another_tables_folder_is_neither_written_nor_dropped() {
    let (scan, log) = verified(&options(), &[("a.sql", INSERT)], Fault::SharedFolder, "");
    assert!(scan.unwrap_err().to_string().contains("no folder of its own"));
    assert!(log.last().unwrap().starts_with("DESCRIBE TABLE"), "{log:?}");
}

/// The statements that run for a script with the rights of a team that may read `shop.*`.
fn run_for_team(script: &str) -> String {
    let options = Options { readable: Some(vec!["shop.*".parse().expect("it is a pattern")]), ..options() };
    let (scan, log) = verified(&options, &[("a.sql", script)], Fault::None, "");
    scan.expect("the engine answers");
    log.join("\n")
}

#[test]
fn a_node_runs_statements_on_the_tables_of_the_policy_and_of_its_team() {
    for script in [
        "SELECT t.id FROM music.towns t JOIN shop.marker USING (id)",
        "USE shop; SELECT t.id FROM music.towns t, marker",
        "WITH a AS (SELECT 1 x), marker AS (SELECT x FROM a) SELECT t.id FROM music.towns t, marker",
        "CREATE TEMPORARY VIEW v AS SELECT 1 x; SELECT t.id AS marker FROM music.towns t, v",
        "SET spark.sql.session.timeZone=marker; SELECT id FROM music.towns",
        "INSERT INTO music.towns SELECT id, dt FROM shop.marker",
    ] {
        assert!(run_for_team(script).contains("marker"), "{script}");
    }
}

#[test]
fn a_node_runs_nothing_that_reads_other_tables_or_writes_outside_of_scratch_tables() {
    for script in [
        "SELECT t.id FROM music.towns t JOIN hr.marker USING (id)",
        "SELECT id FROM music.towns WHERE id IN (SELECT x FROM hr.marker)",
        "SELECT t.id FROM music.towns t, other.shop.marker",
        "SELECT t.id FROM music.towns t, parquet.`/hr/marker`",
        "SELECT t.id FROM music.towns t, IDENTIFIER('hr.marker')",
        "SELECT t.id FROM music.towns t, marker",
        "USE hr; SELECT t.id FROM music.towns t, marker",
        "USE music; WITH marker AS (SELECT x FROM marker) SELECT t.id FROM music.towns t, marker",
        "USE music; CREATE TEMPORARY VIEW marker AS SELECT x FROM hr.pay; SELECT t.id FROM music.towns t, marker",
        "INSERT INTO music.towns SELECT id, dt FROM hr.marker",
        "INSERT INTO shop.marker SELECT id FROM music.towns",
        "INSERT OVERWRITE DIRECTORY '/marker' SELECT id FROM music.towns",
        "SELECT id, reflect('marker', 'run') FROM music.towns",
        "SELECT id /* /* */ AS marker FROM music.towns",
        "SET spark.sql.defaultCatalog=marker; SELECT id FROM music.towns",
    ] {
        assert!(!run_for_team(script).contains("marker"), "{script}");
    }
}
