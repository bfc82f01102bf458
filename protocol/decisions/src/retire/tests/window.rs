//! Sources that have partitions outside their window.

use super::*;

/// A table that was migrated without its partition 0.
fn windowed() -> HandoverFacts {
    let mut facts = sound();
    facts.index.rules.source.reading.window = Some("dt >= '1'".to_owned());
    listing(&mut facts).outside_window.insert(vec![Some("0".to_owned())]);
    facts
}

#[test]
fn a_source_is_removed_only_if_nothing_is_outside_its_window() {
    let mut facts = windowed();
    let advice = advise(&facts, &Surroundings::default()).advice;
    assert_eq!(advice.commands, [""; 0]);
    assert_eq!(advice.drop, None);
    assert!(advice.withheld[0].contains("1 partition outside the window (dt >= '1')"), "{:?}", advice.withheld);

    listing(&mut facts).outside_window.clear();
    assert_eq!(advise(&facts, &Surroundings::default()).advice.withheld, [""; 0]);
}

#[test]
fn another_table_in_the_same_folder_does_not_remove_the_partitions_outside_a_window() {
    let advice = |neighbour: HandoverFacts| {
        let retired = vec![RetiredNeighbour { label: "db.pilot".to_owned(), facts: neighbour }];
        advise(&sound(), &Surroundings { retired, ..Surroundings::default() }).advice
    };
    assert_eq!(advice(sound()).withheld, [""; 0]);
    assert_eq!(advice(windowed()).commands, [""; 0]);
}

#[test]
fn a_late_commit_outside_the_window_of_an_iceberg_source_raises_the_alert() {
    let mut facts = windowed();
    make_iceberg(&mut facts);
    listing(&mut facts).written_outside.insert(vec![Some("0".to_owned())], 100);
    assert_eq!(alert(&facts, &new_strays(&facts, 101)), None);
    let (first, problem) = alert(&facts, &new_strays(&facts, 100)).unwrap();
    assert_eq!(problem.code, Code::LateWrite);
    assert!(problem.why.contains("its window (dt >= '1')"), "{}", problem.why);

    listing(&mut facts).written_outside.insert(vec![Some("0".to_owned())], 200);
    assert_ne!(alert(&facts, &new_strays(&facts, 100)).unwrap().0, first, "a further commit is news");
}
