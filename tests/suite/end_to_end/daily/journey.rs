//! From an assessment to the retirement by pasting the printed next steps, with the screens on the way at 80 columns.

use std::fs;

use expect_test::{Expect, expect};
use regex::Regex;
use serde_json::json;
use skein_tests::{Cli, World, until};

use skein_tests::snapshot::{normalised, raw_screen};

const TABLES: [&str; 2] = ["shop.orders", "shop.refunds"];

/// Runs its arguments with a terminal as standard input, on which a person answers "y": to a version, and then to its plans.
const AGREEING: &str = r#"python3 -c 'import os, subprocess, sys
keyboard, terminal = os.openpty()
os.write(keyboard, b"y\ny\n")
sys.exit(subprocess.call(sys.argv[1:], stdin=terminal))'"#;

struct Person<'a> {
    cli: &'a Cli,
    world: &'a World,
    screen: String,
}

impl Person<'_> {
    #[track_caller]
    fn run(&self, line: &str, code: i32) -> String {
        let screen = raw_screen(self.cli, &self.world.root().join("jobs"), &format!("{AGREEING} {line}"), code);
        println!("$ {line}\n{screen}");
        assert_eq!(screen.lines().filter(|line| line.starts_with("next: ")).count(), 1, "one next step");
        // The terminal would echo the answer.
        screen.replace("[y/N] ", "[y/N] y\n")
    }

    fn step(&self) -> &str {
        self.screen.lines().last().expect("something is printed").trim()
    }

    /// Pastes steps until `goal` is next. Their order depends on how far the node is at each moment.
    #[track_caller]
    fn follows_until(&mut self, goal: &str) {
        for _ in 0..20 {
            if self.step().starts_with(&format!("skein {goal}")) {
                return;
            }
            // Exit code 3 says that a person is needed.
            self.screen = self.run(&format!("{} || [ $? = 3 ]", self.step()), 0);
        }
        panic!("the steps do not lead to {goal}");
    }

    /// Pastes the step, whose arguments must begin as `expected`.
    #[track_caller]
    fn pastes(&mut self, expected: &str, code: i32) -> &mut Self {
        let line = self.step();
        assert!(line.starts_with(&format!("skein {expected}")), "expected {expected}, but the step is {line}");
        self.screen = self.run(line, code);
        self
    }

    #[track_caller]
    fn sees(&self, expected: &Expect) {
        expected.assert_eq(&self.steady(&self.screen));
    }

    /// Looks at a command that changes nothing. The journey does not use its step.
    #[track_caller]
    fn glances_at(&self, line: &str, expected: &Expect) {
        expected.assert_eq(&self.steady(&self.run(line, 0)));
    }

    fn steady(&self, screen: &str) -> String {
        let number = Regex::new(r"(proposal\s+|proposals show )\d+").expect("it is a pattern");
        number.replace_all(&normalised(screen, self.world.root()), "${1}N").into_owned()
    }

    fn waits_for_step(&self, kind: &str) {
        until(&format!("the next step is {kind}"), || (self.cli.status()["next"]["kind"] == kind).then_some(()));
    }
}

fn rows(from: u32, date_format: &str) -> String {
    let day = format!("strftime(DATE '2024-01-01' + (i % 100)::INT, '{date_format}')");
    format!("SELECT i AS id, {day} AS day FROM range({from}, {from} + 100) t(i)")
}

/// Gives the wave's policy a name, short waiting times and a cast that fails on `shop.refunds`.
fn edit_policy(world: &World) {
    let mut files = fs::read_dir(world.root().join("jobs/waves")).expect("the waves are written");
    let file = files.next().expect("there is a wave").expect("it can be listed").path();
    let written = fs::read_to_string(&file).expect("it can be read");
    let named = Regex::new("name: wave-[^,]*").expect("it is a pattern").replace(&written, "name: shop");
    let rules = "  schema: { cast: [{ column: day, type: date }] }\n  cutover:\n    quiet: 1s\n    probation: 9s\n";
    let edited = named.replace("  cutover:\n", rules).replace("every: 1h", "every: 1h, settle: 1s");
    fs::write(file, edited).expect("it can be written");
}

#[test]
fn pasting_the_next_steps_leads_from_the_assessment_to_the_retirement_with_every_row() {
    let world = World::with(&[
        ("shop.db/orders/dt=1/a", &rows(0, "%Y-%m-%d")),
        ("shop.db/refunds/dt=1/a", &rows(0, "%d/%m/%Y")),
    ]);
    fs::create_dir(world.root().join("jobs")).expect("a folder can be made");
    let node = world.start();
    let mut person = Person { cli: &node.cli, world: &world, screen: String::new() };
    publish(&mut person);
    cut_over(&mut person);
    world.write(&[("shop.db/orders/dt=2/a", &rows(100, "%Y-%m-%d"))]);
    retire(&mut person);

    let read = "sorted([row['id'], row['day'].timetuple().tm_yday] for row in table.scan().to_arrow().to_pylist())";
    for (table, count) in [("shop.orders", 200), ("shop.refunds", 100)] {
        let expected = Vec::from_iter((0..count).map(|id| [id, id % 100 + 1]));
        assert_eq!(world.outside(&["eval", table, read]), json!(expected), "{table}");
        assert_eq!(node.cli.show(table)["row"]["stage"], "retired");
    }
}

fn publish(person: &mut Person<'_>) {
    person.screen = person.run("skein assess legacy", 0);
    person.pastes("assess legacy --waves", 0);
    edit_policy(person.world);
    person.pastes("plan", 2).pastes("apply", 3);
    person.waits_for_step("reviewFix");
    person.glances_at(
        "skein status",
        &expect![[r#"
            0 of 2 tables published, 2 need attention

            1 plan waits for an approval: shop.orders

            1 quarantined with CAST_FAILED: shop.refunds
              why     A cast of the policy: column day: a value like "99/99/9999" (digits
                      shown as 9, letters as a) cannot be cast to date (row 1 of dt=1/a)
              to do   review the agent's fix, proposal N

            A fix is ready for shop.refunds (lossless): read day as a date in the format
              dd/MM/yyyy.
            next: review the fix
              skein proposals show N
        "#]],
    );
    person.glances_at(
        "skein inbox",
        &expect![[r#"
            2 items wait for you

            POLICY  TABLE         WHAT
            shop    shop.refunds  1 table is quarantined (CAST_FAILED); a fix is ready:
                                  proposal N
            shop    shop.orders   1 plan waits for an approval

            A fix is ready for shop.refunds (lossless): read day as a date in the format
              dd/MM/yyyy.
            next: review the fix
              skein proposals show N
        "#]],
    );
    person.glances_at(
        "skein list",
        &expect![[r#"
            2 tables listed, 2 need attention
            TABLE         STATE              STATUS
            shop.orders   awaiting approval
            shop.refunds  quarantined        CAST_FAILED

            A fix is ready for shop.refunds (lossless): read day as a date in the format
              dd/MM/yyyy.
            next: review the fix
              skein proposals show N
        "#]],
    );
    person.glances_at(
        "skein show shop.refunds",
        &expect![[r#"
            shop.refunds: quarantined
            Stopped while it was planning.
            problem     CAST_FAILED: A cast of the policy
              why       column day: a value like "99/99/9999" (digits shown as 9, letters as
                        a) cannot be cast to date (row 1 of dt=1/a)
              to do     review the agent's fix, proposal N
            target      shop.refunds
            policy      shop

            A fix is ready for shop.refunds (lossless): read day as a date in the format
              dd/MM/yyyy.
            next: review the fix
              skein proposals show N
        "#]],
    );
    person.follows_until("proposals show");
    person.follows_until("consumers scan");
    person.follows_until("cutover");
}

fn cut_over(person: &mut Person<'_>) {
    for table in TABLES {
        until("its source is polled", || person.cli.show(table)["row"]["follow"]["asOf"].as_u64());
    }
    person.pastes("cutover --policy shop", 3).sees(&expect![[r#"
        cut-over of shop: it can begin

        tables    shop.orders, shop.refunds
        scanned   [DIR]/jobs without a git commit

        READY TO CUT OVER?  STATE    WHAT TO DO
        verified            unknown  run `skein verify --policy shop`, or let the
                                     cut-over do it
        query engines       unknown  add the target's catalog to each engine:
                                     `skein docs engines`

        Every row of source and target is compared, while the writers go on. People stop
          the writers, and one confirms it. They wait for 1 h at most. No source may
          change for [DURATION]. Each table gets a tag. Its probation lasts [DURATION].
        Skein cannot check that this is the code that will run, because it has no
          remote: [DIR]/jobs without a git commit
        cut over 2 tables with this code? [y/N] y
        cut-over 1 of shop: waits for approval (0 of 1)

        tables    shop.orders, shop.refunds
        scanned   [DIR]/jobs without a git commit

        The cut-over of 2 tables waits for an approver.
        next: approve the cut-over
          skein cutover --policy shop --approve
    "#]]);
    person.pastes("cutover --policy shop --approve", 0);
    person.follows_until("cutover --policy shop --confirm");
    person.glances_at(
        "skein cutovers 1",
        &expect![[r#"
            cut-over 1 of shop: verified; waits until somebody confirms that the writers are
              stopped

            tables    shop.orders, shop.refunds
            scanned   [DIR]/jobs without a git commit

            First stop every job that writes one of the cut-over's 2 tables.
            next: confirm that the writers are stopped
              skein cutover --policy shop --confirm
        "#]],
    );
    person.pastes("cutover --policy shop --confirm", 0).sees(&expect![[r#"
        cut-over 1 of shop: done at [TIME]; writers waited [DURATION]

        tables    shop.orders, shop.refunds
        scanned   [DIR]/jobs without a git commit

        2 tables are cut over. Start the writers on the new tables, if you have not done
          so. From now on, your jobs must apply the policy's `cast` rules. Skein watches
          for late writes, and a retirement is possible from [TIME].
        next: check again after the probation
          skein status --policy shop
    "#]]);
}

fn retire(person: &mut Person<'_>) {
    person.waits_for_step("copyLate");
    until("the probation ends", || (person.cli.show("shop.refunds")["next"]["kind"] == "retire").then_some(()));
    person.pastes("status", 0).sees(&expect![[r#"
        2 of 2 tables cut over, 2 need attention
        rows  200 in 2 published tables (2 tables as of the cut-over)

        1 table lacks rows that were written after the cut-over: shop.orders
          why     shop.orders: rows are missing: after the cut-over, the old table
                  received new or changed files in 1 partition (dt=2)
          to do   copy the rows with `skein sync shop.orders --late`

        1 table has ended its probation: shop.refunds

        shop.orders lacks rows that a job wrote to the old table. Move that job to the
          new table.
        next: copy late writes
          skein sync shop.orders --late
    "#]]);
    let copied = person.pastes("sync shop.orders --late", 0).screen.clone();
    assert!(!copied.contains("rows are missing"), "{copied}");
    assert!(!person.screen.contains("skein sync"), "{}", person.screen);
    for table in TABLES {
        until("the probation ends", || (person.cli.show(table)["next"]["kind"] == "retire").then_some(()));
    }
    // The tables' probations end a moment apart, so a step may retire only one of them.
    person.follows_until("report");
    person.glances_at("skein retire shop.orders", &expect![[r#"
        1 of 1 table retired
        [SIZE] can be freed. Skein deletes no source file.

        Only in the source (1 table)
        shop.orders: the original values of masked, computed or cast columns: day

        Recent readers (1 table)
        shop.orders: No usage is imported, so readers outside the scanned code are
          unknown.

        Step 1: set the old data aside
          This step deletes nothing. It shows whether a job that Skein cannot see still
          needs the old data.

        in a shell
        mkdir '[DIR]/legacy/warehouse/shop.db/.orders.skein-retired' && mv '[DIR]/legacy/warehouse/shop.db/orders' '[DIR]/legacy/warehouse/shop.db/.orders.skein-retired'

        To undo step 1: bring the old data back

        in a shell
        mv -n '[DIR]/legacy/warehouse/shop.db/.orders.skein-retired/orders' '[DIR]/legacy/warehouse/shop.db/' && rmdir '[DIR]/legacy/warehouse/shop.db/.orders.skein-retired'

        Step 2, later: delete the old data
          This step cannot be undone. Wait until every job, also a monthly one, has run
          without the old data.
          Then run `skein retire` again, to repeat its checks.

        in a shell
        rm -r '[DIR]/legacy/warehouse/shop.db/.orders.skein-retired'

        Also run ALTER TABLE … DROP TAG `skein-handover` on the new tables that have the
          tag. Until then, rows that your jobs delete stay on disk.

        2 tables are retired.
        next: see the report
          skein report --policy shop
    "#]]);
}
