//! Chooses between a new table and one that exists. For the latter, it fits the columns into its schema, and lists the files that may be replaced.

use std::collections::BTreeMap;

use skein_model::data_plane::AbilitiesRequest;
use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::note::{IdentifierLoss, TargetNote};
use skein_model::plan::change::{ChangeMode, DefinedColumn, ExistingTable, PlannedChange, TableLayout, Target};
use skein_model::plan::{Conversion, Origin, Plan, PlanSource, SqlCheck, TargetColumn};
use skein_model::problem::{Code, Problem};
use skein_model::round::TargetFile;
use skein_model::source::{IcebergField, SourceColumn, SourceFormat};
use skein_model::text::sql::quote_identifier;
use skein_model::types::DataType;
use skein_policy::merge::identifier_loss;
use skein_policy::rules::projection::Projected;
use skein_policy::{Partitioning, Policy};

use super::columns::{Columns, same_name};
use super::{conversion, identifiers};

impl Columns {
    /// Gives a new table the policy's partitioning and order. An existing one keeps its columns, their types and its partitioning.
    pub(super) fn lay_out(&mut self, policy: &Policy, inspection: &Inspection) {
        let Some(layout) = found_layout(inspection) else {
            self.partition(policy, inspection);
            self.sort_by(&policy.spec.target.sort_by);
            return;
        };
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

    /// Gives a new table the identifier fields of its source, as far as the rules keep them.
    pub(super) fn keep_identifiers(&mut self, policy: &Policy, inspection: &Inspection, columns: &[Projected]) {
        let loss = match inspection.inputs.existing {
            Some(_) => Some(IdentifierLoss::ExistingTable),
            None => identifier_loss(policy, inspection),
        };
        self.identifier_fields = identifiers::kept(policy, inspection, columns, loss, &mut self.notes);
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
                "Set schema.types.char in the policy: keepPadding if the table's values end in spaces, and trim otherwise",
            ));
        }
    }

    /// Maps the columns to those of an existing table, each with its name, its type and whether it is required.
    fn fit_columns(&mut self, policy: &Policy, inspection: &Inspection, existing: &[(String, DataType, bool)]) {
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

fn found_layout(inspection: &Inspection) -> Option<&TableLayout> {
    inspection.inputs.existing.as_ref()?.layout.as_ref().ok()
}

/// The table that has the target's name, if the policy says how to change it.
fn chosen<'a>(policy: &Policy, inspection: &'a Inspection) -> Option<(&'a ExistingTable, ChangeMode)> {
    inspection.inputs.existing.as_deref().zip(policy.spec.target.change_mode())
}

/// The problem of a new table whose name is taken.
pub(super) fn occupied(policy: &Policy, target: &TableName, inspection: &Inspection) -> Option<Problem> {
    let metadata = inspection.target.occupied_by.as_ref().filter(|_| chosen(policy, inspection).is_none())?;
    Some(Problem::new(
        Code::TargetExists,
        format!("target {target}"),
        format!("a table of that name already exists, with metadata {metadata}"),
        "choose another name for the target in the policy (spec.target.name), or set spec.target.ifExists; the existing table stays as it is",
    ))
}

/// Replaces the parts of a drafted plan that only a new table gets.
pub(super) fn keep_layout(plan: &mut Plan, inspection: &Inspection) {
    let (Target::Existing(_), Some(layout)) = (plan.target_kind(), found_layout(inspection)) else { return };
    let table = &mut plan.target;
    table.location.clone_from(&layout.location);
    table.format_version = layout.format_version;
    table.existing = Some(layout.definition.clone());
    table.properties.clear();
    table.distinct_counts = false;
    // A grant on the source must not open the rows of others.
    plan.grants.clear();

    plan.undo = format!(
        "skein rollback {} commits the reverse of this change to {}; other commits stay",
        inspection.dataset, table.name
    );
}

/// The question to the catalog about a plan's target.
#[must_use]
pub fn abilities_request(plan: &Plan) -> AbilitiesRequest {
    AbilitiesRequest {
        connection: plan.target.connection.clone(),
        name: plan.target.name.clone(),
        new_table: new_format(plan).map(|_| plan.target.clone()),
    }
}

fn new_format(plan: &Plan) -> Option<u8> {
    match plan.target_kind() {
        Target::New | Target::Placed => Some(plan.target.format_version),
        Target::Existing(_) => None,
    }
}

/// Whether the migration will ever commit to a table that is in the catalog already.
pub(super) fn needs_commits(policy: &Policy, plan: &Plan) -> bool {
    new_format(plan).is_none() || policy.spec.follow.is_some() || policy.spec.cutover.is_some()
}

/// The note for a format version that the policy chooses, and that some engines cannot read.
pub(super) fn note_on_new_format(plan: &Plan) -> Option<TargetNote> {
    new_format(plan).is_some_and(|version| version >= 3).then_some(TargetNote::Version3Readers)
}

/// One reason covers all targets whose rows differ from those of the source's files.
pub(super) const OTHER_ROWS: &str = "the policy changes its rows, or has other rows in the target";

/// Why the target cannot share the source's files, if its kind prevents that.
pub(super) fn obstacle_to_adoption(plan: &Plan) -> Option<&'static str> {
    match plan.target_kind() {
        Target::New | Target::Placed => None,
        Target::Existing(_) => Some(OTHER_ROWS),
    }
}

/// Says what the kind of target means for the migration.
pub(super) fn note_target(plan: &mut Plan, policy: &Policy, is_round: bool) {
    if plan.target_kind() == Target::Placed {
        plan.notes.push(TargetNote::PlacedByCatalog);
    }
    // These notes describe the first load. A round may also remove rows, which only its batches can count.
    if is_round {
        return;
    }
    if let Some(mode) = plan.change_mode() {
        let is_append = mode == ChangeMode::Append;
        let most_rows = plan.source_rows();
        plan.notes.push(TargetNote::ChangesExistingTable { most_rows, mode: mode.as_str().to_owned(), is_append });
        plan.notes.push(TargetNote::RoundsChangeExistingTable { may_displace: !is_append });
    } else if policy.spec.target.change_mode().is_some() {
        plan.notes.push(TargetNote::Created);
    }
}

/// Gives a published plan the layout and the `ifExists` of another version of its policy.
pub(super) fn revise(plan: &mut Plan, columns: &mut Columns, policy: &Policy, inspection: &Inspection) {
    let Some(change) = plan.change.take() else {
        plan.target.partitioning.clone_from(&columns.partitioning);
        plan.target.sort.clone_from(&columns.sort);
        plan.target.format_version = policy.spec.target.format_version.unwrap_or(super::FORMAT_VERSION);
        return;
    };
    plan.change = policy.spec.target.change_mode().map(|mode| Box::new(PlannedChange { mode, ..*change }));
    let is_required = |name: &str| plan.checks.rows.iter().any(|check| check.name == format!("required column {name}"));
    let published = plan.target.columns.iter();
    let published: Vec<_> =
        published.map(|one| (one.name.clone(), one.data_type.clone(), is_required(&one.name))).collect();
    columns.fit_columns(policy, inspection, &published);
}

/// The change of an existing target by rows with these columns. An upsert can be executed only if the table's rows are inspected.
pub(super) fn change(
    policy: &Policy,
    target: &TableName,
    inspection: &Inspection,
    columns: &[TargetColumn],
) -> Result<Option<PlannedChange>, Problem> {
    let Some((table, mode)) = chosen(policy, inspection) else { return Ok(None) };
    let inputs = &inspection.inputs;
    table.layout.as_ref().map_err(|why| unchangeable(target, why, "change the table, or migrate into a new one"))?;
    let mut change = PlannedChange { mode, base: table.head.clone(), files: Vec::new(), table: None };
    // The index of a first append begins with the files of others. A round's index has them.
    if mode != ChangeMode::Append || !inputs.is_round {
        change.files.clone_from(&table.files);
        change.files.sort_by(|one, other| one.location.cmp(&other.location));
    }
    if mode == ChangeMode::Append {
        return Ok(Some(change));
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
    let Some(rows) = &inputs.existing_rows else { return Ok(Some(change)) };
    if let Some(problem) = rows.problems.first() {
        return Err(Problem { what: format!("target {target}: {}", problem.what), ..problem.clone() });
    }
    let why = "its manifests and its inspection list other files";
    with_rows(&change, &table.files, rows, columns)
        .map(Some)
        .ok_or_else(|| unchangeable(target, why, "retry the migration"))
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
