//! From the source's columns to the target's: lowers the policy's column rules, then finds partition fields and sort order.

use skein_expr::{Expression, Kind};
use skein_model::inspection::Inspection;
use skein_model::note::{IcebergNote, Notes, RuleNote, TargetNote, Warning};
use skein_model::partitioning::{PartitionField, Transform};
use skein_model::plan::{Conversion, IdentifierField, Masking, OrderBy, Origin, SqlCheck, TargetColumn};
use skein_model::problem::{Code, Problem, ProblemKind};
use skein_model::source::{Numerals, RecordedReading, SourceColumn};
use skein_model::types::{DataType, NameIndex, without_suffix};
use skein_policy::rules::exception::is_part_of;
use skein_policy::rules::projection::{Absent, ColumnValue, NotLowered, Projected, Projection};
use skein_policy::{
    CharRule, IfMissing, MaskColumn, PartitionBy, Partitioning, PartitioningMode, Policy, SchemaRules, Strategy,
};

use super::{conversion, identifiers, masked_paths};
pub(super) use skein_policy::rules::projection::same_name;

/// Names that Iceberg's readers give to columns of their own: a file's name, a row's place in it, and so on.
pub(super) const RESERVED: [&str; 7] =
    ["_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number"];

/// The mapping of one dataset's columns, and what was found on the way.
#[derive(Debug, Default)]
pub(super) struct Columns {
    pub(super) target: Vec<TargetColumn>,
    pub(super) partitioning: Vec<PartitionField>,
    pub(super) sort: Vec<OrderBy>,
    pub(super) identifier_fields: Vec<IdentifierField>,
    pub(super) masking: Masking,
    /// Those of `problems` that are about masked values in the paths of source files.
    pub(super) masked_paths: Vec<Problem>,
    /// Source columns that lose values by a drop or a mask.
    pub(super) withheld: Vec<String>,
    /// Target columns with `char(n)` values, to which `schema.types.char` applies.
    pub(super) padded: Vec<String>,
    /// Checks that identifier fields and an existing table's required columns need.
    pub(super) required: Vec<SqlCheck>,
    pub(super) notes: Notes,
    pub(super) problems: Vec<Problem>,
}

pub(super) fn find<'a>(columns: &'a [SourceColumn], name: &str) -> Option<&'a SourceColumn> {
    columns.iter().find(|column| same_name(&column.name, name))
}

/// Whether the files repeat a name, which is read as the column `name`.
pub(super) fn has_suffix(inspection: &Inspection, name: &str) -> bool {
    let mut suffixed = inspection.readings.iter().flat_map(|reading| reading.columns_in(RecordedReading::SUFFIXED));
    suffixed.any(|column| same_name(column, name))
}

/// Whether a nested field is taken whole, so that no expression reaches its `char(n)` values.
fn keeps_padding(field: &Projected) -> bool {
    let is_whole = field.fields.is_empty() && !field.is_dropped && matches!(field.value, ColumnValue::Source(_));
    is_whole && !field.data_type.is_primitive() && field.data_type.has_padding()
}

impl Columns {
    /// Maps the columns of one dataset.
    pub(super) fn of(policy: &Policy, inspection: &Inspection) -> Self {
        let mut columns = Self::default();
        let mut schema = policy.spec.schema_of(&inspection.dataset).into_owned();
        // Hive compares `char` values without their padding, and Iceberg's readers compare strings with it.
        // A comparison disregards the padding of both sides.
        let is_strict = inspection.inputs.reading.is_strict;
        if is_strict && !matches!(policy.spec.strategy, Strategy::Copy | Strategy::Adopt | Strategy::Compare) {
            schema.types.char.get_or_insert(CharRule::Trim);
        }
        let schema = &schema;
        let mut projection = Projection::of(inspection);
        for listed in schema.all() {
            let what = format!("{} of {}", listed.key, listed.rule.column());
            let is_unread = inspection.unread().contains(listed.rule.column());
            match (listed.rule.lower(&mut projection), listed.rule.if_missing()) {
                (Ok(()), _) => projection.notes.extend(listed.rule.warning()),
                (Err(NotLowered::Missing(_)), _) if is_unread && listed.key == "drop" => {}
                (Err(NotLowered::Missing(why)), IfMissing::Skip) => {
                    columns.notes.push(RuleNote::Skipped { rule: what, why: why.to_string() })
                }
                // Skipping a mask or a drop would publish values that the rule is meant to withhold.
                (Err(NotLowered::InDocument(column)), IfMissing::Skip) if !matches!(listed.key, "mask" | "drop") => {
                    columns.notes.push(RuleNote::SkippedWithoutFields { rule: what, column })
                }
                (Err(not), _) => columns.problems.push(problem(listed.key, listed.rule.column(), not)),
            }
        }
        columns.problems.extend(projection.parse_numerals().err().map(|not| problem("reading", "numbers", not)));
        let mut all = std::mem::take(&mut projection.columns);
        all.sort_by_key(|column| column.rank.unwrap_or(usize::MAX));
        for column in &all {
            columns.lower(schema, column, &projection, is_strict);
        }
        columns.check_namesakes(&all, inspection);
        columns.notes.append(&mut projection.notes);
        columns.keep_identifiers(policy, inspection, &all);
        columns.required.extend(columns.identifier_fields.iter().map(identifiers::check));
        if let Some(name) = policy.spec.target.origin_column.clone() {
            let (data_type, doc) = (DataType::String, Some("The table that the row comes from".to_owned()));
            columns.target.push(TargetColumn {
                name,
                data_type,
                doc,
                origin: Origin::Table,
                conversion: Conversion::Add,
            });
        }
        columns.check_unique();
        columns.find_keys(inspection);
        columns.record_masks(&policy.spec.masks_of(&inspection.dataset), schema, &all);
        columns.masked_paths = masked_paths::problems(schema, inspection);
        columns.problems.extend(columns.masked_paths.clone());
        columns.note_reserved();
        columns.lay_out(policy, inspection);
        columns
    }

    /// Present if the target has strings at `path`, in lower case, that are numbers in the source.
    pub(super) fn numerals<'a>(&self, path: &str, inspection: &'a Inspection) -> Option<&'a Numerals> {
        let mut carried = self.target.iter().filter(|column| !column.data_type.is_number());
        carried.find_map(|column| {
            let Origin::Source { column: source } = &column.origin else { return None };
            let rest = path.strip_prefix(&column.name.to_lowercase())?;
            let is_part = rest.is_empty() || rest.starts_with(['.', '[']);
            inspection.numerals(&format!("{}{rest}", source.to_lowercase())).filter(|_| is_part)
        })
    }

    /// Adds what rules have made of a column.
    fn lower(&mut self, schema: &SchemaRules, column: &Projected, projection: &Projection<'_>, is_strict: bool) {
        let parts = column.with_fields();
        self.notes.extend(parts.iter().flat_map(|part| part.notes.iter()).cloned());
        self.masking.hidden.extend(column.source.clone().filter(|_| parts.iter().any(|part| part.is_hidden)));
        self.withheld
            .extend(column.source.clone().filter(|_| parts.iter().any(|part| part.is_hidden || part.is_dropped)));
        if column.is_dropped {
            return;
        }
        match self.target_column(schema, column, projection, is_strict) {
            Ok(target) => self.target.push(target),
            Err(not) => {
                let rule = if column.cast.is_some() { "cast" } else { "the fields" };
                self.problems.push(problem(rule, &column.path, not));
            }
        }
    }

    fn target_column(
        &mut self,
        schema: &SchemaRules,
        column: &Projected,
        projection: &Projection<'_>,
        is_strict: bool,
    ) -> Result<TargetColumn, NotLowered> {
        let (name, doc) = (column.name.clone(), column.doc.clone());
        let computed = |sql: String| Origin::Computed { sql, replaces: column.source.clone() };
        let (origin, from) = match &column.value {
            _ if !column.fields.is_empty() => {
                if column
                    .with_fields()
                    .iter()
                    .any(|part| !part.fields.is_empty() && part.fields.iter().all(|field| field.is_dropped))
                {
                    return Err(NotLowered::unfit("no field of a struct is left", "drop the struct itself"));
                }
                let rebuilt = Expression::of_plan(&column.sql(), Kind::Row)
                    .map_err(|errors| NotLowered::unfit(errors.to_string(), "compute the column instead"))?;
                let trims = is_strict && schema.types.char == Some(CharRule::Trim);
                if is_strict && column.data_type.has_padding() {
                    self.padded.push(name.clone());
                }
                if trims && let Some(part) = column.with_fields().into_iter().find(|part| keeps_padding(part)) {
                    let why = format!("the char values within {} cannot be trimmed beside a changed field", part.path);
                    return Err(NotLowered::unfit(why, "drop that field, or set schema.types.char to keepPadding"));
                }
                let (sql, data_type) = projection.typed_with(&rebuilt, trims)?;
                (computed(sql), data_type.unwrap_or_else(|| column.data_type.clone()))
            }
            ColumnValue::Source(_) => (Origin::Source { column: column.path.clone() }, column.data_type.clone()),
            ColumnValue::Computed(sql) => (computed(sql.clone()), column.data_type.clone()),
            ColumnValue::Constant(value) => {
                let (origin, data_type) = (Origin::Constant { value: value.clone() }, column.data_type.clone());
                return Ok(TargetColumn { name, data_type, doc, origin, conversion: Conversion::Add });
            }
        };
        let is_computed = matches!(origin, Origin::Computed { .. });
        // A cast of `char(n)` to a string says nothing about its padding.
        let is_char = is_strict && !is_computed && matches!(from, DataType::Char { .. });
        let cast = if is_char && column.cast == Some(DataType::String) { None } else { column.cast.as_ref() };
        let (data_type, conversion) = match cast {
            Some(to) if is_computed && conversion::natural(&from, &schema.types) == *to => {
                (to.clone(), Conversion::Same)
            }
            Some(to) => {
                let next = "change the cast in the policy, or exclude the table";
                let conversion = conversion::cast(&from, to).map_err(|why| NotLowered::unfit(why, next))?;
                let loss = if let Conversion::Cast { why } = &conversion { Some(why.clone()) } else { None };
                self.notes.push(RuleNote::Cast { column: name.clone(), from: from.clone(), to: to.clone(), loss });
                (to.clone(), conversion)
            }
            None => {
                // Tables that were published before format 11 keep the padding within arrays, maps and structs.
                let is_padded = from.has_padding() && !is_computed && (is_strict || from.is_primitive());
                if is_padded {
                    self.padded.push(name.clone());
                }
                let (conversion, note) = conversion::natural_conversion(&name, &from, is_padded, &schema.types);
                self.notes.extend(note);
                (conversion::natural(&from, &schema.types), conversion)
            }
        };
        let conversion =
            if is_computed && !matches!(conversion, Conversion::Cast { .. }) { Conversion::Add } else { conversion };
        Ok(TargetColumn { name, data_type, doc, origin, conversion })
    }

    /// Finds the keys of keyed hashes.
    fn find_keys(&mut self, inspection: &Inspection) {
        for column in &self.target {
            let Origin::Computed { sql, .. } = &column.origin else { continue };
            let expression = Expression::of_plan(sql, Kind::Row).expect("the planner has parsed it");
            for key in expression.keys() {
                match inspection.inputs.masking_keys.get(key) {
                    Some(fingerprint) => drop(self.masking.keys.insert(key.to_owned(), fingerprint.clone())),
                    None => self.problems.push(Problem::new(
                        Code::RuleInapplicable,
                        format!("keyed hash of {}", column.name),
                        format!("the node's configuration has no masking key {key:?} that this team may use"),
                        "correct the key's name, or add it to maskingKeys on every node",
                    )),
                }
            }
        }
    }

    /// Notes the `masks` that are lifted, and finds the source columns that the others protect without replacing them.
    fn record_masks(&mut self, masks: &[MaskColumn], schema: &SchemaRules, columns: &[Projected]) {
        let mut protected: Vec<&str> = Vec::new();
        for mask in masks {
            let is_clear = |one: &Projected| is_part_of(&mask.column, &one.path) && !one.is_dropped && !one.is_hidden;
            if !mask.is_lifted() {
                let computed = schema.compute.iter().filter(|rule| same_name(&rule.name, &mask.column));
                protected.extend(computed.flat_map(|rule| rule.sql.columns()).map(|input| input.name.as_str()));
                protected.push(&mask.column);
            } else if columns.iter().any(is_clear) {
                self.notes.push_front(Warning::MaskLifted { column: mask.column.clone() });
            }
        }
        for name in columns.iter().filter_map(|column| column.source.as_ref()) {
            if !self.masking.hides(name) && protected.iter().any(|path| is_part_of(path, name)) {
                self.masking.inputs.push(name.clone());
            }
        }
    }

    /// A rule's name knows no case, so a mask or drop of `email` may also mean the files' `Email`, which is read as `Email_2`.
    fn check_namesakes(&mut self, columns: &[Projected], inspection: &Inspection) {
        let is_withheld = |column: &&Projected| column.is_hidden || column.is_dropped;
        let withheld: Vec<&str> = columns.iter().filter(is_withheld).filter_map(|one| one.source.as_deref()).collect();
        let names = NameIndex::of(&withheld);
        for column in columns.iter().filter(|column| !is_withheld(column)) {
            self.check_namesakes(&column.fields, inspection);
            if let Some(spelling) = without_suffix(&column.name)
                && let Some(other) = names.position(spelling).map(|position| withheld[position])
                && (inspection.inputs.reading.is_strict && other != spelling
                    || self.masking.hides(other) && has_suffix(inspection, &column.name))
                && column.source.as_ref() == Some(&column.name)
            {
                self.problems.push(Problem::new(
                    Code::ColumnAmbiguous,
                    format!("column {}", column.path),
                    format!("the policy masks or drops {other}, which does not reach the files' {spelling}"),
                    "mask or drop this column too, or rename it to publish its values",
                ));
            }
        }
    }

    fn check_unique(&mut self) {
        let names = NameIndex::of(self.target.iter().map(|column| &column.name));
        for (position, column) in self.target.iter().enumerate() {
            if names.position(&column.name) != Some(position) {
                self.problems.push(duplicate_column(&column.name));
            }
        }
        if self.target.is_empty() && self.problems.is_empty() {
            let why = "no column is left";
            self.problems.push(Problem::new(Code::RuleInapplicable, "drop", why, "drop fewer columns"));
        }
    }

    fn note_reserved(&mut self) {
        for column in self.target.iter().filter(|column| RESERVED.iter().any(|name| same_name(name, &column.name))) {
            self.notes.push(RuleNote::ReservedName { column: column.name.clone() });
        }
    }

    pub(super) fn partition(&mut self, policy: &Policy, inspection: &Inspection) {
        match &policy.spec.target.partitioning {
            Partitioning::Mode(PartitioningMode::Keep) => self.keep_partitions(inspection),
            Partitioning::Mode(PartitioningMode::None) => {
                if inspection.columns.iter().any(|column| column.partition) {
                    self.notes.push(TargetNote::PartitionColumnsBecomeOrdinary);
                }
                if !inspection.partitioning.is_empty() {
                    self.notes.push(TargetNote::Unpartitioned);
                }
            }
            Partitioning::Fields(fields) => {
                for field in fields {
                    self.partition_by(field);
                }
            }
        }
    }

    fn keep_partitions(&mut self, inspection: &Inspection) {
        for source in inspection.columns.iter().filter(|column| column.partition) {
            let carried = self.target.iter().find(|column| column.origin.source_column() == Some(&source.name));
            let Some(column) = carried else {
                self.notes.push(TargetNote::PartitionColumnDropped { column: source.name.clone() });
                continue;
            };
            self.partition_by(&PartitionBy { column: column.name.clone(), transform: Transform::Identity, name: None });
        }
        for field in &inspection.partitioning {
            self.keep_field(field, inspection);
        }
    }

    /// Keeps a partition field that the source has over one of its columns.
    fn keep_field(&mut self, field: &PartitionField, inspection: &Inspection) {
        let is_unread = inspection.unread().iter().any(|name| same_name(name, &field.column));
        if !is_unread && !inspection.columns.iter().any(|column| column.name == field.column) {
            self.problems.push(Problem::new(
                Code::RuleInapplicable,
                format!("partition field {}", field.name),
                format!("it is over {}, which is not a column but a part of one", field.column),
                "say by what the target is partitioned, or partitioning: none",
            ));
            return;
        }
        let carried = self.target.iter().find(|column| column.origin.source_column() == Some(&field.column));
        let Some(column) = carried else {
            self.notes.push(TargetNote::PartitionFieldDropped {
                transform: field.transform.to_string(),
                column: field.column.clone(),
            });
            return;
        };
        // Engines order UUIDs differently, so no bounds of such partitions would be right for all of them.
        if field.transform == Transform::Identity && column.data_type.has_time_or_uuid() {
            self.notes.push(IcebergNote::PartitionFieldOfTimeOrUuid { field: field.name.clone() });
            return;
        }
        // A field that has its column's name goes on having it.
        let name = if field.name == field.column { column.name.clone() } else { field.name.clone() };
        let column = column.name.clone();
        self.partition_by(&PartitionBy { column, transform: field.transform, name: Some(name) });
    }

    fn partition_by(&mut self, field: &PartitionBy) {
        let Some(column) = self.target.iter().find(|column| same_name(&column.name, &field.column)) else {
            self.problems.push(missing("partitioning", &field.column));
            return;
        };
        if !applies(field.transform, &column.data_type) {
            let why = match &column.data_type {
                DataType::Time | DataType::Uuid => "Skein partitions by a time or a uuid only in buckets".to_owned(),
                other => format!("Iceberg has no such transform of {other}"),
            };
            self.problems.push(transform_does_not_fit(field.transform, &column.name, &why));
            return;
        }
        let name = field.field_name();
        let clash = self.target.iter().any(|other| same_name(&other.name, &name));
        if clash && field.transform != Transform::Identity {
            let why = "a column has the partition field's name";
            let next = "give the field another name in the policy";
            self.problems.push(Problem::new(Code::ColumnExists, format!("partition field {name}"), why, next));
            return;
        }
        let column = column.name.clone();
        self.partitioning.push(PartitionField { column, transform: field.transform, name });
    }

    pub(super) fn sort_by(&mut self, terms: &[skein_policy::OrderBy]) {
        for order in terms {
            let Some(column) = self.target.iter().find(|column| same_name(&column.name, &order.column)) else {
                self.problems.push(missing("sort order", &order.column));
                continue;
            };
            if column.data_type.is_primitive() {
                self.sort.push(term(order, &column.name));
            } else {
                self.problems.push(Problem::new(
                    Code::RuleInapplicable,
                    format!("sort order by {}", column.name),
                    "lists, maps and structs have no order",
                    "sort by a plain column",
                ));
            }
        }
    }
}

/// A term of an order, with its column's name as it is.
pub(super) fn term(order: &skein_policy::OrderBy, column: &str) -> OrderBy {
    OrderBy {
        column: column.to_owned(),
        descending: order.direction == skein_policy::Direction::Desc,
        nulls_first: order.nulls == skein_policy::Nulls::First,
        is_cast: false,
    }
}

fn problem(rule: &str, column: &str, not: NotLowered) -> Problem {
    match not {
        NotLowered::Missing(Absent::Column) => missing(rule, column),
        NotLowered::Missing(Absent::Other(why)) => rule_lacks_column(rule, column, &why),
        NotLowered::InDocument(whole) => rule_does_not_fit(
            rule,
            column,
            &format!("column {whole} has no fields, but its values may be JSON that contains this one"),
            &format!("mask, drop or compute the whole column {whole}, or describe it as a struct"),
        ),
        NotLowered::Unfit(objection) => rule_does_not_fit(rule, column, &objection.why, &objection.next),
        NotLowered::Refused(problem) => problem,
    }
}

fn missing(rule: &str, column: &str) -> Problem {
    rule_lacks_column(rule, column, "the table has no such column")
}

/// Iceberg's table of transforms and source types (table specification, "Partition transforms").
fn applies(transform: Transform, data_type: &DataType) -> bool {
    use DataType as T;
    match transform {
        Transform::Identity => data_type.is_primitive() && !data_type.has_time_or_uuid(),
        Transform::Year | Transform::Month | Transform::Day => {
            matches!(data_type, T::Date | T::Timestamp | T::TimestampTz)
        }
        Transform::Hour => matches!(data_type, T::Timestamp | T::TimestampTz),
        Transform::Bucket(_) => matches!(
            data_type,
            T::Int
                | T::BigInt
                | T::Decimal { .. }
                | T::Date
                | T::Timestamp
                | T::TimestampTz
                | T::String
                | T::Binary
                | T::Time
                | T::Uuid
        ),
        Transform::Truncate(_) => {
            matches!(data_type, T::Int | T::BigInt | T::Decimal { .. } | T::String | T::Binary)
        }
    }
}

/// A rule is about a column that the table lacks.
fn rule_lacks_column(rule: &str, column: &str, why: &str) -> Problem {
    let next = "correct the name, exclude the table, or let the rule skip such tables (ifMissing: skip)";
    Problem::new(Code::ColumnMissing, format!("{rule} of {column}"), why, next)
        .with_kind(ProblemKind::RuleLacksColumn { rule: rule.to_owned(), column: column.to_owned() })
}

/// A rule does not fit its column.
fn rule_does_not_fit(rule: &str, column: &str, why: &str, next: &str) -> Problem {
    Problem::new(Code::RuleInapplicable, format!("{rule} of {column}"), why, next)
        .with_kind(ProblemKind::RuleDoesNotFit { rule: rule.to_owned(), column: column.to_owned() })
}

/// A partition transform does not fit its column.
fn transform_does_not_fit(transform: Transform, column: &str, why: &str) -> Problem {
    let what = format!("partitioning by {transform} of {column}");
    Problem::new(Code::RuleInapplicable, what, why, "choose another transform or column")
        .with_kind(ProblemKind::TransformDoesNotFit { transform: transform.to_string(), column: column.to_owned() })
}

/// The target would have a column twice.
fn duplicate_column(column: &str) -> Problem {
    let why = "two columns of the target would have this name (case is ignored)";
    Problem::new(Code::ColumnExists, format!("column {column}"), why, "rename or drop one of the two")
        .with_kind(ProblemKind::DuplicateColumn { column: column.to_owned() })
}
