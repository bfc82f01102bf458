//! `skein approve POLICY` gives one kind of approval.

use skein_tests::policy;

use super::three_days;

#[test]
fn an_approval_that_could_mean_a_plan_or_a_cut_over_is_refused_and_names_both_commands() {
    let world = three_days();
    let node = world.start();
    let cli = &node.cli;
    let document = policy("music", "music.*", "cutover: { quiet: 1s }");
    cli.migrate(&document);
    world.write(&[("music.db/songs/a", "SELECT 1 AS id")]);
    cli.apply(&document);
    cli.run(&["cutover", "--policy", "music", "--except", "music.songs", "--yes"]).ended_with(3);

    let refusal = cli.run(&["approve", "music", "--yes"]).ended_with(1).stderr;
    let refusal = Vec::from_iter(refusal.split_whitespace()).join(" ");
    assert!(refusal.contains("skein cutover music.plays --approve"), "{refusal}");
    assert!(refusal.contains("skein approve --policy music"), "{refusal}");
    assert_eq!(cli.show("music.songs")["row"]["phase"], "approval");
    assert_eq!(cli.document(&["cutovers", "1"])["waitsFor"], "approve");

    cli.run(&["approve", "--policy", "music", "--yes"]).ended_with(0);
    assert_eq!(cli.document(&["cutovers", "1"])["waitsFor"], "approve");
    cli.run(&["approve", "music", "--yes"]).ended_with(0);
    assert_ne!(cli.document(&["cutovers", "1"])["waitsFor"], "approve");
}
