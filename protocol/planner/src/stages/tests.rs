use super::*;

fn file(path: &str, partition: &str, bytes: u64, row_groups: &[u64]) -> SourceFile {
    SourceFile {
        path: path.to_owned(),
        bytes,
        modified_nanos: 1,
        version: "1".to_owned(),
        partition: vec![Some(partition.to_owned())],
        rows: Some(row_groups.iter().sum()),
        row_groups: row_groups.to_vec(),
        deleted: None,
        borders: Vec::new(),
    }
}

fn stages(files: &[SourceFile], rules: &[PlannedRule]) -> (Vec<Stage>, Option<WorkNote>) {
    let key = SourceColumn { name: "p".to_owned(), data_type: skein_model::types::DataType::String, partition: true };
    super::stages(&files.to_vec().into(), &[key], rules)
}

fn rule(rule: Rule) -> PlannedRule {
    PlannedRule { id: "clean[0]".to_owned(), rule }
}

#[test]
fn files_of_one_partition_meet_in_one_batch_when_duplicates_are_dropped() {
    let mb = 1 << 20;
    let files: Vec<SourceFile> =
        (0..40).map(|n| file(&format!("f{n}"), &format!("p{}", n % 7), 9 * mb, &[1000])).collect();
    let (stages, note) = stages(&files, &[rule(Rule::DropExactDuplicates)]);
    assert_eq!((stages.len(), note), (1, None));
    let mut seen = std::collections::BTreeMap::new();
    for (number, batch) in stages[0].batches.iter().enumerate() {
        for input in &batch.inputs {
            let partition = files[input.file as usize].partition.clone();
            assert_eq!(*seen.entry(partition).or_insert(number), number);
        }
    }
    assert_eq!(stages[0].batches.iter().map(|batch| batch.inputs.len()).sum::<usize>(), 40);
    assert_eq!(stages[0].batches.len(), 7, "each partition has more bytes than a batch should");
}

#[test]
fn a_large_file_is_cut_between_its_row_groups_and_no_group_is_lost() {
    let files = [file("big", "p", 1 << 30, &[100; 32])];
    let (stages, _) = stages(&files, &[]);
    let mut next = 0;
    for batch in &stages[0].batches {
        let (first, count) = batch.inputs[0].row_groups.unwrap();
        assert_eq!(first, next);
        next += count;
    }
    assert_eq!(next, 32);
    assert!(stages[0].batches.len() >= 16);
    assert_eq!(stages[0].batches.iter().map(|batch| batch.rows.unwrap()).sum::<u64>(), 3200);
}

#[test]
fn keys_and_partitions_that_are_too_large_are_resolved_before_the_writing() {
    let small = [file("f", "p", 1000, &[10])];
    let keep = Rule::KeepOne { key: vec!["i".to_owned()], order: Vec::new() };
    assert_eq!(stages(&small, &[rule(keep)]).0.len(), 3);
    let large = [file("f", "p", 1 << 31, &[1 << 20; 20])];
    let (staged, note) = stages(&large, &[rule(Rule::DropExactDuplicates)]);
    assert_eq!(staged[0].kind, StageKind::Identify { ranges: 10 });
    assert_eq!(staged[1].batches.len(), 10);
    assert!(note.is_some());
    assert_eq!(stages(&large, &[]).0.len(), 1);
}

#[test]
fn an_empty_source_has_no_batches() {
    for rules in [vec![], vec![rule(Rule::DropExactDuplicates)]] {
        let (stages, _) = stages(&[], &rules);
        assert!(stages.iter().all(|stage| stage.batches.is_empty()));
    }
}
