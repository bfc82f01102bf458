//! Partitions whose files are read otherwise than their table's: a table's SerDe or separators may be altered, and its old partitions keep
//! theirs.
//!
//! This module inspects their files. What the metastore says of them is in `description::own_format`.

use std::collections::BTreeMap;
use std::sync::Arc;

use skein_engine_formats::kind::{Format, SelfDescribing};
use skein_model::note::{FilesLike, SourceNote};
use skein_model::problem::Code;
use skein_model::source::{ExtendedFormat, OtherFormat, SourceColumn, SourceFormat};
use skein_model::types::DataType;

use super::text_table::Columns;
use super::{Inspector, Seen, avro_table};
use crate::columns::{TypeSet, typed};
use crate::description::own_format::OwnFormat;
use crate::description::{TableDescription, declared_format};
use crate::findings::Findings;
use crate::listing::{FoundFiles, Listing};
use crate::read::converted::partition_adapters;

/// Takes the files of partitions with formats of their own out of `listing`.
pub(crate) fn split_off(listing: &mut Listing) -> BTreeMap<Arc<OwnFormat>, Listing> {
    let mut others: BTreeMap<Arc<OwnFormat>, Listing> = BTreeMap::new();
    let own_formats = std::mem::take(&mut listing.files.own_formats);
    if own_formats.is_empty() {
        return others;
    }
    for file in std::mem::take(&mut listing.files.list) {
        let of_format = || Listing {
            keys: listing.keys.clone(),
            files: FoundFiles::of(&listing.files.root, []),
            ..Listing::default()
        };
        match own_formats.get(&file.partition) {
            Some(format) => others.entry(Arc::clone(format)).or_insert_with(of_format).files.list.push(file),
            None => listing.files.list.push(file),
        }
    }
    others
}

impl Inspector<'_> {
    /// Looks at the files of partitions with formats of their own, and adds them to those of the table that were `seen`. `columns` are
    /// the table's.
    pub(crate) fn at_own_formats(
        &self,
        others: BTreeMap<Arc<OwnFormat>, Listing>,
        table: &TableDescription,
        columns: &[(String, DataType)],
        keys: &[String],
        seen: &mut Seen,
        findings: &mut Findings,
    ) {
        let mut formats: Vec<OtherFormat> = Vec::new();
        let mut format_of_partition = BTreeMap::new();
        for (own, mut listing) in others {
            let partition = listing.files.list.partition_at(0).iter().map(|value| value.as_deref().unwrap_or("null"));
            let partition = partition.collect::<Vec<_>>().join("/");
            let mut of_partition = Seen::nothing(self.described_by.clone());
            let described = table.with_format(&own);
            let known = findings.count();
            let shown = self.at_partition(&described, columns, keys, &mut listing, &mut of_partition, findings);
            if let Some(shown) = shown.filter(|shown| shown != columns) {
                of_partition.format =
                    of_partition.format.map(|base| self.converted(base, shown, columns, &partition, findings));
            }
            findings.name_place(known, &format!("partition {partition:?}"));
            if let Some(format) = of_partition.format {
                let partitions = of_partition.files.partitions().into_iter();
                format_of_partition.extend(partitions.map(|partition| (partition.clone(), formats.len())));
                formats.push(OtherFormat { format: format.guarded(), files: Vec::new() });
                seen.files.append(&of_partition.files);
            }
        }
        seen.files.sort_by_path();
        for position in (0_u32..).take(seen.files.len()) {
            if let Some(number) = format_of_partition.get(seen.files.partition_at(position as usize)) {
                formats[*number].files.push(position);
            }
        }
        seen.other_formats = formats;
        findings.note(SourceNote::OwnFormats { files: seen.other_formats.iter().map(|other| other.files.len()).sum() });
    }

    /// The format `base` of a partition whose SerDe shows the columns `own`, with their conversion to the table's.
    fn converted(
        &self,
        base: SourceFormat,
        own: Columns,
        columns: &[(String, DataType)],
        partition: &str,
        findings: &mut Findings,
    ) -> SourceFormat {
        let column = |(name, data_type)| SourceColumn { name, data_type, partition: false };
        let format = ExtendedFormat {
            base,
            partition_columns: own.into_iter().map(column).collect(),
            hive_version: self.source.hive_version(),
            is_zoned: self.source.writer_zone(self.dataset).is_some_and(|zone| !zone.is_utc()),
        };
        match partition_adapters(&format, &columns.iter().cloned().map(column).collect::<Vec<_>>()) {
            Ok(adapters) => {
                let place = FilesLike::Partition { partition: partition.to_owned() };
                let notes = adapters.iter().zip(columns).filter_map(|(adapter, (name, _))| adapter.note(name, &place));
                notes.for_each(|note| findings.note(note));
            }
            Err(why) => findings.problem(
                Code::SchemaConflict,
                "A partition's column cannot be converted to the table's type",
                why,
                "Write the partition again in Hive, or stop the writers and alter it to what the table is (ALTER TABLE … CASCADE)",
            ),
        }
        SourceFormat::Extended(Box::new(format))
    }

    /// Looks at the files of partitions that are described as `table`. Returns the columns as their reader shows them.
    fn at_partition(
        &self,
        table: &TableDescription,
        columns: &[(String, DataType)],
        keys: &[String],
        listing: &mut Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Columns> {
        match declared_format::described(table)? {
            Format::SelfDescribing(SelfDescribing::Avro) => {
                let schema = self.avro_schema(table).map_err(|problem| findings.add(problem)).ok()?;
                let own = schema.as_ref().map_or_else(
                    || columns.to_vec(),
                    |(_, schema)| avro_table::columns(schema, &self.reading.dropped, findings),
                );
                self.avro(schema, table, own, keys, listing, seen, findings)
            }
            format @ Format::SelfDescribing(_) => {
                self.at_files(format, table, columns.to_vec(), keys, listing, seen, findings)
            }
            format => {
                let own = typed(&table.columns.columns, TypeSet::Hive, &self.reading.dropped, findings);
                self.at_files(format, table, own, keys, listing, seen, findings)
            }
        }
    }
}
