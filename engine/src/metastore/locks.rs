//! The exclusive table lock that Iceberg's writers hold while they commit. Metastores before 2.3.10 and 4.0 have no conditional
//! alter, so there it is all that keeps two commits apart.

use std::time::{Duration, Instant};

use skein_model::ids::TableName;
use thrift::protocol::{TInputProtocol, TListIdentifier, TOutputProtocol, TType};

use super::call::{Argument, Written, structure};
use super::wire::{fields, list};
use super::write::{field, text};
use super::{MetastoreError, Session};

const AGENT: &str = "skein";
/// `LockType.EXCLUSIVE`, `LockLevel.TABLE` and `LockState.ACQUIRED`.
const EXCLUSIVE: i32 = 3;
const TABLE: i32 = 2;
const ACQUIRED: i32 = 1;
/// `DataOperationType.NO_TXN`.
const NO_TRANSACTION: i32 = 6;
const CHECK_EVERY: Duration = Duration::from_millis(100);
/// A commit holds its lock for milliseconds. After this time, an earlier lock of Skein is that of a node that died.
const ABANDONED: Duration = Duration::from_secs(10);
const PATIENCE: Duration = Duration::from_secs(30);

#[derive(Debug)]
struct LockRequest<'a>(&'a TableName);

#[derive(Debug)]
struct LocksOf<'a>(&'a TableName);

#[derive(Debug)]
struct LockId(i64);

impl Written for LockRequest<'_> {
    fn fields(&self, output: &mut dyn TOutputProtocol) -> thrift::Result<()> {
        field(output, 1, TType::List, |output| {
            output.write_list_begin(&TListIdentifier::new(TType::Struct, 1))?;
            structure(output, |output| {
                field(output, 1, TType::I32, |output| output.write_i32(EXCLUSIVE))?;
                field(output, 2, TType::I32, |output| output.write_i32(TABLE))?;
                text(output, 3, &self.0.database)?;
                text(output, 4, &self.0.table)?;
                field(output, 6, TType::I32, |output| output.write_i32(NO_TRANSACTION))
            })?;
            output.write_list_end()
        })?;
        // User, host and agent.
        (3..=5).try_for_each(|number| text(output, number, AGENT))
    }
}

impl Written for LocksOf<'_> {
    fn fields(&self, output: &mut dyn TOutputProtocol) -> thrift::Result<()> {
        text(output, 1, &self.0.database)?;
        text(output, 2, &self.0.table)
    }
}

impl Written for LockId {
    fn fields(&self, output: &mut dyn TOutputProtocol) -> thrift::Result<()> {
        field(output, 1, TType::I64, |output| output.write_i64(self.0))
    }
}

/// A lock's id, and whether it is held.
fn response(input: &mut dyn TInputProtocol) -> thrift::Result<(i64, bool)> {
    let (mut id, mut state) = (0, 0);
    fields(input, |input, number, kind| {
        match (number, kind) {
            (1, TType::I64) => id = input.read_i64()?,
            (2, TType::I32) => state = input.read_i32()?,
            _ => return Ok(false),
        }
        Ok(true)
    })?;
    Ok((id, state == ACQUIRED))
}

/// The ids of Skein's locks in a list of locks.
fn own_locks(input: &mut dyn TInputProtocol) -> thrift::Result<Vec<i64>> {
    let mut own = Vec::new();
    fields(input, |input, number, kind| {
        if (number, kind) != (1, TType::List) {
            return Ok(false);
        }
        list(input, TType::Struct, |input| {
            let (mut id, mut agent) = (0, String::new());
            fields(input, |input, number, kind| {
                match (number, kind) {
                    (1, TType::I64) => id = input.read_i64()?,
                    (13, TType::String) => agent = input.read_string()?,
                    _ => return Ok(false),
                }
                Ok(true)
            })?;
            own.extend((agent == AGENT).then_some(id));
            Ok(())
        })?;
        Ok(true)
    })?;
    Ok(own)
}

impl Session {
    /// Locks a table, and returns the lock's id. `None` if somebody else keeps it locked.
    pub(crate) fn lock(&mut self, name: &TableName) -> Result<Option<i64>, MetastoreError> {
        let request = [Argument::Struct(1, &LockRequest(name))];
        let (id, mut is_held) = self.call("lock", &request, None, TType::Struct, response)?;
        let (began, mut is_swept) = (Instant::now(), false);
        while !is_held {
            if began.elapsed() > PATIENCE {
                return self.unlock(id).map(|()| None);
            }
            if began.elapsed() > ABANDONED && !std::mem::replace(&mut is_swept, true) {
                let request = [Argument::Struct(1, &LocksOf(name))];
                let own = self.call("show_locks", &request, None, TType::Struct, own_locks)?;
                own.into_iter().filter(|other| *other < id).try_for_each(|other| self.unlock(other))?;
            }
            std::thread::sleep(CHECK_EVERY);
            (_, is_held) =
                self.call("check_lock", &[Argument::Struct(1, &LockId(id))], None, TType::Struct, response)?;
        }
        Ok(Some(id))
    }

    /// Releases a lock. One that has expired is as good.
    pub(crate) fn unlock(&mut self, id: i64) -> Result<(), MetastoreError> {
        const NO_SUCH_LOCK: i16 = 1;
        self.command("unlock", &[Argument::Struct(1, &LockId(id))], Some(NO_SUCH_LOCK)).map(drop)
    }
}
