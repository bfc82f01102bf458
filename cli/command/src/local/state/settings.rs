//! Records in the policy `copy` with which rules and options each table was last copied.
//!
//! Each command replaces the ledger's one policy and connection. They must never reach a table that was copied with others: a round
//! would remove its masks, or apply another table's filter. So each version has its own settings in the label `settings`, and those
//! of the tables that it leaves out in further labels, by the generation that created them.
//!
//! After `skein copy wh lake --include s.a --policy mask.yaml` and `skein copy wh lake --include s.b`, the labels are `settings: B`
//! and `settings/1: A`. Repeating the first command finds A for `s.a`, and leaves `settings: A` and `settings/2: B`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use skein_ledger::Phase;
use skein_model::hash::Hash256;
use skein_model::ids::{Generation, MigrationId};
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
use crate::output;

const LABEL: &str = "settings";
/// Stands for a fingerprint that is not known, and equals that of no command.
const UNKNOWN: &str = "unknown";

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

    /// The settings of two tables that share a label.
    fn common(&self, other: &Self) -> Self {
        let rules = if self.rules == other.rules { &self.rules } else { UNKNOWN };
        let all = if self.all == other.all { self.all.clone() } else { Some(UNKNOWN.to_owned()) };
        Self { rules: rules.to_owned(), all }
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

fn label_of(generation: Generation) -> String {
    format!("{LABEL}/{generation}")
}

/// The policy of a ledger, and the settings of its tables.
#[derive(Default)]
pub(in crate::local) struct RecordedSettings {
    /// Absent before the first copy.
    pub(in crate::local) policy: Option<Policy>,
    /// Whether a person has applied that version, and so means its rules for all tables.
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
        let document = match client.policy(COPY_POLICY) {
            Err(error) if refusal_code(&error) == Some(Code::NotFound) => return Ok(Self::default()),
            detail => detail?.document,
        };
        let policy: Policy = serde_json::from_value(document).context("the copy's policy cannot be read")?;
        let labels = &policy.metadata.labels;
        let rules = fingerprint(&rules_of(&policy)?);
        let old = OldFiles::read(&ledger.path)?;
        let mut tables = BTreeMap::new();
        for row in client.all_migrations(&[("policy", COPY_POLICY.to_owned())])? {
            if row.phase == Phase::Cancelled {
                continue;
            }
            let is_left_out = !policy.spec.source.selects(&row.dataset);
            let settings =
                if is_left_out && let Some(label) = labels.get(&label_of(row.generation)).or(labels.get(LABEL)) {
                    Settings::from_label(label)
                } else if let Some(label) = labels.get(LABEL) {
                    // A person may have edited the rules and kept the label.
                    Settings { rules: rules.clone(), ..Settings::from_label(label) }
                } else if let Some(old_rules) = old.rules.get(&row.generation) {
                    Settings::imported(old_rules, old.settings.get(&row.dataset))
                } else if row.old_rules.is_some() {
                    Settings::from_label(UNKNOWN)
                } else {
                    Settings::from_label(&rules)
                };
            tables.insert(row.id, RecordedTable { row, settings });
        }
        let is_by_person = !labels.contains_key(LABEL) && old.rules.is_empty();
        Ok(Self { policy: Some(policy), is_by_person, tables })
    }

    /// Whether this table was copied with other rules than those in `settings`.
    pub(in crate::local) fn has_other_rules(&self, row: &MigrationRow, settings: &Settings) -> bool {
        self.tables.get(&row.id).is_some_and(|table| table.settings.rules != settings.rules)
    }

    /// The labels of the next version, which copies the `selected` tables with these `settings`.
    pub(in crate::local) fn labels(&self, selected: &[MigrationRow], settings: &Settings) -> BTreeMap<String, String> {
        let selected: BTreeSet<MigrationId> = ids(selected);
        let mut left_out: BTreeMap<Generation, Settings> = BTreeMap::new();
        for table in self.tables.values().filter(|table| !selected.contains(&table.row.id)) {
            let shared = left_out.entry(table.row.generation).or_insert_with(|| table.settings.clone());
            *shared = shared.common(&table.settings);
        }
        let mut labels = BTreeMap::from([(LABEL.to_owned(), settings.to_label())]);
        for (generation, other) in left_out.iter().filter(|(_, other)| *other != settings) {
            labels.insert(label_of(*generation), other.to_label());
        }
        labels
    }
}

/// Refuses to read or copy the chosen tables again, unless the ledger still has the rules and options of their last copy.
pub(crate) fn require_own_settings(client: &Client, ledger: &LedgerFolder, choice: &Choice) -> Result<()> {
    let RecordedSettings { policy: Some(policy), is_by_person: false, mut tables } =
        RecordedSettings::read(client, ledger)?
    else {
        return Ok(());
    };
    if !choice.migrations.is_empty() || filter_of(choice).is_some() {
        let chosen: BTreeSet<MigrationId> = ids(&Selection::read(client, choice, |_| None)?.tables);
        tables.retain(|id, _| chosen.contains(id));
    }
    let present = Settings::of(&policy, &ledger.connections()?)?;
    let differing = tables.values().filter(|table| !table.settings.allow(&present));
    let names = output::some_of(differing.map(|table| &table.row.dataset).collect::<BTreeSet<_>>());
    if !names.is_empty() {
        bail!(
            "the last `skein copy` into this target had other rules or options than the copy of {names}\nnext: repeat that copy with \
             its own --policy and other options. It copies the changes, and --verify compares every row"
        );
    }
    Ok(())
}
