//! Finds the masks that match none of a policy's tables. A plan sees one table, so it cannot tell a typo from an intended skip.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::ids::TableName;
use skein_model::inspection::Inspection;
use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_model::text::nearest::is_typo;
use skein_model::types::DataType;

use super::Spec;
use crate::rules::exception::is_part_of;
use crate::rules::projection::{NotLowered, Projection};
use crate::rules::{IfMissing, SchemaRules};

/// A mask whose column was found in none of the selected tables.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnusedMask {
    /// The column that it names.
    pub column: String,
    /// Tables that may have the column, because they could not be inspected in time.
    pub unchecked_tables: u64,
}

impl UnusedMask {
    /// Why it masks nothing.
    #[must_use]
    pub fn reason(&self) -> String {
        match self.unchecked_tables {
            0 => "it matches no column of the selected tables".to_owned(),
            count => {
                format!("it matches no column, unless in {} that could not be checked", shown::counted(count, "table"))
            }
        }
    }

    /// The warning of a plan or an applied policy.
    #[must_use]
    pub fn warning(&self) -> String {
        format!("the mask of {} masks nothing: {}", self.column, self.reason())
    }
}

/// The search for the columns of those masks that could be skipped everywhere.
#[derive(Debug)]
pub struct MaskSearch<'a> {
    spec: &'a Spec,
    /// The masks that have not matched yet, by their columns in lower case.
    open: BTreeMap<String, OpenMask>,
}

#[derive(Debug, Default)]
struct OpenMask {
    column: String,
    /// The tables that it applies to, and that were not inspected yet.
    unchecked: BTreeSet<TableName>,
    /// A column with nearly its name that would be published unmasked.
    similar: Option<(TableName, String)>,
}

impl<'a> MaskSearch<'a> {
    /// Begins the search among the selected `tables`.
    #[must_use]
    pub fn new(spec: &'a Spec, tables: &[TableName]) -> Self {
        let mut search = Self { spec, open: BTreeMap::new() };
        for exception in &spec.exceptions {
            if !exception.schema.mask.is_empty() && !tables.iter().any(|table| exception.matches(table)) {
                exception.schema.mask.iter().for_each(|mask| _ = search.entry(&mask.column));
            }
        }
        // Without `ifMissing: skip`, a mask either matches or has its table refused.
        let mut required = BTreeSet::new();
        for table in tables {
            for mask in &spec.schema_of(table).mask {
                if mask.if_missing == IfMissing::Skip {
                    search.entry(&mask.column).unchecked.insert(table.clone());
                } else {
                    required.insert(mask.column.to_lowercase());
                }
            }
        }
        search.open.retain(|name, mask| !mask.unchecked.is_empty() || !required.contains(name));
        search
    }

    fn entry(&mut self, column: &str) -> &mut OpenMask {
        let new = || OpenMask { column: column.to_owned(), ..OpenMask::default() };
        self.open.entry(column.to_lowercase()).or_insert_with(new)
    }

    /// Whether a mask that has not matched yet applies to `table`.
    #[must_use]
    pub fn needs(&self, table: &TableName) -> bool {
        !self.open.is_empty()
            && self.spec.schema_of(table).mask.iter().any(|mask| self.open.contains_key(&mask.column.to_lowercase()))
    }

    /// Applies a table's rules to its columns, as its plan will.
    pub fn add(&mut self, inspection: &Inspection) {
        let table = &inspection.dataset;
        let schema = self.spec.schema_of(table);
        let mut projection = Projection::of(inspection);
        let mut skipped = Vec::new();
        for listed in schema.all() {
            let name = listed.rule.column().to_lowercase();
            match (listed.key, listed.rule.lower(&mut projection)) {
                ("mask", Err(NotLowered::Missing(_))) => skipped.push(name),
                ("mask", _) => _ = self.open.remove(&name),
                // The plan reports rules that do not fit.
                _ => {}
            }
        }
        for name in skipped {
            let Some(mask) = self.open.get_mut(&name) else { continue };
            mask.unchecked.remove(table);
            if mask.similar.is_none() {
                let mut columns = projection.columns.iter();
                let found = columns.find_map(|one| similar(&name, &one.path, &one.name, &one.data_type, &schema));
                mask.similar = found.map(|path| (table.clone(), path));
            }
        }
    }

    /// The masks that have matched nothing.
    ///
    /// # Errors
    /// `RULE_INAPPLICABLE` if one of them looks like a typo.
    pub fn finish(self) -> Result<Vec<UnusedMask>, Problem> {
        let mut all = Vec::new();
        for OpenMask { column, unchecked, similar } in self.open.into_values() {
            let mask = UnusedMask { column, unchecked_tables: unchecked.len() as u64 };
            if let Some((table, path)) = similar {
                return Err(Problem::new(
                    Code::RuleInapplicable,
                    format!("the mask of {}", mask.column),
                    format!("{}, and {path} of {table} would be published unmasked", mask.reason()),
                    format!(
                        "did you mean {path}? If not, remove the mask, or move it to an exception for the tables that need it"
                    ),
                ));
            }
            all.push(mask);
        }
        Ok(all)
    }
}

/// The column at `path`, or one of its fields, if `wanted` is nearly its path or its `name` in the target, and no rule withholds it.
fn similar(wanted: &str, path: &str, name: &str, data_type: &DataType, schema: &SchemaRules) -> Option<String> {
    let mut withheld = schema.mask.iter().map(|rule| &rule.column).chain(schema.drop.iter().map(|rule| &rule.column));
    if withheld.any(|outer| is_part_of(path, outer)) {
        return None;
    }
    if is_typo(wanted, path) || is_typo(wanted, name) {
        return Some(path.to_owned());
    }
    let DataType::Struct(fields) = data_type else { return None };
    fields
        .iter()
        .find_map(|field| similar(wanted, &format!("{path}.{}", field.name), &field.name, &field.data_type, schema))
}
