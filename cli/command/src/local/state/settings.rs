//! Records in the policy `copy` with which rules and options each table was last copied.
//!
//! Each command replaces the ledger's one policy and connection. They must never reach a table that was copied with others: a round
//! would remove its masks, or apply another table's filter. So the labels of each version have the settings of all tables:
//!
//! * `settings` has those of the `copy` that applied the version, for the tables that it selects. A person's version lacks it.
//! * `settings/others/SELECTION` has the most common ones among the other tables. It holds only for that selection.
//! * `settings/MIGRATION` has those of each table that differs from these two.
//!
//! After three commands have copied `s.a` and `s.b` with A, `s.c` with C and `s.d` with D, the labels are `settings: D`,
//! `settings/others/…: A`, and C for the migration of `s.c`. A table without a label never gets the settings of a command.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use skein_ledger::Phase;
use skein_model::hash::Hash256;
use skein_model::ids::MigrationId;
use skein_model::problem::Code;
use skein_policy::{CharRule, Policy};
use skein_protocol::api::MigrationRow;

use super::LedgerFolder;
use super::import::OldFiles;
use crate::args::Choice;
use crate::client::{Client, ids, refusal_code};
use crate::commands::migrations::selection::{Selection, filter_of};
use crate::local::rules::COPY_POLICY;
use crate::local::secrets;
use crate::local::tables::is_published;
use crate::output;

const LABEL: &str = "settings";
/// Stands for a fingerprint that is not known, and equals that of no command.
const UNKNOWN: &str = "unknown";
/// A policy with so many labels stays within the size limit of documents.
const MAX_LABELS: usize = 4000;

/// The fingerprints of a command's rules and options.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::local) struct Settings {
    /// Of the parts of the policy that decide a table's rows and types. A published table keeps them.
    pub(in crate::local) rules: String,
    /// Of the rules and of all that decides how tables are read and written. Releases up to 0.5 did not record it.
    all: Option<String>,
}

impl Settings {
    pub(in crate::local) fn of(policy: &Policy, connections: &Value) -> Result<Self> {
        let mut connections = connections.clone();
        secrets::move_to_variables(&mut connections);
        if let Some(source) = connections["legacy"].as_object_mut() {
            source.retain(|key, _| !["warehouse", "layout", "tablePaths", "allowedRoots"].contains(&key.as_str()));
        }
        // A description in an object store counts by its address. The node reports one that cannot be read.
        let description = connections["legacy"]["description"].as_str().and_then(|file| std::fs::read(file).ok());
        let description = Hash256::of(&description.unwrap_or_default());
        let rules = rules_of(policy)?;
        let read = serde_json::to_string(&policy.spec.source.read)?;
        let window = policy.spec.source.window().unwrap_or_default();
        let all = fingerprint(&format!("{connections}\n{description}\n{rules}\n{read}{window}"));
        Ok(Self { rules: fingerprint(&rules), all: Some(all) })
    }

    /// From the old files of a table: its rules as JSON, and its hash of all settings.
    pub(super) fn imported(rules: &str, all: Option<&Hash256>) -> Self {
        Self { rules: fingerprint(rules), all: all.map(Hash256::short) }
    }

    /// Whether a table with these settings may be read again by a command with the `present` ones.
    fn allow(&self, present: &Self) -> bool {
        if self.all.is_some() { self.all == present.all } else { self.rules == present.rules }
    }

    pub(in crate::local) fn is_unknown(&self) -> bool {
        self.rules == UNKNOWN
    }

    fn to_label(&self) -> String {
        self.all.as_ref().map_or_else(|| self.rules.clone(), |all| format!("{}.{all}", self.rules))
    }

    fn from_label(label: &str) -> Self {
        match label.split_once('.') {
            Some((rules, all)) => Self { rules: rules.to_owned(), all: Some(all.to_owned()) },
            None => Self { rules: label.to_owned(), all: None },
        }
    }
}

fn fingerprint(text: &str) -> String {
    Hash256::of(text.as_bytes()).short()
}

/// The rules of a policy as JSON, without its selection and the consent that it gives.
fn rules_of(policy: &Policy) -> Result<String> {
    let mut spec = policy.spec.clone();
    spec.approval.max_removed_percent = None;
    spec.validate.tolerances.changed_keys = false;
    spec.accept.clear();
    // Earlier releases recorded this default.
    let exceptions = spec.exceptions.iter_mut().map(|exception| &mut exception.schema);
    for schema in exceptions.chain([&mut spec.schema]) {
        schema.types.char.get_or_insert(CharRule::KeepPadding);
    }
    let mut spec = serde_json::to_value(spec)?;
    spec["source"] = Value::Null;
    spec["run"] = Value::Null;
    Ok(spec.to_string())
}

fn label_of_table(id: MigrationId) -> String {
    format!("{LABEL}/{}", fingerprint(&id.to_string()))
}

fn label_of_others(policy: &Policy) -> String {
    let include = policy.spec.source.include.iter().join(",");
    let exclude = policy.spec.source.exclude.iter().join(",");
    format!("{LABEL}/others/{}", fingerprint(&format!("{include}\n{exclude}")))
}

/// The policy of a ledger, and the settings of its tables.
#[derive(Default)]
pub(in crate::local) struct RecordedSettings {
    /// Absent before the first copy.
    pub(in crate::local) policy: Option<Policy>,
    /// Whether a person's version is in force. Its rules are meant for all the tables that it selects.
    is_by_person: bool,
    /// The migrations that are neither cancelled nor superseded.
    pub(in crate::local) tables: BTreeMap<MigrationId, RecordedTable>,
}

pub(in crate::local) struct RecordedTable {
    pub(in crate::local) row: MigrationRow,
    pub(in crate::local) settings: Settings,
}

impl RecordedSettings {
    pub(in crate::local) fn read(client: &Client, ledger: &LedgerFolder) -> Result<Self> {
        Self::of(client, ledger, &client.all_migrations(&[])?)
    }

    /// The same for a caller that has listed all migrations.
    pub(in crate::local) fn of(client: &Client, ledger: &LedgerFolder, rows: &[MigrationRow]) -> Result<Self> {
        let detail = match client.policy(COPY_POLICY) {
            Err(error) if refusal_code(&error) == Some(Code::NotFound) => return Ok(Self::default()),
            detail => detail?,
        };
        let policy: Policy = serde_json::from_value(detail.document).context("the copy's policy cannot be read")?;
        let labels = &policy.metadata.labels;
        let rules = fingerprint(&rules_of(&policy)?);
        let label = |key: &str| labels.get(key).map(|label| Settings::from_label(label));
        let of_command = label(LABEL).filter(|settings| settings.rules == rules);
        let of_others = label(&label_of_others(&policy));
        let newest = detail.row.generation;
        let old = OldFiles::read(&ledger.path)?;
        let mut tables = BTreeMap::new();
        for row in rows.iter().filter(|row| row.policy.0 == COPY_POLICY && row.phase != Phase::Cancelled) {
            let is_selected = policy.spec.source.selects(&row.dataset);
            let implied = if is_selected && of_command.is_some() { &of_command } else { &of_others };
            let imported = old.rules.get(&row.generation);
            let imported = imported.map(|rules| Settings::imported(rules, old.settings.get(&row.dataset)));
            let recorded = label(&label_of_table(row.id)).or_else(|| implied.clone()).or(imported);
            let mut settings = recorded.unwrap_or_else(|| Settings::from_label(UNKNOWN));
            // The rules of a person's version become a table's own once the node has applied them to it.
            let is_in_round = is_published(row) && row.phase != Phase::Committed;
            let has_newest_rules = is_selected && !is_in_round && (row.old_rules.is_none() || row.generation == newest);
            if of_command.is_none() && has_newest_rules && settings.rules != rules {
                settings = Settings::from_label(&rules);
            }
            tables.insert(row.id, RecordedTable { row: row.clone(), settings });
        }
        let is_by_person = of_command.is_none() && !old.rules.contains_key(&newest) && detail.pending.is_none();
        Ok(Self { policy: Some(policy), is_by_person, tables })
    }

    /// Whether this table was copied with other rules than those in `settings`.
    pub(in crate::local) fn has_other_rules(&self, row: &MigrationRow, settings: &Settings) -> bool {
        self.tables.get(&row.id).is_some_and(|table| table.settings.rules != settings.rules)
    }

    /// Labels the next `version`, with which a command copies the `selected` tables with these `settings`.
    pub(in crate::local) fn label_copy(
        &self,
        version: &mut Policy,
        selected: &[MigrationRow],
        settings: &Settings,
    ) -> Result<()> {
        let selected: BTreeSet<MigrationId> = ids(selected);
        let mut labels = BTreeMap::from([(LABEL.to_owned(), settings.to_label())]);
        let mut others = Vec::new();
        for (id, table) in &self.tables {
            let own = if selected.contains(id) { settings } else { &table.settings };
            if !version.spec.source.selects(&table.row.dataset) {
                others.push((*id, own));
            } else if own != settings && is_published(&table.row) {
                labels.insert(label_of_table(*id), own.to_label());
            }
        }
        version.metadata.labels = labels;
        label_others(version, &others)
    }
}

/// Adds the labels of the tables that do not have the settings of the `version` itself.
fn label_others(version: &mut Policy, tables: &[(MigrationId, &Settings)]) -> Result<()> {
    let mut groups: BTreeMap<String, Vec<MigrationId>> = BTreeMap::new();
    for (id, settings) in tables {
        groups.entry(settings.to_label()).or_default().push(*id);
    }
    let key = label_of_others(version);
    let labels = &mut version.metadata.labels;
    let mut groups = groups.into_iter().sorted_by_key(|(_, members)| members.len());
    if let Some((most_common, _)) = groups.next_back() {
        labels.insert(key, most_common);
    }
    for (settings, members) in groups {
        labels.extend(members.into_iter().map(|id| (label_of_table(id), settings.clone())));
    }
    // The labels of the command and of the most common settings belong to no table.
    if labels.len() > MAX_LABELS + 1 + usize::from(labels.contains_key(LABEL)) {
        bail!(
            "more than {MAX_LABELS} tables of this ledger differ from the others in their rules or options\nnext: copy further \
             tables with --state and a new folder, or let a node take the ledger over with `skein init`"
        );
    }
    Ok(())
}

/// A document that a person applies to a ledger, with the settings of the tables in place of any labels that it has about them.
pub(crate) fn with_settings(client: &Client, ledger: &LedgerFolder, text: &str) -> Result<String> {
    // The node reports the errors of an invalid document.
    let mut version = match skein_policy::parse(text) {
        Ok(version) if version.metadata.name.0 == COPY_POLICY => version,
        _ => return Ok(text.to_owned()),
    };
    let recorded = RecordedSettings::read(client, ledger)?;
    let tables: Vec<_> = recorded.tables.iter().map(|(id, table)| (*id, &table.settings)).collect();
    version.metadata.labels.retain(|key, _| key.split('/').next() != Some(LABEL));
    label_others(&mut version, &tables)?;
    let mut document = serde_json::to_value(&version)?;
    if let Some(base) = version.metadata.base_version {
        document["metadata"]["baseVersion"] = base.into();
    }
    Ok(document.to_string())
}

/// Refuses to read or copy the chosen tables again, unless the ledger still has the rules and options of their last copy.
pub(crate) fn require_own_settings(client: &Client, ledger: &LedgerFolder, choice: &Choice) -> Result<()> {
    let RecordedSettings { policy: Some(policy), is_by_person, mut tables } = RecordedSettings::read(client, ledger)?
    else {
        return Ok(());
    };
    if !choice.migrations.is_empty() || filter_of(choice).is_some() {
        let chosen: BTreeSet<MigrationId> = ids(&Selection::read(client, choice, |_| None)?.tables);
        tables.retain(|id, _| chosen.contains(id));
    }
    if is_by_person {
        tables.retain(|_, table| !policy.spec.source.selects(&table.row.dataset));
    }
    let present = Settings::of(&policy, &ledger.connections()?)?;
    let differing = tables.values().filter(|table| !table.settings.allow(&present));
    let names = output::some_of(differing.map(|table| &table.row.dataset).collect::<BTreeSet<_>>());
    if !names.is_empty() {
        bail!(
            "the last `skein copy` or `skein apply` for this target had other rules or options than the copy of {names}\n\
             next: repeat that copy with its own --policy and other options. It copies the changes, and --verify compares \
             every row"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The labels of a version for which `differing` tables have other settings than the most common ones.
    fn labelled(differing: usize) -> Result<Policy> {
        let mut version = skein_policy::parse(
            "{ apiVersion: skein/v1, kind: MigrationPolicy, metadata: { name: copy, owner: me }, \
             spec: { source: { connection: legacy, include: ['s.t'] }, target: { connection: lake } } }",
        )
        .unwrap();
        let common = Settings::from_label("0123456789ab.0123456789ab");
        let rare = Settings::from_label("ba9876543210.ba9876543210");
        let settings = std::iter::repeat_n(&rare, differing).chain(std::iter::repeat_n(&common, 2 * MAX_LABELS));
        let id = |number: usize| format!("00000000-0000-8000-8000-{number:012}").parse().unwrap();
        let tables: Vec<_> = settings.enumerate().map(|(number, settings)| (id(number), settings)).collect();
        label_others(&mut version, &tables).map(|()| version)
    }

    #[test]
    fn a_version_with_the_most_labels_is_a_valid_document_and_one_more_table_is_refused() {
        let fullest = labelled(MAX_LABELS).unwrap();
        let parsed = skein_policy::parse(&serde_json::to_string(&fullest).unwrap()).unwrap();
        assert_eq!(parsed.metadata.labels.len(), MAX_LABELS + 1);

        let refusal = labelled(MAX_LABELS + 1).unwrap_err().to_string();
        assert!(refusal.starts_with("more than 4000 tables of this ledger differ"), "{refusal}");
        assert!(refusal.contains("next: copy further tables with --state"), "{refusal}");
    }
}
