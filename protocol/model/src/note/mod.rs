//! Notes: the losses, assumptions and warnings that inspections, plans, rounds and retirements tell people about.
//!
//! A note is a [`NoteKind`] with its facts. Its sentence is rendered once, when the note is made, and is then only shown. Code that
//! decides anything matches on the kind. To add a note, add a variant with its sentence to one of the topics.

#[macro_use]
mod macros;

mod list;
mod phrases;
#[cfg(test)]
mod tests;
mod topics;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::ids::TableName;
use crate::omission::{Omission, Omissions};
use crate::wording;
pub use list::Notes;
pub use phrases::{FILE_TYPES, NameList};
pub use topics::columns::{ColumnNote, FilesLike};
pub use topics::lifecycle::{ComparisonNote, RetirementNote, RoundNote};
pub use topics::listing::ListingNote;
pub use topics::rules::{MergeNote, RuleNote, TypeInTable};
pub use topics::source::{AbsentValue, DeltaNote, IcebergNote, SourceNote};
pub use topics::target::{IdentifierLoss, TargetNote};
pub use topics::text::{OrderEvidence, StringReason, TextNote};
pub use topics::timestamps::TimestampNote;
pub use topics::warning::Warning;
pub use topics::work::{FileGrouping, TrialNote, WorkNote};

/// The facts of a note, by topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::From)]
#[serde(tag = "topic", rename_all = "camelCase")]
pub enum NoteKind {
    /// How a source table is described and read.
    Source(SourceNote),
    /// An Iceberg source.
    Iceberg(IcebergNote),
    /// A Delta source.
    Delta(DeltaNote),
    /// A source's folders and files.
    Listing(ListingNote),
    /// A source's columns.
    Columns(ColumnNote),
    /// A source's dates and timestamps.
    Timestamps(TimestampNote),
    /// Text, CSV and JSON lines.
    Text(TextNote),
    /// An entry of the list of omissions, repeated for clients that do not know that list.
    Omission(Omission),
    /// The effect of a rule.
    Rule(RuleNote),
    /// The columns of a merge.
    Merge(MergeNote),
    /// The target table.
    Target(TargetNote),
    /// How the work is done.
    Work(WorkNote),
    /// A trial of the plan.
    Trial(TrialNote),
    /// Following a source.
    Round(RoundNote),
    /// A comparison with a table of another tool.
    Comparison(ComparisonNote),
    /// The removal of a source.
    Retirement(RetirementNote),
    /// A risk that an approver must not miss.
    Warning(Warning),
    /// A note on one table of a merge.
    #[from(skip)]
    MergedTable {
        /// That table.
        table: TableName,
        /// The note of its inspection.
        note: Box<NoteKind>,
    },
    /// A sentence that was stored without its kind, and that `skein_older` has no parser for.
    #[from(skip)]
    LegacyText {
        /// The sentence.
        text: String,
    },
    /// A kind of a later release, or one that this release no longer makes. Its JSON is kept, so that its document keeps its hash.
    #[serde(untagged)]
    #[from(skip)]
    Unknown(Value),
}

impl NoteKind {
    /// The same note on one table of a merge.
    #[must_use]
    pub fn of_table(self, table: &TableName) -> Self {
        match self {
            Self::Omission(omission) => Self::Omission(Omission { table: Some(table.clone()), ..omission }),
            note => Self::MergedTable { table: table.clone(), note: Box::new(note) },
        }
    }

    /// The note itself, also if it is on one table of a merge.
    #[must_use]
    pub fn unmerged(&self) -> &Self {
        match self {
            Self::MergedTable { note, .. } => note,
            note => note,
        }
    }

    /// Whether it says no more than an entry of `omissions`.
    #[must_use]
    pub fn repeats(&self, omissions: &Omissions) -> bool {
        match self {
            Self::Omission(own) => omissions.entries().iter().any(|entry| entry.tells_the_same(own)),
            Self::LegacyText { text } => omissions.sentences().contains(text),
            _ => false,
        }
    }

    fn to_json(&self) -> Value {
        serde_json::to_value(self).expect("a note has text keys only, so it always has a JSON form")
    }

    /// A known kind with a field that this release would drop counts as unknown.
    fn from_json(json: Value) -> Self {
        match Self::deserialize(&json) {
            Ok(kind) if kind.to_json() == json => kind,
            _ => Self::Unknown(json),
        }
    }

    fn sentence(&self) -> String {
        match self {
            Self::Source(note) => note.to_string(),
            Self::Iceberg(note) => note.to_string(),
            Self::Delta(note) => note.to_string(),
            Self::Listing(note) => note.to_string(),
            Self::Columns(note) => note.to_string(),
            Self::Timestamps(note) => note.to_string(),
            Self::Text(note) => note.to_string(),
            Self::Omission(omission) => omission.to_string(),
            Self::Rule(note) => note.to_string(),
            Self::Merge(note) => note.to_string(),
            Self::Target(note) => note.to_string(),
            Self::Work(note) => note.to_string(),
            Self::Trial(note) => note.to_string(),
            Self::Round(note) => note.to_string(),
            Self::Comparison(note) => note.to_string(),
            Self::Retirement(note) => note.to_string(),
            Self::Warning(warning) => format!("warning: {warning}"),
            Self::MergedTable { table, note } => format!("{table}: {}", note.sentence()),
            Self::LegacyText { text } => text.clone(),
            Self::Unknown(json) => json.to_string(),
        }
    }
}

/// A note's facts with its sentence, which `Display` shows.
///
/// A stored note keeps the sentence that it was made with, so rewording changes the hash of no stored plan.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
#[display("{sentence}")]
pub struct Note {
    kind: NoteKind,
    sentence: String,
}

impl Note {
    /// Its facts.
    #[must_use]
    pub fn kind(&self) -> &NoteKind {
        &self.kind
    }

    /// The same note on one table of a merge.
    #[must_use]
    pub fn of_table(&self, table: &TableName) -> Self {
        self.kind.clone().of_table(table).into()
    }
}

impl<K: Into<NoteKind>> From<K> for Note {
    fn from(kind: K) -> Self {
        let kind = kind.into();
        Self { sentence: wording::sentence(kind.sentence()), kind }
    }
}
