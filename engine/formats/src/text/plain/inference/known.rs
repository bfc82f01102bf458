//! Holds the values of text files against types that are known already: those of a published table, of a compared table, or
//! of a description.

use skein_model::note::TextNote;
use skein_model::source::InspectionPurpose;
use skein_model::types::{DataType, MAX_DECIMAL_PRECISION, StructField};

use super::{
    ARRAY, DATE, FLOATING, INTEGER, IRREGULAR_OBJECT, NUMBERS, OBJECT, SeenFields, SeenValues, WALL_CLOCK,
    is_identifier,
};

/// A `bigint` holds every number with this many digits.
const BIGINT_DIGITS: usize = 18;

/// Infers types, and keeps each known type that holds the values.
pub struct KnownTypes<'a> {
    /// The reason for the inspection, which decides how values that do not fit a known type are treated.
    pub purpose: InspectionPurpose,
    /// False for a table that release 0.6 has published.
    pub is_strict: bool,
    /// Receives the notes on how the types were chosen.
    pub notes: &'a mut Vec<TextNote>,
}

impl KnownTypes<'_> {
    /// The `known` columns in their order, and then the columns that only the files have.
    pub fn columns(&mut self, seen: &SeenFields, known: &[StructField]) -> Vec<StructField> {
        self.fields(seen, known, "", 0)
    }

    fn fields(&mut self, seen: &SeenFields, known: &[StructField], prefix: &str, depth: usize) -> Vec<StructField> {
        let no_values = SeenValues::default();
        let mut fields = Vec::new();
        for StructField { name, data_type } in known {
            let values = seen.values_of(name).unwrap_or(&no_values);
            let data_type = self.data_type(values, data_type, &format!("{prefix}{name}"), depth);
            fields.push(StructField { name: name.clone(), data_type });
        }
        for (name, values) in seen.without(known) {
            let data_type = values.data_type(&format!("{prefix}{name}"), depth, self.notes);
            fields.push(StructField { name: name.clone(), data_type });
        }
        fields
    }

    fn data_type(&mut self, seen: &SeenValues, known: &DataType, path: &str, depth: usize) -> DataType {
        self.fitting_type(seen, known, path, depth).unwrap_or_else(|| seen.data_type(path, depth, self.notes))
    }

    /// `None` if the known type is no help, so that the values alone decide.
    fn fitting_type(&mut self, seen: &SeenValues, known: &DataType, path: &str, depth: usize) -> Option<DataType> {
        let is_comparison = self.purpose == InspectionPurpose::Comparison;
        // In release 0.6, the fractions of other files showed that 1.234 is one too.
        let is_settled =
            !self.is_strict && seen.doubtful_marks == seen.decimal_marks && seen.decimal_marks.count_ones() == 1;
        match known {
            // The readers of text have neither `time` nor `uuid`.
            _ if seen.kinds == 0 => (!known.has_time_or_uuid()).then(|| known.clone()),
            DataType::String => Some(DataType::String),
            DataType::Array(element) if seen.kinds == ARRAY => {
                let element = self.data_type(seen.items.as_deref()?, element, &format!("{path}[]"), depth + 1);
                Some(DataType::Array(Box::new(element)))
            }
            DataType::Struct(fields) if seen.kinds == OBJECT => {
                let has_usable_names = seen.fields.without(fields).all(|(name, _)| is_identifier(name));
                let prefix = format!("{path}.");
                has_usable_names.then(|| DataType::Struct(self.fields(&seen.fields, fields, &prefix, depth + 1)))
            }
            DataType::Map(key, value) if seen.has_only(OBJECT | IRREGULAR_OBJECT) => {
                let entries = seen.as_entries();
                let key = self.data_type(&entries.keys, key, &format!("{path}.key"), depth + 1);
                let value = self.data_type(&entries.values, value, &format!("{path}.value"), depth + 1);
                Some(DataType::Map(Box::new(key), Box::new(value)))
            }
            DataType::Timestamp if seen.has_only(DATE | WALL_CLOCK) => Some(DataType::Timestamp),
            // A comparison takes wall clocks as UTC, and says so.
            DataType::TimestampTz if is_comparison && seen.has_only(DATE | WALL_CLOCK) => Some(DataType::Timestamp),
            // The published type does not tell which decimal mark a new file has.
            _ if self.purpose == InspectionPurpose::Round && seen.doubtful_marks != 0 && !is_settled => None,
            _ if seen.has_only(NUMBERS) => self.number_type(seen, known, path),
            _ => None,
        }
    }

    fn number_type(&mut self, seen: &SeenValues, known: &DataType, path: &str) -> Option<DataType> {
        let is_exact = seen.kinds & FLOATING == 0;
        match known {
            DataType::Double if !seen.exceeds_double => Some(DataType::Double),
            DataType::Decimal { precision, scale }
                if is_exact
                    && seen.whole_digits <= usize::from(precision - scale)
                    && seen.needed_scale <= usize::from(*scale) =>
            {
                Some(known.clone())
            }
            _ if self.purpose != InspectionPurpose::Comparison => None,
            DataType::Float if !seen.exceeds_double && !seen.exceeds_float => {
                self.notes.push(TextNote::ComparedAsFloat { column: path.to_owned() });
                Some(DataType::Float)
            }
            DataType::Int | DataType::BigInt | DataType::Decimal { .. } if is_exact => exact_type(seen),
            _ => None,
        }
    }
}

/// A type that holds every digit, so that a comparison finds the values that the table has cut or rounded.
fn exact_type(seen: &SeenValues) -> Option<DataType> {
    if seen.kinds == INTEGER || seen.needed_scale == 0 && seen.whole_digits <= BIGINT_DIGITS {
        return Some(DataType::BigInt);
    }
    let precision = u8::try_from(seen.whole_digits + seen.needed_scale).ok()?;
    let scale = u8::try_from(seen.needed_scale).ok()?;
    (precision <= MAX_DECIMAL_PRECISION).then_some(DataType::Decimal { precision, scale })
}

impl SeenFields {
    pub(super) fn values_of(&self, name: &str) -> Option<&SeenValues> {
        self.by_lower_name.get(&name.to_lowercase()).map(|position| &self.values[*position])
    }

    /// The fields that are not among the `known` ones.
    fn without<'a>(&'a self, known: &[StructField]) -> impl Iterator<Item = (&'a String, &'a SeenValues)> + use<'a> {
        let known: hashbrown::HashSet<String> = known.iter().map(|field| field.name.to_lowercase()).collect();
        self.names.iter().zip(&self.values).filter(move |(name, _)| !known.contains(&name.to_lowercase()))
    }

    /// The paths of the columns and nested fields that the `described` columns leave out.
    pub fn left_out(&self, described: &[StructField]) -> Vec<String> {
        let mut paths: Vec<String> = self.without(described).map(|(name, _)| name.clone()).collect();
        for StructField { name, data_type } in described {
            let nested = self.values_of(name).map(|values| values.left_out(data_type)).unwrap_or_default();
            paths.extend(nested.iter().map(|path| format!("{name}.{path}")));
        }
        paths
    }
}

impl SeenValues {
    fn left_out(&self, described: &DataType) -> Vec<String> {
        match (described, &self.items) {
            // The names of that many keys are not kept.
            (DataType::Struct(_), _) if self.kinds & IRREGULAR_OBJECT != 0 => vec!["*".to_owned()],
            (DataType::Struct(fields), _) => self.fields.left_out(fields),
            (DataType::Array(element), Some(items)) => items.left_out(element),
            (DataType::Map(_, value), _) => self.as_entries().values.left_out(value),
            _ => Vec::new(),
        }
    }
}
