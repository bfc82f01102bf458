//! A fleet of three processes that loses a node.

use skein_tests::{Cli, Readers, install_story_readers};

#[test]
fn a_node_is_killed_and_the_others_publish_the_tables_that_it_had_begun() {
    install_story_readers();
    let folder = tempfile::tempdir().unwrap();
    let path = |relative: &str| folder.path().join(relative).to_str().unwrap().to_owned();

    // Enough work that some of it is left whenever the kill comes.
    let size = ["--datasets=16", "--rows=5000", "--nodes=3"];
    let answer = Cli::alone()
        .run(&[&["demo", "--dir", &path(""), "--kill-one", "--verbose", "--exit"], &size[..]].concat())
        .ended_with(0);

    assert!(answer.stderr.contains("is killed while it holds"), "{}", answer.stderr);
    for expected in
        ["16 of 16 tables are published", "adopted by node", "The other nodes took over", "old tables are retired"]
    {
        assert!(answer.stdout.contains(expected), "{expected}: {}", answer.stdout);
    }
    let comparison = [
        "--warehouse",
        &path("legacy/warehouse"),
        "--description",
        &path("legacy/metastore.json"),
        "--catalog",
        &path("lake/catalog.db"),
        "--all",
        "--add",
        "description=''",
        "--distinct",
    ];
    let report = Readers::default().document("compare.py", &comparison);
    assert_eq!(report["totals"]["agree"], 16, "{report:#}");
}
