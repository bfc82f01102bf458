//! The end of an ORC file: rows of its stripes, columns, its writer.
//!
//! In: a file. Out: [`Tail`]s, and a decoder's builder for the reader.
//!
//! The decoder follows the tree of types wherever it leads, so the tree is looked at first: one that leads back to itself
//! would use up the stack.

use skein_engine_rows::types::any_leaf;
use skein_model::varint;
use std::collections::{HashMap, HashSet};

use arrow::datatypes::{DataType as ArrowType, Fields as ArrowFields};
use bytes::Bytes;
use orc_rust::error::OrcError;
use orc_rust::schema::TimestampPrecision;
use orc_rust::statistics::{ColumnStatistics, TypeStatistics};
use orc_rust::{ArrowReaderBuilder, ArrowSchemaOptions};
use skein_engine_storage::files;

use super::blocks::{Codec, unpacked};
use super::chunks::Chunks;
use super::early;
use super::message::{Field, Fields, messages};
use super::stray_strings::StringBits;
use super::stripe::{StripeFooter, StripePlace};
use super::timestamps::without_unions;
use crate::schema::calendar::{WriterCalendar, WriterZone};
use crate::schema::decoding::{DecodeFailure, damaged, guarded};
use crate::schema::file_schema::FileSchema;
use crate::tail::{Shapes, Tail};
use crate::watched::Watched;

/// Longest footer, unpacked: 10,000 columns with their statistics in 10,000 stripes are less.
const MAX_FOOTER_BYTES: usize = 64 << 20;
/// Deepest tree of types; a type's text may nest 24 levels.
const MAX_TYPE_DEPTH: usize = 64;
/// First and last bytes of each file.
const MAGIC: &[u8] = b"ORC";
/// Numbers of writers in footers: Hive's own, and all that use its library.
const JAVA: u64 = 0;
/// The version of Java's writer that did not note its zone: Hive before 0.14.
const FIRST_VERSION: u64 = 0;
/// Numbers of the types of times in footers.
const TIMES: [u64; 2] = [9, 18];
/// Numbers of `string`, `varchar` and `char`.
const STRINGS: [u64; 3] = [7, 16, 17];
/// The kind of type that a row must have.
const STRUCT: u64 = 12;
/// Numbers of calendars in footers.
const JULIAN: u64 = 1;
const PROLEPTIC: u64 = 2;
/// Columns of a table whose rows are changes.
const ACID_COLUMNS: [&str; 6] = ["operation", "originalTransaction", "bucket", "rowId", "currentTransaction", "row"];
/// Position of the inserted row among them.
pub(super) const ROW_COLUMN: usize = 5;
/// Why a data file with other events than inserts is refused.
pub(super) const HIVE_2_EVENTS: &str =
    "it has updates or deletes among its inserts, as Hive 2 wrote them (ACID version 1)";

impl From<OrcError> for DecodeFailure {
    fn from(error: OrcError) -> Self {
        // What the system refused is remembered by the watched file.
        Self::Damaged(error.to_string())
    }
}

/// What the end of a file tells.
pub(crate) fn tail(file: files::Opened, shapes: &mut Shapes) -> Result<Tail, DecodeFailure> {
    let mut opened = open(Watched::new(file), StringBits::All)?;
    if opened.may_lack_zone && opened.schema.fields.iter().any(|field| has_times(field.data_type())) {
        opened.calendar.zone = opened.first_zone()?;
    }
    let events = opened.events.is_some();
    let operations = opened.builder.file_metadata().column_file_statistics().get(1);
    if events
        && matches!(
            operations.and_then(ColumnStatistics::type_statistics),
            Some(TypeStatistics::Integer { max: 1.., .. })
        )
    {
        return Err(DecodeFailure::unsupported(HIVE_2_EVENTS));
    }
    let rows = opened.stripes.iter().map(|stripe| stripe.rows).collect();
    Ok(Tail { events, ..Tail::of_groups(rows, shapes.shared(opened.schema), opened.calendar) })
}

/// A stripe: where it starts, and its rows.
#[derive(Debug, Clone, Copy)]
pub(super) struct StripeRows {
    pub(super) offset: u64,
    pub(super) rows: u64,
}

/// An opened file.
pub(super) struct Opened {
    pub(super) builder: ArrowReaderBuilder<Chunks>,
    pub(super) chunks: Chunks,
    pub(super) stripes: Vec<StripeRows>,
    pub(super) schema: FileSchema,
    /// The columns as the decoder has them: with unions where `schema` has structs.
    pub(super) stored: ArrowFields,
    /// The stored columns of a file of events; `schema` has those of their rows then.
    pub(super) events: Option<ArrowFields>,
    pub(super) calendar: WriterCalendar,
    /// Iceberg's field id of each type, by the type's number.
    pub(super) field_ids: Vec<Option<i32>>,
    may_lack_zone: bool,
    pub(super) watched: Watched,
    codec: Codec,
    first_stripe: Option<StripePlace>,
}

impl Opened {
    /// What the first stripe tells of its writer's zone.
    fn first_zone(&self) -> Result<WriterZone, DecodeFailure> {
        let Some(stripe) = self.first_stripe else { return Ok(WriterZone::Kept) };
        let footer = self.watched.bytes(stripe.footer, stripe.footer_length)?;
        let footer = StripeFooter::of(&footer, self.codec).map_err(|error| damaged(error.to_string()))?;
        Ok(if footer.zone.is_some() { WriterZone::Kept } else { WriterZone::Unsaid })
    }
}

/// What is known of a file before the decoder sees it.
struct Looked {
    field_ids: Vec<Option<i32>>,
    calendar: WriterCalendar,
    codec: Codec,
    stripes: Vec<StripePlace>,
    /// Columns whose fractions of seconds may be none.
    doubtful: HashSet<u64>,
    strings: HashSet<u64>,
    /// The completed tail of an early file, and where it begins.
    tail: Option<(u64, Bytes)>,
    may_lack_zone: bool,
}

fn has_times(data_type: &ArrowType) -> bool {
    any_leaf(data_type, &|leaf| matches!(leaf, ArrowType::Timestamp(_, None)))
}

/// Opens a file; a failure of the system comes before what the decoder makes of it.
pub(super) fn open(watched: Watched, bits: StringBits) -> Result<Opened, DecodeFailure> {
    let opened = look_at(&watched).and_then(|looked| decode(watched.clone(), looked, bits));
    opened.map_err(|failure| watched.cause_of(failure))
}

/// Looks at the footer before the decoder does.
fn look_at(watched: &Watched) -> Result<Looked, DecodeFailure> {
    let length = watched.length();
    if length < 2 * MAGIC.len() as u64 {
        return Err(damaged("it is too short for an ORC file"));
    }
    let script_length = u64::from(watched.bytes(length - 1, 1)?[0]);
    let script_start = (length - 1).checked_sub(script_length).ok_or_else(|| damaged("its postscript is truncated"))?;
    let script = watched.bytes(script_start, script_length)?;
    if !script.ends_with(MAGIC) && !early::is_postscript(&script) {
        return Err(damaged("it does not end as an ORC file"));
    }
    let (mut footer_length, mut codec, mut version) = (0, Codec::None, 0);
    let (mut has_statistics, mut has_precisions, mut has_events) = (false, true, false);
    let mut is_preview = false;
    for field in Fields::of(&script) {
        match field.ok_or_else(|| damaged("its postscript is damaged"))? {
            (1, Field::Number(bytes)) => footer_length = bytes,
            (2, Field::Number(number)) => codec = Codec::of(number)?,
            (4, Field::Bytes([major, ..])) => is_preview = *major > 0,
            (5, _) => has_statistics = true,
            (6, Field::Number(number)) => version = number,
            _ => {}
        }
    }
    let footer_start = script_start.checked_sub(footer_length).ok_or_else(|| damaged("its footer is truncated"))?;
    let footer = unpacked(&watched.bytes(footer_start, footer_length)?, codec, MAX_FOOTER_BYTES)?;
    let (mut types, mut stripes, mut writer, mut calendar) = (Vec::new(), Vec::new(), JAVA, 0);
    let (mut times, mut strings) = (HashSet::new(), HashSet::new());
    let mut field_ids = Vec::new();
    for field in Fields::of(&footer) {
        match field.ok_or_else(|| damaged("its footer is damaged"))? {
            (3, Field::Bytes(stripe)) => stripes.push(place(stripe).ok_or_else(|| damaged("a stripe is damaged"))?),
            (4, Field::Bytes(of_type)) => {
                let is = |kinds: &[u64]| {
                    Fields::of(of_type)
                        .any(|field| matches!(field, Some((1, Field::Number(kind))) if kinds.contains(&kind)))
                };
                if types.is_empty() && !is(&[STRUCT]) {
                    if Fields::of(of_type).any(|field| matches!(field, Some((3, Field::Bytes(_))))) {
                        return Err(damaged("the type of its rows has column names, but is no struct"));
                    }
                    return Err(DecodeFailure::unsupported("its rows are single values without a column name"));
                }
                // That version stores them in another encoding without saying so.
                if is_preview && is(&[early::DECIMAL]) {
                    let why = "it has decimals in the unfinished version 2 of the format";
                    return Err(DecodeFailure::unsupported(why));
                }
                times.extend(is(&TIMES).then_some(types.len() as u64));
                strings.extend(is(&STRINGS).then_some(types.len() as u64));
                let is_operation =
                    |field| matches!(field, Some((3, Field::Bytes(name))) if name == ACID_COLUMNS[0].as_bytes());
                has_events |= types.is_empty() && Fields::of(of_type).any(is_operation);
                has_precisions &= !early::lacks_precision(of_type);
                field_ids.push(field_id(of_type));
                types.push(children(of_type).ok_or_else(|| damaged("a type is damaged"))?);
            }
            (9, Field::Number(number)) => writer = number,
            (10, _) => return Err(DecodeFailure::unsupported("it is encrypted")),
            (11, Field::Number(number)) => calendar = number,
            _ => {}
        }
    }
    if !is_tree(&types) {
        return Err(damaged("its types are no tree"));
    }
    let julian = match calendar {
        PROLEPTIC => false,
        JULIAN => true,
        // Java's library used the old calendar before it said so; others never had it.
        _ => writer == JAVA,
    };
    let calendar = WriterCalendar::all(julian, matches!(calendar, JULIAN | PROLEPTIC), WriterZone::Kept);
    // Java's own writer has no negative ones.
    let doubtful = if writer == JAVA { HashSet::new() } else { times };
    let completed =
        || early::completed_tail(&footer, &script, codec).ok_or_else(|| damaged("its postscript is too long"));
    // Other writers put a string's bytes into the statistics even if they are not UTF-8, at which the decoder fails. Those
    // of events are needed.
    let is_plain = has_statistics && has_precisions && (writer == JAVA || strings.is_empty() || has_events);
    let tail = if is_plain { None } else { Some((footer_start, completed()?.into())) };
    Ok(Looked {
        field_ids,
        calendar,
        codec,
        stripes,
        doubtful,
        strings,
        tail,
        may_lack_zone: writer != JAVA || version == FIRST_VERSION,
    })
}

/// Where a stripe lies.
fn place(stripe: &[u8]) -> Option<StripePlace> {
    let mut place = StripePlace { start: 0, footer: 0, footer_length: 0 };
    for field in Fields::of(stripe) {
        match field? {
            // Its own start, its index and its data.
            (tag @ 1..=3, Field::Number(number)) => {
                place.footer = place.footer.checked_add(number)?;
                if tag == 1 {
                    place.start = number;
                }
            }
            (4, Field::Number(number)) => place.footer_length = number,
            _ => {}
        }
    }
    Some(place)
}

/// What is looked at in `file` before the decoder sees it.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn look_at_file(file: files::Opened) -> Result<(), DecodeFailure> {
    look_at(&Watched::new(file)).map(|_| ())
}

/// The value of a type's attribute `iceberg.id`.
fn field_id(of_type: &[u8]) -> Option<i32> {
    let pair = messages(of_type, 7).find(|pair| messages(pair, 1).any(|key| key == b"iceberg.id"))?;
    str::from_utf8(messages(pair, 2).next()?).ok()?.parse().ok()
}

/// The numbers of a type's children.
fn children(of_type: &[u8]) -> Option<Vec<u64>> {
    let mut children = Vec::new();
    for field in Fields::of(of_type) {
        match field? {
            (2, Field::Number(child)) => children.push(child),
            (2, Field::Bytes(mut packed)) => {
                while !packed.is_empty() {
                    children.push(varint::take(&mut packed)?);
                }
            }
            _ => {}
        }
    }
    Some(children)
}

/// Whether each type's children come after it, none is a child twice, and none is nested too deep.
fn is_tree(types: &[Vec<u64>]) -> bool {
    let mut depths = vec![None; types.len()];
    if let Some(root) = depths.first_mut() {
        *root = Some(0);
    }
    for (own, children) in types.iter().enumerate() {
        for child in children {
            let Some(child) = usize::try_from(*child).ok().filter(|child| *child > own && *child < types.len()) else {
                return false;
            };
            let depth = depths[own].unwrap_or(0) + 1;
            if depth > MAX_TYPE_DEPTH || depths[child].replace(depth).is_some() {
                return false;
            }
        }
    }
    true
}

fn decode(watched: Watched, looked: Looked, bits: StringBits) -> Result<Opened, DecodeFailure> {
    let Looked { field_ids, calendar, codec, stripes: places, doubtful, strings, tail, may_lack_zone } = looked;
    let first_stripe = places.first().copied();
    let chunks = Chunks::new(watched.clone(), codec, &places, doubtful).with_tail(tail).with_strings(strings, bits);
    let builder = guarded(|| ArrowReaderBuilder::try_new(chunks.clone()))?;
    let metadata = builder.file_metadata();
    let stripes: Vec<StripeRows> = metadata
        .stripe_metadatas()
        .iter()
        .map(|stripe| StripeRows { offset: stripe.offset(), rows: stripe.number_of_rows() })
        .collect();
    if !stripes.is_sorted_by(|a, b| a.offset < b.offset) {
        return Err(damaged("its stripes are not in order"));
    }
    let rows = stripes.iter().try_fold(0_u64, |sum, stripe| sum.checked_add(stripe.rows));
    if rows != Some(metadata.number_of_rows()) {
        return Err(damaged("its stripes have other rows than its footer says"));
    }
    let root = metadata.root_data_type();
    let options = ArrowSchemaOptions::new().with_timestamp_precision(TimestampPrecision::Microsecond);
    let schema = guarded(|| {
        let schema = root.create_arrow_schema_with_options(&HashMap::new(), options);
        Ok::<ArrowFields, DecodeFailure>(schema.fields)
    })?;
    let events = schema.iter().map(|field| field.name().as_str()).eq(ACID_COLUMNS).then(|| schema.clone());
    let stored = match events.as_ref().map(|events| events[ROW_COLUMN].data_type()) {
        None => schema,
        Some(ArrowType::Struct(row)) => row.clone(),
        Some(_) => return Err(damaged("the rows of its events are no structs")),
    };
    let schema = FileSchema::new(stored.iter().map(without_unions).collect());
    Ok(Opened {
        builder,
        chunks,
        stripes,
        schema,
        stored,
        events,
        calendar,
        field_ids,
        may_lack_zone,
        watched,
        codec,
        first_stripe,
    })
}
