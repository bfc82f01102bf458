//! What a form does to a document, and what it leaves alone.

use proptest::prelude::*;

use super::{Draft, Field, Shape, has_remarks};
use crate::tests::documented;
use crate::{Policy, parse};

/// The fields of a form that shows all of a document, and room for one more item in each list.
fn form(draft: &Draft) -> Vec<(String, String)> {
    let mut fields = Vec::new();
    for field in Field::all() {
        match field.path.split_once("[]") {
            None => fields.push(field.path.to_owned()),
            Some((list, rest)) => fields.extend((0..=draft.len(list)).map(|index| format!("{list}[{index}]{rest}"))),
        }
    }
    fields.into_iter().map(|path| (path.clone(), draft.shown(&path))).collect()
}

fn fill(draft: &mut Draft, form: &[(String, String)]) {
    draft.fill(form.iter().map(|(path, text)| (path.as_str(), text.as_str()))).unwrap();
}

fn meaning(draft: &Draft) -> Policy {
    let text = draft.write();
    parse(&text).unwrap_or_else(|errors| panic!("{errors:#?}\n{text}"))
}

#[test]
fn documents_survive_being_read_and_written() {
    for text in documented() {
        let policy = parse(text).unwrap();
        let draft = Draft::read(text).unwrap();
        assert_eq!(meaning(&draft), policy);
        assert_eq!(Draft::read(&draft.write()).unwrap(), draft);
        let of_policy = Draft::of(&policy).unwrap();
        assert_eq!(meaning(&of_policy), policy, "{}", of_policy.write());
    }
    let least = Draft::of(&parse(documented()[0]).unwrap()).unwrap();
    assert_eq!(least, Draft::read(documented()[0]).unwrap(), "nothing is said that is meant anyway: {}", least.write());
}

#[test]
fn a_form_that_is_sent_as_it_was_shown_changes_nothing() {
    for text in documented() {
        let draft = Draft::read(text).unwrap();
        let mut sent = draft.clone();
        fill(&mut sent, &form(&draft));
        assert_eq!(sent, draft);
    }
}

#[test]
fn what_is_written_into_a_form_stands_in_the_document() {
    let mut draft = Draft::read(documented()[0]).unwrap();
    let said = [
        ("spec.target.partitioning", "fields"),
        ("spec.target.partitioning[0].column", "dt"),
        ("spec.target.partitioning[0].transform", "day"),
        ("spec.schema.add[1].name", "note"),
        ("spec.schema.add[1].type", "string"),
        ("spec.schema.add[1].default", "\"\""),
        ("spec.schema.drop[0].column", "old"),
        ("spec.schema.drop[1].column", "older"),
        ("spec.schema.drop[1].ifMissing", "skip"),
        ("spec.schema.rename[0].ifMissing", "skip"),
        ("spec.clean[0].dropDuplicates", "exact"),
        ("spec.clean[2].keepOne.key", "id\r\n\r\n"),
        ("spec.target.sortBy", "plays desc nulls first\nid"),
        ("spec.approval.count", "2"),
        ("metadata.labels", "wave = 3\ntier=gold"),
    ];
    let moved = draft.fill(said).unwrap();
    let text = draft.write();
    for line in [
        "    partitioning:\n      - column: dt\n        transform: day\n",
        "    sortBy:\n      - column: plays\n        direction: desc\n        nulls: first\n      - column: id\n",
        "  clean:\n    - dropDuplicates: exact\n    - keepOne:\n        key:\n          - id\n        orderBy: []\n",
        "    add:\n      - name: note\n        type: string\n        default: \"\"\n",
        "    drop:\n      - old\n      - column: older\n        ifMissing: skip\n",
        "  approval:\n    count: 2\n",
        "    wave: \"3\"\n",
    ] {
        assert!(text.contains(line), "{line}\nin\n{text}");
    }
    assert!(!text.contains("rename"), "{text}");
    meaning(&draft);
    assert_eq!(moved.back("spec.schema.add[0].type"), "spec.schema.add[1].type");
    assert_eq!(moved.back("spec.clean[1].keepOne.key[0]"), "spec.clean[2].keepOne.key[0]");
    assert_eq!(moved.back("spec.schema.drop[1].column"), "spec.schema.drop[1].column");
    assert_eq!(moved.forth("spec.clean[2]"), Some("spec.clean[1]"));
    assert_eq!((moved.forth("spec.clean[1]"), moved.forth("spec.clean[0]")), (None, Some("spec.clean[0]")));
}

#[test]
fn what_a_form_does_not_show_stays() {
    let mut draft = Draft::read(documented()[1]).unwrap();
    let before = meaning(&draft);
    draft.fill([("spec.schema.add[0].name", "about"), ("spec.target.sortBy", "track_id")]).unwrap();
    let after = meaning(&draft);
    assert_eq!((after.spec.schema.add[0].name.as_str(), after.spec.target.sort_by.len()), ("about", 1));
    assert_eq!(after.spec.schema.add[0].if_exists, before.spec.schema.add[0].if_exists);
    assert_eq!(
        (after.spec.validate, after.spec.target.table_properties),
        (before.spec.validate, before.spec.target.table_properties)
    );
}

#[test]
fn unknown_fields_and_documents_that_would_lose_something_are_refused() {
    let mut draft = Draft::read(documented()[0]).unwrap();
    assert_eq!(draft.fill([("spec.colour", "red")]), Err("spec.colour".to_owned()));
    assert!(Draft::read("a: 1\na: 2\n").is_err() && Draft::read("a: [").is_err());
}

#[test]
fn comments_and_aliases_are_noticed_and_other_hashes_are_not() {
    for (text, expected) in [
        ("a: 1 # one\n", true),
        ("# one\na: 1\n", true),
        ("a: &x [1]\nb: *x\n", true),
        ("a: 'x # y'\nb: \"# z\"\nc: d#e\n", false),
        ("a: |\n  # no comment\n  x\n", false),
    ] {
        assert_eq!(has_remarks(text), expected, "{text}");
    }
}

proptest! {
    #[test]
    fn from_a_form_to_yaml_and_back_nothing_is_lost(
        said in proptest::collection::vec((0..Field::all().len(), 0..3_usize, "[ -~äß€\u{85}\u{2028}😀]{0,12}|#[a-z]|true|0x1F|~|- a|a: b"), 1..12),
    ) {
        let mut draft = Draft::read(documented()[0]).unwrap();
        for (field, index, text) in said {
            let field = Field::all()[field];
            let path = field.path.replace("[]", &format!("[{index}]"));
            let text = match field.shape {
                // One of the words that the form offers.
                Shape::Mode => ["keep", "none", "fields"][index].to_owned(),
                _ => text.trim().to_owned(),
            };
            let moved = draft.fill([(path.as_str(), text.as_str())]).unwrap();
            let back = Draft::read(&draft.write()).map_err(|errors| TestCaseError::fail(format!("{errors:?}\n{}", draft.write())))?;
            prop_assert_eq!(&back, &draft, "{}", draft.write());
            // Sent again as it is shown now, it changes nothing.
            let mut sent = back.clone();
            fill(&mut sent, &form(&back));
            prop_assert_eq!(&sent, &back);
            if field.shape == Shape::Text && !text.is_empty() && !path.ends_with("ifMissing") && !path.ends_with("ifExists") {
                let places = form(&back).into_iter().filter(|(place, _)| moved.back(place) == path);
                let shown: Vec<String> = places.map(|(_, text)| text).collect();
                prop_assert!(shown.contains(&text), "{} {:?} {:?}\n{}", path, text, shown, draft.write());
            }
        }
    }
}
