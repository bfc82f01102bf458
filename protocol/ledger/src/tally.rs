//! Counts and indexes over all migrations, so that frequent questions need no scan.
//!
//! The fold keeps them current. They follow from the migrations alone, are not stored, and are rebuilt when a snapshot is read.
//! No map here holds a zero or an empty set, so a rebuilt tally equals one that was kept current.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use skein_model::defects::{self, Defect};
use skein_model::ids::{ConnectionName, Generation, MigrationId, NodeId, PolicyName, TableName};

use crate::migration::{Migration, Phase};

/// Counts and indexes over all migrations.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Tally {
    pub(super) policies: BTreeMap<PolicyName, PolicyTally>,
    /// Batches that run, by policy and target connection.
    pub(super) running: BTreeMap<(PolicyName, ConnectionName), u32>,
    /// The number of migrations, by owner and phase.
    pub(super) owned: BTreeMap<(NodeId, Phase), u32>,
    /// The migrations that have a time of publication, by target connection.
    pub(super) published: BTreeMap<ConnectionName, BTreeSet<MigrationId>>,
    /// Each migration under the hashes of its sources' and its target's names. `None` is only the start of a range.
    names: BTreeSet<(u64, Option<MigrationId>)>,
}

/// Counts and indexes over the migrations of one policy, in all of its generations.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct PolicyTally {
    /// The number of migrations, by phase and by the generation that they stand for.
    pub(super) phases: BTreeMap<(Phase, Generation), u32>,
    /// See [`Migration::is_unfinished`]; by the same keys.
    pub(super) unfinished: BTreeMap<(Phase, Generation), BTreeSet<MigrationId>>,
    /// See [`is_followable`]; by owner.
    pub(super) followable: BTreeMap<NodeId, BTreeSet<MigrationId>>,
    /// See [`is_flagged`].
    pub(super) flagged: BTreeSet<MigrationId>,
    /// The committed, compared and cancelled migrations, by the time of that end.
    pub(super) ended: BTreeSet<(u64, MigrationId)>,
}

/// The facts of one migration that the tally depends on and that can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Part {
    running: u32,
    /// Tables only ever join a merge, so their number tells whether there are new names.
    source_tables: usize,
    keys: IndexKeys,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct IndexKeys {
    owner: NodeId,
    phase: Phase,
    generation: Generation,
    ended_at: Option<u64>,
    was_published: bool,
    is_followable: bool,
    is_flagged: bool,
    is_unfinished: bool,
}

impl Part {
    pub(super) fn of(migration: &Migration) -> Self {
        let running = if migration.step() == Phase::Execution { migration.running() } else { 0 };
        let ended_at = match migration.phase {
            Phase::Committed => migration.committed_at,
            Phase::Compared | Phase::Cancelled => Some(migration.changed_at),
            _ => None,
        };
        let keys = IndexKeys {
            owner: migration.owner,
            phase: migration.phase,
            generation: migration.stands_for,
            ended_at,
            was_published: migration.committed_at.is_some(),
            is_followable: is_followable(migration),
            is_flagged: is_flagged(migration),
            is_unfinished: migration.is_unfinished(),
        };
        Self { running, source_tables: migration.datasets().count(), keys }
    }
}

/// Whether the table is followed, if its policy and the fleet's format allow that.
pub(super) fn is_followable(migration: &Migration) -> bool {
    migration.is_published()
        && migration.left_out().is_none()
        && (!migration.is_handed_over() || defects::is(Defect::RoundAfterHandover))
}

/// Whether the migration is stopped, behind its source, or on probation.
fn is_flagged(migration: &Migration) -> bool {
    let lag = migration.following.as_ref().map(|following| &following.lag);
    matches!(migration.phase, Phase::Approval | Phase::Paused | Phase::Quarantined)
        || migration.is_purge_blocked()
        || migration.outage.is_some()
        || lag.is_some_and(|lag| lag.behind > 0 || lag.overdue_since.is_some())
        || migration.held() > 0
        || migration.lacks_rows()
        || migration.awaits_retirement()
}

impl Tally {
    /// The tally of these migrations.
    pub(super) fn of<'a>(migrations: impl Iterator<Item = &'a Migration>) -> Self {
        let mut tally = Self::default();
        migrations.for_each(|migration| tally.created(migration));
        tally
    }

    pub(super) fn created(&mut self, migration: &Migration) {
        let part = Part::of(migration);
        self.count_running(migration, 0, part.running);
        self.add_names(migration);
        self.list(migration, part.keys, true);
    }

    pub(super) fn changed(&mut self, migration: &Migration, before: Part, after: Part) {
        self.count_running(migration, before.running, after.running);
        if before.source_tables != after.source_tables {
            self.add_names(migration);
        }
        if before.keys != after.keys {
            self.list(migration, before.keys, false);
            self.list(migration, after.keys, true);
        }
    }

    /// The migrations that have a source or a target of this name, and rarely others.
    pub(super) fn maybe_named(&self, name: &TableName) -> impl Iterator<Item = MigrationId> + use<'_> {
        let wanted = hash_of(name);
        self.names.range((wanted, None)..).take_while(move |(hash, _)| *hash == wanted).filter_map(|(_, id)| *id)
    }

    fn count_running(&mut self, migration: &Migration, before: u32, after: u32) {
        if before != after {
            let key = (migration.policy.clone(), migration.target_connection.clone());
            update(&mut self.running, &key, |count| *count = (*count + after).saturating_sub(before));
        }
    }

    fn add_names(&mut self, migration: &Migration) {
        for name in migration.datasets().chain([&migration.target]) {
            self.names.insert((hash_of(name), Some(migration.id)));
        }
    }

    /// Adds the migration under `keys`, or removes it from there.
    fn list(&mut self, migration: &Migration, keys: IndexKeys, is_listed: bool) {
        let id = migration.id;
        let count = |count: &mut u32| *count = if is_listed { *count + 1 } else { count.saturating_sub(1) };
        update(&mut self.owned, &(keys.owner, keys.phase), count);
        if keys.was_published {
            update(&mut self.published, &migration.target_connection, |ids| set_member(ids, id, is_listed));
        }
        update(&mut self.policies, &migration.policy, |policy| {
            update(&mut policy.phases, &(keys.phase, keys.generation), count);
            if keys.is_unfinished {
                update(&mut policy.unfinished, &(keys.phase, keys.generation), |ids| set_member(ids, id, is_listed));
            }
            if keys.is_followable {
                update(&mut policy.followable, &keys.owner, |ids| set_member(ids, id, is_listed));
            }
            if keys.is_flagged {
                set_member(&mut policy.flagged, id, is_listed);
            }
            if let Some(at) = keys.ended_at {
                set_member(&mut policy.ended, (at, id), is_listed);
            }
        });
    }
}

fn hash_of(name: &TableName) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((&name.database, &name.table))
}

/// Changes a value of a map in which a missing key stands for the default value.
fn update<K: Ord + Clone, V: Default + PartialEq>(map: &mut BTreeMap<K, V>, key: &K, change: impl FnOnce(&mut V)) {
    let value = map.entry(key.clone()).or_default();
    change(value);
    if *value == V::default() {
        map.remove(key);
    }
}

fn set_member<T: Ord>(set: &mut BTreeSet<T>, value: T, is_member: bool) {
    if is_member {
        set.insert(value);
    } else {
        set.remove(&value);
    }
}
