//! Requests that newer calls take in one struct.
//!
//! In: names. Out: the struct's fields, by the numbers of `hive_metastore.thrift`.

use skein_model::ids::TableName;
use thrift::protocol::{TListIdentifier, TOutputProtocol, TType};

use super::call::{Written, structure};
use super::write::{field, text};

/// `ClientCapability.INSERT_ONLY_TABLES`: without it a metastore answers for such a table with an exception that looks like a
/// failure of its own.
const KNOWS_INSERT_ONLY_TABLES: i32 = 2;

/// `GetTableRequest`: a table, and its catalog. It names no processor capabilities, so Hive 4 answers with the table as it is
/// stored, and not with what it would make of it for an engine.
#[derive(Debug)]
pub(super) struct TableRequest<'a>(pub(super) &'a TableName, pub(super) Option<&'a str>);

impl Written for TableRequest<'_> {
    fn fields(&self, output: &mut dyn TOutputProtocol) -> thrift::Result<()> {
        text(output, 1, &self.0.database)?;
        text(output, 2, &self.0.table)?;
        self.1.iter().try_for_each(|catalog| text(output, 4, catalog))?;
        field(output, 3, TType::Struct, |output| {
            structure(output, |output| {
                field(output, 1, TType::List, |output| {
                    output.write_list_begin(&TListIdentifier::new(TType::I32, 1))?;
                    output.write_i32(KNOWS_INSERT_ONLY_TABLES)?;
                    output.write_list_end()
                })
            })
        })
    }
}
