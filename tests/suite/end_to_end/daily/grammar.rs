//! Every verb takes a policy or a table, commands can be repeated, and a terminal is asked until the work is done.

use serde_json::json;
use skein_tests::{Node, World, policy, python, run, until};

use super::terminal::Terminal;

const ROWS: &str = "SELECT i AS id FROM range(50) t(i)";

fn shop() -> (World, Node) {
    let world = World::with(&[("shop.db/orders/a", ROWS), ("shop.db/refunds/a", ROWS)]);
    let document = policy("shop", "shop.*", "cutover: { quiet: 1s, probation: 1h }");
    std::fs::write(world.root().join("policy.yaml"), document).expect("it can be written");
    let node = world.start();
    (world, node)
}

/// Runs `skein` on a terminal, on which a person gives these answers. Returns the screen.
#[track_caller]
fn answering(world: &World, node: &Node, answers: &[&str], arguments: &str, code: i32) -> String {
    let spawn = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";
    let typed = answers.join("\\n");
    let line = format!("printf '{typed}\\n' | NO_COLOR=1 '{}' -c '{spawn}' skein {arguments}", python().display());
    let mut shell = node.cli.shell(&line);
    shell.current_dir(world.root());
    let screen = run(shell, "").ended_with(code).stdout;
    assert_eq!(screen.matches("[y/N]").count(), answers.len(), "{screen}");
    screen
}

#[test]
fn on_a_terminal_apply_and_cutover_ask_and_run_to_the_end() {
    let (world, node) = shop();
    answering(&world, &node, &["n"], "apply policy.yaml", 3);
    assert_eq!(node.cli.show("shop.orders")["row"]["phase"], "approval");
    assert!(answering(&world, &node, &["y"], "apply policy.yaml", 0).contains("2 of 2 tables published"));

    answering(&world, &node, &["y", "n"], "cutover shop", 3);
    assert_eq!(node.cli.status()["next"]["kind"], "confirmWriters");
    assert!(answering(&world, &node, &["y"], "cutover shop", 0).contains("Start the writers"));
    for table in ["shop.orders", "shop.refunds"] {
        assert_eq!(node.cli.show(table)["row"]["stage"], "handed-over");
        assert_eq!(world.outside(&["eval", table, "table.scan().to_arrow().num_rows"]), json!(50));
    }
}

#[test]
fn a_script_names_a_policy_or_a_table_and_may_repeat_its_commands() {
    let (world, node) = shop();
    let mut person = Terminal::new(&node.cli, world.root());
    person.enter("skein apply policy.yaml --wait", 3);
    for misspelt in ["approve shpo --yes", "approve --policy shpo --yes", "status shpo", "wait shpo", "report shpo"] {
        person.enter(&format!("skein {misspelt}"), 1).shows("did you mean shop?");
    }
    for misspelt in ["show shop.ordres", "verify shop.ordres", "show orders"] {
        person.enter(&format!("skein {misspelt}"), 1).shows("did you mean shop.orders?");
    }
    person.enter("skein approve shop --yes", 0).enter("skein wait shop.orders", 0);
    person.enter("skein status shop", 0).shows("2 of 2 tables published");
    person.enter("skein status shop.orders", 0).shows("shop.orders: published");
    for verb in ["show", "list", "events", "verify"] {
        person.enter(&format!("skein {verb} shop"), 0).shows("shop");
    }
    person.enter("skein report shop", 0).shows("2 tables published");
    person.enter("skein rollback shop shop.orders --yes", 1).shows("name either policies or tables");
    person.enter("skein rounds shop", 1).shows("this command takes one table");

    person.enter("skein cutover shop.orders --yes", 3);
    person.enter("skein cutover shop.orders --yes", 3).shows("Cut-over 1 of these tables is under way");
    person.enter("skein approve --policy shop --yes", 1).shows("Cut-over 1 waits for an approval");
    person.enter("skein approve shop --yes", 0).shows("cut-over 1 of shop");
    until("the writers can be stopped", || {
        (node.cli.show("shop.orders")["next"]["kind"] == "confirmWriters").then_some(())
    });
    for _ in 0..2 {
        person.enter("skein cutover shop.orders --confirm", 0).shows("done at");
    }
    // The writers of shop.refunds must not be started on the new table.
    person.enter("skein cutover shop --confirm", 1).shows("no cut-over of these tables is under way");
}

#[test]
fn plan_shows_the_format_of_a_failing_cast_and_a_file_that_lacks_the_accepted_fix_is_offered_it() {
    let days = "SELECT strftime(DATE '2024-01-01' + i::INT, '%m/%d/%Y') AS day FROM range(40) t(i)";
    let world = World::with(&[("shop.db/days/a", days)]);
    let document =
        policy("shop", "shop.*", "approval: { required: false }\nschema: { cast: [{ column: day, type: date }] }");
    let file = world.root().join("policy.yaml");
    std::fs::write(&file, &document).unwrap();
    let node = world.start();
    let mut person = Terminal::new(&node.cli, world.root());
    person.enter("skein plan policy.yaml", 1).shows("`type: date, format: MM/dd/yyyy`");
    person.enter("skein apply policy.yaml --wait", 3).enter("skein proposals accept shop.days --yes", 0);
    person
        .enter("skein wait shop", 0)
        .enter("skein plan policy.yaml", 2)
        .shows("policy.yaml lacks the accepted proposal");
    person.follow("keep the fix", 0).shows("MM/dd/yyyy");
    person.enter("skein plan policy.yaml", 0);
    assert_eq!(person.count("lacks"), 0);

    std::fs::write(&file, &document).unwrap();
    answering(&world, &node, &["y"], "apply policy.yaml", 0);
    assert!(std::fs::read_to_string(&file).unwrap().contains("MM/dd/yyyy"));

    // The same cure in the general rules needs no patch.
    std::fs::write(&file, document.replace("type: date", "type: date, format: MM/dd/yyyy")).unwrap();
    person.enter("skein plan policy.yaml", 2).shows("The policy or its selection of tables has changed");
    assert_eq!(person.count("lacks"), 0);
}
