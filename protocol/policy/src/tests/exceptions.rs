//! Exceptions that extend or replace `spec.schema`.

use skein_model::ids::TableName;

use super::minimal;
use crate::{Addition, Draft, EditScope, Policy, PolicyChange, PolicyEdit, Revision, SchemaRules, parse};

const MASK: &str = "mask: [{ column: ssn, with: hash }]";
const CAST: &str = "cast: [{ column: n, type: int }]";

fn text(general: &str, exceptions: &str) -> String {
    minimal(&format!("  schema: {{ {general} }}\n  exceptions: [{exceptions}]\n"))
}

fn policy(general: &str, exceptions: &str) -> Policy {
    parse(&text(general, exceptions)).unwrap_or_else(|errors| panic!("{exceptions}: {errors:?}"))
}

fn table() -> TableName {
    TableName::new("a", "t")
}

fn rules(schema: &str) -> SchemaRules {
    policy(schema, "").spec.schema
}

#[test]
fn an_extending_exception_has_the_general_rules_that_it_does_not_replace() {
    for (general, own, expected) in [
        (MASK, "schema: { drop: [x] }", format!("{MASK}, drop: [x]").as_str()),
        (MASK, "schema: { mask: [{ column: SSN, with: redact }] }", "mask: [{ column: SSN, with: redact }]"),
        (MASK, "schema: { compute: [{ name: ssn, sql: x }] }", &format!("{MASK}, compute: [{{ name: ssn, sql: x }}]")),
        (MASK, "schema: { drop: [ssn] }", "drop: [ssn]"),
        (MASK, "without: [{ rule: cast, column: ssn }]", MASK),
        (CAST, "without: [{ rule: cast, column: N }]", ""),
        (CAST, "schema: { compute: [{ name: n, sql: x }] }", "compute: [{ name: n, sql: x }]"),
        ("mask: [{ column: s.f, with: hash }]", "schema: { drop: [s] }", "drop: [s]"),
        ("order: [a, b]", "schema: { order: [b] }", "order: [b, a]"),
        ("types: { char: trim }", "schema: {}", "types: { char: trim }"),
        ("types: { char: trim, tinyint: bigint }", "schema: { types: { tinyint: int } }", "types: { char: trim }"),
    ] {
        let policy = policy(general, &format!("{{ datasets: [a.t], extends: true, {own} }}"));
        assert_eq!(*policy.spec.schema_of(&table()), rules(expected), "{own}");
        assert_eq!(parse(&Draft::of(&policy).unwrap().write()).unwrap(), policy, "{own}");
    }
}

#[test]
fn an_exception_that_contradicts_the_general_rules_is_refused() {
    for (own, message) in [
        (format!("extends: true, schema: {{ {CAST} }}").as_str(), "is cast and dropped"),
        ("without: [{ rule: drop, column: n }]", "needs `extends: true`"),
        ("extends: true, without: [{ rule: dorp, column: n }]", "no rule `dorp`"),
    ] {
        let errors = parse(&text("drop: [n]", &format!("{{ datasets: [a.t], {own} }}"))).unwrap_err();
        assert!(errors[0].message.contains(message), "{errors:?}");
    }
}

/// The masks of table `a.t`, each as `column=with`.
fn masks(general: &str, exceptions: &str) -> String {
    let spec = policy(general, exceptions).spec;
    let all: Vec<_> = spec.schema_of(&table()).mask.iter().map(|one| format!("{}={}", one.column, one.with)).collect();
    all.join(" ")
}

#[test]
fn an_exception_keeps_every_mask_that_it_does_not_lift() {
    let shadowed = "schema: {} }, { datasets: ['a.*'], schema: { mask: [{ column: pin, with: redact }] }";
    let lifted_later = "schema: {} }, { datasets: ['a.*'], schema: { mask: [{ column: ssn, with: none }] }";
    for (own, expected) in [
        ("schema: { drop: [x] }", "ssn=hash"),
        ("schema: { drop: [ssn.part] }", "ssn=hash"),
        ("schema: { drop: [SSN] }", ""),
        ("schema: { mask: [{ column: ssn, with: redact }] }", "ssn=redact"),
        ("schema: { rename: [{ from: ssn, to: number }] }", "ssn=hash"),
        ("schema: { rename: [{ from: number, to: ssn }] }", "ssn=hash number=hash"),
        ("schema: { drop: [ssn], compute: [{ name: copy, sql: trim(ssn) }] }", "copy=hash"),
        (shadowed, "pin=redact ssn=hash"),
        (lifted_later, "ssn=hash"),
        ("schema: { mask: [{ column: SSN, with: none }] }", ""),
        ("extends: true, schema: { mask: [{ column: ssn, with: none }], compute: [{ name: c, sql: ssn }] }", ""),
        ("extends: true, without: [{ rule: mask, column: ssn }]", ""),
    ] {
        assert_eq!(masks(MASK, &format!("{{ datasets: [a.t], {own} }}")), expected, "{own}");
    }
}

#[test]
fn a_computed_column_inherits_a_mask_that_hides_all_that_it_reads() {
    let written =
        "{ column: ssn, with: hash }, { column: card, with: keepLast, last: 4 }, { column: who.mail, with: redact }";
    for (rule, own, expected) in [
        ("sql: lower(SSN)", "", Some("hash")),
        ("sql: ssn, type: int", "", Some("redact")),
        ("sql: 'substr(card, 1, 8)'", "", Some("redact")),
        ("sql: 'concat(ssn, who.mail)'", "", Some("redact")),
        ("sql: who", "", Some("redact")),
        ("sql: 'labels[ssn]'", "", Some("hash")),
        ("sql: who.country", "", None),
        ("sql: ssn", ", { column: new, with: keepLast, last: 2 }", Some("keepLast")),
        ("sql: ssn", ", { column: new, with: none }", None),
    ] {
        let all = masks(&format!("mask: [{written}{own}], compute: [{{ name: new, {rule} }}]"), "");
        assert_eq!(all.split_once("new=").map(|(_, with)| with), expected, "{rule}{own}");
    }
}

#[test]
fn a_column_that_is_dropped_for_a_masked_computed_one_is_masked_wherever_it_reappears() {
    let general = |more: &str| {
        format!(
            "compute: [{{ name: contact, sql: lower(email) }}{more}], mask: [{{ column: contact, with: hash }}], drop: [email]"
        )
    };
    assert_eq!(masks(&general(""), ""), "contact=hash");
    assert_eq!(masks(&general(", { name: login, sql: email }"), ""), "contact=hash login=redact");
    assert_eq!(masks(&general(""), "{ datasets: [a.t], schema: {} }"), "contact=hash email=redact");
}

#[test]
fn a_new_mask_revises_the_tables_of_an_exception_except_in_an_old_ledger() {
    let exception = "{ datasets: [a.t], schema: { drop: [x] } }";
    let revision = Revision::of(policy("", exception), policy(MASK, exception));
    assert!(!revision.leaves(&table()));
    assert!(revision.changes_key(&table()));
    let revision = revision.as_written();
    assert!(revision.leaves(&table()));
    assert!(!revision.changes_key(&table()));
}

#[test]
fn a_mask_that_is_added_later_reaches_the_exceptions_that_edits_wrote() {
    let name = str::to_owned;
    for edit in [
        PolicyEdit::Uncast { column: name("n") },
        PolicyEdit::Skip { rule: name("cast"), column: name("n") },
        PolicyEdit::Repoint { rule: name("cast"), column: name("n"), to: name("m") },
        PolicyEdit::Compute { column: name("n"), sql: name("trim(n)"), data_type: name("") },
        PolicyEdit::Rename { column: name("x"), to: name("y") },
    ] {
        let change = PolicyChange { edits: vec![edit], scope: EditScope::Tables(vec![table()]) };
        let mut extended = change.apply(&text(CAST, "")).unwrap().policy;
        extended.spec.schema.mask = rules(MASK).mask;
        assert_eq!(extended.spec.schema_of(&table()).mask.len(), 1, "{change:?}");
    }
}

#[test]
fn an_edit_for_all_tables_is_not_repeated_in_an_extending_exception() {
    let exception = "{ datasets: [a.t], extends: true, schema: { drop: [x] } }";
    let change = PolicyChange { edits: vec![PolicyEdit::Drop { column: "y".to_owned() }], scope: EditScope::All };
    assert_eq!(change.apply(&text("", exception)).unwrap().policy, policy("drop: [y]", exception));
}

#[test]
fn an_exception_renames_an_inherited_new_column() {
    let mut draft = Draft::read(&text("add: [{ name: x, type: int }]", "")).unwrap();
    let place = draft.own_rules_of(&table());
    let inherited = draft.additions_of(&place).remove(0);
    draft.add(&place, &Addition { name: "y".to_owned(), ..inherited }, false);
    assert_eq!(*parse(&draft.write()).unwrap().spec.schema_of(&table()), rules("add: [{ name: y, type: int }]"));
}
