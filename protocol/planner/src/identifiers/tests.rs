use skein_model::plan::{Plan, Planned};

use super::*;
use crate::samples::{inspection, planned, policy};

fn keyed() -> Inspection {
    let mut table = inspection();
    table.columns[4].name = "shop".to_owned();
    table.columns[4].data_type = "struct<id:bigint,town:string>".parse().unwrap();
    table.documentation.identifier_fields = vec![vec!["i".to_owned()], vec!["shop".to_owned(), "id".to_owned()]];
    table
}

fn plan_of(spec: &str, table: &Inspection) -> Plan {
    match planned(spec, table) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{spec}: {:?}", refusal.problems),
    }
}

#[test]
fn identifier_fields_survive_renames_and_casts_that_keep_values_apart() {
    for (rules, expected) in [
        ("drop: [c]", ["i", "shop.id"]),
        ("rename: [{ from: I, to: number }, { from: shop, to: store }]", ["number", "store.id"]),
        ("rename: [{ from: shop.id, to: code }]", ["i", "shop.code"]),
        ("mask: [{ column: shop.town, with: redact }]", ["i", "shop.id"]),
        ("cast: [{ column: i, type: string }]", ["i", "shop.id"]),
    ] {
        let spec = format!("  schema: {{ {rules} }}\n");
        let plan = plan_of(&spec, &keyed());
        let paths: Vec<String> = plan.target.identifier_fields.iter().map(|field| field.path.join(".")).collect();
        assert_eq!(paths, expected, "{rules}");
        assert_eq!(plan.checks.rows.len(), 2, "{rules}");
        let again = crate::revised::revise(&policy(&spec), &plan, Default::default()).plan;
        assert_eq!((again.target, again.checks), (plan.target, plan.checks), "{rules}");
    }
}

#[test]
fn identifier_fields_are_lost_together_and_a_note_says_why() {
    let changed = || IdentifierLoss::Changed { field: "i".to_owned() };
    for (spec, why) in [
        ("schema: { drop: [shop] }", IdentifierLoss::Dropped { field: "shop.id".to_owned() }),
        ("schema: { cast: [{ column: i, type: double }] }", changed()),
        ("schema: { cast: [{ column: i, type: boolean }] }", changed()),
        ("schema: { mask: [{ column: i, with: redact }] }", changed()),
        ("schema: { drop: [c] }", IdentifierLoss::PublishedWithout),
    ] {
        let mut table = keyed();
        table.inputs.identifier_loss = (why == IdentifierLoss::PublishedWithout).then(|| why.clone());
        let plan = plan_of(&format!("  {spec}\n"), &table);
        assert!(plan.target.identifier_fields.is_empty() && plan.checks.rows.is_empty(), "{spec}");
        let note = TargetNote::IdentifierFieldsLost { fields: vec!["i".to_owned(), "shop.id".to_owned()], why };
        assert!(plan.notes.has(&note.into()), "{spec}: {:?}", plan.notes);
    }
}
