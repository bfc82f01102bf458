//! The notes of one document, and their two fields in its JSON.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::{Note, NoteKind};

/// The notes of a document, in the order in which they are shown.
///
/// A document flattens it into the fields `notes`, with the sentences, and `noteKinds`, with the facts. A document that was stored
/// without kinds is written back without them, so it keeps its hash.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Notes {
    notes: Vec<Note>,
    omits_kinds: bool,
}

impl Notes {
    /// Whether there is no note.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.notes.is_empty()
    }

    /// The number of notes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.notes.len()
    }

    /// The notes in their order.
    pub fn iter(&self) -> impl Iterator<Item = &Note> {
        self.notes.iter()
    }

    /// The facts of each note.
    pub fn kinds(&self) -> impl Iterator<Item = &NoteKind> {
        self.iter().map(Note::kind)
    }

    /// Whether a note has exactly these facts.
    #[must_use]
    pub fn has(&self, kind: &NoteKind) -> bool {
        self.kinds().any(|known| known == kind)
    }

    /// Whether they announce that the table's earlier snapshots are removed after the round.
    #[must_use]
    pub fn removes_history(&self) -> bool {
        self.kinds().any(|kind| matches!(kind, NoteKind::Warning(super::Warning::HistoryRemoved { .. })))
    }

    /// The stored sentences.
    #[must_use]
    pub fn sentences(&self) -> Vec<String> {
        self.iter().map(Note::to_string).collect()
    }

    /// Adds a note after all others.
    pub fn push(&mut self, note: impl Into<Note>) {
        self.notes.push(note.into());
    }

    /// Adds a note before all others.
    pub fn push_front(&mut self, note: impl Into<Note>) {
        self.notes.insert(0, note.into());
    }

    /// Adds notes before all others, in their order.
    pub fn extend_front(&mut self, notes: impl IntoIterator<Item = impl Into<Note>>) {
        self.notes.splice(..0, notes.into_iter().map(Into::into));
    }

    /// Moves the notes of `other` behind its own.
    pub fn append(&mut self, other: &mut Self) {
        self.notes.append(&mut other.notes);
    }

    /// Adds the notes of `other` whose facts it does not have yet.
    pub fn add_new(&mut self, other: &Self) {
        for note in other.iter() {
            if !self.has(&note.kind) {
                self.notes.push(note.clone());
            }
        }
    }

    /// Keeps only the notes whose facts `keeps` accepts.
    pub fn retain(&mut self, mut keeps: impl FnMut(&NoteKind) -> bool) {
        self.notes.retain(|note| keeps(&note.kind));
    }

    /// A copy without the notes that have these facts.
    #[must_use]
    pub fn without(&self, kind: &NoteKind) -> Self {
        let mut others = self.clone();
        others.retain(|known| known != kind);
        others
    }

    /// Removes all notes.
    pub fn clear(&mut self) {
        self.notes.clear();
    }

    /// Passes each sentence, and each string among the facts, through a filter that removes what a reader may not see.
    pub fn redact(&mut self, filter: &dyn Fn(&str) -> String) {
        for note in &mut self.notes {
            let mut json = note.kind.to_json();
            redact_strings(&mut json, filter);
            *note = Note { kind: NoteKind::from_json(json), sentence: filter(&note.sentence) };
        }
    }

    /// Whether the document has the field `noteKinds`.
    fn writes_kinds(&self) -> bool {
        !self.omits_kinds && !self.is_empty()
    }

    /// Its notes that `other` lacks. Sentences are compared only if one of the two documents has no kinds.
    pub fn missing_in<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a Note> {
        let has_kinds = !self.omits_kinds && !other.omits_kinds;
        let is_same =
            move |one: &Note, two: &Note| if has_kinds { one.kind == two.kind } else { one.sentence == two.sentence };
        self.iter().filter(move |note| !other.iter().any(|theirs| is_same(note, theirs)))
    }

    fn to_stored(&self) -> StoredNotes {
        let mut stored = StoredNotes { notes: self.sentences(), note_kinds: Vec::new() };
        if self.writes_kinds() {
            stored.note_kinds = self.kinds().map(|kind| StoredKind(kind.to_json())).collect();
        }
        stored
    }
}

fn redact_strings(json: &mut Value, filter: &dyn Fn(&str) -> String) {
    match json {
        Value::String(text) => *text = filter(text),
        Value::Array(items) => items.iter_mut().for_each(|item| redact_strings(item, filter)),
        Value::Object(fields) => fields.values_mut().for_each(|field| redact_strings(field, filter)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

impl<N: Into<Note>> Extend<N> for Notes {
    fn extend<I: IntoIterator<Item = N>>(&mut self, notes: I) {
        self.notes.extend(notes.into_iter().map(Into::into));
    }
}

impl<N: Into<Note>> FromIterator<N> for Notes {
    fn from_iter<I: IntoIterator<Item = N>>(notes: I) -> Self {
        Self { notes: notes.into_iter().map(Into::into).collect(), omits_kinds: false }
    }
}

impl IntoIterator for Notes {
    type Item = Note;
    type IntoIter = std::vec::IntoIter<Note>;

    fn into_iter(self) -> Self::IntoIter {
        self.notes.into_iter()
    }
}

impl Serialize for Notes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_stored().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Notes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let StoredNotes { notes: sentences, note_kinds } = StoredNotes::deserialize(deserializer)?;
        let omits_kinds = note_kinds.len() != sentences.len();
        let kinds: Vec<NoteKind> = if omits_kinds {
            let parse =
                |text: &String| skein_older::notes::kind(text).unwrap_or(NoteKind::LegacyText { text: text.clone() });
            sentences.iter().map(parse).collect()
        } else {
            note_kinds.into_iter().map(|kind| NoteKind::from_json(kind.0)).collect()
        };
        let notes = kinds.into_iter().zip(sentences).map(|(kind, sentence)| Note { kind, sentence }).collect();
        Ok(Self { notes, omits_kinds })
    }
}

impl JsonSchema for Notes {
    fn schema_name() -> Cow<'static, str> {
        "Notes".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "properties": {
                "notes": {
                    "description": "Losses, assumptions and warnings, as sentences for people. A later release may reword them.",
                    "type": "array",
                    "items": { "type": "string" },
                },
                "noteKinds": {
                    "description": "The facts of each of the notes, in the same order. Absent if there are no notes, or if the \
                                    document was stored while the fleet had a format below 9.",
                    "type": "array",
                    "items": generator.subschema_for::<StoredKind>(),
                },
            },
            "required": ["notes"],
        })
    }
}

/// The two fields of a document.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredNotes {
    #[serde(default)]
    notes: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    note_kinds: Vec<StoredKind>,
}

/// A [`NoteKind`] as JSON. Its schema lists no values, because every release may add some.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct StoredKind(Value);

impl JsonSchema for StoredKind {
    fn schema_name() -> Cow<'static, str> {
        "NoteKind".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "The kind of a note. Further fields, which depend on the kind, hold its facts. Later releases add \
                            topics and kinds, so show the sentence of a note whose kind you do not know.",
            "type": "object",
            "properties": {
                "topic": {
                    "description": "For example `timestamps`, `omission` or `warning`. `mergedTable` wraps the kind of a note on \
                                    one table of a merge. `legacyText` is a sentence that was stored without its kind.",
                    "type": "string",
                },
                "kind": {
                    "description": "The kind within the topic, for example `cutToMicroseconds`. Absent for `mergedTable` and \
                                    `legacyText`.",
                    "type": "string",
                },
            },
            "required": ["topic"],
        })
    }
}
