//! Asks for a table's constraints and grants. Iceberg has no place for them, so the plan lists them as left behind.

use std::collections::BTreeSet;

use skein_model::ids::TableName;
use skein_model::source::Grant;
use thrift::protocol::{TInputProtocol, TType};

use super::tree::{Value, structure, text};
use super::wire::read_fields;
use super::{MetastoreError, Session, wire};

/// The call, the kind of constraint, the request's fields for catalog, database and table, and the answer's field for the column.
const CONSTRAINTS: [(&str, &str, [i16; 3], i16); 6] = [
    ("get_primary_keys", "primary key", [3, 1, 2], 3),
    ("get_foreign_keys", "foreign key", [5, 3, 4], 6),
    ("get_unique_constraints", "unique", [1, 2, 3], 4),
    ("get_not_null_constraints", "not null", [1, 2, 3], 4),
    ("get_default_constraints", "default", [1, 2, 3], 4),
    ("get_check_constraints", "check", [1, 2, 3], 4),
];
/// `HiveObjectType.TABLE`.
const TABLE: i32 = 3;

/// The `HiveObjectRef` of a table.
pub(super) fn object(catalog: &str, name: &TableName) -> Value {
    structure([(1, Value::Int(TABLE)), (6, text(catalog)), (2, text(&name.database)), (3, text(&name.table))])
}

/// The strings in the field `wanted` of a list of structs.
fn strings(input: &mut dyn TInputProtocol, wanted: i16) -> thrift::Result<BTreeSet<String>> {
    let read =
        |input: &mut dyn TInputProtocol| wire::one_field(input, (wanted, TType::String), |input| input.read_string());
    wire::list(input, TType::Struct, read).map(BTreeSet::from_iter)
}

fn principal_kind(number: i32) -> &'static str {
    match number {
        2 => "ROLE",
        3 => "GROUP",
        _ => "USER",
    }
}

/// Reads a `HiveObjectPrivilege`.
fn grant(input: &mut dyn TInputProtocol) -> thrift::Result<Grant> {
    let mut grant = Grant::default();
    read_fields!(input, {
        (2, String) => grant.principal = input.read_string()?,
        (3, I32) => grant.kind = principal_kind(input.read_i32()?).to_owned(),
        (4, Struct) => read_fields!(input, {
            (1, String) => grant.privilege = input.read_string()?,
            (5, Bool) => grant.may_grant = input.read_bool()?,
        })?,
    })?;
    Ok(grant)
}

impl Session {
    /// A table's constraints and the principals other than `owner` with grants on it, in words, and those grants. Kinds that this metastore does
    /// not know are left out.
    pub fn attachments(
        &mut self,
        catalog: Option<&str>,
        table: &TableName,
        owner: Option<&str>,
    ) -> Result<(Vec<String>, Vec<Grant>), MetastoreError> {
        let names = [catalog.unwrap_or("hive"), &table.database, &table.table];
        let mut found = Vec::new();
        let mut add = |kind: &str, answer: Result<BTreeSet<String>, MetastoreError>| {
            match answer {
                Ok(names) if !names.is_empty() => found.push(format!("{kind} ({})", Vec::from_iter(names).join(", "))),
                Ok(_) | Err(MetastoreError::UnknownCall { .. }) => {}
                Err(error) => return Err(error),
            }
            Ok(())
        };
        for (call, kind, numbers, column) in CONSTRAINTS {
            let request = [(1, structure(numbers.into_iter().zip(names.map(text))))];
            let read = |input: &mut dyn TInputProtocol| {
                wire::one_field(input, (1, TType::List), |input| strings(input, column))
            };
            add(kind, self.call(call, &request, None, TType::Struct, read))?;
        }
        let listed = self.grants_to_others(catalog, table, owner);
        let grants = listed.as_ref().cloned().unwrap_or_default();
        add("grants", listed.map(|grants| grants.into_iter().map(|grant| grant.principal).collect()))?;
        Ok((found, grants.into_iter().collect()))
    }

    pub(super) fn grants_to_others(
        &mut self,
        catalog: Option<&str>,
        table: &TableName,
        owner: Option<&str>,
    ) -> Result<BTreeSet<Grant>, MetastoreError> {
        let arguments = [(3, object(catalog.unwrap_or("hive"), table))];
        let listed = self
            .call("list_privileges", &arguments, None, TType::List, |input| wire::list(input, TType::Struct, grant))?;
        let mut grants = BTreeSet::from_iter(listed);
        grants.retain(|grant| grant.kind != "USER" || Some(grant.principal.as_str()) != owner);
        Ok(grants)
    }
}
