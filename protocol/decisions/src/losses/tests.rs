use skein_model::evidence::{ColumnEvidence, ColumnReading};
use skein_model::omission::OmissionKind;
use skein_model::sums::RowSum;
use skein_planner::samples::ready as sample;

use super::*;

/// A run that has read `rows` rows, with these changes in column `i`.
fn evidence(rows: u64, reading: ColumnReading) -> TableEvidence {
    let column = ColumnEvidence {
        column: "i".to_owned(),
        nulls_expected: reading.nulled,
        reading: ColumnReading { fitting: rows - reading.nulled, ..reading },
        ..ColumnEvidence::default()
    };
    let rows = RowSum { rows, ..RowSum::default() };
    TableEvidence { source: rows, expected: rows, columns: vec![column], ..TableEvidence::default() }
}

fn nulled(count: u64, rows: u64) -> TableEvidence {
    evidence(rows, ColumnReading { nulled: count, ..ColumnReading::default() })
}

fn judged(plan: &Plan, evidence: &TableEvidence, answers: &[&str], earlier: &AcceptedLosses) -> LossVerdict {
    let answers: Vec<LossAnswer> = answers.iter().map(|answer| answer.parse().unwrap()).collect();
    decide(plan, evidence, &[], &answers, earlier)
}

fn asked(verdict: &LossVerdict) -> Vec<(String, u64)> {
    let LossVerdict::Ask(problem) = verdict else { panic!("nothing is asked: {verdict:?}") };
    LossQuestion::of(problem).iter().map(|question| (question.answer.to_string(), question.count)).collect()
}

fn published(verdict: LossVerdict) -> AcceptedLosses {
    let LossVerdict::Publish(accepted) = verdict else { panic!("it is not published: {verdict:?}") };
    accepted
}

const NOTHING: AcceptedLosses = AcceptedLosses::new();

#[test]
fn each_kind_is_asked_about_until_it_is_accepted() {
    let mut plan = sample("");
    plan.omissions.add(Omission::file(OmissionKind::LeftoverFiles, "part-0.csv.gz"));
    let found = evidence(10, ColumnReading { nulled: 2, shortened: 3, replaced: 4, ..ColumnReading::default() });
    let all = [("nulledValues", 2), ("shortenedValues", 3), ("invalidBytes", 4), ("leftoverFiles", 1)];
    for answered in 0..all.len() {
        let answers: Vec<&str> = all[..answered].iter().map(|(kind, _)| *kind).collect();
        let open: Vec<_> = all[answered..].iter().map(|(kind, count)| ((*kind).to_owned(), *count)).collect();
        assert_eq!(asked(&judged(&plan, &found, &answers, &NOTHING)), open);
    }
    assert_eq!(published(judged(&plan, &found, &all.map(|(kind, _)| kind), &NOTHING)).len(), all.len());
}

#[test]
fn a_question_has_the_count_the_cure_and_the_answer_but_no_value() {
    let reading = ColumnReading { nulled: 2, example: Some("secret".to_owned()), ..ColumnReading::default() };
    let LossVerdict::Ask(problem) = judged(&sample(""), &evidence(10, reading), &[], &NOTHING) else { panic!() };
    assert!(problem.why.contains(r#"Column "i" has 2 values that are read as null"#), "{problem}");
    assert!(problem.next.contains("wider type"), "{problem}");
    assert!(problem.next.contains("add nulledValues to `spec.accept`"), "{problem}");
    assert!(!problem.to_string().contains("secret"), "{problem}");
}

#[test]
fn omissions_that_lose_no_data_ask_nothing() {
    let mut plan = sample("");
    plan.omissions.extend([
        Omission::file(OmissionKind::HiddenFiles, "_backup/"),
        Omission::logical_type("i", "duration"),
        Omission::missing_column("old", "the table's current schema does not have it"),
    ]);
    let mut found = evidence(10, ColumnReading { rebased: 5, ..ColumnReading::default() });
    found.skipped.add(Omission::skipped_text(None, "header lines", 1));
    assert_eq!(published(judged(&plan, &found, &[], &NOTHING)), NOTHING);
}

#[test]
fn undelivered_records_stop_a_first_copy_and_no_round() {
    let mut plan = sample("");
    plan.omissions.add(Omission::file(OmissionKind::UnreadFiles, "processing-failed/").losing(LossKind::LeftoverFiles));
    assert_eq!(asked(&judged(&plan, &nulled(0, 10), &[], &NOTHING)), [("leftoverFiles".to_owned(), 1)]);
    plan.follow.get_or_insert_default().round = Some(Box::default());
    assert_eq!(published(judged(&plan, &nulled(0, 10), &[], &NOTHING)), NOTHING);
}

#[test]
fn a_later_round_asks_only_about_a_clearly_larger_share() {
    let plan = sample("");
    let first = published(judged(&plan, &nulled(10, 1_000), &["nulledValues"], &NOTHING));
    for answers in [&["nulledValues"][..], &[]] {
        // The recorded share stays, so that a loss cannot grow a little in each round.
        assert_eq!(published(judged(&plan, &nulled(5, 200), answers, &first)), first);
        assert_eq!(published(judged(&plan, &nulled(1, 2), answers, &first)), first);
        assert_eq!(asked(&judged(&plan, &nulled(60, 200), answers, &first)), [("nulledValues=60%".to_owned(), 60)]);
    }
    let second = published(judged(&plan, &nulled(60, 200), &["nulledValues=60%"], &first));
    assert_eq!(published(judged(&plan, &nulled(120, 200), &[], &second)), second);
    assert_eq!(asked(&judged(&plan, &nulled(121, 200), &[], &second)), [("nulledValues=100%".to_owned(), 121)]);
}

#[test]
fn a_stated_share_also_limits_a_first_copy() {
    let verdict = judged(&sample(""), &nulled(6, 100), &["nulledValues=5%"], &NOTHING);
    assert_eq!(asked(&verdict), [("nulledValues=12%".to_owned(), 6)]);
}

#[test]
fn a_column_that_loses_all_values_needs_its_own_consent() {
    let emptied = nulled(10, 10);
    for answers in [&[][..], &["nulledValues"]] {
        let verdict = judged(&sample(""), &emptied, answers, &NOTHING);
        assert!(matches!(&verdict, LossVerdict::Refuse(problem) if problem.code == Code::ToleranceExceeded));
    }
    published(judged(&sample(""), &emptied, &["nulledValues=100%"], &NOTHING));
    published(judged(&sample("  validate: { tolerances: { onlyNulls: [music.plays.i] } }\n"), &emptied, &[], &NOTHING));
}

#[test]
fn the_tolerance_for_invalid_bytes_is_consent_up_to_its_share() {
    let plan = sample("  validate: { tolerances: { invalidUtf8Percent: 20 } }\n");
    let replaced = |replaced| evidence(10, ColumnReading { replaced, ..ColumnReading::default() });
    published(judged(&plan, &replaced(2), &[], &NOTHING));
    assert!(matches!(judged(&plan, &replaced(3), &["invalidBytes"], &NOTHING), LossVerdict::Refuse(_)));
}

#[test]
fn a_full_list_of_omissions_hides_no_loss() {
    let mut plan = sample("");
    plan.omissions.extend((0..300).map(|number| Omission::logical_type(&format!("c{number}"), "duration")));
    plan.omissions.add(Omission::missing_column("extra", "no column has it").losing(LossKind::MissingColumns));
    assert_eq!(asked(&judged(&plan, &nulled(0, 10), &[], &NOTHING)), [("missingColumns".to_owned(), 1)]);
}

#[test]
fn the_losses_of_release_0_6_have_their_kinds() {
    let stored = r#"[
        {"kind": "changedValues", "column": "i", "detail": "read as null", "count": 2},
        {"kind": "changedValues", "column": "d", "detail": "converted from the Julian calendar", "count": 9},
        {"kind": "skippedText", "detail": "header lines", "count": 1},
        {"kind": "skippedText", "detail": "records or text after the first JSON object of a line", "count": 3},
        {"kind": "missingColumn", "column": "x", "detail": "Hive does not show it, and it is NOT migrated", "count": 7},
        {"kind": "overriddenValues", "column": "dt", "count": 4}
    ]"#;
    let omissions: Vec<Omission> = serde_json::from_str(stored).unwrap();
    let accepted = AcceptedLosses::from([(LossKind::SkippedText, LossConsent::Percent(5))]);
    let found: Vec<_> = of_table(&omissions, &sample("").checks, &accepted)
        .map(|(loss, is_accepted)| (loss.answer.kind, loss.count, is_accepted))
        .collect();
    let expected = [
        (LossKind::NulledValues, 2, false),
        (LossKind::SkippedText, 3, true),
        (LossKind::MissingColumns, 1, false),
        (LossKind::OverriddenValues, 4, false),
    ];
    assert_eq!(found, expected);
}

#[test]
fn a_hash_is_asked_about_unless_the_table_has_published_it() {
    let plan = |masks: &str| sample(&format!("  schema: {{ mask: [{masks}] }}\n"));
    let one = plan("{ column: c, with: hash }, { column: i, with: redact }");
    let two = plan("{ column: c, with: hash }, { column: i, with: hash }");
    assert_eq!(new_hashes(&one, &[]), ["c"]);
    assert_eq!(new_hashes(&one, &sample("").target.columns), ["c"]);
    assert_eq!(new_hashes(&one, &one.target.columns), [""; 0]);
    let hashed = new_hashes(&two, &one.target.columns);
    assert_eq!(hashed, ["i"]);

    let answer = "unkeyedHashes".parse().unwrap();
    let earlier = published(decide(&two, &nulled(0, 10), &hashed, &[answer], &NOTHING));
    assert!(earlier.contains_key(&LossKind::UnkeyedHashes));
    assert_eq!(asked(&decide(&two, &nulled(0, 10), &hashed, &[], &earlier)), [("unkeyedHashes".to_owned(), 1)]);
}
