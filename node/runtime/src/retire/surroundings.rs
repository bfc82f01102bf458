//! Finds the tables and migrations that use a source's folders, and words them for a caller who may not see all of them.

use skein_decisions::retire::{HandoverFacts, Inventory, InventoryGap, RetiredNeighbour, Surroundings};
use skein_ledger::access::Rights;
use skein_ledger::{Migration, Phase, State};
use skein_model::connection::Connection;
use skein_model::ids::{ConnectionName, MigrationId, TableName};
use skein_model::problem::Problem;
use skein_model::round::{backup_name, original_name};
use skein_protocol::readiness::{ViewDoubt, ViewScan};

use crate::core::Core;
use crate::published::Published;
use crate::published::losses::FirstCopy;

const HIDDEN_TABLE: &str = "a table of another team";

pub(super) async fn of(
    core: &Core,
    table: &Migration,
    facts: &HandoverFacts,
    inventory: &Inventory,
    rights: &Rights,
) -> Surroundings {
    let wording = Wording { core, rights };
    let unknown = inventory.gaps.iter().map(|(gap, problem)| wording.gap(gap, problem)).collect();
    let mut found = Surroundings { unknown, ..Surroundings::default() };
    let source = &facts.index.rules.source;
    found.is_backup_name_taken = inventory.has_table(&source.connection, &backup_name(&source.dataset));
    let mut others = Vec::new();
    let mut retired = inventory.retired_in(&facts.contents.folder_keys());
    for overlap in inventory.overlaps(facts) {
        let name = &overlap.table.name;
        if overlap.table.uuid == Some(facts.uuid) && *name == facts.target_name {
            found.use_by_new_table = Some(format!("the new table {}", overlap.how));
            continue;
        }
        let label = wording.table(overlap.connection, name);
        core.ledger.read(|state| {
            for other in migrations_of(state, overlap.connection, name).filter(|other| other.id != table.id) {
                if other.has_retired_source() {
                    retired.insert(other.id);
                } else if needs_source(state, other) {
                    found.users.push(format!("{} still needs {label}", wording.migration(state, other)));
                }
            }
        });
        if !overlap.is_source {
            others.push(overlap);
        } else if let Some(Connection::HiveMetastore(_) | Connection::Glue(_)) =
            core.config.connections.get(overlap.connection)
        {
            found.are_hive_neighbours_known = true;
        }
    }
    retired.remove(&table.id);
    for id in retired {
        match retired_neighbours(&wording, id).await {
            Ok(neighbours) => found.retired.extend(neighbours),
            Err(why) => found.unknown.push(format!("a retired table that uses its folders cannot be checked: {why}")),
        }
    }
    for overlap in others {
        // In a Hive connection, an Iceberg table is no migration's source, even under a source's name.
        let is_catalog = core.config.connections.get(overlap.connection).is_some_and(|one| one.kind() == "iceberg");
        let may_be_source = is_catalog || overlap.table.uuid.is_none();
        let is_retired = found.retired.iter().any(|other| {
            other.facts.index.rules.source.connection == *overlap.connection
                && other.facts.source_name == overlap.table.name
        });
        if !(may_be_source && is_retired) {
            found.users.push(format!("{} {}", wording.table(overlap.connection, &overlap.table.name), overlap.how));
            found.foreign_folders.extend(overlap.inner_folders);
        }
    }
    found.users.sort();
    found.users.dedup();
    found
}

/// A line for each view that may read the source, and that the recorded scan does not account for.
pub(super) fn unscanned_views(
    core: &Core,
    table: &Migration,
    facts: &HandoverFacts,
    inventory: &Inventory,
    rights: &Rights,
) -> Vec<String> {
    let connection = &facts.index.rules.source.connection;
    let views = match inventory.views.get(connection) {
        None => return Vec::new(),
        Some(Ok(views)) => views,
        Some(Err(problem)) => {
            let cause = Wording { core, rights }.cause(problem);
            return vec![format!("the views of {connection} cannot be read: {cause}")];
        }
    };
    core.ledger.read(|state| {
        let scan = ViewScan::of(state, &table.policy);
        let mut lines = Vec::new();
        for (name, view) in views {
            let why = match scan.doubt(name, view, &facts.source_name) {
                Some(ViewDoubt::Unscanned) => "reader, new or changed since the last scan",
                Some(ViewDoubt::Unreadable) => "possible reader, its query cannot be read",
                Some(ViewDoubt::Unmoved) | None => continue,
            };
            lines.push(if core.config.rules_of(connection).show(rights, name) {
                format!("view {name} ({why})")
            } else {
                format!("a view of another team ({why})")
            });
        }
        lines
    })
}

async fn retired_neighbours(wording: &Wording<'_>, id: MigrationId) -> Result<Vec<RetiredNeighbour>, String> {
    let core = wording.core;
    let table = core.ledger.read(|state| state.migration(id).cloned()).ok_or("its migration is unknown")?;
    let published = Published::of(&table).ok_or("it has published nothing")?;
    let tables = super::facts_for_request(core, &table, &published)
        .await
        .map_err(|error| wording.cause(&error.into_problem()))?;
    let first_copy = FirstCopy::of(core, &table).await.map_err(|error| wording.cause(&error.into()))?;
    let neighbour = |mut facts: HandoverFacts| {
        if let Some(first) = &first_copy {
            first.complete(&mut facts.index);
        }
        let source = &facts.index.rules.source;
        RetiredNeighbour { label: wording.table(&source.connection, &source.dataset), facts }
    };
    Ok(tables.into_iter().map(neighbour).collect())
}

/// The migrations that read a table.
fn migrations_of<'a>(
    state: &'a State,
    connection: &'a ConnectionName,
    name: &TableName,
) -> impl Iterator<Item = &'a Migration> + use<'a> {
    let name = original_name(name);
    state.named(&name).filter(move |migration| {
        migration.datasets().any(|dataset| *dataset == name)
            && state.record_of(migration).is_some_and(|one| one.policy.source_connection == *connection)
    })
}

/// Whether a migration that is not retired will read its source again.
fn needs_source(state: &State, migration: &Migration) -> bool {
    if migration.compares {
        return !migration.phase.is_end();
    }
    if !migration.is_published() {
        return !matches!(migration.phase, Phase::Cancelled | Phase::RollingBack | Phase::RolledBack);
    }
    state.follows(migration)
        || migration.is_handed_over()
        || migration.round().is_some()
        || migration.held() > 0
        || state.cutover_of(migration).is_some_and(|cutover| !cutover.step.is_end())
}

struct Wording<'a> {
    core: &'a Core,
    rights: &'a Rights,
}

impl Wording<'_> {
    fn table(&self, connection: &ConnectionName, name: &TableName) -> String {
        if self.core.config.rules_of(connection).show(self.rights, &original_name(name)) {
            format!("{name} of {connection}")
        } else {
            HIDDEN_TABLE.to_owned()
        }
    }

    fn migration(&self, state: &State, migration: &Migration) -> String {
        let owner = state.record_of(migration).map(|record| &record.policy.owner);
        if self.rights.teams.as_ref().is_none_or(|teams| owner.is_some_and(|owner| teams.contains(owner))) {
            format!("the migration to {} of policy {}", migration.target, migration.policy)
        } else {
            "a migration of another team".to_owned()
        }
    }

    /// The words of a problem may name any table or folder.
    fn cause(&self, problem: &Problem) -> String {
        match self.rights.teams {
            None => self.core.secrets.hide(&problem.brief()),
            Some(_) => format!("{}; an administrator sees the details", problem.code),
        }
    }

    fn gap(&self, gap: &InventoryGap, problem: &Problem) -> String {
        let subject = match gap {
            InventoryGap::Connection(connection) => format!("the connection {connection}"),
            InventoryGap::Table(connection, name) => self.table(connection, name),
            InventoryGap::Retirement => "a retired table".to_owned(),
        };
        format!("{subject} cannot be read, and may use its folders: {}", self.cause(problem))
    }
}
