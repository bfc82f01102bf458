//! What happens to rows between source and target: the plan's rules and columns as operations on Arrow batches.
//!
//! In: a plan, batches in the source's schema. Out: masks of rows that the filter keeps, batches in the target's
//! schema. Holds: [`Transform`]. Not here: which rows are duplicates (`batch`), how files are read and written.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, BooleanBufferBuilder, RecordBatch, StringArray, UInt64Array};
use arrow::compute::{filter_record_batch, take};
use arrow::datatypes::{DataType as ArrowType, Field, Schema, SchemaRef};
use arrow::error::ArrowError;
use ring::hmac;
use skein_expr::{Expression, Kind};
use skein_model::plan::{Conversion, Masking, Origin, Plan, Rule, SqlCheck, TargetColumn};
use skein_model::types::{DataType, NameIndex};

use crate::dictionaries;
use crate::expression::{EvaluationError, HashKeys};
use crate::types::{arrow_type, source_schema};
use computed::Computed;

pub mod cast;
mod computed;
pub mod conform;
mod error;
mod filter;
#[cfg(test)]
mod tests;

pub use error::TransformError;
pub use filter::RowFilter;

/// The keys of keyed hashes, by name.
pub type MaskingKeys = BTreeMap<String, skein_model::secret::Secret>;

/// A plan's columns, filter and row checks, ready to be applied to batches. Cheap to use, dear to make: keep it for a batch of the
/// plan.
#[derive(Debug)]
pub struct Transform {
    source: SchemaRef,
    target: SchemaRef,
    steps: Vec<ColumnTransform>,
    filter: Option<(String, RowFilter)>,
    /// The name of each row check, and the filter of the rows that break it.
    checks: Vec<(String, RowFilter)>,
    /// Positions of the columns that name the row's table.
    table_columns: Vec<usize>,
}

/// How one target column is made.
#[derive(Debug)]
enum ColumnTransform {
    /// The source column as it is.
    Take(usize),
    /// The source column in a type that holds every value of its own.
    Widen(usize),
    /// The source column in a type that may not hold every value.
    Cast(usize),
    /// The source column, which has this type, without the spaces at the end of its `char(n)` values.
    Trim(usize, DataType),
    /// One value for all rows: a single row, and as many as the longest batch had.
    Constant { one: ArrayRef, repeated: ArrayRef },
    /// An expression, cast to the column's type.
    Compute(Box<Computed>),
}

/// The rows of a batch that break a rule, each with the first error.
pub type BrokenRows = BTreeMap<usize, TransformError>;

impl Transform {
    /// Prepares what `plan` does to rows.
    ///
    /// # Errors
    /// A constant does not fit its type, no cast exists between two types, an expression does not fit the columns, a column that
    /// the plan names does not exist, or `keys` lacks one of the plan's.
    pub fn new(plan: &Plan, keys: &MaskingKeys) -> Result<Self, TransformError> {
        let source = source_schema(&plan.source.columns);
        let fields: Vec<Field> =
            plan.target.columns.iter().map(|c| Field::new(&c.name, arrow_type(&c.data_type), true)).collect();
        let (target, keys) = (Arc::new(Schema::new(fields)), hash_keys(plan, keys)?);
        let names = NameIndex::of(plan.source.columns.iter().map(|column| &column.name));
        let steps = plan.target.columns.iter().map(|column| ColumnTransform::new(column, plan, &source, &names, &keys));
        let steps = steps.collect::<Result<_, TransformError>>()?;
        let mut filter = None;
        for rule in &plan.rules {
            if let Rule::Filter { sql } = &rule.rule {
                if filter.is_some() {
                    return Err(TransformError::Plan { why: "it has two filters".to_owned() });
                }
                let compiled = RowFilter::compile(&rule.id, sql, &source, plan.checks_rules())?;
                filter = Some((rule.id.clone(), compiled));
            }
        }
        let checks = plan.checks.rows.iter().map(|SqlCheck { name, sql }| {
            let breaks =
                RowFilter::compile(&format!("check {name}"), &format!("NOT ({sql})"), &target, plan.checks_rules())?;
            Ok((name.clone(), breaks))
        });
        let checks = checks.collect::<Result<_, TransformError>>()?;
        let table_columns = (0..).zip(&plan.target.columns).filter(|(_, column)| column.origin == Origin::Table);
        Ok(Self { source, target, steps, filter, checks, table_columns: table_columns.map(|(at, _)| at).collect() })
    }

    /// Says which source file the next batches are of.
    pub fn begin_file(&mut self, plan: &Plan, file: u32) {
        for position in &self.table_columns {
            let one: ArrayRef =
                Arc::new(StringArray::from(vec![plan.table_of(file).map(|(table, _)| table.dataset.to_string())]));
            if !matches!(&self.steps[*position], ColumnTransform::Constant { one: present, .. } if **present == *one) {
                self.steps[*position] = ColumnTransform::Constant { repeated: one.slice(0, 0), one };
            }
        }
    }

    /// The schema of what goes in.
    #[must_use]
    pub fn source_schema(&self) -> &SchemaRef {
        &self.source
    }

    /// The schema of what comes out; without field ids.
    #[must_use]
    pub fn target_schema(&self) -> &SchemaRef {
        &self.target
    }

    /// The plan's filter with the id of its rule.
    #[must_use]
    pub fn filter(&self) -> Option<(&str, &RowFilter)> {
        self.filter.as_ref().map(|(id, filter)| (id.as_str(), filter))
    }

    /// The target's rows of `batch`, in the same order. If `batch` has a text column with a dictionary, the result may have some too.
    ///
    /// # Errors
    /// A row breaks a rule; the error says which, by its index in `batch`.
    pub fn apply(&mut self, batch: &RecordBatch) -> Result<RecordBatch, TransformError> {
        let (rows, mut broken) = self.sort_out(batch, 1)?;
        broken.pop_first().map_or(Ok(rows), |(_, error)| Err(error))
    }

    /// The target's rows of `batch` without those that break a rule, and these. The search may end once it has found `most`; the
    /// rows are then missing.
    ///
    /// # Errors
    /// The plan contradicts itself.
    pub fn sort_out(&mut self, batch: &RecordBatch, most: usize) -> Result<(RecordBatch, BrokenRows), TransformError> {
        let mut found = BrokenRows::new();
        let mut rows = match self.project(batch) {
            Ok(rows) => rows,
            Err(_) => {
                for (field, step) in self.target.fields().iter().zip(&mut self.steps) {
                    find_broken(batch, 0, most, &mut |rows: &RecordBatch| step.values(field, rows), &mut found)?;
                }
                if found.len() >= most {
                    return Ok((RecordBatch::new_empty(self.target.clone()), found));
                }
                // Every value can be made, so only the batch as a whole can fail now.
                self.project(&without(batch, &found)?)?
            }
        };
        for (name, check) in &self.checks {
            let mut failed = BrokenRows::new();
            match check.mask(&rows) {
                Ok(mask) => failed.extend(
                    mask.values().set_indices().map(|row| (row, TransformError::Check { name: name.clone(), row })),
                ),
                Err(_) => {
                    let mut work = |rows: &RecordBatch| match check.mask(rows)?.values().set_indices().next() {
                        Some(row) => Err(TransformError::Check { name: name.clone(), row }),
                        None => Ok(()),
                    };
                    find_broken(&rows, 0, usize::MAX, &mut work, &mut failed)?;
                }
            }
            if !failed.is_empty() {
                rows = without(&rows, &failed)?;
                let left: Vec<usize> = (0..batch.num_rows()).filter(|row| !found.contains_key(row)).collect();
                found.extend(failed.into_iter().map(|(row, error)| (left[row], error.at(left[row]))));
            }
        }
        Ok((rows, found))
    }

    /// One target column of `batch`, with null where a value cannot be made, and for each row whether it could.
    ///
    /// # Errors
    /// The plan contradicts itself.
    pub fn column_or_null(
        &mut self,
        position: usize,
        batch: &RecordBatch,
    ) -> Result<(ArrayRef, BooleanArray), TransformError> {
        let field = self.target.field(position);
        let step = &mut self.steps[position];
        let mut found = BrokenRows::new();
        if let Ok(values) = step.values(field, batch) {
            return Ok((values, unbroken(batch.num_rows(), &found)));
        }
        find_broken(batch, 0, usize::MAX, &mut |rows: &RecordBatch| step.values(field, rows), &mut found)?;
        let made = step.values(field, &without(batch, &found)?)?;
        let is_made = unbroken(batch.num_rows(), &found);
        let mut positions = 0..;
        let indices: UInt64Array =
            is_made.values().iter().map(|is_made| if is_made { positions.next() } else { None }).collect();
        Ok((take(&made, &indices, None).map_err(broken)?, is_made))
    }

    fn project(&mut self, batch: &RecordBatch) -> Result<RecordBatch, TransformError> {
        let steps = self.target.fields().iter().zip(&mut self.steps);
        let columns = steps.map(|(field, step)| step.values(field, batch)).collect::<Result<_, _>>()?;
        dictionaries::batch(&self.target, columns, batch.num_rows()).map_err(broken)
    }
}

/// Adds the rows on which `work` fails, found by halving. `first` is the number of the batch's first row.
fn find_broken<T>(
    batch: &RecordBatch,
    first: usize,
    most: usize,
    work: &mut impl FnMut(&RecordBatch) -> Result<T, TransformError>,
    found: &mut BrokenRows,
) -> Result<(), TransformError> {
    let rows = batch.num_rows();
    if found.range(..first).nth(most.saturating_sub(1)).is_some() {
        return Ok(());
    }
    match work(batch) {
        Ok(_) => {}
        Err(error @ TransformError::Plan { .. }) => return Err(error),
        Err(error) if rows <= 1 => drop(found.entry(first).or_insert(error.at(first))),
        Err(_) => {
            find_broken(&batch.slice(0, rows / 2), first, most, work, found)?;
            find_broken(&batch.slice(rows / 2, rows - rows / 2), first + rows / 2, most, work, found)?;
        }
    }
    Ok(())
}

/// For each of `rows` rows, whether it is not among the broken ones.
pub fn unbroken(rows: usize, found: &BrokenRows) -> BooleanArray {
    let mut mask = BooleanBufferBuilder::new(rows);
    mask.append_n(rows, true);
    found.keys().for_each(|row| mask.set_bit(*row, false));
    BooleanArray::new(mask.finish(), None)
}

fn without(batch: &RecordBatch, found: &BrokenRows) -> Result<RecordBatch, TransformError> {
    filter_record_batch(batch, &unbroken(batch.num_rows(), found)).map_err(broken)
}

fn hash_keys(plan: &Plan, keys: &MaskingKeys) -> Result<HashKeys, TransformError> {
    let key = |(name, fingerprint): (&String, &String)| match keys
        .get(name)
        .filter(|key| Masking::fingerprint(key) == *fingerprint)
    {
        Some(key) => Ok((name.clone(), Arc::new(hmac::Key::new(hmac::HMAC_SHA256, key.expose().as_bytes())))),
        None => Err(TransformError::Key { name: name.clone(), fingerprint: fingerprint.clone() }),
    };
    plan.masking.keys.iter().map(key).collect()
}

impl ColumnTransform {
    fn values(&mut self, field: &Field, batch: &RecordBatch) -> Result<ArrayRef, TransformError> {
        let plain = |index: usize| dictionaries::unpack(batch.column(index)).map_err(broken);
        match self {
            Self::Take(index) => Ok(Arc::clone(batch.column(*index))),
            Self::Widen(index) => cast::widen(field, &plain(*index)?),
            Self::Cast(index) => cast::cast(field, &plain(*index)?),
            Self::Trim(index, from) => cast::widen(field, &conform::conform(field.name(), &plain(*index)?, from)?),
            Self::Constant { one, repeated } => {
                let rows = batch.num_rows();
                let has_dictionaries = batch.columns().iter().any(|column| dictionaries::parts(column).is_some());
                if repeated.len() < rows || (!has_dictionaries && repeated.data_type() != one.data_type()) {
                    let keyed = has_dictionaries.then(|| dictionaries::repeated(one, rows)).flatten();
                    *repeated = keyed.map_or_else(|| repeat(field, one, rows), Ok)?;
                }
                Ok(repeated.slice(0, rows))
            }
            Self::Compute(computed) => {
                let values = computed.values(batch).map_err(|why| failed(field, why))?;
                let is_string = *field.data_type() == ArrowType::Utf8 && dictionaries::parts(&values).is_some();
                if is_string || values.data_type() == field.data_type() {
                    return Ok(values);
                }
                cast::cast(field, &dictionaries::unpack(&values).map_err(broken)?)
            }
        }
    }

    fn new(
        column: &TargetColumn,
        plan: &Plan,
        source: &Schema,
        names: &NameIndex,
        keys: &HashKeys,
    ) -> Result<Self, TransformError> {
        let to = arrow_type(&column.data_type);
        let field = Field::new(&column.name, to.clone(), true);
        let name = match &column.origin {
            Origin::Constant { value } => {
                let one = constant(&field, value.as_deref())?;
                return Ok(Self::Constant { repeated: one.slice(0, 0), one });
            }
            Origin::Table => {
                return constant(&field, None).map(|one| Self::Constant { repeated: one.slice(0, 0), one });
            }
            Origin::Computed { sql, .. } => {
                let expression =
                    Expression::of_plan(sql, Kind::Row).map_err(|errors| failed(&field, errors.to_string()))?;
                let computed = Computed::new(&expression, source, keys.clone(), plan.checks_rules())
                    .map_err(|why| failed(&field, why))?;
                return Ok(Self::Compute(Box::new(computed)));
            }
            Origin::Source { column } => column,
        };
        let index = names
            .position(name)
            .ok_or_else(|| TransformError::Plan { why: format!("the source has no column {name}") })?;
        let from = source.field(index).data_type();
        let no_cast = || TransformError::NoCast { column: column.name.clone(), from: from.clone(), to: to.clone() };
        match &column.conversion {
            Conversion::TrimPadding => Ok(Self::Trim(index, plan.source.columns[index].data_type.clone())),
            Conversion::Add => Err(TransformError::Plan { why: format!("column {name} is both new and the source's") }),
            _ if *from == to => Ok(Self::Take(index)),
            _ if !arrow::compute::can_cast_types(from, &to) => Err(no_cast()),
            Conversion::Same | Conversion::Widen => Ok(Self::Widen(index)),
            Conversion::Cast { .. } => Ok(Self::Cast(index)),
        }
    }
}

fn failed(field: &Field, error: impl Into<EvaluationError>) -> TransformError {
    let column = field.name();
    TransformError::of_expression(format!("column {column}"), Some(column.clone()), error.into())
}

fn broken(error: ArrowError) -> TransformError {
    TransformError::Plan { why: error.to_string() }
}

/// The value as an array of one row.
pub fn constant(field: &Field, value: Option<&str>) -> Result<ArrayRef, TransformError> {
    let text: ArrayRef = Arc::new(StringArray::from(vec![value]));
    Ok(match field.data_type() {
        ArrowType::Utf8 => text,
        to if value.is_none() => arrow::array::new_null_array(to, 1),
        _ => cast::cast(field, &text)?,
    })
}

/// The first value of `one`, `rows` times.
fn repeat(field: &Field, one: &ArrayRef, rows: usize) -> Result<ArrayRef, TransformError> {
    let first = arrow::array::UInt32Array::from(vec![0; rows]);
    arrow::compute::take(one, &first, None)
        .map_err(|error| TransformError::Plan { why: format!("column {}: {error}", field.name()) })
}
