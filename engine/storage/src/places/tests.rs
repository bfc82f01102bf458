//! Tests of paths and listings.

use super::*;

#[test]
fn a_subfolder_that_cannot_be_examined_is_not_taken_for_absent() {
    let root = tempfile::tempdir().unwrap();
    let has_log = |folder: &str| Places::local().has_subfolder(&root.path().join(folder), "_delta_log");
    fs::write(root.path().join("file"), "").unwrap();
    assert!(!has_log("").unwrap());
    assert!(!has_log("file").unwrap());
    // Unlike a missing permission, a link to itself also stops the root user.
    std::os::unix::fs::symlink("_delta_log", root.path().join("_delta_log")).unwrap();
    assert!(has_log("").unwrap());
    assert!(has_log("_delta_log").is_err());
}

#[test]
fn a_listing_that_reached_its_limit_is_refused_instead_of_taken_for_whole() {
    assert_eq!(complete(vec!["_SUCCESS", "a"], 3).unwrap().len(), 2);
    assert!(complete(vec!["_SUCCESS", "a", "b"], 3).unwrap_err().to_string().contains("more than 2 files"));
}

#[test]
fn locations_in_stores_are_joined_cut_and_compared_as_paths_are() {
    let table = plain("s3a://lake/w/t/").unwrap();
    assert_eq!(table, Path::new("s3://lake/w/t"));
    let file = table.join("dt=2024-01-01 10%3A00/f");
    assert_eq!(file.to_str(), Some("s3://lake/w/t/dt=2024-01-01 10%3A00/f"));
    assert!(file.starts_with("s3://lake/w") && !file.starts_with("s3://lak"));
    assert_eq!(file.strip_prefix(&table).unwrap().to_str(), Some("dt=2024-01-01 10%3A00/f"));
    assert_eq!(table.parent(), Some(Path::new("s3://lake/w")));
    assert_eq!(plain("s3://lake/w/../x").unwrap_err().kind(), io::ErrorKind::InvalidInput);
    assert_eq!(plain("s3://lake/./x").unwrap_err().kind(), io::ErrorKind::InvalidInput);
    assert_eq!(place_of("s3://lake/t", "s3://other/f"), Path::new("s3://other/f"));
    assert_eq!(place_of("/t", "n=1/f"), Path::new("/t/n=1/f"));
}
