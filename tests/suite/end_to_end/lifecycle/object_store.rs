//! Tables in an object store that counts requests and has faults. The story is in `tests/python/stores`.

use skein_tests::{Program, World};

#[test]
fn tables_in_an_object_store_cost_few_requests_and_its_faults_cause_no_wrong_row() {
    let node = Program::Node.path();
    let programs = node.parent().expect("a program is in a folder").display().to_string();
    let (code, report) = World::empty().readers.run("stores/story.py", &["--programs", &programs], "");
    assert_eq!(code, 0, "{report}");
}
