//! Asks which transactions, and which writes of a table, are committed. No transaction is opened and no lock is taken.

use std::collections::BTreeSet;

use skein_model::ids::TableName;
use skein_model::transactional::{AcidState, ValidIds};
use thrift::protocol::{TInputProtocol, TType};

use super::tree::{Value, structure, text, texts};
use super::wire::invalid;
use super::{MetastoreError, Session, wire};

/// Numbers of the fields that hold a list of valid ids.
#[derive(Clone, Copy)]
struct Layout {
    high_water_mark: i16,
    invalid: i16,
    aborted_bits: i16,
}

/// `GetOpenTxnsResponse`.
const TRANSACTIONS: Layout = Layout { high_water_mark: 1, invalid: 2, aborted_bits: 4 };
/// `TableValidWriteIds`.
const WRITE_IDS: Layout = Layout { high_water_mark: 2, invalid: 3, aborted_bits: 5 };

/// `GetValidWriteIdsRequest`.
fn write_ids_request(tables: &[String], transactions: &ValidIds) -> Value {
    let ValidIds { high_water_mark, open, aborted } = transactions;
    let list = |ids: &BTreeSet<u64>| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
    let first_open = open.first().copied().unwrap_or(i64::MAX.unsigned_abs());
    let valid = format!("{high_water_mark}:{first_open}:{}:{}", list(open), list(aborted));
    structure([(1, texts(tables)), (2, text(&valid))])
}

impl Session {
    /// What is committed of a table now; none before Hive 3, which brought write ids.
    pub fn acid_state(&mut self, name: &TableName, insert_only: bool) -> Result<Option<AcidState>, MetastoreError> {
        // Asked first, and about no table: Hive 2 knows the next call, but answers it in another form.
        match self.write_ids(&[], &ValidIds::default()) {
            Err(MetastoreError::UnknownCall { .. }) => return Ok(None),
            Err(failed @ MetastoreError::Failed { .. }) => return Err(MetastoreError::NoWriteIds(failed.to_string())),
            answer => answer?,
        };
        let transactions =
            self.call("get_open_txns", &[], None, TType::Struct, |input| valid_ids(input, TRANSACTIONS))?;
        let write_ids = self.write_ids(&[format!("{}.{}", name.database, name.table)], &transactions)?.pop();
        Ok(write_ids.map(|write_ids| AcidState { insert_only, write_ids, transactions }))
    }

    /// The write ids of each table at the moment of `transactions`.
    fn write_ids(&mut self, tables: &[String], transactions: &ValidIds) -> Result<Vec<ValidIds>, MetastoreError> {
        let request = [(1, write_ids_request(tables, transactions))];
        self.call("get_valid_write_ids", &request, None, TType::Struct, |input| {
            let found = wire::one_field(input, (1, TType::List), |input| {
                wire::list(input, TType::Struct, |input| valid_ids(input, WRITE_IDS))
            })?;
            if found.len() == tables.len() { Ok(found) } else { Err(invalid("it is not about the tables asked for")) }
        })
    }
}

fn id(input: &mut dyn TInputProtocol) -> thrift::Result<u64> {
    u64::try_from(input.read_i64()?).map_err(|_| invalid("an id is negative"))
}

fn valid_ids(input: &mut dyn TInputProtocol, layout: Layout) -> thrift::Result<ValidIds> {
    let (mut high_water_mark, mut uncommitted, mut bits) = (None, None, None);
    wire::fields(input, |input, number, kind| {
        match kind {
            TType::I64 if number == layout.high_water_mark => high_water_mark = Some(id(input)?),
            TType::List if number == layout.invalid => uncommitted = Some(wire::list(input, TType::I64, id)?),
            TType::String if number == layout.aborted_bits => bits = Some(input.read_bytes()?),
            _ => return Ok(false),
        }
        Ok(true)
    })?;
    // A list that is missing must not pass for an empty one: aborted rows would count.
    let (Some(high_water_mark), Some(uncommitted), Some(bits)) = (high_water_mark, uncommitted, bits) else {
        return Err(invalid("it lacks the high water mark, the invalid ids or the aborted bits"));
    };
    let mut ids = ValidIds { high_water_mark, ..ValidIds::default() };
    for (position, id) in uncommitted.into_iter().enumerate().filter(|(_, id)| *id > 0) {
        let aborted = bits.get(position / 8).is_some_and(|byte| byte & (1 << (position % 8)) != 0);
        let set = if aborted { &mut ids.aborted } else { &mut ids.open };
        set.insert(id);
    }
    Ok(ids)
}
