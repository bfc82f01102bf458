//! The state that the ledger folds into.

mod approvals;
mod consumers;
mod cutovers;
mod definitions;
mod expected;
mod identity;
mod indexed;
mod outages;
mod proposals;
mod repositories;
mod waits;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use skein_model::hash::Hash256;
use skein_model::ids::{ConnectionName, Generation, MigrationId, NodeId, PolicyName, TableName};
use skein_wire::Format;

use super::access::Access;
use super::audit::AuditLog;
use super::cutover::Cutover;
use super::due::{Due, Queue};
use super::entry::{Answer, RequestKey};
use super::exports::Milestone;
use super::members::pool::{Pool, SizePoint};
use super::members::{JoinToken, Member, Standing};
use super::migration::{HistoryItem, Migration, Phase, Tombstone};
use super::migrations::Migrations;
use super::outage::{OutageSpell, Resource};
use super::outbox::Outbox;
use super::policies::PolicyRecord;
use super::tally::{Tally, is_followable};
use super::views::{View, ViewId};
use crate::assessed::AssessedDatabase;
use crate::definitions::Definitions;
use crate::exports::ExportQueue;
use crate::fold::Fold;
use crate::logs::StoredLogs;
use crate::protected::Protections;
use crate::usage::UsageImport;
pub use waits::{cycle, cycle_with};

/// Everything that is known, except for the documents that blobs hold.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
// `remote` makes the derived code inherent functions, which the impls below call. The stored formats name the type `Stored`.
// The inherent `deserialize` leaves the tally empty, so other code must call the trait's.
#[serde(remote = "Self", rename(deserialize = "Stored"))]
pub struct State {
    pub(super) policies: BTreeMap<PolicyName, PolicyRecord>,
    pub(super) migrations: Migrations,
    /// The nodes of the fleet, those that were removed too.
    pub(super) members: BTreeMap<NodeId, Member>,
    /// Join tokens by the hashes of their secrets.
    pub(super) join_tokens: BTreeMap<Hash256, JoinToken>,
    /// Answers to requests with a key, the oldest first.
    pub(super) requests: Vec<(RequestKey, Answer)>,
    /// Incidents that were told; whether their end was told too.
    pub(super) alerts: BTreeMap<Hash256, bool>,
    /// Which migration a target's name belongs to.
    pub(super) claims: BTreeMap<Claim, MigrationId>,
    /// Migrations by phase: for counts.
    pub(super) by_phase: BTreeMap<Phase, BTreeSet<MigrationId>>,
    /// Migrations with work left, in order: for the scheduler.
    pub(super) due: Due,
    /// Who may call, and who has approved what.
    pub(super) access: Access,
    /// Names that people gave to what lists show.
    pub(super) views: BTreeMap<ViewId, View>,
    /// Who changed what, and why.
    pub(super) audit: AuditLog,
    /// The format that all members read; none: the first one.
    pub(super) raised_to: Option<Format>,
    /// What scaling decided.
    pub(super) pool: Pool,
    /// Messages for people.
    pub(super) outbox: Outbox,
    /// Cut-overs by number.
    pub(super) cutovers: BTreeMap<u64, Cutover>,
    /// The agent's proposals by number.
    pub(super) proposals: BTreeMap<u64, super::proposals::ProposalRecord>,
    /// Expected anomalies, by policy and source table.
    pub(super) expected: BTreeMap<(PolicyName, TableName), Vec<super::expected::ExpectedPattern>>,
    /// The outboxes of data catalogs.
    pub(super) exports: BTreeMap<String, ExportQueue>,
    /// The last scans of consumers, by policy and repository.
    pub(super) consumers: BTreeMap<PolicyName, BTreeMap<String, crate::consumers::ScannedRepository>>,
    /// The statements whose last comparison showed another result, by policy.
    pub(super) differences: BTreeMap<PolicyName, crate::consumers::StatementResults>,
    /// The totals of each database's last assessment.
    pub(super) assessed: BTreeMap<(ConnectionName, String), AssessedDatabase>,
    /// The last outage of each connection and disk.
    pub(super) outages: BTreeMap<Resource, OutageSpell>,
    /// Documents that no reachable node has, each with the time when that was found.
    pub(super) missing_documents: BTreeMap<Hash256, u64>,
    /// The recent warnings and errors of migrations.
    pub(super) logs: StoredLogs,
    /// The imported query histories, by connection and name.
    pub(super) usage: BTreeMap<(ConnectionName, String), UsageImport>,
    /// Tells this ledger from every other. `None` until the fleet has [`Format::LEDGER_IDENTITY`].
    pub(super) identity: Option<Hash256>,
    /// The fleet's connections and masking keys.
    pub(super) definitions: Definitions,
    /// The sources that masks and rejections protect.
    pub(super) protections: Protections,
    /// The repositories that the fleet follows, by policy and name.
    pub(super) followed: BTreeMap<PolicyName, BTreeMap<String, crate::repositories::FollowedRepository>>,
    /// Why the fleet cannot request a cut-over for a policy's slot.
    pub(super) cutover_obstacles: BTreeMap<PolicyName, skein_model::problem::Problem>,
    /// Counts and indexes. They follow from the migrations and have no stored form.
    #[serde(skip)]
    pub(super) tally: Tally,
}

impl Serialize for State {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for State {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut state = Self::deserialize(deserializer)?;
        state.tally = Tally::of(state.migrations.values());
        Ok(state)
    }
}

impl State {
    /// All policies by name.
    #[must_use]
    pub fn policies(&self) -> &BTreeMap<PolicyName, PolicyRecord> {
        &self.policies
    }

    /// The record of a migration's policy.
    #[must_use]
    pub fn record_of(&self, migration: &Migration) -> Option<&PolicyRecord> {
        self.policies.get(&migration.policy)
    }

    /// All migrations by id.
    #[must_use]
    pub fn migrations(&self) -> &Migrations {
        &self.migrations
    }

    /// One migration.
    #[must_use]
    pub fn migration(&self, id: MigrationId) -> Option<&Migration> {
        self.migrations.get(&id)
    }

    /// The migrations in `phase`.
    pub fn in_phase(&self, phase: Phase) -> impl Iterator<Item = &Migration> {
        self.by_phase.get(&phase).into_iter().flatten().filter_map(|id| self.migrations.get(id))
    }

    /// The ids of the migrations in `phase`, in order.
    pub fn ids_in_phase(&self, phase: Phase) -> impl Iterator<Item = MigrationId> {
        self.by_phase.get(&phase).into_iter().flatten().copied()
    }

    /// Whether a migration has reserved its target's name against other migrations.
    pub fn holds_claim(&self, migration: &Migration) -> bool {
        self.claims.get(&Claim::of(&migration.target_connection, &migration.target)) == Some(&migration.id)
    }

    /// How many migrations are in `phase`.
    #[must_use]
    pub fn count(&self, phase: Phase) -> usize {
        self.by_phase.get(&phase).map_or(0, BTreeSet::len)
    }

    /// The migrations of all owners in `phase` with work left, owner by owner.
    pub fn due(&self, phase: Phase) -> impl Iterator<Item = &Migration> {
        self.due.of_all(phase).filter_map(|id| self.migrations.get(&id))
    }

    /// Whether Skein polls the migration's source: its table is published and not handed over, and its policy has `follow`.
    #[must_use]
    pub fn follows(&self, migration: &Migration) -> bool {
        is_followable(migration)
            && migration.without_rounds(self.format()).is_none()
            && self.record_of(migration).is_some_and(|record| record.policy.follows)
    }

    /// The other migrations that have changed, or may be changing, the target of `migration`. Nodes before format 8 know none.
    #[must_use]
    pub fn guests_of(&self, migration: &Migration) -> Vec<MigrationId> {
        if self.format() < Format::ROUNDS_FOR_ALL {
            return Vec::new();
        }
        let same = self.with_target(&migration.target_connection, &migration.target).filter(|other| {
            other.id != migration.id && self.policies.get(&other.policy).is_some_and(|one| one.policy.changes_tables)
        });
        crate::migration::settled_guests(same)
    }

    /// The migrations of `owner` in `phase` with work left, what goes first coming first: by priority, then longest first,
    /// then age.
    pub fn due_of(&self, owner: NodeId, phase: Phase) -> impl Iterator<Item = &Migration> {
        self.due.of(owner, phase).filter_map(|id| self.migrations.get(&id))
    }

    /// The migrations that have published the target of `migration` or have a plan to change it, even if that was rolled back.
    pub fn writers_of_target<'a>(&'a self, migration: &'a Migration) -> impl Iterator<Item = &'a Migration> {
        let same = self.with_target(&migration.target_connection, &migration.target);
        same.filter(|one| one.writes_target())
    }

    /// What `owner` has due in `phase`, a queue for each policy.
    pub fn queues_of(&self, owner: NodeId, phase: Phase) -> impl Iterator<Item = (&PolicyName, &Queue)> {
        self.due.queues(owner, phase)
    }

    /// The nodes of the fleet, those that were removed too.
    #[must_use]
    pub fn members(&self) -> &BTreeMap<NodeId, Member> {
        &self.members
    }

    /// The member as which a removed node has rejoined, perhaps in several steps. `None` once an operator has removed that one.
    #[must_use]
    pub fn successor(&self, node: NodeId) -> Option<&Member> {
        let mut member = self.member(self.member(node)?.replaced_by?)?;
        while member.standing == crate::Standing::Removed {
            member = self.member(member.replaced_by?)?;
        }
        Some(member)
    }

    /// One node of the fleet.
    #[must_use]
    pub fn member(&self, node: NodeId) -> Option<&Member> {
        self.members.get(&node)
    }

    /// A node's standing, if the fleet knows the node.
    #[must_use]
    pub fn standing_of(&self, node: NodeId) -> Option<Standing> {
        self.member(node).map(|member| member.standing)
    }

    /// Whether a node has been admitted to the fleet, and has not been removed.
    #[must_use]
    pub fn is_member(&self, node: NodeId) -> bool {
        self.standing_of(node).is_some_and(|standing| standing != Standing::Removed)
    }

    /// A node's name, or its number if it has none.
    #[must_use]
    pub fn node_label(&self, node: NodeId) -> String {
        self.members.get(&node).and_then(|member| member.name.clone()).unwrap_or_else(|| node.to_string())
    }

    /// `text` with the names of its nodes in place of their numbers.
    #[must_use]
    pub fn with_node_names(&self, text: &str) -> String {
        crate::members::names::with_labels(text, |node| self.node_label(node))
    }

    /// A history as people read it. Its events keep the numbers.
    #[must_use]
    pub fn shown_history(&self, history: &[HistoryItem]) -> Vec<HistoryItem> {
        history.iter().map(|item| HistoryItem { what: self.with_node_names(&item.what), ..item.clone() }).collect()
    }

    /// Messages for people.
    #[must_use]
    pub fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    /// The nodes that work at the moment, as far as the ledger knows, draining ones included.
    pub fn active(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|member| member.standing == Standing::Active)
    }

    /// The active members other than `node`.
    pub fn active_except(&self, node: NodeId) -> impl Iterator<Item = &Member> {
        self.active().filter(move |member| member.node != node)
    }

    /// What scaling decided.
    #[must_use]
    pub fn pool(&self) -> &Pool {
        &self.pool
    }

    /// The members that scaling may remove, with or without a session.
    pub fn pool_members(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|member| member.pooled && member.standing != Standing::Removed)
    }

    /// How many members the pool has.
    #[must_use]
    pub fn pool_size(&self) -> u32 {
        self.pool_members().map(|member| u32::from(member.replaces.is_none())).sum()
    }

    /// How many members outside of the pool have or had a session.
    #[must_use]
    pub fn fixed_size(&self) -> u32 {
        self.members.values().map(|member| u32::from(!member.pooled && member.standing.reads_ledger())).sum()
    }

    /// The fleet's present size, beside its size with so many machines in the pool.
    #[must_use]
    pub fn size_point(&self, machines: u32, at: u64) -> SizePoint {
        let nodes = u32::try_from(self.active().count()).unwrap_or(u32::MAX);
        SizePoint { at, wanted: self.fixed_size().saturating_add(machines), nodes }
    }

    /// Join tokens by the hashes of their secrets.
    #[must_use]
    pub fn join_tokens(&self) -> &BTreeMap<Hash256, JoinToken> {
        &self.join_tokens
    }

    /// The answer to an earlier request with this key, and the hash of what was asked for.
    #[must_use]
    pub fn request(&self, key: &str) -> Option<(Hash256, &Answer)> {
        let found = self.requests.iter().rev().find(|(known, _)| known.key == key);
        found.map(|(known, answer)| (known.document, answer))
    }

    /// How many answers to requests with a key are kept.
    #[must_use]
    pub fn remembered_requests(&self) -> usize {
        self.requests.len()
    }

    /// Who may call, and who has approved what.
    #[must_use]
    pub fn access(&self) -> &Access {
        &self.access
    }

    /// Names that people gave to what lists show.
    #[must_use]
    pub fn views(&self) -> &BTreeMap<ViewId, View> {
        &self.views
    }

    /// Who changed what, and why.
    #[must_use]
    pub fn audit(&self) -> &AuditLog {
        &self.audit
    }

    /// Incidents that were told, by their ids; whether their end was told too.
    #[must_use]
    pub fn alerts(&self) -> &BTreeMap<Hash256, bool> {
        &self.alerts
    }

    /// The outboxes of data catalogs, by their names in the configuration.
    #[must_use]
    pub fn exports(&self) -> &BTreeMap<String, ExportQueue> {
        &self.exports
    }

    /// The recent warnings and errors of migrations.
    #[must_use]
    pub fn logs(&self) -> &StoredLogs {
        &self.logs
    }

    /// The assessed databases, by connection and name.
    pub fn assessed(&self) -> impl Iterator<Item = &AssessedDatabase> {
        self.assessed.values()
    }

    /// Every document that the state names.
    #[must_use]
    pub fn documents(&self) -> Vec<Hash256> {
        self.documents_with(self.migrations.values())
    }

    /// The documents of these migrations, and those that belong to no migration.
    pub fn documents_with<'a>(&self, migrations: impl Iterator<Item = &'a Migration>) -> Vec<Hash256> {
        let of_migrations = migrations.flat_map(Migration::documents);
        let audited = self.audit().sealed().iter().map(|sealed| sealed.blob);
        let proposed = self.proposals().values().filter_map(|record| record.made.body);
        let exported = self.exports().values().flat_map(|queue| &queue.waiting).flat_map(Milestone::documents);
        of_migrations.chain(audited).chain(proposed).chain(exported).collect()
    }

    /// True when a newer generation of its policy took a migration's place: lists leave it out.
    #[must_use]
    pub fn is_superseded(&self, migration: &Migration) -> bool {
        migration.phase.is_abandoned()
            && self.record_of(migration).is_some_and(|record| migration.stands_for < record.generation)
    }

    /// The generation that `policy` has, or gets, when a document with this hash and these datasets is applied.
    #[must_use]
    pub fn generation_of(&self, policy: &PolicyName, hash: Hash256, datasets: &[(TableName, TableName)]) -> Generation {
        let has_outdated_merge = |record: &PolicyRecord| {
            record.policy.merges
                && record.proposed.is_none()
                && self.current_migrations(record).any(|merge| self.unselected_in_merge(merge).is_some())
        };
        match self.policies.get(policy) {
            Some(record)
                if record.rejection().is_none()
                    && !has_outdated_merge(record)
                    && record.newest().hash == hash
                    && record.datasets == PolicyRecord::hash_of(datasets) =>
            {
                record.generation
            }
            Some(record) => record.generation.next(),
            None => Generation(1),
        }
    }

    /// The tombstone, of whichever migration, that stands under a target's name with this metadata file.
    #[must_use]
    pub fn tombstone_at(&self, connection: &ConnectionName, target: &TableName, location: &str) -> Option<&Tombstone> {
        let standing = self.with_target(connection, target);
        standing.filter_map(|migration| migration.tombstone.as_deref()).find(|tombstone| tombstone.location == location)
    }
}

/// A target's name in a connection, shortened: there are as many as migrations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Claim([u8; 16]);

impl Claim {
    /// The name `target` in `connection`: 128 bits of a cryptographic hash, so two names never meet.
    pub(super) fn of(connection: &ConnectionName, target: &TableName) -> Self {
        let hash = Hash256::of(format!("{connection}\n{}\n{}", target.database, target.table).as_bytes());
        let mut short = [0; 16];
        short.copy_from_slice(&hash.0[..16]);
        Self(short)
    }
}
