use std::cell::Cell;

use skein_model::hash::Hash256;
use skein_model::ids::Attempt;
use skein_model::random::Random;
use skein_wire::Kind;

use super::*;

fn any_batch(random: &mut Random) -> BatchState {
    let totals = BatchTotals { rows_in: random.place(100) as u64, ..BatchTotals::default() };
    match random.place(3) {
        0 => BatchState { running: Some(Attempt(1)), ..BatchState::default() },
        1 => BatchState { done: Some((Hash256::default(), totals)), ..BatchState::default() },
        _ => BatchState { not_before: random.place(10) as u64, ..BatchState::default() },
    }
}

#[test]
fn after_any_changes_the_tree_agrees_with_a_scan_of_a_plain_list() {
    let mut random = Random(1);
    for count in [1, 8, 9, 17, 100] {
        let mut list = vec![BatchState::default(); count];
        let mut tree = Batches::new(count as u32);
        for step in 0..300 {
            let earlier_list = list.clone();
            let earlier_tree = tree.clone();
            if step % 20 == 0 {
                list.iter_mut().for_each(|batch| batch.running = None);
                tree.update_where(&BatchCounts::has_running, &mut |batch| batch.running = None);
            } else {
                let number = random.place(count);
                list[number] = any_batch(&mut random);
                tree.update(number, |batch| *batch = list[number].clone());
            }
            assert!(tree.iter().eq(&list) && earlier_tree.iter().eq(&earlier_list));
            assert_eq!(tree.get(count), None);
            let changed = (0..count).filter(|number| list[*number] != earlier_list[*number]);
            assert_eq!(tree.differences(&earlier_tree), Vec::from_iter(changed));

            let is_free = |batch: &BatchState| batch.done.is_none() && batch.running.is_none() && batch.not_before <= 5;
            let free = list.iter().enumerate().filter(|(_, batch)| is_free(batch));
            assert!(tree.select(|counts| counts.has_free(5)).eq(free.clone()));
            assert!(tree.select_backwards(|counts| counts.has_free(5)).eq(free.rev()));
            let rows: Vec<u64> = list.iter().filter_map(|batch| Some(batch.done?.1.rows_in)).collect();
            assert_eq!(tree.counts().done as usize, rows.len());
            assert_eq!(tree.counts().totals.rows_in, rows.iter().sum::<u64>());
        }
        let frame = skein_wire::encode(Kind::Snapshot, &list).unwrap();
        assert_eq!(skein_wire::encode(Kind::Snapshot, &tree).unwrap(), frame);
        assert_eq!(skein_wire::decode::<Batches>(Kind::Snapshot, &frame).unwrap(), tree);
    }
}

#[test]
fn finding_one_batch_among_280_000_takes_a_few_dozen_steps() {
    let mut batches = Batches::new(280_000);
    batches.update(200_000, |batch| batch.running = Some(Attempt(1)));
    let steps = Cell::new(0);
    let running = batches.select(|counts| {
        steps.set(steps.get() + 1);
        counts.has_running()
    });
    assert_eq!(Vec::from_iter(running.map(|(number, _)| number)), [200_000]);
    assert!(steps.get() < 80, "{steps:?}");
}
