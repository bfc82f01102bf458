//! The output for the author and the approver of a policy: plans as diffs, and the changes since the last approval.

use expect_test::expect;
use serde_json::json;
use skein_tests::{World, policy, until};

use skein_tests::snapshot::screen;

const CUSTOMERS: &str =
    "SELECT i AS id, 'ann' || i || '@example.org' AS email, '555-' || (1000 + i) AS phone, 'x' AS fax
    FROM range(4500) t(i)";
const ORDERS: &str = "SELECT i AS id FROM range(100) t(i)";
const RULES: &str = "clean: [{ dropDuplicates: exact }]
exceptions:
  - datasets: [sales.customers]
    schema:
      add: [{ name: source_system, type: string, default: erp }]
      mask: [{ column: email, with: hash }, { column: phone, with: keepLast, last: 2 }]
      drop: [fax]";

#[test]
fn the_author_and_the_approver_see_the_same_diff() {
    let orders = ["de", "fr", "se", "us"].map(|country| format!("sales.db/orders_{country}/part-0"));
    let mut files = vec![("sales.db/customers/part-0", CUSTOMERS), ("sales.db/customers/_old/part-0", CUSTOMERS)];
    files.extend(orders.iter().map(|path| (path.as_str(), ORDERS)));
    let world = World::with(&files);
    let node = world.start();
    let document = policy("sales", "sales.*", RULES);
    std::fs::write(world.root().join("sales.yaml"), &document).expect("it can be written");
    let shown = |line: &str, code| screen(&node.cli, world.root(), line, code);

    let plan = shown("skein plan sales.yaml", 2);
    expect![[r#"
        Plan: 5 tables to migrate (4,900 rows, [SIZE]).

        4 tables: sales.orders_de, sales.orders_fr, sales.orders_se and 1 more (400
          source rows)
          - exact duplicates

        sales.customers (4,500 source rows)
          + source_system  string = "erp"
          ~ email          masked (hash)
          ~ phone          masked (keepLast)
          - fax            string, dropped
          - exact duplicates
          ! omitted        Hidden files or folders, whose names begin with _ or ., are
                           not migrated: "_old/".
        next: submit the policy
          skein apply sales.yaml --wait
    "#]]
    .assert_eq(&plan);
    let verbose = shown("skein plan sales.yaml --verbose", 2);
    assert!(["sales.orders_us", "sha2(", "writers moved"].iter().all(|part| verbose.contains(part)), "{verbose}");
    expect![[r#"
        sales.customers: No rule fails on 1,000 sampled rows. The sample keeps
          duplicates.

        row 1 of part-0: written
           COLUMN               BEFORE      AFTER
           id                   "0"         "0"
        *  email                "(masked)"  "[HASH]…"
        *  phone                "(masked)"  "******00"
        *  source_system (new)              "erp"
           fax (dropped)        "(masked)"

        A * marks a changed value. --verbose shows long values whole.
    "#]]
    .assert_eq(&shown("skein preview sales.yaml --rows 1", 0));

    node.cli.apply(&document);
    let diffs = &plan[plan.find("4 tables:").unwrap()..plan.find("next:").unwrap()];
    let approvals = shown("skein approvals", 0);
    expect![[r#"
        5 plans wait for your approval.

        Policy sales, submitted by admin:

        [DIFFS]
        next: approve the plans of sales
          skein approve --policy sales
    "#]]
    .assert_eq(&approvals.replace(diffs, "[DIFFS]\n"));
    let unconfirmed = shown("skein approve --policy sales", 1);
    assert!(unconfirmed.contains(diffs), "{unconfirmed}");
}

#[test]
fn a_round_is_compared_with_the_last_approval() {
    const TABLE: &str = "sales.events";
    let events =
        "SELECT i AS id, 'ann' || i AS name, TIMESTAMPTZ '2024-01-01 12:00:00+00' AS seen FROM range(100) t(i)";
    let world = World::with(&[("sales.db/events/part-0", events)]);
    let node = world.start();
    let cli = &node.cli;
    let followed =
        |more: &str| policy("sales", TABLE, &format!("follow: {{ every: 7d, settle: 1s, newColumns: add }}\n{more}"));
    let typed =
        |more: &str| followed(more).replace("include", "read: [{ datasets: ['*.*'], fileTypes: true }], include");
    let sync = |code| cli.run(&["sync", TABLE, "--wait"]).ended_with(code);
    let changed_names = || {
        let lines = cli.document(&["approvals"])["items"][0]["sinceApproval"]["lines"].take();
        json!(lines.as_array().expect("it has a diff").iter().map(|line| &line["name"]).collect::<Vec<_>>())
    };
    // An approved version would answer for its rules. One that brings approvals back is in force at once, so its round asks.
    let change = |before: &str, after: &str| {
        cli.migrate(&format!("{before}  approval: {{ required: false }}\n"));
        cli.apply(after);
    };
    let first = typed("").replace("fileTypes: true", "fileTypes: false");
    cli.migrate(&first);
    change(&first, &typed(""));
    sync(3);
    assert_eq!(changed_names(), json!(["fileTypes", "seen", "seen"]));
    cli.approve(TABLE);
    sync(0);

    let same = typed("exceptions: [{ datasets: [sales.events], schema: { types: { timestamp: timestamptz } } }]");
    cli.run_with(&["plan", "-"], &same).ended_with(2);
    cli.migrate(&same);
    sync(0);

    let masked = typed("schema: { drop: [name], mask: [{ column: ssn, with: redact, ifMissing: skip }] }");
    change(&same, &masked);
    // The mask may have begun the round already.
    cli.run(&["sync", TABLE]);
    until("the round asks", || (cli.phase(TABLE) == "approval").then_some(()));
    assert_eq!(changed_names(), json!(["name"]), "the new type was approved already");
    let reviewed = cli.run(&["show", TABLE, "--plan"]).ended_with(0).stdout;
    assert!(
        reviewed.split_once("Since the last approval").is_some_and(|(_, since)| since.contains("- name")),
        "{reviewed}"
    );
    expect![[r#"
        The plan has changed since the last approval.
          - name  removed (was: string, from name)
        new note  every partition is copied again
    "#]]
    .assert_eq(&screen(cli, world.root(), "skein show sales.events --diff", 2));
    assert_eq!(world.tables()[TABLE]["columns"]["name"], "string", "nothing changes before the approval");
    cli.approve(TABLE);
    sync(0);

    // The plan stays the same, but a later column `ssn` would be published in clear.
    change(&masked, &typed("schema: { drop: [name] }"));
    sync(3);
    assert_eq!(changed_names(), json!([]));
    cli.approve(TABLE);
    sync(0);

    cli.run(&["cutover", TABLE, "--yes"]).ended_with(3);
    expect![[r#"
        1 cut-over waits for your approval.

        Cut-over 1 of policy sales, requested by admin: sales.events
        next: approve cut-over 1
          skein cutover sales.events --approve
    "#]]
    .assert_eq(&screen(cli, world.root(), "skein approvals", 0));
}
