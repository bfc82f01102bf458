//! Gives a table the grants of the one whose name it takes. A metastore keeps grants with an entry, and not with its name.

use skein_model::ids::TableName;
use thrift::protocol::TType;

use super::DEFAULT_CATALOG;
use crate::metastore::tree::{Tree, Value, list, structure, text};
use crate::metastore::{MetastoreError, Session, attachments, wire};

/// The fields of a `HiveObjectPrivilege` that tell it from others: principal, its kind, privilege and authorizer.
const IDENTITY: [&[i16]; 4] = [&[2], &[3], &[4, 1], &[5]];

impl Session {
    /// Adds the grants that `to` lacks, with their grantors and options. It can be repeated.
    pub(super) fn copy_grants(&mut self, from: &TableName, to: &TableName) -> Result<(), MetastoreError> {
        let mut grants = match self.grants(from) {
            Err(error @ (MetastoreError::Told { .. } | MetastoreError::UnknownCall { .. })) => {
                // Some metastores tell no client their grants. The plan has said so.
                tracing::warn!(table = %from, %error, "its grants cannot be read, and stay with the backup");
                return Ok(());
            }
            answer => answer?,
        };
        let mut present = self.grants(to)?;
        for grant in &mut grants {
            if present.iter().any(|other| IDENTITY.iter().all(|path| grant.at(path) == other.at(path))) {
                continue;
            }
            if let Some(Value::Struct(mut object)) = grant.at(&[1]).cloned() {
                object.set(2, text(&to.database));
                object.set(3, text(&to.table));
                grant.set(1, Value::Struct(object));
            }
            // One call may name only one authorizer.
            let call = "grant_privileges";
            let bag = structure([(1, list(TType::Struct, [Value::Struct(grant.clone())]))]);
            if !self.call(call, &[(1, bag)], None, TType::Bool, |input| input.read_bool())? {
                let why = format!("a grant on {to} was not stored");
                return Err(MetastoreError::Told { address: "the metastore".to_owned(), call, why });
            }
            present.push(grant.clone());
        }
        Ok(())
    }

    fn grants(&mut self, table: &TableName) -> Result<Vec<Tree>, MetastoreError> {
        let arguments = [(3, attachments::object(DEFAULT_CATALOG, table))];
        self.call("list_privileges", &arguments, None, TType::List, |input| {
            wire::list(input, TType::Struct, Tree::read)
        })
    }
}
