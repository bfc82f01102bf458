//! Plans whose files are stored in pages.

use std::sync::Arc;

use skein_model::hash::{Hash256, canonical_json};
use skein_model::ids::{BatchId, BatchNo, StageNo, TableName};
use skein_model::inspection::Inspection;
use skein_model::pages::{Granularity, named_by};
use skein_model::plan::{Plan, Planned};
use skein_model::source::{DeltaFormat, LoadedPages, OtherFormat, SourceFile, SourceFormat};

use crate::samples::{inspection, planned, policy};
use crate::{format, merge, script};

const SIZES: Granularity = Granularity { files_per_page: 7, inline_files: 10, ..Granularity::NORMAL };

/// From 256 files on, four of them make a batch.
fn table(name: &str, files: usize) -> Inspection {
    let model = inspection().files.at(0);
    let file = |number: usize| SourceFile {
        path: format!("dt={:04}/{name}-{}", number / 10, number % 10),
        partition: vec![Some(format!("{:04}", number / 10))],
        bytes: 64 << 20,
        ..model.clone()
    };
    Inspection { dataset: TableName::new("music", name), files: (0..files).map(file).collect(), ..inspection() }
}

fn inline(table: &Inspection) -> Plan {
    match planned("", table) {
        Planned::Ready(plan) => *plan,
        Planned::Refused(refusal) => panic!("{:?}", refusal.problems),
    }
}

fn paged(table: &Inspection) -> Plan {
    let mut plan = inline(table);
    plan.paginate(&SIZES);
    plan
}

/// The root and the pages as a node reads them.
fn stored(plan: &Plan) -> (Plan, LoadedPages) {
    let json = canonical_json(&plan.root()).unwrap();
    assert_eq!(Hash256::of(json.as_bytes()), plan.hash());
    let pages = plan.pages().into_iter().map(|page| page.document());
    let pages: LoadedPages = pages.map(|page| (page.reference(), Arc::new(page.parse().unwrap()))).collect();
    assert_eq!(named_by(json.as_bytes()).len(), pages.len());
    (format::read(json.as_bytes()).unwrap(), pages)
}

fn id(batch: u32) -> BatchId {
    BatchId { stage: StageNo(0), batch: BatchNo(batch) }
}

/// The plan as a borrowing node's worker gets it.
fn sent_to_worker(root: &Plan, pages: &LoadedPages, batch: BatchId) -> String {
    let own = root.missing_pages_of(batch).into_iter().map(|name| (name, pages[&name].clone())).collect();
    serde_json::to_string(&root.for_batch(batch, &own).unwrap()).unwrap()
}

#[test]
fn a_small_plan_keeps_its_hash_and_a_large_ones_hash_covers_each_file() {
    assert_eq!(paged(&table("t", 10)).hash(), inline(&table("t", 10)).hash());

    let mut changed = table("t", 11);
    changed.files.update_at(9, |file| file.modified_nanos += 1);
    assert!(paged(&changed).is_paged());
    assert_ne!(paged(&changed).hash(), paged(&table("t", 11)).hash());
}

#[test]
fn a_root_has_the_totals_and_becomes_whole_only_with_every_page() {
    let plan = paged(&table("t", 300));
    let (root, mut pages) = stored(&plan);
    assert_eq!((root.source.files.len(), root.source_rows(), root.source_bytes()), (300, Some(3_000), 300 << 26));
    assert_eq!(root.hash(), plan.hash());
    assert_eq!(script::render(&root), plan.script);
    assert!(root.stages[0].batches.iter().all(|batch| batch.inputs.len() == 1));

    let mut whole = root.clone().into_whole(&pages).unwrap();
    whole.source.files.inline();
    whole.dated_partitions = None;
    assert_eq!(whole.hash(), inline(&table("t", 300)).hash());
    pages.pop_last();
    assert!(root.into_whole(&pages).is_err());
}

#[test]
fn what_a_worker_gets_does_not_grow_with_the_table() {
    let [small, large] = [300, 3_000].map(|files| {
        let mut plan = paged(&table("t", files));
        plan.source.format = SourceFormat::Delta(DeltaFormat {
            by_ids: false,
            fields: Vec::new(),
            partition_columns: vec!["dt".to_owned()],
            partition_values: plan.source.files.iter().map(|file| (file.path, file.partition)).collect(),
        });
        let odd = (1..).step_by(2).take(files / 2).collect();
        plan.source.other_formats = vec![OtherFormat { format: SourceFormat::Orc(Default::default()), files: odd }];
        let (root, pages) = stored(&plan);
        sent_to_worker(&root, &pages, id(5))
    });
    assert!(large.len() < small.len() + 20, "{} and {}", small.len(), large.len());

    let source = serde_json::from_str::<Plan>(&large).unwrap().source;
    let SourceFormat::Delta(delta) = source.format_of(20) else { panic!("even files have the table's format") };
    assert_eq!(delta.values_of(&source.files.at(20).path)["dt"], "0002");
    assert!(matches!(source.format_of(21), SourceFormat::Orc(_)));
}

#[test]
fn each_batch_of_a_merge_finds_its_files_in_their_tables() {
    let mut unsorted = table("c", 9);
    unsorted.files = unsorted.files.iter().rev().collect();
    // `a-b/` sorts before `a/`, although `a` sorts before `a-b`.
    let others = vec![table("a-b", 101), table("b", 1), unsorted, table("d", 0), table("e", 30)];
    let union = merge::unite(&policy(""), [vec![table("a", 150)], others].concat(), &Default::default());
    let whole = inline(&union);
    let (root, pages) = stored(&paged(&union));
    assert_eq!(root.merged.iter().filter(|table| table.files.is_paged()).count(), 3);
    let found = |plan: &Plan, file| {
        let (table, position) = plan.table_of(file).unwrap();
        (table.dataset.clone(), table.files.at(position as usize))
    };
    for (number, batch) in (0..).zip(&whole.stages[0].batches) {
        let excerpt: Plan = serde_json::from_str(&sent_to_worker(&root, &pages, id(number))).unwrap();
        assert_eq!(excerpt.batch(id(number)), Some(batch));
        assert_eq!(excerpt.batch(id(number + 1)), None);
        assert!(batch.inputs.iter().all(|input| found(&excerpt, input.file) == found(&whole, input.file)));
    }
}
