//! The removal of a retired source in two steps: the old data is first set aside, which can be undone, and deleted later.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::TableName;
use skein_model::note::Notes;

/// The warning that goes with the statements of a table that is not retired.
pub const NOT_RETIRED: &str = "The table is not retired yet. Retire it before you run these statements.";

/// The statements for one part of a source: a folder, a single file, or the table's entry in its catalog.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RemovalStatements {
    /// The location of the folder or file, or the name of the table.
    pub subject: String,
    /// Whether the statements are SQL for Hive or Spark. Otherwise they are shell commands.
    pub is_sql: bool,
    /// Step 1, which overwrites and deletes nothing. Absent if the part is set aside already, or cannot be.
    pub set_aside: Option<String>,
    /// Undoes step 1.
    pub bring_back: Option<String>,
    /// Step 2, which cannot be undone. It deletes the part where step 1 has left it. Absent if the removal is withheld.
    pub delete_later: Option<String>,
}

impl RemovalStatements {
    /// The statement that remains when a removal is withheld: a part that is set aside can always be brought back.
    #[must_use]
    pub fn withheld(self) -> Option<Self> {
        let is_set_aside = self.set_aside.is_none() && self.bring_back.is_some();
        is_set_aside.then_some(Self { delete_later: None, ..self })
    }

    /// Joins the statements of several sources, which may share or nest their folders. Each folder is named once, outer
    /// folders first, and a folder that is removed takes the inner ones with it.
    #[must_use]
    pub fn joined<'a>(all: impl IntoIterator<Item = &'a Self>) -> Vec<Self> {
        let mut joined: Vec<Self> = Vec::new();
        let mut folders: BTreeMap<&str, &Self> = BTreeMap::new();
        for part in all {
            if part.is_sql {
                joined.push(part.clone());
            } else {
                let known = folders.entry(&part.subject).or_insert(part);
                if part.delete_later.is_some() {
                    *known = part;
                }
            }
        }
        let is_removed = |folder: &str| folders.get(folder).is_some_and(|outer| outer.delete_later.is_some());
        for (location, part) in &folders {
            if location.match_indices('/').any(|(end, _)| is_removed(&location[..end])) {
                joined.extend((*part).clone().withheld());
            } else {
                joined.push((*part).clone());
            }
        }
        joined
    }
}

/// A step of a removal, as the command line and the console show it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemovalStep {
    /// Its heading.
    pub title: &'static str,
    /// The sentences to read before its statements.
    pub advice: Vec<String>,
    /// Statements for Hive or Spark.
    pub sql: Vec<String>,
    /// Shell commands.
    pub shell: Vec<String>,
}

impl RemovalStep {
    /// The steps for these sources, in the order in which they are shown.
    #[must_use]
    pub fn all(sources: &[Retirement]) -> Vec<Self> {
        let parts = RemovalStatements::joined(sources.iter().flat_map(|source| &source.statements));
        let mut set_aside = Self::of("Step 1: set the old data aside", &parts, |part| &part.set_aside);
        if set_aside.has_statements() {
            let why =
                "This step deletes nothing. It shows whether a job that Skein cannot see still needs the old data.";
            set_aside.advice.push(why.to_owned());
        }
        let limits: BTreeSet<&String> = sources.iter().flat_map(|source| &source.set_aside_limits).collect();
        set_aside.advice.extend(limits.into_iter().cloned());

        let bring_back = Self::of("To undo step 1: bring the old data back", &parts, |part| &part.bring_back);
        let mut delete = Self::of("Step 2, later: delete the old data", &parts, |part| &part.delete_later);
        let mut drop_entries = Self::of("Drop the old table's entry; its files stay", &[], |part| &part.delete_later);
        for source in sources.iter().filter(|source| source.statements.is_empty()) {
            // Its files must stay, so only an entry may go. A merge has a statement for each of its tables.
            let drops = source.drop.iter().filter(|_| !source.is_dropped).flat_map(|drop| drop.split_inclusive(";\n"));
            drop_entries.sql.extend(drops.map(|drop| drop.trim_end().to_owned()));
        }
        if delete.has_statements() {
            let when =
                "This step cannot be undone. Wait until every job, also a monthly one, has run without the old data.";
            delete.advice = vec![when.to_owned(), "Then run `skein retire` again, to repeat its checks.".to_owned()];
        }
        let steps = [set_aside, bring_back, delete, drop_entries];
        steps.into_iter().filter(|step| step.has_statements() || !step.advice.is_empty()).collect()
    }

    fn of(
        title: &'static str,
        parts: &[RemovalStatements],
        statement: fn(&RemovalStatements) -> &Option<String>,
    ) -> Self {
        let mut step = Self { title, advice: Vec::new(), sql: Vec::new(), shell: Vec::new() };
        for part in parts {
            let statements = if part.is_sql { &mut step.sql } else { &mut step.shell };
            statements.extend(statement(part).clone());
        }
        step
    }

    fn has_statements(&self) -> bool {
        !self.sql.is_empty() || !self.shell.is_empty()
    }
}

/// The space that a source takes, and the statements that free it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Retirement {
    /// The source table.
    pub dataset: TableName,
    /// Its data files.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// The SQL that drops its entry, if it has one. Without `commands`, this deletes its files too.
    pub drop: Option<String>,
    /// The shell commands that delete its folders, where they are now.
    pub commands: Vec<String>,
    /// The same removal as `drop` and `commands` in two steps, of which the first can be undone. Prefer these statements.
    #[serde(default)]
    pub statements: Vec<RemovalStatements>,
    /// The limits of the first step, for example that the store has no cheap way to set files aside.
    #[serde(default)]
    pub set_aside_limits: Vec<String>,
    /// Why the statements must not be run yet.
    #[serde(default)]
    pub warning: Option<String>,
    /// Files of it that the new table may still read, because it has adopted them. With any, there are no commands.
    #[serde(default)]
    pub shared_files: u64,
    /// When it was retired, milliseconds since 1970.
    pub retired_at: Option<u64>,
    /// Whether Skein has dropped its entry.
    pub is_dropped: bool,
    /// The reasons against a removal. With any, no statement deletes a file.
    #[serde(default)]
    pub withheld: Vec<String>,
    /// The columns, rows and partitions that the new table lacks, by the policy or by its owners' changes.
    #[serde(default)]
    pub only_in_source: Vec<String>,
    /// The code that still reads or writes the source, by the last scans.
    #[serde(default)]
    pub unmoved_consumers: Vec<String>,
    /// Sentences on the source's recent readers, by the imported usage. They also say if that is absent or outdated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recent_readers: Vec<String>,
    /// Further things to know before the statements are run.
    #[serde(flatten)]
    pub notes: Notes,
    /// The value for `since` in requests about further tables.
    #[serde(default)]
    pub since: Option<u64>,
    /// Whether the node is still reading the locations of other tables. Ask again for the result.
    #[serde(default)]
    pub is_pending: bool,
}

impl Retirement {
    /// No files, statements or findings.
    #[must_use]
    pub fn of(dataset: TableName) -> Self {
        Self { dataset, ..Self::default() }
    }

    /// Whether it has statements that remove something, although the table is not retired.
    #[must_use]
    pub fn is_premature(&self) -> bool {
        self.retired_at.is_none() && (self.drop.is_some() || !self.commands.is_empty())
    }

    /// Its findings under their headings, as people are shown them.
    pub fn findings(&self) -> impl Iterator<Item = (&'static str, Vec<String>)> {
        let all = [
            ("No removal is advised", self.withheld.clone()),
            ("Only in the source", self.only_in_source.clone()),
            ("Consumers that have not moved", self.unmoved_consumers.clone()),
            ("Recent readers", self.recent_readers.clone()),
            ("Notes", self.notes.sentences()),
        ];
        all.into_iter().filter(|(_, lines)| !lines.is_empty())
    }
}
