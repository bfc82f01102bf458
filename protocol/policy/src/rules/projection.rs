//! The target's columns while rules are lowered: each is a name and a value over the source's columns.

use skein_expr::typed::{NotPlanned, Objection};
use skein_expr::{Expression, Kind};
use skein_model::inspection::Inspection;
use skein_model::note::Notes;
use skein_model::problem::Problem;
use skein_model::text::sql::{quote_identifier, quote_text};
use skein_model::types::{DataType, NameIndex};

pub use skein_model::types::is_same_name as same_name;

/// The position of the longest of `names` that `path` begins with, and the rest of the path. A name may contain dots.
fn first_step<'p>(path: &'p str, names: &NameIndex) -> Option<(usize, Option<&'p str>)> {
    let prefixes = path.rmatch_indices('.').map(|(dot, _)| (&path[..dot], Some(&path[dot + 1..])));
    let mut steps = std::iter::once((path, None)).chain(prefixes);
    steps.find_map(|(first, rest)| Some((names.position(first)?, rest)))
}

/// Why a rule does not fit a table.
#[derive(Debug)]
pub enum NotLowered {
    /// The table lacks a column, so `ifMissing` decides.
    Missing(Absent),
    /// The rule names a field of a string or binary column, whose values may be documents that have the field.
    InDocument(String),
    /// The rule has no certain meaning over its columns.
    Unfit(Objection),
    /// A problem in the rule's own words.
    Refused(Problem),
}

/// The thing that a rule needs and a table lacks.
#[derive(Debug, thiserror::Error)]
pub enum Absent {
    /// The column that the rule is about.
    #[error("there is no such column")]
    Column,
    /// A field, or a column that an expression reads.
    #[error("{0}")]
    Other(String),
}

impl NotLowered {
    /// A rule without a certain meaning: the reason, and what to do.
    pub fn unfit(why: impl Into<String>, next: impl Into<String>) -> Self {
        Self::Unfit(Objection { why: why.into(), next: next.into() })
    }
}

/// Where a column's values come from.
#[derive(Debug)]
pub enum ColumnValue {
    /// A column or field of the source, by the SQL that reads it.
    Source(String),
    /// The same value in every row; `None` is null.
    Constant(Option<String>),
    /// An SQL expression over the source's columns.
    Computed(String),
}

/// A column of the target, or a field of one.
#[derive(Debug)]
pub struct Projected {
    /// The name by which rules find it; `column.field` for a field.
    pub path: String,
    /// Its name in the target.
    pub name: String,
    /// The source's column or field whose place it has.
    pub source: Option<String>,
    /// The origin of its values.
    pub value: ColumnValue,
    /// The type of `value`.
    pub data_type: DataType,
    /// The type that a rule states.
    pub cast: Option<DataType>,
    /// Its comment in the target.
    pub doc: Option<String>,
    /// The fields of a struct, once a rule has named one.
    pub fields: Vec<Projected>,
    /// Its place among the columns that come first.
    pub rank: Option<usize>,
    /// Whether a rule leaves it out of the target.
    pub is_dropped: bool,
    /// Whether the source's values must appear nowhere.
    pub is_hidden: bool,
    /// Notes for the plan about the rules that changed it.
    pub notes: Notes,
}

impl Projected {
    pub(crate) fn new(name: &str, data_type: DataType, value: ColumnValue) -> Self {
        Self {
            path: name.to_owned(),
            name: name.to_owned(),
            source: matches!(value, ColumnValue::Source(_)).then(|| name.to_owned()),
            value,
            data_type,
            cast: None,
            doc: None,
            fields: Vec::new(),
            rank: None,
            is_dropped: false,
            is_hidden: false,
            notes: Notes::default(),
        }
    }

    /// Gives it another value.
    pub(crate) fn compute(&mut self, sql: String, data_type: DataType) -> Result<(), NotLowered> {
        if !self.fields.is_empty() {
            return Err(NotLowered::unfit(
                "other rules change its fields",
                "keep the rule of the whole, or those of the fields",
            ));
        }
        (self.value, self.data_type) = (ColumnValue::Computed(sql), data_type);
        Ok(())
    }

    /// The SQL of its value. A struct whose fields change is built again.
    pub fn sql(&self) -> String {
        let whole = match &self.value {
            ColumnValue::Source(sql) | ColumnValue::Computed(sql) => sql.clone(),
            ColumnValue::Constant(value) => value.as_deref().map_or_else(|| "NULL".to_owned(), quote_text),
        };
        let kept = self.fields.iter().filter(|field| !field.is_dropped);
        let kept: Vec<String> = kept.map(|field| format!("{}, {}", quote_text(&field.name), field.sql())).collect();
        if self.fields.is_empty() {
            whole
        } else {
            format!("CASE WHEN {whole} IS NOT NULL THEN named_struct({}) END", kept.join(", "))
        }
    }

    /// It and all its fields that rules have opened.
    pub fn with_fields(&self) -> Vec<&Self> {
        std::iter::once(self).chain(self.fields.iter().flat_map(Self::with_fields)).collect()
    }

    fn field(&mut self, path: &str) -> Result<&mut Self, NotLowered> {
        let (fields, whole) = match (&self.data_type, &self.value) {
            (DataType::Struct(fields), ColumnValue::Source(whole)) if !self.is_dropped => (fields, whole),
            (DataType::Struct(_), _) => {
                return Err(NotLowered::unfit(
                    format!("another rule drops or replaces {}", self.path),
                    "take one of the two rules out",
                ));
            }
            (DataType::Array(_) | DataType::Map(..), _) => {
                let why = format!("{} is an array or a map, whose elements rules cannot change", self.path);
                return Err(NotLowered::unfit(why, "drop, mask or compute the whole column"));
            }
            (DataType::String | DataType::Varchar { .. } | DataType::Char { .. } | DataType::Binary, _) => {
                return Err(NotLowered::InDocument(self.path.clone()));
            }
            _ => return Err(NotLowered::Missing(Absent::Other(format!("column {} has no fields", self.path)))),
        };
        let Some((position, rest)) = first_step(path, &NameIndex::of(fields.iter().map(|field| &field.name))) else {
            let name = path.split('.').next().unwrap_or(path);
            return Err(NotLowered::Missing(Absent::Other(format!("column {} has no field {name}", self.path))));
        };
        if self.fields.is_empty() {
            let fields = fields.iter().map(|field| {
                let value = ColumnValue::Source(format!("{whole}.{}", quote_identifier(&field.name)));
                Self {
                    path: format!("{}.{}", self.path, field.name),
                    ..Self::new(&field.name, field.data_type.clone(), value)
                }
            });
            self.fields = fields.collect();
        }
        let field = &mut self.fields[position];
        match rest {
            Some(rest) => field.field(rest),
            None => Ok(field),
        }
    }
}

/// The columns of one table.
#[derive(Debug)]
pub struct Projection<'a> {
    source: &'a Inspection,
    source_names: NameIndex,
    /// The source's columns in their order, and then the added ones.
    pub columns: Vec<Projected>,
    /// Notes about no column of the target.
    pub notes: Notes,
}

impl<'a> Projection<'a> {
    /// The source's columns as they are.
    pub fn of(inspection: &'a Inspection) -> Self {
        let columns = inspection.columns.iter().map(|column| Projected {
            doc: inspection.documentation.columns.get(&column.name).cloned(),
            ..Projected::new(
                &column.name,
                column.data_type.clone(),
                ColumnValue::Source(quote_identifier(&column.name)),
            )
        });
        let source_names = NameIndex::of(inspection.columns.iter().map(|column| &column.name));
        Self { source: inspection, source_names, columns: columns.collect(), notes: Notes::default() }
    }

    /// The column that a rule names.
    pub fn column(&mut self, name: &str) -> Result<&mut Projected, NotLowered> {
        let first = self.source_names.position(name).unwrap_or(0);
        let found = self.columns[first..].iter_mut().find(|column| same_name(&column.path, name));
        found.ok_or(NotLowered::Missing(Absent::Column))
    }

    /// The column that a rule names, or else the field of a struct.
    pub fn field(&mut self, path: &str) -> Result<&mut Projected, NotLowered> {
        if self.column(path).is_ok() {
            return self.column(path);
        }
        match first_step(path, &NameIndex::of(self.columns.iter().map(|column| &column.path))) {
            Some((position, Some(rest))) => self.columns[position].field(rest),
            _ => self.column(path),
        }
    }

    /// Makes numbers again of the columns and fields that are read as strings only because a rule needs their text.
    pub fn parse_numerals(&mut self) -> Result<(), NotLowered> {
        for (path, facts) in &self.source.facts {
            if let Some(numerals) = facts.numerals.as_ref().filter(|numerals| !numerals.stay_strings)
                && let Ok(Projected { value: ColumnValue::Source(sql), .. }) = self.field(path)
            {
                let read = Expression::of_plan(sql, Kind::Row).expect("it is a quoted path");
                let (sql, _) = self.typed(&read)?;
                self.field(path)?.compute(sql, numerals.data_type.clone())?;
            }
        }
        Ok(())
    }

    /// The canonical SQL of an expression over the source's columns, and its type unless it is a bare null.
    pub fn typed(&self, expression: &Expression) -> Result<(String, Option<DataType>), NotLowered> {
        // Tables that were published before format 11 keep the padding of fields.
        self.typed_with(expression, self.source.inputs.reading.is_strict)
    }

    /// The same, with or without the padding of the `char(n)` fields that it reads.
    pub fn typed_with(&self, expression: &Expression, trims: bool) -> Result<(String, Option<DataType>), NotLowered> {
        let columns: Vec<_> =
            self.source.columns.iter().map(|column| (column.name.as_str(), &column.data_type)).collect();
        let mut expression = expression.with_numbers(|path| self.source.numerals(path));
        if trims {
            expression = expression.with_trimmed_fields(&columns);
        }
        expression.planned_value(&columns).map_err(|error| match error {
            NotPlanned::Columns(unknown) => NotLowered::Missing(Absent::Other(unknown.to_string())),
            NotPlanned::Meaning(objection) => NotLowered::Unfit(objection),
        })
    }
}
