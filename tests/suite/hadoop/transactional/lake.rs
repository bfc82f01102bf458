//! A node whose source is Hive, and what pyiceberg finds in its lake.

use std::collections::BTreeMap;

use serde_json::Value;
use skein_tests::{Node, Options, World, policy};

use super::hive::Tables;

pub(super) struct Lake {
    pub(super) node: Node,
    world: World,
}

impl Lake {
    pub(super) fn of(mut connection: Value) -> Self {
        connection["kind"] = "hive-metastore".into();
        let world = World::empty();
        let node = world.start_with(&Options { legacy: Some(format!("    {connection}\n")), ..Options::default() });
        Self { node, world }
    }

    /// Migrates all tables, which must have the `expected` rows then.
    #[track_caller]
    pub(super) fn migrates(&self, expected: &Tables) {
        self.node.cli.migrate(&policy("all", "*.*", "schema: { types: { char: keepPadding } }"));
        self.holds(expected);
    }

    #[track_caller]
    pub(super) fn holds(&self, expected: &Tables) {
        expected.keys().for_each(|name| self.node.cli.expect(name, "committed", ""));
        let found: BTreeMap<String, Vec<Vec<Value>>> = serde_json::from_value(self.world.outside(&["rows"])).unwrap();
        assert!(found.keys().eq(expected.keys()), "{:?}", found.keys());
        for (name, rows) in found {
            let line = |row: &Vec<Value>| row.iter().map(as_hive_prints).collect::<Vec<_>>().join("\t");
            let mut rows: Vec<String> = rows.iter().map(line).collect();
            rows.sort();
            assert_eq!(rows, expected[&name], "{name}");
        }
    }
}

fn as_hive_prints(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
