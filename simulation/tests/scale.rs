//! The scale model: the reference story, and that what goes wrong in it is seen.

mod size;

use skein_simulation::scale::{Comparison, Outcome, Setting, run, table};

/// A fleet that is through in a moment.
fn small(seed: u64) -> Setting {
    Setting { nodes: 7, datasets: 60, max_parallel: None, ..Setting::story(seed) }
}

fn ran(setting: &Setting) -> Outcome {
    run(setting).expect("the setting makes sense")
}

#[test]
fn fifty_nodes_move_fifteen_hundred_datasets_within_three_hours_and_lose_nothing() {
    for seed in 1..=size::sized(1, 10) {
        let story = ran(&Setting::story(seed));
        assert!(story.failures.is_empty(), "seed {seed}: {:?}", story.failures);
        assert_eq!((story.committed, story.rows_lost), (1_500, 0), "seed {seed}");
        assert!(story.rows_dropped > 0, "seed {seed}");
        assert!(story.ratio() <= 1.05, "seed {seed}: {}", story.ratio());
        assert!(story.makespan_millis < 3 * 3_600_000, "seed {seed}: {}", story.makespan_millis);
        assert!(story.utilisation > 0.9, "seed {seed}: {}", story.utilisation);
        assert!(story.steals > 0 && story.loans > 0, "seed {seed}");
        let (minutes, ratio) = (story.makespan_millis / 60_000, story.ratio());
        println!("seed {seed}: {minutes} minutes, {ratio:.3} of the bound, {:.3} of the slots used", story.utilisation);
    }
}

#[test]
fn a_tenth_of_the_nodes_dies_and_nothing_is_lost() {
    let story = ran(&Setting::story(1).killing(10));
    assert!(story.failures.is_empty(), "{:?}", story.failures);
    assert_eq!((story.committed, story.killings.len(), story.expired), (1_500, 5, 5));
    assert!(story.ratio() <= 1.15, "{}", story.ratio());
    assert!(story.batches_lost > 0 && story.lost_work_millis > 0);
}

#[test]
fn a_row_that_is_lost_between_reading_and_reading_back_is_seen_and_its_table_is_not_published() {
    let torn = ran(&Setting { torn: Some(3), ..small(1) });
    assert_eq!(torn.committed, 59);
    assert!(torn.failures.iter().any(|failure| failure.contains("DIFFERENCE")), "{:?}", torn.failures);
    assert!(torn.rows_lost > 0, "its rows are not visible");
}

#[test]
fn the_same_setting_gives_the_same_history() {
    let setting = small(5).killing(30);
    let history = |outcome: Outcome| {
        let Outcome { makespan_millis, utilisation, lost_work_millis, entries, asked, steals, loans, killings, .. } =
            outcome;
        (makespan_millis, utilisation, lost_work_millis, entries, asked, steals, loans, killings)
    };
    let other = ran(&Setting { seed: 6, ..setting.clone() });
    let one = history(ran(&setting));
    assert_eq!(one, history(ran(&setting)));
    assert_ne!(one, history(other));
}

#[test]
fn one_large_dataset_uses_the_whole_fleet() {
    let one = Setting { datasets: 1, median_partitions: 600.0, partitions_spread: 0.0, ..small(1) };
    let outcome = ran(&one);
    assert!(outcome.failures.is_empty(), "{:?}", outcome.failures);
    assert!(outcome.loans > 300, "{}", outcome.loans);
    // Its validation is one piece of work of one node, after all batches.
    assert!(outcome.ratio() <= 1.6, "{}", outcome.ratio());
}

#[test]
fn the_table_says_what_was_found() {
    let outcomes = [ran(&small(1)), ran(&small(1).killing(30))];
    let table = table(&outcomes);
    assert!(table.contains("| rows lost | **0** | **0** |"), "{table}");
    assert!(table.lines().all(|line| line.matches('|').count() == 4), "{table}");
}

#[test]
fn a_fleet_that_scales_is_nearly_as_fast_as_a_fixed_one_and_saves_its_idle_time() {
    for setting in Comparison::settings(1) {
        let (both, name) = (Comparison::of(&setting).unwrap(), &setting.name);
        assert!(both.time() <= 1.10, "{name}: {}", both.time());
        assert!(both.scaling.most_nodes <= 50 && both.elastic.batches_lost == 0, "{name}");
        assert!(both.shortest_turn_seconds().is_none_or(|seconds| seconds >= 300), "{name}: {:?}", both.scaling);
        // A fixed fleet that is busy from its first second to its last leaves nothing to save.
        let goal = if both.fixed.utilisation > 0.95 { 1.10 } else { 0.75 };
        assert!(both.cost() <= goal, "{name}: {}", both.cost());
    }
}
