//! DataHub's aspects: what a new table gets from the old one, and how the old one is deprecated. Every change only adds to what is
//! there, and is written on the condition that the aspect still has the version that was read.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use serde_json::{Value, json};
use skein_model::connection::{Connection, Connections};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::note::RuleNote;
use skein_model::plan::{Origin, Plan};

use super::inputs_of;

const ACTOR: &str = "urn:li:corpuser:skein";
/// Begins Skein's part of a deprecation's note.
const NOTE: &str = "Moved to Iceberg by Skein:";
/// The aspects that [`carry`] and [`lineage`] read.
pub const CARRIED: [&str; 9] = [
    LINEAGE,
    "datasetProperties",
    "editableDatasetProperties",
    "ownership",
    "globalTags",
    "glossaryTerms",
    "domains",
    "schemaMetadata",
    "editableSchemaMetadata",
];
const LINEAGE: &str = "upstreamLineage";
/// The entities that label datasets and columns, each with the aspect that has its name.
pub const LABELS: [(&str, &str); 3] =
    [("tag", "tagProperties"), ("glossaryTerm", "glossaryTermInfo"), ("domain", "domainProperties")];
/// The aspects that describe columns. People's edits come first.
pub const COLUMNS: [&str; 2] = ["editableSchemaMetadata", "schemaMetadata"];
/// Aspects that are sets: the aspect, its list, and the key that identifies an item.
const SETS: [(&str, &str, &str); 3] =
    [("globalTags", "tags", "tag"), ("glossaryTerms", "terms", "urn"), ("ownership", "owners", "owner")];

/// How DataHub names the tables of each connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataHubSettings {
    /// The environment in dataset URNs.
    pub env: String,
    /// Platforms, where they are not `hive` and `iceberg`.
    pub platforms: BTreeMap<ConnectionName, String>,
    /// Platform instances.
    pub instances: BTreeMap<ConnectionName, String>,
    /// Tags and glossary terms that mark a column as personal.
    pub personal: Vec<String>,
}

impl DataHubSettings {
    /// A table's URN.
    #[must_use]
    pub fn urn(&self, connections: &Connections, connection: &ConnectionName, table: &TableName) -> String {
        let usual =
            if matches!(connections.get(connection), Some(Connection::Iceberg(_))) { "iceberg" } else { "hive" };
        let platform = self.platforms.get(connection).map_or(usual, String::as_str);
        let instance = self.instances.get(connection).map(|instance| format!("{instance}.")).unwrap_or_default();
        let name = urn_part(&format!("{instance}{table}"));
        format!("urn:li:dataset:(urn:li:dataPlatform:{platform},{name},{})", self.env)
    }
}

fn urn_part(name: &str) -> String {
    name.replace(',', "%2C").replace('(', "%28").replace(')', "%29")
}

/// The names of tags, terms and domains, by URN. A URN may end in a UUID, and stays when its entity is renamed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LabelNames(pub BTreeMap<String, String>);

impl LabelNames {
    /// A label's name, if `wanted` has its name, its id or its URN.
    fn among<'a>(&'a self, urn: &'a Value, wanted: &[String]) -> Option<&'a str> {
        let urn = urn.as_str()?;
        let id = urn.splitn(4, ':').nth(3)?;
        let name = self.0.get(urn).map_or(id, String::as_str);
        let spellings = [id.to_lowercase(), name.to_lowercase()];
        wanted.iter().any(|one| one == urn || spellings.contains(&one.to_lowercase())).then_some(name)
    }
}

/// The URNs of one entity of [`LABELS`] that these datasets or their columns have, each once.
#[must_use]
pub fn labels(datasets: &[HubDataset], entity: &str) -> Vec<String> {
    let mut urns = BTreeSet::new();
    for dataset in datasets {
        let tags = items(&dataset.aspect("globalTags")["tags"]).map(|tag| &tag["tag"]);
        let domains = items(&dataset.aspect("domains")["domains"]);
        let of_columns = dataset.fields().flat_map(|(_, field)| marks(field));
        urns.extend(tags.chain(domains).chain(of_columns).filter_map(Value::as_str));
    }
    urns.into_iter().filter(|urn| urn.split(':').nth(2) == Some(entity)).map(str::to_owned).collect()
}

/// A dataset as DataHub's `batchGet` answers it. Null for one that DataHub does not know.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct HubDataset(pub Value);

impl HubDataset {
    fn aspect(&self, name: &str) -> &Value {
        &self.0[name]["value"]
    }

    /// What it says of each column and nested field, with the path as it is written.
    fn fields(&self) -> impl Iterator<Item = (&str, &Value)> {
        let lists = [&self.aspect(COLUMNS[0])["editableSchemaFieldInfo"], &self.aspect(COLUMNS[1])["fields"]];
        lists.into_iter().flat_map(items).filter_map(|field| Some((field["fieldPath"].as_str()?, field)))
    }

    /// Whether it has one of these tags, by name, id or URN.
    #[must_use]
    pub fn has_tag(&self, wanted: &[String], names: &LabelNames) -> bool {
        items(&self.aspect("globalTags")["tags"]).any(|tag| names.among(&tag["tag"], wanted).is_some())
    }

    /// Whether it is in one of these domains, by name, id or URN.
    #[must_use]
    pub fn has_domain(&self, wanted: &[String], names: &LabelNames) -> bool {
        items(&self.aspect("domains")["domains"]).any(|domain| names.among(domain, wanted).is_some())
    }

    /// The request that writes an aspect of the dataset `urn`, unless that has changed since `self` was read.
    #[must_use]
    pub fn proposal(&self, urn: &str, (aspect, value): (&str, &Value)) -> Value {
        let usual = if self.aspect(aspect).is_null() { "-1" } else { "1" };
        let version = self.0[aspect]["systemMetadata"]["version"].as_str().unwrap_or(usual);
        let aspect_value = json!({ "value": ascii(&value.to_string()), "contentType": "application/json" });
        json!({ "async": "false", "proposal": {
            "entityType": "dataset", "entityUrn": urn, "changeType": "UPSERT", "aspectName": aspect, "aspect": aspect_value,
            "headers": { "If-Version-Match": version },
        } })
    }
}

/// An aspect travels as bytes in a string, which Rest.li takes only with characters below 256.
fn ascii(json: &str) -> String {
    let escaped = |unit: u16| match u8::try_from(unit) {
        Ok(byte @ ..128) => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    json.encode_utf16().map(escaped).collect()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The URNs of a column's tags and terms.
fn marks(field: &Value) -> impl Iterator<Item = &Value> {
    SETS.into_iter().flat_map(move |(aspect, list, key)| items(&field[aspect][list]).map(move |one| &one[key]))
}

/// A field path without the `[version=2.0].[type=string]` parts of its longer form.
fn plain(path: &str) -> String {
    let mut depth = 0_u32;
    let outside = path.chars().filter(|c| {
        depth += u32::from(*c == '[');
        let is_outside = depth == 0;
        depth = depth.saturating_sub(u32::from(*c == ']'));
        is_outside
    });
    let outside: String = outside.collect();
    outside.split('.').filter(|part| !part.is_empty()).join(".").to_lowercase()
}

fn stamp(now: u64) -> Value {
    json!({ "time": now, "actor": ACTOR })
}

fn description(described: &Value) -> Option<&str> {
    described["description"].as_str().filter(|text| !text.is_empty())
}

/// Adds the items of `from` that `set` lacks.
fn unite(set: &mut Value, from: &Value, (aspect, list, key): (&str, &str, &str), now: u64) {
    for item in items(&from[list]) {
        if items(&set[list]).all(|known| known[key] != item[key]) {
            set[list] = items(&set[list]).chain([item]).cloned().collect();
            if aspect == "glossaryTerms" && set["auditStamp"].is_null() {
                set["auditStamp"] = stamp(now);
            }
        }
    }
}

/// The aspects of `new` that change when it gets what is known of the `old` tables. What it has stays.
#[must_use]
pub fn carry(plan: &Plan, old: &[HubDataset], new: &HubDataset, now: u64) -> Vec<(&'static str, Value)> {
    let mut aspects: BTreeMap<&str, Value> = CARRIED.into_iter().map(|name| (name, new.aspect(name).clone())).collect();
    for old in old {
        for set in SETS {
            unite(aspects.entry(set.0).or_default(), old.aspect(set.0), set, now);
        }
        let domains = aspects.entry("domains").or_default();
        if items(&domains["domains"]).next().is_none() && items(&old.aspect("domains")["domains"]).next().is_some() {
            domains["domains"] = old.aspect("domains")["domains"].clone();
        }
        let edited = aspects.entry("editableDatasetProperties").or_default();
        let ingested = description(old.aspect("datasetProperties"))
            .filter(|_| description(new.aspect("datasetProperties")).is_none());
        if let Some(text) = description(old.aspect("editableDatasetProperties")).or(ingested)
            && description(edited).is_none()
        {
            edited["description"] = text.into();
        }
        carry_columns(plan, (old, new), aspects.entry(COLUMNS[0]).or_default(), now);
    }
    aspects.into_iter().filter(|(name, value)| value != new.aspect(name)).collect()
}

fn carry_columns(plan: &Plan, (old, new): (&HubDataset, &HubDataset), edited: &mut Value, now: u64) {
    let mut infos: Vec<Value> = items(&edited["editableSchemaFieldInfo"]).cloned().collect();
    let before = infos.clone();
    for (path, from) in old.fields() {
        let Some(path) = renamed(plan, &plain(path)) else { continue };
        let is_same = |other: &str| plain(other) == path.to_lowercase();
        let position = infos.iter().position(|info| info["fieldPath"].as_str().is_some_and(is_same));
        let known = new.fields().find(|(other, _)| is_same(other));
        let blank = || json!({ "fieldPath": known.map_or(path.as_str(), |(path, _)| path) });
        let mut info = position.map_or_else(blank, |at| infos[at].clone());
        // A comment that the new table has from its own schema is replaced only by what a person wrote.
        let is_described =
            from.get("nativeDataType").is_some() && known.is_some_and(|(_, own)| description(own).is_some());
        if let Some(text) = description(from).filter(|_| description(&info).is_none() && !is_described) {
            info["description"] = text.into();
        }
        for set in SETS.into_iter().filter(|(aspect, list, _)| items(&from[aspect][list]).next().is_some()) {
            unite(&mut info[set.0], &from[set.0], set, now);
        }
        match position {
            Some(at) => infos[at] = info,
            None => infos.extend((info != blank()).then_some(info)),
        }
    }
    if infos != before {
        edited["editableSchemaFieldInfo"] = infos.into();
    }
}

/// The target's path of a source column or nested field; `None` if it is dropped, or its struct is rebuilt.
fn renamed(plan: &Plan, path: &str) -> Option<String> {
    plan.target.columns.iter().find_map(|column| {
        let rest = path.strip_prefix(&column.origin.source_column()?.to_lowercase())?;
        let is_nested = rest.starts_with('.') && matches!(column.origin, Origin::Source { .. });
        (rest.is_empty() || is_nested).then(|| format!("{}{rest}", column.name))
    })
}

/// The lineage of `new`, the dataset `urn`, with the edges from the plan's tables and columns; `None` if it has them all.
/// `sources` has a URN for each source of the plan.
#[must_use]
pub fn lineage(
    plan: &Plan,
    sources: &[String],
    urn: &str,
    new: &HubDataset,
    now: u64,
) -> Option<(&'static str, Value)> {
    let field = |dataset: &str, column: &str| format!("urn:li:schemaField:({dataset},{})", urn_part(column));
    let mut aspect = new.aspect(LINEAGE).clone();
    let mut tables: Vec<Value> = items(&aspect["upstreams"]).cloned().collect();
    let mut columns: Vec<Value> = items(&aspect["fineGrainedLineages"]).cloned().collect();
    let edges_before = tables.len() + columns.len();
    let planned = plan.sources();
    let sources: Vec<_> = planned.iter().zip(sources).filter(|(_, old)| *old != urn).collect();
    for (_, old) in &sources {
        if tables.iter().all(|known| known["dataset"] != **old) {
            tables.push(json!({ "dataset": old, "type": "TRANSFORMED", "auditStamp": stamp(now) }));
        }
    }
    for column in &plan.target.columns {
        let downstream = field(urn, &column.name);
        let known = columns.iter().filter(|edge| items(&edge["downstreams"]).any(|one| *one == downstream));
        let known: BTreeSet<&str> =
            known.flat_map(|edge| items(&edge["upstreams"])).filter_map(Value::as_str).collect();
        let inputs = inputs_of(column);
        let mut upstreams = Vec::new();
        for (source, old) in &sources {
            let read = source.columns.iter().filter(|own| inputs.contains(&own.name));
            upstreams.extend(read.map(|own| field(old, &own.name)).filter(|one| !known.contains(one.as_str())));
        }
        if !upstreams.is_empty() {
            columns.push(json!({
                "upstreamType": "FIELD_SET", "upstreams": upstreams, "downstreamType": "FIELD", "downstreams": [downstream],
            }));
        }
    }
    if tables.len() + columns.len() == edges_before {
        return None;
    }
    aspect["upstreams"] = tables.into();
    aspect["fineGrainedLineages"] = columns.into();
    Some((LINEAGE, aspect))
}

/// The deprecation that names `replacement`; `None` if the table is deprecated already.
#[must_use]
pub fn deprecation(old: &HubDataset, replacement: &str, name: &TableName) -> Option<Value> {
    let mut aspect = Some(old.aspect("deprecation").clone()).filter(|aspect| aspect["deprecated"] != true)?;
    let note = format!("{}\n{NOTE} use {name}.", aspect["note"].as_str().unwrap_or_default());
    for (key, value) in [("note", note.trim_start()), ("actor", ACTOR), ("replacement", replacement)] {
        aspect[key] = value.into();
    }
    aspect["deprecated"] = true.into();
    Some(aspect)
}

/// The deprecation without Skein's part; `None` if the last word on it is a person's.
#[must_use]
pub fn without_deprecation(old: &HubDataset) -> Option<Value> {
    let mut aspect =
        old.aspect("deprecation").as_object().filter(|aspect| aspect.get("actor") == Some(&ACTOR.into()))?.clone();
    let note = aspect.get("note")?.as_str()?.split_once(NOTE)?.0.trim_end().to_owned();
    aspect.remove("replacement");
    aspect.extend([("note".to_owned(), note.into()), ("deprecated".to_owned(), false.into())]);
    Some(aspect.into())
}

/// A note for each personal column of `source` whose values reach the target unmasked.
#[must_use]
pub fn unmasked(plan: &Plan, source: &HubDataset, personal: &[String], names: &LabelNames) -> Vec<RuleNote> {
    let mut marked: BTreeMap<String, &str> = BTreeMap::new();
    for (path, field) in source.fields() {
        marked.extend(marks(field).find_map(|urn| names.among(urn, personal)).map(|mark| (plain(path), mark)));
    }
    let note = |(path, mark): (String, &str)| {
        let is_root = |name: &str| {
            path.strip_prefix(&name.to_lowercase()).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let reads = |input: &String| is_root(input) && !plan.masking.hides(input);
        let column = plan.target.columns.iter().find(|column| inputs_of(column).iter().any(reads))?;
        Some(RuleNote::PersonalDataUnmasked { column: path, mark: mark.to_owned(), target_column: column.name.clone() })
    };
    marked.into_iter().filter_map(note).collect()
}
