//! Plans a change of a table that exists: fits the columns into its schema, and lists the files that may be replaced.

use std::collections::BTreeMap;

use skein_model::expr::quote_identifier;
use skein_model::ids::TableName;
use skein_model::inspection::{Inspection, PlanInputs};
use skein_model::lifecycle::TargetFile;
use skein_model::note::TargetNote;
use skein_model::plan::change::{ChangeMode, DefinedColumn, ExistingTable, PlannedChange, TableLayout};
use skein_model::plan::{Conversion, Origin, PlanSource, SqlCheck, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::source::{IcebergField, SourceColumn, SourceFormat};
use skein_model::types::DataType;
use skein_policy::{Partitioning, Policy};

use super::columns::{Columns, same_name};
use super::conversion;

impl Columns {
    /// Gives the target the table's columns, in its order and with its types, and its partitioning.
    pub(super) fn fit_into(&mut self, policy: &Policy, inspection: &Inspection, layout: &TableLayout) {
        self.fit_columns(policy, inspection, &layout.columns);
        self.ask_about_padding(policy, inspection);
        self.check_units(inspection, layout);
        self.partitioning.clone_from(&layout.partitioning);
        let target = &policy.spec.target;
        let shapes = target.partitioning != Partitioning::default()
            || !target.sort_by.is_empty()
            || !target.table_properties.is_empty();
        if shapes || target.format_version.is_some() {
            self.notes.push(TargetNote::LayoutOfExistingTable);
        }
    }

    /// Iceberg has no durations, so a column's comment is the only record of the unit in which an earlier load has counted.
    fn check_units(&mut self, inspection: &Inspection, layout: &TableLayout) {
        const COUNTED: &str = "counted in ";
        for (position, column) in self.target.iter().enumerate() {
            if let Origin::Source { column: source } = &column.origin
                && let Some((_, own)) =
                    inspection.documentation.columns.get(source).and_then(|doc| doc.rsplit_once(COUNTED))
                && let Some(DefinedColumn { doc: Some(doc), .. }) = layout.definition.columns().get(position)
                && let Some((_, unit)) = doc.rsplit_once(COUNTED)
                && own != unit
            {
                let why = format!("it is counted in {own}, and the existing table's comment says {unit}");
                let next = "compute it in the table's unit";
                self.problems.push(Problem::new(Code::SchemaConflict, format!("Column {:?}", column.name), why, next));
            }
        }
    }

    /// Nothing records whether a table's strings are padded, and either default would be wrong for some tables.
    fn ask_about_padding(&mut self, policy: &Policy, inspection: &Inspection) {
        let inputs = &inspection.inputs;
        let has_rows = inputs.existing.as_ref().is_some_and(|table| !table.files.is_empty());
        let is_unset = policy.spec.schema_of(&inspection.dataset).types.char.is_none();
        if has_rows && is_unset && !inputs.is_round && !self.padded.is_empty() {
            self.problems.push(Problem::new(
                Code::SettingNeeded,
                format!("The existing table may or may not pad the char values of {}", self.padded.join(", ")),
                "'SE' and 'SE ' would be two keys, partitions or values",
                "Set schema.types.char in the policy: keepPadding if the table's values end in spaces, as Skein 0.6 wrote them, and trim otherwise",
            ));
        }
    }

    /// Maps the columns to those of an existing table, each with its name, its type and whether it is required.
    pub(super) fn fit_columns(
        &mut self,
        policy: &Policy,
        inspection: &Inspection,
        existing: &[(String, DataType, bool)],
    ) {
        let mut own = std::mem::take(&mut self.target);
        let is_upsert = policy.spec.target.change_mode() == Some(ChangeMode::Upsert);
        let mut refuse = |name: &str, why: String, next: &str| {
            self.problems.push(Problem::new(Code::RuleInapplicable, format!("column {name}"), why, next));
        };
        for (name, data_type, is_required) in existing {
            let found =
                own.iter().position(|column| same_name(&column.name, name)).map(|position| own.remove(position));
            let (origin, conversion) = match found {
                Some(column) => match converted(&column, data_type, inspection) {
                    Some(conversion) => (column.origin, conversion),
                    None => {
                        let why = format!("it is {}, and the existing table has {data_type}", column.data_type);
                        refuse(name, why, "cast or compute it to the table's type");
                        (column.origin, column.conversion)
                    }
                },
                None => {
                    if *is_required || is_upsert {
                        let harm = if *is_required { "it is required" } else { "an upsert would erase its values" };
                        refuse(
                            name,
                            format!("the existing table has it and the source does not; {harm}"),
                            "add or compute it in the policy",
                        );
                    }
                    self.notes.push(TargetNote::NullInNewRows { column: name.clone() });
                    (Origin::Constant { value: None }, Conversion::Add)
                }
            };
            if *is_required {
                self.required.push(SqlCheck {
                    name: format!("required column {name}"),
                    sql: format!("{} IS NOT NULL", quote_identifier(name)),
                });
            }
            self.target.push(TargetColumn {
                name: name.clone(),
                data_type: data_type.clone(),
                doc: None,
                origin,
                conversion,
            });
        }
        for column in own {
            let is_new = |name: &str| inspection.inputs.new_columns.iter().any(|new| new == name);
            if column.origin.source_column().is_some_and(is_new) {
                self.notes.push(TargetNote::ColumnAddedToExistingTable { column: column.name.clone() });
                self.target.push(TargetColumn { doc: None, ..column });
                continue;
            }
            refuse(
                &column.name,
                "the existing table has no such column".to_owned(),
                "add it to the table, or drop or rename it in the policy",
            );
        }
    }
}

/// How a column's values get the table's type, if nothing is lost on the way.
fn converted(column: &TargetColumn, to: &DataType, inspection: &Inspection) -> Option<Conversion> {
    if column.data_type == *to {
        return Some(column.conversion.clone());
    }
    let is_wider = to.is_primitive() && column.data_type.united(to).as_ref() == Some(to);
    let is_instant = matches!((&column.data_type, to), (DataType::Timestamp, DataType::TimestampTz));
    match (&column.origin, &column.conversion) {
        _ if !is_wider && !is_instant => None,
        // The rule's cast may lose what a cast to the wider type would keep.
        (_, Conversion::Cast { .. }) => None,
        (Origin::Source { column }, _) => {
            conversion::cast(&super::columns::find(&inspection.columns, column)?.data_type, to).ok()
        }
        (_, other) => Some(other.clone()),
    }
}

fn unchangeable(target: &TableName, why: impl Into<String>, next: &str) -> Problem {
    Problem::new(Code::TargetExists, format!("target {target} cannot be changed"), why, next)
}

/// The refusal of a table with a delete file that applies to rows which the change would replace.
pub fn has_deletes(target: &TableName, file: &str) -> Problem {
    let why = format!(
        "its delete file {file} applies to data files that would be replaced, and Skein does not apply delete files"
    );
    unchangeable(
        target,
        why,
        "compact the table (in Spark: rewrite_data_files with delete-file-threshold 1, then rewrite_position_delete_files), then retry",
    )
}

/// The change of `table` by rows with these columns. An upsert can be executed only if `inputs` has the table's inspection.
pub(super) fn change(
    mode: ChangeMode,
    target: &TableName,
    table: &ExistingTable,
    inputs: &PlanInputs,
    columns: &[TargetColumn],
) -> Result<PlannedChange, Problem> {
    table.layout.as_ref().map_err(|why| unchangeable(target, why, "change the table, or migrate into a new one"))?;
    let mut change = PlannedChange { mode, base: table.head.clone(), files: Vec::new(), table: None };
    // The index of a first append begins with the files of others. A round's index has them.
    if mode != ChangeMode::Append || !inputs.is_round {
        change.files.clone_from(&table.files);
        change.files.sort_by(|one, other| one.location.cmp(&other.location));
    }
    if mode == ChangeMode::Append {
        return Ok(change);
    }
    if let Some(file) = &table.odd_file {
        let why = format!("its data file {file} is not Parquet, or is of an earlier partitioning");
        return Err(unchangeable(
            target,
            why,
            "compact the table (in Spark: rewrite_data_files with rewrite-all), then retry",
        ));
    }
    if let Some((_, file)) =
        table.deletes.iter().find(|(partition, _)| partition.is_none() || mode == ChangeMode::Upsert)
    {
        return Err(has_deletes(target, file));
    }
    let Some(rows) = &inputs.existing_rows else { return Ok(change) };
    if let Some(problem) = rows.problems.first() {
        return Err(Problem { what: format!("target {target}: {}", problem.what), ..problem.clone() });
    }
    let why = "its manifests and its inspection list other files";
    with_rows(&change, &table.files, rows, columns).ok_or_else(|| unchangeable(target, why, "retry the migration"))
}

/// Lets the files of a table be read with `columns` that it is about to get.
fn add_absent_columns(table: &mut PlanSource, columns: &[TargetColumn]) {
    fn absent(data_type: &DataType) -> IcebergField {
        let parts = match data_type {
            DataType::Array(element) => vec![absent(element)],
            DataType::Map(key, value) => vec![absent(key), absent(value)],
            DataType::Struct(fields) => fields.iter().map(|field| absent(&field.data_type)).collect(),
            _ => Vec::new(),
        };
        // Iceberg reserves the ids above this one, and assigns none that is near it.
        IcebergField { id: i32::MAX - 201, parts, ..IcebergField::default() }
    }
    let SourceFormat::Iceberg(format) = &mut table.format else { return };
    for TargetColumn { name, data_type, .. } in columns.iter().skip(table.columns.len()) {
        table.columns.push(SourceColumn { name: name.clone(), data_type: data_type.clone(), partition: false });
        format.fields.push(absent(data_type));
    }
}

/// `change` over these data files, as the table's inspection has them, with the target's `columns`. `None` if that lacks one.
#[must_use]
pub fn with_rows(
    change: &PlannedChange,
    files: &[TargetFile],
    rows: &Inspection,
    columns: &[TargetColumn],
) -> Option<PlannedChange> {
    // Manifests and connections spell the scheme of one store differently.
    fn plain(location: &str) -> &str {
        location
            .split_once(':')
            .filter(|(_, rest)| rest.starts_with('/'))
            .map_or(location, |(_, rest)| rest.trim_start_matches('/'))
    }
    let mut by_name: BTreeMap<Option<&str>, Vec<&TargetFile>> = BTreeMap::new();
    files.iter().for_each(|file| by_name.entry(file.location.rsplit('/').next()).or_default().push(file));
    let (mut table, mut aligned) = (rows.as_source()?, Vec::new());
    table.files.retain(|file| {
        let named = by_name.get(&file.path.rsplit('/').next()).into_iter().flatten();
        let same = named.filter(|one| one.bytes == file.bytes && one.location.ends_with(plain(&file.path)));
        let same = same.min_by_key(|one| one.location.len());
        aligned.extend(same.map(|one| (*one).clone()));
        same.is_some()
    });
    add_absent_columns(&mut table, columns);
    (aligned.len() == files.len()).then(|| PlannedChange {
        mode: change.mode,
        base: change.base.clone(),
        files: aligned,
        table: Some(table),
    })
}
