use serde_json::json;

use super::*;
use crate::plan::source_changes::differences;
use crate::random::Random;
use crate::source::DeletedRows;

fn spark_file(number: u64) -> SourceFile {
    let day = number / 10;
    let job = uuid::Uuid::from_u128(u128::from(day + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
    SourceFile {
        path: format!("day={day:06}/part-{:05}-{job}.c000.snappy.parquet", number % 10),
        bytes: 25_000_000 + number,
        modified_nanos: 1_700_000_000_000_000_000 + number * 1_234_567,
        version: format!("{}-1700000000.{:09}", 5_000_000 + number, number * 7919),
        partition: vec![Some(format!("{day:06}"))],
        rows: Some(600_000),
        row_groups: vec![600_000],
        deleted: None,
        borders: Vec::new(),
    }
}

fn any_file(random: &mut Random) -> SourceFile {
    // `é` and `è` share their first byte, and `é` and `©` their last.
    let text = |random: &mut Random| -> String {
        (0..random.place(5)).map(|_| ["a", "é", "è", "©", "/", "="][random.place(6)]).collect()
    };
    let number = |random: &mut Random| [0, 127, 128, u64::MAX][random.place(4)];
    let numbers = |random: &mut Random| -> Vec<u64> { (0..random.place(3)).map(|_| number(random)).collect() };
    SourceFile {
        path: text(random),
        bytes: number(random),
        modified_nanos: number(random),
        version: text(random),
        partition: (0..random.place(3)).map(|_| Some(text(random)).filter(|value| value.len() < 3)).collect(),
        rows: numbers(random).pop(),
        row_groups: numbers(random),
        deleted: numbers(random)
            .pop()
            .map(|hash| Box::new(DeletedRows { delete_files: Some(hash), ..Default::default() })),
        borders: numbers(random),
    }
}

fn stored_pages(list: &SourceFiles) -> LoadedPages {
    list.pages().map(|page| page.document()).map(|page| (page.reference(), Arc::new(page.parse().unwrap()))).collect()
}

#[test]
fn any_files_read_back_from_stored_pages_in_order_and_by_position() {
    let mut random = Random(1);
    let files: Vec<SourceFile> = (0..1_100).map(|_| any_file(&mut random)).collect();
    for files_per_page in [1, 16, 17, FILES_PER_PAGE] {
        let mut list = SourceFiles::from(files.clone());
        list.paginate(files_per_page);
        let pages = stored_pages(&list);
        list.unload();
        assert_eq!(list.len(), files.len());
        list.load(&pages).unwrap();

        assert_eq!(list.to_vec(), files);
        assert!(list.iter().rev().eq(files.iter().rev().cloned()));
        assert!(list.iter().step_by(7).eq(files.iter().step_by(7).cloned()));
        assert_eq!(list.partitions(), files.iter().map(|file| &file.partition).collect());
        assert_eq!(list.get(files.len()), None);
        assert_eq!(serde_json::from_value::<SourceFiles>(json!(list)).unwrap().to_vec(), files);
    }
}

#[test]
fn pages_do_not_depend_on_how_the_list_was_built() {
    let mut pushed: SourceFiles = (0..3_000).map(spark_file).collect();
    let mut appended: SourceFiles = (0..5).map(spark_file).collect();
    appended.append(&(5..3_000).map(spark_file).collect());
    for list in [&mut pushed, &mut appended] {
        list.paginate(FILES_PER_PAGE);
        list.unload();
    }
    assert_eq!(pushed.missing_pages().count(), 3);
    assert!(pushed.missing_pages().eq(appended.missing_pages()));
}

#[test]
fn the_encoding_is_small_and_stays_what_approved_plans_have() {
    let list: SourceFiles = (0..1_000).map(spark_file).collect();
    let page = list.slots[0].loaded();
    assert!(page.encoded_bytes() < 55 * 1_000, "{}", page.encoded_bytes());
    assert_eq!(page.document().reference().hash().short(), "66a3873e3c44");
}

#[test]
#[should_panic(expected = "must be loaded")]
fn a_page_that_is_not_loaded_does_not_look_empty() {
    let mut list: SourceFiles = (0..4).map(spark_file).collect();
    list.paginate(2);
    let _ = list.excerpt([0]).to_vec();
}

#[test]
fn a_damaged_page_is_refused_or_can_be_read_completely() {
    let mut random = Random(2);
    let list: SourceFiles = (0..40).map(|_| any_file(&mut random)).collect();
    let intact = list.slots[0].loaded().document();
    let mut refused = 0;
    for position in 0..intact.content().len() {
        let mut damaged = intact.content().to_vec();
        damaged[position] = b"A/09"[random.place(4)];
        match serde_json::from_slice::<FilePage>(&damaged) {
            Ok(page) => assert_eq!(page.files_from(0).count(), page.len()),
            Err(_) => refused += 1,
        }
    }
    assert!(refused > 0);
}

#[test]
fn sorting_in_runs_is_stable() {
    let mut random = Random(3);
    let mut files: Vec<SourceFile> = (0..500).map(|_| any_file(&mut random)).collect();
    let mut list = SourceFiles::from(files.clone());
    list.merge_sorted_runs(37);
    files.sort_by(|one, other| one.path.cmp(&other.path));
    assert_eq!(list.to_vec(), files);
    assert!(files.iter().all(|file| list.at(list.position_of(&file.path).unwrap()).path == file.path));
    assert_eq!(list.position_of("b"), None);
}

#[test]
fn changes_are_found_in_a_listing_of_any_order() {
    let planned: SourceFiles = (1..30).map(spark_file).collect();
    assert_eq!(differences(&planned, &planned.iter().rev().collect()), None);

    let listed: SourceFiles = (0..42).rev().filter(|number| *number != 7).map(spark_file).collect();
    let why = differences(&planned, &listed).unwrap().why;
    assert!(why.starts_with(&format!("removed: {}; added: {}", spark_file(7).path, spark_file(0).path)), "{why}");
    assert!(why.ends_with("; and 4 more"), "{why}");
}
