//! Sources with data that reading has lost.

use skein_model::loss::{LossConsent, LossKind};

use super::*;

/// A table that release 0.6 published with a value that became null.
fn with_loss() -> HandoverFacts {
    let mut facts = sound();
    let stored = r#"[{"kind": "changedValues", "column": "i", "detail": "read as null", "count": 2}]"#;
    facts.index.omissions = serde_json::from_str(stored).unwrap();
    facts
}

#[test]
fn a_source_is_removed_only_if_its_losses_are_accepted() {
    let mut facts = with_loss();
    let advice = advise(&facts, &Surroundings::default()).advice;
    assert_eq!(advice.commands, [""; 0]);
    assert_eq!(advice.drop, None);
    assert!(advice.withheld[0].contains("add nulledValues to `spec.accept`"), "{:?}", advice.withheld);

    facts.index.accepted_losses.insert(LossKind::NulledValues, LossConsent::Percent(5));
    let advice = advise(&facts, &Surroundings::default()).advice;
    assert_eq!(advice.withheld, [""; 0]);
    assert!(advice.only_in_source[0].contains("2 values that are read as null"), "{:?}", advice.only_in_source);
}

#[test]
fn another_table_in_the_same_folder_does_not_remove_a_loss_that_nobody_accepted() {
    let retired = vec![RetiredNeighbour { label: "db.first".to_owned(), facts: with_loss() }];
    assert_eq!(advise(&sound(), &Surroundings { retired, ..Surroundings::default() }).advice.commands, [""; 0]);
}

#[test]
fn a_leftover_that_only_the_later_listing_has_withholds_the_removal() {
    let mut facts = sound();
    facts.listing.as_mut().unwrap().leftovers.insert("dt=1/late".to_owned());
    let advice = advise(&facts, &Surroundings::default()).advice;
    assert_eq!(advice.withheld, ["never migrated: 1 file in its folders (dt=1/late)"]);
    assert_eq!(advice.commands, [""; 0]);
}
