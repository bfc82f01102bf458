//! The same files and rules give the same rows as one folder, as a merge, as a series of syncs and through a widening window.

use skein_tests::{Program, Readers, sized};

#[test]
fn drawn_files_and_rules_give_the_expected_rows_whichever_way_they_arrive() {
    let skein = Program::CommandLine.path().display().to_string();
    Readers::default().document("arrivals/run.py", &["--skein", &skein, "--seeds", sized("8", "200")]);
}
