//! Orders the tables of an assessment into waves, and writes their policies.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use skein_model::ids::{ConnectionName, TableName};
use skein_policy::ReadinessKey;

use super::{AssessedTable, TableStatus};

/// Tables of one policy. With the longest names its document stays below the limit.
const POLICY_TABLES: usize = 500;
const SIMPLE_BYTES: u64 = 10 << 30;
/// The kinds of waves in their order, and whether their policies follow the source.
const KINDS: [(&str, bool); 4] = [
    ("dormant, up to 10 GiB, in Parquet, ORC or Avro", false),
    ("dormant, and larger or in other formats", false),
    ("still written, so followed", true),
    ("sharing a folder: remove those that nobody needs", true),
];

/// A table with more recent readers or reads than these is heavily read.
const FEW_READERS: u64 = 3;
const FEW_READS: u64 = 1000;

/// The first key of the waves' order: a mistake in an early wave should disturb few people.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Readership {
    Unread,
    Light,
    Heavy,
    Unknown,
    /// Usage does not decide the table's wave.
    Disregarded,
}

impl Readership {
    fn of(table: &AssessedTable, has_usage: bool) -> Self {
        match table.usage {
            _ if !has_usage || table.shares_folder_with.is_some() => Self::Disregarded,
            None => Self::Unknown,
            Some(usage) if usage.recent_readers == 0 => Self::Unread,
            Some(usage) if usage.recent_readers <= FEW_READERS && usage.reads <= FEW_READS => Self::Light,
            Some(_) => Self::Heavy,
        }
    }

    fn title(self, kind: &str) -> String {
        let reads = match self {
            Self::Unread => "without recent reads",
            Self::Light => "lightly read",
            Self::Heavy => "heavily read",
            Self::Unknown => "of unknown usage",
            Self::Disregarded => return kind.to_owned(),
        };
        // "Dormant" is about writes, but would seem to contradict "heavily read".
        format!("{reads}; {}", kind.replace("dormant", "no longer written"))
    }
}

/// Tables that are migrated together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Wave {
    /// Its position, from 1.
    pub number: u32,
    /// The kind of its tables.
    pub title: String,
    /// The number of its tables.
    pub tables: u64,
    /// Their bytes.
    pub bytes: u64,
    /// Views that can be created again after it.
    pub views: Vec<TableName>,
    /// Policies that select each of its tables once: one for each team and 500 tables.
    pub policies: Vec<WavePolicy>,
}

/// A policy of a wave.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WavePolicy {
    /// Its name.
    pub name: String,
    /// Its document, in YAML.
    pub document: String,
}

/// The settings that the policies of all waves share.
#[derive(Debug, Clone, Default)]
pub struct WaveSettings {
    /// The source connection.
    pub source: ConnectionName,
    /// The target connection.
    pub target: ConnectionName,
    /// Whether both are one metastore, so that the new tables need other names.
    pub shares_names: bool,
    /// Whether they may take the old names at the cut-over.
    pub renames: bool,
}

impl WaveSettings {
    /// The keys of a policy's `spec` but for its source.
    fn rules(&self, follows: bool) -> String {
        let name = if self.shares_names { ", name: \"{database}_iceberg.{table}\"" } else { "" };
        let mut rules = format!("  target: {{ connection: {}{name} }}\n", json!(self.target));
        if follows {
            rules += "  follow: { every: 1h }\n";
        }
        let rename = if self.renames { "    rename: true\n" } else { "" };
        rules += &format!("  cutover:\n{rename}    require: {}\n", ReadinessKey::with_scan_as_yaml());
        rules
    }
}

fn kind(table: &AssessedTable) -> usize {
    let is_simple =
        table.bytes <= SIMPLE_BYTES && matches!(table.format.as_deref(), Some("parquet" | "orc" | "avro" | "iceberg"));
    match () {
        () if table.shares_folder_with.is_some() => 3,
        () if table.is_active => 2,
        () => usize::from(!is_simple),
    }
}

/// Sets the wave of each table and view.
pub(super) fn assign(
    tables: &mut [AssessedTable],
    settings: &WaveSettings,
    team_of: &dyn Fn(&TableName) -> String,
) -> Vec<Wave> {
    let has_usage = tables.iter().any(|table| table.usage.is_some());
    let mut kinds: BTreeMap<(Readership, usize), Vec<&mut AssessedTable>> = BTreeMap::new();
    for table in tables.iter_mut().filter(|table| table.batches > 0) {
        kinds.entry((Readership::of(table, has_usage), kind(table))).or_default().push(table);
    }
    let source = &settings.source;
    let mut waves = Vec::new();
    for (number, ((readership, kind), mut members)) in (1..).zip(kinds) {
        members.iter_mut().for_each(|table| table.wave = Some(number));
        let (title, may_follow) = KINDS[kind];
        let title = readership.title(title);
        let mut teams: BTreeMap<String, Vec<&AssessedTable>> = BTreeMap::new();
        members.iter().for_each(|table| teams.entry(team_of(&table.name)).or_default().push(table));
        let parts = teams.iter().flat_map(|(team, tables)| tables.chunks(POLICY_TABLES).map(move |part| (team, part)));
        let policy = |(part, (team, tables)): (u32, (&String, &[&AssessedTable]))| {
            // Policies share one namespace, and two teams or connections must not get the same name.
            let whose =
                skein_model::hash::Hash256::of(format!("{source}\n{team}\n{}", tables[0].name).as_bytes()).short();
            let name = format!("wave-{number}-{part:02}-{}", &whose[..6]);
            let rules = settings.rules(may_follow && tables.iter().any(|table| table.is_active));
            let include: String = tables.iter().map(|table| format!("      - {}\n", json!(table.name))).collect();
            let document = format!(
                "# Wave {number}: tables that are {title}.\napiVersion: skein/v1\nkind: MigrationPolicy\n\
                 metadata: {{ name: {name}, owner: {}, labels: {{ wave: \"{number}\" }} }}\nspec:\n{rules}  \
                 source:\n    connection: {}\n    include:\n{include}",
                json!(team),
                json!(source)
            );
            WavePolicy { name, document }
        };
        let (policies, bytes) = ((1..).zip(parts).map(policy).collect(), members.iter().map(|table| table.bytes).sum());
        waves.push(Wave { number, title, tables: members.len() as u64, bytes, views: Vec::new(), policies });
    }
    place_views(tables, &mut waves);
    waves
}

/// A view comes after the last wave that it reads. It gets none if one of its tables has none, or its query is unknown.
fn place_views(tables: &mut [AssessedTable], waves: &mut [Wave]) {
    let position =
        |tables: &[AssessedTable], name: &TableName| tables.binary_search_by(|table| table.name.cmp(name)).ok();
    let mut open: Vec<usize> = (0..tables.len()).filter(|at| tables[*at].status == TableStatus::View).collect();
    let mut before = usize::MAX;
    while open.len() < std::mem::replace(&mut before, open.len()) {
        open.retain(|view| {
            let wave_of = |name| {
                let table = &tables[position(tables, name)?];
                table.wave.or((table.status == TableStatus::Selected).then_some(1))
            };
            let read: Option<Vec<u32>> = tables[*view].reads.iter().map(wave_of).collect();
            let last = read.and_then(|read| read.into_iter().max());
            let Some(wave) = last.and_then(|last| waves.get_mut(last as usize - 1)) else { return true };
            wave.views.push(tables[*view].name.clone());
            tables[*view].wave = Some(wave.number);
            false
        });
    }
    // The caller may not be allowed to know the other names.
    for view in 0..tables.len() {
        let reads = std::mem::take(&mut tables[view].reads);
        tables[view].reads = reads.into_iter().filter(|name| position(tables, name).is_some()).collect();
    }
}
