use skein_model::hash::Hash256;
use skein_model::partitioning::Transform;
use skein_model::plan::{BatchInput, BatchTotals, OrderBy, Rule};
use skein_model::round::PlanFollow;
use skein_model::source::SourceFile;

use super::*;
use crate::{carry, stages};

/// The sample plan over partitions with so many files of 16 MiB.
fn plan_of(partitions: &[usize]) -> Plan {
    let mut plan = crate::samples::ready("");
    let model = plan.source.files.at(0);
    let file = |(partition, number): (usize, usize)| SourceFile {
        path: format!("{partition:04}/{number:04}"),
        bytes: 16 << 20,
        rows: Some(1_000),
        row_groups: vec![1_000],
        partition: vec![Some(format!("{partition:04}"))],
        ..model.clone()
    };
    let all =
        partitions.iter().enumerate().flat_map(|(partition, files)| (0..*files).map(move |file| (partition, file)));
    plan.source.files = all.map(file).collect();
    plan.stages = stages::stages(&plan.source.files, &plan.source.columns, &plan.rules).0;
    plan
}

fn inputs(batches: &[Batch]) -> Vec<BatchInput> {
    let mut inputs: Vec<BatchInput> = batches.iter().flat_map(|batch| &batch.inputs).copied().collect();
    inputs.sort_by_key(|input| input.file);
    inputs
}

/// The mode of each unit with the number of its writing batches, or only the number of batches if nothing is packed.
fn arranged(mut plan: Plan) -> Result<Vec<(PackMode, u32)>, usize> {
    let before = inputs(plan.writing_batches());
    arrange(&mut plan, &Granularity::NORMAL.with_coarse_batches());
    let once = plan.clone();
    arrange(&mut plan, &Granularity::NORMAL.with_coarse_batches());
    assert_eq!(plan, once);
    assert_eq!(inputs(plan.writing_batches()), before);
    let last = &plan.stages.last().unwrap().batches;
    assert_eq!(inputs(last), before);
    let units = last.iter().filter(|batch| !batch.continues_unit()).filter_map(|batch| batch.pack);
    if plan.packs() { Ok(units.map(|pack| (pack.mode, pack.count)).collect()) } else { Err(last.len()) }
}

fn followed(mut plan: Plan) -> Plan {
    let (definition, policy) = (Hash256::default(), Hash256::default());
    plan.follow = Some(PlanFollow { identity: String::new(), definition, policy, contexts: Vec::new(), round: None });
    plan
}

fn in_buckets(mut plan: Plan) -> Plan {
    plan.target.partitioning[0].column.clone_from(&plan.target.columns[0].name);
    plan.target.partitioning[0].transform = Transform::Bucket(4);
    plan
}

#[test]
fn a_table_with_many_partitions_gets_a_batch_for_each_file_that_comes_out_and_no_further_stage() {
    assert_eq!(arranged(plan_of(&[10; 20])), Err(20));
    assert_eq!(arranged(plan_of(&[80; 20])), Err(40));
    assert_eq!(arranged(plan_of(&[1; 20])), Err(10));
}

#[test]
fn a_partition_that_is_most_of_its_table_is_written_side_by_side_and_concatenated() {
    assert_eq!(arranged(plan_of(&[14, 1])), Ok(vec![(PackMode::Concatenate, 7), (PackMode::Keep, 1)]));
}

#[test]
fn pieces_in_an_object_store_are_published_without_being_joined() {
    let mut plan = plan_of(&[14, 1]);
    plan.target.location = "s3://lake/db/t".to_owned();
    assert!(arranged(plan).unwrap_err() > 2);
}

#[test]
fn another_partitioning_regroups_the_whole_table_and_of_a_followed_one_each_partition() {
    assert_eq!(arranged(in_buckets(plan_of(&[4, 4]))), Ok(vec![(PackMode::Regroup, 4)]));
    assert_eq!(arranged(followed(in_buckets(plan_of(&[4, 4])))), Ok(vec![(PackMode::Regroup, 2); 2]));
}

#[test]
fn a_sort_order_regroups_each_partition_by_itself() {
    let mut plan = plan_of(&[4, 2]);
    let column = plan.target.columns[0].name.clone();
    plan.target.sort.push(OrderBy { column, descending: false, nulls_first: true, is_cast: false });
    assert_eq!(arranged(plan), Ok(vec![(PackMode::Regroup, 2), (PackMode::Regroup, 1)]));
}

#[test]
fn a_new_plan_keeps_a_packed_unit_only_if_all_its_parts_are_done() {
    let mut earlier = followed(in_buckets(plan_of(&[4, 4])));
    arrange(&mut earlier, &Granularity::NORMAL.with_coarse_batches());
    let done = Some((Hash256::default(), BatchTotals::default()));
    let mut plan = earlier.clone();
    let kept = carry::keep_batches(
        &mut plan,
        &earlier,
        &[done, done, done, None],
        true,
        &Granularity::NORMAL.with_coarse_batches(),
    );
    assert_eq!(kept.iter().map(|(position, ..)| *position).collect::<Vec<_>>(), [2, 3]);
    let last = &plan.stages.last().unwrap().batches;
    assert_eq!(inputs(last), inputs(earlier.writing_batches()));
    assert_eq!(inputs(plan.writing_batches()), inputs(&earlier.writing_batches()[2..]));
    let packs: Vec<_> = last.iter().map(|batch| batch.pack.map(|pack| (pack.count, pack.part))).collect();
    assert_eq!(packs, [(2, 0), (2, 1), (0, 0), (0, 1)].map(Some));
}

#[test]
fn the_plan_predicts_its_files_and_names_a_coarser_partitioning_for_tiny_ones() {
    let plan = plan_of(&[80; 3]);
    assert_eq!(prediction::known_partitions(&plan), Some(3));
    assert!(
        matches!(&prediction::notes(&plan, 3).sentences()[..], [note] if note.starts_with("expect about 6 data files of 512"))
    );
    let mut plan = in_buckets(plan_of(&[14]));
    assert_eq!(prediction::known_partitions(&plan), None);
    for (transform, coarser) in
        [(Transform::Day, "month"), (Transform::Bucket(2_520), "bucket[168]"), (Transform::Year, "none")]
    {
        plan.target.partitioning[0].transform = transform;
        let notes = prediction::notes(&plan, 2_520).sentences();
        assert!(notes[1].starts_with("warning: ") && notes[1].contains(coarser), "{notes:?}");
    }
}

fn sorted_without_duplicates(mut plan: Plan) -> Plan {
    let column = plan.target.columns[0].name.clone();
    let rule = Rule::KeepOne { key: vec![column.clone()], order: Vec::new() };
    plan.rules = crate::samples::ready("  clean: [{ dropDuplicates: exact }]\n").rules;
    plan.rules[0].rule = rule;
    plan.target.sort.push(OrderBy { column, descending: false, nulls_first: true, is_cast: false });
    plan.stages = stages::stages(&plan.source.files, &plan.source.columns, &plan.rules).0;
    plan
}

#[test]
fn no_batch_of_fifty_terabytes_reads_more_than_some_hundred_files() {
    let mut plan = plan_of(&[60_000]);
    plan.source.files.update(|file| {
        file.bytes = 800 << 20;
        file.rows = Some(22_000_000);
        file.row_groups = vec![22_000_000];
    });
    let mut plan = sorted_without_duplicates(plan);
    arrange(&mut plan, &Granularity::NORMAL);
    let kinds: Vec<StageKind> = plan.stages[1..].iter().map(|stage| stage.kind).collect();
    use StageKind::{Merge, Resolve, Shuffle, Write};
    assert_eq!(kinds, [Shuffle, Resolve, Shuffle, Write, Merge, Merge, StageKind::Pack]);
    for stage in &plan.stages[1..] {
        assert!(stage.batches.len() < 160_000);
        for batch in &stage.batches {
            let windows = batch.pack.and_then(|pack| pack.windows).unwrap_or(1);
            assert!(batch.reads.unwrap().count / windows <= 512);
        }
    }
    let packs = plan.stages.last().unwrap().batches.iter().map(|batch| batch.pack.unwrap());
    assert!(packs.clone().all(|pack| pack.carried().len() <= 1));
    assert!(packs.flat_map(|pack| pack.carried()).eq(0..60_000));
}

/// The sample plan with `rules`, over partitions with so many files. Each file has 8 MiB, in four row groups of `group_rows`.
fn small_table(partitions: &[usize], group_rows: u64, rules: &str) -> Plan {
    let mut plan = followed(plan_of(partitions));
    plan.source.files.update(|file| {
        file.bytes = 8 << 20;
        file.rows = Some(4 * group_rows);
        file.row_groups = vec![group_rows; 4];
    });
    plan.rules = crate::samples::ready(rules).rules;
    plan.stages = stages::stages(&plan.source.files, &plan.source.columns, &plan.rules).0;
    plan
}

const EXACT: &str = "  clean: [{ dropDuplicates: exact }]\n";

fn row_groups(plan: &Plan, batches: &[Batch]) -> Vec<(u32, u32)> {
    let mut groups = Vec::new();
    for input in batches.iter().flat_map(|batch| &batch.inputs) {
        let all = number(plan.source.files.at(input.file as usize).row_groups.len());
        let (first, count) = input.row_groups.unwrap_or((0, all));
        groups.extend((first..first + count).map(|group| (input.file, group)));
    }
    groups.sort_unstable();
    groups
}

/// The batches of each stage. Every stage that has inputs must have each row group once.
fn batch_counts(mut plan: Plan, sizes: &Granularity) -> Vec<usize> {
    let before = row_groups(&plan, plan.writing_batches());
    arrange(&mut plan, sizes);
    let once = plan.clone();
    arrange(&mut plan, sizes);
    assert_eq!(plan, once);
    for stage in plan.stages.iter().filter(|stage| stage.kind != StageKind::Resolve) {
        assert_eq!(row_groups(&plan, &stage.batches), before);
    }
    plan.stages.iter().map(|stage| stage.batches.len()).collect()
}

#[test]
fn a_small_table_gets_finer_batches_unless_that_would_make_smaller_files_or_a_node_is_older() {
    let sizes = &Granularity::NORMAL;
    assert_eq!(batch_counts(small_table(&[16], 1_000, ""), sizes), [16, 1]);
    assert_eq!(batch_counts(small_table(&[2], 1_000, ""), sizes), [4, 1]);
    assert_eq!(batch_counts(small_table(&[1], 1_000, ""), sizes), [1]);
    assert_eq!(batch_counts(small_table(&[1; 16], 1_000, ""), sizes), [16]);
    assert_eq!(batch_counts(small_table(&[16], 1_000, ""), &sizes.with_coarse_batches()), [4, 1]);
    let mut remote = small_table(&[16], 1_000, "");
    remote.target.location = "s3://lake/table".to_owned();
    assert_eq!(batch_counts(remote, sizes), [2]);
}

#[test]
fn adopted_files_get_finer_batches_but_stay_whole_and_before_the_copied_ones() {
    let mut plan = small_table(&[8], 1_000, "");
    let copied = plan.writing_batches()[1].clone();
    plan.strategy.adopting_batches = 1;
    plan.target.location = "s3://lake/table".to_owned();
    assert_eq!(batch_counts(plan.clone(), &Granularity::NORMAL), [5]);
    arrange(&mut plan, &Granularity::NORMAL);
    assert_eq!(plan.strategy.adopting_batches, 4);
    assert_eq!(plan.writing_batches()[4], copied);
}

#[test]
fn a_partition_that_loses_its_exact_duplicates_stays_in_one_batch_and_keys_get_more_ranges() {
    let sizes = &Granularity::NORMAL;
    assert_eq!(batch_counts(small_table(&[16], 50_000, EXACT), sizes), [1]);
    assert_eq!(batch_counts(small_table(&[2; 8], 1_000, EXACT), sizes), [8]);
    let mut keyed = small_table(&[16], 50_000, EXACT);
    keyed.rules[0].rule = Rule::KeepOne { key: vec![keyed.source.columns[0].name.clone()], order: Vec::new() };
    keyed.stages = stages::stages(&keyed.source.files, &keyed.source.columns, &keyed.rules).0;
    assert_eq!(batch_counts(keyed.clone(), sizes), [16, 7, 16, 1]);
    assert_eq!(batch_counts(keyed, &sizes.with_coarse_batches()), [4, 2, 4, 1]);
}

#[test]
fn the_finer_batches_of_a_new_plan_leave_out_the_partition_that_was_kept() {
    let sizes = Granularity::NORMAL;
    let mut earlier = small_table(&[4, 4], 1_000, "");
    arrange(&mut earlier, &sizes.with_coarse_batches());
    let mut plan = small_table(&[4, 4], 1_000, "");
    arrange(&mut plan, &sizes);
    let done = Some((Hash256::default(), BatchTotals::default()));
    assert_eq!(carry::keep_batches(&mut plan, &earlier, &[done, None], true, &sizes).len(), 1);
    assert_eq!(plan.writing_batches().len(), 8);
    assert_eq!(row_groups(&plan, plan.writing_batches()), row_groups(&earlier, &earlier.writing_batches()[1..]));
    assert_eq!(
        row_groups(&plan, &plan.stages.last().unwrap().batches),
        row_groups(&earlier, earlier.writing_batches())
    );
}
