//! Edits mean the same in any layout of a document, and keep its comments.

use proptest::prelude::*;
use skein_model::ids::TableName;

use super::{Draft, EditScope, PolicyChange, PolicyEdit, Tolerance};
use crate::{MaskWith, parse};

const BLOCK: &str = "\
# 1 größe
apiVersion: skein/v1
kind: MigrationPolicy
metadata: { name: p, owner: o }  # 2
spec:
  source:
    connection: legacy
    include: ['a.*']   # 3
  target: {connection: lake}
  filter: >-
    a > 0
    and b > 0
  # 4
  schema:
    cast:
    - column: a   # 5
      type: \"int\"  # 6
    - {column: b, type: date}
    rename: [{from: é, to: 'it''s'}, ]
    drop:
      # 7
      - z
  exceptions:
    # 8
    - datasets: [a.old]
      schema:
  clean: [dropDuplicates: exact]
  validate:
    tolerances: { removedRowsPercent: 1 }";

fn layouts() -> Vec<String> {
    let policy = parse(BLOCK).unwrap();
    let json = serde_json::to_string_pretty(&serde_yaml_ng::from_str::<serde_json::Value>(BLOCK).unwrap()).unwrap();
    vec![
        BLOCK.to_owned(),
        format!("\u{feff}{}\r\n", BLOCK.replace('\n', "\r\n")),
        json,
        Draft::of(&policy).unwrap().write(),
    ]
}

fn edits() -> Vec<PolicyEdit> {
    let text = str::to_owned;
    vec![
        PolicyEdit::Compute { column: text("a"), sql: text("concat(a, ', #: {x}')"), data_type: text("") },
        PolicyEdit::Cast { column: text("b"), data_type: text("timestamp"), format: text("d/M/yyyy H:mm") },
        PolicyEdit::Cast { column: text("c"), data_type: text("decimal(9,2)"), format: text("") },
        PolicyEdit::Rename { column: text("d"), to: text("null") },
        PolicyEdit::Drop { column: text("e") },
        PolicyEdit::Mask { column: text("f"), with: MaskWith::KeepLast, last: 4 },
        PolicyEdit::Filter { sql: text("g <> 'x'") },
        PolicyEdit::KeepOne { key: vec![text("h")], order_by: text("i"), descending: true },
        PolicyEdit::PartitionBy { column: text("b"), transform: text("month") },
        PolicyEdit::Uncast { column: text("b") },
        PolicyEdit::Skip { rule: text("drop"), column: text("z") },
        PolicyEdit::Tolerate { of: Tolerance::Removed, percent: text("5") },
        PolicyEdit::CheckRows { sql: text("j > 0") },
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(38), cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn a_change_means_the_same_in_every_layout_and_keeps_the_comments_of_what_it_leaves(edits in prop::sample::subsequence(edits(), 1..5), scope in 0..3_usize) {
        let scope = [EditScope::All, EditScope::Where, EditScope::Tables(vec![TableName::new("a", "t")])][scope].clone();
        let removes_a_cast = matches!(edits[0], PolicyEdit::Compute { .. });
        let all: Vec<_> = layouts().iter().map(|text| PolicyChange { edits: edits.clone(), scope: scope.clone() }.apply(text).unwrap()).collect();
        for changed in &all {
            prop_assert!(changed.keeps_layout && changed.policy == all[0].policy, "{}", changed.text);
        }
        for comment in (1..=8).filter(|number| !removes_a_cast || ![5, 6].contains(number)).map(|number| format!("# {number}")) {
            prop_assert!(all[0].text.contains(&comment), "{}", all[0].text);
        }
        prop_assert!(all[1].text.starts_with('\u{feff}') && !all[1].text.replace("\r\n", "").contains('\n'), "{:?}", all[1].text);
        prop_assert!(serde_json::from_str::<serde_json::Value>(&all[2].text).is_ok(), "{}", all[2].text);
    }
}

#[test]
fn an_edit_of_an_anchored_part_does_not_reach_its_aliases() {
    let text = BLOCK
        .replace("  schema:\n    cast", "  schema: &rules\n    cast")
        .replace("      schema:\n", "      schema: *rules\n");
    let edits = vec![PolicyEdit::Drop { column: "e".to_owned() }];
    let changed =
        PolicyChange { edits, scope: EditScope::Tables(vec![TableName::new("a", "old")]) }.apply(&text).unwrap();
    let spec = changed.policy.spec;
    assert_eq!((spec.schema.drop.len(), spec.exceptions[0].schema.drop.len(), changed.keeps_layout), (1, 2, true));
}
