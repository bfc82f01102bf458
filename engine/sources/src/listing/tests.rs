//! Tests of the walk over a table's folder.

use std::fs;

use skein_engine_storage::places::Places;
use skein_model::connection::HiveFiles;
use skein_model::ids::TableName;
use skein_model::problem::Problem;
use tempfile::TempDir;

use super::*;

fn table(files: &[&str]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for file in files {
        let path = folder.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, if file.ends_with("empty") { "" } else { "x" }).unwrap();
    }
    folder
}

fn described(columns: &[(&str, &str)], known: Option<&[&str]>) -> Partitions<'static> {
    let columns = columns.iter().map(|(name, text)| ((*name).to_owned(), text.parse().unwrap())).collect();
    let values = |text: &&str| partitions::specification(text).unwrap().into_iter().map(|level| level.value).collect();
    Partitions::Described { columns, known: known.map(|known| known.iter().map(values).collect()), lists: false }
}

fn walk(folder: &TempDir, partitions: &Partitions) -> (Listing, Vec<Problem>, Vec<String>) {
    let warehouse = folder.path().to_str().unwrap().to_owned();
    let roots = Roots::of(&HiveFiles::at(warehouse), &Places::local());
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let listing = list(
        &roots.resolve(folder.path()).unwrap(),
        &roots,
        (partitions, Coverage::ALL),
        &Default::default(),
        None,
        &mut findings,
    );
    let (problems, notes) = findings.finish();
    (listing, problems, notes.sentences())
}

fn partitions_of(listing: &Listing) -> impl Iterator<Item = &Partition> {
    (0..listing.files.len()).map(|position| listing.files.list.partition_at(position))
}

fn names(listing: &Listing) -> Vec<String> {
    listing.files.iter().map(|file| file.relative).collect()
}

#[test]
fn a_walk_ends_at_the_first_file_above_the_limit() {
    let folder = table(&["n=1/a", "n=1/b", "n=2/a", "n=2/b", "other/a"]);
    let roots = Roots::of(&HiveFiles::at(folder.path().to_str().unwrap()), &Places::local());
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let reach = (&Partitions::FromFolders, Coverage { most_files: 2, ..Coverage::ALL });
    let listing = list(&roots.resolve(folder.path()).unwrap(), &roots, reach, &Default::default(), None, &mut findings);
    let problems: Vec<String> = findings.finish().0.into_iter().map(|problem| problem.what).collect();
    assert_eq!(problems, ["The table has more than 2 data files"]);
    assert_eq!(listing.files.len(), 0);
}

#[test]
fn a_staging_folder_that_cannot_be_read_fails_a_poll() {
    let folder = table(&["a", "_temporary/0/x"]);
    let poll = || {
        let roots = Roots::of(&HiveFiles::at(folder.path().to_str().unwrap()), &Places::local());
        let mut findings = Findings::new(&TableName::new("d", "t"));
        let reach = (&Partitions::FromFolders, Coverage { finds_signs: true, ..Coverage::ALL });
        let table = roots.resolve(folder.path()).unwrap();
        let listing = list(&table, &roots, reach, &Default::default(), None, &mut findings);
        findings.into_result().map(|()| listing.writers)
    };
    let link = |name: &str, to: &str| std::os::unix::fs::symlink(to, folder.path().join("_temporary").join(name));
    link("vanished", "nowhere").unwrap();
    assert!(poll().unwrap()[0].modified_at > 0);
    // Unlike a missing permission, a link to itself also stops the root user.
    link("loop", "loop").unwrap();
    assert_eq!(poll().unwrap_err().code(), Code::SourceUnreadable);
}

#[test]
fn side_files_are_no_data_whatever_they_are() {
    let folder = table(&["b", "a", "_SUCCESS", ".a.crc", "_temporary/0/x", ".hive-staging/x", "zero_empty"]);
    let (listing, problems, notes) = walk(&folder, &described(&[], None));
    assert_eq!(names(&listing), ["a", "b"]);
    assert!(problems.is_empty(), "{problems:?}");
    assert_eq!(notes.len(), 2, "{notes:?}");
    assert!(notes[0].ends_with(r#"".hive-staging/", "_temporary/"."#) && notes[1].contains("zero_empty"), "{notes:?}");
}

#[test]
fn partition_values_are_decoded_in_the_order_of_the_columns() {
    let folder = table(&[
        "Country=01/n=0/f",
        "Country=S%2F1/n=1/f",
        "Country=__HIVE_DEFAULT_PARTITION__/n=__HIVE_DEFAULT_PARTITION__/f",
    ]);
    let (listing, problems, _) = walk(&folder, &described(&[("country", "string"), ("n", "int")], None));
    assert!(problems.is_empty(), "{problems:?}");
    let values: Vec<Vec<Option<&str>>> =
        partitions_of(&listing).map(|partition| partition.iter().map(Option::as_deref).collect()).collect();
    assert_eq!(values, [vec![Some("01"), Some("0")], vec![Some("S/1"), Some("1")], vec![None, None]]);
}

#[test]
fn what_does_not_fit_the_layout_is_named() {
    let columns = [("dt", "date")];
    for (bad, why) in [
        ("f", "wrong level"),
        ("dt=2024-02-30/f", "no date"),
        ("day=2024-01-01/f", "another key"),
        ("dt=2024-01-01/hour=1/f", "one level too many"),
        ("dt=2024-01-01/sub/f", "no partition"),
        ("dt=%ff/f", "no text"),
    ] {
        let folder = table(&["dt=2024-01-02/f", bad]);
        let (_, problems, _) = walk(&folder, &described(&columns, None));
        let codes: Vec<Code> = problems.iter().map(|problem| problem.code).collect();
        assert_eq!(codes, [Code::PartitionLayout], "{why}");
    }
}

#[test]
fn partitions_that_the_description_lacks_are_no_data() {
    let folder = table(&["dt=1/f", "dt=2/f"]);
    let (listing, problems, notes) = walk(&folder, &described(&[("dt", "string")], Some(&["dt=1", "dt=3"])));
    assert_eq!(names(&listing), ["dt=1/f"]);
    assert!(problems.is_empty());
    assert_eq!(notes.len(), 2, "{notes:?}");
    assert!(notes[1].contains("dt=2"));
}

#[test]
fn without_a_description_the_folders_name_the_columns() {
    let folder = table(&["Year=2024/m=1/f", "year=2025/M=2/f"]);
    let (listing, problems, _) = walk(&folder, &Partitions::FromFolders);
    assert!(problems.is_empty(), "{problems:?}");
    assert_eq!(listing.keys, ["year", "m"]);
    let folder = table(&["a=1/f", "f"]);
    let (_, problems, _) = walk(&folder, &Partitions::FromFolders);
    assert_eq!(problems[0].code, Code::PartitionLayout);
}

#[test]
fn tables_whose_format_knows_which_files_count_are_refused_whoever_describes_them() {
    let kept: [(&[&str], &str, Code); 8] = [
        (&["delta_0000001_0000001_0000/bucket_00000", "f"], "transactional", Code::LayoutUnsupported),
        (&["dt=1/base_5/bucket_00000"], "transactional", Code::LayoutUnsupported),
        (&["_delta_log/0.json", "f"], "Delta Lake", Code::FormatUnsupported),
        (&["_delta_log/0.json", "dt=1/f"], "Delta Lake", Code::FormatUnsupported),
        (&[".hoodie/hoodie.properties", "dt=1/f"], "Hudi", Code::FormatUnsupported),
        (&["dt=1/.hoodie_partition_metadata", "dt=1/f", "dt=2/f"], "Hudi", Code::FormatUnsupported),
        (&["metadata/v1.metadata.json", "data/f"], "Iceberg", Code::FormatUnsupported),
        (&["snapshot/snapshot-1", "manifest/m", "schema/schema-0", "bucket-0/f"], "Paimon", Code::FormatUnsupported),
    ];
    for (files, name, code) in kept {
        let folder = table(files);
        let columns: &[(&str, &str)] =
            if files.iter().any(|file| file.contains('=')) { &[("dt", "string")] } else { &[] };
        for partitions in [Partitions::FromFolders, described(columns, None)] {
            let (listing, problems, _) = walk(&folder, &partitions);
            assert_eq!(names(&listing), [""; 0], "{files:?}");
            let [problem] = problems.as_slice() else { panic!("{files:?}: {problems:?}") };
            assert!(problem.code == code && problem.what.contains(name), "{files:?}: {problem:?}");
            assert!(!problem.next.to_lowercase().contains("move"), "{problem:?}");
        }
    }
}

#[test]
fn a_partition_or_the_data_folder_of_such_a_table_is_no_table_by_itself() {
    for (files, part) in [
        (["t/_delta_log/0.json", "t/dt=1/hour=2/f"], "t/dt=1/hour=2"),
        (["t/_delta_log/0.json", "t/Xq/f"], "t/Xq"),
        (["t/_delta_log/0.json", "t/dt=1/a/b/f"], "t/dt=1/a/b"),
        (["t/metadata/v1.metadata.json", "t/data/0110/f"], "t/data/0110"),
        (["t/metadata/v1.metadata.json", "t/data/f"], "t/data"),
    ] {
        let folder = table(&files);
        let roots = Roots::of(&HiveFiles::at(folder.path().join(part).to_str().unwrap().to_owned()), &Places::local());
        let mut findings = Findings::new(&TableName::new("d", "t"));
        let located = roots.resolve(&folder.path().join(part)).unwrap();
        let listing =
            list(&located, &roots, (&described(&[], None), Coverage::ALL), &Default::default(), None, &mut findings);
        assert_eq!((names(&listing), findings.finish().0.len()), (vec![], 1), "{part}");
    }
}

#[test]
fn files_in_the_folders_of_a_union_count_as_those_beside_them() {
    let folder =
        table(&["dt=1/HIVE_UNION_SUBDIR_1/f", "dt=1/HIVE_UNION_SUBDIR_12/f", "dt=2/1/000000_0", "dt=2/2/000001_0"]);
    for partitions in [described(&[("dt", "string")], None), Partitions::FromFolders] {
        let (listing, problems, _) = walk(&folder, &partitions);
        assert!(problems.is_empty(), "{problems:?}");
        let values: Vec<Option<&str>> = partitions_of(&listing).map(|partition| partition[0].as_deref()).collect();
        assert_eq!(values, [Some("1"), Some("1"), Some("2"), Some("2")]);
    }
    for bad in ["HIVE_UNION_SUBDIR_1/f", "dt=1/2024/data.csv", "dt=1/HIVE_UNION_SUBDIR_x/f"] {
        let (_, problems, _) = walk(&table(&["dt=1/f", bad]), &described(&[("dt", "string")], None));
        assert_eq!(problems[0].code, Code::PartitionLayout, "{bad}");
    }
}

/// Lists a table whose folder has these lists, of files below `@`.
fn listed(files: &[&str], lists: &[(&str, &str)]) -> (TempDir, Listing, Vec<Problem>) {
    let folder = table(files);
    for (list, text) in lists {
        let path = folder.path().join("t").join(list);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text.replace('@', folder.path().canonicalize().unwrap().to_str().unwrap())).unwrap();
    }
    let roots = Roots::of(&HiveFiles::at(folder.path().to_str().unwrap().to_owned()), &Places::local());
    let mut findings = Findings::new(&TableName::new("d", "t"));
    let columns = if lists[0].0.contains('=') { vec![("dt".to_owned(), DataType::String)] } else { Vec::new() };
    let partitions = Partitions::Described { columns, known: None, lists: true };
    let listing = list(
        &roots.resolve(&folder.path().join("t")).unwrap(),
        &roots,
        (&partitions, Coverage::ALL),
        &Default::default(),
        None,
        &mut findings,
    );
    (folder, listing, findings.finish().0)
}

#[test]
fn lists_of_files_are_followed_into_the_allowed_roots() {
    let files = ["elsewhere/a", "elsewhere/more/b", "elsewhere/more/_SUCCESS", "t/dt=2/.c.crc"];
    let lists = [("dt=1/manifest", "file:@/elsewhere/a\r\n\n"), ("dt=2/manifest", "@/elsewhere/more")];
    let (folder, listing, problems) = listed(&files, &lists);
    assert!(problems.is_empty(), "{problems:?}");
    let root = folder.path().canonicalize().unwrap();
    let path = |file: &str| root.join(file).to_str().unwrap().to_owned();
    assert_eq!(names(&listing), [path("elsewhere/a"), path("elsewhere/more/b")]);
    let values: Vec<Option<&str>> = partitions_of(&listing).map(|partition| partition[0].as_deref()).collect();
    assert_eq!(values, [Some("1"), Some("2")]);
    for (list, code) in [
        ("@/elsewhere/gone", Code::SourceUnreadable),
        ("/etc/hostname", Code::LocationForbidden),
        ("hdfs://nn/f", Code::LocationForbidden),
        ("@/elsewhere/a\n@/elsewhere/a", Code::LayoutUnsupported),
        ("@/elsewhere", Code::PartitionLayout),
    ] {
        let (_, _, problems) = listed(&files[..3], &[("manifest", list)]);
        let [problem] = problems.as_slice() else { panic!("{list}: {problems:?}") };
        assert_eq!(problem.code, code, "{problem:?}");
        assert!(format!("{problem:?}").contains("SymlinkTextInputFormat"), "{problem:?}");
    }
}

#[cfg(unix)]
#[test]
fn a_linked_file_outside_the_roots_is_forbidden() {
    let outside = table(&["secret"]);
    let folder = table(&["f"]);
    std::os::unix::fs::symlink(outside.path().join("secret"), folder.path().join("g")).unwrap();
    let (listing, problems, _) = walk(&folder, &described(&[], None));
    assert_eq!(names(&listing), ["f"]);
    assert_eq!(problems[0].code, Code::LocationForbidden);
}
