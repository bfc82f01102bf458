//! Infers the types of a table that only its Parquet, ORC or Avro files describe, and reports the facts by which the planner
//! judges them.

use std::collections::BTreeSet;

use skein_engine_formats::kind::SelfDescribing;
use skein_engine_formats::schema::adapter::needs_exact_types;
use skein_engine_formats::schema::decoding::{DecodeFailure, guarded};
use skein_engine_rows::dictionaries::TextForm;
use skein_model::note::ColumnNote;
use skein_model::problem::{Code, Problem};
use skein_model::source::{
    AvroFormat, InspectionPurpose, OrcFormat, ParquetFormat, SourceColumn, SourceFile, SourceFormat,
};
use skein_model::types::{DataType, is_same_name};

use super::Inspector;
use super::text_table::Columns;
use crate::columns::parquet_types::with_known_nulls;
use crate::columns::uniting::{
    Candidate, PartPath, StoredColumn, StoredType, disputed_parts, has_value, is_disputed_inside, united,
};
use crate::findings::{Findings, is_within};
use crate::listing::Listing;
use crate::read::failures::decode_failure;
use crate::read::{DEFAULT_BATCH_ROWS, decoder};
use crate::seen_files::Tails;

/// The files of one table.
pub(super) struct StoredTypes<'a> {
    pub(super) inspector: &'a Inspector<'a>,
    pub(super) format: SelfDescribing,
    pub(super) listing: &'a Listing,
    pub(super) tails: &'a Tails,
    /// Whether columns are found by position. All files then have the same columns.
    pub(super) by_position: bool,
}

/// The table's columns.
#[derive(Default)]
pub(super) struct ChosenTypes {
    pub(super) columns: Columns,
    /// Whether some file's values need an exact conversion.
    pub(super) are_converted: bool,
}

impl StoredTypes<'_> {
    pub(super) fn choose(&self, stored: Vec<StoredColumn>, findings: &mut Findings) -> ChosenTypes {
        let mut chosen = ChosenTypes::default();
        for mut column in stored {
            let known = self.inspector.reading.known.as_deref();
            let of_known = known.and_then(|known| {
                known.columns.iter().find(|one| !one.partition && is_same_name(&one.name, &column.name))
            });
            if let Some(known) = of_known {
                for stored in &mut column.types {
                    stored.data_type = with_known_nulls(stored.data_type.clone(), known, &self.tails.known);
                }
            }
            // A compared table's types must not hide a difference.
            let is_compared = known.is_some_and(|known| known.purpose == InspectionPurpose::Comparison);
            let published = of_known.filter(|_| !is_compared).map(|known| &known.data_type);
            let data_type = self.data_type(&column, published, findings).unwrap_or_else(|problem| {
                findings.add(problem);
                column.types[0].data_type.clone()
            });
            chosen.are_converted |= self.is_converted(&column, &data_type);
            chosen.columns.push((column.name, data_type));
        }
        chosen
    }

    fn is_converted(&self, column: &StoredColumn, to: &DataType) -> bool {
        // Avro's own rules do not promote integers to decimals, and know no time of day.
        let is_beyond_avro = |stored: &DataType| to.has_time_or_uuid() || stored != to && !is_only_wider(stored, to);
        column.types.iter().any(|stored| {
            needs_exact_types(&stored.data_type, to)
                || self.format == SelfDescribing::Avro && is_beyond_avro(&stored.data_type)
        })
    }

    /// The `published` type stays if it holds the files' values, and is widened if another type holds those of both.
    fn data_type(
        &self,
        column: &StoredColumn,
        published: Option<&DataType>,
        findings: &mut Findings,
    ) -> Result<DataType, Problem> {
        let types = || published.into_iter().chain(column.types.iter().map(|stored| &stored.data_type));
        let first = types().next().expect("a column has a type");
        let mut disputed = BTreeSet::new();
        if types().any(|other| other != first) {
            disputed = disputed_parts(types());
        }
        let name = column.name.clone();
        if self.inspector.reading.rules.disputed.contains(&name.to_lowercase()) {
            disputed.insert(PartPath::new());
        }
        let mut candidates: Vec<_> =
            published.into_iter().map(|data_type| Candidate { data_type, valueless: BTreeSet::new() }).collect();
        for stored in &column.types {
            let valueless = self.valueless_parts(&column.name, stored, &disputed, findings)?;
            candidates.push(Candidate { data_type: &stored.data_type, valueless });
        }
        // A type that was published without any value has no say either.
        if self.inspector.reading.is_strict
            && let Some(same) = column.types.iter().position(|stored| Some(&stored.data_type) == published)
            && candidates[same + 1].valueless.contains(&PartPath::new())
        {
            candidates[0].valueless.insert(PartPath::new());
        }
        let of_files = &candidates[usize::from(published.is_some())..];
        let mut with_values = Vec::new();
        for (stored, candidate) in column.types.iter().zip(of_files) {
            if !candidate.valueless.contains(&PartPath::new()) {
                with_values.push((stored.data_type.clone(), stored.first_file.clone()));
            }
        }
        findings.facts.entry(name.to_lowercase()).or_default().types = with_values;
        if types().all(|other| other == first) {
            return Ok(first.clone());
        }
        // The parts of a logical type such as VARIANT mean something else in another type.
        let declared = self.tails.known.iter().flat_map(|tail| &tail.omissions).filter(|one| one.type_name.is_some());
        if declared
            .filter_map(|one| one.column.as_deref())
            .any(|path| is_disputed_inside(&column.name, &disputed, path))
        {
            return Err(self.conflict(column, of_files));
        }
        let Some(wide) = united(&candidates).or_else(|| united(of_files)) else {
            // The planner refuses the column, unless a rule can work with its text.
            let is_primitive = column.types.iter().all(|stored| stored.data_type.is_primitive());
            return if is_primitive { Ok(DataType::String) } else { Err(self.conflict(column, of_files)) };
        };
        let stored: Vec<DataType> = column.types.iter().map(|stored| stored.data_type.clone()).collect();
        if stored.len() > 1 && stored.iter().all(|one| one.is_number()) && matches!(wide, DataType::Decimal { .. }) {
            findings.note(ColumnNote::WidenedDecimals { column: name });
        } else if stored.len() > 1 {
            findings.note(ColumnNote::UnitedTypes { column: name, types: stored, to: wide.clone() });
        }
        Ok(wide)
    }

    /// Reads the files of one type until each `disputed` part has shown a value, and returns the parts that have shown none.
    fn valueless_parts(
        &self,
        name: &str,
        stored: &StoredType,
        disputed: &BTreeSet<PartPath>,
        findings: &Findings,
    ) -> Result<BTreeSet<PartPath>, Problem> {
        // A problem is reported already, or the column has another name in the files.
        if disputed.is_empty() || !self.tails.is_complete() || self.by_position {
            return Ok(BTreeSet::new());
        }
        let mut valueless = disputed.clone();
        let column = SourceColumn { name: name.to_owned(), data_type: stored.data_type.clone(), partition: false };
        let places = self.inspector.roots.places();
        for number in self.tails.files_of(&stored.kinds) {
            let file = self.listing.files.list.at(number as usize);
            if valueless.is_empty() {
                break;
            } else if file.rows == Some(0) {
                continue;
            }
            let path = self.listing.files.place(&file);
            findings.progress().reading(0, &file.path);
            let read = guarded(|| self.remove_parts_with_values(places.open(&path)?, &file, &column, &mut valueless));
            read.map_err(|failure| decode_failure(failure, places, &path, &file, self.inspector.dataset).problem)?;
        }
        Ok(valueless)
    }

    fn remove_parts_with_values(
        &self,
        opened: skein_engine_storage::files::Opened,
        file: &SourceFile,
        column: &SourceColumn,
        parts: &mut BTreeSet<PartPath>,
    ) -> Result<(), DecodeFailure> {
        let format = match self.format {
            SelfDescribing::Parquet => SourceFormat::Parquet(ParquetFormat { exact_types: true, ..Default::default() }),
            SelfDescribing::Orc => SourceFormat::Orc(OrcFormat { exact_types: true, ..Default::default() }),
            SelfDescribing::Avro => SourceFormat::Avro(AvroFormat { exact_types: true, ..Default::default() }),
        };
        let columns = std::slice::from_ref(column);
        let mut rows = decoder(&format, opened, file, columns, None, DEFAULT_BATCH_ROWS, TextForm::Plain)?;
        while !parts.is_empty()
            && let Some(batch) = rows.next_batch(DEFAULT_BATCH_ROWS)?
        {
            parts.retain(|path| has_value(batch.column(0), path) == Some(false));
        }
        Ok(())
    }

    fn conflict(&self, column: &StoredColumn, candidates: &[Candidate<'_>]) -> Problem {
        let all = 0..candidates.len();
        let mut pairs = all.clone().flat_map(|one| all.clone().skip(one + 1).map(move |other| (one, other)));
        let conflicts =
            |&(one, other): &(usize, usize)| united(&[candidates[one].clone(), candidates[other].clone()]).is_none();
        let (one, other) = pairs.find(conflicts).unwrap_or((0, candidates.len() - 1));
        let StoredColumn { name, types } = column;
        let declared = self.tails.known.iter().flat_map(|tail| &tail.omissions);
        let mut declared = declared.filter(|omission| is_within(omission.column.as_deref().unwrap_or_default(), name));
        let (why, next) = match declared.find_map(|omission| omission.type_name.as_deref()) {
            Some(logical) => (
                format!(
                    "it has the logical type {logical}, of which Skein migrates only the stored form, and the files store it differently"
                ),
                "Rewrite the files with a plain type for the column, such as a JSON string, or drop it with schema.drop",
            ),
            None => (
                "both files have values in it, and no type holds all of them exactly".to_owned(),
                "Drop the column with schema.drop in the policy, or rewrite the files",
            ),
        };
        let shown = |position: usize| format!("{} in {:?}", types[position].data_type, types[position].first_file);
        Problem::new(Code::SchemaConflict, format!("Column {name:?} is {} and {}", shown(one), shown(other)), why, next)
    }
}

/// Whether `to` differs from `stored` only by wider decimals, which Avro's own rules read.
fn is_only_wider(stored: &DataType, to: &DataType) -> bool {
    matches!((stored, to), (DataType::Decimal { .. }, DataType::Decimal { .. }))
}

/// Gives Avro's times of day the type `time`, except in a column that was published with their integers.
pub(super) fn keep_avro_times(stored: &mut [StoredColumn], tails: &Tails, published: &[SourceColumn]) {
    for column in stored {
        if published.iter().any(|known| is_same_name(&known.name, &column.name) && !known.data_type.has_time_or_uuid())
        {
            continue;
        }
        let with_times = |kind: &usize| {
            let tail = &tails.known[*kind];
            tail.avro.as_ref()?.field_with_times(*tail.schema.positions(&column.name).first()?)
        };
        for stored in &mut column.types {
            // Files that store the same integers may differ in whether they mark them as times.
            let first = with_times(&stored.kinds[0]).filter(DataType::has_time_or_uuid);
            if let Some(data_type) = first.clone().filter(|_| stored.kinds.iter().all(|kind| with_times(kind) == first))
            {
                stored.data_type = data_type;
            }
        }
    }
}

/// Takes Avro's times of day off the list of omissions, where the table's `columns` keep them.
pub(super) fn forget_kept_times(columns: &Columns, tails: &mut Tails) {
    for (name, _) in columns.iter().filter(|(_, data_type)| data_type.has_time_or_uuid()) {
        for tail in &mut tails.known {
            tail.omissions.retain(|omission| {
                let is_time = matches!(omission.type_name.as_deref(), Some("time-millis" | "time-micros"));
                !(is_time && is_within(omission.column.as_deref().unwrap_or_default(), name))
            });
        }
    }
}

/// Reports the units of Avro's times of day that stay integers.
pub(super) fn report_avro_time_units(tails: &Tails, dropped: &[String], findings: &mut Findings) {
    for (tail, file) in tails.known.iter().zip(tails.paths()).filter(|(tail, _)| tail.rows > 0) {
        for omission in &tail.omissions {
            if let (Some(path), Some(unit @ ("time-millis" | "time-micros"))) =
                (&omission.column, omission.type_name.as_deref())
                && !dropped.iter().any(|name| is_within(path, name))
            {
                findings.unit(path, unit, file);
            }
        }
    }
}
