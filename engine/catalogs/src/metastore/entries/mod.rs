//! Renames and drops the entries of source tables. They are external by then, so that Hive neither moves nor deletes their files.

mod grants;
mod managed;

use std::time::Duration;

use skein_model::connection::HiveMetastore;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};
use skein_model::round::{EntryChange, EntryFacts, EntryRequest, SourceEntry, backup_name};
use thrift::protocol::TType;

use super::catalogs::in_catalog;
use super::request::{naming, table_request};
use super::tree::{Tree, Value, text, text_map};
use super::{MetastoreError, Session, Table, WithoutLocks, wire};

/// The catalog in which Iceberg tables are published.
const DEFAULT_CATALOG: &str = "hive";
/// Hive 4 loads each partition with its statistics to rename a table, also an external one.
const RENAME_TIME_PER_PARTITION: Duration = Duration::from_millis(50);
/// The fields of a table with its owner, and the kind of that principal.
const OWNER_FIELDS: [i16; 2] = [3, 18];

#[derive(Debug, thiserror::Error)]
enum EntryError {
    /// Why the entries do not allow the change.
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Metastore(#[from] MetastoreError),
}

/// Carries out a request.
///
/// # Errors
/// `CUTOVER_FAILED` if the entries do not allow it; when the metastore refuses or cannot be reached.
pub fn change_entry(metastore: Option<&HiveMetastore>, request: &EntryRequest) -> Result<SourceEntry, Failure> {
    let refused = |why: String| {
        let next =
            "Leave spec.cutover.rename out of the policy, and point readers and writers at the target's own name";
        Failure::permanent(Problem::new(Code::CutoverFailed, format!("renaming {}", request.dataset), why, next))
    };
    let Some(metastore) = metastore else {
        let renames = matches!(
            request.change,
            EntryChange::CheckSwap | EntryChange::PrepareSwap | EntryChange::Swap | EntryChange::SwapBack
        );
        return if renames {
            Err(refused("its connection has no metastore".to_owned()))
        } else {
            Ok(SourceEntry::Unregistered)
        };
    };
    let catalog = match (&request.change, metastore.catalog.as_deref()) {
        (EntryChange::CheckSwap | EntryChange::PrepareSwap | EntryChange::Swap, Some(other))
            if !other.eq_ignore_ascii_case(DEFAULT_CATALOG) =>
        {
            return Err(refused(format!("it is in the catalog {other}, and Hive moves no table between catalogs")));
        }
        // Names were only ever swapped in the default catalog.
        (EntryChange::SwapBack, _) => None,
        (_, catalog) => catalog,
    };
    let apply = || {
        let mut session = Session::pooled(metastore.service())?;
        let source = session.table_of(catalog, &request.dataset)?;
        let entry = source.as_ref().map_or(SourceEntry::Missing, Table::as_source);
        let renames = match &request.change {
            EntryChange::Read => Vec::new(),
            EntryChange::Drop(identity) => {
                let created_at = source.and_then(|table| table.created_at).map(|at| at.to_string()).unwrap_or_default();
                // The identity of a Delta table goes on with the id in its log.
                if entry == SourceEntry::KeepsFiles && identity.split('/').next() == Some(created_at.as_str()) {
                    let database = in_catalog(catalog, &request.dataset.database);
                    session.drop_table(&TableName::new(database, request.dataset.table.clone()))?;
                }
                Vec::new()
            }
            _ => {
                let backup = session.table_of(catalog, &backup_name(&request.dataset))?;
                let target = session.table_of(catalog, &request.target)?;
                renames(request, [source, backup, target]).map_err(EntryError::Refused)?
            }
        };
        session.swap(request, &renames)?;
        Ok(entry)
    };
    apply().map_err(|error| match error {
        EntryError::Refused(why) => refused(why),
        EntryError::Metastore(error) => error.into_failure(),
    })
}

impl Table {
    /// The effect of dropping this entry, if it is that of a source.
    pub fn as_source(&self) -> SourceEntry {
        if self.properties.contains_key("metadata_location") {
            SourceEntry::Missing
        } else if is_external(self) && !is_set(self, "external.table.purge") {
            SourceEntry::KeepsFiles
        } else {
            SourceEntry::OwnsFiles
        }
    }
}

fn is_set(table: &Table, property: &str) -> bool {
    table.properties.get(property).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// Hive 4 also moves the files of a table that it has translated to an external one.
fn is_external(table: &Table) -> bool {
    table.kind == "EXTERNAL_TABLE" && is_set(table, "EXTERNAL") && !is_set(table, "TRANSLATED_TO_EXTERNAL")
}

/// Only a transactional table cannot be made external.
fn can_rename(table: &Table) -> bool {
    is_external(table)
        || !table.properties.keys().any(|name| name.eq_ignore_ascii_case("transactional") && is_set(table, name))
}

/// The renames that are still to be done, given the tables under the source's, the backup's and the target's name.
fn renames(
    request: &EntryRequest,
    [source, backup, target]: [Option<Table>; 3],
) -> Result<Vec<(TableName, TableName)>, String> {
    let (dataset, aside, uuid) = (&request.dataset, backup_name(&request.dataset), request.uuid.to_string());
    let is_ours = |table: &Table| table.properties.get("uuid") == Some(&uuid) && is_external(table);
    let has_name = source.as_ref().is_some_and(is_ours);
    let mut steps = Vec::new();
    if request.change == EntryChange::SwapBack {
        if has_name && target.is_some() {
            return Err(format!("another table has taken the name {}", request.target));
        }
        if backup.is_some() && source.is_some() && !has_name {
            return Err("another table has taken its name".to_owned());
        }
        if has_name && !backup.as_ref().is_some_and(is_external) {
            return Err(format!("{aside} is gone, or is no longer an external table"));
        }
        steps.extend(has_name.then(|| (dataset.clone(), request.target.clone())));
        steps.extend(backup.filter(is_external).map(|_| (aside, dataset.clone())));
        return Ok(steps);
    }
    match (&source, &backup) {
        _ if has_name => return Ok(steps),
        _ if !target.as_ref().is_some_and(is_ours) => {
            return Err(format!("its metastore does not have the target {}", request.target));
        }
        (Some(_), Some(_)) => return Err(format!("the name {aside} is taken")),
        (None, None) => return Err("its metastore no longer has it".to_owned()),
        (Some(table), None) if !can_rename(table) => {
            return Err("it is transactional, so Hive would move its files".to_owned());
        }
        (Some(_), None) => steps.push((dataset.clone(), aside)),
        (None, Some(_)) => {}
    }
    steps.push((request.target.clone(), dataset.clone()));
    Ok(if request.change == EntryChange::Swap { steps } else { Vec::new() })
}

impl Session {
    /// Nothing is known of a table that the metastore lacks.
    pub fn entry_facts(&mut self, catalog: Option<&str>, name: &TableName) -> Result<EntryFacts, MetastoreError> {
        let Some(table) = self.table_of(catalog, name)? else { return Ok(EntryFacts::default()) };
        let has_grants = match self.grants_to_others(catalog, name, table.owner.as_deref()) {
            Err(MetastoreError::Told { .. } | MetastoreError::UnknownCall { .. }) => None,
            answer => Some(!answer?.is_empty()),
        };
        Ok(EntryFacts { can_rename: Some(can_rename(&table)), has_grants })
    }

    /// Hive decides by a table's kind before a call whether to move its files. So the kind changes in a call of its own, and the
    /// source is external whenever it is renamed.
    fn swap(&mut self, request: &EntryRequest, renames: &[(TableName, TableName)]) -> Result<(), EntryError> {
        let dataset = &request.dataset;
        let read_managed =
            |session: &mut Self| session.table_of(None, dataset).map(|table| table.filter(|table| !is_external(table)));
        if request.change == EntryChange::Swap
            && let Some(table) = read_managed(self)?
        {
            self.set_kind(dataset, &managed::made_external(table))?;
            if read_managed(self)?.is_some() {
                let why = "its metastore does not make it external, so Hive would move its files";
                return Err(EntryError::Refused(why.to_owned()));
            }
        }
        self.rename_all(request, renames)?;
        if request.change == EntryChange::SwapBack
            && let Some(table) = self.table_of(None, dataset)?
            && let Some(table) = managed::restored(table).map_err(EntryError::Refused)?
        {
            self.set_kind(dataset, &table)?;
        }
        Ok(())
    }

    /// In a swap, the Iceberg table gets the old table's grants before any name is free, and its owner with the name.
    fn rename_all(&mut self, request: &EntryRequest, renames: &[(TableName, TableName)]) -> Result<(), MetastoreError> {
        let mut old = None;
        if let Some((first, _)) = renames.first()
            && request.change == EntryChange::Swap
        {
            let name = if *first == request.dataset { first.clone() } else { backup_name(&request.dataset) };
            self.copy_grants(&name, &request.target)?;
            old = Some(self.whole_table(&name)?);
        }
        for (from, to) in renames {
            let mut rename = |session: &mut Self| {
                let mut table = session.whole_table(from)?;
                if let Some(old) = old.take_if(|_| *from == request.target) {
                    table.take_fields(old, &OWNER_FIELDS);
                }
                session.rename_table(table, from, to)
            };
            // A rename writes the whole entry, so it would undo a commit to the Iceberg table since the read.
            if [from, to].contains(&&request.target) {
                self.locked(from, WithoutLocks::Proceed, rename)??;
                continue;
            }
            let partitions = u32::try_from(self.partition_names(from)?.len()).unwrap_or(u32::MAX);
            let usual = self.call_time;
            self.call_time += RENAME_TIME_PER_PARTITION * partitions;
            rename(self)?;
            self.call_time = usual;
        }
        Ok(())
    }

    /// A table with every field that the metastore gives it.
    fn whole_table(&mut self, name: &TableName) -> Result<Tree, MetastoreError> {
        let request = [(1, table_request(name, None))];
        match self.call("get_table_req", &request, None, TType::Struct, |input| {
            wire::one_field(input, (1, TType::Struct), Tree::read)
        }) {
            Err(MetastoreError::UnknownCall { .. }) => {
                self.call("get_table", &naming(name, []), None, TType::Struct, Tree::read)
            }
            answer => answer,
        }
    }

    fn rename_table(&mut self, mut table: Tree, from: &TableName, to: &TableName) -> Result<(), MetastoreError> {
        table.set(1, text(&to.table));
        table.set(2, text(&to.database));
        self.alter_table(from, Value::Struct(table), text_map([("DO_NOT_UPDATE_STATS", "true")]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use skein_model::ids::TableUuid;

    /// The renames for tables written as `h` (external Hive), `m` (managed), `t` (transactional), `i` (our Iceberg table) or `-`.
    fn planned(change: EntryChange, tables: &str) -> Result<Vec<String>, String> {
        let uuid = TableUuid(uuid::Uuid::from_u128(7));
        let table = |at: usize| {
            let letter = tables.as_bytes()[at];
            let mut table = Table {
                kind: if b"mt".contains(&letter) { "MANAGED_TABLE" } else { "EXTERNAL_TABLE" }.to_owned(),
                ..Table::default()
            };
            table.properties.insert("EXTERNAL".to_owned(), "TRUE".to_owned());
            table.properties.extend((letter == b'i').then(|| ("uuid".to_owned(), uuid.to_string())));
            table.properties.insert("transactional".to_owned(), (letter == b't').to_string());
            (letter != b'-').then_some(table)
        };
        let (dataset, target) = (TableName::new("d", "t"), TableName::new("d", "new"));
        let request = EntryRequest { connection: "legacy".into(), dataset, target, uuid, change };
        Ok(renames(&request, [0, 1, 2].map(table))?
            .iter()
            .map(|(from, to)| format!("{}>{}", from.table, to.table))
            .collect())
    }

    #[test]
    fn a_swap_finishes_from_every_state_that_a_crash_can_leave_and_refuses_others() {
        assert_eq!(planned(EntryChange::Swap, "h-i").unwrap(), ["t>t_skein_backup", "new>t"]);
        assert_eq!(planned(EntryChange::Swap, "m-i"), planned(EntryChange::Swap, "h-i"));
        assert_eq!(planned(EntryChange::Swap, "-hi").unwrap(), ["new>t"]);
        assert_eq!(planned(EntryChange::SwapBack, "ih-").unwrap(), ["t>new", "t_skein_backup>t"]);
        assert_eq!(planned(EntryChange::SwapBack, "-hi").unwrap(), ["t_skein_backup>t"]);
        for (change, tables) in [
            (EntryChange::Swap, "ih-"),
            (EntryChange::SwapBack, "h-i"),
            (EntryChange::CheckSwap, "h-i"),
            (EntryChange::PrepareSwap, "h-i"),
        ] {
            assert_eq!(planned(change, tables), Ok(Vec::new()));
        }
        for tables in ["t-i", "hhi", "h--", "h-h", "--i"] {
            assert!(planned(EntryChange::CheckSwap, tables).is_err(), "{tables}");
        }
        for tables in ["i--", "ihh", "hhi", "im-"] {
            assert!(planned(EntryChange::SwapBack, tables).is_err(), "{tables}");
        }
    }
}
