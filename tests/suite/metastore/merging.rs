//! Spark judges merges and changes of existing tables: by the plans' scripts, and by SQL that Skein has not written.

use serde_json::{Value, json};
use skein_model::plan::PlanTarget;
use skein_tests::{Node, Options, World, sized, until};

use crate::scripts::{add_catalogs, compare, run};
use crate::site::Metastore;

/// A world whose lake Spark calls `{name}ours`, and whose scripts write to `{name}spark`.
struct Twins {
    world: World,
    options: Options,
    name: &'static str,
}

impl Twins {
    fn new(name: &'static str) -> (Self, Node) {
        let (metastore, world) = (Metastore::shared(), World::empty());
        let lake = json!({ "kind": "iceberg", "catalogFile": world.root().join("catalog/catalog.db"), "warehouse": world.lake(), "catalogName": format!("{name}ours") });
        let unused = json!({ "kind": "iceberg", "catalogFile": world.root().join("catalog/unused.db"), "warehouse": world.root().join("unused") });
        std::fs::create_dir(world.root().join("unused")).expect("it can be made");
        let options = Options {
            legacy: Some(metastore.source()),
            lake: Some(unused.to_string()),
            further: Some(json!({ format!("{name}spark"): lake })),
            ..Options::default()
        };
        add_catalogs(metastore, &world, &format!("{name}ours"), &format!("{name}spark"));
        metastore.run(&format!("CREATE DATABASE {name} LOCATION 'file:{{folder}}/warehouse/{name}.db'"));
        let node = world.start_with(&options);
        (Self { world, options, name }, node)
    }

    /// Applies a policy, and returns the id of its one migration, which waits for its approval.
    fn plan(&self, node: &Node, policy: &str, include: &str, target: &str, more: &str) -> String {
        let name = self.name;
        node.cli.apply(&format!(
            "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: {policy}, owner: team }}\nspec:
  source: {{ connection: legacy, include: [\"{name}.{include}\"] }}
  target: {{ connection: {name}spark, name: all.rows, {target} }}
  {more}\n"
        ));
        let rows = node.cli.document(&["list", "--policy", policy]);
        assert_eq!(rows["total"], 1, "{rows:#}");
        let id = rows["items"][0]["id"].as_str().expect("it has an id").to_owned();
        node.cli.expect(&id, "approval", "");
        id
    }

    /// Lets Spark run the published migration's script, and compares the two tables.
    #[track_caller]
    fn agree(&self, node: &Node, id: &str) {
        node.cli.expect(id, "committed", "");
        let plan = node.cli.document(&["show", id, "--plan"])["planned"]["ready"].clone();
        let target: PlanTarget = serde_json::from_value(plan["target"].clone()).expect("it is a target");
        let script = plan["script"].as_str().expect("it has a script");
        let [ours, theirs] = self.catalogs();
        let outcome =
            run(Metastore::shared(), script).and_then(|()| compare(Metastore::shared(), &target, [&ours, &theirs]));
        assert_eq!(outcome, Ok(()), "{script}");
    }

    fn catalogs(&self) -> [String; 2] {
        ["ours", "spark"].map(|whose| format!("{}{whose}", self.name))
    }

    /// Runs a statement on both tables.
    fn on_both(&self, sql: &str) {
        for catalog in self.catalogs() {
            Metastore::shared().run(&sql.replace("{table}", &format!("{catalog}.all.rows")));
        }
    }
}

fn rows(query: &str) -> Value {
    let rows = Metastore::shared().ask(query);
    assert!(rows.as_array().is_some_and(|rows| !rows.is_empty()), "{query}: {rows}");
    rows
}

#[test]
fn twelve_monthly_tables_with_drifting_schemas_merge_into_what_a_union_and_a_window_give() {
    let (twins, node) = Twins::new("monthly");
    let mut selects = Vec::new();
    for month in 1..=12 {
        let (id, fee, format) = match month {
            ..=4 => ("int", "decimal(6,1)", "PARQUET"),
            5..=8 => ("bigint", "int", "ORC"),
            _ => ("bigint", "decimal(9,3)", "PARQUET"),
        };
        let note = if month % 3 == 0 { ", concat('note ', id) AS note" } else { "" };
        let tag = if month > 6 { "named_struct('b', id, 'a', 'x')" } else { "named_struct('a', 'y')" };
        Metastore::shared().run(&format!(
            "CREATE TABLE monthly.m{month:02} STORED AS {format} AS SELECT {month} AS version{note}, CAST(id AS {id}) AS id, \
             CAST(id / 4 AS {fee}) AS fee, {tag} AS tag FROM range({}, {})",
            month * 10,
            month * 10 + 25
        ));
        let note = if note.is_empty() { "NULL" } else { "note" };
        selects.push(format!(
            "SELECT version, id, fee, tag.a, {note} AS note, 'monthly.m{month:02}' AS origin FROM monthly.m{month:02}"
        ));
    }
    let rules =
        "strategy: merge\n  clean: [{ keepOne: { key: [id], orderBy: [{ column: version, direction: desc }] } }]";
    let id = twins.plan(&node, "year", "m*", "originColumn: origin", rules);
    node.cli.approve(&id);
    twins.agree(&node, &id);
    let ranked = format!(
        "SELECT *, row_number() OVER (PARTITION BY id ORDER BY version DESC) AS r FROM ({})",
        selects.join(" UNION ALL ")
    );
    assert_eq!(
        rows("SELECT version, id, CAST(fee AS double), tag.a, note, origin FROM monthlyours.all.rows ORDER BY id"),
        rows(&format!(
            "SELECT version, id, CAST(fee AS double), a, note, origin FROM ({ranked}) WHERE r = 1 ORDER BY id"
        ))
    );
    let sources = node.cli.document(&["report", "monthly.m07"])["table"]["sources"].clone();
    let counts = |side: &str| {
        sources.as_array().expect("a list").iter().map(|one| one[side]["rows"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(counts("read"), [25; 12]);
    assert_eq!(counts("kept"), [10, 10, 10, 10, 10, 10, 10, 10, 10, 10, 10, 25]);
}

#[test]
fn changes_of_a_table_equal_spark_s_also_with_kills_and_a_concurrent_writer() {
    let (twins, mut node) = Twins::new("changed");
    let table = |name: &str, range: &str, version: &str| {
        Metastore::shared().run(&format!(
            "CREATE TABLE changed.{name} STORED AS PARQUET AS \
             SELECT nullif(id, 7) AS id, CAST({version} AS int) AS version, '{name}' AS who, CAST(id DIV 1000 AS int) AS part FROM range({range})"
        ));
    };
    table("base", "0, 4000", "nullif(id % 5, 4)");
    table("more", "4000, 4100", "1");
    table("again", "3500, 3600", "2");
    for (policy, target) in [
        ("base", "partitioning: [{ column: part }]"),
        ("more", "ifExists: append"),
        ("again", "ifExists: replacePartitions"),
    ] {
        let id = twins.plan(&node, policy, policy, target, "approval: { maxRemovedPercent: 100 }");
        node.cli.approve(&id);
        twins.agree(&node, &id);
    }
    for round in 0..sized(2, 7) {
        let name = format!("new{round}");
        table(&name, &format!("{round}, 4500, 7"), &format!("nullif((id + {round}) % 6, 5)"));
        let id = twins.plan(
            &node,
            &name,
            &name,
            "ifExists: upsert, upsert: { key: [id], orderBy: [{ column: version, direction: desc }] }",
            // The source and the table both have a null key, which the script matches too.
            "validate: { tolerances: { changedKeys: true } }",
        );
        if round % 2 == 1 {
            // A key of the source that the plan did not see, and files that it did.
            twins.on_both(&format!("INSERT INTO {{table}} VALUES ({}, 0, 'other', 4)", 4200 + round));
            twins.on_both(&format!("DELETE FROM {{table}} WHERE id = {}", 1000 + round));
        }
        node.cli.run(&["approve", &id, "--yes"]).ended_with(0);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                (0..3).for_each(|row| {
                    twins
                        .on_both(&format!("INSERT INTO {{table}} VALUES ({}, 9, 'writer', 9)", 9000 + round * 10 + row))
                })
            });
            for phases in [["execution", "validation"], ["validation", "commit"]] {
                let is_there = |phase: String| {
                    phases.contains(&phase.as_str())
                        || !["ready", "queued", "preparation", "execution"].contains(&phase.as_str())
                };
                until("the upsert gets there", || is_there(node.cli.phase(&id)).then_some(()));
                node.restart(twins.world.root(), &twins.options);
            }
        });
        node.cli.rest();
        twins.agree(&node, &id);
    }
    assert_eq!(rows("SELECT count(*) FROM changedours.all.rows WHERE who = 'writer'"), json!([[3 * sized(2, 7)]]));
}
