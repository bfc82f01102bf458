//! Records how an inspection has read a table, so that later rounds notice a change.

use std::collections::BTreeSet;

use skein_model::hash::Hash256;
use skein_model::note::{DeltaNote, NoteKind, Notes};
use skein_model::round::original_name;
use skein_model::source::{Notations, RecordedReading, SourceFormat};

use super::{Inspector, Seen};
use crate::description::TableDescription;

impl Inspector<'_> {
    pub(super) fn recorded(
        &self,
        described: Option<&TableDescription>,
        seen: &Seen,
        notes: &Notes,
        notations: Notations,
    ) -> RecordedReading {
        let source = self.source;
        let of_connection = (source.hive_version(), source.writer_zone(self.dataset), source.csv_header());
        let of_table = (described.and_then(|table| table.plain.as_ref()), &self.reading.encoding);
        let mut settings = hash(&(of_connection, of_table));
        if let Some(csv) = source.csv() {
            settings = hash(&(settings, csv));
        }
        RecordedReading {
            table: original_name(self.dataset),
            definition: source.definition(self.dataset, described, &self.roots, false),
            settings,
            formats: formats(seen, notes),
            notations,
        }
    }
}

fn formats(seen: &Seen, notes: &Notes) -> BTreeSet<Hash256> {
    if let Some(SourceFormat::Delta(_)) = seen.format {
        // The log decides everything except the zone of partition values.
        let zones = notes.kinds().filter_map(|kind| match kind {
            NoteKind::Delta(DeltaNote::PartitionZone { zone, .. }) => Some(zone),
            _ => None,
        });
        return zones.map(hash).collect();
    }
    seen.format.iter().chain(seen.other_formats.iter().map(|other| &other.format)).map(hash).collect()
}

fn hash(value: &impl serde::Serialize) -> Hash256 {
    Hash256::of_document(value).expect("settings and formats have a JSON form")
}
