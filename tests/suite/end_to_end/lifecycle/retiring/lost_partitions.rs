//! Partitions that vanish from the new table during its probation.

use skein_tests::until;

use crate::lifecycle::{PLAYS, follow, followed, three_days};

#[test]
fn lost_partitions_need_attention_until_a_person_retires_the_source() {
    let world = three_days();
    let node = world.start();
    let cli = &node.cli;
    cli.apply(&followed("cutover: { quiet: 1s, probation: 1s }"));
    cli.run(&["cutover", PLAYS, "--yes"]).ended_with(3);
    cli.run(&["cutover", PLAYS, "--yes", "--confirm"]).ended_with(0);
    world.outside(&["delete", PLAYS, "id < 200"]);
    until("the loss is noticed", || follow(cli)["problem"].as_object().cloned());

    let names_it = |command: &[&str]| {
        let answer = cli.run(command);
        let text = answer.stdout + &answer.stderr;
        text.contains(PLAYS) && text.contains("dt=1")
    };
    let views: [&[&str]; 3] = [&["inbox"], &["status"], &["list", "--state", "attention"]];
    for view in views {
        assert!(names_it(view), "{view:?}");
    }
    assert_eq!(cli.show(PLAYS)["next"]["kind"], "inspect");
    assert_eq!(cli.status()["next"]["kind"], "inspect");

    assert!(names_it(&["retire", PLAYS]), "the checks precede the question");
    cli.run(&["retire", PLAYS, "--yes"]).ended_with(0);
    for view in views {
        assert!(!names_it(view), "{view:?}");
    }
}
