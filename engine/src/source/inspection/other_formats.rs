//! Partitions whose files are read otherwise than their table's: a table's SerDe or separators may be altered, and its old partitions keep
//! theirs.
//!
//! This module inspects their files. What the metastore says of them is in `description::own_format`.

use std::collections::BTreeMap;
use std::sync::Arc;

use skein_model::inspection::{OtherFormat, SourceFile, SourceFormat};
use skein_model::problem::Code;
use skein_model::types::DataType;

use super::text_table::Lines;
use super::{Inspector, Seen, avro_table};
use crate::source::description::own_format::OwnFormat;
use crate::source::description::{TableDescription, declared_format};
use crate::source::findings::Findings;
use crate::source::formats::kind::{Format, SelfDescribing};
use crate::source::listing::{Found, Listing};

/// Takes the files of partitions with formats of their own out of `listing`.
pub(crate) fn split_off(listing: &mut Listing) -> BTreeMap<Arc<OwnFormat>, Listing> {
    let mut others: BTreeMap<Arc<OwnFormat>, Listing> = BTreeMap::new();
    if listing.files.iter().all(|found| found.own.is_none()) {
        return others;
    }
    let (own, tables): (Vec<Found>, Vec<Found>) =
        std::mem::take(&mut listing.files).into_iter().partition(|found| found.own.is_some());
    listing.files = tables;
    for found in own {
        let Some(format) = found.own.clone() else { continue };
        let of_format = || Listing { keys: listing.keys.clone(), ..Listing::default() };
        others.entry(format).or_insert_with(of_format).files.push(found);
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
        let mut formats: Vec<(SourceFormat, Vec<SourceFile>)> = Vec::new();
        for (own, listing) in others {
            let partition = listing.files[0].partition.iter().map(|value| value.as_deref().unwrap_or("null"));
            let partition = partition.collect::<Vec<_>>().join("/");
            let mut of_partition = Seen::nothing(self.described_by.clone());
            let described = table.with_format(&own);
            let known = findings.count();
            let shown = self.at_files(&described, columns.to_vec(), keys, &listing, &mut of_partition, findings);
            if shown.is_some_and(|shown| shown != columns) {
                findings.problem(
                    Code::SchemaConflict,
                    "Its SerDe shows the columns in other types than the table's",
                    "Hive converts them",
                    "Write the partition again in Hive",
                );
            }
            findings.name_place(known, &format!("partition {partition:?}"));
            if let Some(format) = of_partition.format {
                formats.push((format, of_partition.files));
            }
        }
        let mut all: Vec<(SourceFile, Option<usize>)> = seen.files.drain(..).map(|file| (file, None)).collect();
        for (number, (_, files)) in formats.iter_mut().enumerate() {
            all.extend(files.drain(..).map(|file| (file, Some(number))));
        }
        all.sort_by(|(one, _), (other, _)| one.path.cmp(&other.path));
        let mut positions: Vec<Vec<u32>> = vec![Vec::new(); formats.len()];
        for (position, (_, format)) in (0_u32..).zip(&all) {
            if let Some(number) = format {
                positions[*number].push(position);
            }
        }
        seen.files = all.into_iter().map(|(file, _)| file).collect();
        let others = formats.into_iter().zip(positions);
        seen.other_formats = others.map(|((format, _), files)| OtherFormat { format, files }).collect();
        findings.note(format!(
            "{} files belong to partitions with a SerDe or properties of their own, and are read by these, as in Hive.",
            seen.other_formats.iter().map(|other| other.files.len()).sum::<usize>()
        ));
    }

    fn at_files(
        &self,
        table: &TableDescription,
        columns: Vec<(String, DataType)>,
        keys: &[String],
        listing: &Listing,
        seen: &mut Seen,
        findings: &mut Findings,
    ) -> Option<Vec<(String, DataType)>> {
        match declared_format::described(table)? {
            Format::SelfDescribing(SelfDescribing::Avro) => {
                let schema = self.avro_schema(table).map_err(|problem| findings.add(problem)).ok()?;
                if let Some((_, schema)) = &schema
                    && avro_table::columns(schema, findings) != columns
                {
                    findings.problem(
                        Code::SchemaConflict,
                        "Its Avro schema has other columns than the table",
                        "Hive converts them",
                        "Write the partition again in Hive",
                    );
                    return None;
                }
                self.avro(schema, table, columns, keys, listing, seen, findings)
            }
            Format::SelfDescribing(format) => self.self_told(format, table, columns, keys, listing, seen, findings),
            Format::Text => self.text(Lines::Delimited, table, columns, listing, seen, findings),
            Format::OpenCsv => self.text(Lines::OpenCsv, table, columns, listing, seen, findings),
            Format::JsonLines => self.text(Lines::Json, table, columns, listing, seen, findings),
            Format::Records(records) => self.records(records, table, columns, listing, seen, findings),
            // Such partitions are refused before (`metastore`).
            Format::Other(_) => None,
        }
    }
}
