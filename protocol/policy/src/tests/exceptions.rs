//! Exceptions that extend or replace `spec.schema`.

use skein_model::ids::TableName;

use super::minimal;
use crate::{Addition, Draft, EditScope, Policy, PolicyChange, PolicyEdit, SchemaRules, parse};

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

#[test]
fn every_mask_that_an_exception_drops_is_named() {
    let shadowed =
        "extends: true }, { datasets: ['a.*'], extends: true, schema: { mask: [{ column: pin, with: hash }] }";
    for (own, lost, is_linted) in [
        ("schema: { drop: [x] }", Some("ssn"), true),
        ("schema: { drop: [ssn.part] }", Some("ssn"), true),
        ("schema: { drop: [SSN] }", None, false),
        ("schema: { mask: [{ column: ssn, with: redact }] }", None, false),
        ("extends: true", None, false),
        ("extends: true, without: [{ rule: mask, column: ssn }]", Some("ssn"), false),
        (shadowed, Some("pin"), true),
    ] {
        let spec = policy(MASK, &format!("{{ datasets: [a.t], {own} }}")).spec;
        assert_eq!(spec.lost_masks(&table()).first().map(|mask| mask.column.as_str()), lost, "{own}");
        assert_eq!(spec.warnings().len(), usize::from(is_linted), "{own}");
    }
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
