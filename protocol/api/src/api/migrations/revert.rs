//! The revert of a cut-over in the API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_decisions::cutover::revert::RevertLoss;
use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::note::NameList;
use skein_model::problem::{Code, Problem};
use skein_model::shown;

use crate::api::{ActionAnswer, RefusedAction};

/// Asks to revert all of these tables, or none.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RevertRequest {
    /// Migrations whose tables are cut over.
    pub migrations: Vec<MigrationId>,
    /// Only tell what it would give up, and what is in its way.
    pub dry_run: bool,
    /// What happens to the other tables of their cut-overs.
    pub others: OtherTables,
    /// Give up the writes that a dry run has shown. This must be its `giveUp`.
    pub give_up: Option<String>,
    /// Why, for the history.
    pub reason: String,
}

/// What a revert does about the tables of a cut-over that it does not name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum OtherTables {
    /// It is refused if there are any.
    #[default]
    Refuse,
    /// They stay cut over.
    Stay,
    /// They are reverted too, unless they are retired.
    Revert,
}

/// A revert that was checked, or has begun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevertView {
    /// `done` counts the tables once it has begun. A dry run lists those that cannot be reverted in `refused`.
    #[serde(flatten)]
    pub answer: ActionAnswer,
    /// Its tables.
    pub tables: Vec<RevertTable>,
    /// The tables of the same cut-overs that stay cut over.
    pub staying: Vec<TableName>,
    /// The numbers of its cut-overs. They stay open until every table is back.
    pub cutovers: Vec<u64>,
    /// The effects on writers and repositories, as sentences.
    #[serde(default)]
    pub notes: Vec<String>,
    /// Identifies the writes that would be given up. Any further write changes it.
    pub give_up: Option<String>,
    /// In a dry run: why it cannot begin, even if those writes are given up.
    pub problem: Option<Problem>,
}

/// One table of a revert.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevertTable {
    /// Its migration.
    pub migration: MigrationId,
    /// The source table.
    pub dataset: TableName,
    /// The name of the new table after the revert.
    pub target: TableName,
    /// The writes that only the new table has.
    pub loss: Option<RevertLoss>,
}

impl RevertView {
    /// Judges a revert of tables that were each checked.
    #[must_use]
    pub fn of(
        mut tables: Vec<RevertTable>,
        refused: Vec<RefusedAction>,
        mut staying: Vec<TableName>,
        cutovers: Vec<u64>,
        others: OtherTables,
    ) -> Self {
        tables.sort_by(|one, other| (&one.dataset, one.migration).cmp(&(&other.dataset, other.migration)));
        staying.sort();
        let problem = refused.first().map(|refused| refused.problem.clone());
        let answer = ActionAnswer { refused, ..ActionAnswer::default() };
        let mut view = Self { answer, tables, staying, cutovers, notes: Vec::new(), give_up: None, problem };
        let versions: Vec<String> = view
            .losses()
            .map(|(table, RevertLoss { version, .. })| {
                format!("{} {:?} {} {}", table.migration, version.snapshot, version.schema, version.spec)
            })
            .collect();
        view.give_up = (!versions.is_empty()).then(|| Hash256::of(versions.join("\n").as_bytes()).short());
        if let Some(split) = view.split().filter(|_| others == OtherTables::Refuse) {
            let next = "leave them cut over with --split (`others: stay` in the API). Unless they are retired, you can instead \
                        name them too, as with --policy";
            view.problem.get_or_insert(Problem::new(Code::WrongPhase, "the revert", split, next));
        }
        view
    }

    /// The tables that have writes of their own.
    pub fn losses(&self) -> impl Iterator<Item = (&RevertTable, &RevertLoss)> {
        self.tables.iter().filter_map(|table| Some((table, table.loss.as_ref()?)))
    }

    /// The sentence about the tables that stay cut over, if any do.
    #[must_use]
    pub fn split(&self) -> Option<String> {
        let names = Vec::from_iter(self.staying.iter().map(ToString::to_string));
        (!names.is_empty()).then(|| format!("it splits a cut-over: {} would stay cut over", NameList::first(3, &names)))
    }

    /// The sum of the losses in words, if there are any.
    #[must_use]
    pub fn total_loss(&self) -> Option<String> {
        let tables = self.losses().count() as u64;
        let mut text = format!("the changes to {}", shown::counted(tables, "table"));
        // A deletion writes no rows, and a change of the columns touches no partition.
        let partitions: u64 = self.losses().map(|(_, loss)| loss.partitions).sum();
        if partitions > 0 {
            text += &format!(" in {}", shown::partitions(partitions));
        }
        let rows: u64 = self.losses().map(|(_, loss)| loss.rows).sum();
        if rows > 0 {
            text += &format!(" ({} written)", shown::counted(rows, "row"));
        }
        (tables > 0).then_some(text)
    }

    /// Why it must not begin with this consent.
    #[must_use]
    pub fn refusal(&self, give_up: Option<&str>) -> Option<Problem> {
        self.problem.clone().or_else(|| {
            let loss = self.total_loss().filter(|_| give_up != self.give_up.as_deref())?;
            let why = match give_up {
                Some(_) => format!("the writes are no longer those that were given up; it would now give up {loss}"),
                None => format!("it would give up {loss}, which only the new tables have"),
            };
            let next = "check them in a dry run, and pass its code to --give-up (`giveUp` in the API)";
            Some(Problem::new(Code::TargetModified, "the revert", why, next))
        })
    }
}
