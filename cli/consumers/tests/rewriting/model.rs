//! A model's edit passes the same checks as any other, and stays open until an engine has verified it.

use std::cell::RefCell;
use std::process::Command;

use skein_consumers::verify::{EngineSession, Reply, Verifier};
use skein_consumers::{Files, Options, Scan};
use skein_ledger::consumers::ConsumerState::{Moved, NeedsPerson};
use skein_ledger::consumers::ProofLevel;
use skein_protocol::consumers::{RewriteQuestion, RewriteReply};

use crate::checks::unpartitioned;
use crate::{OVERWRITE, STATED, files, kept_names, options, states};

const QUERY: &str = "SELECT id FROM music.people WHERE ssn IS NOT NULL";
const RIGHT: &str = "SELECT id FROM lake.music_v2.people";

/// The rewritten files, and the reasons of each question. The last reply is repeated.
fn consulted(
    options: &Options,
    old: &Files,
    replies: &[&str],
    verifier: Option<&Verifier<'_>>,
) -> (Files, Vec<String>) {
    let asked = RefCell::new(Vec::new());
    let ask = |question: &RewriteQuestion| {
        let sql = replies[asked.borrow().len().min(replies.len() - 1)].to_owned();
        asked.borrow_mut().push(question.reasons.join("\n"));
        Ok(RewriteReply { sql, cannot: String::new() })
    };
    let scan = Scan::with_model(old, options, &ask, verifier).expect("the script does not fail");
    (scan.rewritten(old), asked.into_inner())
}

fn text(files: &Files) -> String {
    String::from_utf8_lossy(&files.read[0].bytes).into_owned()
}

/// An engine on which a query with `LIMIT` gives fewer rows, and one with `boom` fails on a value.
struct Scripted;

impl EngineSession for Scripted {
    fn run(&mut self, sql: &str, _: bool) -> anyhow::Result<Reply> {
        let row = |values: &[&str]| Reply::Done(vec![values.iter().map(|value| Some((*value).to_owned())).collect()]);
        Ok(match sql {
            _ if sql.contains("music.people /*") => Reply::Refused("the old table lacks that".to_owned()),
            _ if sql.starts_with("DESCRIBE") => row(&["id", "string"]),
            _ if sql.contains("boom") => {
                Reply::Refused("[ADA.ORG] [CAST_INVALID_INPUT] The value '078-05-1120' cannot be cast".to_owned())
            }
            _ if sql.contains("LIMIT") => row(&["1", "1", "1"]),
            _ => row(&["2", "2", "2"]),
        })
    }
}

pub(crate) fn verifier(options: &Options) -> Verifier<'_> {
    Verifier { options, connect: &|| Ok(Box::new(Scripted)), scratch: None, conceals_values: false, progress: &|_| {} }
}

#[test]
fn a_reply_that_would_erase_the_table_goes_back_three_times_and_is_never_written() {
    let reply = "INSERT OVERWRITE TABLE lake.music_v2.cities SELECT 1, 2";
    let (new, asked) = consulted(&unpartitioned(), &files(&[("a.sql", OVERWRITE)]), &[reply], None);
    assert_eq!(asked.len(), 3);
    assert!(asked[1].contains("because: the new table has no partitions"), "{asked:?}");
    assert!(text(&new).ends_with(OVERWRITE));
}

#[test]
fn the_model_is_told_that_hive_runs_a_statement_and_sparks_catalog_is_refused_there() {
    let old = files(&[("a.sql", QUERY), (STATED, "*: hive")]);
    let (new, asked) = consulted(&options(), &old, &[RIGHT, "SELECT id FROM music_v2.people"], None);
    assert!(asked[0].starts_with("Hive 4 runs"), "{asked:?}");
    assert!(text(&new).ends_with("\nSELECT id FROM music_v2.people"), "{}", text(&new));
}

#[test]
fn an_edit_that_no_engine_ran_is_open_in_the_next_scan_until_it_is_verified() {
    let options = options();
    let old = files(&[("a.sql", QUERY)]);
    let (new, _) = consulted(&options, &old, &[RIGHT], None);
    let mut next = Scan::of(&new, &options);
    assert_eq!(states(&next)[0].0, NeedsPerson);
    assert!(next.recorded(None).consumers[0].by_model);

    let mut same = next.clone();
    verifier(&options).verify(&mut next.clone(), &mut same).unwrap();
    assert_eq!(states(&same)[0].0, NeedsPerson, "a comparison with itself proves nothing");

    verifier(&options).verify(&mut Scan::of(&old, &options), &mut next).unwrap();
    let marked = format!("-- {}\n{}", next.uses[0].mark.as_ref().unwrap(), text(&new));
    assert!(Scan::of(&files(&[("a.sql", &marked)]), &options).is_clean(), "{marked}");
}

#[test]
fn concealed_evidence_has_no_count_for_a_description_to_show() {
    let options = options();
    let old = files(&[("a.sql", "SELECT id FROM music.towns"), (STATED, "*: spark")]);
    for (conceals_values, evidence) in [(false, "both give 2 rows"), (true, "both give the same rows")] {
        let mut scan = Scan::of(&old, &options);
        let mut new = Scan::of(&scan.rewritten(&old), &options);
        Verifier { conceals_values, ..verifier(&options) }.verify(&mut scan, &mut new).unwrap();
        assert!(scan.description("p").contains(evidence), "{}", scan.description("p"));
    }
}

#[test]
fn the_engines_objections_go_back_without_values_and_a_verified_edit_counts_as_moved() {
    for (options, right) in [(options(), RIGHT), (kept_names(), "SELECT id FROM music.people")] {
        let replies = [&format!("{right} LIMIT 1"), &format!("{right} WHERE boom(id)"), right];
        let (new, asked) = consulted(&options, &files(&[("a.sql", QUERY)]), &replies, Some(&verifier(&options)));
        assert!(asked[1].contains("the old code gives more rows than the new code"), "{asked:?}");
        assert!(asked[2].contains("[CAST_INVALID_INPUT]"), "{asked:?}");
        assert!(!asked[2].contains("078"), "{asked:?}");
        assert!(!asked[2].contains("ADA"), "{asked:?}");
        let next = Scan::of(&new, &options);
        assert_eq!((next.uses[0].consumer.state, next.uses[0].consumer.level), (Moved, Some(ProofLevel::SameResult)));
    }
}

#[test]
fn changed_code_that_has_no_counterpart_is_shown_as_not_compared() {
    let levels = |scan: &Scan| Vec::from_iter(scan.uses.iter().map(|one| one.consumer.level));
    let insert = "INSERT INTO music.towns SELECT 1, 2";
    let frame = "spark.table('music.towns')";
    let parses = Some(ProofLevel::Parses);
    for (options, name, [old, new], old_levels, new_levels) in [
        (options(), "a.sql", ["", "INSERT INTO lake.music_v2.cities SELECT 1, 2"], &[][..], &[parses][..]),
        (options(), "a.py", ["", "df.writeTo('lake.music_v2.cities').append()"], &[], &[parses]),
        (kept_names(), "a.sql", [insert, "INSERT INTO music.towns SELECT 3, 4; SELECT 1"], &[parses], &[parses]),
        (kept_names(), "a.sql", [insert, ""], &[parses], &[]),
        (kept_names(), "a.py", [frame, frame], &[None], &[None]),
    ] {
        let [mut before, mut after] = [old, new].map(|text| Scan::of(&files(&[(name, text)]), &options));
        verifier(&options).verify(&mut before, &mut after).unwrap();
        assert_eq!(levels(&before), old_levels, "{old}");
        assert_eq!(levels(&after), new_levels, "{new}");
    }
}

#[test]
fn a_writer_that_was_deleted_or_renamed_since_the_revision_is_shown_as_not_compared() {
    let old = "INSERT INTO music.towns SELECT 1, 2";
    let moved = "INSERT INTO lake.music_v2.cities SELECT 1, 2";
    for (options, writer, change) in [
        (options(), old, "rm -r jobs/etl"),
        (options(), old, "git mv jobs/etl/a.sql jobs/b.sql"),
        (options(), old, "git mv jobs/etl/a.sql a.sql"),
        (options(), old, "ln -sf ../../other.sql jobs/etl/a.sql"),
        (options(), "MSCK REPAIR TABLE music.towns", "rm -r jobs/etl"),
        (options(), moved, "rm -r jobs/etl"),
        (options(), moved, "echo 'SELECT 1 FROM lake.music_v2.cities' >jobs/etl/a.sql"),
        (kept_names(), old, "rm -r jobs/etl"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let script = format!(
            "git init -q && mkdir -p jobs/etl jobs/node_modules && echo '*: spark' >{STATED} \
             && echo '{writer}' | tee jobs/etl/a.sql jobs/node_modules/a.sql jobs/a.md other.sql outside.sql \
             && git add . && git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false commit -qm old \
             && rm -r outside.sql jobs/node_modules jobs/a.md && {change}"
        );
        let ended = Command::new("sh").args(["-c", &script]).current_dir(&folder).output().unwrap();
        assert!(ended.status.success(), "{ended:?}");
        let now = Files::read(folder.path(), &["jobs".into()]).unwrap();
        let mut before = Scan::of(&now.at_revision("HEAD").unwrap(), &options);
        verifier(&options).verify(&mut before, &mut Scan::of(&now, &options)).unwrap();
        let [gone] = &before.uses[..] else { panic!("{change}: {before:?}") };
        assert_eq!(gone.consumer.file, "jobs/etl/a.sql");
        assert_eq!(gone.consumer.level, Some(ProofLevel::Parses), "{writer}, {change}");
        assert!(gone.evidence.as_ref().unwrap().contains("deleted or renamed"), "{gone:?}");
    }
}

#[test]
fn the_same_result_settles_an_unchanged_reader_of_a_window() {
    let mut options = kept_names();
    options.mapping.tables[1].window = Some("`dt` >= '2025'".to_owned());
    let query = "SELECT id FROM music.towns";
    let scan = |text: &str| Scan::of(&files(&[("a.sql", text)]), &options);
    let mut new = scan(query);
    assert_eq!(states(&new)[0].0, NeedsPerson);

    verifier(&options).verify(&mut scan(query), &mut new).unwrap();
    assert_eq!(states(&new)[0].0, Moved, "{new:?}");
    let mark = new.uses[0].mark.as_ref().unwrap();
    assert!(mark.starts_with("skein:verified missing-rows-"), "{mark}");
    let later = scan(&format!("-- {mark}\n{query}"));
    assert!(later.is_clean(), "{later:?}");
    assert!(!later.uses[0].consumer.accepts_rule, "only a person accepts a difference");
}
