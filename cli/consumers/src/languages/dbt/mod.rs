//! The uses of tables in dbt projects. The manifest says which tables each node builds and reads, and the text only says where.

mod sources;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;

use itertools::Itertools;
use skein_protocol::consumers::TableMapping;

use crate::Unread;
use crate::code::{Hole, range_in};
use crate::mentions::{expects_table, words_before};
use crate::names::{Named, Tables, catalog_in, has_same_shape};
use crate::reader::{Reader, Reading, Repository, Unit, unchanged};
use crate::repository::dbt::{Manifest, Node, PROJECT_FILE, Project, ProjectText};
use crate::repository::{Engine, Evidence, Language, Runner, Setting, Source, Value};
use crate::sql::Use;
use crate::sql::doubt::{Doubt, DoubtKind};
use crate::sql::moved::check_catalog;
use crate::sql::rules::{self, computed_columns};

/// A project whose manifest describes its files.
pub(crate) struct Graph<'a> {
    project: &'a Project,
    manifest: &'a Manifest,
    /// The positions of its scanned files, by their paths in the project.
    files: HashMap<&'a str, usize>,
    runner: Runner,
}

/// A call of `ref` or `source`.
struct Call {
    /// Its name is that of the hole that the call fills.
    hole: Hole,
    /// The model, or the source's table.
    last: String,
}

fn calls(text: &str) -> Vec<Call> {
    let call = pattern!(r#"\b(source|ref)\(\s*(?:["']([\w.-]+)["']\s*,\s*)?["']([\w.-]+)["']"#);
    let each = call.captures_iter(text).map(|found| {
        let last = found[3].to_owned();
        let name = match found.get(2) {
            Some(source) if &found[1] == "source" => format!("source:{}.{last}", source.as_str()),
            _ => format!("ref:{last}"),
        };
        Call { hole: Hole { range: range_in(text, &found[0]), name }, last }
    });
    each.collect()
}

fn has_write(sql: &str) -> bool {
    pattern!(r"(?i-u)\b(?:insert\s+(?:into|overwrite)|delete\s+from|merge\s+into|truncate\s|(?:drop|alter|create|replace|repair|external)\s+(?:table|view)|update\s(?u:[^;])*?\sset\s)")
        .is_match(sql)
}

/// The projects with a current manifest, and a finding for each other one.
pub(crate) fn graphs<'a>(files: &'a [Source<'a>]) -> (Vec<Graph<'a>>, Vec<Unread>) {
    let mut projects: BTreeMap<&str, (&Project, BTreeMap<&str, usize>)> = BTreeMap::new();
    let mut unread = Vec::new();
    for (position, source) in files.iter().enumerate() {
        if source.stated_runner() == Some(Runner::OtherDatabase) {
            continue;
        }
        if let Some(place) = &source.file.dbt {
            let (_, own) = projects.entry(&place.project.file).or_insert_with(|| (&place.project, BTreeMap::new()));
            own.insert(&place.path, position);
        } else if source.language == Language::Sql && pattern!(r"\{\{-?\s*(?:ref|source)\(").is_match(&source.text) {
            let why = format!(
                "it calls dbt's ref or source, and no {PROJECT_FILE} has its folder: scan a checkout of the whole project"
            );
            unread.push(Unread::of_file(source.name.to_owned(), why));
        }
    }
    let mut graphs = Vec::new();
    for (project, own) in projects.into_values() {
        let texts = own.iter().map(|(path, position)| {
            let file = files[*position].file;
            ProjectText { path, text: file.text(), modified: file.modified }
        });
        match project.current_manifest(texts) {
            Ok(manifest) => {
                let runner = match manifest.metadata.adapter_type.as_deref() {
                    Some("spark" | "databricks" | "glue") => Runner::Spark,
                    Some("hive") => Runner::Hive,
                    Some("athena" | "trino" | "presto" | "impala") => Runner::OtherEngine,
                    _ => Runner::Unclear,
                };
                graphs.push(Graph { project, manifest, files: own.into_iter().collect(), runner });
            }
            Err(why) => {
                let path = &project.manifest_path;
                let why = format!("dbt's {path} {why}: run `dbt parse` with the production target, and scan again");
                unread.push(Unread::of_file(project.file.clone(), why));
            }
        }
    }
    (graphs, unread)
}

/// Explains the words of a project's file that name nodes and not tables. The graph has their uses.
pub(crate) fn explain_mentions(reader: Reader<'_, '_>, reading: &mut Reading<'_>) {
    let source = reader.source();
    if source.file.dbt.is_none() {
        return;
    }
    let text = &*source.text;
    calls(text).into_iter().for_each(|call| reading.mentions.explain(call.hole.range));
    reading.only_reads = source.language == Language::Sql && !has_write(text);
    if reading.only_reads || matches!(source.language, Language::Settings | Language::Data) {
        let named_queries = pattern!(r"(?i)(\w+)\s+as\s*\(").captures_iter(text);
        let named_queries: HashSet<String> = named_queries.map(|found| found[1].to_lowercase()).collect();
        reading.mentions.explain_if(0..text.len(), |mention| {
            let before = &text[..mention.start];
            let is_qualified = before.trim_end_matches(['"', '`']).ends_with(['.', '/']);
            let is_table = expects_table(before) || words_before(before).next().is_some_and(|word| word == "exists");
            !is_qualified && (!is_table || named_queries.contains(&text[mention.clone()].to_lowercase()))
        });
    }
}

/// Keeps the sources that a macro gets from moving, since their columns are not known, and lists those that it may write.
pub(crate) fn pin_sources<'m>(reader: Reader<'_, 'm>, reading: &mut Reading<'m>) {
    if reader.source().file.dbt.is_none() {
        return;
    }
    for Call { hole, .. } in calls(&reader.source().text) {
        if reading.explained.iter().any(|range| range.contains(&hole.range.start)) {
            continue;
        }
        reading.pinned.extend(reader.places(&hole));
        if reader.source().language == Language::Sql
            && !reading.only_reads
            && let Some(value) = reader.only_value(&hole)
        {
            let why = "Jinja gets the table in a file that has a write, so it may write it";
            reading.open.extend(Use::open(reader.tables.find(&value.text, None), hole.range, true, why));
        }
    }
    // The graph has what such a query reads, whether its Jinja can be parsed or not.
    if reading.only_reads {
        reading.unread.clear();
        reading.unparsed.clear();
    }
}

/// The name of the hole that stands for a node.
fn hole_name(node: &Node) -> String {
    match &node.source_name {
        Some(source) => format!("source:{source}.{}", node.name),
        None => format!("ref:{}", node.name),
    }
}

fn setting<'a>(node: &'a Node, key: &str) -> &'a str {
    node.config[key].as_str().unwrap_or_default()
}

/// The SQL that dbt runs before and after it builds a node.
fn hooks(node: &Node) -> impl Iterator<Item = &str> {
    let all = ["pre-hook", "post-hook"].into_iter().flat_map(|key| node.config[key].as_array().into_iter().flatten());
    all.filter_map(|hook| hook["sql"].as_str())
}

fn builds_relation(node: &Node) -> bool {
    matches!(&*node.resource_type, "model" | "seed" | "snapshot") && setting(node, "materialized") != "ephemeral"
}

/// The table or view of a node. Its catalog counts only if it is the new tables'.
fn relation(tables: &Tables<'_>, node: &Node) -> Option<String> {
    if !builds_relation(node) && node.resource_type != "source" {
        return None;
    }
    let name = format!("{}.{}", node.schema.as_ref()?, node.alias.as_ref().unwrap_or(&node.name));
    let catalog = node.database.as_ref().filter(|catalog| !tables.keeps_names() && tables.is_own_catalog(catalog));
    Some(catalog.map_or_else(|| name.clone(), |catalog| format!("{catalog}.{name}")))
}

impl Graph<'_> {
    fn file_of(&self, node: &Node) -> Option<usize> {
        self.files.get(node.path().as_str()).copied().filter(|_| self.manifest.is_own(node))
    }

    fn engine(&self) -> Engine {
        Engine { runner: self.runner, evidence: Evidence::Caller(self.project.file.clone()) }
    }

    /// Gives the project's SQL its engine, and `ref` and `source` their values.
    pub(crate) fn define(&self, repository: &mut Repository<'_, '_>) {
        for file in self.files.values().filter(|file| repository.files[**file].stated_runner().is_none()) {
            if let Some(engine) = &mut repository.script_engines[*file] {
                *engine = self.engine();
            }
        }
        let tables = repository.tables(self.runner);
        let mut edits = HashMap::new();
        let mut values: HashMap<String, Vec<Value>> = HashMap::new();
        for node in self.manifest.nodes.values().chain(self.manifest.sources.values()) {
            let Some(name) = relation(tables, node) else { continue };
            let path = node.path();
            let editable = node.source_name.as_ref().filter(|_| matches!(self.runner, Runner::Spark | Runner::Hive));
            let edit = editable.zip(self.file_of(node)).and_then(|(source, file)| {
                match edits.entry(file).or_insert_with(|| sources::settings(tables, file, &repository.files[file].text))
                {
                    Ok(settings) => settings.get(&format!("{source}.{}", node.name)).cloned(),
                    Err(why) => Some(Setting::Fixed(format!("{path} cannot be edited: {why}"))),
                }
            });
            let setting =
                edit.unwrap_or_else(|| Setting::Fixed(format!("dbt takes its name from {path}: change it there")));
            values.entry(hole_name(node)).or_default().push(Value::new(name, setting));
        }
        // Packages and versions can share a name. Then only the graph tells which one a call means.
        for (name, values) in values {
            if let Ok([value]) = <[Value; 1]>::try_from(values) {
                repository.variables.define_relation(&self.project.file, name, value);
            }
        }
    }

    /// Adds the tables that nodes build, and those reads that the statements have not shown.
    pub(crate) fn add_uses<'m>(&self, repository: &Repository<'_, 'm>, readings: &mut [Reading<'m>]) {
        let tables = repository.tables(self.runner);
        let known = self.manifest.nodes.values().chain(self.manifest.sources.values());
        let relations: HashSet<String> =
            known.filter_map(|node| Some(relation(tables, node)?.to_lowercase())).collect();
        for node in self.manifest.all_nodes() {
            // The nodes of packages are shown at the project's file.
            let Some(file) = self.file_of(node).or_else(|| self.files.get(PROJECT_FILE).copied()) else { continue };
            let reader = Reader { tables, ..repository.reader(file) };
            let reading = &mut readings[file];
            let code = format!("{} {} {}", node.name, node.config, reader.source().text);
            for found in self.written(tables, node, &relations) {
                reading.units.push(Unit {
                    checked_text: Some(code.clone()),
                    engine: Some(self.engine()),
                    ..Unit::of(found)
                });
            }
            for id in &node.depends_on.nodes {
                if let Some(parent) = self.manifest.nodes.get(id).or_else(|| self.manifest.sources.get(id)) {
                    self.add_read(reader, node, parent, reading);
                }
            }
        }
    }

    fn written<'m>(&self, tables: &Tables<'m>, node: &Node, relations: &HashSet<String>) -> Vec<Use<'m>> {
        let Some(name) = relation(tables, node).filter(|_| builds_relation(node)) else { return Vec::new() };
        let named = match tables.find(&name, None) {
            Named::Old(table) if tables.keeps_names() => Named::Moved(table),
            named => named,
        };
        let Some(mut found) = Use::new(named, 0..0, true) else {
            // A developer's target builds the same models in another schema.
            let alias = node.alias.as_ref().unwrap_or(&node.name);
            let is_unclaimed = |table: &&TableMapping| {
                [&table.old, &table.new].iter().all(|name| !relations.contains(&name.to_string().to_lowercase()))
            };
            let why = format!(
                "dbt builds it as {name}, but another target may build the policy's table: run `dbt parse` with the production target"
            );
            let namesakes =
                tables.namesakes(alias).filter(is_unclaimed).filter(|_| setting(node, "materialized") != "view");
            return namesakes.filter_map(|table| Use::open(Named::Moved(table), 0..0, true, &why)).collect();
        };
        if found.is_moved {
            found.faults.extend(self.format_fault(node));
            found.doubts.extend(build_doubt(node).map(|why| Doubt::new(DoubtKind::Deletion, why)));
            found.doubts.extend(computed_columns(found.table).map(rules::unapplied));
            if !has_same_shape(found.table) {
                let names = found.table.new_columns.iter().map(|new| &new.name).join(", ");
                found.doubt(DoubtKind::Columns, format!("check that it gives exactly the new columns: {names}"));
            }
            if hooks(node).any(|sql| has_write(sql) && pattern!(r"\bthis\b").is_match(sql)) {
                let why = "a hook of it writes its table: check that it keeps the other rows";
                found.doubts.insert(Doubt::about(DoubtKind::Deletion, "hook", why));
            }
            found.catalog = catalog_in(&name);
            check_catalog(tables, self.runner, &mut found);
        } else {
            found.refuse(format!("dbt builds the old table from the {} {}", node.resource_type, node.name));
            found.changes.extend(self.format_fault(node).or_else(|| build_doubt(node).map(str::to_owned)));
        }
        vec![found]
    }

    /// Why a node would not build an Iceberg table.
    fn format_fault(&self, node: &Node) -> Option<String> {
        let adapter = self.manifest.metadata.adapter_type.as_deref().unwrap_or_default();
        let format_key = match self.runner {
            _ if adapter == "athena" => Some("table_type"),
            Runner::Spark => Some("file_format"),
            _ => None,
        };
        let key = format_key.filter(|key| !setting(node, key).eq_ignore_ascii_case("iceberg"))?;
        Some(format!("set {key}='iceberg' for {}, or dbt builds a Hive table", node.name))
    }

    fn add_read<'m>(&self, reader: Reader<'_, 'm>, node: &Node, parent: &Node, reading: &mut Reading<'m>) {
        let Reader { tables, .. } = reader;
        let text = &*reader.source().text;
        let Some(name) = relation(tables, parent) else { return };
        let named = tables.find(&name, None);
        let (Named::Old(table) | Named::Moved(table)) = named else { return };
        let own: Vec<Range<usize>> =
            calls(text).into_iter().filter(|call| call.last == parent.name).map(|call| call.hole.range).collect();
        let is_written = |sql: &str| has_write(sql) && calls(sql).iter().any(|call| call.last == parent.name);
        if hooks(node).any(is_written) || node.resource_type == "operation" && !own.is_empty() {
            let range = own.first().cloned().unwrap_or_default();
            reading.open.extend(Use::open(named, range, true, "a hook of dbt names the table, and may write it"));
        }
        let is_same = |one: &Use<'_>| one.table.old == table.old && !one.writes;
        reading.open.retain(|one| !(is_same(one) && own.iter().any(|call| one.range.contains(&call.start))));
        let listed = || reading.units.iter().flat_map(|unit| &unit.rewrite.uses).filter(|one| is_same(one));
        let mut places = own.clone();
        places.retain(|call| !listed().any(|one| one.range.contains(&call.start)));
        // A macro or a test's definition makes the call. The edit of a source has the tests that are defined beside it.
        let hole = Hole { range: 0..0, name: hole_name(parent) };
        let value = reader.only_value(&hole);
        let is_edited = value.as_ref().is_some_and(|value| matches!(value.setting, Setting::By(_)));
        if is_edited && !tables.keeps_name(table) && node.path() == parent.path() {
            return;
        }
        if own.is_empty() && listed().next().is_none() {
            places.push(0..0);
        }
        for mut found in places.into_iter().filter_map(|range| Use::new(named, range, false)) {
            if !found.is_moved {
                found.doubt(
                    DoubtKind::Unchecked,
                    format!("dbt's {} {} reads it in code that no rule can rewrite", node.resource_type, node.name),
                );
                unchanged::release_unparsed(tables, self.runner, text, &mut found);
                reading.pinned.extend(value.iter().flat_map(Value::places));
            }
            reading.units.push(Unit {
                checked_text: Some(text.to_owned()),
                engine: Some(self.engine()),
                ..Unit::of(found)
            });
        }
    }
}

/// Why a node's way of building may not keep the new table and its other rows.
fn build_doubt(node: &Node) -> Option<&'static str> {
    let key = &node.config["unique_key"];
    let has_key = key.as_str().is_some_and(|name| !name.is_empty()) || key.get(0).is_some();
    let why = match (setting(node, "materialized"), setting(node, "incremental_strategy")) {
        ("snapshot", _) => return None,
        ("incremental", "merge" | "delete+insert") if has_key => return None,
        ("incremental", "append" | "merge" | "delete+insert") => {
            "it appends, or has no unique_key: check that a repeated run adds no row twice"
        }
        ("incremental", _) => {
            "set incremental_strategy='merge' and a unique_key, since an overwrite may fail or erase other partitions"
        }
        _ => "dbt creates the table anew in each run: check that its settings have the new columns and partitioning",
    };
    Some(why)
}
