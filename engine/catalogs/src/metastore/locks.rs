//! The exclusive table lock that Iceberg's writers hold while they commit. Metastores before 2.3.10 and 4.0 have no conditional
//! alter, so there it is all that keeps two commits apart.

use std::time::{Duration, Instant};

use skein_model::ids::TableName;
use thrift::protocol::{TInputProtocol, TType};

use super::request::naming;
use super::tree::{Field, Value, list, structure, text};
use super::wire::{self, read_fields};
use super::{MetastoreError, Session};

const AGENT: &str = "skein";
/// `LockType.EXCLUSIVE`, `LockLevel.TABLE` and `LockState.ACQUIRED`.
const EXCLUSIVE: i32 = 3;
const TABLE: i32 = 2;
const ACQUIRED: i32 = 1;
/// `DataOperationType.NO_TXN`.
const NO_TRANSACTION: i32 = 6;
const CHECK_EVERY: Duration = Duration::from_millis(100);
const SWEEP_EVERY: Duration = Duration::from_secs(5);
const PATIENCE: Duration = Duration::from_secs(30);

fn lock_request(name: &TableName) -> Value {
    let component = structure([
        (1, Value::Int(EXCLUSIVE)),
        (2, Value::Int(TABLE)),
        (3, text(&name.database)),
        (4, text(&name.table)),
        (6, Value::Int(NO_TRANSACTION)),
    ]);
    // 3 to 5 are the user, the host and the agent.
    structure([(1, list(TType::Struct, [component])), (3, text(AGENT)), (4, text(AGENT)), (5, text(AGENT))])
}

fn lock_id(id: i64) -> Value {
    structure([(1, Value::Long(id))])
}

/// A lock's id, and whether it is held.
fn response(input: &mut dyn TInputProtocol) -> thrift::Result<(i64, bool)> {
    let (mut id, mut state) = (0, 0);
    read_fields!(input, {
        (1, I64) => id = input.read_i64()?,
        (2, I32) => state = input.read_i32()?,
    })?;
    Ok((id, state == ACQUIRED))
}

#[derive(Default)]
struct ListedLock {
    id: i64,
    agent: String,
    is_held: bool,
    /// In milliseconds of the metastore's clock.
    heartbeat: i64,
}

fn listed_locks(input: &mut dyn TInputProtocol) -> thrift::Result<Vec<ListedLock>> {
    let locks = wire::optional_field(input, (1, TType::List), |input| wire::list(input, TType::Struct, listed_lock))?;
    Ok(locks.unwrap_or_default())
}

fn listed_lock(input: &mut dyn TInputProtocol) -> thrift::Result<ListedLock> {
    let mut lock = ListedLock::default();
    read_fields!(input, {
        (1, I64) => lock.id = input.read_i64()?,
        (5, I32) => lock.is_held = input.read_i32()? == ACQUIRED,
        (8, I64) => lock.heartbeat = input.read_i64()?,
        (13, String) => lock.agent = input.read_string()?,
    })?;
    Ok(lock)
}

/// The locks of nodes that died, as the caller that waits with the lock `own` sees them. A holder sends a heartbeat before each change,
/// which may take `call_time`, and the metastore may go on with it for as long again. A waiter sends one with each check.
fn abandoned(locks: &[ListedLock], own: i64, call_time: Duration) -> Vec<i64> {
    let Some(now) = locks.iter().find(|lock| lock.id == own).map(|lock| lock.heartbeat) else { return Vec::new() };
    let is_abandoned = |lock: &&ListedLock| {
        let silence = Duration::from_millis(now.saturating_sub(lock.heartbeat).try_into().unwrap_or(0));
        lock.agent == AGENT && silence > if lock.is_held { 2 * call_time } else { PATIENCE }
    };
    locks.iter().filter(is_abandoned).map(|lock| lock.id).collect()
}

/// The fate of a change if the metastore refuses all locks, as one without the tables of transactions does.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WithoutLocks {
    Fail,
    Proceed,
}

impl Session {
    /// Calls `change` while this session holds the lock of a table. The error is that of locking.
    pub(crate) fn locked<T>(
        &mut self,
        name: &TableName,
        without: WithoutLocks,
        change: impl FnOnce(&mut Self) -> T,
    ) -> Result<T, MetastoreError> {
        let answer = self.call("lock", &[(1, lock_request(name))], None, TType::Struct, response);
        if let (Err(error), WithoutLocks::Proceed) = (&answer, without)
            && self.lacks_locks(name, error)?
        {
            tracing::warn!(table = %name, %error, "the metastore gives no lock, so the table is changed without one");
            return Ok(change(self));
        }
        let (id, is_held) = answer?;
        let acquired = if is_held { Ok(()) } else { self.wait_for_lock(name, id) };
        self.lock = Some(id);
        let outcome = acquired.map(|()| change(self));
        // After a change without an answer, the lock stays until it is abandoned, since the metastore may still apply that change.
        if let Some(Err(error)) = self.lock.take().map(|id| self.unlock(id)) {
            tracing::warn!(table = %name, %error, "a lock was not released; a later commit releases it");
        }
        outcome
    }

    /// Whether this error of a request for a lock means that the metastore has none. Hive 2 then closes the connection, which only
    /// counts if it does so for a list of locks too, and answers other calls.
    fn lacks_locks(&mut self, name: &TableName, error: &MetastoreError) -> Result<bool, MetastoreError> {
        match error {
            MetastoreError::Told { .. } | MetastoreError::Failed { .. } | MetastoreError::UnknownCall { .. } => {
                Ok(true)
            }
            MetastoreError::Broken { .. } => {
                self.databases()?;
                Ok(self.locks_of(name).is_err())
            }
            _ => Ok(false),
        }
    }

    fn locks_of(&mut self, name: &TableName) -> Result<Vec<ListedLock>, MetastoreError> {
        self.call("show_locks", &[(1, structure(naming(name, [])))], None, TType::Struct, listed_locks)
    }

    fn wait_for_lock(&mut self, name: &TableName, id: i64) -> Result<(), MetastoreError> {
        let began = Instant::now();
        let mut next_sweep = began;
        while began.elapsed() < PATIENCE.min(self.call_time) {
            if Instant::now() >= next_sweep {
                let locks = self.locks_of(name)?;
                abandoned(&locks, id, self.call_time).into_iter().try_for_each(|other| self.unlock(other))?;
                next_sweep += SWEEP_EVERY;
            }
            std::thread::sleep(CHECK_EVERY);
            if let (_, true) = self.call("check_lock", &[(1, lock_id(id))], None, TType::Struct, response)? {
                return Ok(());
            }
        }
        Err(MetastoreError::Locked { address: self.address.to_string(), table: name.clone() })
    }

    /// A call that changes a table. Within [`Self::locked`], it is sent only if the lock still holds.
    pub(super) fn change(
        &mut self,
        call: &'static str,
        arguments: &[Field],
        declared: Option<i16>,
    ) -> Result<bool, MetastoreError> {
        if let Some(id) = self.lock {
            self.command("heartbeat", &[(1, lock_id(id))], None)?;
        }
        let answer = self.command(call, arguments, declared);
        if self.open.is_none() {
            self.lock = None;
        }
        answer
    }

    /// Releases a lock. One that has expired is as good.
    fn unlock(&mut self, id: i64) -> Result<(), MetastoreError> {
        const NO_SUCH_LOCK: i16 = 1;
        self.command("unlock", &[(1, lock_id(id))], Some(NO_SUCH_LOCK)).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use skein_engine_testing::metastore::{self as stand_in, Reaction, config, exception, reply};
    use skein_model::data_plane::Service;
    use thrift::protocol::{TListIdentifier, TOutputProtocol};

    use super::*;

    #[test]
    fn a_lock_is_taken_away_only_once_no_change_under_it_can_still_run() {
        let lock = |id, agent: &str, is_held, seconds: i64| ListedLock {
            id,
            agent: agent.to_owned(),
            is_held,
            heartbeat: seconds * 1000,
        };
        let locks = [
            lock(1, "spark", true, 0),
            lock(2, AGENT, true, 700),
            lock(3, AGENT, true, 800),
            lock(4, AGENT, false, 900),
            lock(5, AGENT, false, 1000),
        ];
        assert_eq!(abandoned(&locks, 5, Duration::from_secs(120)), [2, 4]);
    }

    #[test]
    fn a_closed_connection_allows_a_change_without_a_lock_only_if_no_locks_can_be_listed() {
        for has_locks in [false, true] {
            let address = stand_in::start(move |call, sequence| match call {
                "get_all_databases" => Reaction::Send(reply(call, sequence, TType::List, |output| {
                    output.write_list_begin(&TListIdentifier::new(TType::String, 0)).unwrap();
                })),
                "show_locks" if has_locks => Reaction::Send(reply(call, sequence, TType::Struct, |output| {
                    stand_in::structure(output, |_| ());
                })),
                _ => Reaction::SendAndClose(Vec::new()),
            });
            let config = config(&[address]);
            let without = WithoutLocks::Proceed;
            let mut session = Session::open(config.service()).unwrap();
            let changed = session.locked(&TableName::new("db", "t"), without, Session::databases);
            assert_eq!(changed.ok(), (!has_locks).then_some(Ok(Vec::new())));
        }
    }

    #[test]
    fn a_lock_that_another_writer_holds_is_waited_out_like_an_outage() {
        const WAITING: i32 = 2;
        let address = stand_in::start(|call, sequence| {
            let waiting = |output: &mut stand_in::Output<'_>| {
                stand_in::structure(output, |output| {
                    stand_in::field(output, 2, TType::I32, |output| output.write_i32(WAITING).unwrap());
                });
            };
            Reaction::Send(reply(call, sequence, TType::Struct, waiting))
        });
        let mut session = Session::open(config(&[address]).service()).unwrap();
        session.call_time = Duration::from_secs(3);
        let locked = session.locked(&TableName::new("db", "t"), WithoutLocks::Fail, |_| ());
        let failure = locked.unwrap_err().into_failure();
        assert_eq!(failure.unavailable, Some(Service::Target), "{failure:?}");
    }

    #[test]
    fn a_change_is_not_sent_once_its_lock_is_lost() {
        let (tell, calls) = std::sync::mpsc::channel();
        let address = stand_in::start(move |call, sequence| {
            tell.send(call.to_owned()).unwrap();
            let acquired = |output: &mut stand_in::Output<'_>| {
                stand_in::structure(output, |output| {
                    stand_in::field(output, 2, TType::I32, |output| output.write_i32(ACQUIRED).unwrap());
                });
            };
            Reaction::Send(match call {
                "lock" => reply(call, sequence, TType::Struct, acquired),
                _ => exception(call, sequence, 1, "no such lock"),
            })
        });
        let name = TableName::new("db", "t");
        let mut session = Session::open(config(&[address]).service()).unwrap();
        assert!(session.locked(&name, WithoutLocks::Fail, |session| session.drop_table(&name)).unwrap().is_err());
        assert_eq!(calls.try_iter().collect::<Vec<_>>(), ["lock", "heartbeat", "unlock"]);
    }
}
